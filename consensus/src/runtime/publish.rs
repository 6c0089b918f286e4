//! The published state of a running member.

use super::disk::log_damage;
use super::driver::Driver;
use super::{GroupStatus, PeerStatus, now_ns};
use crate::group::Position;
use crate::log::Damage;
use crate::types::NodeId;

impl Driver {
    pub(super) fn publish(&mut self, ticked: bool) {
        let position = self.group.position();
        if ticked {
            self.note_missing(&position);
            self.connections = self.transport.connections();
            self.network_counts = self.transport.counts();
        }
        self.publish_recovery();
        let status = self.status(position);
        self.status.send_if_modified(|published| {
            let is_news = *published != status;
            if is_news {
                *published = status;
            }
            is_news
        });
    }

    /// Follows the beginning and the end of the group's recovery.
    fn publish_recovery(&self) {
        let is_on_probation = self.group.is_on_probation();
        self.probation
            .send_if_modified(|was| std::mem::replace(was, is_on_probation) != is_on_probation);
        self.damage.send_if_modified(|damage| {
            let next = match (&*damage, self.group.has_lost_log()) {
                (Some(Damage::Lost(finding)), false) => {
                    tracing::info!("this member has got its log back from the leader");
                    Some(Damage::Repaired(finding.clone()))
                }
                (Some(Damage::GivenUp), false) => None,
                (None | Some(Damage::Repaired(_)), true) => {
                    let lost = Damage::Lost("it lacks entries that it had acknowledged".into());
                    log_damage(&lost);
                    Some(lost)
                }
                _ => return false,
            };
            *damage = next;
            true
        });
    }

    /// The group counts ticks; people have clocks.
    fn note_missing(&mut self, position: &Position) {
        let tick_ns = self.config.tick_ms.saturating_mul(1_000_000);
        let known = std::mem::take(&mut self.missing);
        let since = |(id, heard): (NodeId, u64)| {
            let same = known.get(&id).filter(|(tick, _)| *tick == heard);
            let ago = (position.ticks - heard).saturating_mul(tick_ns);
            let since = same.map_or_else(|| now_ns().saturating_sub(ago), |(_, since)| *since);
            (id, (heard, since))
        };
        let missing = position.missing.iter().map(|(id, heard)| (*id, *heard));
        self.missing = missing.map(since).collect();
    }

    fn status(&self, position: Position) -> GroupStatus {
        let others = position.members.ids().into_iter().filter(|&id| id != self.config.node_id);
        let peers = others
            .map(|id| {
                let connection = self.connections.get(&id).cloned().unwrap_or_default();
                let progress = position.peers.iter().find(|peer| peer.id == id);
                PeerStatus {
                    id,
                    name: position.members.names.get(&id).cloned().unwrap_or_default(),
                    refused: connection.refused,
                    address: connection.address,
                    connected: connection.connected,
                    matched: progress.map(|peer| peer.matched),
                    snapshot: progress.is_some_and(|peer| peer.snapshot),
                    snapshot_progress: connection.snapshot,
                }
            })
            .collect();
        GroupStatus {
            node_id: self.config.node_id,
            role: position.role.role,
            leader: position.role.leader,
            term: position.role.term,
            commit: position.commit,
            applied: position.applied,
            first_index: position.first_index,
            last_index: position.last_index,
            snapshot_index: position.snapshot_index,
            log_bytes: position.log_bytes,
            disk_full: self.disk_full,
            removed: self.removed,
            members: position.members,
            in_step: position.in_step,
            missing: self.missing.iter().map(|(id, (_, since))| (*id, *since)).collect(),
            peers,
            network: self.network_counts,
        }
    }
}
