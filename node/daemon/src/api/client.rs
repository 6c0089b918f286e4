//! The HTTP client of the command line.

mod old_port;
mod owner;
mod requests;

use std::fmt;
use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use http_body_util::{BodyExt, Full, Limited};
use hyper::HeaderMap;
use hyper::body::Bytes;
use hyper_util::rt::TokioIo;
use lockstep_base::clock;
use lockstep_base::exit::Exit;
use serde::Serialize;
use serde::de::DeserializeOwned;
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::UnixStream;
use tokio::time::Instant;

use super::socket;
use super::types::{BEHIND, BEHIND_SINCE, Problem, behalf};

/// Maximum length of an answer, in bytes.
const MAX_ANSWER: usize = 256 << 20;
/// Time limit for an answer, unless a request needs more.
const ANSWER_TIME: Duration = Duration::from_secs(30);
/// Time for a controller that is starting to open its socket.
const START_TIME: Duration = Duration::from_secs(10);
/// Pause between two attempts to connect to such a controller.
const CONNECT_AGAIN: Duration = Duration::from_millis(200);

/// The address of an API.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Address {
    /// A controller on this machine, by the address that [names its socket](socket).
    Controller(SocketAddr),
    /// A socket at a given path, such as that of this node's executor, which forwards agents' requests.
    Unix(Arc<Path>),
}

impl fmt::Display for Address {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Controller(address) => address.fmt(f),
            Self::Unix(path) => path.display().fmt(f),
        }
    }
}

impl From<SocketAddr> for Address {
    fn from(address: SocketAddr) -> Self {
        Self::Controller(address)
    }
}

impl From<PathBuf> for Address {
    fn from(path: PathBuf) -> Self {
        Self::Unix(path.into())
    }
}

/// A connection of any kind.
trait Stream: AsyncRead + AsyncWrite + Send + Unpin {}
impl<S: AsyncRead + AsyncWrite + Send + Unpin> Stream for S {}

impl Address {
    async fn connect(&self) -> std::io::Result<Box<dyn Stream>> {
        let address = match self {
            Self::Controller(address) => *address,
            Self::Unix(path) => return Ok(Box::new(UnixStream::connect(path).await?)),
        };
        if let Some(stream) = socket::connect(address).await? {
            return Ok(Box::new(stream));
        }
        let port = old_port::connect(address).await;
        // A controller that has started meanwhile opened its socket before its port.
        Ok(match socket::connect(address).await? {
            Some(stream) => Box::new(stream),
            None => Box::new(port?),
        })
    }
}

/// Why there is no valid answer.
#[derive(Debug, thiserror::Error)]
pub enum ClientError {
    /// Nothing listens there.
    #[error("Lockstep does not answer at {address}: {error}")]
    Unreachable { address: Address, error: std::io::Error },
    /// The connection was established, but there was no answer.
    #[error("the controller at {address} did not answer: {reason}")]
    Silent {
        address: Address,
        /// What failed.
        reason: String,
    },
    /// The program that answered is not a controller of this version.
    #[error("{address} is not a Lockstep controller: {reason}")]
    Foreign {
        address: Address,
        /// What was unexpected.
        reason: String,
    },
    /// The controller refused the request.
    #[error("{}{}", problem.problem, problem.hint.as_ref().map(|h| format!("\n{h}")).unwrap_or_default())]
    Refused {
        /// HTTP status code.
        code: u16,
        problem: Problem,
    },
}

impl ClientError {
    /// The exit code for this error.
    pub fn exit(&self) -> Exit {
        match self {
            Self::Unreachable { .. } => Exit::Unavailable,
            Self::Silent { .. } => Exit::Timeout,
            Self::Foreign { .. } => Exit::Protocol,
            Self::Refused { code, .. } => match code {
                400 | 413 => Exit::BadData,
                403 => Exit::NoPermission,
                404 => Exit::NoSuch,
                409 => Exit::Exists,
                412 => Exit::NotSafe,
                422 => Exit::Config,
                503 | 504 => Exit::TryLater,
                _ => Exit::Error,
            },
        }
    }
}

/// A controller's API.
#[derive(Clone, Debug)]
pub struct Client {
    address: Address,
    tells: Option<Tells>,
    /// The user whose rights requests have, if that is not the caller.
    user: Option<String>,
    /// Says whether this machine's controller is running, although it refuses connections.
    is_starting: Option<fn() -> bool>,
    is_read_only: bool,
}

/// Prints a warning if answers are out of date. Remembers the last text, so that it is not repeated
/// with each answer.
#[derive(Clone, Debug)]
struct Tells {
    tell: fn(&str),
    last: Arc<Mutex<Option<String>>>,
}

/// Why an answer may be out of date, in the reader's time zone.
fn behind(headers: &HeaderMap) -> Option<String> {
    let why = String::from_utf8_lossy(headers.get(BEHIND)?.as_bytes());
    let since = headers.get(BEHIND_SINCE).and_then(|since| since.to_str().ok()?.parse().ok());
    Some(match since {
        Some(since) => format!("{why} (since {})", clock::time_of_day(since)),
        None => why.into_owned(),
    })
}

impl Tells {
    fn hear(&self, behind: Option<String>) {
        let mut last = self.last.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some(why) = behind.as_deref().filter(|_| *last != behind) {
            (self.tell)(why);
        }
        *last = behind;
    }
}

impl Client {
    /// The API at an address.
    pub fn new(address: impl Into<Address>) -> Self {
        let address = address.into();
        Self { address, tells: None, user: None, is_starting: None, is_read_only: false }
    }

    /// Calls `tell` when a controller reports that it is behind, before returning its answer.
    pub fn telling(self, tell: fn(&str)) -> Self {
        let last = Arc::default();
        Self { tells: Some(Tells { tell, last }), ..self }
    }

    /// Waits a moment for a controller on this machine that refuses connections, as long as `is_starting` says so.
    pub fn waiting_while(self, is_starting: fn() -> bool) -> Self {
        Self { is_starting: Some(is_starting), ..self }
    }

    /// Never sends a request that could change something.
    pub fn read_only(self, is_read_only: bool) -> Self {
        Self { is_read_only, ..self }
    }

    /// Asks with the rights of another user. Controllers heed that from root and `hacluster` only.
    pub fn on_behalf_of(self, user: Option<String>) -> Self {
        Self { user, ..self }
    }

    /// Asks for something.
    pub async fn get<T: DeserializeOwned>(&self, path: &str) -> Result<T, ClientError> {
        self.parse(self.send("GET", path, Bytes::new()).await?)
    }

    /// Requests text.
    pub async fn get_text(&self, path: &str) -> Result<String, ClientError> {
        let bytes = self.send("GET", path, Bytes::new()).await?;
        String::from_utf8(bytes.to_vec()).map_err(|error| self.foreign(error.to_string()))
    }

    /// Sends JSON.
    pub async fn post_json<T: DeserializeOwned>(
        &self,
        path: &str,
        body: &impl Serialize,
    ) -> Result<T, ClientError> {
        let body = serde_json::to_vec(body).map_err(|error| self.foreign(error.to_string()))?;
        self.post(path, body).await
    }

    /// Sends a body, and returns the answer.
    pub async fn post<T: DeserializeOwned>(
        &self,
        path: &str,
        body: Vec<u8>,
    ) -> Result<T, ClientError> {
        if self.is_read_only {
            let problem = Problem {
                problem: "this change has no preview; nothing was changed".into(),
                hint: None,
            };
            return Err(ClientError::Refused { code: 405, problem });
        }
        self.parse(self.send("POST", path, body.into()).await?)
    }

    fn host(&self) -> String {
        match &self.address {
            Address::Controller(address) => address.to_string(),
            Address::Unix(_) => "localhost".to_owned(),
        }
    }

    fn foreign(&self, reason: String) -> ClientError {
        ClientError::Foreign { address: self.address.clone(), reason }
    }

    fn parse<T: DeserializeOwned>(&self, bytes: Bytes) -> Result<T, ClientError> {
        serde_json::from_slice(&bytes).map_err(|error| self.foreign(error.to_string()))
    }

    async fn send(&self, method: &str, path: &str, body: Bytes) -> Result<Bytes, ClientError> {
        let deadline = Instant::now() + START_TIME;
        loop {
            match self.send_once(method, path, body.clone()).await {
                Err(ClientError::Unreachable { .. })
                    if Instant::now() < deadline && self.is_starting() =>
                {
                    tokio::time::sleep(CONNECT_AGAIN).await;
                }
                answer => return answer,
            }
        }
    }

    fn is_starting(&self) -> bool {
        let is_local =
            matches!(self.address, Address::Controller(address) if address.ip().is_loopback());
        is_local && self.is_starting.is_some_and(|is_starting| is_starting())
    }

    async fn send_once(&self, method: &str, path: &str, body: Bytes) -> Result<Bytes, ClientError> {
        let silent = |reason: String| ClientError::Silent { address: self.address.clone(), reason };
        match tokio::time::timeout(ANSWER_TIME, self.exchange(method, path, body)).await {
            Ok(answer) => answer,
            Err(_) => Err(silent(format!("no answer within {} s", ANSWER_TIME.as_secs()))),
        }
    }

    async fn exchange(&self, method: &str, path: &str, body: Bytes) -> Result<Bytes, ClientError> {
        let address = &self.address;
        let stream = address
            .connect()
            .await
            .map_err(|error| ClientError::Unreachable { address: address.clone(), error })?;
        let silent = |error: hyper::Error| ClientError::Silent {
            address: address.clone(),
            reason: error.to_string(),
        };
        let (mut sender, connection) =
            hyper::client::conn::http1::handshake(TokioIo::new(stream)).await.map_err(silent)?;
        // It ends with the exchange, which also fails if there is an error.
        tokio::spawn(connection);
        let path = match &self.user {
            Some(user) => behalf::add(path, user),
            None => path.to_owned(),
        };
        let mut request = hyper::Request::builder()
            .method(method)
            .uri(path)
            .header("host", self.host())
            .header(super::types::REVIEWED, "true")
            .body(Full::new(body))
            .map_err(|error| self.foreign(error.to_string()))?;
        sudo_user().map(|user| request.headers_mut().insert(super::types::SUDO_USER, user));
        let answer = sender.send_request(request).await.map_err(|error| {
            if error.is_parse() { self.foreign(error.to_string()) } else { silent(error) }
        })?;
        let code = answer.status();
        if let Some(tells) = &self.tells {
            tells.hear(behind(answer.headers()));
        }
        let body = Limited::new(answer.into_body(), MAX_ANSWER).collect().await;
        let bytes = body
            .map_err(|error| ClientError::Silent {
                address: address.clone(),
                reason: error.to_string(),
            })?
            .to_bytes();
        if code.is_success() {
            return Ok(bytes);
        }
        let problem = serde_json::from_slice(&bytes).unwrap_or_else(|_| Problem {
            problem: format!("the controller at {address} answered {code}"),
            hint: None,
        });
        Err(ClientError::Refused { code: code.as_u16(), problem })
    }
}

#[expect(clippy::disallowed_methods, reason = "it only names the author of a change")]
fn sudo_user() -> Option<hyper::header::HeaderValue> {
    std::env::var("SUDO_USER").ok().filter(|user| !user.is_empty())?.try_into().ok()
}

#[cfg(test)]
mod tests {
    use std::sync::atomic::{AtomicUsize, Ordering};

    use tokio::net::TcpSocket;

    use super::*;

    #[tokio::test]
    async fn a_refused_connection_is_tried_again_while_the_controller_is_starting() {
        static ASKED: AtomicUsize = AtomicUsize::new(0);
        // A port that is bound refuses connections until it listens.
        let socket = TcpSocket::new_v4().expect("a socket");
        socket.bind(([127, 0, 0, 1], 0).into()).expect("a free port");
        let client = Client::new(socket.local_addr().expect("it is bound"));
        let stopped = client.clone().waiting_while(|| false).get_text("/").await;
        assert!(matches!(stopped, Err(ClientError::Unreachable { .. })), "{stopped:?}");

        let client = client.waiting_while(|| {
            ASKED.fetch_add(1, Ordering::Relaxed);
            true
        });
        tokio::spawn(async move {
            while ASKED.load(Ordering::Relaxed) == 0 {
                tokio::task::yield_now().await;
            }
            let routes = axum::Router::new().fallback(async || "ready");
            axum::serve(socket.listen(1).expect("it listens"), routes).await
        });
        assert_eq!(client.get_text("/").await.expect("an answer"), "ready");
    }
}
