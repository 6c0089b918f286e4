//! Actions that are changing services now. A new configuration does not stop them, so a preview begins after them.

use lockstep_engine::graph::GraphAction;
use lockstep_engine::parse::{Document, Limits};
use lockstep_engine::places;
use lockstep_engine::task::Task;

use crate::cluster::plan::action::expected_code;
use crate::cluster::{Cluster, status};

/// An action under way.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Running {
    pub order: String,
    pub key: String,
    pub node: String,
    /// The history of its resource on that node as XML, with only the entry that its success adds.
    pub success: String,
}

impl Cluster {
    /// The actions under way that change the role or the node of a service.
    pub fn running_actions(&self) -> Vec<Running> {
        let Some(plan) = &self.plans.transition else { return Vec::new() };
        let synapses =
            Vec::from_iter(self.under_way().filter(|at| changes_service(plan.action(*at))));
        if synapses.is_empty() {
            return Vec::new();
        }
        let mut cib = self.cib.xml.clone();
        let running = synapses.into_iter().filter_map(|synapse| {
            let (action, order) = (plan.action(synapse), plan.order_of(synapse));
            let (node, rc) = (action.node.as_ref()?.name.clone(), expected_code(action));
            let result = self.cib.assumed_success(&node, order, rc);
            self.cib.policy.record(&mut cib, action, &result);
            let success = history_with(&cib, &node, &result.transition_key)?;
            Some(Running { order: order.to_string(), key: action.key.clone(), node, success })
        });
        running.collect()
    }
}

fn changes_service(action: &GraphAction) -> bool {
    use Task::{Demote, MigrateFrom, MigrateTo, Promote, Start, Stop};
    action.primitive.is_some()
        && matches!(action.to_task(), Start | Stop | Promote | Demote | MigrateTo | MigrateFrom)
}

/// The history on a node that has the entry of an action, without its other entries.
fn history_with(cib: &Document, node: &str, transition_key: &str) -> Option<String> {
    let is_wanted =
        |cib: &Document, entry| cib.attr(entry, "transition-key") == Some(transition_key);
    let mut histories = places::histories(cib, status::find_state(cib, node)?);
    let history = histories.find(|history| cib.children(*history).any(|e| is_wanted(cib, e)))?;
    let mut xml = String::new();
    cib.write_xml(history, &mut xml);
    let mut own = Document::parse(xml.as_bytes(), &Limits::default()).ok()?;
    let others = Vec::from_iter(own.children(own.root()).filter(|e| !is_wanted(&own, *e)));
    others.into_iter().for_each(|entry| own.remove(entry));
    Some(own.to_xml())
}

/// Writes the [success](Running::success) of an action into a copy of the CIB. Malformed XML changes nothing.
pub fn record_success(cib: &mut Document, node: &str, success: &str) {
    let given = Document::parse(success.as_bytes(), &Limits::default()).ok();
    let Some((given, state)) = given.zip(status::find_state(cib, node)) else { return };
    let (from, all) = (given.root(), places::histories_or_new(cib, state));
    let id = given.id(from).unwrap_or_default();
    let history = places::child_with_or_new(cib, all, given.name(from), ("id", id));
    for (name, value) in given.attrs(from) {
        cib.set_attr(history, name, value);
    }
    for entry in given.children(from) {
        let earlier = cib.children(history).find(|e| cib.id(*e) == given.id(entry));
        if let Some(earlier) = earlier {
            cib.remove(earlier);
        }
        cib.copy_from(&given, entry, history);
    }
}
