//! `cibsecret`: parameters whose values are in files of each machine, not in the configuration.

mod others;

use std::path::PathBuf;

use clap::Parser;
use lockstep_base::exit::Exit;
use lockstep_daemon::host::agent::secrets::{FOLDER, Secret};
use lockstep_model::orders::SECRET;

use super::answer::Answer;
use super::call::Common;
use super::place::Place;
use super::resource;
use super::store::Store;
use crate::cli::shared::failure::{Failure, Outcome};
use crate::cli::shared::output;
use others::Others;

/// Manage sensitive information in Pacemaker CIB
#[derive(Debug, Parser)]
#[command(
    name = "cibsecret",
    version,
    disable_version_flag = true,
    after_help = "Commands:\n  \
        check RESOURCE PARAMETER      does the file have what its sum says?\n  \
        delete RESOURCE PARAMETER     remove the parameter, and its files\n  \
        get RESOURCE PARAMETER        print the value\n  \
        set RESOURCE PARAMETER VALUE  keep a value in a file of each machine\n  \
        stash RESOURCE PARAMETER      move the configured value there\n  \
        sync                          copy all secrets of this machine to the others\n  \
        unstash RESOURCE PARAMETER    move the value back into the configuration\n\n\
        Other machines are reached by ssh, as root and without a password."
)]
pub(super) struct Args {
    #[command(flatten)]
    place: Place,
    #[command(flatten)]
    common: Common,
    /// Look at the files of this machine only, and ask no cluster
    #[arg(short = 'C', long)]
    no_cib: bool,
    #[arg(long, env = "LOCKSTEP_SECRETS", hide = true, default_value = FOLDER)]
    secrets: PathBuf,
    /// Command, resource, parameter, value
    words: Vec<String>,
}

pub(super) fn run(arguments: &Args, answer: &mut Answer) -> Outcome {
    arguments.place.demand_all_rights()?;
    let words: Vec<&str> = arguments.words.iter().map(String::as_str).collect();
    match words[..] {
        ["sync"] => Others::of(arguments.store()?.as_ref())?.keep_all(&arguments.secrets),
        ["check", resource, name] => Parameter::of(arguments, resource, name)?.check(),
        ["get", resource, name] => Parameter::of(arguments, resource, name)?.get(answer),
        ["set", resource, name, value] => Parameter::of(arguments, resource, name)?.set(value),
        ["delete", resource, name] => Parameter::of(arguments, resource, name)?.delete(),
        ["stash" | "unstash", ..] if arguments.no_cib => {
            let message = format!("No access to Pacemaker, {} not supported", words[0]);
            Err(Failure::new(Exit::Usage, message))
        }
        ["stash", resource, name] => Parameter::of(arguments, resource, name)?.stash(),
        ["unstash", resource, name] => Parameter::of(arguments, resource, name)?.unstash(),
        _ => Err(Failure::new(Exit::Usage, usage(words.first().copied()))),
    }
}

/// The way to write a command.
fn usage(command: Option<&str>) -> String {
    let Some(command) = command else {
        return "Must specify a command option".to_owned();
    };
    let rest = match command {
        "sync" => "",
        "set" => " <resource-id> <resource-parameter> <value>",
        "check" | "delete" | "get" | "stash" | "unstash" => " <resource-id> <resource-parameter>",
        _ => {
            return "Invalid subcommand given; valid subcommands: check, delete, get, set, stash, \
                    sync, unstash"
                .to_owned();
        }
    };
    format!("Usage: {command}{rest}")
}

impl Args {
    /// The CIB to work on, unless only the files of this machine matter.
    fn store(&self) -> Result<Option<Store>, Failure> {
        (!self.no_cib).then(|| self.place.store()).transpose()
    }
}

/// A parameter of a resource, secret or not.
struct Parameter<'a> {
    store: Option<Store>,
    resource: &'a str,
    name: &'a str,
    secret: Secret<'a>,
    /// The configured value; none as well if the configuration does not matter.
    configured: Option<String>,
}

impl<'a> Parameter<'a> {
    fn of(arguments: &'a Args, resource: &'a str, name: &'a str) -> Result<Self, Failure> {
        let Some(secret) = Secret::of(&arguments.secrets, resource, name) else {
            let message = format!("'{resource}/{name}' cannot be the name of a file");
            return Err(Failure::new(Exit::Usage, message));
        };
        let store = arguments.store()?;
        let configured = match &store {
            Some(store) => resource::parameter(&store.cib()?, resource, name)?,
            None => None,
        };
        Ok(Self { store, resource, name, secret, configured })
    }

    fn is_secret(&self) -> bool {
        self.store.is_none() || self.configured.as_deref() == Some(SECRET)
    }

    fn failure(&self, exit: Exit, before: &str, after: &str) -> Failure {
        let (resource, name) = (self.resource, self.name);
        let message = match before {
            "" => format!("Resource {resource} parameter {name}{after}"),
            before => format!("{before} resource {resource} parameter {name}{after}"),
        };
        Failure::new(exit, message)
    }

    /// The value in the file of this machine.
    fn kept(&self) -> Result<Option<String>, Failure> {
        self.secret.value().map_err(io_failure)
    }

    /// The same, which has to be there.
    fn value(&self) -> Result<String, Failure> {
        if !self.is_secret() {
            let after = " not set as secret, nothing to check";
            return Err(self.failure(Exit::Config, "", after));
        }
        let kept = self.kept()?;
        kept.ok_or_else(|| self.failure(Exit::NoSuch, "No value for", ""))
    }

    fn get(&self, answer: &mut Answer) -> Outcome {
        let value = self.value()?;
        answer.tell(&format!("{value}\n"), |answer| {
            answer.within("command", &[("code", "0")], |answer| {
                answer.text("output", &[("source", "stdout")], &value);
            });
        })
    }

    fn check(&self) -> Outcome {
        let value = self.value()?;
        match self.secret.is_whole(&value).map_err(io_failure)? {
            Some(true) => Ok(()),
            Some(false) => Err(self.failure(Exit::DigestMismatch, "Checksum mismatch for", "")),
            None => Err(self.failure(Exit::NoSuch, "No checksum for", "")),
        }
    }

    fn set(&self, value: &str) -> Outcome {
        if let Some(other) = &self.configured
            && other != SECRET
            && other != value
        {
            let (resource, name) = (self.resource, self.name);
            let message = format!(
                "CIB value <{other}> different for {resource} rsc parameter {name}; please delete it first"
            );
            return Err(Failure::new(Exit::Config, message));
        }
        self.keep(value)
    }

    /// Every machine has the value before the configuration says that it is a secret.
    fn keep(&self, value: &str) -> Outcome {
        if value.trim_ascii_end() != value {
            let message =
                "a secret cannot end with a blank, because agents would read it without that blank";
            return Err(Failure::new(Exit::Usage, message));
        }
        let others = Others::of(self.store.as_ref())?;
        self.secret.keep(value).map_err(io_failure)?;
        others.keep(&self.secret)?;
        self.configure(Some(SECRET))
    }

    /// No machine loses the value before the configuration does without it.
    fn forget(&self) -> Outcome {
        let others = Others::of(self.store.as_ref())?;
        self.secret.forget().map_err(io_failure)?;
        others.forget(&self.secret)
    }

    fn configure(&self, value: Option<&str>) -> Outcome {
        match &self.store {
            Some(store) if self.configured.as_deref() != value => {
                resource::set_parameter(store, self.resource, self.name, value)
            }
            _ => Ok(()),
        }
    }

    fn delete(&self) -> Outcome {
        if self.store.is_some() && self.configured.is_none() {
            return Err(self.failure(Exit::NoSuch, "Nothing to delete for", ""));
        }
        self.configure(None)?;
        self.forget()
    }

    fn stash(&self) -> Outcome {
        match self.configured.as_deref() {
            None => Err(self.failure(Exit::NoSuch, "Nothing to stash for", "")),
            Some(SECRET) => Err(self.failure(Exit::Exists, "", " already set as secret")),
            Some(value) => self.keep(value),
        }
    }

    fn unstash(&self) -> Outcome {
        let Some(value) = self.kept()? else {
            return Err(self.failure(Exit::NoSuch, "Nothing to unstash for", ""));
        };
        if !self.is_secret() {
            let (resource, name) = (self.resource, self.name);
            output::remark(&format!(
                "resource {resource} parameter {name} is not set as secret, but there is a local value, so this goes on"
            ));
        }
        self.configure(Some(&value))?;
        self.forget()
    }
}

fn io_failure(error: std::io::Error) -> Failure {
    Failure::new(Exit::Io, format!("the secret's file: {error}"))
}
