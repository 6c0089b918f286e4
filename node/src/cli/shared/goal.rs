//! Checks whether the cluster reached the state that a command asked for.
//!
//! A cluster with nothing left to do may have tried and failed. `--wait` then ends with an error
//! that says why.

use std::collections::BTreeSet;

use lockstep_base::exit::Exit;
use lockstep_daemon::api::client::Client;
use lockstep_daemon::api::types::{ResourceStatus, Status, TroubleText};
use lockstep_engine::parse::Document;
use lockstep_model::edit;
pub(crate) use lockstep_model::operation::{Goal, Promoted};

use super::failure::{Failure, Outcome};
use super::live::Live;
use super::status_text::problems::sentence;
use super::status_text::states::whereabouts;

fn is_on(resource: &ResourceStatus, node: &str, Promoted(promoted): Promoted) -> bool {
    let mut active = resource.active.iter().filter(|active| active.node == node);
    active.any(|active| if promoted { active.role == "promoted" } else { active.role != "stopped" })
}

/// Whether a resource is on a node, and has not failed there. After a failed migration, it has failed on both nodes.
fn works_on(resource: &ResourceStatus, node: &str, promoted: Promoted) -> bool {
    let has_failed = resource.active.iter().any(|active| active.node == node && active.failed);
    is_on(resource, node, promoted) && !has_failed
}

/// `web stays on n1`, or `web is not on n2` if it runs nowhere else, or has several instances.
fn not_arrived(id: &str, node: &str, missing: &[&ResourceStatus]) -> String {
    let active =
        missing.iter().flat_map(|one| &one.active).filter(|active| active.role != "stopped");
    let elsewhere =
        BTreeSet::from_iter(active.map(|active| &active.node).filter(|other| *other != node));
    match Vec::from_iter(elsewhere)[..] {
        [other] if missing.iter().all(|one| runs(one)) => format!("{id} stays on {other}"),
        _ => format!("{id} is not on {node}"),
    }
}

fn runs(resource: &ResourceStatus) -> bool {
    resource.active.iter().any(|active| active.role != "stopped")
}

/// Whether a resource runs, and has not failed. After a failure that blocks it, a resource still counts as running.
fn works(resource: &ResourceStatus) -> bool {
    resource.active.iter().any(|active| active.role != "stopped" && !active.failed)
}

fn may_lack_primary(resource: &ResourceStatus) -> bool {
    resource.parents.iter().any(|parent| parent.kind == "clone")
        && resource.active.iter().all(|active| active.role != "promoted" || active.failed)
}

/// Whether a goal says where a resource is.
pub(crate) fn tells_of(goal: Goal<'_>, resource: &ResourceStatus) -> bool {
    matches!(goal, Goal::Stopped(id) | Goal::On(id, ..) if resource.names().any(|name| name == id))
}

impl Live {
    /// Returns an error with the reason if the cluster has not reached a goal.
    pub(crate) fn check(&self, goal: Goal<'_>) -> Outcome {
        let cib = self.cib()?;
        // Problems take a controller much longer to find, and are mostly needed only for the error.
        let status = self.status()?;
        if !needs_problems(goal, &status) && unmet(goal, &cib, &status).is_none() {
            return Ok(());
        }
        match unmet(goal, &cib, &self.ask(Client::status_with_problems)?) {
            None => Ok(()),
            Some(why) => Err(Failure::new(Exit::Error, why)),
        }
    }
}

/// Whether only the problems show if a goal was reached.
fn needs_problems(goal: Goal<'_>, status: &Status) -> bool {
    let may_be_down = |id: &str| {
        let mut named = status.resources.iter().filter(|one| one.names().any(|name| name == id));
        named.any(|one| !works(one) || may_lack_primary(one))
    };
    match goal {
        Goal::Well(_) => true,
        Goal::Runs(id) | Goal::AsConfigured(id) => may_be_down(id),
        Goal::NotDown(ids) => ids.iter().any(|id| may_be_down(id)),
        Goal::Stopped(_) | Goal::On(..) | Goal::NotOn(..) | Goal::Empty(_) => false,
    }
}

/// Describes the actual state and its reasons; `None` if the expected one was reached.
fn unmet(goal: Goal<'_>, cib: &Document, status: &Status) -> Option<String> {
    let of = |id: &str| -> Vec<&ResourceStatus> {
        let inside = edit::resource(cib, id).map(|e| edit::primitives(cib, e));
        let inside: BTreeSet<&str> = inside.unwrap_or_default();
        let all = status.resources.iter();
        all.filter(|one| inside.contains(one.id.as_str())).collect()
    };
    let (what, about): (String, Vec<&ResourceStatus>) = match goal {
        Goal::Runs(id) if of(id).into_iter().all(runs) => {
            return unmet(Goal::AsConfigured(id), cib, status);
        }
        Goal::AsConfigured(id) => return unmet(Goal::NotDown(&[id]), cib, status),
        Goal::NotDown(ids) => {
            let id = ids.iter().find(|id| of(id).iter().any(|one| one.down))?;
            (format!("{id} is down"), of(id).into_iter().filter(|one| one.down).collect())
        }
        Goal::Runs(id) => {
            (format!("{id} does not run"), of(id).into_iter().filter(|one| !runs(one)).collect())
        }
        Goal::Stopped(id) => {
            (format!("{id} still runs"), of(id).into_iter().filter(|one| runs(one)).collect())
        }
        Goal::On(id, node, promoted) => {
            let missing = of(id).into_iter().filter(|one| !works_on(one, node, promoted));
            let missing = Vec::from_iter(missing);
            (not_arrived(id, node, &missing), missing)
        }
        Goal::NotOn(id, node, promoted) => (
            format!("{id} is still on {node}"),
            of(id).into_iter().filter(|one| is_on(one, node, promoted)).collect(),
        ),
        Goal::Empty(nodes) => {
            let node = nodes
                .iter()
                .find(|node| status.resources.iter().any(|one| one.role_on(node).is_some()))?;
            let all = status.resources.iter();
            let left = all.filter(|one| is_on(one, node, Promoted(false)));
            (format!("{node} still runs something"), left.collect())
        }
        Goal::Well(ids) => {
            let is_wrong = |one: &&ResourceStatus| {
                let mut problems = problems_of(status, |subject| subject == one.id);
                ids.contains(&one.id.as_str())
                    && (one.down || problems.any(|problem| problem.severity != "notice"))
            };
            (
                "it still has problems after the cleanup".to_owned(),
                status.resources.iter().filter(is_wrong).collect(),
            )
        }
    };
    if about.is_empty() {
        return None;
    }
    let mut said = what;
    for resource in &about {
        said += &format!("\n  {}: {}", resource.id, whereabouts(resource, status));
    }
    let about = |id: &str| about.iter().any(|one| one.names().any(|name| name == id));
    for problem in problems_of(status, about).chain(problems_of_destination(goal, status)) {
        said += &format!("\n  {}", sentence(problem));
    }
    Some(said)
}

/// Problems of the node to which a resource was to move, apart from those of resources.
fn problems_of_destination<'s>(
    goal: Goal<'_>,
    status: &'s Status,
) -> impl Iterator<Item = &'s TroubleText> {
    status.amiss.iter().flatten().filter(move |problem| {
        matches!(goal, Goal::On(_, node, _) if problem.nodes.iter().any(|it| it == node))
            && problem.resource.is_none()
            && problem.affects.is_empty()
    })
}

/// Ends with an error if some resource does not run and never will by itself.
pub(crate) fn check_all(live: &Live) -> Outcome {
    let status = live.ask(Client::status_with_problems)?;
    match errors(&status) {
        None => Ok(()),
        Some(why) => Err(Failure::new(Exit::Error, why)),
    }
}

/// The same, and also if a promotable resource has no primary.
pub(crate) fn check_nothing_down(live: &Live) -> Outcome {
    let status = live.ask(Client::status_with_problems)?;
    let down =
        Vec::from_iter(status.resources.iter().filter(|one| one.down).map(|one| one.id.as_str()));
    let cib = live.cib()?;
    match errors(&status).or_else(|| unmet(Goal::NotDown(&down), &cib, &status)) {
        None => Ok(()),
        Some(why) => Err(Failure::new(Exit::Error, why)),
    }
}

/// The errors because of which resources are down; `None` if there are none. Without a quorum, it
/// is unknown what runs elsewhere.
fn errors(status: &Status) -> Option<String> {
    if let Some(why) = &status.no_quorum {
        return Some(format!("NO QUORUM: {why}"));
    }
    let found = status.amiss.iter().flatten();
    let errors = found.filter(|one| one.severity == "error" && !one.affects.is_empty());
    let errors: Vec<String> = errors.map(sentence).collect();
    (!errors.is_empty()).then(|| errors.join("\n"))
}

/// Problems of resources, if the status was asked for that.
pub(crate) fn problems_of(
    status: &Status,
    is_one: impl Fn(&str) -> bool,
) -> impl Iterator<Item = &TroubleText> {
    let problems = status.amiss.iter().flatten();
    problems.filter(move |problem| {
        let affects = problem.affects.iter().map(String::as_str);
        problem.resource.as_deref().into_iter().chain(affects).any(&is_one)
    })
}

#[cfg(test)]
mod tests {
    use lockstep_daemon::api::types::ActiveOn;
    use lockstep_engine::parse::Limits;

    use super::*;

    fn status(active: &[(&str, &str, &str)]) -> Status {
        let text = r#"{"cluster": "c", "controller": {"id": 1, "node": "n1", "pid": 1, "role": "leader", "leader": 1,
            "leader_node": "n1", "term": 1, "commit": 1, "applied": 1, "in_charge": true, "disk_full": false,
            "peers": {}, "leads_since_us": null, "in_charge_since_us": null, "first_order_us": null, "strangers": 0},
            "epoch": "0.1", "configured": true, "nodes": [], "resources": [], "plan": null, "wanted": null,
            "diverged": {}}"#;
        let mut status: Status = serde_json::from_str(text).expect("it is a status");
        status.resources = ["web", "db"]
            .map(|id| ResourceStatus {
                id: id.to_owned(),
                agent: "ocf:test:agent".to_owned(),
                active: active
                    .iter()
                    .filter(|(of, _, _)| *of == id)
                    .map(|(_, node, role)| ActiveOn {
                        node: (*node).to_owned(),
                        role: (*role).to_owned(),
                        failed: false,
                    })
                    .collect(),
                down: false,
                why: None,
                parents: Vec::new(),
                disabled: false,
                unmanaged: false,
            })
            .to_vec();
        status.amiss = Some(vec![TroubleText {
            severity: "warning".to_owned(),
            resource: Some("web".to_owned()),
            text: "web: start on n1 failed at 02:23:07, \"mount failed\"".to_owned(),
            ..TroubleText::default()
        }]);
        status
    }

    fn unmet(goal: Goal<'_>, active: &[(&str, &str, &str)]) -> Option<String> {
        let cib = r#"<cib><configuration><resources><group id="shop"><primitive id="web"/><primitive id="db"/></group>
            </resources></configuration></cib>"#;
        let cib = Document::parse(cib.as_bytes(), &Limits::default()).expect("it is XML");
        super::unmet(goal, &cib, &status(active))
    }

    #[test]
    fn a_missed_goal_is_reported_with_the_reason() {
        let on_n2 = [("web", "n2", "started"), ("db", "n2", "started")];
        let goal = Goal::On("web", "n1", Promoted(false));
        assert_eq!(
            unmet(goal, &on_n2).as_deref(),
            Some(
                "web stays on n2\n  web: started on n2\n  web: start on n1 failed at 02:23:07, \"mount failed\""
            )
        );
        assert_eq!(unmet(Goal::On("shop", "n2", Promoted(false)), &on_n2), None);
        assert_eq!(
            unmet(Goal::Empty(&["n1".into(), "n2".into()]), &on_n2[1..]).as_deref(),
            Some("n2 still runs something\n  db: started on n2")
        );
        assert_eq!(unmet(Goal::Empty(&["n1".into()]), &on_n2), None);
    }

    #[test]
    fn a_failed_move_names_the_problems_of_its_destination() {
        let cib = r#"<cib><configuration><resources><primitive id="web"/></resources></configuration></cib>"#;
        let cib = Document::parse(cib.as_bytes(), &Limits::default()).expect("it is XML");
        let mut status = status(&[("web", "n1", "started")]);
        status.amiss = Some(Vec::from(["n2", "n3"].map(|node| TroubleText {
            text: format!("{node} keeps dropping out"),
            nodes: vec![node.to_owned()],
            ..TroubleText::default()
        })));
        assert_eq!(
            super::unmet(Goal::On("web", "n2", Promoted(false)), &cib, &status).as_deref(),
            Some("web stays on n1\n  web: started on n1\n  n2 keeps dropping out")
        );
    }

    #[test]
    fn a_guest_that_has_failed_on_both_nodes_has_not_arrived() {
        let cib = r#"<cib><configuration><resources><primitive id="web"/></resources></configuration></cib>"#;
        let cib = Document::parse(cib.as_bytes(), &Limits::default()).expect("it is XML");
        let mut status = status(&[("web", "n1", "started"), ("web", "n2", "started")]);
        status.resources[0].active.iter_mut().for_each(|active| active.failed = true);
        let why = super::unmet(Goal::On("web", "n2", Promoted(false)), &cib, &status);
        assert!(why.as_ref().is_some_and(|why| why.starts_with("web stays on n1\n")), "{why:?}");
    }

    #[test]
    fn waiting_for_services_that_are_down_fails_with_the_cause() {
        let mut status = status(&[]);
        assert_eq!(errors(&status), None, "a warning");
        status.amiss = Some(vec![TroubleText {
            severity: "error".to_owned(),
            text: "Nothing will start: there is no fence device".to_owned(),
            affects: vec!["web".to_owned()],
            ..TroubleText::default()
        }]);
        let why = errors(&status).unwrap_or_default();
        assert_eq!(why, "Nothing will start: there is no fence device");
        status.no_quorum = Some("2 of 3 controllers are needed, but only 1 answers".to_owned());
        assert!(errors(&status).is_some_and(|why| why.starts_with("NO QUORUM: 2 of 3")));
    }

    #[test]
    fn what_failed_again_is_not_well_wherever_it_runs() {
        let on_n2 = [("web", "n2", "started"), ("db", "n2", "started")];
        let why = unmet(Goal::Well(&["db", "web"]), &on_n2).unwrap_or_default();
        assert!(why.contains("start on n1 failed"), "{why}");
        assert_eq!(unmet(Goal::Well(&["db"]), &on_n2), None);
    }

    #[test]
    fn a_group_runs_if_all_of_it_does_and_is_stopped_if_nothing_does() {
        let half = [("web", "n2", "started")];
        for goal in [Goal::Runs("shop"), Goal::Stopped("shop")] {
            assert!(unmet(goal, &half).is_some(), "{goal:?}");
        }
        assert_eq!(unmet(Goal::Stopped("shop"), &[]), None);
        assert_eq!(unmet(Goal::Runs("web"), &half), None);
    }

    #[test]
    fn replicas_without_a_primary_meet_no_goal() {
        let cib = r#"<cib><configuration><resources><clone id="dbs"><primitive id="db"/></clone></resources>
            </configuration></cib>"#;
        let cib = Document::parse(cib.as_bytes(), &Limits::default()).expect("it is XML");
        let mut status = status(&[("db", "n1", "started")]);
        for is_down in [false, true] {
            status.resources[1].down = is_down;
            for goal in [Goal::Runs("dbs"), Goal::NotDown(&["dbs"]), Goal::Well(&["db"])] {
                assert_eq!(super::unmet(goal, &cib, &status).is_some(), is_down, "{goal:?}");
            }
        }
    }

    #[test]
    fn another_role_does_not_meet_the_goal_of_a_promotion() {
        let started = [("db", "n1", "started")];
        assert!(unmet(Goal::On("db", "n1", Promoted(true)), &started).is_some());
        assert_eq!(unmet(Goal::NotOn("db", "n1", Promoted(true)), &started), None);
    }
}
