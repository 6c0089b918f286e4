//! Names the nodes on which the agent `ping` gets no answer.

use lockstep_engine::Severity;
use lockstep_model::controller::health::gateways::{NO_ANSWER, Ping, pings};

use super::{Overview, Problem, Seen, listed};

/// Adds one warning for each such resource, with all nodes that reach none of its hosts.
pub(super) fn add(seen: &Seen<'_>, overview: &mut Overview) {
    let state = &seen.cluster.state;
    for Ping { id, hosts, attribute } in pings(seen.cib) {
        let cut_off = state.nodes.iter().zip(state.node_states.iter()).filter(|(_, now)| {
            now.online && now.attributes.get(attribute).is_some_and(|value| &**value == NO_ANSWER)
        });
        let nodes = Vec::from_iter(cut_off.map(|(node, _)| node.name.clone()));
        if nodes.is_empty() {
            continue;
        }
        let (on, hosts) = (listed(&nodes), hosts.unwrap_or("the gateway"));
        let problem =
            Problem::new(Severity::Warning, format!("{hosts} cannot be reached from {on}"))
                .because(&format!("{id} gets no answer there"))
                .advised(format!("repair the network between {on} and {hosts}"));
        overview.problems.push(nodes.iter().fold(problem, |problem, node| problem.at(node)));
    }
}
