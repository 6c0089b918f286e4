//! Measures that no single reason calls for. Many of them do not help, so they are only for callers
//! that try them first.

use std::collections::{BTreeMap, BTreeSet};

use super::measure::{Measure, Proposal, Weight};
use super::undo::Undoing;
use crate::base::id::ResourceId;
use crate::base::value::Score;
use crate::output::explain::{Ban, Explainer, Influence, ResourceExplanation, Step, Why};
use crate::plan::config::{NodeKind, PlacementStrategy, Role, Variant};
use crate::plan::constraint::Colocation;

/// Upper bound on the resources that are followed from one that does not run.
const RESOURCES_FOLLOWED: usize = 32;

impl Explainer<'_> {
    /// Everything that might help a resource to run: measures for it, for the resources that it
    /// needs, for nodes and for the cluster. Those closest to the resource come first.
    ///
    /// Nothing here has been tried. Apply a proposal to a copy of the CIB before showing it.
    #[must_use]
    pub fn proposals(&self, resource: ResourceId) -> Vec<Proposal> {
        let mut found = Undoing::default();
        let mut concerned = vec![resource];
        let mut seen = BTreeSet::from([resource]);
        for at in 0..RESOURCES_FOLLOWED {
            let Some(&id) = concerned.get(at) else {
                break;
            };
            self.propose_for(id, &mut found);
            let named = found.named.drain(..).filter_map(|name| self.named(&name));
            let around = self.state().resources[id].parent;
            concerned.extend(named.chain(around).filter(|id| seen.insert(*id)));
        }
        self.propose_for_nodes(&mut found);
        self.propose_for_cluster(&mut found);
        self.propose_without_colocations(&seen, &mut found);
        found.found
    }

    fn propose_for(&self, id: ResourceId, found: &mut Undoing) {
        let explanation = self.resource(id, None);
        self.undo_causes(&explanation, true, found);
        let blocked = explanation.actions.iter().flat_map(|action| &action.blocked);
        found.named.extend(blocked.filter_map(|step| match step {
            Step::Action { action, .. } => action.subject.clone(),
            Step::Fact(_) => None,
        }));
        allow_anywhere(&explanation, found);
        self.override_inherited(id, found);
        self.propose_promotion(id, found);
    }

    /// A template, the defaults or a member can have the option that keeps a resource down.
    fn override_inherited(&self, id: ResourceId, found: &mut Undoing) {
        let mut primitives = self.primitives(id);
        primitives.truncate(RESOURCES_FOLLOWED);
        for configured in primitives.into_iter().map(|id| &self.state().resources[id]) {
            let name = &configured.config_id;
            let mut update = |purpose: String, option, value| {
                let measure = Measure::Update { resource: name.clone(), option, value };
                found.add(Weight::Configures, &purpose, measure);
            };
            match configured.meta.target_role {
                Some(Role::Stopped) => {
                    update(format!("To let {name} run"), "target-role", "Started")
                }
                Some(Role::Unpromoted) => {
                    update(format!("To let {name} be promoted"), "target-role", "Promoted");
                }
                _ => {}
            }
            if !configured.meta.managed {
                update(format!("To have {name} managed"), "is-managed", "true");
            }
        }
        if let Variant::Clone(clone) = &self.state().resources[id].variant
            && clone.max == 0
        {
            let resource = self.name(id);
            let purpose = format!("To give {resource} an instance on each node");
            let measure = Measure::Update { resource, option: "clone-max", value: "" };
            found.add(Weight::Configures, &purpose, measure);
        }
    }

    /// Where nothing is promoted: undoes what prevents it, and gives a score to instances without one.
    /// A score that the agent gave is never replaced.
    fn propose_promotion(&self, id: ResourceId, found: &mut Undoing) {
        let Some(clone) = self.promotable_around(id) else {
            return;
        };
        if !self.places(clone, Some(Role::Promoted)).is_empty() {
            return;
        }
        for (instance, node) in self.placed_instances(clone) {
            let place = self.node_name(node);
            for why in self.barred(clone, instance, node, 1) {
                found.undo(&why, &self.name(clone), Some(&place));
            }
            let scores = self.promotion_scores(instance, node);
            if let Some(first) = scores.first()
                && scores.iter().all(|score| score.value.is_none())
            {
                let purpose = format!(
                    "Only if the agent of {} sets no promotion score by itself, and the data on \
                     {place} is up to date",
                    self.name(first.of)
                );
                let (node, name) = (self.node_name(first.holder), first.attribute.clone());
                let value = "1000".to_owned();
                let measure = Measure::SetAttribute { node, name, value, transient: true };
                found.add(Weight::Overrides, &purpose, measure);
            }
        }
    }

    /// Mandatory colocations may contradict each other, although each could be met alone.
    fn propose_without_colocations(&self, concerned: &BTreeSet<ResourceId>, found: &mut Undoing) {
        let is_mandatory = |score: Score| score == Score::INFINITY || score.is_minus_infinite();
        let colocations = self.decided.constraints.colocations.iter().filter(|one| {
            let is_for_role = one.dependent_role.or(one.primary_role) >= Some(Role::Unpromoted);
            // One for a role keeps a service with the current data.
            one.explicit
                && is_mandatory(one.score)
                && !is_for_role
                && concerned.contains(&one.dependent)
        });
        let mut by_dependent: BTreeMap<ResourceId, Vec<&Colocation>> = BTreeMap::new();
        for colocation in colocations {
            by_dependent.entry(colocation.dependent).or_default().push(colocation);
        }
        // If another resource is merely down, that one has to be helped.
        let is_placed = |one: &&Colocation| !self.places(one.primary, None).is_empty();
        let doubtful = by_dependent.into_values().filter(|all| {
            all.iter().all(is_placed)
                && (all.len() > 1 || all.iter().any(|one| one.score.is_negative()))
        });
        for Colocation { id, .. } in doubtful.flatten().take(RESOURCES_FOLLOWED) {
            let purpose = format!("To place it without colocation {id}");
            found.add(Weight::Overrides, &purpose, Measure::DeleteConstraint { id: id.clone() });
        }
    }

    fn propose_for_nodes(&self, found: &mut Undoing) {
        for &id in &self.state().nodes_by_name {
            let (node, state) = (&self.state().nodes[id], &self.state().node_states[id]);
            let name = &node.name;
            if node.kind == NodeKind::Cluster && (!state.online || state.pending || state.shutdown)
            {
                let purpose = format!("To bring {name} back, on that machine");
                found.add(Weight::Outside, &purpose, Measure::Start { node: name.clone() });
            }
            for (attribute, value) in self.health_attributes(id) {
                if ["red", "yellow"].iter().any(|bad| bad.eq_ignore_ascii_case(&value)) {
                    let purpose =
                        format!("Once the cause of {attribute}={value} on {name} is fixed");
                    let (node, name, value) = (name.clone(), attribute, "green".to_owned());
                    let measure = Measure::SetAttribute { node, name, value, transient: true };
                    found.add(Weight::Outside, &purpose, measure);
                }
            }
        }
    }

    fn propose_for_cluster(&self, found: &mut Undoing) {
        let options = &self.world.config.options;
        let mut unset = |purpose, option| {
            found.add(Weight::Overrides, purpose, Measure::Unset { option });
        };
        if options.placement_strategy != PlacementStrategy::Default {
            unset("If the nodes can carry more than their capacities say", "placement-strategy");
        }
        if options.shutdown_lock {
            unset("To release the resources of nodes that were shut down", "shutdown-lock");
        }
    }
}

/// Allows a resource on each node that only lacks a location constraint, or has one with a negative score.
fn allow_anywhere(explanation: &ResourceExplanation, found: &mut Undoing) {
    for node in &explanation.nodes {
        if node.because.contains(&Why::Ban(Ban::NotOptedIn)) {
            found.allow(&explanation.resource, &node.node);
        }
        for why in &node.because {
            if let Why::Score(Influence::Location { id, score, .. }) = why
                && score.is_negative()
                && !score.is_minus_infinite()
            {
                let purpose = format!("To allow it on {}", node.node);
                found.add(
                    Weight::Configures,
                    &purpose,
                    Measure::DeleteConstraint { id: id.clone() },
                );
            }
        }
    }
}
