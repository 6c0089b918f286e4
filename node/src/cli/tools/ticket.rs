//! `crm_ticket`: lists and changes the tickets of this site.

use std::collections::{BTreeMap, BTreeSet};

use clap::Parser;
use lockstep_base::clock;
use lockstep_base::exit::Exit;
use lockstep_daemon::api::types::{TicketChangeText, TicketRequest};
use lockstep_engine::parse::{Document, ElementId};
use lockstep_model::cluster::command::TicketChange;
use lockstep_model::cluster::status::ticket;
use lockstep_model::edit::{self, is_true};

use super::answer::Answer;
use super::call::Common;
use super::place::Place;
use super::store::Store;
use crate::cli::shared::failure::{Failure, Outcome};

/// Perform tasks related to cluster tickets
#[derive(Debug, Parser)]
#[command(name = "crm_ticket", version, disable_version_flag = true)]
pub(super) struct Args {
    #[command(flatten)]
    place: Place,
    #[command(flatten)]
    common: Common,
    /// Which ticket; all if not given
    #[arg(short, long, value_name = "ID")]
    ticket: Option<String>,
    /// Information about tickets (the default)
    #[arg(short = 'l', long)]
    info: bool,
    /// The same with all their attributes
    #[arg(short = 'L', long)]
    details: bool,
    /// Ids of tickets
    #[arg(short = 'w', long)]
    raw: bool,
    /// The XML of tickets
    #[arg(short = 'q', long)]
    query_xml: bool,
    /// Constraints that depend on tickets
    #[arg(short = 'c', long)]
    constraints: bool,
    /// Grant a ticket to this site
    #[arg(short, long)]
    grant: bool,
    /// Revoke a ticket from this site
    #[arg(short, long)]
    revoke: bool,
    /// Tell this site that a ticket is about to be revoked
    #[arg(short, long)]
    standby: bool,
    /// Tell this site that a ticket is active
    #[arg(short, long)]
    activate: bool,
    /// An attribute of a ticket
    #[arg(short = 'G', long, value_name = "NAME")]
    get_attr: Option<String>,
    /// Set an attribute to the value of the next -v; may be repeated, also beside -g or -r
    #[arg(short = 'S', long, value_name = "NAME")]
    set_attr: Vec<String>,
    /// Remove an attribute; may be repeated
    #[arg(short = 'D', long, value_name = "NAME")]
    delete_attr: Vec<String>,
    /// The value for -S
    #[arg(short = 'v', long, value_name = "VALUE")]
    attr_value: Vec<String>,
    /// Set of the attribute (ignored)
    #[arg(short = 'n', long, value_name = "ID")]
    set_name: Option<String>,
    /// Id of the attribute (ignored)
    #[arg(short = 'i', long, value_name = "ID")]
    nvpair: Option<String>,
    /// What to print if it is not set
    #[arg(short = 'd', long, value_name = "VALUE")]
    default: Option<String>,
    /// Forget a ticket
    #[arg(short = 'C', long)]
    cleanup: bool,
    /// Do what may have services run twice, or stop
    #[arg(short, long)]
    force: bool,
    /// Print no more than the answer
    #[arg(short = 'Q', long)]
    quiet: bool,
}

pub(super) fn run(arguments: &Args, answer: &mut Answer) -> Outcome {
    let store = arguments.place.store()?;
    let changes = changes(arguments)?;
    if !changes.is_empty() {
        return apply(&store, arguments.named()?, changes);
    }
    let cib = store.cib()?;
    if let Some(name) = &arguments.get_attr {
        return attribute(arguments, &cib, name, answer);
    }
    match (arguments.constraints, arguments.query_xml) {
        (true, _) => constraints(arguments, &cib, answer),
        (_, true) => state(arguments, &cib, answer),
        _ => list(arguments, &cib, answer),
    }
}

impl Args {
    fn named(&self) -> Result<&str, Failure> {
        let message = "Must supply ticket ID with -t";
        let named = self.ticket.as_deref();
        named.ok_or_else(|| Failure::new(Exit::Usage, message))
    }

    /// Whether a command is about this ticket: it may be about all.
    fn is_meant(&self, ticket: Option<&str>) -> bool {
        self.ticket.is_none() || ticket == self.ticket.as_deref()
    }

    fn sure(&self, danger: &str) -> Outcome {
        let message = format!("{danger}\nIf you really want to do it, use --force.");
        if self.force { Ok(()) } else { Err(Failure::new(Exit::NotSafe, message)) }
    }
}

/// The changes that are asked for, in a safe order: a ticket is granted once it has its attributes, and revoked before
/// it loses them.
fn changes(arguments: &Args) -> Result<Vec<TicketChangeText>, Failure> {
    use TicketChangeText::{Activate, Attribute, Grant, Remove, Revoke, Standby};

    if arguments.cleanup {
        arguments.sure("What depends on this ticket may be stopped.")?;
        return Ok(vec![Remove]);
    }
    if arguments.set_attr.len() != arguments.attr_value.len() {
        let message = "Must supply an attribute name with -S for each value with -v";
        return Err(Failure::new(Exit::Usage, message));
    }
    let set = arguments.set_attr.iter().zip(&arguments.attr_value);
    let set = set.map(|(name, value)| (name, Some(value.clone())));
    let deleted = arguments.delete_attr.iter().map(|name| (name, None));
    let attributes: Vec<_> = set.chain(deleted).collect();
    let grants = |(name, value): &(&String, Option<String>)| {
        *name == "granted" && value.as_deref().is_some_and(is_true)
    };
    if arguments.grant || attributes.iter().any(grants) {
        arguments.sure("If another site has this ticket, what depends on it will run twice.")?;
    } else if arguments.revoke || attributes.iter().any(|(name, _)| *name == "granted") {
        arguments
            .sure("What depends on this ticket will be treated by its loss-policy at once.")?;
    }
    let mut changes = Vec::new();
    changes.extend(arguments.revoke.then_some(Revoke));
    changes.extend(
        attributes.into_iter().map(|(name, value)| Attribute { name: name.clone(), value }),
    );
    changes.extend(arguments.standby.then_some(Standby));
    changes.extend(arguments.activate.then_some(Activate));
    changes.extend(arguments.grant.then_some(Grant));
    Ok(changes)
}

fn apply(store: &Store, ticket: &str, changes: Vec<TicketChangeText>) -> Outcome {
    let live = match store.cluster() {
        Some(live) => live,
        None => {
            let changes: Vec<_> = changes.into_iter().map(TicketChange::from).collect();
            let at = clock::Clock::start().unix_s();
            let changed = store.change(|cib| {
                for change in &changes {
                    change.check().map_err(|refusal| Failure::new(Exit::Usage, refusal))?;
                    ticket::change(cib, ticket, change, at);
                }
                Ok(())
            });
            return changed.map(drop);
        }
    };
    for change in changes {
        let request = TicketRequest { ticket: ticket.to_owned(), change };
        live.send(|client| client.change_ticket(&request))?;
    }
    Ok(())
}

/// The states of tickets in the status, all or that of the one that is meant.
fn states(arguments: &Args, cib: &Document) -> Vec<ElementId> {
    let status = cib.child(cib.root(), "status");
    let tickets = status.and_then(|status| cib.child(status, "tickets"));
    let all = tickets.into_iter().flat_map(|e| cib.children_named(e, "ticket_state"));
    all.filter(|e| arguments.is_meant(cib.id(*e))).collect()
}

/// Constraints that need a ticket.
fn dependants(arguments: &Args, cib: &Document) -> Vec<ElementId> {
    let section = edit::section(cib, "constraints");
    let all = section.into_iter().flat_map(|e| cib.children_named(e, "rsc_ticket"));
    all.filter(|e| arguments.is_meant(cib.attr(*e, "ticket"))).collect()
}

fn attribute(arguments: &Args, cib: &Document, name: &str, answer: &mut Answer) -> Outcome {
    let ticket = arguments.named()?;
    let state = states(arguments, cib).into_iter().next();
    let value = state.and_then(|state| cib.attr(state, name));
    let Some(value) = value.or(arguments.default.as_deref()) else {
        return Err(super::no_such());
    };
    answer.tell(&format!("{value}\n"), |answer| {
        answer.within("tickets", &[], |answer| {
            answer.within("ticket", &[("id", ticket)], |answer| {
                answer.element("attribute", &[("name", name), ("value", value)]);
            });
        });
    })
}

fn xml(cib: &Document, elements: &[ElementId]) -> String {
    let mut text = String::new();
    for e in elements {
        cib.write_xml(*e, &mut text);
    }
    text
}

/// Prints the states of tickets as they are in the CIB.
fn state(arguments: &Args, cib: &Document, answer: &mut Answer) -> Outcome {
    let found = states(arguments, cib);
    if found.is_empty() {
        let message = "Could not query ticket XML: No such device or address";
        return Err(Failure::new(Exit::NoSuch, message));
    }
    answer.tell(&format!("State XML:\n\n{}", xml(cib, &found)), |answer| {
        answer.within("tickets", &[], |answer| {
            for state in &found {
                answer.element("ticket", &cib.attrs(*state).collect::<Vec<_>>());
            }
        });
    })
}

/// Prints the constraints that depend on tickets.
fn constraints(arguments: &Args, cib: &Document, answer: &mut Answer) -> Outcome {
    let found = dependants(arguments, cib);
    if found.is_empty() {
        let message = "Could not show ticket constraints: No such device or address";
        return Err(Failure::new(Exit::NoSuch, message));
    }
    answer.tell(&format!("Constraints XML:\n\n{}", xml(cib, &found)), |answer| {
        let (mut tickets, mut resources) = (BTreeMap::<_, Vec<_>>::new(), BTreeSet::new());
        for constraint in found {
            let ticket = cib.attr(constraint, "ticket").unwrap_or_default();
            tickets.entry(ticket).or_default().push(constraint);
            resources.extend(cib.attr(constraint, "rsc"));
        }
        answer.within("tickets", &[], |answer| {
            for (ticket, constraints) in tickets {
                answer.within("ticket", &[("id", ticket)], |answer| {
                    answer.within("constraints", &[], |answer| {
                        answer.lines(&xml(cib, &constraints));
                    });
                });
            }
        });
        answer.within("resources", &[], |answer| {
            for id in resources {
                answer.element("resource", &[("id", id)]);
            }
        });
    })
}

fn list(arguments: &Args, cib: &Document, answer: &mut Answer) -> Outcome {
    let states = states(arguments, cib);
    let mut ids: Vec<&str> = states.iter().filter_map(|e| cib.id(*e)).collect();
    // Also those that only a constraint knows.
    for constraint in dependants(arguments, cib) {
        ids.extend(cib.attr(constraint, "ticket").filter(|id| !ids.contains(id)));
    }
    if let Some(ticket) = arguments.ticket.as_ref().filter(|_| ids.is_empty()) {
        return Err(Failure::new(Exit::NoSuch, format!("No such ticket '{ticket}'")));
    }
    let state = |id| states.iter().copied().find(|e| cib.id(*e) == Some(id));
    let lines = ids.iter().map(|id| line(arguments, cib, id, state(id)) + "\n");
    answer.tell(&lines.collect::<String>(), |answer| {
        answer.within("tickets", &[], |answer| {
            for id in &ids {
                element(answer, cib, id, state(id));
            }
        });
    })
}

/// A ticket for programs.
fn element(answer: &mut Answer, cib: &Document, id: &str, state: Option<ElementId>) {
    let attr = |name| state.and_then(|state| cib.attr(state, name));
    let is = |name| attr(name).is_some_and(is_true);
    let status = if is("granted") { "granted" } else { "revoked" };
    let standby = is("standby").to_string();
    let last = attr("last-granted").map(time);
    let mut attributes = vec![("id", id), ("status", status), ("standby", &standby)];
    attributes.extend(last.as_deref().map(|at| ("last-granted", at)));
    let others = state.into_iter().flat_map(|state| cib.attrs(state));
    let told = ["id", "standby", "last-granted"];
    attributes.extend(others.filter(|(name, _)| !told.contains(name)));
    answer.element("ticket", &attributes);
}

/// A time in seconds as people read it.
fn time(text: &str) -> String {
    match text.parse() {
        Ok(at) => clock::zone().ctime(at),
        Err(_) => text.to_owned(),
    }
}

fn line(arguments: &Args, cib: &Document, id: &str, state: Option<ElementId>) -> String {
    if arguments.raw {
        return id.to_owned();
    }
    let attr = |name| state.and_then(|state| cib.attr(state, name));
    let is = |name| attr(name).is_some_and(is_true);
    let status = if is("granted") { "granted" } else { "revoked" };
    let standby = if is("standby") { " [standby]" } else { "" };
    if arguments.details
        && let Some(state) = state
    {
        let all = cib.attrs(state).filter(|(name, _)| *name != "id");
        let all: Vec<String> = all
            .map(|(name, value)| match name {
                "last-granted" | "expires" => format!("{name}={}", time(value)),
                _ => format!("{name}={value}"),
            })
            .collect();
        return format!("{id}\t{status}{standby} \t({})", all.join(", "));
    }
    let last = attr("last-granted").map(|at| format!(" last-granted=\"{}\"", time(at)));
    format!("{id}\t{status}{standby}{}", last.unwrap_or_default())
}
