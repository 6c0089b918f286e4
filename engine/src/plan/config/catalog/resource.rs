//! Options of resources, operations, alerts and nodes.

use super::super::value_names::{MULTIPLE_ACTIVE, REQUIREMENTS};
use super::OptionOwner::{Clone, Collective, Device};
use super::OptionValues::{Any, Boolean, Duration, Integer, Lenient, OneOf, Score};
use super::{OptionOwner, OptionSpec, OptionValues, option};

/// An option that every resource has.
const fn of_all(
    name: &'static str,
    values: OptionValues,
    default: &'static str,
    meaning: &'static str,
) -> OptionSpec {
    option(name, values, default, meaning).of(OptionOwner::Resource)
}

/// Meta attributes of resources, and of `rsc_defaults`. Those of every resource are in Pacemaker's
/// order.
pub const RESOURCE_OPTIONS: &[OptionSpec] = &[
    of_all("priority", Score, "0", "Importance, if not all resources can run"),
    of_all("critical", Boolean, "true", "Whether resources that it is colocated with move for it"),
    of_all(
        "target-role",
        Lenient(&["Stopped", "Started", "Unpromoted", "Promoted"]),
        "Started",
        "Role that the cluster should bring it to",
    ),
    of_all("is-managed", Boolean, "true", "Whether the cluster may start and stop it"),
    of_all("maintenance", Boolean, "false", "Whether it is left as it is, and not monitored"),
    of_all("resource-stickiness", Score, "", "Preference for the node where it already runs"),
    of_all(
        "requires",
        OneOf(|| REQUIREMENTS.names()),
        "",
        "Condition that must hold before it is started",
    ),
    of_all(
        "migration-threshold",
        Score,
        "INFINITY",
        "Number of failures after which it is banned from a node",
    ),
    of_all("failure-timeout", Duration, "0", "Time after which a failure is forgotten (0: never)"),
    of_all(
        "multiple-active",
        OneOf(|| MULTIPLE_ACTIVE.names()),
        "stop_start",
        "What happens if it runs on several nodes by mistake",
    ),
    of_all("allow-migrate", Boolean, "", "Whether it can move to another node without a stop"),
    of_all(
        "allow-unhealthy-nodes",
        Boolean,
        "false",
        "Whether it may run on a node regardless of the node's health",
    ),
    of_all("container-attribute-target", Any, "", "Node whose attributes a container uses"),
    of_all("remote-node", Any, "", "Name of the node that runs in it"),
    of_all("remote-addr", Any, "", "Address of that node"),
    of_all("remote-port", Any, "3121", "Port of that node").typed("port"),
    of_all("remote-connect-timeout", Duration, "60s", "Time that that node may take to connect")
        .typed("timeout"),
    of_all(
        "remote-allow-migrate",
        Boolean,
        "true",
        "Whether the connection to that node can move with it",
    ),
    option("clone-max", Integer, "", "Number of instances").of(Clone),
    option("clone-min", Integer, "0", "Number of instances that others have to wait for").of(Clone),
    option("clone-node-max", Integer, "1", "Number of instances on one node").of(Clone),
    option("promotable", Boolean, "false", "Whether instances can be promoted").of(Clone),
    option("promoted-max", Integer, "1", "Number of promoted instances")
        .formerly("master-max")
        .of(Clone),
    option("promoted-node-max", Integer, "1", "Number of promoted instances on one node")
        .formerly("master-node-max")
        .of(Clone),
    option(
        "interleave",
        Boolean,
        "false",
        "Whether instances only wait for those on the same node",
    )
    .of(Clone),
    option("globally-unique", Boolean, "", "Whether each instance is different").of(Collective),
    option("notify", Boolean, "false", "Whether instances are told about actions of the others")
        .of(Collective),
    option("ordered", Boolean, "", "Whether members are started one after the other")
        .of(Collective),
    option("collocated", Boolean, "true", "Whether members run on the same node")
        .of(Collective)
        .deprecated(),
    option("provides", Any, "", "What the device provides, for example unfencing").of(Device),
    option("lockstep-cuts-power", Any, "", "Whether the device surely cuts the power").of(Device),
    option(
        "lockstep-exact-status",
        Boolean,
        "",
        "Whether a silent machine is fenced at once if the device calls it off",
    )
    .of(Device),
    option(
        "lockstep-expendable",
        Boolean,
        "false",
        "Whether drills accept that it does not come back",
    ),
    option(
        "lockstep-health-check",
        Any,
        "",
        "What it has to answer: http://HOST/PATH, or tcp://HOST:PORT",
    ),
    option("lockstep-health-interval", Duration, "2s", "Time between two health checks"),
    option("lockstep-health-timeout", Duration, "2s", "Time that a health check may take"),
    option(
        "lockstep-health-failures",
        Integer,
        "3",
        "Number of failed health checks in a row that count",
    ),
    option(
        "lockstep-health-warm-up",
        Duration,
        "60s",
        "Time that it gets to pass its first health check",
    ),
    option(
        "lockstep-kill",
        Boolean,
        "false",
        "Whether its processes are killed if they hang, or outlive its stop",
    ),
    option("lockstep-protected", Boolean, "false", "Whether its deletion is refused"),
    option("lockstep-watch", Boolean, "true", "Whether a symptom makes its monitor due at once"),
];

/// Attributes and meta attributes of operations, and of `op_defaults`.
pub const OPERATION_OPTIONS: &[OptionSpec] = &[
    option("name", Any, "", "Action of the agent"),
    option("interval", Duration, "0", "Time between two runs (0: it runs once)"),
    option("timeout", Duration, "20s", "Time that the action may take"),
    option("on-fail", Any, "", "What happens if it fails"),
    option("enabled", Boolean, "true", "Whether it runs"),
    option("role", Any, "", "Role in which it runs"),
    option("start-delay", Duration, "0", "Time to wait before it runs for the first time"),
    option("interval-origin", Any, "", "Time from which intervals are counted"),
    option("record-pending", Boolean, "true", "Whether the status shows it while it runs"),
    option("description", Any, "", "A text for people"),
];

/// Meta attributes of alerts and their recipients.
pub const ALERT_OPTIONS: &[OptionSpec] = &[
    option("enabled", Boolean, "true", "Whether the alert agent is called"),
    option("timeout", Duration, "30s", "Time that the alert agent may take"),
    option("timestamp-format", Any, "%H:%M:%S.%06N", "Format of the time in its environment"),
];

/// Attributes of nodes that the cluster reads.
pub const NODE_OPTIONS: &[OptionSpec] = &[
    option("maintenance", Boolean, "false", "Whether its resources are left as they are"),
    option("standby", Boolean, "false", "Whether resources have to leave it"),
    option("terminate", Any, "", "Whether it has to be fenced"),
];
