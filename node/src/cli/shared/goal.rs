//! Checks whether the cluster reached the state that a command asked for.
//!
//! A cluster with nothing left to do may have tried and failed. `--wait` then ends with an error
//! that says why.

use std::collections::BTreeSet;

use lockstep_base::exit::Exit;
use lockstep_base::text::listed;
use lockstep_daemon::api::client::Client;
use lockstep_daemon::api::types::{ResourceStatus, Status, TroubleText};
use lockstep_engine::parse::Document;
use lockstep_model::edit;

use super::failure::{Failure, Outcome};
use super::live::Live;
use super::status_text::problems::sentence;
use super::status_text::states::whereabouts;

/// The state that a command expects once the cluster has nothing left to do.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Goal<'w> {
    /// A resource runs, and has a primary if it should have one.
    Runs(&'w str),
    /// The resource runs nowhere.
    Stopped(&'w str),
    /// The resource runs on that node, and is promoted there if `promoted` is set.
    On(&'w str, &'w str, Promoted),
    /// The resource does not run there, or is not promoted there.
    NotOn(&'w str, &'w str, Promoted),
    /// Nothing runs on these nodes.
    Empty(&'w [String]),
    /// These resources have no problems.
    Well(&'w [&'w str]),
    /// None of these resources is down. They may be disabled.
    NotDown(&'w [&'w str]),
}

/// Whether only the promoted role counts.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Promoted(pub(crate) bool);

impl Promoted {
    fn is(self, resource: &ResourceStatus, node: &str) -> bool {
        let mut active = resource.active.iter().filter(|active| active.node == node);
        active.any(|active| match self {
            Self(true) => active.role == "promoted",
            Self(false) => active.role != "stopped",
        })
    }
}

fn runs(resource: &ResourceStatus) -> bool {
    resource.active.iter().any(|active| active.role != "stopped")
}

fn may_lack_primary(resource: &ResourceStatus) -> bool {
    resource.parents.iter().any(|parent| parent.kind == "clone")
        && resource.active.iter().all(|active| active.role != "promoted" || active.failed)
}

impl Goal<'_> {
    /// The goal as a fact.
    pub(crate) fn reached(self) -> String {
        match self {
            Self::Runs(id) => format!("{id} is up"),
            Self::Stopped(id) => format!("{id} is stopped"),
            Self::On(id, node, Promoted(true)) => format!("{id} is promoted on {node}"),
            Self::On(id, node, _) => format!("{id} runs on {node}"),
            Self::NotOn(id, node, Promoted(true)) => format!("{id} is not promoted on {node}"),
            Self::NotOn(id, node, _) => format!("{id} is off {node}"),
            Self::Empty([node]) => format!("{node} is empty"),
            Self::Empty(nodes) => format!("{} are empty", listed(nodes)),
            Self::Well([]) | Self::NotDown(_) => "the cluster has settled".to_owned(),
            Self::Well(_) => "the failures are gone".to_owned(),
        }
    }

    /// Whether the goal says where a resource is.
    pub(crate) fn tells_of(self, resource: &ResourceStatus) -> bool {
        matches!(self, Self::Stopped(id) | Self::On(id, ..) if resource.names().any(|name| name == id))
    }

    /// Returns an error with the reason if the cluster is not in this state.
    pub(crate) fn check(self, live: &Live) -> Outcome {
        let cib = live.cib()?;
        // Problems take a controller much longer to find, and are mostly needed only for the error.
        let status = live.status()?;
        if !self.needs_problems(&status) && self.unmet(&cib, &status).is_none() {
            return Ok(());
        }
        match self.unmet(&cib, &live.ask(Client::status_with_problems)?) {
            None => Ok(()),
            Some(why) => Err(Failure::new(Exit::Error, why)),
        }
    }

    /// Whether only the problems show if the goal was reached.
    fn needs_problems(self, status: &Status) -> bool {
        let may_be_down = |id: &str| {
            let mut named =
                status.resources.iter().filter(|one| one.names().any(|name| name == id));
            named.any(|one| !runs(one) || may_lack_primary(one))
        };
        match self {
            Self::Well(_) => true,
            Self::Runs(id) => may_be_down(id),
            Self::NotDown(ids) => ids.iter().any(|id| may_be_down(id)),
            Self::Stopped(_) | Self::On(..) | Self::NotOn(..) | Self::Empty(_) => false,
        }
    }

    /// Describes the actual state and its reasons; `None` if the expected one was reached.
    fn unmet(self, cib: &Document, status: &Status) -> Option<String> {
        let of = |id: &str| -> Vec<&ResourceStatus> {
            let inside = edit::resource(cib, id).map(|e| edit::primitives(cib, e));
            let inside: BTreeSet<&str> = inside.unwrap_or_default();
            let all = status.resources.iter();
            all.filter(|one| inside.contains(one.id.as_str())).collect()
        };
        let (what, about): (String, Vec<&ResourceStatus>) = match self {
            Self::Runs(id) if of(id).into_iter().all(runs) => {
                return Goal::NotDown(&[id]).unmet(cib, status);
            }
            Self::NotDown(ids) => {
                let id = ids.iter().find(|id| of(id).iter().any(|one| one.down))?;
                (format!("{id} is down"), of(id).into_iter().filter(|one| one.down).collect())
            }
            Self::Runs(id) => (
                format!("{id} does not run"),
                of(id).into_iter().filter(|one| !runs(one)).collect(),
            ),
            Self::Stopped(id) => {
                (format!("{id} still runs"), of(id).into_iter().filter(|one| runs(one)).collect())
            }
            Self::On(id, node, promoted) => (
                format!("{id} is not on {node}"),
                of(id).into_iter().filter(|one| !promoted.is(one, node)).collect(),
            ),
            Self::NotOn(id, node, promoted) => (
                format!("{id} is still on {node}"),
                of(id).into_iter().filter(|one| promoted.is(one, node)).collect(),
            ),
            Self::Empty(nodes) => {
                let node = nodes
                    .iter()
                    .find(|node| status.resources.iter().any(|one| one.role_on(node).is_some()))?;
                let all = status.resources.iter();
                let left = all.filter(|one| Promoted(false).is(one, node));
                (format!("{node} still runs something"), left.collect())
            }
            Self::Well(ids) => {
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
        for problem in problems_of(status, about) {
            said += &format!("\n  {}", sentence(problem));
        }
        Some(said)
    }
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
    match errors(&status).or_else(|| Goal::NotDown(&down).unmet(&cib, &status)) {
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
        goal.unmet(&cib, &status(active))
    }

    #[test]
    fn a_missed_goal_is_reported_with_the_reason() {
        let on_n2 = [("web", "n2", "started"), ("db", "n2", "started")];
        let goal = Goal::On("web", "n1", Promoted(false));
        assert_eq!(
            unmet(goal, &on_n2).as_deref(),
            Some(
                "web is not on n1\n  web: started on n2\n  web: start on n1 failed at 02:23:07, \"mount failed\""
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
                assert_eq!(goal.unmet(&cib, &status).is_some(), is_down, "{goal:?}");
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
