//! Finds the user whose socket the other end of a connection within the host is.
//!
//! The kernel answers for one socket in microseconds; where it does not, the table of all TCP sockets tells.

use std::net::{IpAddr, Ipv6Addr, SocketAddr};

use lockstep_consensus::sockets::{self, Socket};

/// The kernel's tables of TCP sockets. The second one also contains sockets that use both versions
/// of IP.
const TABLES: [&str; 2] = ["/proc/net/tcp", "/proc/net/tcp6"];

/// The user of a socket, and the number by which processes hold the socket.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Owner {
    pub(super) uid: u32,
    pub(super) inode: u32,
}

/// The owner of the socket that has the first address and is connected to the second.
pub(super) fn owner(ends: (SocketAddr, SocketAddr)) -> Option<Owner> {
    // A kernel that cannot say this of any socket says the same of this one: there is none.
    match sockets::find(ends) {
        Some(Socket { uid, inode, .. }) => (inode != 0).then_some(Owner { uid, inode }),
        None => owner_in_tables(ends),
    }
}

/// The same, as the tables of all sockets have it.
fn owner_in_tables(ends: (SocketAddr, SocketAddr)) -> Option<Owner> {
    TABLES.iter().find_map(|table| {
        let text = std::fs::read_to_string(table).ok()?;
        text.lines().skip(1).find_map(|row| owner_in(row, ends))
    })
}

/// The owner in a row of the table, if the row describes this socket and it has an owner.
fn owner_in(row: &str, (near, far): (SocketAddr, SocketAddr)) -> Option<Owner> {
    // Number, both addresses, state, queues, timer, retransmissions, user, timeout, inode.
    let mut fields = row.split_ascii_whitespace().skip(1);
    let is =
        |text: &str, end: SocketAddr| address(text) == Some((end.ip().to_canonical(), end.port()));
    if !is(fields.next()?, near) || !is(fields.next()?, far) {
        return None;
    }
    let uid = fields.nth(4)?.parse().ok()?;
    // Without an inode, the socket no longer belongs to a process, and the user means nothing.
    let inode = fields.nth(1)?.parse().ok()?;
    (inode != 0).then_some(Owner { uid, inode })
}

/// An address in the table's format: words of four bytes in this machine's byte order, and the
/// port.
fn address(text: &str) -> Option<(IpAddr, u16)> {
    let (ip, port) = text.split_once(':')?;
    let port = u16::from_str_radix(port, 16).ok()?;
    let word = |at: usize| {
        let word = u32::from_str_radix(ip.get(at..at + 8)?, 16).ok()?;
        Some(word.to_ne_bytes())
    };
    let ip = match ip.len() {
        8 => IpAddr::from(word(0)?),
        32 => {
            let words = [word(0)?, word(8)?, word(16)?, word(24)?];
            let bytes: [u8; 16] = words.concat().try_into().ok()?;
            Ipv6Addr::from(bytes).to_canonical()
        }
        _ => return None,
    };
    Some((ip, port))
}

#[cfg(test)]
mod tests {
    use std::net::{Ipv4Addr, TcpStream};

    use super::*;

    #[test]
    fn both_ways_to_ask_say_the_same() {
        for ip in ["127.0.0.1:0", "[::1]:0", "[::]:0"] {
            // There may be no IPv6 here.
            let Ok(listener) = std::net::TcpListener::bind(ip) else {
                continue;
            };
            let port = listener.local_addr().expect("it is bound").port();
            let near = TcpStream::connect(match ip {
                "[::1]:0" => SocketAddr::from((Ipv6Addr::LOCALHOST, port)),
                _ => SocketAddr::from((Ipv4Addr::LOCALHOST, port)),
            });
            let near = near.expect("it listens");
            let (far, _) = listener.accept().expect("it is connected");
            let ends = (far.peer_addr(), far.local_addr());
            let ends = (ends.0.expect("it has one"), ends.1.expect("it has one"));
            let own = rustix::process::geteuid().as_raw();
            assert_eq!(owner_in_tables(ends).map(|owner| owner.uid), Some(own), "{ip}");
            // A kernel may have no module for this.
            if let Some(asked) = sockets::find(ends) {
                assert_eq!((asked.uid, asked.inode != 0), (own, true), "{ip}");
            }
            drop(near);
            // A process that another test starts has a copy until it runs its program.
            while owner(ends).is_some() {
                std::thread::yield_now();
            }
        }
    }

    #[test]
    fn the_table_tells_whose_a_connected_socket_is() {
        let port = |port| SocketAddr::from((Ipv4Addr::LOCALHOST, port));
        let [ip, mapped] = [[127, 0, 0, 1], [0, 0, 255, 255]].map(u32::from_ne_bytes);
        let row = |ip: &str, uid, inode| {
            format!(
                "  7: {ip}:C350 {ip}:128B 01 00000000:00000000 02:000004A1 00000000 {uid:>5} \
                 0 {inode} 2 0000000000000000 20 4 30 10 -1"
            )
        };
        let four = format!("{ip:08X}");
        let six = format!("{:08X}{:08X}{mapped:08X}{ip:08X}", 0, 0);
        let ends = (port(0xC350), port(0x128B));
        for ip in [four, six] {
            let owner = Owner { uid: 1000, inode: 4711 };
            assert_eq!(owner_in(&row(&ip, 1000, 4711), ends), Some(owner), "{ip}");
            // Closed by its owner.
            assert_eq!(owner_in(&row(&ip, 0, 0), ends), None);
            // The other end's own row, and another connection.
            assert_eq!(owner_in(&row(&ip, 0, 4711), (ends.1, ends.0)), None);
            assert_eq!(owner_in(&row(&ip, 0, 4711), (port(1), ends.1)), None);
        }
        assert_eq!(owner_in("garbage", ends), None);
    }
}
