//! Types of the configuration.
//!
//! Templates, tags, references and bundles are expanded. Rules that depend only on the date are
//! evaluated. Rules that need node attributes are kept in [`LayeredSets`] and evaluated per node.

use std::sync::Arc;

use crate::base::id::{NodeId, ResourceId, Table};
use crate::base::value::{self, HealthScores, Score};
use crate::cib::nvset::NvSets;
use crate::cib::parse::{Document, ElementId, IdIndex, names};
use crate::cib::rule::{Attribute, Attributes};
use crate::plan::score::{ProbeMode, ScoreTable};

/// The configuration, except for nodes and resources: those are in the [`Roster`].
#[derive(Clone, Debug)]
pub struct Config {
    pub options: Options,
    pub tags: Tags,
    /// Meta attributes in `rsc_defaults`.
    pub resource_defaults: NvSets,
    /// Meta attributes in `op_defaults`.
    pub operation_defaults: NvSets,
    /// Elements by id, for `id-ref`.
    pub ids: IdIndex,
    /// Earliest time after `now` at which a rule changes its result.
    pub recheck_by: Option<i64>,
    /// Diagnostics about the configuration, in the order found.
    pub diagnostics: Vec<crate::cib::diagnostic::Diagnostic>,
    pub(crate) advice: super::Advice,
}

/// Nodes and resources. The resolve pass adds the configured ones, [`crate::plan::state::unpack`]
/// those that are known only from the status section.
#[derive(Clone, Debug, Default)]
pub struct Roster {
    /// Cluster, remote, guest and bundle nodes, in creation order.
    pub nodes: Table<NodeId, Node>,
    /// Every resource, clone instances and bundle parts included.
    pub resources: Table<ResourceId, Resource>,
    /// Top-level resources by priority, highest first; then in document order, with implicit
    /// connections last.
    pub top: Vec<ResourceId>,
    /// The designated controller, if it has a node entry.
    pub dc: Option<NodeId>,
}

/// Cluster options (`crm_config`), defaults filled in. Durations in milliseconds.
#[derive(Clone, Debug)]
pub struct Options {
    /// `have-quorum` of the `cib` element.
    pub quorate: bool,
    /// `dc-uuid` of the `cib` element.
    pub dc_uuid: Option<String>,
    pub no_quorum_policy: NoQuorumPolicy,
    pub fencing_enabled: bool,
    /// `fencing-action`: `reboot` or `off`.
    pub fencing_action: FenceAction,
    pub fencing_timeout_ms: i64,
    /// `fencing-timeout` as written in the graph.
    pub fencing_timeout: String,
    /// `cluster-delay` as written in the graph.
    pub cluster_delay: String,
    /// `batch-limit` as written in the graph.
    pub batch_limit: String,
    /// `migration-limit` as written in the graph, if it is a positive number.
    pub migration_limit: Option<String>,
    /// Whether there is a fence device or a watchdog.
    pub have_fencing: bool,
    /// Whether any resource provides or requires unfencing.
    pub unfencing: bool,
    /// Whether only [advice](super::advice) asks for that. No operator has then agreed to restarts for it.
    pub(crate) unfences_in_place: bool,
    pub concurrent_fencing: bool,
    /// `startup-fencing` (off when fencing is off).
    pub startup_fencing: bool,
    pub fence_remote_without_quorum: bool,
    pub shutdown_lock: bool,
    pub shutdown_lock_limit_ms: i64,
    pub maintenance_mode: bool,
    pub stop_all_resources: bool,
    pub priority_fencing_delay_ms: i64,
    pub node_pending_timeout_ms: i64,
    /// The option `symmetric-cluster`.
    pub symmetric: bool,
    /// The option `enable-startup-probes`.
    pub probe_resources: bool,
    pub start_failure_is_fatal: bool,
    pub stop_removed_resources: bool,
    pub cancel_removed_actions: bool,
    pub health_strategy: HealthStrategy,
    pub health_base: i32,
    /// Scores for the values `red`, `yellow` and `green`.
    pub health: HealthScores,
    /// With `placement-strategy=fit`, this is `Utilization`.
    pub placement_strategy: PlacementStrategy,
    /// Whether `placement-strategy` is `fit`: a search decides where resources go.
    pub fits: bool,
    pub cluster_name: Option<Arc<str>>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum NoQuorumPolicy {
    Stop,
    Freeze,
    Ignore,
    Demote,
    Fence,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum HealthStrategy {
    None,
    MigrateOnRed,
    OnlyGreen,
    Progressive,
    Custom,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum PlacementStrategy {
    Default,
    Utilization,
    Minimal,
    Balanced,
}

/// Fence actions, including unfencing (`on`).
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum FenceAction {
    On,
    Off,
    Reboot,
}

impl FenceAction {
    /// The name in operation keys and parameters.
    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            FenceAction::On => "on",
            FenceAction::Off => "off",
            FenceAction::Reboot => "reboot",
        }
    }
}

/// Templates and tags, which constraints can name instead of resources. References keep their order
/// and are unique.
#[derive(Clone, Debug, Default)]
pub struct Tags {
    /// Users by template. The list is empty if nothing uses the template.
    pub templates: std::collections::BTreeMap<String, Vec<String>>,
    /// Referenced ids by tag.
    pub tags: std::collections::BTreeMap<String, Vec<String>>,
}

/// A node as configured.
#[derive(Clone, Debug)]
pub struct Node {
    /// Id in the cluster layer (`uuid`). Remote and guest nodes: the name.
    pub id: String,
    /// The attribute `uname`.
    pub name: String,
    /// Cluster, remote or guest.
    pub kind: NodeKind,
    /// `score` of the node entry: initial score of every resource on this node.
    pub base_score: Score,
    /// When resources are probed on this node, unless a location constraint overrides it.
    pub probe: ProbeMode,
    /// The `node` element, if there is one.
    pub element: Option<ElementId>,
    /// Configured attributes (with date rules evaluated) and built-in ones (`#…`). Shared because
    /// thousands of guests can have the same ones.
    pub attributes: Arc<Attributes>,
    /// Capacity by name, in the order of the configuration.
    pub utilization: Vec<(String, i64)>,
    /// The connection resource of a remote, guest or bundle node.
    pub connection: Option<ResourceId>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum NodeKind {
    Cluster,
    /// A remote host: its connection has no launcher.
    Remote,
    /// A guest or bundle node: another resource launches its connection.
    Guest,
}

/// A configured resource, or a removed one that is known from history.
#[derive(Clone, Debug)]
pub struct Resource {
    /// Id with the instance number: `rsc`, `rsc:0`, `grp:1`.
    pub id: String,
    /// The configured id, without an instance number.
    pub config_id: String,
    /// The element that defines it; `None` for implicit resources.
    pub element: Option<ElementId>,
    pub variant: Variant,
    /// The collective resource that contains it.
    pub parent: Option<ResourceId>,
    /// Members of a group, instances of a clone, the parts of a bundle (see [`Bundle`]).
    pub children: Vec<ResourceId>,
    /// Meta attributes, typed.
    pub meta: Meta,
    /// Every effective meta attribute by name, as text.
    pub meta_text: Attributes,
    /// Operations in the order of the configuration: own, then the template's.
    pub operations: Arc<[Operation]>,
    /// Instance attributes: own, then inherited. Evaluated per node.
    pub parameters: LayeredSets,
    /// Utilization by name, in the order of the configuration.
    pub utilization: Vec<(String, i64)>,
    /// The resource that launches this one, such as the container of a guest node.
    pub launcher: Option<ResourceId>,
    /// Resources that this one launches.
    pub launched: Vec<ResourceId>,
    /// The node that this connection makes reachable.
    pub connection_to: Option<NodeId>,
    /// Whether that node is a remote or guest node, so that losing the connection means losing the
    /// node. False if a cluster node has the same name.
    pub connects_remote: bool,
    /// Whether this is not an instance of an anonymous clone.
    pub unique: bool,
    /// Whether `unique` comes from the clone around this resource, not from a meta attribute.
    pub inherits_unique: bool,
    /// Whether each new instance makes the clone anonymous: `globally-unique` is set, but the agent
    /// (or that of a group member) does not support it.
    pub makes_anonymous: bool,
    /// Whether this is a promotable clone, or in one at any depth.
    pub promotable: bool,
    /// The agent has class `stonith`.
    pub fence_device: bool,
    /// The agent is `ocf:pacemaker:remote`: a connection to a remote, guest or bundle node.
    pub remote_connection: bool,
    /// The container of a bundle's replica.
    pub replica_container: bool,
    /// Whether probes run only where a location asks for them. Bundled instances: on their own
    /// node.
    pub exclusive_probes: bool,
    /// Whether it is known only from history.
    pub removed: bool,
    /// Initial scores by node, before constraints are applied.
    pub allowed: ScoreTable,
}

impl Resource {
    /// The id that users know. Instances of anonymous clones share one.
    #[must_use]
    pub fn printable_id(&self) -> &str {
        if self.unique { &self.id } else { &self.config_id }
    }

    /// The agent, if this is a primitive.
    #[must_use]
    pub fn agent(&self) -> Option<&Agent> {
        match &self.variant {
            Variant::Primitive(agent) => Some(agent),
            _ => None,
        }
    }

    /// Whether a meta attribute is true.
    #[must_use]
    pub fn meta_is_true(&self, name: &str) -> bool {
        value::is_true(self.meta_text.get(name).map(AsRef::as_ref))
    }

    /// Whether node attributes are read from the container's host (`container-attribute-target`).
    #[must_use]
    pub fn targets_host(&self) -> bool {
        let target = self.meta_text.get("container-attribute-target");
        target.is_some_and(|target| target.eq_ignore_ascii_case("host"))
    }
}

#[derive(Clone, Debug)]
pub enum Variant {
    Primitive(Agent),
    Group(Group),
    Clone(CloneSettings),
    Bundle(Bundle),
}

/// `class[:provider]:type` of a primitive.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Default)]
pub struct Agent {
    pub class: String,
    pub provider: Option<String>,
    pub agent: String,
}

impl Agent {
    /// Whether a history entry (`lrm_resource`) was written for this agent.
    pub(crate) fn is_of(&self, document: &Document, history: ElementId) -> bool {
        let [agent, class, provider] =
            document.attrs_of(history, [names::TYPE, names::CLASS, names::PROVIDER]);
        agent == Some(&self.agent)
            && class == Some(&self.class)
            && provider == self.provider.as_deref()
    }
}

#[derive(Clone, Debug)]
pub struct Group {
    /// Whether members start one after another.
    pub ordered: bool,
    /// Whether members run on the same node.
    pub colocated: bool,
}

#[derive(Clone, Debug)]
pub struct CloneSettings {
    /// The meta attribute `clone-max`.
    pub max: i32,
    /// `clone-node-max` (1 for anonymous clones).
    pub node_max: i32,
    /// `clone-min`, if configured.
    pub min: Option<i32>,
    pub promoted_max: i32,
    pub promoted_node_max: i32,
    pub promotable: bool,
    pub globally_unique: bool,
    pub interleave: bool,
    pub ordered: bool,
    /// The cloned element (primitive or group).
    pub child_element: Option<ElementId>,
}

/// Bundle settings and parts.
#[derive(Clone, Debug)]
pub struct Bundle {
    /// `docker` or `podman`.
    pub technology: ContainerTechnology,
    /// The container image.
    pub image: String,
    pub replicas_per_host: i32,
    /// `replicas`: the configured number.
    pub max: i32,
    /// Replicas in index order. There are fewer than `max` if the bundled resource limits them.
    pub replicas: Vec<Replica>,
    /// The implicit clone of the bundled primitive.
    pub child: Option<ResourceId>,
}

/// One replica of a bundle.
#[derive(Clone, Debug)]
pub struct Replica {
    /// Index from 0.
    pub offset: u32,
    /// IP address, if the bundle has a range.
    pub address: Option<String>,
    /// The IP address resource.
    pub ip: Option<ResourceId>,
    pub container: ResourceId,
    /// The connection into the container.
    pub connection: Option<ResourceId>,
    /// The instance of the bundled primitive.
    pub child: Option<ResourceId>,
    /// The bundle node inside the container.
    pub node: Option<NodeId>,
}

impl Replica {
    /// The resources of the replica, in the order of listings.
    pub fn parts(&self) -> impl Iterator<Item = ResourceId> + use<> {
        let container = Some(self.container);
        [self.ip, container, self.connection, self.child].into_iter().flatten()
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ContainerTechnology {
    Docker,
    Podman,
}

/// Roles in ascending order.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Role {
    Unknown,
    Stopped,
    Started,
    Unpromoted,
    Promoted,
}

impl Role {
    /// The role's name in configurations.
    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            Role::Unknown => "Unknown",
            Role::Stopped => "Stopped",
            Role::Started => "Started",
            Role::Unpromoted => "Unpromoted",
            Role::Promoted => "Promoted",
        }
    }

    /// Parses a role without case. The old names `Slave` and `Master` are accepted.
    #[must_use]
    pub fn parse(name: &str) -> Option<Role> {
        const NAMES: [(&str, Role); 6] = [
            ("stopped", Role::Stopped),
            ("started", Role::Started),
            ("unpromoted", Role::Unpromoted),
            ("slave", Role::Unpromoted),
            ("promoted", Role::Promoted),
            ("master", Role::Promoted),
        ];
        Some(NAMES.iter().find(|entry| entry.0.eq_ignore_ascii_case(name))?.1)
    }
}

/// Effective meta attributes of a resource.
#[derive(Clone, Debug)]
pub struct Meta {
    pub priority: i32,
    pub stickiness: i32,
    /// `migration-threshold`. Unset: `Score::INFINITY`. 0 turns it off.
    pub migration_threshold: i32,
    /// `failure-timeout` in milliseconds; 0 means never. For remote connections:
    /// `reconnect_interval`.
    pub failure_timeout_ms: i64,
    /// `reconnect_interval` of a remote connection in milliseconds.
    pub reconnect_interval_ms: i64,
    /// `target-role`, if it restricts the resource: not `Started`, nor `Promoted`.
    pub target_role: Option<Role>,
    /// `is-managed`, false in maintenance mode.
    pub managed: bool,
    /// Whether the resource or the cluster is in maintenance mode.
    pub maintenance: bool,
    pub critical: bool,
    pub notify: bool,
    pub allow_migrate: bool,
    pub multiple_active: MultipleActive,
    pub requires: Requires,
    /// Whether this connection may run on a remote node.
    pub remote_nesting_allowed: bool,
    /// An implicit resource that listings leave out (`internal_rsc`).
    pub internal: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum MultipleActive {
    StopStart,
    StopOnly,
    Block,
    StopUnexpected,
}

/// Values of `requires` in ascending order. Each includes the previous ones.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Requires {
    Nothing,
    Quorum,
    Fencing,
    Unfencing,
}

/// Reactions to a failed operation, in ascending severity.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum OnFail {
    Ignore,
    Demote,
    Restart,
    ResetRemote,
    RestartContainer,
    Ban,
    Block,
    Stop,
    StandbyNode,
    FenceNode,
}

/// A configured operation.
#[derive(Clone, Debug)]
pub struct Operation {
    /// The `op` element; `None` for implicit operations.
    pub element: Option<ElementId>,
    pub name: String,
    /// `interval` in milliseconds.
    pub interval_ms: u32,
    /// The XML attribute `enabled`.
    pub enabled: bool,
    /// `role`, if set; `Unknown` if the value is invalid.
    pub role: Option<Role>,
    /// XML attributes except `id`, in document order.
    pub attributes: Vec<Attribute>,
    /// Own meta attributes, without `attributes`.
    pub meta: LayeredSets,
    /// Own instance attributes.
    pub parameters: LayeredSets,
}

/// Values in order of precedence. They are evaluated on use, because they can depend on the time,
/// the resource, the operation and the target node.
#[derive(Clone, Debug, Default)]
pub struct LayeredSets {
    /// Own values, then those of each ancestor.
    pub levels: Vec<Level>,
}

impl LayeredSets {
    /// Whether any value depends on a rule.
    #[must_use]
    pub fn has_rules(&self) -> bool {
        self.levels.iter().any(|level| match level {
            Level::Sets(sets) => sets.has_rules(),
            Level::Fixed(_) => false,
        })
    }

    /// Whether values can differ between nodes.
    #[must_use]
    pub fn depends_on_node(&self) -> bool {
        self.levels.iter().any(|level| match level {
            Level::Sets(sets) => sets.depends_on_node(),
            Level::Fixed(_) => false,
        })
    }
}

/// One level of precedence in [`LayeredSets`].
#[derive(Clone, Debug)]
pub enum Level {
    /// Sets of the document.
    Sets(Arc<NvSets>),
    /// Values of an implicit resource.
    Fixed(Arc<[Attribute]>),
}
