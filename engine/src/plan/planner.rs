//! Plans repeatedly for the same cluster, with less work after small changes.
//!
//! Most resources of a large cluster are [`resting`]: they run on the right node, and events of
//! other resources do not affect them. So a plan is made only for the others ([`partial`]), for an
//! excerpt of the document. The actions get the same numbers as in a plan for the whole cluster. If
//! it is not certain that this gives the same graph, the planner plans for the whole cluster
//! ([`full`]) and reuses parts of the previous plan.
//!
//! Both ways give exactly the graph that [`super::plan()`] makes.

mod components;
mod excerpt;
mod full;
mod loss;
mod partial;
mod resting;

use super::config::ResolveError;
use super::graph::Graph;
use super::{Input, Plan};
use crate::cib::changes::Changes;
use crate::cib::parse::Document;
use full::FullPlan;
use resting::RestingResources;

/// Plans for a cluster after each of its events.
///
/// ```
/// use lockstep_engine::parse::{Document, Limits};
/// use lockstep_engine::{Input, Planner, time::Timestamp};
///
/// let text = br#"<cib><configuration><crm_config/><nodes/><resources/></configuration><status/></cib>"#;
/// let mut cib = Document::parse(text, &Limits::default()).unwrap();
/// let now = Timestamp::utc(1_767_225_600);
/// let mut planner = Planner::default();
/// planner.plan(&Input { cib: &cib, now }).unwrap();
/// cib.set_attr(cib.root(), "have-quorum", "1");
/// let graph = planner.plan(&Input { cib: &cib, now }).unwrap();
/// assert!(graph.synapses.is_empty());
/// ```
#[derive(Clone, Debug, Default)]
pub struct Planner {
    /// The latest plan for the whole cluster.
    whole: Option<FullPlan>,
    /// The resting resources of that plan, once they were determined. The inner `None` means that
    /// there are none.
    rest: Option<Option<RestingResources>>,
    /// The latest graph that was made without the resting resources.
    graph: Graph,
}

impl Planner {
    /// Makes the same graph as [`super::plan()`]. This is fastest if the document is an edited copy
    /// of the previous one.
    ///
    /// # Errors
    /// If the configuration is invalid.
    pub fn plan(&mut self, input: &Input<'_>) -> Result<&Graph, ResolveError> {
        let changes = self.changes(input);
        let moving = changes.as_ref();
        if let Some(graph) = moving.and_then(|changes| self.plan_partially(input, changes)) {
            self.graph = graph;
            return Ok(&self.graph);
        }
        let new = self.plan_after(input, changes)?;
        // A cluster at rest has time to prepare for its next failure.
        if new.plan.graph.synapses.is_empty() {
            self.rest = Some(RestingResources::of(&new));
        }
        Ok(&self.whole.insert(new).plan.graph)
    }

    /// Plans for the whole cluster like [`super::plan()`], and returns all decisions.
    ///
    /// # Errors
    /// If the configuration is invalid.
    pub fn plan_whole(&mut self, input: &Input<'_>) -> Result<&Plan, ResolveError> {
        let changes = self.changes(input);
        let new = self.plan_after(input, changes)?;
        Ok(&self.whole.insert(new).plan)
    }

    /// Whether the latest plan for the whole cluster was made for the same configuration as in this
    /// document.
    #[must_use]
    pub fn has_planned_for(&self, cib: &Document) -> bool {
        let whole = self.whole.as_ref();
        let changes = whole.and_then(|whole| whole.edits(cib));
        changes.is_some_and(|changes| changes.retargeted.is_empty())
    }

    /// The changes since the latest plan for the whole cluster. `None` if its configuration cannot
    /// be reused.
    fn changes(&self, input: &Input<'_>) -> Option<Changes> {
        self.whole.as_ref()?.changes(input.cib, input.now)
    }

    fn plan_partially(&mut self, input: &Input<'_>, changes: &Changes) -> Option<Graph> {
        let whole = self.whole.as_ref()?;
        let changed = partial::Changed::since(whole, input.cib, changes)?;
        let rest = self.rest.get_or_insert_with(|| RestingResources::of(whole));
        partial::plan(whole, rest.as_ref()?, input, &changed)
    }

    /// Plans for the whole cluster after these changes, or from the beginning.
    fn plan_after(
        &mut self,
        input: &Input<'_>,
        changes: Option<Changes>,
    ) -> Result<FullPlan, ResolveError> {
        let &Input { cib, now } = input;
        self.rest = None;
        Ok(match (self.whole.take(), changes) {
            (Some(last), Some(changes)) if changes.retargeted.is_empty() => {
                last.replan(cib, now, changes)
            }
            _ => FullPlan::first(cib, now)?,
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::base::time::Timestamp;
    use crate::cib::parse::Limits;
    use crate::execution::simulate::{self, Injections, Settings};

    #[test]
    fn the_loss_of_a_node_needs_no_plan_for_the_whole_cluster() {
        let each = |count, text: &str| -> String {
            (0..count).map(|at| text.replace('#', &format!("{at}"))).collect()
        };
        let nodes = each(10, r#"<node id="1#" uname="n#"/>"#);
        let resources = each(40, r#"<primitive id="r#" class="ocf" provider="p" type="T"/>"#);
        let text = format!(
            r#"<cib have-quorum="1"><configuration><crm_config/><nodes>{nodes}</nodes><resources>{resources}
            <primitive id="power" class="stonith" type="fence_x"/></resources><constraints/><rsc_defaults>
            <meta_attributes id="d"><nvpair id="s" name="resource-stickiness" value="1"/></meta_attributes>
            </rsc_defaults></configuration><status/></cib>"#
        );
        let (mut cib, now) =
            (Document::parse(text.as_bytes(), &Limits::default()).unwrap(), Timestamp::utc(0));
        let node_up = (0..10).map(|at| format!("n{at}")).collect();
        let injections = Injections { node_up, ..Injections::default() };
        let start = Settings { schedule: true, execute: true, injections, ..Settings::default() };
        simulate::run(&mut cib, now, &start).unwrap();
        let mut planner = Planner::default();
        planner.plan(&Input { cib: &cib, now }).unwrap();

        let injections = Injections { node_fail: vec!["n3".into()], ..Injections::default() };
        simulate::run(&mut cib, now, &Settings { injections, ..Settings::default() }).unwrap();
        let input = Input { cib: &cib, now };
        let expected = super::super::plan(&input).unwrap().graph;
        assert!(expected.synapses.iter().any(|synapse| synapse.action.task == "stonith"));
        assert_eq!(
            planner.plan_partially(&input, &planner.changes(&input).unwrap()),
            Some(expected)
        );
    }
}
