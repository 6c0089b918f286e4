//! Tests cancellation with a real agent that hangs.

use std::time::Duration;

use super::*;
use crate::host::agent::tests::{install, operation, site};
use crate::host::agent::{Agents, Run};

#[tokio::test]
async fn a_hung_monitor_is_killed_and_its_run_ends() {
    let folder = tempfile::tempdir().unwrap();
    install(folder.path(), "sleep 1000");
    let (cancel, run) = Cancellable::new(KillScope::Group);
    let agent = run.agent();
    let (tell, started) = tokio::sync::mpsc::unbounded_channel();
    let started_now = move |group| {
        agent.started(Process::of(group));
        tell.send(Process::of(group)).unwrap();
    };
    let about = Run { order: String::new(), started: Box::new(started_now) };
    let agents = Agents::new(site(folder.path()));
    let ended = tokio::spawn(run.ended(agents.run(operation("monitor", &[]), about)));
    let mut started = started;
    let process = started.recv().await.expect("the agent runs");
    assert!(process.is_running());

    cancel.now();
    let outcome = tokio::time::timeout(Duration::from_secs(10), ended).await;
    assert_eq!(outcome.expect("the run ends").unwrap().status, Status::Cancelled);
    let gone = async {
        while process.is_running() {
            tokio::task::yield_now().await;
        }
    };
    tokio::time::timeout(Duration::from_secs(10), gone).await.expect("the agent is killed");
}

#[tokio::test]
async fn a_fencing_is_only_cancelled_before_its_first_agent() {
    for (has_begun, status) in [(false, Status::Cancelled), (true, Status::Done)] {
        let (cancel, cancellable) = Cancellable::for_fencing(KillScope::Group);
        if has_begun {
            cancellable.agent().started(Process { id: u32::MAX, started: 0 });
        }
        cancel.now();
        let run = async {
            tokio::task::yield_now().await;
            Outcome::new(ResultCode::OK, Status::Done, "")
        };
        assert_eq!(cancellable.ended(Box::pin(run)).await.status, status);
    }
}
