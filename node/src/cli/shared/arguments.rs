//! Arguments that several commands have.

use std::collections::BTreeMap;
use std::ffi::OsString;
use std::net::SocketAddr;
use std::path::PathBuf;

use lockstep_base::exit::Exit;
use lockstep_base::text::is_in_xml;
use lockstep_daemon::api::client::Client;
use lockstep_daemon::host::address;

use super::failure::{Failure, Outcome};
use super::{output, unit};

// A doc comment on a flattened struct would replace the description of the command.
#[derive(Clone, Debug, PartialEq, Eq, clap::Args)]
pub(crate) struct Target {
    /// Address of the controller's API
    #[arg(
        long,
        value_name = "HOST[:PORT]",
        env = "LOCKSTEP_API",
        default_value_t = Target::local().api,
        value_parser = address::of_api
    )]
    pub(crate) api: SocketAddr,
}

impl Target {
    /// This machine's controller, at the default address.
    pub(crate) fn local() -> Self {
        Self { api: lockstep_daemon::host::config::default_api() }
    }

    pub(crate) fn client(&self) -> Client {
        Client::new(self.api).telling(output::remark).waiting_while(unit::is_active)
    }
}

// The arguments that select the configuration file.
#[derive(Clone, Debug, clap::Args)]
pub(crate) struct ConfigFile {
    /// This machine's configuration file
    #[arg(
        long,
        value_name = "FILE",
        default_value = Self::DEFAULT
    )]
    pub(crate) config: PathBuf,
}

impl Default for ConfigFile {
    fn default() -> Self {
        let config = Self::DEFAULT.into();
        Self { config }
    }
}

impl ConfigFile {
    /// The path of the configuration file, unless `--config` is given.
    pub(crate) const DEFAULT: &str = lockstep_daemon::server::enrolment::DEFAULT_CONFIG;

    pub(crate) fn read(&self) -> Result<lockstep_daemon::host::config::Config, Failure> {
        lockstep_daemon::host::config::Config::read(&self.config)
            .map_err(|error| Failure::new(error.exit(), error))
    }
}

/// Refuses an argument that the configuration could only store in a changed form. Values may be secret, so it is not
/// quoted.
pub(crate) fn only_text(arguments: &[OsString]) -> Outcome {
    let Some(at) = arguments.iter().position(|one| !one.to_string_lossy().chars().all(is_in_xml))
    else {
        return Ok(());
    };
    let message =
        format!("argument {at} has a control character, which the configuration cannot store");
    Err(Failure::new(Exit::Usage, message))
}

/// Parses `NAME=VALUE` arguments.
pub(crate) fn pairs(texts: &[String]) -> Result<BTreeMap<String, String>, Failure> {
    let pair = |(at, text): (usize, &String)| match text.split_once('=') {
        Some((name, value)) if !name.is_empty() => Ok((name.to_owned(), value.to_owned())),
        _ => Err(Failure::new(Exit::Usage, not_a_pair(text, &texts[at + 1..]))),
    };
    texts.iter().enumerate().map(pair).collect()
}

/// Says how to write what was typed in the way of another program.
fn not_a_pair(text: &str, rest: &[String]) -> String {
    let is_word = |text: &String| !text.contains('=');
    let instead = match (text, rest) {
        ("op", [operation, setting, ..]) if is_word(operation) && !is_word(setting) => {
            format!(": write --op {operation}.{setting} (only to change what the agent recommends)")
        }
        ("meta", [option, ..]) if !is_word(option) => format!(": write --option {option}"),
        (name, [value]) if is_word(value) => format!(": write {name}={value}"),
        _ => String::new(),
    };
    format!("'{text}' is not NAME=VALUE{instead}")
}

/// A format of `crm_mon`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, clap::ValueEnum)]
pub(crate) enum OutputAs {
    Text,
    Xml,
}
