//! The table of what Lockstep knows about common OCF agents, beyond their meta-data.

use Fact::{ComesBackEmpty, NamedByResource, NeedsNotifications, Packaged, Storage, Watched};

/// A property of an agent, or of its services.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Fact {
    /// Its primary loses recent writes in a crash, and its replicas would then copy that loss.
    ComesBackEmpty,
    /// It owns nothing, or names its thing after the resource unless a parameter gives a name.
    NamedByResource,
    /// Its instances find each other by notifications.
    NeedsNotifications,
    /// The package of its service has a unit that runs the same instance.
    Packaged(Package),
    /// It makes files or devices available on one node at a time.
    Storage,
    /// Its service consists of a daemon, an address or a mount, whose loss the executor notices at once.
    Watched,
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

const AGENTS: &[(&str, &[Fact])] = &[
    ("Delay", &[NamedByResource]),
    ("Dummy", &[NamedByResource]),
    ("Filesystem", &[Storage, Watched]),
    ("IPaddr2", &[Watched]),
    ("LVM", &[Storage]),
    ("LVM-activate", &[Storage]),
    ("MailTo", &[NamedByResource]),
    ("Raid1", &[Storage]),
    ("Stateful", &[NamedByResource]),
    ("ZFS", &[Storage]),
    ("anything", &[NamedByResource]),
    ("apache", &[Packaged(APACHE)]),
    ("attribute", &[NamedByResource]),
    ("crypt", &[Storage]),
    ("docker", &[NamedByResource]),
    ("drbd", &[NeedsNotifications, Storage]),
    ("iscsi", &[Storage]),
    ("mariadb", &[NeedsNotifications]),
    ("mdraid", &[Storage]),
    ("mysql", &[NeedsNotifications]),
    ("nginx", &[Packaged(NGINX), Watched]),
    ("pgsql", &[NeedsNotifications, Watched]),
    ("pgsqlms", &[NeedsNotifications, Watched]),
    ("podman", &[NamedByResource]),
    ("redis", &[ComesBackEmpty, NeedsNotifications, Packaged(REDIS)]),
    ("remote", &[NamedByResource]),
    ("rkt", &[NamedByResource]),
];

/// The facts about the agent of this type, whichever provider has it.
pub fn facts(kind: &str) -> &'static [Fact] {
    AGENTS.iter().find(|(name, _)| *name == kind).map_or(&[], |(_, facts)| facts)
}

impl Fact {
    pub fn holds_for(self, kind: &str) -> bool {
        facts(kind).contains(&self)
    }
}
