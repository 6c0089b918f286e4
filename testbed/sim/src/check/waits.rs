//! Checks that a plan withholds no recovery without a reason.
//!
//! Rule 12 finds an action that should have waited, and this is its opposite. It reads the reasons from the
//! configuration and the graph, action by action, and shares no code with the controllers' search.

use std::collections::{BTreeMap, BTreeSet};

use lockstep_engine::graph::{GraphAction, GraphActionKind};
use lockstep_engine::parse::{Document, ElementId};
use lockstep_engine::places;
use lockstep_engine::task::Task;
use lockstep_model::cluster::event::What;
use lockstep_model::cluster::plan::action::{ends_service, meta, resource};
use lockstep_model::cluster::plan::transition::Transition;
use lockstep_model::controller::Effect;
use lockstep_model::edit;

use super::super::world::{MachineId, World};

const RULE: &str = "15 (no recovery waits without a reason)";

#[derive(Debug, Default)]
pub(crate) struct WaitChecks {
    /// The latest plan that was checked. All controllers have the same one.
    plan: u64,
}

/// What the constraints between two top-level resources ask for, from the weakest to the strongest.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Tie {
    Optional,
    OnOneNode,
    Anywhere,
}

/// An action, with what the configuration says about it.
struct Step<'a> {
    action: &'a GraphAction,
    is_carried: bool,
    top: Option<ElementId>,
    nodes: Vec<&'a str>,
    /// Whether it has to do with a remote node, a container or a deleted resource. Any wait then has a reason.
    is_opaque: bool,
    /// Whether it belongs to a clone whose instances ignore each other.
    is_loner: bool,
}

struct Reasons<'a> {
    ties: BTreeMap<(ElementId, ElementId), Tie>,
    /// The top-level resources with carried actions.
    busy: BTreeSet<ElementId>,
    /// The resources that the plan starts or promotes, and only ends where they have failed.
    recovered: BTreeSet<&'a str>,
    counts_capacity: bool,
}

impl World {
    /// Rule 15, when a controller has applied an entry.
    pub(super) fn check_waits(&mut self, machine: MachineId, effects: &[Effect]) {
        let is_plan = |it: &Effect| matches!(it, Effect::Event(event) if matches!(event.what, What::Planned { .. }));
        let Some(controller) = &self.machines[machine].controller else { return };
        let (cluster, checks) = (controller.core.cluster(), &mut self.checks.waits);
        let is_due = effects.iter().any(is_plan);
        let Some(plan) = cluster.transition().filter(|it| is_due && it.number > checks.plan) else {
            return;
        };
        checks.plan = plan.number;
        if let Some(at) = needless_wait(plan, cluster.cib(), self.machines.len()) {
            let [waiting, cause] = [at, plan.withheld()[&at]].map(|at| {
                let action = plan.action(at);
                format!("{} on {}", action.key, action.node.as_ref().map_or("", |it| &it.name))
            });
            let what = format!("plan {} withholds {waiting} because of {cause}", plan.number);
            self.violate(RULE, what);
        }
    }
}

/// A withheld start or promotion to which no chain of reasons leads from a carried action.
fn needless_wait(plan: &Transition, cib: &Document, machines: usize) -> Option<u32> {
    let mut unexplained = Vec::from_iter(plan.withheld().keys().copied());
    if !unexplained.iter().any(|at| goes_up(plan.action(*at))) {
        return None;
    }
    let steps = plan.graph.synapses.iter().enumerate();
    let steps = Vec::from_iter(
        steps.map(|(at, it)| Step::of(&it.action, at >= plan.planned_count(), cib, machines)),
    );
    let reasons = Reasons::of(&steps, cib);
    let mut causes = Vec::from_iter((0u32..).take(steps.len()).skip(plan.planned_count()));
    while let Some(cause) = causes.pop() {
        causes.extend(unexplained.extract_if(.., |at| {
            plan.graph.synapses[*at as usize].inputs.contains(&cause)
                || reasons.hold(&steps[cause as usize], &steps[*at as usize])
        }));
    }
    unexplained.into_iter().find(|at| reasons.is_for_recovery(plan.action(*at), goes_up))
}

impl<'a> Step<'a> {
    fn of(action: &'a GraphAction, is_carried: bool, cib: &Document, machines: usize) -> Self {
        let id = resource(action).filter(|_| action.kind != GraphActionKind::Pseudo);
        let own = id.and_then(|id| edit::resource(cib, id));
        let around = || own.into_iter().flat_map(|it| edit::with_parents(cib, it));
        let top = around().last();
        let node = action.node.as_ref().map(|node| node.name.as_str());
        let ends = ["migrate_source", "migrate_target"].map(|name| meta(action, name));
        let ends_connection = action.to_task() == Task::Fence
            && (action.kind == GraphActionKind::Pseudo
                || node.is_some_and(|node| edit::resource(cib, node).is_some()));
        let is_inside = action.router.is_some() || meta(action, "container").is_some();
        let has = |name, value| {
            around()
                .filter_map(|it| edit::meta::get(cib, it, name))
                .any(|it| edit::is_true(it) == value)
        };
        let is_set = |name| meta(action, name).is_some_and(edit::is_true);
        let max = top.and_then(|it| edit::meta::get(cib, it, "clone-max"));
        let is_loner = top
            .is_some_and(|it| cib.name(it) == "clone" && !edit::is_promotable(cib, it))
            && max.is_none_or(|max| max.parse().is_ok_and(|max: usize| max >= machines))
            && !(is_set("notify") || is_set("globally_unique"))
            && !(has("notify", true) || has("ordered", true) || has("collocated", false));
        Self {
            action,
            is_carried,
            top,
            nodes: ends.into_iter().chain([node]).flatten().collect(),
            is_opaque: ends_connection || id.is_some() && (own.is_none() || is_inside),
            is_loner,
        }
    }

    fn is_about_service(&self) -> bool {
        self.top.is_some() || self.is_opaque
    }
}

impl<'a> Reasons<'a> {
    fn of(steps: &[Step<'a>], cib: &Document) -> Self {
        let planned = || steps.iter().filter(|it| !it.is_carried).map(|it| it.action);
        let healthy = planned().filter(|it| ends_service(it) && !has_failed(cib, it));
        let healthy = BTreeSet::from_iter(healthy.filter_map(resource));
        let raised = planned().filter(|it| goes_up(it)).filter_map(resource);
        let strategy = edit::option::get(cib, "placement-strategy");
        Self {
            ties: ties(cib),
            busy: steps.iter().filter(|it| it.is_carried).filter_map(|it| it.top).collect(),
            recovered: raised.filter(|id| !healthy.contains(id)).collect(),
            counts_capacity: strategy.is_some_and(|it| it != "default"),
        }
    }

    fn is_for_recovery(&self, action: &GraphAction, is_chosen: fn(&GraphAction) -> bool) -> bool {
        is_chosen(action) && resource(action).is_some_and(|id| self.recovered.contains(id))
    }

    /// Whether an action that is carried or withheld is a reason to withhold another one.
    fn hold(&self, cause: &Step<'_>, step: &Step<'_>) -> bool {
        let meet = cause.nodes.iter().any(|node| step.nodes.contains(node));
        let arrives = |task| matches!(task, Task::Start | Task::MigrateTo | Task::MigrateFrom);
        let is_by_node = match (cause.action.to_task(), step.action.to_task()) {
            (Task::Fence, Task::Fence) => cause.is_carried,
            (Task::Fence | Task::Shutdown, _) => cause.is_carried && meet,
            (_, Task::Shutdown) => meet,
            (first, then) => {
                self.counts_capacity && cause.is_carried && meet && arrives(first) && arrives(then)
            }
        };
        if is_by_node || cause.is_opaque || step.is_opaque {
            return is_by_node || cause.is_about_service() && step.is_about_service();
        }
        let Some((first, then)) = cause.top.zip(step.top) else { return false };
        if first == then && (meet || !step.is_loner) {
            return true;
        }
        match self.ties.get(&(first, then)) {
            None => false,
            Some(Tie::Anywhere) => true,
            Some(Tie::OnOneNode) => meet,
            Some(Tie::Optional) => {
                let interrupts =
                    ends_service(step.action) && !self.is_for_recovery(step.action, ends_service);
                meet && interrupts && self.busy.contains(&first)
            }
        }
    }
}

fn goes_up(action: &GraphAction) -> bool {
    action.kind == GraphActionKind::Resource
        && matches!(action.to_task(), Task::Start | Task::Promote)
}

/// Whether the resource of an action has a fail count on its node.
fn has_failed(cib: &Document, action: &GraphAction) -> bool {
    let node = action.node.as_ref().map(|node| node.name.as_str());
    let states = places::node_states(cib).filter(|it| cib.attr(*it, "uname") == node);
    let names = states.flat_map(|it| cib.descendants(it)).filter_map(|it| cib.attr(it, "name"));
    let mut failed =
        names.filter_map(|name| name.strip_prefix("fail-count-")?.split(['#', ':']).next());
    failed.any(|id| Some(id) == resource(action))
}

/// The strongest tie between each two top-level resources that a constraint names, in both directions.
fn ties(cib: &Document) -> BTreeMap<(ElementId, ElementId), Tie> {
    let mut ties = BTreeMap::new();
    for constraint in edit::section(cib, "constraints").into_iter().flat_map(|it| cib.children(it))
    {
        let values = |name| cib.subtree(constraint).filter_map(move |it| cib.attr(it, name));
        let is_finite = |score: &str| score.parse().is_ok_and(|it: i64| it.abs() < 1_000_000);
        let tie = match cib.name(constraint) {
            "rsc_order" => Tie::Anywhere,
            "rsc_colocation" if values("score").all(is_finite) => Tie::Optional,
            "rsc_colocation" if values("node-attribute").all(|it| it == "#uname") => Tie::OnOneNode,
            "rsc_colocation" => Tie::Anywhere,
            _ => continue,
        };
        let named = ["first", "then", "rsc", "with-rsc", "id"].into_iter().flat_map(values);
        let tops = BTreeSet::from_iter(named.flat_map(|id| tops_of(cib, id)));
        for pair in tops.iter().flat_map(|one| tops.iter().map(move |other| (*one, *other))) {
            if pair.0 != pair.1 || tie == Tie::Anywhere {
                ties.entry(pair).and_modify(|it| *it = tie.max(*it)).or_insert(tie);
            }
        }
    }
    ties
}

/// The top-level resources for which the id of a resource, a template or a tag stands.
fn tops_of(cib: &Document, id: &str) -> Vec<ElementId> {
    let within = |name| edit::section(cib, name).into_iter().flat_map(|it| cib.descendants(it));
    let tags = within("tags").filter(|it| cib.name(*it) == "tag" && cib.id(*it) == Some(id));
    let tagged = tags.flat_map(|tag| cib.children(tag)).filter_map(|it| cib.id(it));
    let ids = Vec::from_iter(tagged.chain([id]).map(Some));
    let named = within("resources").filter(|it| {
        edit::is_resource(cib, *it)
            && (ids.contains(&cib.id(*it)) || ids.contains(&cib.attr(*it, "template")))
    });
    named.filter_map(|it| edit::with_parents(cib, it).last()).collect()
}
