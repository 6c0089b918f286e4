//! `lockstep agent`: lists, describes and runs agents; also the entry point of the bundled ones.

mod installed;

use std::process::ExitCode;
use std::time::Duration;

use lockstep_base::exit::Exit;
use lockstep_base::machine::host_name;
use lockstep_daemon::host::agent::bundled::{self, Context};
use lockstep_daemon::host::agent::process::{self, Ended};
use lockstep_daemon::host::agent::{
    Agents, Callbacks, Metadata, MetadataError, Run, Services, Site, power,
};
use lockstep_daemon::host::config::AgentSettings;
use lockstep_engine::spelling::nearest;
use lockstep_model::orders::{AgentName, Operation, ResultCode, Status};

use super::{ConfigFile, Failure, Outcome, output, runtime};

/// Maximum number of bytes to keep of each output of an agent.
const MAX_OUTPUT: usize = 16 << 20;

/// Time limit for systemd to list its units.
const UNITS_TIME: Duration = Duration::from_secs(10);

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
pub(super) struct Args {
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

// Without a configuration file, agents are looked for in the system's usual folders.
#[derive(Debug, clap::Args)]
struct OptionalConfig {
    #[command(flatten)]
    file: ConfigFile,
}

impl OptionalConfig {
    fn site(&self) -> Result<Site, Failure> {
        let program = std::env::current_exe().map_err(|error| {
            Failure::new(Exit::OsError, format!("cannot find this program: {error}"))
        })?;
        let config = if self.file.config.exists() { Some(self.file.read()?) } else { None };
        let settings = config.as_ref().map(|config| config.agents.clone());
        let AgentSettings { ocf_root, state_dir, .. } = settings.unwrap_or_default();
        let folder = config.as_ref().map(|config| config.data_dir.join("agents"));
        let folder = state_dir.or(folder);
        let node = match &config {
            Some(config) => config.node.clone(),
            None => host_name(),
        };
        Ok(Site {
            node,
            ocf_root,
            fence_folder: None,
            bundled_state_dir: folder.unwrap_or_else(|| "/run/lockstep/agents".into()),
            witness: None,
            stand_in: false,
            program,
            // If a cluster runs here, the agent can query it.
            callbacks: config.map(|config| Callbacks::below(&config.executor_dir())),
            services: Services::default(),
        })
    }
}

pub(super) fn run(arguments: Args) -> ExitCode {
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

/// The settings for agents on this machine, from its configuration file if there is one.
pub(super) fn site() -> Result<Site, Failure> {
    let config = "/etc/lockstep/lockstep.toml".into();
    let file = ConfigFile { config };
    OptionalConfig { file }.site()
}

/// The installed agents.
pub(super) fn installed(site: &Site) -> Result<Vec<AgentName>, Failure> {
    let units = async { Agents::new(site.clone()).units().await };
    let units = async { tokio::time::timeout(UNITS_TIME, units).await };
    let units = runtime(1)?.block_on(units).unwrap_or_default();
    Ok(installed::all(site, units))
}

/// The agents of one class. systemd may take seconds to list its units, so it is only asked if they are wanted.
pub(super) fn of_class(class: &str) -> Result<Vec<AgentName>, Failure> {
    let classes: &[&str] = if class == "service" { &["lsb", "systemd"] } else { &[class] };
    let site = site()?;
    let mut all = if classes.contains(&"systemd") {
        installed(&site)?
    } else {
        installed::all(&site, Vec::new())
    };
    all.retain(|agent| classes.contains(&agent.class.as_str()));
    Ok(all)
}

/// An agent's metadata, as the agent prints it.
pub(super) fn description(agent: &AgentName) -> Result<String, Failure> {
    let agents = Agents::new(site()?);
    let asked = runtime(1)?.block_on(agents.metadata(agent));
    let (text, _) = asked.map_err(|error| Failure::new(Exit::NotInstalled, error))?;
    Ok(text)
}

/// The result of an agent's action.
#[derive(Debug, Default)]
pub(super) struct Acted {
    /// Its exit code.
    pub(super) code: i32,
    pub(super) stdout: String,
    pub(super) stderr: String,
}

/// Runs one action outside of any cluster.
pub(super) fn act(mut operation: Operation, timeout: Duration) -> Result<Acted, Failure> {
    let site = site()?;
    prepare(&mut operation, timeout, &site);
    let agents = Agents::new(site);
    if ["systemd", "service"].contains(&operation.agent.class.as_str()) {
        let outcome = runtime(1)?.block_on(agents.run(operation, Run::by_hand()));
        return Ok(Acted { code: outcome.code.0, stdout: outcome.output, stderr: outcome.reason });
    }
    let invocation = agents.invocation(&operation);
    let mut invocation =
        invocation.map_err(|outcome| Failure::new(Exit::NotInstalled, outcome.reason))?;
    invocation.keep = Some(MAX_OUTPUT);
    let finished = runtime(1)?.block_on(process::run(invocation, |_| ()));
    let code = match &finished.ended {
        Ended::Exited(status) => status.code(),
        Ended::TimedOut => return Err(Failure::new(Exit::Timeout, "the agent timed out")),
        Ended::NotStarted(error) => return Err(Failure::new(Exit::NotInstalled, error)),
    };
    let text = |bytes: &[u8]| String::from_utf8_lossy(bytes).into_owned();
    Ok(Acted {
        code: code.unwrap_or(1),
        stdout: text(&finished.stdout),
        stderr: text(&finished.stderr),
    })
}

/// Adds the parameters that agents expect from a cluster.
fn prepare(operation: &mut Operation, timeout: Duration, site: &Site) {
    operation.timeout_ms = u64::try_from(timeout.as_millis()).unwrap_or(u64::MAX);
    if operation.agent.class == "ocf" {
        let own = [
            ("CRM_meta_timeout", operation.timeout_ms.to_string()),
            ("CRM_meta_on_node", site.node.clone()),
            ("crm_feature_set", lockstep_daemon::host::agent::FEATURE_SET.to_owned()),
        ];
        let own = own.map(|(name, value)| (name.to_owned(), value));
        operation.parameters.extend(own);
    }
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

/// Reads the name of an agent. For `nginx`, the error names the agents that can be meant.
pub(super) fn by_name(text: &str) -> Result<AgentName, String> {
    text.parse().map_err(|_| {
        let installed = site().and_then(|site| installed(&site)).unwrap_or_default();
        unknown(text, &installed)
    })
}

/// The error about an unknown agent, with installed ones that have a similar name.
fn unknown(text: &str, installed: &[AgentName]) -> String {
    let kind = text.rsplit(':').next().unwrap_or_default();
    let same = |kind: &str| {
        let same = installed.iter().filter(|agent| agent.kind == kind);
        same.map(AgentName::to_string).collect::<Vec<_>>()
    };
    let mut meant = same(kind);
    if meant.is_empty() {
        let known = installed.iter().map(|agent| agent.kind.as_str());
        meant = nearest(kind, known).map(same).unwrap_or_default();
    }
    let instead = if meant.is_empty() {
        "; `lockstep agent list` shows all".to_owned()
    } else {
        format!(": did you mean {}?", meant.join(" or "))
    };
    format!("unknown agent '{text}'{instead}")
}

/// The metadata of an agent, to check parameters with.
pub(super) fn checked(name: &AgentName) -> Result<Metadata, Failure> {
    described(name).map_err(|failure| {
        let all = site().and_then(|site| installed(&site)).unwrap_or_default();
        let why =
            if all.contains(name) { failure.message } else { unknown(&name.to_string(), &all) };
        let hint = "If it is only installed on other machines, add --unchecked.";
        Failure::new(failure.exit, format!("{why}\n{hint}"))
    })
}

/// The metadata of an installed agent.
pub(super) fn described(agent: &AgentName) -> Result<Metadata, Failure> {
    let file = ConfigFile { config: ConfigFile::DEFAULT.into() };
    ask(agent, &OptionalConfig { file }).map(|(_, metadata)| metadata)
}

fn ask(agent: &AgentName, file: &OptionalConfig) -> Result<(String, Metadata), Failure> {
    let agents = Agents::new(file.site()?);
    let asked = runtime(1)?.block_on(agents.metadata(agent));
    asked.map_err(|error| {
        let exit = match error {
            MetadataError::NotGiven(_) => Exit::Unavailable,
            _ => Exit::BadData,
        };
        Failure::new(exit, format!("{agent}: {error}"))
    })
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
    let finished = runtime(1)?.block_on(process::run(invocation, |_| ()));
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
        let installed: Vec<AgentName> = names.iter().filter_map(|name| name.parse().ok()).collect();
        let meant = "did you mean lsb:nginx or ocf:heartbeat:nginx or systemd:nginx?";
        for typed in ["nginx", "ngnix", "ocf:pacemaker:nginx"] {
            assert!(unknown(typed, &installed).ends_with(meant), "{typed}");
        }
        assert!(unknown("postfix", &installed).contains("agent list"));
    }
}
