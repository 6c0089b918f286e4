//! Starts an executor if this node has none.
//!
//! It is a process of its own that a controller starts and does not stop: a controller that was
//! restarted finds it at work, by the lock on its folder, and leaves it alone. An executor whose tenure has ended is only
//! replaced if the controller does not end with it.

use std::fs::{File, OpenOptions};
use std::io::{Read, Seek, SeekFrom};
use std::os::unix::fs::OpenOptionsExt;
use std::path::{Path, PathBuf};
use std::process::{ExitStatus, Stdio};
use std::time::Duration;

use lockstep_base::lock::{FolderLock, LockError};
use lockstep_base::text::for_log;
use lockstep_model::controller::Input;
use lockstep_model::controller::health::Measured;
use tokio::process::{Child, Command};
use tokio::sync::watch;

use crate::host::blocking::may_block;
use crate::host::config::Config;
use crate::host::executor::log_file;
use crate::host::executor::tenancy_file::TenancyFile;
use crate::server::driver::CoreHandle;
use crate::server::driver::handle::Message;

/// Pause between two looks at a running executor that is not our child.
const LOOK: Duration = Duration::from_millis(500);
/// Pause before an executor that ended is started again. It doubles each time that the executor
/// fails at once.
const AGAIN: Duration = Duration::from_millis(200);
/// The longest such pause.
const AGAIN_LAST: Duration = Duration::from_secs(5);
/// The part of the log's end that is searched for an error, in bytes, and the beginning of such a line.
const TAIL: u64 = 4 << 10;
const ERROR: &str = "lockstep: ";
/// Number of characters of that error that the other controllers are told.
const MAX_WORDS: usize = 400;

/// The call that starts an executor.
#[derive(Clone, Debug)]
pub struct ExecutorProgram {
    pub program: PathBuf,
    pub arguments: Vec<std::ffi::OsString>,
    /// Whether it gets our standard input, whose end then ends it as well.
    pub inherit_stdin: bool,
}

/// Keeps an executor running while this node `stays`, or has services to stop.
pub(super) async fn run(
    config: Config,
    executor: ExecutorProgram,
    stays: watch::Receiver<bool>,
    core: CoreHandle,
) {
    let folder = config.executor_dir();
    // The executor reports a file that cannot be read.
    let tenancy = || TenancyFile::open(&folder).ok()?.stored;
    let mut at_start = tenancy();
    let mut pause = AGAIN;
    loop {
        match may_block(|| FolderLock::take(&folder)) {
            // Free: no executor runs. It takes the lock itself.
            Ok(lock) => drop(lock),
            Err(LockError::Taken { .. }) => {
                tokio::time::sleep(LOOK).await;
                continue;
            }
            Err(error) => {
                tracing::error!(%error, "cannot start the executor");
                tokio::time::sleep(AGAIN).await;
                continue;
            }
        }
        if let Some(end) =
            tenancy().and_then(|tenancy| tenancy.end_since(at_start.as_ref()).cloned())
        {
            core.send(Message::Input(Input::TenureEnded(end))).await;
            if core.ask(|view| view.is_leaving()).await != Some(false) {
                return;
            }
            at_start = tenancy();
        }
        let is_ending = !*stays.borrow();
        if is_ending && core.ask(|view| view.needs_executor()).await != Some(true) {
            return;
        }
        let early_end = match may_block(|| start(&config, &executor)) {
            Ok(child) => attend(child, &core).await,
            Err(error) => {
                tracing::error!(%error, "cannot start the executor");
                Some(error.to_string())
            }
        };
        // A single early end may be an operator's doing.
        if let Some(why) = early_end.clone().filter(|_| pause > AGAIN) {
            let words = last_words(&config.data_dir.join(log_file::NAME)).unwrap_or(why);
            core.measured(Measured::Executor(Some(words))).await;
        }
        pause = if early_end.is_some() { (pause * 2).min(AGAIN_LAST) } else { AGAIN };
        tokio::time::sleep(pause).await;
    }
}

/// Waits for the end of an executor. Returns how it has failed, if that was at once.
async fn attend(mut child: Child, core: &CoreHandle) -> Option<String> {
    tracing::info!(pid = child.id(), "executor started");
    let early = tokio::time::timeout(AGAIN_LAST, child.wait()).await.ok();
    let is_early = early.is_some();
    let ended = match early {
        Some(ended) => ended,
        None => {
            core.measured(Measured::Executor(None)).await;
            child.wait().await
        }
    };
    match &ended {
        Ok(status) if status.success() => tracing::info!("executor ended"),
        Ok(status) => tracing::warn!("executor ended ({status})"),
        Err(error) => tracing::warn!("cannot wait for the executor: {error}"),
    }
    let has_failed = is_early && !ended.as_ref().is_ok_and(ExitStatus::success);
    has_failed.then(|| ended.map_or_else(|error| error.to_string(), |status| status.to_string()))
}

/// The error with which an executor's log ends, if it does.
fn last_words(log: &Path) -> Option<String> {
    let mut file = File::open(log).ok()?;
    file.seek(SeekFrom::Start(file.metadata().ok()?.len().saturating_sub(TAIL))).ok()?;
    let mut tail = Vec::new();
    file.take(TAIL).read_to_end(&mut tail).ok()?;
    let tail = String::from_utf8_lossy(&tail);
    let error = tail.lines().next_back()?.strip_prefix(ERROR)?;
    Some(for_log(error).chars().take(MAX_WORDS).collect())
}

fn start(config: &Config, executor: &ExecutorProgram) -> std::io::Result<Child> {
    let path = config.data_dir.join(log_file::NAME);
    // An executor that keeps ending at once has no time for that.
    log_file::rotate_if_long(&config.data_dir);
    let log = OpenOptions::new().create(true).append(true).mode(0o600).open(path)?;
    Command::new(&executor.program)
        .args(&executor.arguments)
        .stdin(if executor.inherit_stdin { Stdio::inherit() } else { Stdio::null() })
        .stdout(Stdio::from(log.try_clone()?))
        .stderr(Stdio::from(log))
        // Signals that a terminal sends to us are not meant for the executor.
        .process_group(0)
        .kill_on_drop(false)
        .spawn()
}
