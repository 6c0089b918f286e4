//! `resource list` and `resource show`.

use std::collections::BTreeMap;

use lockstep_daemon::api::client::Client;
use lockstep_daemon::api::types::{ActiveOn, ResourceStatus, Status};
use lockstep_engine::parse::{Document, ElementId};
use lockstep_model::cluster::{attributes, failures, status};
use lockstep_model::edit::{self, constrain, meta};
use serde::Serialize;

use super::describe;
use crate::cli::shared::arguments::Target;
use crate::cli::shared::failure::Outcome;
use crate::cli::shared::goal::problems_of;
use crate::cli::shared::live::Live;
use crate::cli::shared::lookup::find;
use crate::cli::shared::output;
use crate::cli::shared::status_text::look::Look;
use crate::cli::shared::status_text::problems::problems_text;
use crate::cli::shared::status_text::states::whereabouts;
use crate::cli::shared::status_text::tree;

#[derive(Debug, clap::Args)]
pub(crate) struct ListArgs {
    /// Print as JSON
    #[arg(long)]
    pub(crate) json: bool,
    #[command(flatten)]
    pub(crate) target: Target,
}

#[derive(Debug, clap::Args)]
pub(super) struct ShowArgs {
    resource: String,
    /// Print only its definition, with its passwords
    #[arg(long, conflicts_with = "json")]
    xml: bool,
    /// Print as JSON
    #[arg(long)]
    json: bool,
    #[command(flatten)]
    target: Target,
}

/// A resource, as printed by `--json`.
#[derive(Debug, Serialize)]
pub(crate) struct Row {
    pub(crate) id: String,
    /// `primitive`, `group`, …
    kind: String,
    /// Agent of a primitive.
    agent: Option<String>,
    parent: Option<String>,
    /// The nodes on which it is active; empty for groups, clones and bundles.
    active: Vec<ActiveOn>,
    enabled: bool,
    managed: bool,
    #[serde(skip)]
    depth: usize,
}

/// Failures of an operation on a node.
#[derive(Debug, Serialize)]
struct Failure {
    node: String,
    operation: String,
    count: String,
}

/// A resource with all details.
#[derive(Debug, Serialize)]
struct Shown {
    #[serde(flatten)]
    row: Row,
    failures: Vec<Failure>,
    /// Ids of the constraints that name it.
    constraints: Vec<String>,
    definition: String,
}

pub(super) fn list(arguments: &ListArgs) -> Outcome {
    let live = Live::new(&arguments.target)?;
    let status = live.status()?;
    let cib = if arguments.json { Some(live.cib()?) } else { live.cib_if_permitted()? };
    let Some(cib) = cib else {
        return output::print(&tree::tree(&status.resources, &status, Look::of_stdout()));
    };
    let rows = rows(&cib, &status.resources);
    if arguments.json {
        return output::json(&rows);
    }
    let lines: Vec<_> = rows.iter().map(|row| line(row, &status)).collect();
    output::print(&Look::of_stdout().states(&lines))
}

fn line(row: &Row, status: &Status) -> Vec<String> {
    let found = status.resources.iter().find(|resource| resource.id == row.id);
    let mut state = match (row.kind.as_str(), found) {
        ("primitive", Some(found)) => whereabouts(found, status),
        _ => String::new(),
    };
    for (holds, what) in [(!row.enabled, "disabled"), (!row.managed, "unmanaged")] {
        if holds {
            state = format!("{state} ({what})");
        }
    }
    let indented = format!("{:width$}{}", "", row.id, width = 2 * row.depth);
    let agent = row.agent.clone().unwrap_or_else(|| row.kind.clone());
    vec![indented, agent, state.trim().to_owned()]
}

/// All resources, each before its members.
pub(crate) fn rows(cib: &Document, statuses: &[ResourceStatus]) -> Vec<Row> {
    let all = edit::section(cib, "resources");
    let all = all.into_iter().flat_map(|e| cib.descendants(e));
    let resources = all.filter(|e| edit::is_resource(cib, *e));
    resources.map(|e| row(cib, e, statuses)).collect()
}

fn row(cib: &Document, resource: ElementId, statuses: &[ResourceStatus]) -> Row {
    let id = cib.id(resource).unwrap_or_default().to_owned();
    let found = statuses.iter().find(|status| status.id == id);
    let above = edit::with_parents(cib, resource);
    let no = |name, is_no: &dyn Fn(&str) -> bool| {
        let mut all = above.clone();
        all.any(|e| meta::get(cib, e, name).is_some_and(is_no))
    };
    Row {
        kind: cib.name(resource).to_owned(),
        agent: found.map(|status| status.agent.clone()),
        parent: edit::parent(cib, resource).and_then(|e| cib.id(e).map(str::to_owned)),
        active: found.map(|status| status.active.clone()).unwrap_or_default(),
        enabled: !no("target-role", &|text| text.eq_ignore_ascii_case("stopped")),
        managed: !no("is-managed", &|text| !edit::is_true(text))
            && !no("maintenance", &edit::is_true),
        depth: above.clone().count() - 1,
        id,
    }
}

pub(super) fn show(arguments: &ShowArgs) -> Outcome {
    let live = Live::new(&arguments.target)?;
    let status = live.ask(Client::status_with_problems)?;
    let cib = live.cib()?;
    let resource = find(&cib, &arguments.resource)?;
    let mut definition = String::new();
    cib.write_xml(resource, &mut definition);
    let shown = Shown {
        row: row(&cib, resource, &status.resources),
        failures: failures(&cib, resource),
        constraints: constrain::naming(&cib, &arguments.resource),
        definition,
    };
    if arguments.json {
        return output::json(&shown);
    }
    if arguments.xml {
        return output::print(shown.definition.trim_start());
    }
    let look = Look::of_stdout();
    let inside = cib.subtree(resource).filter(|e| edit::is_resource(&cib, *e));
    let inside: Vec<Row> = inside
        .map(|e| row(&cib, e, &status.resources))
        .map(|row| Row { depth: row.depth - shown.row.depth, ..row })
        .collect();
    let mut text = look.states(&Vec::from_iter(inside.iter().map(|row| line(row, &status)))) + "\n";
    text += &problems_text(problems_of(&status, |id| inside.iter().any(|row| row.id == id)), look);
    text += &describe::settings(&cib, resource, look);
    let around = edit::with_parents(&cib, resource).skip(1).filter_map(|e| cib.id(e));
    let ids: Vec<String> =
        around.flat_map(|id| constrain::naming(&cib, id)).chain(shown.constraints).collect();
    text += &describe::constraints(&cib, &ids, look);
    let failures = shown.failures.into_iter().map(|one| vec![one.node, one.operation, one.count]);
    text += &output::section("Fail counts", &output::table(&Vec::from_iter(failures)));
    // Scripts read the definition from here.
    if look.columns.is_none() {
        text += describe::definition(cib, resource).trim_start();
    }
    output::print(&format!("{}\n", text.trim_end()))
}

/// Fail counts of a resource's primitives.
fn failures(cib: &Document, resource: ElementId) -> Vec<Failure> {
    let inside = edit::primitives(cib, resource);
    let mut counts: BTreeMap<(String, String), String> = BTreeMap::new();
    for node in status::node_names(cib) {
        for (name, value) in attributes::transient_pairs(cib, &node) {
            let of = failures::resource_of(name);
            let of = of.map(|id| id.split_once(':').map_or(id, |(id, _)| id));
            let counted = name.strip_prefix("fail-count-");
            if let (Some(counted), Some(of)) = (counted, of)
                && inside.contains(of)
            {
                let operation = counted.replace('#', " ");
                counts.insert((node.clone(), operation), value.to_owned());
            }
        }
    }
    let all = counts.into_iter();
    all.map(|((node, operation), count)| Failure { node, operation, count }).collect()
}
