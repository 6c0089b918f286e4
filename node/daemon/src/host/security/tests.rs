use std::os::unix::fs::PermissionsExt;
use std::sync::Arc;
use std::time::Duration;

use lockstep_base::clock::Clock;
use lockstep_consensus::names;
use lockstep_consensus::tls::port::Port;
use lockstep_consensus::tls::{Authority, PEERS, is_distrust, member_name};
use tokio::net::TcpListener;

use super::files::{Files, found};
use super::token::{self, Admits, Token};
use super::*;

const NOW: i64 = 1_800_000_000;

/// A controller's files.
fn controller(home: &std::path::Path) -> (Authority, Files) {
    let authority = found("c", NOW).expect("an authority");
    let files = Files::of(home);
    files.admit_by(&authority, "n1", Some(1), NOW).expect("a folder");
    (authority, files)
}

fn give_out(files: &Files, life: i64) -> Token {
    let address = "127.0.0.1:4748".parse().expect("an address");
    let given = token::give_out(files, "c", address, Admits::Controller, None, (NOW, life));
    given.expect("a controller")
}

#[test]
fn nobody_else_can_read_keys_and_tokens() {
    let home = tempfile::tempdir().expect("a folder");
    let (_, files) = controller(home.path());
    give_out(&files, 60);
    let mode = |path: &std::path::Path| {
        let meta = path.metadata().expect("it is there");
        meta.permissions().mode() & 0o777
    };
    assert_eq!(mode(files.folder()), 0o700);
    assert_eq!(mode(&files.folder().join("tokens")), 0o700);
    let mut count = 0;
    for folder in [files.folder().to_owned(), files.folder().join("tokens")] {
        for entry in std::fs::read_dir(folder).expect("it is there") {
            let path = entry.expect("it is there").path();
            if path.is_file() {
                assert_eq!(mode(&path), 0o600, "{}", path.display());
                count += 1;
            }
        }
    }
    assert_eq!(count, 6);
}

#[test]
fn a_worker_has_no_authority_and_a_controller_that_left_has_nothing() {
    let home = tempfile::tempdir().expect("a folder");
    let (authority, files) = controller(home.path());
    let other = tempfile::tempdir().expect("a folder");
    let worker = Files::of(other.path());
    worker.admit_by(&authority, "w1", None, NOW).expect("a folder");
    worker.credentials().expect("it is a node");
    let denied = worker.authority("c").err().expect("no key");
    assert_eq!(denied.exit(), Exit::NoPermission);

    assert_eq!(files.ensure_new().expect_err("a node").exit(), Exit::Exists);
    files.forget().expect("it is there");
    files.forget().expect("a second time is allowed");
    files.ensure_new().expect("it is not a node any more");
    assert!(matches!(files.credentials(), Err(SecurityError::NoNode { .. })));
}

#[test]
fn a_certificate_says_until_when_it_is_good_and_is_renewed_in_time() {
    let home = tempfile::tempdir().expect("a folder");
    let (_, files) = controller(home.path());
    let until = files.good_until().expect("it says so");
    assert_eq!(until, NOW + files::CERTIFICATE_LIFE);
    assert!(!renew::is_due(until, NOW) && renew::is_due(until, until - 29 * 24 * 3_600));
    let later = NOW + 1_000;
    let renewed = renew::renew(&files, "c", "n1", 1, later).expect("a controller");
    assert_eq!(renewed, until + 1_000);
    assert_eq!(files.good_until().expect("it says so"), renewed);
    files.credentials().expect("it fits the key");
}

/// A firmware clock may be years ahead until the first time server answers.
#[test]
fn a_certificate_made_by_a_wrong_clock_is_replaced_once_the_clock_is_right() {
    const DAY: i64 = 24 * 3_600;
    let home = tempfile::tempdir().expect("a folder");
    let (_, files) = controller(home.path());
    let first = files.good_until().expect("it says so");
    for ahead in [2 * 3_600, 61 * DAY, 400 * DAY] {
        let until = renew::renew(&files, "c", "n1", 1, NOW + ahead).expect("a controller");
        assert!(!renew::is_due(until, NOW + ahead) && renew::is_due(until, NOW), "{ahead}");
        assert!(renew::is_from_the_future(until, NOW));
        // A worker, which cannot make one, goes on with the one before.
        assert!(files.restore_certificate(NOW).expect("a folder"));
        assert_eq!(files.good_until().expect("it says so"), first);
        files.credentials().expect("it fits the key");
    }
    // The one before may be no better.
    for _ in 0..2 {
        renew::renew(&files, "c", "n1", 1, NOW + 61 * DAY).expect("a controller");
    }
    assert!(!files.restore_certificate(NOW).expect("a folder"));
}

#[test]
fn a_clock_that_was_never_set_replaces_no_certificate_and_is_named() {
    let home = tempfile::tempdir().expect("a folder");
    let (_, files) = controller(home.path());
    let good = files.good_until().expect("it says so");
    for (now, date) in [(86_400 * 9, "1970-01-"), (947_000_000, "2000-01-")] {
        renew::due_certificate(&files, now).expect_err("the clock is at fault");
        let error = renew::renew(&files, "c", "n1", 1, now).expect_err("it is good").to_string();
        assert!(error.contains(date) && error.contains("set the clock"), "{error}");
        assert_eq!(files.good_until().ok(), Some(good));
    }
}

#[tokio::test]
async fn a_node_whose_clock_is_days_behind_accepts_a_certificate_that_was_just_made() {
    const DAY: i64 = 24 * 3_600;
    let now = Clock::start().unix_s();
    let [one, two] = [(); 2].map(|()| tempfile::tempdir().expect("a folder"));
    let authority = found("c", now - 200 * DAY).expect("an authority");
    let admit = |home: &std::path::Path, id, at| {
        let files = Files::of(home);
        files.admit_by(&authority, "n", Some(id), at).expect("a folder");
        Arc::new(files.credentials().expect("they fit"))
    };
    // To this machine, one whose clock is right looks like one whose clock is ahead.
    let (one, two) = (admit(one.path(), 1, now), admit(two.path(), 2, now + 3 * DAY));
    let listener = TcpListener::bind("127.0.0.1:0").await.expect("a free port");
    let address = listener.local_addr().expect("it is bound");
    let _port = Port::open(listener, two, &[PEERS]);
    let stream = names::connect(address).await.expect("it listens");
    one.connect(stream, &member_name(2), PEERS).await.expect("it is accepted");
}

#[test]
fn a_token_is_read_as_it_was_written_and_nothing_else_is_one() {
    let home = tempfile::tempdir().expect("a folder");
    let (authority, files) = controller(home.path());
    let token = give_out(&files, 60);
    assert_eq!(token.authority, authority.fingerprint());
    let text = token.to_string();
    assert_eq!(text.parse(), Ok(token.clone()));
    assert_eq!(format!(" {text}\n").parse(), Ok(token.clone()));
    assert!(!format!("{token:?}").contains(&hex::encode(token.secret)));
    for cut in 0..text.len() {
        assert!(text[..cut].parse::<Token>().is_err(), "cut at {cut}");
    }
    let wrong = [
        text.replace("lockstep1", "lockstep2"),
        text.replace(":4748", ""),
        format!("{text}0"),
        format!("{text}/"),
        text.replacen(&hex::encode(token.secret), &"+".repeat(32), 1),
        "lockstep1/ä".to_owned(),
    ];
    for text in wrong {
        assert!(text.parse::<Token>().is_err(), "{text}");
    }
}

#[test]
fn a_token_is_good_once_and_for_its_time() {
    let home = tempfile::tempdir().expect("a folder");
    let (_, files) = controller(home.path());
    let number = give_out(&files, 60).number;
    let known = |at| token::look_up(&files, &number, at).expect("it can be read");
    assert!(known(NOW + 60).is_some() && known(NOW + 61).is_none());
    assert!(token::use_up(&files, &number).expect("it can be written"));
    assert!(known(NOW).is_none());
    assert!(!token::use_up(&files, &number).expect("it can be read"));
    // An expired token goes when the next one is given out.
    let stale = give_out(&files, -1).number;
    give_out(&files, 60);
    let path = files.folder().join(format!("tokens/{}.toml", hex::encode(stale)));
    assert!(!path.exists());
}

#[tokio::test]
async fn a_node_that_was_off_until_its_certificate_ran_out_renews_it_at_once() {
    const DAY: i64 = 24 * 3_600;
    let now = Clock::start().unix_s();
    let [one, two] = [(); 2].map(|()| tempfile::tempdir().expect("a folder"));
    let [one, two] = [one, two].map(|home| Files::of(&home.keep()));
    let authority = found("c", now - 200 * DAY).expect("an authority");
    let admit = |files: &Files, id, at| files.admit_by(&authority, "n", Some(id), at);
    admit(&one, 1, now).expect("a folder");
    admit(&two, 2, now - 100 * DAY).expect("a folder");

    let listener = TcpListener::bind("127.0.0.1:0").await.expect("a free port");
    let address = listener.local_addr().expect("it is bound");
    let credentials = Arc::new(two.credentials().expect("they can be read"));
    let _port = Port::open(listener, credentials.clone(), &[PEERS]);
    let caller = one.credentials().expect("they are there");
    let call = async || {
        let stream = names::connect(address).await.expect("it listens");
        caller.connect(stream, &member_name(2), PEERS).await
    };
    assert!(is_distrust(&call().await.expect_err("out of date")));

    let files = two.clone();
    tokio::spawn(renew::keep_fresh(two, credentials, move || {
        renew::renew(&files, "c", "n", 2, now).expect("a controller");
        std::future::ready(())
    }));
    until_accepted(call).await;
}

/// Repeats a call until its certificate is accepted.
async fn until_accepted<T>(call: impl AsyncFn() -> std::io::Result<T>) {
    let calls = async { while call().await.is_err() {} };
    tokio::time::timeout(Duration::from_secs(60), calls).await.expect("it is good now");
}

/// The controller and the executor of a machine begin at the same time, and the one renews what the other has just read.
#[tokio::test]
async fn a_certificate_that_is_renewed_while_a_process_begins_is_shown() {
    const DAY: i64 = 24 * 3_600;
    let now = Clock::start().unix_s();
    let [one, two] = [(); 2].map(|()| tempfile::tempdir().expect("a folder"));
    let [one, two] = [one, two].map(|home| Files::of(&home.keep()));
    let authority = found("c", now - 200 * DAY).expect("an authority");
    let admit = |files: &Files, id, at| files.admit_by(&authority, "n", Some(id), at);
    admit(&one, 1, now).expect("a folder");
    admit(&two, 2, now - 100 * DAY).expect("a folder");
    let credentials = Arc::new(two.credentials().expect("they can be read"));
    renew::renew(&two, "c", "n", 2, now).expect("a controller");

    let listener = TcpListener::bind("127.0.0.1:0").await.expect("a free port");
    let address = listener.local_addr().expect("it is bound");
    let _port = Port::open(listener, credentials.clone(), &[PEERS]);
    let caller = one.credentials().expect("they are there");
    tokio::spawn(renew::keep_fresh(two, credentials, || std::future::ready(())));
    until_accepted(async || {
        let stream = names::connect(address).await.expect("it listens");
        caller.connect(stream, &member_name(2), PEERS).await
    })
    .await;
}

#[test]
fn a_damaged_file_without_a_spare_is_named() {
    for name in ["authority.pem", "node.key", "node.pem"] {
        let folder = tempfile::tempdir().expect("a folder");
        let files = Files::founded(folder.path(), None);
        std::fs::remove_file(files.folder().join(store::SPARE)).expect("it is there");
        std::fs::write(files.folder().join(name), "").expect("it is writable");
        let error = files.credentials().expect_err("it is damaged").to_string();
        assert!(error.contains(name), "{error}");
    }
}
