//! For each reason, the measure that undoes it.

use super::measure::{Measure, Proposal, Weight};
use crate::cib::rule::Comparison;
use crate::output::explain::{
    Ban, Choice, Colocated, Condition, Demand, Influence, NodeFact, NodeVerdict, Obstacle,
    ResourceFact, Why,
};
use crate::plan::config::{OnFail, Role};

/// DRBD's fence handler begins the ids of its constraints with this. They keep stale data from
/// being promoted, so deleting one is never a remedy.
const DRBD_FENCE: &str = "drbd-fence-by-";

const FIXED: &str = "Once the cause is fixed";

/// Collects the measures against reasons.
#[derive(Default)]
pub(super) struct Undoing {
    pub(super) found: Vec<Proposal>,
    /// The other resources that the reasons name.
    pub(super) named: Vec<String>,
    /// Whether one sets a node attribute. One node is enough as an example.
    names_attribute: bool,
    /// Whether one allows a node, likewise.
    allows_node: bool,
}

impl Undoing {
    pub(super) fn add(&mut self, weight: Weight, purpose: &str, measure: Measure) {
        if self.found.iter().all(|known| known.measure != measure) {
            self.found.push(Proposal { purpose: purpose.to_owned(), measure, weight });
        }
    }

    fn end(&mut self, purpose: &str, measure: Measure) {
        self.add(Weight::Undoes, purpose, measure);
    }

    fn clean_up(&mut self, resource: &str) {
        self.end(FIXED, Measure::CleanUp { resource: resource.to_owned() });
    }

    fn grant(&mut self, purpose: &str, ticket: &str) {
        let purpose = format!("{purpose}, if no other site has the ticket");
        self.add(Weight::Outside, &purpose, Measure::Grant { ticket: ticket.to_owned() });
    }

    /// Adds what undoes a reason that concerns a resource, on a node if one is given.
    pub(super) fn undo(&mut self, why: &Why, of: &str, node: Option<&str>) {
        match why {
            Why::Resource(fact) => self.undo_fact(fact, of),
            Why::Node(fact) => self.undo_state(fact, node),
            Why::Ban(ban) => self.undo_ban(ban, of, node),
            Why::Score(influence) => self.undo_influence(influence, of, node),
            Why::Obstacle(obstacle) => self.undo_obstacle(obstacle),
            Why::Need(Demand::Dragged { from, id, by, because, .. }) => {
                self.undo_all(because, by, Some(from));
                let purpose = format!(
                    "To stop {by} instead, set influence=false in colocation {id}; to let it run \
                     elsewhere, give it a finite score"
                );
                self.add(Weight::Configures, &purpose, Measure::Edit);
            }
            Why::Need(Demand::Promotions { of: all, .. }) if all.iter().all(|it| !it.promoted) => {
                for candidate in all {
                    for why in &candidate.barred {
                        self.undo(why, of, candidate.node.as_deref());
                    }
                }
            }
            Why::Need(_) | Why::Said(_) => {}
        }
    }

    /// The same for the reasons of another resource.
    fn undo_all(&mut self, because: &[Why], of: &str, node: Option<&str>) {
        self.named.push(of.to_owned());
        for why in because {
            self.undo(why, of, node);
        }
    }

    fn undo_fact(&mut self, fact: &ResourceFact, of: &str) {
        const MAINTENANCE: &str = "To end the maintenance";
        let resource = of.to_owned();
        match fact {
            ResourceFact::TargetRole { role: Role::Stopped, of: whole } => {
                let resource = whole.clone().unwrap_or(resource);
                self.end(&format!("To let {resource} run again"), Measure::Enable { resource });
            }
            ResourceFact::Unmanaged => {
                self.end(&format!("To have {of} managed again"), Measure::Manage { resource });
            }
            ResourceFact::MaintenanceResource => {
                let measure = Measure::Update { resource, option: "maintenance", value: "false" };
                self.end(MAINTENANCE, measure);
            }
            ResourceFact::MaintenanceCluster => {
                self.end(MAINTENANCE, Measure::Unset { option: "maintenance-mode" });
            }
            ResourceFact::MaintenanceNode { node } => {
                self.end(MAINTENANCE, Measure::Ready { node: node.clone() });
            }
            ResourceFact::StopAll => {
                self.end("To start all resources", Measure::Unset { option: "stop-all-resources" });
            }
            ResourceFact::Frozen { ticket } => self.grant("To release it", ticket),
            ResourceFact::StopImpossible { operation }
            | ResourceFact::OperationBans { operation }
            | ResourceFact::OperationBansEverywhere { operation }
            | ResourceFact::Failed {
                operation,
                on_fail: Some(OnFail::Block | OnFail::Stop | OnFail::Ban),
            } => self.clean_up(&operation.resource),
            ResourceFact::Blocked => self.clean_up(of),
            _ => {}
        }
    }

    fn undo_state(&mut self, fact: &NodeFact, node: Option<&str>) {
        let Some(node) = node.map(str::to_owned) else {
            return;
        };
        let purpose = format!("To use {node} again");
        match fact {
            NodeFact::Standby => self.end(&purpose, Measure::Online { node }),
            NodeFact::Maintenance => self.end(&purpose, Measure::Ready { node }),
            NodeFact::StandbyAfter { .. } => self.end(FIXED, Measure::CleanUpNode { node }),
            _ => {}
        }
    }

    fn undo_ban(&mut self, ban: &Ban, of: &str, node: Option<&str>) {
        match ban {
            Ban::Ticket { ticket, standby: true, .. } => {
                let measure = Measure::Activate { ticket: ticket.clone() };
                self.end("To end the standby, if no other site has the ticket", measure);
            }
            Ban::Ticket { ticket, .. } => self.grant("To allow it in this cluster", ticket),
            Ban::Failures { last, .. } => {
                self.clean_up(last.as_ref().map_or(of, |last| &last.resource));
            }
            Ban::ExclusiveDiscovery { by } => {
                let unmet = by.iter().flat_map(|constraint| &constraint.unmet);
                let mut settings = unmet.filter_map(setting);
                let is_new = !std::mem::replace(&mut self.names_attribute, true);
                if let (Some((name, value)), Some(node), true) = (settings.next(), node, is_new) {
                    let purpose = format!("To allow it on {node}");
                    let [node, name, value] = [node, name, value].map(str::to_owned);
                    let measure = Measure::SetAttribute { node, name, value, transient: false };
                    self.add(Weight::Configures, &purpose, measure);
                }
            }
            Ban::NotOptedIn => {
                let is_new = !std::mem::replace(&mut self.allows_node, true);
                if let Some(node) = node.filter(|_| is_new) {
                    self.allow(of, node);
                }
            }
            Ban::NoPeer { of: peer, .. } => self.named.push(peer.clone()),
            _ => {}
        }
    }

    pub(super) fn allow(&mut self, resource: &str, node: &str) {
        let measure = Measure::Allow { resource: resource.to_owned(), node: node.to_owned() };
        self.add(Weight::Configures, &format!("To allow it on {node}"), measure);
    }

    fn undo_influence(&mut self, influence: &Influence, of: &str, node: Option<&str>) {
        match influence {
            Influence::Colocation(Colocated { with: other, because, .. })
            | Influence::Together { with: other, because, .. }
            | Influence::Wish { of: other, because, .. } => self.undo_all(because, other, node),
            Influence::Location { id, score, .. } if score.is_minus_infinite() => {
                let purpose = format!("To allow it on {}", node.unwrap_or("more nodes"));
                if id.starts_with("cli-") {
                    self.end(&purpose, Measure::Clear { resource: of.to_owned() });
                } else if !id.starts_with(DRBD_FENCE) {
                    let measure = Measure::DeleteConstraint { id: id.clone() };
                    self.add(Weight::Configures, &purpose, measure);
                }
            }
            _ => {}
        }
    }

    fn undo_obstacle(&mut self, obstacle: &Obstacle) {
        match obstacle {
            Obstacle::NoNode { resource, facts, nodes } => {
                self.undo_all(facts, resource, None);
                self.undo_verdicts(nodes, resource);
            }
            Obstacle::TooFew { of: Choice::Resources(members), .. } => {
                for (member, because) in members {
                    self.undo_all(because, member, None);
                }
            }
            Obstacle::TooFew { of: Choice::Instances { clone, nodes, .. }, .. } => {
                self.undo_verdicts(nodes, clone);
            }
            Obstacle::MayNotTouch { resource } => self.named.push(resource.clone()),
            Obstacle::NotPromotable { resource } => {
                let resource = resource.clone();
                let measure = Measure::Update { resource, option: "promotable", value: "true" };
                self.add(Weight::Configures, "If its agent can be promoted", measure);
            }
            Obstacle::Loop(order_loop) => {
                for id in order_loop.constraints() {
                    let measure = Measure::DeleteConstraint { id: id.to_owned() };
                    self.add(Weight::Configures, "To break the loop", measure);
                }
            }
            _ => {}
        }
    }

    fn undo_verdicts(&mut self, nodes: &[NodeVerdict], resource: &str) {
        for node in nodes {
            self.undo_all(&node.because, resource, Some(&node.node));
        }
    }
}

/// The value of a node attribute that would fulfil a condition, if there is only one.
fn setting(condition: &Condition) -> Option<(&str, &str)> {
    match condition {
        Condition::Attribute {
            name, comparison: Comparison::Equal, value: Some(value), ..
        } => Some((name, value)),
        _ => None,
    }
}
