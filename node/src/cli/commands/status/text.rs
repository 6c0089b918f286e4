//! The status as text for people, beginning with problems.

use lockstep_daemon::api::types::{FencingText, Headline, NodeStatus, ResourceStatus, Status};

use crate::cli::shared::output::section;
use crate::cli::shared::status_text::look::Look;
use crate::cli::shared::status_text::plan::{self, progress};
use crate::cli::shared::status_text::problems::{problems, problems_text};
use crate::cli::shared::status_text::states::{fencings, node_load, node_state};
use crate::cli::shared::status_text::tree::tree;

/// On a terminal, what is healthy is folded in longer lists than these.
const MAX_NODES: usize = 16;
const MAX_RESOURCES: usize = 40;

/// Which parts of the status are shown.
#[derive(Debug, Default, clap::Args)]
pub(super) struct Focus {
    /// Only this resource, or this node and its services
    #[arg(conflicts_with_all = ["json", "output_as", "check"], value_parser = name)]
    pub(super) name: Option<String>,
    /// Fold nothing, and add the controllers' term, log index, versions and digests
    #[arg(short, long)]
    pub(super) verbose: bool,
}

/// These words are commands of pcs, which have answers of their own.
fn name(text: &str) -> Result<String, &'static str> {
    (!["resources", "nodes", "quorum"].contains(&text))
        .then(|| text.to_owned())
        .ok_or("use `resource show` or `node show` for this name")
}

impl Focus {
    /// The entries to show, and a line about the folded ones.
    fn fold<T>(
        &self,
        mut all: Vec<T>,
        max: usize,
        is_healthy: impl Fn(&T) -> bool,
        look: Look,
    ) -> (Vec<T>, String) {
        let count = all.len();
        if count > max && look.columns.is_some() && !self.verbose && self.name.is_none() {
            all.retain(|one| !is_healthy(one));
        }
        let folded = match count - all.len() {
            0 => String::new(),
            _ if all.is_empty() => format!("all {count} are healthy (-v lists them)"),
            folded => format!("and {folded} healthy (-v lists them)"),
        };
        (all, folded)
    }
}

/// The whole status.
pub(super) fn text(status: &Status, focus: &Focus, look: Look) -> String {
    let headline = |Headline { severity, text }: &Headline| {
        look.painted(severity, look.paragraph(text).trim_end()) + "\n\n"
    };
    let services = match status.no_quorum {
        None => "Services".to_owned(),
        Some(_) => format!("Services on {} (elsewhere: unknown)", status.controller.node),
    };
    let is_repaired = |failed: &FencingText| {
        let is_back =
            || status.all_nodes().any(|node| node.name == failed.target && is_healthy(node));
        let mut later =
            status.fencing.iter().filter(|one| one.target == failed.target && one.at >= failed.at);
        later.any(|one| one.succeeded)
            || is_back() && status.headline.as_ref().is_some_and(|all| all.severity == "ok")
    };
    let parts = [
        status.headline.iter().map(headline).collect(),
        problems_text(&problems(status), look),
        cluster(status, focus.verbose).iter().map(|line| look.paragraph(line)).collect::<String>()
            + "\n",
        section("Nodes", &nodes(status, focus, look.indented())),
        section(&services, &resources(status, false, focus, look.indented())),
        section("Fence devices", &resources(status, true, focus, look.indented())),
        fencings(
            status.fencing.iter().filter(|one| one.succeeded || focus.verbose || !is_repaired(one)),
            look,
        ),
        plan(status, focus.verbose, look),
    ];
    format!("{}\n", parts.concat().trim_end())
}

fn cluster(status: &Status, verbose: bool) -> Vec<String> {
    let Status { cluster, epoch, controller: this, .. } = status;
    let leader = match (&this.leader_node, this.leader) {
        (Some(node), Some(id)) if verbose => format!("{node} (controller {id})"),
        (Some(node), Some(_)) => node.clone(),
        (_, Some(id)) => format!("controller {id}"),
        _ => "no controller".to_owned(),
    };
    let mut lines = if verbose {
        vec![
            format!(
                "Cluster {cluster}: {leader} leads in term {}, configuration {epoch}",
                this.term
            ),
            format!(
                "This is controller {} on {}: {}, index {} of {}",
                this.id, this.node, this.role, this.applied, this.commit
            ),
        ]
    } else {
        vec![format!("Cluster {cluster}: {leader} leads, configuration {epoch}")]
    };
    lines.extend(level(status).filter(|_| verbose));
    lines.extend(
        status
            .reserve
            .iter()
            .filter(|reserve| !reserve.outdated)
            .map(|reserve| format!("The cluster {}", reserve.text)),
    );
    lines
}

/// `Level 7; n1 has version 8, n2 has version 7`.
fn level(status: &Status) -> Option<String> {
    let mut line = format!("Level {}", status.level?);
    for (at, (node, version)) in status.versions.iter().enumerate() {
        let separator = if at == 0 { ';' } else { ',' };
        line += &format!("{separator} {node} has version {version}");
    }
    Some(line)
}

fn is_healthy(node: &NodeStatus) -> bool {
    node.online && node.connected && node.states.is_empty()
}

fn nodes(status: &Status, focus: &Focus, look: Look) -> String {
    let all = status
        .nodes
        .iter()
        .map(|node| (node, ""))
        .chain(status.remote_nodes.iter().map(|node| (node, " (remote)")));
    let wanted = all.filter(|(node, _)| focus.name.as_ref().is_none_or(|name| *name == node.name));
    let (shown, folded) =
        focus.fold(wanted.collect(), MAX_NODES, |(node, _)| is_healthy(node), look);
    let rows = shown.iter().map(|(node, kind)| {
        [node.name.clone(), node_state(node) + kind].into_iter().chain(node_load(node)).collect()
    });
    look.states(&Vec::from_iter(rows)) + &folded
}

fn resources(status: &Status, devices: bool, focus: &Focus, look: Look) -> String {
    let wanted = status.resources.iter().filter(|one| {
        let is_named =
            |name: &str| one.names().any(|own| own == name) || one.role_on(name).is_some();
        one.is_fence_device() == devices && focus.name.as_deref().is_none_or(is_named)
    });
    let unwell: Vec<&String> =
        status.all_nodes().filter(|node| !is_healthy(node)).map(|node| &node.name).collect();
    let is_healthy = |one: &&ResourceStatus| {
        let all_work = one
            .active
            .iter()
            .all(|on| on.role != "stopped" && !on.failed && !unwell.contains(&&on.node));
        all_work && !(one.active.is_empty() || one.down || one.disabled || one.unmanaged)
    };
    let (shown, folded) = focus.fold(
        wanted.collect(),
        if devices { MAX_NODES } else { MAX_RESOURCES },
        is_healthy,
        look,
    );
    tree(shown, status, look) + &folded
}

fn plan(status: &Status, verbose: bool, look: Look) -> String {
    let mut text = String::new();
    if let Some((title, details)) = plan::current(status).and_then(|plan| progress(plan, verbose)) {
        let details: String = details.iter().map(|line| look.indented().paragraph(line)).collect();
        text += &look.paragraph(&title);
        text.extend(details.lines().map(|line| format!("  {line}\n")));
    }
    text.extend(
        status
            .wanted
            .iter()
            .filter(|_| verbose)
            .map(|reason| look.paragraph(&format!("A new plan is due: {reason}"))),
    );
    text
}
