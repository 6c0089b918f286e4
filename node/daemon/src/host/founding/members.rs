//! The machines with which a cluster is founded: equal on all of them, whenever each is started.

use std::collections::BTreeMap;
use std::net::IpAddr;

use serde::{Deserialize, Serialize};

use super::conf::{CorosyncConf, ListedNode};
use crate::host::config::is_name;

/// The first members of a cluster.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, bincode::Encode, bincode::Decode)]
#[serde(deny_unknown_fields)]
pub struct FirstMembers {
    /// Name of the cluster.
    pub cluster: String,
    /// In ascending order of their ids.
    pub nodes: Vec<FirstMember>,
}

/// One of the first members.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, bincode::Encode, bincode::Decode)]
#[serde(deny_unknown_fields)]
pub struct FirstMember {
    /// Its `nodeid`, which becomes the id of its controller.
    pub id: u64,
    /// Name of its node.
    pub node: String,
    /// Its address as written in the file: a host name or an IP address.
    pub address: String,
}

/// What a machine knows about the names of nodes that the file does not name.
#[derive(Clone, Debug, Default)]
pub struct KnownNames {
    /// By node id, from a configuration that Pacemaker has left.
    pub by_id: BTreeMap<u64, String>,
    /// By address, from `/etc/hosts`.
    pub by_address: BTreeMap<IpAddr, String>,
}

impl KnownNames {
    /// The name of a node. Pacemaker uses the host's name if the file has none.
    pub fn of(&self, node: &ListedNode) -> Option<String> {
        if let Some(name) = &node.name {
            return Some(name.clone());
        }
        if let Some(name) = self.by_id.get(&node.id) {
            return Some(name.clone());
        }
        match node.address.parse::<IpAddr>() {
            Ok(ip) => self.by_address.get(&ip).cloned(),
            Err(_) => Some(node.address.clone()),
        }
    }
}

/// Parses `/etc/hosts`: the first name of each address. Loopback addresses say nothing about other machines.
pub fn parse_hosts(text: &str) -> BTreeMap<IpAddr, String> {
    let mut names = BTreeMap::new();
    for line in text.lines() {
        let line = line.split('#').next().unwrap_or_default();
        let mut words = line.split_whitespace();
        if let (Some(Ok(ip)), Some(name)) = (words.next().map(str::parse::<IpAddr>), words.next())
            && !ip.is_loopback()
        {
            names.entry(ip).or_insert_with(|| name.to_owned());
        }
    }
    names
}

/// All names of an address in a text with the form of `/etc/hosts`.
pub(crate) fn names_of(hosts: &str, ip: IpAddr) -> Vec<String> {
    let lines = hosts.lines().map(|line| line.split('#').next().unwrap_or_default());
    let names = lines.filter_map(|line| {
        let mut words = line.split_whitespace();
        (words.next()?.parse() == Ok(ip)).then_some(words)
    });
    names.flatten().map(str::to_owned).collect()
}

/// The host name of a machine whose address has these `names`. Machines of one cluster are named alike, so it has the
/// form of this machine's `host_name`, and the same place as that has among `own_names`.
pub(crate) fn likely_host_name(
    names: &[String],
    host_name: &str,
    own_names: &[String],
) -> Option<String> {
    let is_alike = |name: &&String| name.contains('.') == host_name.contains('.');
    let place = own_names.iter().position(|name| name == host_name);
    if let Some(name) = place.and_then(|place| names.get(place)).filter(is_alike) {
        return Some(name.clone());
    }
    let name = names.iter().find(is_alike).or(names.first())?;
    let short = name.split('.').next().filter(|_| !host_name.contains('.'));
    Some(short.unwrap_or(name).to_owned())
}

impl FirstMembers {
    /// The members that a file lists.
    ///
    /// # Errors
    /// If a node has no name, or one that Lockstep cannot use.
    pub fn of(conf: &CorosyncConf, known: &KnownNames) -> Result<Self, String> {
        let mut nodes = Vec::new();
        for listed in &conf.nodes {
            let ListedNode { id, address, .. } = listed;
            let Some(node) = known.of(listed) else {
                return Err(format!(
                    "node {id} ({address}) has no name: add `name: HOSTNAME` to its section, on all machines"
                ));
            };
            if !is_name(&node) {
                return Err(format!(
                    "'{node}' cannot be the name of a node: it has spaces or is too long"
                ));
            }
            nodes.push(FirstMember { id: *id, node, address: address.clone() });
        }
        if !is_name(&conf.cluster) {
            return Err(format!(
                "'{}' cannot be the name of a cluster: it has spaces or is too long",
                conf.cluster
            ));
        }
        nodes.sort_by_key(|node| node.id);
        Ok(Self { cluster: conf.cluster.clone(), nodes })
    }

    /// The member with this name.
    pub fn named(&self, node: &str) -> Option<&FirstMember> {
        self.nodes.iter().find(|member| member.node == node)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn conf(names: [Option<&str>; 2]) -> CorosyncConf {
        let node = |id: u64, name: Option<&str>| ListedNode {
            id,
            name: name.map(str::to_owned),
            address: format!("10.0.0.{id}"),
            links: Vec::new(),
        };
        CorosyncConf {
            cluster: "shop".into(),
            nodes: vec![node(2, names[1]), node(1, names[0])],
            token_ms: 3_000,
            device: None,
            unused: Vec::new(),
        }
    }

    #[test]
    fn another_machine_gets_a_name_of_the_same_form_as_this_one() {
        for (line, host_name, wanted) in [
            ("N.example.com N", "n1", "n2"),
            ("N.example.com N", "n1.example.com", "n2.example.com"),
            ("N.example.com", "n1", "n2"),
            ("N-private N", "n1", "n2"),
        ] {
            let hosts = format!(
                "10.0.0.1 {}\n10.0.0.2 {}",
                line.replace('N', "n1"),
                line.replace('N', "n2")
            );
            let names = |last| names_of(&hosts, [10, 0, 0, last].into());
            assert_eq!(likely_host_name(&names(2), host_name, &names(1)).as_deref(), Some(wanted));
        }
    }

    #[test]
    fn nodes_without_a_name_are_called_as_pacemaker_or_the_hosts_file_calls_them() {
        let hosts = "127.0.1.1 n1\n10.0.0.1 n1 n1.example # the first\n10.0.0.2\tn2\n";
        let mut known = KnownNames { by_address: parse_hosts(hosts), ..KnownNames::default() };
        let members = FirstMembers::of(&conf([None, None]), &known).expect("names for both");
        let names: Vec<_> =
            members.nodes.iter().map(|node| (node.id, node.node.as_str())).collect();
        assert_eq!(names, [(1, "n1"), (2, "n2")]);
        known.by_id.insert(2, "db2".into());
        let members = FirstMembers::of(&conf([None, None]), &known).expect("names for both");
        assert_eq!(members.nodes[1].node, "db2");
        let error = FirstMembers::of(&conf([Some("n1"), None]), &KnownNames::default());
        assert!(error.expect_err("no name").contains("10.0.0.2"));
    }
}
