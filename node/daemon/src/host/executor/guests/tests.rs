use std::io::Read;
use std::process::{Child, Command, Stdio};

use super::*;
use crate::host::agent::Status;

/// A process with the arguments of QEMU. It ends with its input.
fn qemu(name: &str, prelude: &str) -> Child {
    let (script, name) =
        (format!("{prelude} echo; read _"), format!("guest={name},debug-threads=on"));
    let mut command = Command::new("sh");
    command.args(["-c", &script, "-name", &name]).stdin(Stdio::piped()).stdout(Stdio::piped());
    let mut child = command.spawn().unwrap();
    child.stdout.take().unwrap().read_exact(&mut [0]).unwrap();
    child
}

fn operation(task: &str) -> Operation {
    let operation = Operation::alone("ocf:heartbeat:VirtualDomain".parse().unwrap(), task);
    Operation { parameters: vec![("config".into(), "/srv/vm/db.xml".into())], ..operation }
}

fn guests_with(monitor: &Operation, child: &Child) -> Guests {
    let guests = Guests::default();
    guests.note(monitor, "db", Process::of(child.id()));
    guests
}

/// The result of a stop whose agent does nothing.
async fn stop(guests: &Guests, code: ResultCode) -> Outcome {
    let call = Box::pin(std::future::ready(Outcome::new(code, Status::Done, "")));
    guests.stopped_by(&operation("stop")).unwrap().stop(call, 0).await
}

#[tokio::test]
async fn a_guest_that_its_agent_has_overlooked_ends_before_the_stop_succeeds() {
    let mut child = qemu("db", "");
    let guests = guests_with(&operation("monitor"), &child);
    assert_eq!(stop(&guests, ResultCode::OK).await.code, ResultCode::OK);
    assert!(!guests.stopped_by(&operation("stop")).unwrap().runs());
    child.wait().unwrap();
}

#[tokio::test(start_paused = true)]
async fn each_stop_fails_until_the_process_is_a_zombie() {
    let mut child = qemu("db", "trap '' TERM;");
    let guests = guests_with(&operation("monitor"), &child);
    for _ in 0..2 {
        let outcome = stop(&guests, ResultCode::OK).await;
        assert!(outcome.reason.ends_with("still runs"), "{outcome:?}");
    }
    child.kill().unwrap();
    while Process::of(child.id()).is_running() {
        std::thread::yield_now();
    }
    assert_eq!(stop(&guests, ResultCode::OK).await.code, ResultCode::OK);
    child.wait().unwrap();
}

#[tokio::test]
async fn a_guest_gets_no_signal_after_a_failed_stop_or_while_it_ends_by_itself() {
    let mut child = qemu("db", "trap 'exit 9' TERM;");
    let guests = guests_with(&operation("monitor"), &child);
    assert_eq!(stop(&guests, ResultCode::UNKNOWN_ERROR).await.code, ResultCode::UNKNOWN_ERROR);
    let end = async { drop(child.stdin.take()) };
    let (outcome, ()) = tokio::join!(biased; stop(&guests, ResultCode::OK), end);
    assert_eq!(outcome.code, ResultCode::OK);
    assert_eq!(child.wait().unwrap().code(), Some(1));
}

#[test]
fn only_the_stop_of_the_same_guest_concerns_a_process() {
    let with = |task, name: &str, value: &str| {
        let mut operation = operation(task);
        operation.parameters.retain(|(known, _)| known != name);
        operation.parameters.push((name.into(), value.into()));
        operation
    };
    let own_agent =
        Operation { agent: "ocf:own:VirtualDomain".parse().unwrap(), ..operation("stop") };
    for (name, monitor, stop, concerns) in [
        ("db", operation("monitor"), operation("stop"), true),
        // A stale pid file names the process of another guest.
        ("db2", operation("monitor"), operation("stop"), false),
        ("db", operation("monitor"), operation("migrate_to"), false),
        ("db", operation("monitor"), with("stop", "config", "/srv/vm/app.xml"), false),
        ("db", with("monitor", "hypervisor", "lxc:///"), operation("stop"), false),
        ("db", operation("monitor"), own_agent, false),
    ] {
        let mut child = qemu(name, "");
        let found = guests_with(&monitor, &child).stopped_by(&stop);
        assert_eq!(found.is_some(), concerns, "{name} {monitor:?} {stop:?}");
        child.wait().unwrap();
    }
}
