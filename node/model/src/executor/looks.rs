//! Finds out whether resources of an earlier configuration still run, and reports them.
//!
//! A probe is for the agent that is configured. Where another one may have left something running, that
//! one is asked first: what it says is the answer, and the cluster learns whose service it is. What no
//! probe asks about, because it is not configured any more, a restarted executor asks
//! about by itself.

use super::holdings;
use super::{Effects, Executor, Job, JobKind, LOOK_AFTER_MS};
use crate::orders::tenure::Services;
use crate::orders::{
    Inventory, Operation, Order, OrderKey, Outcome, REMAINS, Remains, Report, ResultCode, Status,
    Stock, Work,
};

impl Executor {
    /// Plans to ask about the resources that no plan will have asked about by then. Called when
    /// there is a leader.
    pub(super) fn plan_looks(&mut self, now_ms: u64) {
        if self.holdings.has_unseen() {
            let at = now_ms.saturating_add(LOOK_AFTER_MS);
            self.look_at_ms.get_or_insert(at);
        }
    }

    pub(super) fn queue_due_looks(&mut self, now_ms: u64) {
        if self.look_at_ms.is_none_or(|at| at > now_ms) {
            return;
        }
        self.look_at_ms = None;
        for resource in self.holdings.unseen() {
            let look = Job {
                what: JobKind::Look(resource.clone()),
                queued_at_ms: now_ms,
                not_before_ms: now_ms,
            };
            self.enqueue(resource, look);
        }
    }

    /// Brings the planned questions forward.
    pub(super) fn look_now(&mut self, now_ms: u64, out: &mut Effects) {
        self.look_at_ms = self.look_at_ms.map(|_| now_ms);
        self.queue_due_looks(now_ms);
        for resource in self.holdings.unseen() {
            self.advance(now_ms, &resource, out);
        }
    }

    /// Whether an agent has yet to say if a resource of an earlier executor still runs.
    pub(super) fn is_looking(&self) -> bool {
        self.jobs().any(|job| matches!(job.what, JobKind::Look(_)))
    }

    /// Whether a resource runs here that the leader did not know of when it gave this order.
    pub(super) fn has_news_for(&self, order: &Job) -> bool {
        self.found_ms.is_some_and(|found_ms| found_ms >= order.queued_at_ms)
            || self.outbox.values().any(|report| Remains::of(report).is_some())
    }

    /// The probe that shows whether an agent finds its service under another name. `None` if the service does not run here.
    pub fn probe_as(&self, old: &str, new: &str) -> Option<Operation> {
        let mut probe = self.holdings.question(old).filter(|_| self.holdings.runs(old))?;
        // An agent may ask the cluster about itself. Then the tools need both names.
        probe.parameters.push(("CRM_meta_lockstep_present_name".to_owned(), old.to_owned()));
        Some(Operation { resource: new.to_owned(), ..probe })
    }

    /// A probe for each service that runs here, with the parameters of its start.
    pub fn probes_of_running(&self) -> impl Iterator<Item = Operation> {
        self.holdings.running().filter_map(|(resource, _)| self.holdings.question(&resource))
    }

    /// All jobs that run or wait.
    pub(super) fn jobs(&self) -> impl Iterator<Item = &Job> {
        let waiting = self.lanes.values().flat_map(|lane| &lane.waiting);
        self.running.values().map(|running| &running.job).chain(waiting)
    }

    /// The result of a probe that the holder of the resource answered. That the service of another agent
    /// runs is an error, also to a controller that does not understand more: it has that stopped.
    pub(super) fn answer(&self, order: &Order, outcome: &Outcome) -> Outcome {
        let mut answer = outcome.clone();
        let (Work::Operate(operation), Some((_, held))) =
            (&order.work, self.holdings.remains(order.work.resource()))
        else {
            return answer;
        };
        let code = match outcome.code.effective() {
            _ if held.agent == operation.agent => return answer,
            ResultCode::OK => ResultCode::UNKNOWN_ERROR,
            ResultCode::RUNNING_PROMOTED => ResultCode::FAILED_PROMOTED,
            _ => return answer,
        };
        let reason = format!("it is still running under its previous agent, {}", held.agent);
        let told = Outcome::new(code, outcome.status, reason);
        (answer.code, answer.reason) = (told.code, told.reason);
        answer
    }

    /// Tells by whom a resource runs, or may run.
    pub(super) fn report_remains(&mut self, resource: &str, outcome: Outcome, out: &mut Effects) {
        if let Some((held_by, remains)) = self.holdings.remains(resource) {
            let what = (resource.to_owned(), REMAINS.to_owned(), 0);
            self.report(held_by, true, what, remains.told_with(outcome), out);
        }
    }

    /// All resources that run here, or may be about to.
    pub(super) fn all_running(&self) -> Services {
        let starting = self.jobs().filter_map(|job| match &job.what {
            JobKind::Order(Order { work: Work::Operate(operation), .. }) => {
                holdings::starting(operation)
            }
            _ => None,
        });
        self.expected().into_iter().chain(self.holdings.running()).chain(starting).collect()
    }

    /// Lists them for a controller without quorum.
    pub(super) fn inventory(&self, question: OrderKey) -> Report {
        let inventory =
            Inventory { newest_transition: self.newest_transition, running: self.all_running() };
        Report {
            sequence: 0,
            key: question,
            repeated: false,
            resource: String::new(),
            task: REMAINS.to_owned(),
            interval_ms: 0,
            outcome: Stock { inventory, roles: self.known_roles() }.told(),
        }
    }

    /// The reports that no leader has acknowledged. One that has found a service before the latest boot now says that it is
    /// gone: nothing else in it tells the cluster that it is about an earlier tenure.
    pub(super) fn unacknowledged(&self) -> Vec<Report> {
        let ended = self.holdings.before_boot();
        let mut reports = Vec::from_iter(self.outbox.values().cloned());
        for report in
            reports.iter_mut().filter(|it| it.task == REMAINS && ended.contains(&it.resource))
        {
            report.outcome = gone();
        }
        reports
    }

    /// Notes that nothing runs any more of what was held: an executor that is started next must know.
    pub(super) fn report_gone(&mut self, resource: &str, out: &mut Effects) {
        let what = (resource.to_owned(), REMAINS.to_owned(), 0);
        self.report(OrderKey::NONE, true, what, gone(), out);
    }
}

fn gone() -> Outcome {
    Outcome::new(ResultCode::NOT_RUNNING, Status::Done, "")
}
