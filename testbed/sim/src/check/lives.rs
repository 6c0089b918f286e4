//! Checks that the replicated state is right about what may run on each node.

use std::collections::{BTreeMap, BTreeSet};

use lockstep_model::cluster::command::{Command, Submission};
use lockstep_model::cluster::safety::life::Phase;
use lockstep_model::cluster::status::{self, Offline};
use lockstep_model::cluster::{Cluster, view};
use lockstep_model::controller::Input;
use lockstep_model::orders::{ConnectionId, FromExecutor};

use super::super::cib::is_stateful;
use super::super::excuses::Excuse;
use super::super::world::{MachineId, Part, Process, ServiceRole, World};
use super::commands::is_in_maintenance;

const RULE: &str = "2 (fenced before it is recovered)";

/// The ended tenures, each with its last process and its phase.
type Ended = BTreeMap<MachineId, (u64, Phase)>;

#[derive(Debug, Default)]
pub(crate) struct LifeChecks {
    /// The latest index of the log that was checked.
    index: u64,
    /// The ended tenures from each index on at which they have changed.
    ended: BTreeMap<u64, Ended>,
    /// The journals and processes of executors whose sign-off a controller has taken in.
    heard: BTreeSet<(Process, u64, u64)>,
    /// In a given configuration: the machines that have been lost or due for a fencing since they last ran nothing.
    given_up: BTreeSet<MachineId>,
}

impl LifeChecks {
    /// The old log has ends of tenures that were true at their time, and are no news.
    pub(super) fn give_up_after(&mut self, index: u64) {
        self.index = index;
        self.ended.retain(|since, _| *since <= index);
    }
}

impl World {
    /// Whether the cluster may have started a machine's services elsewhere, if they need no fencing for that. A remote node
    /// is also given up with its connection.
    pub(super) fn was_given_up(&self, machine: MachineId) -> bool {
        self.checks.lives.given_up.contains(&machine)
            || self.configuration.is_remote(&self.machines[machine].name)
    }

    /// Compares the tenures that have just ended with their machines, when the first controller applies an entry.
    pub(crate) fn check_lives(&mut self, by: MachineId, index: u64) {
        if index <= self.checks.lives.index {
            return;
        }
        self.follow_twins(by);
        let Some(controller) = &self.machines[by].controller else { return };
        self.checks.lives.index = index;
        let ended = self.machines.iter().enumerate().filter_map(|(machine, state)| {
            let cluster = controller.core.cluster();
            let is_doubted = status::is_unseen(cluster.cib(), &state.name);
            let life = cluster.life(&state.name).filter(|it| !it.phase.is_open() && !is_doubted)?;
            Some((machine, (life.tenant.process, life.phase.clone())))
        });
        let mut ended = Ended::from_iter(ended);
        // The entry that ends the tenure of a removed node also deletes its life.
        let cluster = controller.core.cluster();
        for (at, state) in
            self.machines.iter().enumerate().filter(|_| self.configuration.case.is_some())
        {
            let is_up = cluster.life(&state.name).is_some_and(|life| life.phase == Phase::Up);
            if !is_up || cluster.is_to_be_fenced(&state.name) {
                self.checks.lives.given_up.insert(at);
            } else if state.services.is_empty() && state.on_predecessor.is_empty() {
                self.checks.lives.given_up.remove(&at);
            }
        }
        let is_gone = |at: &MachineId| {
            let name = &self.machines[*at].name;
            cluster.is_removed(name) && cluster.life(name).is_none()
        };
        let misreported = self.machines.iter().find_map(|state| misreported(cluster, &state.name));
        let gone = Vec::from_iter((0..self.machines.len()).filter(is_gone));
        ended.extend(gone.into_iter().map(|machine| (machine, (0, Phase::Down))));
        let is_back = |at: &MachineId| {
            let state = &self.machines[*at];
            let record = cluster.nodes().get(&state.name);
            record.is_some_and(|it| state.executors_since_loss.contains(&it.incarnation))
        };
        for machine in Vec::from_iter((0..self.machines.len()).filter(is_back)) {
            self.machines[machine].died_with.clear();
        }
        if let Some(what) = misreported {
            self.violate(super::COMMANDS_RULE, what);
        }
        let before = self.checks.lives.ended.values().next_back().cloned().unwrap_or_default();
        if ended != before {
            self.checks.lives.ended.insert(index, ended.clone());
        }
        for (machine, end) in ended {
            if before.get(&machine) != Some(&end) {
                self.check_end_of_tenure(by, machine, end.0, &end.1);
            }
        }
    }

    fn check_end_of_tenure(
        &mut self,
        by: MachineId,
        machine: MachineId,
        process: u64,
        phase: &Phase,
    ) {
        let has_devices = self.has_fence_devices();
        let id = |name: &str| name.split(':').next().map(str::to_owned);
        let cluster = self.machines[by].controller.iter().map(|own| own.core.cluster());
        let arrivals = cluster.flat_map(|it| it.arrivals_on(&self.machines[machine].name));
        let arrivals = BTreeSet::from_iter(arrivals.map(id));
        let state = &mut self.machines[machine];
        let is_listed = |service: &str| matches!(phase, Phase::Parked(services) if services.keys().any(|name| id(name) == id(service)));
        let own = state.services.keys().filter(|service| !arrivals.contains(&id(service)));
        let unknown = own
            .chain(state.on_predecessor.keys())
            .find(|service| state.has_storage && !is_listed(service));
        let was_cut_off = !state.has_storage || state.cut_off_process == Some(process);
        let executor = state.executor.as_ref().filter(|_| !was_cut_off && *phase == Phase::Fenced);
        let what = match (unknown, executor) {
            (Some(service), _) => Some(format!("and runs {service}")),
            (None, Some(it)) if it.core.identity().incarnation == process => {
                Some("and was never off".to_owned())
            }
            (None, _) => None,
        };
        if *phase == Phase::Fenced && !has_devices {
            self.summary.fencings += 1;
        }
        // A device that has switched the machine off has seen to that. Otherwise the check above has.
        if !has_devices || *phase != Phase::Fenced {
            state.died_with.retain(|service, _| is_listed(service));
        }
        if let Some(what) = what {
            let phase = format!("{phase:?}");
            let phase = phase.split('(').next().unwrap_or_default();
            self.violate(RULE, format!("n{} counts as {phase}, {what}", machine + 1));
        }
    }

    /// A controller is about to take an input.
    pub(crate) fn note_input(&mut self, machine: MachineId, input: &Input) {
        if let Input::Heard { message: FromExecutor::SignedOff(sign_off), .. } = input {
            self.checks.lives.heard.insert((
                self.process(machine, Part::Controller),
                sign_off.tenant.journal,
                sign_off.tenant.process,
            ));
        }
    }

    /// Checks that a controller does not call a node lost which has told it that it leaves.
    pub(crate) fn check_proposal(&mut self, machine: MachineId, decided: &Submission) {
        if let Command::NodeLost { node, incarnation, clean: false } = &decided.command
            && let Some(record) = self.machines[machine]
                .controller
                .as_ref()
                .and_then(|own| own.core.cluster().nodes().get(node))
            && self.checks.lives.heard.contains(&(
                self.process(machine, Part::Controller),
                record.journal,
                *incarnation,
            ))
        {
            let what =
                format!("controller {} calls {node} lost, which has left in order", machine + 1);
            self.violate(super::COMMANDS_RULE, what);
        }
    }

    /// When a controller says that `no-quorum-policy` is done, no managed service contradicts that policy.
    pub(crate) fn check_stopped(&mut self, machine: MachineId) {
        let state = &self.machines[machine];
        let Some(cib) = state.controller.as_ref().map(|controller| controller.core.cluster().cib())
        else {
            return;
        };
        let policy = status::option(cib, "no-quorum-policy");
        let is_stopping = matches!(policy, Some("stop" | "fence" | "demote"))
            && !is_in_maintenance(cib, &state.name);
        // An executor that follows a leader has a quorum.
        let is_alone = state.executor.as_ref().is_some_and(|executor| {
            let own = executor.links.get(&machine).map(|link| ConnectionId(*link));
            own.is_some() && executor.core.leader().is_none_or(|leader| Some(leader) == own)
        });
        let resources = view::resources_at(cib, self.time_at(machine));
        let own = state.controller.as_ref();
        let said = own.and_then(|own| own.core.policy_without_quorum(self.moment(machine)));
        let is_named =
            |id: &str| said.iter().flat_map(|it| it.split([' ', ',', ':'])).any(|it| it == id);
        let is_here = |it: &view::Resource| {
            state.services.keys().any(|service| service.split(':').next() == Some(&it.id))
        };
        let has_to_stop = |service: &&String| {
            let resource = resources.iter().find(|it| service.split(':').next() == Some(&it.id));
            let is_known = |it: &view::Resource| {
                it.active.iter().any(|on| on.node == state.name && !on.failed)
            };
            resource.is_some_and(|it| {
                let is_held = precedes_unmanaged(it, &resources, is_here) && is_named(&it.id);
                is_stopping
                    && !it.unmanaged
                    && self.configuration.needs_quorum(&it.id)
                    && !self.checks.excuses.grant(Excuse::PrecedesUnmanaged, is_held)
                    && !self
                        .checks
                        .excuses
                        .grant(Excuse::ExecutorHasLeader, !is_known(it) && !is_alone)
            })
        };
        // The policy `demote` lets the unpromoted instances of a promotable clone run.
        let may_run = |service: &str, role: ServiceRole| {
            policy == Some("demote") && role == ServiceRole::Started && is_stateful(service)
        };
        let mut running = state
            .services
            .iter()
            .filter(|(name, role)| !may_run(name, **role))
            .map(|(name, _)| name);
        if let Some(service) = running.find(has_to_stop) {
            let number = machine + 1;
            let what = format!(
                "controller {number} sees no quorum and says that all is stopped on n{number}, where {service} runs"
            );
            self.violate("4 (without quorum: the policy)", what);
        }
    }
}

/// Whether a later member of the resource's group is unmanaged, and runs on the node. It would have to stop first.
fn precedes_unmanaged(
    resource: &view::Resource,
    all: &[view::Resource],
    is_here: impl Fn(&view::Resource) -> bool,
) -> bool {
    let group = resource.parents.last().filter(|parent| parent.kind == "group");
    let mut later = all.iter().skip_while(|it| it.id != resource.id).skip(1);
    group.is_some() && later.any(|it| it.parents.last() == group && it.unmanaged && is_here(it))
}

/// What `node shutdown` would say about an offline node now, if its life does not bear that out.
/// That command does not take remote nodes.
fn misreported(cluster: &Cluster, node: &str) -> Option<String> {
    cluster.nodes().get(node).filter(|record| !record.online && !cluster.is_remote(node))?;
    let (verdict, life) = (Offline::of(cluster.cib(), node), cluster.life(node)?);
    let is_true = verdict == Offline::Lost || !life.phase.is_open();
    (!is_true).then(|| format!("commands call {node} {verdict:?}, and it is {:?}", life.phase))
}
