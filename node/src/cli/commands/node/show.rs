//! `lockstep node list` and `node show`.

use lockstep_base::clock;
use lockstep_daemon::analysis::redact::without_secret;
use lockstep_daemon::api::client::Client;
use lockstep_daemon::api::types::CapacityStatus;
use lockstep_model::cluster::{attributes, status};
use serde::Serialize;

use crate::cli::shared::arguments::Target;
use crate::cli::shared::failure::Outcome;
use crate::cli::shared::live::{Live, if_permitted, node_name};
use crate::cli::shared::lookup::no_such;
use crate::cli::shared::output::{self, section, table};
use crate::cli::shared::status_text::look::Look;
use crate::cli::shared::status_text::problems::problems_text;
use crate::cli::shared::status_text::states::{fencings, node_load, node_state};

/// A node, as printed by `node list --json`.
#[derive(Debug, Serialize)]
struct NodeRow {
    name: String,
    id: String,
    online: bool,
    connected: bool,
    standby: bool,
    maintenance: bool,
    resources: usize,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    capacities: Vec<CapacityStatus>,
    /// The state and the capacities as text.
    #[serde(skip)]
    state: String,
    #[serde(skip)]
    load: Option<String>,
}

pub(super) fn list(target: &Target, json: bool) -> Outcome {
    let live = Live::new(target)?;
    let present = live.status()?;
    let cib = live.cib_if_permitted()?;
    let all = present.nodes.iter().chain(&present.remote_nodes);
    let rows = all.map(|node| {
        let is = |state: &str| node.states.iter().any(|known| known == state);
        let here = present.resources.iter();
        NodeRow {
            name: node.name.clone(),
            // A remote node has the name of its connection resource.
            id: cib
                .as_ref()
                .and_then(|cib| status::node_id(cib, &node.name))
                .unwrap_or_else(|| node.name.clone()),
            online: node.online,
            connected: node.connected,
            standby: is("standby"),
            maintenance: is("maintenance"),
            resources: here.filter(|r| r.role_on(&node.name).is_some()).count(),
            capacities: node.capacities.clone(),
            state: node_state(node),
            load: node_load(node),
        }
    });
    let rows: Vec<_> = rows.collect();
    if json {
        return output::json(&rows);
    }
    let lines: Vec<_> = rows.iter().map(line).collect();
    output::print(&output::table(&lines))
}

fn line(row: &NodeRow) -> Vec<String> {
    let count = match row.resources {
        1 => "1 resource".to_owned(),
        count => format!("{count} resources"),
    };
    [row.name.clone(), row.state.clone(), count].into_iter().chain(row.load.clone()).collect()
}

pub(super) fn describe(given: &str, target: &Target) -> Outcome {
    let live = Live::new(target)?;
    let (present, cib) = (live.ask(Client::status_with_problems)?, live.cib_if_permitted()?);
    let name = &node_name(&present, given);
    let Some(node) = present.all_nodes().find(|node| node.name == *name) else {
        return Err(no_such(
            "node",
            given,
            present.all_nodes().map(|node| node.name.as_str()),
            "lockstep node list",
        ));
    };
    let mut members = if_permitted(live.members())?.into_iter().flat_map(|answer| answer.members);
    let member = members.find(|member| member.node == *name);
    let drill = present
        .reserve
        .iter()
        .flat_map(|reserve| &reserve.machines)
        .find(|drill| drill.node == *name);
    let facts = [
        ("state", Some(node_state(node))),
        ("capacity in use", node_load(node)),
        (
            "online since",
            cib.as_ref().and_then(|cib| status::member_since(cib, name)).map(clock::date_and_time),
        ),
        ("controller", member.map(|member| format!("{} at {}", member.role, member.address))),
        ("can be spared", drill.map(|drill| if drill.survived { "yes" } else { "no" }.to_owned())),
    ];
    let facts = facts.into_iter().filter_map(|(label, value)| Some(vec![label.to_owned(), value?]));
    let services = present.resources.iter().filter(|one| !one.is_fence_device());
    let services =
        services.filter_map(|one| Some(vec![one.id.clone(), one.role_on(name)?.to_owned()]));
    let pairs = cib.iter().flat_map(|cib| {
        [attributes::permanent_pairs(cib, name), attributes::transient_pairs(cib, name)].concat()
    });
    let pairs = pairs
        .filter(|(name, _)| !name.starts_with('#'))
        .map(|(name, value)| vec![name.to_owned(), without_secret(name, value)]);
    let text = [
        section(name, &table(&Vec::from_iter(facts))),
        problems_text(
            present.amiss.iter().flatten().filter(|problem| problem.nodes.contains(name)),
            Look::of_stdout(),
        ),
        section("Services", &table(&Vec::from_iter(services))),
        section("Attributes", &table(&Vec::from_iter(pairs))),
        fencings(
            present.fencing.iter().filter(|fencing| fencing.target == *name),
            Look::of_stdout(),
        ),
    ];
    output::print(&format!("{}\n", text.concat().trim_end()))
}
