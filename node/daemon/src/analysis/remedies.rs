//! Finds remedies for a resource that is down, and proves each in a sandbox.
//!
//! The engine proposes measures. Each is tried alone. If none is enough, more and more are taken together, the
//! lightest first, until the resource runs; then those that it does not need are dropped again. The proof assumes
//! that agents succeed.

mod apply;
#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use lockstep_base::text::listed;
use lockstep_engine::Cluster;
use lockstep_engine::explain::{Explainer, Measure, Proposal, Remedy};
use lockstep_engine::parse::Document;
use lockstep_engine::time::Timestamp;
use lockstep_model::cluster::plan::action::expected_code;
use lockstep_model::cluster::sandbox::Sandbox;
use lockstep_model::cluster::view::{self, Role};
use lockstep_model::controller::SandboxDispatch;
use lockstep_model::edit;
use lockstep_model::known_agents::Fact;
use lockstep_model::orders::{Outcome, ResultCode, Status};
use lockstep_model::policy::Replanner;

pub use self::apply::apply as take_measure;
use super::replication::Replication;

/// Upper bound on the plans after a change. A cluster that needs more does not come to rest.
const PLANS: usize = 20;
/// Upper bound on the measures that are tried alone, and on those that are taken together.
const MEASURES: usize = 48;
/// Upper bounds on the alternatives that are shown, and on the other resources that one names.
const ALTERNATIVES_SHOWN: usize = 4;
const OTHERS_SHOWN: usize = 4;

/// What the trials have shown.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Proof {
    /// The resource runs, or will by itself.
    NotDown,
    /// Any one of these lets it run. The first disturbs least.
    Alternatives(Vec<Proposal>),
    /// All of these are needed, in this order.
    Steps(Vec<Proposal>),
    NothingHelps,
    OutOfTime,
}

impl Proof {
    /// The measures that were proved.
    pub fn measures(&self) -> &[Proposal] {
        match self {
            Self::Alternatives(all) | Self::Steps(all) => all,
            Self::NotDown | Self::NothingHelps | Self::OutOfTime => &[],
        }
    }

    /// The remedies to show instead of those that the engine has derived from the causes.
    pub fn remedies(&self, derived: Vec<Remedy>) -> Vec<Remedy> {
        let remedy = |purpose, one: &Proposal| Remedy { purpose, command: one.measure.command() };
        match self {
            Self::NotDown => derived,
            Self::NothingHelps => Vec::new(),
            Self::OutOfTime => {
                let untried = |one: Remedy| Remedy { purpose: one.purpose + " (not tried)", ..one };
                derived.into_iter().map(untried).collect()
            }
            Self::Alternatives(all) => {
                all.iter().map(|one| remedy(one.purpose.clone(), one)).collect()
            }
            Self::Steps(all) => {
                let purpose =
                    |at, one: &Proposal| format!("Step {at} of {}. {}", all.len(), one.purpose);
                (1..).zip(all).map(|(at, one)| remedy(purpose(at, one), one)).collect()
            }
        }
    }
}

/// Finds what lets all primitives in a configured resource run. `has_time` is asked before each plan.
pub fn prove(cib: &Document, now: Timestamp, resource: &str, has_time: &dyn Fn() -> bool) -> Proof {
    let Some(element) = edit::resource(cib, resource) else {
        return Proof::NotDown;
    };
    let search = Search { cib, now, resource, wanted: edit::primitives(cib, element), has_time };
    search.run().unwrap_or(Proof::OutOfTime)
}

struct OutOfTime;

struct Search<'s> {
    cib: &'s Document,
    now: Timestamp,
    resource: &'s str,
    /// The primitives that are to run.
    wanted: BTreeSet<&'s str>,
    has_time: &'s dyn Fn() -> bool,
}

/// A cluster that has come to rest.
struct Rest {
    cib: Document,
    /// The nodes on which each primitive runs, with its role there.
    places: BTreeMap<String, BTreeSet<(String, Role)>>,
}

impl Search<'_> {
    fn run(&self) -> Result<Proof, OutOfTime> {
        let Some(before) = self.rest_after(&[])?.filter(|rest| !self.runs_in(rest)) else {
            return Ok(Proof::NotDown);
        };
        let alternatives = self.alternatives(&before)?;
        if !alternatives.is_empty() {
            return Ok(Proof::Alternatives(alternatives));
        }
        let Some((steps, after)) = self.enough(&before)? else {
            return Ok(Proof::NothingHelps);
        };
        let (mut steps, after) = self.reduced(steps, after)?;
        if let Some(last) = steps.last_mut() {
            last.purpose += &SideEffects::between(&before, &after).text();
        }
        Ok(if steps.len() == 1 { Proof::Alternatives(steps) } else { Proof::Steps(steps) })
    }

    /// The lightest measures that are enough alone.
    fn alternatives(&self, before: &Rest) -> Result<Vec<Proposal>, OutOfTime> {
        let mut found: Vec<(Proposal, SideEffects)> = Vec::new();
        for one in self.proposals(before).into_iter().take(MEASURES) {
            if found.first().is_some_and(|(lighter, _)| lighter.weight < one.weight) {
                break;
            }
            if let Some(after) = self.success(std::slice::from_ref(&one))? {
                found.push((one, SideEffects::between(before, &after)));
            }
        }
        found.sort_by_key(|(_, effects)| (effects.stopped.len(), effects.moved.len()));
        let shown = found.into_iter().take(ALTERNATIVES_SHOWN);
        Ok(shown
            .map(|(one, effects)| Proposal { purpose: one.purpose + &effects.text(), ..one })
            .collect())
    }

    /// Adds measures until the resource runs. Each may uncover a further cause.
    fn enough(&self, before: &Rest) -> Result<Option<(Vec<Proposal>, Rest)>, OutOfTime> {
        let mut steps: Vec<Proposal> = Vec::new();
        let mut tried: Vec<Measure> = Vec::new();
        let mut open = self.proposals(before);
        while tried.len() < MEASURES {
            let Some(next) = open.iter().find(|one| !tried.contains(&one.measure)) else {
                break;
            };
            tried.push(next.measure.clone());
            steps.push(next.clone());
            match self.rest_after(&steps)? {
                Some(after) if self.runs_in(&after) => return Ok(Some((steps, after))),
                Some(after) => open = self.proposals(&after),
                None => drop(steps.pop()),
            }
        }
        Ok(None)
    }

    /// Drops the steps that are not needed. Tries that with the heaviest first.
    fn reduced(
        &self,
        mut steps: Vec<Proposal>,
        mut after: Rest,
    ) -> Result<(Vec<Proposal>, Rest), OutOfTime> {
        let mut by_weight = steps.clone();
        by_weight.sort_by_key(|step| step.weight);
        for dropped in by_weight.iter().rev() {
            let fewer: Vec<_> = steps.iter().filter(|step| *step != dropped).cloned().collect();
            if let Some(rest) = self.success(&fewer)? {
                (steps, after) = (fewer, rest);
            }
        }
        Ok((steps, after))
    }

    /// What the engine proposes for a cluster, the lightest first.
    fn proposals(&self, rest: &Rest) -> Vec<Proposal> {
        let Ok(cluster) = Cluster::read(&rest.cib, self.now) else {
            return Vec::new();
        };
        let decided = cluster.decide_with_ledger(&rest.cib, self.now);
        let explainer = Explainer::new(&cluster, &rest.cib, &decided, self.now);
        let resource = explainer.find_resource(self.resource);
        let mut all = resource.map_or_else(|_| Vec::new(), |id| explainer.proposals(id));
        all.sort_by_key(|one| one.weight);
        // A transient score would hide the permanent ones that such an agent sets later.
        let replications = Replication::all(&rest.cib, &cluster, self.now);
        let lasting = replications.iter().filter(|it| it.has(Fact::PrimaryRates));
        let lasting = Vec::from_iter(lasting.flat_map(|it| &it.replicas).map(|it| &it.attribute.1));
        for proposal in &mut all {
            if let Measure::SetAttribute { name, transient, .. } = &mut proposal.measure {
                *transient &= !lasting.contains(&&*name);
            }
        }
        all
    }

    fn runs_in(&self, rest: &Rest) -> bool {
        self.wanted.iter().all(|id| rest.places.get(*id).is_some_and(|on| !on.is_empty()))
    }

    /// The cluster after some measures, if the resource runs then.
    fn success(&self, steps: &[Proposal]) -> Result<Option<Rest>, OutOfTime> {
        Ok(self.rest_after(steps)?.filter(|rest| self.runs_in(rest)))
    }

    /// The cluster after some measures and the plans that follow; `None` if one cannot be taken.
    fn rest_after(&self, steps: &[Proposal]) -> Result<Option<Rest>, OutOfTime> {
        let mut cib = self.cib.clone();
        if !steps.iter().all(|step| apply::apply(&mut cib, &step.measure, self.now)) {
            return Ok(None);
        }
        let Some(cib) = self.settled(cib)? else { return Ok(None) };
        let places = view::resources_at(&cib, self.now).into_iter().map(|resource| {
            let active = resource.active.into_iter().filter(|on| on.role != Role::Stopped);
            (resource.id, active.map(|on| (on.node, on.role)).collect())
        });
        Ok(Some(Rest { places: places.collect(), cib }))
    }

    /// A CIB after the plans that follow from it; `None` if the engine refuses it.
    fn settled(&self, cib: Document) -> Result<Option<Document>, OutOfTime> {
        let Ok(Cluster { state, .. }) = Cluster::read(&cib, self.now) else { return Ok(None) };
        let mut sandbox = Sandbox::new(cib, &state, self.now, 1, Arc::new(Replanner::default()));
        for _ in 0..PLANS {
            if sandbox.cluster().wanted().is_none() {
                break;
            }
            if !(self.has_time)() {
                return Err(OutOfTime);
            }
            sandbox.plan([]);
            complete_plan(&mut sandbox);
        }
        let cluster = sandbox.cluster();
        Ok(cluster.transition().map(|_| cluster.cib().clone()))
    }
}

/// Gives each order of the plan in force the result that the plan expects.
fn complete_plan(sandbox: &mut Sandbox) {
    let mut dispatch = SandboxDispatch::default();
    loop {
        // A result may abandon the plan, so all orders that are due leave before it.
        let orders = Vec::from_iter(std::iter::from_fn(|| dispatch.give_next(sandbox.cluster())));
        if orders.is_empty() {
            return;
        }
        for order in orders {
            dispatch.end(&order);
            let outcome = Outcome::new(ResultCode(expected_code(&order.action)), Status::Done, "");
            sandbox.end(order.key, &order.action, outcome);
        }
    }
}

/// What a remedy does to resources that would otherwise stay where they are.
#[derive(Default)]
struct SideEffects {
    stopped: Vec<String>,
    moved: Vec<String>,
}

impl SideEffects {
    fn between(before: &Rest, after: &Rest) -> Self {
        let mut found = Self::default();
        for (id, was) in before.places.iter().filter(|(_, was)| !was.is_empty()) {
            let is = after.places.get(id).cloned().unwrap_or_default();
            let stays =
                |(node, role): &(String, Role)| is.iter().any(|on| on.0 == *node && on.1 >= *role);
            if is.is_empty() {
                found.stopped.push(id.clone());
            } else if !was.iter().all(stays) {
                found.moved.push(id.clone());
            }
        }
        found
    }

    /// ` (this stops a, and moves b and c)`; empty if there are none.
    fn text(&self) -> String {
        let kinds = [("stops", &self.stopped), ("moves", &self.moved)].into_iter();
        let clauses = kinds.filter(|(_, all)| !all.is_empty()).map(|(verb, all)| {
            let mut names: Vec<String> = all.iter().take(OTHERS_SHOWN).cloned().collect();
            if all.len() > OTHERS_SHOWN {
                names.push(format!("{} more", all.len() - OTHERS_SHOWN));
            }
            format!("{verb} {}", listed(&names))
        });
        match clauses.collect::<Vec<_>>().join(", and ") {
            none if none.is_empty() => none,
            clauses => format!(" (this {clauses})"),
        }
    }
}
