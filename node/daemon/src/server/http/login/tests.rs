//! Tests logins from other machines, over real connections.

use axum::body::Body;
use axum::http::header::CONTENT_TYPE;
use axum::routing::get;
use futures_util::StreamExt;
use lockstep_consensus::names;
use lockstep_consensus::tls::browsers::Shown;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;
use tokio::task::JoinSet;
use tokio_rustls::TlsConnector;
use tokio_rustls::client::TlsStream;
use tokio_rustls::rustls::pki_types::pem::PemObject;
use tokio_rustls::rustls::pki_types::{CertificateDer, ServerName};
use tokio_rustls::rustls::{ClientConfig, RootCertStore};

use super::sessions::MAX_REQUEST;
use super::*;
use crate::api::client::Client;
use crate::api::types::Problem;

/// A controller's two ports, with an API that says who asks.
struct Host {
    near: SocketAddr,
    far: SocketAddr,
    trusts: Arc<ClientConfig>,
    /// Aborted when it is dropped.
    _serving: JoinSet<()>,
    _folder: tempfile::TempDir,
}

async fn uid(Extension(caller): Extension<Caller>) -> String {
    format!("{:?}", caller.uid())
}

/// An answer that begins, and never ends by itself.
async fn endless() -> Response {
    let begins = futures_util::stream::iter([Ok::<_, std::io::Error>("it begins")]);
    let body = Body::from_stream(begins.chain(futures_util::stream::pending()));
    ([(CONTENT_TYPE, "text/event-stream")], body).into_response()
}

impl Host {
    async fn start() -> Self {
        let folder = tempfile::tempdir().expect("a folder");
        let near = TcpListener::bind("127.0.0.1:0").await.expect("a port");
        let far = TcpListener::bind("127.0.0.1:0").await.expect("a port");
        let [near_at, far_at] = [&near, &far].map(|it| it.local_addr().expect("it is bound"));
        let text = format!(
            "cluster = 'c'\nnode = 'n1'\ndata_dir = '{}'\npage = '{far_at}'\n\
             [[controllers]]\nid = 1\nnode = 'n1'\naddress = '{far_at}'",
            folder.path().display()
        );
        let config = Config::parse(&text, folder.path()).expect("it is right");
        let files = crate::host::security::files::Files::founded(folder.path(), Some(1));
        let now = lockstep_base::clock::Clock::start().unix_s();
        let own = crate::host::security::browsers::certificate(&files, &[far_at.ip()], "n1", now);
        let own = own.expect("a certificate");
        let login = Login::new(config, far_at);
        let shown = Shown::from_pem(&own, &own).expect("it can be shown");
        *login.0.shown.write().expect("no thread panicked") = Ok(Arc::new(shown));
        let mut roots = RootCertStore::empty();
        let der = CertificateDer::from_pem_slice(own.as_bytes()).expect("it is one");
        roots.add(der).expect("it is one");
        #[expect(deprecated, reason = "the tests have only one provider")]
        let trusts = ClientConfig::builder().with_root_certificates(roots).with_no_client_auth();

        let mut serving = JoinSet::new();
        let api = Router::new().route("/uid", get(uid).post(uid)).route("/endless", get(endless));
        serving.spawn(serve(far, login.clone(), api));
        let entrances = Entrances { far: Arc::new(login.into()), ..Entrances::default() };
        let caller = Caller::Local(rustix::process::geteuid().as_raw());
        let routes = Router::from(giving()).with_state(entrances).layer(Extension(caller));
        serving.spawn(async move { axum::serve(near, routes).await.expect("it serves") });
        Self {
            near: near_at,
            far: far_at,
            trusts: Arc::new(trusts),
            _serving: serving,
            _folder: folder,
        }
    }

    /// What `lockstep login` gets.
    async fn token(&self) -> LoginAnswer {
        let given = Client::new(self.near).post(PATH, Vec::new()).await;
        given.expect("the user is known")
    }

    /// A request of another machine, which has been sent.
    async fn send(&self, request: &str, headers: &str, body: &str) -> TlsStream<TcpStream> {
        let stream = names::connect(self.far).await.expect("it listens");
        let name = ServerName::from(self.far.ip());
        let connected = TlsConnector::from(self.trusts.clone()).connect(name, stream);
        let mut stream = connected.await.expect("its certificate is the right one");
        let text = format!(
            "{request} HTTP/1.1\r\nHost: {}\r\nConnection: close\r\nContent-Length: {}\r\n{headers}\r\n{body}",
            self.far,
            body.len()
        );
        stream.write_all(text.as_bytes()).await.expect("it reads");
        stream
    }

    /// Status and text of an answer to another machine.
    async fn ask(&self, request: &str, headers: &str, body: &str) -> (u16, String) {
        let mut stream = self.send(request, headers, body).await;
        let mut answer = String::new();
        // It may close the connection without TLS's own goodbye.
        let _ = stream.read_to_string(&mut answer).await;
        let status = answer.split(' ').nth(1).and_then(|code| code.parse().ok());
        (status.expect("a status"), answer)
    }

    async fn log_in(&self, token: &str) -> (u16, String) {
        let body = format!(r#"{{"token": "{token}"}}"#);
        self.ask("POST /v1/session", "", &body).await
    }
}

fn cookie_of(answer: &str) -> String {
    let line = answer.lines().find_map(|l| l.strip_prefix("set-cookie: "));
    let (cookie, _) = line.and_then(|l| l.split_once(';')).expect("a cookie");
    format!("Cookie: other=1; {cookie}\r\n")
}

#[tokio::test]
async fn nobody_gets_more_than_the_page_without_a_login() {
    let host = Host::start().await;
    for request in ["GET /uid", "POST /uid", "GET /v1/session", "PUT /x", "POST /v1/login"] {
        for headers in ["", "Cookie: __Host-lockstep=\r\n", "Cookie: __Host-lockstep=0\r\n"] {
            let (status, answer) = host.ask(request, headers, "").await;
            assert_eq!(status, 401, "{request}: {answer}");
            let body = answer.split("\r\n\r\n").nth(1).expect("a body");
            let problem: Problem = serde_json::from_str(body).expect("typed");
            assert!(problem.hint.expect("help").contains("lockstep login"));
        }
    }
    for part in ["GET /", "GET /page.js", "GET /page.css"] {
        let (status, answer) = host.ask(part, "", "").await;
        assert_eq!(status, 200, "{part}: {answer}");
    }
}

#[tokio::test]
async fn whoever_logs_in_is_the_user_who_asked_for_it_until_he_logs_out() {
    let host = Host::start().await;
    let given = host.token().await;
    assert_eq!(given.address, format!("https://{}/", host.far));
    assert!(given.fingerprint.is_some());
    let (status, answer) = host.log_in(&given.token).await;
    assert_eq!(status, 200, "{answer}");
    assert!(answer.contains("; Secure; HttpOnly; SameSite=Strict"), "{answer}");
    let cookie = cookie_of(&answer);

    let own = rustix::process::geteuid().as_raw();
    let (status, answer) = host.ask("GET /uid", &cookie, "").await;
    assert_eq!(status, 200);
    assert!(answer.ends_with(&format!("Some({own})")), "{answer}");
    assert!(answer.contains("cache-control: no-store"), "{answer}");
    let (_, answer) = host.ask("GET /v1/session", &cookie, "").await;
    assert!(answer.contains(&given.user), "{answer}");
    // Another page of the same host has the cookie, too.
    for origin in ["http://{far}", "https://elsewhere", "null"] {
        let origin = origin.replace("{far}", &host.far.to_string());
        let headers = format!("{cookie}Origin: {origin}\r\n");
        for request in ["POST /uid", "GET /uid", "DELETE /v1/session"] {
            assert_eq!(host.ask(request, &headers, "").await.0, 403, "{origin}");
        }
    }
    let headers = format!("{cookie}Origin: https://{}\r\n", host.far);
    assert_eq!(host.ask("POST /uid", &headers, "").await.0, 200);

    assert_eq!(host.ask("DELETE /v1/session", &cookie, "").await.0, 200);
    assert_eq!(host.ask("GET /uid", &cookie, "").await.0, 401);
}

#[tokio::test]
async fn a_token_is_good_once_and_guessing_ends_soon() {
    let host = Host::start().await;
    let token = host.token().await.token;
    assert_eq!(host.log_in(&token).await.0, 200);
    assert_eq!(host.log_in(&token).await.0, 401);
    for body in ["", "{}", "[", &"x".repeat(MAX_REQUEST + 1)] {
        let (status, answer) = host.ask("POST /v1/session", "", body).await;
        assert_eq!(status, 400, "{answer}");
    }
    let mut answers = Vec::new();
    for _ in 0..10 {
        answers.push(host.log_in("guess").await.0);
    }
    assert_eq!(answers.last(), Some(&429), "{answers:?}");
}

#[tokio::test]
async fn an_answer_without_an_end_ends_with_the_session() {
    let host = Host::start().await;
    let token = host.token().await.token;
    let cookie = cookie_of(&host.log_in(&token).await.1);
    let mut stream = host.send("GET /endless", &cookie, "").await;
    let mut text = Vec::new();
    while !String::from_utf8_lossy(&text).contains("it begins") {
        let read = stream.read_buf(&mut text).await.expect("it goes on");
        assert!(read > 0, "it ended before");
    }
    assert_eq!(host.ask("DELETE /v1/session", &cookie, "").await.0, 200);
    // However the connection ends.
    let _ = stream.read_to_end(&mut text).await;
}
