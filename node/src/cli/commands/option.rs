//! `lockstep option`: shows and changes cluster options.

use std::collections::BTreeMap;

use lockstep_base::exit::Exit;
use lockstep_engine::config::{OPTIONS, OptionSpec, option_names, option_spec};
use lockstep_engine::spelling::nearest;
use lockstep_model::edit::option;
use lockstep_model::support::{self, Kind};

use crate::cli::shared::arguments::{Target, pairs};
use crate::cli::shared::consent::Force;
use crate::cli::shared::failure::{Failure, Outcome};
use crate::cli::shared::live::Live;
use crate::cli::shared::output;
use crate::cli::shared::revise::revise;
use crate::cli::shared::then::{ChangeArgs, finish};

/// Show or change cluster options
#[derive(Debug, clap::Args)]
#[command(after_help = "Examples:\n  \
    lockstep option list --all                     all options, and the values that they accept\n  \
    lockstep option set no-quorum-policy=freeze\n  \
    lockstep option unset no-quorum-policy         back to the default")]
pub(crate) struct Args {
    #[command(subcommand)]
    command: Command,
}

#[derive(Debug, clap::Subcommand)]
enum Command {
    /// List the options that are set
    #[command(after_help = "Examples:
  lockstep option list
  lockstep option list --all   also the others, with their defaults and possible values")]
    List {
        /// List all options, with their defaults and possible values
        #[arg(long, conflicts_with = "json")]
        all: bool,
        /// Print as JSON
        #[arg(long)]
        json: bool,
        #[command(flatten)]
        target: Target,
    },
    /// Set options
    #[command(after_help = "Example: lockstep option set fencing-timeout=120s")]
    Set {
        /// Options, for example no-quorum-policy=freeze (`lockstep option list --all`)
        #[arg(value_name = "NAME=VALUE", required = true)]
        options: Vec<String>,
        /// Accept unknown names, which some agents read, and changes that cause an error
        #[arg(long)]
        force: bool,
        #[command(flatten)]
        then: ChangeArgs,
    },
    /// Reset an option to its default
    #[command(after_help = "Example: lockstep option unset fencing-timeout")]
    Unset {
        name: String,
        #[command(flatten)]
        force: Force,
        #[command(flatten)]
        then: ChangeArgs,
    },
}

pub(crate) fn run(arguments: Args) -> Outcome {
    match arguments.command {
        Command::List { all, json, target } => list(all, json, &target),
        Command::Set { options, force, then } => set(&pairs(&options)?, force, &then),
        Command::Unset { name, force, then } => unset(&name, force, &then),
    }
}

fn list(all: bool, json: bool, target: &Target) -> Outcome {
    let cib = Live::or_file(target)?.cib()?;
    let set = option::all(&cib);
    if all {
        return output::print(&output::table(&table(&set)));
    }
    if json {
        let set: BTreeMap<_, _> = set.into_iter().collect();
        return output::json(&set);
    }
    if set.is_empty() {
        output::remark("All options have their defaults: see --all");
    }
    let lines = set.iter().map(|(name, value)| format!("{name}={value}\n"));
    output::print(&lines.collect::<String>())
}

/// All options by their current names: what is set or the default, the possible values, and the
/// meaning.
fn table(set: &[(&str, &str)]) -> Vec<Vec<String>> {
    let rows = OPTIONS.iter().map(|spec| {
        let names = [Some(spec.name), spec.old_name];
        let is_set = names.into_iter().flatten().find_map(|name| {
            let (_, value) = set.iter().find(|(known, _)| *known == name)?;
            Some(format!("= {value}"))
        });
        let default = default(spec).map(|value| format!("[{value}]"));
        let value = is_set.or(default).unwrap_or_default();
        let meaning = spec.meaning.to_owned();
        vec![spec.name.to_owned(), value, spec.values.to_string(), meaning]
    });
    rows.collect()
}

/// The default of an option, if the option has an effect.
fn default(spec: &OptionSpec) -> Option<&'static str> {
    spec.default.filter(|_| support::is_supported(Kind::ClusterOption, spec.name))
}

fn set(options: &BTreeMap<String, String>, force: bool, then: &ChangeArgs) -> Outcome {
    if !force {
        for (name, value) in options {
            check(name, value)?;
        }
    }
    let live = then.cluster_or_file()?.insisting(force);
    let changed = revise(&live, Force { force }.into(), |cib| {
        for (name, value) in options {
            option::set(cib, name, value);
        }
        Ok(())
    })?;
    let set = options.iter().map(|(name, value)| match option::current_name(name) {
        current if current == name => format!("{name}={value}"),
        current => format!("{current}={value} (formerly {name})"),
    });
    let done = format!("{} is set", set.collect::<Vec<_>>().join(", "));
    finish(&live, then, &done, &changed, None)
}

fn unset(name: &str, force: Force, then: &ChangeArgs) -> Outcome {
    let live = then.cluster_or_file()?;
    let changed = revise(&live, force.into(), |cib| {
        option::unset(cib, name);
        Ok(())
    })?;
    if let (Err(unknown), None) = (known(name), changed.index) {
        output::remark(&unknown);
        return finish(&live, then, &format!("{name} is unset"), &changed, None);
    }
    let default = option_spec(name).and_then(default);
    let default = default.map_or_else(String::new, |value| format!(" ({value})"));
    let done = match changed.index {
        Some(_) => format!("{name} is back to its default{default}"),
        None => format!("{name} has its default{default}"),
    };
    finish(&live, then, &done, &changed, None)
}

/// Checks that something reads an option.
pub(super) fn check_name(name: &str) -> Outcome {
    known(name).map_err(|unknown| {
        Failure::new(Exit::NoSuch, format!("{unknown}\n--force sets it for agents that read it"))
    })
}

/// Checks that something reads an option with this value.
fn check(name: &str, value: &str) -> Outcome {
    check_name(name)?;
    let values = option_spec(name).map(|spec| spec.values);
    let Some(values) = values.filter(|values| !values.accept(value)) else {
        return Ok(());
    };
    let nearest = nearest(value, values.words());
    let instead = nearest.map_or_else(String::new, |word| format!("; did you mean '{word}'?"));
    let message = format!("{name} cannot be '{value}': it takes {values}{instead}");
    Err(Failure::new(Exit::Usage, message))
}

/// Checks the name of an option.
fn known(name: &str) -> Result<(), String> {
    let names = || support::names(Kind::ClusterOption).chain(option_names());
    if names().any(|known| known == name) {
        return Ok(());
    }
    if support::names(Kind::ResourceOption).any(|known| known == name) {
        return Err(format!(
            "'{name}' is an option of resources: use `lockstep resource defaults {name}=VALUE`"
        ));
    }
    let instead = match nearest(name, names()) {
        Some(known) => format!(": did you mean '{known}'?"),
        None => " (`lockstep option list --all` shows all)".to_owned(),
    };
    Err(format!("the cluster has no option '{name}'{instead}"))
}
