//! The watchdog of a controller without quorum. It is armed while services are stopped, as in `daemon::watchdog`, and
//! resets the machine if the controller stops feeding it.

use lockstep_node::cluster::{status, view};
use lockstep_node::controller::WithoutQuorum;

use super::moments::Moment;
use super::world::{Event, MachineId, World, note};

/// Time without a sign of life after which a watchdog resets its machine, in virtual microseconds,
/// unless another time was asked for.
pub(super) const RUNS_DOWN_US: u64 = 3_000_000;

impl World {
    /// Takes in a controller's news about its node without a quorum.
    pub(super) fn without_quorum(&mut self, machine: MachineId, fate: WithoutQuorum) {
        note!(self, "controller {} without quorum: {fate:?}", machine + 1);
        if matches!(fate, WithoutQuorum::Acts(_)) {
            self.passes(Moment::QuorumLoss, machine, None);
        }
        let let_go = self.machines[machine].reset_at.is_some_and(|at| !at.1);
        if self.is_watchdog_for_disks(machine) {
            match fate {
                WithoutQuorum::FenceSelf(_) => self.give_up_disks(machine),
                WithoutQuorum::Done => self.check_stopped(machine),
                _ => {}
            }
            return;
        }
        if self.is_counted_on(machine) {
            match fate {
                WithoutQuorum::FenceSelf(_) if self.is_guarded(machine) => {
                    let reset_at = &mut self.machines[machine].reset_at;
                    *reset_at = reset_at.map(|(at, _)| (at, false));
                }
                WithoutQuorum::Done => self.check_stopped(machine),
                _ => {}
            }
            return;
        }
        match fate {
            WithoutQuorum::Acts(0) => {}
            WithoutQuorum::Acts(_) => self.arm(machine, !let_go),
            WithoutQuorum::FenceSelf(_) => {
                if !let_go {
                    self.arm(machine, false);
                }
            }
            WithoutQuorum::Done | WithoutQuorum::Regained => {
                if fate == WithoutQuorum::Done {
                    self.check_stopped(machine);
                }
                if !let_go {
                    self.machines[machine].reset_at = None;
                }
            }
        }
    }

    /// With `no-quorum-policy="stop"`, nothing runs on that the controller knew to run.
    fn check_stopped(&mut self, machine: MachineId) {
        let Some(controller) = &self.machines[machine].controller else {
            return;
        };
        let cib = controller.core.cluster().cib();
        if status::option(cib, "no-quorum-policy") != Some("stop")
            || status::option(cib, "maintenance-mode") == Some("true")
        {
            return;
        }
        let state = &self.machines[machine];
        let known = view::resources_at(cib, self.time_at(machine)).into_iter();
        let known = known.filter(|resource| {
            let mut active = resource.active.iter();
            !resource.unmanaged
                && active.any(|activity| activity.node == state.name && !activity.failed)
        });
        let runs = |id: &str| {
            let mut services = state.services.keys();
            services.any(|name| name.split(':').next() == Some(id))
        };
        if let Some(resource) = known.map(|resource| resource.id).find(|id| runs(id)) {
            let number = machine + 1;
            let what = format!(
                "controller {number} sees no quorum and says that all is stopped on n{number}, \
                 where {resource} runs"
            );
            self.violate("4 (without quorum: the policy)", what);
        }
    }

    pub(super) fn arm(&mut self, machine: MachineId, alive: bool) {
        let runs_down_us = self.machines[machine].runs_down_us;
        self.machines[machine].reset_at = Some((self.now + runs_down_us, alive));
        self.after(runs_down_us, Event::Watchdog(machine));
    }

    /// A controller that is alive says so.
    pub(super) fn put_off_reset(&mut self, machine: MachineId) {
        if !self.lets_run(machine) || self.is_watchdog_for_disks(machine) {
            return;
        }
        let state = &mut self.machines[machine];
        if let Some((at, true)) = &mut state.reset_at {
            *at = self.now + state.runs_down_us;
        }
    }

    pub(super) fn watchdog_looks(&mut self, machine: MachineId) {
        match self.machines[machine].reset_at {
            Some((at, _)) if at <= self.now => {
                note!(self, "the watchdog of n{} resets it", machine + 1);
                self.summary.resets += 1;
                self.check_reset(machine);
                self.power_off(machine);
                let wait = 500_000 + self.random.below(2_000_000);
                self.after(wait, Event::PowerOn(machine));
            }
            Some((at, _)) => {
                let wait = at - self.now;
                self.after(wait, Event::Watchdog(machine));
            }
            None => {}
        }
    }
}
