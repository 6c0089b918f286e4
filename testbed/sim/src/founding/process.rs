//! Runs the controller of a member: its Raft group, its log, and its connections.

use std::collections::{BTreeMap, BTreeSet};

use lockstep_consensus::group::{
    Apply, Effects, Group, GroupConfig, Input, Persist, bootstrap, bootstrapped,
};
use lockstep_consensus::log::{Identity, LogSizes, LogStore, Recovered, Store, StoreError};
use lockstep_consensus::message::Message;
use lockstep_consensus::types::{MemberStep, Members, MembersChange, NodeId, Role};

use super::super::disk::Disk;
use super::super::world::{MachineId, TICK_US, note};
use super::admission::{ASK_ELSEWHERE_US, Admission};
use super::{Data, Site, Step, name};

const SIZES: LogSizes = LogSizes { segment_bytes: 24 << 10, grow_bytes: 4 << 10 };
/// Ticks at which a leader proposes an entry, per thousand.
const PROPOSES: u64 = 40;

/// A controller that runs.
pub(super) struct Process {
    pub(super) group: Group,
    store: LogStore<Disk>,
    writes: Vec<Persist>,
    /// The peers to which it is connected.
    pub(super) peers: BTreeMap<NodeId, MachineId>,
    /// Its replicated state: the nodes whose executors were ever connected.
    pub(super) nodes: BTreeSet<String>,
}

impl Data {
    fn open_log(&self) -> Result<(LogStore<Disk>, Recovered), StoreError> {
        let identity = Identity { cluster_id: self.authority.cluster.clone(), node_id: self.id };
        let (mut store, recovered) = LogStore::open_with(self.log.clone(), &identity, SIZES)?;
        if recovered.snapshot.is_some() || !self.is_first {
            return Ok((store, recovered));
        }
        let first = self.authority.nodes.iter().map(|first| (first.id, first.node.clone()));
        let names: BTreeMap<NodeId, String> = first.collect();
        let batch = bootstrap(Members { names: names.clone(), ..Members::of_voters(names) });
        store.persist(std::slice::from_ref(&batch))?;
        Ok((store, bootstrapped(&batch)))
    }

    fn accepts(&self, peer: &Data) -> bool {
        let known = self.folders.get(&peer.id);
        self.authority == peer.authority && known.is_none_or(|folder| *folder == peer.folder)
    }
}

impl Site {
    /// The data and the process of a machine whose controller runs.
    pub(super) fn controller(&self, machine: MachineId) -> Option<(&Data, &Process)> {
        let machine = &self.machines[machine];
        machine.data.as_ref().zip(machine.process.as_ref())
    }

    pub(super) fn start_controller(&mut self, machine: MachineId) {
        let seed = self.random.draw();
        let state = &mut self.machines[machine];
        let Some(data) = &state.data else { return };
        let config = GroupConfig {
            election_ticks: 50,
            heartbeat_ticks: 5,
            ..GroupConfig::new(data.id, seed, state.life)
        };
        let opened = data.open_log().map_err(|error| error.to_string());
        let started = opened.and_then(|(store, recovered)| {
            Ok((store, Group::new(config, recovered).map_err(|error| error.to_string())?))
        });
        let (store, group) = match started {
            Ok(started) => started,
            Err(error) => return self.violate("robustness", format!("{}: {error}", name(machine))),
        };
        let (writes, peers, nodes) = Default::default();
        state.process = Some(Process { group, store, writes, peers, nodes });
        self.schedule(machine, TICK_US, Step::Tick);
        self.schedule(machine, ASK_ELSEWHERE_US, Step::Admission(Admission::AskElsewhere));
    }

    pub(super) fn tick(&mut self, machine: MachineId) {
        self.schedule(machine, TICK_US * 4 / 3, Step::Tick);
        if self.is_removed(machine) {
            return self.give_up_place(machine, "was removed");
        }
        self.follow_connections(machine);
        self.step_group(machine, Input::Tick);
        if let Some(input) = self.leaders_work(machine) {
            self.step_group(machine, input);
        }
    }

    /// The other running controllers that a machine reaches, with its own certificate authority.
    fn fellows(&self, machine: MachineId) -> impl Iterator<Item = (MachineId, &Data, &Process)> {
        let authority = self.machines[machine].data.as_ref().map(|data| &data.authority);
        let others = (0..self.listed).filter(move |other| *other != machine);
        others.filter_map(move |other| {
            let (data, process) = self.controller(other)?;
            let is_fellow = self.reaches(machine, other) && authority == Some(&data.authority);
            is_fellow.then_some((other, data, process))
        })
    }

    /// Whether a peer tells this controller that the group has removed it. A peer that has not reached its own
    /// joining in the log reports no removals, as in `runtime::driver`.
    fn is_removed(&self, machine: MachineId) -> bool {
        let Some((own, _)) = self.controller(machine) else { return false };
        self.fellows(machine).any(|(_, peer, process)| {
            let members = process.group.members();
            let knows = members.addresses.contains_key(&peer.id) || !members.contains(peer.id);
            knows && members.has_removed(own.id)
        })
    }

    fn follow_connections(&mut self, machine: MachineId) {
        let Some((own, process)) = self.controller(machine) else { return };
        let fellows = self.fellows(machine);
        let accepted = fellows.filter(|(_, peer, _)| own.accepts(peer) && peer.accepts(own));
        let peers: BTreeMap<_, _> = accepted.map(|(other, peer, _)| (peer.id, other)).collect();
        if peers == process.peers {
            return;
        }
        let closed = process.peers.keys().filter(|id| !peers.contains_key(id));
        let opened = peers.keys().filter(|id| !process.peers.contains_key(id));
        let changes: Vec<Input> = closed
            .map(|id| Input::PeerClosed(*id))
            .chain(opened.map(|id| Input::PeerOpened(*id)))
            .collect();
        for other in peers.values() {
            self.exchange_greetings(machine, *other);
        }
        if let Some(process) = &mut self.machines[machine].process {
            process.peers = peers;
        }
        changes.into_iter().for_each(|change| self.step_group(machine, change));
    }

    /// Both controllers remember the other one's data folder.
    fn exchange_greetings(&mut self, one: MachineId, other: MachineId) {
        for (from, to) in [(one, other), (other, one)] {
            let greeting = self.machines[from].data.as_ref().map(|data| (data.id, data.folder));
            if let Some(((id, folder), data)) = greeting.zip(self.machines[to].data.as_mut()) {
                data.folders.entry(id).or_insert(folder);
            }
        }
    }

    /// As leader, promotes a learner that has caught up, or now and then records a connected node.
    fn leaders_work(&mut self, machine: MachineId) -> Option<Input> {
        let (id, proposes) = (self.random.draw(), self.random.per_mille(PROPOSES));
        let process = self.machines[machine].process.as_ref()?;
        if process.group.role().role != Role::Leader {
            return None;
        }
        if proposes {
            let connected: Vec<_> = process.peers.values().copied().chain([machine]).collect();
            let node = name(*self.random.pick(&connected)?);
            return Some(Input::Propose { id, data: format!("{node} {id}").into() });
        }
        let position = process.group.position();
        let learner = position.peers.iter().find(|peer| {
            position.members.learners.contains(&peer.id) && peer.matched >= position.commit
        })?;
        let (address, name) = (String::new(), String::new());
        let steps = vec![MemberStep::AddVoter { id: learner.id, address, name }];
        Some(Input::ChangeMembers { id, change: MembersChange { steps } })
    }

    pub(super) fn step_group(&mut self, machine: MachineId, input: Input) {
        let Some(process) = &mut self.machines[machine].process else { return };
        let Effects { send, persist, apply, role, malformed, .. } = process.group.step([input]);
        let begins_write = persist.is_some() && process.writes.is_empty();
        process.writes.extend(persist);
        for applied in &apply {
            if let Apply::Command(entry) = applied {
                let text = String::from_utf8_lossy(&entry.data);
                process.nodes.extend(text.split(' ').next().map(str::to_owned));
            }
        }
        let contradiction = process.group.contradiction().map(|rule| rule.to_string());
        if let Some(what) = contradiction.or(malformed.first().map(|(_, what)| what.to_string())) {
            self.violate("robustness", format!("{}: {what}", name(machine)));
        }
        if begins_write {
            self.schedule(machine, 3_000, Step::Written);
        }
        if let Some(role) = role.filter(|role| role.role == Role::Leader) {
            note!(self, "{} leads in term {}", name(machine), role.term);
            self.summary.elections += 1;
            self.check_leader(machine, role.term);
        }
        apply.iter().for_each(|applied| self.check_applied(machine, applied));
        send.into_iter().for_each(|message| self.send(machine, message));
    }

    fn send(&mut self, from: MachineId, message: Message) {
        let Some((own, process)) = self.controller(from) else { return };
        let receiver = process.peers.get(&message.to).copied().filter(|to| {
            let peer = self.controller(*to).filter(|(peer, _)| peer.id == message.to);
            // The peer may have been replaced since the last tick.
            let is_same = |peer: &Data| own.folders.get(&peer.id) == Some(&peer.folder);
            self.reaches(from, *to) && peer.is_some_and(|(peer, _)| is_same(peer))
        });
        if message.is_snapshot() {
            let sent = Input::SnapshotSent { to: message.to, delivered: receiver.is_some() };
            self.schedule(from, 5_000, Step::Hear(sent.into()));
        }
        if let Some(to) = receiver {
            self.schedule(to, 2_000, Step::Hear(Input::Message(message).into()));
        }
    }

    pub(super) fn write(&mut self, machine: MachineId) {
        let Some(process) = &mut self.machines[machine].process else { return };
        let upto = process.writes.last().map_or(0, |last| last.number);
        let batches: Vec<_> = process.writes.drain(..).map(|write| write.batch).collect();
        match process.store.persist(&batches) {
            Ok(()) => self.step_group(machine, Input::Persisted { upto }),
            Err(error) => self.violate("robustness", format!("{}: {error}", name(machine))),
        }
    }
}
