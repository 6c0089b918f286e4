//! Adds a leader's records to the log, and passes commands on to the leader.

use lockstep_consensus::group::Input as GroupInput;
use lockstep_daemon::host::fabric::{FromController, ToController};
use lockstep_model::cluster::Cluster;
use lockstep_model::cluster::command::{Command, RequestId, Submission};
use lockstep_model::cluster::store::Record;
use lockstep_model::controller::{Input, Interceptor};

use super::super::bugs::Bug;
use super::super::moments::Moment;
use super::super::network::{End, LinkId, Parcel};
use super::super::world::{Event, MachineId, Part, World};
use super::{Open, PassedOn};

/// Time limit for the answer to a request that was passed on.
const ANSWER_US: u64 = 10_000_000;

impl World {
    /// Has a leader's record replicated.
    pub(super) fn propose(&mut self, machine: MachineId, record: &Record) {
        let id = self.number();
        let Some(controller) = self.controller(machine) else {
            return;
        };
        if controller.group.role().term > record.term() {
            return;
        }
        let (data, decided) = (record.encode().into(), controller.core.decided().to_vec());
        if controller.disk_full {
            return self.not_proposed(machine);
        }
        controller.open.insert(id, Open::Own);
        decided.iter().for_each(|it| self.check_proposal(machine, it));
        if decided.iter().any(|it| it.command.is_plan()) {
            self.passes(Moment::Plan, machine, None);
        }
        self.checks.log.proposes(&data, decided);
        // Not at once, and in order: the core and the group are different threads.
        let process = self.process(machine, Part::Controller);
        self.after(50, Event::GroupInput(process, GroupInput::Propose { id, data }));
    }

    pub(super) fn not_proposed(&mut self, machine: MachineId) {
        if self.bug != Some(Bug::LoseRefusals) {
            self.core_hears_soon(machine, Input::NotProposed);
        }
    }

    pub(in super::super) fn core_hears_soon(&mut self, machine: MachineId, input: Input) {
        if let Some(controller) = self.controller(machine) {
            controller.inbox.push_back(input);
            let process = self.process(machine, Part::Controller);
            self.after(10, Event::CoreWake(process));
        }
    }

    /// Changes the commands of a leader as the run's bug, or its switches, ask for.
    pub(super) fn interceptor(&self, machine: MachineId) -> Interceptor {
        let forgets_stops = self.bug == Some(Bug::OvertakeStop);
        let (has_unnamed_workers, panics) = (self.has_unnamed_workers, self.panics_of(machine));
        Box::new(move |cluster, mut command| {
            panics.strike(&command);
            if forgets_stops {
                forget_stops(cluster, &mut command);
            }
            Some(command)
                .filter(|it| !(has_unnamed_workers && matches!(it, Command::Workers { .. })))
        })
    }

    /// Passes a command on to the leader.
    pub(super) fn forward(&mut self, machine: MachineId, submission: &Submission) {
        let (number, until_us) = (self.number(), self.now + ANSWER_US);
        let Some(controller) = self.controller(machine) else {
            return;
        };
        let leader = controller.group.role().leader.map(|leader| leader as usize - 1);
        let line = leader.and_then(|to| Some((to, *controller.lines.get(&to)?)));
        let Some((to, line)) = line else {
            return submission.request.into_iter().for_each(|it| self.client_refused(it));
        };
        let passed = submission.request.map(|request| (number, PassedOn { to, request, until_us }));
        controller.passed_on.extend(passed);
        let message = ToController::Propose { number, entry: submission.encode() };
        self.send(line, End::Caller, Parcel::ToController(message));
    }

    /// Another controller passes a command on.
    pub(in super::super) fn propose_for(
        &mut self,
        machine: MachineId,
        link: LinkId,
        number: u64,
        entry: Vec<u8>,
    ) {
        let submission = Submission::decode(&entry).expect("a controller has encoded it");
        if let Some(controller) = self.controller(machine) {
            controller.forwarded.extend(submission.request.map(|it| (it, (link, number))));
        }
        self.core_hears(machine, Input::Forwarded(Box::new(submission)));
    }

    /// Tells the controller that has passed a request on whether it was declined.
    pub(super) fn answer_forwarded(
        &mut self,
        machine: MachineId,
        request: RequestId,
        why: Option<&str>,
    ) {
        let sender = self.controller(machine).and_then(|it| it.forwarded.remove(&request));
        if let Some((link, number)) = sender {
            let refused = why.map(str::to_owned);
            let answer = FromController::Proposed { number, refused, is_final: false };
            self.send(link, End::Callee, Parcel::FromController(answer));
        }
    }

    /// Handles the leader's answer to a request that was passed on.
    pub(in super::super) fn proposed(
        &mut self,
        machine: MachineId,
        _link: LinkId,
        number: u64,
        refused: Option<String>,
    ) {
        let passed = self.controller(machine).and_then(|it| it.passed_on.remove(&number));
        if let Some(passed) = passed.filter(|_| refused.is_some()) {
            self.client_refused(passed.request);
        }
    }

    pub(in super::super) fn line_connected(
        &mut self,
        machine: MachineId,
        to: MachineId,
        link: LinkId,
    ) {
        if let Some(controller) = self.controller(machine) {
            controller.lines.insert(to, link);
        }
    }

    pub(in super::super) fn line_gone(&mut self, machine: MachineId, to: MachineId) {
        let Some(controller) = self.controller(machine) else {
            return;
        };
        controller.lines.remove(&to);
        // Their clients keep waiting for the log.
        controller.passed_on.retain(|_, passed| passed.to != to);
    }

    /// A client asks this controller.
    pub(in super::super) fn submit(
        &mut self,
        machine: MachineId,
        command: Command,
    ) -> Option<RequestId> {
        let at = self.agreed_date(machine);
        let count = self.number();
        let controller = self.controller(machine)?;
        let command = match command {
            Command::ConfirmFenced { node } => controller.core.cluster().confirmation(node),
            command => command,
        };
        let request = RequestId {
            controller: machine as u64 + 1,
            number: controller.incarnation.wrapping_add(count),
        };
        let submission = Box::new(Submission::request(at, request, command));
        self.core_hears_soon(machine, Input::Submit(submission));
        Some(request)
    }
}

fn forget_stops(cluster: &Cluster, command: &mut Command) {
    if let (Command::Overtake { under_way, .. }, Some(plan)) = (command, cluster.transition()) {
        under_way.retain(|it| plan.action_of(it.key).is_none_or(|action| action.task != "stop"));
    }
}
