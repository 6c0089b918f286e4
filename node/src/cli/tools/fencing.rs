//! `stonith_admin`: fence devices, and nodes that are fenced.

use std::time::Duration;

use clap::{ArgAction, Parser};
use lockstep_base::clock::{self, Clock};
use lockstep_base::exit::Exit;
use lockstep_daemon::api::types::{FenceAction, ForgetFencingsRequest};
use lockstep_engine::listing::{FencingEvent, StatusContext};
use lockstep_engine::parse::{Document, ElementId};
use lockstep_engine::value::interval_ms;
use lockstep_model::edit;
use lockstep_model::edit::nvpairs::Pairs;
use lockstep_model::orders::{AgentName, Operation};

use super::answer::Answer;
use super::call::Common;
use super::monitor::fenced;
use super::place::Place;
use super::{corosync, given, no_such};
use crate::cli::commands::node::confirm_down;
use crate::cli::commands::node::fence::{Fencing, TIMEOUT_S};
use crate::cli::shared::agents::Acted;
use crate::cli::shared::failure::{Failure, Outcome};
use crate::cli::shared::live::{Live, node_name};
use crate::cli::shared::{agents, output};

/// Access the Pacemaker fencing API
#[derive(Debug, Parser)]
#[command(name = "stonith_admin", version, disable_version_flag = true, disable_help_flag = true)]
pub(super) struct Args {
    /// Print help
    #[arg(long, action = ArgAction::Help)]
    help: Option<bool>,
    #[command(flatten)]
    place: Place,
    #[command(flatten)]
    common: Common,
    /// Devices that can fence a node
    #[arg(short, long, value_name = "NODE")]
    list: Option<String>,
    /// All devices of the configuration
    #[arg(short = 'L', long)]
    list_registered: bool,
    /// All fence agents that are installed here
    #[arg(short = 'I', long)]
    list_installed: bool,
    /// Nodes that a device says it is for
    #[arg(short = 's', long, value_name = "DEVICE")]
    list_targets: Option<String>,
    /// Whether the configuration has a device
    #[arg(short = 'Q', long, value_name = "DEVICE")]
    query: Option<String>,
    /// The metadata of --agent
    #[arg(short = 'M', long)]
    metadata: bool,
    /// Have --agent check its parameters, given with --option
    #[arg(short = 'K', long)]
    validate: bool,
    /// A parameter for the agent
    #[arg(short, long, value_name = "NAME=VALUE")]
    option: Vec<String>,
    /// An agent
    #[arg(short, long, value_name = "AGENT")]
    agent: Option<String>,
    /// Fencings of a node, or of all (`*`)
    #[arg(short = 'H', long, value_name = "NODE")]
    history: Option<String>,
    /// With --history: forget it
    #[arg(short, long)]
    cleanup: bool,
    /// With --history: tell it to all nodes (ignored: all have the same)
    #[arg(short, long)]
    broadcast: bool,
    /// When a node was fenced last
    #[arg(short = 'h', long, value_name = "NODE")]
    last: Option<String>,
    /// Fence a node
    #[arg(short = 'F', long, value_name = "NODE")]
    fence: Option<String>,
    /// Reboot a node
    #[arg(short = 'B', long, value_name = "NODE")]
    reboot: Option<String>,
    /// Tell the cluster that a node is down: you made sure of it
    #[arg(short = 'C', long, value_name = "NODE")]
    confirm: Option<String>,
    /// With --fence and --reboot: do nothing if that was done at most this many seconds ago
    #[arg(long, value_name = "SECONDS", default_value = "0")]
    tolerance: String,
    /// With --fence and --reboot: wait this long before
    #[arg(short = 'y', long, value_name = "SECONDS", default_value_t = 0)]
    delay: u32,
    /// With --last: NODE is an ID and not a name
    #[arg(short = 'n', long)]
    as_node_id: bool,
    /// How long to wait at most
    #[arg(short, long, value_name = "SECONDS")]
    timeout: Option<u64>,
    /// Ignored
    #[arg(short = 'T', long, value_name = "TAG")]
    tag: Option<String>,
    /// Print no more than the answer
    #[arg(short, long)]
    quiet: bool,
    #[command(flatten)]
    configured: Configured,
}

/// What Pacemaker's fencer can be told until it ends, and Lockstep reads from the configuration.
#[derive(Debug, clap::Args)]
struct Configured {
    /// Refused: nodes are unfenced when they join
    #[arg(short = 'U', long, value_name = "NODE")]
    unfence: Option<String>,
    /// Refused: devices are resources in the configuration
    #[arg(short = 'R', long, value_name = "DEVICE")]
    register: Option<String>,
    /// Refused: devices are resources in the configuration
    #[arg(short = 'D', long, value_name = "DEVICE")]
    deregister: Option<String>,
    /// Refused: levels are part of the configuration
    #[arg(short = 'r', long, value_name = "NODE")]
    register_level: Option<String>,
    /// Refused: levels are part of the configuration
    #[arg(short = 'd', long, value_name = "NODE")]
    deregister_level: Option<String>,
    /// With --register-level and --deregister-level: the number of the level
    #[arg(short, long, value_name = "NUMBER")]
    index: Option<u32>,
    /// With --register-level: a device of the level
    #[arg(short = 'v', long, value_name = "DEVICE")]
    device: Vec<String>,
}

impl Configured {
    /// Why Lockstep does not do this, and what does it instead.
    fn instead(&self) -> Option<&'static str> {
        if self.unfence.is_some() {
            return Some("a node is unfenced when it joins: start Lockstep there again");
        }
        if self.register.is_some() || self.deregister.is_some() {
            return Some(
                "devices are part of the configuration: `lockstep fence create` adds one, `lockstep resource delete` removes it",
            );
        }
        let changes_level = self.register_level.is_some() || self.deregister_level.is_some();
        changes_level.then_some("levels are part of the configuration (`fencing-topology`): `pcs stonith level` changes them")
    }
}

pub(super) fn run(arguments: &Args, answer: &mut Answer) -> Outcome {
    match arguments {
        Args { list_installed: true, .. } => installed(answer),
        Args { metadata: true, .. } => metadata(arguments, answer),
        Args { validate: true, .. } => validate(arguments, answer),
        Args { query: Some(device), .. } => {
            let all = registered(arguments, None)?;
            if all.iter().any(|one| one == device) { Ok(()) } else { Err(no_such()) }
        }
        Args { list_targets: Some(device), .. } => targets(arguments, device, answer),
        Args { list: Some(node), .. } => devices(arguments, Some(node), answer),
        Args { list_registered: true, .. } => devices(arguments, None, answer),
        Args { history: Some(node), .. } => history(arguments, node, answer),
        Args { last: Some(node), .. } => last(arguments, node, answer),
        Args { fence: Some(node), .. } => fence(arguments, node, FenceAction::Off),
        Args { reboot: Some(node), .. } => fence(arguments, node, FenceAction::Reboot),
        Args { confirm: Some(node), .. } => confirm(arguments, node),
        Args { configured, .. } if configured.instead().is_some() => {
            Err(Failure::new(Exit::Unimplemented, configured.instead().unwrap_or_default()))
        }
        _ => {
            let message = "Please specify an action: devices are defined in the configuration, as resources of class \
                           stonith";
            Err(Failure::new(Exit::Usage, message))
        }
    }
}

/// Names, one a line, and how many there are.
fn counted(names: &[String], what: &str) -> String {
    let lines: String = names.iter().map(|name| format!("{name}\n")).collect();
    let plural = if names.len() == 1 { "" } else { "s" };
    format!("{lines}{} {what}{plural} found\n", names.len())
}

fn installed(answer: &mut Answer) -> Outcome {
    let all = agents::of_class("stonith")?.into_iter();
    let found: Vec<String> = all.map(|agent| agent.kind).collect();
    list(&found, "installed fence devices", answer)
}

/// Lists devices.
fn list(found: &[String], title: &str, answer: &mut Answer) -> Outcome {
    let all = found.iter().map(String::as_str);
    answer.names(&counted(found, "fence device"), title, Some("device"), all)
}

impl Args {
    fn agent(&self) -> Result<AgentName, Failure> {
        let Some(kind) = &self.agent else {
            let message = "Please specify an agent with --agent";
            return Err(Failure::new(Exit::Usage, message));
        };
        Ok(AgentName { class: "stonith".to_owned(), provider: None, kind: kind.clone() })
    }
}

fn metadata(arguments: &Args, answer: &mut Answer) -> Outcome {
    let unknown = |Failure { message, .. }| {
        let message = format!("Can't get fence agent meta-data: {message}");
        Failure::new(no_such().exit, message)
    };
    answer.document("metadata", &agents::description(&arguments.agent()?).map_err(unknown)?)
}

/// Has an agent check parameters, if that is an action of it.
fn validate(arguments: &Args, answer: &mut Answer) -> Outcome {
    let agent = arguments.agent()?;
    let mut operation = Operation::alone(agent.clone(), "validate-all");
    let parameters = given(&arguments.option, "--option ")?;
    operation.parameters.extend(parameters);
    let can = agents::description(&agent)?.contains("name=\"validate-all\"");
    let patience = Duration::from_secs(arguments.timeout.unwrap_or(TIMEOUT_S));
    let acted = if can { agents::act(operation, patience)? } else { Acted::default() };
    let Acted { code, stdout, stderr } = &acted;
    let how = if *code == 0 { "succeeded" } else { "failed" };
    let text = format!("Validation of {} {how}\n{stdout}{stderr}", agent.kind);
    answer.tell(&text, |answer| {
        let valid = (*code == 0).to_string();
        let attributes = [("agent", agent.kind.as_str()), ("valid", &valid)];
        answer.within("validate", &attributes, |answer| {
            answer.within("command", &[("code", &code.to_string())], |answer| {
                answer.written(&acted);
            });
        });
    })?;
    match code {
        0 => Ok(()),
        _ => Err(Failure::new(Exit::Error, "")),
    }
}

fn devices(arguments: &Args, node: Option<&str>, answer: &mut Answer) -> Outcome {
    list(&registered(arguments, node)?, "registered fence devices", answer)
}

/// Devices of the configuration; those that may fence a node, as far as it says so itself.
fn registered(arguments: &Args, node: Option<&str>) -> Result<Vec<String>, Failure> {
    let cib = arguments.place.store()?.cib()?;
    let resources = edit::section(&cib, "resources");
    let all = resources.into_iter().flat_map(|e| cib.descendants(e).collect::<Vec<_>>());
    let devices =
        all.filter(|e| cib.name(*e) == "primitive" && edit::update::is_fence_device(&cib, *e));
    let enabled = devices.filter(|e| {
        let role = edit::meta::get(&cib, *e, "target-role");
        !role.is_some_and(|role| role.eq_ignore_ascii_case("stopped"))
    });
    let wanted = enabled.filter(|e| node.is_none_or(|node| may_fence(&cib, *e, node)));
    let ids = wanted.filter_map(|e| cib.id(e).map(str::to_owned));
    Ok(ids.collect())
}

fn targets(arguments: &Args, device: &str, answer: &mut Answer) -> Outcome {
    let cib = arguments.place.store()?.cib()?;
    let device = edit::resource(&cib, device).ok_or_else(no_such)?;
    let found = named_nodes(&cib, device).unwrap_or_default();
    let found: Vec<String> = found.into_iter().map(str::to_owned).collect();
    let all = found.iter().map(String::as_str);
    answer.names(&counted(&found, "fence target"), "fence targets", Some("node"), all)
}

fn may_fence(cib: &Document, device: ElementId, node: &str) -> bool {
    named_nodes(cib, device)
        .is_none_or(|nodes| nodes.iter().any(|named| named.eq_ignore_ascii_case(node)))
}

/// The nodes that a device's parameters name; `None` if they name none, and it is for all.
fn named_nodes(cib: &Document, device: ElementId) -> Option<Vec<&str>> {
    let parameters = Pairs::parameters(device).values(cib).into_iter();
    let lists = parameters.filter(|(name, _)| ["pcmk_host_list", "pcmk_host_map"].contains(name));
    let mut named = lists.map(|(_, value)| value);
    let nodes = std::iter::once(named.next()?).chain(named);
    let nodes = nodes.flat_map(|list| list.split([' ', ',', ';', '\t', '\n']));
    let names = nodes.filter_map(|one| one.split([':', '=']).next());
    Some(names.filter(|name| !name.is_empty()).collect())
}

fn history(arguments: &Args, node: &str, answer: &mut Answer) -> Outcome {
    let live = arguments.place.cluster()?;
    if arguments.cleanup {
        let request = ForgetFencingsRequest { node: (node != "*").then(|| node.to_owned()) };
        live.send(|client| client.forget_fencings(&request))?;
        return answer.say(&format!("cleaning up fencing-history for node {node}\n"));
    }
    if arguments.broadcast {
        // All controllers have the same.
        answer.say("gather fencing-history from all nodes\n")?;
    }
    let status = live.status()?;
    let fenced = fenced(&status);
    let wanted = |target: &str| node == "*" || target.eq_ignore_ascii_case(node);
    let mut shown: Vec<_> = fenced.iter().filter(|one| wanted(&one.target)).collect();
    if arguments.common.verbose == 0 {
        shown.truncate(1);
    }
    if arguments.quiet {
        let times = shown.iter().map(|one| format!("{}\n", one.completed));
        return answer.tell(&times.collect::<String>(), |answer| events(answer, &shown));
    }
    let zone = clock::zone();
    let asked = StatusContext {
        request: "",
        stack: "",
        leader: None,
        at: Clock::start().unix_s(),
        zone: &zone,
        fenced: &[],
    };
    let lines: Vec<String> = shown.iter().map(|one| one.text(&asked, true, true)).collect();
    answer.tell(&counted(&lines, "event"), |answer| events(answer, &shown))
}

/// Fencings for programs.
fn events(answer: &mut Answer, shown: &[&FencingEvent]) {
    let (zone, count) = (clock::zone(), shown.len().to_string());
    let attributes = [("name", "fencing history"), ("count", count.as_str())];
    answer.within("list", &attributes, |answer| {
        for one in shown {
            let completed = zone.ctime(one.completed);
            let mut attributes = vec![
                ("action", one.action.as_str()),
                ("target", &one.target),
                ("client", &one.client),
                ("origin", &one.origin),
            ];
            match &one.failure {
                None => attributes.push(("status", "success")),
                Some(reason) => attributes.extend([("status", "failed"), ("exit-reason", reason)]),
            }
            attributes.extend(one.delegate.as_deref().map(|by| ("delegate", by)));
            attributes.push(("completed", &completed));
            answer.element("fence_event", &attributes);
        }
    });
}

fn last(arguments: &Args, node: &str, answer: &mut Answer) -> Outcome {
    let live = arguments.place.cluster()?;
    let status = live.status()?;
    let node = if arguments.as_node_id {
        name_of(&live.cib()?, node).ok_or_else(no_such)?
    } else {
        node_name(&status, node)
    };
    let node = node.as_str();
    let fenced = fenced(&status);
    let found = fenced.iter().find(|one| one.target == node && one.failure.is_none());
    let text = match found {
        None => format!("Node {node} has never been fenced\n"),
        Some(one) if arguments.quiet => format!("{}\n", one.completed),
        Some(one) => {
            let time = clock::zone().ctime(one.completed);
            format!("Node {node} last fenced at: {time}\n")
        }
    };
    answer.tell(&text, |answer| {
        let when = found.map(|one| clock::zone().ctime(one.completed)).unwrap_or_default();
        answer.element("last-fenced", &[("target", node), ("when", &when)]);
    })
}

/// The name of the node with this ID.
fn name_of(cib: &Document, id: &str) -> Option<String> {
    let nodes = edit::section(cib, "nodes")?;
    let mut nodes = cib.children_named(nodes, "node");
    let node = nodes.find(|node| cib.id(*node) == Some(id))?;
    cib.attr(node, "uname").map(str::to_owned)
}

/// Has a node fenced, and waits for it.
fn fence(arguments: &Args, node: &str, action: FenceAction) -> Outcome {
    let live = arguments.place.cluster()?;
    let fencing = Fencing::new(&live, node)?;
    let tolerance_s = i64::from(interval_ms(Some(&arguments.tolerance)) / 1000);
    if tolerance_s > 0 && fencing.has_succeeded_since(Live::now().seconds - tolerance_s) {
        return Ok(());
    }
    let delay_s = u64::from(arguments.delay);
    live.pause(Duration::from_secs(delay_s));
    let timeout_s = arguments.timeout.unwrap_or(TIMEOUT_S).saturating_add(delay_s);
    fencing.wait(fencing.request(Some(action), timeout_s)?, timeout_s)
}

fn confirm(arguments: &Args, node: &str) -> Outcome {
    let live = arguments.place.cluster()?;
    let node = live.node_name(node)?;
    let Err(refused) = confirm_down::send(&live, &node) else {
        return Ok(());
    };
    let is_connected = || {
        let nodes = live.current_status()?.nodes;
        Ok::<_, Failure>(nodes.iter().any(|known| known.name == node && known.connected))
    };
    match refused.exit {
        // Pacemaker accepts this, too: `crm node clearstate` makes this call for a running node.
        Exit::NotSafe if is_connected()? => {
            output::remark(&format!("{node} is online: there is no fencing to confirm"));
            Ok(())
        }
        Exit::TryLater if corosync::is_called_to_unblock() => Ok(()),
        _ => Err(refused),
    }
}
