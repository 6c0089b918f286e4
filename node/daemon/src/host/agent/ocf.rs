//! Calls OCF resource agents.
//!
//! By the OCF resource agent API 1.1: the task is the argument, parameters come as `OCF_RESKEY_*`
//! in the environment, the exit code is the result. The environment is the one that agents find
//! under Pacemaker, because they were written and tested there.

use std::ffi::{OsStr, OsString};
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use lockstep_model::orders::{Operation, Outcome};

use super::log::Log;
use super::process::{self, Invocation};
use super::reload::{self, Reload, Reloads};
use super::result::{read_logged_result, with_service_output};
use super::{Agent, Callbacks, Pending, Run, Site};

/// The provider whose agents are part of this binary.
pub(crate) const BUNDLED_PROVIDER: &str = "lockstep";

const ORDER: &str = "LOCKSTEP_ORDER";
const STATE_DIR: &str = "LOCKSTEP_STATE_DIR";

/// Agents call the usual tools by name.
const SEARCH_PATH: &str = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin";

/// Environment of every agent, whatever its standard. Agents that ask for the cluster type know
/// `corosync` and fall back to the behaviour of Heartbeat for all else.
const COMMON_ENVIRONMENT: [(&str, &str); 14] = [
    ("LC_ALL", "C"),
    ("HA_LOGFACILITY", "daemon"),
    ("HA_logfacility", "daemon"),
    ("HA_debug", "0"),
    ("HA_cluster_type", "corosync"),
    ("PCMK_cluster_type", "corosync"),
    ("PCMK_debug", "0"),
    ("HA_mcp", "true"),
    ("HA_quorum_type", "corosync"),
    ("PCMK_mcp", "true"),
    ("PCMK_quorum_type", "corosync"),
    ("PCMK_logfacility", "daemon"),
    ("PCMK_watchdog", "false"),
    ("PCMK_service", "pacemaker-execd"),
];

/// Further environment of every OCF agent, whatever the resource.
const OCF_ENVIRONMENT: [(&str, &str); 4] = [
    ("OCF_RA_VERSION_MAJOR", "1"),
    ("OCF_RA_VERSION_MINOR", "1"),
    ("OCF_EXIT_REASON_PREFIX", "ocf-exit-reason:"),
    ("OCF_OUTPUT_FORMAT", "text"),
];

/// Runs OCF agents, and the bundled ones in their place where the site says so.
pub(super) struct Ocf {
    site: Arc<Site>,
    reloads: Reloads,
}

impl Ocf {
    pub(super) fn new(site: Arc<Site>) -> Self {
        Self { site, reloads: Reloads::default() }
    }

    pub(super) async fn rename_log(&self, old: &str, new: &str) {
        Log::rename(&self.site, old, new).await;
    }

    /// Program and arguments for an operation, or why there are none.
    fn program(&self, operation: &Operation) -> Result<(PathBuf, Vec<OsString>), Outcome> {
        let agent = &operation.agent;
        let provider = agent.provider.as_deref().unwrap_or("heartbeat");
        let bundled = |kind: &str| {
            let arguments = ["agent", kind, &operation.task].map(OsString::from);
            Ok((self.site.program.clone(), arguments.to_vec()))
        };
        if self.site.stand_in && provider != BUNDLED_PROVIDER {
            return bundled(super::bundled::STAND_IN);
        }
        if provider == BUNDLED_PROVIDER {
            return bundled(&agent.kind);
        }
        // Names come from the configuration: they must not lead out of the agents' folder.
        let plain = |name: &str| !name.is_empty() && !name.contains('/') && !name.starts_with('.');
        if !plain(provider) || !plain(&agent.kind) {
            return Err(Outcome::not_installed(format!("'{agent}' is not the name of an agent")));
        }
        let path = self.site.ocf_root.join("resource.d").join(provider).join(&agent.kind);
        if process::is_program(&path) {
            Ok((path, vec![OsString::from(&operation.task)]))
        } else {
            Err(Outcome::not_installed(format!("no executable agent at {}", path.display())))
        }
    }

    /// The call of the agent for an operation.
    pub(super) fn invocation(
        &self,
        operation: &Operation,
        order: &str,
    ) -> Result<Invocation, Outcome> {
        let (program, arguments) = self.program(operation)?;
        Ok(Invocation {
            program,
            arguments,
            environment: self.environment(operation, order),
            input: Vec::new(),
            timeout: timeout(operation),
            kill_scope: operation.kill_scope(),
            keep: None,
        })
    }

    /// The ability of an operation's agent to take changed parameters without a restart. Bundled
    /// agents have none.
    async fn reload(&self, operation: &Operation) -> Reload {
        let provider = operation.agent.provider.as_deref();
        if self.site.stand_in || provider == Some(BUNDLED_PROVIDER) {
            return Reload::default();
        }
        let asked = Operation::alone(operation.agent.clone(), "meta-data");
        match self.invocation(&asked, "") {
            Ok(invocation) => self.reloads.of_agent(invocation).await,
            Err(_) => Reload::default(),
        }
    }

    fn environment(&self, operation: &Operation, order: &str) -> Vec<(OsString, OsString)> {
        let site = &self.site;
        let agent = &operation.agent;
        let mut all = common_environment(site, order);
        let mut set = |name: &str, value: &OsStr| all.push((name.into(), value.into()));
        for (name, value) in OCF_ENVIRONMENT {
            set(name, value.as_ref());
        }
        set("OCF_ROOT", site.ocf_root.as_os_str());
        set("OCF_RESOURCE_INSTANCE", operation.resource.as_ref());
        set("OCF_RESOURCE_TYPE", agent.kind.as_ref());
        if let Some(provider) = &agent.provider {
            set("OCF_RESOURCE_PROVIDER", provider.as_ref());
        }
        for (name, value) in &operation.parameters {
            // A name with these cannot be in an environment.
            if name.is_empty() || name.contains(['=', '\0']) || value.contains('\0') {
                continue;
            }
            match name.as_str() {
                "OCF_CHECK_LEVEL" | "OCF_TRACE_RA" | "OCF_TRACE_FILE" => set(name, value.as_ref()),
                _ => set(&format!("OCF_RESKEY_{name}"), value.as_ref()),
            }
        }
        all
    }
}

/// Environment of agents of every standard on a site.
pub(super) fn common_environment(site: &Site, order: &str) -> Vec<(OsString, OsString)> {
    let mut all: Vec<(OsString, OsString)> = Vec::with_capacity(48);
    let mut set = |name: &str, value: &OsStr| all.push((name.into(), value.into()));
    for (name, value) in COMMON_ENVIRONMENT {
        set(name, value.as_ref());
    }
    set("PATH", &search_path(site));
    if let Some(Callbacks { tools, socket, .. }) = &site.callbacks {
        // Agents call some tools by this folder.
        set("HA_SBIN_DIR", tools.as_os_str());
        set("LOCKSTEP_SOCKET", socket.as_os_str());
    }
    // Ours: which order this run belongs to, so that an agent's own log can name it.
    set("LOCKSTEP_NODE", site.node.as_ref());
    set(ORDER, order.as_ref());
    set(STATE_DIR, site.bundled_state_dir.as_os_str());
    if let Some(witness) = &site.witness {
        set("LOCKSTEP_WITNESS", witness.as_os_str());
    }
    all
}

/// The entries of an agent's environment that tell its order from all others, also from those of other clusters.
pub(crate) fn variables_of_order(site: &Site, order: &str) -> Vec<Vec<u8>> {
    let all = [(ORDER, OsStr::new(order)), (STATE_DIR, site.bundled_state_dir.as_os_str())];
    all.map(|(name, value)| [name.as_bytes(), b"=", value.as_encoded_bytes()].concat()).into()
}

/// The search path of agents. The tools that ask the cluster come first.
fn search_path(site: &Site) -> OsString {
    let mut path = OsString::new();
    if let Some(Callbacks { tools, .. }) = &site.callbacks {
        path.push(tools);
        path.push(":");
    }
    path.push(SEARCH_PATH);
    path
}

impl Agent for Ocf {
    fn run(self: Arc<Self>, mut operation: Operation, run: Run) -> Pending<Outcome> {
        Box::pin(async move {
            if operation.task == "reload-agent" && self.reload(&operation).await.is_legacy {
                "reload".clone_into(&mut operation.task);
            }
            let mut invocation = match self.invocation(&operation, &run.order) {
                Ok(invocation) => invocation,
                Err(outcome) => return outcome,
            };
            let log = Log::begin(&self.site, &operation.resource).await;
            if let Some(Log { path, .. }) = &log {
                let place = ("HA_LOGFILE".into(), path.into());
                invocation.environment.push(place);
            }
            let finished =
                process::run_for(Some(&operation.resource), &invocation, run.started).await;
            let logged = log.as_ref().map(|log| log.lines(&invocation, &finished.stderr));
            let outcome = read_logged_result(&operation, finished, &logged.unwrap_or_default());
            let mut outcome = with_service_output(&operation, &invocation, outcome).await;
            if let Some(log) = log {
                log.end(&operation.task, &outcome).await;
            }
            if reload::is_compared(&operation, &outcome) {
                outcome.restart_for = self.reload(&operation).await.restart_for;
            }
            outcome
        })
    }
}

/// The operation's deadline, if it has one.
pub(super) fn timeout(operation: &Operation) -> Option<Duration> {
    (operation.timeout_ms > 0).then(|| Duration::from_millis(operation.timeout_ms))
}
