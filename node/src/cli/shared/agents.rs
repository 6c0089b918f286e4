//! Finds, describes and runs the agents of this machine, outside of any cluster.

mod installed;

use std::time::Duration;

use lockstep_base::exit::Exit;
use lockstep_base::machine::host_name;
use lockstep_daemon::host::agent::process::{self, Ended};
use lockstep_daemon::host::agent::{
    Agents, Callbacks, Metadata, MetadataError, Run, Services, Site, read_result,
};
use lockstep_daemon::host::config::AgentSettings;
use lockstep_engine::spelling::nearest;
use lockstep_model::orders::{AgentName, Operation};

use super::arguments::ConfigFile;
use super::failure::Failure;
use super::process::runtime;

/// Maximum number of bytes to keep of each output of an agent.
pub(crate) const MAX_OUTPUT: usize = 16 << 20;

/// Time limit for systemd to list its units.
const UNITS_TIME: Duration = Duration::from_secs(10);

// Without a configuration file, agents are looked for in the system's usual folders.
#[derive(Debug, clap::Args)]
pub(crate) struct OptionalConfig {
    #[command(flatten)]
    pub(crate) file: ConfigFile,
}

impl OptionalConfig {
    pub(crate) fn site(&self) -> Result<Site, Failure> {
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

/// The settings for agents on this machine, from its configuration file if there is one.
pub(crate) fn site() -> Result<Site, Failure> {
    let config = "/etc/lockstep/lockstep.toml".into();
    let file = ConfigFile { config };
    OptionalConfig { file }.site()
}

/// The installed agents.
pub(crate) fn installed(site: &Site) -> Result<Vec<AgentName>, Failure> {
    let units = async { Agents::new(site.clone()).units().await };
    let units = async { tokio::time::timeout(UNITS_TIME, units).await };
    let units = runtime(1)?.block_on(units).unwrap_or_default();
    Ok(installed::all(site, units))
}

/// The agents of one class. systemd may take seconds to list its units, so it is only asked if they are wanted.
pub(crate) fn of_class(class: &str) -> Result<Vec<AgentName>, Failure> {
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
pub(crate) fn description(agent: &AgentName) -> Result<String, Failure> {
    let agents = Agents::new(site()?);
    let asked = runtime(1)?.block_on(agents.metadata(agent));
    let (text, _) = asked.map_err(|error| Failure::new(Exit::NotInstalled, error))?;
    Ok(text)
}

/// Says why the monitor of a resource with this agent could never fail, as far as this machine can tell.
pub(crate) fn idle_monitor(id: &str, agent: &AgentName) -> Option<String> {
    let wrapper = runtime(1).ok()?.block_on(Agents::new(site().ok()?).wrapper(agent))?;
    Some(format!("the monitor of {id} cannot fail: {}; {}", wrapper.reason(), wrapper.advice()))
}

/// The result of an agent's action.
#[derive(Debug, Default)]
pub(crate) struct Acted {
    /// Its exit code.
    pub(crate) code: i32,
    pub(crate) stdout: String,
    pub(crate) stderr: String,
}

/// Runs one action outside of any cluster.
pub(crate) fn act(mut operation: Operation, timeout: Duration) -> Result<Acted, Failure> {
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
    let finished = runtime(1)?.block_on(process::run_verbatim(invocation, |_| ()));
    let code = match &finished.ended {
        Ended::Exited(status) => status.code(),
        Ended::TimedOut => {
            let reason = read_result(&operation, finished).reason;
            return Err(Failure::new(Exit::Timeout, format!("the agent timed out: {reason}")));
        }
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
pub(crate) fn prepare(operation: &mut Operation, timeout: Duration, site: &Site) {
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

/// Reads the name of an agent. For `nginx`, the error names the agents that can be meant.
pub(crate) fn by_name(text: &str) -> Result<AgentName, String> {
    text.parse().map_err(|_| {
        let installed = site().and_then(|site| installed(&site)).unwrap_or_default();
        unknown(text, &installed)
    })
}

/// The error about an unknown agent, with installed ones that have a similar name.
pub(crate) fn unknown(text: &str, installed: &[AgentName]) -> String {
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
pub(crate) fn checked(name: &AgentName) -> Result<Metadata, Failure> {
    described(name).map_err(|failure| {
        let all = site().and_then(|site| installed(&site)).unwrap_or_default();
        let why =
            if all.contains(name) { failure.message } else { unknown(&name.to_string(), &all) };
        let hint = "If it is only installed on other machines, add --unchecked.";
        Failure::new(failure.exit, format!("{why}\n{hint}"))
    })
}

/// The metadata of an installed agent.
pub(crate) fn described(agent: &AgentName) -> Result<Metadata, Failure> {
    let file = ConfigFile { config: ConfigFile::DEFAULT.into() };
    ask(agent, &OptionalConfig { file }).map(|(_, metadata)| metadata)
}

pub(crate) fn ask(agent: &AgentName, file: &OptionalConfig) -> Result<(String, Metadata), Failure> {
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_unknown_agent_is_answered_with_similar_ones() {
        let names = ["lsb:nginx", "ocf:heartbeat:IPaddr2", "ocf:heartbeat:nginx", "systemd:nginx"];
        let installed: Vec<AgentName> = names.iter().filter_map(|name| name.parse().ok()).collect();
        let meant = "did you mean lsb:nginx or ocf:heartbeat:nginx or systemd:nginx?";
        for typed in ["nginx", "ngnix", "ocf:pacemaker:nginx"] {
            assert!(unknown(typed, &installed).ends_with(meant), "{typed}");
        }
        assert!(unknown("postfix", &installed).contains("agent list"));
    }
}
