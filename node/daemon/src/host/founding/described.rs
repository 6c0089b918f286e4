//! Reads a `corosync.conf` with its secret, names its nodes, and finds this machine and its links among them.

use std::collections::BTreeMap;
use std::io::ErrorKind;
use std::net::{IpAddr, SocketAddr};
use std::path::{Path, PathBuf};
use std::sync::OnceLock;
use std::time::Duration;

use lockstep_engine::parse::{Document, Limits};
use lockstep_engine::places;

use super::conf::{CorosyncConf, KeySource, LAST_LINK, ListedNode, Parsed};
use super::members::{FirstMember, FirstMembers, KnownNames, likely_host_name, names_of};
use super::origin::{CIB, Origin, host_name, is_own, source_towards};
use super::secret::SharedSecret;
pub use crate::analysis::assessment::LinkNumbers;
use lockstep_base::bounded;

use crate::host::address::{self, Answers};
use crate::host::config::Config;
use crate::host::settings::{Remark, syntax};

/// The names of other machines.
const HOSTS: &str = "/etc/hosts";

/// Time for name servers where earlier addresses can be used instead. They may be services of this very cluster.
const BRIEF_LOOK_UP: Duration = Duration::from_secs(1);
/// Time for name servers otherwise.
const FULL_LOOK_UP: Duration = Duration::from_secs(60);

/// A cluster as its `corosync.conf` describes it.
pub struct Described {
    pub(crate) path: PathBuf,
    pub parsed: Parsed,
    /// The nodes, with their names.
    pub members: FirstMembers,
    pub(crate) secret: SharedSecret,
    look_up_limit: Duration,
    /// The addresses of all host names in the file, once the first of them was needed.
    answers: OnceLock<Answers>,
}

/// The addresses of this machine, in the order in which its controller has them.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct OwnLinks {
    /// All listed addresses but the controller's first one.
    pub(crate) further: Vec<SocketAddr>,
    /// The link numbers of the first address and of the further ones.
    pub(crate) numbers: Vec<u8>,
    /// Whether the file still has the first address. A running controller cannot give that up.
    pub(crate) lists_first: bool,
}

impl OwnLinks {
    fn new(first: SocketAddr, listed: &[(u8, SocketAddr)]) -> Self {
        let (same, further): (Vec<_>, Vec<_>) =
            listed.iter().copied().partition(|(_, at)| *at == first);
        let is_free = |number: &u8| listed.iter().all(|(taken, _)| taken != number);
        let number =
            same.first().map(|(number, _)| *number).or_else(|| (0..=LAST_LINK).find(is_free));
        let (numbers, further): (Vec<_>, _) = further.into_iter().unzip();
        let numbers = [number.unwrap_or_default()].into_iter().chain(numbers).collect();
        Self { further, numbers, lists_first: !same.is_empty() }
    }
}

impl Described {
    /// Reads a file. An error names the file, the problem and its remedy.
    pub fn read(path: &Path) -> Result<Self, String> {
        Self::read_within(path, FULL_LOOK_UP)
    }

    /// The same for a start or a status, which must not wait for name servers. A slow look-up counts as failed.
    pub(crate) fn read_quickly(path: &Path) -> Result<Self, String> {
        Self::read_within(path, BRIEF_LOOK_UP)
    }

    fn read_within(path: &Path, look_up_limit: Duration) -> Result<Self, String> {
        let text = syntax::read(path).map_err(|error| in_file(path, error))?;
        let parsed = Parsed::new(&text).map_err(|error| in_file(path, error))?;
        let members = FirstMembers::of(&parsed.conf, &known_names(&parsed.conf, look_up_limit));
        let members = members.map_err(|error| in_file(path, error))?;
        let secret = read_secret(path, &parsed.key)?;
        Ok(Self {
            path: path.to_owned(),
            parsed,
            members,
            secret,
            look_up_limit,
            answers: OnceLock::new(),
        })
    }

    /// The settings of the file that have no effect.
    pub fn remarks(&self) -> Vec<Remark> {
        self.parsed.ignored.iter().map(|ignored| ignored.remark(&self.path)).collect()
    }

    /// The address of a host in the file.
    pub(crate) fn resolve(&self, host: &str) -> Result<SocketAddr, String> {
        self.answers().resolve(host, self.parsed.ip_version)
    }

    /// Why a host name of the file has no address, if one has none.
    pub(crate) fn failed_look_up(&self) -> Option<&str> {
        self.answers().failure()
    }

    fn answers(&self) -> &Answers {
        self.answers.get_or_init(|| {
            let nodes = self.parsed.conf.nodes.iter();
            let hosts = nodes.flat_map(|node| std::iter::once(&node.address).chain(&node.links));
            Answers::about(hosts.map(String::as_str), self.look_up_limit)
        })
    }

    /// This machine in the list: by its host name, or by its address.
    pub(crate) fn own(&self) -> Result<&FirstMember, String> {
        let (members, host) = (&self.members, host_name());
        self.named_like(&host).or_else(|| self.with_address(is_own).next()).ok_or_else(|| {
            let names: Vec<&str> = members.nodes.iter().map(|node| node.node.as_str()).collect();
            in_file(
                &self.path,
                format!("it lists {}, but not this machine, '{host}'", names.join(", ")),
            )
        })
    }

    /// The node with this host name, or with its first part.
    pub(crate) fn named_like(&self, host: &str) -> Option<&FirstMember> {
        let short = host.split('.').next().unwrap_or_default();
        self.members.named(host).or_else(|| self.members.named(short))
    }

    /// The nodes whose first address a machine has.
    pub(crate) fn with_address(
        &self,
        has_address: impl Fn(IpAddr) -> bool,
    ) -> impl Iterator<Item = &FirstMember> {
        let nodes = self.members.nodes.iter();
        nodes.filter(move |node| self.resolve(&node.address).is_ok_and(|at| has_address(at.ip())))
    }

    /// Checks that a new node has the name that Pacemaker would give it. Agents and fence devices rely on that.
    pub(crate) fn check_own_name(&self, me: &FirstMember) -> Result<(), String> {
        let host = host_name();
        if me.node == host || self.listed(me).and_then(unnamed_address).is_none() {
            return Ok(());
        }
        let FirstMember { id, node, address } = me;
        Err(in_file(
            &self.path,
            format!(
                "node {id} has no name, and {address} is known as '{node}', but this machine is '{host}': add `name: HOSTNAME` \
             to each node, on all machines"
            ),
        ))
    }

    /// The address at which the others reach this machine. Its own name often resolves to a loopback address.
    pub(crate) fn own_address(
        &self,
        me: &FirstMember,
        others: &[SocketAddr],
    ) -> Result<SocketAddr, String> {
        let source = || {
            let other = others.first()?;
            Some(SocketAddr::new(source_towards(other.ip()).ok()?, other.port()))
        };
        self.resolve(&me.address).or_else(|error| source().ok_or(error))
    }

    /// The links of this machine, whose controller has the address `first`.
    pub(crate) fn own_links(&self, first: SocketAddr) -> Result<OwnLinks, String> {
        let me = self.own()?;
        let others = self.members.nodes.iter().filter(|node| node.id != me.id);
        let lowest = self.resolve(&me.address).or_else(|_| {
            let others: Vec<_> =
                others.filter_map(|node| self.resolve(&node.address).ok()).collect();
            self.own_address(me, &others)
        });
        let mut addresses = vec![lowest.unwrap_or(first)];
        for host in self.listed(me).into_iter().flat_map(|node| &node.links) {
            addresses.push(self.resolve(host).map_err(|error| in_file(&self.path, error))?);
        }
        let numbers = self.parsed.link_numbers.get(&me.id).into_iter().flatten().copied();
        Ok(OwnLinks::new(first, &numbers.zip(addresses).collect::<Vec<_>>()))
    }

    fn listed(&self, member: &FirstMember) -> Option<&ListedNode> {
        self.parsed.conf.nodes.iter().find(|node| node.id == member.id)
    }
}

impl LinkNumbers {
    /// The numbers on the machine with this configuration file.
    pub fn read(config: &Path) -> Self {
        let read = || {
            let first = Config::read(config).ok()?.controller()?.address;
            let described = Described::read_quickly(&Origin::read(config).ok()??.conf).ok()?;
            Some(described.own_links(first).ok()?.numbers)
        };
        Self(read().unwrap_or_default())
    }
}

fn in_file(path: &Path, error: impl std::fmt::Display) -> String {
    format!("{}: {error}", path.display())
}

fn read_secret(conf: &Path, source: &KeySource) -> Result<SharedSecret, String> {
    let path = match source {
        // Corosync counts the end of the string as part of the key.
        KeySource::Inline(key) => {
            let secret = SharedSecret::new(format!("{key}\0").as_bytes());
            return secret.map_err(|error| in_file(conf, format!("`key`: {error}")));
        }
        KeySource::File(file) => conf.parent().unwrap_or(conf).join(file),
    };
    let key = bounded::bytes(&path, bounded::SETTINGS_MIB).map_err(|error| match error.kind() {
        ErrorKind::NotFound => in_file(
            &path,
            "this secret is missing, and Lockstep needs one even with `crypto_cipher: none`: make it with \
             `corosync-keygen`, and copy it to all machines",
        ),
        _ => in_file(&path, error),
    })?;
    SharedSecret::new(&key).map_err(|error| in_file(&path, error))
}

/// The IP address of a node for which the file has neither a name nor a host name.
fn unnamed_address(node: &ListedNode) -> Option<IpAddr> {
    node.address.parse().ok().filter(|_| node.name.is_none())
}

/// The names that this machine knows for nodes without one in the file.
fn known_names(conf: &CorosyncConf, look_up_limit: Duration) -> KnownNames {
    if conf.nodes.iter().all(|node| node.name.is_some()) {
        return KnownNames::default();
    }
    let by_id = names_in_cib();
    let hosts = std::fs::read_to_string(HOSTS).unwrap_or_default();
    let unnamed = conf.nodes.iter().filter(|node| !by_id.contains_key(&node.id));
    let mut all: BTreeMap<_, _> =
        unnamed.filter_map(unnamed_address).map(|ip| (ip, names_of(&hosts, ip))).collect();
    let unknown = all.iter().filter(|(_, names)| names.is_empty()).map(|(ip, _)| *ip);
    let lines = address::answers_within(look_up_limit, unknown, |ip| address::reverse_look_up(*ip));
    all.extend(lines.into_iter().map(|(ip, line)| (ip, names_of(&line, ip))));
    let own_names = all.iter().find(|(ip, _)| is_own(**ip)).map_or(&[][..], |(_, names)| names);
    let host = host_name();
    let by_address = all.iter().filter_map(|(ip, names)| {
        // A member keeps its name, also if the CIB has another id for it.
        let member = by_id.values().find(|name| names.contains(name)).cloned();
        let name = member.or_else(|| likely_host_name(names, &host, own_names));
        Some((*ip, name.or_else(|| is_own(*ip).then(|| host.clone()))?))
    });
    let by_address = by_address.collect();
    KnownNames { by_id, by_address }
}

/// The names of the nodes in Pacemaker's configuration, by their ids.
fn names_in_cib() -> BTreeMap<u64, String> {
    let text = std::fs::read(CIB).ok();
    let Some(cib) = text.and_then(|text| Document::parse_owned(text, &Limits::default()).ok())
    else {
        return BTreeMap::new();
    };
    let named = |node| Some((cib.id(node)?.parse().ok()?, cib.attr(node, "uname")?.to_owned()));
    places::nodes(&cib).filter_map(named).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Reads a file with these lines in `totem`, in a folder with the keys `authkey` and `other`.
    fn read(totem: &str) -> Described {
        let folder = tempfile::tempdir().expect("a folder");
        let totem = totem.replace("FOLDER", &folder.path().to_string_lossy());
        let text = format!(
            "totem {{\nversion: 2\n{totem}\n}}\nnodelist {{\nnode {{\nname: n1\nring0_addr: 127.0.0.1\n}}\n}}\n"
        );
        // The comment is in Latin-1.
        let files = [
            ("conf", [b"# \xe4\n", text.as_bytes()].concat()),
            ("authkey", vec![1; 128]),
            ("other", vec![2; 128]),
        ];
        for (name, content) in files {
            std::fs::write(folder.path().join(name), content).expect("a file");
        }
        Described::read(&folder.path().join("conf")).expect("a valid file")
    }

    #[test]
    fn the_secret_is_in_keyfile_or_else_in_key_or_else_in_authkey() {
        let secret = |totem: &str| read(totem).secret.fingerprint();
        let of = |key: &[u8]| SharedSecret::new(key).expect("a key").fingerprint();
        let key = "k".repeat(127);
        assert_eq!(secret(""), of(&[1; 128]));
        assert_eq!(secret(&format!("key: {key}")), of(format!("{key}\0").as_bytes()));
        assert_eq!(secret(&format!("keyfile: FOLDER/other\nkey: {key}")), of(&[2; 128]));
    }

    #[test]
    fn another_name_uuid_or_secret_differs_from_the_record() {
        let first = read("cluster_name: shop\ncluster_uuid: 1");
        let origin = Origin::new(&first.path, first.secret.fingerprint(), None).labelled(&first);
        assert!(!origin.differs_from(&read("cluster_name: shop\ncluster_uuid: 1\ntoken: 9000")));
        for totem in [
            "cluster_name: market\ncluster_uuid: 1",
            "cluster_name: shop\ncluster_uuid: 2",
            "cluster_name: shop\ncluster_uuid: 1\nkeyfile: FOLDER/other",
        ] {
            assert!(origin.differs_from(&read(totem)), "{totem}");
        }
    }

    #[test]
    fn removing_any_link_keeps_the_others_with_their_numbers() {
        let at = |link: u8| SocketAddr::from(([10, link, 0, 1], 4748));
        let links = |first, listed: &[u8]| {
            let listed: Vec<_> = listed.iter().map(|link| (*link, at(*link))).collect();
            let OwnLinks { further, numbers, lists_first } = OwnLinks::new(at(first), &listed);
            (further, numbers, lists_first)
        };
        assert_eq!(links(0, &[1]), (vec![at(1)], vec![0, 1], false));
        assert_eq!(links(0, &[0, 2]), (vec![at(2)], vec![0, 2], true));
        assert_eq!(links(1, &[0, 1]), (vec![at(0)], vec![1, 0], true));
    }
}
