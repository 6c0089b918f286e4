//! Serves HTTP within limits, for every listener of this program.
//!
//! A client that leaks connections must not keep others out, nor use up this process's file descriptors. So a
//! connection on which nothing comes is closed, and when there are too many, those that wait for no answer go first.

use std::collections::VecDeque;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll, ready};
use std::time::Duration;

use axum::Router;
use axum::body::{Body, Bytes, HttpBody};
use axum::serve::Listener;
use hyper::body::{Frame, Incoming, SizeHint};
use hyper::server::conn::http1;
use hyper::service::service_fn;
use hyper_util::rt::{TokioIo, TokioTimer};
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::TcpStream;
use tokio::runtime::Handle;
use tokio::sync::Semaphore;
use tokio::task::AbortHandle;
use tokio::time::{Instant, Sleep, sleep, timeout};
use tower_service::Service;

/// Number of connections to one listener, unless it has its own limit.
pub(crate) const MAX_CONNECTIONS: usize = 128;
/// Time limit for the next request to begin and for its head, and for any pause in its body.
pub(crate) const MAX_SILENCE: Duration = Duration::from_secs(10);
/// Time limit for a client to take a part of an answer.
const MAX_UNSENT: Duration = Duration::from_secs(30);
/// Pause between two attempts to find a place for a new connection.
const RETRY: Duration = Duration::from_millis(5);
/// Pause between two log messages about too many connections.
const LOG_PAUSE: Duration = Duration::from_secs(60);

/// A connection that was let in.
pub(crate) struct Admitted<S, E> {
    pub(crate) stream: S,
    /// What handlers are told of the client, as an extension of each request.
    pub(crate) client: E,
    /// Dropped when the connection ends.
    pub(crate) kept: Option<Arc<()>>,
}

impl<E> Admitted<TcpStream, E> {
    /// Admits a client over TCP, for as long as it takes what it is sent.
    pub(crate) fn over_tcp(stream: TcpStream, client: E) -> Self {
        limit_writes(&stream);
        Self { stream, client, kept: None }
    }
}

/// Has the system close a connection whose client takes nothing for [`MAX_UNSENT`].
pub(crate) fn limit_writes(stream: &TcpStream) {
    let limit = u32::try_from(MAX_UNSENT.as_millis()).unwrap_or(u32::MAX);
    // Without it the connection is one of those that are closed when there are too many.
    let _ = rustix::net::sockopt::set_tcp_user_timeout(stream, limit);
}

/// Answers requests forever, on these `threads`. `admit` decides on each new connection, and may take its time.
pub(crate) async fn serve<L, A, F, S, E>(
    mut listener: L,
    max_connections: usize,
    threads: Handle,
    routes: Router,
    mut admit: A,
) where
    L: Listener,
    A: FnMut(L::Io, L::Addr) -> F,
    F: Future<Output = Option<Admitted<S, E>>> + Send + 'static,
    S: AsyncRead + AsyncWrite + Unpin + Send + 'static,
    E: Clone + Send + Sync + 'static,
{
    let places = Arc::new(Semaphore::new(max_connections));
    let mut connections = Connections::default();
    loop {
        // Logs and waits when the system has no free file descriptor.
        let (io, address) = listener.accept().await;
        let place = loop {
            if let Ok(place) = places.clone().try_acquire_owned() {
                break place;
            }
            connections.close_one();
            // A closed connection gives its place back a moment later.
            if let Ok(Ok(place)) = timeout(RETRY, places.clone().acquire_owned()).await {
                break place;
            }
        };
        let requests = Arc::new(());
        let (admitted, waiting) = (admit(io, address), requests.clone());
        let routes = routes.clone();
        let task = threads.spawn(async move {
            if let Some(Admitted { stream, client, kept }) = admitted.await {
                serve_one(stream, client, routes, waiting).await;
                drop(kept);
            }
            drop(place);
        });
        connections.add(Connection { requests, task: task.abort_handle() });
    }
}

/// The open connections of a listener, oldest first.
#[derive(Default)]
struct Connections {
    open: VecDeque<Connection>,
    /// When it was last logged that there are too many.
    logged: Option<Instant>,
}

struct Connection {
    /// Held by each request that waits for its answer, and once by the connection's task.
    requests: Arc<()>,
    task: AbortHandle,
}

impl Connection {
    fn waits_for_an_answer(&self) -> bool {
        Arc::strong_count(&self.requests) > 2
    }
}

impl Connections {
    fn add(&mut self, connection: Connection) {
        self.open.retain(|connection| !connection.task.is_finished());
        self.open.push_back(connection);
    }

    /// Closes the oldest connection that waits for no answer, if there is one.
    fn close_one(&mut self) {
        self.open.retain(|connection| !connection.task.is_finished());
        let Some(at) = self.open.iter().position(|open| !open.waits_for_an_answer()) else {
            return;
        };
        if let Some(oldest) = self.open.remove(at) {
            oldest.task.abort();
        }
        if self.logged.is_none_or(|logged| logged.elapsed() >= LOG_PAUSE) {
            self.logged = Some(Instant::now());
            tracing::warn!(
                "too many clients are connected: the oldest idle connections are closed"
            );
        }
    }
}

/// Answers the requests of one connection until it ends.
async fn serve_one<S, E>(stream: S, client: E, routes: Router, requests: Arc<()>)
where
    S: AsyncRead + AsyncWrite + Unpin + Send + 'static,
    E: Clone + Send + Sync + 'static,
{
    let service = service_fn(move |request: hyper::Request<Incoming>| {
        let mut request = request.map(|body| Body::new(Impatient::new(body)));
        request.extensions_mut().insert(client.clone());
        let (mut routes, waiting) = (routes.clone(), requests.clone());
        async move {
            let answer = routes.call(request).await;
            drop(waiting);
            answer
        }
    });
    let connection = http1::Builder::new()
        .timer(TokioTimer::new())
        .header_read_timeout(MAX_SILENCE)
        .serve_connection(TokioIo::new(stream), service);
    if let Err(error) = connection.await {
        tracing::debug!(%error, "a client's connection ended");
    }
}

/// The body of a request, which fails when nothing comes for [`MAX_SILENCE`].
struct Impatient {
    body: Incoming,
    /// Set while a part of the body is awaited.
    silence: Option<Pin<Box<Sleep>>>,
}

impl Impatient {
    fn new(body: Incoming) -> Self {
        Self { body, silence: None }
    }
}

impl HttpBody for Impatient {
    type Data = Bytes;
    type Error = axum::Error;

    fn poll_frame(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, axum::Error>>> {
        if let Poll::Ready(frame) = Pin::new(&mut self.body).poll_frame(context) {
            self.silence = None;
            return Poll::Ready(frame.map(|frame| frame.map_err(axum::Error::new)));
        }
        let silence = self.silence.get_or_insert_with(|| Box::pin(sleep(MAX_SILENCE)));
        ready!(silence.as_mut().poll(context));
        let error = std::io::Error::from(std::io::ErrorKind::TimedOut);
        Poll::Ready(Some(Err(axum::Error::new(error))))
    }

    fn is_end_stream(&self) -> bool {
        self.body.is_end_stream()
    }

    fn size_hint(&self) -> SizeHint {
        self.body.size_hint()
    }
}

#[cfg(test)]
mod tests;
