//! Requests to fence a node, whatever its state is.
//!
//! A request stays in the status until it ends, and every plan contains its fencing
//! ([`crate::policy`]). It succeeds with the next fencing of its target. It fails when each node that could
//! operate a device has tried once. The latest result for each node is kept for the requester.

use std::collections::BTreeMap;

use bincode::{Decode, Encode};
use lockstep_engine::graph::GraphAction;

use crate::cluster::attributes::{self, TERMINATE};
use crate::cluster::command::PowerAction;
use crate::cluster::event::What;
use crate::cluster::status::fencing_request;
use crate::cluster::{Cluster, Refusal, status};

/// The meta attribute of a fencing that the engine has not planned itself.
pub(crate) const UNFORESEEN: &str = "lockstep_unforeseen";

/// How a request to fence a node ended.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct RequestResult {
    /// Log index of the end. The result answers all requests for the node before that index.
    pub index: u64,
    pub succeeded: bool,
    /// The executor's report, or the reason for the failure.
    pub detail: String,
}

/// The latest result for each node.
pub(in crate::cluster) type RequestResults = BTreeMap<String, RequestResult>;

impl Cluster {
    /// Whether a request to fence a node is pending.
    pub fn is_fencing_requested(&self, node: &str) -> bool {
        fencing_request::find(&self.cib, node).is_some()
    }

    /// The result of the latest request to fence a node that has ended.
    pub fn request_result(&self, node: &str) -> Option<&RequestResult> {
        self.additions.request_results.get(node)
    }

    pub(in crate::cluster) fn request_fencing(
        &mut self,
        node: String,
        action: Option<PowerAction>,
        news: &mut Vec<What>,
    ) -> Result<(), Refusal> {
        if status::node_id(&self.cib, &node).is_none() {
            return Err(Refusal::UnknownNode(node));
        }
        let results = &mut self.additions.request_results;
        results.retain(|node, _| status::node_id(&self.cib, node).is_some());
        fencing_request::add(&mut self.cib, &node, action.map(PowerAction::name));
        self.show_request_to_engine(&node);
        status::bump(&mut self.cib, "num_updates");
        self.interrupt(&format!("the fencing of {node} was requested"), news);
        news.push(What::FencingRequested { node });
        Ok(())
    }

    /// Lets the engine order the recovery of a member's resources after its fencing. Other nodes must not get the
    /// attribute: the engine would take them for fenced already.
    pub(in crate::cluster) fn show_request_to_engine(&mut self, node: &str) {
        if self.is_fencing_requested(node) && status::member_since(&self.cib, node).is_some() {
            attributes::set_transient(&mut self.cib, node, TERMINATE, Some("true"));
        }
    }

    /// Ends the request that a successful fencing fulfils. A reboot does not fulfil a request for `off`.
    pub(in crate::cluster) fn fulfil_request(&mut self, node: &str, action: &str, detail: &str) {
        let Some(request) = fencing_request::find(&self.cib, node) else {
            return;
        };
        let off = PowerAction::Off.name();
        if request.action != Some(off) || action.eq_ignore_ascii_case(off) {
            self.end_request(node, true, detail);
        }
    }

    /// Counts a failed fencing against the request for its target, and ends the request after the last attempt.
    pub(in crate::cluster) fn count_failed_request(
        &mut self,
        node: &str,
        action: &GraphAction,
        detail: &str,
    ) {
        let Some(failures) = fencing_request::count_failure(&mut self.cib, node) else {
            return;
        };
        if failures < self.possible_operators(node) && !self.gives_up_fencing(action) {
            return;
        }
        self.end_request(node, false, detail);
        attributes::set_transient(&mut self.cib, node, TERMINATE, None);
        let is_online = self.nodes.get(node).is_some_and(|record| record.online);
        // The attempts for a lost node go on.
        if is_online || !status::is_expected(&self.cib, node) {
            self.fencing_failures.remove(node);
        }
    }

    fn end_request(&mut self, node: &str, succeeded: bool, detail: &str) {
        fencing_request::remove(&mut self.cib, node);
        self.forget_planned_fencing(node);
        let result = RequestResult { index: self.index, succeeded, detail: detail.to_owned() };
        self.additions.request_results.insert(node.to_owned(), result);
    }
}
