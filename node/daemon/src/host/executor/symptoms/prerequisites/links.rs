//! Finds the link that an address has, or would get, on this machine.

use std::net::IpAddr;

use super::answers::Sight;
use crate::host::interfaces::{Interface, Network, is_in_subnet};

/// The link that has an address, if it is down.
pub(super) fn dead_link_of(network: &Network, address: IpAddr) -> Option<&str> {
    let owners = || network.iter().filter(move |(_, it)| it.addresses.contains_key(&address));
    let dead = owners().next().filter(|_| owners().all(|(_, it)| !it.is_running));
    dead.map(|(name, _)| name.as_str())
}

/// Links may have other names on other machines, and need not have an address of their own.
pub(super) fn sight(network: &Network, address: IpAddr, name: &str) -> Sight {
    let having = |is_meant: &dyn Fn(&str, &Interface) -> bool| {
        let found = Vec::from_iter(network.iter().filter(|(link, it)| is_meant(link, it)));
        Some(found).filter(|links| !links.is_empty())
    };
    let links = having(&|_, it| it.addresses.contains_key(&address))
        .or_else(|| having(&|link, it| link == name && leads_to(it, address)))
        .or_else(|| having(&|_, it| leads_to(it, address)))
        .or_else(|| having(&|link, _| link == name));
    match links.as_deref() {
        Some(links) if links.iter().any(|(_, it)| it.is_running) => Sight::Works { mount: None },
        Some([(link, _), ..]) => {
            Sight::Fails { why: format!("its link {link} is down"), mount: None }
        }
        _ => Sight::Unknown,
    }
}

/// Whether an address is in one of the networks of an interface.
fn leads_to(interface: &Interface, address: IpAddr) -> bool {
    interface.addresses.iter().any(|(own, mask)| is_in_subnet(*own, *mask, address))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_link_is_found_by_its_network_and_otherwise_by_its_name() {
        let link = |name: &str, is_running, address: Option<[u8; 4]>| {
            let addresses = address.map(|it| (it.into(), [255, 255, 255, 0].into()));
            (name.to_owned(), Interface { is_running, addresses: addresses.into_iter().collect() })
        };
        let (front, back) = (Some([10, 8, 0, 2]), Some([10, 9, 0, 2]));
        for (links, expected) in [
            ([link("eth0", true, front), link("eth1", false, back)], Some(true)),
            ([link("eth0", false, front), link("eth1", true, back)], Some(false)),
            ([link("eth0", true, front), link("eth1", false, front)], Some(false)),
            ([link("eth0", true, back), link("eth1", true, None)], Some(true)),
            ([link("eth0", true, back), link("eth1", false, None)], Some(false)),
            ([link("eth0", true, back), link("eth2", true, None)], None),
        ] {
            let network = Network::from(links);
            let works = match sight(&network, [10, 8, 0, 100].into(), "eth1") {
                Sight::Unknown => None,
                sight => Some(matches!(sight, Sight::Works { .. })),
            };
            assert_eq!(works, expected, "{network:?}");
        }
    }
}
