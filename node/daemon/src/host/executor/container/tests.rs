//! Containers that are let in by a controller that the test plays.

use std::collections::BTreeMap;

use lockstep_base::clock::Clock;
use lockstep_model::orders::{AgentName, ConnectionId};
use tokio::sync::mpsc;

use super::*;
use crate::host::agent::Services;
use crate::host::config::{Config, Timers};
use crate::host::fabric::peer_request::{Decoded, PeerRequest};
use crate::host::fabric::{Answer, ToController};
use crate::host::security::files::Files;
use crate::host::security::join::Doorkeeper;

const OPTIONS_OF_BUNDLE: &str = " -h web-0 -e PCMK_remote_port=3121 -v /etc/pacemaker/authkey:/etc/pacemaker/authkey \
     -v /var/log/pacemaker/bundles/web-0:/var/log";

fn start(options: &str) -> Operation {
    let agent: AgentName = "ocf:heartbeat:podman".parse().expect("a name");
    let mut operation = Operation::alone(agent, "start");
    operation.resource = "web-podman-0".into();
    operation.parameters = vec![("image".into(), "shop".into()), (OPTIONS.into(), options.into())];
    operation
}

fn containers(home: &Path, relay: &Relay) -> Containers {
    let site = Site {
        node: "n1".into(),
        ocf_root: "/usr/lib/ocf".into(),
        fence_folder: None,
        bundled_state_dir: home.join("agents"),
        witness: None,
        stand_in: false,
        program: "/usr/bin/lockstep".into(),
        callbacks: None,
        services: Services::default(),
    };
    Containers::new(home.join("containers"), &site, relay.clone())
}

/// Answers one question as a controller whose plan has the container started.
async fn let_in(home: &Path, relay: &Relay, questions: &mut mpsc::Receiver<ToController>) {
    let Some(ToController::Ask { number, asked }) = questions.recv().await else {
        panic!("a controller is asked");
    };
    let Decoded::Peer(PeerRequest::Guest(request)) = PeerRequest::decode(asked) else {
        panic!("a guest asks to be admitted");
    };
    assert_eq!(request.container, "web-podman-0");
    let doorkeeper =
        Doorkeeper { cluster: "c".into(), files: Files::of(home), timers: Timers::default() };
    let all = BTreeMap::from([(1, ("n1".to_owned(), "10.0.0.1:4748".to_owned()))]);
    let now = Clock::start().unix_s();
    let answer = doorkeeper.admit_guest(&request, "web-0", all, now);
    relay.answered(number, answer.expect("it has the authority"));
}

#[tokio::test]
async fn a_container_gets_this_program_and_what_makes_it_a_node() {
    let home = tempfile::tempdir().expect("a folder");
    let home = home.path();
    Files::founded(home, Some(1));
    let relay = Relay::default();
    let (send, mut questions) = mpsc::channel(8);
    let _way = relay.opened(ConnectionId(1), &send);
    let containers = containers(home, &relay);
    let operation = start(OPTIONS_OF_BUNDLE);
    assert!(containers.is_asked_for(&operation));
    let (furnished, ()) =
        tokio::join!(containers.furnish(operation.clone()), let_in(home, &relay, &mut questions));
    let folder = home.join("containers/web-podman-0");
    let options = format!(
        " -h web-0 -e PCMK_remote_port=3121 -v /usr/bin/lockstep:/usr/sbin/pacemaker-remoted:ro \
         -v {}:/var/lib/lockstep:Z -v /var/log/pacemaker/bundles/web-0:/var/log",
        folder.display()
    );
    let furnished = furnished.expect("it is let in");
    assert_eq!(furnished.parameter(OPTIONS), Some(options.as_str()));
    let config = Config::read(&folder.join(guest::CONFIG)).expect("a configuration");
    let is = (config.node.as_str(), config.data_dir.to_str());
    assert_eq!(is, ("web-0", Some("/var/lib/lockstep")));
    assert_eq!(config.controllers[0].address.to_string(), "10.0.0.1:4748");
    let files = Files::of(&folder);
    assert!(files.credentials().is_ok());
    assert!(files.authority("c").is_err(), "it cannot let nodes join");

    // A container that runs keeps what it has; a new one gets a folder of its own.
    let note = folder.join("note");
    std::fs::write(&note, "").expect("a file");
    let running = FolderLock::take(&guest::executor_folder(&folder)).expect("it is free");
    let again = containers.furnish(operation.clone()).await;
    assert!(again.is_ok() && note.exists());
    drop(running);
    let (anew, ()) =
        tokio::join!(containers.furnish(operation), let_in(home, &relay, &mut questions));
    assert!(anew.is_ok() && !note.exists());
}

#[tokio::test]
async fn a_container_that_is_not_let_in_is_not_started() {
    let home = tempfile::tempdir().expect("a folder");
    let relay = Relay::default();
    let (send, mut questions) = mpsc::channel(8);
    let _way = relay.opened(ConnectionId(1), &send);
    let refuses = async {
        let Some(ToController::Ask { number, .. }) = questions.recv().await else {
            panic!("a controller is asked");
        };
        relay.answered(number, Answer::problem(403, "it is not a container"));
    };
    let containers = containers(home.path(), &relay);
    let (furnished, ()) = tokio::join!(containers.furnish(start(OPTIONS_OF_BUNDLE)), refuses);
    let outcome = furnished.expect_err("it is refused");
    assert_eq!(outcome.code, ResultCode::UNKNOWN_ERROR);
    assert!(outcome.reason.contains("it is not a container"), "{}", outcome.reason);
}

#[test]
fn only_containers_with_an_executor_become_nodes() {
    let containers = containers(Path::new("/var/lib/lockstep"), &Relay::default());
    assert!(!containers.is_asked_for(&start(" -e PCMK_stderr=1 -v /srv:/srv")));
    let mut stop = start(OPTIONS_OF_BUNDLE);
    stop.task = "stop".into();
    assert!(!containers.is_asked_for(&stop));
    let spaced = containers.mounts(Path::new("/srv/my data"));
    assert!(spaced.is_err(), "{spaced:?}");
}
