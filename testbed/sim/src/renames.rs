//! Renames resources, and lets the simulated services follow.
//!
//! Agents find a service under each name that its resource has had, as those do that go by their parameters. The world
//! and its checks know it under one name: the one that the latest committed configuration has.

use std::collections::BTreeMap;

use lockstep_consensus::random::Random;
use lockstep_engine::parse::{Document, Limits};
use lockstep_model::cluster::command::Command;
use lockstep_model::cluster::status;
use lockstep_model::edit::{self, rename::Names};

use super::Simulation;
use super::mode::Mode;
use super::operations::RENAME;
use super::scenario::Scenario;
use super::world::{MachineId, World, note};

/// Runs of the mixed mode whose operators also rename resources, per thousand.
const SHARE: u64 = 400;

/// The name that the world uses for a top-level resource, by each of its other names.
#[derive(Debug, Default)]
pub(super) struct Aliases(BTreeMap<String, String>);

impl Aliases {
    pub(super) fn add(&mut self, alias: &str, name: &str) {
        let name = self.0.get(name).map_or(name, String::as_str).to_owned();
        self.0.insert(alias.to_owned(), name);
    }

    /// Gives a primitive or a service the name that the world uses.
    pub(super) fn resolve(&self, name: &mut String) {
        if let Some(used) = self.0.iter().find_map(|(alias, used)| renamed(name, alias, used)) {
            *name = used;
        }
    }
}

/// Adds the rename to the operations of some runs. It has dice of its own, so that the other runs stay as they are.
pub(super) fn allow(simulation: &Simulation, scenario: &mut Scenario) {
    let is_drawn = Random::new(simulation.seed ^ 0x04e7_a3e5).per_mille(SHARE);
    // Planted bugs have to be found by known seeds.
    let is_wanted = simulation.mode == Mode::Mixed && simulation.bug.is_none();
    if is_drawn && is_wanted && !scenario.operations.is_empty() {
        scenario.operations.push(RENAME);
    }
}

/// The name of a top-level resource, of one of its primitives or of one of their services, after a rename.
fn renamed(name: &str, old: &str, new: &str) -> Option<String> {
    is_named_after(name, old).then(|| name.replacen(old, new, 1))
}

/// Whether a name is that of a top-level resource, of one of its primitives or of one of their services.
pub(super) fn is_named_after(name: &str, resource: &str) -> bool {
    name.strip_prefix(resource).is_some_and(|end| !end.starts_with(|c: char| c.is_ascii_digit()))
}

pub(super) fn rename_keys<T>(map: &mut BTreeMap<String, T>, old: &str, new: &str) {
    let all = std::mem::take(map).into_iter();
    map.extend(all.map(|(key, value)| (renamed(&key, old, new).unwrap_or(key), value)));
}

/// The new names of a top-level resource and its primitives.
pub(super) fn names(cib: &Document, old: &str, new: &str) -> Names {
    let all = edit::resource(cib, old).into_iter().flat_map(|top| cib.subtree(top));
    let ids = all.filter(|e| edit::is_resource(cib, *e)).filter_map(|e| cib.id(e));
    ids.filter_map(|id| Some((id.to_owned(), renamed(id, old, new)?))).collect()
}

impl World {
    /// Does what the API does. The state may change between its check and the entry, as it can there.
    pub(super) fn rename_some_resource(&mut self) {
        let is_change = |it: &Command| {
            matches!(
                it,
                Command::ReplaceConfig { .. }
                    | Command::PatchConfig { .. }
                    | Command::Rename { .. }
            )
        };
        if self.configuration.case.is_some() || self.awaits(is_change) {
            return;
        }
        let (Some(old), Some(leader)) = (self.some_resource(), self.leader()) else { return };
        let new = self.configuration.fresh_name();
        let Some(controller) = &self.machines[leader].controller else { return };
        let cluster = controller.core.cluster();
        let (names, expected) = (names(cluster.cib(), &old, &new), Some(cluster.epoch()));
        match cluster.check_rename(&names) {
            Ok(tried) => {
                self.aliases.add(&new, &old);
                self.submit_soon(Command::Rename { expected, names, tried });
            }
            Err(refusal) => note!(self, "refused: {refusal}"),
        }
    }

    /// A controller has applied an entry. An old configuration, or the loss of entries, can also bring a name back.
    pub(super) fn follow_names(&mut self, machine: MachineId, index: u64) {
        let is_news = !self.aliases.0.is_empty() && index == self.checks.log.last();
        let Some(controller) = self.machines[machine].controller.as_ref().filter(|_| is_news)
        else {
            return;
        };
        let has = |id: &str| edit::resource(controller.core.cluster().cib(), id).is_some();
        let changed = self.aliases.0.iter().filter(|(alias, used)| has(alias) && !has(used));
        for (new, old) in Vec::from_iter(changed.map(|(new, old)| (new.clone(), old.clone()))) {
            self.use_name(&old, &new);
        }
    }

    fn use_name(&mut self, old: &str, new: &str) {
        note!(self, "{old} is now called {new}");
        let aliases = &mut self.aliases.0;
        aliases.remove(new);
        aliases.values_mut().filter(|used| *used == old).for_each(|used| new.clone_into(used));
        aliases.insert(old.to_owned(), new.to_owned());
        self.configuration.rename(old, new);
        for machine in &mut self.machines {
            for all in [&mut machine.services, &mut machine.died_with, &mut machine.on_predecessor]
            {
                rename_keys(all, old, new);
            }
        }
        for run in self.runs.values_mut() {
            self.aliases.resolve(&mut run.operation.resource);
        }
        for xml in self.unsent_configurations() {
            if let Ok(mut cib) = Document::parse(xml, &Limits::default())
                && let names = names(&cib, old, new)
                && status::rename(&mut cib, &names).is_ok()
            {
                *xml = cib.to_xml().into_bytes();
            }
        }
    }
}
