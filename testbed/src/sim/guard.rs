//! Watchdog fencing: machines reset themselves, and no device fences them.
//!
//! With `--watchdogs`. What `driver::watchdog` does is done here: the guard is asked when the group has said what is
//! decided, and the reset is put off while it lets that happen. The watchdog itself has no processes to be killed
//! with, and no thread that stands still.

use lockstep_consensus::group::Input as GroupInput;
use lockstep_node::cluster::command::Entry;
use lockstep_node::cluster::event::What;
use lockstep_node::controller::GuardAct;

use super::bugs::Bug;
use super::members::Membership;
use super::world::{Event, MachineId, Part, World, note};

/// The least time that the others wait for a reset.
pub(super) const WAIT: &str = "10s";

impl World {
    /// Checks whether the cluster trusts this machine, and asks the group for the current decisions.
    pub(super) fn guard(&mut self, machine: MachineId) {
        if self.has_fence_devices() {
            return;
        }
        let at = self.date(machine);
        let asked_ms = self.monotonic_us(machine) / 1_000;
        let id = self.number();
        let process = self.process(machine, Part::Controller);
        let Some(controller) = self.machines[machine].controller.as_mut() else {
            return;
        };
        let knows = controller.knows_decided_at_ms;
        let act = if controller.core.has_stopped() {
            controller.guard.left().then_some(GuardAct::Disarm)
        } else if controller.has_heard_all() {
            let cluster = controller.core.cluster();
            knows.and_then(|since_ms| controller.guard.in_touch(cluster, since_ms))
        } else {
            None
        };
        controller.asked.insert(id, asked_ms);
        self.after(50, Event::GroupInput(process, GroupInput::ReadIndex { id }));
        self.guard_disks(machine);
        match act {
            Some(GuardAct::Arm { .. }) if self.lacks_watchdog(machine) => {
                if let Some(controller) = self.machines[machine].controller.as_mut() {
                    controller.guard.not_armed(asked_ms);
                }
            }
            Some(GuardAct::Arm { timeout_ms }) => {
                note!(self, "the watchdog of n{} is armed", machine + 1);
                if let Some(controller) = self.machines[machine].controller.as_mut() {
                    let since_ms = knows.unwrap_or(asked_ms);
                    controller.guard.armed(timeout_ms, timeout_ms, since_ms);
                }
                self.machines[machine].runs_down_us = timeout_ms * 1_000;
                self.arm(machine, true);
            }
            Some(GuardAct::Say(command)) => {
                let request = None;
                self.propose(machine, Entry { at, request, command: *command });
            }
            Some(GuardAct::Disarm) => self.disarm(machine),
            None => {}
        }
    }

    /// The group has said what is decided: the core is told all of that before it has time for anything else.
    pub(super) fn knows_what_is_decided(&mut self, machine: MachineId, reads: &[u64]) {
        if let Some(controller) = self.machines[machine].controller.as_mut() {
            let asked = reads.iter().filter_map(|id| controller.asked.remove(id));
            let latest = asked.max();
            controller.knows_decided_at_ms = controller.knows_decided_at_ms.max(latest);
        }
    }

    /// Whether a controller may put off the reset of its machine.
    pub(super) fn lets_run(&self, machine: MachineId) -> bool {
        let now_ms = self.monotonic_us(machine) / 1_000;
        let controller = self.machines[machine].controller.as_ref();
        let is_in_term = controller.is_some_and(|controller| controller.guard.lets_run(now_ms));
        let is_blind = self.bug == Some(Bug::TrustItself);
        // A watchdog that an earlier process of the controller armed runs down.
        let is_own = !self.is_counted_on(machine) || self.is_guarded(machine);
        is_own && (is_in_term || is_blind)
    }

    /// Whether the others may count on the watchdog of a machine, as far as its controller knows.
    pub(super) fn is_counted_on(&self, machine: MachineId) -> bool {
        let controller = self.machines[machine].controller.as_ref();
        controller.is_some_and(|controller| {
            let cluster = controller.core.cluster();
            cluster.counts_on_watchdogs().is_some()
        })
    }

    /// Whether this controller armed it for them.
    pub(super) fn is_guarded(&self, machine: MachineId) -> bool {
        let controller = self.machines[machine].controller.as_ref();
        controller.is_some_and(|controller| controller.guard.is_armed())
    }

    /// A controller hears what happened to nodes.
    pub(super) fn hears_of_nodes(&mut self, machine: MachineId, what: &What) {
        self.disk_guard_hears(machine, what);
        if let What::Done { key, expected: false, .. } = what
            && key.starts_with("stonith")
            && self.is_leader(machine)
        {
            self.call_operator(machine);
        }
        if !self.configuration.watchdogs {
            return;
        }
        match what {
            // No node waits for its reset.
            What::NodeLost { node, clean: true } if *node == self.machines[machine].name => {
                let controller = self.machines[machine].controller.as_mut();
                let released =
                    controller.filter(|own| own.core.cluster().releases_watchdog(what, node));
                if released.is_some_and(|controller| controller.guard.left()) {
                    self.disarm(machine);
                }
            }
            // It was waited for. If anything runs there still it is found when that is started elsewhere.
            What::Done { key, node, expected: true, .. } if key.starts_with("stonith") => {
                if let Some(target) = self.machine_of(node) {
                    self.machines[target].died_with.clear();
                }
            }
            _ => {}
        }
    }

    /// Disarms a watchdog, unless its node has given itself up.
    fn disarm(&mut self, machine: MachineId) {
        let state = &mut self.machines[machine];
        state.reset_at = state.reset_at.filter(|(_, is_fed)| !is_fed);
    }

    /// The latest fencing has failed. A machine without a controller has no watchdog and watches no disks, so only an
    /// operator can fence it.
    fn call_operator(&mut self, leader: MachineId) {
        let controller = self.machines[leader].controller.as_ref();
        let fencing = controller
            .and_then(|controller| controller.core.cluster().fencings().iter().next_back());
        let Some(target) = fencing.and_then(|fencing| self.machine_of(&fencing.target)) else {
            return;
        };
        let state = &self.machines[target];
        let is_unguarded = state.membership == Membership::Removed
            || self.configuration.removed.contains(&state.name);
        if !self.has_fence_devices() && is_unguarded && !self.is_trouble() {
            self.after(0, Event::ConfirmDown(target));
        }
    }
}
