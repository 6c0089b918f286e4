//! Runs one operation of one resource on this node.
//!
//! An [`Operation`] names a resource, its agent and a task; an [`Agent`] carries it out and says
//! how it went as an [`Outcome`]. There is one trait and one table of standards; a standard that is
//! not in the table gives a typed "not supported" outcome, so the cluster sees an honest failure.

mod advice;
pub mod bundled;
mod check;
pub(crate) mod deadline;
mod environment;
pub mod fence;
pub mod gate;
pub(crate) mod libvirt;
mod log;
mod lsb;
pub mod metadata;
mod ocf;
pub mod power;
pub mod process;
mod redaction;
mod reload;
pub mod remote;
mod result;
pub mod secrets;
mod stand_in;
mod systemd;
#[cfg(test)]
pub(crate) mod tests;

use std::future::Future;
use std::path::PathBuf;
use std::pin::Pin;
use std::sync::Arc;
use std::time::Duration;

use lockstep_base::process::Process;
pub use lockstep_engine::config::FEATURE_SET;
use lockstep_model::orders::{AgentName, Fencing, Operation, Outcome, ResultCode, Status};

use crate::host::config::Config;
pub(crate) use check::Activity;
pub use fence::standard_input;
pub use metadata::{Metadata, MetadataError};
pub(crate) use ocf::BUNDLED_PROVIDER;
pub(crate) use ocf::variables_of_order;
pub use result::read_result;
pub(crate) use result::with_reason_in;
pub use systemd::BootHold;
pub(crate) use systemd::scope_name;

/// The settings of a node that its agents depend on.
#[derive(Clone, Debug)]
pub struct Site {
    /// Name of this node.
    pub node: String,
    /// The folder in which OCF agents are installed, as `resource.d/PROVIDER/TYPE`.
    pub ocf_root: PathBuf,
    /// A folder in which fence agents are looked for before the system's folders.
    pub fence_folder: Option<PathBuf>,
    /// The folder in which bundled agents note whether "their service" runs.
    pub bundled_state_dir: PathBuf,
    /// The file to which bundled agents append what they do, if any.
    pub witness: Option<PathBuf>,
    /// Whether every resource is played by a bundled agent, whatever its own agent is: to show a
    /// cluster's decisions on a machine that must not run its services.
    pub stand_in: bool,
    /// The program whose `agent` subcommand the bundled agents are.
    pub program: PathBuf,
    /// The means by which agents ask the cluster, if they can.
    pub callbacks: Option<Callbacks>,
    /// The folders and the bus of the machine's own services.
    pub services: Services,
}

impl Site {
    /// The site of a configured node. `program` is this program.
    pub fn of(config: &Config, program: PathBuf) -> Self {
        let agents = config.agents.clone();
        Self {
            node: config.node.clone(),
            ocf_root: agents.ocf_root,
            fence_folder: None,
            bundled_state_dir: agents.state_dir.unwrap_or(config.data_dir.join("agents")),
            witness: agents.witness,
            stand_in: agents.stand_in,
            program,
            callbacks: Some(Callbacks::below(&config.executor_dir())),
            services: Services::default(),
        }
    }
}

/// Access to the machine's own services: systemd's units and init scripts.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Services {
    /// The way to reach systemd.
    pub bus: Bus,
    /// The folder for the additions to units that do not survive a boot.
    pub unit_folder: PathBuf,
    /// The folder with the init scripts.
    pub init_folder: PathBuf,
}

impl Default for Services {
    fn default() -> Self {
        Self {
            bus: Bus::System,
            unit_folder: "/run/systemd/system".into(),
            init_folder: "/etc/init.d".into(),
        }
    }
}

/// The way to reach systemd.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Bus {
    /// By the system's message bus.
    System,
    /// By a socket of its own, without a bus, as systemd has one in `/run/systemd/private`.
    Manager(PathBuf),
}

/// Time in which systemd has to answer a question about a unit.
const UNIT_QUERY_TIME: Duration = Duration::from_secs(2);

/// Whether this process was told to end because systemd is restarting its unit. If systemd does not answer,
/// it is not.
pub async fn is_unit_restarting(services: &Services) -> bool {
    let systemd = systemd::Systemd::new(services);
    let query = systemd.restarts_this_process();
    tokio::time::timeout(UNIT_QUERY_TIME, query).await.unwrap_or(false)
}

/// Names of this program by which agents call it to ask the cluster.
pub const TOOLS: &[&str] = &[
    "attrd_updater",
    "cibadmin",
    "cibsecret",
    "corosync",
    "corosync-cfgtool",
    "corosync-cmapctl",
    "corosync-keygen",
    "corosync-quorumtool",
    "crm_attribute",
    "crm_diff",
    "crm_error",
    "crm_failcount",
    "crm_master",
    "crm_mon",
    "crm_node",
    "crm_report",
    "crm_resource",
    "crm_rule",
    "crm_shadow",
    "crm_simulate",
    "crm_standby",
    "crm_ticket",
    "crm_verify",
    "crmadmin",
    "iso8601",
    "pacemaker-based",
    "pacemaker-controld",
    "pacemaker-fenced",
    "pacemaker-schedulerd",
    "pacemakerd",
    "stonith_admin",
];

/// The means by which agents ask the cluster.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Callbacks {
    /// Folder with the tools that agents call; first on their path.
    pub tools: PathBuf,
    /// The socket at which those tools ask.
    pub socket: PathBuf,
    /// Folder in which agents log, a file each resource.
    pub logs: PathBuf,
}

impl Callbacks {
    /// The tools and the socket of an executor, below its folder.
    pub fn below(folder: &std::path::Path) -> Self {
        Self {
            tools: folder.join("tools"),
            socket: folder.join("agents.sock"),
            logs: folder.join("logs"),
        }
    }
}

/// The circumstances of a run, besides the operation itself.
pub struct Run {
    /// `transition:action` of the order behind it; empty for a repeated monitor.
    pub order: String,
    /// Called with the process group as soon as there is one; once for each if several programs run
    /// one after the other.
    pub started: Box<dyn Fn(u32) + Send + Sync>,
}

impl Run {
    /// A run without an order, which needs no cleanup afterwards.
    pub fn by_hand() -> Self {
        Self { order: String::new(), started: Box::new(|_| ()) }
    }
}

/// How a daemon or a unit has ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Ending {
    /// It was asked to, perhaps for a restart.
    InOrder,
    /// It was killed or has failed, or nothing tells.
    Abrupt,
}

/// A future on the heap, because agents are chosen at run time.
pub type Pending<T> = Pin<Box<dyn Future<Output = T> + Send>>;

/// Something that carries out operations of one standard.
pub trait Agent: Send + Sync {
    /// Carries out `operation`; always ends (an agent that does not is ended at its timeout).
    fn run(self: Arc<Self>, operation: Operation, run: Run) -> Pending<Outcome>;
}

/// All standards that this node knows.
#[derive(Clone)]
pub struct Agents {
    ocf: Arc<ocf::Ocf>,
    fence: Arc<fence::Fence>,
    systemd: Arc<systemd::Systemd>,
    /// `None` if the services of this machine are not the cluster's.
    pub(crate) boot_hold: Option<BootHold>,
    lsb: Arc<lsb::Lsb>,
    stand_in: Arc<stand_in::StandIn>,
    unsupported: Arc<Unsupported>,
    advice: advice::Known,
}

impl Agents {
    /// The standards, for a node.
    pub fn new(site: Site) -> Self {
        let site = Arc::new(site);
        Self {
            ocf: Arc::new(ocf::Ocf::new(Arc::clone(&site))),
            systemd: Arc::new(systemd::Systemd::new(&site.services)),
            boot_hold: BootHold::of_own_unit().filter(|_| !site.stand_in),
            lsb: Arc::new(lsb::Lsb::new(Arc::clone(&site))),
            stand_in: Arc::new(stand_in::StandIn::new(Arc::clone(&site))),
            fence: Arc::new(fence::Fence::new(site)),
            unsupported: Arc::new(Unsupported),
            advice: advice::Known::default(),
        }
    }

    /// Carries out an operation with the agent of its standard.
    pub fn run(&self, mut operation: Operation, run: Run) -> Pending<Outcome> {
        // Before secrets are read: a trial of a configuration has none.
        if self.stand_in.replaces(&operation.agent) {
            return self.stand_in.clone().run(operation, run);
        }
        if let Err(outcome) = secrets::reveal(&mut operation) {
            return Box::pin(std::future::ready(outcome));
        }
        if operation.agent.class != "service" {
            return self.run_by_class(operation, run);
        }
        let agents = self.clone();
        Box::pin(async move {
            let kind = operation.agent.kind.clone();
            let found = agents.class_of_service(&kind);
            let Some(class) = deadline::within(ocf::timeout(&operation), found).await else {
                let reason = format!("systemd did not say in time whether it has {kind}");
                return Outcome::new(ResultCode::UNKNOWN_ERROR, Status::Timeout, reason);
            };
            operation.agent.class = class.to_owned();
            agents.run_by_class(operation, run).await
        })
    }

    /// A task that calls `on_end` whenever the unit of an agent ends; `None` if the agent cannot be a unit.
    pub(crate) fn watch_unit(
        &self,
        agent: &AgentName,
        on_end: impl Fn(Ending) + Send + Sync + 'static,
    ) -> Option<Pending<()>> {
        if !self.is_unit(agent) {
            return None;
        }
        let (systemd, kind) = (Arc::clone(&self.systemd), agent.kind.clone());
        Some(Box::pin(async move { systemd.watch(&kind, on_end).await }))
    }

    /// The scopes of systemd in which processes run that a resource's agent has started.
    pub(crate) async fn scopes_of(&self, resource: &str) -> Vec<String> {
        self.systemd.scopes_of(resource).await
    }

    /// Moves a daemon that another manager has started into a scope of its resource. Returns whether that has worked.
    pub async fn adopt(&self, resource: &str, daemon: Process) -> bool {
        self.systemd.adopt(resource, daemon).await
    }

    /// Has a shutdown of the machine leave the scope of a login session alone until Lockstep has ended.
    pub(crate) async fn order_session(&self, scope: &str) {
        self.systemd.order_session(scope).await;
    }

    /// Gives the scopes and the log file of a running service its new name.
    pub(crate) async fn rename(&self, old: &str, new: &str) {
        tokio::join!(self.systemd.rename_scopes(old, new), self.ocf.rename_log(old, new));
    }

    /// Kills the processes of a resource: those of its unit, or those that its agent has started.
    pub(crate) async fn kill_service(&self, Operation { resource, agent, .. }: &Operation) {
        let unit = self.is_unit(agent).then_some(agent.kind.as_str());
        self.systemd.kill(resource, unit).await;
    }

    /// Whether a stand-in plays this agent. The real service may run beside it.
    pub(crate) fn is_played(&self, agent: &AgentName) -> bool {
        self.stand_in.replaces(agent)
    }

    fn is_unit(&self, agent: &AgentName) -> bool {
        (agent.class == "systemd" || agent.class == "service" && !self.lsb.has(&agent.kind))
            && !self.stand_in.replaces(agent)
    }

    /// Fences a node.
    pub fn fence(&self, fencing: Fencing, run: Run) -> Pending<Outcome> {
        self.fence_in_levels(fencing, run, || ())
    }

    /// The same, with a call before each level. Until the next agent starts, the fencing can be dropped without harm.
    pub(crate) fn fence_in_levels(
        &self,
        mut fencing: Fencing,
        run: Run,
        at_rest: impl Fn() + Send + Sync + 'static,
    ) -> Pending<Outcome> {
        // Another device may do without.
        for attempt in fencing.levels.iter_mut().flatten() {
            if let Err(outcome) = secrets::reveal(&mut attempt.operation) {
                tracing::error!(device = attempt.operation.resource, "{}", outcome.reason);
            }
        }
        let fence = self.fence.clone();
        Box::pin(async move { fence.carry_out(fencing, run, &at_rest).await })
    }

    /// The meta-data of an agent, as text and as understood.
    ///
    /// # Errors
    /// If it says nothing that can be used.
    pub async fn metadata(&self, agent: &AgentName) -> Result<(String, Metadata), MetadataError> {
        let kind = agent.kind.as_str();
        let class = match agent.class.as_str() {
            "service" => self.class_of_service(kind).await,
            class => class,
        };
        let text = match class {
            "ocf" if remote::is(agent) => Ok(remote::METADATA.to_owned()),
            "systemd" => Ok(self.systemd.metadata(kind).await),
            "lsb" => self.lsb.metadata(kind),
            "stonith" => match self.fence.built_in_metadata(kind) {
                Some(text) => Ok(text.to_owned()),
                None => return self.ask_for_metadata(agent, "metadata").await,
            },
            _ => return self.ask_for_metadata(agent, "meta-data").await,
        };
        let text = text.map_err(|outcome| MetadataError::NotGiven(outcome.reason))?;
        let metadata = Metadata::parse(text.as_bytes())?;
        Ok((text, metadata))
    }

    async fn ask_for_metadata(
        &self,
        agent: &AgentName,
        task: &str,
    ) -> Result<(String, Metadata), MetadataError> {
        let operation = Operation::alone(agent.clone(), task);
        match self.invocation(&operation) {
            Ok(invocation) => Metadata::ask(invocation).await,
            Err(outcome) => Err(MetadataError::NotGiven(outcome.reason)),
        }
    }

    /// Names of the units that can be resources; none without systemd.
    pub async fn units(&self) -> Vec<String> {
        self.systemd.kinds().await
    }

    /// The call of an agent's program for an operation, for those who want to see all that it
    /// prints.
    ///
    /// # Errors
    /// If it cannot be called, or is not a program; says why.
    pub fn invocation(&self, operation: &Operation) -> Result<process::Invocation, Outcome> {
        match operation.agent.class.as_str() {
            "ocf" => self.ocf.invocation(operation, ""),
            "stonith" => self.fence.invocation(operation, &operation.task, None, ""),
            "lsb" => self.lsb.invocation(operation, ""),
            class => {
                Err(Outcome::not_supported(format!("agents of class '{class}' are not programs")))
            }
        }
    }

    fn run_by_class(&self, operation: Operation, mut run: Run) -> Pending<Outcome> {
        if operation.task == "start"
            && matches!(operation.agent.class.as_str(), "systemd" | "lsb")
            && let Some(boot_hold) = &self.boot_hold
        {
            boot_hold.release(&operation.agent.kind);
        }
        if operation.may_launch() {
            run = self.systemd.in_own_scope(&operation.resource, run);
        }
        self.of_class(&operation.agent.class).run(operation, run)
    }

    fn of_class(&self, class: &str) -> Arc<dyn Agent> {
        match class {
            "ocf" => self.ocf.clone(),
            "stonith" => self.fence.clone(),
            "systemd" => self.systemd.clone(),
            "lsb" => self.lsb.clone(),
            _ => self.unsupported.clone(),
        }
    }

    /// The class that `service` means for a name here, as Pacemaker decides it: an init script, or
    /// else a unit, or else an init script that is not installed.
    async fn class_of_service(&self, kind: &str) -> &'static str {
        let is_unit = !self.lsb.has(kind) && self.systemd.has(kind).await;
        if is_unit { "systemd" } else { "lsb" }
    }
}

/// Answers for standards that are not implemented.
struct Unsupported;

impl Agent for Unsupported {
    fn run(self: Arc<Self>, operation: Operation, _run: Run) -> Pending<Outcome> {
        let reason = format!("agents of class '{}' are not supported", operation.agent.class);
        Box::pin(std::future::ready(Outcome::not_supported(reason)))
    }
}
