//! `lockstep fence`: manages fence devices.

use lockstep_base::text::some_of;
use lockstep_daemon::api::client::Client;
use lockstep_daemon::api::types::Status;
use lockstep_engine::parse::Document;
use lockstep_model::edit;
use lockstep_model::edit::nvpairs::Pairs;
use lockstep_model::orders::{Device, Reach};
use serde::Serialize;

use super::resource::show::{ListArgs, Row, rows};
use super::resource::{FenceArgs, make_fence_device};
use crate::cli::shared::failure::Outcome;
use crate::cli::shared::goal::problems_of;
use crate::cli::shared::live::Live;
use crate::cli::shared::output;
use crate::cli::shared::status_text::look::Look;
use crate::cli::shared::status_text::problems::problems_text;
use crate::cli::shared::status_text::states::{fencings, whereabouts};

/// Manage fence devices
#[derive(Debug, clap::Args)]
#[command(after_help = "To fence a node now: lockstep node fence n2")]
pub(crate) struct Args {
    #[command(subcommand)]
    command: Command,
}

#[derive(Debug, clap::Subcommand)]
enum Command {
    /// List the fence devices with their nodes and their state, and the latest fencings
    #[command(after_help = "Example: lockstep fence list\nTo test the devices: lockstep check")]
    List(ListArgs),
    /// Add a fence device for one or more nodes
    #[command(after_help = "Example: lockstep fence create board1 fence_ipmilan n1 ip=10.0.1.1 \
                            username=admin password.file=- lanplus=1\n\
                            With a shared disk: lockstep fence create sbd --disk /dev/disk/by-id/scsi-3600a")]
    Create(Box<FenceArgs>),
}

pub(crate) fn run(arguments: &Args) -> Outcome {
    match &arguments.command {
        Command::List(arguments) => list(arguments),
        Command::Create(arguments) => make_fence_device(arguments),
    }
}

/// A device, as printed by `--json`.
#[derive(Serialize)]
struct DeviceRow {
    #[serde(flatten)]
    resource: Row,
    /// The nodes that its configuration names.
    nodes: Vec<String>,
}

fn list(ListArgs { json, target }: &ListArgs) -> Outcome {
    let live = Live::new(target)?;
    let (status, cib) = (live.ask(Client::status_with_problems)?, live.cib()?);
    let devices = Vec::from_iter(status.resources.iter().filter(|one| one.is_fence_device()));
    let is_device = |id: &str| devices.iter().any(|device| device.id == id);
    if *json {
        let rows = rows(&cib, &status.resources).into_iter().filter(|row| is_device(&row.id));
        return output::json(&Vec::from_iter(
            rows.map(|row| DeviceRow { nodes: nodes(&cib, &status, &row.id), resource: row }),
        ));
    }
    if devices.is_empty() {
        output::remark("there is no fence device: lockstep fence create --help");
        return Ok(());
    }
    let lines = devices.iter().map(|device| {
        let whom = match nodes(&cib, &status, &device.id).as_slice() {
            [] => "the nodes that it knows".to_owned(),
            nodes => some_of(nodes),
        };
        let agent = device.agent.trim_start_matches("stonith:").to_owned();
        vec![device.id.clone(), agent, format!("fences {whom}; {}", whereabouts(device, &status))]
    });
    let look = Look::of_stdout();
    let text = look.states(&Vec::from_iter(lines))
        + "\n"
        + &problems_text(problems_of(&status, is_device), look)
        + &fencings(status.fencing.iter(), look);
    output::print(&format!("{}\n", text.trim_end()))
}

fn nodes(cib: &Document, status: &Status, device: &str) -> Vec<String> {
    let pairs =
        edit::resource(cib, device).into_iter().flat_map(|e| Pairs::parameters(e).values(cib));
    let parameters = Vec::from_iter(pairs.map(|(name, value)| (name.to_owned(), value.to_owned())));
    let names = status.all_nodes().map(|node| node.name.clone());
    names.filter(|node| Device::new(&parameters).reach(node) == Reach::Yes).collect()
}
