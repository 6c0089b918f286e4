//! Finds resources that would manage what the cluster itself stands on.
//!
//! Their start or stop would cut a node off, hide its data, or end the process that has to report the result.

use std::net::IpAddr;
use std::path::{Path, PathBuf};

use lockstep_engine::parse::{Document, ElementId};

use super::nvpairs::Pairs;
use super::{section, update, with_parents};

/// The units without which an executor cannot carry out a stop. `corosync` and `pacemaker` are names of Lockstep's unit.
const UNITS: [&str; 7] = [
    "corosync",
    "dbus",
    "dbus-broker",
    "dbus.socket",
    "lockstep",
    "lockstep-executor",
    "pacemaker",
];

/// What the controllers of a cluster need.
pub struct Foundations {
    /// Their addresses on all links.
    pub addresses: Vec<IpAddr>,
    /// The folders of their data and settings.
    pub folders: Vec<PathBuf>,
}

impl Foundations {
    /// Why a change is refused. A resource that the cluster has already prevents no other change.
    pub fn objection(&self, before: &Document, after: &Document) -> Option<String> {
        let known = Vec::from_iter(self.managed_in(before).map(|(_, what)| what));
        let (id, what) = self.managed_in(after).find(|(_, what)| !known.contains(what))?;
        Some(format!("{id} would manage {what}, which the cluster itself needs"))
    }

    fn managed_in<'c>(&self, cib: &'c Document) -> impl Iterator<Item = (&'c str, String)> {
        let all = section(cib, "resources").into_iter().flat_map(|e| cib.descendants(e));
        // A primitive in a bundle has a container to itself.
        let is_on_node = |e| with_parents(cib, e).all(|e| cib.name(e) != "bundle");
        let primitives = all.filter(move |e| cib.name(*e) == "primitive" && is_on_node(*e));
        primitives.filter_map(|e| Some((cib.id(e)?, self.managed_by(cib, e)?)))
    }

    fn managed_by(&self, cib: &Document, primitive: ElementId) -> Option<String> {
        let agent = update::agent(cib, primitive)?;
        let value_of = |name| {
            let mut holders = with_parents(cib, primitive).chain(update::template(cib, primitive));
            holders.find_map(|e| Pairs::parameters(e).get(cib, name))
        };
        match (agent.class.as_str(), agent.kind.as_str()) {
            ("ocf", "IPaddr" | "IPaddr2" | "IPv6addr") => {
                let address: IpAddr =
                    value_of("ip").or_else(|| value_of("ipv6addr"))?.parse().ok()?;
                // The controllers of a trial share their machine with its services.
                let is_needed = !address.is_loopback() && self.addresses.contains(&address);
                is_needed.then(|| format!("the address {address}"))
            }
            ("ocf", "Filesystem") => {
                let mounted =
                    Some(Path::new(value_of("directory")?)).filter(|it| it.is_absolute())?;
                let hidden = self.folders.iter().find(|folder| folder.starts_with(mounted))?;
                Some(format!("the file system of {}", hidden.display()))
            }
            ("lsb" | "service" | "systemd", kind) => UNITS
                .contains(&kind.trim_end_matches(".service"))
                .then(|| format!("the unit {kind}")),
            _ => None,
        }
    }
}

#[cfg(test)]
mod tests {
    use lockstep_engine::parse::Limits;

    use super::*;

    fn cib(class: &str, kind: &str, name: &str, value: &str) -> Document {
        let xml = format!(
            "<cib><configuration><resources><primitive id='a' class='{class}' type='{kind}'><instance_attributes>\
             <nvpair name='{name}' value='{value}'/></instance_attributes></primitive></resources></configuration></cib>"
        );
        Document::parse(xml.as_bytes(), &Limits::default()).unwrap()
    }

    #[test]
    fn no_new_resource_manages_an_address_a_folder_or_a_unit_of_the_cluster() {
        let foundations = Foundations {
            addresses: ["10.0.0.1", "fd00::1"].map(|it| it.parse().unwrap()).into(),
            folders: vec!["/var/lib/lockstep".into()],
        };
        for (class, kind, name, value, is_refused) in [
            ("ocf", "IPaddr2", "ip", "10.0.0.1", true),
            ("ocf", "IPaddr2", "ip", "10.0.0.10", false),
            ("ocf", "IPv6addr", "ipv6addr", "FD00:0::1", true),
            ("ocf", "portblock", "ip", "10.0.0.1", false),
            ("ocf", "Filesystem", "directory", "/var/lib/", true),
            ("ocf", "Filesystem", "directory", "/var/lib/lock", false),
            ("ocf", "Filesystem", "directory", "", false),
            ("systemd", "dbus.service", "a", "b", true),
            ("systemd", "corosync-qnetd", "a", "b", false),
        ] {
            let (before, after) = (cib("ocf", "Dummy", "a", "b"), cib(class, kind, name, value));
            assert_eq!(
                foundations.objection(&before, &after).is_some(),
                is_refused,
                "{kind} {value}"
            );
            assert_eq!(foundations.objection(&after, &after), None);
        }
    }
}
