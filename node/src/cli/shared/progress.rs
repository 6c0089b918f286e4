//! Tells an operator who waits what the cluster does: a line for each start, stop, promotion and failure, and the result.

use std::collections::{BTreeMap, BTreeSet};
use std::io::Write;
use std::time::Duration;

use indicatif::{ProgressBar, ProgressFinish, ProgressStyle};
use lockstep_base::clock::{self, Clock};
use lockstep_base::text::{counted, for_terminal, some_of};
use lockstep_daemon::api::types::{ActionStatus, EventText, ResourceStatus, Status, parts_of};
use lockstep_model::orders::ResultCode;

use super::fencings::fencing_of;
use super::goal::{Goal, tells_of};

/// The result names this many places.
const PLACES_SHOWN: usize = 5;

pub(crate) struct Progress {
    /// `None` if nothing is shown.
    bar: Option<ProgressBar>,
    verbose: bool,
    clock: Clock,
    /// The resources that have changed their state.
    changed: BTreeSet<String>,
    migrations: Migrations,
}

/// Follows live migrations, each of which consists of three actions.
#[derive(Default)]
struct Migrations {
    /// The latest migration of each resource.
    latest: BTreeMap<String, Migration>,
    /// The resources that were started after a failed migration, each with its node.
    restarted: BTreeMap<String, String>,
}

enum Migration {
    /// It has left this node.
    Sent(String),
    /// It has arrived. A stop on this node, its source, follows.
    Arrived(String),
    Failed,
}

impl Migrations {
    /// The line for an event, which is `usual` unless the event is a part of a migration.
    fn retell(&mut self, event: &EventText, usual: Option<String>) -> Option<String> {
        let parts = event.key.as_deref().and_then(parts_of);
        let (Some((id, task, _)), Some(node)) = (parts, &event.node) else { return usual };
        let (id, succeeded) = (primitive(id), event.expected == Some(true));
        let (next, line) = match (task, self.latest.remove(id)) {
            ("migrate_to" | "migrate_from", _) if !succeeded => (Some(Migration::Failed), usual),
            ("migrate_to", _) => (Some(Migration::Sent(node.clone())), None),
            ("migrate_from", Some(Migration::Sent(source))) => {
                let line = format!("migrated {id} live from {source} to {node}");
                (Some(Migration::Arrived(source)), Some(line))
            }
            ("stop", Some(Migration::Arrived(source))) if succeeded && source == *node => {
                (None, None)
            }
            ("start", Some(Migration::Failed | Migration::Sent(_))) if succeeded => {
                self.restarted.insert(id.to_owned(), node.clone());
                (None, usual)
            }
            (_, known) => (known, usual),
        };
        self.latest.extend(next.map(|next| (id.to_owned(), next)));
        line
    }
}

/// A line on a terminal that shows what a command waits for, and since when.
pub(crate) fn spinner() -> ProgressBar {
    let style = ProgressStyle::with_template("{spinner} {elapsed}  {wide_msg}")
        .unwrap_or_else(|_| ProgressStyle::default_spinner());
    let bar = ProgressBar::new_spinner().with_style(style).with_finish(ProgressFinish::AndClear);
    if !bar.is_hidden() {
        bar.enable_steady_tick(Duration::from_millis(100));
    }
    bar
}

impl Progress {
    pub(crate) fn new(verbose: bool, quiet: bool) -> Self {
        Self {
            bar: (!quiet).then(spinner),
            verbose,
            clock: Clock::start(),
            changed: BTreeSet::new(),
            migrations: Migrations::default(),
        }
    }

    /// Counts the time from an earlier step of the command.
    pub(crate) fn since(self, clock: Clock) -> Self {
        Self { clock, ..self }
    }

    /// Whether it needs the plan's actions.
    pub(crate) fn counts_steps(&self) -> bool {
        self.bar.as_ref().is_some_and(|bar| !bar.is_hidden())
    }

    pub(crate) fn show(&mut self, events: &[EventText], status: &Status) {
        for event in events {
            if let Some((resource, task, _)) = event.key.as_deref().and_then(parts_of)
                && participle(task).is_some()
            {
                self.changed.insert(primitive(resource).to_owned());
            }
            let words = self.migrations.retell(event, in_words(event));
            if let Some(line) = if self.verbose { in_detail(event) } else { words } {
                self.print(&format!("{}  {line}", clock::time_of_day(event.at)));
            }
        }
        if let Some((bar, plan)) = self.bar.as_ref().zip(status.plan.as_ref()) {
            bar.set_message(for_terminal(&steps(&plan.actions)).into_owned());
        }
    }

    /// A sentence for each resource that was restarted because its migration failed.
    pub(crate) fn restarts(&self) -> impl Iterator<Item = String> {
        self.migrations.restarted.iter().map(|(id, node)| {
            format!("the live migration of {id} failed, so it was restarted on {node}")
        })
    }

    pub(crate) fn end(self, goal: Option<Goal<'_>>, status: &Status) {
        let is_news = |one: &&ResourceStatus| {
            self.changed.contains(&one.id)
                && !one.is_fence_device()
                && !goal.is_some_and(|goal| tells_of(goal, one))
        };
        let reached = goal.map_or_else(|| "the cluster has settled".to_owned(), Goal::reached);
        let seconds = self.clock.elapsed().as_secs_f64();
        let decimals = usize::from(seconds < 9.95);
        self.print(&format!(
            "{reached} after {seconds:.decimals$} s{}",
            places(status.resources.iter().filter(is_news))
        ));
    }

    fn print(&self, line: &str) {
        if let Some(bar) = &self.bar {
            // A closed standard error does not end the wait.
            let _ = bar.suspend(|| writeln!(std::io::stderr(), "{}", for_terminal(line)));
        }
    }
}

/// `started` for `start`; `None` for tasks that do not change a service.
pub(crate) fn participle(task: &str) -> Option<&'static str> {
    match task {
        "start" => Some("started"),
        "stop" => Some("stopped"),
        "promote" => Some("promoted"),
        "demote" => Some("demoted"),
        "migrate_from" => Some("migrated"),
        "reload" | "reload-agent" => Some("reloaded"),
        _ => None,
    }
}

fn primitive(instance: &str) -> &str {
    instance.split_once(':').map_or(instance, |(id, _)| id)
}

fn in_detail(event: &EventText) -> Option<String> {
    let kinds = [
        "planned",
        "not_planned",
        "done",
        "observed",
        "aborted",
        "completed",
        "node_up",
        "node_lost",
        "leads",
    ];
    kinds.contains(&event.kind.as_str()).then(|| event.text.clone())
}

fn in_words(event: &EventText) -> Option<String> {
    let EventText {
        key: Some(key), node: Some(node), result: Some(result), code: Some(code), ..
    } = event
    else {
        return ["not_planned", "node_up", "node_lost"]
            .contains(&event.kind.as_str())
            .then(|| event.text.clone());
    };
    let is_expected = event.expected.unwrap_or_else(|| ResultCode(*code).is_active());
    let Some((resource, task, interval_ms)) = parts_of(key) else {
        let (target, action) = fencing_of(key)?;
        let fenced = if action == "on" { "unfenced" } else { "fenced" };
        return Some(if is_expected {
            format!("{fenced} {target}")
        } else {
            format!("{target} could not be {fenced}: {result}")
        });
    };
    let resource = primitive(resource);
    match task {
        _ if is_expected => Some(format!("{} {resource} on {node}", participle(task)?)),
        "monitor"
            if interval_ms == 0
                && (ResultCode(*code).is_active() || *code == ResultCode::NOT_RUNNING.0) =>
        {
            None
        }
        _ => Some(format!("{task} of {resource} on {node} FAILED: {result}")),
    }
}

/// `2 of 5 steps: start web on n1`
fn steps(actions: &[ActionStatus]) -> String {
    let steps = actions.iter().filter_map(|action| {
        let (resource, task, _) =
            parts_of(&action.key).filter(|(_, task, _)| participle(task).is_some())?;
        Some((action, format!("{task} {} on {}", primitive(resource), action.node.as_ref()?)))
    });
    let (done, left): (Vec<_>, Vec<_>) = steps.partition(|(action, _)| action.progress == "done");
    let count = format!("{} of {}", done.len(), counted(done.len() + left.len(), "step"));
    match Vec::from_iter(left.into_iter().filter_map(|(action, text)| action.since.map(|_| text)))
        .as_slice()
    {
        [] => count,
        under_way => format!("{count}: {}", some_of(under_way)),
    }
}

/// `; db is promoted on n1; address and web are running on n3`
fn places<'s>(resources: impl Iterator<Item = &'s ResourceStatus>) -> String {
    let mut by_place: BTreeMap<String, Vec<String>> = BTreeMap::new();
    for resource in resources {
        let nodes = |role: &str| {
            Vec::from_iter(
                resource.active.iter().filter(|on| on.role == role).map(|on| on.node.clone()),
            )
        };
        let place = match (&nodes("promoted")[..], &nodes("started")[..]) {
            ([], []) => "not running".to_owned(),
            ([], started) => format!("running on {}", some_of(started)),
            (promoted, _) => format!("promoted on {}", some_of(promoted)),
        };
        by_place.entry(place).or_default().push(resource.id.clone());
    }
    let clause = |(place, names): (&String, &Vec<String>)| {
        format!("; {} {} {place}", some_of(names), if names.len() == 1 { "is" } else { "are" })
    };
    let rest =
        (by_place.len() > PLACES_SHOWN).then(|| "; `lockstep status` shows the others".to_owned());
    by_place.iter().take(PLACES_SHOWN).map(clause).chain(rest).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The lines for results such as `vm_start_0 n1 0`, and the error at the end.
    fn told(results: &[&str]) -> (Vec<String>, Option<String>) {
        let mut progress = Progress::new(false, true);
        let lines = results.iter().filter_map(|result| {
            let [key, node, code] = result.split(' ').collect::<Vec<_>>()[..] else {
                panic!("{result}")
            };
            let event = EventText {
                key: Some(key.into()),
                node: Some(node.into()),
                result: Some("why".into()),
                code: code.parse().ok(),
                expected: Some(code == "0"),
                ..EventText::default()
            };
            progress.migrations.retell(&event, in_words(&event))
        });
        (lines.collect(), progress.restarts().next())
    }

    #[test]
    fn a_migration_has_one_line() {
        let results =
            ["vm_migrate_to_0 n3 0", "vm_migrate_from_0 n1 0", "vm_stop_0 n3 0", "vm_stop_0 n1 0"];
        let lines = ["migrated vm live from n3 to n1", "stopped vm on n1"];
        assert_eq!(told(&results), (lines.map(String::from).to_vec(), None));
    }

    #[test]
    fn a_restart_after_a_failed_migration_is_an_error() {
        let (lines, error) = told(&["vm_migrate_to_0 n3 1", "vm_stop_0 n3 0", "vm_start_0 n1 0"]);
        assert_eq!(lines.len(), 3, "{lines:?}");
        let expected = "the live migration of vm failed, so it was restarted on n1";
        assert_eq!(error.as_deref(), Some(expected));
        assert_eq!(told(&["vm_migrate_to_0 n3 1", "vm_monitor_0 n3 0"]).1, None);
    }

    #[test]
    fn only_changes_and_failures_get_a_line() {
        for (key, code, expected, line) in [
            ("web_start_0", 0, Some(true), Some("started web on n1")),
            ("db:1_promote_0", 0, Some(true), Some("promoted db on n1")),
            ("web_start_0", 1, Some(false), Some("start of web on n1 FAILED: why")),
            ("web_monitor_1000", 7, None, Some("monitor of web on n1 FAILED: why")),
            ("web_monitor_0", 1, Some(false), Some("monitor of web on n1 FAILED: why")),
            ("stonith-n-2-reboot", 0, Some(true), Some("fenced n-2")),
            ("stonith-n2-off", 1, Some(false), Some("n2 could not be fenced: why")),
            ("web_monitor_0", 0, Some(false), None),
            ("web_monitor_1000", 0, Some(true), None),
            ("db_post_notify_demote_0", 0, Some(true), None),
        ] {
            let [key, node, result] = [key, "n1", "why"].map(|text| Some(text.to_owned()));
            let event =
                EventText { key, node, result, code: Some(code), expected, ..EventText::default() };
            assert_eq!(in_words(&event).as_deref(), line, "{event:?}");
        }
    }
}
