//! Keeps executors waiting whose nodes must not join yet.
//!
//! An executor waits while its node's [life](crate::cluster::safety::life) refuses it, and is told what it can do about that. A
//! node waits while it is [held](crate::cluster::Cluster::is_held), or its executor keeps ending. A restarted node also waits
//! while its fencing is under way: otherwise it would join, lose its power, and be fenced again as a lost node. Waiting is
//! always safe, because the rest of the cluster cannot tell it from a slow connection.

use std::collections::BTreeMap;

use lockstep_base::moment::Moment;

use super::{Following, Leading, knows};
use crate::cluster::Cluster;
use crate::cluster::fencing::self_fencing::is_switching_off;
use crate::cluster::plan::action::is_on;
use crate::cluster::safety::life::{Phase, Refusal};
use crate::controller::{Controller, Effect, Joined, Peer, own_tenure, tell};
use crate::orders::tenure::{Dismissal, Services};
use crate::orders::{FromExecutor, OrderKey, ToExecutor};

#[derive(Debug, Default)]
pub(in crate::controller) struct Arrivals {
    /// The executors that wait, by node. The leader ignores their reports.
    stages: BTreeMap<String, Stage>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Stage {
    Barred,
    /// The node's life refuses the executor. Another one may be about to connect.
    Refused {
        since_ms: u64,
    },
    /// The node may join once its executor answers. The connection of a machine that lost its power stays open for a
    /// while.
    Asked,
    Answered,
}

impl Arrivals {
    pub(in crate::controller) fn is_waiting(&self, node: &str) -> bool {
        self.stages.contains_key(node)
    }

    /// Whether an executor waits for more than its own answer.
    pub(super) fn is_kept_out(&self, node: &str) -> bool {
        matches!(self.stages.get(node), Some(Stage::Barred | Stage::Refused { .. }))
    }

    /// The time at which an online node counts as lost, if its connected executor may not join.
    pub(super) fn lost_at_ms(&self, node: &str, node_lost_ms: u64) -> Option<u64> {
        match self.stages.get(node)? {
            Stage::Barred => Some(0),
            Stage::Refused { since_ms } => Some(since_ms.saturating_add(node_lost_ms)),
            Stage::Asked | Stage::Answered => None,
        }
    }

    /// Forgets an executor whose connection began or ended.
    pub(super) fn forget(&mut self, node: &str) {
        self.stages.remove(node);
    }

    /// Takes a message of an executor. Returns whether that executor waits.
    pub(super) fn intercepts(&mut self, node: &str, message: &FromExecutor) -> bool {
        let Some(stage) = self.stages.get_mut(node) else {
            return false;
        };
        if *stage == Stage::Asked && matches!(message, FromExecutor::Standing { .. }) {
            *stage = Stage::Answered;
        }
        true
    }
}

impl Following {
    /// Whether its journal may lack a service of its machine's present boot.
    fn has_forgotten(&self, cluster: &Cluster, node: &str) -> bool {
        self.has_gone_back && cluster.nodes.has_service_after(node, self.progress.reported)
    }
}

impl Leading {
    /// Ignores an executor from now on. So no result of its orders arrives, and it names them again before it joins.
    fn keep_waiting(&mut self, node: &str, stage: Stage) {
        self.arrivals.stages.insert(node.to_owned(), stage);
        self.open_orders.retain(|_, order| order.node != node);
    }

    /// Whether the life of its node refuses an executor. If so, it waits, and is told what it can do.
    fn refuses(
        &mut self,
        now: Moment,
        cluster: &Cluster,
        peer: &Peer,
        term: u64,
        out: &mut Vec<Effect>,
    ) -> bool {
        let node = &peer.executor.node;
        let strays = self.follow_strays(cluster, peer);
        let has_services =
            !strays.is_empty() || self.services_of(node).is_some_and(|all| !all.is_empty());
        let Some(refusal) = cluster.occupancy().refusal_of(node, peer.tenant(), has_services)
        else {
            return false;
        };
        if !matches!(self.arrivals.stages.get(node), Some(Stage::Refused { .. })) {
            self.keep_waiting(node, Stage::Refused { since_ms: now.monotonic_ms });
        }
        let reasons = dismissal(cluster, peer, refusal, self.services_of(node));
        if !reasons.is_empty() && self.dismisses(node) {
            if refusal == Refusal::HasServices && !strays.is_empty() {
                out.push(tell(peer.connection, ToExecutor::Expect { term, services: strays }));
            }
            let dismiss = |why| tell(peer.connection, ToExecutor::Dismiss { term, why });
            out.extend(reasons.into_iter().map(dismiss));
        }
        true
    }
}

impl Controller {
    /// Decides which connected executors have to wait, and which may go on.
    pub(super) fn watch_arrivals(&mut self, now: Moment, out: &mut Vec<Effect>) {
        let Some(leading) = &mut self.leading else {
            return;
        };
        leading.told_strays.forget_joined(&self.cluster);
        for (node, peer) in &self.peers {
            let has_joined = knows(&self.cluster, &peer.executor);
            let stage = leading.arrivals.stages.get(node).copied();
            // Only its own journal tells a fenced machine which services it has to stop.
            let is_unfit = has_outlived_fencing(&self.cluster, peer)
                && leading.nodes.get(node).is_none_or(|it| {
                    it.services.is_none() || it.has_forgotten(&self.cluster, node)
                });
            if !has_joined && !is_unfit && leading.refuses(now, &self.cluster, peer, self.term, out)
            {
                continue;
            }
            let mut fencers = self.late_effects.fencers(node, now);
            let has_fencer = fencers.any(|it| self.nodes_by_connection.contains_key(&it));
            // Without a fencing, the services of a lost node would be started a second time.
            let keeps_ending = || {
                self.restarts.count_as_loss(node, self.settings.node_lost_ms, now)
                    && self.cluster.is_guarded(node)
            };
            if is_unfit
                || !has_joined
                    && (keeps_ending()
                        || must_wait(&self.cluster, leading, &peer.executor, has_fencer))
            {
                if stage != Some(Stage::Barred) {
                    leading.keep_waiting(node, Stage::Barred);
                }
                continue;
            }
            match stage {
                None => continue,
                Some(Stage::Barred | Stage::Refused { .. }) if !has_joined => {
                    leading.arrivals.stages.insert(node.clone(), Stage::Asked);
                }
                Some(Stage::Asked) if !has_joined => continue,
                Some(_) => {
                    leading.arrivals.forget(node);
                    leading.awaits_standing(node);
                }
            }
            // The executor answers with its orders under way, and with all reports that were ignored.
            out.push(tell(peer.connection, ToExecutor::Lead { term: self.term }));
        }
    }

    /// The connected executors that are kept out for longer than a moment, by node. Only the leader knows all.
    pub fn exclusions(&self) -> BTreeMap<String, Exclusion> {
        let refused = self.peers.iter().filter_map(|(node, peer)| {
            let refusal = self.cluster.occupancy().refusal_of(node, peer.tenant(), false)?;
            (refusal == Refusal::NameIsTaken).then(|| (node.clone(), Exclusion::NameIsTaken))
        });
        let following = self.leading.iter().flat_map(|leading| &leading.nodes);
        let forgetful = following.filter(|(node, following)| {
            following.has_forgotten(&self.cluster, node)
                && self.peers.get(*node).is_some_and(|it| has_outlived_fencing(&self.cluster, it))
        });
        let forgetful = forgetful.map(|(node, _)| (node.clone(), Exclusion::OldJournal));
        refused.chain(self.claimed_twice()).chain(forgetful).collect()
    }
}

/// Why a connected executor does not take part.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Exclusion {
    /// Services may still run on another machine of its name.
    NameIsTaken,
    /// Two machines of this name are running.
    TwoMachines,
    /// Its machine has not booted since its fencing, and its journal is from a backup.
    OldJournal,
}

/// Whether a new executor has started on a fenced machine that has not booted.
fn has_outlived_fencing(cluster: &Cluster, peer: &Peer) -> bool {
    let Joined { node, incarnation, .. } = &peer.executor;
    cluster.nodes.is_same_boot(node, peer.tenant())
        && cluster
            .life(node)
            .is_some_and(|life| life.phase == Phase::Fenced && life.tenant.process != *incarnation)
}

/// What to tell an executor that is refused, in this order. It may not have named its services yet.
fn dismissal(
    cluster: &Cluster,
    peer: &Peer,
    refusal: Refusal,
    services: Option<&Services>,
) -> Vec<Dismissal> {
    let node = &peer.executor.node;
    let Some(life) = cluster.life(node) else {
        return Vec::new();
    };
    // No controller runs on a remote node, and the cluster connects to it again after its fencing.
    let has_lived_through =
        life.tenant.process == peer.executor.incarnation && !cluster.is_remote(node);
    let number = life.tenant.tenure.map_or(0, |tenure| tenure.number);
    match (refusal, &life.phase) {
        (Refusal::Ended, Phase::Fenced | Phase::Parked(_)) if has_lived_through => {
            let fenced = Dismissal::Fenced(own_tenure::reaction(cluster));
            match services.map(Services::is_empty) {
                _ if !own_tenure::stops_before_ending(cluster, node) => vec![fenced],
                Some(true) => vec![fenced],
                Some(false) => vec![Dismissal::StopServices, fenced],
                None => Vec::new(),
            }
        }
        (Refusal::Ended, Phase::Fenced) | (Refusal::HasServices, _) => {
            vec![Dismissal::StopServices]
        }
        (Refusal::Ended | Refusal::Outdated, _) => vec![Dismissal::Outdated { number }],
        (Refusal::NameIsTaken | Refusal::Late | Refusal::IsUp, _) => Vec::new(),
    }
}

/// `has_fencer` tells whether a connected executor is still fencing the node.
fn must_wait(cluster: &Cluster, leading: &Leading, executor: &Joined, has_fencer: bool) -> bool {
    let node = executor.node.as_str();
    if cluster.is_held(node) {
        return true;
    }
    let record = cluster.nodes().get(node);
    if record.is_some_and(|record| record.incarnation == executor.incarnation) {
        // The result of a fencing will apply to this process, whether it joins or not.
        return false;
    }
    let fences_it = |key: &OrderKey| {
        let action = cluster.transition().and_then(|plan| plan.action_of(*key));
        action.is_some_and(|action| is_switching_off(action) && is_on(action, node))
    };
    // A node that has reset itself usually need not wait, unless more depends on the result.
    let needs_result = || cluster.is_about_to_be_held(node) || cluster.is_fencing_requested(node);
    // A confirmation ends the wait for a device that hangs.
    has_fencer && cluster.may_run_services(node)
        || leading.open_orders.keys().any(fences_it)
        || leading.resets.keys().any(fences_it) && needs_result()
}
