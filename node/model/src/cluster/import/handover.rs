//! Turns the state of an old log into one that today's leader may act on.
//!
//! Results may have met other actions, so all services are probed again, and each absent node may run anything. An
//! upgrade stops all executors for a moment. That costs neither the tickets of the site nor the attributes of its nodes.

use std::collections::BTreeMap;

use super::tail::{Replay, WITH_CLAIMS, WITH_LIVES};
use crate::cluster::command::{Command, NodeNews, VERSION};
use crate::cluster::fencing::self_fencing::OFF_WITHIN;
use crate::cluster::safety::life::Phase;
use crate::cluster::status::{self, attributes, failures};
use crate::cluster::{Cluster, NodeRecord};
use crate::edit::is_true;
use crate::sbd::Announcement;

const UPGRADED: &str = "the cluster was upgraded";

/// The attributes that only hold for one process of a node's controller.
const OF_PROCESS: [&str; 4] =
    [attributes::SHUTDOWN, attributes::TERMINATE, OFF_WITHIN, Announcement::ATTRIBUTE];

/// The latest orderly departure of each node.
#[derive(Default)]
pub(super) struct Departures(BTreeMap<String, Departure>);

struct Departure {
    at: i64,
    /// The process of the executor.
    process: u64,
    is_in_maintenance_mode: bool,
    attributes: Vec<(String, String)>,
}

impl Departures {
    /// Looks at a command before it is applied.
    pub(super) fn note(&mut self, cluster: &Cluster, command: &Command, at: i64) {
        let (Command::NodeLost { node, clean: true, .. }
        | Command::Life { node, news: NodeNews::SignOff(_) }) = command
        else {
            return;
        };
        if let Some(&NodeRecord { online: true, incarnation: process, .. }) =
            cluster.nodes.records.get(node)
        {
            let pairs = attributes::transient_pairs(&cluster.cib, node).into_iter();
            // A fail count ends with the history of its failures, as at each restart.
            let kept = pairs.filter(|(name, _)| {
                !OF_PROCESS.contains(name) && failures::resource_of(name).is_none()
            });
            let attributes =
                kept.map(|(name, value)| (name.to_owned(), value.to_owned())).collect();
            let is_in_maintenance_mode = is_in_maintenance_mode(cluster);
            self.0.insert(
                node.clone(),
                Departure { at, process, is_in_maintenance_mode, attributes },
            );
        }
    }
}

fn is_in_maintenance_mode(cluster: &Cluster) -> bool {
    status::option(&cluster.cib, "maintenance-mode").is_some_and(is_true)
}

impl Replay {
    /// The importing controller has been following the log since `watched_since`, in seconds since the epoch.
    pub(super) fn hand_over(mut self, watched_since: i64) -> Cluster {
        self.drop_later_state();
        self.derive_state(self.level(), VERSION);
        let Self { mut cluster, departures, .. } = self;
        close_plans(&mut cluster);
        for node in Vec::from_iter(cluster.nodes.records.keys().cloned()) {
            if cluster.nodes.can_answer(&cluster.cib, &node) {
                cluster.forget_all_for_probes(&node, &mut Vec::new());
            }
        }
        let nodes = &mut cluster.nodes;
        nodes.epoch.begin(cluster.index, cluster.plans.planned, nodes.lives.keys());
        // A held node gets no orders, so it runs nothing.
        for node in nodes.records.keys().filter(|it| cluster.fencing.is_held(it)) {
            nodes.epoch.excuse(node);
        }
        for (node, departure) in departures.0 {
            await_return(&mut cluster, &node, &departure, watched_since);
        }
        cluster.versions.begin_at(VERSION);
        cluster
    }

    /// Derives what the log keeps on record from the level `to` on, and has not at the level `from`.
    pub(super) fn derive_state(&mut self, from: u16, to: u16) {
        let (cluster, is_reached) = (&mut self.cluster, |level| from < level && level <= to);
        if is_reached(WITH_LIVES) {
            let known = std::mem::take(&mut cluster.nodes.lives);
            cluster.derive_lives();
            for (node, life) in &mut cluster.nodes.lives {
                life.joined_after = known.get(node).map_or(0, |it| it.joined_after);
                life.resumed_after = life.joined_after;
                // At level 2, a departure has deleted the history, as a fencing does.
                if life.phase == Phase::Fenced && from == 2 {
                    life.phase = Phase::Down;
                }
            }
        }
        if is_reached(WITH_CLAIMS) {
            cluster.derive_claims();
            for node in Vec::from_iter(cluster.nodes.records.keys().cloned()) {
                cluster.nodes.show_as_remote(&mut cluster.cib, &node);
            }
        }
    }
}

/// Ends the open plans, which no later snapshot could repeat. Their late results lead to probes.
fn close_plans(cluster: &mut Cluster) {
    let plans = &mut cluster.plans;
    if let Some(mut plan) = plans.transition.take() {
        if !plan.is_over() {
            plan.abort(UPGRADED);
        }
        plans.endings.note(&plan, cluster.cib.time);
        plans.endings.keep_saved(&plans.history);
    }
    (plans.previous, plans.agreement) = Default::default();
    plans.wanted = Some(UPGRADED.to_owned());
}

/// Keeps what a node would lose because it has left for the upgrade.
fn await_return(cluster: &mut Cluster, node: &str, departure: &Departure, watched_since: i64) {
    let life = cluster.nodes.lives.get(node).filter(|it| it.tenant.process == departure.process);
    let is_parked = match life.map(|life| &life.phase) {
        Some(Phase::Parked(_)) => true,
        Some(Phase::Down) => false,
        _ => return,
    };
    if is_parked || departure.is_in_maintenance_mode {
        attributes::keep_for_return(&mut cluster.cib.xml, node, &departure.attributes);
    }
    // This log is not old, so a machine that is rebooted for its upgrade need not be fenced.
    let is_watched = departure.at >= watched_since;
    if is_watched {
        cluster.nodes.epoch.excuse(node);
    }
    // The site has not been down. The first nodes that join get a ticket without holders.
    if is_watched || is_in_maintenance_mode(cluster) {
        cluster.ticket_holders.retain(|_, holders| !holders.contains(node));
    }
}
