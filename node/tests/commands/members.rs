//! Adds, moves and removes machines with the real program, over real sockets.

mod keys;

use std::path::{Path, PathBuf};
use std::process::{Child, ExitStatus, Output, Stdio};

use lockstep_base::clock::Clock;
use lockstep_daemon::api::types::{MemberText, MembersAnswer, NodeStatus, Status};
use lockstep_daemon::host::security::files::Files;
use lockstep_node::cli::local_cluster::ports::free;

use crate::harness::{command, ensure, run, text, wait_for};

const DAY: i64 = 24 * 3_600;

#[track_caller]
fn good(arguments: &[&str], input: &str) -> String {
    let output = run(arguments, input);
    let errors = String::from_utf8_lossy(&output.stderr);
    assert!(output.status.success(), "{arguments:?}: {errors}");
    String::from_utf8(output.stdout).expect("it is text")
}

/// A machine of the cluster, with its process.
struct Machine {
    name: String,
    folder: PathBuf,
    ports: [u16; 2],
    child: Option<Child>,
}

impl Machine {
    fn new(home: &Path, name: &str) -> Self {
        let ports = free(2).expect("ports are free");
        let ports: [u16; 2] = ports.try_into().expect("two were asked for");
        let folder = home.join(format!("{name}-{}", ports[0]));
        std::fs::create_dir(&folder).expect("a new one");
        Self { name: name.to_owned(), folder, ports, child: None }
    }

    fn config(&self) -> String {
        self.path("lockstep.toml")
    }

    fn path(&self, name: &str) -> String {
        self.folder.join(name).to_str().expect("it is text").to_owned()
    }

    fn api(&self) -> String {
        format!("127.0.0.1:{}", self.ports[1])
    }

    fn options(&self) -> Vec<String> {
        let address = format!("127.0.0.1:{}", self.ports[0]);
        let (api, data, config) = (self.api(), self.path("data"), self.config());
        let options = [
            ("--node", &self.name),
            ("--address", &address),
            ("--api", &api),
            ("--data-dir", &data),
            ("--config", &config),
        ];
        let both = |(option, value): (&str, &String)| [option.to_owned(), value.clone()];
        options.into_iter().flat_map(both).collect()
    }

    fn cluster(&self, arguments: &[&str], input: &str) -> Output {
        let options = self.options();
        let all = ["cluster"].iter().chain(arguments).copied();
        let all: Vec<&str> = all.chain(options.iter().map(String::as_str)).collect();
        run(&all, input)
    }

    /// Joins with a token that another machine gives out.
    fn join(&self, token: &str) -> Output {
        // Not as an argument, where other users of the host could see it.
        self.cluster(&["join", "-"], token)
    }

    fn token(&self) -> String {
        good(&["cluster", "token", "--config", &self.config()], "")
    }

    fn start(&mut self) {
        self.run("node");
    }

    /// Starts `lockstep node` or `lockstep executor`.
    fn run(&mut self, daemon: &str) {
        let child = command(&[daemon, "--exit-with-stdin", "--config", &self.config()])
            .stdin(Stdio::piped())
            .stdout(Stdio::null())
            .stderr(std::fs::File::create(self.path("log")).expect("a file"))
            .spawn();
        self.child = Some(child.expect("the program runs"));
    }

    fn kill(&mut self) {
        if let Some(mut child) = self.child.take() {
            child.kill().expect("it runs");
            child.wait().expect("it ends");
        }
    }

    fn members(&self) -> Option<MembersAnswer> {
        let output = run(&["cluster", "members", "--json", "--api", &self.api()], "");
        serde_json::from_slice(&output.stdout).ok()
    }

    /// Asks until the members are as wanted.
    #[track_caller]
    fn until(&self, what: &str, wanted: impl Fn(&MembersAnswer) -> bool) -> MembersAnswer {
        wait_for(|| match self.members() {
            Some(members) if wanted(&members) => Ok(members),
            members => Err(format!("{what}: {members:?}\n{}", self.log())),
        })
    }

    /// Runs a command against its controller.
    fn ask(&self, arguments: &[&str]) -> Output {
        run(&[arguments, &["--api", &self.api()]].concat(), "")
    }

    /// Asks until the cluster has exactly these nodes, and all of them are online.
    #[track_caller]
    fn until_online(&self, names: &[&str]) {
        wait_for(|| {
            let status = serde_json::from_slice::<Status>(&self.ask(&["status", "--json"]).stdout);
            let status = status.ok().filter(|status| status.behind.is_none());
            let nodes = status.map(|status| status.nodes).unwrap_or_default();
            let is_there = |node: &NodeStatus| {
                node.online && node.connected && names.contains(&node.name.as_str())
            };
            let are_there = nodes.len() == names.len() && nodes.iter().all(is_there);
            ensure(are_there, || format!("{names:?}: {nodes:?}\n{}", self.log()))
        });
    }

    fn log(&self) -> String {
        std::fs::read_to_string(self.path("log")).unwrap_or_default()
    }

    /// Starts its executor, and checks that the cluster turns it away.
    #[track_caller]
    fn is_refused(&mut self) {
        self.run("executor");
        assert_eq!(self.until_it_ends().code(), Some(66), "{}", self.log());
        assert!(self.log().contains("was removed from the cluster"), "{}", self.log());
    }

    /// Waits until its node ends by itself: `Child::wait` would close its standard input, which
    /// tells it to.
    fn until_it_ends(&mut self) -> ExitStatus {
        let mut child = self.child.take().expect("it runs");
        wait_for(|| child.try_wait().expect("it is a child").ok_or_else(|| self.log()))
    }
}

impl Drop for Machine {
    fn drop(&mut self) {
        self.kill();
    }
}

/// That all of these vote, and one of them leads.
fn vote(answer: &MembersAnswer, ids: &[u64]) -> bool {
    let votes = |member: &MemberText| matches!(member.role.as_str(), "voter" | "leader");
    let now: Vec<u64> = answer.members.iter().map(|member| member.id).collect();
    now == ids && answer.members.iter().all(votes) && !answer.changing && answer.leader.is_some()
}

#[test]
fn three_machines_become_a_cluster_and_one_is_replaced_and_one_leaves() {
    let home = tempfile::tempdir().expect("a folder");
    let [mut one, mut two, mut three] =
        ["n1", "n2", "n3"].map(|name| Machine::new(home.path(), name));
    let made = one.cluster(&["init", "--name", "c"], "");
    assert!(made.status.success());
    assert_eq!(one.cluster(&["init", "--name", "c"], "").status.code(), Some(108));
    one.start();
    one.until("it leads", |members| vote(members, &[1]));

    let token = one.token();
    let elsewhere = ["join", "-", "--config", "/proc/lockstep.toml"];
    let arguments = ["cluster"].iter().chain(&elsewhere).copied();
    let address = ["--node", "n2", "--address", "127.0.0.1:1"];
    let arguments: Vec<&str> = arguments.chain(address).collect();
    let refused = run(&arguments, &token);
    assert_eq!(refused.status.code(), Some(73), "no place for its configuration");
    assert!(two.join(&token).status.success());
    assert_eq!(three.join(&token).status.code(), Some(77), "it was used");
    two.start();
    one.until("two votes", |members| vote(members, &[1, 2]));
    // From any controller, also one that does not lead.
    assert!(three.join(&two.token()).status.success());
    three.start();
    for machine in [&one, &two, &three] {
        machine.until("three votes", |members| vote(members, &[1, 2, 3]));
    }
    let config = std::fs::read_to_string(three.config()).expect("it was written");
    assert!(config.contains("\"n1\"") && config.contains("\"n2\""), "{config}");

    good(&["cluster", "transfer", "n2", "--api", &three.api()], "");
    one.until("it follows", |members| members.leader == Some(2));

    // Its log is lost: it is not let in under its number, but with a new one.
    three.kill();
    std::fs::remove_dir_all(three.path("data/controller")).expect("it is there");
    three.start();
    let refused = |members: &MembersAnswer| members.leader.is_none() && members.members.is_empty();
    three.until("it knows no other controller", refused);
    let seen = two.until("it is not seen", |members| {
        members.members.iter().any(|member| member.id == 3 && member.connected == Some(false))
    });
    assert_eq!(seen.leader, Some(2));
    three.kill();
    wait_for(|| {
        let status: Result<Status, _> =
            serde_json::from_slice(&two.ask(&["status", "--json"]).stdout);
        let nodes = status.map_err(|error| error.to_string())?.nodes;
        ensure(!nodes.iter().any(|node| node.name == "n3" && node.online), || format!("{nodes:?}"))
    });
    let replace = ["cluster", "replace", "n3", "--config", &two.config()];
    let token = good(&replace, "");
    let mut again = Machine::new(home.path(), "n3");
    let joined = again.join(&token);
    assert!(joined.status.success(), "{joined:?}");
    again.start();
    for machine in [&one, &two, &again] {
        machine.until("its successor votes", |members| vote(members, &[1, 2, 4]));
    }

    three.is_refused();

    // Even the leader can leave. With a configuration its node does so in order, and is listed no longer.
    let option = "fencing-enabled=false";
    good(&["option", "set", option, "--api", &one.api()], "");
    good(&["cluster", "leave", "--config", &two.config()], "");
    for machine in [&one, &again] {
        machine.until("two left", |members| vote(members, &[1, 4]));
    }
    let listed = good(&["node", "list", "--api", &one.api()], "");
    assert!(!listed.contains("n2"), "{listed}");
    assert!(!Path::new(&two.path("data/tls")).exists(), "it forgot its keys");
    let started = run(&["node", "--config", &two.config()], "");
    assert_eq!(started.status.code(), Some(78), "it is not a node any more");
}

#[test]
fn a_new_cluster_without_a_configuration_has_nothing_to_wait_for() {
    let home = tempfile::tempdir().expect("a folder");
    let mut one = Machine::new(home.path(), "n1");
    assert!(one.cluster(&["init", "--name", "c"], "").status.success());
    one.start();
    one.until_online(&["n1"]);
    for waits in [
        &["resource", "wait"][..],
        &["resource", "cleanup", "--wait"],
        &["node", "standby", "n1", "--wait"],
    ] {
        let output = one.ask(&[waits, &["--timeout", "180"]].concat());
        assert!(output.status.success(), "{waits:?}: {}", text(&output));
    }
}

#[test]
fn a_controller_that_was_removed_hears_of_it_and_stops() {
    let home = tempfile::tempdir().expect("a folder");
    let [mut one, mut two] = ["n1", "n2"].map(|name| Machine::new(home.path(), name));
    assert!(one.cluster(&["init", "--name", "c"], "").status.success());
    one.start();
    one.until("it leads", |members| vote(members, &[1]));
    assert!(two.join(&one.token()).status.success());
    two.start();
    one.until("two vote", |members| vote(members, &[1, 2]));
    let refused = run(&["cluster", "remove", "n2", "--api", &one.api()], "");
    let why = String::from_utf8_lossy(&refused.stderr);
    assert!(!refused.status.success() && why.contains("lockstep cluster leave"), "{why}");
    one.until("both still vote", |members| vote(members, &[1, 2]));
    good(&["cluster", "remove", "n2", "--force", "--api", &one.api()], "");
    one.until("one is left", |members| vote(members, &[1]));
    let ended = two.until_it_ends();
    let log = std::fs::read_to_string(two.path("log")).expect("it has one");
    assert!(!ended.success() && log.contains("was removed from the cluster"), "{log}");
    let last = run(&["cluster", "remove", "n1", "--api", &one.api()], "");
    let why = String::from_utf8_lossy(&last.stderr);
    assert!(why.contains("last controller"), "{why}");
}

#[test]
fn a_worker_runs_an_executor_with_a_certificate_and_has_no_say() {
    let home = tempfile::tempdir().expect("a folder");
    let [mut one, worker] = ["n1", "w1"].map(|name| Machine::new(home.path(), name));
    assert!(one.cluster(&["init", "--name", "c"], "").status.success());
    one.start();
    one.until("it leads", |members| vote(members, &[1]));
    let token = good(&["cluster", "token", "--worker", "--config", &one.config()], "");
    assert!(worker.join(&token).status.success());
    // As if that had been 70 days ago.
    let files = Files::of(Path::new(&one.path("data")));
    let authority = files.authority("c").expect("a controller");
    let then = Clock::start().unix_s() - 70 * DAY;
    Files::of(Path::new(&worker.path("data")))
        .admit_by(&authority, "w1", None, then)
        .expect("it is there");
    let mut executor = command(&["executor", "--exit-with-stdin", "--config", &worker.config()])
        .stdin(Stdio::piped())
        .stderr(Stdio::null())
        .spawn()
        .expect("the program runs");
    wait_for(|| {
        let text = text(&run(&["status", "--json", "--api", &one.api()], ""));
        ensure(text.contains("\"w1\""), || text)
    });
    // It has its certificate renewed by a controller, and needs no key for that.
    let now = Clock::start().unix_s();
    let files = Files::of(Path::new(&worker.path("data")));
    let is_renewed = || files.good_until().expect("it has one") >= now + 80 * DAY;
    wait_for(|| ensure(is_renewed(), || "no new certificate came".into()));
    let denied = run(&["cluster", "token", "--config", &worker.config()], "");
    assert_eq!(denied.status.code(), Some(77));
    one.until("one member", |members| vote(members, &[1]));
    executor.kill().expect("it runs");
    executor.wait().expect("it ends");
}

/// A running cluster without fencing: controllers of these names, and the worker w1.
fn cluster_with_worker<const N: usize>(home: &Path, names: [&str; N]) -> ([Machine; N], Machine) {
    let mut all = names.map(|name| Machine::new(home, name));
    assert!(all[0].cluster(&["init", "--name", "c"], "").status.success());
    let mut ids = Vec::new();
    for (at, id) in (0..N).zip(1..) {
        assert!(at == 0 || all[at].join(&all[0].token()).status.success());
        all[at].start();
        ids.push(id);
        all[0].until("it votes", |members| vote(members, &ids));
    }
    assert!(all[0].ask(&["option", "set", "fencing-enabled=false"]).status.success());
    let worker = worker_of(&all[0], home);
    all[0].until_online(&[&names[..], &["w1"]].concat());
    (all, worker)
}

/// A new machine that runs as the worker w1.
fn worker_of(controller: &Machine, home: &Path) -> Machine {
    let mut worker = Machine::new(home, "w1");
    let token = good(&["cluster", "token", "--worker", "--config", &controller.config()], "");
    assert!(worker.join(&token).status.success());
    worker.run("executor");
    worker
}

#[test]
fn a_removed_machine_stays_out_even_after_another_one_has_joined_under_its_name() {
    let home = tempfile::tempdir().expect("a folder");
    let ([one, mut two], mut worker) = cluster_with_worker(home.path(), ["n1", "n2"]);
    assert_eq!(one.ask(&["cluster", "remove", "w1"]).status.code(), Some(107), "it is online");
    assert_eq!(one.ask(&["cluster", "remove", "w2"]).status.code(), Some(105));
    assert!(one.ask(&["cluster", "remove", "w1", "--force"]).status.success());
    worker.until_it_ends();
    one.until_online(&["n1", "n2"]);
    // Its renewal is due.
    let files = Files::of(Path::new(&worker.path("data")));
    let certificate = std::fs::read_to_string(worker.path("data/tls/node.pem")).expect("a file");
    let due = Clock::start().unix_s() + 20 * DAY;
    files.write_certificate(&certificate, due).expect("it is there");
    worker.is_refused();
    assert_eq!(files.good_until().ok(), Some(due));

    assert!(one.ask(&["node", "shutdown", "n2", "--wait"]).status.success());
    two.until_it_ends();
    assert!(one.ask(&["cluster", "remove", "n2"]).status.success());
    two.is_refused();

    let _successor = worker_of(&one, home.path());
    one.until_online(&["n1", "w1"]);
    worker.is_refused();
}

#[test]
fn a_former_remote_node_can_be_removed() {
    let home = tempfile::tempdir().expect("a folder");
    let ([one], mut worker) = cluster_with_worker(home.path(), ["n1"]);
    let succeeds = |arguments: &[&str]| {
        let output = one.ask(arguments);
        assert!(output.status.success(), "{arguments:?}: {output:?}");
    };
    let misspelt = one.ask(&["resource", "create", "W1", "ocf:pacemaker:remote"]);
    assert!(String::from_utf8_lossy(&misspelt.stderr).contains("Call it w1"), "{misspelt:?}");
    succeeds(&["resource", "create", "w1", "ocf:pacemaker:remote", "--wait"]);
    assert!(!one.ask(&["cluster", "remove", "w1", "--force"]).status.success(), "it is in use");
    succeeds(&["resource", "delete", "w1", "--force", "--wait"]);
    succeeds(&["cluster", "remove", "w1"]);
    assert_eq!(worker.until_it_ends().code(), Some(66));
    one.until_online(&["n1"]);
}

/// Gives controllers other ports. Returns the arguments for `lockstep cluster address`.
fn relocate(machines: &mut [Machine]) -> Vec<String> {
    let relocate = |machine: &mut Machine| {
        machine.kill();
        machine.ports[0] = free(1).expect("a port is free")[0];
        format!("{}=127.0.0.1:{}", machine.name, machine.ports[0])
    };
    machines.iter_mut().map(relocate).collect()
}

fn set_addresses(machine: &Machine, addresses: &[String]) {
    let config = machine.config();
    let mut arguments = vec!["cluster", "address", "--config", &config];
    arguments.extend(addresses.iter().map(String::as_str));
    good(&arguments, "");
}

/// Waits until each controller reaches all others at their present addresses, and has all executors.
fn all_agree(machines: &[Machine; 3]) {
    let addresses = machines.each_ref().map(|machine| format!("127.0.0.1:{}", machine.ports[0]));
    for machine in machines {
        machine.until("all are reached", |answer| {
            let mut members = answer.members.iter().zip(&addresses);
            vote(answer, &[1, 2, 3])
                && members
                    .all(|(member, at)| member.address == *at && member.connected != Some(false))
        });
        machine.until_online(&["n1", "n2", "n3", "w1"]);
    }
}

#[test]
#[ignore = "for .ci/long-tests"]
fn long_one_controller_gets_a_new_address_and_then_all_of_them() {
    let home = tempfile::tempdir().expect("a folder");
    let (mut all, worker) = cluster_with_worker(home.path(), ["n1", "n2", "n3"]);
    let addresses = relocate(&mut all[..1]);
    set_addresses(&all[0], &addresses);
    all[0].start();
    all_agree(&all);

    let addresses = relocate(&mut all);
    // The worker keeps running.
    set_addresses(&worker, &addresses);
    for machine in &mut all {
        set_addresses(machine, &addresses);
        machine.start();
    }
    all_agree(&all);
}
