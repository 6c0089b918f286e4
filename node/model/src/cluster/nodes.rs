//! The records, lives and removals of nodes.

pub mod cure_policy;
pub(super) mod failing;
mod guests;
pub mod hidden_attributes;
pub(super) mod journals;
pub(super) mod locks;
pub mod prerequisites;
pub mod remote;
pub mod removal;
pub(super) mod renames;
pub(super) mod retries;
pub(super) mod succession;
pub(super) mod unanswered;
pub mod unfit;
pub mod unsteady;

use std::collections::{BTreeMap, BTreeSet};

use bincode::{Decode, Encode};
use lockstep_engine::graph::GraphAction;
use lockstep_engine::value::boolean;

use self::journals::LatestServices;
use self::removal::Removal;
use self::renames::Renames;
use super::cib::Cib;
use super::event::What;
use super::plan::action::{interval_ms, is_on_connection};
use super::plan::kind::{Effect, Kind};
use super::plan::policy::Reached;
use super::refusal::Refusal;
use super::safety::epoch::LogEpoch;
use super::safety::life::{Life, Phase};
use super::status::{self, attributes};
use crate::edit;
use crate::orders::tenure::{Services, Tenant};
use crate::orders::{OrderKey, Outcome};

/// The state of a node's executor.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct NodeRecord {
    /// Its id in the CIB.
    pub id: String,
    /// The id of its executor's journal.
    pub journal: u64,
    /// The id of its executor's process.
    pub incarnation: u64,
    /// The sequence number of its last report that was applied.
    pub applied: u64,
    /// Whether it takes part in the cluster.
    pub online: bool,
}

/// The nodes that have ever joined, or that the configuration reaches by a connection.
#[derive(Clone, Default)]
pub(crate) struct Nodes {
    pub(super) records: BTreeMap<String, NodeRecord>,
    /// The life of each node that has a record.
    pub(super) lives: BTreeMap<String, Life>,
    pub(super) latest_services: LatestServices,
    pub(crate) epoch: LogEpoch,
    /// The names of nodes that were removed or replaced.
    pub(super) removals: BTreeMap<String, Removal>,
    pub(super) renames: Renames,
    /// Remote nodes and guests, as the engine finds them in the CIB.
    pub(super) remote: BTreeMap<String, Reached>,
    /// The resource in which each guest runs.
    pub(super) machines: BTreeMap<String, String>,
}

impl Nodes {
    /// Whether a node is fenced, and may boot by itself. A guest does not.
    pub(super) fn is_fenced_host(&self, cib: &Cib, node: &str) -> bool {
        self.is_in_phase(node, &Phase::Fenced) && self.may_be_on(cib, node)
    }

    /// Whether the machine of a node that is down or fenced counts as a possible target of migrations. That of a guest is
    /// off, and without fencing a silent node counts as empty.
    pub(super) fn may_be_on(&self, cib: &Cib, node: &str) -> bool {
        matches!(self.remote.get(node), None | Some(Reached::Remote)) && cib.is_fencing_enabled()
    }

    /// Number of nodes that may take turns to fence a target; at least 1.
    pub(super) fn possible_operators(&self, target: &str) -> u32 {
        let is_other = |name: &str| name != target && !self.is_remote(name);
        let others = self.records.iter().filter(|(name, record)| record.online && is_other(name));
        u32::try_from(others.count()).unwrap_or(u32::MAX).max(1)
    }

    pub(crate) fn is_online(&self, node: &str) -> bool {
        self.records.get(node).is_some_and(|record| record.online)
    }

    pub(super) fn absent(&self) -> impl Iterator<Item = &str> {
        self.records.iter().filter(|(_, record)| !record.online).map(|(node, _)| node.as_str())
    }

    /// The record of a node, unless it has joined with another process since.
    pub(super) fn record_of_process(
        &self,
        node: &str,
        process: u64,
    ) -> Result<&NodeRecord, Refusal> {
        let record = self.records.get(node).ok_or_else(|| Refusal::UnknownNode(node.to_owned()))?;
        Some(record).filter(|it| it.incarnation == process).ok_or(Refusal::Superseded)
    }

    pub(super) fn is_in_phase(&self, node: &str, phase: &Phase) -> bool {
        self.lives.get(node).is_some_and(|life| life.phase == *phase)
    }

    pub(super) fn is_cut_off(&self, node: &str) -> bool {
        self.lives.get(node).is_some_and(|life| life.is_cut_off)
    }

    /// Whether an executor runs in the boot, and with the journal, with which its node has last joined.
    pub(crate) fn is_same_boot(&self, node: &str, tenant: Tenant) -> bool {
        let boot = |it: Tenant| it.tenure.map(|tenure| (it.journal, tenure.machine, tenure.boot));
        let known = self.lives.get(node).and_then(|life| boot(life.tenant));
        known.is_some() && known == boot(tenant)
    }

    /// Gives a node that joins its place in the configuration, and its record.
    pub(super) fn list_node(
        &mut self,
        cib: &mut Cib,
        node: &str,
        tenant: Tenant,
        acknowledged: u64,
        news: &mut Vec<What>,
    ) {
        // A state of an unlisted node may have the id that this node gets.
        status::forget_unlisted(&mut cib.xml);
        let (id, is_new) = if self.is_remote(node) {
            (node.to_owned(), false)
        } else {
            status::ensure_node(&mut cib.xml, node)
        };
        if is_new {
            cib.configuration_changed(news);
        }
        // Reports of one journal are numbered across restarts of its executor.
        let known = self.records.get(node).filter(|known| known.journal == tenant.journal);
        let applied = known.map_or(acknowledged, |known| known.applied);
        if known.is_none() {
            self.latest_services.insert(node.to_owned(), acknowledged);
        }
        let (journal, incarnation) = (tenant.journal, tenant.process);
        let record = NodeRecord { id, journal, incarnation, applied, online: true };
        self.records.insert(node.to_owned(), record);
    }

    /// Makes sure that no attribute keeps a lost node from being fenced. Such attributes apply again if the node returns.
    pub(super) fn hide_excuses_of_lost_nodes(&self, cib: &mut Cib) {
        let absent = status::states(cib).filter(|(_, state)| !status::is_member(cib, *state));
        let lost = absent.map(|(node, _)| node).filter(|node| {
            !self.is_remote(node)
                && (status::is_expected(cib, node) || !self.records.contains_key(*node))
        });
        for node in lost.map(str::to_owned).collect::<Vec<_>>() {
            attributes::hide_excuses(&mut cib.xml, &node);
        }
    }

    pub(super) fn running_process(&self, node: &str) -> Option<u64> {
        let life = self.lives.get(node).filter(|life| life.phase == Phase::Up);
        life.map(|life| life.tenant.process)
    }

    /// Whether a restart of the executor has left a result without meaning: of a recurring operation that is no longer
    /// repeated, or of an interrupted one that changes nothing.
    pub(super) fn is_void(
        &self,
        node: &str,
        action: &GraphAction,
        order: OrderKey,
        outcome: &Outcome,
    ) -> bool {
        let Some(life) = self.lives.get(node) else {
            return false;
        };
        let has_ended = interval_ms(action) > 0
            && order.transition <= life.resumed_after
            && !is_on_connection(action);
        has_ended || outcome.is_interrupted() && Kind::of(action).row().effect == Effect::None
    }

    /// Whether an order was given to an earlier tenure of a node, or to one that has ended.
    pub(super) fn is_earlier_life(&self, node: &str, order: OrderKey) -> bool {
        let life = self.lives.get(node);
        life.is_some_and(|life| order.transition <= life.joined_after || !life.phase.is_open())
    }

    pub(super) fn can_answer(&self, cib: &Cib, node: &str) -> bool {
        self.is_online(node) && (!self.is_remote(node) || cib.connection(node).is_some())
    }

    /// Whether the configuration forbids any probe.
    pub(super) fn may_skip_probes(&self, cib: &Cib) -> bool {
        let mut constraints =
            edit::section(cib, "constraints").into_iter().flat_map(|all| cib.children(all));
        let is_spared = |node: &String| {
            let name = "resource-discovery-enabled";
            let values =
                [attributes::permanent(cib, node, name), attributes::transient(cib, node, name)];
            values.into_iter().flatten().any(|value| !edit::is_true(value))
        };
        let names_container = || {
            let mut all =
                edit::section(cib, "resources").into_iter().flat_map(|it| cib.descendants(it));
            all.any(|pair| {
                cib.attr(pair, "name") == Some("container")
                    && cib.parent(pair).is_some_and(|set| cib.name(set) == "meta_attributes")
            })
        };
        status::option(cib, "enable-startup-probes").and_then(boolean) == Some(false)
            || names_container()
            || self.remote_names().any(is_spared)
            || constraints
                .any(|one| cib.attr(one, "resource-discovery").is_some_and(|how| how != "always"))
    }

    /// Takes the word of an executor that returns for the marks on its node. A start may never have reached it, and
    /// without a probe the resource would count as running.
    pub(super) fn settle_marks(&self, cib: &mut Cib, node: &str, held: &Services) {
        if !self.may_skip_probes(cib) {
            return;
        }
        for (_, name, _) in cib.marked_resources(|other, _| other == node) {
            if !held.contains_key(&name) && !self.is_remote(&name) {
                status::forget_resource(&mut cib.xml, node, &name);
            }
        }
    }

    pub(super) fn online_members(&self) -> BTreeSet<String> {
        let online =
            self.records.iter().filter(|(node, record)| record.online && !self.is_remote(node));
        online.map(|(node, _)| node.clone()).collect()
    }
}
