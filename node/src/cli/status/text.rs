//! The status as text for people, beginning with problems.

use std::collections::BTreeMap;
use std::fmt::Write;
use std::io::IsTerminal;

use clap::builder::styling::AnsiColor;
use lockstep_engine::time::Date;

use crate::analysis::assessment::of_controller;
use crate::api::types::{
    ActionStatus, FencingText, Headline, NodeStatus, PlanStatus, ResourceStatus, Status,
    TroubleText, UNKNOWN, task_of,
};
use crate::base::clock;

/// Number of recent fencings to show.
const FENCINGS_SHOWN: usize = 5;
/// Maximum number of pending actions to name.
const WAITS_SHOWN: usize = 4;
/// Width of the column for the severity of a problem.
const INDENT: usize = 9;
/// Width before the state of a node, and before the places of a resource.
const NODE_STATE: usize = 23;
const RESOURCE_STATE: usize = 52;

/// How to lay out the output.
#[derive(Clone, Copy, Debug)]
pub(in crate::cli) struct Look {
    /// Number of columns.
    pub(in crate::cli) width: usize,
    pub(in crate::cli) colour: bool,
}

impl Look {
    /// Suits standard output: coloured on a terminal, unless `NO_COLOR` is set.
    #[expect(clippy::disallowed_methods, reason = "it only affects the appearance")]
    pub(in crate::cli) fn of_stdout() -> Self {
        let plain = std::env::var_os("NO_COLOR").is_some_and(|value| !value.is_empty());
        Self { width: 80, colour: std::io::stdout().is_terminal() && !plain }
    }

    /// Colours a text by severity.
    fn painted(self, severity: &str, text: &str) -> String {
        let colour = match severity {
            _ if !self.colour => return text.to_owned(),
            "error" => AnsiColor::Red,
            "warning" => AnsiColor::Yellow,
            "ok" => AnsiColor::Green,
            _ => AnsiColor::Cyan,
        };
        let style = colour.on_default().bold();
        format!("{style}{text}{style:#}")
    }
}

/// The whole status.
pub(in crate::cli) fn text(status: &Status, look: &Look) -> String {
    let mut text = String::new();
    // Writing to a String does not fail.
    let _ = write_text(&mut text, status, *look);
    text
}

/// The cluster's problems. If the controller did not look for those, only its own.
pub(super) fn problems(status: &Status) -> Vec<TroubleText> {
    match &status.amiss {
        Some(problems) => problems.clone(),
        None => of_controller(status).into_iter().map(TroubleText::from).collect(),
    }
}

/// Writes each problem with its remedy. A remedy that several adjacent problems share appears once.
pub(in crate::cli) fn write_problems(
    out: &mut String,
    problems: &[TroubleText],
    look: Look,
) -> std::fmt::Result {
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
    let lines = wrapped(text, look.width - columns);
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
        (Some(advice), Some(command)) if COLUMNS + help.chars().count() > look.width => {
            write_indented(out, &arrow, COLUMNS, advice, look)?;
            writeln!(out, "{:COLUMNS$}{command}", "")
        }
        (None, Some(command)) => writeln!(out, "{arrow}{command}"),
        _ => write_indented(out, &arrow, COLUMNS, help, look),
    }
}

/// A problem with its times, in the reader's time zone.
pub(in crate::cli) fn sentence(problem: &TroubleText) -> String {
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

/// Breaks text into lines of at most `width` columns. A longer word gets a line of its own.
fn wrapped(text: &str, width: usize) -> Vec<String> {
    let mut lines: Vec<String> = Vec::new();
    for word in text.split_whitespace() {
        match lines.last_mut() {
            Some(line) if line.chars().count() + 1 + word.chars().count() <= width => {
                line.push(' ');
                line.push_str(word);
            }
            _ => lines.push(word.to_owned()),
        }
    }
    lines
}

/// Writes text after a label. Further lines are indented to the same column; so is the first one if
/// the label is too long.
fn write_after(
    out: &mut String,
    begun: &str,
    column: usize,
    text: &str,
    look: Look,
) -> std::fmt::Result {
    let lines = wrapped(text, look.width - column);
    let mut begun = begun.to_owned();
    if begun.chars().count() > column {
        writeln!(out, "{}", begun.trim_end())?;
        begun.clear();
    }
    for line in lines {
        writeln!(out, "{begun:column$}{line}")?;
        begun.clear();
    }
    Ok(())
}

fn write_text(out: &mut String, status: &Status, look: Look) -> std::fmt::Result {
    if let Some(Headline { severity, text }) = &status.headline {
        let text = look.painted(severity, text);
        writeln!(out, "{text}\n")?;
    }
    write_problems(out, &problems(status), look)?;
    let controller = &status.controller;
    let leader = match (&controller.leader_node, controller.leader) {
        (Some(node), Some(id)) => format!("{node} (controller {id})"),
        (_, Some(id)) => format!("controller {id}"),
        _ => "no controller".to_owned(),
    };
    let cluster = format!(
        "Cluster {}: {leader} leads in term {}, configuration {}",
        status.cluster, controller.term, status.epoch
    );
    write_after(out, "", 0, &cluster, look)?;
    let this = format!(
        "This is controller {} on {}: {}, index {} of {}",
        controller.id, controller.node, controller.role, controller.applied, controller.commit
    );
    write_after(out, "", 0, &this, look)?;
    if let Some(reserve) = status.reserve.as_ref().filter(|reserve| !reserve.outdated) {
        write_after(out, "", 0, &format!("The cluster {}", reserve.text), look)?;
    }
    writeln!(out, "\nNodes")?;
    for node in &status.nodes {
        let begun = format!("  {:20} ", node.name);
        write_after(out, &begun, NODE_STATE, &node_state(node), look)?;
    }
    for node in &status.remote_nodes {
        let begun = format!("  {:20} ", node.name);
        let state = format!("{} (remote)", node_state(node));
        write_after(out, &begun, NODE_STATE, &state, look)?;
    }
    match status.no_quorum {
        None => writeln!(out, "\nResources")?,
        Some(_) => writeln!(out, "\nResources on {} (elsewhere: unknown)", controller.node)?,
    }
    for resource in &status.resources {
        let begun = format!("  {:20} {:28} ", resource.id, resource.agent);
        let places = whereabouts(resource, status);
        write_after(out, &begun, RESOURCE_STATE, &places, look)?;
    }
    write_fencing(out, &status.fencing, look)?;
    writeln!(out)?;
    match &status.plan {
        Some(plan) => write_plan(out, plan, look)?,
        None => writeln!(out, "There is no plan yet")?,
    }
    if let Some(reason) = &status.wanted {
        write_after(out, "", 0, &format!("A new plan is due: {reason}"), look)?;
    }
    Ok(())
}

/// The latest fencings, newest first.
fn write_fencing(out: &mut String, fencing: &[FencingText], look: Look) -> std::fmt::Result {
    if fencing.is_empty() {
        return Ok(());
    }
    writeln!(out, "\nFencing")?;
    for record in fencing.iter().rev().take(FENCINGS_SHOWN) {
        let date = clock::local(record.at);
        let (hour, minute, second) = Date::new(date).hour_minute_second();
        let begun = format!("  {hour:02}:{minute:02}:{second:02}  ");
        let text = fencing_text(record);
        write_after(out, &begun, begun.len(), &text, look)?;
    }
    Ok(())
}

/// `n2 was rebooted by power, requested by n1`.
fn fencing_text(record: &FencingText) -> String {
    let FencingText { target, action, by, succeeded, detail, device, .. } = record;
    let requested = by.as_ref().map_or_else(String::new, |by| format!(", requested by {by}"));
    if !succeeded {
        let why = if detail.is_empty() { String::new() } else { format!(": {detail}") };
        return format!("{action} of {target} FAILED{requested}{why}");
    }
    let done = match action.as_str() {
        "off" => "switched off",
        "on" => "switched on",
        _ => "rebooted",
    };
    match device {
        Some(device) => format!("{target} was {done} by {device}{requested}"),
        None => format!("{target} was {done}{requested} ({detail})"),
    }
}

/// A node's state in a few words.
pub(in crate::cli) fn node_state(node: &NodeStatus) -> String {
    if node.states.iter().any(|state| state == UNKNOWN) {
        return UNKNOWN.to_owned();
    }
    let mut state = match (node.online, node.connected) {
        (true, true) => "online",
        (true, false) => "online, not connected to this controller",
        (false, true) if node.states.iter().any(|state| state == "held") => "offline",
        (false, true) => "offline, starting",
        (false, false) => "OFFLINE",
    }
    .to_owned();
    for what in &node.states {
        match what.as_str() {
            "unclean" => state += ", UNCLEAN",
            "pending" if node.connected && !node.online => {}
            what => state += &format!(", {what}"),
        }
    }
    state
}

/// Where a resource runs: `promoted on n1, started on n2, n3`. On a lost node it may run until that
/// is fenced, and is marked as unclean, as in `crm_mon`.
pub(in crate::cli) fn whereabouts(resource: &ResourceStatus, status: &Status) -> String {
    // An action under way says more than the last known state.
    let mut changing: Vec<(&str, &str)> = Vec::new();
    for action in status.plan.iter().flat_map(under_way) {
        if let (Some(word), Some(node)) = (change(action, &resource.id), &action.node) {
            changing.push((node, word));
        }
    }
    let is_changing = |node: &str| changing.iter().any(|(at, _)| *at == node);
    let mut by_role: Vec<(&str, Vec<String>)> = Vec::new();
    let mut add = |role, place| match by_role.iter_mut().find(|(known, _)| *known == role) {
        Some((_, places)) => places.push(place),
        None => by_role.push((role, vec![place])),
    };
    for active in &resource.active {
        if is_changing(&active.node) {
            continue;
        }
        let failed = if active.failed { " FAILED" } else { "" };
        let lost = match status.nodes.iter().find(|node| node.name == active.node) {
            Some(node) if !node.online => " (UNCLEAN)",
            Some(node) if node.states.iter().any(|state| state == UNKNOWN) => " (unknown)",
            _ => "",
        };
        add(&active.role, format!("{}{failed}{lost}", active.node));
    }
    for (node, word) in &changing {
        add(word, (*node).to_owned());
    }
    by_role.sort_by_key(|(role, _)| *role != "promoted");
    let described = by_role.iter();
    let described = described.map(|(role, places)| format!("{role} on {}", places.join(", ")));
    let all: Vec<_> = described.collect();
    match (all.is_empty(), &status.no_quorum) {
        (false, _) => all.join(", "),
        (true, None) => "stopped".to_owned(),
        (true, Some(_)) => "not running here".to_owned(),
    }
}

/// The word for an action that changes a primitive's state; `None` for others.
fn change(action: &ActionStatus, resource: &str) -> Option<&'static str> {
    match task_of(&action.key, resource)? {
        "start" | "migrate_from" => Some("starting"),
        "stop" => Some("stopping"),
        "promote" => Some("being promoted"),
        "demote" => Some("being demoted"),
        "migrate_to" => Some("migrating"),
        _ => None,
    }
}

fn write_plan(out: &mut String, plan: &PlanStatus, look: Look) -> std::fmt::Result {
    let count = |progress: &str| plan.actions.iter().filter(|a| a.progress == progress).count();
    let (done, failed) = (count("done"), count("failed"));
    let failed = match failed {
        0 => String::new(),
        _ => format!(", {failed} failed"),
    };
    let text = format!(
        "Plan {} [{}] is {}: {done} of {} actions{failed}; equal on {} of {} controllers",
        plan.transition,
        plan.digest.get(..8).unwrap_or_default(),
        plan.state,
        plan.actions.len(),
        plan.equal.len(),
        plan.voters
    );
    write_after(out, "", 0, &text, look)?;
    if let Some(reason) = &plan.abandoned {
        write_after(out, "  ", 2, &format!("abandoned: {reason}"), look)?;
    }
    for (reason, count) in held(plan) {
        let what = if count == 1 { "1 action waits" } else { &format!("{count} actions wait") };
        write_after(out, "  ", 2, &format!("{what} because {reason}"), look)?;
    }
    let waits: Vec<_> = under_way(plan).map(awaited).collect();
    for action in waits.iter().take(WAITS_SHOWN) {
        write_after(out, "  ", 2, &format!("waits for {action}"), look)?;
    }
    match waits.len().saturating_sub(WAITS_SHOWN) {
        0 => Ok(()),
        more => writeln!(out, "  and for {more} more"),
    }
}

/// Actions that have begun and not ended, also those of an abandoned plan.
fn under_way(plan: &PlanStatus) -> impl Iterator<Item = &ActionStatus> {
    let runs = plan.state == "running";
    plan.actions.iter().filter(|action| action.held.is_none()).filter(move |action| {
        // Controllers of older versions do not report the time.
        action.since.is_some() || (runs && ["ready", "sent"].contains(&&*action.progress))
    })
}

/// Why actions are held back, each with their number.
fn held(plan: &PlanStatus) -> BTreeMap<&str, usize> {
    let mut reasons = BTreeMap::new();
    for reason in plan.actions.iter().filter_map(|action| action.held.as_deref()) {
        *reasons.entry(reason).or_default() += 1;
    }
    reasons
}

/// An action under way: which, where, since when.
fn awaited(action: &ActionStatus) -> String {
    let mut text = action.key.clone();
    if let Some(node) = &action.node {
        text += &format!(" on {node}");
    }
    if let Some(since) = action.since {
        let (hour, minute, second) = Date::new(clock::local(since)).hour_minute_second();
        text += &format!(" since {hour:02}:{minute:02}:{second:02}");
    }
    text
}

/// What a plan waits for, as a clause; `None` if it waits for nothing.
pub(in crate::cli) fn waits(plan: &PlanStatus) -> Option<String> {
    let all: Vec<_> = under_way(plan).map(awaited).collect();
    let more = all.len().saturating_sub(WAITS_SHOWN);
    let mut shown = all.get(..all.len() - more)?.join(", ");
    if more > 0 {
        shown += &format!(" and {more} more");
    }
    let state = match &plan.abandoned {
        Some(why) => format!(", which was abandoned ({why}),"),
        None => String::new(),
    };
    (!all.is_empty()).then(|| format!("plan {}{state} waits for {shown}", plan.transition))
}
