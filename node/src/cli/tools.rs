//! Pacemaker's command-line tools, for agents and for scripts.
//!
//! Links to this program: the name by which it is called says which tool it is. Options, output and
//! exit codes are those that programs written for Pacemaker use and read. Tools ask where
//! `LOCKSTEP_SOCKET` says, which the executor sets for its agents, or a controller of this host;
//! with `CIB_file` or `CIB_shadow` they work on that file, and never on the cluster.
//!
//! | file | tools |
//! |---|---|
//! | `call.rs`, `answer.rs` | what all tools have in common: reading arguments, and the answer as text or XML |
//! | `place.rs`, `store.rs` | what do they work on? |
//! | `admin.rs` | `crmadmin` |
//! | `attribute.rs` | `crm_attribute` |
//! | `cibadmin.rs` | `cibadmin` |
//! | `diff.rs` | `crm_diff` |
//! | `corosync.rs` | `corosync-quorumtool`, `corosync-cfgtool`, `corosync-cmapctl`, `corosync-keygen` |
//! | `error.rs` | `crm_error` |
//! | `fencing.rs` | `stonith_admin` |
//! | `html.rs` | how does a listing look as a web page? |
//! | `install.rs` | `lockstep tools`: where all of them go |
//! | `installed.rs` | Pacemaker's schemas that are installed, which other programs read |
//! | `iso8601.rs` | `iso8601` |
//! | `monitor.rs` | `crm_mon` |
//! | `node.rs` | `crm_node`, `pacemakerd`, and what daemons say of themselves |
//! | `options.rs` | which options are there? |
//! | `pairs.rs` | name-value pairs of the configuration |
//! | `replaced.rs` | options that Lockstep lacks, and their replacements |
//! | `report.rs` | `crm_report` |
//! | `resource/` | `crm_resource` |
//! | `rule.rs` | `crm_rule` |
//! | `score.rs` | `crm_master`, `crm_standby`, `crm_failcount` |
//! | `secret/` | `cibsecret` |
//! | `shadow.rs` | `crm_shadow` |
//! | `simulate.rs` | `crm_simulate`, `crm_verify` |
//! | `ticket.rs` | `crm_ticket` |
//! | `updater.rs` | `attrd_updater` |

mod admin;
mod answer;
mod attribute;
mod call;
mod cibadmin;
mod corosync;
mod diff;
mod error;
mod fencing;
mod html;
pub(crate) mod install;
mod installed;
mod iso8601;
mod monitor;
mod node;
mod options;
mod pairs;
mod place;
mod replaced;
mod report;
mod resource;
mod rule;
mod score;
mod secret;
mod shadow;
mod simulate;
mod store;
#[cfg(test)]
mod tests;
mod ticket;
mod updater;

use std::ffi::{OsStr, OsString};
use std::io::Write;
use std::path::Path;
use std::process::ExitCode;

use lockstep_base::exit::Exit;

use super::remoted;
use super::shared::arguments::only_text;
use super::shared::failure::{Failure, Outcome};
use answer::Answer;
use call::parse;
use options::Daemon;

/// The function that runs a tool. It gets all arguments, the tool's name first, and adds to the answer.
type Tool = fn(Vec<OsString>, &mut Answer) -> Outcome;

/// All tools. The executor makes a link for each ([`lockstep_daemon::host::agent::TOOLS`]).
const TABLE: &[(&str, Tool)] = &[
    ("attrd_updater", |a, answer| updater::run(parse(a, answer)?, answer)),
    ("cibadmin", |a, answer| cibadmin::run(parse(a, answer)?, answer)),
    ("cibsecret", |a, answer| secret::run(&parse(a, answer)?, answer)),
    ("corosync", |a, answer| corosync::daemon(&parse(a, answer)?)),
    ("corosync-cfgtool", |a, answer| corosync::links(&parse(a, answer)?)),
    ("corosync-cmapctl", |a, answer| corosync::map::run(&parse(a, answer)?)),
    ("corosync-keygen", |a, answer| corosync::keygen::run(&parse(a, answer)?)),
    ("corosync-quorumtool", |a, answer| corosync::quorum::run(&parse(a, answer)?)),
    ("crm_attribute", |a, answer| attribute::run(parse(a, answer)?, answer)),
    ("crm_diff", |a, answer| diff::run(&parse(a, answer)?, answer)),
    ("crm_error", |a, answer| error::run(&parse(a, answer)?, answer)),
    ("crm_failcount", |a, answer| score::fail_count(parse(a, answer)?, answer)),
    ("crm_master", |a, answer| score::promotion(parse(a, answer)?, answer)),
    ("crm_mon", |a, answer| monitor::run(parse(a, answer)?, answer)),
    ("crm_node", |a, answer| node::run(parse(a, answer)?, answer)),
    ("crm_report", |a, answer| report::run(parse(a, answer)?)),
    ("crm_resource", |a, answer| resource::run(parse(a, answer)?, answer)),
    ("crm_rule", |a, answer| rule::run(&parse(a, answer)?, answer)),
    ("crm_shadow", |a, answer| shadow::run(&parse(a, answer)?, answer)),
    ("crm_simulate", |a, answer| simulate::simulate(parse(a, answer)?, answer)),
    ("crm_standby", |a, answer| score::standby(parse(a, answer)?, answer)),
    ("crm_ticket", |a, answer| ticket::run(&parse(a, answer)?, answer)),
    ("crm_verify", |a, answer| simulate::verify(parse(a, answer)?, answer)),
    ("crmadmin", |a, answer| admin::run(&parse(a, answer)?, answer)),
    ("iso8601", |a, answer| iso8601::run(&parse(a, answer)?, answer)),
    ("pacemaker-based", |a, answer| node::daemon(&parse(a, answer)?, Daemon::Based, answer)),
    ("pacemaker-controld", |a, answer| node::daemon(&parse(a, answer)?, Daemon::Controld, answer)),
    ("pacemaker-fenced", |a, answer| node::daemon(&parse(a, answer)?, Daemon::Fenced, answer)),
    ("pacemaker-schedulerd", |a, answer| {
        node::daemon(&parse(a, answer)?, Daemon::Schedulerd, answer)
    }),
    ("pacemakerd", |a, answer| node::manager(&parse(a, answer)?, answer)),
    ("stonith_admin", |a, answer| fencing::run(&parse(a, answer)?, answer)),
];

/// Runs the tool whose name the program was called by; `None` if that is a name of the program
/// itself.
pub(crate) fn run_as(arguments: &[OsString]) -> Option<ExitCode> {
    let name = Path::new(arguments.first()?).file_name()?;
    let Some((name, tool)) = TABLE.iter().find(|(tool, _)| name == OsStr::new(tool)) else {
        let own = std::env::current_exe().ok();
        let own = own.as_deref().and_then(Path::file_name);
        return refuse(name, own);
    };
    Some(call(name, *tool, arguments.to_vec()).into())
}

/// Parses the arguments of a tool without running it. Returns the refusal, if there is one.
#[cfg(fuzzing)]
pub fn refusal_of_tool(name: &str, words: &[String]) -> Option<(Exit, String)> {
    let (_, tool) = TABLE.iter().find(|(tool, _)| *tool == name)?;
    let arguments = std::iter::once(call::ONLY_PARSE.into()).chain(words.iter().map(Into::into));
    let Failure { exit, message } = tool(arguments.collect(), &mut Answer::default()).err()?;
    (exit != Exit::Ok).then_some((exit, message))
}

/// Runs a tool, and prints its answer.
fn call(name: &str, tool: Tool, arguments: Vec<OsString>) -> Exit {
    match Answer::of(name, &arguments) {
        Ok(mut answer) => {
            // `cibsecret` keeps its values in files.
            let checked = if name == "cibsecret" { Ok(()) } else { only_text(&arguments) };
            let ended = checked.and_then(|()| tool(arguments, &mut answer));
            answer.finish(name, ended)
        }
        Err(failure) => Answer::default().finish(name, Err(failure)),
    }
}

/// A link by another name is a tool that does not exist. Its caller must not take what
/// `lockstep` says to such options for the tool's answer.
fn refuse(name: &OsStr, own: Option<&OsStr>) -> Option<ExitCode> {
    let is_ours = name.as_encoded_bytes().starts_with(b"lockstep") || remoted::is_name(name);
    if is_ours || own.is_none_or(|own| own == name) {
        return None;
    }
    let name = name.display();
    let _ = writeln!(
        std::io::stderr(),
        "{name}: Lockstep has no tool of this name (`lockstep --help` shows what it can do)"
    );
    Some(Exit::Usage.into())
}

/// The parameters that were given as `NAME=VALUE`, with an option before each or without.
fn given(texts: &[String], option: &str) -> Result<Vec<(String, String)>, Failure> {
    let pair = |text: &String| match text.split_once('=') {
        Some((name, value)) => Ok((name.to_owned(), value.to_owned())),
        None => {
            let message = format!("Invalid option: {option}{text} is not NAME=VALUE");
            Err(Failure::new(Exit::Usage, message))
        }
    };
    texts.iter().map(pair).collect()
}

/// "There is nothing by that name", in the words of Pacemaker's tools.
fn no_such() -> Failure {
    let message = "Error performing operation: No such device or address";
    Failure::new(Exit::NoSuch, message)
}
