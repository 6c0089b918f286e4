//! Any request to any route of the API's description. A user who may not write changes nothing, and never sees a denied
//! value. Nor does a web page from elsewhere, or a browser without a login. Every refusal is a `Problem`.
#![no_main]

use std::fmt::Write as _;
use std::sync::LazyLock;

use arbitrary::Arbitrary;
use libfuzzer_sys::fuzz_target;
use lockstep_consensus::tls::{Protocol, connect_unverified};
use lockstep_daemon::api::types::{Problem, Status};
use lockstep_fuzz::checks::parse;
use lockstep_fuzz::controller::{Answer, CONTROLLER};
use lockstep_fuzz::draft::{self, Edit};
use lockstep_fuzz::words::{SECRET, Word};
use lockstep_fuzz::{few, pick};
use serde_json::{Value, json};
use tokio::io::{AsyncReadExt, AsyncWriteExt};

/// The changes that root may ask for. All others would end the controller, or let its state grow.
const HARMLESS: [&str; 7] = [
    "/v1/cleanup",
    "/v1/confirm-fenced",
    "/v1/disable",
    "/v1/fail",
    "/v1/fence",
    "/v1/forget-fencings",
    "/v1/login",
];

static API: LazyLock<Value> = LazyLock::new(|| {
    serde_json::from_str(&CONTROLLER.get("/v1/openapi.json")).expect("the description")
});

#[derive(Debug, Arbitrary)]
struct Request {
    route: u8,
    sender: Sender,
    /// The number in the path.
    number: u8,
    #[arbitrary(with = few::<(Name, Word), 4>)]
    parameters: Vec<(Name, Word)>,
    body: Body,
}

#[derive(Debug, Arbitrary)]
enum Sender {
    Root,
    Reader,
    WithoutRole,
    /// Root's browser, for a page with this origin.
    Page(String),
    /// A browser on another machine, with this cookie.
    Far(String),
}

#[derive(Debug, Arbitrary)]
enum Name {
    /// One that the description has for this route.
    Described(u8),
    Any(Word),
}

#[derive(Debug, Arbitrary)]
enum Body {
    Fields(#[arbitrary(with = few::<(Name, Field), 6>)] Vec<(Name, Field)>),
    /// The configuration as the reader sees it, edited.
    Configuration(#[arbitrary(with = few::<Edit, 4>)] Vec<Edit>),
    Bytes(Vec<u8>),
}

#[derive(Debug, Arbitrary)]
enum Field {
    Text(Word),
    Number(i64),
    Flag(bool),
    Null,
}

struct Route<'a> {
    method: String,
    path: &'a str,
    operation: &'a Value,
}

fuzz_target!(|request: Request| {
    let routes = routes();
    let route = pick(&routes, request.route);
    let is_root = matches!(request.sender, Sender::Root);
    let reads = route.method == "GET";
    if is_root && !reads && !HARMLESS.contains(&route.path) {
        return;
    }
    let (before, bytes) = (epoch(), request.to_bytes(route));
    let answer = match request.sender {
        Sender::Far(_) => CONTROLLER.runtime.block_on(from_afar(&bytes)),
        _ => CONTROLLER.ask(&bytes),
    };
    let told = format!("{}\n\n{answer:?}", String::from_utf8_lossy(&bytes));
    assert!((200..500).contains(&answer.code), "{told}");
    if answer.code >= 400 {
        assert!(serde_json::from_str::<Problem>(&answer.body).is_ok(), "{told}");
    }
    let is_open = route.operation["x-open"] == true;
    if (!is_root || is_open) && !String::from_utf8_lossy(&bytes).contains(SECRET) {
        assert!(!answer.body.contains(SECRET), "{told}");
    }
    if !is_root {
        let is_refused = answer.code >= 400;
        let may_read = matches!(request.sender, Sender::Reader) && reads;
        assert!(is_refused || may_read, "{told}");
        assert!(!answer.head.contains("set-cookie"), "{told}");
        assert_eq!(before, epoch(), "{told}");
    }
});

fn routes() -> Vec<Route<'static>> {
    let paths = API["paths"].as_object().expect("paths");
    let all = paths.iter().flat_map(|(path, methods)| {
        let methods = methods.as_object().expect("methods").iter();
        methods.map(|(method, operation)| Route { method: method.to_uppercase(), path, operation })
    });
    all.collect()
}

fn epoch() -> String {
    let status = CONTROLLER.get("/v1/status?brief=true");
    serde_json::from_str::<Status>(&status).expect("the status").epoch
}

async fn from_afar(request: &[u8]) -> Answer {
    let stream = lockstep_consensus::names::connect(CONTROLLER.page).await.expect("it listens");
    let http = Protocol { name: "http/1.1", anonymous: true };
    let mut stream = connect_unverified(stream, http).await.expect("it speaks TLS");
    stream.write_all(request).await.expect("it reads");
    let mut answer = Vec::new();
    // What has arrived before a reset counts.
    let _ = stream.read_to_end(&mut answer).await;
    Answer::of(&answer)
}

impl Request {
    fn to_bytes(&self, route: &Route<'_>) -> Vec<u8> {
        let visible = |text: &str| text.replace(|c: char| !c.is_ascii_graphic(), " ");
        let (mut query, header) = match &self.sender {
            Sender::Root => (String::new(), String::new()),
            Sender::Reader => ("as=eve".to_owned(), String::new()),
            Sender::WithoutRole => ("as=mallory".to_owned(), String::new()),
            Sender::Page(site) => (String::new(), format!("Origin: https://{}\r\n", visible(site))),
            Sender::Far(cookie) => (String::new(), format!("Cookie: {}\r\n", visible(cookie))),
        };
        let described = route.operation["parameters"].as_array().into_iter().flatten();
        let described: Vec<&str> = described.filter_map(|one| one["name"].as_str()).collect();
        for (name, value) in &self.parameters {
            let name = name.text(&described);
            // A long poll would look like a hang. Root's `as` would make it another sender.
            if name != "wait_ms" && (name != "as" || !matches!(self.sender, Sender::Root)) {
                write!(query, "&{}={}", encoded(&name), encoded(&value.text())).expect("a string");
            }
        }
        let path = route.path.replace("{transition}", &(self.number % 8).to_string());
        let body = self.body.to_bytes(route);
        let (method, length) = (&route.method, body.len());
        let head =
            format!("{method} {path}?{query} HTTP/1.0\r\n{header}Content-Length: {length}\r\n\r\n");
        [head.into_bytes(), body].concat()
    }
}

impl Name {
    fn text(&self, described: &[&str]) -> String {
        match self {
            Self::Described(_) if described.is_empty() => "none".to_owned(),
            Self::Described(at) => (*pick(described, *at)).to_owned(),
            Self::Any(word) => word.text(),
        }
    }
}

impl Body {
    fn to_bytes(&self, route: &Route<'_>) -> Vec<u8> {
        match self {
            _ if route.method == "GET" => Vec::new(),
            Self::Fields(fields) => {
                let described = fields_of(
                    &route.operation["requestBody"]["content"]["application/json"]["schema"],
                );
                let fields =
                    fields.iter().map(|(name, field)| (name.text(&described), field.value()));
                Value::Object(fields.collect()).to_string().into_bytes()
            }
            Self::Configuration(edits) => {
                let mut cib = parse(&CONTROLLER.get("/v1/cib?as=eve"));
                draft::apply(&mut cib, edits);
                cib.to_xml().into_bytes()
            }
            Self::Bytes(bytes) => bytes.clone(),
        }
    }
}

impl Field {
    fn value(&self) -> Value {
        match self {
            Self::Text(word) => json!(word.text()),
            Self::Number(number) => json!(number),
            Self::Flag(flag) => json!(flag),
            Self::Null => Value::Null,
        }
    }
}

/// The fields that an object of a schema can have.
fn fields_of(schema: &Value) -> Vec<&str> {
    let referred = schema["$ref"].as_str().and_then(|to| API.pointer(&to[1..]));
    let parts = ["allOf", "oneOf"].into_iter().filter_map(|key| schema[key].as_array()).flatten();
    let own = schema["properties"].as_object().into_iter().flat_map(|all| all.keys());
    own.map(String::as_str).chain(parts.chain(referred).flat_map(fields_of)).collect()
}

fn encoded(text: &str) -> String {
    text.bytes().map(|byte| format!("%{byte:02X}")).collect()
}
