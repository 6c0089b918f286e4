//! `resource defaults`.

use std::collections::BTreeMap;

use lockstep_model::edit::defaults;

use super::create::check_options;
use crate::cli::shared::arguments::pairs;
use crate::cli::shared::consent::Force;
use crate::cli::shared::failure::Outcome;
use crate::cli::shared::live::Live;
use crate::cli::shared::output;
use crate::cli::shared::revise::revise;
use crate::cli::shared::then::{ChangeArgs, finish};

#[derive(Debug, clap::Args)]
pub(super) struct Args {
    /// Resource options; an empty value removes a default
    #[arg(value_name = "NAME=VALUE")]
    options: Vec<String>,
    #[command(flatten)]
    force: Force,
    #[command(flatten)]
    then: ChangeArgs,
}

pub(super) fn run(arguments: &Args) -> Outcome {
    let Args { options, force, then } = arguments;
    let live = then.cluster_or_file()?;
    if options.is_empty() {
        return list(&live, then.json);
    }
    let wanted = pairs(options)?;
    check_options(&wanted, force.force)?;
    let changed = revise(&live, (*force).into(), |cib| {
        wanted.iter().for_each(|(name, value)| defaults::set(cib, name, value));
        Ok(())
    })?;
    let done = wanted.iter().map(|(name, value)| match value.as_str() {
        "" => format!("the default of {name} is removed"),
        _ => format!("{name}={value} is the default"),
    });
    finish(&live, then, &done.collect::<Vec<_>>().join(", "), &changed, None)
}

fn list(live: &Live, json: bool) -> Outcome {
    let cib = live.cib()?;
    let all: BTreeMap<_, _> = defaults::all(&cib).collect();
    if json {
        return output::json(&all);
    }
    if all.is_empty() {
        output::remark("No defaults are set for all resources.");
    }
    output::print(&all.iter().map(|(name, value)| format!("{name}={value}\n")).collect::<String>())
}
