//! Defects that last until an operator repairs them, and the checks that find them.

use lockstep_model::checks::{Finding, REPORT, Report, Subject, Verdict};
use lockstep_model::cluster::command::Command;
use lockstep_model::cluster::nodes::hidden_attributes;
use lockstep_model::orders::{FENCE, Operation, TARGET};
use serde::{Deserialize, Serialize};

use super::super::grey::Grey;
use super::super::world::{MachineId, World, note};

/// Time within which the cluster notices a defect, in microseconds: more than the interval of a device's monitor.
const NOTICE_US: u64 = 25_000_000;

/// Time within which a machine is back, or a report is in the log, in microseconds.
pub(super) const SHORT_NOTICE_US: u64 = 3_000_000;

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) enum Damage {
    /// No fence device answers.
    Devices,
    /// The devices answer, but cannot switch this machine. Only a check finds that.
    Plug(MachineId),
    /// No service starts on this machine. Only a check finds that.
    Programs(MachineId),
    /// This machine has booted without its watchdog.
    Watchdog(MachineId),
    /// The disk of this machine's controller is full.
    FullDisk(MachineId),
    /// This guest's virtual machine or container starts, but its executor does not.
    Guest(MachineId),
    Grey(Grey),
    /// The cluster is in maintenance, and Lockstep is stopped on a sound machine.
    Maintenance,
}

impl Damage {
    /// Whether it only concerns the first `machines`.
    fn is_among(self, machines: usize) -> bool {
        match self {
            Self::Devices | Self::Maintenance => true,
            Self::Plug(at)
            | Self::Programs(at)
            | Self::Watchdog(at)
            | Self::FullDisk(at)
            | Self::Guest(at) => at < machines,
            Self::Grey(grey) => grey.is_among(machines),
        }
    }

    /// The machine whose loss it matters for most.
    pub(super) fn victim(self) -> Option<MachineId> {
        match self {
            Self::Plug(machine) | Self::Watchdog(machine) => Some(machine),
            Self::Devices
            | Self::Programs(_)
            | Self::FullDisk(_)
            | Self::Guest(_)
            | Self::Grey(_)
            | Self::Maintenance => None,
        }
    }
}

impl World {
    pub(super) fn damage(&self) -> Option<Damage> {
        self.aftermath.as_ref()?.damage
    }

    /// Breaks something, or nothing. Returns the time that the cluster gets to notice it.
    pub(super) fn do_damage(&mut self) -> u64 {
        let (machine, controller) =
            (self.any_in_service(), self.any_controller().unwrap_or_default());
        let may_stop_machine = self.aftermath.as_ref().is_some_and(|it| it.may_stop_machine);
        let damage = match self.aftermath_draws(9) {
            0 if self.has_fence_devices() => Some(Damage::Devices),
            1 if self.has_fence_devices() => Some(Damage::Plug(machine)),
            0 | 1 if self.configuration.watchdogs => Some(Damage::Watchdog(controller)),
            2 => Some(Damage::Programs(machine)),
            3 => Some(Damage::FullDisk(controller)),
            4 if may_stop_machine && self.may_leave_services_behind() => Some(Damage::Maintenance),
            4..7 if self.is_guest(machine) => Some(Damage::Guest(machine)),
            5.. if self.configuration.is_fenced() => {
                Some(Damage::Grey(self.some_grey(self.scenario.voters)))
            }
            _ => None,
        };
        let fits = |it: &Option<Damage>| it.is_none_or(|it| it.is_among(self.machines.len()));
        let damage = self.choices.feature_if("damage", damage, fits);
        note!(self, "AFTERMATH: damage {damage:?}");
        if let Some(aftermath) = &mut self.aftermath {
            aftermath.damage = damage;
        }
        if self.needs_check() {
            self.check_machines();
        }
        match damage {
            Some(Damage::Devices) => return NOTICE_US,
            Some(Damage::Watchdog(machine)) => {
                self.lose_power(machine, false);
                return NOTICE_US;
            }
            Some(Damage::Guest(machine)) => {
                self.machines[machine].unplugged_until = self.now + self.scenario.settle_us;
                self.power_off(machine);
                return NOTICE_US;
            }
            Some(Damage::Grey(grey)) => {
                self.begin_lasting_grey(grey);
                return NOTICE_US;
            }
            Some(Damage::FullDisk(machine)) => self.machines[machine].log_disk.set_room(Some(0)),
            Some(Damage::Maintenance) => _ = self.set_maintenance(true),
            Some(Damage::Plug(_) | Damage::Programs(_)) | None => {}
        }
        SHORT_NOTICE_US
    }

    /// Repairs the damage, if an advice with these words is about it.
    pub(super) fn repair(&mut self, advice: &str) {
        let words: &[&str] = match self.damage() {
            Some(Damage::Devices) => &["fence device", "fix the cause"],
            Some(Damage::Plug(_) | Damage::Watchdog(_)) => &["device"],
            Some(Damage::Programs(_) | Damage::Guest(_)) => &["fix that", "fix the cause"],
            Some(Damage::FullDisk(_)) => &["free some space"],
            Some(Damage::Grey(Grey::Frozen { .. } | Grey::ReadOnly(_))) => &["repair the storage"],
            Some(Damage::Grey(Grey::NoExecutor(_) | Grey::EndingExecutor(_))) => {
                &["repair the executor"]
            }
            Some(Damage::Grey(_)) => &["repair the network"],
            Some(Damage::Maintenance) | None => &[],
        };
        let is_meant = words.iter().any(|word| advice.contains(word));
        if let Some(damage) =
            self.aftermath.as_mut().and_then(|one| one.damage.take_if(|_| is_meant))
        {
            note!(self, "OPERATOR: repairs {damage:?}");
            match damage {
                Damage::FullDisk(machine) => self.machines[machine].log_disk.set_room(None),
                Damage::Guest(machine) => self.machines[machine].unplugged_until = 0,
                Damage::Grey(grey) => self.end_grey(grey),
                _ => {}
            }
        }
    }

    /// Every executor reports what `lockstep check` would find.
    pub(super) fn check_machines(&mut self) {
        for machine in 0..self.machines.len() {
            if self.machines[machine].executor.is_none() {
                continue;
            }
            let fails = |subject| Finding {
                subject,
                verdict: Verdict::Fails { code: 1, why: "broken".into() },
            };
            let findings = self.defects_of(machine).into_iter().map(fails).collect();
            let value = serde_json::to_string(&Report { findings, ..Report::default() }).ok();
            let (node, name) = (self.machines[machine].name.clone(), REPORT.to_owned());
            self.submit_soon(Command::HoldAttribute { node, name, value, delay_ms: None });
        }
    }

    /// Whether only a check finds the damage, and a node has joined since the last one.
    pub(super) fn has_unchecked_machine(&self) -> bool {
        let leader = self.leader().and_then(|leader| self.machines[leader].controller.as_ref());
        let Some(cluster) = leader.map(|leader| leader.core.cluster()) else { return false };
        let mut online = cluster.nodes().iter().filter(|(_, record)| record.online);
        self.needs_check()
            && online
                .any(|(node, _)| hidden_attributes::latest(cluster.cib(), node, REPORT).is_none())
    }

    /// Whether only a check finds the damage. The fence devices of a given configuration may have no monitors.
    fn needs_check(&self) -> bool {
        match self.damage() {
            Some(Damage::Plug(_) | Damage::Programs(_)) => true,
            Some(Damage::Devices) => {
                self.configuration.case.as_ref().is_some_and(|case| !case.are_devices_watched)
            }
            _ => false,
        }
    }

    fn defects_of(&self, machine: MachineId) -> Vec<Subject> {
        let of_devices = |target: MachineId| {
            let target = &self.machines[target].name;
            let ids = self.configuration.device_ids().into_iter();
            ids.map(|device| Subject::Device { device, target: target.clone() })
        };
        match self.damage() {
            Some(Damage::Plug(target)) if target != machine => of_devices(target).collect(),
            Some(Damage::Devices) if self.needs_check() => {
                (0..self.machines.len()).filter(|at| *at != machine).flat_map(of_devices).collect()
            }
            Some(Damage::Programs(damaged)) if damaged == machine => {
                let services = self.configuration.limits.keys();
                services.map(|id| Subject::Service { resource: id.clone() }).collect()
            }
            _ => Vec::new(),
        }
    }

    /// Whether the damage makes an operation on a machine fail.
    pub(crate) fn is_damaged(&self, machine: MachineId, operation: &Operation) -> bool {
        let (task, is_device) = (operation.task.as_str(), operation.agent.class == "stonith");
        match self.broken_plug.map(Damage::Plug).or(self.damage()) {
            Some(Damage::Devices) => {
                is_device && (matches!(task, FENCE | "start") || operation.interval_ms > 0)
            }
            Some(Damage::Plug(target)) => {
                task == FENCE && operation.parameter(TARGET) == Some(&self.machines[target].name)
            }
            Some(Damage::Programs(damaged)) => {
                damaged == machine && !is_device && matches!(task, "start" | "migrate_from")
            }
            _ => false,
        }
    }

    /// Whether the damage is a fault of a machine, or of a path to it.
    pub(crate) fn is_machine_damaged(&self, machine: MachineId) -> bool {
        match self.damage() {
            Some(Damage::Grey(grey)) => grey.concerns(machine),
            _ => self.has_full_disk(machine),
        }
    }

    pub(crate) fn lacks_watchdog(&self, machine: MachineId) -> bool {
        self.damage() == Some(Damage::Watchdog(machine))
    }

    pub(crate) fn has_full_disk(&self, machine: MachineId) -> bool {
        self.damage() == Some(Damage::FullDisk(machine))
    }
}
