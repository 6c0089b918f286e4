//! Members that have lost their logs.

use super::*;

fn lost() -> Recovered {
    Recovered { hard_state: HardState::LOST, ..Recovered::default() }
}

/// A group of three in which only the leader and one follower have the command `a`: these two, and the third member.
fn with_one_behind() -> (Net, [NodeId; 3]) {
    let (mut net, leader) = Net::with_leader(3);
    let (follower, behind) = (leader % 3 + 1, (leader + 1) % 3 + 1);
    net.cut_off = vec![behind];
    net.propose(leader, 1, "a");
    net.ticks(30);
    assert_eq!(net.commands(follower), ["a"]);
    (net, [leader, follower, behind])
}

#[test]
fn a_member_without_its_log_elects_no_leader_that_lacks_what_it_had_acknowledged() {
    let (mut net, [leader, damaged, behind]) = with_one_behind();
    net.add(damaged, lost());
    net.cut_off = vec![leader];
    net.ticks(1_000);
    assert_eq!(net.group(behind).role().leader, None);

    net.cut_off.clear();
    net.ticks(1_000);
    assert!(!net.group(damaged).is_recovering() && !net.disks[&damaged].hard_state.is_lost());
    assert_eq!([net.commands(damaged), net.commands(behind)], [["a"], ["a"]]);
}

#[test]
fn a_leader_does_not_count_on_a_member_without_its_log_also_after_a_restart() {
    let (mut net, [leader, damaged, _]) = with_one_behind();
    net.add(damaged, lost());
    net.propose(leader, 2, "b");
    net.ticks(60);
    net.add(damaged, net.disks[&damaged].clone());
    net.ticks(500);
    assert!(net.group(damaged).is_recovering());
    assert_eq!(net.commands(leader), ["a"]);
}

#[test]
fn a_member_with_an_old_copy_of_its_log_learns_of_the_loss_from_the_leader() {
    let (mut net, leader) = Net::with_leader(3);
    let follower = leader % 3 + 1;
    let copy = net.disks[&follower].clone();
    net.propose(leader, 1, "a");
    net.ticks(30);
    net.add(follower, copy);
    net.ticks(15);
    assert!(net.disks[&follower].hard_state.is_lost());
    net.ticks(100);
    assert_eq!((net.leader(), net.commands(follower)), (Some(leader), vec!["a"]));
    assert!(!net.group(follower).is_recovering());
}

fn restart_on_probation(net: &mut Net, id: NodeId) {
    net.add(id, net.disks[&id].clone());
    net.groups.get_mut(&id).expect("the member").begin_probation();
}

#[test]
fn a_member_on_probation_gives_no_majority_until_the_others_have_one() {
    let (mut net, [leader, copy, other]) = with_one_behind();
    restart_on_probation(&mut net, copy);
    net.cut_off = vec![leader];
    net.ticks(1_000);
    assert_eq!(net.group(other).role().leader, None);
    assert!(net.group(copy).is_on_probation() && !net.disks[&copy].hard_state.is_lost());

    net.cut_off.clear();
    net.ticks(1_000);
    assert!(!net.group(copy).is_on_probation());
    net.cut_off = vec![leader];
    net.ticks(1_000);
    assert!(net.group(other).role().leader.is_some_and(|id| id != leader));
}

#[test]
fn the_only_member_has_no_probation() {
    let (mut net, leader) = Net::with_leader(1);
    restart_on_probation(&mut net, leader);
    assert_eq!(net.elect(400), leader);
}

/// Member 1 votes, and member 2 is a learner.
fn with_sole_voter() -> Net {
    let mut members = Members::of_voters([1, 2].map(|id| (id, format!("node-{id}"))));
    members.learners = members.voters.split_off(&2);
    let mut net = Net::new(2);
    for id in [1, 2] {
        net.add(id, bootstrapped(&bootstrap(members.clone())));
    }
    net
}

#[test]
fn a_sole_voter_with_a_learner_stays_on_probation() {
    let mut net = with_sole_voter();
    restart_on_probation(&mut net, 1);
    net.ticks(1_000);
    assert_eq!(net.leader(), None);
}

#[test]
fn a_former_sole_voter_that_starts_from_a_backup_follows_the_present_one() {
    let mut net = with_sole_voter();
    assert_eq!(net.elect(400), 1);
    let backup = net.disks[&1].clone();
    let change =
        |id, step| Input::ChangeMembers { id, change: MembersChange { steps: vec![step] } };
    for (at, input) in [
        (1, change(1, MemberStep::AddVoter { id: 2, address: String::new(), name: String::new() })),
        (1, Input::TransferLeader { id: 2, to: 2 }),
        (
            2,
            change(
                3,
                MemberStep::AddLearner { id: 1, address: String::new(), name: String::new() },
            ),
        ),
    ] {
        net.input(at, input);
        net.ticks(30);
    }
    net.propose(2, 4, "a");
    net.ticks(30);
    assert_eq!(net.group(2).members().voters, [2].into());

    net.add(1, backup);
    for _ in 0..500 {
        net.tick();
        assert!(!net.seen[&1].leads);
    }
    assert_eq!(net.commands(1), ["a"]);
}
