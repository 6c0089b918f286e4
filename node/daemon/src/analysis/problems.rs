//! Finds the problems of a cluster, each with its cause and the command that helps.
//!
//! The first thing that people and monitoring want to know. The engine answers, as it does before each plan: what
//! it will bring about by itself does not count as a problem. Each problem is one cause, and lists what is down
//! because of it.

pub mod capacity;
mod causes;
mod checks;
mod devices;
pub mod disks;
mod down;
mod drbd;
mod failures;
mod gateways;
mod guests;
mod held;
mod loops;
mod migrations;
mod nodes;
mod past;
mod prerequisites;
mod primaries;
pub mod replicas;
mod restricted;
pub(crate) mod rollout;
mod settings;
mod stalled;
mod surplus;
#[cfg(test)]
mod tests;
mod tickets;
mod unfenced;
mod unwatched;

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};

use lockstep_base::text::listed;
use lockstep_engine::explain::Explainer;
use lockstep_engine::parse::Document;
use lockstep_engine::time::Timestamp;
use lockstep_engine::{Cluster, Decided, Severity};
use lockstep_model::cluster::fencing::records::FencingRecord;
use lockstep_model::cluster::plan::policy::guarded;
use lockstep_model::command_line::CommandLine;

use crate::api::types::{TroubleText, severity_text};

pub(crate) use causes::as_advice;
pub(crate) use checks::{little_space, lost_keys};
pub(crate) use loops::{duration, repeated};
pub(crate) use nodes::missing_remote;
pub(crate) use past::ONLY_FOR_ROOT;
pub use past::Past;
pub(crate) use stalled::failed_plans;

/// A problem.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Problem {
    /// The resource that has it.
    pub resource: Option<String>,
    /// An error: a service does not run, or its data is in danger. A warning: something has failed, or
    /// will. A notice: an operator asked for it.
    pub severity: Severity,
    /// What is wrong, in a few words, and then why. Times are in fields of their own, because readers live in
    /// different time zones.
    pub text: String,
    /// `advice` and `command` in one text.
    pub help: Option<String>,
    /// A command to type exactly as it is.
    pub command: Option<String>,
    /// What to do before the command, or instead of it.
    pub advice: Option<String>,
    /// The resources that are down because of this.
    pub affects: Vec<String>,
    /// The nodes concerned.
    pub nodes: Vec<String>,
    /// When it began, in seconds since the epoch.
    pub since: Option<i64>,
    /// When it last happened, if it happens at a moment.
    pub latest: Option<i64>,
    /// Length of the beginning of `text` that is enough for a headline.
    pub(crate) headline: usize,
    /// The problem of a node as the cause of an outage: `n3 is not fenced`.
    pub(crate) cause: Option<String>,
    /// Whether the command is meant to start `resource`, and nothing has shown yet that it does.
    pub(crate) has_untried_remedy: bool,
}

impl From<Problem> for TroubleText {
    fn from(problem: Problem) -> Self {
        Self {
            severity: severity_text(problem.severity).to_owned(),
            text: problem.text,
            resource: problem.resource,
            help: problem.help,
            command: problem.command,
            advice: problem.advice,
            affects: problem.affects,
            nodes: problem.nodes,
            since: problem.since,
            latest: problem.latest,
        }
    }
}

impl Problem {
    /// A problem in a few words.
    pub(crate) fn new(severity: Severity, text: impl Into<String>) -> Self {
        let text = text.into();
        Self {
            resource: None,
            severity,
            headline: text.len(),
            text,
            help: None,
            command: None,
            advice: None,
            affects: Vec::new(),
            nodes: Vec::new(),
            since: None,
            latest: None,
            cause: None,
            has_untried_remedy: false,
        }
    }

    /// Adds the reason to the text.
    pub(crate) fn because(self, why: &str) -> Self {
        self.continued(&format!(": {why}"))
    }

    /// Adds something to the text that a headline leaves out.
    pub(crate) fn continued(mut self, more: &str) -> Self {
        self.text += more;
        self
    }

    /// States the resource that has this problem.
    pub(crate) fn of(self, resource: &str) -> Self {
        Self { resource: Some(resource.to_owned()), ..self }
    }

    /// States a node that it concerns.
    pub(crate) fn at(mut self, node: &str) -> Self {
        if self.nodes.iter().all(|known| known != node) {
            self.nodes.push(node.to_owned());
        }
        self
    }

    /// Adds a command that solves it, exactly as it is to be typed.
    pub fn helped_by(mut self, command: impl Into<CommandLine>) -> Self {
        self.command = Some(command.into().to_string());
        self.with_help()
    }

    /// Adds what to do first, or if there is no command.
    pub(crate) fn advised(mut self, advice: impl Into<String>) -> Self {
        self.advice = Some(advice.into());
        self.with_help()
    }

    /// Whether its remedy is to start Lockstep on its nodes.
    pub(crate) fn starts_lockstep(&self) -> bool {
        matches!(
            self.command.as_deref(),
            Some("systemctl start lockstep" | "systemctl restart lockstep")
        )
    }

    /// Replaces its remedy with that of its cause.
    pub(crate) fn take_remedy_of(&mut self, cause: &Self) {
        (self.help, self.advice, self.command) =
            (cause.help.clone(), cause.advice.clone(), cause.command.clone());
    }

    fn with_help(self) -> Self {
        let parts = [&self.advice, &self.command];
        let parts: Vec<&str> = parts.into_iter().flatten().map(String::as_str).collect();
        Self { help: Some(parts.join(" ")), ..self }
    }

    /// The problem in a few words, without the reason.
    pub(crate) fn headline(&self) -> &str {
        self.text.get(..self.headline).unwrap_or(&self.text)
    }

    /// The reason, without the problem; all of the text if there is none.
    pub(crate) fn reason(&self) -> &str {
        let reason = self.text.get(self.headline..).unwrap_or_default();
        let reason = reason.trim_start_matches([':', ',', ' ']);
        if reason.is_empty() { &self.text } else { reason }
    }
}

/// All problems of a cluster.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Overview {
    /// The most severe first.
    pub(crate) problems: Vec<Problem>,
    /// Primitives that should run, do not, and will not by themselves, each with the reason.
    pub(crate) down: BTreeMap<String, String>,
    /// Those of them for which a node only lacks capacity.
    pub(crate) lacking_room: BTreeSet<String>,
    /// Primitives of promotable clones that lack a working primary, each with the reason.
    pub(crate) without_primary: BTreeMap<String, String>,
    /// Primitives that do not run yet, and are about to start.
    pub(crate) starting: Vec<String>,
    /// Primitives that a probe may still find running.
    pub(crate) unprobed: BTreeSet<String>,
}

/// All current problems, the most severe first. `fencings` are the latest ones, the oldest first.
#[must_use]
pub fn problems(cib: &Document, now: Timestamp, fencings: &[FencingRecord]) -> Vec<Problem> {
    overview(cib, now, &Past::with_fencings(fencings, now.seconds)).problems
}

/// All current problems, explained by what happened earlier.
pub(crate) fn overview(cib: &Document, now: Timestamp, past: &Past) -> Overview {
    let cib = &*lockstep_model::cluster::status::pacemaker::in_force(Cow::Borrowed(cib));
    let found = guarded(|| {
        let cluster = Cluster::read(cib, now).ok()?;
        let decided = cluster.decide_with_ledger(cib, now);
        let seen = Seen {
            is_live: true,
            cib,
            cluster: &cluster,
            decided: &decided,
            explainer: &Explainer::new(&cluster, cib, &decided, now),
        };
        let mut overview = seen.overview(past, now);
        overview.problems.extend(devices::all(&seen, now));
        overview.problems.sort_by_key(|problem| std::cmp::Reverse(problem.severity));
        Some(overview)
    });
    found.flatten().unwrap_or_default()
}

/// A cluster, with the engine's plan for it.
pub struct Seen<'a> {
    /// Whether it is the running cluster, which commands would change.
    pub is_live: bool,
    pub cib: &'a Document,
    pub cluster: &'a Cluster,
    pub decided: &'a Decided,
    pub explainer: &'a Explainer<'a>,
}

impl Seen<'_> {
    /// All problems that the CIB shows. `fencings` are the latest ones.
    pub fn problems(&self, fencings: &[FencingRecord]) -> Vec<Problem> {
        self.overview(&Past::with_fencings(fencings, 0), Timestamp::utc(0)).problems
    }

    fn overview(&self, past: &Past, now: Timestamp) -> Overview {
        let (starting, unprobed) = (down::starting(self), down::unprobed(self));
        let mut overview = Overview { starting, unprobed, ..Overview::default() };
        settings::add_fencing(self, &mut overview);
        nodes::add(self, past, &mut overview);
        causes::add(self, now, &mut overview);
        drbd::add(self, &mut overview);
        migrations::add(self, past, &mut overview);
        held::add(self, &mut overview);
        let vacancies = primaries::vacancies(self);
        failures::add(self, past, &vacancies, &mut overview);
        primaries::add(vacancies, past, &mut overview);
        overview.problems.extend(primaries::in_doubt(self));
        replicas::add(self, past, now, &mut overview);
        overview.starting.sort();
        overview.starting.dedup();
        unfenced::add_waiting(self, &mut overview);
        stalled::add_idle(self, past, &mut overview);
        settings::add(self, &mut overview);
        prerequisites::add(self, &mut overview);
        checks::add(self, past, &mut overview);
        surplus::add(self, &mut overview);
        unwatched::add(self, &mut overview);
        tickets::add(self, &mut overview);
        gateways::add(self, &mut overview);
        overview.problems.extend(rollout::problem(past));
        overview.problems.sort_by_key(|problem| std::cmp::Reverse(problem.severity));
        overview.drop_repetitions();
        overview
    }
}

impl Overview {
    /// Drops notices of settings that a more severe problem names as its cause: both have the same remedy.
    fn drop_repetitions(&mut self) {
        let severe = self.problems.iter().filter(|problem| problem.severity > Severity::Notice);
        let solved: BTreeSet<String> =
            severe.filter_map(|problem| problem.command.clone()).collect();
        self.problems.retain(|problem| {
            let is_repeated = problem.command.as_ref().is_some_and(|one| solved.contains(one));
            problem.severity > Severity::Notice || problem.resource.is_none() || !is_repeated
        });
    }
}

/// What it means that a task failed, after the name of a resource.
fn failed(task: &str) -> String {
    match task {
        "start" => "could not be started".to_owned(),
        "stop" => "could not be stopped".to_owned(),
        "promote" => "could not be promoted".to_owned(),
        "demote" => "could not be demoted".to_owned(),
        "monitor" => "failed".to_owned(),
        task => format!("failed ({task})"),
    }
}
