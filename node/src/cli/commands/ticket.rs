//! `lockstep ticket`: manages tickets, which decide what a site may run.

use lockstep_base::exit::Exit;
use lockstep_base::text::listed;
use lockstep_daemon::api::types::{TicketChangeText, TicketRequest};
use lockstep_engine::parse::Document;
use lockstep_engine::places;
use lockstep_model::cluster::command;
use lockstep_model::cluster::tickets::Ticketless;
use lockstep_model::edit;
use serde::Serialize;

use crate::cli::shared::arguments::Target;
use crate::cli::shared::confirm::Unattended;
use crate::cli::shared::consent::{Consent, ForceFencing};
use crate::cli::shared::failure::{Failure, Outcome};
use crate::cli::shared::live::Live;
use crate::cli::shared::output;
use crate::cli::shared::review::{self};
use crate::cli::shared::then::StateChangeArgs;

#[derive(Debug, clap::Args)]
#[command(after_help = "Examples:\n  \
    lockstep ticket list\n  \
    lockstep ticket standby site-a --wait      demote and stop dependent resources, in order\n  \
    lockstep ticket grant site-a --force       only if no other site holds it")]
pub(crate) struct Args {
    #[command(subcommand)]
    command: Command,
}

#[derive(Debug, clap::Subcommand)]
enum Command {
    /// List all tickets
    #[command(after_help = "Example: lockstep ticket list")]
    List {
        /// Print as JSON
        #[arg(long)]
        json: bool,
        #[command(flatten)]
        target: Target,
    },
    /// Grant a ticket to this site
    #[command(after_help = "Example: lockstep ticket grant site-a --force")]
    Grant {
        ticket: String,
        /// Confirm that no other site holds it
        #[arg(long)]
        force: bool,
        #[command(flatten)]
        then: StateChangeArgs,
    },
    /// Revoke a ticket from this site; its `loss-policy` is applied to dependent resources
    #[command(after_help = "Example: lockstep ticket revoke site-a --force")]
    Revoke {
        ticket: String,
        /// Confirm that the loss policy may be applied
        #[arg(long)]
        force: bool,
        #[command(flatten)]
        then: StateChangeArgs,
    },
    /// Demote or stop dependent resources in order, before a ticket is revoked
    #[command(after_help = "Example: lockstep ticket standby site-a --wait")]
    Standby {
        ticket: String,
        #[command(flatten)]
        force: ForceFencing,
        #[command(flatten)]
        then: StateChangeArgs,
    },
    /// End standby
    #[command(after_help = "Example: lockstep ticket activate site-a")]
    Activate {
        ticket: String,
        #[command(flatten)]
        force: ForceFencing,
        #[command(flatten)]
        then: StateChangeArgs,
    },
    /// Set an attribute of a ticket
    #[command(after_help = "Example: lockstep ticket set site-a owner ops")]
    Set {
        ticket: String,
        name: String,
        value: String,
        #[command(flatten)]
        force: ForceFencing,
        #[command(flatten)]
        then: StateChangeArgs,
    },
    /// Remove an attribute of a ticket
    #[command(after_help = "Example: lockstep ticket unset site-a owner")]
    Unset {
        ticket: String,
        name: String,
        #[command(flatten)]
        force: ForceFencing,
        #[command(flatten)]
        then: StateChangeArgs,
    },
    /// Delete a ticket's state
    #[command(after_help = "Example: lockstep ticket remove site-a")]
    Remove {
        ticket: String,
        #[command(flatten)]
        force: ForceFencing,
        #[command(flatten)]
        then: StateChangeArgs,
    },
}

pub(crate) fn run(arguments: Args) -> Outcome {
    use TicketChangeText as Change;
    let confirmed = |force| Consent { outages: true, ..Consent::routine(force) };
    let (ticket, change, consent, then) = match arguments.command {
        Command::List { json, target } => return list(&target, json),
        Command::Grant { ticket, force, then } => {
            let danger = "if another site has this ticket, what depends on it will run twice: make sure \
                          that no other site holds it";
            confirm_on_cluster(danger, force, &then)?;
            (ticket, Change::Grant, confirmed(force), then)
        }
        Command::Revoke { ticket, force, then } => {
            let danger = "what depends on this ticket will be treated by its loss-policy at once: it may \
                          be fenced (`lockstep ticket standby` stops it in order)";
            confirm_on_cluster(danger, force, &then)?;
            (ticket, Change::Revoke, confirmed(force), then)
        }
        Command::Standby { ticket, force, then } => (ticket, Change::Standby, force.into(), then),
        Command::Activate { ticket, force, then } => (ticket, Change::Activate, force.into(), then),
        Command::Set { ticket, name, value, force, then } => {
            let value = Some(value);
            (ticket, Change::Attribute { name, value }, force.into(), then)
        }
        Command::Unset { ticket, name, force, then } => {
            let value = None;
            (ticket, Change::Attribute { name, value }, force.into(), then)
        }
        Command::Remove { ticket, force, then } => (ticket, Change::Remove, force.into(), then),
    };
    let live = then.changing.cluster_or_file()?;
    let command =
        command::Command::Ticket { ticket: ticket.clone(), change: change.clone().into() };
    review::commands(&live, [command], consent)?;
    let gives_up = matches!(change, Change::Standby | Change::Revoke | Change::Remove);
    let request = TicketRequest { ticket, change };
    let answer = live.change_ticket(&request)?;
    let done = answer.events.first().map_or_else(
        || format!("ticket {} already has that state", request.ticket),
        |event| event.text.clone(),
    );
    output::print(&(done + "\n"))?;
    then.waiting.follow(&live, Some(answer.index), None)?;
    if gives_up && then.waiting.wait && !live.is_file() {
        check_unused(&live, &request.ticket)?;
    }
    Ok(())
}

/// Fails if services still use a ticket that this site has given up.
fn check_unused(live: &Live, ticket: &str) -> Outcome {
    let left =
        Ticketless::in_cib(&live.cib()?, Live::now()).into_iter().filter(|it| it.ticket == ticket);
    let left = Vec::from_iter(left.map(|it| format!("{} on {}", it.service, it.node)));
    if left.is_empty() {
        return Ok(());
    }
    let left = listed(&left);
    let why = format!(
        "ticket {ticket} is still used by {left}: do not grant it to another site. `lockstep status` says why"
    );
    Err(Failure::new(Exit::Error, why))
}

/// A change of a file endangers nothing.
fn confirm_on_cluster(danger: &str, force: bool, then: &StateChangeArgs) -> Outcome {
    let live = then.changing.cluster_or_file()?;
    live.confirm(danger, force || live.is_file(), Unattended::NeedsForce)
}

/// A ticket, as printed by `ticket list --json`.
#[derive(Debug, Serialize)]
struct Row {
    ticket: String,
    granted: bool,
    standby: bool,
    attributes: Vec<(String, String)>,
    /// Constraints that depend on it.
    constraints: Vec<String>,
}

fn list(target: &Target, json: bool) -> Outcome {
    let rows = rows(&Live::or_file(target)?.cib()?);
    if json {
        return output::json(&rows);
    }
    let lines = rows.into_iter().map(|row| {
        let state = match (row.granted, row.standby) {
            (true, false) => "granted",
            (true, true) => "granted, standby",
            (false, _) => "revoked",
        };
        let others = row.attributes.iter();
        let others = others.filter(|(name, _)| !["granted", "standby"].contains(&name.as_str()));
        let others: Vec<_> = others.map(|(name, value)| format!("{name}={value}")).collect();
        let constraints = row.constraints.join(" ");
        vec![row.ticket, state.to_owned(), others.join(" "), constraints]
    });
    output::print(&output::table(&lines.collect::<Vec<_>>()))
}

/// All tickets in the status, and those that only constraints name.
fn rows(cib: &Document) -> Vec<Row> {
    let mut rows: Vec<Row> = places::tickets(cib)
        .map(|state| {
            let is = |name| cib.attr(state, name).is_some_and(edit::is_true);
            let attributes = cib.attrs(state).filter(|(name, _)| *name != "id");
            Row {
                ticket: cib.id(state).unwrap_or_default().to_owned(),
                granted: is("granted"),
                standby: is("standby"),
                attributes: attributes
                    .map(|(name, value)| (name.to_owned(), value.to_owned()))
                    .collect(),
                constraints: Vec::new(),
            }
        })
        .collect();
    let constraints = edit::section(cib, "constraints");
    let constraints =
        constraints.into_iter().flat_map(|section| cib.children_named(section, "rsc_ticket"));
    for constraint in constraints {
        let Some(ticket) = cib.attr(constraint, "ticket") else {
            continue;
        };
        let at = rows.iter().position(|row| row.ticket == ticket);
        let at = at.unwrap_or_else(|| {
            rows.push(Row {
                ticket: ticket.to_owned(),
                granted: false,
                standby: false,
                attributes: Vec::new(),
                constraints: Vec::new(),
            });
            rows.len() - 1
        });
        let id = cib.id(constraint).unwrap_or_default();
        rows[at].constraints.push(id.to_owned());
    }
    rows
}
