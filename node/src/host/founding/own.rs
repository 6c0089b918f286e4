//! Finds this machine among the nodes of a `corosync.conf`.

use std::net::SocketAddr;

use super::members::{FirstMember, FirstMembers};
use super::origin::{host_name, is_own, source_towards};
use crate::host::address;

/// This machine in the list: by its host name, or by its address.
pub(crate) fn own(members: &FirstMembers) -> Result<&FirstMember, String> {
    let host = host_name();
    let short = host.split('.').next().unwrap_or_default();
    let by_name = members.named(&host).or_else(|| members.named(short));
    let has_address =
        |node: &&FirstMember| address::of_cluster(&node.address).is_ok_and(|at| is_own(at.ip()));
    by_name.or_else(|| members.nodes.iter().find(has_address)).ok_or_else(|| {
        let names: Vec<&str> = members.nodes.iter().map(|node| node.node.as_str()).collect();
        format!("it lists {}, but not this machine, '{host}'", names.join(", "))
    })
}

/// The address at which the others reach this machine. Its own name often resolves to a loopback address.
pub(crate) fn own_address(me: &FirstMember, others: &[SocketAddr]) -> Result<SocketAddr, String> {
    let resolved = address::of_cluster(&me.address);
    let source = || {
        let other = others.first()?;
        Some(SocketAddr::new(source_towards(other.ip()).ok()?, other.port()))
    };
    match resolved {
        Ok(address) => Ok(address),
        Err(error) => source().ok_or(error),
    }
}
