//! Tests operations beside a survivor. The stories test real processes that cannot be killed.

use std::os::unix::process::CommandExt;
use std::process::Command;
use std::sync::Mutex;
use std::sync::atomic::{AtomicBool, Ordering};

use lockstep_model::orders::Status;

use super::*;
use crate::host::agent::tests::operation;

struct Rig {
    folder: tempfile::TempDir,
    lives: Arc<AtomicBool>,
    calls: Mutex<Vec<String>>,
}

impl Rig {
    /// A node on which a start has timed out, and lives on.
    async fn new() -> Self {
        let folder = tempfile::tempdir().unwrap();
        let rig = Self { folder, lives: Arc::new(true.into()), calls: Mutex::default() };
        assert_eq!(rig.run("start", 50).await, Outcome::unkillable("start", 8));
        rig.calls.lock().unwrap().clear();
        rig
    }

    /// Runs an operation in a new executor. A start hangs, and a stop with much time releases it.
    async fn run(&self, task: &str, timeout_ms: u64) -> Outcome {
        let lives = Arc::clone(&self.lives);
        let find = Arc::new(move |_| lives.load(Ordering::SeqCst).then_some(8));
        let survivors = Survivors { find, ..Survivors::open(self.folder.path()) };
        let agent = |operation: Operation| -> Pending<Outcome> {
            self.calls.lock().unwrap().push(operation.task.clone());
            self.lives.fetch_and(timeout_ms < 60_000, Ordering::SeqCst);
            Box::pin(std::future::ready(match operation.task.as_str() {
                "start" => Outcome::new(ResultCode::UNKNOWN_ERROR, Status::Timeout, ""),
                _ => Outcome::new(ResultCode::OK, Status::Done, ""),
            }))
        };
        let operation = Operation { timeout_ms, ..operation(task, &[]) };
        survivors.carry_out(operation, agent, || Some(7)).await
    }
}

#[tokio::test]
async fn only_a_notification_succeeds_beside_a_survivor() {
    let rig = Rig::new().await;
    for task in ["monitor", "start", "promote", "demote", "migrate_to", "reload-agent", "stop"] {
        assert_eq!(rig.run(task, 50).await, Outcome::unkillable("start", 8), "{task}");
    }
    assert_eq!(rig.run("notify", 50).await.code, ResultCode::OK);
    assert_eq!(*rig.calls.lock().unwrap(), ["stop", "notify"]);
}

#[tokio::test]
async fn a_stop_that_releases_a_survivor_runs_again() {
    let rig = Rig::new().await;
    assert_eq!(rig.run("stop", 60_000).await.code, ResultCode::OK);
    assert_eq!(*rig.calls.lock().unwrap(), ["stop", "stop"]);
}

#[test]
fn a_process_that_runs_or_has_died_is_not_a_survivor() {
    let mut child = Command::new("sleep").arg("1000").process_group(0).spawn().unwrap();
    assert_eq!(killed_in_group(child.id()), None);
    child.kill().unwrap();
    while Process::of(child.id()).is_running() {
        std::thread::yield_now();
    }
    assert_eq!(killed_in_group(child.id()), None, "it is a zombie");
    child.wait().unwrap();
}
