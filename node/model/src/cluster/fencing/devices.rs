//! The fence devices of a configuration, and the nodes that may use them.
//!
//! A disabled device is not used. A device that a location constraint bans from a node is not used from that node:
//! the operator knows that it does not work there, or must not.

use lockstep_engine::config::{Evaluation, Resource, Role, resolve};
use lockstep_engine::constraint::{Constraints, unpack as constraints_of};
use lockstep_engine::id::{NodeId, ResourceId};
use lockstep_engine::parse::Document;
use lockstep_engine::state::{State, unpack as state_of};
use lockstep_engine::time::Timestamp;
use lockstep_engine::value::{Score, boolean};

use crate::cluster::Cluster;
use crate::cluster::plans::policy;
use crate::orders::{
    AgentName, CUTS_POWER, Device, EXACT_STATUS, Reach, WATCHDOG_AGENT, fence_agents,
};
use crate::sbd;

/// A fence device as it is configured.
pub(crate) struct Configured {
    pub(crate) id: String,
    pub(crate) agent: AgentName,
    pub(crate) parameters: Vec<(String, String)>,
    /// Whether a node may run nothing before this device has let it in.
    pub(crate) unfences: bool,
    /// Whether nothing runs any more on a machine that this device has fenced.
    pub(super) cuts_power: bool,
    /// Whether its status "off" proves that nothing runs on a machine.
    pub(crate) has_exact_status: bool,
    /// The nodes from which it may be used.
    nodes: Vec<String>,
}

impl Configured {
    /// Whether nothing runs any more on a machine that half of these voters have fenced with it.
    ///
    /// Shared disks count only for two. Of more controllers, a majority may have changed the announcements, or may
    /// trust the target, without the knowledge of the one that fences.
    pub(crate) fn ends_processes(&self, voters: usize) -> bool {
        self.cuts_power && (!self.uses_disks() || voters == 2)
    }

    /// Whether its target runs on, so that the action `on` would revive the services there.
    pub(crate) fn only_takes_access(&self) -> bool {
        self.unfences && !self.cuts_power
    }

    /// Whether it may be able to fence a node.
    pub(crate) fn can_fence(&self, target: &str) -> bool {
        Device::new(&self.parameters).reach(target) != Reach::No
    }

    /// Whether its action `status` is about the power of a machine.
    pub(crate) fn is_power_switch(&self) -> bool {
        let only_listens = self.agent.kind == "fence_kdump" || self.is_heuristic();
        !only_listens && !self.unfences && !self.uses_disks()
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

    /// Whether another one is the same machine: an agent that is told the same, but for whom to
    /// fence.
    fn is_same_machine(&self, other: &Self) -> bool {
        let address = |device: &Self| {
            let mut own = Device::new(&device.parameters).own();
            own.retain(|(name, _)| !name.starts_with("pcmk_") && name != "port");
            own
        };
        self.agent == other.agent && address(self) == address(other)
    }
}

/// Whether two nodes have a plug in common. What is switched on again for the one may then be what
/// was just switched off for the other, which has not lost all of its power yet.
pub(crate) fn share_a_plug(devices: &[Configured], one: &str, other: &str) -> bool {
    let plugs = |device: &Configured, node: &str| -> Vec<String> {
        let settings = Device::new(&device.parameters);
        let fixed = ["plug", "port"].map(|name| settings.get(name));
        let is_fixed = fixed.iter().any(Option::is_some) && settings.get("pcmk_host_map").is_none();
        let plugs = match fixed.into_iter().flatten().next() {
            Some(fixed) if is_fixed => vec![fixed],
            _ => settings.plugs(node),
        };
        plugs.into_iter().map(str::to_owned).collect()
    };
    let reach = |node: &str| -> Vec<&Configured> {
        let all = devices.iter();
        all.filter(|device| device.can_fence(node)).collect()
    };
    let others = reach(other);
    reach(one).into_iter().any(|first| {
        let own = plugs(first, one);
        let mut same = others.iter().filter(|second| first.is_same_machine(second));
        same.any(|second| plugs(second, other).iter().any(|plug| own.contains(plug)))
    })
}

impl Cluster {
    /// The enabled fence devices, at the time of the latest plan.
    pub(crate) fn fence_devices(&self) -> Vec<Configured> {
        devices(&self.cib, self.transition().map_or(Timestamp::utc(0), |plan| plan.now))
    }
}

/// All fence devices that are enabled, in the order of the configuration; templates, references and
/// rules are the engine's matter.
pub(crate) fn devices(cib: &Document, now: Timestamp) -> Vec<Configured> {
    // A configuration that the engine cannot read has no plans either.
    let read = policy::guarded(|| read_devices(cib, now));
    read.flatten().unwrap_or_default()
}

fn read_devices(cib: &Document, now: Timestamp) -> Option<Vec<Configured>> {
    let (config, roster) = resolve(cib, now).ok()?;
    // Behind them come those that only history knows.
    let configured = roster.resources.len();
    let state = state_of(cib, &config, roster, now);
    let constraints = constraints_of(cib, &config, &state, now);
    let mut evaluation = Evaluation::new(cib, now);
    let mut devices: Vec<Configured> = Vec::new();
    for (id, resource) in state.resources.enumerate().take(configured) {
        let is_enabled = resource.meta.target_role != Some(Role::Stopped);
        let Some(agent) = resource.agent().filter(|_| resource.fence_device && is_enabled) else {
            continue;
        };
        // Instances of a clone are one device.
        if devices.iter().any(|known| known.id == resource.config_id) {
            continue;
        }
        let parameters = resource.parameters_on(&mut evaluation, None);
        let parameters: Vec<(String, String)> =
            parameters.iter().map(|(name, value)| (name.to_string(), value.to_string())).collect();
        let provides = resource.meta_text.get("provides");
        let is_unfencing = provides.is_some_and(|what| what.eq_ignore_ascii_case("unfencing"));
        let said = |name| resource.meta_text.get(name).and_then(|text| boolean(text));
        let cuts_power = said(CUTS_POWER).unwrap_or_else(|| {
            !is_unfencing && fence_agents::cuts_power(&agent.agent, &parameters)
        });
        devices.push(Configured {
            id: resource.config_id.clone(),
            agent: AgentName {
                class: agent.class.clone(),
                provider: agent.provider.clone(),
                kind: agent.agent.clone(),
            },
            cuts_power,
            has_exact_status: match resource.meta_text.get(EXACT_STATUS) {
                Some(_) => said(EXACT_STATUS) == Some(true),
                None => cuts_power && fence_agents::has_exact_status(&agent.agent),
            },
            parameters,
            unfences: is_unfencing || fence_agents::controls_access(&agent.agent),
            nodes: nodes_for(&state, &constraints, id, resource),
        });
    }
    Some(devices)
}

/// The nodes on which a device may run, by its locations; it need not run on all of them.
fn nodes_for(
    state: &State,
    constraints: &Constraints,
    id: ResourceId,
    resource: &Resource,
) -> Vec<String> {
    let above = |id: &ResourceId| state.resources[*id].parent;
    let itself_and_above: Vec<ResourceId> = std::iter::successors(Some(id), above).collect();
    let score = |node: NodeId| -> Option<Score> {
        let mut total = resource.allowed.get(node).map(|entry| entry.score);
        for location in &constraints.locations {
            let is_meant = itself_and_above.contains(&location.resource)
                && matches!(location.role, None | Some(Role::Started));
            let here = location.nodes.iter().filter(|(at, _)| is_meant && *at == node);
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
