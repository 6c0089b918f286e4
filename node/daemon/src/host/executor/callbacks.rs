//! The socket where agents ask the cluster.
//!
//! It is in the executor's folder, and speaks [`crate::server::http`]. Clients must be
//! root or the user that runs the executor: the kernel tells who it is. Agents find there what
//! Pacemaker's tools are called, as links to this program, in a folder that comes
//! first on their path.

use std::os::unix::fs::{PermissionsExt, symlink};
use std::path::{Path, PathBuf};
use std::time::Duration;

use axum::Router;
use axum::body::Bytes;
use axum::extract::{DefaultBodyLimit, State};
use axum::http::{Method, StatusCode, Uri};
use axum::response::{IntoResponse, Response};
use axum::serve::Listener;
use lockstep_base::process::is_trusted;
use tokio::net::unix::SocketAddr;
use tokio::net::{UnixListener, UnixStream};
use tokio::task::AbortHandle;

use super::keeper::Keeper;
use crate::api::connections::{self, Admitted, MAX_CONNECTIONS};
use crate::host::agent::{Callbacks, Site, TOOLS};
use crate::host::blocking::may_block;
use crate::host::fabric::Asked;

/// Greatest length of anything that an agent gives, in bytes: it must fit one log entry.
const MAX_BODY: usize = 15 << 20;
/// Time without a question after which the executor looks whether agents can still ask.
const QUIET: Duration = Duration::from_secs(5);

/// Answers agents until it is ended. Without that, agents that ask nothing still work.
pub(super) fn serve(site: &Site, keeper: Keeper) -> Option<AbortHandle> {
    let callbacks @ Callbacks { tools, socket, logs } = site.callbacks.as_ref()?;
    // For resources that may not exist any more. A long file is started from scratch.
    let _ = std::fs::remove_dir_all(logs);
    if let Err(error) = link_tools(tools, &site.program) {
        tracing::error!(%error, folder = %tools.display(), "agents cannot ask the cluster");
        return None;
    }
    match listen(socket) {
        Ok(listener) => {
            let listener =
                Trusted { listener, callbacks: callbacks.clone(), program: site.program.clone() };
            let telling = keeper.clone().tell();
            let routes = Router::new()
                .fallback(answer)
                .with_state(keeper)
                .layer(DefaultBodyLimit::max(MAX_BODY));
            let serving = tokio::spawn(async move {
                let serving = connections::serve(
                    listener,
                    MAX_CONNECTIONS,
                    tokio::runtime::Handle::current(),
                    routes,
                    |stream, _| async { Some(Admitted { stream, client: (), kept: None }) },
                );
                tokio::select! {
                    () = serving => {}
                    () = telling => {}
                }
            });
            Some(serving.abort_handle())
        }
        Err(error) => {
            tracing::error!(%error, socket = %socket.display(), "agents cannot ask the cluster");
            None
        }
    }
}

/// Makes the folder in which every tool's name is this program.
fn link_tools(folder: &Path, program: &Path) -> std::io::Result<()> {
    // On a frozen file system, even the attempt to make an existing folder waits.
    if !folder.is_dir() {
        std::fs::create_dir_all(folder)?;
    }
    for name in TOOLS {
        let link = folder.join(name);
        if std::fs::read_link(&link).is_ok_and(|target| target == program) {
            continue;
        }
        match std::fs::remove_file(&link) {
            Err(error) if error.kind() != std::io::ErrorKind::NotFound => return Err(error),
            _ => symlink(program, &link)?,
        }
    }
    Ok(())
}

fn listen(socket: &Path) -> std::io::Result<UnixListener> {
    // Of an earlier executor: this one has the folder's lock.
    match std::fs::remove_file(socket) {
        Err(error) if error.kind() != std::io::ErrorKind::NotFound => return Err(error),
        _ => {}
    }
    let listener = UnixListener::bind(socket)?;
    std::fs::set_permissions(socket, std::fs::Permissions::from_mode(0o600))?;
    Ok(listener)
}

/// Takes connections of root and of this executor's user only.
struct Trusted {
    listener: UnixListener,
    callbacks: Callbacks,
    program: PathBuf,
}

impl Trusted {
    /// Makes the tools and the socket again if they were deleted, but not the executor's folder.
    fn repair(&mut self) -> std::io::Result<()> {
        let Callbacks { tools, socket, .. } = &self.callbacks;
        if !socket.parent().is_some_and(Path::exists) {
            return Ok(());
        }
        if !socket.try_exists()? {
            tracing::warn!(socket = %socket.display(), "the agents' socket was deleted");
            self.listener = listen(socket)?;
        }
        link_tools(tools, &self.program)
    }
}

impl Listener for Trusted {
    type Io = UnixStream;
    type Addr = SocketAddr;

    async fn accept(&mut self) -> (UnixStream, SocketAddr) {
        loop {
            // Waits after an error that would only come again.
            let accepted = tokio::time::timeout(QUIET, Listener::accept(&mut self.listener)).await;
            let Ok((stream, address)) = accepted else {
                if let Err(error) = may_block(|| self.repair()) {
                    tracing::error!(%error, "agents cannot ask the cluster");
                }
                continue;
            };
            match stream.peer_cred() {
                Ok(peer) if is_trusted(peer.uid()) => return (stream, address),
                Ok(peer) => tracing::warn!(uid = peer.uid(), "refused: not an agent's user"),
                Err(error) => tracing::warn!(%error, "refused: it is not known who asks"),
            }
        }
    }

    fn local_addr(&self) -> std::io::Result<SocketAddr> {
        self.listener.local_addr()
    }
}

async fn answer(State(keeper): State<Keeper>, method: Method, uri: Uri, body: Bytes) -> Response {
    let asked =
        Asked { change: method == Method::POST, path: uri.to_string(), body: body.to_vec() };
    let answer = keeper.answer(asked).await;
    let code = StatusCode::from_u16(answer.code).unwrap_or(StatusCode::BAD_GATEWAY);
    (code, answer.body).into_response()
}
