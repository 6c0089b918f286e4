//! `crm_shadow`: trial configurations, each a file. Tools work on the one that `CIB_shadow` names.

mod changes;

use std::path::PathBuf;

use clap::Parser;
use lockstep_base::exit::Exit;
use lockstep_daemon::host::schemas::empty_cib;
use lockstep_engine::parse::Document;
use lockstep_engine::patch;
use lockstep_model::edit::object;

use super::answer::Answer;
use super::call::Common;
use super::place::Place;
use super::store::Store;
use crate::cli::shared::cib_file::{self, Source};
use crate::cli::shared::failure::{Failure, Outcome};
use crate::cli::shared::output;

/// Perform Pacemaker configuration changes in a sandbox
#[derive(Debug, Parser)]
#[command(name = "crm_shadow", version, disable_version_flag = true)]
pub(super) struct Args {
    #[command(flatten)]
    place: Place,
    #[command(flatten)]
    common: Common,
    /// Name of the active trial
    #[arg(short, long)]
    which: bool,
    /// Its content
    #[arg(short = 'p', long)]
    display: bool,
    /// What differs in it from the cluster
    #[arg(short, long)]
    diff: bool,
    /// Its file
    #[arg(short = 'F', long)]
    file: bool,
    /// Begin one with the cluster's configuration
    #[arg(short, long, value_name = "NAME")]
    create: Option<String>,
    /// Begin one with nothing
    #[arg(short = 'e', long, value_name = "NAME")]
    create_empty: Option<String>,
    /// Have the cluster take its configuration
    #[arg(short = 'C', long, value_name = "NAME")]
    commit: Option<String>,
    /// Remove it
    #[arg(short = 'D', long, value_name = "NAME")]
    delete: Option<String>,
    /// Begin it again with the cluster's configuration
    #[arg(short, long, value_name = "NAME")]
    reset: Option<String>,
    /// Say how to use it
    #[arg(short, long, value_name = "NAME")]
    switch: Option<String>,
    /// Do what destroys something
    #[arg(short, long)]
    force: bool,
    /// Ignored: no shell is started
    #[arg(short, long)]
    batch: bool,
    /// With --commit and --diff: the whole CIB, not only its configuration
    #[arg(short, long)]
    all: bool,
    /// With --create-empty: its schema
    #[arg(short, long, value_name = "SCHEMA")]
    validate_with: Option<String>,
}

pub(super) fn run(arguments: &Args, answer: &mut Answer) -> Outcome {
    match arguments {
        Args { create: Some(name), .. } => create(arguments, name, false, answer),
        Args { reset: Some(name), .. } => create(arguments, name, true, answer),
        Args { create_empty: Some(name), .. } => {
            let schema = arguments.validate_with.as_deref().unwrap_or_default();
            let cib = empty_cib(schema);
            let schema = cib.attr(cib.root(), "validate-with").unwrap_or_default();
            write(arguments, name, &cib, false)?;
            answer.say(&format!("Created new {schema} configuration\n"))?;
            instruct(answer, "A new shadow instance was created. ", name)
        }
        Args { commit: Some(name), .. } => commit(arguments, name),
        Args { delete: Some(name), .. } => delete(arguments, name, answer),
        Args { switch: Some(name), .. } => {
            read(arguments, name)?;
            instruct(answer, "", name)
        }
        Args { which: false, display: false, file: false, diff: false, .. } => {
            let message = "Must specify a query or command option";
            Err(Failure::new(Exit::Usage, message))
        }
        _ => about_active(arguments, answer),
    }
}

/// Questions about the trial that is in use.
fn about_active(arguments: &Args, answer: &mut Answer) -> Outcome {
    let Some(name) = arguments.place.shadow() else {
        let message = "No active shadow configuration defined";
        return Err(Failure::new(Exit::NoSuch, message));
    };
    let instance = [("instance", name)];
    if arguments.display {
        let text = trial(arguments, name)?.to_xml();
        return answer.tell(&text, |answer| {
            answer.within("shadow", &instance, |answer| answer.quoted("content", &[], &text));
        });
    }
    if arguments.diff {
        let trial = trial(arguments, name)?;
        let difference = patch::make(&beneath(arguments)?.cib()?, &trial);
        let is_same = difference.is_none();
        let text = difference.as_ref().map_or_else(String::new, changes::text);
        answer.tell(&text, |answer| {
            answer.within("shadow", &instance, |answer| {
                if let Some(difference) = &difference {
                    answer.quoted("xml-patchset", &[], &difference.to_xml());
                }
            });
        })?;
        return if is_same { Ok(()) } else { Err(Failure::new(Exit::Error, "")) };
    }
    let path = arguments.place.shadow_file(name).display().to_string();
    if arguments.file {
        answer.tell(&format!("{path}\n"), |answer| {
            answer.element("shadow", &[("instance", name), ("file", &path)]);
        })
    } else {
        answer.tell(&format!("{name}\n"), |answer| answer.element("shadow", &instance))
    }
}

/// The CIB that a trial stands for: the cluster's, or that in `CIB_file`.
fn beneath(arguments: &Args) -> Result<Store, Failure> {
    arguments.place.without_shadow().store()
}

/// A trial configuration, as far as the user may see it.
fn trial(arguments: &Args, name: &str) -> Result<Document, Failure> {
    read(arguments, name)?;
    arguments.place.file(arguments.place.shadow_file(name)).cib()
}

fn read(arguments: &Args, name: &str) -> Result<Document, Failure> {
    cib_file::read(&Source::File(arguments.place.shadow_file(name))).map_err(|error| {
        let message = format!("Could not access shadow instance '{name}': {error}");
        Failure::new(Exit::NoSuch, message)
    })
}

fn create(arguments: &Args, name: &str, again: bool, answer: &mut Answer) -> Outcome {
    if again {
        dangerous(
            arguments,
            name,
            "The reset command overwrites the active shadow configuration.",
        )?;
    }
    write(arguments, name, &beneath(arguments)?.cib()?, again)?;
    let what = if again { "reset" } else { "created" };
    instruct(answer, &format!("A new shadow instance was {what}. "), name)
}

fn write(arguments: &Args, name: &str, cib: &Document, replaces: bool) -> Outcome {
    if name.is_empty() || name.contains('/') {
        let message = format!("'{name}' cannot be the name of a shadow instance");
        return Err(Failure::new(Exit::Usage, message));
    }
    let path: PathBuf = arguments.place.shadow_file(name);
    if path.exists() && !arguments.force && !replaces {
        let message = format!(
            "A shadow instance '{name}' already exists. To prevent accidental destruction of the shadow file, the \
             --force flag is required in order to proceed."
        );
        return Err(Failure::new(Exit::CannotCreate, message));
    }
    if let Some(folder) = path.parent() {
        std::fs::create_dir_all(folder).map_err(|error| {
            Failure::new(Exit::CannotCreate, format!("{}: {error}", folder.display()))
        })?;
    }
    output::write_file(&path, &cib.to_xml())
}

/// Says how to use a trial.
fn instruct(answer: &mut Answer, before: &str, name: &str) -> Outcome {
    let text = format!(
        "{before}To begin using it, enter the following into your shell:\n\texport CIB_shadow={name}"
    );
    answer.tell(&format!("{text}\n"), |answer| answer.text("instruction", &[], &text))
}

/// Refuses what destroys something, unless that is wanted.
fn dangerous(arguments: &Args, name: &str, what: &str) -> Outcome {
    if arguments.force {
        return Ok(());
    }
    let other = arguments.place.shadow().filter(|active| *active != name);
    let other = other.map_or_else(String::new, |active| {
        format!(
            "Additionally, the supplied shadow instance ({name}) is not the same as the active one ({active}).\n"
        )
    });
    let message = format!(
        "{what}\n{other}To prevent accidental destruction of the cluster, the --force flag is required in order to \
         proceed."
    );
    Err(Failure::new(Exit::Usage, message))
}

fn commit(arguments: &Args, name: &str) -> Outcome {
    dangerous(arguments, name, "The commit command overwrites the active cluster configuration.")?;
    let trial = trial(arguments, name)?;
    let beneath = beneath(arguments)?;
    // Controllers write the status of a cluster themselves.
    let section =
        if arguments.all && arguments.place.is_on_file() { None } else { Some("configuration") };
    let changed = beneath.change(|cib| {
        object::replace(cib, section, &trial).map_err(|error| {
            let message = format!("Could not commit shadow instance '{name}': {error}");
            Failure::new(Exit::BadData, message)
        })
    });
    changed.map(drop)
}

fn delete(arguments: &Args, name: &str, answer: &mut Answer) -> Outcome {
    dangerous(arguments, name, "The delete command removes the specified shadow file.")?;
    let path = arguments.place.shadow_file(name);
    match std::fs::remove_file(&path) {
        Err(error) if error.kind() != std::io::ErrorKind::NotFound => {
            return Err(Failure::new(Exit::Io, format!("{}: {error}", path.display())));
        }
        _ => {}
    }
    if arguments.place.shadow() != Some(name) {
        return Ok(());
    }
    let text = "Now type the following into your shell:\n\tunset CIB_shadow";
    answer.tell(&format!("{text}\n"), |answer| answer.text("instruction", &[], text))
}
