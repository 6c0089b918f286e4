//! Handles two executors that claim to be the same node.
//!
//! A restarted executor may connect before the end of its previous connection is noticed. It waits
//! for that, and then takes the place. Two processes that stay connected are two machines, because
//! only one executor can run on a data folder: the folder was copied, or both machines were given
//! the same name. What runs on one of them would be missed on the other, and started there a second
//! time. So the node is the one that the log knows, or that connected first. The other one gets no
//! orders until the first has left in order or was fenced: while it is only disconnected, its
//! services may still be running.

use lockstep_base::moment::Moment;

use super::{Absence, Controller, Effect, Joined, Peer, tell};
use crate::cluster::status;
use crate::orders::{ConnectionId, ToExecutor};

/// An executor that connected while its node already had one.
#[derive(Debug)]
pub(super) struct Namesake {
    peer: Peer,
    pub(super) since_ms: u64,
    /// Whether the other one was heard long enough after that to rule out that it is an earlier
    /// process.
    is_another_machine: bool,
}

impl Namesake {
    pub(super) fn connection(&self) -> ConnectionId {
        self.peer.connection
    }
}

impl Controller {
    pub(super) fn joined(
        &mut self,
        now: Moment,
        connection: ConnectionId,
        executor: Joined,
        out: &mut Vec<Effect>,
    ) {
        let peer = Peer { connection, executor };
        let Joined { node, incarnation, .. } = &peer.executor;
        let record = self.cluster.nodes().get(node);
        let is_known = record.is_some_and(|r| r.online && r.incarnation == *incarnation);
        let present = self.peers.get(node);
        let other = present.filter(|present| present.executor.incarnation != *incarnation);
        match other.cloned() {
            Some(_) if !is_known => self.wait(now, peer),
            other => {
                if let Some(other) = other {
                    self.wait(now, other);
                }
                self.take_place(peer, out);
            }
        }
    }

    fn wait(&mut self, now: Moment, peer: Peer) {
        self.namesakes.push(Namesake {
            peer,
            since_ms: now.monotonic_ms,
            is_another_machine: false,
        });
    }

    fn take_place(&mut self, peer: Peer, out: &mut Vec<Effect>) {
        let node = peer.executor.node.clone();
        self.absences.remove(&node);
        if let Some(leading) = &mut self.leading {
            leading.executor_changed(&node);
            out.push(tell(peer.connection, ToExecutor::Lead { term: self.term }));
        }
        if self.own_node.as_ref() == Some(&node) {
            self.own_incarnation = Some(peer.executor.incarnation);
        }
        let connection = peer.connection;
        if let Some(replaced) = self.peers.insert(node.clone(), peer) {
            self.nodes_by_connection.remove(&replaced.connection);
        }
        self.nodes_by_connection.insert(connection, node);
    }

    pub(super) fn closed(&mut self, now: Moment, connection: ConnectionId) {
        self.namesakes.retain(|namesake| namesake.peer.connection != connection);
        let Some(node) = self.nodes_by_connection.remove(&connection) else {
            return;
        };
        self.peers.remove(&node);
        if let Some(leading) = &mut self.leading {
            leading.executor_changed(&node);
        }
        self.absences.insert(node, Absence::since(now));
    }

    /// Assigns free places to waiting executors.
    pub(super) fn fill_places(&mut self, now: Moment, out: &mut Vec<Effect>) {
        for namesake in &mut self.namesakes {
            let node = &namesake.peer.executor.node;
            let beside_ms = now.monotonic_ms.saturating_sub(namesake.since_ms);
            // The connection of a process that has ended does not last this long.
            if !namesake.is_another_machine
                && self.peers.contains_key(node)
                && beside_ms >= self.settings.node_lost_ms
            {
                namesake.is_another_machine = true;
                out.push(Effect::TwoMachines { node: node.clone() });
            }
        }
        while let Some(at) = self.next_in_turn() {
            let namesake = self.namesakes.swap_remove(at);
            self.take_place(namesake.peer, out);
        }
    }

    /// The latest waiting process that may take a free place.
    fn next_in_turn(&self) -> Option<usize> {
        let is_in_turn = |namesake: &Namesake| {
            let node = &namesake.peer.executor.node;
            let record = self.cluster.nodes().get(node);
            let is_gone = record.is_none_or(|record| !record.online)
                && !status::is_expected(self.cluster.cib(), node);
            !self.peers.contains_key(node) && (is_gone || !namesake.is_another_machine)
        };
        let in_turn = self.namesakes.iter().enumerate();
        let in_turn = in_turn.filter(|(_, namesake)| is_in_turn(namesake));
        let latest = in_turn.max_by_key(|(_, namesake)| namesake.peer.executor.incarnation);
        latest.map(|(at, _)| at)
    }
}
