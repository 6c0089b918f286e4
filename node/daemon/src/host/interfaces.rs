//! The network interfaces of this machine, as the kernel lists them.

use std::collections::BTreeMap;
use std::io;
use std::net::IpAddr;

use nix::ifaddrs::getifaddrs;
use nix::net::if_::InterfaceFlags;

/// The interfaces, by name.
pub(crate) type Network = BTreeMap<String, Interface>;

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Interface {
    /// Whether it is up, and has a carrier.
    pub(crate) is_running: bool,
    /// Each with its network mask.
    pub(crate) addresses: BTreeMap<IpAddr, IpAddr>,
}

pub(crate) fn network() -> io::Result<Network> {
    let mut network = Network::new();
    for entry in getifaddrs()? {
        let [address, mask] = [entry.address, entry.netmask].map(|any| {
            let v4 = any?.as_sockaddr_in().map(|it| IpAddr::from(it.ip()));
            v4.or(any?.as_sockaddr_in6().map(|it| IpAddr::from(it.ip())))
        });
        // An address with a label is listed as `LINK:LABEL`.
        let link = entry.interface_name.split(':').next().unwrap_or_default();
        let interface = network.entry(link.to_owned()).or_default();
        interface.addresses.extend(address.zip(mask));
        interface.is_running |= entry.flags.contains(InterfaceFlags::IFF_RUNNING);
    }
    Ok(network)
}

/// Whether another address is in the subnet of this one, which has this mask.
pub(crate) fn is_in_subnet(own: IpAddr, mask: IpAddr, other: IpAddr) -> bool {
    match (own, mask, other) {
        (IpAddr::V4(own), IpAddr::V4(mask), IpAddr::V4(other)) => own & mask == other & mask,
        (IpAddr::V6(own), IpAddr::V6(mask), IpAddr::V6(other)) => own & mask == other & mask,
        _ => false,
    }
}
