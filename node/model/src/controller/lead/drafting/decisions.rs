//! Makes the decisions of one entry.

use lockstep_base::moment::Moment;

use super::{Drafting, Proposal};
use crate::cluster::command::{Command, Submission};
use crate::cluster::fencing::news::FencingNews;
use crate::cluster::panics::{StateVersion, Subject};
use crate::cluster::plan::policy::guarded;
use crate::cluster::store::Entry;
use crate::controller::lead::round::Cause;
use crate::controller::{Controller, Effect};

/// Upper bound on the rounds of one entry. A refused command may be due again in each of them.
const MAX_ROUNDS: usize = 8;

/// The commands with which an entry begins.
pub(super) enum Work {
    /// The leader's own work follows them.
    News { news: Vec<Submission>, needs_full_round: bool },
    /// Nothing follows them.
    Commands(Vec<Submission>),
}

/// The decision that has ended with a panic.
pub(super) struct Culprit {
    /// `None` for a round.
    pub(super) command: Option<Box<Command>>,
    /// The version of the draft before it.
    pub(super) state: StateVersion,
}

/// An entry that is being decided.
#[derive(Default)]
struct Decisions {
    entry: Entry,
    decided: Vec<Submission>,
    effects: Vec<Effect>,
    /// Whether the last of the commands is being decided, or else a round.
    is_in_command: bool,
    /// The version of the draft before that.
    state: StateVersion,
    /// Whether the draft may have changed.
    has_changes: bool,
    /// Whether the next entry has to go on with the leader's work.
    is_unfinished: bool,
}

impl Controller {
    /// After a panic, the draft is unusable.
    pub(super) fn decide_on_draft(
        &mut self,
        now: Moment,
        drafting: &mut Drafting,
        work: &Work,
    ) -> Result<Proposal, Culprit> {
        let Some((draft, matches)) = &mut drafting.draft else { return Ok(Proposal::default()) };
        let mut decisions = Decisions::default();
        std::mem::swap(&mut self.cluster, draft);
        let has_ended = guarded(|| self.decide_all(now, work, &mut decisions)).is_some();
        std::mem::swap(&mut self.cluster, draft);
        let Decisions { entry, mut decided, effects: held, is_in_command, .. } = decisions;
        if !has_ended {
            let command = decided.pop().filter(|_| is_in_command).map(|it| Box::new(it.command));
            return Err(Culprit { command, state: decisions.state });
        }
        // Comparing takes long in a large cluster, and most steps decide nothing.
        let records = decisions.has_changes.then(|| entry.seal(&self.cluster, draft, matches));
        drafting.needs_full_round |= decisions.is_unfinished;
        let (records, decided_ms) = (records.unwrap_or_default().into(), now.monotonic_ms);
        Ok(Proposal { records, decided_ms, decided, held, ..Proposal::default() })
    }

    fn decide_all(&mut self, now: Moment, work: &Work, decisions: &mut Decisions) {
        let (news, needs_full_round) = match work {
            Work::News { news, needs_full_round } => (news, *needs_full_round),
            Work::Commands(commands) => {
                decisions.has_changes = true;
                return commands.iter().for_each(|it| _ = self.decide(now, it.clone(), decisions));
            }
        };
        let mut causes = vec![if needs_full_round { Cause::Other } else { Cause::Nothing }];
        if needs_full_round && !self.is_set_aside(None, now, decisions) {
            decisions.has_changes |= decisions.entry.raise_level(&mut self.cluster);
            self.begin_due_epoch(now, decisions);
            self.compare_greetings();
        }
        causes.extend(news.iter().map(|it| self.decide(now, it.clone(), decisions)));
        for _ in 0..MAX_ROUNDS {
            if self.is_set_aside(None, now, decisions) {
                return;
            }
            if causes.contains(&Cause::Other) {
                self.begin_due_epoch(now, decisions);
            }
            let mut effects = Vec::new();
            self.lead(now, &std::mem::take(&mut causes), &mut effects);
            for effect in effects {
                decisions.has_changes = true;
                match effect {
                    Effect::Forward(own) => causes.push(self.decide(now, *own, decisions)),
                    effect => decisions.effects.push(effect),
                }
            }
            if causes.is_empty() {
                break;
            }
        }
        decisions.is_unfinished = !causes.is_empty() || self.cluster.has_uncommitted_plan();
    }

    /// Comes before all else that could trust the log. A full round has to follow.
    fn begin_due_epoch(&mut self, now: Moment, decisions: &mut Decisions) {
        if let Some(cause) = self.due_epoch() {
            self.decide(now, Submission::new(now.at, Command::BeginEpoch { cause }), decisions);
        }
    }

    /// Decides about one command. Returns what that means for the next round.
    fn decide(&mut self, now: Moment, submission: Submission, decisions: &mut Decisions) -> Cause {
        decisions.decided.push(submission.clone());
        (decisions.is_in_command, decisions.has_changes) = (true, true);
        let cause = if self.is_set_aside(Some(&submission.command), now, decisions) {
            decisions.entry.set_aside(&mut self.cluster, &submission);
            Cause::Nothing
        } else {
            let command = match &self.interceptor {
                Some(intercept) => intercept(&self.cluster, submission.command),
                None => Some(submission.command),
            };
            let submission = command.map(|command| Submission { command, ..submission });
            submission.map_or(Cause::Nothing, |it| self.carry_out(now, it, decisions))
        };
        decisions.is_in_command = false;
        cause
    }

    /// Looks at a command or a round before it is decided.
    fn is_set_aside(
        &self,
        command: Option<&Command>,
        now: Moment,
        decisions: &mut Decisions,
    ) -> bool {
        decisions.state = self.cluster.state_version();
        let subject = Subject { command, state: decisions.state };
        self.cluster.panic_for(subject, now.at).is_some_and(|panic| panic.is_set_aside)
    }

    /// Changes the draft, and what the leader knows besides.
    fn carry_out(
        &mut self,
        now: Moment,
        submission: Submission,
        decisions: &mut Decisions,
    ) -> Cause {
        let (command, now_ms) = (submission.command.clone(), now.monotonic_ms);
        let news = FencingNews::of(submission.at, &command);
        let applied = decisions.entry.decide(&mut self.cluster, submission);
        self.follow_fencings(now, news.as_slice());
        let Some(leading) = &mut self.leading else { return Cause::Other };
        leading.repeats.applied(&command, &applied.events, &self.cluster, now_ms);
        leading.recoveries.applied(&applied.events, &self.cluster, now_ms);
        leading.applied(&command, &self.cluster, now_ms);
        let Command::Report { node, report, .. } = &command else { return Cause::Other };
        let counts = applied.outcome.is_ok() && !self.cluster.is_other_order(node, report);
        let cause = if counts { leading.ended(report) } else { Cause::Other };
        self.acknowledge(node, &mut decisions.effects);
        cause
    }
}
