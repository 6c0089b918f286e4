//! Restores the first configuration as `cib.xml` on a stopped cluster. The controllers agree on it when they start, as
//! in `daemon::start_up`.

use lockstep_daemon::host::founding::offers::{
    CibVersion, Offer, OfferedFile, Present, Round, Source, Step,
};
use lockstep_model::cluster::Refusal;
use lockstep_model::cluster::command::{Command, RequestId};
use lockstep_model::controller::Input;

use super::super::bugs::Bug;
use super::super::check::COMMANDS_RULE;
use super::super::controller::JOIN_WAIT_MS;
use super::super::excuses::Excuse;
use super::super::world::{MachineId, World, note};
use super::RunbookEvent;

/// Time after which a controller proposes its file again, in microseconds.
const PROPOSE_AGAIN_US: u64 = 2_000_000;

/// The operator's copy of a configuration.
#[derive(Debug, Default)]
pub(super) struct Backup {
    cib: Vec<u8>,
    /// Whether it was restored, and no controller has used it or given it up yet.
    is_due: bool,
}

/// The work of a controller that has found a restored file. It proposes no plan meanwhile.
#[derive(Debug, Default)]
pub(crate) struct StartUp {
    quorum_since_us: Option<u64>,
    /// The latest proposal of the file, and its time.
    proposed: Option<(RequestId, u64)>,
}

impl World {
    pub(super) fn make_backup(&mut self) {
        let cib = self.configuration.to_xml().into_bytes();
        if let Some(runbooks) = &mut self.runbooks {
            runbooks.backup.cib = cib;
        }
    }

    pub(super) fn stop_and_restore(&mut self) {
        let stopped_us = self.stop_cluster(300_000);
        self.after_step(stopped_us, RunbookEvent::Restore);
    }

    /// Like `pcs config restore`, this refuses while a controller runs.
    pub(super) fn restore_backup(&mut self) {
        let is_stopped = self.machines.iter().all(|machine| machine.controller.is_none());
        if let Some(runbooks) = self.runbooks.as_mut().filter(|_| is_stopped) {
            runbooks.backup.is_due = true;
            note!(self, "the backup is restored");
            for machine in &mut self.machines[..self.scenario.controllers] {
                machine.has_restored_file = true;
            }
        }
    }

    /// Lets a controller with a restored file ask the others for their offers.
    pub(crate) fn continue_start_up(&mut self, machine: MachineId) {
        let (now, last) = (self.now, self.checks.log.last());
        let Some(controller) = self.controller(machine) else { return };
        let cluster = controller.core.cluster();
        let is_current = controller.role.leader.is_some() && cluster.index() >= last;
        let Some(start_up) = controller.start_up.as_mut().filter(|_| is_current) else { return };
        if start_up.proposed.is_some_and(|(_, at_us)| now < at_us + PROPOSE_AGAIN_US) {
            return;
        }
        let waited_ms = (now - *start_up.quorum_since_us.get_or_insert(now)) / 1_000;
        let (members, present) = (controller.group.members(), Present::of(cluster));
        let expected = Some(cluster.epoch());

        let others = members.ids().into_iter().map(|id| id as MachineId - 1);
        let others = others.filter(|other| *other != machine && self.answers(machine, *other));
        let offers: Vec<_> = [machine].into_iter().chain(others).map(|at| self.offer(at)).collect();
        let round = Round {
            offers: &offers,
            members: &members,
            present,
            waited_ms,
            join_wait_ms: JOIN_WAIT_MS,
        };
        match round.next_step() {
            Step::Propose | Step::BeginEmpty => {
                let cib = self.runbooks.as_ref().map(|all| all.backup.cib.clone());
                let command = Command::ReplaceConfig { expected, cib: cib.unwrap_or_default() };
                let request = self.submit(machine, command);
                if let Some(start_up) = self.start_up(machine) {
                    start_up.proposed = request.map(|request| (request, now));
                }
            }
            // The daemon reports a file that it gives up.
            Step::Accept { .. } => {
                let is_given_up =
                    self.checks.excuses.grant(Excuse::BackupGivenUp, round.is_overdue());
                self.end_start_up(machine, is_given_up);
            }
            Step::Wait | Step::Blocked { .. } => {}
        }
    }

    /// A request of this controller was applied, which may have been for its file.
    pub(crate) fn start_up_hears(
        &mut self,
        machine: MachineId,
        request: RequestId,
        outcome: &Result<(), Refusal>,
    ) {
        let proposed = self.start_up(machine).and_then(|start_up| start_up.proposed);
        if outcome.is_ok() && proposed.is_some_and(|(own, _)| own == request) {
            note!(self, "the cluster takes its configuration from the file of n{}", machine + 1);
            self.end_start_up(machine, true);
            if self.is_over() {
                self.configure_last();
            }
        }
    }

    fn offer(&self, machine: MachineId) -> (String, Offer) {
        let state = &self.machines[machine];
        let file =
            OfferedFile { source: Source::Restored, version: CibVersion::default(), refusal: None };
        let is_offered = state.has_restored_file && self.bug != Some(Bug::IgnoreBackup);
        (state.name.clone(), if is_offered { Offer::File(file) } else { Offer::default() })
    }

    /// Withdraws the file, and lets the controller plan. Unless it has dealt with the backup, another one must have.
    fn end_start_up(&mut self, machine: MachineId, has_dealt_with_it: bool) {
        note!(self, "controller {} may plan", machine + 1);
        self.machines[machine].has_restored_file = false;
        let was_due =
            self.runbooks.as_mut().is_some_and(|all| std::mem::take(&mut all.backup.is_due));
        if was_due && !has_dealt_with_it {
            let what = format!("controller {} goes on without the restored backup", machine + 1);
            self.violate(COMMANDS_RULE, what);
        }
        let Some(controller) = self.controller(machine) else { return };
        controller.start_up = None;
        controller.inbox.push_back(Input::ReleasePlans);
    }

    pub(crate) fn start_up(&mut self, machine: MachineId) -> Option<&mut StartUp> {
        self.controller(machine)?.start_up.as_mut()
    }
}
