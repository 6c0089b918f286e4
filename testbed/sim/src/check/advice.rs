//! Checks the advice of `status`: a wait ends in the time that it names, and a first remedy names the fencing that it causes.
//!
//! Both are read from the words, as an operator would. They are only judged once no new faults strike.

use std::collections::{BTreeMap, BTreeSet};

use lockstep_daemon::analysis::assessment::Assessment;
use lockstep_daemon::analysis::problems::Problem;
use lockstep_model::cluster::Cluster;
use lockstep_model::cluster::safety::life::Phase;

use super::super::world::{MachineId, World};
use super::STATUS_RULE;

/// Time for a wait that names none, in microseconds.
const UNNAMED_US: u64 = 60_000_000;
/// Time for the log and the next plan after the end of a wait, in microseconds.
const GRACE_US: u64 = 10_000_000;
/// Time within which a remedy leads to a plan, in microseconds.
const EFFECT_US: u64 = 10_000_000;

#[derive(Debug, Default)]
pub(super) struct AdviceChecks {
    /// The problems for which each controller advises to wait, each with the time by which it has to have ended.
    waits: BTreeMap<MachineId, BTreeMap<String, u64>>,
    remedy: Option<Followed>,
}

/// A first remedy that says nothing of fencing.
#[derive(Debug)]
struct Followed {
    help: String,
    until_us: u64,
    /// The sound nodes that nothing was about to fence.
    healthy: BTreeSet<String>,
}

pub(crate) fn says_to_wait(problem: &Problem) -> bool {
    problem.advice.as_ref().is_some_and(|advice| advice.starts_with("wait:"))
}

/// The text of a problem without its countdown, and the time that it names.
fn read(text: &str) -> (&str, u64) {
    let countdown = [", at most ", " lost in "].into_iter().find_map(|words| {
        let (subject, rest) = text.split_once(words)?;
        Some((subject, rest.split_once(" s")?.0.parse::<u64>().ok()? * 1_000_000))
    });
    let timed_out = text.split_once(", which has just timed out").map(|(subject, _)| (subject, 0));
    countdown.or(timed_out).unwrap_or((text, UNNAMED_US))
}

impl World {
    /// Takes in a sample of a controller's status; `None` if it gave none.
    pub(super) fn check_advice_to_wait(&mut self, machine: MachineId, status: Option<&Assessment>) {
        let mut earlier = self.checks.advice.waits.remove(&machine).unwrap_or_default();
        let Some(status) = status.filter(|_| self.is_over()) else { return };
        let mut waits = BTreeMap::new();
        for problem in status.problems.iter().filter(|it| says_to_wait(it)) {
            let (subject, time_us) = read(&problem.text);
            let until_us = earlier.remove(subject).unwrap_or(self.now + time_us + GRACE_US);
            if self.now > until_us {
                let what =
                    format!("controller {} advises in vain to wait: {}", machine + 1, problem.text);
                self.violate(STATUS_RULE, what);
            }
            waits.insert(subject.to_owned(), until_us);
        }
        self.summary.waits += earlier.len() as u64;
        self.checks.advice.waits.insert(machine, waits);
    }

    /// The cluster is at rest, perhaps between two samples. A later wait with the same words is a new one.
    pub(super) fn end_waits(&mut self) {
        let ended = std::mem::take(&mut self.checks.advice.waits);
        self.summary.waits += ended.values().map(|waits| waits.len() as u64).sum::<u64>();
    }

    /// An operator is about to follow a remedy. What happens from now on is no longer due to an earlier one.
    pub(crate) fn note_remedy(&mut self, problem: &Problem, is_first: bool) {
        self.summary.first_remedies += u64::from(is_first);
        let help = problem.help.clone().filter(|help| is_first && !help.contains("fenc"));
        self.checks.advice.remedy = help.zip(self.leading_cluster()).map(|(help, cluster)| {
            let sound = self.nodes().filter(|(at, it)| it.on && !self.is_machine_damaged(*at));
            let names = sound.map(|(_, machine)| machine.name.clone());
            // A lost node is fenced in any case.
            let healthy = names.filter(|it| !cluster.is_to_be_fenced(it) && !is_lost(cluster, it));
            Followed { help, until_us: self.now + EFFECT_US, healthy: healthy.collect() }
        });
    }

    pub(super) fn check_first_remedy(&mut self) {
        let remedy = self.checks.advice.remedy.as_ref().filter(|it| self.now < it.until_us);
        let Some((Followed { help, healthy, .. }, cluster)) = remedy.zip(self.leading_cluster())
        else {
            return;
        };
        let is_on = |node: &str| self.machine_of(node).is_some_and(|at| self.machines[at].on);
        if let Some(node) = healthy.iter().find(|it| cluster.is_to_be_fenced(it) && is_on(it)) {
            let what = format!("the first remedy gets {node} fenced, and does not say so: {help}");
            self.violate(STATUS_RULE, what);
        }
    }

    fn leading_cluster(&self) -> Option<&Cluster> {
        Some(self.machines[self.leader()?].controller.as_ref()?.core.cluster())
    }
}

fn is_lost(cluster: &Cluster, node: &str) -> bool {
    cluster.life(node).is_some_and(|life| life.phase == Phase::Lost)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_countdown_does_not_make_a_wait_a_new_one() {
        let subject = "db waits for the stop of web on n1";
        assert_eq!(
            read(&format!("{subject}, at most 16 s more: db is down")),
            (subject, 16_000_000)
        );
        assert_eq!(read(&format!("{subject}, which has just timed out")), (subject, 0));
        assert_eq!(read("db has no primary"), ("db has no primary", UNNAMED_US));
    }
}
