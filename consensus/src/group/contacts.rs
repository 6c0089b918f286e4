//! Tracks when each voter was last heard, and which voters are missing.
//!
//! Only leaders and their followers exchange messages all the time. So a follower can only miss its
//! leader. Once it has no leader, it can miss the other voters too, because then all live voters
//! ask each other for votes.

use std::collections::BTreeMap;

use super::GroupConfig;
use crate::types::{Members, NodeId};

/// Time for a closed connection to open again before its peer counts as missing, in heartbeats.
const REOPEN_HEARTBEATS: u64 = 3;

#[derive(Debug)]
pub(super) struct Contacts {
    /// Silence after which a peer that sends or answers heartbeats counts as missing, in ticks.
    regular_ticks: u64,
    /// Silence after which a peer that only asks for votes counts as missing, in ticks.
    rare_ticks: u64,
    reopen_ticks: u64,
    peers: BTreeMap<NodeId, Contact>,
}

#[derive(Debug)]
struct Contact {
    /// The tick at which it was last heard.
    heard: u64,
    /// The tick at which a connection with it was closed, if nothing was heard since.
    closed: Option<u64>,
    is_missing: bool,
}

/// The peers that a member hears regularly.
#[derive(Clone, Copy, Debug)]
pub(super) enum Hears {
    /// All members, because this member leads.
    All,
    /// Only the leader, because this member follows it.
    Leader(NodeId),
    /// Voters that ask for votes.
    Candidates,
}

impl Contacts {
    pub(super) fn new(config: &GroupConfig) -> Self {
        let election_ticks = u64::from(config.election_ticks);
        Contacts {
            regular_ticks: election_ticks,
            // The longest wait between two elections, and time for an answer.
            rare_ticks: 2 * election_ticks + u64::from(config.heartbeat_ticks),
            reopen_ticks: REOPEN_HEARTBEATS * u64::from(config.heartbeat_ticks),
            peers: BTreeMap::new(),
        }
    }

    pub(super) fn heard(&mut self, peer: NodeId, tick: u64) {
        let contact = Contact { heard: tick, closed: None, is_missing: false };
        self.peers.insert(peer, contact);
    }

    pub(super) fn closed(&mut self, peer: NodeId, tick: u64) {
        if let Some(contact) = self.peers.get_mut(&peer) {
            contact.closed.get_or_insert(tick);
        }
    }

    /// Finds the other voters that are missing now.
    pub(super) fn watch(&mut self, members: &Members, own: NodeId, hears: Hears, tick: u64) {
        self.peers.retain(|id, _| members.is_voter(*id));
        let voters = members.voters.iter().chain(&members.outgoing).copied();
        for id in voters.filter(|&id| id != own) {
            let contact = self.peers.entry(id).or_insert(Contact {
                heard: tick,
                closed: None,
                is_missing: false,
            });
            let limit_ticks = match hears {
                Hears::All => self.regular_ticks,
                Hears::Leader(leader) if leader == id => self.regular_ticks,
                Hears::Leader(_) => {
                    // Followers exchange no messages, so the silence of another follower means nothing.
                    contact.heard = tick;
                    contact.is_missing = false;
                    continue;
                }
                Hears::Candidates => self.rare_ticks,
            };
            let is_closed = contact.closed.is_some_and(|closed| tick - closed >= self.reopen_ticks);
            contact.is_missing |= is_closed || tick - contact.heard >= limit_ticks;
        }
    }

    /// The voters that are missing, with the ticks at which they were last heard.
    pub(super) fn missing(&self) -> BTreeMap<NodeId, u64> {
        let missing = self.peers.iter().filter(|(_, contact)| contact.is_missing);
        missing.map(|(id, contact)| (*id, contact.heard)).collect()
    }
}
