//! Connects to a controller of 0.1, which has no socket. An upgrade begins with new commands and such a controller.
//!
//! Any user can listen on the port, and so can a container with the host's network. Nothing is sent before the
//! listener is known to be neither.

use std::fs;
use std::io::{self, ErrorKind};
use std::net::SocketAddr;
use std::os::unix::fs::MetadataExt;
use std::path::Path;
use std::time::Duration;

use lockstep_consensus::names;
use rustix::process::geteuid;
use tokio::net::TcpStream;
use tokio::time::{sleep, timeout};

use super::owner::{Owner, owner};
use crate::api::socket;

/// Time limit for the listener to accept a connection. Until then, the kernel names no owner.
const ACCEPT_TIME: Duration = Duration::from_secs(5);
/// Pause between two queries for that owner.
const ASK_AGAIN: Duration = Duration::from_millis(2);

pub(super) async fn connect(address: SocketAddr) -> io::Result<TcpStream> {
    let stream = names::connect(address).await?;
    let ends = (stream.peer_addr()?, stream.local_addr()?);
    let accepted = async {
        loop {
            match owner(ends) {
                Some(owner) => break owner,
                None => sleep(ASK_AGAIN).await,
            }
        }
    };
    let holder = match timeout(ACCEPT_TIME, accepted).await {
        Ok(owner) if may_be_controller(owner, address) => return Ok(stream),
        Ok(Owner { uid, .. }) => format!("a program of user {uid}"),
        Err(_) => "an unknown program".to_owned(),
    };
    let text = format!("no controller listens at its socket, and {holder} has the port");
    Err(io::Error::new(ErrorKind::NotFound, text))
}

fn may_be_controller(Owner { uid, inode }: Owner, address: SocketAddr) -> bool {
    if uid == geteuid().as_raw() {
        return is_held_with_our_run_folder(inode);
    }
    // Other users cannot examine the processes of root. They trust the port until a newer controller has run.
    uid == 0 && !socket::paths(address).iter().any(|path| path.exists())
}

/// Whether a process has this socket, and sees the same `/run` as this process.
fn is_held_with_our_run_folder(inode: u32) -> bool {
    let identity = |path: &Path| fs::metadata(path).ok().map(|found| (found.dev(), found.ino()));
    let entries = |path: &Path| fs::read_dir(path).into_iter().flatten().flatten();
    let (ours, name) = (identity(Path::new("/run")), format!("socket:[{inode}]"));
    let holds = |process: &Path| {
        let mut files = entries(&process.join("fd"));
        files.any(|file| fs::read_link(file.path()).is_ok_and(|to| to == Path::new(&name)))
    };
    let mut processes = entries(Path::new("/proc")).map(|process| process.path());
    processes.any(|process| identity(&process.join("root/run")) == ours && holds(&process))
}
