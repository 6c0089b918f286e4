//! `resource add-guest`: makes a resource of a libvirt guest's definition.

mod definition;

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use lockstep_base::exit::Exit;
use lockstep_daemon::host::agent::Metadata;
use lockstep_engine::parse::Document;
use lockstep_model::edit::create::{New, Place, create, exists_as};
use lockstep_model::edit::operation::OperationSetting;
use lockstep_model::edit::utilization::Amount;
use lockstep_model::edit::{self, constrain};
use lockstep_model::orders::AgentName;
use lockstep_model::policy;

use self::definition::Definition;
use super::create::{check_options, set_needs, set_operations};
use crate::cli::shared::agents;
use crate::cli::shared::arguments::pairs;
use crate::cli::shared::consent::Force;
use crate::cli::shared::failure::{Failure, Outcome};
use crate::cli::shared::goal::Goal;
use crate::cli::shared::live::Live;
use crate::cli::shared::revise::revise;
use crate::cli::shared::then::{ChangeArgs, finish};

/// The resource that follows libvirt's daemon, as the guide names it.
const HYPERVISOR: &str = "hypervisor";
/// A guest's preference for hosts with that resource. It is below the guide's stickiness, so running guests stay.
const HYPERVISOR_SCORE: &str = "50";
/// The agent recommends two minutes, which is too little for a large guest.
const MIGRATION_TIMEOUT: &str = "30min";
/// Unless this parameter is off, the agent adds a need for which no host has a capacity. Old agents lack both.
const ADDS_HOST_MEMORY: &str = "autoset_utilization_host_memory";

#[derive(Debug, clap::Args)]
pub(super) struct Args {
    /// File with the guest's XML, for example from `virsh dumpxml --inactive --security-info`
    definition: PathBuf,
    /// Further parameters of the agent (`lockstep agent metadata VirtualDomain`)
    #[arg(value_name = "NAME=VALUE")]
    parameters: Vec<String>,
    /// Name of the new resource (default: the guest's name)
    #[arg(long)]
    name: Option<String>,
    /// Resource option, for example priority=10
    #[arg(long = "option", visible_alias = "meta", value_name = "NAME=VALUE")]
    options: Vec<String>,
    /// Setting of an operation, for example migrate_to.timeout=2h
    #[arg(long = "op", value_name = "OPERATION.NAME=VALUE")]
    operations: Vec<OperationSetting>,
    #[command(flatten)]
    force: Force,
    #[command(flatten)]
    then: ChangeArgs,
}

pub(super) fn run(arguments: &Args) -> Outcome {
    let Args { definition: path, name, force, then, .. } = arguments;
    let unusable = |why: String| Failure::new(Exit::BadData, format!("{}: {why}", path.display()));
    let path = std::path::absolute(path).map_err(|error| unusable(error.to_string()))?;
    let definition = Definition::read(&path).map_err(|why| unusable(why.to_string()))?;
    let needs = needs(&definition).map_err(unusable)?;
    let id = name.as_ref().unwrap_or(&definition.name);
    let agent = &AgentName {
        class: "ocf".into(),
        provider: Some("heartbeat".into()),
        kind: "VirtualDomain".into(),
    };
    let metadata = agents::described(agent)?;
    let mut parameters = default_parameters(&path, &metadata);
    parameters.extend(pairs(&arguments.parameters)?);
    let mut options = BTreeMap::from([("allow-migrate".into(), "true".into())]);
    options.extend(pairs(&arguments.options)?);
    check_options(&options, force.force)?;
    let (metadata, parameters, options) = (Some(&metadata), &parameters, &options);
    let new = New { id, agent, metadata, parameters, options, place: Place::Alone };
    let make = |cib: &mut Document| {
        create(cib, &new)?;
        set_operations(cib, id, &[migration_timeout()])?;
        set_operations(cib, id, &arguments.operations)?;
        set_needs(cib, id, &needs)
    };
    let live = then.cluster_or_file()?;
    let mut lacks_fencing = false;
    let changed = revise(&live, (*force).into(), |cib| {
        if !exists_as(cib, id, make) {
            make(cib)?;
            prefer_hypervisors(cib, id);
        }
        lacks_fencing = policy::lacks_fencing(cib, Live::now());
        Ok(())
    })?;
    let Definition { processors, memory_mib, .. } = definition;
    let mut done = format!("{id}, with cpu={processors} and hv_memory={memory_mib}, is configured");
    if lacks_fencing {
        done += &format!(", but {}", policy::LACKS_FENCING);
    }
    finish(&live, then, &done, &changed, Some(Goal::Runs(id)))
}

/// The needs under the names with which the agent corrects them, once the guest runs.
fn needs(Definition { processors, memory_mib, .. }: &Definition) -> Result<[Amount; 2], String> {
    Ok([format!("cpu={processors}").parse()?, format!("hv_memory={memory_mib}").parse()?])
}

fn default_parameters(definition: &Path, agent: &Metadata) -> BTreeMap<String, String> {
    let config = definition.to_string_lossy();
    let adds_host_memory = agent.parameters.iter().any(|it| it.name == ADDS_HOST_MEMORY);
    [("config", &*config), ("hypervisor", "qemu:///system"), ("migration_transport", "ssh")]
        .into_iter()
        .chain(adds_host_memory.then_some((ADDS_HOST_MEMORY, "false")))
        .map(|(name, value)| (name.to_owned(), value.to_owned()))
        .collect()
}

fn migration_timeout() -> OperationSetting {
    let [operation, name, value] = ["migrate_to", "timeout", MIGRATION_TIMEOUT].map(str::to_owned);
    OperationSetting { operation, role: None, name, value }
}

fn prefer_hypervisors(cib: &mut Document, guest: &str) {
    if guest != HYPERVISOR && edit::resource(cib, HYPERVISOR).is_some() {
        let clone = constrain::outermost(cib, HYPERVISOR);
        constrain::colocate(cib, guest, &clone, false, HYPERVISOR_SCORE);
    }
}
