//! Stands in for the agents of all resources, so that nothing real is started.
//!
//! It works inside the executor: the first probes of a large cluster would otherwise start thousands of programs. Like
//! the agents in whose place it works, it sets the node attributes on which promotions and location rules depend, and
//! switches the machines on and off that are resources themselves.

use std::ffi::OsString;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use lockstep_base::process::KillScope;
use lockstep_model::orders::{AgentName, Operation, Outcome, ResultCode, Status};

use super::bundled::{self, Context, Failed, Phase};
use super::ocf::{BUNDLED_PROVIDER, common_environment};
use super::power::Switch;
use super::process::{self, Invocation};
use super::{Agent, Callbacks, Pending, Run, Site};

/// Promotion scores of `ocf:pacemaker:Stateful`: of an instance that could be promoted, and of one that is.
const UNPROMOTED_SCORE: &str = "5";
const PROMOTED_SCORE: &str = "10";
/// Time limit for setting an attribute.
const ATTRIBUTE_TIME: Duration = Duration::from_secs(20);

/// Simulates the resources of a node.
pub(super) struct StandIn {
    site: Arc<Site>,
}

/// A node attribute that an agent keeps while its resource runs.
#[derive(Debug, PartialEq, Eq)]
struct Attribute {
    name: String,
    /// `None` to remove it.
    value: Option<String>,
}

impl StandIn {
    pub(super) fn new(site: Arc<Site>) -> Self {
        Self { site }
    }

    /// Whether it takes the place of an agent here. Fence devices are simulated by the bundled power switch, and
    /// bundled agents simulate their resources themselves.
    pub(super) fn replaces(&self, agent: &AgentName) -> bool {
        let is_bundled = agent.provider.as_deref() == Some(BUNDLED_PROVIDER);
        self.site.stand_in && agent.class != "stonith" && !is_bundled
    }

    async fn act(&self, operation: &Operation, context: &Context) -> Result<ResultCode, Failed> {
        let task = operation.task.as_str();
        tokio::time::sleep(context.duration(task)).await;
        while context.waits_at_gate(task) {
            tokio::time::sleep(super::gate::POLL_INTERVAL).await;
        }
        self.switch_guest(operation).await?;
        bundled::perform(true, task, context)
    }

    /// Switches the machine on or off that a resource is, if it is one.
    async fn switch_guest(&self, operation: &Operation) -> Result<(), Failed> {
        let Some(switch) =
            guest(operation).and_then(|guest| Switch::beside(&self.site.bundled_state_dir, &guest))
        else {
            return Ok(());
        };
        let switching = match operation.task.as_str() {
            "start" => tokio::task::spawn_blocking(move || switch.on()),
            "stop" => tokio::task::spawn_blocking(move || switch.off()),
            _ => return Ok(()),
        };
        let switched = switching.await.unwrap_or_else(|error| Err(error.to_string()));
        switched.map_err(|reason| Failed { code: ResultCode::UNKNOWN_ERROR, reason })
    }

    /// Sets a node attribute with the tool that agents use.
    async fn set(&self, attribute: Attribute, operation: &Operation, run: &Run) {
        let Some(Callbacks { tools, .. }) = &self.site.callbacks else { return };
        let Attribute { name, value } = attribute;
        let change = match value {
            Some(value) => vec!["--update".to_owned(), value],
            None => vec!["--delete".to_owned()],
        };
        let arguments = ["--name".to_owned(), name].into_iter().chain(change);
        let finished = process::run(
            Invocation {
                program: tools.join("attrd_updater"),
                arguments: arguments.map(OsString::from).collect(),
                environment: common_environment(&self.site, &run.order),
                input: Vec::new(),
                timeout: Some(ATTRIBUTE_TIME),
                kill_scope: KillScope::Group,
                keep: None,
            },
            |group| (run.started)(group),
        );
        let finished = finished.await;
        if !finished.succeeded() {
            let why = String::from_utf8_lossy(&finished.stderr);
            tracing::warn!(resource = operation.resource, %why, "cannot set a node attribute");
        }
    }
}

impl Agent for StandIn {
    fn run(self: Arc<Self>, operation: Operation, run: Run) -> Pending<Outcome> {
        Box::pin(async move {
            let context = Context::of_stand_in(&self.site, &operation, &run.order);
            context.testify(&operation.task, Phase::Begin, None);
            let (code, reason) = match self.act(&operation, &context).await {
                Ok(code) => (code, String::new()),
                Err(Failed { code, reason }) => (code, reason),
            };
            if code == ResultCode::OK {
                for attribute in attributes(&operation) {
                    self.set(attribute, &operation, &run).await;
                }
            }
            context.testify(&operation.task, Phase::End, Some(code.0));
            Outcome::new(code, Status::Done, reason)
        })
    }
}

/// The name of the guest that a virtual machine or a bundle's container is.
fn guest(operation: &Operation) -> Option<String> {
    if let Some(name) = operation.parameter("CRM_meta_remote_node") {
        return Some(name.to_owned());
    }
    // The engine names the containers of the bundle `web` after its nodes: `web-podman-0` is the container of `web-0`.
    let kind = &operation.agent.kind;
    let is_container = ["podman", "docker"].contains(&kind.as_str());
    let (bundle, number) = operation.resource.rsplit_once(&format!("-{kind}-"))?;
    is_container.then(|| format!("{bundle}-{number}"))
}

/// The node attributes that the resource's own agent would change now.
fn attributes(operation: &Operation) -> Vec<Attribute> {
    let task = operation.task.as_str();
    let parameter = |name, default: &str| operation.parameter(name).unwrap_or(default).to_owned();
    let mut all = Vec::new();
    if operation.parameter("CRM_meta_promoted_max").is_some() {
        let score = match task {
            "start" | "demote" => Some(Some(UNPROMOTED_SCORE)),
            "promote" => Some(Some(PROMOTED_SCORE)),
            "stop" => Some(None),
            _ => None,
        };
        let (resource, _instance) =
            operation.resource.split_once(':').unwrap_or((&operation.resource, ""));
        all.extend(score.map(|score| Attribute {
            name: format!("master-{resource}"),
            value: score.map(str::to_owned),
        }));
    }
    // Agents whose only purpose is an attribute: name, and the value if all is well.
    let kept = match operation.agent.kind.as_str() {
        "ping" | "pingd" => {
            let hosts = parameter("host_list", "").split_whitespace().count().max(1) as u64;
            let multiplier: u64 = parameter("multiplier", "1").parse().unwrap_or(1);
            let value = hosts.saturating_mul(multiplier).to_string();
            Some((parameter("name", "pingd"), value))
        }
        "ethmonitor" => {
            let default = format!("ethmonitor-{}", parameter("interface", "eth0"));
            Some((parameter("name", &default), parameter("multiplier", "1")))
        }
        "attribute" => {
            let default = format!("opa-{}", operation.resource);
            Some((parameter("name", &default), parameter("active_value", "1")))
        }
        _ => None,
    };
    all.extend(kept.and_then(|(name, value)| match task {
        "start" => Some(Attribute { name, value: Some(value) }),
        "stop" => Some(Attribute { name, value: None }),
        _ => None,
    }));
    all
}

/// The folder with the data folders of all nodes, of which one contains this folder for the state of agents.
pub(super) fn nodes_of(state_dir: &Path) -> Option<&Path> {
    state_dir.parent()?.parent()
}

impl Switch {
    /// The switch of another node whose data folder is beside this one's; `None` if there is no such node.
    fn beside(state_dir: &Path, node: &str) -> Option<Self> {
        Self::of(nodes_of(state_dir)?, node).filter(Self::exists)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn operation(agent: &str, task: &str, parameters: &[(&str, &str)]) -> Operation {
        let parameters = parameters.iter().map(|(name, value)| ((*name).into(), (*value).into()));
        Operation {
            parameters: parameters.collect(),
            ..Operation::alone(agent.parse().expect("a name"), task)
        }
    }

    fn set(name: &str, value: Option<&str>) -> Vec<Attribute> {
        vec![Attribute { name: name.into(), value: value.map(str::to_owned) }]
    }

    #[test]
    fn attributes_are_those_that_the_agents_would_set() {
        let promotable = [("CRM_meta_promoted_max", "1")];
        let ping = [("host_list", "10.0.0.1 10.0.0.2"), ("multiplier", "100")];
        for (agent, task, parameters, expected) in [
            ("ocf:linbit:drbd", "start", &promotable[..], set("master-drbd", Some("5"))),
            ("ocf:linbit:drbd", "promote", &promotable, set("master-drbd", Some("10"))),
            ("ocf:linbit:drbd", "stop", &promotable, set("master-drbd", None)),
            ("ocf:linbit:drbd", "monitor", &promotable, vec![]),
            ("ocf:linbit:drbd", "start", &[], vec![]),
            ("ocf:pacemaker:ping", "start", &ping, set("pingd", Some("200"))),
            ("ocf:pacemaker:ping", "stop", &ping, set("pingd", None)),
            ("ocf:heartbeat:ethmonitor", "start", &[("interface", "bond0")], {
                set("ethmonitor-bond0", Some("1"))
            }),
        ] {
            assert_eq!(attributes(&operation(agent, task, parameters)), expected, "{agent} {task}");
        }
    }

    #[test]
    fn the_guest_of_a_machine_is_known_by_its_resource() {
        let machine = [("CRM_meta_remote_node", "guest1")];
        let machine = operation("ocf:heartbeat:VirtualDomain", "start", &machine);
        assert_eq!(guest(&machine).as_deref(), Some("guest1"));
        let mut container = operation("ocf:heartbeat:podman", "start", &[]);
        assert_eq!(guest(&container), None, "a container of its own");
        container.resource = "web-bundle-podman-0".into();
        assert_eq!(guest(&container).as_deref(), Some("web-bundle-0"));
    }
}
