//! Starts, connects and ends controllers and executors.

use super::{Node, Parcel, Sim, machines, settings};
use crate::controller::{Input, Joined};
use crate::executor::tenancy::Host;
use crate::executor::{Executor, Identity, Input as ExecutorInput};
use crate::orders::ConnectionId;

impl Sim {
    /// Starts the executor of a node after a boot, and connects it to all controllers.
    pub fn boot(&mut self, node: &str, incarnation: u64) {
        self.start_on(node, incarnation, Host { machine: 0, boot: incarnation });
    }

    /// Boots another machine with a copy of a node's disk, in place of that node.
    pub fn boot_copy(&mut self, node: &str, incarnation: u64) {
        self.start_on(node, incarnation, Host { machine: incarnation, boot: incarnation });
    }

    /// Restarts an executor without a boot of its machine.
    pub fn restart_executor(&mut self, node: &str, incarnation: u64) {
        let boot = self.nodes[node].executor.tenancy().map_or(0, |it| it.tenure.boot);
        self.start_on(node, incarnation, Host { machine: 0, boot });
    }

    fn start_on(&mut self, node: &str, incarnation: u64, host: Host) {
        let earlier = self.links.iter().filter(|(_, (_, n))| n == node);
        let earlier: Vec<_> = earlier.map(|(id, (at, _))| (*id, *at)).collect();
        let tenancy = self.nodes.get(node).and_then(|old| old.executor.tenancy().cloned());
        self.start_executor(node, incarnation).take_up(tenancy, host);
        (0..self.members.len()).for_each(|controller| self.connect(controller, node));
        // The end of the earlier process is only noticed now.
        for (connection, controller) in earlier {
            self.links.remove(&connection);
            self.deliver(controller, Input::Closed(connection));
        }
    }

    pub(super) fn start_executor(&mut self, node: &str, incarnation: u64) -> &mut Executor {
        let old = self.nodes.remove(node);
        let number = match &old {
            Some(old) if !old.journal.is_empty() => old.executor.identity().journal,
            _ => {
                self.journals += 1;
                self.journals
            }
        };
        let (mut journal, started) = old.map(|old| (old.journal, old.started)).unwrap_or_default();
        let identity = Identity { node: node.into(), journal: number, incarnation };
        let (executor, effects, _) = Executor::recover(identity, journal.clone());
        journal.extend(effects.records);
        let fresh = Node { executor, has_exited: false, journal, running: Vec::new(), started };
        &mut self.nodes.entry(node.into()).or_insert(fresh).executor
    }

    pub(super) fn exit_executor(&mut self, node: &str) {
        self.node_mut(node).has_exited = true;
        self.close_links(|_, n| n == node);
    }

    /// Connects an executor to a controller, if both run.
    pub fn connect(&mut self, controller: usize, node: &str) {
        if !self.is_running(controller) || self.nodes.get(node).is_none_or(|node| node.has_exited) {
            return;
        }
        let connection = self.open_link(controller, node);
        let executor = &mut self.node_mut(node).executor;
        executor.opened(connection);
        let Identity { node, journal, incarnation } = executor.identity().clone();
        let tenure = executor.tenancy().expect("a started executor has a tenure").tenure;
        let acknowledged = executor.acknowledged();
        let executor = Joined { node, journal, incarnation, acknowledged, tenure };
        self.deliver(controller, Input::Joined { connection, executor });
    }

    pub fn disconnect(&mut self, cut: impl Fn(usize, &str) -> bool) {
        self.close_links(cut);
        self.settle();
    }

    pub(super) fn open_link(&mut self, controller: usize, node: &str) -> ConnectionId {
        self.last_link += 1;
        self.links.insert(ConnectionId(self.last_link), (controller, node.into()));
        ConnectionId(self.last_link)
    }

    pub(super) fn close_links(&mut self, cut: impl Fn(usize, &str) -> bool) {
        let gone = self.links.iter().filter(|(_, (c, n))| cut(*c, n));
        for connection in gone.map(|(id, _)| *id).collect::<Vec<_>>() {
            let (controller, node) = self.links.remove(&connection).expect("a link");
            self.mail.push_back(Parcel::ToController(controller, Input::Closed(connection)));
            self.mail.push_back(Parcel::ToExecutor(node, ExecutorInput::Closed(connection)));
        }
    }

    pub fn power_off(&mut self, node: &str) {
        self.disconnect(|_, n| n == node);
        self.node_mut(node).running.clear();
    }

    /// A node loses its disk.
    pub fn wipe(&mut self, node: &str) {
        self.disconnect(|_, n| n == node);
        self.nodes.remove(node);
    }

    pub fn kill_controller(&mut self, controller: usize) {
        self.members[controller].controller = None;
        self.disconnect(|c, _| c == controller);
        if self.leader == Some(controller) {
            self.leader = None;
        }
    }

    /// Starts or restarts a controller with the log, and connects all executors to it.
    pub fn start_controller(&mut self, controller: usize) {
        let own = self.nodes.get(&machines::name(controller)).filter(|_| self.has_machines());
        let tenancy = own.and_then(|node| node.executor.tenancy());
        let member = &mut self.members[controller];
        let mut settings = settings(controller as u64 + 1);
        settings.incarnation += 1_000 * member.starts;
        let mut built = (member.build)(settings);
        if let Some(tenancy) = tenancy {
            let host = Host { machine: member.machine, boot: member.boots };
            built = built.on_host(host).with_tenancy(Some(tenancy));
        }
        member.controller = Some(built);
        member.starts += 1;
        member.applied = 0;
        self.settle();
        for node in self.nodes.keys().cloned().collect::<Vec<_>>() {
            self.connect(controller, &node);
        }
    }

    /// Makes a controller the leader, and informs all others.
    pub fn elect(&mut self, controller: usize) {
        self.term += 1;
        self.leader = Some(controller);
        for at in 0..self.members.len() {
            let input = Input::Role { leads: at == controller, term: self.term };
            self.mail.push_back(Parcel::ToController(at, input));
        }
        self.settle();
    }

    /// Makes a controller the leader without informing the old one.
    pub fn usurp(&mut self, controller: usize) {
        self.term += 1;
        self.leader = Some(controller);
        self.deliver(controller, Input::Role { leads: true, term: self.term });
    }

    pub(super) fn node_mut(&mut self, node: &str) -> &mut Node {
        self.nodes.get_mut(node).expect("a node")
    }
}
