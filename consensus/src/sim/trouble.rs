//! Faults and operators' work: crashes, partitions, suspensions, full disks, damaged files, membership changes.
//! Also ends all faults.

use std::collections::BTreeSet;

use super::world::{Event, Node, Outcome, Running, World};
use crate::group::Input;
use crate::log::Store;
use crate::random::Random;
use crate::types::{MemberStep, MembersChange, NodeId};

impl World {
    pub(super) fn disturb(&mut self) -> Outcome {
        if self.healed {
            return Ok(());
        }
        self.after_about(self.settings.faults.disturbance_us, Event::Disturb);
        let up = self.up();
        let Some(&anyone) = self.random.pick(&up) else {
            return Ok(());
        };
        // The leader is where it hurts most.
        let leader = if self.random.per_mille(400) { self.leader() } else { None };
        let victim = leader.unwrap_or(anyone);
        // Groups with fence devices have more kinds of trouble.
        let kinds = if self.settings.fencing.is_some() { 9 } else { 7 };
        match self.random.below(kinds) {
            0 | 1 => self.crash(victim),
            2 => {
                self.isolate(victim);
                Ok(())
            }
            3 => {
                self.split();
                Ok(())
            }
            4 => {
                let length = self.random.below(4_000_000);
                self.trace(|| format!("node {victim} stands still for {length} µs"));
                if let Some(node) = self.nodes.get_mut(&victim) {
                    node.paused_until = self.now + length;
                }
                Ok(())
            }
            5 => {
                self.trace(|| format!("the disk of node {victim} fills up"));
                let spare = self.random.below(8_000);
                if let Some(node) = self.nodes.get(&victim) {
                    node.folder.set_capacity(Some(node.folder.used() + spare));
                }
                let length = self.random.below(3_000_000);
                self.after(length, Event::Room { node: victim });
                Ok(())
            }
            7 => up.iter().try_for_each(|&id| self.crash(id)),
            8 => {
                self.flap(victim);
                Ok(())
            }
            _ => {
                // A connection breaks for no reason.
                let peer = self.random.pick(&up).copied().unwrap_or(victim);
                self.step(victim, vec![Input::PeerClosed(peer)])
            }
        }
    }

    pub(super) fn isolate(&mut self, victim: NodeId) {
        self.trace(|| format!("node {victim} is cut off"));
        let others: Vec<NodeId> = self.nodes.keys().copied().filter(|&id| id != victim).collect();
        for other in others {
            self.network.cut(victim, other);
            // Sometimes it still hears the others.
            if self.random.per_mille(700) {
                self.network.cut(other, victim);
            }
        }
        let length = self.random.below(5_000_000);
        self.after(length, Event::Join);
    }

    /// The cable of a node comes loose, again and again.
    fn flap(&mut self, victim: NodeId) {
        self.trace(|| format!("the network of node {victim} flaps"));
        let mut begin = 0;
        for _ in 0..10 {
            let others = self.nodes.keys().copied().filter(|&id| id != victim);
            let cuts = others.flat_map(|id| [(id, victim), (victim, id)]).collect();
            self.after(begin, Event::Cut { cuts });
            begin += self.random.below(1_500_000);
            self.after(begin, Event::Join);
            begin += self.random.below(400_000);
        }
    }

    fn split(&mut self) {
        let all: Vec<NodeId> = self.nodes.keys().copied().collect();
        let side: BTreeSet<NodeId> =
            all.iter().copied().filter(|_| self.random.per_mille(500)).collect();
        self.trace(|| format!("{side:?} are cut off from the rest"));
        for &a in &all {
            for &b in all.iter().filter(|b| side.contains(&a) != side.contains(b)) {
                self.network.cut(a, b);
            }
        }
        let length = self.random.below(5_000_000);
        self.after(length, Event::Join);
    }

    /// A node goes down, sometimes in the middle of a write.
    fn crash(&mut self, id: NodeId) -> Outcome {
        let longest = if self.settings.fencing.is_some() { 8_000_000 } else { 3_000_000 };
        let (down_for, die_after) = (self.random.below(longest), self.random.below(8));
        let power_is_lost = self.random.per_mille(300);
        self.crash_for(id, down_for, die_after, power_is_lost)
    }

    /// Crashes a node for `down_for` microseconds. It still makes `die_after` changes to its disk.
    pub(super) fn crash_for(
        &mut self,
        id: NodeId,
        down_for: u64,
        die_after: u64,
        power_is_lost: bool,
    ) -> Outcome {
        let mut disk_random = self.random.fork();
        let Some(node) = self.nodes.get_mut(&id) else {
            return Ok(());
        };
        let Some(mut running) = node.running.take() else {
            return Ok(());
        };
        // The process ends because its disk failed for a moment; the machine stays up.
        let sync_fails = running.writing > 0 && disk_random.per_mille(200);
        if running.writing > 0 {
            if sync_fails {
                node.folder.fail_next_sync();
            } else {
                node.folder.die_after(die_after);
            }
            // This only tests how far it gets.
            let _ = running.store.persist(&running.batches_in_writing());
        }
        node.folder =
            if sync_fails { node.folder.restart() } else { node.folder.crash(&mut disk_random) };
        node.folder.set_capacity(None);
        self.summary.crashes += 1;
        self.trace(|| format!("node {id} crashes"));
        if disk_random.per_mille(400) && self.settings.fencing.is_none() {
            self.damage(id, &mut disk_random);
        }
        self.after(down_for, Event::Restart { node: id });
        // A dead process closes its connections; a machine without power does not.
        if !power_is_lost {
            for other in self.up() {
                let delay = 50 + self.random.below(2_000);
                let life = self.nodes.get(&other).map_or(0, |node| node.life);
                let input = Input::PeerClosed(id);
                self.after(delay, Event::Input { node: other, life, input });
            }
        }
        Ok(())
    }

    /// Damages a file of a node that is down. The others are whole, and are a majority of every set of voters: no group
    /// survives more.
    fn damage(&mut self, id: NodeId, random: &mut Random) {
        let is_whole = |earlier: NodeId| {
            let node = &self.nodes[&earlier];
            let is_back = |own: &Running| !own.group.is_recovering() && own.disk.is_empty();
            earlier == id || !node.is_damaged && node.running.as_ref().is_some_and(is_back)
        };
        let Some(node) = self.nodes.get(&id).filter(|node| !node.is_damaged) else { return };
        if self.damaged.is_none_or(is_whole)
            && let Some(damage) = node.folder.damage_any(random)
        {
            self.trace(|| format!("node {id}: {damage}"));
            self.damaged = Some(id);
            self.nodes.entry(id).and_modify(|node| node.is_damaged = true);
        }
    }

    /// Adds, promotes, demotes or removes a member, or transfers leadership, through the leader.
    pub(super) fn change_members(&mut self) -> Outcome {
        if self.healed {
            return Ok(());
        }
        self.after_about(self.settings.faults.membership_us, Event::ChangeMembers);
        let Some(leader) = self.leader() else {
            return Ok(());
        };
        let Some(running) = self.running(leader) else {
            return Ok(());
        };
        let members = running.group.position().members;
        let voters: Vec<NodeId> = members.voters.iter().copied().collect();
        let id = self.request();
        if let (true, Some(&to)) = (self.random.per_mille(300), self.random.pick(&voters)) {
            return self.step(leader, vec![Input::TransferLeader { id, to }]);
        }
        let mut steps = Vec::new();
        if let Some(&learner) = members.learners.first() {
            steps.push(MemberStep::AddVoter {
                id: learner,
                address: String::new(),
                name: String::new(),
            });
        }
        let newcomer = self.nodes.keys().max().map_or(1, |id| id + 1);
        if newcomer <= self.settings.voters + 3 && voters.len() < 6 {
            let address = format!("node-{newcomer}");
            steps.push(if self.random.per_mille(500) {
                MemberStep::AddLearner { id: newcomer, address, name: String::new() }
            } else {
                MemberStep::AddVoter { id: newcomer, address, name: String::new() }
            });
            self.nodes.insert(newcomer, Node::new());
            self.start(newcomer)?;
        }
        if let (true, Some(&id)) = (voters.len() > 3, self.random.pick(&voters)) {
            steps.push(if self.random.per_mille(500) {
                MemberStep::Remove { id }
            } else {
                MemberStep::AddLearner { id, address: String::new(), name: String::new() }
            });
        }
        if self.random.per_mille(300) {
            steps.truncate(1);
        }
        self.step(leader, vec![Input::ChangeMembers { id, change: MembersChange { steps } }])
    }

    /// The trouble is over: everything works, and everyone is back.
    pub(super) fn heal(&mut self) -> Outcome {
        self.trace(|| "all faults end".to_owned());
        self.healed = true;
        self.network.heal();
        let ids: Vec<NodeId> = self.nodes.keys().copied().collect();
        for id in ids {
            if let Some(node) = self.nodes.get_mut(&id) {
                node.folder.set_capacity(None);
                node.paused_until = 0;
            }
            self.start(id)?;
        }
        Ok(())
    }
}
