//! Finds out why a node was fenced.
//!
//! The plan that fenced it has deleted the node's history, but the plan's input is saved.

use bincode::{Decode, Encode};
use lockstep_engine::parse::{Document, Limits, SharedText};

use super::records::FencingRecord;
use crate::cluster::nodes::unsteady::{BY_HYPERVISOR, STALLED, UNWRITABLE};
use crate::cluster::plan::Plans;
use crate::cluster::status::{self, attributes, base_name, fencing_request};
use crate::cluster::view::{self, Role};

/// Number of saved inputs to look at. The next plan may begin in the same second as the fencing ended.
const INPUTS: usize = 2;

/// Why a node was fenced.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub enum FencingCause {
    /// The others lost it.
    Lost,
    /// An operation failed there, most often a stop.
    Failed {
        /// The resource.
        resource: String,
        /// `stop`, `monitor`, …
        task: String,
        /// What the agent said about it.
        said: Option<String>,
    },
    /// An operator or a program asked for it.
    Requested,
}

impl FencingCause {
    /// The resource whose failure it is.
    pub(in crate::cluster) fn resource(&self) -> Option<&str> {
        match self {
            Self::Failed { resource, .. } => Some(resource),
            Self::Lost | Self::Requested => None,
        }
    }
}

/// The inputs of the plan that may have fenced a node, the latest first.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct BeforeFencing(Vec<SharedText>);

/// Finds the saved inputs from which a fencing was planned.
pub(in crate::cluster) fn before(plans: &Plans, fencing: &FencingRecord) -> BeforeFencing {
    let earlier = plans.history.records().rev().filter(|plan| plan.head.now <= fencing.at);
    BeforeFencing(earlier.take(INPUTS).map(|plan| plan.input.clone()).collect())
}

impl BeforeFencing {
    /// For tests.
    pub fn told(cib: &str) -> Self {
        Self(vec![std::sync::Arc::<str>::from(cib).into()])
    }

    /// Why the node was fenced; `None` if that is no longer known.
    pub fn cause(&self, node: &str) -> Option<FencingCause> {
        self.inputs().find_map(|cib| cause(&cib, node))
    }

    /// A resource that was promoted on the node.
    pub fn promoted_on(&self, node: &str) -> Option<String> {
        let cib = self.inputs().find(|cib| status::is_expected(cib, node))?;
        let promoted = view::resources(&cib).into_iter().find(|resource| {
            resource.active.iter().any(|on| on.node == node && on.role == Role::Promoted)
        });
        promoted.map(|resource| resource.id)
    }

    /// Whether the node's executor had reported that it could not write to its disk.
    pub fn had_bad_disk(&self, node: &str) -> bool {
        self.inputs().any(|cib| {
            [UNWRITABLE, STALLED].iter().any(|mark| {
                attributes::of_last_life(&cib, node, mark).is_some_and(|it| it != BY_HYPERVISOR)
            })
        })
    }

    fn inputs(&self) -> impl Iterator<Item = Document> {
        self.0
            .iter()
            .filter_map(|cib| Document::parse(cib.joined().as_bytes(), &Limits::default()).ok())
    }
}

/// Why a plan that is made from this CIB fences a node.
pub(super) fn cause(cib: &Document, node: &str) -> Option<FencingCause> {
    if !status::is_expected(cib, node) {
        return fencing_request::find(cib, node).map(|_| FencingCause::Requested);
    }
    let state = status::find_state(cib, node)?;
    if !status::is_member(cib, state) {
        return Some(FencingCause::Lost);
    }
    if attributes::is_fencing_asked(cib, node) {
        return Some(FencingCause::Requested);
    }
    failure_on(cib, node)
}

/// The failed operation that is most likely to get a node fenced.
pub(super) fn failure_on(cib: &Document, node: &str) -> Option<FencingCause> {
    let histories = status::histories(cib, status::find_state(cib, node)?);
    let entries = histories
        .flat_map(|(name, history)| status::entries(cib, history).map(move |entry| (name, entry)));
    let mut failed: Vec<_> = entries.filter(|(_, entry)| entry.has_failed()).collect();
    // Only a failed stop leads to fencing by default.
    failed.sort_by_key(|(_, entry)| (entry.task() != "stop", std::cmp::Reverse(entry.call())));
    let (resource, entry) = failed.into_iter().next()?;
    let said = cib.attr(entry.element, "exit-reason").filter(|said| !said.is_empty());
    Some(FencingCause::Failed {
        resource: base_name(resource).to_owned(),
        task: entry.task().to_owned(),
        said: said.map(str::to_owned),
    })
}
