//! Finds the nodes on which the agent `ping` gets no answer. Its monitor succeeds there, and only sets an attribute.

use lockstep_engine::parse::Document;

use crate::edit;
use crate::edit::nvpairs::Pairs;
use crate::edit::update::{agent, template};

/// A resource of the agent `ping`.
pub struct Ping<'c> {
    pub id: &'c str,
    pub hosts: Option<&'c str>,
    /// The node attribute that it sets.
    pub attribute: &'c str,
}

/// The value of that attribute on a node that reaches none of the hosts.
pub const NO_ANSWER: &str = "0";

pub fn pings(cib: &Document) -> impl Iterator<Item = Ping<'_>> {
    let all = edit::section(cib, "resources").into_iter().flat_map(|it| cib.descendants(it));
    let is_ping = |it: &_| {
        edit::is_resource(cib, *it) && agent(cib, *it).is_some_and(|agent| agent.kind == "ping")
    };
    all.filter(is_ping).map(|ping| {
        let owners = [Some(ping), template(cib, ping)];
        let parameter =
            |name| owners.iter().flatten().find_map(|it| Pairs::parameters(*it).get(cib, name));
        Ping {
            id: cib.id(ping).unwrap_or("ping"),
            hosts: parameter("host_list"),
            attribute: parameter("name").unwrap_or("pingd"),
        }
    })
}
