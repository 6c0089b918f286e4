//! Tells clients and other controllers why this controller takes no part yet.

use std::io;
use std::os::fd::AsFd;
use std::time::Duration;

use futures_util::future::try_join;
use lockstep_consensus::tls::port::{Accepted, Connections};
use lockstep_consensus::tls::{is_called, member_name};
use lockstep_consensus::types::NodeId;
use tokio::net::TcpListener;
use tokio::time::timeout;

use super::Api;
use crate::host::fabric::{self, Greeter, Welcome};
use crate::server::http;

/// Time limit for one node's greeting.
const GREETING_TIME: Duration = Duration::from_secs(1);

/// Answers each request with the present reason, and a hint. Clients wait until that `is_due`.
pub(super) async fn to_clients(
    api: &Api,
    is_due: impl Fn() -> bool + Clone + Send + Sync + 'static,
    reason: impl Fn() -> (String, Option<String>) + Clone + Send + Sync + 'static,
) {
    let at_socket =
        async { http::refuse_all(api.socket.duplicate()?, is_due.clone(), reason.clone()).await };
    let at_port = async {
        let Some(port) = &api.port.listener else { return io::Result::Ok(()) };
        let port = TcpListener::from_std(port.as_fd().try_clone_to_owned()?.into())?;
        http::refuse_all(port, is_due.clone(), reason.clone()).await
    };
    if let Err(error) = try_join(at_socket, at_port).await {
        tracing::warn!(%error, "cannot tell clients why this controller waits");
    }
}

/// Refuses the other controllers with this reason, and passes their ids to `note`. Executors try again by themselves.
pub(super) async fn to_nodes(
    [executors, controllers]: &mut [Connections; 2],
    why: &str,
    note: impl Fn(NodeId),
) {
    loop {
        let accepted = tokio::select! {
            accepted = executors.recv() => accepted,
            accepted = controllers.recv() => accepted,
        };
        let Some(Accepted { mut stream, .. }) = accepted else { return };
        let answer = async {
            if let Greeter::Controller { id } = fabric::hear(&mut stream).await.ok()?.greeter
                && is_called(&stream, &member_name(id))
            {
                note(id);
                fabric::welcome(&mut stream, &Welcome::No(why.to_owned())).await.ok()?;
            }
            Some(())
        };
        let _ = timeout(GREETING_TIME, answer).await;
    }
}
