//! Finds the agents that are installed on this machine.

use std::path::Path;

use lockstep_daemon::host::agent::fence::glue;
use lockstep_daemon::host::agent::process::is_program;
use lockstep_daemon::host::agent::{Site, power};
use lockstep_model::orders::AgentName;

/// The folders in which fence agents are installed.
const FENCE_FOLDERS: [&str; 2] = ["/usr/sbin", "/usr/bin"];
/// Programs that are named like fence agents, and are none.
const NO_FENCE_AGENTS: [&str; 4] = ["fence_ack_manual", "fence_legacy", "fence_node", "fence_tool"];

/// All agents, sorted, with the bundled ones and systemd's `units`.
pub(super) fn all(site: &Site, units: Vec<String>) -> Vec<AgentName> {
    let mut found = Vec::new();
    let resource_d = site.ocf_root.join("resource.d");
    let mut add = |class: &str, provider: Option<&str>, kind: &str| {
        found.push(AgentName {
            class: class.to_owned(),
            provider: provider.map(str::to_owned),
            kind: kind.to_owned(),
        });
    };
    for provider in entries(&resource_d) {
        for kind in entries(&resource_d.join(&provider)) {
            if is_program(&resource_d.join(&provider).join(&kind)) {
                add("ocf", Some(&provider), &kind);
            }
        }
    }
    for kind in ["Dummy", "Stateful"] {
        add("ocf", Some("lockstep"), kind);
    }
    add("ocf", Some("pacemaker"), "remote");
    for folder in FENCE_FOLDERS.map(Path::new) {
        let agents = entries(folder).into_iter();
        let agents = agents.filter(|name| name.starts_with("fence_"));
        for kind in agents.filter(|name| !NO_FENCE_AGENTS.contains(&name.as_str())) {
            if is_program(&folder.join(&kind)) {
                add("stonith", None, &kind);
            }
        }
    }
    add("stonith", None, power::NAME);
    for kind in glue::installed(site.fence_folder.as_deref()) {
        add("stonith", None, &kind);
    }
    for kind in units {
        add("systemd", None, &kind);
    }
    let scripts = &site.services.init_folder;
    for kind in entries(scripts) {
        if is_program(&scripts.join(&kind)) {
            add("lsb", None, &kind);
        }
    }
    found.sort_by_key(AgentName::to_string);
    // One folder may be a link to the other.
    found.dedup();
    found
}

/// The names of visible files in a folder; none if it cannot be read.
fn entries(folder: &Path) -> Vec<String> {
    let entries = std::fs::read_dir(folder).into_iter().flatten().flatten();
    let names = entries.filter_map(|entry| entry.file_name().into_string().ok());
    names.filter(|name| !name.starts_with('.')).collect()
}
