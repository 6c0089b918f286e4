//! Writes a preview for people, with the worst news first.

use lockstep_base::text::listed;
use lockstep_daemon::api::types::{Consequence, Preview};

use crate::cli::shared::output::section;

/// With more services, the subject of an effect is abbreviated.
const MAX_IN_SUBJECT: usize = 12;

pub(crate) fn text(changes: &[String], preview: &Preview) -> String {
    alarms(preview) + &details(changes, &effects(preview), preview)
}

/// The same for a whole configuration. Its changes can fill pages, so each interruption comes before them.
pub(crate) fn whole_text(changes: &[String], preview: &Preview) -> String {
    let (stops, others): (Vec<_>, Vec<_>) = preview.effects.iter().partition(|it| it.interrupts);
    if stops.is_empty() {
        return text(changes, preview);
    }
    let in_full = stops.into_iter().map(|effect| match effect.services.len() {
        ..=MAX_IN_SUBJECT => line(effect),
        _ => line(&Consequence { subject: listed(&effect.services), ..effect.clone() }),
    });
    let others = String::from_iter(others.into_iter().map(line));
    alarms(preview)
        + &section("Interruptions", &String::from_iter(in_full))
        + &details(changes, &others, preview)
}

pub(crate) fn effects(preview: &Preview) -> String {
    match preview.effects.as_slice() {
        [] => "No service would be interrupted or moved.".to_owned(),
        effects => effects.iter().map(line).collect(),
    }
}

fn alarms(Preview { blocked_by, fenced, .. }: &Preview) -> String {
    let obstacle = blocked_by.iter().map(|id| format!("{id} does not stop, so the change fails."));
    let fencings = fenced.iter().map(|node| format!("{node} is fenced\n"));
    section("Obstacle", &String::from_iter(obstacle))
        + &section("Fencing", &String::from_iter(fencings))
}

fn details(changes: &[String], effects: &str, preview: &Preview) -> String {
    let reserve = match preview.reserve.as_deref() {
        Some([]) => "It is not reduced.".to_owned(),
        losses => losses.unwrap_or_default().join("\n"),
    };
    let sections = [
        ("Change", changes.join("\n")),
        ("Services", effects.to_owned()),
        ("Reserve", reserve),
        ("Assumptions", preview.assumptions.join("\n")),
    ];
    sections.iter().map(|(title, lines)| section(title, lines)).collect()
}

fn line(Consequence { subject, what, remark, .. }: &Consequence) -> String {
    match remark.as_str() {
        "" => format!("{subject}: {what}\n"),
        remark => format!("{subject}: {what} ({remark})\n"),
    }
}
