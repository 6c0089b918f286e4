//! Requests to fence a node, whatever its state is.
//!
//! A request stays in the status until it ends, and every plan contains its fencing
//! ([`crate::policy`]). It succeeds with the next fencing of its target. It fails when each node that could
//! operate a device has tried once. The latest result for each node is kept for the requester.

use std::collections::BTreeMap;

use bincode::{Decode, Encode};
use lockstep_engine::graph::GraphAction;

use super::Fencing;
use crate::cluster::cib::Cib;
use crate::cluster::command::PowerAction;
use crate::cluster::nodes::Nodes;
use crate::cluster::status::attributes::TERMINATE;
use crate::cluster::status::{self, attributes, fencing_request};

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

/// Lets the engine order the recovery of a member's resources after its fencing. Other nodes must not get the
/// attribute: the engine would take them for fenced already.
pub(in crate::cluster) fn show_request_to_engine(cib: &mut Cib, node: &str) {
    if fencing_request::find(cib, node).is_some() && status::member_since(cib, node).is_some() {
        attributes::set_transient(&mut cib.xml, node, TERMINATE, Some("true"));
    }
}

impl Fencing {
    /// Ends the request that a successful fencing fulfils. A reboot does not fulfil a request for `off`.
    pub(in crate::cluster) fn fulfil_request(
        &mut self,
        cib: &mut Cib,
        index: u64,
        node: &str,
        action: &str,
        detail: &str,
    ) {
        let Some(request) = fencing_request::find(cib, node) else {
            return;
        };
        let off = PowerAction::Off.name();
        if request.action != Some(off) || action.eq_ignore_ascii_case(off) {
            self.end_request(cib, index, node, true, detail);
        }
    }

    /// Counts a failed fencing against the request for its target, and ends the request after the last attempt.
    pub(in crate::cluster) fn count_failed_request(
        &mut self,
        cib: &mut Cib,
        nodes: &Nodes,
        index: u64,
        node: &str,
        action: &GraphAction,
        detail: &str,
    ) {
        let Some(failures) = fencing_request::count_failure(&mut cib.xml, node) else {
            return;
        };
        if failures < nodes.possible_operators(node) && !self.gives_up_fencing(cib, nodes, action) {
            return;
        }
        self.end_request(cib, index, node, false, detail);
        attributes::set_transient(&mut cib.xml, node, TERMINATE, None);
        let is_online = nodes.is_online(node);
        // The attempts for a lost node go on.
        if is_online || !status::is_expected(cib, node) {
            self.failures.remove(node);
        }
    }

    fn end_request(
        &mut self,
        cib: &mut Cib,
        index: u64,
        node: &str,
        succeeded: bool,
        detail: &str,
    ) {
        fencing_request::remove(&mut cib.xml, node);
        self.forget_planned_fencing(node);
        let result = RequestResult { index, succeeded, detail: detail.to_owned() };
        self.request_results.insert(node.to_owned(), result);
    }

    /// Ends an operator's request for fencing that was given up: the node keeps running, and would not be expected to be fenced
    /// some time later.
    pub(in crate::cluster) fn withdraw_request(
        &mut self,
        cib: &mut Cib,
        nodes: &Nodes,
        action: &GraphAction,
    ) {
        let Some(target) = action.node.as_ref().map(|node| node.name.as_str()) else {
            return;
        };
        let is_online = nodes.is_online(target);
        if is_online && attributes::transient(cib, target, attributes::TERMINATE).is_some() {
            attributes::set_transient(&mut cib.xml, target, attributes::TERMINATE, None);
            self.failures.remove(target);
        }
    }
}
