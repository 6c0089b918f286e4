use std::os::unix::process::ExitStatusExt;
use std::process::{Child, Command, Stdio};

use lockstep_model::orders::{Outcome, ResultCode, Status};

use super::*;
use crate::host::agent::Agents;
use crate::host::agent::tests::{operation, site};
use crate::host::executor::leftovers::{self, Force, Leftovers};

/// A variable stands for the control group, which only root could change.
fn by_environment(id: u32) -> Option<String> {
    let environment = std::fs::read(format!("/proc/{id}/environ")).ok()?;
    let environment = String::from_utf8_lossy(&environment);
    environment.split('\0').find_map(|it| it.strip_prefix("LOGIN_TEST=")).map(str::to_owned)
}

fn logins() -> Logins {
    Logins { session_of: by_environment, ..Logins::default() }
}

/// A process in a session of this test process. It ends with its input.
fn in_session(name: &str) -> (String, Child) {
    let session = format!("{name}-{}", std::process::id());
    let child = Command::new("cat").env("LOGIN_TEST", &session).stdin(Stdio::piped()).spawn();
    (session, child.unwrap())
}

fn was_killed(mut child: Child) -> bool {
    child.wait().unwrap().signal().is_some()
}

#[tokio::test]
async fn a_stop_with_force_kills_the_sessions_that_the_agent_has_opened_and_no_other() {
    let folder = tempfile::tempdir().unwrap();
    for (resource, force, kills) in [
        ("rsc1", Force::BeforeStop, true),
        ("rsc1", Force::AfterStop, true),
        ("rsc1", Force::Never, false),
        ("rsc2", Force::BeforeStop, false),
    ] {
        let logins = logins();
        let ((session, daemon), (_, stranger)) = (in_session("opened"), in_session("other"));
        let script = format!("LOGIN_TEST={session} cat; :");
        let mut agent =
            Command::new("sh").args(["-c", &script]).stdin(Stdio::piped()).spawn().unwrap();
        let (process, mut seen) = (Process::of(agent.id()), logins.sessions.subscribe());
        tokio::select! {
            never = logins.follow(resource, || Some(process)) => never,
            _ = seen.changed() => {}
        }
        agent.wait().unwrap();

        let call = Box::pin(std::future::ready(Outcome::new(ResultCode::OK, Status::Done, "")));
        let means = (Agents::new(site(folder.path())), Leftovers::default(), logins.clone());
        leftovers::stop(&operation("stop", &[]), call, force, means).await;
        assert_eq!(
            (was_killed(daemon), was_killed(stranger)),
            (kills, false),
            "{resource} {force:?}"
        );
        assert!(!logins.sessions.borrow().contains_key("rsc1"));
    }
}

#[test]
fn a_later_session_of_the_same_name_is_spared() {
    let (session, child) = in_session("reused");
    kill_session(&session, Process::of(child.id()).started - SLACK_TICKS - 1, by_environment);
    assert!(!was_killed(child));
}

#[test]
fn only_the_scope_of_a_login_is_a_session() {
    for (groups, session) in [
        ("0::/user.slice/user-27.slice/session-c1.scope\n", Some("session-c1.scope")),
        (
            "2:cpu:/\n1:name=systemd:/user.slice/user-0.slice/session-4.scope\n",
            Some("session-4.scope"),
        ),
        ("0::/user.slice/user-27.slice/user@27.service/init.scope\n", None),
        ("0::/system.slice/resource-session-1.scope\n", None),
    ] {
        assert_eq!(session_in(groups).as_deref(), session, "{groups}");
    }
}
