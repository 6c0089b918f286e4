//! Measures each pass, and whole plans, for several families of clusters.
//!
//!     cargo bench -p lockstep-engine [-- FAMILY]
//!     cargo bench -p lockstep-engine -- large
//!
//! `large` is a cloud of 1,000 hosts and 10,000 machines: while it starts, at rest, and after the
//! loss of a host. Also one of 1,000 machines that are probed on every host before they start.
//! Each is planned with the strategies `balanced` and `fit`.
//!
//! It prints the fastest of several runs in milliseconds. To compare whole processes with
//! Pacemaker's, use the testbed's `bench engine`.

// Included as a file, because the testbed depends on the engine.
#[path = "../../testbed/src/bench/families/mod.rs"]
#[allow(dead_code, unreachable_pub, reason = "the testbed uses more of it")]
mod families;

use std::hint::black_box;

use lockstep_engine::parse::{Document, Limits, names};
use lockstep_engine::time::Timestamp;
use lockstep_engine::{
    Cluster, Input, Planner, act, assign, config, constraint, encode, graph, schema, settle, state,
};

/// The columns: each pass, their sum, and a plan after one more event by a planner that keeps what
/// has not changed.
const PASSES: [&str; 12] = [
    "parse",
    "upgrade",
    "resolve",
    "unpack",
    "constrain",
    "assign",
    "act",
    "settle",
    "graph",
    "encode",
    "all",
    "event",
];
/// Situations of the large cloud, which are only measured on request.
const LARGE: [(&str, families::Moment, usize); 4] = [
    ("large start", families::Moment::Start, 10_000),
    ("large at rest", families::Moment::Running, 10_000),
    ("large lost", families::Moment::HostLost, 10_000),
    ("large probes", families::Moment::StartWithProbes, 1_000),
];
const HOSTS: usize = 1000;
/// Upper bounds on the runs for one family, and on their total time.
const RUNS: usize = 15;
const MAX_MS: f64 = 3000.0;

fn main() {
    // Cargo gives `--bench` to every benchmark.
    let only = std::env::args().skip(1).find(|arg| !arg.starts_with("--"));
    print!("{:14}{:>6}", "family", "size");
    PASSES.iter().for_each(|pass| print!("{pass:>10}"));
    println!("   (ms)");
    if let Some(only) = only.as_ref().filter(|name| name.starts_with("large")) {
        let wanted = LARGE.iter().filter(|(name, ..)| name.contains(only.as_str()));
        for &(name, moment, machines) in wanted {
            let cloud = families::cloud(HOSTS, machines, moment);
            show(name, machines, &cloud);
            show("… with fit", machines, &cloud.replace(r#""balanced""#, r#""fit""#));
        }
        return;
    }
    for family in families::ALL {
        if only.as_ref().is_some_and(|name| !family.name.contains(name)) {
            continue;
        }
        for size in [family.size, family.size * 2] {
            show(family.name, size, &(family.make)(size));
        }
    }
}

fn show(name: &str, size: usize, cib: &str) {
    let times = measure(cib);
    print!("{name:14}{size:>6}");
    times.iter().for_each(|ms| print!("{ms:>10.3}"));
    println!();
}

/// The fastest time of each pass.
fn measure(cib: &str) -> [f64; PASSES.len()] {
    let mut best = [f64::INFINITY; PASSES.len()];
    let mut spent = 0.0;
    for _ in 0..RUNS {
        let times = run(cib);
        for (best, ms) in best.iter_mut().zip(times) {
            *best = best.min(ms);
        }
        spent += times[PASSES.len() - 2];
        if spent > MAX_MS {
            break;
        }
    }
    best[PASSES.len() - 1] = measure_event(cib);
    best
}

/// The fastest time in which a planner handles the changed result of one operation.
fn measure_event(cib: &str) -> f64 {
    let now = Timestamp::utc(1_767_225_600);
    let parsed = Document::parse(cib.as_bytes(), &Limits::default());
    let mut document = parsed.expect("a family makes well-formed documents");
    schema::upgrade(&mut document).expect("a family makes valid CIBs");
    let operations = document.descendants_by(document.root(), names::LRM_RSC_OP);
    let operation = operations.last().unwrap_or(document.root());
    let mut planner = Planner::default();
    let mut best = f64::INFINITY;
    for event in 0..RUNS {
        let code = ["0", "7"][event % 2];
        document.set_attr(operation, "rc-code", code);
        let before = processor_ms();
        let input = Input { cib: &document, now };
        let plan = planner.plan(&input).expect("a family makes configurations");
        black_box(encode::graph_xml(plan));
        if event > 0 {
            best = best.min(processor_ms() - before);
        }
    }
    best
}

fn run(cib: &str) -> [f64; PASSES.len()] {
    let mut lap = Lap::new();
    let now = Timestamp::utc(1_767_225_600);
    let parsed = Document::parse_owned(cib.as_bytes().to_owned(), &Limits::default());
    let mut document = parsed.expect("a family makes well-formed documents");
    lap.next();
    schema::upgrade(&mut document).expect("a family makes valid CIBs");
    lap.next();
    let resolved = config::resolve(&document, now);
    let (config, roster) = resolved.expect("a family makes configurations");
    lap.next();
    let state = state::unpack(&document, &config, roster, now);
    lap.next();
    let constraints = constraint::unpack(&document, &config, &state, now);
    lap.next();
    let cluster = Cluster { config, state };
    let world = cluster.world(&document, &constraints, now);
    let placement = assign::assign(world);
    lap.next();
    let draft = act::act(world, &placement);
    lap.next();
    let settled = settle::settle(world, &placement, draft);
    lap.next();
    let transition = graph::select(world, &placement, settled);
    let (graph, _) = graph::describe(world, &placement, &transition);
    lap.next();
    black_box(encode::graph_xml(&graph));
    lap.next();
    lap.finish()
}

/// Measures the time between passes. It counts processor time, which other programs hardly affect.
struct Lap {
    last_ms: f64,
    times: Vec<f64>,
}

impl Lap {
    fn new() -> Self {
        Self { last_ms: processor_ms(), times: Vec::new() }
    }

    fn next(&mut self) {
        let now_ms = processor_ms();
        self.times.push(now_ms - self.last_ms);
        self.last_ms = now_ms;
    }

    /// The times of all passes, and their sum.
    fn finish(self) -> [f64; PASSES.len()] {
        let sum = self.times.iter().sum();
        let mut times = [sum; PASSES.len()];
        times[..self.times.len()].copy_from_slice(&self.times);
        times
    }
}

/// The processor time of this thread.
fn processor_ms() -> f64 {
    let time = rustix::time::clock_gettime(rustix::time::ClockId::ThreadCPUTime);
    time.tv_sec as f64 * 1e3 + time.tv_nsec as f64 / 1e6
}
