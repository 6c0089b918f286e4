//! The addresses of members that are on several networks, and the choice among them.
//!
//! A member is known by its address in the log. Its further addresses are only hints: TLS authenticates the member on
//! each of them. The application learns these addresses, and finds out which of them work.

use std::collections::BTreeMap;
use std::fmt::Debug;
use std::io;
use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;
use std::time::Duration;

use socket2::SockRef;
use tokio::net::{TcpSocket, TcpStream};
use tokio::sync::watch;
use tokio::task::JoinSet;

use crate::names;

/// Time by which an attempt to connect is ahead of that on the next route.
pub const HEAD_START: Duration = Duration::from_millis(50);

/// The size of a TCP segment that fits into the 1,280 bytes that every IPv6 path has to carry.
const SMALL_SEGMENT_BYTES: u32 = 1_200;

/// One address of a member.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Route {
    pub address: SocketAddr,
    /// Whether the member is known not to answer there.
    pub is_down: bool,
}

/// Chooses the address from which connections leave this machine. The kernel may choose one that is about to move away.
pub trait Source: Debug + Send + Sync {
    /// `None` leaves the choice to the kernel.
    fn towards(&self, peer: IpAddr) -> Option<IpAddr>;
}

/// The routes of each member that has several, by its address in the log. Clones share them.
#[derive(Clone, Debug, Default)]
pub struct Routes {
    all: watch::Sender<BTreeMap<String, Vec<Route>>>,
    source: Option<Arc<dyn Source>>,
}

impl Routes {
    /// The same routes, whose connections leave from the addresses that `source` chooses.
    #[must_use]
    pub fn leaving_from(self, source: impl Source + 'static) -> Self {
        Self { source: Some(Arc::new(source)), ..self }
    }

    /// Sets all addresses of a member, the preferred one first.
    pub fn set(&self, member: &str, addresses: &[SocketAddr]) {
        self.all.send_modify(|all| {
            let known = all.remove(member).unwrap_or_default();
            let route = |&address| Route {
                address,
                is_down: known.contains(&Route { address, is_down: true }),
            };
            if addresses.len() > 1 {
                all.insert(member.to_owned(), addresses.iter().map(route).collect());
            }
        });
    }

    /// Records the state of one of a member's routes.
    pub fn report(&self, member: &str, route: Route) {
        self.all.send_if_modified(|all| {
            let mut known = all.get_mut(member).into_iter().flatten();
            let known = known.find(|known| known.address == route.address);
            known.is_some_and(|known| std::mem::replace(known, route) != route)
        });
    }

    /// The routes to a member; none if it has a single address.
    pub fn to(&self, member: &str) -> Vec<Route> {
        self.all.borrow().get(member).cloned().unwrap_or_default()
    }

    /// The addresses of all members that have several.
    pub fn addresses(&self) -> BTreeMap<String, Vec<SocketAddr>> {
        let addresses = |routes: &[Route]| routes.iter().map(|route| route.address).collect();
        self.all
            .borrow()
            .iter()
            .map(|(member, routes)| (member.clone(), addresses(routes)))
            .collect()
    }

    /// Waits until the routes to a member meet a condition.
    pub async fn wait_for(&self, member: &str, is_met: impl Fn(&[Route]) -> bool) {
        let mut all = self.all.subscribe();
        // Never fails: `self` is the sender.
        let _ = all.wait_for(|all| is_met(all.get(member).map_or(&[], Vec::as_slice))).await;
    }

    /// Connects to a member on the route that answers first. Those that are down are tried last.
    ///
    /// The connection keeps to small packets. On a path that loses large ones, a long message would block all later ones.
    ///
    /// # Errors
    /// If all routes fail. The caller sets the time limit.
    pub async fn connect(&self, member: &str) -> io::Result<TcpStream> {
        self.connect_with(member, Some(SMALL_SEGMENT_BYTES)).await
    }

    /// The same with packets of full size, to find out whether these arrive.
    ///
    /// # Errors
    /// If all routes fail. The caller sets the time limit.
    pub async fn connect_with_large_packets(&self, member: &str) -> io::Result<TcpStream> {
        self.connect_with(member, None).await
    }

    /// Connects on one route, with packets of full size.
    ///
    /// # Errors
    /// If that route fails. The caller sets the time limit.
    pub async fn connect_at(&self, address: SocketAddr) -> io::Result<TcpStream> {
        self.open(address, None).await
    }

    async fn connect_with(
        &self,
        member: &str,
        segment_bytes: Option<u32>,
    ) -> io::Result<TcpStream> {
        let mut routes = self.to(member);
        if routes.is_empty() {
            let mut failure = io::ErrorKind::AddrNotAvailable.into();
            for address in names::resolve(member).await? {
                match self.open(address, segment_bytes).await {
                    Ok(stream) => return Ok(stream),
                    Err(error) => failure = error,
                }
            }
            return Err(failure);
        }
        routes.sort_by_key(|route| route.is_down);
        let mut attempts = JoinSet::new();
        for (turn, route) in (0..).zip(routes) {
            let routes = self.clone();
            attempts.spawn(async move {
                tokio::time::sleep(HEAD_START * turn).await;
                routes.open(route.address, segment_bytes).await
            });
        }
        let mut failure = io::ErrorKind::NotConnected.into();
        while let Some(attempt) = attempts.join_next().await {
            match attempt? {
                Ok(stream) => return Ok(stream),
                Err(error) => failure = error,
            }
        }
        Err(failure)
    }

    /// The limit on segments is part of the handshake, so it holds for both ends.
    async fn open(&self, address: SocketAddr, segment_bytes: Option<u32>) -> io::Result<TcpStream> {
        let socket = if address.is_ipv4() { TcpSocket::new_v4() } else { TcpSocket::new_v6() }?;
        if let Some(bytes) = segment_bytes {
            // Some sandboxes lack this option, and an ordinary connection is better than none.
            let _ = SockRef::from(&socket).set_tcp_mss(bytes);
        }
        if let Some(source) = self.source.as_ref().and_then(|it| it.towards(address.ip())) {
            // The same holds for an address that the kernel has not confirmed yet.
            let _ = socket.bind(SocketAddr::new(source, 0));
        }
        socket.connect(address).await
    }
}

/// Whether a connection should leave the address that it uses: that route is down, and another one is not.
pub fn should_leave(routes: &[Route], used: SocketAddr) -> bool {
    routes.contains(&Route { address: used, is_down: true })
        && routes.iter().any(|route| !route.is_down)
}

#[cfg(test)]
mod tests {
    use tokio::net::TcpListener;

    use super::*;

    #[tokio::test]
    async fn a_member_is_reached_on_any_route_even_if_that_is_said_to_be_down() {
        let closed = TcpSocket::new_v4().expect("a socket");
        closed.bind(([127, 0, 0, 1], 0).into()).expect("a free port");
        let open = TcpListener::bind("127.0.0.1:0").await.expect("a free port");
        let addresses = [closed.local_addr(), open.local_addr()].map(|at| at.expect("it is bound"));
        let member = addresses[0].to_string();
        let routes = Routes::default();
        routes.connect(&member).await.expect_err("only the first address is known");
        routes.set(&member, &addresses);
        routes.report(&member, Route { address: addresses[1], is_down: true });
        let stream = routes.connect(&member).await.expect("the second address answers");
        assert_eq!(stream.peer_addr().ok(), Some(addresses[1]));
    }

    #[tokio::test]
    async fn both_ends_keep_to_small_packets() {
        let listener = TcpListener::bind("127.0.0.1:0").await.expect("a free port");
        let member = listener.local_addr().expect("it is bound").to_string();
        let near = Routes::default().connect(&member).await.expect("it listens");
        let (far, _) = listener.accept().await.expect("it is connected");
        for end in [near, far] {
            assert!(SockRef::from(&end).tcp_mss().expect("it is open") <= SMALL_SEGMENT_BYTES);
        }
    }

    #[tokio::test]
    async fn every_connection_leaves_from_the_chosen_address() {
        #[derive(Debug)]
        struct Fixed(IpAddr);
        impl Source for Fixed {
            fn towards(&self, _: IpAddr) -> Option<IpAddr> {
                Some(self.0)
            }
        }
        let listener = TcpListener::bind("127.0.0.1:0").await.expect("a free port");
        let (address, own) = (listener.local_addr().expect("it is bound"), [127, 0, 0, 7].into());
        let routes = Routes::default().leaving_from(Fixed(own));
        routes.set("n2", &[address, address]);
        for stream in [
            routes.connect(&address.to_string()).await,
            routes.connect("n2").await,
            routes.connect_with_large_packets("n2").await,
            routes.connect_at(address).await,
        ] {
            assert_eq!(stream.and_then(|it| it.local_addr()).expect("it listens").ip(), own);
        }
    }

    #[test]
    fn a_route_is_left_only_for_a_better_one() {
        let [first, second] = [1, 2].map(|port| SocketAddr::from(([127, 0, 0, 1], port)));
        let routes = Routes::default();
        routes.set("n2", &[first, second]);
        assert!(!should_leave(&routes.to("n2"), first));
        routes.report("n2", Route { address: first, is_down: true });
        // The member repeats its addresses on each new connection.
        routes.set("n2", &[first, second]);
        assert!(should_leave(&routes.to("n2"), first));
        assert!(!should_leave(&routes.to("n2"), second));
        routes.report("n2", Route { address: second, is_down: true });
        assert!(!should_leave(&routes.to("n2"), first));
    }
}
