//! Completes a status outside of the core's thread, so that no order waits for the engine.

use lockstep_engine::parse::Document;
use tokio::task::spawn_blocking;

use super::CoreHandle;
use crate::analysis::assessment::{Knowledge, Observation, Placement, of_controller};
use crate::api::types::Status;

/// Everything that a status is made from, as it was at one moment.
pub(crate) struct Draft {
    /// The status without nodes and resources.
    pub(super) status: Status,
    pub(super) observation: Observation,
}

/// The reader of an assessment.
pub(crate) enum Audience {
    /// An operator, who may follow its remedies. So they are proved.
    Operator,
    Program,
    /// A user who may not read the configuration, and so gets no exit reasons.
    Public,
    /// A user whom ACLs restrict to this part of the CIB.
    Restricted(Document),
}

impl Draft {
    pub(super) fn complete(mut self) -> Status {
        self.observation.placement().write_into(&mut self.status);
        self.status
    }

    /// The same on a thread of its own; `None` if the process ends.
    pub(crate) async fn complete_aside(self) -> Option<Status> {
        spawn_blocking(|| self.complete()).await.ok()
    }
}

impl CoreHandle {
    /// Why there is no quorum, if it has been gone for longer than an election or a take-over by half takes.
    pub(crate) async fn lasting_loss_of_quorum(&self) -> Option<String> {
        const ELECTION_S: i64 = 5;
        const TAKE_OVER_S: i64 = 60;
        let group = Some(self.group()).filter(|group| group.leader.is_none())?;
        let patience_s =
            if group.members.voters.len().is_multiple_of(2) { TAKE_OVER_S } else { ELECTION_S };
        let since = self.behind(super::Asker::Operator).await?.since;
        let has_lasted = self.freshness.clock.unix_s() - since >= patience_s;
        self.ask(move |view| view.no_quorum().filter(|_| has_lasted)).await?
    }

    /// The status without problems; `None` if the core has ended.
    pub(crate) async fn status(&self) -> Option<Status> {
        self.ask(|view| view.status_draft()).await?.complete_aside().await
    }

    /// The status, with everything that this controller and the others know at that moment.
    pub(crate) async fn knowledge(&self) -> Option<(Status, Knowledge)> {
        let (facts, drilled, outlook) = tokio::join!(self.facts(), self.drilled(), self.outlook());
        let (draft, mut known) = self.ask(|view| (view.status_draft(), view.knowledge())).await?;
        let status = draft.complete_aside().await?;
        (known.facts, known.drilled, known.outlook) = (facts, drilled, outlook);
        known.voters = self.voters();
        Some((status, known))
    }
}

/// Adds the assessment to a status; `None` if the process ends.
pub(crate) async fn assessed(
    mut status: Status,
    mut known: Knowledge,
    audience: Audience,
) -> Option<Status> {
    let assess = move || {
        if matches!(audience, Audience::Public) {
            status.forget_exit_reasons();
            known.forget_exit_reasons();
        }
        (known.no_quorum, known.behind) = (status.no_quorum.clone(), status.behind.clone());
        known.own = of_controller(&status);
        let placement = Placement::take_from(&mut status);
        let assessment = match audience {
            Audience::Operator | Audience::Public => {
                let mut assessment = known.assess(placement);
                known.prove_remedies(&mut assessment);
                assessment
            }
            Audience::Program => known.assess(placement),
            Audience::Restricted(view) => known.assess_within(view, placement),
        };
        assessment.write_into(&mut status);
        add_reasons(&mut status, &known);
        if let Some(latest) = status.fencing.last_mut() {
            latest.cause = known.past.why_last_fenced();
        }
        status
    };
    spawn_blocking(assess).await.ok()
}

/// Says why actions have to wait, which only the leader knows.
fn add_reasons(status: &mut Status, known: &Knowledge) {
    for action in status.plan.iter_mut().flat_map(|plan| &mut plan.actions) {
        if let Some(why) = known.facts.iter().find_map(|facts| facts.held.get(&action.order)) {
            action.held = Some(why.clone());
            action.since = None;
        }
    }
}

#[cfg(test)]
mod tests {
    use lockstep_engine::parse::{Document, Limits};
    use lockstep_engine::time::Timestamp;
    use serde_json::json;

    use super::*;
    use crate::analysis::assessment::OwnFacts;
    use crate::analysis::problems::Past;

    #[test]
    fn every_controller_says_why_the_leader_holds_an_action_back() {
        let why = "the load of n1 exceeds load-threshold";
        let action = |order: &str| json!({"order": order, "key": "web_stop_0", "node": "n1", "progress": "ready", "since": 7});
        let plan = json!({"transition": 1, "digest": "0", "state": "running", "abandoned": null,
            "actions": [action("1:1"), action("1:2")], "equal": [], "different": [], "voters": 3});
        let mut status = Status::example(json!({"/plan": plan}));
        let cib = Document::parse(b"<cib/>", &Limits::default()).unwrap();
        let mut known = Knowledge::of_cib(cib, Timestamp::utc(0), Past::default());
        let held = [("1:2".to_owned(), why.to_owned())].into();
        known.facts.push(OwnFacts { node: "n2".into(), held, ..OwnFacts::default() });
        add_reasons(&mut status, &known);
        let actions = status.plan.map(|plan| plan.actions).unwrap_or_default();
        let told: Vec<_> = actions.iter().map(|one| (one.held.as_deref(), one.since)).collect();
        assert_eq!(told, [(None, Some(7)), (Some(why), None)]);
    }
}
