//! Warns of a change that concerns a service on a node that is shut down, or has no connection.

use lockstep_engine::parse::Document;
use lockstep_model::cluster::status::has_left_in_order;
use lockstep_model::cluster::view::left_behind::{self, Fate, LeftBehind};

use crate::cli::shared::live::Live;

/// One line for each such service whose fate changes.
pub(super) fn danger(cib: &Document, changed: &Document) -> Option<String> {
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
