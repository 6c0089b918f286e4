//! The configuration of a simulated cluster: small and random, with what operators make of it later, and how often each
//! resource may be active.

mod case;
mod xml;

use std::collections::{BTreeMap, BTreeSet};
use std::mem::take;
use std::sync::Arc;

use lockstep_consensus::random::Random;
use serde::{Deserialize, Serialize};

use super::cases::Case;
use super::renames::{is_named_after, rename_keys};
use super::script::Choices;
use super::variants::Variant;

/// The provider of the simulator's agents in a CIB.
pub(super) const PROVIDER: &str = "sim";

/// The agent of promotables.
pub(super) const STATEFUL: &str = "Stateful";

/// Another one, whose primary the cluster knows to come back empty.
pub(super) const REDIS: &str = "redis";

/// Prefix for the name of an agent that does not exist.
pub(super) const MISSPELT: &str = "Misspelt";

/// The longest timeout of a service's action, in seconds, if the configuration has a default timeout.
pub(super) const ACTION_TIMEOUT_S: u64 = 4;

/// The longest interval of a service's monitor, in seconds.
pub(super) const LONGEST_INTERVAL_S: u64 = 6;

pub(super) const FENCING_TIMEOUT_S: u64 = 8;

/// Virtual time begins at this date, in seconds since the epoch.
pub(super) const EPOCH: i64 = 1_700_000_000;

/// The values of `no-quorum-policy`, each as often as it is drawn.
const POLICIES: &[&str] = &["stop", "stop", "stop", "freeze", "demote", "ignore", "fence"];

/// Number of resources in a huge cluster.
const HUGE: usize = 5_000;

/// The kind of a top-level resource.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) enum Shape {
    Primitive,
    /// A group with this many members.
    Group(usize),
    /// A clone with at most this many instances.
    Clone(usize),
    /// A promotable clone with at most this many instances, of which one is promoted.
    Promotable(usize),
    /// Any resource that a case has brought.
    Given,
}

/// A top-level resource. Scripts have it as it was created.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Resource {
    pub(super) id: String,
    pub(super) shape: Shape,
    pub(super) monitor_s: u64,
    pub(super) migration_threshold: Option<u64>,
    pub(super) failure_timeout_s: Option<u64>,
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(super) can_migrate: bool,
    /// Whether its target role says stopped.
    #[serde(skip)]
    pub(super) stopped: bool,
    #[serde(skip)]
    pub(super) is_managed: bool,
    /// An instance attribute; a change of it is a restart, and every other one is one of the agent, too.
    #[serde(skip)]
    pub(super) version: u64,
    /// Another, of promotables: the place of the node that the agent would rather have promoted. A change
    /// of it is a reload.
    #[serde(skip)]
    pub(super) favourite: usize,
    /// Whether its agent does not exist.
    #[serde(skip)]
    pub(super) is_misspelt: bool,
}

/// Greatest number of nodes on which a resource may be active, and promoted.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Limit {
    pub(super) active: usize,
    pub(super) promoted: usize,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(super) struct Constraint {
    /// The finished element.
    xml: String,
    /// The resources that it names.
    about: Vec<String>,
}

impl Constraint {
    fn new(xml: String, about: Vec<String>) -> Self {
        Self { xml, about }
    }
}

/// A constraint that is yet to be added.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(untagged)]
pub(super) enum NewConstraint {
    Element(Constraint),
    Preference { resource: String, node: String, score: i64 },
}

/// The values of `resource-discovery` that keep other nodes, or this one, from being probed.
#[derive(Clone, Copy, Debug)]
pub(super) enum Discovery {
    Exclusive,
    Never,
}

/// A configuration, as operators think of it.
#[derive(Clone, Debug)]
pub(super) struct Configuration {
    /// The CIB with which it began, unless it was drawn.
    pub(super) case: Option<Arc<Case>>,
    /// The resources of that case which operators have deleted.
    deleted: BTreeSet<String>,
    pub(super) nodes: Vec<String>,
    /// The number of further machines, which join without being listed.
    pub(super) newcomers: usize,
    /// The nodes that were removed for good.
    pub(super) removed: BTreeSet<String>,
    pub(super) resources: Vec<Resource>,
    constraints: Vec<Constraint>,
    /// A preference that operators move: resource, node, score.
    pub(super) preferences: BTreeMap<String, (String, i64)>,
    pub(super) stickiness: u64,
    pub(super) fence_devices: usize,
    /// Whether each of several devices fences every node, so that one stands in for another.
    fence_in_turn: bool,
    pub(super) variant: Option<Variant>,
    /// Whether a third device switches both plugs of a machine, after the first level has failed.
    pub(super) has_second_level: bool,
    /// Whether monitors have an `on-fail`, and clones that run everywhere only require a quorum.
    pub(super) has_reactions: bool,
    /// Whether a failed stop blocks its resource, instead of having its node fenced.
    pub(super) blocks_stops: bool,
    /// Whether `startup-fencing` is off, for a planted bug.
    pub(super) trusts_old_logs: bool,
    /// The only member that operators unmanage in a group, modulo its size. `None` stands for the whole group.
    pub(super) unmanaged_member: Option<usize>,
    /// The node that takes part through a connection resource.
    pub(super) remote: Option<String>,
    /// The machine that only votes.
    pub(super) witness: Option<String>,
    /// Whether each node has two plugs.
    pub(super) double_supplies: bool,
    /// Whether fence devices take a machine's storage instead of its power.
    pub(super) fences_storage: bool,
    /// The number of disks that were added to such devices. Each one needs another unfencing of all nodes.
    pub(super) added_disks: u64,
    /// Whether primitives that do not migrate have `resource-discovery=never` on the node that they prefer.
    pub(super) skips_probes: bool,
    /// The agent of promotables.
    pub(super) stateful_agent: &'static str,
    /// Whether machines reset themselves, and no device fences them.
    pub(super) watchdogs: bool,
    /// The shared disks that replace the fence devices.
    pub(super) shared_disks: Option<String>,
    /// The value of `no-quorum-policy`.
    without_quorum: &'static str,
    pub(super) maintenance: bool,
    pub(super) node_in_maintenance: Option<String>,
    /// Whether operations without a timeout of their own get a short one.
    pub(super) has_default_timeout: bool,
    /// Every id that was ever configured.
    pub(super) limits: BTreeMap<String, Limit>,
    /// Whether anything depends on the date.
    dated: bool,
    next_id: usize,
}

impl Configuration {
    pub(super) fn new(random: &mut Random, nodes: Vec<String>, dated: bool) -> Self {
        let mut configuration = Self {
            case: None,
            deleted: BTreeSet::new(),
            nodes,
            newcomers: 0,
            removed: BTreeSet::new(),
            resources: Vec::new(),
            constraints: Vec::new(),
            preferences: BTreeMap::new(),
            stickiness: [0, 1, 100][random.below(3) as usize],
            fence_devices: 1 + usize::from(random.per_mille(300)),
            fence_in_turn: random.per_mille(500),
            variant: None,
            has_second_level: false,
            has_reactions: false,
            blocks_stops: false,
            trusts_old_logs: false,
            unmanaged_member: None,
            remote: None,
            witness: None,
            double_supplies: false,
            fences_storage: false,
            added_disks: 0,
            skips_probes: false,
            stateful_agent: STATEFUL,
            watchdogs: false,
            shared_disks: None,
            without_quorum: policy_without_quorum(random, dated),
            maintenance: false,
            node_in_maintenance: None,
            has_default_timeout: false,
            limits: BTreeMap::new(),
            dated,
            next_id: 0,
        };
        let count = 2 + random.below(4);
        for _ in 0..count {
            let resource = configuration.draw_resource(random);
            configuration.add_resource(resource);
        }
        for _ in 0..random.below(count) {
            let constraint = configuration.draw_constraint(random);
            configuration.add_constraints(constraint);
        }
        configuration
    }

    /// Records the configuration, or takes that of a script.
    pub(super) fn choose(&mut self, choices: &mut Choices) {
        self.without_quorum = choices.variant("no_quorum_policy", self.without_quorum, POLICIES);
        self.stickiness = choices.feature("stickiness", self.stickiness);
        self.fence_devices =
            1 + usize::from(choices.feature("second_device", self.fence_devices > 1));
        self.fence_in_turn = choices.feature("devices_in_turn", self.fence_in_turn);
        let given = self.case.iter().flat_map(|case| &case.services);
        self.limits = given.map(|(id, service)| (id.clone(), service.limit)).collect();
        let are_distinct = |all: &Vec<Resource>| {
            BTreeSet::from_iter(all.iter().map(|it| &it.id)).len() == all.len()
        };
        for resource in choices.feature_if("resources", take(&mut self.resources), are_distinct) {
            self.add_resource(resource);
        }
        let elements = take(&mut self.constraints).into_iter().map(NewConstraint::Element);
        let preferences = take(&mut self.preferences)
            .into_iter()
            .map(|(resource, (node, score))| NewConstraint::Preference { resource, node, score });
        self.add_constraints(
            choices.feature("constraints", Vec::from_iter(elements.chain(preferences))),
        );
    }

    pub(super) fn resource(&mut self, id: &str) -> Option<&mut Resource> {
        self.resources.iter_mut().find(|resource| resource.id == id)
    }

    pub(super) fn draw_resource(&mut self, random: &mut Random) -> Resource {
        let nodes = self.nodes.len();
        let some = |random: &mut Random| 1 + random.below(nodes as u64) as usize;
        let shape = match random.below(10) {
            0..5 => Shape::Primitive,
            5..7 => Shape::Group(2 + random.below(2) as usize),
            7 => Shape::Clone(some(random)),
            _ => Shape::Promotable(some(random)),
        };
        self.draw_shaped(shape, random)
    }

    pub(super) fn draw_shaped(&mut self, shape: Shape, random: &mut Random) -> Resource {
        self.next_id += 1;
        let id = format!("r{}", self.next_id);
        Resource {
            shape,
            monitor_s: 1 + random.below(5),
            migration_threshold: random.per_mille(250).then(|| 1 + random.below(3)),
            failure_timeout_s: (random.per_mille(250) && self.dated).then(|| 3 + random.below(20)),
            can_migrate: shape == Shape::Primitive && random.per_mille(150),
            stopped: false,
            is_managed: true,
            version: 0,
            favourite: 0,
            is_misspelt: false,
            id,
        }
    }

    pub(super) fn add_resource(&mut self, resource: Resource) {
        let number = resource.id.strip_prefix('r').and_then(|number| number.parse().ok());
        self.next_id = self.next_id.max(number.unwrap_or(0));
        let limit = |active, promoted| Limit { active, promoted };
        match resource.shape {
            Shape::Primitive => {
                self.limits.insert(resource.id.clone(), limit(1, 0));
            }
            Shape::Group(members) => {
                for member in 0..members {
                    let id = format!("{}m{member}", resource.id);
                    self.limits.insert(id, limit(1, 0));
                }
            }
            Shape::Clone(max) => {
                self.limits.insert(format!("{}i", resource.id), limit(max, 0));
            }
            Shape::Promotable(max) => {
                self.limits.insert(format!("{}i", resource.id), limit(max, 1));
            }
            Shape::Given => {}
        }
        self.resources.push(Resource { is_managed: true, ..resource });
    }

    /// Adds primitives until the cluster is huge. Each may run on two nodes, and is probed only there.
    pub(super) fn fill(&mut self, random: &mut Random) {
        while self.resources.len() < HUGE {
            self.next_id += 1;
            let id = format!("r{}", self.next_id);
            for place in 0..2 {
                let node = random.pick(&self.nodes).cloned().unwrap_or_default();
                let xml = format!(
                    r#"<rsc_location id="{id}-l{place}" rsc="{id}" node="{node}" score="1" resource-discovery="exclusive"/>"#
                );
                self.constraints.push(Constraint::new(xml, vec![id.clone()]));
            }
            self.limits.insert(id.clone(), Limit { active: 1, promoted: 0 });
            self.resources.push(Resource::plain(id, Shape::Primitive, 20));
        }
    }

    /// A name that no resource has had.
    pub(super) fn fresh_name(&mut self) -> String {
        self.next_id += 1;
        format!("r{}", self.next_id)
    }

    /// Gives a drawn resource another name, with the primitives that are named after it.
    pub(super) fn rename(&mut self, old: &str, new: &str) {
        let ids = self.resources.iter_mut().map(|resource| &mut resource.id);
        let named = self.constraints.iter_mut().flat_map(|it| {
            it.xml = it.xml.replace(&format!("\"{old}\""), &format!("\"{new}\""));
            &mut it.about
        });
        ids.chain(named).filter(|id| *id == old).for_each(|id| new.clone_into(id));
        rename_keys(&mut self.preferences, old, new);
        rename_keys(&mut self.limits, old, new);
    }

    /// Goes back to the resources and constraints of an earlier version.
    pub(super) fn go_back_to(&mut self, earlier: &Self) {
        self.resources.clone_from(&earlier.resources);
        self.constraints.clone_from(&earlier.constraints);
        self.preferences.clone_from(&earlier.preferences);
    }

    pub(super) fn remove_resource(&mut self, id: &str) {
        if self.delete_last_member(id) {
            return;
        }
        self.deleted.insert(id.to_owned());
        self.resources.retain(|resource| resource.id != id);
        self.constraints.retain(|one| !one.about.iter().any(|other| other == id));
        self.preferences.remove(id);
    }

    /// The ids of the primitives in a drawn resource.
    pub(super) fn primitives_of(&self, resource: &str) -> Vec<String> {
        self.limits.keys().filter(|id| is_named_after(id, resource)).cloned().collect()
    }

    /// Adds a location that lets a resource run only where it is probed.
    pub(super) fn limit_probes(&mut self, resource: &str, node: &str, discovery: Discovery) {
        let (score, discovery) = match discovery {
            Discovery::Exclusive => ("0", "exclusive"),
            Discovery::Never => ("-INFINITY", "never"),
        };
        let xml = format!(
            r#"<rsc_location id="{discovery}-{resource}-{node}" rsc="{resource}" node="{node}" score="{score}" resource-discovery="{discovery}"/>"#
        );
        let constraint = Constraint::new(xml, vec![resource.to_owned()]);
        if !self.constraints.contains(&constraint) {
            self.add_constraints([NewConstraint::Element(constraint)]);
        }
    }

    /// Adds those constraints whose resources exist.
    pub(super) fn add_constraints(&mut self, constraints: impl IntoIterator<Item = NewConstraint>) {
        let ids = BTreeSet::from_iter(self.resources.iter().map(|resource| &resource.id));
        for constraint in constraints {
            match constraint {
                NewConstraint::Element(new) if new.about.iter().all(|id| ids.contains(id)) => {
                    self.constraints.push(new);
                }
                NewConstraint::Preference { resource, node, score } if ids.contains(&resource) => {
                    self.preferences.insert(resource, (node, score));
                }
                _ => {}
            }
        }
    }

    pub(super) fn draw_constraint(&mut self, random: &mut Random) -> Option<NewConstraint> {
        self.next_id += 1;
        let id = format!("c{}", self.next_id);
        let a = random.pick(&self.resources)?.id.clone();
        let b = random.pick(&self.resources)?.id.clone();
        let node = random.pick(&self.nodes).cloned().unwrap_or_default();
        let score = ["INFINITY", "-INFINITY", "100", "-100"][random.below(4) as usize];
        let position = |id: &str| self.resources.iter().position(|r| r.id == id);
        // Later ones depend on earlier ones, so that there are no circles.
        let (a, b) = if position(&a) < position(&b) { (a, b) } else { (b, a) };
        Some(match random.below(5) {
            0 | 1 if a != b => {
                let xml = format!(
                    r#"<rsc_colocation id="{id}" rsc="{b}" with-rsc="{a}" score="{score}"/>"#
                );
                NewConstraint::Element(Constraint::new(xml, vec![a, b]))
            }
            2 if a != b => {
                let kind = ["Mandatory", "Optional"][random.below(2) as usize];
                let xml = format!(r#"<rsc_order id="{id}" first="{a}" then="{b}" kind="{kind}"/>"#);
                NewConstraint::Element(Constraint::new(xml, vec![a, b]))
            }
            3 if self.dated => {
                // Holds from some second of the run on, or up to it.
                let at = date(EPOCH + 5 + random.below(40) as i64);
                let (operation, edge) = [("gt", "start"), ("lt", "end")][random.below(2) as usize];
                let xml = format!(
                    r#"<rsc_location id="{id}" rsc="{a}"><rule id="{id}-r" score="{}"><date_expression id="{id}-d" operation="{operation}" {edge}="{at}"/><expression id="{id}-e" attribute="{}" operation="eq" value="{node}"/></rule></rsc_location>"#,
                    100 + random.below(900),
                    "#uname",
                );
                NewConstraint::Element(Constraint::new(xml, vec![a]))
            }
            _ => {
                let score = 10 + random.below(500) as i64;
                NewConstraint::Preference { resource: a, node, score }
            }
        })
    }

    /// The number of fence devices in the CIB, without that of shared disks.
    pub(super) fn devices(&self) -> usize {
        match self.variant {
            _ if self.watchdogs || self.shared_disks.is_some() => 0,
            Some(Variant::Unfenced) => 0,
            Some(Variant::Levels) => 2 + usize::from(self.has_second_level),
            _ => self.fence_devices,
        }
    }

    pub(super) fn is_fenced(&self) -> bool {
        self.variant != Some(Variant::Unfenced)
    }

    pub(super) fn has_levels(&self) -> bool {
        self.variant == Some(Variant::Levels)
    }
}

/// Whether the name of an agent or a service is that of a promotable.
pub(super) fn is_stateful(name: &str) -> bool {
    [STATEFUL, REDIS].iter().any(|agent| name.contains(agent))
}

/// Draws a value for `no-quorum-policy`. Without `any` only values that end no service: for runs in
/// which only controllers are in trouble, also where they see no quorum.
fn policy_without_quorum(random: &mut Random, any: bool) -> &'static str {
    let policies = if any { POLICIES } else { ["freeze", "ignore"].as_slice() };
    random.pick(policies).copied().unwrap_or("stop")
}

impl Resource {
    /// A resource without options.
    fn plain(id: String, shape: Shape, monitor_s: u64) -> Self {
        Self {
            id,
            shape,
            monitor_s,
            migration_threshold: None,
            failure_timeout_s: None,
            can_migrate: false,
            stopped: false,
            is_managed: true,
            version: 0,
            favourite: 0,
            is_misspelt: false,
        }
    }

    /// Another value for one of its parameters: of a promotable by turns for one that it reloads.
    pub(super) fn change_parameter(&mut self) {
        let reloads = matches!(self.shape, Shape::Promotable(_));
        if reloads && self.favourite <= self.version as usize {
            self.favourite += 1
        } else {
            self.version += 1
        }
    }

    /// Replaces its agent by the other one. A second call restores the first definition.
    pub(super) fn swap_agent(&mut self) {
        self.version ^= 2;
    }
}

/// A moment of the day on which virtual time begins.
fn date(at: i64) -> String {
    // 1,700,000,000 is 2023-11-14 22:13:20; runs are shorter than what is left of that hour.
    let seconds = at - EPOCH + 13 * 60 + 20;
    format!("2023-11-14 22:{:02}:{:02}Z", seconds / 60, seconds % 60)
}
