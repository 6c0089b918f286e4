//! `resource log`: shows failures, with the output of their agents.

use lockstep_base::clock;
use lockstep_daemon::api::client::Client;
use lockstep_daemon::api::types::{FailureText, Failures};
use lockstep_model::edit;

use crate::cli::shared::arguments::Target;
use crate::cli::shared::failure::Outcome;
use crate::cli::shared::live::Live;
use crate::cli::shared::lookup::find;
use crate::cli::shared::output;

#[derive(Debug, clap::Args)]
pub(super) struct Args {
    /// Resource; by default all resources
    resource: Option<String>,
    /// Print as JSON
    #[arg(long)]
    json: bool,
    #[command(flatten)]
    target: Target,
}

pub(super) fn run(arguments: &Args) -> Outcome {
    let live = Live::new(&arguments.target)?;
    let Failures { mut failures } = live.ask(Client::failures)?;
    if let Some(id) = &arguments.resource {
        let cib = live.cib()?;
        let inside = edit::primitives(&cib, find(&cib, id)?);
        failures.retain(|failure| inside.iter().any(|id| failure.is_of(id)));
    }
    if arguments.json {
        return output::json(&failures);
    }
    if failures.is_empty() {
        return output::print("no failures since this controller started\n");
    }
    output::print(&failures.iter().map(paragraph).collect::<String>())
}

fn paragraph(failure: &FailureText) -> String {
    let at_us = u64::try_from(failure.at).unwrap_or(0) * 1_000_000;
    let when = clock::formatted(at_us, "%Y-%m-%d %H:%M:%S").unwrap_or_default();
    let written = failure.output.lines().map(|line| format!("  | {}\n", without_colours(line)));
    format!("{when}  {}\n{}", failure.text, written.collect::<String>())
}

/// An agent's colour would reach pipes, and outlast its line.
fn without_colours(line: &str) -> String {
    let mut parts = line.split("\x1b[");
    let first = parts.next().unwrap_or_default().to_owned();
    parts.fold(first, |plain, part| {
        match part.trim_start_matches(|c: char| c.is_ascii_digit() || c == ';').strip_prefix('m') {
            Some(rest) => plain + rest,
            None => plain + "\x1b[" + part,
        }
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_colours_of_an_agent_are_dropped() {
        assert_eq!(without_colours("a \x1b[1;31mred\x1b[m disk\x1b[2J"), "a red disk\x1b[2J");
    }

    #[test]
    fn a_failure_belongs_to_its_resource_and_to_no_other() {
        let is_of = |key: &str, resource: &str| {
            let failure = FailureText {
                at: 0,
                key: key.to_owned(),
                node: String::new(),
                text: String::new(),
                output: String::new(),
                devices: Vec::new(),
            };
            failure.is_of(resource)
        };
        for key in ["db_start_0", "db_migrate_to_0", "db:1_monitor_10000", "db:12_stop_0"] {
            assert!(is_of(key, "db"), "{key}");
        }
        for key in ["db_log_start_0", "dbx_start_0", "db", "web_start_0", "db:1"] {
            assert!(!is_of(key, "db"), "{key}");
        }
    }
}
