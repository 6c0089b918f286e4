//! Finds the daemons that an agent has left behind, and waits for their ends.
//!
//! A daemon leaves the agent's session, and may overwrite its environment. What remains is that it began while the agent
//! ran, and has lost its parent. Its workers have a parent, so they can come and go unnoticed.

use std::collections::BTreeSet;
use std::io;
use std::ops::RangeInclusive;
use std::path::PathBuf;
use std::time::Duration;

use futures_util::StreamExt;
use futures_util::stream::FuturesUnordered;
use lockstep_base::process::Process;
use lockstep_model::orders::Operation;
use rustix::process::{Pid, PidfdFlags, pidfd_open};
use tokio::io::Interest;
use tokio::task::spawn_blocking;

use super::pollable;
use crate::host::agent::Ending;
use crate::host::executor::{guests, pid_files};

/// Upper bound on the processes that are watched for one run of an agent.
const MAX_WATCHED: usize = 16;

/// Pause between two looks for a daemon that has ended in order.
const LOOK_AGAIN: Duration = Duration::from_millis(500);

/// Calls `on_end` whenever a daemon ends, until none is left. The agent has just ended. Its parameters name `paths`.
pub(super) async fn watch_left_by(agent: Process, paths: Vec<PathBuf>, on_end: impl Fn(Ending)) {
    if agent.started == 0 {
        return;
    }
    let began = agent.started..=Process::start_time_now();
    let mut known = Vec::new();
    let mut watches = FuturesUnordered::new();
    // A wrapper that ends leaves its child as the daemon. So each end is followed by another search.
    loop {
        let (began, paths) = (began.clone(), paths.clone());
        let with_file = move |daemon| (daemon, pid_files::of(daemon, &paths));
        let search = move || Vec::from_iter(orphans(&began).into_iter().map(with_file));
        for (daemon, file) in spawn_blocking(search).await.unwrap_or_default() {
            if !known.contains(&daemon) {
                known.push(daemon);
                watches.push(follow(daemon, file, &on_end));
            }
        }
        match watches.next().await {
            Some(Ok(())) => {}
            Some(Err(error)) => return tracing::warn!(%error, "cannot watch a service's process"),
            None => return,
        }
    }
}

/// Calls `on_end` when the process of a guest ends.
pub(super) async fn watch_guest(monitor: Operation, on_end: impl Fn(Ending)) {
    let find = move || guests::process_of(&monitor);
    // The monitor that is beginning finds a guest that has ended before.
    let Ok(Some((_, guest))) = spawn_blocking(find).await else { return };
    match end_of(guest).await {
        Ok(()) => on_end(Ending::Abrupt),
        Err(error) => tracing::warn!(%error, "cannot watch a guest's process"),
    }
}

/// Watches a daemon and its successors, until one of them ends without removing its pid file.
async fn follow(
    mut daemon: Process,
    file: Option<PathBuf>,
    on_end: &impl Fn(Ending),
) -> io::Result<()> {
    let named = async || {
        let file = file.clone();
        spawn_blocking(move || pid_files::named_by(&file?)).await.ok().flatten()
    };
    loop {
        end_of(daemon).await?;
        let mut next = named().await;
        if file.is_none() || next == Some(daemon.id) {
            on_end(Ending::Abrupt);
            return Ok(());
        }
        if next.is_none() {
            on_end(Ending::InOrder);
        }
        daemon = loop {
            match next {
                Some(id) if id != daemon.id => break Process::of(id),
                _ => tokio::time::sleep(LOOK_AGAIN).await,
            }
            next = named().await;
        };
    }
}

/// The running processes that began in this time, and whose parent has ended.
fn orphans(began: &RangeInclusive<u64>) -> Vec<Process> {
    // The kernel gives an orphan to process 1, or to another ancestor that has asked for orphans.
    let ancestors = std::iter::successors(Process::own().parent(), |id| Process::of(*id).parent());
    let adopters: BTreeSet<u32> = ancestors.collect();
    Process::all()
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

    #[tokio::test]
    async fn a_pid_file_tells_an_orderly_end_from_a_kill_and_names_the_successor() {
        let folder = tempfile::tempdir().unwrap();
        let file = folder.path().join("daemon.pid");
        let start = || {
            let child = Command::new("sleep").arg("600").spawn().unwrap();
            std::fs::write(&file, format!("{}\nmore\n", child.id())).unwrap();
            child
        };
        let mut first = start();
        let daemon = Process::of(first.id());
        assert_eq!(pid_files::of(daemon, std::slice::from_ref(&file)), Some(file.clone()));
        let (send, mut endings) = tokio::sync::mpsc::unbounded_channel();
        let on_end = move |ending| send.send(ending).unwrap();
        let operator = async {
            std::fs::remove_file(&file).unwrap();
            first.kill().and_then(|()| first.wait()).unwrap();
            assert_eq!(endings.recv().await, Some(Ending::InOrder));
            let mut second = start();
            second.kill().and_then(|()| second.wait()).unwrap();
            assert_eq!(endings.recv().await, Some(Ending::Abrupt));
        };
        tokio::join!(follow(daemon, Some(file.clone()), &on_end), operator).0.unwrap();
    }
}
