//! The clause for each reason: no capital letter, no full stop, to follow "because" or a colon.

use super::super::{
    Ban, Choice, Colocated, Demand, Expiry, Influence, NoFencing, NodeFact, NodeVerdict, Obstacle,
    Operation, ResourceFact, Verdict, Why,
};
use super::operations::reaction;
use super::promotion::{dragged, promotions};
use super::{by_clause, conditions, listed};
use crate::base::value::Score;
use crate::plan::config::Role;

impl Why {
    /// The failed operation behind this reason, if there is one.
    #[must_use]
    pub fn failure(&self) -> Option<&Operation> {
        match self {
            Why::Resource(
                ResourceFact::Failed { operation, .. }
                | ResourceFact::OperationBans { operation }
                | ResourceFact::OperationBansEverywhere { operation }
                | ResourceFact::StopImpossible { operation },
            ) => Some(operation),
            _ => None,
        }
    }
}

/// Upper bound on the reasons that one clause lists.
const CLAUSES_SHOWN: usize = 8;

impl Why {
    /// The reason as a clause.
    #[must_use]
    pub fn text(&self) -> String {
        match self {
            Why::Score(influence) => influence.text(),
            Why::Ban(ban) => ban.text(),
            Why::Resource(fact) => fact.text(),
            Why::Node(fact) => fact.text(),
            Why::Need(demand) => demand.text(),
            Why::Obstacle(obstacle) => obstacle.text(),
            Why::Said(text) => text.clone(),
        }
    }
}

impl Why {
    /// The reason in a few words, because it was already stated.
    pub(super) fn brief(&self) -> String {
        match self {
            Why::Obstacle(Obstacle::NoNode { resource, facts, .. }) if facts.is_empty() => {
                format!("{resource} has no node to run on")
            }
            _ => match self.failure() {
                Some(operation) => format!("{} on {} failed", operation.key, operation.node),
                None => self.text(),
            },
        }
    }
}

impl Influence {
    fn text(&self) -> String {
        match self {
            Influence::NodeScore { score } => format!("node score {}", signed(*score)),
            Influence::Location { id, score, because, .. } => {
                let because = match because[..] {
                    [] => left_behind(id),
                    _ => format!(" ({})", conditions::held(because)),
                };
                format!("location {id} {}{because}", signed(*score))
            }
            Influence::Health { strategy, score, values } => {
                let values = values.iter().map(|(name, value)| format!(", {name} is {value}"));
                let values: String = values.collect();
                format!("node health ({strategy}{values}) {}", signed(*score))
            }
            Influence::Stickiness { score } => format!("stickiness {}", signed(*score)),
            Influence::Promotion { score } => format!("promotion score {}", signed(*score)),
            Influence::ActiveUnmanaged => "it is active there and not managed".to_owned(),
            Influence::NoPreference => "no preference".to_owned(),
            Influence::Wish { id, of, effect, because } => {
                let id = match id {
                    Some(id) => format!("colocation {id}: "),
                    None => String::new(),
                };
                match effect {
                    Some(score) if score.is_minus_infinite() => {
                        let because: Vec<String> = because.iter().map(Why::text).collect();
                        let because = match because[..] {
                            [] => String::new(),
                            _ => format!(" ({})", because.join("; ")),
                        };
                        format!("{id}{of}, which has to run with it, cannot run there{because}")
                    }
                    Some(score) => format!("{id}preference of {of} {}", signed(*score)),
                    None => format!("{id}preference of {of}"),
                }
            }
            Influence::Colocation(colocated) => colocated.text(),
            Influence::Together { with, how, on, effect, because } => {
                let place = place(on);
                match effect {
                    Some(score) if score.is_minus_infinite() => {
                        let because = followed(because);
                        format!("it has to run with {with} ({how}), which {place}{because}")
                    }
                    Some(score) => format!("with {with} {} ({how})", signed(*score)),
                    None => format!("with {with} ({how})"),
                }
            }
        }
    }
}

impl Colocated {
    fn text(&self) -> String {
        let Colocated { id, with, role, score, on, effect, attribute, because } = self;
        let with = match role {
            Some(role) if *role > Role::Started => format!("{with} ({})", role.name()),
            _ => with.clone(),
        };
        let place = match (role, &on[..]) {
            (Some(Role::Promoted), []) => "is promoted nowhere".to_owned(),
            _ => place(on),
        };
        let by = match attribute {
            Some(attribute) => format!(", by node attribute {attribute}"),
            None => String::new(),
        };
        match effect {
            Some(effect) if effect.is_minus_infinite() && score.is_negative() => {
                format!("colocation {id} ({score}) keeps it away from {with}, which {place}{by}")
            }
            Some(effect) if effect.is_minus_infinite() => {
                format!(
                    "colocation {id} ({score}) requires it to run with {with}, which {place}{by}{}",
                    followed(because)
                )
            }
            Some(effect) => {
                format!("colocation {id} with {with} {}{by}", signed(*effect))
            }
            None => format!("colocation {id} with {with}{by}"),
        }
    }
}

impl Ban {
    fn text(&self) -> String {
        match self {
            Ban::Ticket { constraint, ticket, standby: true } => {
                format!("ticket {ticket} is in standby (ticket constraint {constraint})")
            }
            Ban::Ticket { constraint, ticket, .. } => {
                format!("ticket {ticket} is not granted (ticket constraint {constraint})")
            }
            Ban::Failures { last, count, threshold, expiry } => {
                let failed = match last {
                    Some(last) => last.clause(),
                    None => {
                        let (count, threshold) = (Score::from(*count), Score::from(*threshold));
                        format!(
                            "it failed there too often (fail count {count}, migration-threshold \
                             {threshold})"
                        )
                    }
                };
                match expiry {
                    Some(Expiry { timeout, when, .. }) => format!(
                        "{failed}; failure-timeout={timeout} allows it there again {when}, a \
                         cleanup at once"
                    ),
                    None => format!("{failed}; a cleanup allows it there again"),
                }
            }
            Ban::ExclusiveDiscovery { by } => conditions::exclusive(by),
            Ban::ShutdownLock { node, since, until } => {
                let until = until.as_ref().map_or_else(String::new, |until| {
                    format!("; shutdown-lock-limit releases it at {until}")
                });
                format!(
                    "shutdown-lock reserves it for {node}, which was shut down at {since}{until}"
                )
            }
            Ban::NodeKind { what } => format!("{what} does not run on remote or guest nodes"),
            Ban::OnlyIn { launcher } => format!("it runs only inside {launcher}"),
            Ban::Capacity { attribute, needed, left } => {
                format!("there is not enough {attribute} left ({left} of the {needed} needed)")
            }
            Ban::InstancesMax { of, max } => {
                format!("all {max} instances of {of} are elsewhere")
            }
            Ban::InstancesPerNode { of, max, here } if here.is_empty() => {
                format!("at most {max} instances of {of} may run on a node")
            }
            Ban::InstancesPerNode { of, max, here } => format!(
                "{} is there, and at most {max} instances of {of} may run on a node",
                here.join(", ")
            ),
            Ban::Surplus => "it exceeds the configured number of instances".to_owned(),
            Ban::CollectiveForbidden { of } => format!("{of} is not allowed there"),
            Ban::OwnReplica { node: Some(node) } => {
                format!("its bundle places it on {node}")
            }
            Ban::OwnReplica { node: None } => {
                "the resources of a bundle run only on the bundle's own nodes".to_owned()
            }
            Ban::NotOptedIn => {
                "symmetric-cluster=false, and no location constraint allows the node".to_owned()
            }
            Ban::NoCandidate => "it is not a candidate".to_owned(),
            Ban::BundleNode => "only the bundle's own resource runs in its containers".to_owned(),
            Ban::NoPeer { of, order: Some(order) } => {
                format!("no instance of {of} runs there to pair with (order {order}, interleaved)")
            }
            Ban::NoPeer { of, order: None } => {
                format!("no instance of {of} runs there to pair with (interleaved)")
            }
        }
    }
}

impl ResourceFact {
    fn text(&self) -> String {
        match self {
            ResourceFact::Failed { operation, on_fail } => match on_fail {
                Some(on_fail) => format!("{}, so {}", operation.text(), reaction(*on_fail)),
                None => operation.text(),
            },
            ResourceFact::FailedSomehow { on_fail: Some(on_fail) } => {
                format!("it failed, so {}", reaction(*on_fail))
            }
            ResourceFact::FailedSomehow { on_fail: None } => "it failed there".to_owned(),
            ResourceFact::FailureIgnored { operation } => {
                format!("{}, which is ignored (on-fail=ignore)", operation.text())
            }
            ResourceFact::FailureExpired { operation, timeout } => format!(
                "{} on {} failed, but that is older than failure-timeout={timeout} and no longer \
                 counts",
                operation.key, operation.node
            ),
            ResourceFact::StopImpossible { operation } => format!(
                "{}, and its node cannot be fenced: it is blocked until it is cleaned up",
                operation.text()
            ),
            ResourceFact::OperationBans { operation } => {
                format!("{}, so it may not run there until it is cleaned up", operation.text())
            }
            ResourceFact::OperationBansEverywhere { operation } => {
                format!("{}, so it may not run anywhere until it is cleaned up", operation.text())
            }
            ResourceFact::LostInMigration { operation } => format!(
                "it migrated away from {} ({}), and its arrival was not confirmed",
                operation.node, operation.key
            ),
            ResourceFact::ConnectionLost { operation } => {
                format!("{}: the connection is lost", operation.text())
            }
            ResourceFact::MultiplyActive { on, policy } => format!(
                "it is active on {} at the same time (multiple-active={policy})",
                on.join(" and ")
            ),
            ResourceFact::TargetRole { role: Role::Stopped, of } => match of {
                Some(of) => format!("{of} is disabled (target-role=Stopped)"),
                None => "it is disabled (target-role=Stopped)".to_owned(),
            },
            ResourceFact::TargetRole { role: aim, of } => match of {
                Some(of) => format!("target-role={} (set for {of})", aim.name()),
                None => format!("target-role={}", aim.name()),
            },
            ResourceFact::Unmanaged => "it is not managed (is-managed=false)".to_owned(),
            ResourceFact::MaintenanceResource => {
                "it is in maintenance (maintenance=true)".to_owned()
            }
            ResourceFact::MaintenanceCluster => {
                "the cluster is in maintenance (maintenance-mode=true)".to_owned()
            }
            ResourceFact::MaintenanceNode { node } => {
                format!("it runs on {node}, which is in maintenance")
            }
            ResourceFact::Blocked => "it is blocked until it is cleaned up".to_owned(),
            ResourceFact::Frozen { ticket } => {
                format!("ticket {ticket} was lost, and loss-policy=freeze leaves it as it is")
            }
            ResourceFact::NoFenceDevice => "fencing is enabled, but there is no fence device, so \
                                            nothing is managed"
                .to_owned(),
            ResourceFact::StopAll => "stop-all-resources=true".to_owned(),
            ResourceFact::Removed { kept: false } => {
                "it was removed from the configuration, so it may not run anywhere".to_owned()
            }
            ResourceFact::Removed { kept: true } => "it was removed from the configuration, and \
                                            stop-removed-resources=false leaves it as it is"
                .to_owned(),
            ResourceFact::Pending { operation, node } => {
                format!("its {operation} on {node} is still in progress")
            }
        }
    }
}

impl NodeFact {
    fn text(&self) -> String {
        match self {
            NodeFact::Offline => "it is not in the cluster".to_owned(),
            NodeFact::NeverSeen => "it has never joined the cluster".to_owned(),
            NodeFact::Unclean { reason } => format!("it needs fencing ({reason})"),
            NodeFact::Standby => "it is in standby".to_owned(),
            NodeFact::StandbyAfter { operation: Some(operation) } => {
                format!("it is in standby, because {}", operation.text())
            }
            NodeFact::StandbyAfter { operation: None } => {
                "it is in standby after a failure (on-fail=standby)".to_owned()
            }
            NodeFact::Maintenance => "it is in maintenance".to_owned(),
            NodeFact::JoinPending => "it has not finished joining the cluster".to_owned(),
            NodeFact::ShuttingDown => "it is shutting down".to_owned(),
            NodeFact::Unconnected { connection } => {
                format!("its connection ({connection}) is not up")
            }
            NodeFact::LauncherDown { launcher } => {
                format!("the guest ({launcher}) or its connection is not up")
            }
            NodeFact::HealthAttributes { values } => {
                let values: Vec<String> =
                    values.iter().map(|(name, value)| format!("{name}={value}")).collect();
                format!("its health attributes are {}", values.join(", "))
            }
            NodeFact::CannotFence { why } => {
                let why = match why {
                    NoFencing::Disabled => "fencing is disabled",
                    NoFencing::NoDevice => "there is no fence device",
                    NoFencing::NoQuorum => {
                        "there is no quorum, so another partition may be in charge"
                    }
                    NoFencing::NothingManaged => "nothing is managed",
                };
                format!("it cannot be fenced: {why}")
            }
            NodeFact::Usable => "it is online and available".to_owned(),
            NodeFact::NodeLeaves { node } => format!("{node} is shutting down"),
            NodeFact::ShutdownAsked { node } => format!("{node} was asked to shut down"),
        }
    }
}

impl Demand {
    fn text(&self) -> String {
        match self {
            Demand::Moves { resource, to, from } => {
                format!("{resource} moves to {to} ({})", from.text())
            }
            Demand::ShallBe { resource, role: aim, node: Some(node) } => match aim {
                Role::Promoted => format!("{resource} was chosen for promotion on {node}"),
                Role::Unpromoted => format!("{resource} is to be unpromoted on {node}"),
                Role::Stopped => format!("{resource} is to be stopped"),
                Role::Unknown | Role::Started => format!("{resource} is assigned to {node}"),
            },
            Demand::ShallBe { resource, .. } => format!("{resource} may not run anywhere"),
            Demand::NotPromoted { resource, max } => {
                format!("{resource} was not chosen for promotion (promoted-max={max})")
            }
            Demand::MigrationLost => "an unfinished migration cannot continue".to_owned(),
            Demand::Dangling => "an interrupted migration left it there".to_owned(),
            Demand::Restarts => "it has to restart where it is".to_owned(),
            Demand::DefinitionChanged => {
                "the recorded parameters differ from the configured ones".to_owned()
            }
            Demand::AgentChanged => "its agent has changed".to_owned(),
            Demand::HistoryVoid => {
                "the history there belongs to an earlier configuration".to_owned()
            }
            Demand::ProbeNeeded { resource } => {
                format!("the state of {resource} there is unknown")
            }
            Demand::Monitored { interval_ms } => {
                format!("it is monitored every {}", seconds(*interval_ms))
            }
            Demand::MonitorRemoved => "that operation is no longer configured".to_owned(),
            Demand::MonitorUnwanted => {
                "that operation is for another role, or not wanted in maintenance".to_owned()
            }
            Demand::FailuresVoid => "its parameters have changed since it failed there".to_owned(),
            Demand::FailuresOfRemoved => "it was removed from the configuration".to_owned(),
            Demand::FailuresExpired { timeout } if timeout.is_empty() => {
                "its failures there no longer count".to_owned()
            }
            Demand::FailuresExpired { timeout } => {
                format!("its failures there are older than failure-timeout={timeout}")
            }
            Demand::LockVoid => "its shutdown lock has ended".to_owned(),
            Demand::HistoryAsks => "the operation history there requires it".to_owned(),
            Demand::CountsAsFailed { resource } => format!("{resource} counts as failed"),
            Demand::NodeLost { node, because } => {
                let because: Vec<String> = because.iter().map(Why::text).collect();
                format!("{node} is lost ({})", because.join("; "))
            }
            Demand::GuestRecovers { launcher } => {
                format!("{launcher}, which runs its guest node, has to be recovered")
            }
            Demand::Promotions { max, of } => promotions(*max, of),
            Demand::Dragged { clone, from, to, id, score, by, because } => {
                let on = match to[..] {
                    [] => "nowhere".to_owned(),
                    _ => format!("on {}", listed(to, "and")),
                };
                dragged([clone, from, &on], (id, *score), by, because)
            }
        }
    }
}

impl Obstacle {
    fn text(&self) -> String {
        match self {
            Obstacle::NoQuorum { policy } => {
                format!("there is no quorum (no-quorum-policy={})", policy.name())
            }
            Obstacle::NodeCannotAct { node } => format!("{node} cannot execute it"),
            Obstacle::NoNode { resource, facts, nodes } => no_node(resource, facts, nodes),
            Obstacle::TooFew { order, needed, runnable, of } => {
                too_few(order, (*needed, *runnable), of)
            }
            Obstacle::Awaits { action, tie } => {
                format!("it waits for {}{}", action.text(), tie.suffix())
            }
            Obstacle::NotLive { of, tie } => {
                format!("{of} does not migrate live{}", tie.suffix())
            }
            Obstacle::NotPromotable { resource } => {
                format!("{resource} is not promotable (promotable=true is missing)")
            }
            Obstacle::MayNotTouch { resource } => format!("the cluster may not act on {resource}"),
            Obstacle::HostCannotBeFenced { node } => {
                format!("the host of {node} would have to be fenced first, but cannot be")
            }
            Obstacle::Loop(order_loop) => order_loop.text(),
        }
    }
}

/// What an ordering needs, and why there are not enough of them.
fn too_few(order: &str, (needed, runnable): (u32, u32), of: &Choice) -> String {
    match of {
        Choice::Resources(members) => {
            let names: Vec<&str> = members.iter().map(|(name, _)| name.as_str()).collect();
            let each = members.iter().filter(|(_, because)| !because.is_empty());
            let reasons: Vec<String> = each
                .map(|(name, because)| {
                    let because: Vec<String> = because.iter().map(Why::text).collect();
                    format!("{name}: {}", because.join(", "))
                })
                .collect();
            let all_disabled = members.iter().all(|(_, why)| is_disabled(why));
            let none = match (names.len(), all_disabled) {
                (2, true) => "both are disabled (target-role=Stopped)",
                (_, true) => "all are disabled (target-role=Stopped)",
                (2, false) => "neither can start",
                (_, false) => "none of them can start",
            };
            let because = match reasons[..] {
                [] => String::new(),
                _ if all_disabled => String::new(),
                _ => format!(" ({})", reasons.join("; ")),
            };
            let of = listed(&names, "or");
            format!("it waits for {of} (order {order}, require-all=false), and {none}{because}")
        }
        Choice::Instances { clone, option, nodes } => {
            let option = match *option {
                "clone-min" => format!("clone-min={needed}"),
                other => format!("{other}=false"),
            };
            let plural = if needed == 1 { "" } else { "s" };
            let can = match runnable {
                0 => "none can start".to_owned(),
                _ => format!("only {runnable} can start"),
            };
            let nodes = refused(nodes);
            let because = if nodes.is_empty() { nodes } else { format!(" ({nodes})") };
            format!(
                "it waits for {needed} instance{plural} of {clone} (order {order}, {option}), and \
                 {can}{because}"
            )
        }
    }
}

/// A hint for constraints that `resource move` and `resource ban` create, and `clear` removes.
fn left_behind(location: &str) -> String {
    let banned = location.strip_prefix("cli-ban-");
    let banned = banned.and_then(|rest| rest.rsplit_once("-on-"));
    let (what, resource) = match (location.strip_prefix("cli-prefer-"), banned) {
        (Some(resource), _) => ("move", resource),
        (None, Some((resource, _))) => ("ban", resource),
        (None, None) => return String::new(),
    };
    format!(" (left by a {what}: `lockstep resource clear {resource}` removes it)")
}

/// Whether the only reason is the resource's own `target-role`.
fn is_disabled(because: &[Why]) -> bool {
    let disabled = ResourceFact::TargetRole { role: Role::Stopped, of: None };
    *because == [Why::Resource(disabled)]
}

fn no_node(resource: &str, facts: &[Why], nodes: &[NodeVerdict]) -> String {
    if is_disabled(facts) {
        return format!("{resource} is disabled (target-role=Stopped)");
    }
    if !facts.is_empty() {
        let facts: Vec<String> = facts.iter().map(Why::text).collect();
        return format!("{resource} may not run: {}", facts.join(", "));
    }
    match refused(nodes) {
        none if none.is_empty() => format!("{resource} has no node to run on"),
        nodes => format!("{resource} has no node to run on ({nodes})"),
    }
}

/// Why nodes were rejected. Those with the same reason share a clause.
fn refused(nodes: &[NodeVerdict]) -> String {
    let refused = nodes.iter().filter(|node| node.verdict != Verdict::Chosen);
    let mut refused = by_clause(refused);
    let more: usize = refused.iter().skip(CLAUSES_SHOWN).map(|(nodes, _)| nodes.len()).sum();
    refused.truncate(CLAUSES_SHOWN);
    let clauses = refused.into_iter();
    let mut clauses: Vec<String> =
        clauses.map(|(nodes, clause)| format!("{}: {clause}", nodes.join(", "))).collect();
    if more > 0 {
        clauses.push(format!("and {more} more nodes"));
    }
    clauses.join("; ")
}

/// Reasons after a colon; empty if there are none.
fn followed(because: &[Why]) -> String {
    let because: Vec<String> = because.iter().map(Why::text).collect();
    match because[..] {
        [] => String::new(),
        _ => format!(": {}", because.join("; ")),
    }
}

/// `is assigned to a`, `runs nowhere`: to follow "which". An assigned resource may still be unable to start.
fn place(on: &[String]) -> String {
    match on {
        [] => "runs nowhere".to_owned(),
        _ => format!("is assigned to {}", on.join(", ")),
    }
}

/// A score with its sign.
fn signed(score: Score) -> String {
    if score.is_negative() { score.to_string() } else { format!("+{score}") }
}

fn seconds(interval_ms: u32) -> String {
    if interval_ms.is_multiple_of(1000) {
        format!("{} s", interval_ms / 1000)
    } else {
        format!("{interval_ms} ms")
    }
}
