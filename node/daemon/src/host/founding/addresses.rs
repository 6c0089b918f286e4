//! Copies the addresses of all controllers from `corosync.conf` into this machine's configuration file.

use std::net::SocketAddr;
use std::path::Path;

use super::described::Described;
use super::origin::is_own;
use crate::host::config::addresses::{self, Addresses};
use crate::host::config::{Config, ControllerAddress};

/// Copies the addresses that can be resolved into the configuration file `path`.
pub(crate) fn copy(path: &Path, described: &Described) -> Result<(), String> {
    let config = Config::read(path).map_err(|error| error.to_string())?;
    let Some(present) = config.controller() else { return Ok(()) };
    let members = &described.members;
    let me = members.named(&config.node).map_or_else(|| described.own(), Ok)?;
    if me.node != config.node {
        tracing::warn!(
            "corosync.conf calls this machine '{}'. It stays '{}' until that node is removed: stop it, and run \
             `corosync-cfgtool -R` on another node",
            me.node,
            config.node
        );
    }
    let mut wanted = Addresses::new();
    for other in members.nodes.iter().filter(|node| node.id != me.id) {
        match described.resolve(&other.address) {
            Ok(address) => drop(wanted.insert(other.node.clone(), address)),
            Err(error) => tracing::warn!(node = other.node, error, "its last address is used"),
        }
    }
    let others: Vec<SocketAddr> = wanted.values().copied().collect();
    let address = match described.resolve(&me.address) {
        Ok(address) => address,
        Err(_) if is_own(present.address.ip()) => present.address,
        Err(_) => described.own_address(me, &others)?,
    };
    if address != present.address {
        tracing::info!(from = %present.address, to = %address, "this machine has a new address");
    }
    wanted.insert(config.node.clone(), address);
    make_room(&config.controllers, &mut wanted);
    addresses::save(path, &wanted).map_err(|error| error.to_string())
}

/// The configuration file also lists controllers that were removed long ago. If another machine gets the address of such
/// an entry, the entry gets an address that has become free, because no address may be listed twice.
fn make_room(listed: &[ControllerAddress], wanted: &mut Addresses) {
    let taken: Vec<SocketAddr> =
        listed.iter().filter_map(|entry| wanted.get(&entry.node).copied()).collect();
    let (current, former): (Vec<_>, Vec<_>) =
        listed.iter().partition(|entry| wanted.contains_key(&entry.node));
    let vacated = current.into_iter().filter(|entry| !taken.contains(&entry.address));
    let displaced = former.into_iter().filter(|entry| taken.contains(&entry.address));
    for (entry, vacated) in displaced.zip(vacated) {
        wanted.insert(entry.node.clone(), vacated.address);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_machine_may_get_the_address_of_a_removed_one() {
        let at = |host| SocketAddr::from(([10, 0, 0, host], 4748));
        let entry =
            |n| ControllerAddress { id: u64::from(n), node: format!("n{n}"), address: at(n) };
        // n3 and n4 were removed; n5 joined after this machine.
        let mut wanted = Addresses::from(
            [("n1", 3), ("n2", 2), ("n5", 1)].map(|(node, host)| (node.into(), at(host))),
        );
        make_room(&[1, 2, 3, 4].map(entry), &mut wanted);
        assert_eq!((wanted.get("n3"), wanted.get("n4")), (Some(&at(1)), None));
    }
}
