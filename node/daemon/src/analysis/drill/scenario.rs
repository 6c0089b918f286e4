//! The failures that drills play.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use lockstep_model::cluster::{attributes, status};
use lockstep_model::orders::{Outcome, ResultCode, Status};
use serde::{Deserialize, Serialize};

use super::{Baseline, DrillError, duration_text, listed, saved};
use crate::api::types::DrillKind;

/// Pairs are played for at most this many machines, because their number grows with the square.
const MAX_PAIRED: usize = 32;
/// Attributes that describe the state of a node, not where it is.
const STATES: [&str; 2] = ["standby", "maintenance"];

/// Something that happens to a cluster. Saved incidents contain these, so their JSON form must stay readable.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "fault", rename_all = "kebab-case")]
pub enum Fault {
    MachineDies {
        node: String,
    },
    MachineReturns {
        node: String,
    },
    /// A running resource fails: on this node if it runs there, otherwise where it does run.
    MonitorFails {
        resource: String,
        node: String,
        failure: AgentFailure,
    },
    /// The next such action fails.
    ActionFails {
        resource: String,
        task: String,
        node: String,
        failure: AgentFailure,
    },
    AttributeChanges {
        node: String,
        name: String,
        value: Option<String>,
    },
}

/// How an agent fails.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct AgentFailure {
    pub(crate) code: i32,
    pub(crate) timed_out: bool,
    /// How long the agent runs: its timeout, if it reaches that.
    pub(crate) after_ms: u32,
}

impl AgentFailure {
    const NOT_RUNNING: Self =
        Self { code: ResultCode::NOT_RUNNING.0, timed_out: false, after_ms: 0 };

    pub(crate) fn timeout(after_ms: u64) -> Self {
        let after_ms = after_ms.try_into().unwrap_or(u32::MAX);
        Self { code: ResultCode::UNKNOWN_ERROR.0, timed_out: true, after_ms }
    }

    pub(super) fn outcome(self) -> Outcome {
        let status = if self.timed_out { Status::Timeout } else { Status::Done };
        Outcome::new(ResultCode(self.code), status, format!("it {self}"))
    }
}

impl fmt::Display for AgentFailure {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.timed_out {
            write!(f, "times out after {}", duration_text(self.after_ms.into()))
        } else {
            write!(f, "fails with code {}", self.code)
        }
    }
}

impl fmt::Display for Fault {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::MachineDies { node } => write!(f, "{node} dies"),
            Self::MachineReturns { node } => write!(f, "{node} returns"),
            Self::MonitorFails { resource, node, failure } => {
                write!(f, "the monitor of {resource} on {node} {failure}")
            }
            Self::ActionFails { resource, task, node, failure } => {
                write!(f, "the {task} of {resource} on {node} {failure}")
            }
            Self::AttributeChanges { node, name, value: Some(value) } => {
                write!(f, "{node} gets {name}={value}")
            }
            Self::AttributeChanges { node, name, value: None } => {
                write!(f, "{node} loses its attribute {name}")
            }
        }
    }
}

/// A fault with its time.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct TimedFault {
    /// Seconds after the first fault.
    pub at: u32,
    #[serde(flatten)]
    pub fault: Fault,
}

/// A failure to play.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Scenario {
    /// Its name, which [`Baseline::scenario`] accepts.
    pub what: String,
    pub kind: DrillKind,
    pub(super) event: String,
    pub(super) faults: Vec<TimedFault>,
}

impl Scenario {
    fn loss(machines: &[&str]) -> Self {
        let (kind, verb) = if machines.len() == 1 {
            (DrillKind::Machine, "dies")
        } else {
            (DrillKind::Machines, "die")
        };
        let dies = |node: &&str| TimedFault {
            at: 0,
            fault: Fault::MachineDies { node: (*node).to_owned() },
        };
        Self {
            what: machines.join(","),
            kind,
            event: format!("{} {verb}", listed(machines)),
            faults: machines.iter().map(dies).collect(),
        }
    }

    fn group(attribute: &str, machines: &[&str]) -> Self {
        let loss = Self::loss(machines);
        let event = format!("{} ({attribute})", loss.event);
        Self { what: attribute.to_owned(), kind: DrillKind::Group, event, ..loss }
    }

    pub(crate) fn incident(name: &str, faults: Vec<TimedFault>) -> Self {
        let event = format!("incident {name} happens again");
        Self { what: format!("incident:{name}"), kind: DrillKind::Incident, event, faults }
    }
}

impl Baseline {
    /// All failures that are played by default, in the order of their kinds.
    #[must_use]
    pub fn scenarios(&self) -> Vec<Scenario> {
        let machines = self.machines();
        let mut all = self.reserve_scenarios();
        let mut played = BTreeSet::new();
        for (attribute, group) in self.groups() {
            if (2..machines.len()).contains(&group.len()) && played.insert(group.clone()) {
                all.push(Scenario::group(&attribute, &group));
            }
        }
        if (3..=MAX_PAIRED).contains(&machines.len()) {
            for (at, first) in machines.iter().enumerate() {
                let pairs = machines[at + 1..].iter().map(|second| vec![*first, *second]);
                all.extend(
                    pairs.filter(|pair| !played.contains(pair)).map(|pair| Scenario::loss(&pair)),
                );
            }
        }
        all.extend(self.service_failures());
        all
    }

    /// The failures that a cluster is expected to survive: the loss of each machine, and saved incidents.
    pub(crate) fn reserve_scenarios(&self) -> Vec<Scenario> {
        let losses = self.machines().into_iter().map(|machine| Scenario::loss(&[machine]));
        losses.chain(self.incidents()).collect()
    }

    /// The failure with a name: `n2`, `n2,n3`, `rack=7`, `service:db` or `incident:backup-night`. The prefixes are
    /// optional.
    ///
    /// # Errors
    /// If nothing with that name can fail.
    pub fn scenario(&self, what: &str) -> Result<Scenario, DrillError> {
        let mut machines = self.machines();
        let spelled = |given: &str| status::spelled_among(machines.iter().copied(), given.trim());
        let named: Vec<String> = what.split(',').map(spelled).collect();
        let Some(unknown) = named.iter().find(|name| !machines.contains(&name.as_str())) else {
            machines.retain(|machine| named.iter().any(|name| name == machine));
            return Ok(Scenario::loss(&machines));
        };
        if let Some(group) = self.groups().get(what) {
            return Ok(Scenario::group(what, group));
        }
        self.service_failures()
            .chain(self.incidents())
            .find(|one| {
                one.what == what || one.what.split_once(':').is_some_and(|(_, name)| name == what)
            })
            .ok_or_else(|| DrillError::Unknown(unknown.clone()))
    }

    /// The machines that have each permanent attribute, by `NAME=VALUE`.
    fn groups(&self) -> BTreeMap<String, Vec<&str>> {
        let mut groups: BTreeMap<String, Vec<&str>> = BTreeMap::new();
        for machine in self.machines() {
            let pairs = BTreeSet::from_iter(attributes::permanent_pairs(self.cib(), machine));
            for (name, value) in pairs.into_iter().filter(|(name, _)| !STATES.contains(name)) {
                groups.entry(format!("{name}={value}")).or_default().push(machine);
            }
        }
        groups
    }

    fn incidents(&self) -> impl Iterator<Item = Scenario> {
        saved::all(self.cib()).map(|(name, faults)| Scenario::incident(name, faults))
    }

    fn service_failures(&self) -> impl Iterator<Item = Scenario> {
        self.services.iter().filter_map(|service| {
            let (node, resource) = service.main_instance()?.clone();
            let event = format!("{} fails on {node}", service.name);
            let fault = Fault::MonitorFails { resource, node, failure: AgentFailure::NOT_RUNNING };
            let what = format!("service:{}", service.name);
            Some(Scenario {
                what,
                kind: DrillKind::Service,
                event,
                faults: vec![TimedFault { at: 0, fault }],
            })
        })
    }
}
