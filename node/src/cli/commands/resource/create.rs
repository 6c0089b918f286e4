//! `resource create` and `fence create`.

use std::collections::BTreeMap;

use lockstep_base::exit::Exit;
use lockstep_daemon::host::agent::Metadata;
use lockstep_engine::Severity;
use lockstep_engine::parse::Document;
use lockstep_engine::spelling::nearest;
use lockstep_model::cluster::status;
use lockstep_model::edit::create::{CannotCreate, New, Place, create, exists_as};
use lockstep_model::edit::operation::{self, OperationSetting};
use lockstep_model::edit::utilization::{self, Amount};
use lockstep_model::edit::{self, constrain};
use lockstep_model::orders::WATCHDOG_AGENT;
use lockstep_model::orders::{AgentName, Device};
use lockstep_model::policy::Note;
use lockstep_model::support::{self, Kind};
use lockstep_model::{policy, sbd};

use super::disks::{DiskArgs, wait_for_watchers};
use crate::cli::shared::agents;
use crate::cli::shared::consent::Force;
use crate::cli::shared::failure::{Failure, Outcome};
use crate::cli::shared::gate::refuse_twins;
use crate::cli::shared::goal::Goal;
use crate::cli::shared::live::Live;
use crate::cli::shared::lookup::find;
use crate::cli::shared::output;
use crate::cli::shared::review::refuse_hazards;
use crate::cli::shared::revise::{check, revise};
use crate::cli::shared::secrets::settings;
use crate::cli::shared::then::{ChangeArgs, finish};

#[derive(Debug, clap::Args)]
pub(crate) struct CreateArgs {
    /// Name of the new resource
    id: String,
    /// Agent, for example ocf:heartbeat:IPaddr2 (`lockstep agent list`)
    #[arg(value_parser = agents::by_name)]
    agent: AgentName,
    /// Parameters of the agent (`lockstep agent metadata AGENT`). For a secret, NAME.file=- reads the terminal or
    /// standard input, NAME.file=PATH a file, and NAME.env=VARIABLE a variable
    #[arg(value_name = "NAME=VALUE")]
    parameters: Vec<String>,
    /// Add it to the end of this group, which is created if necessary
    #[arg(long, value_name = "GROUP", conflicts_with_all = ["clone", "promotable"])]
    group: Option<String>,
    /// Run it on all nodes
    #[arg(long, conflicts_with = "promotable")]
    clone: bool,
    /// Run it on all nodes, and promote one instance
    #[arg(long)]
    promotable: bool,
    /// Resource option, for example migration-threshold=3
    #[arg(long = "option", visible_alias = "meta", value_name = "NAME=VALUE")]
    options: Vec<String>,
    /// Setting of an operation, for example start.timeout=90s, instead of what the agent recommends
    #[arg(long = "op", value_name = "OPERATION.NAME=VALUE")]
    operations: Vec<OperationSetting>,
    /// Capacity that it takes on its node, for example cpu=2
    #[arg(long, value_name = "NAME=NUMBER")]
    needs: Vec<Amount>,
    /// Do not query the agent, for example because it is not installed here. Parameters are not
    /// checked, and timeouts are the cluster's defaults
    #[arg(long)]
    unchecked: bool,
    #[command(flatten)]
    force: Force,
    #[command(flatten)]
    then: ChangeArgs,
}

/// Checks that the cluster reads these options of a resource. Others are accepted: programs keep
/// their own there. Only a name that is probably misspelt is refused.
pub(crate) fn check_options(options: &BTreeMap<String, String>, force: bool) -> Outcome {
    let known = || support::names(Kind::ResourceOption);
    for name in options.keys().filter(|name| !force && known().all(|known| known != *name)) {
        if let Some(known) = nearest(name, known()) {
            let message = format!(
                "resources have no option '{name}': did you mean '{known}'? --force sets it anyway"
            );
            return Err(Failure::new(Exit::Usage, message));
        }
    }
    Ok(())
}

impl From<CannotCreate> for Failure {
    fn from(error: CannotCreate) -> Self {
        let exit = match error {
            CannotCreate::Exists(_) => Exit::Exists,
            CannotCreate::NoGroup(_) => Exit::NoSuch,
            _ => Exit::Usage,
        };
        Failure::new(exit, error)
    }
}

pub(super) fn run(arguments: &CreateArgs) -> Outcome {
    let CreateArgs { id, agent, group, clone, promotable, then, .. } = arguments;
    let place = match group {
        Some(group) => Place::Group(group),
        None if *promotable => Place::Promotable,
        None if *clone => Place::Clone,
        None => Place::Alone,
    };
    let parameters = settings(&arguments.parameters)?;
    let options = settings(&arguments.options)?;
    check_options(&options, arguments.force.force)?;
    let metadata = (!arguments.unchecked).then(|| agents::checked(agent)).transpose()?;
    let live = then.cluster_or_file()?.insisting(arguments.force.force);
    let metadata = metadata.as_ref();
    let new = New { id, agent, metadata, parameters: &parameters, options: &options, place };
    let make = |cib: &mut Document| {
        create(cib, &new)?;
        set_operations(cib, id, &arguments.operations)?;
        set_needs(cib, id, &arguments.needs)
    };
    let wrapper = (!arguments.unchecked).then(|| agents::idle_monitor(id, agent)).flatten();
    let errors =
        Vec::from_iter(wrapper.map(|text| Note { severity: Severity::Error, place: None, text }));
    let mut outermost = String::new();
    let mut lacks_fencing = false;
    let changed = revise(&live, arguments.force.into(), |cib| {
        if !exists_as(cib, id, make) {
            let before = cib.clone();
            make(cib)?;
            refuse_twins([&before, cib], metadata, arguments.force.into())?;
            check(&errors, arguments.force.into())?;
        }
        outermost = if group.is_some() { id.clone() } else { constrain::outermost(cib, id) };
        lacks_fencing = policy::lacks_fencing(cib, Live::now());
        Ok(())
    })?;
    errors.iter().for_each(|error| output::remark(&error.text));
    let mut done = if outermost == *id {
        format!("{id} is configured")
    } else {
        format!("{id} is configured, as {outermost}")
    };
    if new.gets_notifications() {
        done += ", with notify=true because its agent takes notifications";
    }
    if lacks_fencing {
        done += &format!(", but {}", policy::LACKS_FENCING);
    }
    finish(&live, then, &done, &changed, Some(Goal::Runs(id)))
}

/// Changes what a primitive needs, or the only one in a clone.
pub(super) fn set_needs(cib: &mut Document, id: &str, needs: &[Amount]) -> Outcome {
    let primitives = Vec::from_iter(edit::primitives(cib, find(cib, id)?));
    let primitive = match primitives[..] {
        _ if needs.is_empty() => return Ok(()),
        [only] => find(cib, only)?,
        _ => {
            return Err(Failure::new(
                Exit::Usage,
                format!("{id} has no needs of its own: name a member"),
            ));
        }
    };
    utilization::set(cib, primitive, needs);
    Ok(())
}

/// Changes the operations of a new resource.
pub(super) fn set_operations(
    cib: &mut Document,
    id: &str,
    settings: &[OperationSetting],
) -> Outcome {
    let resource = find(cib, id)?;
    for setting in settings {
        operation::set(cib, resource, setting).map_err(|why| Failure::new(Exit::Usage, why))?;
    }
    Ok(())
}

/// Add a fence device for one or more nodes.
#[derive(Debug, clap::Args)]
pub(crate) struct FenceArgs {
    /// Name of the new device
    id: String,
    /// Fence agent, for example fence_ipmilan (`lockstep agent list stonith`)
    #[arg(value_parser = agents::by_name, required_unless_present = "disks")]
    agent: Option<AgentName>,
    /// Node that it can fence; several are separated by commas (default with --disk: all)
    #[arg(required_unless_present = "disks")]
    nodes: Option<String>,
    /// Parameters of the agent (`lockstep agent metadata AGENT`). For a secret, NAME.file=- reads the terminal or
    /// standard input, NAME.file=PATH a file, and NAME.env=VARIABLE a variable
    #[arg(value_name = "NAME=VALUE")]
    parameters: Vec<String>,
    /// Do not query the agent, for example because it is not installed here
    #[arg(long)]
    unchecked: bool,
    /// Vouch that the device ends everything on the machine, if Lockstep does not know its agent: only then may
    /// half of the controllers go on without the others
    #[arg(long)]
    cuts_power: bool,
    #[command(flatten)]
    shared: DiskArgs,
    #[command(flatten)]
    force: Force,
    #[command(flatten)]
    then: ChangeArgs,
}

impl FenceArgs {
    fn agent(&self) -> Result<AgentName, Failure> {
        let for_disks =
            || AgentName { class: "stonith".into(), provider: None, kind: sbd::AGENT.into() };
        let agent = self.agent.clone().unwrap_or_else(for_disks);
        let message = if agent.class != "stonith" {
            format!("{agent} is not a fence agent; use one like fence_ipmilan")
        } else if !self.shared.disks.is_empty() && agent.kind != sbd::AGENT {
            format!("--disk is for {}, not for {agent}: leave the agent out", sbd::AGENT)
        } else {
            return Ok(agent);
        };
        Err(Failure::new(Exit::Usage, message))
    }

    /// The parameters of a device for these nodes.
    fn parameters(&self, nodes: &[String]) -> Result<BTreeMap<String, String>, Failure> {
        let mut parameters = settings(&self.parameters)?;
        if self.nodes.is_some() {
            parameters.insert("pcmk_host_list".to_owned(), nodes.join(" "));
        }
        if !self.shared.disks.is_empty() {
            parameters.insert("devices".to_owned(), self.shared.disks.join(","));
        }
        Ok(parameters)
    }
}

pub(crate) fn fence(arguments: &FenceArgs) -> Outcome {
    let FenceArgs { id, shared, then, .. } = arguments;
    let agent = &arguments.agent()?;
    let live = then.cluster_or_file()?;
    let cib = live.cib()?;
    let find = |node| crate::cli::shared::lookup::find_node_or_member(&live, &cib, node);
    let nodes = match &arguments.nodes {
        Some(nodes) => nodes.split(',').map(find).collect::<Result<_, _>>()?,
        None => status::node_names(&cib),
    };
    let parameters = arguments.parameters(&nodes)?;
    // No program operates the nodes' own watchdogs.
    let is_checked = !arguments.unchecked && agent.kind != WATCHDOG_AGENT;
    let metadata = is_checked.then(|| agents::checked(agent)).transpose()?;
    let new = New {
        id,
        agent,
        metadata: metadata.as_ref(),
        parameters: &parameters,
        options: &device_options(metadata.as_ref(), arguments.cuts_power),
        place: Place::Alone,
    };
    // A device for all nodes is also for those that join later.
    let make = |cib: &mut Document| {
        make_device(cib, &new, if arguments.nodes.is_some() { &nodes } else { &[] })
    };
    let changed = revise(&live, arguments.force.into(), |cib| {
        if exists_as(cib, id, make) {
            return Ok(());
        }
        let before = cib.clone();
        make(cib)?;
        if live.is_dry_run() || shared.disks.is_empty() {
            return Ok(());
        }
        // The review only follows once the disks are formatted.
        refuse_hazards(&live, [&before, cib], arguments.force.into())?;
        shared.prepare(&plugs(&parameters, &nodes))
    })?;
    if !shared.disks.is_empty() && then.waiting.wait {
        wait_for_watchers(&live, then, &nodes).map_err(|failure| {
            Failure::new(failure.exit, format!("{id} is configured, but {}", failure.message))
        })?;
    }
    let whom = if arguments.nodes.is_some() { nodes.join(" and ") } else { "all nodes".to_owned() };
    finish(&live, then, &format!("{id} fences {whom}"), &changed, Some(Goal::Runs(id)))
}

/// A device's names for these nodes.
fn plugs(parameters: &BTreeMap<String, String>, nodes: &[String]) -> Vec<String> {
    let parameters = Vec::from_iter(parameters.clone());
    nodes.iter().map(|node| Device::new(&parameters).plug(node).into_owned()).collect()
}

/// The meta attributes of a new fence device.
fn device_options(metadata: Option<&Metadata>, cuts_power: bool) -> BTreeMap<String, String> {
    let unfences = metadata.is_some_and(Metadata::unfences);
    let all = [
        (unfences, "provides", "unfencing"),
        (cuts_power, lockstep_model::orders::CUTS_POWER, "true"),
    ];
    let wanted = all.into_iter().filter(|(is_wanted, ..)| *is_wanted);
    wanted.map(|(_, name, value)| (name.to_owned(), value.to_owned())).collect()
}

/// Adds a fence device. A machine cannot switch itself off and report that, so another one watches its device. But it
/// may have to unfence itself.
fn make_device(cib: &mut Document, new: &New<'_>, nodes: &[String]) -> Result<(), CannotCreate> {
    create(cib, new)?;
    if let [only] = nodes
        && !new.metadata.is_some_and(Metadata::unfences)
    {
        constrain::locate(cib, new.id, only, "-INFINITY");
    }
    Ok(())
}
