//! Warns of a change that concerns a service on a node that is shut down, or has no connection.

use lockstep_base::text::listed;
use lockstep_engine::Cluster;
use lockstep_engine::parse::Document;
use lockstep_model::cluster::status::{has_left_in_order, pacemaker};
use lockstep_model::cluster::view::is_in_maintenance;
use lockstep_model::cluster::view::left_behind::{self, Fate, LeftBehind};

use crate::cli::shared::live::Live;

pub(super) fn danger(cib: &Document, changed: &Document) -> Option<String> {
    let dangers = to_services(cib, changed).into_iter().chain(to_nodes(cib, changed));
    dangers.reduce(|all, next| format!("{all}\n{next}"))
}

pub(super) fn ends_maintenance(cib: &Document, changed: &Document) -> bool {
    is_in_maintenance(cib, Live::now()) && !is_in_maintenance(changed, Live::now())
}

/// Names the nodes that the end of maintenance mode would get fenced.
fn to_nodes(cib: &Document, changed: &Document) -> Option<String> {
    let is_due = ends_maintenance(cib, changed) && pacemaker::nodes(cib).is_empty();
    let cluster = is_due.then(|| Cluster::read(cib, Live::now()))?;
    let nodes = left_behind::spared_by_maintenance(&cluster.ok()?);
    (!nodes.is_empty())
        .then(|| format!("Lockstep does not answer on {}, which will be fenced", listed(&nodes)))
}

/// One line for each such service whose fate changes.
fn to_services(cib: &Document, changed: &Document) -> Option<String> {
    let services = Some(left_behind::all(cib)).filter(|all| !all.is_empty())?;
    let [before, after] = [cib, changed].map(|cib| left_behind::fates(&services, cib, Live::now()));
    let changed = services.iter().zip(before?).zip(after?).filter(|((_, was), is)| was != is);
    let lines = changed.filter_map(|((LeftBehind { node, service }, _), fate)| {
        let follows = match fate {
            Fate::LeftAlone => return None,
            Fate::Unknown => "nothing stops it until that node is back",
            Fate::Fenced => "that node will be fenced, and no service starts until that succeeds",
            Fate::Duplicated => "without fencing, it will run twice",
        };
        let state = if has_left_in_order(cib, node) { "is shut down" } else { "has no connection" };
        Some(format!("{service} may still run on {node}, which {state}: {follows}"))
    });
    lines.reduce(|all, next| format!("{all}\n{next}"))
}
