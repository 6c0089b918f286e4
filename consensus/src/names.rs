//! Resolves host names without the C library's resolver.
//!
//! That resolver loads modules of the host, which crash a program that has another version of the library linked in.
//! `clippy.toml` therefore bans the functions that call it.

use std::io;
use std::net::{IpAddr, SocketAddr};
use std::process::Command;
use std::thread;

use tokio::net::TcpStream;
use tokio::sync::oneshot;

/// Connects to an address. Unlike [`TcpStream::connect`], it cannot be given a name.
///
/// # Errors
/// If the connection fails.
#[expect(clippy::disallowed_methods, reason = "the address is numeric")]
pub async fn connect(address: SocketAddr) -> io::Result<TcpStream> {
    TcpStream::connect(address).await
}

/// The addresses of a host, in the order of the system. This takes as long as the name servers do.
///
/// # Errors
/// If the host has no address, or `getent` cannot be run.
pub fn look_up(host: &str) -> io::Result<Vec<IpAddr>> {
    let is_letter = |c: char| c.is_alphanumeric() || matches!(c, '.' | '-' | '_');
    if host.is_empty() || host.starts_with('-') || !host.chars().all(is_letter) {
        return Err(io::Error::other(format!("'{host}' is neither a host name nor an IP address")));
    }
    let answer = Command::new("getent").args(["ahosts", host]).output();
    let answer = answer
        .map_err(|error| io::Error::other(format!("cannot look up '{host}': getent: {error}")))?;
    let lines = String::from_utf8_lossy(&answer.stdout);
    let words = lines.lines().filter_map(|line| line.split_whitespace().next());
    let mut found: Vec<IpAddr> = words.filter_map(|word| word.parse().ok()).collect();
    // Each address is listed once for each type of socket.
    found.dedup();
    if found.is_empty() {
        return Err(io::Error::other(format!("cannot resolve host name '{host}'")));
    }
    Ok(found)
}

/// [`look_up`] on a thread of its own, so that not even the end of the runtime waits for a name server.
///
/// # Errors
/// As for [`look_up`].
pub async fn look_up_aside(host: &str) -> io::Result<Vec<IpAddr>> {
    let (host, (send, answer)) = (host.to_owned(), oneshot::channel());
    thread::Builder::new().spawn(move || send.send(look_up(&host)))?;
    answer.await.map_err(io::Error::other)?
}

/// The addresses of `host:port`.
pub(crate) async fn resolve(place: &str) -> io::Result<Vec<SocketAddr>> {
    if let Ok(address) = place.parse() {
        return Ok(vec![address]);
    }
    let (host, port) = place
        .rsplit_once(':')
        .and_then(|(host, port)| Some((host, port.parse().ok()?)))
        .ok_or(io::ErrorKind::InvalidInput)?;
    Ok(look_up_aside(host).await?.into_iter().map(|ip| SocketAddr::new(ip, port)).collect())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn a_member_may_have_a_host_name() {
        let found = resolve("localhost:4748").await.expect("every machine knows that name");
        assert!(found.iter().all(|at| at.ip().is_loopback() && at.port() == 4748), "{found:?}");
        for wrong in ["", "localhost", "localhost:port", "--help:1"] {
            assert!(resolve(wrong).await.is_err(), "{wrong}");
        }
    }
}
