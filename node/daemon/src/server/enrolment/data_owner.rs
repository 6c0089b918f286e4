//! Refuses to start a machine with the data folder of another node.
//!
//! A machine that was made from the image of a node has that node's certificate. The cluster would give it that node's
//! services, and no fence device could switch it off.

#[cfg(test)]
mod tests;

use std::net::IpAddr;
use std::path::Path;

use super::EnrolError;
use super::corosync::describes;
use crate::host::config::Config;
use crate::host::founding::described::Described;
use crate::host::founding::members::FirstMember;
use crate::host::founding::origin::{Origin, host_name, is_own};
use crate::host::security::files::Files;

/// The properties by which a machine finds itself in `corosync.conf`.
struct Host<'a> {
    name: &'a str,
    has_address: &'a dyn Fn(IpAddr) -> bool,
}

/// Fails if `corosync.conf` lists the node of the configuration file `path`, and identifies this machine as another node.
/// Files that cannot be read are reported by the code that needs them.
pub fn check(path: &Path) -> Result<(), EnrolError> {
    check_on(&Host { name: &host_name(), has_address: &is_own }, path)
}

fn check_on(host: &Host<'_>, path: &Path) -> Result<(), EnrolError> {
    let (Ok(Some(Origin { conf, .. })), Ok(config)) = (Origin::read(path), Config::read(path))
    else {
        return Ok(());
    };
    let has_data = Files::of_config(&config).ensure_new().is_err();
    // The host name is compared first, because reading the file may wait for a name server.
    if host.name == config.node || !has_data || !describes(&conf) {
        return Ok(());
    }
    let Ok(described) = Described::read_quickly(&conf) else { return Ok(()) };
    let Some(listed) = other_node(host, &described, &config) else { return Ok(()) };
    let Config { node: owner, data_dir, .. } = config;
    Err(EnrolError::ForeignData { conf, node: listed.node.clone(), data_dir, owner })
}

/// The node that the host is, if the file leaves no doubt that the host is not the configured node.
fn other_node<'d>(
    host: &Host<'_>,
    described: &'d Described,
    config: &Config,
) -> Option<&'d FirstMember> {
    // After a rename, the file lacks the old name. The machine then has to start, to learn that it was removed.
    let owner = described.members.named(&config.node)?;
    let by_name = described.named_like(host.name);
    if by_name == Some(owner) {
        return None;
    }
    // A machine's own name often resolves to a loopback address, which counts as unresolved.
    let last_address = config.controller().map(|controller| controller.address);
    if (host.has_address)(described.resolve(&owner.address).ok().or(last_address)?.ip()) {
        return None;
    }
    let by_address: Vec<_> = described.with_address(host.has_address).collect();
    match (by_name, &by_address[..]) {
        (Some(named), all) if all.is_empty() || all.contains(&named) => Some(named),
        (None, [only]) => Some(only),
        _ => None,
    }
}
