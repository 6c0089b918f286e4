//! Writes a graph as XML.

use crate::cib::parse::XmlWriter;
use crate::plan::graph::{Graph, GraphAction, GraphActionKind, GraphAttributes};

/// The graph as Pacemaker writes it (`crm_simulate -G`).
#[must_use]
pub fn graph_xml(graph: &Graph) -> String {
    let mut out = XmlWriter::default();
    out.within("transition_graph", pairs(&graph_attributes(&graph.attributes)), |out| {
        for (id, synapse) in graph.synapses.iter().enumerate() {
            let mut attributes = vec![("id", id.to_string())];
            if synapse.priority > 0 {
                attributes.push(("priority", synapse.priority.to_string()));
            }
            let mut triggers: Vec<&GraphAction> = synapse
                .inputs
                .iter()
                .map(|&input| &graph.synapses[input as usize].action)
                .chain(synapse.missing_inputs.iter().map(|missing| &missing.action))
                .collect();
            triggers.sort_by_key(|action| action.id);
            out.within("synapse", pairs(&attributes), |out| {
                out.within("action_set", [], |out| write_action(out, &synapse.action));
                out.within("inputs", [], |out| write_triggers(out, &triggers));
            });
        }
    });
    out.finish()
}

fn pairs<N: AsRef<str>, V: AsRef<str>>(list: &[(N, V)]) -> impl Iterator<Item = (&str, &str)> {
    list.iter().map(|(name, value)| (name.as_ref(), value.as_ref()))
}

fn graph_attributes(attributes: &GraphAttributes) -> Vec<(&'static str, String)> {
    let mut list = vec![
        ("cluster-delay", attributes.cluster_delay.clone()),
        ("fencing-timeout", attributes.fencing_timeout.clone()),
        ("failed-stop-offset", attributes.failed_stop_offset.clone()),
        ("failed-start-offset", attributes.failed_start_offset.clone()),
        ("batch-limit", attributes.batch_limit.clone()),
        ("transition_id", attributes.transition_id.to_string()),
    ];
    if let Some(limit) = &attributes.migration_limit {
        list.push(("migration-limit", limit.clone()));
    }
    if let Some(time) = attributes.recheck_by {
        list.push(("recheck-by", time.to_string()));
    }
    list
}

fn element_name(action: &GraphAction) -> &'static str {
    match action.kind {
        GraphActionKind::Resource => "rsc_op",
        GraphActionKind::Pseudo => "pseudo_event",
        GraphActionKind::Cluster => "crm_event",
    }
}

/// The attributes that an action has both in its synapse and as a trigger of others.
fn head(action: &GraphAction) -> Vec<(&'static str, String)> {
    let mut list = Vec::with_capacity(8);
    if action.mode_cib {
        list.push(("mode", "cib".to_owned()));
    }
    list.push(("id", action.id.to_string()));
    list.push(("operation", action.task.clone()));
    list.push(("operation_key", action.key.clone()));
    if let Some(key) = &action.internal_key {
        list.push(("internal_operation_key", key.clone()));
    }
    if let Some(node) = &action.node {
        list.push(("on_node", node.name.clone()));
        list.push(("on_node_uuid", node.uuid.clone()));
    }
    if let Some(router) = &action.router {
        list.push(("router_node", router.clone()));
    }
    list
}

fn write_triggers(out: &mut XmlWriter, triggers: &[&GraphAction]) {
    for trigger in triggers {
        out.within("trigger", [], |out| out.element(element_name(trigger), pairs(&head(trigger))));
    }
}

fn write_action(out: &mut XmlWriter, action: &GraphAction) {
    let mut attributes = head(action);
    if let Some(time) = action.shutdown_lock {
        attributes.push(("shutdown-lock", time.to_string()));
    }
    let element = out.open(element_name(action), pairs(&attributes));
    if let Some(primitive) = &action.primitive {
        let attributes = [
            ("id", Some(&primitive.id)),
            ("long-id", primitive.long_id.as_ref()),
            ("class", Some(&primitive.class).filter(|class| !class.is_empty())),
            ("provider", primitive.provider.as_ref()),
            ("type", Some(&primitive.agent).filter(|agent| !agent.is_empty())),
        ];
        let given = attributes.into_iter().filter_map(|(name, value)| Some((name, &**value?)));
        out.element("primitive", given);
    }
    out.within("attributes", pairs(&action.attributes), |out| {
        for (name, value) in pairs(&action.params) {
            out.element("param", [("name", name), ("value", value)]);
        }
    });
    if !action.downed.is_empty() {
        out.within("downed", [], |out| {
            for node in &action.downed {
                out.element("node", [("id", node.as_str())]);
            }
        });
    }
    if !action.maintenance.is_empty() {
        out.within("maintenance", [], |out| {
            for (node, maintenance) in &action.maintenance {
                let maintenance = if *maintenance { "1" } else { "0" };
                out.element("node", [("id", node.as_str()), ("node_in_maintenance", maintenance)]);
            }
        });
    }
    out.close(element);
}
