//! What a controller does about the tenure of its own machine. It reads the node's life, and guesses nothing.
//!
//! - When the tenure ends in order, the controller leaves, too. But an operator who has started it after the request
//!   wants the node back: then another executor is started.
//! - When the node is fenced and lives, the controller ends. The device has only cut the node off its disks or its
//!   network, or has said what is not true. As under Pacemaker, an operator starts it again, or it restarts the machine.
//!   If the machine counts as off, its services run twice, so its executor stops them first.
//! - The watchdog is disarmed only if the log knows all services that stay. Otherwise the others would wait for a
//!   reset, and then start these services a second time.

use lockstep_base::moment::Moment;

use super::{Controller, Effect, Settings, is_report_due, submit};
use crate::cluster::command::{Command, NodeNews};
use crate::cluster::event::What;
use crate::cluster::safety::life::{Life, Phase, Spared};
use crate::cluster::{Cluster, attributes, status};
use crate::executor::tenancy::Host;
use crate::orders::tenure::{End, Reaction, Relation, Services, SignOff, Tenant, Tenure};

#[cfg(test)]
mod tests;

/// Why a controller has to end at once.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Halt {
    /// Its node was fenced, and lives.
    Fenced(Reaction),
    /// A service from before its fencing cannot be stopped.
    Stuck,
    /// Another machine is this node.
    Namesake,
}

#[derive(Debug, Default)]
pub(super) struct OwnTenure {
    /// The name of this machine.
    pub(super) node: Option<String>,
    /// What tells it from a copy, and from its earlier boots.
    pub(super) host: Option<Host>,
    /// The tenure that had not ended when this controller started, as the executor's folder said.
    pub(super) open_at_start: Option<Tenure>,
    /// When the machine was last proposed.
    located_ms: Option<u64>,
    /// Its executor that was connected last.
    pub(super) executor: Option<Tenant>,
    /// The last process of that executor that the log has shown while it was connected.
    joined: Option<u64>,
    /// Whether this controller has applied everything that was committed before it started.
    is_caught_up: bool,
    /// The request to shut this node down that it found then, if any.
    first_request: Option<Option<i64>>,
    /// The process of an executor that has left at such an earlier request.
    outlived: Option<u64>,
    pub(super) sign_off: Option<SignOff>,
    halt: Option<Halt>,
    sparing: Sparing,
}

/// The announcement of the services that this node may leave behind.
#[derive(Debug, Default)]
struct Sparing {
    /// The plan for which `wanted` was found, and whether it was over.
    found_for: Option<(u64, bool)>,
    wanted: Services,
    /// The latest announcement. An earlier one may still reach the log, so the node relies on no other.
    proposed: Option<Spared>,
    proposed_ms: Option<u64>,
}

impl OwnTenure {
    pub(super) fn follow(&mut self, event: &What, cluster: &Cluster, own: &Settings) {
        if let What::Computed { transition, .. } = event {
            self.is_caught_up |=
                cluster.agreement().has_reported(*transition, own.id, own.incarnation);
        }
    }
}

/// The option `fencing-reaction`.
pub(super) fn reaction(cluster: &Cluster) -> Reaction {
    match status::option(cluster.cib(), "fencing-reaction") {
        Some(reaction) if reaction.eq_ignore_ascii_case("panic") => Reaction::Panic,
        _ => Reaction::Stop,
    }
}

/// Whether a node that lives through its fencing has to stop its services itself. It counts as off, so they still reach
/// their data, and no reset ends them. A guest that has hibernated is such a node.
pub(super) fn stops_before_ending(cluster: &Cluster, node: &str) -> bool {
    cluster.life(node).is_some_and(|life| life.phase == Phase::Fenced && !life.is_cut_off)
        && reaction(cluster) == Reaction::Stop
        && !cluster.cib.may_reset_itself(node)
}

impl Controller {
    /// The reason for which this controller has to end at once, if there is one.
    pub fn halt(&self) -> Option<Halt> {
        self.own.halt
    }

    pub(super) fn own_tenure_ended(&mut self, now: Moment, end: End) {
        match (end, self.own.node.clone()) {
            (End::SignedOff(sign_off), Some(node)) => self.hear_sign_off(now, node, sign_off),
            (End::Fenced(reaction), _) => self.own.halt = Some(Halt::Fenced(reaction)),
            (End::Stuck { .. }, _) => self.own.halt = Some(Halt::Stuck),
            (End::Namesake, _) => self.own.halt = Some(Halt::Namesake),
            (End::SignedOff(_) | End::Superseded { .. }, _) => {}
        }
    }

    /// Acts on the life of this node, if that is about an executor which this controller has known.
    pub(super) fn watch_own_tenure(&mut self, now: Moment) {
        let Some(node) = self.own.node.as_deref() else { return };
        let Some(life) = self.cluster.life(node) else { return };
        if self.has_joined(node) {
            self.own.joined = Some(life.tenant.process);
        }
        let process = life.tenant.process;
        if self.own.joined != Some(process) || self.own.outlived == Some(process) {
            return;
        }
        // An ended tenure never returns. But a request can be withdrawn.
        let leaves = match life.phase {
            Phase::Up if self.leaving.is_none() && self.own.is_caught_up => {
                let request = attributes::shutdown_asked(self.cluster.cib(), node);
                request != *self.own.first_request.get_or_insert(request) && request.is_some()
            }
            Phase::Up | Phase::Lost => false,
            Phase::Down | Phase::Parked(_) => !self.is_connected(node),
            Phase::Fenced => {
                let awaits_stops =
                    stops_before_ending(&self.cluster, node) && !self.has_lost_executor(node, now);
                if self.own.sign_off.is_none() && self.own_node.is_some() && !awaits_stops {
                    self.own.halt.get_or_insert(Halt::Fenced(reaction(&self.cluster)));
                }
                false
            }
        };
        let (node, has_ended) = (leaves.then(|| node.to_owned()), !life.phase.is_open());
        if let Some(node) = node
            && (!has_ended || self.leaves_with(process))
        {
            self.begin_departure(&node, now);
        }
    }

    /// Decides whether this controller leaves together with this process of its executor.
    pub(super) fn leaves_with(&mut self, process: u64) -> bool {
        let is_earlier_request = match self.own.first_request {
            Some(request) => request.is_some(),
            // Without a configuration, there is no plan by which a controller could catch up.
            None => !self.has_had_quorum || self.cluster.is_configured(),
        };
        if is_earlier_request && self.leaving.is_none() {
            // If the request is permanent, the next executor meets it again. Then it counts.
            (self.own.outlived, self.own.first_request) = (Some(process), Some(None));
        }
        self.leaving.is_some() || self.own.outlived != Some(process)
    }

    /// Whether this machine has lived through its fencing, and no executor has begun another tenure since. It only does that
    /// after it has stopped the old services.
    pub(super) fn has_outlived_fencing(&self, life: &Life) -> bool {
        let last = life.tenant.tenure.map(|it| Host { machine: it.machine, boot: it.boot });
        life.phase == Phase::Fenced
            && self.own.executor.is_none_or(|own| own.tenure == life.tenant.tenure)
            && last.is_some_and(|last| self.own.host == Some(last))
    }

    /// Whether the log has another machine as this node. A machine's identity may change during a boot.
    pub(super) fn is_namesake(&self) -> bool {
        let life = self.own.node.as_ref().and_then(|node| self.cluster.life(node));
        let both = life.and_then(|life| life.tenant.tenure).zip(self.own.host);
        both.is_some_and(|(known, own)| known.machine != own.machine && known.boot != own.boot)
    }

    /// Whether this boot has had a tenure that may be in the missing part of the log, and whose executor has not connected.
    pub(super) fn has_unseen_tenure(&self, life: Option<&Life>) -> bool {
        let known = life.and_then(|life| life.tenant.tenure).map_or(0, |it| it.number);
        let open = self.own.open_at_start.zip(self.own.host);
        self.own.executor.is_none()
            && !self.own.is_caught_up
            && open.is_some_and(|(open, host)| open.boot == host.boot && open.number > known)
    }

    /// Whether entries from before this controller's start may still be missing. Only a plan shows that they are not.
    pub(super) fn is_catching_up(&self) -> bool {
        !self.own.is_caught_up && self.cluster.is_configured()
    }

    /// Whether the log knows all services that this node's executor has left behind.
    pub(super) fn are_remains_known(&self, node: &str) -> bool {
        let Some(left) = self.own.sign_off.as_ref().filter(|left| !left.running.is_empty()) else {
            return true;
        };
        let announced = self.own.sparing.proposed.as_ref();
        self.cluster
            .life(node)
            .is_some_and(|life| life.knows_remains(&left.tenant, &left.running, announced))
    }

    /// Helps an executor of this machine in, if the node's life names no tenure. It names the machine, which a copy cannot
    /// do: the log does not reach a copy, so that never catches up.
    pub(super) fn announce_machine(&mut self, now: Moment, out: &mut Vec<Effect>) {
        let (Some(node), Some(Host { machine, .. })) = (&self.own.node, self.own.host) else {
            return;
        };
        let is_current = self.own.is_caught_up;
        let Some(peer) = self.peers.get(node).filter(|_| is_current) else { return };
        let (tenant, Some(life)) = (peer.tenant(), self.cluster.life(node)) else { return };
        if tenant.relation_to(&life.tenant) == Relation::Unknown
            && peer.executor.tenure.machine == machine
            && is_report_due(&mut self.own.located_ms, now)
        {
            let news = NodeNews::Located { process: life.tenant.process, machine };
            out.push(submit(now, Command::Life { node: node.clone(), news }));
        }
    }

    /// Keeps the log up to date about the unmanaged services here, while the cluster relies on this node's watchdog.
    pub(super) fn announce_spared(&mut self, now: Moment, out: &mut Vec<Effect>) {
        let may_announce = self.own.is_caught_up && self.own.sign_off.is_none();
        let Some(node) =
            self.own_node.as_deref().filter(|node| may_announce && self.has_joined(node))
        else {
            return;
        };
        let Some(life) = self.cluster.life(node).filter(|life| life.phase == Phase::Up) else {
            return;
        };
        let (cluster, sparing) = (&self.cluster, &mut self.own.sparing);
        let plan = cluster.transition().map(|plan| (plan.number, plan.is_over()));
        let plan = plan.filter(|_| cluster.cib.may_reset_itself(node));
        if std::mem::replace(&mut sparing.found_for, plan) != plan {
            sparing.wanted =
                plan.map(|_| cluster.occupancy().services_to_spare(node)).unwrap_or_default();
        }
        let is_known = match &sparing.proposed {
            Some(proposed) => *proposed == life.spared && proposed.services == sparing.wanted,
            None => sparing.wanted.is_empty() && life.spared.services.is_empty(),
        };
        if is_known || self.quorum_lost.is_some() || !is_report_due(&mut sparing.proposed_ms, now) {
            return;
        }
        let pending = sparing.proposed.take();
        let pending =
            pending.filter(|it| it.services == sparing.wanted && it.as_of > life.spared.as_of);
        let spared = pending
            .unwrap_or_else(|| Spared { as_of: cluster.index(), services: sparing.wanted.clone() });
        sparing.proposed = Some(spared.clone());
        let news = NodeNews::Spare { tenant: life.tenant, spared };
        out.push(submit(now, Command::Life { node: node.to_owned(), news }));
    }
}
