//! The parts of the state besides the CIB and the graphs, and their changes.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use bincode::{Decode, Encode};

use super::StoreError::{self, Misfit};
use crate::cluster::changelog::Change;
use crate::cluster::command::ControllerId;
use crate::cluster::fencing::loops::FencingLoops;
use crate::cluster::fencing::records::FencingRecord;
use crate::cluster::fencing::requests::RequestResult;
use crate::cluster::migrations::inquiries::Inquiry;
use crate::cluster::migrations::senders::Migration;
use crate::cluster::nodes::removal::Removal;
use crate::cluster::nodes::renames::Rename;
use crate::cluster::panics::Panic;
use crate::cluster::plan::agreement::{Divergence, Reported};
use crate::cluster::plan::history::Ending;
use crate::cluster::plan::orders::Given;
use crate::cluster::plan::policy::{Digest, Reached};
use crate::cluster::rollout::Rollout;
use crate::cluster::rotation::Rotation;
use crate::cluster::safety::epoch::LogEpoch;
use crate::cluster::safety::ledger::Claim;
use crate::cluster::safety::life::Life;
use crate::cluster::{Cluster, Leadership, NodeRecord};
use crate::orders::OrderKey;

/// Declares each part with the type of its changes, and its place in [`Cluster`].
macro_rules! tables {
    ($($name:ident($change:ty) = $($field:tt).+;)*) => {
        /// A change of one part. The order of the variants belongs to the log's format.
        #[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
        pub(super) enum TableChange {
            $($name($change),)*
        }

        pub(super) fn between(old: &Cluster, new: &Cluster) -> Vec<TableChange> {
            let mut all = Vec::new();
            $(all.extend(<$change>::between(&old.$($field).+, &new.$($field).+).into_iter().map(TableChange::$name));)*
            all
        }

        impl TableChange {
            pub(super) fn apply(self, to: &mut Cluster) -> Result<(), StoreError> {
                let (fits, name) = match self {
                    $(Self::$name(change) => (change.apply(&mut to.$($field).+), stringify!($($field).+)),)*
                };
                fits.ok_or(Misfit(name))
            }
        }
    };
}

tables! {
    Leadership(Value<Option<Leadership>>) = leadership;
    Level(Value<u16>) = versions.level;
    Announced(Row<ControllerId, u16>) = versions.said;
    IsConfigured(Value<bool>) = cib.is_configured;
    Time(Value<i64>) = cib.time;

    Planned(Value<u64>) = plans.planned;
    Wanted(Value<Option<String>>) = plans.wanted;
    Digests(Row<u64, BTreeMap<ControllerId, Reported>>) = plans.agreement.reports;
    Diverged(Row<ControllerId, Divergence>) = plans.agreement.diverged;
    Endings(Row<u64, Ending>) = plans.endings.all;
    Orders(Row<OrderKey, Given>) = plans.orders.open;

    Records(Row<String, NodeRecord>) = nodes.records;
    Lives(Row<String, Life>) = nodes.lives;
    LatestServices(Row<String, u64>) = nodes.latest_services;
    Epoch(Value<LogEpoch>) = nodes.epoch;
    Removals(Row<String, Removal>) = nodes.removals;
    Renames(Row<String, VecDeque<Rename>>) = nodes.renames;
    Remote(Row<String, Reached>) = nodes.remote;
    Machines(Row<String, String>) = nodes.machines;

    Arrivals(Row<(String, String), String>) = migrations.arrivals;
    Strays(Row<(String, String), String>) = migrations.strays;
    Senders(Row<String, BTreeSet<Migration>>) = migrations.senders;
    Inquiries(Row<String, Inquiry>) = migrations.inquiries;

    FencingFailures(Row<String, u32>) = fencing.failures;
    Fencings(Splice<FencingRecord>) = fencing.history.0;
    FencingLoops(Value<FencingLoops>) = fencing.loops;
    RequestResults(Row<String, RequestResult>) = fencing.request_results;

    Claims(Row<String, BTreeMap<String, Claim>>) = claims.ledger.0;
    Changelog(Splice<Change>) = changelog.0;
    Messages(Row<u64, String>) = messages;
    Rollout(Value<Rollout>) = rollout;
    Rotation(Value<Rotation>) = rotation;
    TicketHolders(Row<String, BTreeSet<String>>) = ticket_holders;
    Panics(Row<Digest, Panic>) = panics;
}

impl TableChange {
    /// The order that this gives.
    pub(super) fn given_order(&self) -> Option<OrderKey> {
        match self {
            Self::Orders(Row(key, Some(_))) => Some(*key),
            _ => None,
        }
    }
}

/// The replacement of a whole part.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub(super) struct Value<T>(Box<T>);

impl<T: Clone + PartialEq> Value<T> {
    fn between(old: &T, new: &T) -> Option<Self> {
        (old != new).then(|| Self(Box::new(new.clone())))
    }

    fn apply(self, to: &mut T) -> Option<()> {
        *to = *self.0;
        Some(())
    }
}

/// A row that is put into a table, or deleted.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub(super) struct Row<K, V>(K, Option<Box<V>>);

impl<K: Clone + Ord, V: Clone + PartialEq> Row<K, V> {
    fn between(old: &BTreeMap<K, V>, new: &BTreeMap<K, V>) -> Vec<Self> {
        let deleted = |(key, _): (&K, &V)| Self(key.clone(), None);
        let (mut changes, mut old) = (Vec::new(), old.iter().peekable());
        for (key, row) in new {
            changes.extend(std::iter::from_fn(|| old.next_if(|it| it.0 < key)).map(deleted));
            if old.next_if(|it| it.0 == key).is_none_or(|it| it.1 != row) {
                changes.push(Self(key.clone(), Some(Box::new(row.clone()))));
            }
        }
        changes.extend(old.map(deleted));
        changes
    }

    fn apply(self, to: &mut BTreeMap<K, V>) -> Option<()> {
        match self {
            Self(key, Some(row)) => drop(to.insert(key, *row)),
            Self(key, None) => drop(to.remove(&key)?),
        }
        Some(())
    }
}

/// The change of a list that grows at its end.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub(super) struct Splice<T> {
    /// Places in the old list, in ascending order.
    removed: Vec<usize>,
    appended: Vec<T>,
}

impl<T: Clone + PartialEq> Splice<T> {
    fn between(old: &VecDeque<T>, new: &VecDeque<T>) -> Option<Self> {
        let mut new = new.iter().peekable();
        let gone = old.iter().enumerate().filter(|(_, item)| new.next_if_eq(item).is_none());
        let removed = Vec::from_iter(gone.map(|(place, _)| place));
        let appended = Vec::from_iter(new.cloned());
        (!removed.is_empty() || !appended.is_empty()).then_some(Self { removed, appended })
    }

    fn apply(self, to: &mut VecDeque<T>) -> Option<()> {
        self.removed.into_iter().rev().try_for_each(|place| to.remove(place).map(drop))?;
        to.extend(self.appended);
        Some(())
    }
}
