//! Shows today's steps what level 7 knew about the age of its log.
//!
//! That has decided which fencings counted, and which absent nodes a new configuration could not drop.

use std::collections::BTreeMap;

use bincode::{Decode, Encode};

use crate::cluster::Cluster;
use crate::cluster::command::{Command, NodeNews};
use crate::cluster::event::What;
use crate::cluster::safety::epoch::LogEpoch;

/// A take-over by force skips about twice this number of terms, and any other at most 512.
const FORCED_LEAP: u64 = 1 << 19;

#[derive(Default, Encode, Decode)]
pub(super) struct LogAge {
    /// Whether a controller has gone on by force since the last plan.
    is_forced: bool,
    /// The last plan before the latest take-over by force.
    forced_after: u64,
    /// The nodes that have joined, or were found to be off, since the last plan.
    sightings: BTreeMap<String, Sighting>,
}

#[derive(Clone, Copy, PartialEq, Eq, Encode, Decode)]
enum Sighting {
    /// The node has joined with a process that the log did not know.
    Restarted,
    Other,
}

impl LogAge {
    /// Lets `step` apply a command in the epoch that stands for this age, and notes what it has changed.
    pub(super) fn during(
        &mut self,
        cluster: &mut Cluster,
        command: &Command,
        news: &mut Vec<What>,
        step: impl FnOnce(&mut Cluster, &mut Vec<What>),
    ) {
        let planned = cluster.plans.planned;
        if let (Command::Lead { term, .. }, Some(last)) = (command, cluster.leadership)
            && term.saturating_sub(last.term) >= FORCED_LEAP
        {
            (self.is_forced, self.forced_after) = (true, planned);
            cluster.interrupt("a controller has gone on by force", news);
        }
        cluster.nodes.epoch = self.epoch(cluster);
        let arrival = arrival(cluster, command);
        step(cluster, news);

        if let Some((node, process, sighting)) = arrival
            && cluster
                .nodes
                .records
                .get(node)
                .is_some_and(|it| it.online && it.incarnation == process)
        {
            self.sight(node, sighting);
        }
        let nodes = &cluster.nodes;
        let is_found_off = |it: &&String| !nodes.is_online(it) && nodes.epoch.known_after(it) > 0;
        nodes.lives.keys().filter(is_found_off).for_each(|node| self.sight(node, Sighting::Other));
        if cluster.plans.planned != planned {
            self.is_forced = false;
            self.sightings.clear();
        }
    }

    fn epoch(&self, Cluster { nodes, .. }: &Cluster) -> LogEpoch {
        let may_be_old =
            self.is_forced || self.sightings.values().any(|it| *it == Sighting::Restarted);
        let is_awaited =
            |it: &&String| may_be_old && !self.sightings.contains_key(*it) && !nodes.is_online(it);
        let mut epoch = LogEpoch::default();
        epoch.begin(0, self.forced_after, nodes.lives.keys().filter(is_awaited));
        for node in nodes.lives.keys().filter(|it| nodes.epoch.is_missing(it)) {
            epoch.miss(node);
        }
        epoch
    }

    /// Another join of the new process does not undo a restart.
    fn sight(&mut self, node: &str, sighting: Sighting) {
        if self.sightings.get(node) != Some(&Sighting::Restarted) {
            self.sightings.insert(node.to_owned(), sighting);
        }
    }
}

/// The node and the process that a command would bring online.
fn arrival<'c>(cluster: &Cluster, command: &'c Command) -> Option<(&'c str, u64, Sighting)> {
    let Command::Life { node, news: NodeNews::Hello { tenant, .. } } = command else { return None };
    let is_known =
        cluster.nodes.lives.get(node).is_some_and(|it| it.tenant.process == tenant.process);
    let is_news = !(is_known && cluster.nodes.is_online(node)) && !cluster.nodes.is_remote(node);
    let sighting = if is_known { Sighting::Other } else { Sighting::Restarted };
    is_news.then_some((node, tenant.process, sighting))
}
