//! The configuration of a story.

use std::collections::BTreeSet;

use super::Dice;

/// What stays the same during a story.
#[derive(Clone, Copy, Debug)]
pub(super) struct Setting(pub Service, pub Host, pub Peculiarity);

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Service {
    Primitive,
    Group,
    /// Two instances.
    Clone,
    UniqueClone,
    /// An instance on each node, and one primary.
    Promotable,
    PromotableGroup,
}

/// The kind of node that the service prefers.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Host {
    Controller,
    Worker,
    /// n3 holds its connection.
    Remote,
    /// It runs in the resource `vm`, which prefers n3.
    Guest,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Peculiarity {
    Plain,
    Unfencing,
    NoProbes,
    ShutdownLock,
    /// All failures expire, and the connection to a remote node has a `reconnect_interval`.
    Forgets,
    /// The service has a monitor with this `on-fail`.
    OnFail(&'static str),
}

/// A change of the configuration that can be taken back.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Switch {
    NodeMaintenance,
    HolderMaintenance,
    MaintenanceMode,
    Unmanaged,
    UnmanagedConnection,
    Standby,
    Banned,
    Deleted,
    /// The configuration lists neither the node nor its connection.
    Unlisted,
}

impl Switch {
    pub(super) const ALL: [Self; 9] = [
        Self::NodeMaintenance,
        Self::HolderMaintenance,
        Self::MaintenanceMode,
        Self::Unmanaged,
        Self::UnmanagedConnection,
        Self::Standby,
        Self::Banned,
        Self::Deleted,
        Self::Unlisted,
    ];
}

impl Setting {
    pub(super) fn drawn(dice: &mut Dice) -> Self {
        use Peculiarity::{Forgets, NoProbes, OnFail, Plain, ShutdownLock, Unfencing};
        use Service::{Clone, Group, Primitive, Promotable, PromotableGroup, UniqueClone};
        let watched = OnFail(dice.pick(&["restart", "fence", "standby"]));
        Self(
            dice.pick(&[Primitive, Group, Clone, UniqueClone, Promotable, PromotableGroup]),
            dice.pick(&[
                Host::Controller,
                Host::Worker,
                Host::Remote,
                Host::Remote,
                Host::Guest,
                Host::Guest,
            ]),
            dice.pick(&[Plain, watched, Unfencing, NoProbes, ShutdownLock, Forgets]),
        )
    }

    pub(super) fn cib(self, switches: &BTreeSet<Switch>) -> String {
        let Self(service, host, peculiarity) = self;
        let (node, is_on) = (host.name(), |switch| switches.contains(&switch));
        let options = pairs(
            "cluster_property_set",
            "options",
            &[
                ("maintenance-mode", &is_on(Switch::MaintenanceMode)),
                ("shutdown-lock", &(peculiarity == Peculiarity::ShutdownLock)),
            ],
        );
        let provides = if peculiarity == Peculiarity::Unfencing { "unfencing" } else { "nothing" };
        let device = pairs("meta_attributes", "power", &[("provides", &provides)]);
        let mut resources =
            format!(r#"<primitive id="power" class="stonith" type="fence_x">{device}</primitive>"#);
        let mut nodes = r#"<node id="1" uname="n1"/><node id="2" uname="n2"/>"#.to_owned();
        let mut constraints = String::new();
        if host != Host::Controller {
            nodes += &Host::Controller.entry(is_on(Switch::HolderMaintenance), false);
        }
        if !is_on(Switch::Unlisted) {
            nodes += &host.entry(is_on(Switch::NodeMaintenance), is_on(Switch::Standby));
            if let Some((id, definition)) =
                host.connection(!is_on(Switch::UnmanagedConnection), peculiarity)
            {
                resources += &definition;
                constraints +=
                    &format!(r#"<rsc_location id="h" rsc="{id}" node="n3" score="100"/>"#);
            }
        }
        if !is_on(Switch::Deleted) {
            resources += &service.definition(!is_on(Switch::Unmanaged), peculiarity);
            let id = if service == Service::Primitive { "db" } else { "service" };
            let score = if is_on(Switch::Banned) { "-INFINITY" } else { "100" };
            let probes = if peculiarity == Peculiarity::NoProbes { "never" } else { "always" };
            constraints += &format!(
                r#"<rsc_location id="l" rsc="{id}" node="{node}" score="{score}" resource-discovery="{probes}"/>"#
            );
            for (on, score) in [("n1", 10), (node, 100)].iter().filter(|_| service.has_primary()) {
                constraints += &format!(
                    r#"<rsc_location id="l-{on}" rsc="{id}" role="Promoted" node="{on}" score="{score}"/>"#
                );
            }
        }
        format!(
            r#"<cib validate-with="pacemaker-4.0"><configuration><crm_config>{options}</crm_config><nodes>{nodes}</nodes>
            <resources>{resources}</resources><constraints>{constraints}</constraints></configuration></cib>"#
        )
    }
}

impl Host {
    pub(super) fn machine(self) -> usize {
        if self == Self::Controller { 2 } else { 3 }
    }

    pub(super) fn name(self) -> &'static str {
        if self == Self::Controller { "n3" } else { "n4" }
    }

    pub(super) fn is_remote(self) -> bool {
        matches!(self, Self::Remote | Self::Guest)
    }

    /// The resource through which the node takes part: its id and its definition.
    fn connection(
        self,
        is_managed: bool,
        peculiarity: Peculiarity,
    ) -> Option<(&'static str, String)> {
        let (id, agent, more): (_, _, &[Pair<'_>]) = match self {
            Self::Controller | Self::Worker => return None,
            Self::Remote => ("n4", "remote", &[]),
            Self::Guest => ("vm", "Dummy", &[("remote-node", &"n4")]),
        };
        let meta =
            pairs("meta_attributes", id, &[&[("is-managed", &is_managed as _)], more].concat());
        let parameters = match (self, peculiarity) {
            (Self::Remote, Peculiarity::Forgets) => {
                pairs("instance_attributes", id, &[("reconnect_interval", &"10s")])
            }
            _ => String::new(),
        };
        let definition = format!(
            r#"<primitive id="{id}" class="ocf" provider="pacemaker" type="{agent}">{meta}{parameters}
            <operations><op id="{id}-monitor" name="monitor" interval="10s"/></operations></primitive>"#
        );
        Some((id, definition))
    }

    fn entry(self, maintenance: bool, standby: bool) -> String {
        let identity = match self {
            Self::Controller => r#"id="3" uname="n3""#,
            Self::Worker => r#"id="4" uname="n4""#,
            Self::Remote | Self::Guest => r#"id="n4" uname="n4" type="remote""#,
        };
        let attributes = pairs(
            "instance_attributes",
            self.name(),
            &[("maintenance", &maintenance), ("standby", &standby)],
        );
        format!("<node {identity}>{attributes}</node>")
    }
}

impl Service {
    pub(super) fn has_primary(self) -> bool {
        matches!(self, Self::Promotable | Self::PromotableGroup)
    }

    /// The names under which it runs, each as often as it should. Of a promotable one, only primaries count.
    pub(super) fn instances(self) -> &'static [&'static str] {
        match self {
            Self::Primitive | Self::Promotable => &["db"],
            Self::Group | Self::PromotableGroup => &["db", "web"],
            Self::Clone => &["db", "db"],
            Self::UniqueClone => &["db:0", "db:1"],
        }
    }

    fn definition(self, is_managed: bool, peculiarity: Peculiarity) -> String {
        let timeout = if peculiarity == Peculiarity::Forgets { "4s" } else { "0" };
        let meta = pairs(
            "meta_attributes",
            "service",
            &[("is-managed", &is_managed), ("failure-timeout", &timeout)],
        );
        let primitive = |id: &str, meta: &str| {
            let monitors = match peculiarity {
                Peculiarity::OnFail(reaction) => format!(
                    r#"<operations><op id="{id}-2" name="monitor" interval="2s" on-fail="{reaction}"/>
                    <op id="{id}-1" name="monitor" interval="1s" role="Promoted" on-fail="{reaction}"/></operations>"#
                ),
                _ => String::new(),
            };
            format!(
                r#"<primitive id="{id}" class="ocf" provider="lockstep" type="Stateful">{meta}{monitors}</primitive>"#
            )
        };
        let (db, web) = (primitive("db", ""), primitive("web", ""));
        let clone = |options: &[Pair<'_>], content: &str| {
            let options = pairs("meta_attributes", "clone", options);
            format!(r#"<clone id="service">{meta}{options}{content}</clone>"#)
        };
        match self {
            Self::Primitive => primitive("db", &meta),
            Self::Group => format!(r#"<group id="service">{meta}{db}{web}</group>"#),
            Self::Clone => clone(&[("clone-max", &2)], &db),
            Self::UniqueClone => clone(&[("clone-max", &2), ("globally-unique", &true)], &db),
            Self::Promotable => clone(&[("promotable", &true)], &db),
            Self::PromotableGroup => {
                clone(&[("promotable", &true)], &format!(r#"<group id="g">{db}{web}</group>"#))
            }
        }
    }
}

type Pair<'a> = (&'a str, &'a dyn std::fmt::Display);

fn pairs(tag: &str, owner: &str, all: &[Pair<'_>]) -> String {
    let pair = |(name, value): &Pair<'_>| {
        format!(r#"<nvpair id="{owner}-{name}" name="{name}" value="{value}"/>"#)
    };
    format!(r#"<{tag} id="{owner}-{tag}">{}</{tag}>"#, String::from_iter(all.iter().map(pair)))
}
