//! Opens the port for browsers on other machines. Turning it on needs no restart.

use std::path::PathBuf;
use std::time::Duration;

use tokio::net::TcpListener;

use super::ports::WantedPort;
use crate::host::config::Config;
use crate::server::http::Login;

/// The purpose of the port, for people.
pub(super) const PURPOSE: &str = "browsers of other machines (`page`)";
/// Pause between two readings of the configuration file.
const PAUSE: Duration = Duration::from_secs(2);

/// The port that was wanted at the start, or the one that the file gets later.
pub(super) async fn opened(
    mut port: Option<WantedPort>,
    mut config: Config,
    file: PathBuf,
) -> (TcpListener, Login) {
    loop {
        if let Some(port) = port.take()
            && let listener = port.opened().await
            && let Ok(address) = listener.local_addr()
        {
            return (listener, Login::new(config, address));
        }
        tokio::time::sleep(PAUSE).await;
        let file = file.clone();
        if let Ok(Ok(read)) = tokio::task::spawn_blocking(move || Config::read(&file)).await
            && let Some(address) = read.page.filter(|_| read.page != config.page)
        {
            config = read;
            port = WantedPort::open(PURPOSE, address)
                .await
                .inspect_err(|error| tracing::error!(%error, "cannot serve the page"))
                .ok();
        }
    }
}
