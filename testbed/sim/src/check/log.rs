//! Checks that all controllers apply the same entries, and reach the same state.

use std::collections::{BTreeMap, BTreeSet};

use bytes::Bytes;
use lockstep_engine::parse::Rewriter;
use lockstep_engine::places;
use lockstep_model::cluster::command::{Command, Submission};
use lockstep_model::cluster::event::What;
use lockstep_model::cluster::plan::orders::Order;
use lockstep_model::controller::Effect;
use lockstep_model::orders::OrderKey;

use super::super::world::{MachineId, World};

/// Entries, states and graphs of the controller that was first at each index. The others are
/// compared with them.
#[derive(Debug)]
pub(crate) struct LogChecks {
    compare_every: u64,
    leaders: BTreeMap<u64, MachineId>,
    /// Entries by index.
    entries: BTreeMap<u64, Bytes>,
    /// The commands from which leaders have made records.
    decided: BTreeMap<Bytes, Vec<Submission>>,
    /// The last index that each controller applied.
    applied: BTreeMap<MachineId, u64>,
    /// Events and refusals by index.
    effects: BTreeMap<u64, Vec<Effect>>,
    /// Checksums of the configuration and status, by index.
    cibs: BTreeMap<u64, u32>,
    writers: BTreeMap<MachineId, Rewriter>,
    /// Checksums of the whole state, by index.
    states: BTreeMap<u64, u32>,
    /// Graphs by build and transition.
    graphs: BTreeMap<u64, BTreeMap<u64, [u8; 32]>>,
}

impl LogChecks {
    pub(crate) fn new(compare_every: u64) -> Self {
        Self {
            compare_every,
            leaders: BTreeMap::new(),
            entries: BTreeMap::new(),
            decided: BTreeMap::new(),
            applied: BTreeMap::new(),
            effects: BTreeMap::new(),
            cibs: BTreeMap::new(),
            writers: BTreeMap::new(),
            states: BTreeMap::new(),
            graphs: BTreeMap::new(),
        }
    }

    /// A controller begins with nothing applied.
    pub(crate) fn controller_starts(&mut self, machine: MachineId) {
        self.applied.remove(&machine);
    }

    /// A controller leads; returns another one that led in the same term.
    pub(crate) fn leads(&mut self, machine: MachineId, term: u64) -> Option<MachineId> {
        let other = *self.leaders.entry(term).or_insert(machine);
        (other != machine).then_some(other)
    }

    /// A controller is given an entry.
    pub(crate) fn commits(
        &mut self,
        machine: MachineId,
        index: u64,
        data: &Bytes,
    ) -> Result<(), String> {
        let known = self.entries.entry(index).or_insert_with(|| data.clone());
        if known != data {
            return Err(format!(
                "controller {} applies another entry at {index} than others did",
                machine + 1
            ));
        }
        let before = self.applied.insert(machine, index);
        match before {
            Some(before) if before >= index => {
                Err(format!("controller {} is given {index} after {before}", machine + 1))
            }
            _ => Ok(()),
        }
    }

    pub(super) fn give_up_after(&mut self, index: u64, plan: u64) -> Vec<Submission> {
        self.effects.retain(|at, _| *at <= index);
        self.cibs.retain(|at, _| *at <= index);
        self.states.retain(|at, _| *at <= index);
        self.graphs.values_mut().for_each(|all| all.retain(|number, _| *number <= plan));
        let lost = self.entries.split_off(&(index + 1)).into_values();
        lost.filter_map(|data| self.decided.remove(&data)).flatten().collect()
    }

    /// Controllers with old disks use their terms again.
    pub(crate) fn forget_leaders(&mut self) {
        self.leaders.clear();
    }

    /// The last index that any controller applied.
    pub(crate) fn last(&self) -> u64 {
        self.entries.last_key_value().map_or(0, |(index, _)| *index)
    }

    /// A leader proposes a record of the entry that it has made from these commands.
    pub(crate) fn proposes(&mut self, data: &Bytes, decided: Vec<Submission>) {
        self.decided.insert(data.clone(), decided);
    }

    /// The commands behind the entries after an index.
    pub(crate) fn decided_after(&self, index: u64) -> impl Iterator<Item = &Submission> {
        self.entries.range(index + 1..).filter_map(|(_, data)| self.decided.get(data)).flatten()
    }

    /// The commands behind the entry at an index.
    pub(crate) fn commands(&self, index: u64) -> impl Iterator<Item = &Command> {
        let decided = self.entries.get(&index).and_then(|data| self.decided.get(data));
        decided.into_iter().flatten().map(|it| &it.command)
    }

    /// A controller's whole state at an index.
    pub(crate) fn state(
        &mut self,
        machine: MachineId,
        index: u64,
        snapshot: &[u8],
    ) -> Result<(), String> {
        same(&mut self.states, index, crc32fast::hash(snapshot), machine, "state")
    }
}

fn same<T: PartialEq + Clone>(
    known: &mut BTreeMap<u64, T>,
    at: u64,
    value: T,
    machine: MachineId,
    what: &str,
) -> Result<(), String> {
    if *known.entry(at).or_insert_with(|| value.clone()) == value {
        return Ok(());
    }
    Err(format!("controller {} has another {what} at {at} than others have", machine + 1))
}

impl World {
    /// A controller's core has applied an entry.
    pub(crate) fn check_applied(&mut self, machine: MachineId, index: u64, effects: &[Effect]) {
        if let Err(what) = self.compare(machine, index, effects) {
            self.violate("5 (all controllers agree)", what);
        }
        self.follow_names(machine, index);
        self.follow_doubts(machine, index);
        self.check_lives(machine, index);
        self.check_fence_requests(machine, effects);
        self.check_releases(machine, index, effects);
        self.check_node_states(machine, effects);
        self.check_waits(machine, effects);
    }

    /// The engine finds the state of a node by its id, and the cluster by its name.
    fn check_node_states(&mut self, machine: MachineId, effects: &[Effect]) {
        let is_configured = |effect: &Effect| matches!(effect, Effect::Event(event) if matches!(event.what, What::Configured { .. }));
        let Some(controller) = &self.machines[machine].controller else { return };
        if !effects.iter().any(is_configured) {
            return;
        }
        let cib = controller.core.cluster().cib();
        let is_repeated = |attribute: &&str| {
            let mut seen = BTreeSet::new();
            !places::node_states(cib).all(|state| seen.insert(cib.attr(state, attribute)))
        };
        if let Some(attribute) = ["id", "uname"].into_iter().find(is_repeated) {
            let what = format!("two states of nodes have the same {attribute}");
            self.violate("9 (no part contradicts itself)", what);
        }
    }

    fn compare(
        &mut self,
        machine: MachineId,
        index: u64,
        effects: &[Effect],
    ) -> Result<(), String> {
        let Some(controller) = self.machines[machine].controller.as_ref() else {
            return Ok(());
        };
        let build = self.build_of(machine);
        let log = &mut self.checks.log;
        let replicated =
            effects.iter().filter(|it| matches!(it, Effect::Event(_) | Effect::Answered { .. }));
        let cluster = controller.core.cluster();
        if let Some(transition) = cluster.transition() {
            let (number, digest) = (transition.number, transition.digest);
            same(log.graphs.entry(build).or_default(), number, digest, machine, "graph")?;
        }
        same(
            &mut log.effects,
            index,
            Vec::from_iter(replicated.cloned()),
            machine,
            "set of events",
        )?;
        if index.is_multiple_of(log.compare_every) {
            let mut checksum = crc32fast::Hasher::new();
            let xml = log.writers.entry(machine).or_default().share(cluster.cib());
            xml.pieces().for_each(|piece| checksum.update(piece.as_bytes()));
            same(&mut log.cibs, index, checksum.finalize(), machine, "CIB")?;
        }
        if index.is_multiple_of(16 * log.compare_every) {
            log.state(machine, index, &cluster.snapshot())?;
        }
        // Whatever an entry lacks stays different, so a sample finds it.
        if let Some(draft) = controller.core.idle_draft()
            && index.is_multiple_of(2 * log.compare_every)
            && draft.freeze().digest() != cluster.freeze().digest()
        {
            return Err(format!("the draft of controller {} differs at {index}", machine + 1));
        }
        Ok(())
    }

    /// A leader sends an order. The history has to show it already.
    pub(crate) fn check_order_is_committed(&mut self, machine: MachineId, key: OrderKey, to: &str) {
        let Some(controller) = &self.machines[machine].controller else { return };
        let is_it = |order: &Order| order.action == key.action && order.executor == to;
        if !controller.core.cluster().orders_of(key.transition).iter().any(is_it) {
            let what = format!("{to} gets the order {key}, which the log lacks");
            self.violate("9 (no part contradicts itself)", what);
        }
    }

    /// A controller has taken up a snapshot.
    pub(crate) fn check_restored(&mut self, machine: MachineId, data: &[u8]) {
        let Some(controller) = self.machines[machine].controller.as_ref() else {
            return;
        };
        let cluster = controller.core.cluster();
        let index = cluster.index();
        let again = cluster.snapshot();
        let checked = if again == data {
            self.checks.log.state(machine, index, data)
        } else {
            Err(format!(
                "controller {} restores a snapshot at {index} and makes another of it",
                machine + 1
            ))
        };
        if let Err(what) = checked {
            self.violate("5 (all controllers agree)", what);
        }
    }
}
