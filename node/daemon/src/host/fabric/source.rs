//! Keeps the cluster's connections off floating addresses.
//!
//! The kernel sends from a floating address if a route names it, as after `IPsrcaddr`, or if it is the newest IPv6
//! address. A move of that address would break the connections, in the middle of the move.

use std::collections::BTreeSet;
use std::net::{IpAddr, SocketAddr};

use lockstep_base::machine::source_towards;
use lockstep_consensus::routes::Source;
use lockstep_model::orders::Operation;
use tokio::sync::watch;

use crate::host::blocking::may_block;
use crate::host::interfaces::{Network, is_in_subnet, network};

/// What a process knows about the addresses of its machine. Clones share that.
#[derive(Clone, Debug, Default)]
pub(crate) struct Sources {
    /// The addresses of this machine's controller. A worker has none.
    own: watch::Sender<Vec<SocketAddr>>,
    /// The addresses of the resources that this machine's executor has dealt with.
    floating: watch::Sender<BTreeSet<IpAddr>>,
}

/// How well an address suits the cluster, the best first.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Rank {
    Own,
    Unknown,
    Floating,
}

impl Sources {
    pub(crate) fn new(own: watch::Sender<Vec<SocketAddr>>) -> Self {
        Self { own, floating: watch::Sender::default() }
    }

    /// Avoids the addresses of an operation's resource from now on. Agents take them as `ip`, `ipaddress` or `ipv6addr`.
    pub(crate) fn avoid(&self, Operation { agent, parameters, .. }: &Operation) {
        let named =
            parameters.iter().filter(|(name, _)| agent.class == "ocf" && name.starts_with("ip"));
        for address in named.filter_map(|(_, value)| value.split('/').next()?.parse().ok()) {
            self.floating.send_if_modified(|all| all.insert(address));
        }
    }

    fn rank(&self, address: IpAddr) -> Rank {
        if self.own.borrow().iter().any(|own| own.ip() == address) {
            Rank::Own
        } else if self.floating.borrow().contains(&address) {
            Rank::Floating
        } else {
            Rank::Unknown
        }
    }

    /// An address that is better than the kernel's. It has to share a subnet with that one or with the peer, because
    /// another network may have no way back.
    fn better(&self, of_kernel: IpAddr, peer: IpAddr, network: &Network) -> Option<IpAddr> {
        let all = network.values().flat_map(|interface| &interface.addresses);
        let near = all.filter(|(own, mask)| {
            [of_kernel, peer].into_iter().any(|other| is_in_subnet(**own, **mask, other))
        });
        let best = near.map(|(address, _)| *address).min_by_key(|it| self.rank(*it))?;
        (self.rank(best) < self.rank(of_kernel)).then_some(best)
    }
}

impl Source for Sources {
    fn towards(&self, peer: IpAddr) -> Option<IpAddr> {
        let of_kernel = source_towards(peer).ok().filter(|it| !it.is_loopback())?;
        let best = if self.own.borrow().is_empty() { Rank::Unknown } else { Rank::Own };
        if self.rank(of_kernel) <= best {
            return None;
        }
        self.better(of_kernel, peer, &may_block(network).ok()?)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::host::interfaces::Interface;

    #[test]
    fn a_floating_address_gives_way_to_a_lasting_one_of_the_same_network() {
        let ip = |text: &str| text.parse::<IpAddr>().unwrap();
        let local = [
            ("10.0.0.100", "255.255.255.0"),
            ("10.0.0.1", "255.255.255.0"),
            ("10.0.0.101", "255.255.255.255"),
            ("10.1.0.1", "255.255.255.0"),
            ("10.2.0.1", "255.255.255.0"),
            ("fd00::100", "ffff:ffff:ffff:ffff::"),
            ("fd00::1", "ffff:ffff:ffff:ffff::"),
        ];
        let addresses = local.map(|(address, mask)| (ip(address), ip(mask))).into();
        let local = Network::from([("eth0".into(), Interface { is_running: true, addresses })]);
        let own = ["10.1.0.1", "10.0.0.1", "fd00::1"].map(|it| SocketAddr::new(ip(it), 4748));
        let (controller, worker) =
            (Sources::new(watch::Sender::new(own.into())), Sources::default());
        let mut start = Operation::alone("ocf:heartbeat:IPaddr2".parse().unwrap(), "start");
        start.parameters =
            [("ip", "10.0.0.100"), ("ipaddress", "10.0.0.101/32"), ("ipv6addr", "fd00::100")]
                .map(|(name, value)| (name.to_owned(), value.to_owned()))
                .into();
        worker.avoid(&start);
        for (of_kernel, peer, expected) in [
            ("10.0.0.100", "10.0.0.2", Some("10.0.0.1")),
            ("10.0.0.100", "10.9.0.2", Some("10.0.0.1")),
            ("10.0.0.101", "10.0.0.2", Some("10.0.0.1")),
            ("fd00::100", "fd00::2", Some("fd00::1")),
            ("10.1.0.1", "10.1.0.2", None),
            // A witness on a third network.
            ("10.2.0.1", "10.2.0.9", None),
        ] {
            for sources in [&controller, &worker] {
                assert_eq!(
                    sources.better(ip(of_kernel), ip(peer), &local),
                    expected.map(ip),
                    "{of_kernel}"
                );
            }
        }
    }
}
