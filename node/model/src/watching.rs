//! How an executor watches a service between its monitors, as the resource's options say.

use std::collections::BTreeMap;
use std::fmt;
use std::str::FromStr;

use lockstep_engine::config::Resource;
use lockstep_engine::parse::{Document, ElementId};
use lockstep_engine::state::State;
use lockstep_engine::value::{boolean, integer, interval};
use serde::{Deserialize, Serialize};

use crate::edit;

/// The option with the [`Target`] of a health check.
pub const HEALTH_CHECK: &str = "lockstep-health-check";

/// That option among the parameters of an action. Executors do not read it there.
pub const HEALTH_CHECK_PARAMETER: &str = "CRM_meta_lockstep_health_check";

/// The shortest interval and timeout of a health check, in milliseconds.
const LEAST_MS: u64 = 100;

const MYSQL_PORT: u16 = 3306;

/// The settings of one resource.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Watching {
    /// Whether its symptoms are ignored.
    pub is_off: bool,
    /// Whether its processes are killed when it no longer answers, and when they outlive its stop.
    pub kills: bool,
    pub check: Option<HealthCheck>,
}

/// A request that a running service has to answer.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct HealthCheck {
    pub target: Target,
    pub interval_ms: u64,
    pub timeout_ms: u64,
    /// Number of failures in a row that count.
    pub failures: u32,
    /// Time for the first answer, in milliseconds.
    pub warm_up_ms: u64,
}

/// `tcp://HOST:PORT`, or `http://HOST[:PORT][/PATH]`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Target {
    /// A name or an address, without brackets.
    pub host: String,
    pub port: u16,
    /// The path with its query; `None` if a connection is enough.
    pub path: Option<String>,
}

/// Why a text is no [`Target`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum TargetError {
    #[error("it has to begin with http:// or tcp://. For HTTPS, use tcp://HOST:443")]
    Scheme,
    #[error("it needs a host, without a user; an IPv6 address stands in brackets")]
    Host,
    #[error("it needs a port from 1 to 65535")]
    Port,
    #[error(
        "only http:// has a path, and special characters in it need %XX, such as %20 for a space"
    )]
    Path,
}

/// Whether an option asks for a health check that cannot run.
pub(crate) fn is_unreadable_check(name: &str, value: &str) -> bool {
    name == HEALTH_CHECK && value.parse::<Target>().is_err()
}

/// Why an option of a health check does not do what it seems to, if it stands at this element.
pub(crate) fn pitfall(cib: &Document, owner: ElementId, name: &str, value: &str) -> Option<String> {
    let is_short =
        || Some(interval(value)).is_some_and(|it| it.valid && u64::from(it.ms) < LEAST_MS);
    let watches_primary = |op: ElementId| {
        cib.attr(op, "name") == Some("monitor")
            && matches!(cib.attr(op, "role"), Some("Promoted" | "Master"))
    };
    let has_template = || cib.subtree(owner).any(|it| cib.attr(it, "template").is_some());
    match name {
        _ if value.is_empty() => None,
        HEALTH_CHECK => match value.parse::<Target>() {
            Err(error) => Some(format!("has no effect: {error}")),
            Ok(_) if edit::primitives(cib, owner).len() > 1 => Some(
                "fails each member while the one that answers is stopped: set it on that member"
                    .into(),
            ),
            Ok(target) if is_mysql(cib, owner, &target) => Some(
                "makes MySQL and MariaDB block this machine, because it connects without a login (max_connect_errors): \
                 use a monitor of the agent with OCF_CHECK_LEVEL=10 instead"
                    .into(),
            ),
            Ok(_) if edit::is_promotable(cib, owner) && !has_template() => {
                let lack = "does not check the primary: add a monitor with role=Promoted";
                (!cib.subtree(owner).any(watches_primary)).then(|| lack.to_owned())
            }
            Ok(_) => None,
        },
        "lockstep-health-interval" | "lockstep-health-timeout" if is_short() => {
            Some(format!("counts as {LEAST_MS}ms, which is the least"))
        }
        "lockstep-health-failures" if integer(value).is_some_and(|count| count < 1) => {
            Some("counts as 1, which is the least".into())
        }
        _ => None,
    }
}

/// Whether the health check of this element connects to MySQL or MariaDB.
fn is_mysql(cib: &Document, owner: ElementId, target: &Target) -> bool {
    let is_server =
        |kind: &str| ["mysql", "mariadb", "galera"].iter().any(|it| kind.starts_with(it));
    let mut kinds = cib.subtree(owner).filter_map(|it| cib.attr(it, "type"));
    target.port == MYSQL_PORT || target.path.is_none() && kinds.any(is_server)
}

/// The settings of all resources that do not have the defaults, by their configured ids.
pub fn of_all(state: &State) -> BTreeMap<String, Watching> {
    let primitives = state.resources.iter().filter(|one| one.agent().is_some());
    let all = primitives.filter_map(|resource| {
        // Only the configuration counts: it is alike for all instances. Maintenance cancels the monitors.
        let watching = match (resource.meta.managed, resource.meta.maintenance) {
            (false, false) => Watching { is_off: true, ..Watching::default() },
            _ => Watching::of(resource),
        };
        (watching != Watching::default()).then(|| (resource.config_id.clone(), watching))
    });
    all.collect()
}

impl Watching {
    /// Verification reports the values that are invalid.
    fn of(resource: &Resource) -> Self {
        let text = |name: &str| resource.meta_text.get(name).map(AsRef::as_ref);
        let flag = |name| text(name).map(|text| boolean(text) == Some(true));
        let time_ms = |name, default_ms| {
            let valid = text(name).map(interval).filter(|time| time.valid);
            valid.map_or(default_ms, |time| u64::from(time.ms).max(LEAST_MS))
        };
        let failures = text("lockstep-health-failures").and_then(integer);
        let target = text(HEALTH_CHECK).and_then(|text: &str| text.parse().ok());
        Self {
            is_off: flag("lockstep-watch") == Some(false),
            kills: flag("lockstep-kill") == Some(true),
            check: target.map(|target| HealthCheck {
                target,
                interval_ms: time_ms("lockstep-health-interval", 2_000),
                timeout_ms: time_ms("lockstep-health-timeout", 2_000),
                failures: failures.map_or(3, |count| count.max(1).try_into().unwrap_or(u32::MAX)),
                warm_up_ms: time_ms("lockstep-health-warm-up", 60_000),
            }),
        }
    }
}

impl FromStr for Target {
    type Err = TargetError;

    fn from_str(text: &str) -> Result<Self, TargetError> {
        let (is_http, rest) = match text.split_once("://") {
            Some(("http", rest)) => (true, rest),
            Some(("tcp", rest)) => (false, rest),
            _ => return Err(TargetError::Scheme),
        };
        let (place, path) = rest.split_at(rest.find('/').unwrap_or(rest.len()));
        let (host, port) = match place.rsplit_once(':').filter(|_| !place.ends_with(']')) {
            Some((host, port)) => (host, port.parse().ok()),
            None => (place, is_http.then_some(80)),
        };
        let is_name = |c: char| c.is_ascii_alphanumeric() || "-._".contains(c);
        let host = match host.strip_circumfix('[', ']') {
            Some(address) if address.parse::<std::net::Ipv6Addr>().is_ok() => address,
            None if !host.is_empty() && host.chars().all(is_name) => host,
            _ => return Err(TargetError::Host),
        };
        let is_of_path =
            |c: char| c.is_ascii_alphanumeric() || "-._~!$&'()*+,;=:@/?%[]".contains(c);
        if !path.chars().all(is_of_path) || !is_http && path.len() > 1 {
            return Err(TargetError::Path);
        }
        Ok(Self {
            host: host.to_owned(),
            port: port.filter(|port| *port > 0).ok_or(TargetError::Port)?,
            path: is_http.then(|| if path.is_empty() { "/" } else { path }.to_owned()),
        })
    }
}

/// Host and port. The path is left out, because it may contain a secret.
impl fmt::Display for Target {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { host, port, .. } = self;
        if host.contains(':') { write!(f, "[{host}]:{port}") } else { write!(f, "{host}:{port}") }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_target_has_a_host_a_port_and_for_http_a_path() {
        for (text, expected) in [
            ("http://localhost", Ok("localhost:80 /")),
            ("http://10.0.0.1:8080/up?full=1", Ok("10.0.0.1:8080 /up?full=1")),
            ("http://[::1]/", Ok("[::1]:80 /")),
            ("tcp://[fd00::a]:5432", Ok("[fd00::a]:5432 ")),
            ("https://localhost/", Err(TargetError::Scheme)),
            ("localhost:80", Err(TargetError::Scheme)),
            ("http://me@localhost/", Err(TargetError::Host)),
            ("tcp://::1:80", Err(TargetError::Host)),
            ("tcp://localhost", Err(TargetError::Port)),
            ("http://localhost:0/", Err(TargetError::Port)),
            ("tcp://localhost:80/up", Err(TargetError::Path)),
            ("http://localhost/?q=<b>", Err(TargetError::Path)),
            ("http://localhost/a\r\nHost: b", Err(TargetError::Path)),
        ] {
            let found = text
                .parse()
                .map(|it: Target| format!("{it} {}", it.path.as_deref().unwrap_or_default()));
            assert_eq!(found, expected.map(str::to_owned), "{text}");
        }
    }
}
