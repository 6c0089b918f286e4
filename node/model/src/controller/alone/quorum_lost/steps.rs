//! The stops and demotions of a node without a quorum, with their order and their results.

use std::collections::BTreeSet;

use lockstep_engine::graph::{Graph, GraphAction, GraphActionKind};
use lockstep_engine::task::Task;

use super::Changed;
use crate::cluster::plan::action::{instance, interval_ms, is_on};
use crate::cluster::{Cluster, PendingAction, digest_of};
use crate::controller::assignment::{self, Assignment};
use crate::orders::{Order, OrderKey, ResultCode, SENT_AS, Work};

/// One attempt to stop or demote resources during one loss of quorum.
#[derive(Clone, Copy, Debug)]
pub(super) struct Attempt {
    /// The id of the controller's process that lost quorum.
    pub(super) incarnation: u64,
    /// The time of the loss, by that process's clock.
    pub(super) since_ms: u64,
    pub(super) number: u64,
    /// The latest plan that the controller or its executor knows. The executor refuses orders of earlier plans.
    pub(super) transition: u64,
}

impl Attempt {
    /// The key of the order with this name. Plans without a quorum have no unique numbers, and
    /// executors answer a known order with its earlier result. So the id is derived from the name and
    /// the attempt. The number of an action would mean something else after the next loss. A digest
    /// of the state would not do either: a controller that is behind may have the same state as at an
    /// earlier loss, although services have been started since.
    pub(super) fn key(self, name: &str) -> OrderKey {
        let Self { incarnation, since_ms, number, transition } = self;
        let name = format!("{incarnation} {since_ms} {number} {name}");
        let [a, b, c, d, ..] = digest_of(name.as_bytes());
        OrderKey::unplanned(transition, [a, b, c, d])
    }

    fn key_of(self, action: &GraphAction) -> OrderKey {
        let node = action.node.as_ref().map_or("", |node| &node.name);
        self.key(&format!("{node} {}", action.key))
    }
}

/// One stop, demotion or probe on this node.
#[derive(Clone, Debug)]
pub(super) struct Step {
    pub(super) action: GraphAction,
    pub(super) key: OrderKey,
    /// Indexes of the steps that come first.
    after: BTreeSet<usize>,
    state: State,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum State {
    Open,
    /// A probe has shown that the step is unnecessary.
    Skipped,
    Ended(ResultCode),
}

impl Step {
    fn new(action: GraphAction, attempt: Attempt, after: BTreeSet<usize>) -> Self {
        Self { key: attempt.key_of(&action), action, after, state: State::Open }
    }

    fn resource(&self) -> &str {
        instance(&self.action).unwrap_or_default()
    }

    fn is(&self, task: Task) -> bool {
        self.action.to_task() == task
    }

    fn is_failed_stop(&self) -> bool {
        self.is(Task::Stop) && matches!(self.state, State::Ended(code) if code != ResultCode::OK)
    }

    /// The same action with another task.
    fn as_task(&self, task: Task) -> GraphAction {
        let key = format!("{}_{}_0", self.resource(), task.name());
        GraphAction { task: task.name().to_owned(), key, ..self.action.clone() }
    }
}

/// All steps of an attempt.
#[derive(Debug)]
pub(super) struct Steps {
    attempt: Attempt,
    pub(super) all: Vec<Step>,
    /// The recurring operations that the plan begins on this node.
    monitors: Vec<GraphAction>,
    /// Whether the plan lacks the stop of a resource that has to stop.
    pub(super) is_blocked: bool,
    /// The services that `no-quorum-policy` should stop, and cannot.
    pub(super) unstoppable: Vec<String>,
    /// Resources that a migration may have brought here. They are stopped unless their probe proves them absent.
    pub(super) may_have_arrived: BTreeSet<String>,
}

impl Steps {
    pub(super) fn none(attempt: Attempt) -> Self {
        Self {
            attempt,
            all: Vec::new(),
            monitors: Vec::new(),
            is_blocked: false,
            unstoppable: Vec::new(),
            may_have_arrived: BTreeSet::new(),
        }
    }

    /// The selected actions of a graph on `node`, each with those that come before it, directly or indirectly.
    pub(super) fn of(
        graph: &Graph,
        attempt: Attempt,
        node: &str,
        is_wanted: impl Fn(&GraphAction) -> bool,
    ) -> Self {
        let mut steps = Self::none(attempt);
        let mut place = vec![None; graph.synapses.len()];
        let mut found = Vec::new();
        for (at, synapse) in graph.synapses.iter().enumerate() {
            let action = &synapse.action;
            if action.kind != GraphActionKind::Resource || !is_on(action, node) {
                continue;
            }
            if is_wanted(action) {
                place[at] = Some(found.len());
                found.push(at);
            } else if action.to_task() == Task::Monitor && interval_ms(action) > 0 {
                steps.monitors.push(action.clone());
            }
        }
        steps.all.extend(found.into_iter().map(|at| {
            Step::new(graph.synapses[at].action.clone(), attempt, nearest_before(graph, at, &place))
        }));
        steps
    }

    /// Puts a probe before the steps of the selected resources. Those steps are skipped unless the probe finds the
    /// resource running. After a boot, an agent may be unable to tell, and its stop would fail for the same reason.
    pub(super) fn probe_first(&mut self, is_in_doubt: impl Fn(&str) -> bool) {
        for at in 0..self.all.len() {
            let step = &self.all[at];
            if !is_in_doubt(step.resource()) {
                continue;
            }
            let probe = self.find(step.resource(), Task::Monitor).unwrap_or(self.all.len());
            if probe == self.all.len() {
                self.all.push(Step::new(step.as_task(Task::Monitor), self.attempt, [].into()));
            }
            self.all[at].after.insert(probe);
        }
    }

    /// Marks all steps as not done, with new orders.
    pub(super) fn begin_again(&mut self, number: u64) {
        self.attempt.number = number;
        for step in &mut self.all {
            step.key = self.attempt.key_of(&step.action);
            step.state = State::Open;
        }
    }

    /// The key of the order that ends the executor after the last step.
    pub(super) fn leave_key(&self) -> OrderKey {
        self.attempt.key("leave")
    }

    pub(super) fn has_stop_of(&self, resource: &str) -> bool {
        self.find(resource, Task::Stop).is_some()
    }

    pub(super) fn has(&self, key: OrderKey) -> bool {
        self.all.iter().any(|step| step.key == key)
    }

    /// Takes the result of an order. Returns whether it is news.
    pub(super) fn end(&mut self, key: OrderKey, code: ResultCode) -> bool {
        let is_meant = |step: &Step| step.key == key && step.state == State::Open;
        let Some(at) = self.all.iter().position(is_meant) else {
            return false;
        };
        self.all[at].state = State::Ended(code.effective());
        let step = &self.all[at];
        // A failed demotion is recovered by a stop, as it is with a quorum.
        if step.is(Task::Demote)
            && ![ResultCode::OK, ResultCode::NOT_RUNNING].contains(&code.effective())
            && self.find(step.resource(), Task::Stop).is_none()
        {
            self.all.push(Step::new(step.as_task(Task::Stop), self.attempt, [at].into()));
        }
        while let Some(at) = self.all.iter().position(|step| self.is_unnecessary(step)) {
            self.all[at].state = State::Skipped;
        }
        true
    }

    /// The orders for all steps that do not have to wait for another one, including those that have ended.
    pub(super) fn orders(&self, cluster: &Cluster) -> Vec<Order> {
        let due = self.all.iter().filter(|step| step.state != State::Skipped && self.is_due(step));
        due.filter_map(|step| order(&step.action, step.key, cluster)).collect()
    }

    /// The recurring operations of the instances that were demoted, and keep running.
    pub(super) fn monitor_orders(&self, cluster: &Cluster) -> Vec<Order> {
        let keeps_running = |action: &&GraphAction| {
            let resource = instance(action).unwrap_or_default();
            self.result(resource, Task::Demote) == Some(ResultCode::OK)
                && self.find(resource, Task::Stop).is_none()
        };
        let monitors = self.monitors.iter().filter(keeps_running);
        monitors.filter_map(|action| order(action, self.attempt.key_of(action), cluster)).collect()
    }

    /// The steps that the executor is carrying out.
    pub(super) fn under_way(&self) -> impl Iterator<Item = &Step> {
        self.all.iter().filter(|step| step.state == State::Open && self.is_due(step))
    }

    pub(super) fn pending(&self) -> Vec<PendingAction> {
        self.under_way().map(|step| PendingAction::of(step.key, &step.action)).collect()
    }

    pub(super) fn failed_stop(&self) -> Option<&Step> {
        self.all.iter().find(|step| step.is_failed_stop())
    }

    /// The resources whose stops have succeeded.
    pub(super) fn stopped(&self) -> impl Iterator<Item = &str> {
        let has_stopped =
            |step: &&Step| step.is(Task::Stop) && step.state == State::Ended(ResultCode::OK);
        self.all.iter().filter(has_stopped).map(Step::resource)
    }

    /// What the steps do to their resources.
    pub(super) fn in_words(&self) -> &'static str {
        let only_demotes =
            |step: &Step| step.is(Task::Demote) && !self.has_stop_of(step.resource());
        match (self.all.iter().any(|step| step.is(Task::Stop)), self.all.iter().any(only_demotes)) {
            (true, true) => "stopped or demoted",
            (true, false) => "stopped",
            (false, _) => "demoted",
        }
    }

    /// Adds the resources that are known to be stopped or demoted.
    pub(super) fn note(&self, changed: &mut Changed) {
        for step in &self.all {
            let resource = step.resource().to_owned();
            match (step.action.to_task(), step.state) {
                (Task::Stop, State::Skipped | State::Ended(ResultCode::OK))
                | (Task::Demote | Task::Monitor, State::Ended(ResultCode::NOT_RUNNING)) => {
                    changed.running.remove(&resource);
                    changed.stopped.insert(resource);
                }
                (Task::Demote, State::Skipped | State::Ended(ResultCode::OK)) => {
                    changed.demoted.insert(resource);
                }
                _ => {}
            }
        }
    }

    fn find(&self, resource: &str, task: Task) -> Option<usize> {
        self.all
            .iter()
            .position(|step| step.action.to_task() == task && step.resource() == resource)
    }

    fn result(&self, resource: &str, task: Task) -> Option<ResultCode> {
        match self.all[self.find(resource, task)?].state {
            State::Ended(code) => Some(code),
            State::Open | State::Skipped => None,
        }
    }

    fn is_due(&self, step: &Step) -> bool {
        let mut before = step.after.iter().map(|at| &self.all[*at]);
        before.all(|first| first.state != State::Open && !first.is_failed_stop())
    }

    fn is_unnecessary(&self, step: &Step) -> bool {
        step.state == State::Open
            && self.is_due(step)
            && match self.result(step.resource(), Task::Monitor) {
                None | Some(ResultCode::RUNNING_PROMOTED | ResultCode::FAILED_PROMOTED) => false,
                Some(ResultCode::OK) => step.is(Task::Demote),
                Some(
                    ResultCode::NOT_RUNNING
                    | ResultCode::NOT_INSTALLED
                    | ResultCode::INVALID_PARAMETER,
                ) => true,
                Some(_) => !self.may_have_arrived.contains(step.resource()),
            }
    }
}

fn order(action: &GraphAction, key: OrderKey, cluster: &Cluster) -> Option<Order> {
    let Assignment::Executor { node, mut work } =
        assignment::of(action, cluster, &BTreeSet::new(), |_| true)
    else {
        return None;
    };
    if let Work::Operate(operation) = &mut work
        && operation.parameter(SENT_AS).is_none()
    {
        let sent = cluster.being_sent_as(&node, &operation.resource);
        operation.parameters.extend(sent.map(|sent| (SENT_AS.to_owned(), sent)));
    }
    Some(Order { key, work })
}

/// The steps that come right before a synapse. `place` has the index of each synapse's step.
fn nearest_before(graph: &Graph, synapse: usize, place: &[Option<usize>]) -> BTreeSet<usize> {
    let mut seen = vec![false; place.len()];
    let mut before = BTreeSet::new();
    let mut open = vec![synapse];
    while let Some(at) = open.pop() {
        for &input in &graph.synapses[at].inputs {
            let input = input as usize;
            if input >= place.len() || std::mem::replace(&mut seen[input], true) {
                continue;
            }
            match place[input] {
                Some(step) => drop(before.insert(step)),
                None => open.push(input),
            }
        }
    }
    before
}
