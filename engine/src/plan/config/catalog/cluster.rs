//! Cluster options.

use super::super::value_names::{HEALTH_STRATEGIES, NO_QUORUM_POLICIES, PLACEMENT_STRATEGIES};
use super::OptionOwner::{Controller, Other, Storage};
use super::OptionValues::{
    Any, Boolean, Duration, FencingAction, Integer, Lenient, OneOf, Percentage, Positive,
};
use super::{OptionOwner, OptionSpec, OptionValues};

const fn option(
    name: &'static str,
    values: OptionValues,
    default: &'static str,
    meaning: &'static str,
) -> OptionSpec {
    super::option(name, values, default, meaning).of(OptionOwner::Scheduler)
}

/// Options without an effect on the cluster: they describe it, or are ignored.
pub const DESCRIPTIVE_OPTIONS: &[OptionSpec] = &[
    option("dc-version", Any, "", "Version of the leading node")
        .of(Controller)
        .typed("version")
        .generated(),
    option("cluster-infrastructure", Any, "", "Messaging layer of the cluster")
        .of(Controller)
        .generated(),
    option("cluster-name", Any, "", "Name of the cluster, for people, rules and agents")
        .of(Controller),
];

/// All cluster options that Pacemaker checks, in its order, followed by Lockstep's own.
pub const OPTIONS: &[OptionSpec] = &[
    option("dc-deadtime", Duration, "20s", "Time to wait for other nodes at startup")
        .of(Controller),
    option("cluster-recheck-interval", Duration, "15min", "Longest time between two plans")
        .of(Controller),
    option("election-timeout", Duration, "2min", "Time after which an election has failed")
        .of(Controller)
        .advanced(),
    option(
        "shutdown-escalation",
        Duration,
        "20min",
        "Time limit of an orderly shutdown; unless it is set, the timeouts of the stop actions apply instead",
    )
    .of(Controller)
    .advanced(),
    option("join-integration-timeout", Duration, "3min", "Time that a node may take to join")
        .of(Controller)
        .advanced(),
    option(
        "join-finalization-timeout",
        Duration,
        "30min",
        "Time that the last step of joining may take",
    )
    .of(Controller)
    .advanced(),
    option(
        "transition-delay",
        Duration,
        "0s",
        "Time to wait for further events before a plan is made",
    )
    .of(Controller)
    .advanced(),
    option(
        "no-quorum-policy",
        OneOf(|| NO_QUORUM_POLICIES.names()),
        "stop",
        "What happens to resources without a quorum",
    ),
    option(
        "shutdown-lock",
        Boolean,
        "false",
        "Whether resources wait for a node that was shut down cleanly",
    ),
    option("shutdown-lock-limit", Duration, "0", "Longest time that they wait (0: no limit)"),
    option(
        "enable-acl",
        Boolean,
        "false",
        "Whether ACLs restrict who may read and change the configuration",
    )
    .of(Storage),
    option(
        "symmetric-cluster",
        Boolean,
        "true",
        "Whether resources can run on any node unless a constraint forbids it",
    ),
    option(
        "maintenance-mode",
        Boolean,
        "false",
        "Whether all resources are left as they are, and not monitored",
    ),
    option(
        "start-failure-is-fatal",
        Boolean,
        "true",
        "Whether one failed start bans a resource from a node",
    ),
    option(
        "enable-startup-probes",
        Boolean,
        "true",
        "Whether nodes that join are checked for running resources",
    )
    .deprecated(),
    option(
        "fence-remote-without-quorum",
        Boolean,
        "false",
        "Whether remote nodes can be fenced without a quorum",
    )
    .advanced(),
    option(
        "fencing-enabled",
        Boolean,
        "true",
        "Whether lost nodes are fenced before their resources are recovered",
    )
    .formerly("stonith-enabled")
    .advanced(),
    option("fencing-action", FencingAction, "reboot", "How nodes are fenced")
        .formerly("stonith-action"),
    option(
        "fencing-reaction",
        Lenient(&["stop", "panic"]),
        "stop",
        "What a node does when it learns that it was fenced",
    )
    .formerly("fence-reaction")
    .of(Controller),
    option("fencing-timeout", Duration, "60s", "Time that fencing a node may take")
        .formerly("stonith-timeout"),
    option("have-watchdog", Boolean, "false", "Whether nodes have a watchdog that resets them")
        .generated(),
    option(
        "fencing-watchdog-timeout",
        Any,
        "0",
        "Time after which a lost node counts as reset by its own watchdog (0: never)",
    )
    .formerly("stonith-watchdog-timeout")
    .of(Controller)
    .typed("timeout"),
    option(
        "fencing-max-attempts",
        Positive,
        "10",
        "Failed attempts to fence a node, after which the cluster waits for the next plan",
    )
    .formerly("stonith-max-attempts")
    .of(Controller)
    .typed("score"),
    option(
        "concurrent-fencing",
        Boolean,
        "true",
        "Whether several nodes can be fenced at the same time",
    )
    .deprecated(),
    option(
        "startup-fencing",
        Boolean,
        "true",
        "Whether nodes are fenced that have never been seen",
    )
    .advanced(),
    option(
        "priority-fencing-delay",
        Duration,
        "0",
        "Delay before the node with the more important resources is fenced",
    ),
    option(
        "node-pending-timeout",
        Duration,
        "0",
        "Time that a connected node may take to join (0: no limit)",
    ),
    option("cluster-delay", Duration, "60s", "Time that a message between nodes may take"),
    option("load-threshold", Percentage, "80%", "Load above which a node gets fewer actions")
        .of(Controller),
    option(
        "node-action-limit",
        Integer,
        "0",
        "Number of concurrent actions on a node (0: twice its processors)",
    )
    .of(Controller),
    option(
        "batch-limit",
        Integer,
        "0",
        "Number of concurrent actions in the cluster (0: no limit)",
    ),
    option(
        "migration-limit",
        Integer,
        "-1",
        "Number of concurrent live migrations on a node (-1: no limit)",
    ),
    option("cluster-ipc-limit", Any, "", "Ignored")
        .of(Storage)
        .typed("nonnegative_integer")
        .deprecated(),
    option("stop-all-resources", Boolean, "false", "Whether all resources are stopped"),
    option(
        "stop-removed-resources",
        Boolean,
        "true",
        "Whether resources are stopped when they are removed from the configuration",
    )
    .formerly("stop-orphan-resources")
    .deprecated(),
    option(
        "cancel-removed-actions",
        Boolean,
        "true",
        "Whether recurring operations end when they are removed from the configuration",
    )
    .formerly("stop-orphan-actions")
    .deprecated(),
    option("pe-error-series-max", Integer, "-1", "Number of saved inputs of plans with errors"),
    option("pe-warn-series-max", Integer, "5000", "Number of saved inputs of plans with warnings"),
    option("pe-input-series-max", Integer, "4000", "Number of saved inputs of other plans"),
    option(
        "node-health-strategy",
        OneOf(|| HEALTH_STRATEGIES.names()),
        "none",
        "How health attributes of nodes affect the choice of nodes",
    ),
    option(
        "node-health-base",
        Integer,
        "0",
        "Health of each node, to which its health attributes are added",
    )
    .typed("score"),
    option("node-health-green", Integer, "0", "Score of a health attribute with the value green")
        .typed("score"),
    option("node-health-yellow", Integer, "0", "Score of a health attribute with the value yellow")
        .typed("score"),
    option(
        "node-health-red",
        Integer,
        "-INFINITY",
        "Score of a health attribute with the value red",
    )
    .typed("score"),
    option(
        "placement-strategy",
        OneOf(|| PLACEMENT_STRATEGIES.names()),
        "default",
        "How utilization affects the choice of nodes (fit: only in Lockstep)",
    ),
    option(
        "drill-policy",
        OneOf(|| vec!["off", "warn", "refuse"]),
        "warn",
        "What to do about a change after which a failure is no longer survived",
    )
    .of(Other),
    option(
        "cure-policy",
        OneOf(|| vec!["act", "warn"]),
        "act",
        "Whether half-broken nodes and failing services are cured, or only named",
    )
    .of(Other),
    option("hold-level", Boolean, "false", "Whether the cluster stays at its level after an upgrade, so that the upgrade can be taken back").of(Other),
    option("strict-inquiries", Boolean, "false", "Whether a failed probe on any node keeps a vanished guest from being recovered").of(Other),
    option("trust-haclient", Boolean, "false", "Whether members of the group haclient may do everything while ACLs are off").of(Other),
];
