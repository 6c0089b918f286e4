//! Parses `corosync.conf`, as pcs, crmsh and people write it.

use std::collections::{BTreeMap, BTreeSet};
use std::net::Ipv4Addr;
use std::num::NonZeroU32;
use std::path::PathBuf;
use std::str::FromStr;

use crate::host::address::{self, IpVersion};
pub use crate::host::settings::syntax::ConfError;
use crate::host::settings::syntax::{self, Entry, Sections};
use crate::host::settings::{self, COROSYNC, Ignored, Votes};

/// Corosync's default for `totem.token`, in milliseconds.
const TOKEN_MS: u64 = 3_000;
/// Corosync's default for `totem.token_coefficient`: the time added for each node beyond the second.
const TOKEN_COEFFICIENT_MS: u64 = 650;
/// Corosync's default for `quorum.device.net.port`.
pub const QNETD_PORT: u16 = 5403;
/// The default file of the secret, beside `corosync.conf`.
const AUTHKEY: &str = "authkey";
/// The highest number of a link.
pub(crate) const LAST_LINK: u8 = 7;

/// What Lockstep uses of a `corosync.conf`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct CorosyncConf {
    /// Name of the cluster; `cluster` if the file has none.
    pub cluster: String,
    /// All nodes, in the order of the file.
    pub nodes: Vec<ListedNode>,
    /// `totem.token`, with the `token_coefficient` of each node beyond the second.
    pub token_ms: u64,
    /// The quorum device, if there is one.
    pub device: Option<QuorumDevice>,
    /// For each setting that is not supported, what Lockstep does instead.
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

/// A parsed file, with the settings that only this crate uses.
#[derive(Clone)]
pub struct Parsed {
    pub conf: CorosyncConf,
    /// `totem.consensus`: the time for which Corosync still waits for a silent node after its token is lost.
    pub consensus_ms: u64,
    /// `totem.cluster_uuid`
    pub(crate) uuid: Option<String>,
    pub ip_version: IpVersion,
    pub(crate) device_ip_version: IpVersion,
    pub(crate) key: KeySource,
    /// The numbers of each node's usable links in ascending order, by node id.
    pub(crate) link_numbers: BTreeMap<u64, Vec<u8>>,
    pub(crate) ignored: Vec<Ignored>,
}

/// The place of the cluster's secret.
#[derive(Clone, PartialEq, Eq)]
pub(crate) enum KeySource {
    /// `totem.keyfile`, or `authkey` beside `corosync.conf`.
    File(PathBuf),
    /// `totem.key`
    Inline(String),
}

impl CorosyncConf {
    /// Parses the text of a file.
    ///
    /// # Errors
    /// If it is malformed, or does not list its nodes.
    pub fn parse(text: &str) -> Result<Self, ConfError> {
        Ok(Parsed::new(text)?.conf)
    }
}

/// Corosync's default for `totem.consensus`.
pub fn default_consensus_ms(token_ms: u64) -> u64 {
    token_ms.saturating_add(token_ms / 5)
}

impl Parsed {
    /// The silence after which Corosync would give a node up.
    pub fn node_lost_ms(&self) -> u64 {
        self.conf.token_ms.saturating_add(self.consensus_ms)
    }

    pub fn new(text: &str) -> Result<Self, ConfError> {
        let Sections { entries, nodes: sections, end } = syntax::sections(text)?;
        let (mut nodes, mut link_numbers) = (Vec::new(), BTreeMap::new());
        for (line, entries) in &sections {
            let (node, numbers) = Values(entries).node(*line)?;
            link_numbers.insert(node.id, numbers);
            nodes.push(node);
        }
        check(&nodes, end)?;
        if !entries.iter().any(|entry| entry.key.starts_with("totem.")) {
            return Err(ConfError::new(
                1,
                "there is no section `totem`: its name must be in lower case",
            ));
        }
        let values = Values(&entries);
        let (device, token_ms) = (values.device()?, values.token_ms(nodes.len())?);
        let votes = Votes { nodes: nodes.len(), has_device: device.is_some() };
        let of_nodes = sections.into_iter().flat_map(|(_, entries)| entries);
        let all: Vec<_> = entries.iter().cloned().chain(of_nodes).collect();
        let mut ignored = settings::ignored(COROSYNC, &all, votes);
        ignored.extend(settings::misread(&all));
        let cluster = values.text("totem.cluster_name").unwrap_or_else(|| "cluster".into());
        let unused = ignored.iter().filter_map(Ignored::reason).collect();
        Ok(Self {
            conf: CorosyncConf { cluster, nodes, token_ms, device, unused },
            consensus_ms: values.consensus_ms(token_ms)?,
            uuid: values.text("totem.cluster_uuid"),
            ip_version: values.ip_version()?,
            device_ip_version: values.device_ip_version()?,
            key: values.key(),
            link_numbers,
            ignored,
        })
    }
}

/// Typed access to settings. Of two entries with one key the later one counts, as in Corosync.
struct Values<'e>(&'e [Entry<'e>]);

impl Values<'_> {
    fn entry(&self, key: &str) -> Option<&Entry<'_>> {
        self.0.iter().rfind(|entry| entry.key == key)
    }

    fn text(&self, key: &str) -> Option<String> {
        self.entry(key).map(|entry| entry.value.to_owned())
    }

    /// The converted value of a key. `expected` describes the values that `convert` accepts.
    fn converted<T>(
        &self,
        key: &str,
        expected: &str,
        convert: impl Fn(&str) -> Option<T>,
    ) -> Result<Option<T>, ConfError> {
        let Some(entry @ Entry { line, value, .. }) = self.entry(key) else { return Ok(None) };
        let name = key.rsplit('.').next().unwrap_or(key);
        let why = entry.surplus().map_or_else(String::new, |why| format!(": {why}"));
        let wrong = || ConfError::new(*line, format!("`{name}` must be {expected}{why}"));
        convert(value).map(Some).ok_or_else(wrong)
    }

    fn number<T: FromStr>(&self, key: &str, expected: &str) -> Result<Option<T>, ConfError> {
        self.converted(key, expected, |value| value.parse().ok())
    }

    fn token_ms(&self, nodes: usize) -> Result<u64, ConfError> {
        let token = self.number::<NonZeroU32>("totem.token", "milliseconds, and more than 0")?;
        let added = self.number::<u32>("totem.token_coefficient", "milliseconds")?;
        let beyond_two = nodes.saturating_sub(2) as u64;
        let token_ms = token.map_or(TOKEN_MS, |token| token.get().into());
        Ok(token_ms + added.map_or(TOKEN_COEFFICIENT_MS, u64::from) * beyond_two)
    }

    fn consensus_ms(&self, token_ms: u64) -> Result<u64, ConfError> {
        let given = self.number::<u32>("totem.consensus", "milliseconds")?;
        Ok(given.filter(|ms| *ms > 0).map_or_else(|| default_consensus_ms(token_ms), u64::from))
    }

    fn device(&self) -> Result<Option<QuorumDevice>, ConfError> {
        let port = self.number("quorum.device.net.port", "a number up to 65535")?;
        let host = self.text("quorum.device.net.host");
        Ok(host.map(|host| QuorumDevice { host, port: port.unwrap_or(QNETD_PORT) }))
    }

    fn ip_version(&self) -> Result<IpVersion, ConfError> {
        let convert = |value: &str| match value {
            "ipv4" => Some(IpVersion::V4),
            "ipv6" => Some(IpVersion::V6),
            "ipv4-6" => Some(IpVersion::PreferV4),
            "ipv6-4" => Some(IpVersion::PreferV6),
            _ => None,
        };
        let version =
            self.converted("totem.ip_version", "ipv4, ipv6, ipv4-6 or ipv6-4", convert)?;
        let is_multicast = self.text("totem.transport").as_deref() == Some("udp");
        Ok(version.unwrap_or(if is_multicast { IpVersion::V4 } else { IpVersion::Any }))
    }

    fn device_ip_version(&self) -> Result<IpVersion, ConfError> {
        let convert = |value: &str| match value {
            "0" => Some(IpVersion::Any),
            "4" => Some(IpVersion::V4),
            "6" => Some(IpVersion::V6),
            _ => None,
        };
        Ok(self
            .converted("quorum.device.net.force_ip_version", "0, 4 or 6", convert)?
            .unwrap_or_default())
    }

    fn key(&self) -> KeySource {
        match (self.text("totem.keyfile"), self.text("totem.key")) {
            (Some(file), _) => KeySource::File(file.into()),
            (None, Some(key)) => KeySource::Inline(key),
            (None, None) => KeySource::File(AUTHKEY.into()),
        }
    }

    /// The node whose section begins at `line`, and the numbers of its usable links.
    fn node(&self, line: usize) -> Result<(ListedNode, Vec<u8>), ConfError> {
        let link =
            |number| Some((number, self.entry(&format!("nodelist.node.ring{number}_addr"))?));
        let (unusable, usable): (Vec<_>, Vec<_>) = (0..=LAST_LINK)
            .filter_map(link)
            .partition(|(_, entry)| address::is_link_local(entry.value));
        let mut hosts = usable.iter().map(|(_, entry)| entry.value.to_owned());
        let Some(address) = hosts.next() else {
            return Err(match unusable.first() {
                Some((_, entry)) => ConfError::new(entry.line, address::link_local(entry.value)),
                None => ConfError::new(line, "this node has no `ring0_addr`"),
            });
        };
        let id = self.number::<NonZeroU32>("nodelist.node.nodeid", "a number from 1")?;
        // Without a nodeid, Corosync uses the IPv4 address as a number.
        let id = id.map(u32::from).or_else(|| address.parse::<Ipv4Addr>().ok().map(u32::from));
        let id = id.ok_or_else(|| ConfError::new(line, "this node has no `nodeid`"))?.into();
        let node = ListedNode {
            id,
            name: self.text("nodelist.node.name"),
            address,
            links: hosts.collect(),
        };
        Ok((node, usable.iter().map(|(number, _)| *number).collect()))
    }
}

/// Checks that there are nodes, and that no two are the same.
fn check(nodes: &[ListedNode], last: usize) -> Result<(), ConfError> {
    if nodes.is_empty() {
        let problem = "there is no `nodelist`: Lockstep connects to addresses, and does not find machines by multicast";
        return Err(ConfError::new(last, problem));
    }
    let (mut ids, mut addresses, mut names) = (BTreeSet::new(), BTreeSet::new(), BTreeSet::new());
    for ListedNode { id, name, address, .. } in nodes {
        let is_new = ids.insert(id)
            && addresses.insert(address)
            && name.as_ref().is_none_or(|name| names.insert(name));
        if !is_new {
            let name = name.as_ref().unwrap_or(address);
            let problem =
                format!("node '{name}' shares its name, `nodeid` or address with another one");
            return Err(ConfError::new(last, problem));
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests;
