//! `lockstep cluster address`: tells this machine the new addresses of controllers.

use std::net::SocketAddr;

use lockstep_base::exit::Exit;
use lockstep_daemon::host::address;
use lockstep_daemon::host::config::Config;
use lockstep_daemon::host::config::addresses::{self, AddressError, Addresses};
use lockstep_daemon::host::config::network::NetworkSettings;
use lockstep_daemon::host::founding::origin::{Origin, is_own};

use crate::cli::shared::arguments::ConfigFile;
use crate::cli::shared::failure::{Failure, Outcome};
use crate::cli::shared::output;
use crate::cli::shared::review::DryRun;

/// Tell this machine the new addresses of controllers
///
/// If one controller moves, run this there; the other machines follow when it starts. If several move at once, run it
/// with all new addresses on every machine, workers included. The cluster does not have to be running.
#[derive(Debug, clap::Args)]
#[command(after_help = "Example: lockstep cluster address n1=10.5.0.1 n2=10.5.0.2 n3=10.5.0.3")]
pub(super) struct Args {
    /// The node of a controller, and its new address
    #[arg(required = true, value_name = "NODE=HOST[:PORT]", value_parser = assignment)]
    addresses: Vec<(String, SocketAddr)>,
    #[command(flatten)]
    file: ConfigFile,
    #[command(flatten)]
    dry_run: DryRun,
}

fn assignment(text: &str) -> Result<(String, SocketAddr), String> {
    let (node, host) = text.split_once('=').ok_or("expected NODE=HOST, for example n1=10.5.0.1")?;
    Ok((node.to_owned(), address::of_cluster(host)?))
}

pub(super) fn run(Args { addresses: given, file, dry_run }: &Args) -> Outcome {
    let usage = |message: String| Failure::new(Exit::Usage, message);
    let config = file.read()?;
    if let Ok(Some(Origin { conf, .. })) = Origin::read(&file.config) {
        return Err(usage(format!(
            "the addresses of this cluster come from {}: change `ring0_addr` there, and restart the node",
            conf.display()
        )));
    }
    let addresses = by_node(&config, given).map_err(usage)?;
    let own = config.controller().and_then(|me| addresses.get(&me.node).copied());
    let mut network =
        NetworkSettings::read(&file.config).map_err(|error| Failure::new(error.exit(), error))?;
    let change = String::from_iter(addresses.iter().map(|(node, address)| {
        let verb = if own == Some(*address) { "listens" } else { "is looked for" };
        format!("{node} {verb} at {address}\n")
    }));
    dry_run.stops_before(&change)?;
    addresses::save(&file.config, &addresses).map_err(|error| match error {
        AddressError::Config(error) => usage(format!("nothing is changed, to avoid this {error}")),
        AddressError::Write(_) => Failure::new(Exit::CannotCreate, error),
    })?;
    if let Some(own) = own.filter(|own| network.links.contains(own)) {
        // A further link becomes the first one.
        network.links.retain(|link| *link != own);
        network.write(&file.config).map_err(|error| {
            Failure::new(Exit::CannotCreate, format!("cannot save the links: {error}"))
        })?;
    }
    output::print(&change)?;
    match (own, config.listen) {
        (Some(_), Some(listen)) => output::remark(&format!("`listen` is still {listen}")),
        (Some(own), None) if !is_local(own) => {
            output::remark(&format!("this machine does not have the address {} yet", own.ip()));
        }
        _ => {}
    }
    if config.controller().is_some() {
        output::print("This takes effect at the next start: systemctl restart lockstep\n")?;
    }
    Ok(())
}

/// Checks the arguments, and spells names as the configuration file does. The file lacks controllers that joined after
/// this machine, so an unknown name is not an error in itself.
fn by_node(config: &Config, given: &[(String, SocketAddr)]) -> Result<Addresses, String> {
    let mut addresses = Addresses::new();
    for (node, address) in given {
        let listed = config.controllers.iter().find(|known| known.node.eq_ignore_ascii_case(node));
        if listed.is_none() && !address.ip().is_loopback() && is_own(address.ip()) {
            return Err(format!(
                "{} is an address of this machine, whose node is '{}', not '{node}'",
                address.ip(),
                config.node
            ));
        }
        if addresses.values().any(|other| other == address) {
            return Err(format!("{address} is given twice: each controller needs its own address"));
        }
        let node = listed.map_or(node, |known| &known.node);
        if addresses.insert(node.clone(), *address).is_some() {
            return Err(format!(
                "'{node}' is given twice: `lockstep cluster links` adds addresses"
            ));
        }
    }
    Ok(addresses)
}

fn is_local(address: SocketAddr) -> bool {
    address.ip().is_loopback() || is_own(address.ip())
}
