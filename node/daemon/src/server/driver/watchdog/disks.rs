//! Carries out what the [`DiskGuard`] decides.

use std::path::{Path, PathBuf};
use std::sync::mpsc;
use std::{fs, io, thread};

use lockstep_base::exit::Exit;
use lockstep_model::cluster::command::Command;
use lockstep_model::controller::{Controller, DiskAct, DiskGuard, Promise};
use lockstep_model::sbd::{DiskError, Mailbox, Message, Poll, Reading};
use rustix::system::{RebootCommand, reboot};

use super::device::Device;
use super::sysrq;
use crate::host::block_device::BlockDevice;
use crate::host::config::Config;

/// The folder for promises. It is empty after a boot.
const PROMISES: &str = "/run/lockstep-sbd";

type Answer = (Poll, Result<Option<Reading>, DiskError>);

/// The shared disks of this machine.
#[derive(Debug)]
pub(super) struct Disks {
    pub(super) guard: DiskGuard,
    promise_file: PathBuf,
    executor_folder: PathBuf,
    answer: mpsc::Sender<Answer>,
    answers: mpsc::Receiver<Answer>,
}

impl Disks {
    /// Takes over what an earlier process has promised.
    ///
    /// # Errors
    /// If there is a promise that cannot be read. Running without it would break it.
    pub(super) fn new(config: &Config, default_paths: Vec<String>) -> io::Result<Self> {
        let name = format!("{}-{}.json", config.cluster, config.node).replace('/', "-");
        let promise_file = Path::new(PROMISES).join(name);
        let promise = match fs::read(&promise_file) {
            Ok(bytes) => serde_json::from_slice(&bytes).map(Some).map_err(io::Error::from),
            Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(None),
            Err(error) => Err(error),
        };
        let promise = promise.map_err(|error| io::Error::other(at(&promise_file, &error)))?;
        let guard = DiskGuard::new(&config.node, config.timers.election_ms, default_paths, promise);
        let (answer, answers) = mpsc::channel();
        Ok(Self { guard, promise_file, executor_folder: config.executor_dir(), answer, answers })
    }

    /// Passes the answers of polls to the guard, and returns what is due.
    pub(super) fn tick(&mut self, controller: &Controller, now_ms: u64) -> Vec<DiskAct> {
        for (poll, answer) in self.answers.try_iter() {
            if let Ok(Some(Reading { mailbox: Mailbox { message, sender }, .. })) = &answer
                && *message != Message::Clear
            {
                tracing::info!(disk = poll.path, kind = ?message, sender, "message on a shared disk");
            }
            self.guard.polled(&poll, answer.map_err(|error| error.to_string()));
        }
        self.guard.tick(controller, now_ms)
    }

    /// Returns what to tell the cluster.
    pub(super) fn carry_out(
        &mut self,
        acts: impl IntoIterator<Item = DiskAct>,
        device: &mut Device,
        now_ms: u64,
    ) -> io::Result<Vec<Command>> {
        let mut commands = Vec::new();
        for act in acts {
            match act {
                DiskAct::Poll(poll) => self.begin(poll),
                DiskAct::Arm { timeout_ms } => self.arm(device, timeout_ms, now_ms)?,
                DiskAct::Feed => device.put_off()?,
                DiskAct::Store(promise) => match self.store(&promise) {
                    Ok(()) => self.guard.stored(promise),
                    Err(error) => self.guard.failed(at(&self.promise_file, &error), now_ms),
                },
                DiskAct::Release => self.release(device)?,
                DiskAct::Say(command) => commands.push(*command),
                DiskAct::Obey(pill) => self.obey(&pill, device),
            }
        }
        Ok(commands)
    }

    /// Polls in a thread of its own, because a disk may hang.
    fn begin(&mut self, poll: Poll) {
        let (answer, own) = (self.answer.clone(), poll.clone());
        let spawned = thread::Builder::new().name("shared disk".into()).spawn(move || {
            crate::host::priority::favour_this_thread();
            let device = BlockDevice::open(&own.path).map_err(DiskError::from);
            let reading = device.and_then(|device| own.run(device));
            // The core may have ended.
            let _ = answer.send((own, reading));
        });
        if let Err(error) = spawned {
            self.guard.polled(&poll, Err(error.to_string()));
        }
    }

    fn arm(&mut self, device: &mut Device, timeout_ms: u64, now_ms: u64) -> io::Result<()> {
        let was_armed = device.is_armed();
        let armed = device
            .check_outlasts_process()
            .and_then(|()| device.arm_for(timeout_ms))
            .and_then(|actual_ms| self.guard.armed(actual_ms).map_err(io::Error::other));
        let Err(error) = armed else {
            return Ok(());
        };
        self.guard.failed(at(device.path(), &error), now_ms);
        if was_armed || self.guard.owns_watchdog() { Ok(()) } else { device.disarm() }
    }

    fn store(&self, promise: &Promise) -> io::Result<()> {
        fs::create_dir_all(PROMISES)?;
        let draft = self.promise_file.with_extension("new");
        fs::write(&draft, serde_json::to_vec(promise)?)?;
        fs::rename(draft, &self.promise_file)
    }

    fn release(&self, device: &mut Device) -> io::Result<()> {
        // An earlier process may have left it running, and only an open device can be disarmed.
        device.arm()?;
        device.disarm()?;
        match fs::remove_file(&self.promise_file) {
            Err(error) if error.kind() != io::ErrorKind::NotFound => Err(error),
            _ => Ok(()),
        }
    }

    /// Resets the machine at once, or switches it off. If that fails, Lockstep ends, so that this node does not fence the
    /// sender in return, and the watchdog resets the machine.
    fn obey(&self, pill: &Mailbox, watchdog: &Device) -> ! {
        let Mailbox { message, sender } = pill;
        // Before any log line, because writing one may block.
        let reset = (*message != Message::Off).then(|| sysrq::reset(watchdog));
        if let Some(executor) = lockstep_base::lock::holder(&self.executor_folder) {
            executor.kill();
        }
        tracing::error!(sender, kind = ?message, "this node is FENCED through its shared disks");
        if let Some(Err(error)) = reset {
            tracing::error!(%error, "cannot reset this machine at once: its watchdog will reset it");
        }
        if *message == Message::Off {
            let failed = reboot(RebootCommand::PowerOff);
            tracing::error!(?failed, "cannot switch this machine off: its watchdog will reset it");
        }
        std::process::exit(i32::from(Exit::Fenced as u8))
    }
}

fn at(path: &Path, error: &io::Error) -> String {
    format!("{}: {error}", path.display())
}
