//! Tests a long-running process on a full disk.

use std::fs::File;
use std::net::{TcpListener, TcpStream};
use std::process::{ExitStatus, Stdio};
use std::sync::mpsc::channel;

use lockstep_base::clock::Clock;
use lockstep_daemon::host::config::Config;
use lockstep_daemon::host::security::files::{self, Files};

use crate::harness::command;

#[test]
fn a_log_that_cannot_be_written_ends_nothing() {
    let folder = tempfile::tempdir().unwrap();
    let controller = TcpListener::bind("127.0.0.1:0").unwrap();
    let address = controller.local_addr().unwrap();
    let path = folder.path().join("lockstep.toml");
    let text = format!(
        "cluster = \"c\"\nnode = \"n1\"\ndata_dir = \"data\"\n\
         [[controllers]]\nid = 1\nnode = \"n2\"\naddress = \"{address}\"\n"
    );
    std::fs::write(&path, text).unwrap();
    let config = Config::read(&path).unwrap();
    std::fs::create_dir_all(&config.data_dir).unwrap();
    let now = Clock::start().unix_s();
    let authority = files::found("c", now).unwrap();
    let files = Files::of_config(&config);
    files.admit_by(&authority, "n1", None, now).unwrap();

    let mut executor = command(&[])
        .args(["executor", "--exit-with-stdin", "--config"])
        .arg(&path)
        .env_remove("LOCKSTEP_LOG")
        .stdin(Stdio::piped())
        .stderr(File::options().write(true).open("/dev/full").unwrap())
        .spawn()
        .unwrap();
    let lifeline = executor.stdin.take();
    let (tell, told) = channel();
    let ended = tell.clone();
    std::thread::spawn(move || ended.send(News::Ended(executor.wait().unwrap())));
    std::thread::spawn(move || tell.send(News::Connected(controller.accept().unwrap().0)));
    // It logs that it started before it looks for controllers.
    let first = told.recv().unwrap();
    assert!(matches!(first, News::Connected(_)), "{first:?}");
    drop(lifeline);
    let last = told.recv().unwrap();
    assert!(matches!(last, News::Ended(status) if status.success()), "{last:?}");
}

/// News of an executor's process.
#[derive(Debug)]
enum News {
    Connected(#[expect(dead_code, reason = "it is to stay open")] TcpStream),
    Ended(ExitStatus),
}
