//! Runs controllers and executors in one thread, for tests: real cores and a log that commits at once.
//!
//! A [`Sim`] starts in one of three ways, by how much the test wants to decide:
//!
//! - [`Sim::new`]: the test elects leaders, boots executors and ends agents.
//! - [`Sim::machines`]: the test only boots, stops and cuts off machines. The rest happens in [`Sim::run`].
//! - [`Sim::follower`]: only one controller is real. The test writes the log and answers for the executors.

mod agents;
mod delivery;
pub mod follower;
pub mod loops;
mod machines;
mod processes;
mod queries;

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::sync::Arc;

use lockstep_engine::parse::Matches;

use super::{Controller, Departure, Input, Settings};
use crate::cluster::command::{Command, RequestId, Submission, VERSION};
use crate::cluster::event::What;
use crate::cluster::plan::policy::Policy;
use crate::cluster::store::Entry;
use crate::cluster::testing::{Scripted, Step, graph};
use crate::executor::{Executor, Record, StartRun};
use crate::orders::{AgentName, ConnectionId, Inventory, Operation, OrderKey};
use delivery::Parcel;
pub use machines::ROUND_MS;

const CIB: &str = r#"<cib><configuration><crm_config/><nodes><node id="1" uname="n1"/>
    <node id="2" uname="n2"/><node id="3" uname="n3"/></nodes><resources/><constraints/>
    </configuration><status/></cib>"#;

/// A member of the consensus group, across the restarts of its controller.
struct Member {
    build: Box<dyn Fn(Settings) -> Controller>,
    controller: Option<Controller>,
    starts: u64,
    /// Numbers of its machine's executors and boots so far, and of earlier machines of its name.
    executors: u64,
    boots: u64,
    machine: u64,
    /// Number of log entries that the controller has got.
    applied: usize,
    exit: Option<(Departure, bool)>,
}

struct Node {
    executor: Executor,
    has_exited: bool,
    journal: Vec<Record>,
    /// Running agents, each with the time of its start.
    running: Vec<(StartRun, u64)>,
    /// Every agent that was started here: its order and its operation.
    started: Vec<(String, Operation)>,
}

/// A cluster in one thread. Controllers are numbered from 0, and nodes have names.
#[derive(Default)]
pub struct Sim {
    members: Vec<Member>,
    /// The members that elect a leader by themselves. Empty unless the cluster consists of machines.
    voters: BTreeSet<usize>,
    pub leader: Option<usize>,
    pub term: u64,
    log: Vec<Vec<u8>>,
    requests: u64,
    pub log_refuses: bool,
    /// Whether proposals are lost without notice.
    pub log_swallows: bool,
    /// Whether proposals are committed only when no messages are left.
    pub log_is_slow: bool,

    nodes: BTreeMap<String, Node>,
    journals: u64,
    pub links: BTreeMap<ConnectionId, (usize, String)>,
    last_link: u64,
    now_ms: u64,
    mail: VecDeque<Parcel>,

    /// Exit codes that replace those of working agents, by operation: for example `stop web` or `probe db`.
    /// `probe db on n3` only concerns that node.
    pub codes: BTreeMap<&'static str, i32>,
    /// The time that a task takes in [`Sim::run`], if longer than one round.
    pub durations_ms: BTreeMap<&'static str, u64>,
    /// A stub executor's answer when it is asked what runs. With `None` it refuses, as if it followed a leader.
    pub inventory: Option<Inventory>,
    /// Whether the group tells a follower at once that it needs no take-over. Otherwise the test answers.
    pub has_no_halves: bool,
    /// Services that are really running, by node.
    pub services: BTreeSet<(String, String)>,
    /// The agent that started each service: other agents do not find it.
    pub started_by: BTreeMap<(String, String), AgentName>,
    /// The services that are promoted.
    pub promoted: BTreeSet<(String, String)>,
    /// The targets of successful fencings. Their services have ended, and the test decides about their processes.
    pub fenced: Vec<String>,

    /// Events as reported by the leader.
    pub events: Vec<What>,
    /// Sent orders, each with the controller that sent it.
    pub dispatched: Vec<(usize, OrderKey)>,
    /// The leaders that wanted to hand over, each with the node.
    pub hand_overs: Vec<(usize, String)>,
    pub eligible: BTreeMap<usize, bool>,
    /// The terms that leaders wanted to skip.
    pub skipped_terms: BTreeSet<u64>,
    /// Nodes claimed by two machines.
    pub seen_twice: Vec<String>,
    /// The reasons for which nodes without quorum wanted to fence themselves or others.
    pub fence_reasons: Vec<String>,
}

pub fn settings(id: u64) -> Settings {
    Settings {
        cluster: "test".into(),
        id,
        incarnation: 100 + id,
        build: 1,
        voters: 3,
        node_lost_ms: 1_000,
        join_wait_ms: 20_000,
        patience_ms: 60_000,
    }
}

impl Sim {
    /// Three controllers whose transition `n` has the graph at `n - 1`, before any event.
    pub fn new(graphs: &[&[Step]]) -> Self {
        let graphs: Vec<_> = graphs.iter().map(|steps| graph(steps)).collect();
        Self::with(vec![Scripted::new(graphs) as Arc<dyn Policy>; 3])
    }

    /// One controller for each policy, in a group with only this version.
    pub fn with(policies: Vec<Arc<dyn Policy>>) -> Self {
        let mut sim = Self::empty();
        for (at, policy) in policies.into_iter().enumerate() {
            sim.add_member(move |settings| {
                Controller::new(settings, policy.clone()).of_versions(VERSION, VERSION)
            });
            sim.start_controller(at);
        }
        sim
    }

    /// This many controllers, which are built as the test wants.
    pub fn of(count: usize, build: impl Fn(Settings) -> Controller + Clone + 'static) -> Self {
        let mut sim = Self::empty();
        for at in 0..count {
            sim.add_member(build.clone());
            sim.start_controller(at);
        }
        sim
    }

    fn empty() -> Self {
        Self { term: 1, now_ms: 10_000, ..Self::default() }
    }

    fn add_member(&mut self, build: impl Fn(Settings) -> Controller + 'static) {
        let build = Box::new(build);
        self.members.push(Member {
            build,
            controller: None,
            starts: 0,
            executors: 0,
            boots: 0,
            machine: 0,
            applied: 0,
            exit: None,
        });
    }

    /// Three nodes are up, controller 0 leads, and the first plan has been made.
    pub fn running(graphs: &[&[Step]]) -> Self {
        Self::new(graphs).run_up()
    }

    pub fn run_up(mut self) -> Self {
        self.elect(0);
        self.configure();
        for node in ["n1", "n2", "n3"] {
            self.boot(node, 1);
        }
        self
    }

    pub fn configure(&mut self) {
        self.configure_as(CIB);
    }

    pub fn configure_as(&mut self, cib: &str) {
        let cib = cib.into();
        self.propose(Command::ReplaceConfig { expected: None, cib });
    }

    /// Makes all three controllers voters, so that the group's level rises to their version.
    pub fn upgrade(&mut self) {
        for at in 0..self.members.len() {
            let index = self.log.len() as u64;
            let voters = (1..=3).collect();
            self.mail.push_back(Parcel::ToController(at, Input::Members { index, voters }));
        }
        self.settle();
    }

    /// Has a client give the leader a command.
    pub fn propose(&mut self, command: Command) {
        self.submit(self.leader.expect("there is a leader"), command);
    }

    /// The same for any controller. Returns the effects.
    pub fn submit(&mut self, at: usize, command: Command) -> Vec<super::Effect> {
        self.requests += 1;
        let request = RequestId { controller: at as u64 + 1, number: self.requests };
        self.deliver(
            at,
            Input::Submit(Box::new(Submission::request(self.now().at, request, command))),
        )
    }

    /// Gets the changes of a command into the log, with or without a leader.
    pub fn commit(&mut self, command: Command) {
        match self.leader.filter(|at| self.is_running(*at)) {
            Some(leader) if self.controller(leader).drafting.is_some() => self.propose(command),
            _ => {
                self.write_entry(Submission::new(self.now().at, command));
                self.settle();
            }
        }
    }

    /// Adds a record to the log, from any leader.
    pub fn append(&mut self, record: &crate::cluster::store::Record) {
        self.log.push(record.encode());
        self.settle();
    }

    /// Stands in for a leader that is not part of the test.
    fn write_entry(&mut self, submission: Submission) {
        let (mut committed, mut entry) = (self.replay_log().cluster, Entry::default());
        let mut draft = committed.draft();
        entry.decide(&mut draft, submission);
        let records = entry.seal(&committed, &mut draft, &mut Matches::default());
        self.log.extend(records.iter().map(|record| record.encode()));
    }
}
