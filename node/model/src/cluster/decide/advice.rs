//! Takes in what agents recommend, and keeps the monitors that the cluster adds from restarting one-shot actions.

use std::collections::BTreeSet;

use lockstep_engine::config::advice::ADDED;
use lockstep_engine::graph::GraphAction;
use lockstep_engine::time::Timestamp;

use crate::cluster::event::What;
use crate::cluster::plan::action::{expected_code, instance, meta};
use crate::cluster::plan::policy::guarded;
use crate::cluster::{Cluster, status};
use crate::completion::{self, FOUND};
use crate::orders::{Advice, Outcome, Report, ResultCode, Status};

const NOT_FOUND: &str = "its agent has not found it since its start";

impl Cluster {
    /// Nodes may have different versions of an agent, so the advice stays with the node that gave it first. A remote node
    /// may belong to a tenant, and only counts until a member has spoken.
    pub(super) fn take_advice(&mut self, node: &str, advice: &Advice, news: &mut Vec<What>) {
        let rank =
            |node: &str| (status::node_id(&self.cib, node).is_some(), !self.nodes.is_remote(node));
        match completion::adviser(&self.cib, &advice.agent) {
            _ if advice.unfences && self.nodes.is_remote(node) => return,
            Some(adviser) if adviser != node && rank(adviser) >= rank(node) => return,
            Some(adviser) if adviser == node && completion::is_known(&self.cib, advice) => return,
            _ => status::bump(&mut self.cib.xml, "num_updates"),
        }
        let now = Timestamp::utc(self.cib.time);
        let before = guarded(|| completion::additions(&self.cib, now));
        completion::record(&mut self.cib.xml, node, advice);
        completion::add_options(&mut self.cib.xml);
        if guarded(|| completion::additions(&self.cib, now)) != before {
            self.interrupt(&format!("{} recommends operations", advice.agent), news);
        }
    }

    /// A plan follows, so this asks for none.
    pub(super) fn name_workers(&mut self, nodes: &BTreeSet<String>) {
        completion::set_workers(&mut self.cib.xml, nodes);
        status::bump(&mut self.cib.xml, "num_updates");
    }

    /// Turns the first result of an added monitor into a success, unless such a monitor has ever found the service there.
    /// The executor only reports changes, so a service that appears later is watched from then on.
    pub(super) fn spare_one_shot(
        &mut self,
        node: &str,
        action: &GraphAction,
        outcome: &mut Outcome,
    ) {
        let resource =
            instance(action).filter(|_| meta(action, &ADDED.replace('-', "_")).is_some());
        let Some(history) = resource.and_then(|it| status::resource_history(&self.cib, node, it))
        else {
            return;
        };
        let has_run =
            matches!(outcome.status, Status::Done | Status::Timeout) && !outcome.is_unkillable();
        if outcome.has_found_service() {
            self.cib.xml.set_attr(history, FOUND, "true");
        } else if has_run && self.cib.attr(history, FOUND) != Some("true") {
            self.cib.xml.set_attr(history, FOUND, "false");
            (outcome.code, outcome.status) = (ResultCode(expected_code(action)), Status::Done);
            NOT_FOUND.clone_into(&mut outcome.reason);
        }
    }

    /// Notes that a later run of a monitor has found a service that the first one had missed.
    pub(super) fn note_late_finding(&mut self, node: &str, report: &Report) {
        if report.outcome.has_found_service()
            && let Some(history) = status::resource_history(&self.cib, node, &report.resource)
            && self.cib.attr(history, FOUND).is_some()
        {
            self.cib.xml.set_attr(history, FOUND, "true");
        }
    }
}
