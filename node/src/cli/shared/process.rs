//! The threads and signals of this process.

use std::time::Duration;

use lockstep_base::exit::Exit;
use lockstep_daemon::host::config::Config;
use lockstep_daemon::host::priority::{self, Duty};
use tokio::signal::unix::{SignalKind, signal};
use tokio::sync::watch;

use super::failure::Failure;

/// Time for which a daemon that ends waits for threads that use files or programs.
const LAST_WORK: Duration = Duration::from_secs(10);

/// A runtime for a command that mostly waits.
pub(crate) fn runtime(threads: usize) -> Result<tokio::runtime::Runtime, Failure> {
    tokio::runtime::Builder::new_multi_thread()
        .worker_threads(threads)
        .enable_all()
        .build()
        .map_err(|error| Failure::new(Exit::OsError, format!("cannot start threads: {error}")))
}

/// The threads that serve a daemon's connections. In a trial, many daemons share a machine, and none gets priority.
pub(crate) fn daemon_runtime(
    config: &Config,
    is_trial: bool,
) -> Result<tokio::runtime::Runtime, Failure> {
    if !is_trial && !config.agents.stand_in {
        priority::protect_this_process();
    }
    tokio::runtime::Builder::new_multi_thread()
        .worker_threads(2)
        // Threads for blocking work never park, so they keep the normal priority.
        .on_thread_park(|| priority::raise_this_thread(Duty::Heartbeats))
        .enable_all()
        .build()
        .map_err(|error| Failure::new(Exit::OsError, format!("cannot start threads: {error}")))
}

/// Runs a daemon. A thread that hangs must not keep its process alive, which would prevent its restart.
pub(crate) fn run_to_end<T>(
    runtime: tokio::runtime::Runtime,
    daemon: impl Future<Output = T>,
) -> T {
    let ended = runtime.block_on(daemon);
    runtime.shutdown_timeout(LAST_WORK);
    ended
}

/// Counts requests to stop.
pub(crate) fn signals() -> Result<watch::Receiver<u32>, Failure> {
    let listen = |kind| {
        signal(kind).map_err(|error| Failure::new(Exit::OsError, format!("signals: {error}")))
    };
    let (mut terminate, mut interrupt) =
        (listen(SignalKind::terminate())?, listen(SignalKind::interrupt())?);
    let (count, counted) = watch::channel(0);
    tokio::spawn(async move {
        loop {
            tokio::select! {
                _ = terminate.recv() => {}
                _ = interrupt.recv() => {}
            }
            count.send_modify(|count| *count += 1);
        }
    });
    Ok(counted)
}

/// Ends the process when its parent has ended, even if that was killed.
pub(crate) fn exit_with_stdin() {
    std::thread::spawn(|| {
        let _ = std::io::copy(&mut std::io::stdin().lock(), &mut std::io::sink());
        std::process::exit(i32::from(Exit::Ok as u8));
    });
}
