//! `lockstep agent`: lists, describes and runs agents; also the entry point of the bundled ones.

use std::process::ExitCode;
use std::time::Duration;

use lockstep_base::exit::Exit;
use lockstep_daemon::host::agent::bundled::{self, Context};
use lockstep_daemon::host::agent::process::{self, Ended};
use lockstep_daemon::host::agent::{Agents, Metadata, Run, power};
use lockstep_model::orders::{AgentName, Operation, ResultCode, Status};

use crate::cli::shared::agents::{MAX_OUTPUT, OptionalConfig, ask, by_name, installed, prepare};
use crate::cli::shared::failure::{Failure, Outcome};
use crate::cli::shared::output;
use crate::cli::shared::process::runtime;

/// List and describe agents, and run them by hand outside of any cluster.
#[derive(Debug, clap::Args)]
#[command(
    args_conflicts_with_subcommands = true,
    arg_required_else_help = true,
    after_help = "Examples:\n  \
        lockstep agent list ocf:heartbeat\n  \
        lockstep agent metadata ocf:heartbeat:IPaddr2\n  \
        lockstep agent run ocf:heartbeat:IPaddr2 monitor ip=10.0.0.7 cidr_netmask=24\n  \
        lockstep agent run fence_ipmilan status ip=10.0.0.9 plug=n2"
)]
pub(crate) struct Args {
    #[command(subcommand)]
    command: Option<Command>,
    #[command(flatten)]
    bundled: Bundled,
}

// How executors call the bundled agents.
#[derive(Debug, clap::Args)]
struct Bundled {
    /// Type of a bundled agent
    #[arg(hide = true)]
    kind: Option<String>,
    /// Action to carry out
    #[arg(hide = true, default_value = "")]
    task: String,
}

#[derive(Debug, clap::Subcommand)]
enum Command {
    /// List installed agents
    #[command(after_help = "Example: lockstep agent list ocf:heartbeat")]
    List {
        /// Beginning of the names, for example `ocf:heartbeat`, or a part of them, for example `nginx`
        #[arg(default_value = "")]
        prefix: String,
        /// Print as JSON
        #[arg(long)]
        json: bool,
        #[command(flatten)]
        file: OptionalConfig,
    },
    /// Show an agent's parameters and actions
    #[command(after_help = "Example: lockstep agent metadata ocf:heartbeat:IPaddr2")]
    Metadata {
        #[arg(value_parser = by_name)]
        agent: AgentName,
        /// Print it as JSON
        #[arg(long)]
        json: bool,
        /// Print the agent's own XML
        #[arg(long, conflicts_with = "json")]
        xml: bool,
        #[command(flatten)]
        file: OptionalConfig,
    },
    /// Run one action of an agent, and exit with its exit code
    ///
    /// The cluster does not know about it: if this starts something, you have to stop it.
    #[command(after_help = "Example: lockstep agent run ocf:heartbeat:IPaddr2 monitor ip=10.0.0.9")]
    Run {
        #[arg(value_parser = by_name)]
        agent: AgentName,
        /// `start`, `stop`, `monitor`, …
        action: String,
        /// Parameters of the agent
        #[arg(value_name = "NAME=VALUE")]
        parameters: Vec<String>,
        /// Stop the agent after SECONDS
        #[arg(long, value_name = "SECONDS", default_value_t = 60)]
        timeout: u64,
        /// Name of the resource
        #[arg(long, value_name = "ID")]
        resource: Option<String>,
        #[command(flatten)]
        file: OptionalConfig,
    },
}

pub(crate) fn run(arguments: Args) -> ExitCode {
    let ended = match arguments.command {
        None => return run_bundled(&arguments.bundled),
        Some(Command::List { prefix, json, file }) => list(&prefix, json, &file),
        Some(Command::Metadata { agent, json, xml, file }) => metadata(&agent, json, xml, &file),
        Some(Command::Run { agent, action, parameters, timeout, resource, file }) => {
            let operation = operation(agent, &action, &parameters, resource);
            let timeout = Duration::from_secs(timeout);
            match operation.and_then(|operation| by_hand(operation, timeout, &file)) {
                Ok(code) => return exit_code(code),
                Err(failure) => Err(failure),
            }
        }
    };
    match ended {
        Ok(()) => Exit::Ok.into(),
        Err(Failure { exit, message }) => {
            if !message.is_empty() {
                eprintln!("lockstep: {message}");
            }
            exit.into()
        }
    }
}

fn run_bundled(arguments: &Bundled) -> ExitCode {
    let kind = arguments.kind.as_deref().unwrap_or_default();
    if kind == power::NAME {
        return exit_code(power::act(std::io::stdin()));
    }
    let context = Context::from_environment(kind);
    exit_code(bundled::act(kind, &arguments.task, &context))
}

fn exit_code(code: ResultCode) -> ExitCode {
    ExitCode::from(u8::try_from(code.0).unwrap_or(1))
}

fn list(prefix: &str, json: bool, file: &OptionalConfig) -> Outcome {
    let all = installed(&file.site()?)?;
    let names: Vec<String> = all.iter().map(AgentName::to_string).collect();
    let names = matching(&names, prefix);
    if json {
        return output::json(&names);
    }
    let lines = names.into_iter().map(|name| format!("{name}\n"));
    output::print(&lines.collect::<String>())
}

/// The names that begin with a text; if there are none, those that contain it.
fn matching<'n>(names: &'n [String], text: &str) -> Vec<&'n String> {
    let mut found: Vec<&String> = names.iter().filter(|name| name.starts_with(text)).collect();
    if found.is_empty() {
        let text = text.to_lowercase();
        found = names.iter().filter(|name| name.to_lowercase().contains(&text)).collect();
    }
    found
}

fn metadata(agent: &AgentName, json: bool, xml: bool, file: &OptionalConfig) -> Outcome {
    let (text, metadata) = ask(agent, file)?;
    match (xml, json) {
        (true, _) => output::print(&text),
        (_, true) => output::json(&metadata),
        _ => output::print(&for_people(agent, &metadata)),
    }
}

fn for_people(agent: &AgentName, metadata: &Metadata) -> String {
    let mut text = format!("{agent} {}\n\nParameters\n", metadata.version);
    for parameter in &metadata.parameters {
        let marks = [
            (parameter.required, "required"),
            (parameter.unique, "unique"),
            (parameter.reloadable, "reloadable"),
            (parameter.deprecated, "deprecated"),
        ];
        let marks = marks.iter().filter(|(is, _)| *is).map(|(_, mark)| (*mark).to_owned());
        let default = parameter.default.as_deref().filter(|text| !text.is_empty());
        let default = default.map(|text| format!("default {text}"));
        let marks: Vec<String> = marks.chain(default).collect();
        let marks =
            if marks.is_empty() { String::new() } else { format!(" ({})", marks.join(", ")) };
        text += &format!("  {}{marks}\n", parameter.name);
        if !parameter.description.is_empty() {
            text += &format!("      {}\n", parameter.description);
        }
    }
    text += "\nActions\n";
    let actions = metadata.actions.iter().map(|action| {
        let said = |what: &str, value: &Option<String>| {
            let value = value.as_deref();
            value.map_or_else(String::new, |value| format!("{what} {value}"))
        };
        vec![
            format!("  {}", action.name),
            said("timeout", &action.timeout),
            said("every", &action.interval),
            said("depth", &action.depth),
            said("role", &action.role),
        ]
    });
    text + &output::table(&actions.collect::<Vec<_>>())
}

fn operation(
    agent: AgentName,
    action: &str,
    parameters: &[String],
    resource: Option<String>,
) -> Result<Operation, Failure> {
    let mut operation = Operation::alone(agent, action);
    if let Some(resource) = resource {
        operation.resource = resource;
    }
    for text in parameters {
        let Some((name, value)) = text.split_once('=') else {
            let message = format!("'{text}' is not a parameter: use NAME=VALUE");
            return Err(Failure::new(Exit::Usage, message));
        };
        operation.parameters.push((name.to_owned(), value.to_owned()));
    }
    Ok(operation)
}

/// Runs one action, and prints the agent's output.
fn by_hand(
    mut operation: Operation,
    timeout: Duration,
    file: &OptionalConfig,
) -> Result<ResultCode, Failure> {
    let site = file.site()?;
    prepare(&mut operation, timeout, &site);
    let agents = Agents::new(site);
    if ["systemd", "service"].contains(&operation.agent.class.as_str()) {
        return without_program(&agents, operation);
    }
    let invocation = agents.invocation(&operation);
    let mut invocation =
        invocation.map_err(|outcome| Failure::new(Exit::Unavailable, outcome.reason))?;
    invocation.keep = Some(MAX_OUTPUT);
    let finished = runtime(1)?.block_on(process::run_verbatim(invocation, |_| ()));
    eprint!("{}", String::from_utf8_lossy(&finished.stderr));
    output::print(&String::from_utf8_lossy(&finished.stdout))?;
    let (agent, action) = (&operation.agent, &operation.task);
    match finished.ended {
        Ended::Exited(status) => match status.code() {
            Some(code) => {
                let meaning = match agent.class.as_str() {
                    "ocf" => lockstep_engine::value::exit_text(code),
                    "lsb" => "by the Linux Standard Base",
                    _ => "by the fence agent API",
                };
                eprintln!("{agent} {action}: {code} ({meaning})");
                Ok(ResultCode(code))
            }
            None => Err(Failure::new(Exit::Error, format!("{agent} {action}: {status}"))),
        },
        Ended::TimedOut => {
            let message = format!("{agent} {action}: killed after {} s", timeout.as_secs());
            Err(Failure::new(Exit::Timeout, message))
        }
        Ended::NotStarted(error) => {
            let message = format!("cannot run {agent}: {error}");
            Err(Failure::new(Exit::Unavailable, message))
        }
    }
}

/// Runs one action of a service that may not be a program of its own, such as a systemd unit.
fn without_program(agents: &Agents, operation: Operation) -> Result<ResultCode, Failure> {
    let (agent, action) = (operation.agent.clone(), operation.task.clone());
    let run = agents.run(operation, Run::by_hand());
    let outcome = runtime(1)?.block_on(run);
    if !outcome.output.is_empty() {
        output::print(&format!("{}\n", outcome.output))?;
    }
    let code = outcome.code;
    let meaning = lockstep_engine::value::exit_text(code.0);
    let reason = match outcome.reason.as_str() {
        "" => String::new(),
        reason => format!(": {reason}"),
    };
    eprintln!("{agent} {action}: {} ({meaning}){reason}", code.0);
    match outcome.status {
        Status::Timeout => Err(Failure::new(Exit::Timeout, String::new())),
        _ => Ok(code),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_agent_is_found_by_a_part_of_its_name() {
        let names = ["lsb:nginx", "ocf:heartbeat:IPaddr2", "ocf:heartbeat:nginx", "systemd:nginx"];
        let names = names.map(str::to_owned);
        for (text, count) in [("", 4), ("ocf:heartbeat", 2), ("nginx", 3), ("ipaddr", 1), ("x:", 0)]
        {
            assert_eq!(matching(&names, text).len(), count, "{text}");
        }
    }
}
