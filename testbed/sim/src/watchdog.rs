//! The watchdogs of machines with a controller. The real [`SelfFencing`] decides what is done with them.
//!
//! With `--watchdogs`, the others count on them, and no device fences a machine.

use lockstep_consensus::group::Input as GroupInput;
use lockstep_consensus::random::Random;
use lockstep_model::cluster::command::Submission;
use lockstep_model::controller::alone::self_fencing::{self, Device as _, Source};
use lockstep_model::controller::{Controller, Guard, WithoutQuorum};

use super::bugs::Bug;
use super::controller::ELECTION_MS;
use super::moments::Moment;
use super::script::Choices;
use super::shared_disks::Disks;
use super::world::{Event, Machine, MachineId, Part, World, note};

/// The least time that the others wait for a reset.
pub(super) const WAIT: &str = "10s";
/// The timeout of a watchdog for which none was asked, in milliseconds.
const DEFAULT_MS: u64 = 3_000;
/// The timeout of a watchdog that takes no other, in milliseconds.
const FIXED_MS: u64 = 7_000;
/// Machines with such a watchdog, per thousand.
const FIXED: u64 = 150;

pub(super) type SelfFencing = self_fencing::SelfFencing<Device, Disks>;

/// The timer in a machine.
#[derive(Clone, Copy, Debug)]
pub(super) struct Timer {
    /// The time at which it resets the machine, if it runs.
    reset_at: Option<u64>,
    timeout_ms: u64,
    is_fixed: bool,
}

impl Timer {
    pub(super) fn new(machine: &str, random: &mut Random, choices: &mut Choices) -> Self {
        let is_fixed =
            choices.feature(&format!("fixed_watchdog_{machine}"), random.per_mille(FIXED));
        Self { reset_at: None, timeout_ms: if is_fixed { FIXED_MS } else { DEFAULT_MS }, is_fixed }
    }

    /// The time at which it resets the machine, if it runs.
    pub(super) fn reset_at(&self) -> Option<u64> {
        self.reset_at
    }

    pub(super) fn stop(&mut self) {
        self.reset_at = None;
    }
}

/// A process's access to the timer. The world applies what was done to it after each call.
pub(super) struct Device {
    timer: Timer,
    is_open: bool,
    /// Whether it cannot be opened.
    is_missing: bool,
    /// Whether it was fed last, or disarmed.
    was_fed: Option<bool>,
}

impl self_fencing::Device for Device {
    fn name(&self) -> String {
        "watchdog".to_owned()
    }

    fn is_armed(&self) -> bool {
        self.is_open
    }

    fn arm(&mut self) -> Result<(), String> {
        match (self.is_open, self.is_missing) {
            (true, _) => {}
            (false, true) => return Err("it is busy".to_owned()),
            (false, false) => (self.is_open, self.was_fed) = (true, Some(true)),
        }
        Ok(())
    }

    fn arm_for(&mut self, timeout_ms: u64) -> Result<u64, String> {
        let takes_timeout = !self.is_open && !self.timer.is_fixed;
        self.arm()?;
        if takes_timeout {
            self.timer.timeout_ms = timeout_ms;
        }
        Ok(self.timer.timeout_ms)
    }

    fn put_off(&mut self) -> Result<(), String> {
        if self.is_open {
            self.was_fed = Some(true);
        }
        Ok(())
    }

    fn disarm(&mut self) -> Result<(), String> {
        if std::mem::take(&mut self.is_open) {
            self.was_fed = Some(false);
        }
        Ok(())
    }

    fn take_up(&mut self) -> Result<(), String> {
        Ok(())
    }

    fn was_left_running(&mut self) -> bool {
        self.timer.reset_at.take().is_some() && !self.is_open
    }

    fn check_outlasts_process(&self) -> Result<(), String> {
        Ok(())
    }
}

impl World {
    /// The self-fencing of a controller that starts.
    pub(super) fn self_fencing(&self, machine: MachineId) -> SelfFencing {
        let state = &self.machines[machine];
        let device =
            Device { timer: state.watchdog, is_open: false, is_missing: false, was_fed: None };
        SelfFencing::new(
            device,
            Guard::new(&state.name, ELECTION_MS),
            Source::Own,
            self.disks_of(machine),
        )
    }

    /// Lets a controller use its hardware, and applies what it did.
    fn use_hardware<T: Default>(
        &mut self,
        machine: MachineId,
        act: impl FnOnce(&mut SelfFencing, &Controller) -> Result<T, String>,
    ) -> T {
        if self.is_witness(machine) {
            return T::default();
        }
        let is_missing = self.lacks_watchdog(machine) || self.is_watchdog_busy(machine);
        let Some(own) = self.controller(machine) else { return T::default() };
        own.self_fencing.hardware().0.is_missing = is_missing;
        // The daemon only logs an error.
        let result = act(&mut own.self_fencing, &own.core).unwrap_or_default();
        let device = own.self_fencing.hardware().0;
        let (timeout_ms, was_fed) = (device.timer.timeout_ms, device.was_fed.take());
        let reset_at = self.now + self.local(machine, timeout_ms * 1_000);
        let timer = &mut self.machines[machine].watchdog;
        let before = *timer;
        timer.timeout_ms = timeout_ms;
        timer.reset_at = was_fed.map_or(timer.reset_at, |was_fed| was_fed.then_some(reset_at));
        match (before.reset_at, timer.reset_at) {
            (Some(_), None) => note!(self, "the watchdog of n{} is disarmed", machine + 1),
            (earlier, Some(at)) if earlier.is_none_or(|earlier| at < earlier) => {
                note!(self, "the watchdog of n{} is armed", machine + 1);
                self.after(at - self.now, Event::Watchdog(machine));
            }
            _ => {}
        }
        self.use_disks(machine);
        result
    }

    /// A controller's core is about to take a tick.
    pub(super) fn tend_watchdog(&mut self, machine: MachineId) {
        let (now_ms, bug) = (self.monotonic_us(machine) / 1_000, self.bug);
        self.use_hardware(machine, |fencing, core| {
            let blind =
                if fencing.is_for_disks() { Bug::FeedWithoutLease } else { Bug::TrustItself };
            if bug == Some(blind) && !fencing.is_let_go() {
                fencing.hardware().0.put_off()?;
            }
            fencing.tick(core, now_ms)
        });
    }

    /// Whether a machine has given itself up, or an earlier process of its controller has left its watchdog running.
    pub(super) fn has_unfed_watchdog(&self, machine: MachineId) -> bool {
        let Machine { watchdog, controller, .. } = &self.machines[machine];
        let is_own = controller.as_ref().is_some_and(|own| own.self_fencing.is_armed());
        controller.as_ref().is_some_and(|own| own.self_fencing.is_let_go())
            || watchdog.reset_at.is_some() && !is_own
    }

    /// Tells a controller's self-fencing how recent its state is, and asks the group for the current decisions.
    pub(super) fn keep_in_touch(&mut self, machine: MachineId) {
        let is_needed = !self.has_fence_devices() || self.has_unfed_watchdog(machine);
        if !is_needed || self.stands_still(machine, Part::Controller) {
            return;
        }
        let (at, now_ms) = (self.agreed_date(machine), self.monotonic_us(machine) / 1_000);
        let (id, process) = (self.number(), self.process(machine, Part::Controller));
        let Some(controller) = self.controller(machine) else { return };
        controller.asked.insert(id, now_ms);
        let has_heard_all = controller.has_heard_all();
        let asked_ms = controller.knows_decided_at_ms.take_if(|_| has_heard_all);
        self.after(50, Event::GroupInput(process, GroupInput::ReadIndex { id }));
        let Some(asked_ms) = asked_ms else { return };
        self.note_trust(machine, asked_ms);
        let asked_ms = if self.bug == Some(Bug::IgnoreTrust) { 0 } else { asked_ms };
        for command in self.use_hardware(machine, |fencing, core| fencing.in_touch(core, asked_ms))
        {
            let submission = Box::new(Submission::new(at, command));
            self.core_hears_soon(machine, lockstep_model::controller::Input::Submit(submission));
        }
    }

    /// The group has said what is decided: the core is told all of that before it has time for anything else.
    pub(super) fn knows_what_is_decided(&mut self, machine: MachineId, reads: &[u64]) {
        if let Some(controller) = self.controller(machine) {
            let latest = reads.iter().filter_map(|id| controller.asked.remove(id)).max();
            controller.knows_decided_at_ms = controller.knows_decided_at_ms.max(latest);
        }
    }

    /// Takes in a controller's news about its node without a quorum.
    pub(super) fn without_quorum(&mut self, machine: MachineId, fate: &WithoutQuorum) {
        note!(self, "controller {} without quorum: {fate:?}", machine + 1);
        match fate {
            WithoutQuorum::Acts(_) => self.passes(Moment::QuorumLoss, machine, None),
            WithoutQuorum::Done => self.check_stopped(machine),
            WithoutQuorum::FenceSelf(_) | WithoutQuorum::Regained => {}
        }
        self.use_hardware(machine, |fencing, core| fencing.take(core, fate));
    }

    /// A controller ends. The kernel feeds a watchdog when it is closed.
    pub(super) fn close_watchdog(&mut self, machine: MachineId) {
        self.use_hardware(machine, |fencing, _| fencing.hardware().0.put_off());
    }

    pub(super) fn watchdog_looks(&mut self, machine: MachineId) {
        match self.machines[machine].watchdog.reset_at {
            Some(at) if at <= self.now => {
                note!(self, "the watchdog of n{} resets it", machine + 1);
                self.summary.resets += 1;
                self.check_reset(machine);
                self.power_off(machine);
                let wait = 500_000 + self.random.below(2_000_000);
                self.after(wait, Event::PowerOn(machine));
            }
            Some(at) => self.after(at - self.now, Event::Watchdog(machine)),
            None => {}
        }
    }
}
