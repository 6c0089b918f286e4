//! Checks that a half-broken machine is named on every node, and gets the mildest cure.

use std::collections::BTreeMap;

use lockstep_daemon::analysis::problems::Problem;

use super::super::check::{PROGRESS_RULE, STATUS_RULE};
use super::super::excuses::Excuse;
use super::super::grey::Grey;
use super::super::members::Membership;
use super::super::world::{MachineId, ServiceRole, World, note};
use super::damage::Damage;

const RULE: &str = "14 (the mildest cure comes first)";

/// What held when the state began.
#[derive(Clone)]
pub(super) struct Before {
    services: Vec<BTreeMap<String, ServiceRole>>,
    boots: Vec<u64>,
    /// How often each node had begun a tenure.
    tenures: Vec<u64>,
    on: Vec<bool>,
    /// The machines whose controllers voted, if all of them ran together with their executors.
    voters: Vec<MachineId>,
}

impl World {
    pub(super) fn begin_lasting_grey(&mut self, grey: Grey) {
        let leader = self.leader().and_then(|leader| self.machines[leader].controller.as_ref());
        let members = leader.map(|leader| leader.group.members()).unwrap_or_default();
        let voters = Vec::from_iter(members.voters.iter().map(|id| *id as MachineId - 1));
        let works = |at: &MachineId| {
            let machine = &self.machines[*at];
            machine.membership == Membership::Member
                && machine.controller.is_some()
                && (machine.executor.is_some() || self.is_witness(*at))
        };
        let tenures =
            |node| leader.and_then(|it| it.core.cluster().life(node)).map_or(0, |it| it.count);
        let before = Before {
            services: self.machines.iter().map(|machine| machine.services.clone()).collect(),
            boots: self.machines.iter().map(|machine| machine.boots).collect(),
            tenures: self.machines.iter().map(|machine| tenures(&machine.name)).collect(),
            on: self.machines.iter().map(|machine| machine.on).collect(),
            voters: if voters.iter().all(works) { voters } else { Vec::new() },
        };
        self.aftermath.iter_mut().for_each(|aftermath| aftermath.before = Some(before.clone()));
        self.begin_grey(grey);
        // Disks and large packets only matter when something is written.
        self.check_machines();
    }

    /// Checks the cluster after it has had the time to notice the state.
    pub(super) fn check_lasting_grey(&mut self) {
        let before = self.aftermath.as_mut().and_then(|aftermath| aftermath.before.take());
        let (Some(Damage::Grey(grey)), Some(before)) = (self.damage(), before) else { return };
        let (cause, machines) = match grey {
            Grey::Frozen { first, count } => {
                ("does not answer: a write", Vec::from_iter(first..first + count))
            }
            Grey::ReadOnly(machine) => ("Read-only file system", vec![machine]),
            Grey::BrokenPath(a, b) => ("The network is broken", vec![a, b]),
            Grey::ClosedPort(machine) => ("The network is broken", vec![machine]),
            Grey::SmallPackets(machine) => ("Large packets are lost", vec![machine]),
            Grey::Lossy(machine) => ("keeps dropping out", vec![machine]),
            Grey::NoExecutor(machine) => ("does not start", vec![machine]),
            Grey::EndingExecutor(machine) => ("keeps ending", vec![machine]),
        };
        // It takes a third controller to tell a broken path from a dead machine, and two to blame a machine.
        let needs_third = matches!(grey, Grey::BrokenPath(..) | Grey::Lossy(_));
        let needs_second = matches!(grey, Grey::ClosedPort(_) | Grey::SmallPackets(_));
        if before.voters.is_empty()
            || self
                .checks
                .excuses
                .grant(Excuse::NoThirdVoter, needs_third && before.voters.len() < 3)
            || self
                .checks
                .excuses
                .grant(Excuse::NoSecondVoter, needs_second && before.voters.len() < 2)
        {
            return;
        }
        let all_voted = machines.iter().all(|machine| before.voters.contains(machine));
        if all_voted {
            self.check_mildest_cure(grey, &before);
            self.check_progress_beside(grey, &before);
        }
        let is_steady =
            |at: &MachineId| self.machines[*at].on && self.machines[*at].boots == before.boots[*at];
        // The reports of a voter show the cause. Of other members, only the effect may show.
        let has_cause = all_voted && machines.iter().all(is_steady);
        let members =
            machines.iter().filter(|at| self.machines[**at].membership == Membership::Member);
        let names = Vec::from_iter(members.map(|at| self.machines[*at].name.clone()));
        if names.is_empty() || matches!(grey, Grey::BrokenPath(..)) && names.len() < 2 {
            return;
        }
        let is_named = |problem: &Problem| {
            problem.text.contains(cause)
                || !has_cause && names.iter().any(|name| problem.text.contains(name))
        };
        for at in Vec::from_iter(before.voters.iter().copied().filter(is_steady)) {
            let Some((_, status)) = self.quick_status(at) else { continue };
            if !status.problems.iter().any(is_named) {
                for problem in &status.problems {
                    note!(self, "controller {} says: {}", at + 1, problem.text);
                }
                self.violate(
                    STATUS_RULE,
                    format!("controller {} does not name the cause: {grey:?}", at + 1),
                );
            }
        }
    }

    /// The cluster gives up on an executor that keeps ending. Until then, it carries out no plan to its end.
    fn check_progress_beside(&mut self, grey: Grey, before: &Before) {
        let Grey::EndingExecutor(machine) = grey else { return };
        let leader = self.leader().and_then(|leader| self.machines[leader].controller.as_ref());
        let Some(cluster) = leader.map(|leader| leader.core.cluster()) else { return };
        let (state, name) = (&self.machines[machine], &self.machines[machine].name);
        let takes_part = state.boots == before.boots[machine]
            && cluster.life(name).is_some_and(|life| life.count == before.tenures[machine])
            && cluster.nodes().get(name).is_some_and(|record| record.online);
        let is_stuck =
            cluster.wanted().is_some() || cluster.transition().is_some_and(|it| !it.is_over());
        if takes_part && is_stuck && cluster.is_guarded(name) {
            let what = format!("the executor of {name} keeps ending, and still holds up the plans");
            self.violate(PROGRESS_RULE, what);
        }
    }

    /// A broken path, a closed port and bad disks cost no service while there is a quorum. A watchdog has to reset a machine
    /// that cannot decide.
    fn check_mildest_cure(&mut self, grey: Grey, before: &Before) {
        let is_harmless = match grey {
            // A witness does not lead, so a third node has to.
            Grey::BrokenPath(a, b) => {
                let nodes = before.voters.iter().filter(|at| !self.is_witness(**at)).count();
                nodes > 2 || self.is_witness(a) || self.is_witness(b)
            }
            Grey::ClosedPort(_) => true,
            Grey::ReadOnly(_) => self.has_fence_devices() && before.voters.len() > 2,
            Grey::Frozen { .. } => self.has_fence_devices(),
            _ => false,
        };
        let is_changed = |at: &MachineId| {
            let machine = &self.machines[*at];
            let was_reset = before.on[*at] && machine.boots != before.boots[*at];
            machine.services != before.services[*at] || was_reset
        };
        if let Some(at) = (0..self.machines.len()).find(is_changed).filter(|_| is_harmless) {
            self.violate(RULE, format!("{grey:?} has ended or moved a service of n{}", at + 1));
        }
    }
}
