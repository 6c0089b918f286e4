//! The web page for browsers on other machines, over HTTPS, if the operator enabled it.
//!
//! `lockstep login` determines the local user through the kernel, and creates a token for that
//! user. A browser exchanges the token for a session, which has the same permissions as the user on
//! this machine.

mod book;
mod certificate;
mod door;

use std::net::{IpAddr, SocketAddr};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError, RwLock};
use std::time::Duration;

use axum::body::Body;
use axum::extract::{ConnectInfo, Extension, Request, State};
use axum::http::header::{CACHE_CONTROL, CONTENT_TYPE, COOKIE, HOST, ORIGIN, SET_COOKIE};
use axum::http::{HeaderMap, HeaderName, HeaderValue, StatusCode};
use axum::middleware::{Next, from_fn, from_fn_with_state};
use axum::response::{IntoResponse, Response};
use axum::{Json, Router};
use futures_util::StreamExt;
use lockstep_consensus::tls::browsers::Shown;
use tokio::net::TcpListener;
use tokio::sync::watch;
use tokio::time::Instant;
use utoipa_axum::router::OpenApiRouter;
use utoipa_axum::routes;

use self::book::{Book, Refusal, SESSION_LIFE, TOKEN_LIFE, User};
use super::caller::Caller;
use super::server::problem;
use super::{page, restricted};
use crate::api::types::{LoginAnswer, LoginRequest, SessionText};
use crate::host::config::Config;
use crate::host::security::random;

/// Any user of this machine may request this.
pub(super) const PATH: &str = "/v1/login";

/// The cookie of a session. Browsers accept this name only over HTTPS, and only for this host.
const SESSION: &str = "__Host-lockstep";
/// Maximum length of a request without a session, in bytes.
const MAX_REQUEST: usize = 1_000;
/// Time limit for such a request.
const PATIENCE: Duration = Duration::from_secs(10);
/// Interval at which long answers check whether their session has ended.
const LOOK: Duration = Duration::from_secs(60);

/// The entry point for browsers on other machines.
#[derive(Clone, Debug)]
pub struct Login(Arc<Inner>);

#[derive(Debug)]
struct Inner {
    config: Config,
    /// The address on which it listens.
    address: SocketAddr,
    book: Mutex<Book>,
    shown: RwLock<Result<Arc<Shown>, String>>,
    /// Changes when a session may have ended early.
    ends: watch::Sender<()>,
}

/// The entry point, once the page is turned on.
pub(super) type Opened = Arc<std::sync::OnceLock<Login>>;

/// The address of a browser.
#[derive(Clone, Copy, Debug)]
struct From(IpAddr);

impl Login {
    /// Lets browsers in that connect to this address.
    pub fn new(config: Config, address: SocketAddr) -> Self {
        Self(Arc::new(Inner {
            config,
            address,
            book: Mutex::default(),
            shown: RwLock::new(Err("the controller has just started".to_owned())),
            ends: watch::Sender::new(()),
        }))
    }

    fn book(&self) -> MutexGuard<'_, Book> {
        self.0.book.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// The certificate for browsers, or the reason why there is none.
    fn shown(&self) -> Result<Arc<Shown>, String> {
        let shown = self.0.shown.read().unwrap_or_else(PoisonError::into_inner);
        shown.clone()
    }

    /// The user whose session a request belongs to.
    fn user(&self, headers: &HeaderMap) -> Option<User> {
        let book = self.book();
        session(headers).and_then(|session| book.user(session, Instant::now()).cloned())
    }

    /// The host and port at which browsers reach this controller.
    fn host(&self, shown: &Shown) -> String {
        let Inner { config, address, .. } = &*self.0;
        // Browsers do not verify names in the cluster's own certificates.
        let mut names = shown.names.iter().filter(|name| !name.starts_with('*'));
        if let (Some(_), Some(name)) = (&config.page_certificate, names.next()) {
            return format!("{name}:{}", address.port());
        }
        let own = config.controller().map(|own| own.address.ip());
        let ip = match address.ip() {
            ip if ip.is_unspecified() => own.unwrap_or(ip),
            ip => ip,
        };
        SocketAddr::new(ip, address.port()).to_string()
    }
}

/// Serves the API to browsers on other machines, without end.
pub(super) async fn serve(listener: TcpListener, login: Login, api: Router) {
    let routes = Router::from(sessions())
        .with_state(login.clone())
        .merge(page::routes())
        .fallback_service(api.layer(from_fn_with_state(login.clone(), admit)))
        .layer(from_fn(protect));
    tokio::join!(certificate::keep(login.clone()), door::serve(listener, login, routes));
}

/// Requests that only browsers on other machines need.
pub(super) fn sessions() -> OpenApiRouter<Login> {
    OpenApiRouter::new().routes(routes!(who, begin, end))
}

/// The request by which a user of this machine creates a login.
pub(super) fn giving() -> OpenApiRouter<Opened> {
    OpenApiRouter::new().routes(routes!(give))
}

/// Create a login for another machine
#[utoipa::path(post, path = "/v1/login", responses((status = 200, body = LoginAnswer)))]
async fn give(
    State(login): State<Opened>,
    caller: Option<Extension<ConnectInfo<Caller>>>,
) -> Response {
    let Some(login) = login.get() else {
        let text = "this controller does not serve browsers on other machines";
        let hint = "`lockstep login --enable` sets `page` in its configuration file";
        return problem(StatusCode::NOT_FOUND, text, Some(hint));
    };
    let shown = match login.shown() {
        Ok(shown) => shown,
        Err(why) => {
            let text = format!("there is no certificate for browsers: {why}");
            return problem(StatusCode::SERVICE_UNAVAILABLE, text, None);
        }
    };
    let uid = match caller {
        Some(Extension(ConnectInfo(caller))) => caller.known_uid().await,
        None => None,
    };
    let Some(uid) = uid else {
        let text = "cannot determine the user of this connection";
        return problem(StatusCode::FORBIDDEN, text, None);
    };
    let name = restricted::person(uid).await.map(|person| person.name);
    let user = User { uid, name: name.unwrap_or_else(|| format!("user {uid}")) };
    let name = user.name.clone();
    let given = random().ok().and_then(|random| login.book().give(user, random, Instant::now()));
    let Some(token) = given else {
        let text = "too many users are logging in";
        return problem(StatusCode::SERVICE_UNAVAILABLE, text, None);
    };
    let own = login.0.config.page_certificate.is_none();
    Json(LoginAnswer {
        address: format!("https://{}/", login.host(&shown)),
        token: token.0,
        seconds: TOKEN_LIFE.as_secs(),
        user: name,
        fingerprint: own.then(|| hex::encode(shown.fingerprint)),
    })
    .into_response()
}

/// Refuses requests without a session.
async fn admit(State(login): State<Login>, mut request: Request, next: Next) -> Response {
    let Some(user) = login.user(request.headers()) else {
        return nobody();
    };
    let caller = ConnectInfo(Caller::logged_in(user.uid));
    request.extensions_mut().insert(caller);
    let headers = request.headers().clone();
    let response = next.run(request).await;
    let kind = response.headers().get(CONTENT_TYPE);
    if !kind.is_some_and(|kind| kind.as_bytes().starts_with(b"text/event-stream")) {
        return response;
    }
    // Event streams never end by themselves.
    let over = Box::pin(over(login, headers));
    response.map(|body| Body::from_stream(body.into_data_stream().take_until(over)))
}

/// Returns when the session of a request has ended.
async fn over(login: Login, headers: HeaderMap) {
    let mut ends = login.0.ends.subscribe();
    while login.user(&headers).is_some() {
        let _ = tokio::time::timeout(LOOK, ends.changed()).await;
    }
}

fn nobody() -> Response {
    let text = "not logged in";
    let hint =
        "run `lockstep login` on this controller's machine, and open the link that it prints";
    problem(StatusCode::UNAUTHORIZED, text, Some(hint))
}

/// Refuses requests for pages of other sites, hides answers from them, and forbids caching.
async fn protect(request: Request, next: Next) -> Response {
    let host = request.headers().get(HOST).map(HeaderValue::as_bytes);
    let origin = request.headers().get(ORIGIN).map(HeaderValue::as_bytes);
    if origin.is_some_and(|origin| origin.strip_prefix(b"https://") != host) {
        let text = "requests from other web sites are not accepted";
        return problem(StatusCode::FORBIDDEN, text, None);
    }
    let mut response = next.run(request).await;
    let headers = response.headers_mut();
    let policy = HeaderName::from_static("cross-origin-resource-policy");
    headers.insert(policy, HeaderValue::from_static("same-origin"));
    let keep = headers.entry(CACHE_CONTROL);
    keep.or_insert(HeaderValue::from_static("no-store"));
    response
}

/// The session that a request names.
fn session(headers: &HeaderMap) -> Option<&str> {
    let cookies = headers.get_all(COOKIE).into_iter();
    let mut pairs =
        cookies.filter_map(|cookies| cookies.to_str().ok()).flat_map(|cookies| cookies.split(';'));
    pairs.find_map(|pair| pair.trim().strip_prefix(SESSION)?.strip_prefix('='))
}

fn cookie(session: &str, life: Duration) -> [(HeaderName, String); 1] {
    let life = life.as_secs();
    let text =
        format!("{SESSION}={session}; Path=/; Max-Age={life}; Secure; HttpOnly; SameSite=Strict");
    [(SET_COOKIE, text)]
}

/// Get the logged-in user, from another machine
#[utoipa::path(get, path = "/v1/session", responses((status = 200, body = SessionText)))]
async fn who(State(login): State<Login>, headers: HeaderMap) -> Response {
    match login.user(&headers) {
        Some(User { name: user, .. }) => Json(SessionText { user }).into_response(),
        None => nobody(),
    }
}

/// Log in, from another machine
#[utoipa::path(post, path = "/v1/session", request_body = LoginRequest,
    responses((status = 200, body = SessionText)))]
async fn begin(
    State(login): State<Login>,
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
    let mut book = login.book();
    match book.begin(token.trim(), from, random, Instant::now()) {
        Ok((secret, User { name: user, .. })) => {
            // The new cookie replaces the browser's old session.
            if let Some(last) = session(&headers) {
                book.end(last);
            }
            login.0.ends.send_replace(());
            tracing::info!(user, %from, "logged in");
            (cookie(&secret.0, SESSION_LIFE), Json(SessionText { user })).into_response()
        }
        Err(refusal) => {
            super::refusals::log(&format!("a login from {from}: {refusal:?}"));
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
async fn end(State(login): State<Login>, headers: HeaderMap) -> Response {
    let Some(User { name: user, .. }) = login.user(&headers) else {
        return nobody();
    };
    if let Some(session) = session(&headers) {
        login.book().end(session);
        login.0.ends.send_replace(());
    }
    (cookie("", Duration::ZERO), Json(SessionText { user })).into_response()
}

#[cfg(test)]
mod tests;
