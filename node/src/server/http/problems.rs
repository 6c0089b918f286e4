//! Problems in a controller's answers: those of the cluster, and its own.

mod remarks;

use lockstep_engine::Severity;
use lockstep_engine::explain::quoted;
use lockstep_engine::parse::Document;

use crate::analysis::problems::{self, Overview, Past, Problem};
use crate::api::types::{
    Headline, Reserve, ResourceStatus, Status, TroubleText, UNKNOWN, severity_text,
};
use crate::model::controller::Outlook;
use crate::server::driver::{CoreHandle, OwnFacts, Voters};

/// A certificate is renewed when a third of its lifetime is left. With as little as this left,
/// renewal must have failed for a long time.
const CERTIFICATE_SHORT_S: i64 = 14 * 24 * 60 * 60;
/// Less free space than this in a data folder is a warning, in bytes.
const LITTLE_SPACE: u64 = 100 << 20;

/// A status with all problems; if a CIB is given, only as far as that shows them.
pub(super) async fn with_problems(
    core: &CoreHandle,
    mut status: Status,
    seen: Option<Document>,
) -> Status {
    // Drills are about the whole cluster, and say nothing while it has no quorum.
    let is_restricted = seen.is_some();
    let is_shown = seen.is_none() && status.no_quorum.is_none();
    let reserve = core.reserve().await.filter(|_| is_shown);
    let asked = core.ask(|view| {
        let past = match seen {
            // The reasons may be what this user must not see.
            Some(_) => Past::without_reasons(view.cluster(), view.time().seconds),
            None => view.past(),
        };
        let cib = seen.unwrap_or_else(|| view.cluster().cib().clone());
        (cib, past, view.time())
    });
    let Some((cib, past, now)) = asked.await else {
        return status;
    };
    // On a thread of its own, because the engine needs some time for a large cluster.
    let found = tokio::task::spawn_blocking(move || problems::overview(&cib, now, &past));
    let (overview, mut facts) = tokio::join!(found, core.facts());
    if is_restricted {
        facts.iter_mut().for_each(|facts| facts.repeated.clear());
    }
    let (overview, outlook) = (overview.unwrap_or_default(), core.outlook().await);
    let known = Known { overview, voters: core.voters(), outlook, facts, reserve };
    known.judge(&mut status);
    status
}

/// What a controller knows about the cluster, and about itself and the others.
#[derive(Default)]
pub(crate) struct Known {
    pub(crate) overview: Overview,
    pub(crate) voters: Voters,
    /// Counts only without a quorum.
    pub(crate) outlook: Outlook,
    /// What each controller knows about itself.
    pub(crate) facts: Vec<OwnFacts>,
    /// The result of the latest drills, with its problems.
    pub(crate) reserve: Option<(Reserve, Vec<Problem>)>,
}

impl Known {
    /// Adds the problems, the headline, what is down, and why actions have to wait.
    pub(crate) fn judge(self, status: &mut Status) {
        let Self { overview, voters, outlook, facts, reserve } = self;
        let Overview { problems, down, starting } = overview;
        let mut all = of_controller(status);
        let is_full = facts.iter().any(|facts| facts.disk_full);
        all.extend(status.no_quorum.as_ref().map(|why| {
            let since = lost_majority_at(&voters);
            let nodes = voters.silent.keys().cloned().collect();
            let problem = Problem::new(Severity::Error, "NO QUORUM").because(why);
            let problem = voters.errors.iter().fold(problem, |problem, (node, error)| {
                problem.continued(&format!("; {}", unreachable(node, error)))
            });
            with_way_to_quorum(Problem { since, nodes, ..problem }, outlook, is_full)
        }));
        for facts in &facts {
            // Its own disk is part of the status.
            if facts.disk_full && facts.node != status.controller.node {
                all.push(disk_full(&facts.node));
            }
            let free_space = facts.free_space.as_ref().filter(|_| !facts.disk_full);
            all.extend(
                free_space.and_then(|(folder, bytes)| little_space(&facts.node, folder, *bytes)),
            );
            for (node, left_s) in &facts.awaited {
                all.push(awaited(node, *left_s, &starting, status));
            }
            all.extend(facts.certificate_left.and_then(|left| certificate(&facts.node, left)));
            for (node, why) in &facts.refused {
                let problem = no_connection(node, why);
                if !all.contains(&problem) {
                    all.push(problem);
                }
            }
            all.extend(facts.repeated.iter().map(problems::repeated));
            add_reasons(status, facts);
        }
        all.extend(problems);
        if status.no_quorum.is_none() {
            add_silent(&mut all, &voters);
        }
        if let Some((reserve, problems)) = reserve {
            // Drills begin with a cluster that works. Their good news does not hold for one that does not.
            let is_failing = all.iter().any(|problem| problem.severity == Severity::Error);
            let is_survived = reserve.machines.iter().all(|machine| machine.survived);
            status.reserve = (!(is_failing && is_survived)).then_some(reserve);
            all.extend(problems);
        }
        all.extend(super::links::problems(&facts));
        all.extend(remarks::problems(&facts));
        all.sort_by_key(|problem| std::cmp::Reverse(problem.severity));
        for resource in &mut status.resources {
            resource.why = down.get(&resource.id).cloned();
            resource.down = resource.why.is_some();
        }
        status.headline = Some(headline(&all, &starting, status));
        status.amiss = Some(all.into_iter().map(TroubleText::from).collect());
    }
}

/// The worst problem in a few words; or what is not there yet; or that all is well.
fn headline(problems: &[Problem], starting: &[String], status: &Status) -> Headline {
    let worst = problems.first().filter(|one| one.severity > Severity::Notice);
    let counted = |count: usize, what: &str| match count {
        1 => format!("1 {what}"),
        _ => format!("{count} {what}s"),
    };
    let (severity, text) = match (worst, starting) {
        (Some(worst), _) => (severity_text(worst.severity), worst.headline().to_owned()),
        (None, [only]) => (severity_text(Severity::Warning), format!("{only} is being started")),
        (None, [_, _, ..]) => {
            let text = format!("{} resources are being started", starting.len());
            (severity_text(Severity::Warning), text)
        }
        (None, []) => {
            let runs =
                |one: &&ResourceStatus| one.active.iter().any(|active| active.role != "stopped");
            let resources = status.resources.iter().filter(runs).count();
            let nodes = status.nodes.iter().chain(&status.remote_nodes);
            let nodes = nodes.filter(|node| node.online).count();
            let resources = counted(resources, "resource");
            ("ok", format!("All is well: {resources} on {}", counted(nodes, "node")))
        }
    };
    Headline { severity: severity.to_owned(), text }
}

/// When the controller fell silent whose vote the majority needed; `None` if a majority still seems to answer.
fn lost_majority_at(voters: &Voters) -> Option<i64> {
    let mut times: Vec<i64> = voters.silent.values().copied().collect();
    times.sort_unstable();
    times.get(voters.count.saturating_sub(voters.count / 2 + 1)).copied()
}

/// Adds the remedy to the problem of a lost quorum. Controllers whose disks are full confirm nothing, so they count as
/// missing.
fn with_way_to_quorum(problem: Problem, outlook: Outlook, is_disk_full: bool) -> Problem {
    match (outlook, problem.nodes.first().cloned()) {
        _ if is_disk_full => problem.advised("free some space: the cluster then continues by itself"),
        (Outlook::TakesOver, _) => {
            problem.advised("wait: the cluster continues by itself once the missing machines are fenced")
        }
        (Outlook::NeedsConfirmation, Some(node)) => problem
            .helped_by(format!("lockstep node confirm-down {}", quoted(&node)))
            .advised(format!("start Lockstep on {node}, or repair its fencing; or, if {node} is certainly off:")),
        _ => problem.helped_by("systemctl start lockstep").advised(
            "if the missing machines are lost for good, `lockstep cluster take-over --force` continues without them. \
             What they decided last is lost, and if one still runs, services run twice. Otherwise, on the missing machines:",
        ),
    }
}

/// `n2 at 10.0.0.2:4748: No route to host (is that TCP port open?)`.
fn unreachable(node: &str, (address, error): &(String, String)) -> String {
    format!("{node} at {address}: {error} (if Lockstep runs there, open that TCP port)")
}

/// The problem of a node that the leader waits for. Marks the node's state as unknown.
fn awaited(node: &str, left_s: u64, starting: &[String], status: &mut Status) -> Problem {
    for known in status.nodes.iter_mut().filter(|known| known.name == node) {
        known.states.push(UNKNOWN.to_owned());
    }
    let is_only_there = |one: &&ResourceStatus| {
        let has_promoted = one.active.iter().any(|active| active.role == "promoted");
        let mut serving =
            one.active.iter().filter(|active| !has_promoted || active.role == "promoted");
        !one.active.is_empty() && serving.all(|active| active.node == node)
    };
    let there = status.resources.iter().filter(is_only_there).map(|one| one.id.clone());
    let affects: Vec<String> = there.chain(starting.iter().cloned()).collect();
    let severity = if affects.is_empty() { Severity::Warning } else { Severity::Error };
    let problem = Problem::new(severity, format!("The cluster waits for {node}"))
        .because(&format!("its executor does not answer, and nothing is started until it does, or counts as lost in {left_s} s"))
        .at(node)
        .advised("wait: the cluster then continues by itself");
    Problem { affects, ..problem }
}

fn little_space(node: &str, folder: &str, bytes: u64) -> Option<Problem> {
    (bytes < LITTLE_SPACE).then(|| {
        Problem::new(Severity::Warning, format!("The disk of {node} is nearly full"))
            .because(&format!("{} MiB are left for {folder}", bytes >> 20))
            .at(node)
            .helped_by(format!("df -h {}", quoted(folder)))
            .advised(format!("free some space on {node}. This shows the file system:"))
    })
}

fn no_connection(node: &str, why: &str) -> Problem {
    let text = format!("no connection with the controller of {node}: {why}");
    Problem::new(Severity::Error, text).at(node).helped_by("lockstep cluster members")
}

fn certificate(node: &str, left_s: i64) -> Option<Problem> {
    let text = match left_s {
        ..=0 => format!("The certificate of {node} has expired"),
        1..CERTIFICATE_SHORT_S => format!(
            "The certificate of {node} expires in {} days, and could not be renewed",
            left_s / 86_400
        ),
        _ => return None,
    };
    let problem = Problem::new(Severity::Error, text).at(node).helped_by("lockstep cluster renew");
    Some(problem.advised(format!("on {node}, this renews it, or says what prevents it:")))
}

fn disk_full(node: &str) -> Problem {
    Problem::new(Severity::Error, format!("The disk of {node} is full"))
        .because("its controller confirms nothing until there is space")
        .at(node)
        .helped_by("df -h")
        .advised(format!("free some space on {node}. This shows its file systems:"))
}

/// Says why actions have to wait, which only the leader knows.
fn add_reasons(status: &mut Status, facts: &OwnFacts) {
    for action in status.plan.iter_mut().flat_map(|plan| &mut plan.actions) {
        if let Some(why) = facts.held.get(&action.order) {
            action.held = Some(why.clone());
            action.since = None;
        }
    }
}

/// Problems of a controller itself and of its connections to the others.
pub(crate) fn of_controller(status: &Status) -> Vec<Problem> {
    let mut found = Vec::new();
    let node = &status.controller.node;
    if status.controller.disk_full {
        found.push(disk_full(node));
    }
    for (controller, why) in &status.diverged {
        let text = format!("controller {controller} has diverged and cannot lead");
        found.push(
            Problem::new(Severity::Error, text)
                .because(why)
                .advised("restart it: it then copies the state of the others"),
        );
    }
    if !status.configured {
        found.push(
            Problem::new(Severity::Notice, "The cluster is new").because("it has no services yet").advised(
                "add machines with `lockstep cluster token`, and services with `lockstep resource create`",
            ),
        );
    }
    let warnings = status.warnings.iter();
    found.extend(warnings.map(|text| Problem::new(Severity::Warning, text.clone())));
    found
}

/// Adds controllers that do not answer, and what that means. A node that is gone has a problem already, which then
/// includes it.
fn add_silent(problems: &mut Vec<Problem>, voters: &Voters) {
    let answering = voters.count.saturating_sub(voters.silent.len());
    let Some(spare) = answering.checked_sub(voters.count / 2 + 1) else {
        // There is no quorum, which is a problem of its own.
        return;
    };
    let mut consequence = format!("{answering} of {} controllers answer", voters.count);
    if spare == 0 {
        consequence += ", and one more failure stops the cluster";
    }
    for (node, since) in &voters.silent {
        let same =
            |problem: &&mut Problem| problem.resource.is_none() && problem.nodes.iter().eq([node]);
        match problems.iter_mut().find(same) {
            Some(problem) => {
                problem.text += &format!("; {consequence}");
                if spare == 0 {
                    problem.severity = problem.severity.max(Severity::Warning);
                }
            }
            None => {
                let text = format!("The controller of {node} does not answer");
                let error = voters.errors.get(node).map(|error| unreachable(node, error));
                let problem = Problem::new(Severity::Warning, text)
                    .because(&consequence)
                    .continued(&error.map_or_else(String::new, |error| format!("; {error}")))
                    .at(node)
                    .helped_by("systemctl restart lockstep")
                    .advised(format!("on {node}:"));
                problems.push(Problem { since: Some(*since), ..problem });
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn status(changed: serde_json::Value) -> Status {
        let mut status = json!({
            "cluster": "c", "controller": {"id": 1, "node": "n1", "pid": 1, "role": "follower", "leader": 2,
                "leader_node": "n2", "term": 1, "commit": 1, "applied": 1, "in_charge": false, "disk_full": false,
                "peers": {"2": false}, "leads_since_us": null, "in_charge_since_us": null, "first_order_us": null,
                "strangers": 0},
            "epoch": "0.1", "configured": true, "nodes": [], "resources": [], "plan": null, "wanted": null,
            "diverged": {}});
        for (path, value) in changed.as_object().into_iter().flatten() {
            *status.pointer_mut(path).expect("it has that") = value.clone();
        }
        serde_json::from_value(status).expect("it is a status")
    }

    fn told(changed: serde_json::Value) -> Vec<(Severity, String)> {
        let found = of_controller(&status(changed)).into_iter();
        found.map(|one| (one.severity, one.text)).collect()
    }

    #[test]
    fn a_controller_in_trouble_says_so() {
        assert_eq!(told(json!({})), []);
        for (changed, severity, text) in [
            (json!({"/controller/disk_full": true}), Severity::Error, "The disk of n1 is full"),
            (
                json!({"/diverged": {"3": "plan 7: computed a, the others b"}}),
                Severity::Error,
                "controller 3 has diverged",
            ),
            (json!({"/configured": false}), Severity::Notice, "The cluster is new"),
        ] {
            let told = told(changed);
            let [(how_bad, said)] = &told[..] else {
                panic!("not one problem: {told:?}");
            };
            assert!(*how_bad == severity && said.starts_with(text), "{told:?}");
        }
    }

    #[test]
    fn every_controller_says_why_the_leader_holds_an_action_back() {
        let why = "the load of n1 exceeds load-threshold";
        let action = |order: &str| json!({"order": order, "key": "web_stop_0", "node": "n1", "progress": "ready", "since": 7});
        let plan = json!({"transition": 1, "digest": "0", "state": "running", "abandoned": null,
            "actions": [action("1:1"), action("1:2")], "equal": [], "different": [], "voters": 3});
        let mut status = status(json!({"/plan": plan}));
        let held = [("1:2".to_owned(), why.to_owned())].into();
        let leader = OwnFacts { node: "n2".into(), held, ..OwnFacts::default() };
        Known { facts: vec![leader], ..Known::default() }.judge(&mut status);
        let actions = status.plan.map(|plan| plan.actions).unwrap_or_default();
        let told: Vec<_> = actions.iter().map(|one| (one.held.as_deref(), one.since)).collect();
        assert_eq!(told, [(None, Some(7)), (Some(why), None)]);
    }

    #[test]
    fn without_a_quorum_the_command_that_helps_is_named() {
        for (outlook, remedy) in [
            (Outlook::TakesOver, "continues by itself"),
            (Outlook::NeedsConfirmation, "certainly off: lockstep node confirm-down n2"),
            (Outlook::NeedsOthers, "`lockstep cluster take-over --force`"),
            (Outlook::NeedsOthers, "services run twice"),
        ] {
            let mut status =
                Status { no_quorum: Some("n2 is missing".into()), ..status(json!({})) };
            let voters =
                Voters { count: 2, silent: [("n2".to_owned(), 0)].into(), ..Voters::default() };
            Known { voters, outlook, ..Known::default() }.judge(&mut status);
            let help = status.amiss.and_then(|all| all.first()?.help.clone()).unwrap_or_default();
            assert!(help.contains(remedy), "{outlook:?}: {help}");
        }
    }

    #[test]
    fn a_lost_quorum_is_told_once_and_since_the_majority_ended() {
        for (silent, since) in [(&[("n2", 6)][..], None), (&[("n2", 19), ("n3", 6)], Some(19))] {
            let mut status =
                Status { no_quorum: Some("only 1 answers".into()), ..status(json!({})) };
            let silent = silent.iter().map(|(node, at)| ((*node).to_owned(), *at)).collect();
            let voters = Voters { count: 3, silent, ..Voters::default() };
            Known { voters, ..Known::default() }.judge(&mut status);
            let told: Vec<_> =
                status.amiss.into_iter().flatten().map(|one| (one.text, one.since)).collect();
            assert_eq!(told, [("NO QUORUM: only 1 answers".to_owned(), since)]);
        }
    }

    #[test]
    fn a_certificate_that_could_not_be_renewed_is_told_before_it_runs_out() {
        const DAY: i64 = 24 * 60 * 60;
        assert_eq!(certificate("n1", 20 * DAY), None);
        let text = |left| certificate("n1", left).map(|problem| problem.text).unwrap_or_default();
        assert!(text(3 * DAY).contains("expires in 3 days"), "{}", text(3 * DAY));
        assert!(text(-1).contains("has expired"), "{}", text(-1));
        let command = certificate("n1", -1).and_then(|problem| problem.command);
        assert_eq!(command.as_deref(), Some("lockstep cluster renew"));
    }
}
