//! Everything that can happen, and who deals with it.

use lockstep_consensus::group;
use lockstep_consensus::message::Message;
use lockstep_model::controller::PowerQuery;
use lockstep_model::controller::health::Health;

use super::super::agents::RunNumber;
use super::super::ambushes::Ambush;
use super::super::faults::{Ending, WEAR};
use super::super::grey::GreyEvent;
use super::super::moments::{Moment, Target};
use super::super::network::{End, LinkId};
use super::super::runbooks::RunbookEvent;
use super::super::script::{Source, Trigger};
use super::super::shared_disks::DiskEvent;
use super::{CORE_TICK_US, LOOK_US, MachineId, PULSE_US, Part, Process, World};

/// Something that happens at some time.
#[derive(Debug)]
pub(crate) enum Event {
    PowerOn(MachineId),
    StartController(MachineId),
    StartExecutor(MachineId),
    /// A tick of Raft's clock.
    Tick(Process),
    /// A tick of the core's clock.
    CoreTick(Process),
    /// The core is done with what kept it busy.
    CoreWake(Process),
    /// A fence device answers a controller.
    PowerAnswer {
        asker: Process,
        query: PowerQuery,
        says_off: bool,
    },
    /// A message between groups arrives.
    Packet(Message),
    GroupInput(Process, group::Input),
    LogWritten(Process),
    JournalWritten(Process),
    ExecutorWake(Process, u64),
    Dial(Process, MachineId),
    /// A controller finds that its connection to another machine's controller is over.
    GiveUp(Process, MachineId),
    /// Something on a connection may have arrived.
    Arrival(LinkId),
    /// A controller ends a connection.
    HangUp(LinkId),
    Pulse,
    /// A run of an agent goes on.
    Agent(RunNumber),
    /// Something that did not get into the log is asked for again.
    ClientAgain(u64),
    /// An executor looks whether an agent's attribute was answered.
    AttributeAgain(Process, u64),
    /// A controller is started again on purpose.
    Restart(MachineId),
    /// A node that left comes back.
    ComeBack(MachineId),
    /// A controller hears that it was removed.
    Leave(Process),
    /// A watchdog may have run down.
    Watchdog(MachineId),
    SharedDisks(DiskEvent),
    /// A source of faults or operations acts, as the seed has planned.
    Turn(Source),
    /// The event of the script with this index happens. An aimed strike comes with its moment.
    Scripted(usize, Option<(Moment, Target)>),
    Runbook(RunbookEvent),
    FaultEnds(Ending),
    Grey(GreyEvent),
    /// The fault with this index in [`WEAR`] strikes.
    Wear(usize),
    /// The report of another controller arrives.
    Health(Process, Box<Health>),
    /// The watchdog resets the earlier machine of this name.
    PredecessorResets(MachineId),
    /// Cut the power of a machine.
    CutPower(MachineId),
    /// The next strike waits for a moment from here on.
    Aim,
    /// What is half done is struck.
    Strike(Moment, Target, Trigger),
    /// The moment of an ambush has come, on this machine.
    Ambush(&'static Ambush, MachineId),
    /// An operator switches a machine off, and confirms that.
    ConfirmDown(MachineId),
    /// An agent that has survived its kill may complete its call.
    StorageAnswers,
    Heal,
    Look,
}

impl World {
    pub(super) fn happen(&mut self, event: Event) {
        match event {
            Event::PowerOn(machine) => self.power_on(machine),
            Event::StartController(machine) => self.start_controller(machine),
            Event::StartExecutor(machine) => self.start_executor(machine),
            Event::Tick(process) => self.raft_tick(process),
            Event::CoreTick(process) => {
                if self.lives(process) {
                    let wait = self.local(process.machine, CORE_TICK_US);
                    self.after(wait, Event::CoreTick(process));
                    self.core_tick(process.machine);
                }
            }
            Event::PowerAnswer { asker, query, says_off } => {
                self.device_answers(asker, query, says_off)
            }
            Event::CoreWake(process) => {
                if self.lives(process) {
                    self.pump_core(process.machine);
                }
            }
            Event::Packet(message) => self.packet_arrives(message),
            Event::GroupInput(process, input) => {
                if self.lives(process) {
                    self.step_group(process.machine, Some(input));
                }
            }
            Event::LogWritten(process) => self.log_written(process),
            Event::JournalWritten(process) => self.journal_written(process),
            Event::ExecutorWake(process, at) => self.executor_wakes(process, at),
            Event::Dial(process, to) => self.dial(process, to),
            Event::GiveUp(process, to) => self.give_up(process, to),
            Event::Arrival(link) => self.drain(link),
            Event::HangUp(link) => self.close(link, End::Callee),
            Event::Pulse => {
                self.after(PULSE_US, Event::Pulse);
                self.pulse();
            }
            Event::Agent(run) => self.agent_goes_on(run),
            Event::ClientAgain(change) => self.ask(change),
            Event::AttributeAgain(executor, change) => self.resend_attribute(executor, change),
            Event::Restart(machine) => self.restart_controller(machine),
            Event::ComeBack(machine) => self.come_back(machine),
            Event::Leave(process) => {
                if self.lives(process) {
                    self.end_process(process.machine, Part::Controller, true);
                }
            }
            Event::Watchdog(machine) => self.watchdog_looks(machine),
            Event::SharedDisks(event) => self.disk_event(event),
            Event::Runbook(event) => self.runbook_event(event),
            Event::Turn(source) => self.take_turn(source),
            Event::Scripted(index, aim) => self.scripted_event(index, aim),
            Event::Wear(kind) => {
                let strike = |world: &mut Self| world.strike_chosen(Some(&WEAR[kind]));
                self.drawn_event(Source::Wear, Trigger::at(self.now), strike);
            }
            Event::Grey(event) => self.grey_happens(event),
            Event::Health(process, report) if self.lives(process) => {
                self.hear_health(process.machine, report);
            }
            Event::Health(..) => {}
            Event::FaultEnds(ending) => self.fault_ends(ending),
            Event::PredecessorResets(machine) => self.reset_predecessor(machine),
            Event::CutPower(machine) => self.cut_power(machine),
            Event::Aim => self.take_aim(),
            Event::Strike(moment, target, trigger) => {
                self.drawn_event(Source::Aimed, trigger, |world| world.strike_at(moment, target));
            }
            Event::Ambush(ambush, machine) => self.strike_from_ambush(ambush, machine),
            Event::ConfirmDown(machine) => self.confirm_down(machine),
            Event::StorageAnswers => self.end_survivors(self.now),
            Event::Heal => self.heal(),
            Event::Look => {
                self.after(LOOK_US, Event::Look);
                // Stories have long calm stretches, in which comparing the status would take most of the time.
                if self.is_in_story() { self.report_journals() } else { self.look() }
            }
        }
    }
}
