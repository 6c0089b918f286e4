//! The clauses about promotion.

use super::super::{Candidate, Why};
use crate::base::value::Score;

/// The priority of an instance without a promotion score.
const NO_PRIORITY: i32 = -1;

pub(super) fn promotions(max: i32, candidates: &[Candidate]) -> String {
    let is_unscored =
        |one: &Candidate| one.priority.value() == NO_PRIORITY && one.barred.is_empty();
    if !candidates.is_empty() && candidates.iter().all(is_unscored) {
        return "no instance can be promoted, because none has a promotion score: the agent sets it \
                with `crm_attribute --promotion` once its data is ready"
            .to_owned();
    }
    if let Some(why) = all_barred(candidates) {
        return format!("no instance can be promoted: {why}");
    }
    let each = candidates.iter().map(|candidate| {
        let Candidate { resource, priority, .. } = candidate;
        let node = candidate.node.as_deref().unwrap_or("no node");
        let promoted = match (candidate.promoted, priority.is_negative()) {
            (true, _) => "promoted".to_owned(),
            (false, true) if !candidate.barred.is_empty() => {
                format!("cannot be promoted: {}", barriers(candidate))
            }
            (false, true) if priority.value() == NO_PRIORITY => "has no promotion score".to_owned(),
            (false, true) => "cannot be promoted".to_owned(),
            (false, false) => "not promoted".to_owned(),
        };
        format!("{resource} on {node} {priority} ({promoted})")
    });
    let each: Vec<String> = each.collect();
    format!("promotion priorities: {}; promoted-max={max}", each.join(", "))
}

/// What prevents every candidate from being promoted. Reasons that are the same for all are named
/// once.
fn all_barred(candidates: &[Candidate]) -> Option<String> {
    let (first, rest) = candidates.split_first()?;
    if candidates.iter().any(|candidate| candidate.barred.is_empty()) {
        return None;
    }
    if rest.iter().all(|other| other.barred == first.barred) {
        return Some(barriers(first));
    }
    let each = candidates.iter().map(|candidate| {
        let node = candidate.node.as_deref().unwrap_or("no node");
        format!("{node}: {}", barriers(candidate))
    });
    Some(each.collect::<Vec<_>>().join("; "))
}

fn barriers(candidate: &Candidate) -> String {
    let barred = candidate.barred.iter().map(Why::text);
    barred.collect::<Vec<_>>().join(", ")
}

/// `db is promoted on n2, not on n1: exporter has to run with the promoted instance, and cannot run
/// on n1`.
pub(super) fn dragged(
    [clone, from, on]: [&str; 3],
    (colocation, score): (&str, Score),
    by: &str,
    because: &[Why],
) -> String {
    let because: Vec<String> = because.iter().map(Why::text).collect();
    format!(
        "{clone} is promoted {on}, not on {from}: {by} has to run with the promoted instance \
         (colocation {colocation}, {score}), and cannot run on {from}, because {}",
        because.join("; ")
    )
}
