//! The table of what Lockstep knows about common OCF agents, beyond their meta-data.

use Fact::{
    AbandonsWorkers, Attributes, AwaitsReplicas, ComesBackEmpty, NamedByResource, NamesData,
    NeedsNotifications, Owns, Packaged, PrimaryRates, RanksBelowZero, RatesReplicas,
    ReplicationState, StateUnderName, Storage, Streams, Watched, When,
};

/// A property of an agent, or of its services.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Fact {
    /// The workers of its daemon outlive a crash and keep serving, and its stop overlooks them.
    AbandonsWorkers,
    /// It reads node attributes whose names consist of the resource's name and one of these ends.
    Attributes(&'static [&'static str]),
    /// Its primary is usually set up to confirm no write without a replica.
    AwaitsReplicas,
    /// Its primary loses recent writes in a crash, and its replicas would then copy that loss.
    ComesBackEmpty,
    /// It owns nothing, or names its thing after the resource unless one of these parameters gives a name.
    NamedByResource(&'static [&'static str]),
    /// Data that outlasts a stop is known by the resource's name, unless all of these parameters are set.
    NamesData(&'static [&'static str]),
    /// Its instances find each other by notifications.
    NeedsNotifications,
    /// These parameters together identify the thing that it owns. Each comes with its default.
    Owns(&'static [(&'static str, &'static str)]),
    /// The package of its service has a unit that runs the same instance.
    Packaged(Package),
    /// Only its primary sets promotion scores, as permanent attributes. Without a primary, they stay as they are.
    PrimaryRates,
    /// It gives sound instances negative promotion scores, too. Only `-INFINITY` is a complaint.
    RanksBelowZero,
    /// Each sound replica has a promotion score, so a missing score is a complaint.
    RatesReplicas,
    /// Like `Attributes`, for the attributes and options in which the agent itself tracks its replication.
    ReplicationState(&'static [&'static str]),
    /// A running service has state under the resource's name, although a probe finds it under any name.
    StateUnderName,
    /// It makes files or devices available on one node at a time.
    Storage,
    /// It bars sound replicas that are not synchronous. The attribute with this end then begins with `STREAMING`.
    Streams(&'static str),
    /// Its service consists of a daemon, an address or a mount, whose loss the executor notices at once.
    Watched,
    /// A fact that only holds if this parameter has one of these values.
    When(&'static str, &'static [&'static str], &'static Self),
}

/// The instance of a service that the distributions set up.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Package {
    /// The names of its unit.
    pub units: &'static [&'static str],
    /// The agent's parameter for the configuration file.
    pub parameter: &'static str,
    /// The paths of that file. A resource with another path is another instance.
    pub files: &'static [&'static str],
}

const APACHE: Package = Package {
    units: &["apache2", "httpd"],
    parameter: "configfile",
    files: &["/etc/apache2/apache2.conf", "/etc/apache2/httpd.conf", "/etc/httpd/conf/httpd.conf"],
};
const NGINX: Package =
    Package { units: &["nginx"], parameter: "configfile", files: &["/etc/nginx/nginx.conf"] };
const REDIS: Package = Package {
    units: &["redis", "redis-server"],
    parameter: "config",
    files: &["/etc/redis.conf", "/etc/redis/redis.conf"],
};

/// Daemons that agents or their tools start on demand, and that then serve the whole machine.
pub const SHARED_DAEMONS: [&str; 11] = [
    "aardvark-dns",
    "dmeventd",
    "epmd",
    "iscsid",
    "lvmpolld",
    "mdmon",
    "multipathd",
    "rpc.statd",
    "rpcbind",
    "saphostexec",
    "saposcol",
];

/// How the attributes begin in which the agents of SAP HANA track their replication. They lack the resource's name.
pub(crate) const REPLICATION_PREFIXES: [&str; 2] = ["hana_", "lpa_"];

/// The file systems that are destroyed by a mount on a second node. Others are often mounted in several folders.
const LOCAL_FILE_SYSTEMS: &[&str] = &["ext2", "ext3", "ext4", "jfs", "reiserfs", "vfat", "xfs"];
const CONTAINER: &[Fact] = &[
    NamedByResource(&["name"]),
    When("reuse", &["1", "ja", "on", "true", "yes"], &NamesData(&["name"])),
];
const MYSQL_DATA: Fact = Owns(&[("datadir", "/var/lib/mysql")]);
const MYSQL_ADDRESS: Fact = Attributes(&["_mysql_master_IP"]);
const MYSQL_STATE: Fact = ReplicationState(&["_REPL_INFO"]);
const POSTGRESQL_DATA: Fact = Owns(&[("pgdata", "/var/lib/pgsql/data")]);

/// The parameters and attributes are those of resource-agents 4.12.
const AGENTS: &[(&str, &[Fact])] = &[
    ("Delay", &[NamedByResource(&[])]),
    ("Dummy", &[NamedByResource(&["state"])]),
    (
        "Filesystem",
        &[
            When("fstype", LOCAL_FILE_SYSTEMS, &Owns(&[("device", "")])),
            Owns(&[("device", ""), ("directory", "")]),
            Storage,
            Watched,
        ],
    ),
    ("IPaddr", &[Owns(&[("ip", "")])]),
    ("IPaddr2", &[Owns(&[("ip", "")]), Watched]),
    ("IPv6addr", &[Owns(&[("ipv6addr", "")])]),
    ("LVM", &[Storage]),
    ("LVM-activate", &[Owns(&[("vgname", ""), ("lvname", "")]), Storage]),
    ("MailTo", &[NamedByResource(&[])]),
    ("Raid1", &[Owns(&[("raiddev", "")]), Storage]),
    ("Route", &[Owns(&[("destination", ""), ("device", ""), ("gateway", ""), ("table", "")])]),
    ("SAPHanaController", &[RanksBelowZero]),
    ("Stateful", &[NamedByResource(&["state"])]),
    ("Xen", &[Owns(&[("xmfile", "")])]),
    ("ZFS", &[Storage]),
    ("anything", &[NamedByResource(&["pidfile"])]),
    ("apache", &[Packaged(APACHE)]),
    ("attribute", &[NamedByResource(&["name", "state"])]),
    ("conntrackd", &[StateUnderName]),
    ("crypt", &[Owns(&[("encrypted_dev", "")]), Storage]),
    ("db2", &[Owns(&[("instance", ""), ("dbpartitionnum", "0")]), StateUnderName]),
    ("dnsupdate", &[Owns(&[("hostname", ""), ("server", ""), ("type", "A")])]),
    ("docker", CONTAINER),
    ("drbd", &[NeedsNotifications, RatesReplicas, Storage]),
    ("exportfs", &[Owns(&[("clientspec", ""), ("directory", "")])]),
    (
        "galera",
        &[
            Attributes(&["-bootstrap", "-no-grastate"]),
            MYSQL_DATA,
            RatesReplicas,
            ReplicationState(&["-last-committed", "-safe-to-bootstrap"]),
        ],
    ),
    (
        "iSCSILogicalUnit",
        &[
            NamesData(&["scsi_id", "scsi_sn"]),
            Owns(&[("target_iqn", ""), ("lun", "")]),
            StateUnderName,
        ],
    ),
    ("iscsi", &[Owns(&[("portal", ""), ("target", "")]), Storage]),
    ("mariadb", &[MYSQL_ADDRESS, MYSQL_DATA, MYSQL_STATE, NeedsNotifications]),
    ("mdraid", &[Owns(&[("md_dev", "")]), Storage]),
    ("mysql", &[MYSQL_ADDRESS, MYSQL_DATA, MYSQL_STATE, NeedsNotifications, RatesReplicas]),
    ("nginx", &[AbandonsWorkers, Packaged(NGINX), Watched]),
    (
        "pgsql",
        &[
            Attributes(&["-master-baseline", "-receiver-status", "-status", "-xlog-loc"]),
            NeedsNotifications,
            POSTGRESQL_DATA,
            ReplicationState(&["-data-status"]),
            Streams("-data-status"),
            Watched,
        ],
    ),
    (
        "pgsqlms",
        &[
            AwaitsReplicas,
            NeedsNotifications,
            POSTGRESQL_DATA,
            PrimaryRates,
            RatesReplicas,
            Watched,
        ],
    ),
    ("podman", CONTAINER),
    ("rabbitmq-cluster", &[StateUnderName]),
    ("rabbitmq-server-ha", &[StateUnderName]),
    (
        "redis",
        &[
            Attributes(&["-tunnel-port"]),
            ComesBackEmpty,
            NeedsNotifications,
            Packaged(REDIS),
            RatesReplicas,
            ReplicationState(&["_REPL_INFO"]),
        ],
    ),
    ("remote", &[NamedByResource(&[])]),
    ("rkt", &[NamedByResource(&["name"])]),
];

/// The facts about the agent of this type, whichever provider has it.
pub fn facts(kind: &str) -> &'static [Fact] {
    AGENTS.iter().find(|(name, _)| *name == kind).map_or(&[], |(_, facts)| facts)
}

/// The same for one resource, whose parameters decide about each [`When`].
pub(crate) fn facts_with<'v>(
    kind: &str,
    value_of: impl Fn(&str) -> Option<&'v str>,
) -> impl Iterator<Item = Fact> {
    facts(kind).iter().filter_map(move |fact| match *fact {
        When(parameter, values, fact) => {
            let given = value_of(parameter)?;
            values.iter().any(|value| value.eq_ignore_ascii_case(given)).then_some(*fact)
        }
        fact => Some(fact),
    })
}

/// The ends of each [`ReplicationState`]. They count for any agent, because copies of these agents have other names.
pub(crate) fn replication_suffixes() -> impl Iterator<Item = &'static str> {
    let ends = AGENTS.iter().flat_map(|(_, facts)| *facts).flat_map(|fact| match fact {
        ReplicationState(ends) => *ends,
        _ => &[],
    });
    ends.copied()
}

impl Fact {
    pub fn holds_for(self, kind: &str) -> bool {
        facts(kind).contains(&self)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The words of a fact that have to occur in its agent.
    fn words(fact: &Fact) -> Vec<String> {
        let parameter = |name: &&str| format!("<parameter name=\"{name}\"");
        match fact {
            Attributes(ends) | ReplicationState(ends) => {
                ends.iter().map(|end| (*end).to_owned()).collect()
            }
            NamedByResource(names) | NamesData(names) => names.iter().map(parameter).collect(),
            Owns(key) => key
                .iter()
                .flat_map(|(name, default)| [parameter(name), (*default).to_owned()])
                .collect(),
            Packaged(package) => vec![parameter(&package.parameter)],
            StateUnderName => vec!["OCF_RESOURCE_INSTANCE".to_owned()],
            Streams(end) => vec![(*end).to_owned(), "STREAMING".to_owned()],
            When(name, _, fact) => [vec![parameter(name)], words(fact)].concat(),
            AwaitsReplicas | PrimaryRates | RanksBelowZero | RatesReplicas | AbandonsWorkers
            | ComesBackEmpty | NeedsNotifications | Storage | Watched => Vec::new(),
        }
    }

    #[test]
    fn the_installed_agents_have_the_parameters_and_attributes_of_the_table() {
        let read = |path: &str| std::fs::read_to_string(format!("/usr/lib/ocf/{path}"));
        let library = read("lib/heartbeat/mysql-common.sh").unwrap_or_default();
        for (kind, facts) in AGENTS {
            let Ok(source) = read(&format!("resource.d/heartbeat/{kind}")) else { continue };
            for word in facts.iter().flat_map(words) {
                assert!(source.contains(&word) || library.contains(&word), "{kind} lacks {word}");
            }
        }
    }
}
