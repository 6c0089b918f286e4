//! The status that a controller gives, put together as `driver::status` does.

use std::collections::BTreeMap;

use lockstep_daemon::analysis::assessment::{
    Assessment, Drilled, Knowledge, Observation, OwnFacts, Whereabouts,
};
use lockstep_daemon::analysis::problems::Overview;
use lockstep_daemon::api::types::{DrillConditions, Status};
use lockstep_engine::Severity;
use serde_json::json;

use super::bugs::Bug;
use super::world::{MachineId, Part, World};

/// The engine's answers about the state at one index. Most runs share them between controllers, as they share plans.
pub(super) struct Answers {
    index: u64,
    /// The daemon keeps these until the next entry, too.
    whereabouts: Whereabouts,
    /// By the date, and by whether there is a quorum.
    overviews: BTreeMap<(i64, bool), Overview>,
}

impl World {
    /// As [`Self::quick_status`], for the rules that keep asking.
    pub(super) fn sampled_status(
        &mut self,
        machine: MachineId,
        known: &Knowledge,
    ) -> Option<Assessment> {
        let (state, now) = (&self.machines[machine], self.agreed_moment(machine));
        let core = &state.controller.as_ref()?.core;
        let index = core.cluster().index();
        if self.plans.is_none() || index < self.checks.log.last() {
            return self.assess(machine, known);
        }
        self.checks.answers.take_if(|answers| answers.index != index);
        let Answers { whereabouts, overviews, .. } = self.checks.answers.get_or_insert_with(|| {
            let whereabouts = Whereabouts::later(known.cib.clone(), now);
            Answers { index, whereabouts, overviews: BTreeMap::new() }
        });
        let overview = overviews
            .entry((now.at, known.no_quorum.is_none()))
            .or_insert_with(|| known.overview());
        let observation = Observation::with_cache(core, &state.name, now, || whereabouts.clone());
        let assessment = known.conclude(overview.clone(), observation.placement());
        Some(self.with_planted_bug(assessment))
    }

    /// The status without drills and proofs; `None` if the controller does not answer.
    pub(super) fn quick_status(&self, machine: MachineId) -> Option<(Knowledge, Assessment)> {
        let known = self.knowledge(machine)?;
        let assessment = self.assess(machine, &known)?;
        Some((known, assessment))
    }

    /// The status as an operator gets it.
    pub(super) fn whole_status(&self, machine: MachineId) -> Option<Assessment> {
        let mut known = self.knowledge(machine)?;
        known.drilled = self.drilled(machine, &known);
        let mut assessment = self.assess(machine, &known)?;
        known.prove_remedies(&mut assessment);
        if self.bug == Some(Bug::WrongRemedy) {
            for command in assessment.problems.iter_mut().flat_map(|one| &mut one.command) {
                "lockstep node list".clone_into(command);
            }
        }
        Some(assessment)
    }

    /// The answer that a program gets, as far as decisions depend on it.
    pub(super) fn api_status(&self, machine: MachineId, with_drills: bool) -> Option<Status> {
        let controller = self.machines[machine].controller.as_ref()?;
        let (core, mut known) = (&controller.core, self.knowledge(machine)?);
        let plan = core.cluster().transition().map(|plan| {
            let actions = core.under_way().map(|(order, _)| {
                json!({"order": order.to_string(), "key": "", "node": "", "progress": "sent", "since": 0})
            });
            json!({
                "transition": plan.number, "state": if plan.is_over() { "complete" } else { "running" },
                "actions": Vec::from_iter(actions), "digest": "", "equal": [], "different": [], "voters": 0,
            })
        });
        let status = json!({
            "cluster": "", "epoch": "", "configured": true, "nodes": [], "resources": [], "diverged": {},
            "controller": {"id": machine + 1, "leader": controller.role.leader, "node": "", "pid": 0, "role": "",
                "term": 0, "commit": 0, "applied": 0, "in_charge": false, "disk_full": false, "peers": {}, "strangers": 0},
            "plan": plan, "wanted": core.cluster().wanted(), "behind": known.behind,
        });
        let mut status: Status = serde_json::from_value(status).expect("it is a status");
        status.fencing = core.cluster().fencings().iter().map(Into::into).collect();
        if with_drills && status.is_at_rest() {
            known.drilled = self.drilled(machine, &known);
        }
        self.assess(machine, &known)?.write_into(&mut status);
        Some(status)
    }

    /// Whether a controller knows that its state is the present one.
    pub(super) fn is_up_to_date(&self, machine: MachineId) -> bool {
        self.knowledge(machine).is_some_and(|known| known.behind.is_none())
    }

    pub(super) fn knowledge(&self, machine: MachineId) -> Option<Knowledge> {
        let controller = self.machines[machine].controller.as_ref()?;
        let cluster = controller.core.cluster();
        if self.stands_still(machine, Part::Controller) || !cluster.is_configured() {
            return None;
        }
        let mut known =
            Knowledge::of(&controller.core, std::iter::empty(), self.agreed_moment(machine));
        known.no_quorum = controller.role.leader.is_none().then(|| "there is no leader".to_owned());
        // A learner keeps its last leader in mind. The daemon would get no confirmation from that one.
        let leader = controller.role.leader.map(|id| id as MachineId - 1);
        let is_confirmed =
            leader.is_some_and(|at| self.is_leader(at) && self.network.connects(machine, at));
        let is_current = is_confirmed && cluster.index() >= self.checks.log.last();
        known.behind = (!is_current).then(|| "it is behind".to_owned());
        let voters = &controller.group.members().voters;
        known.voters.count = voters.len();
        for other in voters.iter().map(|id| *id as MachineId - 1) {
            match self.own_facts(other).filter(|_| self.network.connects(machine, other)) {
                Some(facts) => known.facts.push(facts),
                None => drop(known.voters.silent.insert(self.machines[other].name.clone(), 0)),
            }
        }
        let members = controller.group.members();
        let learners = members.learners.iter().map(|id| *id as MachineId - 1);
        let silent = learners.filter(|at| self.machines[*at].controller.is_none());
        known.voters.silent_learners = silent.map(|at| self.machines[at].name.clone()).collect();
        Some(known)
    }

    fn own_facts(&self, machine: MachineId) -> Option<OwnFacts> {
        let state = &self.machines[machine];
        let controller =
            state.controller.as_ref().filter(|_| !self.stands_still(machine, Part::Controller))?;
        let mut facts = OwnFacts::of(&controller.core, &state.name, self.agreed_moment(machine));
        facts.disk_full = controller.disk_full;
        facts.free_space = self.has_full_disk(machine).then(|| ("/data".to_owned(), 0));
        Some(facts)
    }

    fn drilled(&self, machine: MachineId, known: &Knowledge) -> Option<Drilled> {
        let controller = self.machines[machine].controller.as_ref()?;
        let members = controller.group.members();
        let voters = members.voters.iter().map(|id| format!("n{id}")).collect();
        let silent = known.voters.silent.keys().cloned().collect();
        let mut conditions = DrillConditions { voters, silent, ..DrillConditions::default() };
        conditions.learn_from_health(&known.health);
        let cib = controller.core.cluster().cib().clone();
        Drilled::play(cib, self.time_at(machine), conditions).ok()?
    }

    fn assess(&self, machine: MachineId, known: &Knowledge) -> Option<Assessment> {
        let state = &self.machines[machine];
        let observation = Observation::of(
            &state.controller.as_ref()?.core,
            &state.name,
            self.agreed_moment(machine),
        );
        Some(self.with_planted_bug(known.assess(observation.placement())))
    }

    fn with_planted_bug(&self, mut assessment: Assessment) -> Assessment {
        if self.bug == Some(Bug::FailedMeansDown) {
            let warnings = assessment.problems.iter().filter(|one| one.severity > Severity::Notice);
            let failed: Vec<&String> = warnings.flat_map(|one| &one.resource).collect();
            for resource in &mut assessment.placement.resources {
                resource.down |= failed.contains(&&resource.id);
            }
        }
        if self.bug == Some(Bug::ReplicaIsEnough) {
            let running =
                assessment.placement.resources.iter().filter(|one| !one.active.is_empty());
            let running: Vec<&str> = running.flat_map(|one| one.names()).collect();
            let of_running = assessment
                .problems
                .iter_mut()
                .filter(|one| one.resource.as_deref().is_some_and(|id| running.contains(&id)));
            of_running
                .for_each(|problem| problem.severity = problem.severity.min(Severity::Warning));
        }
        assessment
    }
}
