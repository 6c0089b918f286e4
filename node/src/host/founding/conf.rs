//! Parses `corosync.conf`, as pcs, crmsh and people write it.

use std::collections::{BTreeMap, BTreeSet};
use std::net::Ipv4Addr;

/// Corosync's default for `totem.token`, in milliseconds.
const TOKEN_MS: u64 = 3_000;
/// Corosync's default for `totem.token_coefficient`: the time added for each node beyond the second.
const TOKEN_COEFFICIENT_MS: u64 = 650;
/// Corosync's default for `quorum.device.net.port`.
pub const QNETD_PORT: u16 = 5403;
/// Larger files are not lists of machines.
const MAX_BYTES: usize = 1 << 20;

/// What Lockstep uses of a `corosync.conf`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct CorosyncConf {
    /// Name of the cluster; `cluster` if the file has none.
    pub cluster: String,
    /// All nodes, in the order of the file.
    pub nodes: Vec<ListedNode>,
    /// Time without a sign of life after which a node counts as lost.
    pub token_ms: u64,
    /// The quorum device, if there is one.
    pub device: Option<QuorumDevice>,
    /// Settings that people rely on and that Lockstep does not have.
    pub unused: Vec<&'static str>,
}

/// The machine that gives a cluster a further vote.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct QuorumDevice {
    /// Its host name or IP address.
    pub host: String,
    /// The port of `corosync-qnetd`.
    pub port: u16,
}

/// A node in the file.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ListedNode {
    /// Its `nodeid`.
    pub id: u64,
    /// Its `name`. Files of older versions of crmsh have none.
    pub name: Option<String>,
    /// Its address on the first link: a host name or an IP address.
    pub address: String,
    /// Its addresses on further links, in the order of their numbers.
    pub links: Vec<String>,
}

/// An error in the file.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("line {line}: {problem}")]
pub struct ConfError {
    /// The line, from 1.
    pub line: usize,
    /// The problem and its remedy.
    pub problem: String,
}

impl ConfError {
    fn new(line: usize, problem: impl Into<String>) -> Self {
        Self { line, problem: problem.into() }
    }
}

/// A node whose section is still being read.
#[derive(Default)]
struct Draft {
    line: usize,
    id: Option<u64>,
    name: Option<String>,
    /// By the number of the link.
    addresses: BTreeMap<u8, String>,
}

impl Draft {
    fn finish(self) -> Result<ListedNode, ConfError> {
        let Self { line, id, name, addresses } = self;
        let mut addresses = addresses.into_values();
        let Some(address) = addresses.next() else {
            return Err(ConfError::new(line, "this node has no `ring0_addr`"));
        };
        // Without a nodeid, Corosync uses the IPv4 address as a number.
        let id = id.or_else(|| Some(u64::from(u32::from(address.parse::<Ipv4Addr>().ok()?))));
        let Some(id) = id else {
            return Err(ConfError::new(line, "this node has no `nodeid`"));
        };
        Ok(ListedNode { id, name, address, links: addresses.collect() })
    }
}

/// The settings that are not part of a node.
#[derive(Default)]
struct Settings {
    cluster: Option<String>,
    token_ms: Option<u64>,
    token_coefficient_ms: Option<u64>,
    device_host: Option<String>,
    device_port: Option<u16>,
    unused: BTreeSet<&'static str>,
}

impl Settings {
    fn set(&mut self, section: &str, key: &str, value: &str, line: usize) -> Result<(), ConfError> {
        let milliseconds = || {
            let parsed = value.parse::<u64>();
            parsed.map_err(|_| ConfError::new(line, format!("`{key}` must be milliseconds")))
        };
        match (section, key) {
            ("totem", "cluster_name") => self.cluster = Some(value.to_owned()),
            ("totem", "token") => self.token_ms = Some(milliseconds()?),
            ("totem", "token_coefficient") => self.token_coefficient_ms = Some(milliseconds()?),
            ("quorum.device.net", "host") => self.device_host = Some(value.to_owned()),
            ("quorum.device.net", "port") => {
                let wrong = |_| ConfError::new(line, "`port` must be a number up to 65535");
                self.device_port = Some(value.parse().map_err(wrong)?);
            }
            ("quorum.device.net", "algorithm") if value == "lms" => {
                self.unused.insert("the algorithm `lms` for its quorum device");
            }
            ("quorum.device.heuristics", "mode") if value != "off" => {
                self.unused.insert("heuristics for its quorum device");
            }
            _ => {}
        }
        Ok(())
    }
}

impl CorosyncConf {
    /// Parses the text of a file.
    ///
    /// # Errors
    /// If it is malformed, or does not list its nodes.
    pub fn parse(text: &str) -> Result<Self, ConfError> {
        if text.len() > MAX_BYTES {
            return Err(ConfError::new(1, "the file is larger than 1 MiB"));
        }
        let mut sections: Vec<&str> = Vec::new();
        let mut settings = Settings::default();
        let mut nodes: Vec<ListedNode> = Vec::new();
        let mut draft: Option<Draft> = None;
        let mut last = 0;
        for (number, raw) in text.lines().enumerate() {
            last = number + 1;
            let line = raw.trim();
            if line.is_empty() || line.starts_with('#') {
                continue;
            }
            if let Some(name) = line.strip_suffix('{') {
                sections.push(name.trim());
                if sections == ["nodelist", "node"] {
                    draft = Some(Draft { line: last, ..Draft::default() });
                }
            } else if line == "}" {
                if sections == ["nodelist", "node"]
                    && let Some(draft) = draft.take()
                {
                    nodes.push(draft.finish()?);
                }
                if sections.pop().is_none() {
                    return Err(ConfError::new(last, "this `}` closes no section"));
                }
            } else if let Some((key, value)) = line.split_once(':') {
                let (key, value) = (key.trim(), value.trim());
                if let Some(draft) = &mut draft {
                    draft.set(key, value, last)?;
                }
                settings.set(&sections.join("."), key, value, last)?;
            } else {
                let problem = format!("'{line}' is neither `section {{`, `key: value` nor `}}`");
                return Err(ConfError::new(last, problem));
            }
        }
        if let Some(section) = sections.last() {
            return Err(ConfError::new(last, format!("the section `{section}` is not closed")));
        }
        check(&nodes, last)?;
        let beyond_two = u64::try_from(nodes.len()).unwrap_or(u64::MAX).saturating_sub(2);
        let added = settings.token_coefficient_ms.unwrap_or(TOKEN_COEFFICIENT_MS);
        let token_ms = settings.token_ms.unwrap_or(TOKEN_MS);
        let port = settings.device_port.unwrap_or(QNETD_PORT);
        Ok(Self {
            cluster: settings.cluster.unwrap_or_else(|| "cluster".into()),
            nodes,
            token_ms: token_ms.saturating_add(added.saturating_mul(beyond_two)),
            device: settings.device_host.map(|host| QuorumDevice { host, port }),
            unused: settings.unused.into_iter().collect(),
        })
    }
}

impl Draft {
    fn set(&mut self, key: &str, value: &str, line: usize) -> Result<(), ConfError> {
        match key {
            "nodeid" => match value.parse::<u32>() {
                Ok(id) if id > 0 => self.id = Some(id.into()),
                _ => return Err(ConfError::new(line, "`nodeid` must be a number from 1")),
            },
            "name" => self.name = Some(value.to_owned()),
            _ => self.addresses.extend(link_number(key).map(|number| (number, value.to_owned()))),
        }
        Ok(())
    }
}

/// The number in a key such as `ring1_addr`.
fn link_number(key: &str) -> Option<u8> {
    key.strip_prefix("ring")?.strip_suffix("_addr")?.parse().ok()
}

/// Checks that there are nodes, and that no two are the same.
fn check(nodes: &[ListedNode], last: usize) -> Result<(), ConfError> {
    if nodes.is_empty() {
        let problem = "there is no `nodelist`: Lockstep connects to addresses, and does not find machines by multicast";
        return Err(ConfError::new(last.max(1), problem));
    }
    for (at, node) in nodes.iter().enumerate() {
        let is_twice = nodes[..at].iter().any(|other| {
            other.id == node.id
                || other.address == node.address
                || node.name.is_some() && other.name == node.name
        });
        if is_twice {
            let name = node.name.as_deref().unwrap_or(&node.address);
            let problem =
                format!("node '{name}' shares its name, `nodeid` or address with another one");
            return Err(ConfError::new(last, problem));
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    /// As pcs writes it.
    const PCS: &str = "totem {\n    version: 2\n    cluster_name: shop\n    transport: knet\n    \
        cluster_uuid: 3c0f\n    crypto_cipher: aes256\n    crypto_hash: sha256\n}\n\nnodelist {\n    node {\n        \
        ring0_addr: n1\n        name: n1\n        nodeid: 1\n    }\n\n    node {\n        ring0_addr: n2\n        \
        name: n2\n        nodeid: 2\n    }\n}\n\nquorum {\n    provider: corosync_votequorum\n    two_node: 1\n}\n";

    /// As crmsh 4.4 writes it.
    const CRM: &str = "# Please read the corosync.conf.5 manual page\n\ntotem {\n    version:    2\n    \
        cluster_name:   hacluster\n    interface {\n        ringnumber: 0\n        ttl: 1\n    }\n    transport: knet\n\n}\n\
        nodelist {\n    node {\n        ring0_addr: 10.0.0.1\n\n        nodeid: 1\n    }\n}\nquorum {\n    \
        # Enable and configure quorum subsystem (default: off)\n    provider: corosync_votequorum\n    two_node: 0\n}\n";

    fn names(conf: &CorosyncConf) -> Vec<(u64, Option<&str>, &str)> {
        conf.nodes.iter().map(|n| (n.id, n.name.as_deref(), n.address.as_str())).collect()
    }

    #[test]
    fn the_files_of_pcs_and_crmsh_name_their_nodes() {
        let conf = CorosyncConf::parse(PCS).expect("a valid file");
        assert_eq!(conf.cluster, "shop");
        assert_eq!(names(&conf), [(1, Some("n1"), "n1"), (2, Some("n2"), "n2")]);
        assert_eq!(conf.token_ms, 3_000);
        let conf = CorosyncConf::parse(CRM).expect("a valid file");
        assert_eq!(conf.cluster, "hacluster");
        assert_eq!(names(&conf), [(1, None, "10.0.0.1")]);
    }

    #[test]
    fn further_links_and_a_quorum_device_are_read() {
        let text = PCS
            .replace("name: n1", "ring2_addr: c\nring1_addr: b\nname: n1")
            .replace("two_node: 1", "device {\nnet {\nhost: q\nalgorithm: lms\n}\n}");
        let conf = CorosyncConf::parse(&text).expect("a valid file");
        assert_eq!(conf.nodes[0].address, "n1");
        assert_eq!(conf.nodes[0].links, ["b", "c"]);
        assert_eq!(conf.device, Some(QuorumDevice { host: "q".into(), port: 5403 }));
        assert!(conf.unused[0].contains("lms"));
    }

    #[test]
    fn each_node_beyond_the_second_adds_to_the_token() {
        let node = |id| format!("node {{\nring0_addr: 10.0.0.{id}\n}}\n");
        let text = format!(
            "totem {{\ntoken: 5000\n}}\nnodelist {{\n{}{}{}{}}}\n",
            node(1),
            node(2),
            node(3),
            node(4)
        );
        let conf = CorosyncConf::parse(&text).expect("a valid file");
        assert_eq!(conf.token_ms, 6_300);
        assert_eq!(
            conf.nodes[0].id, 0x0a00_0001,
            "Corosync numbers a node without an id by its address"
        );
    }

    #[test]
    fn an_error_has_its_line_and_a_remedy() {
        let problem = |text: &str| CorosyncConf::parse(text).expect_err("a mistake").to_string();
        assert_eq!(problem("totem {\n"), "line 1: the section `totem` is not closed");
        assert_eq!(problem("}\n"), "line 1: this `}` closes no section");
        assert!(problem("totem {\nversion 2\n}\n").starts_with("line 2: 'version 2' is neither"));
        assert!(problem("totem {\n}\n").contains("no `nodelist`"));
        assert!(problem(&PCS.replace("nodeid: 2", "nodeid: 1")).contains("'n2' shares"));
        assert!(problem(&PCS.replace("nodeid: 2", "nodeid: 0")).contains("line 20"));
        assert!(problem(&PCS.replace("        ring0_addr: n2\n", "")).contains("no `ring0_addr`"));
    }
}
