//! The state of a cluster in a few words.

use lockstep_base::text::counted;
use lockstep_engine::Severity;

use super::Placement;
use crate::analysis::drill::listed;
use crate::analysis::problems::Problem;
use crate::api::types::{Headline, ResourceStatus, severity_text};

/// The worst problem; or what is not there yet; or that all is well.
pub(super) fn of(problems: &[Problem], starting: &[String], placement: &Placement) -> Headline {
    let worst = problems.first().filter(|one| one.severity > Severity::Notice);
    let (severity, text) = match (worst, starting) {
        (Some(worst), _) => (severity_text(worst.severity), with_effect(worst, placement)),
        (None, [only]) => (severity_text(Severity::Warning), format!("{only} is being started")),
        (None, [_, _, ..]) => {
            let text = format!("{} resources are being started", starting.len());
            (severity_text(Severity::Warning), text)
        }
        (None, []) => ("ok", all_is_well(placement)),
    };
    Headline { severity: severity.to_owned(), text }
}

/// A problem of a node begins with the services that it takes down, because those matter more.
fn with_effect(problem: &Problem, placement: &Placement) -> String {
    let devices: Vec<&str> = placement.devices().collect();
    let services: Vec<&String> =
        problem.affects.iter().filter(|id| !devices.contains(&id.as_str())).collect();
    match (&problem.cause, services.as_slice()) {
        (None, _) | (_, []) => problem.headline().to_owned(),
        (Some(cause), [only]) => format!("{only} is down: {cause}"),
        (Some(cause), all) => format!("{} are down: {cause}", listed(all)),
    }
}

fn all_is_well(placement: &Placement) -> String {
    let runs = |one: &&ResourceStatus| one.active.iter().any(|active| active.role != "stopped");
    let resources = placement.resources.iter().filter(runs).count();
    let nodes = placement.nodes.iter().chain(&placement.remote_nodes);
    let nodes = nodes.filter(|node| node.online).count();
    format!("All is well: {} on {}", counted(resources, "resource"), counted(nodes, "node"))
}
