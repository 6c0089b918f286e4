//! `lockstep check`: asks the machines whether they could take over.

use std::collections::BTreeMap;
use std::fmt::Write;

use lockstep_base::clock::Clock;
use lockstep_base::exit::Exit;
use lockstep_base::text::{counted, listed};
use lockstep_daemon::api::client::Client;
use lockstep_daemon::api::types::{
    AttributeBody, AttributeRequest, HoldRequest, LifetimeText, Status,
};
use lockstep_model::checks::{self, Finding, Report, Subject, Verdict};

use crate::cli::shared::arguments::Target;
use crate::cli::shared::failure::{Failure, Outcome};
use crate::cli::shared::live::{Live, POLL};
use crate::cli::shared::output;
use crate::cli::shared::status_text::look::Look;
use crate::cli::shared::status_text::problems::problems_text;

/// Time for the drills that follow the reports, in milliseconds.
const DRILLS_MS: u64 = 30_000;

#[derive(Debug, clap::Args)]
#[command(
    after_help = "Nothing is started or stopped. The exit code is 1 if a warning or an error remains.\n\n\
    Examples:\n  \
    lockstep check             check agents, units, secrets, fence devices, clocks and disks\n  \
    lockstep check --node n2   only on n2\n\n\
    For mistakes in the configuration, use `config verify`."
)]
pub(crate) struct Args {
    /// Check only this node
    #[arg(long)]
    node: Option<String>,
    /// Stop waiting for nodes after SECONDS (exit code 124)
    #[arg(long, value_name = "SECONDS", default_value_t = 600)]
    timeout: u64,
    #[command(flatten)]
    target: Target,
}

pub(crate) fn run(arguments: &Args) -> Outcome {
    let live = Live::unless_file(&arguments.target)?;
    let nodes = nodes(&live.current_status()?, arguments.node.as_deref())?;
    let request = Clock::start().unix_us().to_string();
    for node in &nodes {
        let (node, name) = (node.clone(), checks::REQUEST.to_owned());
        let (value, lifetime) = (Some(request.clone()), LifetimeText::Reboot);
        let request = AttributeRequest { node, name, value, lifetime };
        let hold = HoldRequest { private: true, delay_ms: 0 };
        let request = AttributeBody { request, hold };
        live.send(|client| client.hide_attribute(&request))?;
    }
    let reports = wait_for_reports(&live, &nodes, arguments.timeout)?;
    let status = with_new_drills(&live)?;
    output::print(&text(&reports, &status))?;
    let is_well = status.amiss.iter().flatten().all(|problem| problem.severity == "notice");
    if is_well { Ok(()) } else { Err(Failure::new(Exit::Error, "")) }
}

/// The online nodes, or the named one.
fn nodes(status: &Status, wanted: Option<&str>) -> Result<Vec<String>, Failure> {
    let online = status.nodes.iter().chain(&status.remote_nodes).filter(|node| node.online);
    let mut online: Vec<String> = online.map(|node| node.name.clone()).collect();
    if let Some(wanted) = wanted.map(|given| crate::cli::shared::live::node_name(status, given)) {
        online.retain(|node| *node == wanted);
        if online.is_empty() {
            let message =
                format!("there is no online node '{wanted}': `lockstep node list` shows all");
            return Err(Failure::new(Exit::NoSuch, message));
        }
    }
    Ok(online)
}

/// The reports of these nodes, once each answers the latest request to its node.
fn wait_for_reports(
    live: &Live,
    nodes: &[String],
    timeout_s: u64,
) -> Result<BTreeMap<String, Report>, Failure> {
    let clock = Clock::start();
    loop {
        let cib = live.cib()?;
        let request = |node| {
            lockstep_model::cluster::nodes::hidden_attributes::latest(&cib, node, checks::REQUEST)
        };
        let reports: BTreeMap<String, Report> = checks::reports(&cib)
            .into_iter()
            .filter(|(node, report)| {
                report.request.is_some() && report.request.as_deref() == request(node)
            })
            .map(|(node, report)| (node.to_owned(), report))
            .filter(|(node, _)| nodes.contains(node))
            .collect();
        let missing: Vec<String> =
            nodes.iter().filter(|node| !reports.contains_key(*node)).cloned().collect();
        if missing.is_empty() {
            output::progress("");
            return Ok(reports);
        }
        // A node forgets the request when it is lost or restarts.
        if let Some(node) = missing.iter().find(|node| request(node).is_none()) {
            let message = format!("{node} has left the cluster during the check: try again");
            return Err(Failure::new(Exit::TryLater, message));
        }
        if clock.until_ms(timeout_s.saturating_mul(1000)).is_zero() {
            let message = format!(
                "no report from {} after {timeout_s} s: its agents are slow, or Lockstep there is not upgraded",
                listed(&missing)
            );
            return Err(Failure::new(Exit::Timeout, message));
        }
        output::progress(&format!("{} of {} nodes checked", reports.len(), nodes.len()));
        live.pause(POLL);
    }
}

/// The status, once the drills know the reports. A large cluster may take longer than that is worth.
fn with_new_drills(live: &Live) -> Result<Status, Failure> {
    let clock = Clock::start();
    loop {
        let status = live.ask(Client::status_with_problems)?;
        let is_outdated = status.reserve.as_ref().is_some_and(|reserve| reserve.outdated);
        if !is_outdated || clock.until_ms(DRILLS_MS).is_zero() {
            return Ok(status);
        }
        live.pause(POLL);
    }
}

fn text(reports: &BTreeMap<String, Report>, status: &Status) -> String {
    let rows: Vec<_> =
        reports.iter().map(|(node, report)| vec![node.clone(), summary(report)]).collect();
    let mut text = output::table(&rows);
    // Writing to a String does not fail.
    for (node, report) in reports {
        for Finding { subject, verdict } in &report.findings {
            let Verdict::Unchecked { why } = verdict else { continue };
            let _ = match subject {
                Subject::Service { resource } => {
                    writeln!(text, "{resource} was not checked on {node}: {why}")
                }
                Subject::Machine => writeln!(text, "Note on {node}: {why}"),
                Subject::Device { .. } => Ok(()),
            };
        }
    }
    text.push('\n');
    let mut problems = status.amiss.clone().unwrap_or_default();
    problems.retain(|problem| problem.severity != "notice");
    text += &problems_text(&problems, Look::of_stdout());
    match status.reserve.as_ref().filter(|reserve| !reserve.outdated) {
        Some(reserve) => text + &format!("The cluster {}\n", reserve.text),
        None => format!("{}\n", text.trim_end()),
    }
}

/// `5 checks, 1 defect`.
fn summary(Report { checked, left_out, findings, .. }: &Report) -> String {
    let defects = findings.iter().filter(|finding| finding.verdict.is_defect()).count();
    let rest = if *left_out > 0 { format!(", {left_out} left out") } else { String::new() };
    format!("{}, {}{rest}", counted(*checked, "check"), counted(defects, "defect"))
}
