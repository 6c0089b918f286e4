//! Takes the steps of a story, and watches what really runs.

use std::collections::BTreeSet;

use super::Dice;
use super::setting::{Host, Peculiarity, Setting, Switch};
use crate::cluster::attributes::{SHUTDOWN, TERMINATE};
use crate::cluster::command::{Cleanup, Command, PowerAction};
use crate::controller::testing::{ROUND_MS, Sim};

/// The time in which a service has to be back.
const BACK_WITHIN_MS: u64 = 120_000;

/// The machine n3, which holds the connection to a remote node or guest.
const HOLDER: Host = Host::Controller;

#[derive(Clone, Copy, Debug)]
pub(super) enum Step {
    Flip(Switch),
    Refresh,
    Cleanup,
    /// It happens to the node that the service prefers.
    Node(Fate),
    Holder(Fate),
    /// The fence device breaks, or works again.
    FlipDevice,
    /// Probes and monitors on the node fail, or work again.
    FlipProbes,
    /// The virtual machine of a guest ends by itself.
    EndVm,
}

#[derive(Clone, Copy, Debug)]
pub(super) enum Fate {
    Leave,
    /// The executor loses its connections.
    Silence,
    Crash,
    PowerCut,
    RestartExecutor,
    Return,
    /// An operator asks for a fencing, by the attribute or by the command.
    Terminate,
    SwitchOff,
}

/// What becomes of the service's node when the faults end.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Ending {
    NodeReturns,
    NodeDies,
}

impl Step {
    pub(super) fn drawn(dice: &mut Dice) -> Self {
        use Fate::{Crash, Leave, PowerCut, RestartExecutor, Return, Silence};
        let fate =
            dice.pick(&[Leave, Leave, Silence, Crash, PowerCut, RestartExecutor, Return, Return]);
        let (flip, node) = (Self::Flip(dice.pick(&Switch::ALL)), Self::Node(fate));
        let request = Self::Node(dice.pick(&[Fate::Terminate, Fate::SwitchOff]));
        let rare =
            dice.pick(&[request, Self::Cleanup, Self::FlipDevice, Self::FlipProbes, Self::EndVm]);
        dice.pick(&[flip, flip, node, Self::Holder(fate), Self::Refresh, rare])
    }
}

pub(super) struct Stage {
    pub(super) sim: Sim,
    setting: Setting,
    switches: BTreeSet<Switch>,
    /// Whether a remote node waits for the stop of its connection.
    is_leaving: bool,
    has_vm: bool,
}

impl Stage {
    /// A cluster in which the service runs.
    pub(super) fn new(setting: Setting) -> Self {
        let sim = Sim::machines(3);
        let mut stage =
            Self { sim, setting, switches: BTreeSet::new(), is_leaving: false, has_vm: false };
        stage.sim.durations_ms.insert("fence", 1_000);
        if setting.1.is_remote() {
            stage.configure();
        }
        if setting.1 != Host::Controller {
            stage.sim.add_worker();
        }
        stage.configure();
        stage.wait(5_000).unwrap();
        assert!(stage.running().iter().any(|(node, _)| node == setting.1.name()), "{setting:?}");
        stage.sim.forget_operations();
        stage.sim.events.clear();
        stage
    }

    /// Takes each step, and then its pause.
    pub(super) fn play(&mut self, steps: &[(Step, u64)]) -> Result<(), String> {
        steps.iter().try_for_each(|&(step, pause_ms)| {
            self.take(step);
            self.wait(pause_ms)
        })
    }

    fn take(&mut self, step: Step) {
        // The executor tells by its clock what came first.
        self.sim.stand_still(1);
        let host = self.setting.1;
        match step {
            Step::Flip(switch) => {
                self.switches = &self.switches ^ &[switch].into();
                self.configure();
            }
            Step::Refresh | Step::Cleanup => {
                let everything = matches!(step, Step::Refresh);
                self.sim.commit(Command::Cleanup {
                    what: Cleanup { everything, ..Cleanup::default() },
                });
            }
            Step::Node(fate) => self.meet(host, fate),
            Step::Holder(fate) => self.meet(HOLDER, fate),
            Step::EndVm => self.sim.services.retain(|(_, name)| name != "vm"),
            Step::FlipDevice => self.flip_failures(&["fence power"]),
            Step::FlipProbes if host == Host::Controller => {
                self.flip_failures(&["probe db on n3", "probe db:0 on n3", "monitor db on n3"]);
            }
            Step::FlipProbes => {
                self.flip_failures(&["probe db on n4", "probe db:0 on n4", "monitor db on n4"]);
            }
        }
        self.follow_vm();
    }

    fn meet(&mut self, host: Host, fate: Fate) {
        let (at, sim) = (host.machine(), &mut self.sim);
        match fate {
            _ if host == Host::Guest && !self.has_vm => {}
            Fate::Leave if host == Host::Controller => sim.stop_machine(at),
            Fate::Leave if sim.links.values().all(|(_, node)| node != host.name()) => {
                sim.kill_executor(at);
            }
            Fate::Leave => {
                sim.set_attribute(at, SHUTDOWN, &sim.now().at.to_string());
                self.is_leaving = host.is_remote();
            }
            Fate::Silence => sim.disconnect(|_, node| node == host.name()),
            Fate::Crash => sim.crash(at),
            Fate::PowerCut => sim.cut_power(&[at]),
            Fate::RestartExecutor => {
                sim.kill_executor(at);
                sim.revive(at);
            }
            Fate::Return => sim.revive(at),
            Fate::Terminate => sim.set_attribute(at, TERMINATE, "true"),
            Fate::SwitchOff => sim.commit(Command::Fence {
                node: host.name().into(),
                action: Some(PowerAction::Off),
            }),
        }
    }

    /// Switches a guest on and off with its virtual machine.
    fn follow_vm(&mut self) {
        let has_vm = self.sim.services.iter().any(|(_, name)| name == "vm");
        match (std::mem::replace(&mut self.has_vm, has_vm), has_vm) {
            (false, true) => self.sim.revive(Host::Guest.machine()),
            (true, false) => self.sim.cut_power(&[Host::Guest.machine()]),
            _ => {}
        }
    }

    fn configure(&mut self) {
        self.sim.configure_as(&self.setting.cib(&self.switches));
    }

    fn flip_failures(&mut self, operations: &[&'static str]) {
        for operation in operations {
            if self.sim.codes.remove(operation).is_none() {
                self.sim.codes.insert(operation, 1);
            }
        }
    }

    /// Lets time pass. Fails if the service runs twice, or if another node is fenced.
    fn wait(&mut self, milliseconds: u64) -> Result<(), String> {
        let Setting(service, host, _) = self.setting;
        for _ in 0..milliseconds / ROUND_MS {
            self.sim.run(ROUND_MS);
            for target in std::mem::take(&mut self.sim.fenced) {
                let fenced = [host, HOLDER].into_iter().find(|it| it.name() == target);
                self.meet(fenced.ok_or(format!("{target} is fenced"))?, Fate::PowerCut);
            }
            self.follow_vm();
            if self.is_leaving && self.sim.leading().cluster().connection(host.name()).is_none() {
                self.is_leaving = false;
                self.sim.kill_executor(host.machine());
            }
            let running = self.running();
            for (_, name) in &running {
                let allowed = service.instances().iter().filter(|it| *it == name).count();
                if running.iter().filter(|it| it.1 == *name).count() > allowed {
                    return Err(format!("it runs twice, {running:?}"));
                }
            }
        }
        Ok(())
    }

    /// Takes all changes back, first without the node. Fails unless the service comes back.
    pub(super) fn heal(&mut self, ending: Ending) -> Result<(), String> {
        self.switches.clear();
        self.configure();
        self.wait(3_000)?;
        self.sim.codes.clear();
        let Setting(_, host, peculiarity) = self.setting;
        // A service that is locked to its node has to wait for it.
        let stays_away = ending == Ending::NodeDies && peculiarity != Peculiarity::ShutdownLock;
        if stays_away {
            self.take(Step::Node(Fate::PowerCut));
        }
        for _ in 0..BACK_WITHIN_MS / 6_000 {
            if !stays_away || host != HOLDER {
                self.take(Step::Holder(Fate::Return));
            }
            if !stays_away {
                self.take(Step::Node(Fate::Return));
            }
            self.wait(6_000)?;
            if self.running().len() == self.setting.0.instances().len() {
                return Ok(());
            }
        }
        Err(format!("it is not back, {:?} {:?}", self.running(), self.sim.reasons_to_wait()))
    }

    /// The operations that have changed a service, or fenced a node.
    pub(super) fn changes(&self) -> Vec<String> {
        let all = (0..=self.setting.1.machine()).flat_map(|at| self.sim.operations(at));
        let harmless = ["probe ", "monitor ", "start power", "stop power"];
        all.filter(|it| !harmless.iter().any(|kind| it.starts_with(kind))).collect()
    }

    pub(super) fn events(&self) -> String {
        self.sim.events.iter().map(|event| format!("    {event}\n")).collect()
    }

    /// The instances that count, each with its node.
    fn running(&self) -> Vec<&(String, String)> {
        let all =
            if self.setting.0.has_primary() { &self.sim.promoted } else { &self.sim.services };
        all.iter().filter(|(_, name)| name != "power" && name != "vm").collect()
    }
}
