//! Applies the network settings while the controller runs: listens on its further links, and changes its timers.

use std::io;
use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::time::Duration;

use lockstep_consensus::tls::port::Entrance;
use rustix::net::sockopt::set_ip_freebind;
use tokio::net::{TcpListener, TcpSocket};
use tokio::task::JoinSet;

use crate::host::config::Config;
use crate::host::config::network::NetworkSettings;
use crate::server::driver::CoreHandle;
use crate::server::driver::handle::Message;

/// Pause before the file is read again, or an address is tried again.
const AGAIN: Duration = Duration::from_secs(1);
/// Number of connections that may wait to be accepted.
const BACKLOG: u32 = 1024;

/// The further links with which a controller starts. [`follow`] reports errors in the file.
pub(super) fn links(config: &Path) -> Vec<SocketAddr> {
    NetworkSettings::read(config).unwrap_or_default().links
}

/// Applies the settings beside the configuration file `path`, now and after each change.
pub(super) async fn follow(config: Config, path: PathBuf, entrance: Entrance, core: CoreHandle) {
    let mut listeners = JoinSet::new();
    let mut last = None;
    loop {
        let path = path.clone();
        let read = move || NetworkSettings::read(&path).map_err(|error| error.to_string());
        let Ok(read) = tokio::task::spawn_blocking(read).await else { return };
        match &read {
            _ if last.as_ref() == Some(&read) => {}
            Ok(settings) => {
                // Established connections stay.
                listeners.shutdown().await;
                for link in settings.links.iter().filter(|link| !is_covered(&config, **link)) {
                    listeners.spawn(serve(*link, entrance.clone()));
                }
                core.links().set_further(&settings.links);
                core.send(Message::Timers(settings.timers(&config.timers))).await;
            }
            Err(error) => tracing::error!(error, "links and timers stay as they are"),
        }
        last = Some(read);
        tokio::time::sleep(AGAIN).await;
    }
}

/// Whether the controller's first socket accepts connections to an address.
fn is_covered(config: &Config, link: SocketAddr) -> bool {
    config.listen.is_some_and(|first| {
        first.ip().is_unspecified()
            && first.port() == link.port()
            && (first.is_ipv6() || link.is_ipv4())
    })
}

async fn serve(address: SocketAddr, entrance: Entrance) {
    for attempt in 0u64.. {
        match listen_on_link(address) {
            Ok(listener) => return entrance.serve(listener).await,
            Err(error) if attempt == 0 => {
                tracing::error!(%address, %error, "cannot listen on a link")
            }
            Err(_) => {}
        }
        tokio::time::sleep(AGAIN).await;
    }
}

/// Listens on an address even if the machine lacks it now: network managers remove the address of a link that is down.
pub(super) fn listen_on_link(address: SocketAddr) -> io::Result<TcpListener> {
    let socket = if address.is_ipv4() { TcpSocket::new_v4() } else { TcpSocket::new_v6() }?;
    socket.set_reuseaddr(true)?;
    set_ip_freebind(&socket, true)?;
    socket.bind(address)?;
    socket.listen(BACKLOG)
}
