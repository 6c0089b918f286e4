//! Resolves addresses that users type: host names, and addresses without a port.

use std::net::{IpAddr, SocketAddr};
use std::process::Command;

use crate::host::config::default_api;

/// The port of controllers for other machines.
pub(crate) const CLUSTER: u16 = 4748;

/// Reads the address at which other machines reach a controller: HOST or HOST:PORT.
pub(crate) fn of_cluster(text: &str) -> Result<SocketAddr, String> {
    let (host, port) = split(text, CLUSTER)?;
    if let Ok(ip) = host.parse() {
        return Ok(SocketAddr::new(ip, port));
    }
    // The machine's own name often resolves to loopback.
    let found = look_up(host)?.into_iter().find(|ip| !ip.is_loopback());
    found.map(|ip| SocketAddr::new(ip, port)).ok_or_else(|| {
        format!("'{host}' is a loopback address on this machine: use the address that other machines reach")
    })
}

/// Reads the address of a controller's API: HOST or HOST:PORT.
pub(crate) fn of_api(text: &str) -> Result<SocketAddr, String> {
    let (host, port) = split(text, default_api().port())?;
    let ip = match host.parse() {
        Ok(ip) => Some(ip),
        Err(_) => look_up(host)?.into_iter().next(),
    };
    ip.map(|ip| SocketAddr::new(ip, port)).ok_or_else(|| unknown(host))
}

/// The host and the port of an address.
pub(crate) fn split(text: &str, default: u16) -> Result<(&str, u16), String> {
    // An IPv6 address in brackets contains colons.
    let bracketed = text.strip_prefix('[').and_then(|rest| rest.split_once(']'));
    let (host, port) = match (text.parse::<IpAddr>(), bracketed) {
        (Ok(_), _) => (text, None),
        (_, Some((host, ""))) => (host, None),
        (_, Some((host, rest))) => (host, rest.strip_prefix(':').or(Some(rest))),
        _ => text.rsplit_once(':').map_or((text, None), |(host, port)| (host, Some(port))),
    };
    let port = port.map(|port| port.parse().map_err(|_| format!("'{port}' is not a port")));
    Ok((host, port.transpose()?.unwrap_or(default)))
}

/// Resolves a name with the system's `getent`: this program may be linked with another C library.
fn look_up(host: &str) -> Result<Vec<IpAddr>, String> {
    let is_letter = |c: char| c.is_alphanumeric() || matches!(c, '.' | '-' | '_');
    if host.is_empty() || host.starts_with('-') || !host.chars().all(is_letter) {
        return Err(format!("'{host}' is neither a host name nor an IP address"));
    }
    let asked = Command::new("getent").args(["ahosts", host]).output();
    let asked = asked.map_err(|error| format!("cannot look up '{host}': getent: {error}"))?;
    let answer = String::from_utf8_lossy(&asked.stdout);
    let words = answer.lines().filter_map(|l| l.split_whitespace().next());
    let found: Vec<IpAddr> = words.filter_map(|word| word.parse().ok()).collect();
    if found.is_empty() { Err(unknown(host)) } else { Ok(found) }
}

fn unknown(host: &str) -> String {
    format!("cannot resolve host name '{host}'")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_port_that_is_not_said_is_the_usual_one() {
        for (text, wanted) in [
            ("10.0.0.1", "10.0.0.1:4748"),
            ("10.0.0.1:99", "10.0.0.1:99"),
            ("fd00::1", "[fd00::1]:4748"),
            ("[fd00::1]", "[fd00::1]:4748"),
            ("[fd00::1]:99", "[fd00::1]:99"),
        ] {
            let found = of_cluster(text).map(|address| address.to_string());
            assert_eq!(found.as_deref(), Ok(wanted));
        }
        assert_eq!(of_api("127.0.0.1"), Ok(default_api()));
    }

    #[test]
    fn names_are_looked_up_and_must_lead_to_where_others_get() {
        assert!(of_api("localhost").is_ok_and(|found| found.ip().is_loopback()));
        assert!(of_cluster("localhost").is_err_and(|why| why.contains("loopback")));
        for wrong in
            ["", ":1", "--help", "no such machine", "n1:port", "n1:65536", "fd00::g", "[fd00::1"]
        {
            assert!(of_cluster(wrong).is_err(), "{wrong}");
        }
    }
}
