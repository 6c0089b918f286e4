//! Notices addresses, links and mounts that disappear.
//!
//! An event of the kernel only says that a list has changed. Comparing the lists also copes with lost events.

use std::collections::BTreeSet;
use std::fs::File;
use std::io;
use std::net::IpAddr;
use std::time::Duration;

use nix::ifaddrs::getifaddrs;
use nix::libc::{RTMGRP_IPV4_IFADDR, RTMGRP_IPV6_IFADDR, RTMGRP_LINK};
use nix::net::if_::InterfaceFlags;
use rustix::io::Errno;
use rustix::net::netlink::SocketAddrNetlink;
use rustix::net::{AddressFamily, SocketFlags, SocketType};
use tokio::io::Interest;
use tokio::task::{JoinSet, spawn_blocking};

use super::{Reporter, Symptom, pollable};

const MOUNTS: &str = "/proc/self/mounts";
/// Pause after each reading of a list, for machines on which containers come and go.
const PAUSE: Duration = Duration::from_millis(50);

/// The symptoms that the present addresses, links or mounts would cause by disappearing.
type Present = BTreeSet<Symptom>;

pub(super) fn watch(reporter: &Reporter) -> JoinSet<()> {
    let mut tasks = JoinSet::new();
    tasks.spawn(logged("addresses and links", watch_network(reporter.clone())));
    tasks.spawn(logged("mounts", watch_mounts(reporter.clone())));
    tasks
}

async fn logged(what: &str, watch: impl Future<Output = io::Result<()>>) {
    if let Err(error) = watch.await {
        tracing::warn!(%error, "cannot watch {what}: only recurring monitors notice their loss");
    }
}

async fn watch_network(reporter: Reporter) -> io::Result<()> {
    let flags = SocketFlags::CLOEXEC | SocketFlags::NONBLOCK;
    let socket = rustix::net::socket_with(AddressFamily::NETLINK, SocketType::RAW, flags, None)?;
    let groups = RTMGRP_LINK | RTMGRP_IPV4_IFADDR | RTMGRP_IPV6_IFADDR;
    rustix::net::bind(&socket, &SocketAddrNetlink::new(0, groups.cast_unsigned()))?;
    let socket = pollable(socket, Interest::READABLE)?;
    let mut present = Present::new();
    loop {
        present = compare(&present, network, &reporter).await?;
        socket.readable().await?.clear_ready();
        while let Ok(1..) | Err(Errno::NOBUFS) = rustix::io::read(&socket, &mut [0]) {}
    }
}

async fn watch_mounts(reporter: Reporter) -> io::Result<()> {
    let list = pollable(File::open(MOUNTS)?.into(), Interest::PRIORITY)?;
    let mut present = Present::new();
    loop {
        present = compare(&present, mounts, &reporter).await?;
        list.ready(Interest::PRIORITY).await?.clear_ready();
    }
}

/// Reads a list again, and reports what it has lost.
async fn compare(
    before: &Present,
    read: fn() -> io::Result<Present>,
    reporter: &Reporter,
) -> io::Result<Present> {
    let now = spawn_blocking(read).await??;
    before.difference(&now).for_each(|lost| reporter.report(lost.clone()));
    tokio::time::sleep(PAUSE).await;
    Ok(now)
}

fn network() -> io::Result<Present> {
    let mut present = Present::new();
    for entry in getifaddrs()? {
        let v4 = entry.address.and_then(|any| Some(IpAddr::from(any.as_sockaddr_in()?.ip())));
        let v6 = entry.address.and_then(|any| Some(IpAddr::from(any.as_sockaddr_in6()?.ip())));
        present.extend(v4.or(v6).map(Symptom::AddressGone));
        if entry.flags.contains(InterfaceFlags::IFF_RUNNING) {
            present.insert(Symptom::LinkDown(entry.interface_name));
        }
    }
    Ok(present)
}

fn mounts() -> io::Result<Present> {
    let list = std::fs::read(MOUNTS)?;
    let list = String::from_utf8_lossy(&list);
    let folders = list.lines().filter_map(|line| line.split(' ').nth(1));
    Ok(folders.map(|folder| Symptom::Unmounted(folder.replace(r"\040", " ").into())).collect())
}
