//! Tests with real daemons, which an agent leaves behind without systemd.

use std::sync::mpsc;

use lockstep_model::orders::Status;

use super::*;
use crate::host::agent::tests::{install, operation, site};
use crate::host::agent::{Agents, Run};
use crate::host::executor::offspring;

/// A daemon writes its id once it has set itself up. It ends by itself only after ten minutes.
const DAEMON: &str = "echo $$ >pid.new; mv pid.new pid; exec sleep 600";

/// Runs an agent that launches a daemon with this command, and then fails. Returns the daemon.
async fn fail(folder: &Path, task: &str, launch: &str) -> Process {
    let (agent, daemon, outcome) = run(folder, task, launch).await;
    open(folder).ended(&operation(task, &[]), "3:7", agent, &outcome);
    daemon
}

/// The same without a note. Returns the agent, the daemon, and the failure.
async fn run(folder: &Path, task: &str, launch: &str) -> (Process, Process, Outcome) {
    let script = format!(
        "cd {}; until [ -e marked ]; do sleep 0.01; done; rm marked\n\
         {launch} >/dev/null 2>&1\n\
         until [ -s pid ]; do sleep 0.01; done; exit 1",
        folder.display()
    );
    install(folder, &script);
    let (marked, (send, agents)) = (folder.join("marked"), mpsc::channel());
    let started = Box::new(move |id| {
        let agent = Process::of(id);
        offspring::mark(agent);
        send.send(agent).unwrap();
        std::fs::write(&marked, "").unwrap();
    });
    let (operation, run) = (operation(task, &[]), Run { order: "3:7".into(), started });
    let outcome = Agents::new(site(folder)).run(operation, run).await;
    assert_eq!(outcome.code, ResultCode::UNKNOWN_ERROR);
    let daemon = std::fs::read_to_string(folder.join("pid")).unwrap().trim().parse().unwrap();
    (agents.recv().unwrap(), Process::of(daemon), outcome)
}

/// Each step has a new executor.
fn open(folder: &Path) -> FailedStarts {
    FailedStarts::open(folder, &site(folder), Logins::default())
}

/// The result of an operation whose agent sees no service.
async fn overlook(folder: &Path, task: &str, timeout_ms: u64) -> ResultCode {
    let code = if task == "stop" { ResultCode::OK } else { ResultCode::NOT_RUNNING };
    let call = Box::pin(std::future::ready(Outcome::new(code, Status::Done, "")));
    open(folder).attend(Operation { timeout_ms, ..operation(task, &[]) }, call).await.code
}

#[tokio::test]
async fn a_service_is_only_absent_once_the_daemon_of_its_failed_start_has_ended() {
    let unmarked = "prlimit --locks=unlimited";
    for (task, launch) in [
        ("start", format!("setsid -f sh -c '{DAEMON}'")),
        ("start", format!("setsid -f env -i PATH=$PATH sh -c '{DAEMON}'")),
        ("start", format!("setsid -f {unmarked} sh -c '{DAEMON}'")),
        ("start", format!("setsid -f timeout 600 {unmarked} env -i PATH=$PATH sh -c '{DAEMON}'")),
        ("promote", format!("setsid -f sh -c '{DAEMON}'")),
    ] {
        let folder = tempfile::tempdir().unwrap();
        let (folder, daemon) = (folder.path(), fail(folder.path(), task, &launch).await);
        assert_eq!(
            overlook(folder, "monitor", 60_000).await,
            ResultCode::UNKNOWN_ERROR,
            "{launch}"
        );
        assert_eq!(overlook(folder, "stop", 60_000).await, ResultCode::OK, "{launch}");
        assert!(daemon.has_ended(), "{launch}");
        assert_eq!(overlook(folder, "monitor", 60_000).await, ResultCode::NOT_RUNNING, "{launch}");
    }
}

#[tokio::test]
async fn a_daemon_may_save_its_data_and_is_killed_if_it_refuses_to_end() {
    for (trap, timeout_ms, saves) in [("sleep 0.3 && : >saved; exit", 60_000, true), ("", 0, false)]
    {
        let folder = tempfile::tempdir().unwrap();
        let daemon = format!("trap \"{trap}\" TERM; sleep 600 & echo $$ >pid; wait");
        let daemon = fail(folder.path(), "start", &format!("setsid -f sh -c '{daemon}'")).await;
        assert_eq!(overlook(folder.path(), "stop", timeout_ms).await, ResultCode::OK);
        assert!(daemon.has_ended());
        assert_eq!(folder.path().join("saved").exists(), saves);
    }
}

#[tokio::test]
async fn a_shared_daemon_and_the_daemon_of_another_run_are_spared() {
    let (own, other) = (tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap());
    std::os::unix::fs::symlink("/bin/sh", own.path().join("rpc.statd")).unwrap();
    let launch = "setsid -f ./rpc.statd -c 'sleep 600 & echo $! >pid; wait'";
    let worker = fail(own.path(), "start", launch).await;
    let stranger = fail(other.path(), "start", &format!("setsid -f sh -c '{DAEMON}'")).await;
    assert_eq!(overlook(own.path(), "stop", 60_000).await, ResultCode::OK);
    for process in [worker, stranger] {
        assert!(process.is_running() && process.kill());
    }
}

#[tokio::test]
async fn a_stop_ends_the_workers_that_an_agent_abandons_after_a_crash() {
    for (kind, interval_ms, is_ended) in
        [("nginx", 10_000, true), ("nginx", 0, false), ("Filesystem", 10_000, false)]
    {
        let folder = tempfile::tempdir().unwrap();
        let launch = format!("setsid -f sh -c '{DAEMON}'");
        let (agent, worker, _) = run(folder.path(), "start", &launch).await;
        for (task, interval_ms, code) in
            [("start", 0, ResultCode::OK), ("monitor", interval_ms, ResultCode::NOT_RUNNING)]
        {
            let mut operation = Operation { interval_ms, ..operation(task, &[]) };
            operation.agent.kind = kind.into();
            let outcome = Outcome::new(code, Status::Done, "");
            open(folder.path()).ended(&operation, "3:7", agent, &outcome);
        }
        assert_eq!(overlook(folder.path(), "stop", 60_000).await, ResultCode::OK);
        assert_eq!(worker.has_ended(), is_ended, "{kind}, {interval_ms}");
        worker.kill();
    }
}

#[tokio::test]
async fn a_stop_without_the_software_ends_what_the_start_has_left() {
    let folder = tempfile::tempdir().unwrap();
    let daemon = fail(folder.path(), "start", &format!("setsid -f sh -c '{DAEMON}'")).await;
    let missing = Outcome::new(ResultCode::NOT_INSTALLED, Status::Done, "");
    let call = Box::pin(std::future::ready(missing.clone()));
    assert_eq!(open(folder.path()).attend(operation("stop", &[]), call).await, missing);
    assert!(daemon.has_ended());
}
