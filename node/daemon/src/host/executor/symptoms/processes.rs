//! Finds the daemons that an agent has left behind, and waits for their ends.
//!
//! A daemon leaves the agent's session, and may overwrite its environment. What remains is that it began while the agent
//! ran, and has lost its parent. Its workers have a parent, so they can come and go unnoticed.

use std::collections::BTreeSet;
use std::io;
use std::ops::RangeInclusive;

use lockstep_base::process::Process;
use rustix::process::{Pid, PidfdFlags, pidfd_open};
use tokio::io::Interest;
use tokio::task::{JoinSet, spawn_blocking};

use super::pollable;

/// Upper bound on the processes that are watched for one run of an agent.
const MAX_WATCHED: usize = 16;

/// Calls `on_end` whenever a daemon ends, until none is left. The agent has just ended.
pub(super) async fn watch_left_by(agent: Process, on_end: impl Fn()) {
    if agent.started == 0 {
        return;
    }
    let began = agent.started..=Process::start_time_now();
    // A wrapper that ends leaves its child as the daemon. So each end is followed by another search.
    loop {
        let began = began.clone();
        let daemons = spawn_blocking(move || orphans(&began)).await.unwrap_or_default();
        match daemons.into_iter().map(end_of).collect::<JoinSet<_>>().join_next().await {
            Some(Ok(Ok(()))) => on_end(),
            Some(Ok(Err(error))) => {
                return tracing::warn!(%error, "cannot watch a service's process");
            }
            Some(Err(_)) | None => return,
        }
    }
}

/// The running processes that began in this time, and whose parent has ended.
fn orphans(began: &RangeInclusive<u64>) -> Vec<Process> {
    // The kernel gives an orphan to process 1, or to another ancestor that has asked for orphans.
    let ancestors = std::iter::successors(Process::own().parent(), |id| Process::of(*id).parent());
    let adopters: BTreeSet<u32> = ancestors.collect();
    let entries = std::fs::read_dir("/proc").into_iter().flatten().flatten();
    entries
        .filter_map(|entry| entry.file_name().to_str()?.parse().ok())
        .map(Process::of)
        .filter(|process| began.contains(&process.started) && process.is_running())
        .filter(|process| process.parent().is_some_and(|parent| adopters.contains(&parent)))
        .take(MAX_WATCHED)
        .collect()
}

async fn end_of(process: Process) -> io::Result<()> {
    let id = Pid::from_raw(process.id.cast_signed()).ok_or(io::ErrorKind::InvalidInput)?;
    let handle = pidfd_open(id, PidfdFlags::empty());
    // Otherwise the handle is missing, or belongs to a later process with the same id.
    if process.is_running() {
        drop(pollable(handle?, Interest::READABLE)?.readable().await?);
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use std::process::{Command, Stdio};

    use tokio::io::{AsyncBufReadExt, BufReader};

    use super::*;

    #[tokio::test]
    async fn a_daemon_is_watched_and_its_worker_is_not() {
        let script = "setsid env -i sh -c 'sleep 600 & echo $$ $!; wait' &";
        let mut agent =
            Command::new("sh").args(["-c", script]).stdout(Stdio::piped()).spawn().unwrap();
        let began = Process::of(agent.id()).started;
        let output = tokio::process::ChildStdout::from_std(agent.stdout.take().unwrap()).unwrap();
        let ids = BufReader::new(output).lines().next_line().await.unwrap().unwrap();
        agent.wait().unwrap();
        let (daemon, worker) = ids.split_once(' ').unwrap();
        let [daemon, worker] = [daemon, worker].map(|id| Process::of(id.parse().unwrap()));
        let is_watched =
            |process: Process| orphans(&(process.started..=process.started)).contains(&process);
        assert!((began..=Process::start_time_now()).contains(&worker.started));
        assert!(is_watched(daemon) && !is_watched(worker));

        let (ended, _) = tokio::join!(biased; end_of(daemon), async { daemon.kill() });
        ended.unwrap();
        assert!(!is_watched(daemon) && is_watched(worker));
        worker.kill();
    }
}
