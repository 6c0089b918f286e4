//! Names the nodes on which the agent `ping` gets no answer. Its monitor succeeds there, and only sets an attribute.

use lockstep_engine::Severity;
use lockstep_model::edit::nvpairs::Pairs;
use lockstep_model::edit::update::{agent, template};

use super::{Overview, Problem, Seen, listed};

/// Adds one warning for each such resource, with all nodes that reach none of its hosts.
pub(super) fn add(seen: &Seen<'_>, overview: &mut Overview) {
    let (cib, state) = (seen.cib, &seen.cluster.state);
    let elements = state.resources.iter().filter_map(|resource| resource.element);
    let is_ping = |it: &_| agent(cib, *it).is_some_and(|agent| agent.kind == "ping");
    let mut pings = Vec::from_iter(elements.filter(is_ping));
    pings.dedup();
    for ping in pings {
        let owners = [Some(ping), template(cib, ping)];
        let parameter =
            |name| owners.iter().flatten().find_map(|it| Pairs::parameters(*it).get(cib, name));
        let attribute = parameter("name").unwrap_or("pingd");
        let cut_off = state.nodes.iter().zip(state.node_states.iter()).filter(|(_, now)| {
            now.online && now.attributes.get(attribute).is_some_and(|value| &**value == "0")
        });
        let nodes = Vec::from_iter(cut_off.map(|(node, _)| node.name.clone()));
        if nodes.is_empty() {
            continue;
        }
        let (on, hosts) = (listed(&nodes), parameter("host_list").unwrap_or("the gateway"));
        let problem =
            Problem::new(Severity::Warning, format!("{hosts} cannot be reached from {on}"))
                .because(&format!("{} gets no answer there", cib.id(ping).unwrap_or("ping")))
                .advised(format!("repair the network between {on} and {hosts}"));
        overview.problems.push(nodes.iter().fold(problem, |problem, node| problem.at(node)));
    }
}
