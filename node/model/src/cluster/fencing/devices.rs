//! The fence devices of a configuration, and the nodes that may use them.
//!
//! A disabled device is not used. A device that a location constraint bans from a node is not used from that node:
//! the operator knows that it does not work there, or must not. A node's health bans no device. Rules may give a device
//! other parameters on each node.

use std::collections::BTreeMap;

use lockstep_engine::config::{
    Attributes, Config, Evaluation, HealthStrategy, Resource, Role, resolve,
};
use lockstep_engine::constraint::{Constraints, Location, unpack as constraints_of};
use lockstep_engine::id::{NodeId, ResourceId};
use lockstep_engine::parse::Document;
use lockstep_engine::state::{State, unpack as state_of};
use lockstep_engine::time::Timestamp;
use lockstep_engine::value::{Score, boolean};

use crate::cluster::cib::Cib;
use crate::cluster::plan::{Plans, policy};
use crate::cluster::status::base_name;
use crate::orders::{
    AgentName, CUTS_POWER, Device, EXACT_STATUS, Reach, WATCHDOG_AGENT, fence_agents,
    fencing_devices,
};
use crate::sbd;

type Parameters = Vec<(String, String)>;

/// A fence device as it is configured.
pub(crate) struct Configured {
    pub(crate) id: String,
    pub(crate) agent: AgentName,
    /// Its parameters without the rules about nodes.
    common: Parameters,
    /// Its parameters on each node, if there are such rules.
    by_node: BTreeMap<String, Parameters>,
    is_enabled: bool,
    /// Whether a node may run nothing before this device has let it in.
    pub(crate) unfences: bool,
    /// Whether nothing runs any more on a machine that this device has fenced; `None` if that is unknown.
    cuts_power: Option<bool>,
    /// Whether its status "off" proves that nothing runs on a machine.
    pub(crate) has_exact_status: bool,
    /// The nodes from which it may be used.
    nodes: Vec<String>,
}

impl Configured {
    /// The parameters with which a node uses it.
    pub(crate) fn parameters_on(&self, node: &str) -> &[(String, String)] {
        self.by_node.get(node).unwrap_or(&self.common)
    }

    /// Its settings on all nodes.
    pub(crate) fn settings(&self) -> impl Iterator<Item = Device<'_>> {
        let all = self.by_node.values().chain(self.by_node.is_empty().then_some(&self.common));
        all.map(|it| Device::new(it))
    }

    fn settings_for(&self, target: &str) -> impl Iterator<Item = Device<'_>> {
        self.settings().filter(move |it| it.reach(target) != Reach::No)
    }

    pub(super) fn cuts_power(&self) -> bool {
        self.cuts_power == Some(true)
    }

    /// Whether nothing runs any more on a machine that half of these voters have fenced with it.
    ///
    /// Shared disks count only for two. Of more controllers, a majority may have changed the announcements, or may
    /// trust the target, without the knowledge of the one that fences.
    pub(crate) fn ends_processes(&self, voters: usize) -> bool {
        self.cuts_power() && (!self.uses_disks() || voters == 2)
    }

    /// Whether its target runs on, so that the action `on` would revive the services there.
    pub(crate) fn only_takes_access(&self) -> bool {
        self.cuts_power == Some(false)
    }

    /// Whether it may be able to fence a node, from any node.
    pub(crate) fn can_fence(&self, target: &str) -> bool {
        self.settings_for(target).next().is_some()
    }

    /// Whether its action `status` is about the power of a machine.
    pub(crate) fn is_power_switch(&self) -> bool {
        !self.only_listens() && !self.unfences && !self.uses_disks()
    }

    /// Whether it switches one supply of a machine, which may have others.
    pub(crate) fn is_outlet(&self) -> bool {
        fence_agents::switches_outlets(&self.agent.kind)
    }

    /// Whether it switches nothing.
    pub(crate) fn only_listens(&self) -> bool {
        self.agent.kind == "fence_kdump" || self.is_heuristic()
    }

    /// Whether it only decides if the other devices of its level are tried.
    pub(crate) fn is_heuristic(&self) -> bool {
        self.agent.kind == "fence_heuristics_ping"
    }

    /// Whether it fences through shared disks.
    pub(crate) fn uses_disks(&self) -> bool {
        sbd::is_agent(&self.agent.kind)
    }

    /// Whether it stands for nodes' own watchdogs, which no other node operates.
    pub(crate) fn is_watchdog(&self) -> bool {
        self.agent.kind == WATCHDOG_AGENT
    }

    /// Whether it may be used from a node.
    pub(crate) fn may_be_used_from(&self, node: &str) -> bool {
        self.nodes.iter().any(|name| name == node)
    }

    /// The plugs that it switches for a node.
    fn plugs<'d>(&'d self, target: &'d str) -> impl Iterator<Item = Plug<'d>> {
        self.settings_for(target).flat_map(move |settings| {
            let mut address = settings.own();
            address.retain(|(name, _)| !name.starts_with("pcmk_") && name != "port");
            let names = match settings.get("plug").or(settings.get("port")) {
                Some(fixed) if settings.get("pcmk_host_map").is_none() => vec![fixed],
                _ => settings.plugs(target),
            };
            let agent = &self.agent;
            names.into_iter().map(move |name| Plug { name, agent, address: address.clone() })
        })
    }
}

/// A plug of a switch. Several devices may stand for the same switch.
#[derive(PartialEq)]
struct Plug<'d> {
    name: &'d str,
    agent: &'d AgentName,
    /// The agent's parameters, except for those that name the target.
    address: Parameters,
}

/// Whether two nodes have a plug in common. What is switched on again for the one may then be what
/// was just switched off for the other, which has not lost all of its power yet.
pub(crate) fn share_a_plug(devices: &[Configured], one: &str, other: &str) -> bool {
    let own = Vec::from_iter(devices.iter().flat_map(|device| device.plugs(one)));
    devices.iter().flat_map(|device| device.plugs(other)).any(|plug| own.contains(&plug))
}

/// The enabled fence devices, at the time of the latest plan.
pub(in crate::cluster) fn fence_devices(cib: &Cib, plans: &Plans) -> Vec<Configured> {
    devices(cib, plans.time())
}

pub(in crate::cluster) fn disabled_fence_devices(
    cib: &Cib,
    plans: &Plans,
) -> impl Iterator<Item = Configured> {
    read(cib, plans.time()).into_iter().filter(|device| !device.is_enabled)
}

/// All fence devices that are enabled, in the order of the configuration; templates, references and
/// rules are the engine's matter.
pub(crate) fn devices(cib: &Document, now: Timestamp) -> Vec<Configured> {
    enabled(read(cib, now))
}

pub(crate) fn enabled(mut devices: Vec<Configured>) -> Vec<Configured> {
    devices.retain(|device| device.is_enabled);
    devices
}

fn read(cib: &Document, now: Timestamp) -> Vec<Configured> {
    // A configuration that the engine cannot read has no plans either.
    let read = policy::guarded(|| {
        let (config, roster) = resolve(cib, now).ok()?;
        let state = state_of(cib, &config, roster, now);
        Some(of_state(cib, &config, &state, &constraints_of(cib, &config, &state, now), now))
    });
    read.flatten().unwrap_or_default()
}

/// All fence devices of a CIB that the engine has read, the disabled ones too.
pub(crate) fn of_state(
    cib: &Document,
    config: &Config,
    state: &State,
    constraints: &Constraints,
    now: Timestamp,
) -> Vec<Configured> {
    let mut evaluation = Evaluation::new(cib, now);
    let mut devices: Vec<Configured> = Vec::new();
    for (id, resource) in state.resources.enumerate() {
        let Some(agent) = resource.agent().filter(|_| resource.fence_device && !resource.removed)
        else {
            continue;
        };
        // Instances of a clone are one device.
        if devices.iter().any(|known| known.id == resource.config_id) {
            continue;
        }
        let mut parameters = |node: Option<&Attributes>| -> Parameters {
            let all = resource.parameters_on(&mut evaluation, node);
            all.iter().map(|(name, value)| (name.to_string(), value.to_string())).collect()
        };
        let mut by_node = BTreeMap::new();
        if resource.parameters.depends_on_node() {
            for (node, seen) in state.nodes.iter().zip(state.node_states.iter()) {
                by_node.insert(node.name.clone(), parameters(Some(&seen.attributes)));
            }
        }
        let common = parameters(None);
        let provides = resource.meta_text.get("provides");
        let unfences = provides.is_some_and(|what| what.eq_ignore_ascii_case("unfencing"))
            || fence_agents::controls_access(&agent.agent);
        let said = |name| resource.meta_text.get(name).and_then(|text| boolean(text));
        let cuts_power = said(CUTS_POWER).or(unfences.then_some(false)).or_else(|| {
            fence_agents::cuts_power(&agent.agent, by_node.values().flatten().chain(&common))
        });
        devices.push(Configured {
            id: resource.config_id.clone(),
            agent: AgentName {
                class: agent.class.clone(),
                provider: agent.provider.clone(),
                kind: agent.agent.clone(),
            },
            common,
            by_node,
            is_enabled: resource.meta.target_role != Some(Role::Stopped),
            unfences,
            cuts_power,
            has_exact_status: match resource.meta_text.get(EXACT_STATUS) {
                Some(_) => said(EXACT_STATUS) == Some(true),
                None => cuts_power == Some(true) && fence_agents::has_exact_status(&agent.agent),
            },
            nodes: nodes_for(config, state, constraints, id, resource),
        });
    }
    devices
}

/// The nodes on which a device may run, by its locations; it need not run on all of them.
fn nodes_for(
    config: &Config,
    state: &State,
    constraints: &Constraints,
    id: ResourceId,
    resource: &Resource,
) -> Vec<String> {
    let above = |id: &ResourceId| state.resources[*id].parent;
    let itself_and_above: Vec<ResourceId> = std::iter::successors(Some(id), above).collect();
    let is_bad_health = |location: &Location| {
        location.id == config.options.health_strategy.name()
            && config.options.health_strategy != HealthStrategy::None
            && location.nodes.iter().all(|(_, score)| score.is_negative())
    };
    let locations = Vec::from_iter(constraints.locations.iter().filter(|location| {
        itself_and_above.contains(&location.resource)
            && matches!(location.role, None | Some(Role::Started))
            && !is_bad_health(location)
    }));
    let score = |node: NodeId| -> Option<Score> {
        let mut total = resource.allowed.get(node).map(|entry| entry.score);
        for location in &locations {
            let here = location.nodes.iter().filter(|(at, _)| *at == node);
            for (_, score) in here {
                total = Some(total.unwrap_or(Score::ZERO) + *score);
            }
        }
        total
    };
    let nodes = state.nodes.enumerate();
    let allowed = nodes.filter(|(node, _)| score(*node).is_some_and(|score| !score.is_negative()));
    allowed.map(|(_, node)| node.name.clone()).collect()
}

/// Whether a node may still run after the fencing with this report.
pub(in crate::cluster) fn may_outlive(
    cib: &Cib,
    plans: &Plans,
    target: &str,
    report: &str,
) -> bool {
    let devices = fence_devices(cib, plans);
    let one_takes_access = devices.iter().any(|it| it.only_takes_access() && it.can_fence(target));
    let spares = |named| {
        let device = devices.iter().find(|device| device.id == base_name(named));
        device.is_none_or(|device| one_takes_access && !device.cuts_power())
    };
    fencing_devices(report, target).map(spares).min().unwrap_or(one_takes_access)
}
