//! Work that the leader has planned and cannot begin yet.

use std::cmp::Reverse;
use std::collections::BTreeSet;

use lockstep_base::text::listed;
use lockstep_engine::Severity;
use lockstep_model::command_line::CommandLine;
use lockstep_model::controller::{HoldUp, Overdue, Unready};

use super::{Knowledge, OwnFacts, Placement, Voters};
use crate::analysis::problems::{Problem, duration, repeated};

/// Upper bound on the running actions that get a problem each, and on the names in one problem.
const SHOWN: usize = 3;

/// `others` are the problems that the CIB shows.
pub(super) fn problems(
    known: &Knowledge,
    starting: &[String],
    placement: &Placement,
    others: &[Problem],
) -> Vec<Problem> {
    let spared = known.facts.iter().flat_map(|facts| &facts.spared);
    let migrations = known.facts.iter().flat_map(|facts| {
        facts.migrations.iter().map(|(resource, node)| {
            let behind = facts.behind_migrations.get(resource).map_or(&[][..], Vec::as_slice);
            let waiting = starting.iter().filter(|name| *name == resource || behind.contains(name));
            Problem { affects: waiting.cloned().collect(), ..unfinished_migration(resource, node) }
        })
    });
    // A service that has crashed counts as active until its stop.
    let failed = placement.resources.iter().filter(|resource| {
        !resource.active.is_empty() && resource.active.iter().all(|instance| instance.failed)
    });
    let down = BTreeSet::from_iter(failed.map(|resource| &resource.id).chain(starting));
    let hold_ups = passing_hold_ups(&known.facts, others);
    let mut hold_ups = Vec::from_iter(hold_ups.iter().map(|hold_up| held_up(hold_up, &down)));
    hold_ups.sort_by_key(|problem| Reverse(problem.severity));
    hold_ups.truncate(SHOWN);
    let unready = known.facts.iter().flat_map(|facts| &facts.unready);
    spared
        .map(|(node, left_s)| postponed_fencing(node, *left_s, &known.voters))
        .chain(unready.map(|(node, why)| unready_node(node, *why, starting)))
        .chain(migrations)
        .chain(hold_ups)
        .collect()
}

/// The waits that end with their running actions. A service that the problem of a node keeps down
/// would only wait for the same action in the next plan.
fn passing_hold_ups(facts: &[OwnFacts], others: &[Problem]) -> Vec<HoldUp> {
    let lasting = others.iter().filter(|problem| problem.cause.is_some());
    let kept_down = BTreeSet::from_iter(lasting.flat_map(|problem| &problem.affects));
    let passing = facts.iter().flat_map(|facts| &facts.hold_ups).filter_map(|hold_up| {
        let [waiting, withheld] = [&hold_up.waiting, &hold_up.withheld].map(|all| {
            Vec::from_iter(all.iter().filter(|name| !kept_down.contains(name)).cloned())
        });
        (hold_up.waiting.is_empty() || !waiting.is_empty()).then(|| HoldUp {
            waiting,
            withheld,
            ..hold_up.clone()
        })
    });
    passing.collect()
}

/// The services that run nowhere, and whose start waits for the end of another instance.
pub(super) fn held_back(
    facts: &[OwnFacts],
    starting: &[String],
    unprobed: &BTreeSet<String>,
) -> Vec<Problem> {
    let rivals = facts.iter().flat_map(|facts| &facts.rivals);
    let down = rivals.filter(|(name, _)| starting.contains(name) && !unprobed.contains(*name));
    let problems = down.map(|(name, node)| {
        let problem = Problem::new(Severity::Error, format!("{name} waits"))
            .because(&format!("{node} may still run it, so it is not started elsewhere"))
            .of(name)
            .at(node)
            .advised(format!("let the cluster reach and manage {node}, or fence that node. Then:"))
            .helped_by(CommandLine::new("lockstep resource refresh").arg(name));
        Problem { affects: vec![name.clone()], ..problem }
    });
    problems.collect()
}

/// The actions that are repeated with pauses, each with the services that are about to start and wait for it.
pub(super) fn pauses(known: &Knowledge, starting: &[String]) -> Vec<Problem> {
    let actions = || known.facts.iter().flat_map(|facts| &facts.repeated);
    // A service may also wait for one that waits, in a later plan.
    let cause_of = |name: &String| {
        actions().position(|it| it.resource == *name || it.waiting.contains(name)).unwrap_or(0)
    };
    let waiting = starting.iter().filter(|name| !known.past.being_started.contains(*name));
    let mut all: Vec<Problem> = Vec::new();
    for (at, action) in actions().enumerate() {
        let affects = waiting.clone().filter(|name| cause_of(name) == at).cloned().collect();
        let problem = Problem { affects, ..repeated(action) };
        if !all.iter().any(|known| known.text == problem.text) {
            all.push(problem);
        }
    }
    all
}

/// The services that have been about to start for a long time, and that no other error explains.
pub(super) fn overdue(
    facts: &[OwnFacts],
    starting: &[String],
    being_started: &BTreeSet<String>,
    known: &[Problem],
) -> Option<Problem> {
    let errors = known.iter().filter(|problem| problem.severity == Severity::Error);
    let explained =
        BTreeSet::from_iter(errors.flat_map(|it| it.resource.iter().chain(&it.affects)));
    let late = Vec::from_iter(facts.iter().flat_map(|facts| &facts.overdue).filter(|it| {
        let name = &it.resource;
        starting.contains(name) && !being_started.contains(name) && !explained.contains(name)
    }));
    let first = late.iter().find(|it| it.waits_for.is_some()).or(late.first())?;
    let Overdue { resource, waited_s, plans, waits_for } = first;
    let others = match late.len() - 1 {
        0 => " has".to_owned(),
        count => format!(" and {count} more have"),
    };
    let time = duration(i64::try_from(*waited_s).unwrap_or(i64::MAX));
    let step = waits_for.as_deref().unwrap_or("other actions of the plan");
    let attempts = if *plans > 1 {
        format!(", and {plans} plans have not got further")
    } else {
        String::new()
    };
    let problem = Problem::new(Severity::Error, format!("{resource}{others} been down for {time}"))
        .because(&format!("it waits for {step}{attempts}"))
        .of(resource)
        .advised("this shows the plans, and why they have ended:")
        .helped_by("lockstep history list");
    Some(Problem { affects: late.iter().map(|it| it.resource.clone()).collect(), ..problem })
}

/// It is an error if a service is down until a later plan. The steps of one plan take their time in every recovery.
fn held_up(hold_up: &HoldUp, down: &BTreeSet<&String>) -> Problem {
    let HoldUp { action, waiting, withheld, delays_recovery, left_s } = hold_up;
    let subject = match waiting.len() {
        0 => "The next plan waits".to_owned(),
        1 => format!("{} waits", waiting[0]),
        2..=SHOWN => format!("{} wait", listed(waiting)),
        count => format!("{} and {} more wait", waiting[..SHOWN].join(", "), count - SHOWN),
    };
    let subject =
        subject.strip_prefix("the ").map_or(subject.clone(), |rest| format!("The {rest}"));
    let until = match left_s {
        Some(0) => "which has just timed out".to_owned(),
        Some(left_s) => format!("at most {left_s} s more"),
        None => "which has no timeout".to_owned(),
    };
    let text = format!("{subject} for {action}, {until}");
    let affects = Vec::from_iter(withheld.iter().filter(|name| down.contains(name)).cloned());
    let problem = match affects.as_slice() {
        [] if *delays_recovery => Problem::new(Severity::Warning, text),
        [] => Problem::new(Severity::Notice, text),
        [only] => {
            Problem::new(Severity::Error, text).because(&format!("{only} is down until then"))
        }
        all => Problem::new(Severity::Error, text)
            .because(&format!("{} services are down until then", all.len())),
    };
    Problem { affects, ..problem.advised("wait: the cluster then continues by itself") }
}

fn postponed_fencing(node: &str, left_s: Option<u64>, voters: &Voters) -> Problem {
    let missing = listed(&Vec::from_iter(voters.silent.keys().cloned()));
    let missing = if missing.is_empty() { "another controller" } else { &missing };
    let limit = left_s.map_or_else(String::new, |left_s| format!(", at most {left_s} s more"));
    Problem::new(Severity::Error, format!("The fencing of {node} waits until {missing} is back{limit}"))
        .because(&format!("without the vote of {node}, the cluster would lose its quorum and stop. No service starts meanwhile"))
        .at(node)
        .advised(format!("start Lockstep on {missing}; or, to accept that all services stop until {node} is back:"))
        .helped_by(CommandLine::new("lockstep node fence").arg(node))
}

fn unready_node(node: &str, why: Unready, starting: &[String]) -> Problem {
    let (cause, advice) = match why {
        Unready::LaterTerm => (
            "it has followed a later leader, so the controllers may be from a backup",
            format!(
                "if controllers with another log still run, stop them. The cluster continues 10 s later, unless the executor of {node} has to be upgraded first"
            ),
        ),
        Unready::LostPlans => (
            "it has carried out plans that the log lacks, and has yet to report or stop their services",
            format!(
                "if that does not end, read the log of the executor on {node}, or switch that machine off"
            ),
        ),
        Unready::Reports => (
            "its latest reports have not reached the log",
            format!("if that does not end, restart the executor on {node}"),
        ),
    };
    let problem = Problem::new(Severity::Error, format!("The cluster waits for {node}"))
        .because(&format!("{cause}. Nothing is started meanwhile"))
        .at(node)
        .advised(advice);
    Problem { affects: starting.to_vec(), ..problem }
}

fn unfinished_migration(resource: &str, node: &str) -> Problem {
    Problem::new(Severity::Error, format!("{resource} waits until {node} is back or off"))
        .because(&format!("{node} was fenced during a migration of {resource}. That migration may go on: a node without its storage can still send, and a rebooted one can receive"))
        .at(node)
        .advised(format!("reboot {node} with Lockstep; or switch it off, and confirm that:"))
        .helped_by(CommandLine::new("lockstep node confirm-down").arg(node))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_overdue_start_is_an_error_unless_it_is_under_way_or_explained() {
        let late = |name: &str| Overdue {
            resource: name.to_owned(),
            waited_s: 130,
            plans: 9,
            waits_for: Some("the probe of fs on vm1".to_owned()),
        };
        let names = ["db", "dns", "mail", "moving", "web"];
        let facts = OwnFacts { overdue: names.map(late).into(), ..OwnFacts::default() };
        let starting = ["db", "dns", "mail", "web"].map(str::to_owned);
        let known = [Problem::new(Severity::Error, "mail waits").of("mail")];
        let problem = overdue(&[facts], &starting, &["dns".into()].into(), &known).unwrap();
        let text = "db and 1 more have been down for 2 minutes: it waits for the probe of fs on vm1, and 9 plans \
                    have not got further";
        assert_eq!(
            (problem.text.as_str(), problem.affects),
            (text, vec!["db".into(), "web".into()])
        );
    }

    #[test]
    fn no_operator_is_told_to_wait_for_a_service_that_an_unfenced_node_keeps_down() {
        let hold_up = |waiting: &[&str]| HoldUp {
            action: "the notification of db on n1".to_owned(),
            waiting: waiting.iter().map(|name| (*name).to_owned()).collect(),
            withheld: Vec::new(),
            delays_recovery: true,
            left_s: Some(16),
        };
        let hold_ups = vec![hold_up(&["db"]), hold_up(&["db", "web"]), hold_up(&[])];
        let unfenced = Problem {
            affects: vec!["db".into()],
            cause: Some("n2 is not fenced".into()),
            ..Problem::new(Severity::Error, "n2 may still run services")
        };
        let passing =
            passing_hold_ups(&[OwnFacts { hold_ups, ..OwnFacts::default() }], &[unfenced]);
        assert_eq!(passing, [hold_up(&["web"]), hold_up(&[])]);
    }

    #[test]
    fn a_start_that_is_held_back_is_an_error_unless_the_service_runs_or_is_being_probed() {
        let rivals = ["db", "dns", "web"].map(|name| (name.to_owned(), "n3".to_owned())).into();
        let facts = OwnFacts { rivals, ..OwnFacts::default() };
        let problems = held_back(&[facts], &["db".into(), "dns".into()], &["dns".into()].into());
        let texts = Vec::from_iter(problems.iter().map(|it| (it.severity, it.text.as_str())));
        let text = "db waits: n3 may still run it, so it is not started elsewhere";
        assert_eq!(texts, [(Severity::Error, text)]);
    }
}
