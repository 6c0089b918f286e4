//! Names the services that keep running although their site has given up their ticket.

use lockstep_engine::Severity;
use lockstep_model::cluster::tickets::Ticketless;
use lockstep_model::command_line::CommandLine;

use super::{Overview, Problem, Seen};

/// Adds one error for each such service that the cluster may not stop.
pub(super) fn add(seen: &Seen<'_>, overview: &mut Overview) {
    let all = Ticketless::all(&seen.cluster.state, &seen.decided.constraints);
    for Ticketless { ticket, service, node, .. } in all.iter().filter(|it| !it.is_managed) {
        overview.problems.push(
            Problem::new(
                Severity::Error,
                format!("{service} runs on {node} without ticket {ticket}"),
            )
            .because(
                "the cluster may not stop it, so it runs twice if another site gets that ticket",
            )
            .of(service)
            .at(node)
            .advised("if it is to stay, and no other site has the ticket, grant that here. Otherwise let the cluster stop it. This shows what prevents that:")
            .helped_by(CommandLine::new("lockstep explain").arg(service)),
        );
    }
}
