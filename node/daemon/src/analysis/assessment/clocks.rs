//! Problems with clocks and time zones.

use lockstep_base::text::listed;
use lockstep_engine::Severity;

use super::Knowledge;
use crate::analysis::problems::{Problem, duration};

pub(super) fn problems(known: &Knowledge) -> Vec<Problem> {
    let wrong =
        known.health.wrong_clocks.iter().map(|(node, ahead_s)| wrong_clock(known, node, *ahead_s));
    wrong.chain(other_zones(known)).collect()
}

fn wrong_clock(known: &Knowledge, node: &str, ahead_s: i64) -> Problem {
    const ADVICE: &str = "compare `date -u` on all machines, and synchronise their clocks";
    let difference = duration(ahead_s.saturating_abs());
    // Two clocks do not show which one is wrong.
    if let [other] = Vec::from_iter(known.health.heard.iter().filter(|other| *other != node))[..] {
        let problem = Problem::new(
            Severity::Warning,
            format!("The clocks of {other} and {node} differ by {difference}"),
        );
        return problem
            .because(&format!("the cluster follows that of {other}"))
            .at(other)
            .at(node)
            .advised(ADVICE);
    }
    let direction = if ahead_s > 0 { "ahead of" } else { "behind" };
    Problem::new(Severity::Warning, format!("The clock of {node} is wrong"))
        .because(&format!("it is {difference} {direction} the cluster's time"))
        .at(node)
        .advised(ADVICE)
}

/// Zones only matter to rules about the time.
fn other_zones(known: &Knowledge) -> Option<Problem> {
    let (cib, nodes) = (&known.cib, Vec::from_iter(known.health.other_zones.iter().cloned()));
    nodes.first()?;
    cib.descendants(cib.root()).find(|element| cib.name(*element) == "date_spec")?;
    let problem = Problem::new(Severity::Warning, format!("The time zone of {} differs", listed(&nodes)))
        .because("rules about hours and days follow the zone of most controllers, which changes if some are lost")
        .advised("set the same zone on all controllers, with `timedatectl set-timezone`");
    Some(nodes.iter().fold(problem, |problem, node| problem.at(node)))
}
