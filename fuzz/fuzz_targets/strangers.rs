//! Anything on the port for machines, and on that of a quorum device. Without the right secret no client gets an answer
//! or a certificate. A remote node is taken for no other one, gets no secret, and changes neither members nor ACLs.
#![no_main]

use std::net::SocketAddr;
use std::sync::{Arc, LazyLock};
use std::time::Duration;

use arbitrary::Arbitrary;
use libfuzzer_sys::fuzz_target;
use lockstep_base::clock::Clock;
use lockstep_base::codec;
use lockstep_consensus::names;
use lockstep_consensus::tls::port::{Connections, Port};
use lockstep_consensus::tls::{ANY_MEMBER, Credentials, Protocol, connect_unverified};
use lockstep_daemon::host::fabric::{
    self, Asked, FromController, Greeter, Heartbeat, Hello, Link, ToController,
};
use lockstep_daemon::host::founding::admission::{Answer, Past};
use lockstep_daemon::host::founding::ask::{self, ADMISSIONS, Question};
use lockstep_daemon::host::founding::secret::SharedSecret;
use lockstep_daemon::host::security::files::Files;
use lockstep_daemon::host::security::token::{self, Admits};
use lockstep_daemon::host::security::{JOINS, NODES, join};
use lockstep_fuzz::controller::{CLUSTER, CONTROLLER};
use lockstep_fuzz::words::{SECRET, Word};
use lockstep_fuzz::{few, pick};
use lockstep_model::orders::tenure::Tenure;
use lockstep_node::cli::fuzzing;
use rcgen::{CertificateParams, DistinguishedName, DnType, KeyPair};
use serde_json::json;
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt};
use tokio::net::TcpListener;

const REPORTS: Protocol = Protocol { name: "lockstep-report", anonymous: false };
const QDEVICE: Protocol = Protocol { name: "lockstep-qdevice", anonymous: false };
const AUTHKEY: [u8; 128] = [7; 128];
const WITNESS: &str = "127.0.0.1:4751";
/// What executors and their agents ask for.
const PATHS: &str = "/v1/attribute /v1/capacity /v1/checks/list /v1/checks/report /v1/checks/watch /v1/cib /v1/cleanup \
    /v1/config /v1/confirm-fenced /v1/events /v1/fence /v1/guest /v1/members /v1/status /v1/ticket /v1/cib?as=root";

/// The certificate of the remote node `far`.
static FAR: LazyLock<Credentials> = LazyLock::new(|| {
    let files = Files::of(&CONTROLLER.folder.join("far"));
    let authority = CONTROLLER.files.authority(CLUSTER).expect("it is a controller");
    files.admit_by(&authority, "far", None, Clock::start().unix_s()).expect("a folder");
    files.credentials().expect("they were written")
});

#[derive(Debug, Arbitrary)]
enum Visit {
    /// A machine with a token, of which a byte may be wrong.
    Join {
        node: Word,
        wrong: Option<(u8, u8)>,
    },
    JoinAnyhow(Bytes),
    /// A machine with `corosync.conf`, and an `authkey` of which a byte may be wrong.
    Found {
        cluster: Word,
        node: Word,
        wrong: Option<(u8, u8)>,
    },
    FoundAnyhow(Bytes),
    Greet(Bytes),
    Connect {
        claim: Claim,
        #[arbitrary(with = few::<Message, 6>)]
        messages: Vec<Message>,
    },
    Report(Bytes),
    Witness(Word, u8, Option<Word>),
    WitnessAnyhow(Bytes),
    /// The host of a quorum device shows a certificate for this subject.
    Certificate {
        name: Word,
        organisation: Option<Word>,
        is_foreign: bool,
    },
}

#[derive(Debug, Arbitrary)]
enum Bytes {
    Raw(Vec<u8>),
    Framed(Vec<u8>),
}

#[derive(Debug, Arbitrary)]
enum Claim {
    Itself { journal: u8, incarnation: u8, acknowledged: u8 },
    Node(Word),
    Controller(u8),
}

#[derive(Debug, Arbitrary)]
enum Message {
    Ask { change: bool, path: u8, body: Vec<u8> },
    Attribute { node: Word, name: u8, permanent: bool },
    Renew([u8; 32]),
    Encoded(Vec<u8>),
}

fuzz_target!(|visit: Visit| {
    let members = || {
        let all: serde_json::Value =
            serde_json::from_str(&CONTROLLER.get("/v1/members")).expect("JSON");
        all["members"].as_array().map(Vec::len)
    };
    CONTROLLER.runtime.block_on(visit.make());
    assert_eq!(members(), Some(1));
    assert!(CONTROLLER.get("/v1/cib?as=mallory").contains("the ACLs do not let"));
});

impl Visit {
    async fn make(self) {
        match self {
            Self::Join { node, wrong } => join_as(&node.text(), wrong).await,
            Self::JoinAnyhow(bytes) => {
                let answer = bytes.send(anonymous(CONTROLLER.address, JOINS).await).await;
                assert!(!answer.contains("CERTIFICATE"), "{answer}");
            }
            Self::Found { cluster, node, wrong } => {
                let question = Question::new(&cluster.text(), &node.text(), Past::New);
                let mut authkey = AUTHKEY;
                let is_right = !damage(&mut authkey, wrong);
                let secret = SharedSecret::new(&authkey).expect("its size is right");
                let (answer, heard) =
                    with_member(async |at| ask::ask(at, &secret, &question).await).await;
                assert_eq!((answer.is_ok(), heard), (is_right, is_right.then_some(question)));
            }
            Self::FoundAnyhow(bytes) => {
                let asked =
                    with_member(async |at| bytes.send(anonymous(at, ADMISSIONS).await).await);
                assert_eq!(asked.await, (String::new(), None));
            }
            Self::Greet(bytes) => {
                let mut stream = as_far(CONTROLLER.address, NODES).await;
                stream.write_all(b"LSNODE\0\x01").await.expect("it reads");
                assert_no_secret(&bytes.send(stream).await);
            }
            Self::Connect { claim, messages } => connect(claim, messages).await,
            Self::Report(bytes) => {
                assert_eq!(bytes.send(as_far(CONTROLLER.address, REPORTS).await).await, "");
            }
            Self::Witness(cluster, id, address) => {
                let (cluster, address) =
                    (cluster.text(), address.map_or(WITNESS.into(), |a| a.text()));
                let is_it = (&*cluster, id, &*address) == ("shop", 3, WITNESS);
                let request = json!({"Find": {"cluster": cluster, "id": id, "address": address}});
                let answer = ask_quorum_device(Bytes::Framed(request.to_string().into())).await;
                assert!(answer.contains(if is_it { "Present" } else { "Missing" }), "{answer}");
            }
            Self::WitnessAnyhow(bytes) => drop(ask_quorum_device(bytes).await),
            Self::Certificate { name, organisation, is_foreign } => {
                let is_right = name.text() == "web" && organisation.is_none() && !is_foreign;
                let mut subject = DistinguishedName::new();
                subject.push(DnType::CommonName, name.text());
                organisation.inspect(|word| subject.push(DnType::OrganizationName, word.text()));
                assert_eq!(passes_for("web", subject, is_foreign).await, is_right);
            }
        }
    }
}

/// Changes a byte. Returns whether it is another one now.
fn damage(secret: &mut [u8], wrong: Option<(u8, u8)>) -> bool {
    let (at, bits) = wrong.unwrap_or_default();
    secret[usize::from(at) % secret.len()] ^= bits;
    bits != 0
}

fn assert_no_secret(text: &str) {
    assert!(!text.contains(SECRET) && !text.contains("PRIVATE KEY"), "{text}");
}

async fn join_as(node: &str, wrong: Option<(u8, u8)>) {
    let (files, life) = (&CONTROLLER.files, (Clock::start().unix_s(), 60));
    let given = token::give_out(files, CLUSTER, CONTROLLER.address, Admits::Worker, None, life);
    let mut token = given.expect("it is a controller");
    let is_wrong = damage(&mut token.secret, wrong);
    let home = tempfile::tempdir().expect("a folder");
    let own = Files::of(home.path());
    let joined = join::join(&token, node, SocketAddr::from(([127, 0, 0, 1], 1)), &own).await;
    let is_unused = token::use_up(files, &token.number).expect("the folder is there");
    assert_eq!(joined.is_ok(), !is_unused, "{joined:?}");
    if joined.is_ok() {
        assert!(!is_wrong && own.authority(CLUSTER).is_err());
        assert!(!node.contains(['$', '`', '"', '\'', '<', ';', '/', '\\', ' ']), "{node:?}");
    }
}

async fn connect(claim: Claim, messages: Vec<Message>) {
    let executor = |node: &str, [journal, incarnation, acknowledged]: [u64; 3]| Greeter::Executor {
        node: node.to_owned(),
        journal,
        incarnation,
        acknowledged,
        tenure: Tenure { machine: 1, boot: 1, number: incarnation },
    };
    let greeter = match claim {
        Claim::Itself { journal, incarnation, acknowledged } => {
            executor("far", [journal, incarnation, acknowledged].map(u64::from))
        }
        Claim::Node(node) => executor(&node.text(), [1, 1, 0]),
        Claim::Controller(id) => Greeter::Controller { id: id.into() },
    };
    let is_true = matches!(&greeter, Greeter::Executor { node, .. } if node == "far");
    let mut stream = as_far(CONTROLLER.address, NODES).await;
    let greeted = fabric::greet(&mut stream, &Hello { cluster: CLUSTER.into(), greeter }).await;
    assert!(greeted.is_err() || is_true);
    if greeted.is_err() {
        return;
    }
    let heartbeat =
        Heartbeat { every: Duration::from_millis(200), silence: Duration::from_secs(60) };
    let mut link = Link::<ToController, FromController>::new(stream, heartbeat);
    let last = Message::Ask { change: false, path: 0, body: Vec::new() };
    let all = (0..).zip(messages).chain([(u64::from(u32::MAX), last)]);
    for message in all.filter_map(|(number, message)| message.encoded(number)) {
        // The controller hangs up on what is only for controllers.
        let _ = link.send.send(message).await;
    }
    while let Some(message) = link.receive.recv().await {
        let FromController::Answered { number, answer } = message else { continue };
        assert_no_secret(&String::from_utf8_lossy(&answer.body));
        if number == u64::from(u32::MAX) {
            break;
        }
    }
}

impl Message {
    fn encoded(self, number: u64) -> Option<ToController> {
        let ask = |change, path: &str, body| {
            Some(ToController::Ask { number, asked: Asked { change, path: path.to_owned(), body } })
        };
        match self {
            Self::Ask { change, path, body } => {
                ask(change, pick::<&str>(&PATHS.split(' ').collect::<Vec<_>>(), path), body)
            }
            Self::Attribute { node, name, permanent } => {
                let name = pick(&["standby", "master-copy", "shutdown", "load"], name);
                let lifetime = if permanent { "forever" } else { "reboot" };
                let body =
                    json!({"node": node.text(), "name": name, "value": "0", "lifetime": lifetime});
                ask(true, "/v1/attribute", body.to_string().into())
            }
            Self::Renew(key) => Some(ToController::Renew { key }),
            Self::Encoded(bytes) => codec::decode(&bytes).ok(),
        }
    }
}

impl Bytes {
    /// Sends them and nothing more, and returns all that comes back.
    async fn send(self, mut stream: impl AsyncRead + AsyncWrite + Unpin) -> String {
        let bytes = match self {
            Self::Raw(bytes) => bytes,
            Self::Framed(bytes) => [&(bytes.len() as u32).to_le_bytes()[..], &bytes].concat(),
        };
        let mut answer = Vec::new();
        // The other side may hang up at any time.
        let _ = stream.write_all(&bytes).await;
        let _ = stream.shutdown().await;
        let _ = stream.read_to_end(&mut answer).await;
        String::from_utf8_lossy_owned(answer)
    }
}

async fn anonymous(at: SocketAddr, protocol: Protocol) -> impl AsyncRead + AsyncWrite + Unpin {
    let stream = names::connect(at).await.expect("it listens");
    connect_unverified(stream, protocol).await.expect("it speaks TLS")
}

async fn as_far(
    at: SocketAddr,
    protocol: Protocol,
) -> impl AsyncRead + AsyncWrite + Unpin + Send + 'static {
    let stream = names::connect(at).await.expect("it listens");
    FAR.connect(stream, ANY_MEMBER, protocol).await.expect("it is a node")
}

/// Another port with the controller's certificate, for one protocol.
async fn open(protocol: Protocol) -> (SocketAddr, Port, Connections) {
    open_with(CONTROLLER.files.credentials().expect("it is a node"), protocol).await
}

async fn open_with(
    credentials: Credentials,
    protocol: Protocol,
) -> (SocketAddr, Port, Connections) {
    let listener = TcpListener::bind("127.0.0.1:0").await.expect("a port");
    let address = listener.local_addr().expect("it is bound");
    let mut port = Port::open(listener, Arc::new(credentials), &[protocol]);
    let connections = port.connections.remove(0);
    (address, port, connections)
}

/// Lets a client ask a member of a cluster that is being founded. Returns its result, and what the member has heard.
async fn with_member<T>(client: impl AsyncFnOnce(SocketAddr) -> T) -> (T, Option<Question>) {
    let (address, port, mut connections) = open(ADMISSIONS).await;
    let member = async {
        let mut stream = connections.recv().await.expect("it is open").stream;
        let secret = SharedSecret::new(&AUTHKEY).expect("its size is right");
        ask::serve(&mut stream, &secret, async |_| Answer::Join { token: SECRET.into() }).await.ok()
    };
    let both = tokio::join!(client(address), member);
    port.close().await;
    both
}

/// Asks the host of one witness, which has to keep it.
async fn ask_quorum_device(request: Bytes) -> String {
    let folder = tempfile::tempdir().expect("a folder");
    let config = format!(
        "cluster = 'shop'\nnode = 'q'\ndata_dir = 'data'\ncontrollers = [{{ id = 3, node = 'q', address = '{WITNESS}' }}]\n"
    );
    std::fs::write(folder.path().join("lockstep.toml"), config).expect("a file");
    let (address, port, connections) = open(QDEVICE).await;
    let answer = tokio::select! {
        () = fuzzing::quorum_device(connections, folder.path()) => panic!("the host has ended"),
        answer = async { request.send(as_far(address, QDEVICE).await).await } => answer,
    };
    port.close().await;
    assert_eq!(std::fs::read_dir(folder.path()).expect("it is there").count(), 1);
    answer
}

/// Whether a client takes a server with this subject for `name`. It trusts the server's certificate, or a foreign one.
async fn passes_for(name: &'static str, subject: DistinguishedName, is_foreign: bool) -> bool {
    let mut parameters = CertificateParams::default();
    parameters.distinguished_name = subject;
    let credentials = |key: &KeyPair| {
        let own = parameters.self_signed(key).expect("a certificate").pem();
        Credentials::from_pem(&own, &own, &key.serialize_pem()).expect("they were just made")
    };
    let keys = [(); 2].map(|()| KeyPair::generate().expect("a key"));
    let (address, port, _connections) = open_with(credentials(&keys[0]), QDEVICE).await;
    let stream = names::connect(address).await.expect("it listens");
    let client = credentials(&keys[usize::from(is_foreign)]);
    let connected = client.connect_by_common_name(stream, name, QDEVICE).await;
    port.close().await;
    connected.is_ok()
}
