//! The two ways to the API: the Unix socket, and the port that any user can reach or take.

use std::io::{BufRead, BufReader, Read, Write};
use std::net::{SocketAddr, TcpListener, TcpStream};
use std::os::unix::process::CommandExt;
use std::process::{Child, Command, Stdio};

use lockstep_daemon::api::socket;
use lockstep_daemon::api::types::LoginAnswer;

use crate::harness::machines::read;
use crate::harness::{TestCluster, text};
use crate::permissions::{CONFINE, can_confine};
use crate::users::program_for_other_users;

/// The answer of the port, with its head.
fn at_port(api: SocketAddr, request: &str, session: Option<&str>, body: &str) -> String {
    let mut stream = TcpStream::connect(api).unwrap();
    let session = session.map_or(String::new(), |it| format!("Authorization: Bearer {it}\r\n"));
    let length = body.len();
    write!(stream, "{request} HTTP/1.0\r\n{session}Content-Length: {length}\r\n\r\n{body}")
        .unwrap();
    let mut answer = String::new();
    stream.read_to_string(&mut answer).unwrap();
    answer
}

fn code(answer: &str) -> &str {
    answer.split(' ').nth(1).unwrap_or(answer)
}

/// Asks for each request in the description of the API, so a new one is covered, too.
#[test]
fn the_port_refuses_everything_that_is_not_open_to_all() {
    let cluster = TestCluster::shop();
    let api = cluster.local.controllers[0].api;
    let description = at_port(api, "GET /v1/openapi.json", None, "");
    let description: serde_json::Value =
        serde_json::from_str(&description[description.find('{').unwrap()..]).unwrap();
    for (path, methods) in description["paths"].as_object().unwrap() {
        for (method, operation) in methods.as_object().unwrap() {
            if operation["x-open"] != true && path != "/v1/session" {
                let request = format!("{} {path}?as=root", method.to_uppercase());
                assert_eq!(code(&at_port(api, &request, None, "{}")), "403", "{request}");
            }
        }
    }
    assert_eq!(code(&at_port(api, "POST /v1/login", None, "")), "403");
    assert_eq!(code(&at_port(api, "GET /v1/status", None, "")), "200");
    cluster.ok("lockstep option set enable-acl=true");
    assert_eq!(code(&at_port(api, "GET /v1/status", None, "")), "403");
}

#[test]
fn a_login_gives_the_rights_of_its_user_at_the_port() {
    let cluster = TestCluster::shop();
    let api = cluster.local.controllers[0].api;
    let login: LoginAnswer = serde_json::from_str(&cluster.ok("lockstep login --json")).unwrap();
    assert_eq!(login.address, format!("http://{api}/"));
    let token = format!(r#"{{"token": "{}"}}"#, login.token);
    let begun = at_port(api, "POST /v1/session", None, &token);
    assert!(!begun.contains("set-cookie"), "{begun}");
    let session = begun.lines().find_map(|line| line.strip_prefix("lockstep-session: "));
    assert!(at_port(api, "GET /v1/cib", session, "").contains("power-folder"), "{begun}");
    assert_eq!(code(&at_port(api, "POST /v1/cleanup", session, "{}")), "200");
    // A session cannot prolong itself.
    assert_eq!(code(&at_port(api, "POST /v1/login", session, "")), "403");
    assert_eq!(code(&at_port(api, "POST /v1/session", None, &token)), "401");
    assert_eq!(code(&at_port(api, "DELETE /v1/session", session, "")), "200");
    assert_eq!(code(&at_port(api, "GET /v1/cib", session, "")), "401");
}

#[test]
fn a_controller_starts_without_its_port_and_opens_it_later() {
    let mut cluster = TestCluster::shop();
    let api = cluster.local.controllers[0].api;
    cluster.local.kill(0).unwrap();
    let taken = TcpListener::bind(api).unwrap();
    cluster.local.start_controller(0).unwrap();
    cluster.wait_until("the controller reports the port", || {
        read(&cluster.path("n1/node.log")).contains("another program has the port")
    });
    cluster.until("lockstep resource update db --option priority=3");
    cluster.ends("lockstep login", 75, "another program has the port");
    taken.set_nonblocking(true).unwrap();
    assert!(taken.accept().is_err(), "a command has used the port");
    drop(taken);
    cluster.until("lockstep login");
    assert_eq!(code(&at_port(api, "GET /v1/status", None, "")), "200");
}

#[test]
fn a_deleted_socket_comes_back() {
    let cluster = TestCluster::shop();
    let paths = socket::paths(cluster.local.controllers[0].api);
    assert!(paths.iter().any(|path| std::fs::remove_file(path).is_ok()));
    cluster.until("lockstep config show");
}

/// Listens on a port, prints the first line of the first connection, and ends.
const LISTENER: &str = r#"use IO::Socket::INET; $| = 1;
my $port = IO::Socket::INET->new(LocalAddr => $ARGV[0], Listen => 1, ReuseAddr => 1) or die $!;
print "listening\n"; my $client = $port->accept; print scalar <$client>"#;

fn listening(mut perl: Command, api: SocketAddr) -> Child {
    let mut child =
        perl.args(["-e", LISTENER, &api.to_string()]).stdout(Stdio::piped()).spawn().unwrap();
    let mut line = String::new();
    BufReader::new(child.stdout.as_mut().unwrap()).read_line(&mut line).unwrap();
    assert_eq!(line, "listening\n");
    child
}

#[test]
fn commands_send_nothing_to_a_user_or_a_container_that_has_the_port() {
    let mut cluster = TestCluster::shop();
    if program_for_other_users(&cluster).is_none() || !can_confine() {
        return;
    }
    let api = cluster.local.controllers[0].api;
    cluster.local.kill(0).unwrap();
    let perl = |uid: u32, is_confined: bool| {
        let wrapper = if is_confined { CONFINE } else { &["env"] };
        let mut perl = Command::new(wrapper[0]);
        perl.args(&wrapper[1..]).arg("perl").uid(uid);
        perl
    };
    for (holder, is_confined, caller) in [(65534, false, 0), (0, true, 0), (0, true, 65534)] {
        let listener = listening(perl(holder, is_confined), api);
        let mut command = cluster.command("./copy resource update power password=Sesame");
        let ended = command.uid(caller).output().unwrap();
        assert_eq!(ended.status.code(), Some(69), "{}", text(&ended));
        assert!(text(&ended).contains(&format!("a program of user {holder} has the port")));
        assert_eq!(text(&listener.wait_with_output().unwrap()), "");
    }
    // A controller of 0.1 is a program of root that has only the port.
    let listener = listening(perl(0, false), api);
    cluster.run("lockstep status");
    assert!(text(&listener.wait_with_output().unwrap()).starts_with("GET /v1/"));
}
