//! Tests of take-overs: when they are permitted, and what happens to the other half.

use super::super::takeover::{NoTakeOver, Risk};
use super::*;
use crate::types::Basis;

/// Longer than it takes to miss a member.
const LONG: u32 = 450;

impl Net {
    /// A member's process ends.
    fn switch_off(&mut self, id: NodeId) {
        self.groups.remove(&id);
        self.messages.retain(|message| message.from != id && message.to != id);
    }

    /// It starts again, with what was durable.
    fn switch_on(&mut self, id: NodeId) {
        let disk = self.disks[&id].clone();
        self.add(id, disk);
    }

    /// Has a take-over prepared: who must not run any more, or why there is none.
    fn prepare(&mut self, id: NodeId, basis: Basis) -> Result<Prepared, NoTakeOver> {
        let request = 7_000;
        self.input(id, Input::PrepareTakeOver { id: request, basis });
        self.settle();
        if let Some(prepared) = self.seen.get_mut(&id).and_then(|seen| seen.prepared.pop()) {
            return Ok(prepared);
        }
        Err(self.refusal(id, request))
    }

    fn take_over(&mut self, id: NodeId, prepared: &Prepared) -> Result<(), NoTakeOver> {
        self.confirm(id, prepared.attempt, prepared.absent.clone())
    }

    fn confirm(
        &mut self,
        id: NodeId,
        attempt: u64,
        ended: BTreeSet<NodeId>,
    ) -> Result<(), NoTakeOver> {
        let request = 8_000;
        self.input(id, Input::TakeOver { id: request, attempt, ended });
        self.settle();
        let seen = self.seen.get_mut(&id).expect("the member exists");
        match seen.answered.pop() {
            Some(answered) if answered == request => Ok(()),
            _ => Err(self.refusal(id, request)),
        }
    }

    fn refusal(&mut self, id: NodeId, request: u64) -> NoTakeOver {
        let seen = self.seen.get_mut(&id).expect("the member exists");
        match seen.rejected.pop() {
            Some((refused, Rejection::TakeOver(why))) if refused == request => why,
            other => panic!("no answer: {other:?}"),
        }
    }

    /// Has the leader make voters of its learners, as the application does.
    fn promote(&mut self) {
        let leader = self.elect(400);
        for id in self.group(leader).members().learners.clone() {
            let step = MemberStep::AddVoter { id, address: String::new(), name: String::new() };
            let change = MembersChange { steps: vec![step] };
            self.input(leader, Input::ChangeMembers { id: 1, change });
            self.settle();
            self.ticks(20);
        }
    }

    fn voters(&self, id: NodeId) -> Vec<NodeId> {
        self.group(id).members().voters.iter().copied().collect()
    }
}

/// Voters that have a leader and a command, and the leader.
fn working(voters: u64) -> (Net, NodeId) {
    let (mut net, leader) = Net::with_leader(voters);
    net.propose(leader, 1, "before");
    net.ticks(20);
    (net, leader)
}

#[test]
fn either_of_two_goes_on_when_the_other_is_off_and_takes_it_back() {
    for leader_dies in [false, true] {
        let (mut net, leader) = working(2);
        let other = 3 - leader;
        let (dead, alive) = if leader_dies { (leader, other) } else { (other, leader) };
        // The one that dies has an entry that no other member has.
        net.cut_off.push(dead);
        if leader_dies {
            net.propose(dead, 2, "never committed");
        }
        net.switch_off(dead);
        net.cut_off.clear();
        net.ticks(LONG);
        assert_eq!(net.leader(), None);
        let prepared = net.prepare(alive, Basis::Fencing).expect("it may");
        assert_eq!(prepared.absent, [dead].into());
        assert_eq!(prepared.voters, [alive].into());
        assert_eq!(prepared.risk, None);
        net.take_over(alive, &prepared).expect("it does");
        assert_eq!(net.leader(), Some(alive));
        net.propose(alive, 3, "alone");
        assert_eq!(net.commands(alive), ["before", "alone"]);

        // It comes back with the old members, and does nothing by itself.
        net.switch_on(dead);
        net.ticks(50);
        assert_eq!(net.leader(), Some(alive));
        assert_eq!(net.commands(dead), ["before", "alone"]);
        assert_eq!(net.voters(dead), [alive]);
        assert_eq!(net.prepare(dead, Basis::Fencing), Err(NoTakeOver::NoVoter));
        net.promote();
        assert_eq!(net.voters(dead), [1, 2]);
        // And the other way round.
        net.switch_off(alive);
        net.ticks(LONG);
        let prepared = net.prepare(dead, Basis::Fencing).expect("it is in step again");
        net.take_over(dead, &prepared).expect("it does");
        net.propose(dead, 4, "the other one");
        assert_eq!(net.commands(dead), ["before", "alone", "the other one"]);
    }
}

#[test]
fn who_took_over_goes_on_by_itself_after_a_restart() {
    let (mut net, leader) = working(2);
    net.switch_off(3 - leader);
    net.ticks(LONG);
    let prepared = net.prepare(leader, Basis::Fencing).expect("it may");
    // One write, and nothing is said before it is durable.
    net.stuck.insert(leader, Vec::new());
    let request = Input::TakeOver { id: 9, attempt: prepared.attempt, ended: prepared.absent };
    net.input(leader, request);
    assert_eq!(net.stuck[&leader].len(), 1);
    assert!(!net.seen[&leader].answered.contains(&9));
    net.unstick(leader);
    assert!(net.seen[&leader].answered.contains(&9));
    assert_eq!(net.voters(leader), [leader]);
    net.switch_off(leader);
    net.switch_on(leader);
    net.ticks(net.group(leader).config.election_ticks + 3);
    assert_eq!(net.leader(), Some(leader), "it only listens for another leader");
    assert_eq!(net.voters(leader), [leader]);
}

#[test]
fn a_process_that_has_just_started_waits_for_the_others() {
    let (mut net, leader) = working(2);
    for id in [1, 2] {
        net.switch_off(id);
    }
    net.switch_on(leader);
    net.ticks(LONG);
    assert!(!net.group(leader).position().in_step);
    assert_eq!(net.prepare(leader, Basis::Fencing), Err(NoTakeOver::NotInStep));
    // They see each other.
    net.switch_on(3 - leader);
    net.elect(400);
    net.ticks(30);
    assert!([1, 2].iter().all(|id| net.group(*id).position().in_step));
}

#[test]
fn each_condition_that_is_not_met_is_named() {
    let (mut net, leader) = working(2);
    assert_eq!(net.prepare(leader, Basis::Fencing), Err(NoTakeOver::NotNeeded));
    assert_eq!(net.prepare(3 - leader, Basis::Fencing), Err(NoTakeOver::NotNeeded));
    assert_eq!(net.confirm(leader, 1, BTreeSet::new()), Err(NoTakeOver::NotPrepared));

    let (mut net, leader) = working(3);
    for other in (1..=3).filter(|id| *id != leader) {
        net.switch_off(other);
    }
    net.ticks(LONG);
    assert_eq!(net.prepare(leader, Basis::Fencing), Err(NoTakeOver::Odd { voters: 3 }));

    let (mut net, leader) = working(4);
    for other in (1..=4).filter(|id| *id != leader) {
        net.switch_off(other);
    }
    net.ticks(LONG);
    let too_few = NoTakeOver::LessThanHalf { reached: 1, voters: 4 };
    assert_eq!(net.prepare(leader, Basis::Fencing), Err(too_few));
}

#[test]
fn a_voter_that_is_heard_meanwhile_ends_the_attempt() {
    let (mut net, leader) = working(2);
    let other = 3 - leader;
    net.cut_off.push(other);
    net.ticks(LONG);
    let prepared = net.prepare(leader, Basis::Fencing).expect("it may");
    let unconfirmed = NoTakeOver::Unconfirmed { voters: [other].into() };
    assert_eq!(net.confirm(leader, prepared.attempt, BTreeSet::new()), Err(unconfirmed));
    net.cut_off.clear();
    net.ticks(LONG);
    assert_eq!(net.take_over(leader, &prepared), Err(NoTakeOver::Heard { voter: other }));
    assert!(net.leader().is_some(), "they continue together");
}

#[test]
fn a_change_of_the_voters_that_may_be_committed_is_in_the_way() {
    let (mut net, leader) = working(2);
    let other = 3 - leader;
    let add = |id, is_voter| {
        let (address, name) = (format!("node-{id}"), String::new());
        let step = if is_voter {
            MemberStep::AddVoter { id, address, name }
        } else {
            MemberStep::AddLearner { id, address, name }
        };
        let change = MembersChange { steps: vec![step] };
        Input::ChangeMembers { id: 1, change }
    };
    // The other one has it, and does not know what became of it.
    let propose = |net: &mut Net, change| {
        net.input(leader, change);
        let append = net.messages.pop_front().expect("the entry");
        net.input(other, Input::Message(append));
        net.messages.clear();
        net.cut_off.push(leader);
    };
    propose(&mut net, add(3, false));
    net.ticks(LONG);
    net.prepare(other, Basis::Fencing).expect("a learner decides nothing");

    let (mut net, leader_again) = working(2);
    assert_eq!(leader_again, leader);
    propose(&mut net, add(3, true));
    net.ticks(LONG);
    assert_eq!(net.prepare(other, Basis::Fencing), Err(NoTakeOver::MembersUnsettled));
    // The member that proposed the change knows that nothing came of it.
    net.cut_off = vec![other];
    net.ticks(LONG);
    let prepared = net.prepare(leader, Basis::Fencing).expect("it may");
    net.take_over(leader, &prepared).expect("it does");
    assert_eq!(net.voters(leader), [leader]);
    assert_eq!(net.group(leader).members().learners, [other, 3].into());
}

#[test]
fn of_two_that_are_left_the_one_with_the_most_complete_log_leads() {
    let (mut net, leader) = working(4);
    let (ahead, behind) = (leader % 4 + 1, (leader + 1) % 4 + 1);
    let dead = (leader + 2) % 4 + 1;
    // Committed by three, and not by the one that is behind.
    net.cut_off.push(behind);
    net.propose(leader, 2, "three have it");
    net.ticks(20);
    for id in [leader, dead] {
        net.switch_off(id);
    }
    net.cut_off.clear();
    net.ticks(2 * LONG);
    assert_eq!(net.leader(), None);
    assert_eq!(net.prepare(behind, Basis::Fencing), Err(NoTakeOver::LeftTo { member: ahead }));
    let prepared = net.prepare(ahead, Basis::Fencing).expect("it may");
    assert_eq!(prepared.voters, [ahead, behind].into());
    assert_eq!(prepared.absent, [leader, dead].into());
    net.take_over(ahead, &prepared).expect("both take part");
    net.ticks(20);
    assert_eq!(net.leader(), Some(ahead));
    assert_eq!(net.commands(behind), ["before", "three have it"]);

    // The others come back together, and are no group of their own, nor with one of these two.
    net.cut_off.push(ahead);
    for id in [leader, dead] {
        net.switch_on(id);
    }
    net.ticks(2 * LONG);
    assert_eq!(net.leader(), None);
    net.cut_off.clear();
    net.elect(800);
    net.ticks(30);
    net.promote();
    for id in 1..=4 {
        assert_eq!(net.voters(id), [1, 2, 3, 4]);
        assert_eq!(net.commands(id), ["before", "three have it"]);
    }
}

#[test]
fn who_heard_an_absent_one_does_not_vote_for_a_take_over() {
    let (mut net, leader) = working(4);
    let (one, two) = (leader % 4 + 1, (leader + 1) % 4 + 1);
    let dead = (leader + 2) % 4 + 1;
    for id in [leader, dead] {
        net.switch_off(id);
    }
    net.ticks(2 * LONG);
    let first = one.min(two);
    let second = one.max(two);
    let prepared = net.prepare(first, Basis::Fencing).expect("it may");
    // One of the absent ones is back, and only the other member of this half knows.
    net.input(second, Input::PeerOpened(dead));
    let request =
        Input::TakeOver { id: 1, attempt: prepared.attempt, ended: prepared.absent.clone() };
    net.input(first, request);
    net.ticks(600);
    assert_eq!(net.leader(), None);
    assert_eq!(net.seen[&first].rejected, [(1, Rejection::TakeOver(NoTakeOver::NoAnswer))]);
    // Asked again, both have heard nothing since.
    let prepared = net.prepare(first, Basis::Fencing).expect("it may");
    net.take_over(first, &prepared).expect("both take part");
}

#[test]
fn an_operator_gives_up_the_majority_and_is_told_what_it_may_cost() {
    let (mut net, leader) = working(3);
    let (dead, last) = (leader % 3 + 1, (leader + 1) % 3 + 1);
    for id in [leader, dead] {
        net.switch_off(id);
    }
    net.ticks(LONG);
    let prepared = net.prepare(last, Basis::Force).expect("by force");
    let risk = Risk { acknowledged: true, others_went_on: true };
    assert_eq!(prepared.risk, Some(risk));
    net.take_over(last, &prepared).expect("it continues");
    net.propose(last, 2, "after");
    assert_eq!(net.commands(last), ["before", "after"]);
    let members = net.group(last).members();
    assert!(members.has_removed(leader) && members.has_removed(dead));
    // They are no members any more: what they say has no effect.
    net.switch_on(leader);
    net.switch_on(dead);
    net.ticks(LONG);
    assert_eq!(net.group(last).role().role, Role::Leader);
    assert_eq!(net.commands(last), ["before", "after"]);
}

/// The removal was proposed, and could not be decided before half of the voters died.
#[test]
fn who_is_removed_takes_part_in_a_take_over_and_is_no_member_after_it() {
    let (mut net, leader) = working(4);
    let mut others: Vec<NodeId> = (1..=4).filter(|id| *id != leader).collect();
    let removed = others.remove(0);
    net.cut_off.extend(others.clone());
    let step = MemberStep::Remove { id: removed };
    let change = MembersChange { steps: vec![step] };
    net.input(leader, Input::ChangeMembers { id: 1, change });
    net.ticks(5);
    for dead in others {
        net.switch_off(dead);
    }
    net.cut_off.clear();
    net.ticks(LONG);
    assert_eq!(net.leader(), None);
    let prepared = net.prepare(leader, Basis::Fencing).expect("it may");
    assert_eq!(prepared.voters, [leader, removed].into());
    net.take_over(leader, &prepared).expect("both take part");
    net.ticks(20);
    assert_eq!(net.voters(leader), [leader]);
    assert!(net.group(leader).members().has_removed(removed));
    net.propose(leader, 2, "after");
    assert_eq!(net.commands(leader), ["before", "after"]);
}

#[test]
fn a_leader_that_has_proposed_its_own_removal_does_not_take_over() {
    let (mut net, leader) = working(4);
    let dead = [leader % 4 + 1, (leader + 1) % 4 + 1];
    dead.into_iter().for_each(|id| net.switch_off(id));
    let change = MembersChange { steps: vec![MemberStep::Remove { id: leader }] };
    net.input(leader, Input::ChangeMembers { id: 1, change });
    net.ticks(LONG);
    assert_eq!(net.prepare(leader, Basis::Fencing), Err(NoTakeOver::MembersUnsettled));
    dead.into_iter().for_each(|id| net.switch_on(id));
    net.ticks(2 * LONG);
    assert!(net.leader().is_some());
}

/// Of two, one gave its vote back, as it does when it is shut down; then the other one was lost for
/// good.
#[test]
fn by_force_also_one_without_a_vote_goes_on() {
    let (mut net, leader) = working(2);
    let last = 3 - leader;
    let step = MemberStep::AddLearner { id: last, address: String::new(), name: String::new() };
    let change = MembersChange { steps: vec![step] };
    net.input(leader, Input::ChangeMembers { id: 1, change });
    net.ticks(50);
    assert_eq!(net.voters(last), [leader]);
    net.switch_off(last);
    net.switch_off(leader);
    // Its power failed before it had written that the change is committed.
    net.disks.get_mut(&last).expect("its disk").hard_state.commit -= 1;
    net.switch_on(last);
    net.ticks(LONG);
    let refusal = net.prepare(last, Basis::Fencing);
    assert_eq!(refusal, Err(NoTakeOver::MembersUnsettled));
    let prepared = net.prepare(last, Basis::Force).expect("by force");
    assert_eq!(prepared.absent, [leader].into());
    net.take_over(last, &prepared).expect("it continues");
    assert_eq!(net.voters(last), [last]);
    // Raft is told of the vote that makes it lead after the change that took its vote.
    assert_eq!(net.elect(400), last);
    net.propose(last, 2, "after");
    assert_eq!(net.commands(last), ["before", "after"]);
}

#[test]
fn a_restarted_voter_counts_by_a_change_that_it_does_not_know_to_be_committed() {
    // Of {1, 2, 3}, 3 is to leave. That is committed, and 1 forgets that it is.
    let mut disk =
        bootstrapped(&bootstrap(Members::of_voters((1..=3).map(|id| (id, format!("node-{id}"))))));
    let change = MembersChange { steps: vec![MemberStep::Remove { id: 3 }] };
    disk.entries = vec![Entry {
        index: 2,
        term: 2,
        kind: EntryKind::Members,
        payload: Bytes::from(crate::codec::encode(&change)).into(),
    }];
    disk.hard_state.term = 2;
    let mut net = Net::new(3);
    net.switch_off(2);
    net.add(1, disk);
    // The others may have gone on as {1, 2}, and 2 may have taken over: 1 and 3 are no majority.
    net.ticks(LONG);
    assert_eq!(net.leader(), None);
    net.switch_on(2);
    net.elect(400);
}

#[test]
fn a_witness_leads_only_to_hand_over() {
    let mut net = Net::new(2);
    let members = Members::of_voters((1..=3).map(|id| (id, format!("node-{id}"))));
    for id in 1..=3 {
        let new = bootstrapped(&bootstrap(members.clone()));
        net.disks.insert(id, new.clone());
        let mut group = Group::new(GroupConfig::new(id, 5, 1), new).expect("a good state");
        group.step([Input::Witness(id == 3)]);
        net.groups.insert(id, group);
        net.seen.insert(id, Seen::default());
    }
    let leader = net.elect(400);
    assert_ne!(leader, 3);
    let other = 3 - leader;
    // The witness alone has what was acknowledged last.
    net.cut_off.push(other);
    net.propose(leader, 1, "kept by the witness");
    net.ticks(20);
    assert_eq!(net.commands(3), ["kept by the witness"]);
    net.switch_off(leader);
    net.cut_off.clear();
    net.ticks(600);
    assert_eq!(net.leader(), Some(other));
    assert_eq!(net.commands(other), ["kept by the witness"]);
    net.switch_off(3);
    net.ticks(LONG);
    assert!(matches!(net.prepare(other, Basis::Fencing), Err(NoTakeOver::Odd { voters: 3 })));
}

/// Both of a pair go on alone, and each commits its own name.
fn both_apart() -> Net {
    let (mut net, _) = working(2);
    net.cut_off.push(1);
    net.ticks(LONG);
    for (id, name) in [(1, "one"), (2, "two")] {
        let prepared = net.prepare(id, Basis::Trust).expect("it may");
        net.take_over(id, &prepared).expect("it does");
        net.propose(id, 2, name);
    }
    net.cut_off.clear();
    net
}

#[test]
fn two_that_are_apart_leave_each_other_alone_until_one_gives_up_its_log() {
    for (winner, name) in [(1, "one"), (2, "two")] {
        let (mut net, loser) = (both_apart(), 3 - winner);
        for restarted in [None, Some(winner), Some(loser)] {
            restarted.into_iter().for_each(|id| net.switch_on(id));
            net.ticks(LONG);
            assert_eq!([net.commands(1), net.commands(2)], [["before", "one"], ["before", "two"]]);
            assert!(net.seen.values().all(|seen| seen.leads && seen.malformed.is_empty()));
        }
        net.add(loser, Recovered { hard_state: HardState::LOST, ..Recovered::default() });
        net.ticks(LONG);
        assert_eq!(net.commands(loser), ["before", name]);
        net.promote();
        assert_eq!(
            (net.voters(loser), net.group(winner).members().apart_since()),
            (vec![1, 2], None)
        );
    }
}

#[test]
fn only_one_of_a_pair_goes_on_on_trust() {
    let (mut net, _) = working(4);
    net.switch_off(3);
    net.switch_off(4);
    net.ticks(LONG);
    assert_eq!(net.prepare(1, Basis::Trust), Err(NoTakeOver::NoPair));
}
