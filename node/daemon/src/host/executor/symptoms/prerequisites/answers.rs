//! Turns what a node sees into its answers. A fault only counts once it has lasted, and a failed mount is remembered.

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;
use std::time::Duration;

use lockstep_base::text::for_log;
use lockstep_model::cluster::nodes::prerequisites::{
    Condition, MAX_QUESTIONS, Prerequisite, Question,
};
use tokio::time::Instant;

/// Time for which a link may be away, for example while it negotiates its speed.
const LINK_GRACE: Duration = Duration::from_secs(2);
/// Time for which a link that has returned does not count as well. The ports of a switch do not return together.
const LINK_SETTLES: Duration = Duration::from_secs(10);
/// Time for a fault of a file system to show on the other nodes, if its cause is shared.
const FOLDER_GRACE: Duration = Duration::from_secs(1);
/// Time for which a mount that has failed counts after it is gone. Otherwise its service would come straight back, and
/// a damaged file system would move from node to node without a pause.
const MEMORY: Duration = Duration::from_secs(300);
/// Time for a reported fault to come back as a question.
const ROUND_TRIP: Duration = Duration::from_secs(30);

/// The result of one look at a prerequisite. `mount` is the mount point of the file system that was looked at.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Sight {
    Works { mount: Option<PathBuf> },
    Fails { why: String, mount: Option<PathBuf> },
    Unknown,
}

#[derive(Default)]
enum Answer {
    #[default]
    Unknown,
    Well,
    /// It has failed at each look since this time.
    Doubtful(Instant),
    /// It has worked at each look since this time, and has failed before.
    Returned(Instant),
    Faulty {
        why: String,
        mount: Option<PathBuf>,
        seen_at: Instant,
    },
}

/// The answers, each with the time when its question was last open.
#[derive(Default)]
pub(super) struct Answers(BTreeMap<Question, (Answer, Instant)>);

impl Answers {
    /// Takes in the open questions. Returns those to look at.
    pub(super) fn follow(&mut self, open: BTreeSet<Question>, now: Instant) -> Vec<Question> {
        self.0.retain(|question, (answer, open_at)| {
            open.contains(question)
                || matches!(answer, Answer::Faulty { .. }) && now < *open_at + ROUND_TRIP
        });
        for question in open {
            self.0.entry(question).or_insert((Answer::Unknown, now)).1 = now;
        }
        self.0.keys().cloned().collect()
    }

    pub(super) fn learn(&mut self, question: &Question, sight: Sight, now: Instant) {
        let Some((answer, _)) = self.0.get_mut(question) else { return };
        let is_link = matches!(question.prerequisite, Prerequisite::Link { .. });
        let grace = if is_link { LINK_GRACE } else { FOLDER_GRACE };
        *answer = match (&*answer, sight) {
            (Answer::Faulty { mount: Some(failed), seen_at, .. }, Sight::Works { mount })
                if mount.as_ref() != Some(failed) && now < *seen_at + MEMORY =>
            {
                return;
            }
            (Answer::Doubtful(_) | Answer::Faulty { .. }, Sight::Works { .. }) if is_link => {
                Answer::Returned(now)
            }
            (Answer::Returned(since), Sight::Works { .. }) if now < *since + LINK_SETTLES => return,
            (_, Sight::Works { .. }) => Answer::Well,
            (Answer::Faulty { .. }, Sight::Unknown) => return,
            (_, Sight::Unknown) => Answer::Unknown,
            (Answer::Unknown | Answer::Well | Answer::Returned(_), Sight::Fails { .. }) => {
                Answer::Doubtful(now)
            }
            (Answer::Doubtful(since), _) if now < *since + grace => return,
            (_, Sight::Fails { why, mount }) => {
                Answer::Faulty { why: for_log(&why).into_owned(), mount, seen_at: now }
            }
        };
    }

    pub(super) fn is_in_doubt(&self) -> bool {
        self.0.values().any(|(answer, _)| matches!(answer, Answer::Doubtful(_)))
    }

    pub(super) fn has_failed_mount(&self, question: &Question) -> bool {
        matches!(self.0.get(question), Some((Answer::Faulty { mount: Some(_), .. }, _)))
    }

    /// All faults, and the good news that another node has `asked` for.
    pub(super) fn conditions(&self, asked: &BTreeSet<Question>) -> Vec<Condition> {
        let known = self.0.iter().filter_map(|(question, (answer, _))| {
            let fault = match answer {
                Answer::Faulty { why, .. } => Some(why.clone()),
                Answer::Well if asked.contains(question) => None,
                _ => return None,
            };
            Some(Condition { question: question.clone(), fault })
        });
        known.take(MAX_QUESTIONS).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Plays looks, each with its time in milliseconds. Returns `f`aulty, `w`ell or `?` for each.
    fn play(prerequisite: Prerequisite, looks: &[(u64, &Sight)]) -> String {
        let question = Question { resource: "web".into(), prerequisite };
        let asked = BTreeSet::from([question.clone()]);
        let (mut answers, start) = (Answers::default(), Instant::now());
        let letters = looks.iter().map(|(ms, sight)| {
            let now = start + Duration::from_millis(*ms);
            answers.follow(asked.clone(), now);
            answers.learn(&question, (*sight).clone(), now);
            let found = answers.conditions(&asked).pop();
            found.map_or('?', |it| if it.fault.is_some() { 'f' } else { 'w' })
        });
        letters.collect()
    }

    #[test]
    fn a_link_that_is_away_for_a_second_or_has_just_returned_is_neither_well_nor_faulty() {
        let link = || Prerequisite::Link { address: [10, 0, 0, 1].into(), name: "eth1".into() };
        let (up, down) =
            (&Sight::Works { mount: None }, &Sight::Fails { why: "x".into(), mount: None });
        let blips = [(0, down), (1_500, down), (1_600, up), (1_700, down), (3_000, down)];
        assert_eq!(play(link(), &blips), "?????");
        let returns = [(0, up), (1, down), (2_001, down), (2_100, up), (12_000, up), (12_100, up)];
        assert_eq!(play(link(), &returns), "w?f??w");
    }

    #[test]
    fn a_failed_mount_counts_for_five_minutes_unless_it_works_again() {
        let folder = || Prerequisite::Folder { path: "/srv".into(), device: None };
        let failed = &Sight::Fails { why: "x".into(), mount: Some("/srv".into()) };
        let [gone, back] = &["/", "/srv"].map(|it| Sight::Works { mount: Some(it.into()) });
        let unmounted = [(0, failed), (1_000, failed), (300_000, gone), (301_000, gone)];
        assert_eq!(play(folder(), &unmounted), "?ffw");
        assert_eq!(play(folder(), &[(0, failed), (1_000, failed), (2_000, back)]), "?fw");
    }
}
