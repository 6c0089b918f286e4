//! Tenures: the times during which one machine may run services for the cluster.
//!
//! A tenure begins when an executor starts after a boot, or after the last tenure has ended. It outlasts restarts of
//! the executor. It ends with a sign-off, a fencing, or the boot. No clock is involved.

use std::collections::{BTreeMap, BTreeSet};

use bincode::{Decode, Encode};
use serde::{Deserialize, Serialize};

use super::Remains;

/// Services by resource, each with the agent and parameters by which it runs.
pub type Services = BTreeMap<String, Remains>;

/// The id of a tenure within its journal.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Encode, Decode, Serialize, Deserialize)]
pub struct Tenure {
    /// Tells a machine from a copy of its disk.
    pub machine: u64,
    pub boot: u64,
    /// Higher for each later tenure.
    pub number: u64,
}

/// The process of an executor, with its tenure.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Encode, Decode, Serialize, Deserialize)]
pub struct Tenant {
    pub journal: u64,
    pub process: u64,
    /// `None` in a life that was imported, derived from a CIB, or begun in a sandbox.
    pub tenure: Option<Tenure>,
}

/// How a tenant is related to another one of the same node.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Relation {
    SameTenure,
    /// A later tenure of the same machine.
    Later,
    Earlier,
    AnotherMachine,
    /// Another process with the same journal: after a restart, after a boot, or on a copy of the disk.
    Unknown,
}

impl Tenant {
    pub fn relation_to(&self, known: &Self) -> Relation {
        if self.journal != known.journal {
            return Relation::AnotherMachine;
        }
        if self.process == known.process {
            return Relation::SameTenure;
        }
        match self.tenure.zip(known.tenure) {
            None => Relation::Unknown,
            Some((own, known)) if own == known => Relation::SameTenure,
            Some((own, known)) if own.machine != known.machine => Relation::AnotherMachine,
            Some((own, known)) if own.number > known.number => Relation::Later,
            Some(_) => Relation::Earlier,
        }
    }
}

/// How far an executor's journal has got.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Encode, Decode)]
pub struct Progress {
    /// The latest plan of which it has an order.
    pub plan: u64,
    /// Its last report.
    pub reported: u64,
    /// Its last report that a leader has called committed.
    pub acknowledged: u64,
}

/// No journal makes the log skip to a higher number of a plan or a report.
pub(crate) const MAX_SKIP: u64 = 1 << 30;

impl Progress {
    /// Whether the log may skip to these numbers.
    pub(crate) fn is_credible(self) -> bool {
        self.plan.max(self.reported).max(self.acknowledged) < MAX_SKIP
    }
}

/// An executor's last word in a tenure. It starts nothing afterwards.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode, Serialize, Deserialize)]
pub struct SignOff {
    pub tenant: Tenant,
    /// The services that it leaves behind. The task of a primary is `promote`.
    pub running: Services,
    /// The resources that have stopped, although the log may not say so.
    pub stopped: BTreeSet<String>,
}

impl SignOff {
    /// A sign-off that names no services. Only the log knows what the executor leaves behind.
    pub fn without_services(tenant: Tenant) -> Self {
        Self { tenant, running: Services::new(), stopped: BTreeSet::new() }
    }
}

/// The values of the option `fencing-reaction`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode, Serialize, Deserialize)]
pub enum Reaction {
    /// Lockstep ends on this node, and stays away.
    Stop,
    /// The machine is restarted at once.
    Panic,
}

/// Why the leader does not let an executor's tenure take part.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub enum Dismissal {
    /// This process has lived through the fencing of its node.
    Fenced(Reaction),
    /// Its services count as stopped. It has to stop them, and may then begin another tenure.
    StopServices,
    /// The cluster knows of the tenure with this number. The executor has to begin a later one.
    Outdated { number: u64 },
    /// Another machine is this node, and answers.
    Namesake,
}

/// How a tenure has ended.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum End {
    SignedOff(SignOff),
    Fenced(Reaction),
    /// This service from before a fencing could not be stopped.
    Stuck {
        resource: String,
    },
    Namesake,
    /// The executor goes on at once, with a tenure after this one.
    Superseded {
        number: u64,
    },
}
