//! Reads whose messages are late or repeated.

use super::*;

impl Net {
    /// Takes the only message between two members out of the network.
    fn hold_back(&mut self, from: NodeId, to: NodeId) -> Message {
        let (held, others): (VecDeque<_>, _) =
            self.messages.drain(..).partition(|message| (message.from, message.to) == (from, to));
        self.messages = others;
        assert_eq!(held.len(), 1, "{held:?}");
        held[0].clone()
    }

    fn deliver(&mut self, message: Message) {
        self.input(message.to, Input::Message(message));
    }

    /// Ticks one member until it repeats its open reads.
    fn wait_for_retry(&mut self, id: NodeId) {
        for _ in 0..self.group(id).config.heartbeat_ticks {
            self.input(id, Input::Tick);
        }
    }
}

/// A settled group of three: the leader, and the two followers.
fn three_members() -> (Net, [NodeId; 3]) {
    let (mut net, leader) = Net::with_leader(3);
    net.propose(leader, 1, "a");
    net.ticks(30);
    (net, [leader, leader % 3 + 1, (leader + 1) % 3 + 1])
}

#[test]
fn a_late_answer_to_a_repeated_read_does_not_let_a_deposed_leader_read() {
    for is_duplicate in [false, true] {
        let (mut net, [leader, reader, slow]) = three_members();
        net.input(reader, Input::ReadIndex { id: 7 });
        let first = net.hold_back(reader, leader);
        net.wait_for_retry(reader);
        let retry = net.hold_back(reader, leader);
        let second = if is_duplicate { first.clone() } else { retry };

        net.deliver(first);
        let heartbeat = net.hold_back(leader, slow);
        net.deliver(heartbeat);
        let late_answer = net.hold_back(slow, leader);
        net.settle();
        assert_eq!(net.seen[&reader].reads.len(), 1);

        // The leader pauses, and the others go on without it.
        let paused = net.groups.remove(&leader).unwrap();
        let successor = net.elect(1_000);
        net.propose(successor, 2, "b");
        assert_eq!(net.commands(successor), ["a", "b"]);
        net.groups.insert(leader, paused);

        net.input(leader, Input::ReadIndex { id: 8 });
        net.deliver(second);
        net.deliver(late_answer);
        assert_eq!(net.seen[&leader].reads, [], "the read misses a committed command");
    }
}

#[test]
fn the_answer_to_an_earlier_attempt_completes_a_read() {
    let (mut net, [leader, reader, _]) = three_members();
    net.input(reader, Input::ReadIndex { id: 7 });
    let first = net.hold_back(reader, leader);
    net.wait_for_retry(reader);
    net.hold_back(reader, leader);
    net.deliver(first);
    net.settle();
    assert_eq!(net.seen[&reader].reads.len(), 1);
}
