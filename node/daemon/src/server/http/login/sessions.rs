//! The sessions of one port: their beginning, their end, and the rights that they give to requests.

use std::net::IpAddr;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use axum::Json;
use axum::body::Body;
use axum::extract::{Extension, Request, State};
use axum::http::header::{AUTHORIZATION, CONTENT_TYPE, COOKIE, SET_COOKIE};
use axum::http::{HeaderMap, HeaderName, StatusCode};
use axum::middleware::Next;
use axum::response::{IntoResponse, Response};
use futures_util::StreamExt;
use tokio::sync::watch;
use tokio::time::Instant;
use utoipa_axum::router::OpenApiRouter;
use utoipa_axum::routes;

use super::book::{Book, Refusal, SESSION_LIFE, Secret, User};
use crate::api::types::{LoginRequest, SessionText};
use crate::host::security::random;
use crate::server::http::caller::Caller;
use crate::server::http::refusals;
use crate::server::http::server::problem;

/// The cookie of a session. Browsers accept this name only over HTTPS, and only for this host.
const SESSION: &str = "__Host-lockstep";
/// The header that gives a new session to a browser on loopback.
const NEW_SESSION: HeaderName = HeaderName::from_static("lockstep-session");
/// Maximum length of a request without a session, in bytes.
pub(super) const MAX_REQUEST: usize = 1_000;
/// Time limit for such a request.
const PATIENCE: Duration = Duration::from_secs(10);
/// Interval at which long answers check whether their session has ended.
const LOOK: Duration = Duration::from_secs(60);

/// The address of a browser.
#[derive(Clone, Copy, Debug)]
pub(super) struct From(pub(super) IpAddr);

/// How a request names its session.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Carrier {
    /// Over HTTPS, where every request needs a session.
    Cookie,
    /// On loopback, as a bearer token. A browser would send a cookie to the ports of other users, too.
    Header,
}

impl Carrier {
    /// The session that a request names.
    fn session(self, headers: &HeaderMap) -> Option<&str> {
        match self {
            Self::Header => headers.get(AUTHORIZATION)?.to_str().ok()?.strip_prefix("Bearer "),
            Self::Cookie => {
                let lines = headers.get_all(COOKIE).into_iter();
                let mut pairs =
                    lines.filter_map(|line| line.to_str().ok()).flat_map(|line| line.split(';'));
                pairs.find_map(|pair| pair.trim().strip_prefix(SESSION)?.strip_prefix('='))
            }
        }
    }

    /// The header that gives a session to the browser.
    fn hand_over(self, session: &str, life: Duration) -> [(HeaderName, String); 1] {
        let life = life.as_secs();
        [match self {
            Self::Header => (NEW_SESSION, session.to_owned()),
            Self::Cookie => (
                SET_COOKIE,
                format!(
                    "{SESSION}={session}; Path=/; Max-Age={life}; Secure; HttpOnly; SameSite=Strict"
                ),
            ),
        }]
    }
}

#[derive(Clone, Debug)]
pub(in crate::server::http) struct Sessions {
    carrier: Carrier,
    book: Arc<Mutex<Book>>,
    /// Changes when a session may have ended early.
    ends: watch::Sender<()>,
}

impl Sessions {
    pub(super) fn new(carrier: Carrier) -> Self {
        Self { carrier, book: Arc::default(), ends: watch::Sender::new(()) }
    }

    fn book(&self) -> MutexGuard<'_, Book> {
        self.book.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// A token with which this user can begin a session.
    pub(super) fn give(&self, user: User) -> Option<Secret> {
        self.book().give(user, random().ok()?, Instant::now())
    }

    /// The user whose session a request belongs to.
    fn user(&self, headers: &HeaderMap) -> Option<User> {
        self.book().user(self.carrier.session(headers)?, Instant::now()).cloned()
    }
}

pub(in crate::server::http) fn routes() -> OpenApiRouter<Sessions> {
    OpenApiRouter::new().routes(routes!(who, begin, end))
}

/// Gives a request the rights of its session. Only the port on loopback serves requests without one.
pub(super) async fn admit(
    State(sessions): State<Sessions>,
    mut request: Request,
    next: Next,
) -> Response {
    if sessions.carrier == Carrier::Header && sessions.carrier.session(request.headers()).is_none()
    {
        return next.run(request).await;
    }
    let Some(user) = sessions.user(request.headers()) else {
        return nobody();
    };
    request.extensions_mut().insert(Caller::LoggedIn(user.uid));
    let headers = request.headers().clone();
    let response = next.run(request).await;
    let kind = response.headers().get(CONTENT_TYPE);
    if !kind.is_some_and(|kind| kind.as_bytes().starts_with(b"text/event-stream")) {
        return response;
    }
    // Event streams never end by themselves.
    let over = Box::pin(over(sessions, headers));
    response.map(|body| Body::from_stream(body.into_data_stream().take_until(over)))
}

/// Returns when the session of a request has ended.
async fn over(sessions: Sessions, headers: HeaderMap) {
    let mut ends = sessions.ends.subscribe();
    while sessions.user(&headers).is_some() {
        let _ = tokio::time::timeout(LOOK, ends.changed()).await;
    }
}

fn nobody() -> Response {
    let text = "not logged in";
    let hint =
        "run `lockstep login` on this controller's machine, and open the link that it prints";
    problem(StatusCode::UNAUTHORIZED, text, Some(hint))
}

/// Get the logged-in user
#[utoipa::path(get, path = "/v1/session", responses((status = 200, body = SessionText)))]
async fn who(State(sessions): State<Sessions>, headers: HeaderMap) -> Response {
    match sessions.user(&headers) {
        Some(User { name: user, .. }) => Json(SessionText { user }).into_response(),
        None => nobody(),
    }
}

/// Log in
#[utoipa::path(post, path = "/v1/session", request_body = LoginRequest,
    responses((status = 200, body = SessionText)))]
async fn begin(
    State(sessions): State<Sessions>,
    Extension(From(from)): Extension<From>,
    headers: HeaderMap,
    body: Body,
) -> Response {
    let body = tokio::time::timeout(PATIENCE, axum::body::to_bytes(body, MAX_REQUEST)).await;
    let body = body.ok().and_then(Result::ok);
    let wanted = body.and_then(|body| serde_json::from_slice::<LoginRequest>(&body).ok());
    let Some(LoginRequest { token }) = wanted else {
        let text = "the body must be `{\"token\": \"…\"}`";
        return problem(StatusCode::BAD_REQUEST, text, None);
    };
    let Ok(random) = random() else {
        let text = "the system provides no random numbers";
        return problem(StatusCode::SERVICE_UNAVAILABLE, text, None);
    };
    let mut book = sessions.book();
    match book.begin(token.trim(), from, random, Instant::now()) {
        Ok((secret, User { name: user, .. })) => {
            // The new cookie replaces the browser's old session.
            if let Some(last) = sessions.carrier.session(&headers) {
                book.end(last);
            }
            sessions.ends.send_replace(());
            tracing::info!(user, %from, "logged in");
            (sessions.carrier.hand_over(&secret.0, SESSION_LIFE), Json(SessionText { user }))
                .into_response()
        }
        Err(refusal) => {
            refusals::log(&format!("a login from {from}: {refusal:?}"));
            let (code, text) = match refusal {
                Refusal::Unknown => (
                    StatusCode::UNAUTHORIZED,
                    "this token was already used, has expired, or belongs to another machine",
                ),
                Refusal::TooManyTries => (
                    StatusCode::TOO_MANY_REQUESTS,
                    "too many wrong tokens from this address: wait a minute",
                ),
                Refusal::TooManySessions => {
                    (StatusCode::SERVICE_UNAVAILABLE, "too many people are logged in")
                }
            };
            problem(code, text, Some("`lockstep login` creates a new link"))
        }
    }
}

/// Log out
#[utoipa::path(delete, path = "/v1/session", responses((status = 200, body = SessionText)))]
async fn end(State(sessions): State<Sessions>, headers: HeaderMap) -> Response {
    let Some(User { name: user, .. }) = sessions.user(&headers) else {
        return nobody();
    };
    if let Some(session) = sessions.carrier.session(&headers) {
        sessions.book().end(session);
        sessions.ends.send_replace(());
    }
    (sessions.carrier.hand_over("", Duration::ZERO), Json(SessionText { user })).into_response()
}
