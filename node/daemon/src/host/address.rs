//! Resolves addresses that users type: host names, and addresses without a port.

use std::collections::{BTreeMap, BTreeSet};
use std::net::{IpAddr, Ipv6Addr, SocketAddr};
use std::process::Command;
use std::sync::mpsc;
use std::thread;
use std::time::Duration;

use lockstep_base::clock::Clock;
use lockstep_consensus::names;

use crate::host::config::default_api;

/// The port of controllers for other machines.
pub const CLUSTER: u16 = 4748;

/// The choice among the addresses of a host name.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum IpVersion {
    /// The first one, in the order of the system.
    #[default]
    Any,
    V4,
    V6,
    PreferV4,
    PreferV6,
}

impl IpVersion {
    fn choose(self, found: &[IpAddr]) -> Option<IpAddr> {
        let v4 = found.iter().copied().find(IpAddr::is_ipv4);
        let v6 = found.iter().copied().find(IpAddr::is_ipv6);
        match self {
            Self::Any => found.first().copied(),
            Self::V4 => v4,
            Self::V6 => v6,
            Self::PreferV4 => v4.or(v6),
            Self::PreferV6 => v6.or(v4),
        }
    }
}

/// Reads the address at which other machines reach a controller: HOST or HOST:PORT.
pub fn of_cluster(text: &str) -> Result<SocketAddr, String> {
    resolve(text, IpVersion::Any)
}

/// Like [`of_cluster`], with a choice among the addresses of a name.
pub fn resolve(text: &str, version: IpVersion) -> Result<SocketAddr, String> {
    resolve_with(text, version, look_up)
}

fn resolve_with(
    text: &str,
    version: IpVersion,
    look_up: impl FnOnce(&str) -> Result<Vec<IpAddr>, String>,
) -> Result<SocketAddr, String> {
    if is_link_local(text) {
        return Err(link_local(text));
    }
    let (host, port) = split(text, CLUSTER)?;
    if let Ok(ip) = host.parse() {
        return Ok(SocketAddr::new(ip, port));
    }
    let mut found = look_up(host)?;
    // The machine's own name often resolves to loopback, or to link-local addresses.
    found.retain(|ip| !ip.is_loopback() && !is_link_local(&ip.to_string()));
    if found.is_empty() {
        return Err(format!(
            "'{host}' is a loopback address on this machine: use the address that other machines reach"
        ));
    }
    let ip = version.choose(&found);
    ip.map(|ip| SocketAddr::new(ip, port))
        .ok_or_else(|| format!("'{host}' has no address of the configured IP version"))
}

/// Whether an IPv6 address only works together with an interface. Members share their addresses, and an interface means
/// nothing on another machine.
pub(crate) fn is_link_local(text: &str) -> bool {
    let host = text.trim_start_matches('[').split(['%', ']']).next().unwrap_or_default();
    host.parse::<Ipv6Addr>().is_ok_and(|ip| ip.is_unicast_link_local() || text.contains('%'))
}

/// The error for a link-local address.
pub(crate) fn link_local(text: &str) -> String {
    format!(
        "'{text}' is a link-local address, which is not supported: use another one, for example from fd00::/8"
    )
}

/// The names that the system has for an address, in the form of a line of `/etc/hosts`.
pub(crate) fn reverse_look_up(ip: IpAddr) -> String {
    let asked = Command::new("getent").args(["hosts", &ip.to_string()]).output();
    asked.map(|asked| String::from_utf8_lossy_owned(asked.stdout)).unwrap_or_default()
}

/// Reads the address of a controller's API: HOST or HOST:PORT.
pub fn of_api(text: &str) -> Result<SocketAddr, String> {
    let (host, port) = split(text, default_api().port())?;
    let ip = match host.parse() {
        Ok(ip) => Some(ip),
        Err(_) => look_up(host)?.into_iter().next(),
    };
    ip.map(|ip| SocketAddr::new(ip, port)).ok_or_else(|| unknown(host))
}

/// The host and the port of an address.
pub fn split(text: &str, default: u16) -> Result<(&str, u16), String> {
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

fn look_up(host: &str) -> Result<Vec<IpAddr>, String> {
    names::look_up(host).map_err(|error| error.to_string())
}

/// The answers about several hosts, which were all looked up at the same time.
pub(crate) struct Answers(BTreeMap<String, Result<Vec<IpAddr>, String>>);

impl Answers {
    /// Looks up the names in these addresses. The look-ups that take longer than `limit` count as failed.
    pub(crate) fn about<'a>(addresses: impl Iterator<Item = &'a str>, limit: Duration) -> Self {
        let hosts = addresses.filter_map(|text| Some(split(text, CLUSTER).ok()?.0));
        let names: BTreeSet<_> =
            hosts.filter(|host| host.parse::<IpAddr>().is_err()).map(str::to_owned).collect();
        let late =
            |name: &String| (name.clone(), Err(format!("no name server answers for '{name}'")));
        let mut all: BTreeMap<_, _> = names.iter().map(late).collect();
        all.extend(answers_within(limit, names, |name| look_up(name)));
        Self(all)
    }

    /// Like [`resolve`], without a look-up.
    pub(crate) fn resolve(&self, text: &str, version: IpVersion) -> Result<SocketAddr, String> {
        let answer = |host: &str| self.0.get(host).cloned().unwrap_or_else(|| Err(unknown(host)));
        resolve_with(text, version, answer)
    }

    /// The error of the first name without an answer.
    pub(crate) fn failure(&self) -> Option<&str> {
        self.0.values().find_map(|answer| answer.as_ref().err()).map(String::as_str)
    }
}

/// Asks all questions at the same time, and returns the answers that arrive within `limit`.
pub(crate) fn answers_within<Question: Ord + Send + 'static, Answer: Send + 'static>(
    limit: Duration,
    questions: impl IntoIterator<Item = Question>,
    ask: fn(&Question) -> Answer,
) -> BTreeMap<Question, Answer> {
    let (clock, (send, answers)) = (Clock::start(), mpsc::channel());
    for question in questions {
        let send = send.clone();
        // Without a thread, the question has no answer.
        let _ = thread::Builder::new().spawn(move || {
            let answer = ask(&question);
            let _ = send.send((question, answer));
        });
    }
    drop(send);
    let left = || limit.saturating_sub(Duration::from_millis(clock.monotonic_ms()));
    std::iter::from_fn(|| answers.recv_timeout(left()).ok()).collect()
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
    fn the_ip_version_chooses_among_the_addresses_of_a_name() {
        let [v6, v4] = ["fd00::1", "10.0.0.1"].map(|ip| ip.parse::<IpAddr>().expect("an address"));
        assert_eq!(IpVersion::V4.choose(&[v6, v4]), Some(v4));
        assert_eq!(IpVersion::PreferV6.choose(&[v4, v6]), Some(v6));
        assert_eq!(IpVersion::PreferV4.choose(&[v6]), Some(v6));
        assert_eq!(IpVersion::V4.choose(&[v6]), None);
    }

    #[test]
    fn a_look_up_that_hangs_is_not_waited_for() {
        let hang = |_: &&str| loop {
            thread::park();
        };
        assert!(answers_within::<_, ()>(Duration::from_millis(1), ["n1", "n2"], hang).is_empty());
        let answers = answers_within(Duration::MAX, ["n1", "n10"], |name| name.len());
        assert_eq!(answers, [("n1", 2), ("n10", 3)].into());
    }

    #[test]
    fn a_link_local_address_is_refused_in_every_spelling() {
        for text in ["fe80::1%eth0", "[fe80::1%eth0]", "[fe80::1%2]:4748", "fe80::1", "FE80::1%1"] {
            assert!(of_cluster(text).is_err_and(|why| why.contains("link-local")), "{text}");
        }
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
