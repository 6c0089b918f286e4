//! Handles two executors that claim to be the same node.
//!
//! A restarted executor may connect before the end of its previous connection is noticed. It waits for that, and then
//! takes the place. Two processes that keep answering are two machines, because only one executor can run on a data
//! folder: the folder was copied, or both machines were given the same name. The node is the one that the log knows,
//! or that connected first. The leader dismisses the other one.

use lockstep_base::moment::Moment;

use super::{Absence, Controller, Effect, Exclusion, Peer, tell};
use crate::cluster::safety::life::Refusal;
use crate::orders::tenure::Dismissal;
use crate::orders::{ConnectionId, ToExecutor};

/// An executor that connected while its node already had one.
#[derive(Debug)]
pub(super) struct Namesake {
    peer: Peer,
    pub(super) since_ms: u64,
    standing: Standing,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Standing {
    /// The other connection may be that of an earlier process.
    MayBeSuccessor,
    AnotherMachine,
    /// The leader of this term has asked the other process for a sign of life.
    Challenged {
        term: u64,
    },
    Dismissed,
}

impl Namesake {
    pub(super) fn connection(&self) -> ConnectionId {
        self.peer.connection
    }
}

impl Controller {
    pub(super) fn joined(&mut self, now: Moment, peer: Peer, out: &mut Vec<Effect>) {
        let present = self.peers.get(&peer.executor.node);
        if present.is_some_and(|present| present.executor.incarnation != peer.executor.incarnation)
        {
            self.wait(now, peer);
        } else {
            self.observations.connected(&peer.executor.node, peer.executor.incarnation, now);
            self.take_place(now, peer, out);
        }
    }

    fn wait(&mut self, now: Moment, peer: Peer) {
        let (since_ms, standing) = (now.monotonic_ms, Standing::MayBeSuccessor);
        self.namesakes.push(Namesake { peer, since_ms, standing });
    }

    /// Returns the executor that had the place.
    fn take_place(&mut self, now: Moment, peer: Peer, out: &mut Vec<Effect>) -> Option<Peer> {
        let node = peer.executor.node.clone();
        self.absences.remove(&node);
        self.restarts.note(&peer, now);
        if let Some(leading) = &mut self.leading {
            leading.executor_changed(&node, &self.cluster, now);
            out.push(tell(peer.connection, ToExecutor::Lead { term: self.term }));
        }
        if self.own.node.as_ref() == Some(&node) {
            self.own.executor = Some(peer.tenant());
        }
        let connection = peer.connection;
        let replaced = self.peers.insert(node.clone(), peer);
        if let Some(replaced) = &replaced {
            self.nodes_by_connection.remove(&replaced.connection);
        }
        self.nodes_by_connection.insert(connection, node);
        replaced
    }

    pub(super) fn closed(&mut self, now: Moment, connection: ConnectionId) {
        self.namesakes.retain(|namesake| namesake.peer.connection != connection);
        let Some(node) = self.nodes_by_connection.remove(&connection) else {
            return;
        };
        self.peers.remove(&node);
        if let Some(leading) = &mut self.leading {
            leading.executor_changed(&node, &self.cluster, now);
        }
        self.absences.insert(node, Absence::since(now));
    }

    /// Gives each place to the executor with the best claim.
    pub(super) fn fill_places(&mut self, now: Moment, out: &mut Vec<Effect>) {
        while let Some(at) = self.next_in_turn() {
            let namesake = self.namesakes.swap_remove(at);
            if let Some(replaced) = self.take_place(now, namesake.peer, out) {
                self.wait(now, replaced);
            }
        }
        for at in 0..self.namesakes.len() {
            self.namesakes[at].standing = self.next_standing(now, at, out);
        }
    }

    /// The nodes whose names a second machine claims. If the first one is silent, only the second may be left.
    pub(super) fn claimed_twice(&self) -> impl Iterator<Item = (String, Exclusion)> {
        let others = self.namesakes.iter().filter(|it| it.standing != Standing::MayBeSuccessor);
        others.map(|Namesake { peer, standing, .. }| {
            let node = &peer.executor.node;
            let has_rival = self.peers.contains_key(node) || *standing == Standing::Dismissed;
            (node.clone(), if has_rival { Exclusion::TwoMachines } else { Exclusion::NameIsTaken })
        })
    }

    fn next_standing(&mut self, now: Moment, at: usize, out: &mut Vec<Effect>) -> Standing {
        let Namesake { peer, since_ms, standing } = &self.namesakes[at];
        let (node, term) = (&peer.executor.node, self.term);
        let Some(present) = self.peers.get(node) else { return *standing };
        let may_dismiss = self.claim(present) == Claim::HasJoined;
        let leading = self.leading.as_mut().filter(|leading| may_dismiss && leading.in_charge);
        match (*standing, leading) {
            // The connection of a process that has ended does not last this long.
            (Standing::MayBeSuccessor, _)
                if now.monotonic_ms.saturating_sub(*since_ms) >= self.settings.node_lost_ms =>
            {
                out.push(Effect::TwoMachines { node: node.clone() });
                Standing::AnotherMachine
            }
            (Standing::Challenged { term: asked }, Some(leading)) if asked == term => {
                if !leading.stands(node) {
                    return *standing;
                }
                out.push(tell(
                    peer.connection,
                    ToExecutor::Dismiss { term, why: Dismissal::Namesake },
                ));
                Standing::Dismissed
            }
            // A dismissed machine stays away, so a connection that is merely open is not enough.
            (Standing::AnotherMachine | Standing::Challenged { .. }, Some(leading)) => {
                leading.awaits_standing(node);
                out.push(tell(present.connection, ToExecutor::Lead { term }));
                Standing::Challenged { term }
            }
            (standing, _) => standing,
        }
    }

    /// The latest waiting process that has a better claim than the one in its place, if there is one.
    fn next_in_turn(&self) -> Option<usize> {
        let is_in_turn = |namesake: &Namesake| {
            let node = &namesake.peer.executor.node;
            let claim = self.claim(&namesake.peer);
            match (self.peers.get(node), namesake.standing) {
                (_, Standing::Dismissed) => false,
                (Some(present), _) => claim > self.claim(present),
                (None, Standing::MayBeSuccessor) => true,
                (None, _) => claim == Claim::HasJoined || !self.cluster.may_run_services(node),
            }
        };
        let in_turn = self.namesakes.iter().enumerate();
        let in_turn = in_turn.filter(|(_, namesake)| is_in_turn(namesake));
        let latest = in_turn.max_by_key(|(_, namesake)| namesake.peer.executor.incarnation);
        latest.map(|(at, _)| at)
    }

    fn claim(&self, peer: &Peer) -> Claim {
        let node = &peer.executor.node;
        let life = self.cluster.life(node).filter(|life| life.phase.is_open());
        if life.is_some_and(|life| life.tenant.process == peer.executor.incarnation) {
            return Claim::HasJoined;
        }
        match self.cluster.occupancy().refusal_of(node, peer.tenant(), false) {
            None | Some(Refusal::Late) => Claim::MayJoin,
            Some(Refusal::NameIsTaken) => Claim::IsAnotherMachine,
            Some(_) => Claim::IsRefused,
        }
    }
}

/// How good an executor's claim to a node is, the worst first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Claim {
    IsAnotherMachine,
    /// The leader has to tell it why.
    IsRefused,
    MayJoin,
    /// The node has last joined with this process, and its tenure goes on.
    HasJoined,
}
