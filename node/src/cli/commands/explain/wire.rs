//! The JSON form of an explanation: names, numbers, and the clauses of the text.

use lockstep_daemon::analysis::remedies::Proof;
use lockstep_engine::explain::{
    ActionExplanation, ActionName, Ban, Colocated, Fate, Influence, Link, Measure, NodeExplanation,
    NodeVerdict, Placed, ResourceExplanation, Step, Verdict, Why,
};
use lockstep_engine::value::Score;
use serde_json::{Value, json};

pub(super) fn resource(explanation: &ResourceExplanation) -> Value {
    let changes = explanation.changes.iter().map(|change| {
        json!({
            "resource": change.resource,
            "change": change.verb,
            "from": change.from,
            "to": change.to,
            "role": change.roles.0.name(),
            "next_role": change.roles.1.name(),
            "blocked": change.blocked,
        })
    });
    json!({
        "resource": explanation.resource,
        "kind": explanation.kind,
        "summary": explanation.headline(),
        "changes": changes.collect::<Vec<_>>(),
        "placed": placed(&explanation.placed),
        "facts": reasons(&explanation.facts),
        "nodes": explanation.nodes.iter().map(verdict).collect::<Vec<_>>(),
        "actions": explanation.actions.iter().map(action).collect::<Vec<_>>(),
        "remedies": explanation
            .remedies
            .iter()
            .map(|remedy| json!({ "purpose": remedy.purpose, "command": remedy.command }))
            .collect::<Vec<_>>(),
    })
}

/// The same for remedies that were tried. One that has to be typed on another machine names it.
pub(super) fn proved(explanation: &ResourceExplanation, proof: &Proof) -> Value {
    let mut value = resource(explanation);
    // The remedies for a lack of capacity come first.
    for (at, one) in (explanation.remedies.len() - proof.measures().len()..).zip(proof.measures()) {
        let remedy = &mut value["remedies"][at];
        remedy["proved"] = json!(true);
        if let Measure::Start { node } = &one.measure {
            remedy["start_node"] = json!(node);
        }
    }
    value
}

pub(super) fn node(explanation: &NodeExplanation) -> Value {
    json!({
        "node": explanation.node,
        "kind": explanation.kind,
        "usable": explanation.usable,
        "facts": reasons(&explanation.facts),
        "running": explanation.running,
        "placed": placed(&explanation.placed),
        "actions": explanation.actions.iter().map(action).collect::<Vec<_>>(),
    })
}

pub(super) fn action(explanation: &ActionExplanation) -> Value {
    let waits = explanation.waits_for.iter().map(|wait| {
        json!({
            "action": name(&wait.action),
            "because": wait.ties.iter().map(link).collect::<Vec<_>>(),
        })
    });
    json!({
        "action": name(&explanation.action),
        "fate": match explanation.fate {
            Fate::Done => "done",
            Fate::Marked => "ordering-point",
            Fate::NotNeeded => "not-needed",
            Fate::Blocked => "blocked",
            Fate::Untouched => "untouched",
        },
        "needed": explanation.needed.iter().map(step).collect::<Vec<_>>(),
        "blocked": explanation.blocked.iter().map(step).collect::<Vec<_>>(),
        "waits_for": waits.collect::<Vec<_>>(),
    })
}

fn verdict(verdict: &NodeVerdict) -> Value {
    json!({
        "node": verdict.node,
        "score": verdict.score.map(|score| score.to_string()),
        "verdict": match &verdict.verdict {
            Verdict::Chosen => "chosen",
            Verdict::Kept => "kept",
            Verdict::Forbidden => "forbidden",
            Verdict::Unavailable => "unavailable",
            Verdict::Unwanted => "unwanted",
            Verdict::Less { .. } => "less",
            Verdict::Equal { .. } => "equal",
            Verdict::NotLookedFor => "not-considered",
            Verdict::AllElsewhere { .. } => "all-elsewhere",
        },
        "part": verdict.part,
        "placed": placed(&verdict.placed),
        "because": reasons(&verdict.because),
        "text": verdict.clause(),
    })
}

fn placed(placed: &[Placed]) -> Vec<Value> {
    let each = placed
        .iter()
        .map(|one| json!({ "resource": one.resource, "node": one.node, "role": one.role.name() }));
    each.collect()
}

fn reasons(why: &[Why]) -> Vec<Value> {
    why.iter().map(reason).collect()
}

fn reason(why: &Why) -> Value {
    let mut value = json!({ "text": why.text() });
    let constraint = match why {
        Why::Score(
            Influence::Location { id, .. } | Influence::Colocation(Colocated { id, .. }),
        ) => Some(id),
        Why::Score(Influence::Wish { id, .. }) => id.as_ref(),
        Why::Ban(Ban::Ticket { constraint, .. }) => Some(constraint),
        _ => None,
    };
    let score = match why {
        Why::Score(influence) => score_of(influence),
        _ => None,
    };
    if let Some(constraint) = constraint {
        value["constraint"] = json!(constraint);
    }
    if let Some(score) = score {
        value["score"] = json!(score.to_string());
    }
    value
}

fn score_of(influence: &Influence) -> Option<Score> {
    match influence {
        Influence::NodeScore { score }
        | Influence::Location { score, .. }
        | Influence::Health { score, .. }
        | Influence::Stickiness { score }
        | Influence::Promotion { score } => Some(*score),
        Influence::Colocation(Colocated { effect, .. })
        | Influence::Together { effect, .. }
        | Influence::Wish { effect, .. } => *effect,
        Influence::ActiveUnmanaged | Influence::NoPreference => None,
    }
}

fn name(name: &ActionName) -> Value {
    json!({ "id": name.number, "key": name.key, "node": name.node, "cancels": name.cancels })
}

fn step(step: &Step) -> Value {
    match step {
        Step::Action { action, tie, cannot } => {
            json!({ "action": name(action), "by": link(tie), "cannot": cannot })
        }
        Step::Fact(why) => reason(why),
    }
}

fn link(link: &Link) -> Value {
    match link {
        Link::Constraint { kind, id } => json!({ "kind": kind, "constraint": id }),
        Link::Rule(rule) => json!({ "kind": "rule", "text": rule }),
        Link::Colocation(id) => json!({ "kind": "colocation", "constraint": id }),
        Link::Member => json!({ "kind": "member" }),
    }
}
