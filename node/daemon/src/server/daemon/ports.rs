//! The ports without which a controller still works: those of the API, the page and the metrics.
//!
//! Any user of the machine can take such a port first. That must not keep the node out of its cluster.

use std::io::ErrorKind;
use std::net::SocketAddr;
use std::time::Duration;

use tokio::net::TcpListener;

use super::DaemonError;

/// Pause between two attempts to open a port that another program has.
const RETRY: Duration = Duration::from_secs(1);

/// A port that is open, or is opened once it is free.
pub(super) struct WantedPort {
    purpose: &'static str,
    address: SocketAddr,
    pub(super) listener: Option<TcpListener>,
}

impl WantedPort {
    /// Fails only for a reason that another user cannot cause.
    pub(super) async fn open(
        purpose: &'static str,
        address: SocketAddr,
    ) -> Result<Self, DaemonError> {
        let listener = match TcpListener::bind(address).await {
            Ok(listener) => Some(listener),
            Err(error) if error.kind() == ErrorKind::AddrInUse => {
                tracing::warn!(
                    %address,
                    advice = "`ss -ltnp` shows the program",
                    "another program has the port for {purpose}: it is opened once it is free"
                );
                None
            }
            Err(error) => return Err(DaemonError::Listen { purpose, address, error }),
        };
        Ok(Self { purpose, address, listener })
    }

    /// Waits until this controller has the port.
    pub(super) async fn opened(self) -> TcpListener {
        let Self { purpose, address, listener } = self;
        if let Some(listener) = listener {
            return listener;
        }
        loop {
            tokio::time::sleep(RETRY).await;
            if let Ok(listener) = TcpListener::bind(address).await {
                tracing::info!(%address, "the port for {purpose} is open now");
                return listener;
            }
        }
    }
}
