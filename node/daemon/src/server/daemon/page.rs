//! Opens the port for browsers on other machines. Turning it on needs no restart.

use std::path::PathBuf;
use std::time::Duration;

use tokio::net::TcpListener;

use crate::host::config::Config;
use crate::server::http::Login;

/// Pause between two readings of the configuration file.
const PAUSE: Duration = Duration::from_secs(2);

/// The port that was opened at the start, or the one that the file gets later.
pub(super) async fn opened(
    mut listener: Option<TcpListener>,
    mut config: Config,
    file: PathBuf,
) -> (TcpListener, Login) {
    loop {
        if let Some((address, listener)) =
            listener.take().and_then(|one| Some((one.local_addr().ok()?, one)))
        {
            return (listener, Login::new(config, address));
        }
        tokio::time::sleep(PAUSE).await;
        let file = file.clone();
        if let Ok(Ok(read)) = tokio::task::spawn_blocking(move || Config::read(&file)).await
            && let Some(address) = read.page.filter(|_| read.page != config.page)
        {
            config = read;
            listener = TcpListener::bind(address)
                .await
                .inspect_err(|error| tracing::error!(%address, %error, "cannot serve the page"))
                .ok();
        }
    }
}
