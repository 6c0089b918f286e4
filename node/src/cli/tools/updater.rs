//! `attrd_updater`: transient node attributes.

use clap::Parser;
use lockstep_base::exit::Exit;
use lockstep_daemon::api::types::{HoldRequest, LifetimeText};
use lockstep_engine::value::duration_ms;
use lockstep_model::cluster::nodes::hidden_attributes;
use lockstep_model::cluster::{attributes, status};
use lockstep_model::edit::sum::expand;
use regex::Regex;

use super::answer::Answer;
use super::call::Common;
use super::place::Place;
use crate::cli::shared::failure::{Failure, Outcome};
use crate::cli::shared::output;

/// Query and update node attributes
///
/// A value is replicated at once: there is nothing to refresh.
#[derive(Debug, Parser)]
#[command(name = "attrd_updater", version, disable_version_flag = true)]
pub(super) struct Args {
    #[command(flatten)]
    place: Place,
    #[command(flatten)]
    common: Common,
    /// Attribute
    #[arg(short, long)]
    name: Option<String>,
    /// All attributes that match a regular expression
    #[arg(short = 'P', long, conflicts_with = "name")]
    pattern: Option<String>,
    /// Set it
    #[arg(short = 'U', short_alias = 'v', long, allow_hyphen_values = true)]
    update: Option<String>,
    /// Set it, and the delay
    #[arg(short = 'B', long, allow_hyphen_values = true)]
    update_both: Option<String>,
    /// Set the delay (ignored)
    #[arg(short = 'Y', long)]
    update_delay: bool,
    /// Print its value (the default)
    #[arg(short = 'Q', long)]
    query: bool,
    /// Delete it
    #[arg(short = 'D', long)]
    delete: bool,
    /// Write all values again (ignored)
    #[arg(short = 'R', long)]
    refresh: bool,
    /// How long to wait for further changes, before the cluster acts on it
    #[arg(short = 'd', long, allow_hyphen_values = true)]
    delay: Option<String>,
    /// Set of the attribute (ignored)
    #[arg(short, long)]
    set: Option<String>,
    /// Of which node
    #[arg(short = 'N', long)]
    node: Option<String>,
    /// Print the values on all nodes
    #[arg(short = 'A', long)]
    all: bool,
    /// Ignored, as by Pacemaker
    #[arg(short, long, short_alias = 'S', alias = "section")]
    lifetime: Option<String>,
    /// For queries only: the cluster does not act on it
    #[arg(short, long)]
    private: bool,
    /// What to wait for (always: until a query gives the new value)
    #[arg(short = 'W', long)]
    wait: Option<String>,
    /// Of a node's capacity (ignored)
    #[arg(short = 'z', long)]
    utilization: bool,
    /// Ignored
    #[arg(short, long, hide = true)]
    quiet: bool,
}

impl Args {
    fn hold(&self) -> Result<HoldRequest, Failure> {
        let delay = self.delay.as_deref().unwrap_or("0");
        let Some(delay_ms) = duration_ms(delay).and_then(|ms| u64::try_from(ms).ok()) else {
            let message = format!("--delay {delay}: not a duration, as 5s");
            return Err(Failure::new(Exit::Usage, message));
        };
        Ok(HoldRequest { private: self.private, delay_ms })
    }
}

pub(super) fn run(arguments: Args, answer: &mut Answer) -> Outcome {
    if arguments.update_delay {
        output::remark("--update-delay has no effect: give --delay with each new value");
    }
    if arguments.utilization {
        output::remark(
            "--utilization has no effect: set capacities with `crm_attribute --utilization`",
        );
    }
    if (arguments.refresh || arguments.update_delay) && !arguments.query {
        return Ok(());
    }
    let value = arguments.update.as_deref().or(arguments.update_both.as_deref());
    let store = arguments.place.store()?;
    let node = arguments.place.attribute_node(&store, arguments.node.as_deref())?;
    let changes = value.is_some() || arguments.delete;
    // Only a sum needs the present value. A restricted node may set its attributes, but not read the CIB.
    if let Some(name) =
        arguments.name.as_ref().filter(|_| changes && value.is_none_or(|text| !text.contains('+')))
    {
        return store.hold_attribute(&node, name, value, LifetimeText::Reboot, arguments.hold()?);
    }
    // A pattern that matches nothing leads to no request.
    if changes && arguments.pattern.is_some() {
        arguments.place.catch_up_on_transient(&store)?;
    }
    let cib = store.cib()?;
    let names = match (&arguments.name, &arguments.pattern) {
        (Some(name), _) => vec![name.clone()],
        (None, Some(pattern)) => {
            let pattern = Regex::new(pattern).map_err(|error| {
                Failure::new(Exit::Usage, format!("--pattern {pattern}: {error}"))
            })?;
            let mut names = attributes::transient_names(&cib, &node);
            names.retain(|name| pattern.is_match(name));
            names
        }
        (None, None) => {
            let message = "Command requires --name or --pattern argument";
            return Err(Failure::new(Exit::Usage, message));
        }
    };
    if !changes {
        let nodes = if arguments.all { status::node_names(&cib) } else { vec![node] };
        let mut found = Vec::new();
        for name in &names {
            for node in &nodes {
                let value = hidden_attributes::latest(&cib, node, name);
                found.extend(
                    value.map(|value| [("name", name.as_str()), ("value", value), ("host", node)]),
                );
            }
        }
        if found.is_empty() {
            let name = names.join(" ");
            let message = format!("Could not query value of {name}: attribute does not exist");
            return Err(Failure::new(Exit::Config, message));
        }
        let lines = found.iter().map(|[(_, name), (_, value), (_, node)]| {
            format!("name=\"{name}\" host=\"{node}\" value=\"{value}\"\n")
        });
        return answer.tell(&lines.collect::<String>(), |answer| {
            for attributes in &found {
                answer.element("attribute", attributes);
            }
        });
    }
    let hold = arguments.hold()?;
    names.iter().try_for_each(|name| {
        let before = hidden_attributes::latest(&cib, &node, name);
        let value = value.map(|value| expand(before, name, value));
        store.hold_attribute(&node, name, value.as_deref(), LifetimeText::Reboot, hold)
    })
}
