//! Problems and their remedies as text.

use std::fmt::Write;

use lockstep_base::clock;
use lockstep_daemon::analysis::assessment::of_controller;
use lockstep_daemon::api::types::{Status, TroubleText};

use super::look::{Look, wrapped};

/// Width of the column for the severity of a problem.
const INDENT: usize = 9;

/// The cluster's problems. If the controller did not look for those, only its own.
pub(crate) fn problems(status: &Status) -> Vec<TroubleText> {
    match &status.amiss {
        Some(problems) => problems.clone(),
        None => of_controller(status).into_iter().map(TroubleText::from).collect(),
    }
}

/// Each problem with its remedy. A remedy that several adjacent problems share appears once.
pub(crate) fn problems_text<'p>(
    problems: impl IntoIterator<Item = &'p TroubleText>,
    look: Look,
) -> String {
    let mut text = String::new();
    // Writing to a String does not fail.
    let _ = write_problems(&mut text, &Vec::from_iter(problems), look);
    text
}

fn write_problems(out: &mut String, problems: &[&TroubleText], look: Look) -> std::fmt::Result {
    for (at, problem) in problems.iter().enumerate() {
        let TroubleText { severity, help, .. } = problem;
        let text = sentence(problem);
        let word = match severity.as_str() {
            "error" => "ERROR",
            "warning" => "WARNING",
            _ => "note",
        };
        let word = look.painted(severity, &format!("{word:INDENT$}"));
        write_indented(out, &word, INDENT, &text, look)?;
        let affects = problem.affects.iter().map(String::as_str);
        let others = affects.filter(|name| problem.resource.as_deref() != Some(*name));
        let others: Vec<&str> = others.collect();
        if !others.is_empty() {
            let text = format!("down because of it: {}", others.join(", "));
            write_indented(out, &" ".repeat(INDENT), INDENT, &text, look)?;
        }
        let next = problems.get(at + 1);
        if next.is_none_or(|next| next.help != *help) {
            write_help(out, problem, look)?;
        }
    }
    if problems.is_empty() { Ok(()) } else { writeln!(out) }
}

/// Writes text whose further lines are indented; `begun` takes that many columns.
fn write_indented(
    out: &mut String,
    begun: &str,
    columns: usize,
    text: &str,
    look: Look,
) -> std::fmt::Result {
    let lines = wrapped(text, look.width() - columns);
    writeln!(out, "{begun}{}", lines.join(&format!("\n{:columns$}", "")))
}

/// Writes the remedy of a problem. A command is never broken, so that it can be copied.
fn write_help(out: &mut String, problem: &TroubleText, look: Look) -> std::fmt::Result {
    const COLUMNS: usize = INDENT + 2;
    let arrow = format!("{:INDENT$}→ ", "");
    let TroubleText { help: Some(help), advice, command, .. } = problem else {
        return Ok(());
    };
    match (advice, command) {
        (Some(advice), Some(command)) if COLUMNS + help.chars().count() > look.width() => {
            write_indented(out, &arrow, COLUMNS, advice, look)?;
            writeln!(out, "{:COLUMNS$}{command}", "")
        }
        (None, Some(command)) => writeln!(out, "{arrow}{command}"),
        _ => write_indented(out, &arrow, COLUMNS, help, look),
    }
}

/// A problem with its times, in the reader's time zone.
pub(crate) fn sentence(problem: &TroubleText) -> String {
    let time = clock::time_of_day;
    let text = &problem.text;
    match (problem.since, problem.latest) {
        (None, None) => text.clone(),
        (Some(since), None) => format!("{text} (since {})", time(since)),
        (Some(since), Some(latest)) if since != latest => {
            format!("{text} (since {}, last at {})", time(since), time(latest))
        }
        (_, Some(latest)) => format!("{text} (at {})", time(latest)),
    }
}
