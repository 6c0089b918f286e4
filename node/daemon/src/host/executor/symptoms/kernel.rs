//! Notices addresses, links and mounts that disappear.
//!
//! An event of the kernel only says that a list has changed. Comparing the lists also copes with lost events.

use std::collections::BTreeSet;
use std::fs::File;
use std::io;
use std::path::PathBuf;
use std::time::Duration;

use nix::libc::{RTMGRP_IPV4_IFADDR, RTMGRP_IPV6_IFADDR, RTMGRP_LINK};
use rustix::io::Errno;
use rustix::net::netlink::SocketAddrNetlink;
use rustix::net::{AddressFamily, SocketFlags, SocketType};
use tokio::io::Interest;
use tokio::sync::watch;
use tokio::task::{JoinSet, spawn_blocking};
use tokio::time::sleep;

use super::{Reporter, Symptom, pollable};
use crate::host::interfaces::{Network, network};

const MOUNTS: &str = "/proc/self/mounts";
/// Pause after each reading of a list, for machines on which containers come and go.
const PAUSE: Duration = Duration::from_millis(50);

pub(super) fn watch(reporter: &Reporter, present: watch::Sender<Network>) -> JoinSet<()> {
    let mut tasks = JoinSet::new();
    tasks.spawn(logged("addresses and links", watch_network(reporter.clone(), present)));
    tasks.spawn(logged("mounts", watch_mounts(reporter.clone())));
    tasks
}

async fn logged(what: &str, watch: impl Future<Output = io::Result<()>>) {
    if let Err(error) = watch.await {
        tracing::warn!(%error, "cannot watch {what}: only recurring monitors notice their loss");
    }
}

async fn watch_network(reporter: Reporter, present: watch::Sender<Network>) -> io::Result<()> {
    let flags = SocketFlags::CLOEXEC | SocketFlags::NONBLOCK;
    let socket = rustix::net::socket_with(AddressFamily::NETLINK, SocketType::RAW, flags, None)?;
    let groups = RTMGRP_LINK | RTMGRP_IPV4_IFADDR | RTMGRP_IPV6_IFADDR;
    rustix::net::bind(&socket, &SocketAddrNetlink::new(0, groups.cast_unsigned()))?;
    let socket = pollable(socket, Interest::READABLE)?;
    let mut before = Network::new();
    loop {
        let now = spawn_blocking(network).await??;
        losses(&before, &now).into_iter().for_each(|lost| reporter.report(lost));
        if now != before {
            present.send_replace(now.clone());
        }
        before = now;
        sleep(PAUSE).await;
        socket.readable().await?.clear_ready();
        while let Ok(1..) | Err(Errno::NOBUFS) = rustix::io::read(&socket, &mut [0]) {}
    }
}

async fn watch_mounts(reporter: Reporter) -> io::Result<()> {
    let list = pollable(File::open(MOUNTS)?.into(), Interest::PRIORITY)?;
    let mut before = BTreeSet::new();
    loop {
        let now = spawn_blocking(mounts).await??;
        before.difference(&now).for_each(|lost| reporter.report(Symptom::Unmounted(lost.clone())));
        before = now;
        sleep(PAUSE).await;
        list.ready(Interest::PRIORITY).await?.clear_ready();
    }
}

/// The symptoms of a change of the interfaces.
fn losses(before: &Network, now: &Network) -> Vec<Symptom> {
    let present: BTreeSet<_> = now.values().flat_map(|it| it.addresses.keys()).collect();
    let mut losses = Vec::new();
    for (link, earlier) in before {
        let gone = earlier.addresses.keys().filter(|it| !present.contains(it)).copied();
        let Some(later) = now.get(link) else {
            losses.push(Symptom::LinkRemoved { link: link.clone(), addresses: gone.collect() });
            continue;
        };
        losses.extend(gone.map(Symptom::AddressGone));
        if earlier.is_running && !later.is_running {
            losses.push(Symptom::LinkDown(link.clone()));
        }
    }
    losses
}

fn mounts() -> io::Result<BTreeSet<PathBuf>> {
    let list = std::fs::read(MOUNTS)?;
    let list = String::from_utf8_lossy(&list);
    let folders = list.lines().filter_map(|line| line.split(' ').nth(1));
    Ok(folders.map(|folder| folder.replace(r"\040", " ").into()).collect())
}

#[cfg(test)]
mod tests {
    use std::net::IpAddr;

    use super::*;
    use crate::host::interfaces::Interface;

    #[test]
    fn an_address_may_be_deleted_or_lose_its_link_or_its_interface() {
        let address = IpAddr::from([10, 0, 0, 1]);
        let front = |is_running, addresses: &[IpAddr]| {
            let addresses = addresses.iter().map(|it| (*it, IpAddr::from([255; 4]))).collect();
            Network::from([("front".to_owned(), Interface { is_running, addresses })])
        };
        let removed = Symptom::LinkRemoved { link: "front".into(), addresses: vec![address] };
        for (now, symptom) in [
            (front(true, &[]), Symptom::AddressGone(address)),
            (front(false, &[address]), Symptom::LinkDown("front".into())),
            (Network::new(), removed),
        ] {
            assert_eq!(losses(&front(true, &[address]), &now), [symptom]);
        }
    }
}
