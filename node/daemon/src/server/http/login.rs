//! Logins for the web page: at the port on loopback, and over HTTPS for other machines if the operator enabled that.
//!
//! `lockstep login` asks at the Unix socket, where the kernel names the user, and gets a token for
//! that user. A browser exchanges the token for a session, which has the same permissions as the
//! user on this machine.

mod book;
mod certificate;
mod door;
pub(super) mod sessions;

use std::net::{Ipv4Addr, SocketAddr};
use std::sync::{Arc, OnceLock, PoisonError, RwLock};

use axum::extract::{Extension, Request, State};
use axum::http::header::{CACHE_CONTROL, HOST, ORIGIN};
use axum::http::{HeaderName, HeaderValue, StatusCode};
use axum::middleware::{Next, from_fn, from_fn_with_state};
use axum::response::{IntoResponse, Response};
use axum::{Json, Router};
use lockstep_consensus::tls::browsers::Shown;
use tokio::net::TcpListener;
use utoipa_axum::router::OpenApiRouter;
use utoipa_axum::routes;

use self::book::{TOKEN_LIFE, User};
use self::sessions::{Carrier, From, Sessions};
use super::caller::Caller;
use super::server::problem;
use super::{page, restricted};
use crate::api::types::LoginAnswer;
use crate::host::config::Config;

/// Any user of this machine may request this.
pub(super) const PATH: &str = "/v1/login";

/// The entry point for browsers on other machines.
#[derive(Clone, Debug)]
pub struct Login(Arc<Inner>);

#[derive(Debug)]
struct Inner {
    config: Config,
    /// The address on which it listens.
    address: SocketAddr,
    sessions: Sessions,
    shown: RwLock<Result<Arc<Shown>, String>>,
}

/// The ports at which browsers can log in, once this controller has them.
///
/// No link ever names a port that another program has, because that program would get the token.
#[derive(Clone, Default)]
pub(super) struct Entrances {
    near: Arc<OnceLock<(SocketAddr, Sessions)>>,
    pub(super) far: Arc<OnceLock<Login>>,
}

impl Entrances {
    /// Adds sessions to the API at the port on loopback.
    pub(super) fn open_near(&self, address: SocketAddr, api: Router) -> Router {
        let (_, sessions) = self.near.get_or_init(|| (address, Sessions::new(Carrier::Header)));
        with_sessions(sessions, api).layer(Extension(From(Ipv4Addr::LOCALHOST.into())))
    }
}

impl Login {
    /// Lets browsers in that connect to this address.
    pub fn new(config: Config, address: SocketAddr) -> Self {
        Self(Arc::new(Inner {
            config,
            address,
            sessions: Sessions::new(Carrier::Cookie),
            shown: RwLock::new(Err("the controller has just started".to_owned())),
        }))
    }

    /// The certificate for browsers, or the reason why there is none.
    fn shown(&self) -> Result<Arc<Shown>, String> {
        let shown = self.0.shown.read().unwrap_or_else(PoisonError::into_inner);
        shown.clone()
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
    let routes =
        with_sessions(&login.0.sessions, api).merge(page::routes()).layer(from_fn(protect));
    tokio::join!(certificate::keep(login.clone()), door::serve(listener, login, routes));
}

fn with_sessions(sessions: &Sessions, api: Router) -> Router {
    Router::from(sessions::routes())
        .with_state(sessions.clone())
        .fallback_service(api.layer(from_fn_with_state(sessions.clone(), sessions::admit)))
}

/// The request by which a user of this machine creates a login.
pub(super) fn giving() -> OpenApiRouter<Entrances> {
    OpenApiRouter::new().routes(routes!(give))
}

/// Create a login for the web page
#[utoipa::path(post, path = "/v1/login", responses((status = 200, body = LoginAnswer)))]
async fn give(
    State(entrances): State<Entrances>,
    Extension(caller): Extension<Caller>,
) -> Response {
    let Caller::Local(uid) = caller else {
        let text = "logins are only created at the Unix socket";
        return problem(StatusCode::FORBIDDEN, text, Some("run `lockstep login`"));
    };
    let (sessions, address, fingerprint) = match (entrances.far.get(), entrances.near.get()) {
        (Some(login), _) => match login.shown() {
            Ok(shown) => {
                let is_own = login.0.config.page_certificate.is_none();
                let fingerprint = is_own.then(|| hex::encode(shown.fingerprint));
                (&login.0.sessions, format!("https://{}/", login.host(&shown)), fingerprint)
            }
            Err(why) => {
                let text = format!("there is no certificate for browsers: {why}");
                return problem(StatusCode::SERVICE_UNAVAILABLE, text, None);
            }
        },
        (None, Some((address, sessions))) => (sessions, format!("http://{address}/"), None),
        (None, None) => {
            let text = "another program has the port of the page";
            return problem(StatusCode::SERVICE_UNAVAILABLE, text, Some("`ss -ltnp` shows it"));
        }
    };
    let name = restricted::person(uid).await.map(|person| person.name);
    let user = name.unwrap_or_else(|| format!("user {uid}"));
    let Some(token) = sessions.give(User { uid, name: user.clone() }) else {
        let text = "too many users are logging in";
        return problem(StatusCode::SERVICE_UNAVAILABLE, text, None);
    };
    let seconds = TOKEN_LIFE.as_secs();
    Json(LoginAnswer { address, token: token.0, seconds, user, fingerprint }).into_response()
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

#[cfg(test)]
mod tests;
