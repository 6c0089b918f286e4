//! The shared disks of this machine, and the promise that it has made about them.

use std::path::{Path, PathBuf};
use std::sync::mpsc;
use std::{fs, io, thread};

use lockstep_base::exit::Exit;
use lockstep_model::controller::Promise;
use lockstep_model::controller::alone::self_fencing::{self, Answer};
use lockstep_model::sbd::{DiskError, Mailbox, Message, Poll, Reading, Trouble};
use rustix::system::{RebootCommand, reboot};

use super::device::Device;
use super::sysrq;
use crate::host::block_device::BlockDevice;
use crate::host::config::Config;
use crate::host::stock_sbd;

/// The folder for promises. It is empty after a boot.
const PROMISES: &str = "/run/lockstep-sbd";

#[derive(Debug)]
pub(in crate::server::driver) struct Disks {
    promise_file: PathBuf,
    executor_folder: PathBuf,
    /// Never opened here. It tells whether this is a real machine.
    watchdog: Device,
    answer: mpsc::Sender<Answer>,
    answers: mpsc::Receiver<Answer>,
}

impl Disks {
    pub(super) fn new(config: &Config, watchdog: &Path) -> Self {
        let name = format!("{}-{}.json", config.cluster, config.node).replace('/', "-");
        let (answer, answers) = mpsc::channel();
        Self {
            promise_file: Path::new(PROMISES).join(name),
            executor_folder: config.executor_dir(),
            watchdog: Device::new(watchdog),
            answer,
            answers,
        }
    }

    /// What an earlier process has promised.
    ///
    /// # Errors
    /// If there is a promise that cannot be read. Running without it would break it.
    pub(super) fn promise(&self) -> io::Result<Option<Promise>> {
        let promise = match fs::read(&self.promise_file) {
            Ok(bytes) => serde_json::from_slice(&bytes).map(Some).map_err(io::Error::from),
            Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(None),
            Err(error) => Err(error),
        };
        promise.map_err(|error| io::Error::other(at(&self.promise_file, &error)))
    }

    fn write(&self, promise: &Promise) -> io::Result<()> {
        fs::create_dir_all(PROMISES)?;
        let draft = self.promise_file.with_extension("new");
        fs::write(&draft, serde_json::to_vec(promise)?)?;
        fs::rename(draft, &self.promise_file)
    }

    fn delete(&self) -> io::Result<()> {
        match fs::remove_file(&self.promise_file) {
            Err(error) if error.kind() != io::ErrorKind::NotFound => Err(error),
            _ => Ok(()),
        }
    }
}

impl self_fencing::Disks for Disks {
    /// Polls in a thread of its own, because a disk may hang.
    fn begin(&mut self, poll: Poll) -> Result<(), String> {
        let answer = self.answer.clone();
        let spawned = thread::Builder::new().name("shared disk".into()).spawn(move || {
            crate::host::priority::favour_this_thread();
            let device = BlockDevice::open(&poll.path).map_err(DiskError::from);
            let reading = device.and_then(|device| poll.run(device));
            // The core may have ended.
            let _ = answer.send((poll, reading.map_err(|error| error.to_string())));
        });
        spawned.map(drop).map_err(|error| error.to_string())
    }

    fn answers(&mut self) -> Vec<Answer> {
        let log = |(poll, answer): &Answer| {
            if let Ok(Some(Reading { mailbox: Mailbox { message, sender }, .. })) = answer
                && *message != Message::Clear
            {
                tracing::info!(disk = poll.path, kind = ?message, sender, "message on a shared disk");
            }
        };
        self.answers.try_iter().inspect(log).collect()
    }

    fn store(&mut self, promise: Option<&Promise>) -> Result<(), String> {
        let stored = promise.map_or_else(|| self.delete(), |promise| self.write(promise));
        stored.map_err(|error| at(&self.promise_file, &error))
    }

    /// If that fails, Lockstep ends, so that this node does not fence the sender in return, and the watchdog resets
    /// the machine.
    fn obey(&mut self, pill: &Mailbox) {
        let Mailbox { message, sender } = pill;
        // Before any log line, because writing one may block.
        let reset = (*message != Message::Off).then(|| sysrq::reset(&self.watchdog));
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

    fn daemon(&self) -> Option<Trouble> {
        stock_sbd::daemon()
    }
}

fn at(path: &Path, error: &io::Error) -> String {
    format!("{}: {error}", path.display())
}
