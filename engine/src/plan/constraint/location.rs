//! Reads `rsc_location`: preferences of resources for nodes.

use std::cell::OnceCell;

use super::pattern::{Groups, Match, Pattern};
use super::set::{Set, Shape, Side};
use super::{Ignored, Location, Reader};
use crate::base::id::{NodeId, ResourceId};
use crate::base::value::{BAD_INPUT, Score};
use crate::cib::diagnostic::Diagnostic;
use crate::cib::parse::{ElementId, names};
use crate::cib::rule::{self, Facts, Rule, Submatches};
use crate::plan::config::{Attributes, NodeKind, Role};
use crate::plan::score::ProbeMode;

/// A resource that a location constraint applies to.
struct Target<'w> {
    element: ElementId,
    id: &'w str,
    resource: ResourceId,
    /// The role of the resource's set, if any.
    role: Option<&'w str>,
    /// The score of that set, if any.
    score: Option<&'w str>,
    /// The groups that `rsc-pattern` captured from the resource's name.
    groups: Option<Groups>,
}

pub(super) fn read(reader: &mut Reader<'_>, element: ElementId, id: &str) {
    let sides = [Side { name: names::RSC, detail: names::ROLE }];
    match reader.shape(element, id, &sides) {
        None => {}
        Some(Shape::Simple) => read_simple(reader, element, id),
        Some(Shape::Sets(sets)) => {
            for set in &sets {
                if read_set(reader, element, id, set).is_err() {
                    return;
                }
            }
        }
    }
}

fn read_set(
    reader: &mut Reader<'_>,
    element: ElementId,
    id: &str,
    set: &Set<'_>,
) -> Result<(), Ignored> {
    if set.id.is_none() {
        reader.error(element, format!("Ignoring resource_set without id in constraint '{id}'"));
        return Err(Ignored);
    }
    let score = set.element.and_then(|set| reader.text(set, names::SCORE));
    for name in &set.members {
        let resource = reader.member(element, set, name).ok_or(Ignored)?;
        reader.locate(Target { element, id, resource, role: set.role, score, groups: None });
    }
    Ok(())
}

fn read_simple(reader: &mut Reader<'_>, element: ElementId, id: &str) {
    let target =
        |resource, groups| Target { element, id, resource, role: None, score: None, groups };
    if let Some(name) = reader.text(element, names::RSC) {
        match reader.lookup.resource(name) {
            Some(resource) => reader.locate(target(resource, None)),
            None => reader.warning(
                element,
                format!("Ignoring constraint '{id}' because resource '{name}' does not exist"),
            ),
        }
    }
    let Some(text) = reader.text(element, names::RSC_PATTERN) else {
        return;
    };
    let Some(pattern) = Pattern::parse(text) else {
        let message =
            format!("Ignoring constraint '{id}' because rsc-pattern has invalid value '{text}'");
        reader.error_at(element, names::RSC_PATTERN, message);
        return;
    };
    let state = reader.state;
    for &resource in &state.top {
        match pattern.matches(&state.resources[resource].id) {
            Some(Match::Direct(groups)) => reader.locate(target(resource, Some(groups))),
            Some(Match::Inverted) => reader.locate(target(resource, None)),
            None => {}
        }
    }
}

impl Reader<'_> {
    fn locate(&mut self, target: Target<'_>) {
        let node = self.text(target.element, names::NODE);
        let score = target.score.or_else(|| self.text(target.element, names::SCORE));
        match (node, score) {
            (Some(node), Some(score)) => self.locate_on(target, node, score),
            _ => self.locate_by_rule(target),
        }
    }

    fn locate_on(&mut self, target: Target<'_>, node: &str, score: &str) {
        let Target { element, id, .. } = target;
        // The node may be added later, so this is not an error.
        let Some(node) = self.lookup.node(node) else {
            return;
        };
        let Some(score) = self.score(score) else {
            let message =
                format!("Ignoring location constraint {id} because '{score}' is not a valid score");
            self.error_at(element, names::SCORE, message);
            return;
        };
        let role = target.role.or_else(|| self.text(element, names::ROLE));
        let Ok(role) = self.location_role(element, id, role) else {
            return;
        };
        let nodes = vec![(node, score)];
        self.add_location(id, &target, role, nodes);
    }

    fn add_location(
        &mut self,
        id: &str,
        target: &Target<'_>,
        role: Option<Role>,
        nodes: Vec<(NodeId, Score)>,
    ) {
        let discovery = self.discovery(target.element);
        self.constraints.locations.push(Location {
            id: id.to_owned(),
            resource: target.resource,
            role,
            nodes,
            discovery,
        });
    }

    fn discovery(&mut self, element: ElementId) -> ProbeMode {
        let Some(text) = self.text(element, names::RESOURCE_DISCOVERY) else {
            return ProbeMode::Always;
        };
        match text.to_ascii_lowercase().as_str() {
            "always" => ProbeMode::Always,
            "never" => ProbeMode::Never,
            "exclusive" => ProbeMode::Exclusive,
            _ => {
                let message =
                    format!("Invalid resource-discovery value {text} in location constraint");
                self.error_at(element, names::RESOURCE_DISCOVERY, message);
                ProbeMode::Always
            }
        }
    }

    /// The role that restricts a location. `Unpromoted` does not restrict it, because an instance
    /// is unpromoted before it is promoted.
    fn location_role(
        &mut self,
        element: ElementId,
        id: &str,
        text: Option<&str>,
    ) -> Result<Option<Role>, Ignored> {
        let role = self.role_or(element, text, |text| {
            format!("Ignoring location constraint {id} because '{text}' is not a valid role")
        })?;
        Ok(role.filter(|&role| role != Role::Unpromoted))
    }

    fn locate_by_rule(&mut self, target: Target<'_>) {
        let Target { element, id, .. } = target;
        let Some(written) = self.document.child_by(element, names::RULE) else {
            return;
        };
        let Some(rule_element) = self.config.ids.resolve(self.document, written) else {
            self.dangling_reference(written);
            return;
        };
        let rule = match Rule::read(self.document, &self.config.ids, rule_element) {
            Ok(rule) => rule,
            Err(fault) => {
                let message = fault.diagnostic(self.document);
                self.evaluation.messages.push(message);
                return;
            }
        };
        for fault in rule.faults() {
            let message = fault.diagnostic(self.document);
            self.evaluation.messages.push(message);
        }
        let Some(rule_id) = self.document.id(rule_element) else {
            return;
        };
        let role = self.text(rule_element, names::ROLE);
        if let Some(text) = role
            && Role::parse(text).is_none()
        {
            let message = format!(
                "Ignoring location constraint '{id}' because rule '{rule_id}' has invalid role \
                 '{text}'"
            );
            self.error_at(rule_element, names::ROLE, message);
            return;
        }
        let Ok(role) = self.location_role(rule_element, id, role) else {
            return;
        };
        let Some(source) = self.score_source(rule_element) else {
            return;
        };
        let nodes = self.cached_matching_nodes(&target, rule, source);
        self.add_location(rule_id, &target, role, nodes);
    }

    /// The source of a rule's score. `None` (with a diagnostic) if there is none.
    fn score_source(&mut self, rule: ElementId) -> Option<ScoreSource> {
        if let Some(attribute) = self.text(rule, names::SCORE_ATTRIBUTE) {
            return Some(ScoreSource::Attribute(attribute.to_owned()));
        }
        let id = self.document.id(rule).unwrap_or_default();
        let Some(text) = self.text(rule, names::SCORE) else {
            let message = format!(
                "Ignoring location constraint rule {id} because neither score nor score-attribute \
                 was specified"
            );
            self.error(rule, message);
            return None;
        };
        let score = self.score(text);
        if score.is_none() {
            let message = format!(
                "Ignoring location constraint rule {id} because '{text}' is not a valid score: \
                 {BAD_INPUT}"
            );
            self.error_at(rule, names::SCORE, message);
        }
        score.map(ScoreSource::Fixed)
    }

    /// Like [`Reader::matching_nodes`]. If many resources follow the same node attribute, their
    /// equal rules are evaluated once.
    fn cached_matching_nodes(
        &mut self,
        target: &Target<'_>,
        rule: Rule,
        source: ScoreSource,
    ) -> Vec<(NodeId, Score)> {
        let resource = &self.state.resources[target.resource];
        let is_the_same_for_all = target.groups.is_none()
            && rule.depends_only_on_node()
            && !resource.targets_host()
            && !resource.parameters.depends_on_node();
        if !is_the_same_for_all {
            return self.matching_nodes(target, &rule, &source);
        }
        let mut recent = self.recent_rules.iter();
        if let Some(known) = recent.find(|known| known.rule == rule && known.source == source) {
            // Rules in parameters can cause messages, and a recheck.
            let _ = resource.parameters_on(&mut self.evaluation, None);
            return known.nodes.clone();
        }
        let messages = self.evaluation.messages.len();
        let nodes = self.matching_nodes(target, &rule, &source);
        // Messages have to be repeated for each resource.
        if self.evaluation.messages.len() == messages && !nodes.is_empty() {
            self.recent_rules.truncate(MAX_RECENT_RULES - 1);
            self.recent_rules.insert(0, EvaluatedRule { rule, source, nodes: nodes.clone() });
        }
        nodes
    }

    /// The nodes for which a rule matches, with the score for each.
    fn matching_nodes(
        &mut self,
        target: &Target<'_>,
        rule: &Rule,
        source: &ScoreSource,
    ) -> Vec<(NodeId, Score)> {
        let state = self.state;
        let resource = &state.resources[target.resource];
        let parts = target.groups.as_ref().map(|groups| Submatches { text: &resource.id, groups });
        let same_everywhere = OnceCell::new();
        let varies = resource.parameters.depends_on_node();
        let mut nodes = Vec::new();
        for &node in &state.nodes_by_name {
            let attributes = &*state.node_states[node].attributes;
            let here: Attributes;
            let parameters = if varies {
                here = resource.parameters_on(&mut self.evaluation, Some(attributes));
                &here
            } else {
                let evaluation = &mut self.evaluation;
                same_everywhere.get_or_init(|| resource.parameters_on(evaluation, None))
            };
            let facts = Facts {
                node: Some(attributes as &dyn rule::Lookup),
                parameters: Some(parameters as &dyn rule::Lookup),
                meta: Some(&resource.meta_text as &dyn rule::Lookup),
                submatches: parts,
                ..Facts::at(self.evaluation.now())
            };
            if !rule.holds(&facts, &mut self.evaluation.recheck_by) {
                continue;
            }
            let score = match source {
                ScoreSource::Fixed(score) => Some(*score),
                ScoreSource::Attribute(name) => {
                    let name = match parts {
                        Some(parts) => parts.expand(name),
                        None => name.into(),
                    };
                    self.attribute_score(target, node, &name)
                }
            };
            nodes.extend(score.map(|score| (node, score)));
        }
        nodes
    }

    /// The score in a node attribute. With `container-attribute-target=host`, the attribute of the
    /// guest's host counts.
    fn attribute_score(&mut self, target: &Target<'_>, node: NodeId, name: &str) -> Option<Score> {
        let state = self.state;
        let of_host = state.resources[target.resource].targets_host();
        let node = if of_host && state.nodes[node].kind == NodeKind::Guest {
            let connection = state.nodes[node].connection?;
            let launcher = state.resources[connection].launcher?;
            *state.resource_states[launcher].active_on.first()?
        } else {
            node
        };
        let text = state.node_states[node].attributes.get(name).filter(|text| !text.is_empty())?;
        let score = self.score(text);
        if score.is_none() {
            let node = &state.nodes[node].name;
            let message = format!(
                "Ignoring rule score-attribute {name} of {} on {node}: no score",
                target.id
            );
            let message = Diagnostic::warning(target.element, message).event();
            self.evaluation.messages.push(message);
        }
        score
    }
}

/// A rule with its result, which is the same for all resources.
pub(super) struct EvaluatedRule {
    rule: Rule,
    source: ScoreSource,
    nodes: Vec<(NodeId, Score)>,
}

/// Number of evaluated rules that are kept. Clusters have few different rules.
const MAX_RECENT_RULES: usize = 8;

/// Where a rule's score comes from.
#[derive(PartialEq)]
enum ScoreSource {
    Fixed(Score),
    /// A node attribute. `%0` to `%9` in its name stand for parts of the resource's name.
    Attribute(String),
}
