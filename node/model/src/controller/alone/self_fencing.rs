//! Shares a machine's one watchdog between its uses. While the node watches shared disks, only they count.
//!
//! The daemon and the simulator run the same decisions. They differ only in the [`Device`] and the [`Disks`].

mod watchdog;

use crate::cluster::command::{Command, Lifetime};
use crate::cluster::{Cluster, attributes};
use crate::controller::{Controller, DiskAct, DiskGuard, Guard, Promise, WithoutQuorum};
use crate::sbd::{Mailbox, Poll, Reading, Trouble};

pub use watchdog::{Device, Watchdog};

/// The answer of a shared disk to a poll.
pub type Answer = (Poll, Result<Option<Reading>, String>);

/// The parts of a machine that a [`DiskGuard`] needs, besides the watchdog. An error names the file or device.
pub trait Disks {
    /// Begins a poll, and does not wait for it.
    fn begin(&mut self, poll: Poll) -> Result<(), String>;
    /// The polls that have ended since the last call.
    fn answers(&mut self) -> Vec<Answer>;
    /// Keeps a promise until the machine is reset, or deletes it.
    fn store(&mut self, promise: Option<&Promise>) -> Result<(), String>;
    /// Resets the machine at once, or switches it off.
    fn obey(&mut self, pill: &Mailbox);
    /// Whether the daemon `sbd` runs or is enabled.
    fn daemon(&self) -> Option<Trouble>;
}

/// Where the name of the watchdog comes from. That limits what the watchdog is used for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Source {
    /// `lockstep.toml`: for everything.
    Own,
    /// The settings of `sbd`: for fencing with or without disks.
    Sbd,
    /// No file: for fencing with disks.
    Default,
}

/// The means by which a node resets itself. Its methods fail if the watchdog cannot be used.
pub struct SelfFencing<W, D> {
    watchdog: Watchdog<W>,
    source: Source,
    disks: Option<(DiskGuard, D)>,
}

impl<W: Device, D: Disks> SelfFencing<W, D> {
    pub fn new(device: W, guard: Guard, source: Source, disks: Option<(DiskGuard, D)>) -> Self {
        Self { watchdog: Watchdog::new(device, guard), source, disks }
    }

    pub fn hardware(&mut self) -> (&mut W, Option<&mut D>) {
        (&mut self.watchdog.device, self.disks.as_mut().map(|(_, disks)| disks))
    }

    /// Whether the watchdog resets this node if it cannot stop its resources without a quorum.
    pub fn is_in_use(&self) -> bool {
        self.source == Source::Own || self.watchdog.guard.is_armed() || self.is_for_disks()
    }

    /// Whether the machine will be reset if this process ends now.
    pub fn is_armed(&self) -> bool {
        self.watchdog.device.is_armed() || self.is_for_disks()
    }

    /// Whether the node has given itself up, and waits for its reset.
    pub fn is_let_go(&self) -> bool {
        self.watchdog.let_go
    }

    /// Whether [`Self::in_touch`] has to be called. Most clusters never need that.
    pub fn needs_touch(&self, cluster: &Cluster) -> bool {
        self.is_in_use() || cluster.has_shared_disks() || cluster.counts_on_watchdogs().is_some()
    }

    /// Polls the disks, and feeds or disarms the watchdog if that is permitted.
    pub fn tick(&mut self, controller: &Controller, now_ms: u64) -> Result<(), String> {
        if controller.has_stopped() {
            self.watchdog.left()?;
        }
        if let Some((guard, disks)) = self.usable_disks() {
            for (poll, answer) in disks.answers() {
                guard.polled(&poll, answer);
            }
            let acts = guard.tick(controller, now_ms);
            self.carry_out(acts, now_ms)?;
        }
        if self.is_for_disks() { Ok(()) } else { self.watchdog.put_off(now_ms) }
    }

    /// Like [`Watchdog::in_touch`].
    pub fn in_touch(
        &mut self,
        controller: &Controller,
        asked_ms: u64,
    ) -> Result<Vec<Command>, String> {
        // A promise of this watchdog would count for the other machine.
        if controller.is_namesake() {
            return Ok(Vec::new());
        }
        let mut commands = Vec::from_iter(self.is_let_go().then(|| standby(controller)).flatten());
        if self.source != Source::Default && !self.is_for_disks() && !controller.has_stopped() {
            self.watchdog.guard.set_node_lost_ms(controller.node_lost_ms());
            commands.extend(self.watchdog.in_touch(controller.cluster(), asked_ms)?);
        }
        if let Some((guard, disks)) = self.usable_disks() {
            guard.set_daemon(disks.daemon());
            let acts = guard.in_touch(controller, asked_ms);
            commands.extend(self.carry_out(acts, asked_ms)?);
        }
        Ok(commands)
    }

    /// Like [`Watchdog::take`].
    pub fn take(&mut self, controller: &Controller, fate: &WithoutQuorum) -> Result<(), String> {
        if self.is_for_disks() {
            self.watchdog.let_go |= matches!(fate, WithoutQuorum::FenceSelf(_));
        } else if self.is_in_use() {
            self.watchdog.take(fate, controller.cluster().counts_on_watchdogs().is_some())?;
        }
        Ok(())
    }

    /// Whether only the guard of the disks may feed the watchdog.
    pub fn is_for_disks(&self) -> bool {
        self.disks.as_ref().is_some_and(|(guard, _)| guard.owns_watchdog())
    }

    /// The disks, unless the watchdog is running out, or serves for fencing without disks.
    fn usable_disks(&mut self) -> Option<&mut (DiskGuard, D)> {
        self.disks.as_mut().filter(|_| !self.watchdog.let_go && !self.watchdog.guard.is_armed())
    }

    /// Returns what to tell the cluster.
    fn carry_out(&mut self, acts: Vec<DiskAct>, now_ms: u64) -> Result<Vec<Command>, String> {
        let mut commands = Vec::new();
        let Some((guard, disks)) = &mut self.disks else { return Ok(commands) };
        let device = &mut self.watchdog.device;
        for act in acts {
            match act {
                DiskAct::Poll(poll) => {
                    if let Err(error) = disks.begin(poll.clone()) {
                        guard.polled(&poll, Err(error));
                    }
                }
                DiskAct::Arm { timeout_ms } => arm_for_disks(guard, device, timeout_ms, now_ms)?,
                DiskAct::Feed => device.put_off()?,
                DiskAct::Store(promise) => match disks.store(Some(&promise)) {
                    Ok(()) => guard.stored(promise),
                    Err(error) => guard.failed(error, now_ms),
                },
                DiskAct::Release => {
                    // An earlier process may have left it running, and only an open device can be disarmed.
                    device.arm()?;
                    device.disarm()?;
                    disks.store(None)?;
                }
                DiskAct::Say(command) => commands.push(*command),
                DiskAct::Obey(pill) => disks.obey(&pill),
            }
        }
        Ok(commands)
    }
}

/// Keeps services off a node that has got its quorum back, and will still be reset. The reset ends that standby.
fn standby(controller: &Controller) -> Option<Command> {
    let node = controller.own_node.clone().filter(|node| controller.has_joined(node))?;
    let (name, value) = ("standby".to_owned(), Some("true".to_owned()));
    let is_set = attributes::transient(controller.cluster().cib(), &node, &name).is_some();
    (!is_set).then_some(Command::SetAttribute { node, name, value, lifetime: Lifetime::Transient })
}

fn arm_for_disks(
    guard: &mut DiskGuard,
    device: &mut impl Device,
    timeout_ms: u64,
    now_ms: u64,
) -> Result<(), String> {
    let was_armed = device.is_armed();
    let armed = device
        .check_outlasts_process()
        .and_then(|()| device.arm_for(timeout_ms))
        .and_then(|actual_ms| guard.armed(actual_ms));
    let Err(error) = armed else {
        return Ok(());
    };
    guard.failed(format!("{}: {error}", device.name()), now_ms);
    if was_armed || guard.owns_watchdog() { Ok(()) } else { device.disarm() }
}
