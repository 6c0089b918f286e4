//! Completes resources with what a running cluster has learnt about their agents and its nodes.
//!
//! The status section may have an element [`ADVICE`]. Pacemaker never writes one, so its CIBs keep their exact plans.
//! Whatever the configuration sets takes precedence.
//!
//! ```xml
//! <lockstep_advice>
//!   <agent_actions agent="ocf:heartbeat:redis" interval="45000" promoted-interval="20000" stop-timeout="120000"/>
//!   <agent_option agent="ocf:heartbeat:redis" option="notify"/>
//!   <worker node="n4"/>
//! </lockstep_advice>
//! ```

use std::collections::{BTreeMap, BTreeSet};

use super::resources::top_below_bundle;
use super::{Agent, Operation, Resource, Role, Roster, operation};
use crate::base::id::{ResourceId, Table};
use crate::base::value::Score;
use crate::cib::parse::{Document, ElementId};
use crate::cib::places::{self, ADVICE};

/// The element with an agent's recommendations, in milliseconds.
pub const ACTIONS: &str = "agent_actions";
/// Its attribute for the interval of the monitor.
pub const INTERVAL: &str = "interval";
/// The same for a primary.
pub const PROMOTED_INTERVAL: &str = "promoted-interval";
/// The end of its attributes for timeouts, each of which begins with the name of an action.
pub const TIMEOUT: &str = "-timeout";
/// The element with an option that an agent needs: `notify` or `provides`.
pub const OPTION: &str = "agent_option";
/// The element for a node without a controller.
pub const WORKER: &str = "worker";
/// The meta attribute of a monitor that the configuration does not have.
pub const ADDED: &str = "lockstep-added";

#[derive(Clone, Debug, Default)]
pub(crate) struct Advice {
    agents: BTreeMap<Agent, OfAgent>,
    workers: BTreeSet<String>,
}

#[derive(Clone, Debug, Default)]
struct OfAgent {
    times_ms: BTreeMap<String, u32>,
    notifies: bool,
    unfences: bool,
}

impl Advice {
    pub(super) fn read(document: &Document) -> Self {
        let mut all = BTreeMap::<Agent, OfAgent>::new();
        let section = places::section(document, &["status", ADVICE]);
        for entry in section.into_iter().flat_map(|it| document.children(it)) {
            let Some(agent) = agent_in(document, entry) else { continue };
            let known = all.entry(agent).or_default();
            match (document.name(entry), document.attr(entry, "option")) {
                (ACTIONS, _) => known.times_ms.extend(
                    document
                        .attrs(entry)
                        .filter_map(|(name, ms)| Some((name.to_owned(), ms.parse().ok()?))),
                ),
                (OPTION, Some("notify")) => known.notifies = true,
                (OPTION, Some("provides")) => known.unfences = true,
                _ => {}
            }
        }
        let workers = section.into_iter().flat_map(|it| document.children_named(it, WORKER));
        let workers =
            workers.filter_map(|it| document.attr(it, "node")).map(str::to_owned).collect();
        Self { agents: all, workers }
    }

    /// Whether a device unfences although its options do not say so.
    pub(super) fn has_unfencing(&self) -> bool {
        self.agents.values().any(|known| known.unfences)
    }

    /// The recommended timeout of an action, in milliseconds.
    pub(super) fn timeout_ms(&self, agent: Option<&Agent>, action: &str) -> Option<u32> {
        self.agents.get(agent?)?.times_ms.get(&format!("{action}{TIMEOUT}")).copied()
    }

    /// Gives fence devices the least preference for nodes with controllers. A worker would learn their passwords.
    pub(super) fn prefer_controllers(&self, Roster { nodes, resources, .. }: &mut Roster) {
        if self.workers.is_empty() {
            return;
        }
        for device in resources.iter_mut().filter(|it| it.fence_device && it.parent.is_none()) {
            device.allowed.update(|node, entry| {
                if !self.workers.contains(&nodes[node].name) {
                    entry.score += Score::new(1);
                }
            });
        }
    }

    /// Adds the monitors and options that the resources lack.
    pub(super) fn complete(&self, roster: &mut Roster) {
        let resources = &mut roster.resources;
        for id in resources.ids() {
            let Some(known) = resources[id].agent().and_then(|it| self.agents.get(it)) else {
                continue;
            };
            let top = top_below_bundle(resources, id);
            let is_promotable = resources[top].promotable;
            if known.notifies && is_promotable && !resources[id].meta_text.contains_key("notify") {
                notify(resources, top);
            }
            let resource = &mut resources[id];
            if known.unfences {
                resource.meta_text.entry("provides".into()).or_insert_with(|| "unfencing".into());
            }
            // An operator may stop an unmanaged service by hand.
            if resource.meta.managed && !declines_monitors(resource) {
                known.add_monitor(resource, INTERVAL, None);
                if is_promotable {
                    known.add_monitor(resource, PROMOTED_INTERVAL, Some(Role::Promoted));
                }
            }
        }
    }
}

impl OfAgent {
    /// A monitor without a role watches all instances but the primary.
    fn add_monitor(&self, resource: &mut Resource, interval: &str, role: Option<Role>) {
        let is_same_kind = |it: &Operation| {
            it.interval_ms > 0
                && it.role != Some(Role::Stopped)
                && (it.role == Some(Role::Promoted)) == role.is_some()
        };
        let advised = self.times_ms.get(interval).filter(|_| !monitors(resource).any(is_same_kind));
        let Some(&advised_ms) = advised else { return };
        // Operations of one name differ by their intervals.
        let is_free = |ms: &u32| monitors(resource).all(|it| it.interval_ms != *ms);
        let Some(ms) = (advised_ms..u32::MAX).step_by(1_000).find(is_free) else { return };
        // An operator's timeout for the other role also suits this one.
        let timeout = monitors(resource).find_map(|it| it.get("timeout"));
        let mut monitor = operation::implicit("monitor", &format!("{ms}ms"), timeout);
        monitor.role = role;
        monitor.attributes.extend(role.map(|_| ("role".into(), "Promoted".into())));
        monitor.attributes.push((ADDED.into(), "true".into()));
        resource.operations = resource.operations.iter().cloned().chain([monitor]).collect();
    }
}

fn agent_in(document: &Document, entry: ElementId) -> Option<Agent> {
    let (class, rest) = document.attr(entry, "agent")?.split_once(':')?;
    let with_provider = rest.split_once(':').filter(|_| class == "ocf");
    let (provider, agent) = with_provider.map_or((None, rest), |(it, agent)| (Some(it), agent));
    Some(Agent { class: class.into(), provider: provider.map(Into::into), agent: agent.into() })
}

fn monitors(resource: &Resource) -> impl Iterator<Item = &Operation> {
    resource.operations.iter().filter(|it| it.name == "monitor")
}

/// Whether a monitor is disabled, or all of them have the interval 0.
fn declines_monitors(resource: &Resource) -> bool {
    monitors(resource).any(|it| !it.enabled)
        || monitors(resource).map(|it| it.interval_ms).max() == Some(0)
}

/// Switches notifications on for a resource and its parts, unless they have that option.
fn notify(resources: &mut Table<ResourceId, Resource>, id: ResourceId) {
    let resource = &mut resources[id];
    if !resource.meta_text.contains_key("notify") {
        resource.meta_text.insert("notify".into(), "true".into());
        resource.meta.notify = true;
        resource.children.clone().into_iter().for_each(|child| notify(resources, child));
    }
}
