//! Problems of the connections between machines.

use std::collections::{BTreeMap, BTreeSet};

use lockstep_base::text::listed;
use lockstep_engine::Severity;
use lockstep_model::controller::health::{Path, path};

use super::OwnFacts;
use crate::analysis::problems::Problem;
use crate::api::types::ControllerLinks;

/// One problem for each node that reaches the leader, but not all controllers. It is lost if one of those comes to lead.
/// A broken path between two controllers is a problem of its own.
pub(super) fn unconnected(facts: &[OwnFacts], broken: &BTreeSet<Path>) -> Vec<Problem> {
    let is_awaited = |node: &String| facts.iter().any(|facts| facts.awaited.contains_key(node));
    let mut unreached: BTreeMap<&str, Vec<String>> = BTreeMap::new();
    for OwnFacts { node: controller, unconnected, .. } in facts {
        let is_broken = |node: &String| broken.contains(&path(node, controller));
        for node in unconnected.iter().filter(|node| !is_awaited(node) && !is_broken(node)) {
            unreached.entry(node).or_default().push(controller.clone());
        }
    }
    let problem = |(node, mut controllers): (&str, Vec<String>)| {
        controllers.sort();
        let controllers = listed(&controllers);
        Problem::new(
            Severity::Warning,
            format!("{node} cannot reach the controller of {controllers}"),
        )
        .because(&format!("if that controller becomes the leader, {node} counts as lost"))
        .at(node)
        .advised("check the routes and firewalls between them. This shows the addresses:")
        .helped_by("lockstep cluster links")
    };
    unreached.into_iter().map(problem).collect()
}

/// One problem for each link that is down somewhere. A controller that answers on no link has a problem of its own.
pub(super) fn problems(facts: &[OwnFacts]) -> Vec<Problem> {
    let mut down: BTreeMap<usize, BTreeSet<String>> = BTreeMap::new();
    for OwnFacts { node: from, links: controllers, link_numbers, .. } in facts {
        for ControllerLinks { node: to, links } in controllers {
            let answers = links.iter().any(|link| link.connected == Some(true));
            for (place, link) in links.iter().enumerate() {
                if answers && link.connected == Some(false) {
                    let pair = format!("between {} and {}", from.min(to), from.max(to));
                    down.entry(link_numbers.at(place)).or_default().insert(pair);
                }
            }
        }
    }
    let problem = |(number, pairs)| {
        let pairs = Vec::from_iter(pairs).join(", ");
        Problem::new(Severity::Warning, format!("Link {number} is down"))
            .because(&format!("{pairs}; another link carries the traffic"))
            .helped_by("lockstep cluster links")
            .advised("check its cables, switches and firewalls. This shows its addresses:")
    };
    down.into_iter().map(problem).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::api::types::LinkText;

    fn finds(from: &str, to: &str, connected: [bool; 2]) -> OwnFacts {
        let links = connected.map(|is| LinkText { address: String::new(), connected: Some(is) });
        let links = vec![ControllerLinks { node: to.into(), links: links.into() }];
        OwnFacts { node: from.into(), links, ..OwnFacts::default() }
    }

    #[test]
    fn a_broken_link_is_one_problem_and_a_dead_machine_is_not_a_broken_link() {
        let facts = [
            finds("n1", "n2", [true, false]),
            finds("n2", "n1", [true, false]),
            finds("n1", "n3", [false, false]),
        ];
        let texts: Vec<String> = problems(&facts).into_iter().map(|problem| problem.text).collect();
        assert_eq!(texts, ["Link 1 is down: between n1 and n2; another link carries the traffic"]);
    }

    #[test]
    fn a_node_that_misses_a_follower_is_a_warning_unless_the_leader_waits_for_it() {
        let follower =
            OwnFacts { node: "n2".into(), unconnected: vec!["n3".into()], ..OwnFacts::default() };
        let found = unconnected(std::slice::from_ref(&follower), &BTreeSet::new());
        assert_eq!(found[0].headline(), "n3 cannot reach the controller of n2");
        let leader = OwnFacts { awaited: [("n3".into(), 5)].into(), ..OwnFacts::default() };
        assert_eq!(unconnected(&[follower, leader], &BTreeSet::new()), []);
    }
}
