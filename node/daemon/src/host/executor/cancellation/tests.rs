//! Tests cancellation with a real agent that hangs.

use std::sync::Mutex;
use std::time::Duration;

use lockstep_model::orders::{Attempt, Fencing};

use super::*;
use crate::host::agent::fence::tests::{fence, site_with_devices};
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
async fn a_fencing_ends_before_its_next_level() {
    let folder = tempfile::tempdir().unwrap();
    let agents = Agents::new(site_with_devices(folder.path()));
    let step = |kind, action| Attempt {
        operation: fence(kind, action, &[("pcmk_host_list", "n2"), ("pcmk_off_retries", "1")]),
        required: true,
    };
    // The agents that have started when the fencing is cancelled, and the calls that the devices get in all.
    for (cancelled_at, calls) in [(0, 0), (1, 2), (2, 2), (3, 3)] {
        let log = folder.path().join("fence/log");
        std::fs::write(&log, "").unwrap();
        std::fs::write(folder.path().join("fence/off"), "no\n").unwrap();
        let levels = vec![
            vec![step("fence_a", "reboot"), step("fence_b", "off")],
            vec![step("fence_a", "reboot")],
        ];
        let (cancel, run) = Cancellable::for_fencing(KillScope::Group);
        let countdown = Mutex::new((cancelled_at, Some(cancel)));
        let count = move || {
            let (left, cancel) = &mut *countdown.lock().unwrap();
            cancel.take_if(|_| *left == 0).into_iter().for_each(Cancel::now);
            *left -= 1;
        };
        count();
        let (agent, resting) = (run.agent(), run.agent());
        let started = move |group| {
            agent.started(Process::of(group));
            count();
        };
        let about = Run { order: String::new(), started: Box::new(started) };
        let fencing = Fencing { lane: "fencing n2".into(), levels };
        let outcome =
            run.ended(agents.fence_in_levels(fencing, about, move || resting.rests())).await;
        assert_eq!(std::fs::read_to_string(log).unwrap().matches("action=").count(), calls);
        assert_eq!(outcome.status == Status::Done, calls == 3, "{outcome:?}");
    }
}
