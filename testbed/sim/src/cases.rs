//! Configurations that the simulator has not made up: the CIBs of a folder.
//!
//! A case keeps its resources, constraints, rules, capacities and options. [`adapt`] fits its names, agents and times
//! to the simulated machines, and [`services`] reads what the rules have to know.

mod adapt;
pub(super) mod folder;
mod guests;
pub(super) mod services;
#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, BTreeSet};

use lockstep_consensus::random::Random;
use lockstep_engine::config::{Node, NodeKind, Roster, resolve};
use lockstep_engine::parse::Document;
use lockstep_engine::places;
use lockstep_engine::time::Timestamp;
use lockstep_model::cluster::command::{Command, TicketChange};
use lockstep_model::policy::admit;

use super::cib::EPOCH;
use super::mode::{Faults, Fencing, Operator, Setup, Size};
use super::scenario::Scenario;
use super::script::Choices;
use super::variants::{Variant, spare_running_machines};
use super::world::{Event, World};
use services::Service;

/// Upper bound on the machines of a case. A run with more takes minutes.
const MAX_MACHINES: usize = 40;
/// Runs of a case without fencing in which it stays disabled, per thousand. Few faults can strike in those.
const UNFENCED: u64 = 250;
/// Runs of a pair in which it has a witness, per thousand.
const WITNESSED: u64 = 400;

/// A configuration that can be played.
#[derive(Debug)]
pub(crate) struct Case {
    pub(super) cib: Document,
    /// The number of nodes that are neither remote nodes nor guests. They are called `n1`, `n2`, and so on.
    members: usize,
    /// The remote nodes and guests.
    others: Vec<String>,
    /// The resource in which each guest runs.
    pub(super) launchers: BTreeMap<String, String>,
    /// All primitives that run an agent, by id.
    pub(super) services: BTreeMap<String, Service>,
    pub(super) devices: BTreeSet<String>,
    /// Whether a monitor watches each of them.
    pub(super) are_devices_watched: bool,
    pub(super) tickets: BTreeSet<String>,
    pub(super) fences_storage: bool,
    /// Whether a failure or a second instance can block a resource until an operator cleans up.
    pub(super) blocks: bool,
    /// Whether the file has `fencing-enabled=false`.
    is_unfenced: bool,
}

/// Why a file cannot be played.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub(crate) enum Unplayable {
    #[error("it cannot be read: {0}")]
    Unreadable(String),
    #[error("no cluster would accept it: {0}")]
    Refused(String),
    #[error("it has more than {MAX_MACHINES} machines")]
    TooLarge,
    #[error("its remote node or guest {0} has the name of a simulated member")]
    NameIsTaken(String),
}

impl Case {
    pub(super) fn read(bytes: &[u8]) -> Result<Self, Unplayable> {
        let now = Timestamp::utc(EPOCH);
        let refused = |error: &dyn ToString| Unplayable::Refused(error.to_string());
        let mut cib = admit(bytes, now).map_err(|error| refused(&error.text))?.cib;
        let (config, roster) = resolve(&cib, now).map_err(|error| refused(&error))?;
        let (members, others) = node_names(&roster);
        let fences_storage = config.options.unfencing;
        adapt::to_simulator(&mut cib, &members, fences_storage);
        let (_, roster) = resolve(&cib, now).map_err(|error| refused(&error))?;
        let devices = roster.resources.iter().filter(|it| it.fence_device);
        let case = Self {
            members: node_names(&roster).0.len(),
            others,
            launchers: guests::launchers(&roster),
            services: services::of(&cib, &roster),
            are_devices_watched: devices.clone().all(|it| services::is_watched(&cib, it)),
            devices: devices.map(|it| it.config_id.clone()).collect(),
            tickets: tickets(&cib),
            fences_storage,
            blocks: blocks(&cib),
            is_unfenced: !config.options.fencing_enabled,
            cib,
        };
        case.check().map(|()| case)
    }

    fn check(&self) -> Result<(), Unplayable> {
        let is_numbered =
            |name: &&String| name.strip_prefix('n').is_some_and(|it| it.parse::<usize>().is_ok());
        if self.members + self.others.len() > MAX_MACHINES {
            Err(Unplayable::TooLarge)
        } else if let Some(name) = self.others.iter().find(is_numbered) {
            Err(Unplayable::NameIsTaken(name.clone()))
        } else {
            Ok(())
        }
    }

    /// The setup of a run, with the kind of cluster that the seed makes of this case.
    pub(super) fn setup(&self, seed: u64) -> (Setup, Option<Variant>) {
        let mut random = Random::new(seed ^ 0x0ca5_e500);
        let mut setup = Setup { fencing: Fencing::Devices, ..Setup::harmful(seed) };
        let variant = if self.is_unfenced && self.members > 2 && random.per_mille(UNFENCED) {
            (setup.faults, setup.operator) = (Faults::Random, Operator::Everyday);
            Some(Variant::Unfenced)
        } else {
            (self.members == 2 && random.per_mille(WITNESSED)).then_some(Variant::Witness)
        };
        setup.size = match self.members {
            2 if variant.is_none() => Size::Halves,
            4 if variant.is_none() => setup.size,
            _ => Size::Odd,
        };
        (setup, variant)
    }

    /// Gives a scenario the machines of this case. Returns the variant of the run.
    pub(super) fn fit(
        &self,
        seed: u64,
        setup: Setup,
        scenario: &mut Scenario,
        choices: &mut Choices,
    ) -> Option<Variant> {
        // A setting, because the size depends on it: shrinking must not drop it.
        let variants = [None, Some(Variant::Unfenced), Some(Variant::Witness)];
        let variant = choices.variant("variant", self.setup(seed).1, &variants);
        let numbered = self.members + usize::from(variant == Some(Variant::Witness));
        scenario.voters = match setup.size {
            Size::Halves => numbered,
            _ if numbered >= 5 => 5,
            _ => 3,
        };
        scenario.controllers = scenario.voters;
        scenario.workers = numbered - scenario.voters + self.others.len();
        // The amount to copy and compare grows with the cluster.
        let size = (self.services.len() * scenario.machines()) as u64;
        scenario.snapshot_entries += 3 * size;
        scenario.compare_every += size / 4;
        if variant == Some(Variant::Unfenced) {
            spare_running_machines(scenario);
        }
        variant
    }

    /// The name of a machine, if it is a remote node or a guest. These are the last machines.
    pub(super) fn name_of(&self, machine: usize, scenario: &Scenario) -> Option<&String> {
        self.others.get((machine + self.others.len()).checked_sub(scenario.machines())?)
    }

    pub(super) fn is_remote(&self, node: &str) -> bool {
        self.others.iter().any(|other| other == node)
    }
}

impl World {
    /// The operator grants all tickets of a case.
    pub(super) fn grant_tickets(&mut self) {
        for ticket in Vec::from_iter(self.configuration.tickets().cloned()) {
            let change = self.want(Command::Ticket { ticket, change: TicketChange::Grant }, false);
            self.after(5_000_000, Event::ClientAgain(change));
        }
    }
}

/// The members, and the nodes that have a connection.
fn node_names(roster: &Roster) -> (Vec<String>, Vec<String>) {
    let names = |is_meant: fn(&&Node) -> bool| {
        roster.nodes.iter().filter(is_meant).map(|node| node.name.clone()).collect()
    };
    (names(|node| node.kind == NodeKind::Cluster), names(|node| node.connection.is_some()))
}

fn blocks(cib: &Document) -> bool {
    let settings =
        cib.descendants(cib.root()).flat_map(|it| [cib.attr(it, "on-fail"), cib.attr(it, "value")]);
    settings.flatten().any(|setting| setting == "block")
}

fn tickets(cib: &Document) -> BTreeSet<String> {
    let constraints = places::section(cib, &["configuration", "constraints"]).into_iter();
    let all = constraints.flat_map(|section| cib.children_named(section, "rsc_ticket"));
    all.filter_map(|it| cib.attr(it, "ticket")).map(str::to_owned).collect()
}
