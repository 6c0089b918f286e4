//! The results of drills as text for people, the worst first.

use std::collections::{BTreeMap, BTreeSet};

use lockstep_daemon::analysis::drill::{duration_text, listed, reserve};
use lockstep_daemon::api::types::{Drill, DrillKind, LostService, Outage};
use lockstep_engine::rearrange::Migration;

use crate::cli::shared::output;

/// Number of drills of one kind that each part of the overview shows.
const DRILLS_SHOWN: usize = 16;
/// Number of lines that the overview shows for each drill.
const LINES_SHOWN: usize = 4;
/// Shorter parts of an outage are not worth mentioning, in milliseconds.
const SHORTEST_MS: u64 = 50;

/// An overview of all drills, with the migrations that would repair the reserve.
pub(super) fn all(drills: &[Drill], repair: &[Migration]) -> String {
    let mut text = match reserve::summary(drills, &BTreeMap::new(), 0) {
        Some(reserve) => format!("The cluster {}.\n", reserve.text),
        None => "The cluster has no second machine that could take over.\n".to_owned(),
    };
    text += &part("Would not come back", drills.iter(), losses);
    if !repair.is_empty() {
        let remedy = format!("{}:\nlockstep cluster balance", reserve::repair_text(repair));
        text += &output::section("Remedy", &remedy);
    }
    let mut by_length: Vec<&Drill> = drills.iter().collect();
    by_length.sort_by_key(|drill| {
        let longest = drill.interrupted.last().map(|outage| outage.back_after_ms);
        (drill.kind, std::cmp::Reverse(longest.filter(|_| drill.kind != DrillKind::Machine)))
    });
    let longest_first = |drill: &Drill| drill.interrupted.iter().rev().map(outage).collect();
    text += &part("Would be interrupted", by_length.into_iter(), longest_first);
    text += &footnotes(drills);
    text + &format!(
        "\nDrills played: {}. `lockstep drill --what FAILURE` shows one in full.\n",
        drills.len()
    )
}

/// One drill with all of its steps.
pub(super) fn one(drill: &Drill) -> String {
    let mut text = format!("If {}:\n{}", drill.event, outcome(drill));
    let mut steps: Vec<_> = drill.steps.iter().collect();
    steps.sort_by_key(|step| step.begins_ms);
    let rows = steps.iter().map(|step| {
        vec![
            format!("  at {}", duration_text(step.begins_ms)),
            step.key.clone(),
            step.node.clone(),
            format!(
                "{} {}",
                if step.failed { "FAILS after" } else { "takes" },
                duration_text(step.ends_ms - step.begins_ms)
            ),
        ]
    });
    if !steps.is_empty() {
        text += &format!("\nSteps\n{}", output::table(&rows.collect::<Vec<_>>()));
    }
    text + &footnotes(std::slice::from_ref(drill))
}

/// What a drill does to services, as indented lines.
pub(crate) fn outcome(drill: &Drill) -> String {
    let mut lines = losses(drill);
    lines.extend(drill.interrupted.iter().map(outage));
    if lines.is_empty() {
        lines.push("no service is interrupted".to_owned());
    }
    lines.iter().map(|line| format!("  {line}\n")).collect()
}

/// A heading with the drills that have lines for it.
fn part<'d>(
    heading: &str,
    drills: impl Iterator<Item = &'d Drill>,
    lines: impl Fn(&Drill) -> Vec<String>,
) -> String {
    let drills: Vec<_> =
        drills.map(|drill| (drill, lines(drill))).filter(|(_, lines)| !lines.is_empty()).collect();
    let mut text = if drills.is_empty() { String::new() } else { format!("\n{heading}\n") };
    for alike in drills.chunk_by(|(one, _), (other, _)| one.kind == other.kind) {
        for (drill, lines) in alike.iter().take(DRILLS_SHOWN) {
            text += &format!("  if {}\n", drill.event);
            text.extend(lines.iter().take(LINES_SHOWN).map(|line| format!("    {line}\n")));
            if lines.len() > LINES_SHOWN {
                text += &format!("    and {} more\n", lines.len() - LINES_SHOWN);
            }
        }
        if alike.len() > DRILLS_SHOWN {
            text += &format!(
                "  and {} more of this kind (--json lists all)\n",
                alike.len() - DRILLS_SHOWN
            );
        }
    }
    text
}

/// One line for adjacent services that are lost for the same reason.
fn losses(drill: &Drill) -> Vec<String> {
    if drill.quorum_lost && drill.lost.is_empty() {
        return vec![
            "the quorum is lost: services keep running, but none is recovered any more".to_owned(),
        ];
    }
    let alike = drill
        .lost
        .chunk_by(|one, other| (&one.why, one.expendable) == (&other.why, other.expendable));
    alike
        .map(|lost| {
            let names = listed(lost.iter().map(|lost| &lost.service));
            let accepted = if lost[0].expendable { " (expendable)" } else { "" };
            let fate = match lost {
                [LostService { unreplicated: true, .. }, ..] => "will have no sound replica",
                [_] => "stays down",
                _ => "stay down",
            };
            format!("{names}{accepted} {fate}: {}", lost[0].why)
        })
        .collect()
}

/// `db is back on n1 after about 41 s: 2 s to notice, 30 s to fence with board2, 9 s to start`
fn outage(outage: &Outage) -> String {
    let Outage { service, node, back_after_ms, down_ms, phases } = outage;
    let phases: Vec<String> = phases
        .iter()
        .filter(|phase| phase.ms >= SHORTEST_MS)
        .map(|phase| {
            format!(
                "{}{} to {}",
                duration_text(phase.ms),
                if phase.guessed { "*" } else { "" },
                phase.task
            )
        })
        .collect();
    let (back, down) = (duration_text(*back_after_ms), duration_text(*down_ms));
    let mut text = format!("{service} is back on {node} after about {back}");
    if down != back {
        text += &format!(" (down for {down})");
    }
    if phases.is_empty() { text } else { format!("{text}: {}", phases.join(", ")) }
}

/// What the predictions guess and assume.
pub(crate) fn footnotes(drills: &[Drill]) -> String {
    let mut phases =
        drills.iter().flat_map(|drill| &drill.interrupted).flat_map(|outage| &outage.phases);
    let mut text = String::new();
    if phases.any(|phase| phase.guessed && phase.ms >= SHORTEST_MS) {
        text += "* A guess: the cluster has not measured this yet.\n";
    }
    let assumptions: BTreeSet<_> = drills.iter().flat_map(|drill| &drill.assumptions).collect();
    text.extend(assumptions.iter().map(|assumption| format!("This assumes that {assumption}.\n")));
    if text.is_empty() { text } else { format!("\n{text}") }
}
