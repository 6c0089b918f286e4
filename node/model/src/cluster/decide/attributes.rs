//! Applies changes of node attributes. A request to fence a node is one of them, or a command of its own.

use crate::cluster::Cluster;
use crate::cluster::command::{Cleanup, CleanupOperation, Lifetime, PowerAction};
use crate::cluster::event::What;
use crate::cluster::fencing::access::{devices_in_use, outdate_unfencings};
use crate::cluster::fencing::requests::show_request_to_engine;
use crate::cluster::nodes::hidden_attributes::{self, hidden};
use crate::cluster::nodes::prerequisites::CONDITIONS;
use crate::cluster::nodes::unsteady::{
    EMPTIED, HINDRANCES, STANDBY, UNSTEADY, remember, remembered,
};
use crate::cluster::refusal::Refusal;
use crate::cluster::status::{self, attributes, base_name, fencing_request};
use crate::orders::UNRECORDED;

impl Cluster {
    pub(in crate::cluster) fn set_attribute(
        &mut self,
        node: String,
        name: String,
        value: Option<String>,
        lifetime: Lifetime,
        news: &mut Vec<What>,
    ) -> Result<(), Refusal> {
        if status::node_id(&self.cib, &node).is_none() {
            return Err(Refusal::UnknownNode(node));
        }
        if lifetime == Lifetime::Transient {
            // The engine would take a node that is not a member for fenced, and call no device.
            if name == attributes::TERMINATE
                && value.as_deref().is_some_and(attributes::asks_for_fencing)
                && status::member_since(&self.cib, &node).is_none()
            {
                return self.request_fencing(node, None, news);
            }
            hidden_attributes::forget_one(&mut self.cib.xml, &node, &name);
            self.update_marks(&node, &name, value.as_deref(), news);
        }
        self.write_attribute(node, name, value, lifetime, news);
        Ok(())
    }

    pub(in crate::cluster) fn write_attribute(
        &mut self,
        node: String,
        name: String,
        value: Option<String>,
        lifetime: Lifetime,
        news: &mut Vec<What>,
    ) {
        // Rules may choose the parameters of a fence device by this attribute.
        let devices = if lifetime == Lifetime::Permanent {
            devices_in_use(&self.cib, &self.plans, &self.nodes)
        } else {
            None
        };
        let (cib, text) = (&mut self.cib.xml, value.as_deref());
        let has_changed = match lifetime {
            Lifetime::Transient => attributes::set_transient(cib, &node, &name, text),
            Lifetime::Permanent => attributes::set_permanent(cib, &node, &name, text),
        };
        if has_changed {
            match lifetime {
                Lifetime::Transient => status::bump(&mut self.cib.xml, "num_updates"),
                Lifetime::Permanent => self.cib.configuration_changed(news),
            }
            outdate_unfencings(&mut self.cib, &self.plans, &self.nodes, devices);
            self.interrupt(&format!("attribute {name} of {node} changed"), news);
            news.push(What::Attribute { node, name, value });
        }
    }

    pub(in crate::cluster) fn request_fencing(
        &mut self,
        node: String,
        action: Option<PowerAction>,
        news: &mut Vec<What>,
    ) -> Result<(), Refusal> {
        if status::node_id(&self.cib, &node).is_none() {
            return Err(Refusal::UnknownNode(node));
        }
        let results = &mut self.fencing.request_results;
        results.retain(|node, _| status::node_id(&self.cib, node).is_some());
        let after_plan = Some(self.plans.planned);
        fencing_request::add(&mut self.cib.xml, &node, action.map(PowerAction::name), after_plan);
        show_request_to_engine(&mut self.cib, &node);
        status::bump(&mut self.cib.xml, "num_updates");
        self.interrupt(&format!("the fencing of {node} was requested"), news);
        news.push(What::FencingRequested { node });
        Ok(())
    }

    /// Sets a value that the engine does not see. Only the conditions of links and file systems call for a plan.
    pub(in crate::cluster) fn hold_attribute(
        &mut self,
        node: &str,
        name: &str,
        value: Option<&str>,
        delay_ms: Option<u64>,
        news: &mut Vec<What>,
    ) -> Result<(), Refusal> {
        hidden_attributes::hold_attribute(&mut self.cib, node, name, value, delay_ms)?;
        if name == CONDITIONS {
            status::bump(&mut self.cib.xml, "num_updates");
            self.interrupt(&format!("{node} has reported on links and file systems"), news);
        }
        Ok(())
    }

    /// Shows the engine the delayed values of an attribute, for all nodes at once.
    pub(in crate::cluster) fn release_attribute(
        &mut self,
        name: &str,
        news: &mut Vec<What>,
    ) -> Result<(), Refusal> {
        let nodes: Vec<String> = self.nodes.records.keys().cloned().collect();
        let mut changed = Vec::new();
        for node in nodes {
            let pair = hidden(&self.cib, &node, name);
            let Some(pair) = pair.filter(|pair| self.cib.attr(*pair, "delay").is_some()) else {
                continue;
            };
            let value = self.cib.attr(pair, "value").map(str::to_owned);
            self.cib.xml.remove(pair);
            if attributes::set_transient(&mut self.cib.xml, &node, name, value.as_deref()) {
                let name = name.to_owned();
                changed.push(What::Attribute { node, name, value });
            }
        }
        if changed.is_empty() {
            return Err(Refusal::Superseded);
        }
        status::bump(&mut self.cib.xml, "num_updates");
        self.interrupt(&format!("attribute {name} changed"), news);
        news.extend(changed);
        Ok(())
    }

    /// Cleans up the starts and promotions that a node has refused because of its disk. Their agents have not failed.
    fn forgive_refusals(&mut self, node: &str, news: &mut Vec<What>) {
        let cib = &self.cib;
        let histories =
            status::find_state(cib, node).into_iter().flat_map(|it| status::histories(cib, it));
        let refused = histories.filter_map(|(resource, history)| {
            // A later failure says more, and may call for a fencing.
            let latest = status::entries(cib, history)
                .filter(|it| it.has_failed())
                .max_by_key(|it| it.call())?;
            cib.attr(latest.element, "exit-reason")?.starts_with(UNRECORDED).then(|| Cleanup {
                resource: Some(base_name(resource).to_owned()),
                node: Some(node.to_owned()),
                operation: Some(CleanupOperation {
                    task: latest.task().to_owned(),
                    interval_ms: 0,
                }),
                everything: false,
            })
        });
        for what in Vec::from_iter(refused) {
            // The resource may have been deleted meanwhile.
            let _ = self.cleanup(&what, news);
        }
    }

    /// Follows the change of a transient attribute. An operator who sets the standby of an emptied node takes it over.
    /// One who ends it also removes the mark.
    fn update_marks(&mut self, node: &str, name: &str, value: Option<&str>, news: &mut Vec<What>) {
        if HINDRANCES.contains(&name) && value.is_none() {
            self.forgive_refusals(node, news);
        } else if name == UNSTEADY {
            remember(&mut self.cib.xml, node, value.is_some());
        } else if name == STANDBY {
            attributes::set_transient(&mut self.cib.xml, node, EMPTIED, None);
            if value.is_none() && remembered(&self.cib).any(|it| it == node) {
                attributes::set_transient(&mut self.cib.xml, node, UNSTEADY, None);
                remember(&mut self.cib.xml, node, false);
                status::bump(&mut self.cib.xml, "num_updates");
                self.interrupt(&format!("{node} counts as steady"), news);
                news.push(What::Attribute {
                    node: node.into(),
                    name: UNSTEADY.into(),
                    value: None,
                });
            }
        }
    }
}
