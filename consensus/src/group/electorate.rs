//! Determines whose votes a member needs to become leader.
//!
//! Raft-rs counts votes by the members in force, which are those of the last change known to be
//! committed. This is right as long as any two majorities overlap. Half of the voters is not a
//! majority ([`super::takeover`]), and a member that has just restarted may not know any more that
//! a change in its log was committed. So candidates count by the end of their log:
//! - a membership change needs the majorities before and after it;
//! - a take-over needs all of its participants, because only together they know whether it was committed.
//!
//! Once the change is applied, raft's own rule is right again.

use std::collections::BTreeSet;

use raft::RawNode;
use raft::eraftpb::{self, EntryType};

use super::convert::{conf_change, members_after, members_change, take_over};
use super::mirror::Mirror;
use super::{Group, GroupConfig, MAX_INFLIGHT, bootstrap, bootstrapped, logger, raft_config};
use crate::types::{Members, NodeId, Phase, TakeOver};

/// Greatest number of voters that can take over together.
pub(super) const MAX_TOGETHER: usize = 4;

impl Group {
    /// Makes raft count votes by the last membership change after index `applied`, if there is one.
    pub(super) fn count_by_log(&mut self, applied: u64) {
        let mut now = self.members.now().clone();
        let mut electorate = None;
        for entry in self.node.store().after(applied) {
            let kind = entry.get_entry_type();
            if kind == EntryType::EntryNormal {
                continue;
            }
            // An invalid change is ignored when it is applied, so it is ignored here as well.
            let Ok(after) = members_at(&self.config, &now, entry) else {
                continue;
            };
            // A take-over needs the votes of all participants, even of those that it removes.
            let took_part = match kind {
                EntryType::EntryConfChange => take_over(&entry.context).ok(),
                _ => None,
            };
            electorate = Some(match took_part {
                Some(TakeOver { voters, .. }) => all_of(&Members { voters, ..Members::default() }),
                None => both(&now, &after),
            });
            now = after;
        }
        match self.claim().or(electorate) {
            Some(electorate) => {
                self.count_by(&electorate);
                self.counts_by_log = true;
            }
            None if self.counts_by_log => {
                self.count_by(&now);
                self.counts_by_log = false;
            }
            None => {}
        }
    }

    /// The voters whose votes this member counts.
    pub(super) fn electorate(&self) -> BTreeSet<NodeId> {
        self.node.raft.prs().conf().voters().ids().iter().collect()
    }

    /// Replaces raft's configuration with these members. Members that stay keep their replication progress.
    fn count_by(&mut self, members: &Members) {
        let fresh = match raft_of(&self.config, members) {
            Ok(fresh) => fresh,
            Err(error) => {
                // The members were validated earlier. Raft keeps its present configuration.
                tracing::error!(%error, ?members, "raft does not take these members");
                return;
            }
        };
        let mut counted = fresh.raft.prs().clone();
        let raft = &mut self.node.raft;
        let next = raft.raft_log.last_index() + 1;
        for (id, progress) in counted.iter_mut() {
            *progress = raft.prs().get(*id).cloned().unwrap_or_else(|| {
                let mut progress = raft::Progress::new(next, MAX_INFLIGHT);
                // Like raft, count a new member as active: it has had no time to answer yet.
                progress.recent_active = true;
                progress
            });
        }
        *raft.mut_prs() = counted;
        raft.post_conf_change();
    }
}

/// The members after an entry that changes them.
pub(super) fn members_at(
    config: &GroupConfig,
    before: &Members,
    entry: &eraftpb::Entry,
) -> Result<Members, Box<dyn std::error::Error>> {
    if entry.get_entry_type() == EntryType::EntryConfChange {
        return Ok(before.taken_over(entry.index, &take_over(&entry.context)?));
    }
    let change = members_change(&entry.context).unwrap_or_default();
    let mut raft = raft_of(config, before)?;
    let conf = raft.apply_conf_change(&conf_change(&change))?;
    Ok(members_after(before, &change, &conf))
}

/// A configuration in which a decision needs every voter. Raft only counts majorities. A majority of two is both, so
/// two pairs in a joint configuration require all four.
pub(super) fn all_of(members: &Members) -> Members {
    let mut voters = members.voters.iter().copied();
    Members {
        voters: voters.by_ref().take(2).collect(),
        outgoing: voters.collect(),
        ..Members::default()
    }
}

/// A configuration in which a decision needs the majorities before and after a change.
fn both(before: &Members, after: &Members) -> Members {
    let both = match (before.is_joint(), after.is_joint()) {
        // A joint configuration already contains both sets of voters.
        (_, true) => after.clone(),
        (true, false) => before.clone(),
        (false, false) if before.voters == after.voters => after.clone(),
        (false, false) => {
            let was_voter = |id: &NodeId| before.voters.contains(id);
            let (next, learners) = after.learners.iter().partition(|id| was_voter(id));
            Members {
                voters: after.voters.clone(),
                outgoing: before.voters.clone(),
                learners,
                learners_next: next,
                ..Members::default()
            }
        }
    };
    if both.phase == Phase::AutoLeave { Members { phase: Phase::Plain, ..both } } else { both }
}

/// A new raft instance with these members, used only to compute configurations.
fn raft_of(config: &GroupConfig, members: &Members) -> raft::Result<RawNode<Mirror>> {
    let new = bootstrapped(&bootstrap(members.clone()));
    let mirror = Mirror::new(new.hard_state, new.snapshot, Vec::new());
    RawNode::new(&raft_config(config, 0), mirror, &logger::logger())
}
