//! Resources that should run, do not, and will not by themselves, each with its cause.

use std::collections::{BTreeMap, BTreeSet};

use lockstep_engine::config::{OnFail, Role, Variant};
use lockstep_engine::explain::{
    Ban, Candidate, Colocated, Demand, Influence, Link, NodeVerdict, OrderLoop,
    ResourceExplanation, ResourceFact, Step, Verdict, Why,
};
use lockstep_engine::id::{ActionId, ResourceId};
use lockstep_engine::parse::{Document, ElementId};
use lockstep_engine::places;
use lockstep_engine::task::Task;
use lockstep_model::cluster::nodes::unsteady::is_relieved;
use lockstep_model::cluster::status::has_left_in_order;
use lockstep_model::edit;
use lockstep_model::edit::nvpairs::Pairs;
use lockstep_model::orders::{Device, Reach};

use super::Seen;

/// Constraints that `lockstep resource ban` makes begin with this.
const BAN: &str = "cli-ban-";

/// The promotion priority of an instance without a score.
const NO_SCORE: i32 = -1;

/// A resource that is down.
#[derive(Debug)]
pub(super) struct Down {
    /// Its name in the configuration: that of a primitive; or of a clone or bundle, if all of it is down.
    pub(super) name: String,
    /// The primitives that are down with it.
    pub(super) primitives: BTreeSet<String>,
    pub(super) how: How,
    pub(super) cause: Cause,
}

/// What is missing.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum How {
    /// It does not run.
    Stopped,
    /// It runs, but no instance is promoted.
    NotPromoted,
}

/// Why a resource is down.
#[derive(Debug)]
pub(super) enum Cause {
    /// It needs another resource. `dependence` says why: `it starts after db (order o)`.
    Needs { resource: String, dependence: String },
    /// Orderings wait for each other.
    Loop(OrderLoop),
    /// No node can run anything.
    NoNode,
    /// Something about the resource itself, for all nodes or node by node.
    Own(Vec<Reason>),
}

/// Why a resource cannot run on some nodes.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct Reason {
    pub(super) kind: CauseKind,
    /// The reason as a clause: `its start failed`.
    pub(super) text: String,
    /// What the agent said about it.
    pub(super) said: Option<String>,
    /// The nodes concerned; empty if the reason does not depend on a node.
    pub(super) nodes: Vec<String>,
}

/// Kinds of reasons, by their remedy.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum CauseKind {
    /// An operation failed.
    Failure,
    /// An operator banned the resource.
    Ban,
    /// The agent has given no instance a promotion score.
    NoScore,
    Other,
}

/// All resources that are down, in the order of the configuration.
pub(super) fn all(seen: &Seen<'_>) -> Vec<Down> {
    // While all is stopped on purpose, that is the news.
    if seen.cluster.config.options.stop_all_resources {
        return Vec::new();
    }
    let state = &seen.cluster.state;
    let top = seen.explainer.top().filter(|id| !state.resources[*id].removed);
    let down = top.flat_map(|id| {
        let outside = within(seen, id);
        // Containers that are down explain everything inside them.
        let inside = service_in(seen, id).filter(|_| outside.is_empty() && !is_starting(seen, id));
        let inside = inside.into_iter().flat_map(|service| within(seen, service));
        let name = &state.resources[id].config_id;
        outside.into_iter().chain(inside.map(|down| Down { name: name.clone(), ..down }))
    });
    down.filter(|down| !is_device_of_last_node(seen, down)).collect()
}

/// The clone that runs in the containers of a bundle.
pub(super) fn service_in(seen: &Seen<'_>, bundle: ResourceId) -> Option<ResourceId> {
    match &seen.cluster.state.resources[bundle].variant {
        Variant::Bundle(it) => it.child.filter(|_| is_wanted(seen, bundle)),
        _ => None,
    }
}

/// Whether this is a fence device that a constraint keeps off the last available node, and that fences only that node.
/// That is the normal state of a pair while one machine is away: the device has no work.
fn is_device_of_last_node(seen: &Seen<'_>, down: &Down) -> bool {
    let Cause::Own(reasons) = &down.cause else {
        return false;
    };
    let [Reason { kind: CauseKind::Other, nodes, .. }] = reasons.as_slice() else {
        return false;
    };
    let ([last], Some(resource)) = (nodes.as_slice(), edit::resource(seen.cib, &down.name)) else {
        return false;
    };
    let parameters = Pairs::parameters(resource).values(seen.cib).into_iter();
    let parameters: Vec<_> = parameters.map(|(name, value)| (name.into(), value.into())).collect();
    let device = Device::new(&parameters);
    let mut all = seen.cluster.state.nodes.iter();
    edit::update::is_fence_device(seen.cib, resource)
        && all.all(|node| (device.reach(&node.name) == Reach::No) != (node.name == *last))
}

/// Primitives that do not run yet, and are about to start.
pub(super) fn starting(seen: &Seen<'_>) -> Vec<String> {
    let state = &seen.cluster.state;
    let top = seen.explainer.top().filter(|id| !state.resources[*id].removed);
    let sent = migrated_away(seen.cib);
    let mut runs: BTreeMap<&str, bool> = BTreeMap::new();
    for id in
        top.flat_map(|id| [Some(id), service_in(seen, id)]).flatten().flat_map(|id| parts(seen, id))
    {
        let name = state.resources[id].config_id.as_str();
        let mut nodes = state.resource_states[id].active_on.iter();
        let is_active = nodes.any(|node| !sent.contains(&(&state.nodes[*node].name, name)));
        if is_active || role_then(seen, id) != Role::Stopped {
            *runs.entry(name).or_default() |= is_active;
        }
    }
    runs.into_iter().filter(|(_, runs)| !runs).map(|(name, _)| name.to_owned()).collect()
}

/// The nodes, each with a resource that it has sent elsewhere. Until its stop, the engine counts it as active there.
fn migrated_away(cib: &Document) -> BTreeSet<(&str, &str)> {
    let is_sent = |history: &ElementId| {
        let once = cib.children(*history).filter(|entry| cib.attr(*entry, "interval") == Some("0"));
        let latest = once.max_by_key(|entry| cib.attr(*entry, "call-id")?.parse::<i64>().ok());
        latest.is_some_and(|entry| cib.attr(entry, "operation") == Some("migrate_to"))
    };
    let sent = places::node_states(cib).flat_map(|node| {
        let histories = places::histories(cib, node).filter(is_sent);
        histories.filter_map(move |history| Some((cib.attr(node, "uname")?, cib.id(history)?)))
    });
    sent.collect()
}

/// The resources that are down in a top-level resource.
fn within(seen: &Seen<'_>, top: ResourceId) -> Vec<Down> {
    let wanted: Vec<_> = parts(seen, top).into_iter().filter(|id| is_wanted(seen, *id)).collect();
    let name = |id: ResourceId| seen.cluster.state.resources[id].config_id.as_str();
    let runs = |id: &ResourceId| role_then(seen, *id) != Role::Stopped;
    // Of what there is several times, some may have no place.
    let left_alone = parts(seen, top).into_iter().filter(|id| runs_unmanaged(seen, *id));
    let running: BTreeSet<&str> =
        wanted.iter().copied().filter(runs).chain(left_alone).map(name).collect();
    let mut known = running.clone();
    let stopped: Vec<_> = wanted.iter().copied().filter(|id| known.insert(name(*id))).collect();
    let is_collective = |id: ResourceId| {
        matches!(seen.cluster.state.resources[id].variant, Variant::Clone(_) | Variant::Bundle(_))
    };
    if is_collective(top) && running.is_empty() && !stopped.is_empty() {
        let primitives = stopped.iter().map(|id| name(*id).to_owned()).collect();
        return vec![Down { primitives, ..stopped_one(seen, top) }];
    }
    if !stopped.is_empty() || wanted.is_empty() {
        return stopped.into_iter().map(|id| stopped_one(seen, id)).collect();
    }
    match &seen.cluster.state.resources[top].variant {
        Variant::Clone(clone)
            if clone.promotable
                && !is_promoted(seen, &wanted)
                && !has_unmanaged_primary(seen, top)
                && !is_starting(seen, top) =>
        {
            vec![not_promoted(seen, top)]
        }
        _ => Vec::new(),
    }
}

/// Whether the cluster is to run a primitive. Unmanaged resources are reported as a setting of the operator's.
pub(super) fn is_wanted(seen: &Seen<'_>, id: ResourceId) -> bool {
    seen.decided.transition.draft.resource[id].managed && !is_disabled(seen, id)
}

/// Whether a part of a resource is about to start. Agents set their promotion scores then.
pub(super) fn is_starting(seen: &Seen<'_>, id: ResourceId) -> bool {
    let state = &seen.cluster.state;
    parts(seen, id).into_iter().any(|id| {
        state.resource_states[id].active_on.iter().all(|node| !state.node_states[*node].online)
            && role_then(seen, id) != Role::Stopped
    })
}

/// Whether a resource only waits for the promotion of a clone that is still starting.
pub(super) fn awaits_first_promotion(seen: &Seen<'_>, down: &Down) -> bool {
    let Cause::Needs { resource, .. } = &down.cause else {
        return false;
    };
    let resources = &seen.cluster.state.resources;
    let mut around = std::iter::successors(seen.explainer.find_resource(resource).ok(), |id| {
        resources[*id].parent
    });
    around.any(|id| {
        matches!(&resources[id].variant, Variant::Clone(clone) if clone.promotable)
            && is_starting(seen, id)
            && !is_promoted(seen, &parts(seen, id))
    })
}

fn stopped_one(seen: &Seen<'_>, id: ResourceId) -> Down {
    let name = seen.cluster.state.resources[id].config_id.clone();
    let start = parts(seen, id).into_iter().find_map(|id| impossible(seen, id, Task::Start));
    let cause = start.and_then(|start| awaited(seen, start));
    Down {
        primitives: BTreeSet::from([name.clone()]),
        name,
        how: How::Stopped,
        cause: cause.unwrap_or_else(|| without_node(seen, id)),
    }
}

/// Why a resource has no node. Thousands may need one clone, so the first available node is tried before all of them.
fn without_node(seen: &Seen<'_>, id: ResourceId) -> Cause {
    let on = |only| nowhere(&seen.explainer.resource(id, only));
    let mut causes = seen.cluster.state.nodes_by_name.iter().map(|node| on(Some(*node)));
    let first = causes.find(|cause| !matches!(cause, Cause::NoNode));
    first.filter(|cause| matches!(cause, Cause::Needs { .. })).unwrap_or_else(|| on(None))
}

fn not_promoted(seen: &Seen<'_>, clone: ResourceId) -> Down {
    let explained = seen.explainer.resource(clone, None);
    let of_promotion = explained.facts.iter().find_map(|fact| match fact {
        Why::Need(Demand::Promotions { of, .. }) => {
            // That restriction hides the score, and is only set where it costs no primary.
            let is_hidden =
                |one: &Candidate| one.node.as_ref().is_some_and(|it| is_relieved(seen.cib, it));
            let is_unscored = |one: &Candidate| {
                (one.priority.value() == NO_SCORE || is_hidden(one)) && one.barred.is_empty()
            };
            let kind =
                if of.iter().all(is_unscored) { CauseKind::NoScore } else { CauseKind::Other };
            Some(Reason { kind, ..Reason::other(fact.text()) })
        }
        _ => None,
    });
    let why = of_promotion.or_else(|| explained.facts.first().map(|fact| reason(&explained, fact)));
    Down {
        name: explained.resource,
        primitives: BTreeSet::new(),
        how: How::NotPromoted,
        cause: Cause::Own(why.into_iter().collect()),
    }
}

/// Whether one of a clone's instances is promoted, or none is to be.
fn is_promoted(seen: &Seen<'_>, instances: &[ResourceId]) -> bool {
    let mut may_be = instances.iter().filter(|id| may_be_promoted(seen, **id)).peekable();
    may_be.peek().is_none() || may_be.any(|id| role_then(seen, *id) == Role::Promoted)
}

/// Whether a primitive works, and the cluster leaves it alone. One on a lost node does not count.
fn runs_unmanaged(seen: &Seen<'_>, id: ResourceId) -> bool {
    let state = &seen.cluster.state;
    let found = &state.resource_states[id];
    !(found.failed || seen.decided.transition.draft.resource[id].managed)
        && found.active_on.iter().any(|on| {
            state.node_states[*on].online || has_left_in_order(seen.cib, &state.nodes[*on].name)
        })
}

fn has_unmanaged_primary(seen: &Seen<'_>, clone: ResourceId) -> bool {
    let is_primary = |id| seen.cluster.state.resource_states[id].role == Role::Promoted;
    parts(seen, clone).into_iter().any(|id| is_primary(id) && runs_unmanaged(seen, id))
}

pub(super) fn may_be_promoted(seen: &Seen<'_>, instance: ResourceId) -> bool {
    let wanted = seen.cluster.state.resources[instance].meta_text.get("target-role");
    wanted.and_then(|text| Role::parse(text)) != Some(Role::Unpromoted)
}

/// The primitives that a resource consists of.
pub(super) fn parts(seen: &Seen<'_>, id: ResourceId) -> Vec<ResourceId> {
    let resource = &seen.cluster.state.resources[id];
    match &resource.variant {
        Variant::Primitive(_) => vec![id],
        Variant::Bundle(bundle) => {
            bundle.replicas.iter().map(|replica| replica.container).collect()
        }
        _ => resource.children.iter().flat_map(|child| parts(seen, *child)).collect(),
    }
}

pub(super) fn is_disabled(seen: &Seen<'_>, id: ResourceId) -> bool {
    let target = seen.cluster.state.resources[id].meta_text.get("target-role");
    target.and_then(|text| Role::parse(text)) == Some(Role::Stopped)
}

/// The role in which a resource will be when all has been done that can be.
pub(super) fn role_then(seen: &Seen<'_>, id: ResourceId) -> Role {
    let drafted = &seen.decided.transition.draft.resource[id];
    let role = drafted.node.map_or(Role::Stopped, |_| drafted.next_role);
    match role {
        _ if impossible(seen, id, Task::Start).is_some() => Role::Stopped,
        Role::Promoted if impossible(seen, id, Task::Promote).is_some() => Role::Unpromoted,
        role => role,
    }
}

/// The primitives that a probe may still find running.
pub(super) fn unprobed(seen: &Seen<'_>) -> BTreeSet<String> {
    let unprobed =
        seen.cluster.state.resources.enumerate().filter(|(id, _)| is_unprobed(seen, *id));
    unprobed.map(|(_, resource)| resource.config_id.clone()).collect()
}

/// Whether a probe has yet to find out if a resource runs on some node.
pub(super) fn is_unprobed(seen: &Seen<'_>, id: ResourceId) -> bool {
    let draft = &seen.decided.transition.draft;
    let mut actions = draft.of(id).iter().map(|&id| &draft.actions[id]);
    actions.any(|one| {
        one.task == Task::Monitor && one.key.interval_ms() == 0 && one.runnable && !one.optional
    })
}

/// A task of a resource, if it is needed and cannot happen. One that is active needs no start.
pub(super) fn impossible(seen: &Seen<'_>, id: ResourceId, task: Task) -> Option<ActionId> {
    let draft = &seen.decided.transition.draft;
    let is_active = !seen.cluster.state.resource_states[id].active_on.is_empty();
    if is_active && task == Task::Start {
        return None;
    }
    let mut all = draft.of(id).iter().copied();
    all.find(|&id| {
        let action = &draft.actions[id];
        let is_impossible = !action.runnable || seen.explainer.is_stuck(id);
        action.task == task && !action.optional && is_impossible
    })
}

/// What a start waits for that can never happen: a loop, another resource, or a fact.
fn awaited(seen: &Seen<'_>, start: ActionId) -> Option<Cause> {
    let actions = &seen.decided.transition.draft.actions;
    let own = actions[start].resource?;
    let blocked = seen.explainer.action(start).blocked;
    let order_loop = blocked.iter().cloned().filter_map(Step::order_loop).next();
    if let Some(order_loop) = order_loop {
        return Some(Cause::Loop(order_loop));
    }
    for step in blocked {
        let (action, tie) = match step {
            Step::Fact(why) => return Some(Cause::Own(vec![Reason::other(why.text())])),
            Step::Action { action, tie, .. } => (action, tie),
        };
        let constraint = match tie {
            Link::Constraint { kind, id } => format!(" ({kind} {id})"),
            _ => String::new(),
        };
        let first = actions.iter().nth(usize::try_from(action.number).ok()?.checked_sub(1)?)?;
        let Some(resource) = first.resource else {
            // An ordering point of a set of resources: the next step names one of them.
            if first.pseudo && first.node.is_none() {
                continue;
            }
            let text = format!("{} cannot happen{constraint}", action.text());
            return Some(Cause::Own(vec![Reason::other(text)]));
        };
        // Its own group or clone says nothing new.
        if is_within(seen, own, resource) {
            continue;
        }
        let name = seen.cluster.state.resources[resource].config_id.clone();
        let dependence = match first.task {
            Task::Start => format!("it starts after {name}{constraint}"),
            Task::Promote => format!("it starts after the promotion of {name}{constraint}"),
            _ if first.pseudo => format!("it starts after {name}{constraint}"),
            _ => format!("it starts after {}{constraint}", action.text()),
        };
        return Some(Cause::Needs { resource: name, dependence });
    }
    None
}

/// Whether a resource is another one, or a part of it.
fn is_within(seen: &Seen<'_>, inner: ResourceId, outer: ResourceId) -> bool {
    let resources = &seen.cluster.state.resources;
    let mut around = std::iter::successors(Some(inner), |id| resources[*id].parent);
    around.any(|id| resources[id].config_id == resources[outer].config_id)
}

/// The cause that an explanation gives for a resource without a node.
fn nowhere(explained: &ResourceExplanation) -> Cause {
    // A failure after which it is tried elsewhere belongs to its node.
    let is_local = |why: &&Why| match why {
        Why::Resource(ResourceFact::OperationBans { .. }) => true,
        Why::Resource(ResourceFact::Failed { on_fail, .. }) => {
            !matches!(on_fail, Some(OnFail::Block | OnFail::Stop))
        }
        _ => false,
    };
    if let Some(fact) = explained.facts.iter().find(|fact| !is_local(fact)) {
        return needed(fact).unwrap_or_else(|| Cause::Own(vec![reason(explained, fact)]));
    }
    // A node that runs nothing at all is a problem of its own.
    let nodes = explained.nodes.iter();
    let nodes: Vec<_> = nodes.filter(|node| node.verdict != Verdict::Unavailable).collect();
    if nodes.is_empty() {
        return Cause::NoNode;
    }
    if let Some(cause) = nodes.iter().flat_map(|node| &node.because).find_map(needed) {
        return cause;
    }
    let mut reasons: Vec<Reason> = Vec::new();
    for node in nodes {
        let Some(reason) = of_node(explained, node) else {
            continue;
        };
        let same = |known: &&mut Reason| known.text == reason.text && known.said == reason.said;
        match reasons.iter_mut().find(same) {
            Some(known) => known.nodes.push(node.node.clone()),
            None => reasons.push(Reason { nodes: vec![node.node.clone()], ..reason }),
        }
    }
    Cause::Own(reasons)
}

/// The resource that this one has to run with, if that runs nowhere.
fn needed(why: &Why) -> Option<Cause> {
    let Why::Score(
        Influence::Together { with, on, effect, .. }
        | Influence::Colocation(Colocated { with, on, effect, .. }),
    ) = why
    else {
        return None;
    };
    let is_forbidden = effect.is_some_and(|effect| effect.is_minus_infinite());
    (on.is_empty() && is_forbidden).then(|| Cause::Needs {
        resource: with.clone(),
        dependence: format!("it has to run with {with}"),
    })
}

/// The most important reasons why a resource cannot run on a node.
fn of_node(explained: &ResourceExplanation, node: &NodeVerdict) -> Option<Reason> {
    let all: Vec<_> = node.because.iter().map(|why| reason(explained, why)).collect();
    // A failure, or a ban by an operator, is enough.
    let by_kind = |kind| all.iter().position(|reason: &Reason| reason.kind == kind);
    let decisive = by_kind(CauseKind::Failure).or_else(|| by_kind(CauseKind::Ban));
    match decisive {
        Some(at) => all.into_iter().nth(at),
        None if all.is_empty() => None,
        None => {
            let texts: Vec<String> = all.into_iter().map(|reason| reason.text).collect();
            Some(Reason::other(texts.join("; ")))
        }
    }
}

impl Reason {
    fn other(text: String) -> Self {
        Self { kind: CauseKind::Other, text, said: None, nodes: Vec::new() }
    }
}

fn reason(explained: &ResourceExplanation, why: &Why) -> Reason {
    let failure = |text: String, said: Option<String>| Reason {
        kind: CauseKind::Failure,
        text,
        said,
        nodes: Vec::new(),
    };
    match why {
        Why::Ban(Ban::Failures { last: Some(last), .. }) if last.resource == explained.resource => {
            failure(format!("its {} failed", last.task), last.said.clone())
        }
        Why::Ban(Ban::Failures { last: Some(last), .. }) => {
            failure(format!("the {} of {} failed", last.task, last.resource), last.said.clone())
        }
        Why::Score(Influence::Location { id, score, .. }) if score.is_minus_infinite() => {
            if id.starts_with(BAN) {
                Reason { kind: CauseKind::Ban, ..Reason::other("an operator banned it".to_owned()) }
            } else {
                Reason::other(format!("location constraint {id} forbids it"))
            }
        }
        why => match why.failure() {
            Some(operation) => {
                let own = operation.key.strip_prefix(&explained.resource);
                let task = own.and_then(|own| Some(own.strip_prefix('_')?.rsplit_once('_')?.0));
                let text = match task {
                    Some(task) => format!("its {task} failed"),
                    None => format!("{} failed", operation.key),
                };
                failure(text, operation.said.clone())
            }
            None => Reason::other(why.text()),
        },
    }
}
