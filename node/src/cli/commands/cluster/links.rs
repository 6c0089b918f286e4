//! `lockstep cluster links`: lists the links between controllers, and changes those of this machine.

use std::net::SocketAddr;
use std::path::Path;

use lockstep_base::exit::Exit;
use lockstep_daemon::api::client::Client;
use lockstep_daemon::api::types::{ControllerLinks, LinkText};
use lockstep_daemon::host::address;
use lockstep_daemon::host::config::network::{NetworkSettings, check_links};
use lockstep_daemon::host::founding::described::LinkNumbers;
use lockstep_daemon::host::founding::origin::Origin;
use lockstep_daemon::server::enrolment::check_new_links;

use crate::cli::shared::arguments::{ConfigFile, Target};
use crate::cli::shared::failure::{Failure, Outcome};
use crate::cli::shared::live::Live;
use crate::cli::shared::output;
use crate::cli::shared::review::DryRun;

/// List the links between controllers, or change those of this machine
///
/// With links on separate networks, the cluster keeps working when one network fails. A change needs no restart.
#[derive(Debug, clap::Args)]
#[command(after_help = "Example: lockstep cluster links --add 10.1.0.1")]
pub(super) struct Args {
    /// Add this machine's address on a further network
    #[arg(long, value_name = "HOST[:PORT]", value_parser = address::of_cluster)]
    add: Vec<SocketAddr>,
    /// Remove such an address
    #[arg(long, value_name = "HOST[:PORT]", value_parser = address::of_cluster)]
    remove: Vec<SocketAddr>,
    #[command(flatten)]
    file: ConfigFile,
    #[command(flatten)]
    dry_run: DryRun,
}

pub(super) fn run(Args { add, remove, file, dry_run }: &Args) -> Outcome {
    let usage = |message: String| Failure::new(Exit::Usage, message);
    let config = file.read()?;
    let Some(me) = config.controller() else {
        return Err(usage(
            "a worker uses the links of the controllers: run this on one of them".into(),
        ));
    };
    if add.is_empty() && remove.is_empty() {
        let answer = Live::new(&Target { api: config.api })?.ask(Client::links)?;
        return output::print(&table(&answer.controllers, &file.config));
    }
    if let Ok(Some(Origin { conf, .. })) = Origin::read(&file.config) {
        let conf = conf.display();
        return Err(usage(format!(
            "the links of this cluster come from {conf}: change `ring1_addr` there"
        )));
    }
    let mut settings =
        NetworkSettings::read(&file.config).map_err(|error| Failure::new(error.exit(), error))?;
    if let Some(unknown) = remove.iter().find(|link| !settings.links.contains(link)) {
        return Err(usage(format!(
            "cannot remove {unknown}: it is not a further link of this machine"
        )));
    }
    check_new_links(me.address, add)?;
    settings.links.retain(|link| !remove.contains(link));
    settings.links.extend(add);
    check_links(&settings.links).map_err(usage)?;
    let all = [&me.address].into_iter().chain(&settings.links).map(ToString::to_string);
    let change = format!("links of {}: {}\n", me.node, Vec::from_iter(all).join(", "));
    dry_run.stops_before(&change)?;
    settings.write(&file.config).map_err(|error| {
        Failure::new(Exit::CannotCreate, format!("cannot save the links: {error}"))
    })?;
    output::print(&change)
}

/// What `lockstep status` says about the network.
pub(crate) async fn summary(client: &Client, verbose: bool) -> String {
    let Ok(answer) = client.links().await else { return String::new() };
    let lost_ms = answer.silence_ms.saturating_add(answer.node_lost_ms);
    let timer = format!(
        "A silent machine counts as lost after {}.{} s\n",
        lost_ms / 1000,
        lost_ms % 1000 / 100
    );
    let mut text = if verbose { timer } else { String::new() };
    if answer.controllers.iter().any(|controller| controller.links.len() > 1) {
        text += &format!("\n{}", table(&answer.controllers, &ConfigFile::default().config));
    }
    text
}

fn table(controllers: &[ControllerLinks], config: &Path) -> String {
    let numbers = LinkNumbers::read(config);
    let mut text = String::from("Links\n");
    for ControllerLinks { node, links } in controllers {
        for (place, LinkText { address, connected }) in links.iter().enumerate() {
            let number = numbers.at(place);
            let state = match connected {
                None => "this machine",
                Some(true) => "up",
                Some(false) => "DOWN",
            };
            text += &format!("  {node:20} link {number}  {address:21} {state}\n");
        }
    }
    text
}
