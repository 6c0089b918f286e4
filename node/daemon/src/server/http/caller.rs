//! Identifies the user behind a connection, and decides what they may request.
//!
//! The kernel names the user at the Unix socket, and a session does in a browser. Other clients of the port are anonymous.
//!
//! Every user of the host can connect to the API. A user who can change the configuration can run programs as the
//! executor's user, and one who can read it knows the passwords of fence devices. So every user may see the state of
//! the cluster, and everything else is for root, `hacluster` and the user that runs this controller.

use std::net::IpAddr;

use axum::extract::{Extension, Request, State};
use axum::http::header::{HOST, ORIGIN};
use axum::http::uri::Authority;
use axum::http::{HeaderMap, HeaderValue, Method, StatusCode};
use axum::middleware::Next;
use axum::response::Response;
use http_body_util::{BodyExt, Limited};
use lockstep_base::process::is_trusted;
use lockstep_engine::parse::Document;
use lockstep_model::acl::{self, Person};
use tokio::net::UnixStream;

use super::author::{Author, behind_sudo};
use super::reader::{Public, Reader};
use super::server::{MAX_CIB, problem, stopping};
use super::turns::{self, Sender};
use super::{behalf, description, login, page, refusals, restricted};
use crate::server::driver::CoreHandle;

/// The sender of a request.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Caller {
    /// A client of the port. Its uid would prove nothing: a container with the host's network can have any uid.
    Anonymous,
    /// The user at the other end of the Unix socket.
    Local(u32),
    /// A user with a session, which no page of another site can use.
    LoggedIn(u32),
}

impl Caller {
    /// The client at the other end of the Unix socket.
    pub(super) fn of(stream: &UnixStream) -> Self {
        stream.peer_cred().map_or(Self::Anonymous, |peer| Self::Local(peer.uid()))
    }

    pub(super) fn uid(self) -> Option<u32> {
        match self {
            Self::Anonymous => None,
            Self::Local(uid) | Self::LoggedIn(uid) => Some(uid),
        }
    }
}

/// Refuses users without permission, unless the request is [open to all](description::is_open). If ACLs are enabled,
/// they decide instead.
pub(super) async fn admit(
    State(core): State<Option<CoreHandle>>,
    Extension(caller): Extension<Caller>,
    mut request: Request,
    next: Next,
) -> Response {
    let user = behalf::take(&mut request);
    let is_near = !matches!(caller, Caller::LoggedIn(_));
    if is_near && !is_addressed_here(request.headers()) {
        let text = "the request names another host than this machine";
        return problem(StatusCode::FORBIDDEN, text, Some("use 127.0.0.1 or localhost"));
    }
    let path = request.uri().path();
    if reads(&request) && (page::has(path) || path == description::PATH) {
        return next.run(request).await;
    }
    let uid = caller.uid();
    let requester = Requester { uid, user, is_near };
    if uid.is_some_and(is_trusted) {
        return answer(core, requester, request, next).await;
    }
    let sender = uid.map_or(Sender::Unknown, Sender::User);
    turns::take(sender, request, |request| answer(core, requester, request, next)).await
}

/// What decides about the rights of a request.
struct Requester {
    uid: Option<u32>,
    /// The user on whose behalf it is made.
    user: Option<String>,
    /// Whether it has no session.
    is_near: bool,
}

async fn answer(
    core: Option<CoreHandle>,
    requester: Requester,
    mut request: Request,
    next: Next,
) -> Response {
    let (Requester { uid, user, is_near }, reads) = (requester, reads(&request));
    let rules = |cib: &Document| (acl::are_in_force(cib), acl::trusts_client_group(cib));
    let (is_restricting, trusts_clients) = match &core {
        Some(core) => match core.ask(move |view| rules(view.cluster().cib())).await {
            Some(rules) => rules,
            None => return stopping(),
        },
        None => (false, false),
    };
    // ACLs grant nothing to a caller who is not known.
    let person = match uid {
        Some(uid) if !is_trusted(uid) => restricted::person(uid).await.unwrap_or_default(),
        _ => Person::default(),
    };
    let is_client = trusts_clients && person.groups.iter().any(|group| group == acl::CLIENT_GROUP);
    let may_do_all = uid.is_some_and(is_trusted) || person.is_privileged() || is_client;
    if !is_restricting && reads && description::is_open(request.uri().path()) {
        if !uid.is_some_and(is_trusted) {
            request.extensions_mut().insert(Reader::of_uid(uid));
        }
        if !may_do_all {
            request.extensions_mut().insert(Public);
        }
        return next.run(request).await;
    }
    // A browser reports the page for which it sends a request. Any page can send requests to this
    // port, without the user's consent.
    if is_near && is_for_another_page(request.headers()) {
        let detail = "a web page from another site can neither change the cluster nor read its configuration";
        return problem(StatusCode::FORBIDDEN, detail, None);
    }
    if request.uri().path() == login::PATH && user.is_none() {
        return next.run(request).await;
    }
    if !reads {
        let author = user.clone().or_else(|| behind_sudo(request.headers())).filter(|_| may_do_all);
        Author::find(author, uid).await.map(|author| request.extensions_mut().insert(author));
    }
    match core {
        Some(core) if may_do_all => return behalf::answer(&core, user, request, next).await,
        Some(core) if is_restricting && uid.is_some() => {
            return restricted::answer(&core, &person, request, next).await;
        }
        None if may_do_all => return next.run(request).await,
        _ => {}
    }
    refuse(request, uid, is_near).await
}

fn reads(request: &Request) -> bool {
    matches!(*request.method(), Method::GET | Method::HEAD)
}

/// Refuses a caller without permission, and says who has it.
async fn refuse(request: Request, uid: Option<u32>, is_near: bool) -> Response {
    let (reads, is_open) = (reads(&request), description::is_open(request.uri().path()));
    let who = match uid {
        Some(uid) => format!("user {uid}"),
        None => "a client without a login".to_owned(),
    };
    refusals::log(&format!("{who} may not request {} {}", request.method(), request.uri().path()));
    // A client that is still sending would not read the answer.
    let mut rest = Limited::new(request.into_body(), MAX_CIB);
    while let Some(Ok(_)) = rest.frame().await {}
    let what = if reads && is_open {
        "see the cluster while ACLs are in force"
    } else if reads {
        "read the configuration, which may contain passwords"
    } else {
        "change the cluster"
    };
    let trusted = "that is for root, hacluster and the user that runs the controller";
    let hint = match uid {
        None => "in a browser, open the link that `sudo lockstep login` prints. Programs use the Unix socket: \
                 `curl --unix-socket /run/lockstep/api.sock`"
            .to_owned(),
        Some(_) if is_near => format!("{trusted}: use sudo"),
        Some(_) => format!("{trusted}: `sudo lockstep login` creates a link for root"),
    };
    problem(StatusCode::FORBIDDEN, format!("{who} may not {what}"), Some(&hint))
}

/// Whether a request was meant for this machine. Another site's name may resolve to this address,
/// and a browser then treats the answer as that site's.
fn is_addressed_here(headers: &HeaderMap) -> bool {
    let Some(host) = headers.get(HOST) else {
        return true;
    };
    let host: Option<Authority> = host.to_str().ok().and_then(|host| host.parse().ok());
    host.is_some_and(|host| {
        let name = host.host();
        let address = name.trim_start_matches('[').trim_end_matches(']');
        name.eq_ignore_ascii_case("localhost") || address.parse::<IpAddr>().is_ok()
    })
}

/// Whether a browser sent the request for a page of another site.
fn is_for_another_page(headers: &HeaderMap) -> bool {
    let Some(origin) = headers.get(ORIGIN) else {
        return false;
    };
    let own = headers.get(HOST).map(HeaderValue::as_bytes);
    own.is_none() || origin.as_bytes().strip_prefix(b"http://") != own
}

#[cfg(test)]
mod tests {
    use axum::Router;
    use axum::routing::get;
    use tokio::net::TcpListener;

    use super::*;
    use crate::api::client::{Client, ClientError};

    #[tokio::test]
    async fn a_page_from_elsewhere_changes_nothing() {
        use tokio::io::{AsyncReadExt, AsyncWriteExt};

        let listener = TcpListener::bind("127.0.0.1:0").await.expect("a free port");
        let address = listener.local_addr().expect("it is bound");
        let routes = Router::new()
            .route("/", axum::routing::post(async || "done"))
            .layer(axum::middleware::from_fn_with_state(None, admit))
            .layer(Extension(Caller::Local(0)));
        let serving = tokio::spawn(async { axum::serve(listener, routes).await });
        for (header, status) in [
            ("Host: 127.0.0.1:4747\r\n", "200"),
            ("Host: [::1]:4747\r\n", "200"),
            ("Host: LocalHost\r\n", "200"),
            ("Host: elsewhere\r\n", "403"),
            ("Host: localhost.elsewhere:4747\r\n", "403"),
            ("Host: localhost\r\nOrigin: http://elsewhere\r\n", "403"),
            ("Host: localhost:81\r\nOrigin: http://localhost:80\r\n", "403"),
            ("Host: localhost:81\r\nOrigin: null\r\n", "403"),
            ("Origin: http://localhost\r\n", "403"),
            // The controller's own page.
            ("Host: localhost:81\r\nOrigin: http://localhost:81\r\n", "200"),
        ] {
            let connection = lockstep_consensus::names::connect(address).await;
            let mut connection = connection.expect("it listens");
            let request = format!(
                "POST / HTTP/1.1\r\n{header}Connection: close\r\nContent-Length: 0\r\n\r\n"
            );
            let sent = connection.write_all(request.as_bytes()).await;
            sent.expect("it is connected");
            let mut answer = String::new();
            let read = connection.read_to_string(&mut answer).await;
            read.expect("an answer");
            assert_eq!(answer.split(' ').nth(1), Some(status), "{answer}");
        }
        serving.abort();
    }

    #[tokio::test]
    async fn whoever_is_not_known_sees_how_the_cluster_is_and_no_more() {
        let listener = TcpListener::bind("127.0.0.1:0").await.expect("a free port");
        let client = Client::new(listener.local_addr().expect("it is bound"));
        let routes = Router::new()
            .route("/v1/status", get(async || "1").post(async || "2"))
            .route("/v1/cib", get(async || "3"))
            .layer(axum::middleware::from_fn_with_state(None, admit))
            .layer(Extension(Caller::Anonymous));
        let serving = tokio::spawn(async { axum::serve(listener, routes).await });
        assert_eq!(client.get::<u8>("/v1/status?x=1").await.ok(), Some(1));
        let change = client.post::<u8>("/v1/status", vec![0; 1 << 20]).await;
        for refused in [change, client.get("/v1/cib").await] {
            let Err(error @ ClientError::Refused { code: 403, .. }) = refused else {
                panic!("{refused:?}");
            };
            assert!(error.to_string().contains("sudo"), "{error}");
        }
        serving.abort();
    }
}
