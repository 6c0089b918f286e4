//! What controllers know besides the log.

use std::collections::BTreeMap;
use std::fmt;
use std::path::PathBuf;

use lockstep_base::moment::Moment;
use lockstep_consensus::log::Damage;
use lockstep_model::checks::LITTLE_SPACE;
use lockstep_model::command_line::CommandLine;
use lockstep_model::controller::{Controller, Exclusion, HoldUp, Overdue, Repeated, Unready, Wait};
use serde::{Deserialize, Serialize};

use crate::api::types::ControllerLinks;

/// What a controller knows about itself, and what it does as the leader. Controllers send it to each other as JSON.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct OwnFacts {
    pub node: String,
    pub disk_full: bool,
    /// The data folder, with the bytes that are free there.
    pub free_space: Option<(String, u64)>,
    /// The nodes that it waits for as the leader, each with the seconds until it counts as lost.
    pub awaited: BTreeMap<String, u64>,
    /// The nodes whose executors keep ending.
    pub ending: Vec<String>,
    /// The online nodes whose executors have not reached it for some time.
    pub unconnected: Vec<String>,
    /// The lifetime that is left to this node's certificate, in seconds.
    pub certificate_left: Option<i64>,
    /// The file without which it cannot start again, if that is missing.
    pub lost_keys: Option<PathBuf>,
    /// Controllers that refuse connections, with their reasons.
    pub refused: Vec<(String, String)>,
    /// Actions that are due and have to wait, by their orders, with the reasons.
    pub held: BTreeMap<String, String>,
    /// Actions that are repeated with pauses.
    pub repeated: Vec<Repeated>,
    /// Running actions that other work waits for.
    pub hold_ups: Vec<HoldUp>,
    /// The resources whose start or promotion has been planned for a long time.
    pub overdue: Vec<Overdue>,
    /// The nodes whose fencing waits, because the cluster needs their votes; each with the seconds that are left.
    pub spared: Vec<(String, Option<u64>)>,
    /// The resources that wait, each with the fenced node that may still send it, or have received it.
    pub migrations: BTreeMap<String, String>,
    /// For each of these resources, the others that wait for it.
    pub behind_migrations: BTreeMap<String, Vec<String>>,
    /// The resources that wait, each with a node whose instance leaves no room for another one.
    pub rivals: BTreeMap<String, String>,
    /// The connected nodes that keep it from planning as the leader.
    pub unready: BTreeMap<String, Unready>,
    /// The state of its links to the other controllers.
    pub links: Vec<ControllerLinks>,
    pub link_numbers: LinkNumbers,
    /// Differences between the files of its machine and what it does.
    pub remarks: Vec<Remark>,
}

impl OwnFacts {
    /// The facts that the core of the controller on this node has.
    pub fn of(controller: &Controller, node: &str, now: Moment) -> Self {
        let waiting = controller.waiting(now);
        let spared = waiting.values().filter_map(|wait| match wait {
            Wait::Quorum { node, left_s } => Some((node.clone(), *left_s)),
            _ => None,
        });
        let migrations = waiting.values().filter_map(|wait| match wait {
            Wait::Migration { node, resource } => Some((resource.clone(), node.clone())),
            _ => None,
        });
        let behind_migrations = waiting.iter().filter_map(|(order, wait)| match wait {
            Wait::Migration { resource, .. } => Some((resource.clone(), controller.behind(*order))),
            _ => None,
        });
        let rivals = waiting.values().filter_map(|wait| match wait {
            Wait::Unseen { node, resource } => Some((resource.clone(), node.clone())),
            _ => None,
        });
        Self {
            node: node.to_owned(),
            rivals: rivals.collect(),
            migrations: migrations.collect(),
            behind_migrations: behind_migrations.collect(),
            awaited: controller.awaited_nodes(now),
            unready: controller.unready_nodes(now),
            ending: controller.ending_executors(now).map(str::to_owned).collect(),
            unconnected: controller.unconnected_nodes(now),
            hold_ups: controller.hold_ups(now),
            overdue: controller.overdue(now),
            spared: spared.collect(),
            held: waiting.iter().map(|(order, why)| (order.to_string(), why.to_string())).collect(),
            repeated: controller.repeated(),
            remarks: Remark::of_core(controller, node, now),
            ..Self::default()
        }
    }

    pub(super) fn is_short_of_space(&self) -> bool {
        self.free_space.as_ref().is_some_and(|(_, bytes)| *bytes < LITTLE_SPACE)
    }
}

/// The controllers that decide together.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Voters {
    /// Their number.
    pub count: usize,
    /// The nodes of those that do not answer, and since when, in seconds since the epoch.
    pub silent: BTreeMap<String, i64>,
    /// For those of them that cannot be connected to: the address, and the error.
    pub errors: BTreeMap<String, (String, String)>,
    /// The nodes of the controllers without a vote that do not answer.
    pub silent_learners: Vec<String>,
    /// The quorum device, if there is one.
    pub device: Option<QuorumDevice>,
    /// The nodes of all controllers, also of those without a vote; empty if they are not known.
    pub controllers: Vec<String>,
}

impl Voters {
    /// Whether a node has a controller that answers.
    pub(super) fn answers(&self, node: &str) -> bool {
        let mut silent = self.silent.keys().chain(&self.silent_learners);
        self.controllers.iter().any(|it| it == node) && !silent.any(|it| it == node)
    }
}

/// The controller on the host of a quorum device.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct QuorumDevice {
    /// Its name among the members.
    pub node: String,
    /// `host:port`.
    pub address: String,
    /// Whether it has neither a vote nor a connection.
    pub is_unreached: bool,
}

/// The numbers that `corosync.conf` gives the links of a controller. Without that file, links are counted from 0.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct LinkNumbers(pub(crate) Vec<u8>);

impl LinkNumbers {
    /// The number of the link at this place in a controller's list.
    pub fn at(&self, place: usize) -> usize {
        self.0.get(place).map_or(place, |number| usize::from(*number))
    }
}

/// Something that only one controller knows, such as a difference between its files and what it does.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Remark {
    pub(crate) weight: Weight,
    /// The difference, in a few words.
    pub(crate) headline: String,
    pub(crate) reason: String,
    /// The remedy, or the introduction of `command`.
    pub(crate) advice: String,
    pub(crate) command: Option<String>,
}

/// The severity of a remark in `lockstep status`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Weight {
    Notice,
    Warning,
    Error,
}

impl Remark {
    pub(crate) fn warning(
        headline: impl Into<String>,
        reason: impl Into<String>,
        advice: impl Into<String>,
    ) -> Self {
        let (headline, reason, advice) = (headline.into(), reason.into(), advice.into());
        Self { weight: Weight::Warning, headline, reason, advice, command: None }
    }

    fn of_core(controller: &Controller, node: &str, now: Moment) -> Vec<Self> {
        let excluded = controller.is_in_charge().then(|| controller.exclusions());
        let excluded = excluded.into_iter().flatten().map(|(it, why)| Self::of_exclusion(&it, why));
        let threatened = controller.threatened_nodes(now).map(|target| {
            Self::warning(
                format!("{node} has lost {target} for a moment, and had begun to fence it"),
                format!("if a device was already called, {target} may still be reset"),
                "check the network between them",
            )
        });
        let returning = controller.nodes_awaiting_promotion().map(|returning| Self {
            weight: Weight::Notice,
            ..Self::warning(
                format!("{returning} is back, and waits for a promotion on another node"),
                "its old promotion score could take the role back",
                "it joins by itself within a minute",
            )
        });
        excluded.chain(threatened).chain(returning).collect()
    }

    fn of_exclusion(node: &str, why: Exclusion) -> Self {
        const RENAME: &str = "move /var/lib/lockstep away, and let it join under a name of its own";
        match why {
            Exclusion::NameIsTaken => Self::warning(
                format!("Another machine wants to be {node}"),
                "it differs in its identity or its data folder, or ran beside the first one, where services may still run",
                format!(
                    "if it is a copy, {RENAME}. Otherwise it joins when a fencing has switched {node} off; or, if the \
                     first one is certainly off or has rebooted:"
                ),
            )
            .with_command(CommandLine::new("lockstep node confirm-down").arg(node)),
            Exclusion::TwoMachines => Self::warning(
                format!("Two running machines are called {node}"),
                "the second one gets no services",
                format!("on the second one, {RENAME}"),
            ),
            Exclusion::OldJournal => Self::warning(
                format!("{node} was fenced, and is still running"),
                "it stays out, because its data folder is too old to list the services that it has to stop",
                format!("restart the machine {node}"),
            ),
        }
    }

    /// A notice about damage that has been repaired. A disk that has done this once may do it again.
    pub(crate) fn of_damage(damage: Damage) -> Option<Self> {
        let Damage::Repaired(finding) = damage else { return None };
        let advice = "check the disk. This notice ends when Lockstep restarts there";
        Some(Self {
            weight: Weight::Notice,
            ..Self::warning("A damaged log was repaired", finding, advice)
        })
    }

    pub(crate) fn with_command(self, command: impl Into<CommandLine>) -> Self {
        Self { command: Some(command.into().to_string()), ..self }
    }
}

impl fmt::Display for Remark {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}: {}; {}", self.headline, self.reason, self.advice)?;
        self.command.as_ref().map_or(Ok(()), |command| write!(f, " {command}"))
    }
}
