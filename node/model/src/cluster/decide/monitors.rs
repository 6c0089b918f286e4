//! Applies the reports that answer no order: of recurring monitors, and about services that another agent has left.
//!
//! An executor reports the latter if its agent or parameters changed while the executor was
//! disconnected, or if it was removed from the configuration. It gets the history that it would
//! have if the cluster had seen that. The engine then compares the history with the configuration,
//! and stops the service in order, if it is allowed to.

use lockstep_engine::config::Role;

use crate::cluster::Cluster;
use crate::cluster::event::{self, What};
use crate::cluster::failures::Failure;
use crate::cluster::migrations::traces;
use crate::cluster::nodes::unanswered::note_unanswered;
use crate::cluster::plan::policy::ActionResult;
use crate::cluster::refusal::Refusal;
use crate::cluster::status::recurring::{self, Recorded};
use crate::cluster::status::{self, failures};
use crate::orders::{AgentName, OrderKey, Outcome, REMAINS, Remains, Report, ResultCode};

impl Cluster {
    /// Whether a report about a resource that another agent left running would replace better knowledge.
    fn knows_better(&self, node: &str, resource: &str) -> bool {
        // An inquiry only asks where the resource is.
        let is_in_doubt = self.migrations.inquiries.contains_key(resource)
            && status::failed_at(&self.cib, node, resource).is_some();
        // The report may be from before the repair, and the next plan probes the node anyway.
        self.fencing.was_just_admitted(node)
            // A failure says more, and may call for a fencing.
            || status::last_change_failed(&self.cib, node, resource)
            || is_in_doubt
    }

    /// Applies a report about a resource that another agent left running.
    pub(in crate::cluster) fn learn_what_remains(
        &mut self,
        node: &str,
        report: &Report,
        remains: &Remains,
        news: &mut Vec<What>,
    ) {
        let resource = &report.resource;
        // The answer to a probe came from this agent, not from the configured one.
        status::forget_resource(&mut self.cib.xml, node, resource);
        self.record_what_remains(node, report, remains);
        let mut outcome = report.outcome.clone();
        outcome.output.clear();
        let reason = format!("{resource} runs on {node} by {}", remains.agent);
        news.push(What::Observed {
            node: node.to_owned(),
            key: format!("{resource}_monitor_0"),
            outcome,
        });
        self.interrupt(&reason, news);
    }

    fn record_what_remains(&mut self, node: &str, report: &Report, remains: &Remains) {
        let outcome = &report.outcome;
        let as_started = outcome.code == ResultCode::OK && remains.task != "monitor";
        let task = if as_started { "start" } else { "monitor" };
        // Its state is a fact, and only an agent's complaint counts as a failure.
        let expected = match outcome.code {
            ResultCode::RUNNING_PROMOTED => outcome.code.0,
            _ => ResultCode::OK.0,
        };
        let result = ActionResult {
            rc: outcome.code.0,
            op_status: i32::from(outcome.status as u8),
            expected_rc: expected,
            exit_reason: outcome.reason.clone(),
            transition_key: self.cib.transition_key(report.key, expected),
            last_rc_change: outcome.began_at,
            exec_ms: outcome.exec_ms,
            queue_ms: outcome.queue_ms,
            restart_for: outcome.restart_for.clone(),
            node: node.to_owned(),
        };
        let remains = Remains { task: task.to_owned(), ..remains.clone() };
        self.record_remaining(node, &report.resource, &remains, report.key, &result);
    }

    /// Has a resource probed that a restarted executor has not found any more, although the history says that it runs.
    fn learn_what_is_gone(&mut self, node: &str, resource: &str, news: &mut Vec<What>) {
        if self.cib.role_on(node, resource) != Role::Stopped
            && !status::last_change_failed(&self.cib, node, resource)
        {
            news.append(&mut traces::forget_counterparts(&mut self.cib, node, resource));
            status::forget_resource(&mut self.cib.xml, node, resource);
            self.interrupt(&format!("{resource} no longer runs on {node}"), news);
        }
    }

    /// Applies a report that answers no order, unless its tenure or its recurring operation has ended.
    pub(super) fn observe_in_tenure(&mut self, node: &str, report: &Report, news: &mut Vec<What>) {
        match self.nodes.lives.get(node) {
            Some(life) if !life.phase.is_open() => {}
            Some(_) if report.task == REMAINS && Remains::of(report).is_none() => {
                self.learn_what_is_gone(node, &report.resource, news);
            }
            Some(life) if report.task != REMAINS && report.key.transition <= life.resumed_after => {
            }
            _ => self.observe(node, report, news),
        }
    }

    /// Applies a changed result of a recurring operation.
    pub(in crate::cluster) fn observe(
        &mut self,
        node: &str,
        report: &Report,
        news: &mut Vec<What>,
    ) {
        let Report { resource, outcome, .. } = report;
        if let Some(remains) = Remains::of(report) {
            if !self.knows_better(node, resource) {
                self.learn_what_remains(node, report, &remains, news);
            }
            return;
        }
        let recorded = self.record_observation(node, report, outcome.code.effective());
        if recorded == Recorded::Failure {
            note_unanswered(&mut self.cib, node, resource, outcome);
            self.migrations.doubt_if_gone(&self.cib, &self.plans, node, resource, outcome);
        }
        self.announce_observation(node, report, recorded, news);
    }

    /// Writes the result of a recurring operation to the status, and counts its failure.
    pub(in crate::cluster) fn record_observation(
        &mut self,
        node: &str,
        report: &Report,
        meaning: ResultCode,
    ) -> Recorded {
        let Report { resource, task, interval_ms, outcome, .. } = report;
        let recorded = recurring::record(&mut self.cib.xml, node, report, meaning);
        if recorded == Recorded::Failure {
            let (interval_ms, at) = (*interval_ms, outcome.began_at);
            let failure = Failure { node, resource, task, interval_ms, at };
            failures::count(&mut self.cib.xml, failure, None);
        }
        recorded
    }

    pub(in crate::cluster) fn announce_observation(
        &mut self,
        node: &str,
        report: &Report,
        recorded: Recorded,
        news: &mut Vec<What>,
    ) {
        let Report { resource, task, interval_ms, outcome, .. } = report;
        if recorded != Recorded::Unknown {
            let key = format!("{resource}_{task}_{interval_ms}");
            let reason = format!("{key} on {node}: {}", event::describe(outcome));
            news.push(What::Observed { node: node.to_owned(), key, outcome: outcome.clone() });
            self.interrupt(&reason, news);
        }
    }

    /// Treats a resource as failed, as if a monitor had failed.
    pub(in crate::cluster) fn fail(
        &mut self,
        node: &str,
        resource: &str,
        news: &mut Vec<What>,
    ) -> Result<(), Refusal> {
        if !self.nodes.is_online(node) {
            return Err(Refusal::UnknownNode(node.to_owned()));
        }
        let history = status::resource_history(&self.cib, node, resource);
        let text = |name| Some(self.cib.attr(history?, name)?.to_owned());
        let (Some(class), Some(kind)) = (text("class"), text("type")) else {
            return Err(Refusal::UnknownResource(resource.to_owned()));
        };
        let provider = text("provider");
        let remains = Remains {
            task: failures::PLAYED.to_owned(),
            agent: AgentName { class, provider, kind },
            parameters: Vec::new(),
        };
        let key = OrderKey { transition: self.plans.planned, action: 0 };
        let mut outcome = Outcome::error("Simulated failure");
        outcome.began_at = self.cib.time;
        let result = ActionResult {
            rc: outcome.code.0,
            op_status: 0,
            expected_rc: ResultCode::OK.0,
            exit_reason: outcome.reason.clone(),
            transition_key: self.cib.transition_key(key, ResultCode::OK.0),
            last_rc_change: outcome.began_at,
            exec_ms: 0,
            queue_ms: 0,
            restart_for: None,
            node: node.to_owned(),
        };
        self.record_remaining(node, resource, &remains, key, &result);
        let failure =
            Failure { node, resource, task: failures::PLAYED, interval_ms: 0, at: self.cib.time };
        failures::count(&mut self.cib.xml, failure, None);
        status::bump(&mut self.cib.xml, "num_updates");
        news.push(What::Observed {
            node: node.to_owned(),
            key: format!("{resource}_{}_0", failures::PLAYED),
            outcome,
        });
        self.interrupt(&format!("{resource} is to count as failed"), news);
        Ok(())
    }
}
