//! Problems with the shared disks through which nodes are fenced.

use std::collections::BTreeMap;

use lockstep_engine::Severity;
use lockstep_engine::parse::Document;
use lockstep_model::cluster::attributes;
use lockstep_model::sbd::{Announcement, Trouble};

use super::{Problem, listed};

/// The state of a node's disks, as far as the node has reported it.
#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct DiskState {
    pub is_watching: bool,
    pub trouble: Option<Trouble>,
}

impl DiskState {
    pub fn of(cib: &Document, node: &str) -> Self {
        let value = |name| attributes::transient(cib, node, name);
        Self {
            is_watching: value(Announcement::ATTRIBUTE).and_then(Announcement::watch_in).is_some(),
            trouble: value(Trouble::ATTRIBUTE).and_then(|text| serde_json::from_str(text).ok()),
        }
    }
}

/// The problems of these nodes. Nodes in the same state share one.
pub fn of_nodes<'n>(cib: &Document, nodes: impl Iterator<Item = &'n str>) -> Vec<Problem> {
    let mut groups: BTreeMap<DiskState, Vec<String>> = BTreeMap::new();
    for node in nodes {
        groups.entry(DiskState::of(cib, node)).or_default().push(node.to_owned());
    }
    let problems = groups.into_iter().filter_map(|(state, mut nodes)| {
        nodes.sort();
        let problem = describe(&state, &listed(&nodes))?;
        Some(Problem { nodes, ..problem })
    });
    problems.collect()
}

fn describe(state: &DiskState, nodes: &str) -> Option<Problem> {
    let headline = match &state.trouble {
        _ if !state.is_watching => format!("{nodes} cannot be fenced through the shared disks"),
        None => return None,
        Some(Trouble::Disks(missing)) => match missing.len() {
            1 => format!("A shared disk is missing on {nodes}"),
            count => format!("{count} shared disks are missing on {nodes}"),
        },
        Some(_) => format!("Fencing of {nodes} through the shared disks is at risk"),
    };
    let problem = Problem::new(Severity::Warning, headline);
    Some(match &state.trouble {
        None => problem
            .because("the disks are not watched there yet")
            .advised("only controllers watch disks, and only once all of them are upgraded"),
        Some(Trouble::DiskCount(count)) => problem
            .because(&format!("{count} disks are configured"))
            .advised("name one to three disks in the fence device's parameter `devices`"),
        Some(Trouble::Disks(missing)) => {
            let each = missing.iter().map(|(path, reason)| format!("{path}: {reason}"));
            problem
                .because(&each.collect::<Vec<_>>().join("; "))
                .advised("restore the access: fencing needs more than half of the disks")
        }
        Some(Trouble::Watchdog(reason)) => problem
            .because(&format!("the watchdog cannot be used: {reason}"))
            .advised("load its driver, and stop other programs that use it. This shows its state:")
            .helped_by("wdctl"),
        Some(Trouble::DaemonRuns) => problem
            .because("the daemon sbd runs there, and holds the watchdog")
            .advised(format!("Lockstep does its work. Do this on {nodes}, and reboot:"))
            .helped_by("systemctl disable sbd"),
        Some(Trouble::DaemonEnabled) => problem
            .because("the daemon sbd is enabled, and would take the watchdog at the next boot")
            .advised(format!("Lockstep does its work. On {nodes}:"))
            .helped_by("systemctl disable sbd"),
    })
}
