//! Serves the login page: encrypted connections from browsers of other machines, a few from each address.

use axum::Router;
use lockstep_consensus::tls::port::Callers;
use tokio::net::{TcpListener, TcpStream};
use tokio_rustls::TlsAcceptor;

use super::Login;
use super::sessions::From;
use crate::api::connections::{self, Admitted, MAX_SILENCE};
use crate::server::http::threads;

/// Number of connections.
const MAX_CONNECTIONS: usize = 256;
/// Number of connections of one address; further ones are closed at once.
const MAX_CONNECTIONS_EACH: usize = 32;

/// Answers browsers of other machines forever.
pub(super) async fn serve(listener: TcpListener, login: Login, routes: Router) {
    let mut callers = Callers::of(MAX_CONNECTIONS_EACH);
    connections::serve(
        listener,
        MAX_CONNECTIONS,
        threads::of_clients(),
        routes,
        |stream: TcpStream, from| {
            let (entered, shown) = (callers.enter(from.ip()), login.shown());
            async move {
                let (kept, acceptor) =
                    (Some(entered?), TlsAcceptor::from(shown.ok()?.config.clone()));
                connections::limit_writes(&stream);
                match tokio::time::timeout(MAX_SILENCE, acceptor.accept(stream)).await {
                    Ok(Ok(stream)) => Some(Admitted { stream, client: From(from.ip()), kept }),
                    // A browser that does not trust the certificate yet also ends here: it comes again.
                    Ok(Err(error)) => {
                        tracing::debug!(%from, %error, "a browser's connection ended");
                        None
                    }
                    Err(_) => None,
                }
            }
        },
    )
    .await;
}
