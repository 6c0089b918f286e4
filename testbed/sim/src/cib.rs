//! The configuration of a simulated cluster: small and random, with what operators make of it later, and how often each
//! resource may be active.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Write;

use lockstep_consensus::random::Random;

use super::variants::Variant;
use super::{supplies, watchdog};

/// The attributes of a node in maintenance.
const MAINTENANCE: &str = r#"<instance_attributes id="upkeep">
    <nvpair id="upkeep-on" name="maintenance" value="true"/></instance_attributes>"#;

/// The provider of the simulator's agents in a CIB.
pub(super) const PROVIDER: &str = "sim";

/// The agent of promotables.
pub(super) const STATEFUL: &str = "Stateful";

/// Prefix for the name of an agent that replaces another one.
const OTHER: &str = "Other";

/// Prefix for the name of an agent that does not exist.
pub(super) const MISSPELT: &str = "Misspelt";

/// The longest timeout of a service's action, in seconds, if the configuration has a default timeout.
pub(super) const ACTION_TIMEOUT_S: u64 = 4;

/// The longest interval of a service's monitor, in seconds.
pub(super) const LONGEST_INTERVAL_S: u64 = 6;

pub(super) const FENCING_TIMEOUT_S: u64 = 8;

/// Virtual time begins at this date, in seconds since the epoch.
pub(super) const EPOCH: i64 = 1_700_000_000;

/// Number of resources in a huge cluster.
const HUGE: usize = 5_000;

/// The kind of a top-level resource.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Shape {
    Primitive,
    /// A group with this many members.
    Group(usize),
    /// A clone with at most this many instances.
    Clone(usize),
    /// A promotable clone with at most this many instances, of which one is promoted.
    Promotable(usize),
}

/// A top-level resource.
#[derive(Clone, Debug)]
pub(super) struct Resource {
    pub(super) id: String,
    pub(super) shape: Shape,
    pub(super) monitor_s: u64,
    pub(super) migration_threshold: Option<u64>,
    pub(super) failure_timeout_s: Option<u64>,
    pub(super) can_migrate: bool,
    /// Whether its target role says stopped.
    pub(super) stopped: bool,
    pub(super) is_managed: bool,
    /// An instance attribute; a change of it is a restart, and every other one is one of the agent, too.
    pub(super) version: u64,
    /// Another, of promotables: the place of the node that the agent would rather have promoted. A change
    /// of it is a reload.
    pub(super) favourite: usize,
    /// Whether its agent does not exist.
    pub(super) is_misspelt: bool,
}

/// Greatest number of nodes on which a resource may be active, and promoted.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Limit {
    pub(super) active: usize,
    pub(super) promoted: usize,
}

#[derive(Clone, Debug)]
struct Constraint {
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

/// A configuration, as operators think of it.
#[derive(Clone, Debug)]
pub(super) struct Configuration {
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
            unmanaged_member: None,
            remote: None,
            witness: None,
            double_supplies: false,
            fences_storage: false,
            added_disks: 0,
            skips_probes: false,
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
            configuration.add_resource(random);
        }
        for _ in 0..random.below(count) {
            configuration.add_constraint(random);
        }
        configuration
    }

    pub(super) fn add_resource(&mut self, random: &mut Random) {
        let nodes = self.nodes.len();
        let some = |random: &mut Random| 1 + random.below(nodes as u64) as usize;
        let shape = match random.below(10) {
            0..5 => Shape::Primitive,
            5..7 => Shape::Group(2 + random.below(2) as usize),
            7 => Shape::Clone(some(random)),
            _ => Shape::Promotable(some(random)),
        };
        self.add_shaped(shape, random);
    }

    pub(super) fn add_shaped(&mut self, shape: Shape, random: &mut Random) {
        self.next_id += 1;
        let id = format!("r{}", self.next_id);
        let resource = Resource {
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
        };
        let limit = |active, promoted| Limit { active, promoted };
        match shape {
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
        }
        self.resources.push(resource);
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
            self.resources.push(Resource {
                id,
                shape: Shape::Primitive,
                monitor_s: 20,
                migration_threshold: None,
                failure_timeout_s: None,
                can_migrate: false,
                stopped: false,
                is_managed: true,
                version: 0,
                favourite: 0,
                is_misspelt: false,
            });
        }
    }

    pub(super) fn remove_resource(&mut self, id: &str) {
        self.resources.retain(|resource| resource.id != id);
        self.constraints.retain(|one| !one.about.iter().any(|other| other == id));
        self.preferences.remove(id);
    }

    pub(super) fn add_constraint(&mut self, random: &mut Random) {
        self.next_id += 1;
        let id = format!("c{}", self.next_id);
        let Some(a) = random.pick(&self.resources).map(|r| r.id.clone()) else {
            return;
        };
        let Some(b) = random.pick(&self.resources).map(|r| r.id.clone()) else {
            return;
        };
        let node = random.pick(&self.nodes).cloned().unwrap_or_default();
        let score = ["INFINITY", "-INFINITY", "100", "-100"][random.below(4) as usize];
        let position = |id: &str| self.resources.iter().position(|r| r.id == id);
        // Later ones depend on earlier ones, so that there are no circles.
        let (a, b) = if position(&a) < position(&b) { (a, b) } else { (b, a) };
        match random.below(5) {
            0 | 1 if a != b => {
                let xml = format!(
                    r#"<rsc_colocation id="{id}" rsc="{b}" with-rsc="{a}" score="{score}"/>"#
                );
                self.constraints.push(Constraint::new(xml, vec![a, b]));
            }
            2 if a != b => {
                let kind = ["Mandatory", "Optional"][random.below(2) as usize];
                let xml = format!(r#"<rsc_order id="{id}" first="{a}" then="{b}" kind="{kind}"/>"#);
                self.constraints.push(Constraint::new(xml, vec![a, b]));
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
                self.constraints.push(Constraint::new(xml, vec![a]));
            }
            _ => {
                let score = 10 + random.below(500) as i64;
                self.preferences.insert(a, (node, score));
            }
        }
    }

    /// The configuration as a CIB.
    pub(super) fn to_xml(&self) -> String {
        let mut xml = String::from(
            r#"<cib crm_feature_set="3.20.5" validate-with="pacemaker-4.0" admin_epoch="0" epoch="1" num_updates="0"><configuration><crm_config><cluster_property_set id="o">"#,
        );
        let maintenance = self.maintenance.to_string();
        let options = [
            ("fencing-enabled", if self.is_fenced() { "true" } else { "false" }),
            ("no-quorum-policy", self.without_quorum),
            ("fencing-timeout", &format!("{FENCING_TIMEOUT_S}s")),
            ("cluster-recheck-interval", "30s"),
            ("maintenance-mode", &maintenance),
        ];
        pairs(&mut xml, "o", &options);
        if self.fences_storage {
            pairs(&mut xml, "o", &[("fencing-action", "off")]);
        }
        if self.watchdogs {
            pairs(&mut xml, "o", &[("fencing-watchdog-timeout", watchdog::WAIT)]);
        }
        xml.push_str("</cluster_property_set></crm_config><nodes>");
        for (number, node) in (1..).zip(&self.nodes).filter(|(_, node)| {
            !self.removed.contains(*node)
                && ![&self.remote, &self.witness].iter().any(|it| it.as_ref() == Some(*node))
        }) {
            if self.node_in_maintenance.as_ref() == Some(node) {
                let _ = write!(xml, r#"<node id="{number}" uname="{node}">{MAINTENANCE}</node>"#);
            } else {
                let _ = write!(xml, r#"<node id="{number}" uname="{node}"/>"#);
            }
        }
        xml.push_str("</nodes><resources>");
        xml.extend(self.shared_disks.as_deref().map(super::shared_disks::fence_device));
        for device in 0..self.devices() {
            self.fence_device(&mut xml, device);
        }
        if let Some(id) = self.remote.as_ref().filter(|node| !self.removed.contains(*node)) {
            let pause = if self.nodes.len().is_multiple_of(2) {
                format!(
                    r#"<instance_attributes id="{id}-p"><nvpair id="{id}-r" name="reconnect_interval" value="10s"/></instance_attributes>"#
                )
            } else {
                String::new()
            };
            let _ = write!(
                xml,
                r#"<primitive id="{id}" class="ocf" provider="pacemaker" type="remote">{pause}<operations><op id="{id}-m" name="monitor" interval="3s" timeout="3s"/><op id="{id}-s" name="start" interval="0" timeout="20s"/></operations><meta_attributes id="{id}-meta"><nvpair id="{id}-f" name="failure-timeout" value="20s"/></meta_attributes></primitive>"#
            );
        }
        for resource in &self.resources {
            resource.write(&mut xml, self);
        }
        xml.push_str("</resources><constraints>");
        for constraint in &self.constraints {
            xml.push_str(&constraint.xml);
        }
        for (resource, (node, score)) in &self.preferences {
            let is_plain = |one: &Resource| {
                one.id == *resource && one.shape == Shape::Primitive && !one.can_migrate
            };
            let is_skipped = self.skips_probes && self.resources.iter().any(is_plain);
            let discovery = if is_skipped { "never" } else { "always" };
            let _ = write!(
                xml,
                r#"<rsc_location id="p-{resource}" rsc="{resource}" node="{node}" score="{score}" resource-discovery="{discovery}"/>"#
            );
        }
        xml.push_str("</constraints>");
        if self.has_levels() {
            xml.push_str(
                r#"<fencing-topology><fencing-level id="l1" index="1" target-pattern="n.*" devices="fence0,fence1"/>"#,
            );
            xml.extend(self.has_second_level.then_some(
                r#"<fencing-level id="l2" index="2" target-pattern="n.*" devices="fence2"/>"#,
            ));
            xml.push_str("</fencing-topology>");
        }
        let _ = write!(
            xml,
            r#"<rsc_defaults><meta_attributes id="d"><nvpair id="d-s" name="resource-stickiness" value="{}"/></meta_attributes></rsc_defaults>"#,
            self.stickiness
        );
        if self.has_default_timeout {
            xml.push_str("<op_defaults>");
            meta_attributes(&mut xml, "od", &[("timeout", format!("{ACTION_TIMEOUT_S}s"))]);
            xml.push_str("</op_defaults>");
        }
        xml.push_str("</configuration><status/></cib>");
        xml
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

    /// With two of them, each fences every node, or the second only every other one. The first has to
    /// do with nodes that join later, too: these are in no device's list.
    fn fence_device(&self, xml: &mut String, device: usize) {
        let hosts: Vec<&str> = self
            .nodes
            .iter()
            .enumerate()
            .filter(|(at, _)| self.fence_in_turn || at % self.fence_devices == device)
            .map(|(_, node)| node.as_str())
            .collect();
        let id = format!("fence{device}");
        let _ = write!(xml, r#"<primitive id="{id}" class="stonith" type="fence_sim">"#);
        let kind = if self.fences_storage {
            vec![("provides", "unfencing".into())]
        } else {
            vec![("lockstep-cuts-power", "true".into()), ("lockstep-exact-status", "true".into())]
        };
        meta_attributes(xml, &id, &kind);
        let _ = write!(xml, r#"<instance_attributes id="{id}-i">"#);
        if self.added_disks > 0 {
            pairs(xml, &id, &[("disks", &self.added_disks.to_string())]);
        }
        if self.has_levels() {
            let all = (1..=self.nodes.len() + 1).map(|n| match ["a", "b"].get(device) {
                Some(supply) => format!("n{n}:n{n}{supply}"),
                None => format!("n{n}:n{n}a,n{n}b"),
            });
            pairs(xml, &id, &[("pcmk_host_map", &all.collect::<Vec<_>>().join(";"))]);
        } else if self.double_supplies {
            let joins = format!("n{}", self.nodes.len() + 1);
            let more = (device == 0).then_some(joins.as_str());
            let map = supplies::map(hosts.into_iter().chain(more));
            pairs(xml, &id, &[("pcmk_host_map", &map)]);
        } else if device > 0 {
            pairs(xml, &id, &[("pcmk_host_list", &hosts.join(" "))]);
        }
        let _ = write!(
            xml,
            r#"</instance_attributes><operations><op id="fence{device}-m" name="monitor" interval="20s" timeout="5s"/></operations></primitive>"#
        );
    }
}

/// Draws a value for `no-quorum-policy`. Without `any` only values that end no service: for runs in
/// which only controllers are in trouble, also where they see no quorum.
fn policy_without_quorum(random: &mut Random, any: bool) -> &'static str {
    let policies = if any {
        ["stop", "stop", "stop", "freeze", "demote", "ignore", "fence"].as_slice()
    } else {
        ["freeze", "ignore"].as_slice()
    };
    random.pick(policies).copied().unwrap_or("stop")
}

impl Resource {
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

    fn write(&self, xml: &mut String, all: &Configuration) {
        let id = &self.id;
        let mut meta: Vec<(&str, String)> = Vec::new();
        if self.stopped {
            meta.push(("target-role", "Stopped".into()));
        }
        if !self.is_managed {
            meta.push(("is-managed", "false".into()));
        }
        if let Some(threshold) = self.migration_threshold {
            meta.push(("migration-threshold", threshold.to_string()));
        }
        if let Some(seconds) = self.failure_timeout_s {
            meta.push(("failure-timeout", format!("{seconds}s")));
        }
        if self.can_migrate {
            meta.push(("allow-migrate", "true".into()));
        }
        // Any other resource would ask to be started beside its lost instance.
        if all.has_reactions && self.shape == Shape::Clone(all.nodes.len() + all.newcomers) {
            meta.push(("requires", "quorum".into()));
        }
        match self.shape {
            Shape::Primitive => self.primitive(xml, id, &meta, all),
            Shape::Group(members) => {
                let _ = write!(xml, r#"<group id="{id}">"#);
                let single = all.unmanaged_member.map(|member| member % members);
                let (own, shared): (Vec<_>, Vec<_>) = meta
                    .into_iter()
                    .partition(|(name, _)| single.is_some() && *name == "is-managed");
                meta_attributes(xml, id, &shared);
                for member in 0..members {
                    let meta = if single == Some(member) { own.as_slice() } else { &[] };
                    self.primitive(xml, &format!("{id}m{member}"), meta, all);
                }
                xml.push_str("</group>");
            }
            Shape::Clone(max) | Shape::Promotable(max) => {
                let promotable = matches!(self.shape, Shape::Promotable(_));
                meta.push(("clone-max", max.to_string()));
                meta.push(("promotable", promotable.to_string()));
                if promotable {
                    meta.push(("notify", "true".into()));
                }
                let _ = write!(xml, r#"<clone id="{id}">"#);
                meta_attributes(xml, id, &meta);
                self.primitive(xml, &format!("{id}i"), &[], all);
                xml.push_str("</clone>");
            }
        }
    }

    fn primitive(&self, xml: &mut String, id: &str, meta: &[(&str, String)], all: &Configuration) {
        let stateful = matches!(self.shape, Shape::Promotable(_));
        let kind = if stateful { STATEFUL } else { "Dummy" };
        let other = if self.version / 2 % 2 == 1 { OTHER } else { "" };
        let other = if self.is_misspelt { MISSPELT } else { other };
        let _ = write!(
            xml,
            r#"<primitive id="{id}" class="ocf" provider="{PROVIDER}" type="{other}{kind}"><instance_attributes id="{id}-i">"#
        );
        pairs(xml, id, &[("version", &self.version.to_string())]);
        if stateful {
            let favourite = &all.nodes[self.favourite % all.nodes.len()];
            pairs(xml, id, &[("favourite", favourite)]);
        }
        xml.push_str("</instance_attributes>");
        meta_attributes(xml, id, meta);
        let seconds = self.monitor_s;
        let on_fail = |reactions: &[&str]| {
            let reaction = reactions.get(seconds as usize - 1).filter(|_| all.has_reactions);
            reaction.map(|reaction| format!(r#" on-fail="{reaction}""#)).unwrap_or_default()
        };
        let _ = write!(
            xml,
            r#"<operations><op id="{id}-m" name="monitor" interval="{seconds}s" timeout="3s"{}/>"#,
            on_fail(&["fence", "standby", "stop"])
        );
        if stateful {
            let more = seconds + 1;
            let _ = write!(
                xml,
                r#"<op id="{id}-p" name="monitor" role="Promoted" interval="{more}s" timeout="3s"{}/>"#,
                on_fail(&["fence", "standby", "demote", "demote"])
            );
        }
        for task in ["start", "stop", "promote", "demote"] {
            if stateful || !task.ends_with("mote") {
                let blocks = all.blocks_stops && task == "stop";
                let on_fail = if blocks { r#" on-fail="block""# } else { "" };
                let _ = write!(
                    xml,
                    r#"<op id="{id}-{task}" name="{task}" interval="0" timeout="{ACTION_TIMEOUT_S}s"{on_fail}/>"#
                );
            }
        }
        xml.push_str("</operations></primitive>");
    }
}

fn meta_attributes(xml: &mut String, id: &str, meta: &[(&str, String)]) {
    if meta.is_empty() {
        return;
    }
    let _ = write!(xml, r#"<meta_attributes id="{id}-meta">"#);
    let meta: Vec<_> = meta.iter().map(|(k, v)| (*k, v.as_str())).collect();
    pairs(xml, &format!("{id}-meta"), &meta);
    xml.push_str("</meta_attributes>");
}

fn pairs(xml: &mut String, id: &str, pairs: &[(&str, &str)]) {
    for (name, value) in pairs {
        let _ = write!(xml, r#"<nvpair id="{id}-{name}" name="{name}" value="{value}"/>"#);
    }
}

/// A moment of the day on which virtual time begins.
fn date(at: i64) -> String {
    // 1,700,000,000 is 2023-11-14 22:13:20; runs are shorter than what is left of that hour.
    let seconds = at - EPOCH + 13 * 60 + 20;
    format!("2023-11-14 22:{:02}:{:02}Z", seconds / 60, seconds % 60)
}
