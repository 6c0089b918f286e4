//! Finds the packages that depend on Pacemaker, and keeps apt from removing the agents of a running cluster.
//!
//! Without its agent, a service can be neither monitored nor stopped, so its node is fenced.

use std::collections::BTreeSet;
use std::io::{self, BufRead};
use std::path::Path;
use std::process::{Command, Stdio};

use lockstep_base::exit::Exit;
use lockstep_daemon::api::client::Client;
use lockstep_daemon::host::agent::Callbacks;
use lockstep_model::cluster::view;
use lockstep_model::orders::AgentName;

use super::{Failure, Outcome};
use crate::cli::shared::arguments::ConfigFile;
use crate::cli::shared::live::Live;

/// The packages that `lockstep-tools` replaces, by their names on any distribution.
const REPLACED: [&str; 5] =
    ["corosync", "pacemaker", "pacemaker-cli", "pacemaker-cli-utils", "pcmk-cluster-manager"];

fn has_dpkg() -> bool {
    Path::new("/var/lib/dpkg/status").exists()
}

/// The command that replaces Pacemaker's packages in one step.
pub(super) fn replacement() -> &'static str {
    if has_dpkg() {
        "apt install ./lockstep-tools_*.deb"
    } else {
        "dnf install --allowerasing ./lockstep-tools-*.rpm"
    }
}

/// The command that brings Pacemaker's packages back, and keeps those that depend on them.
pub(super) fn restoration() -> String {
    let command = if has_dpkg() {
        "apt install corosync pacemaker pacemaker-cli-utils"
    } else {
        "dnf install --allowerasing corosync pacemaker pacemaker-cli"
    };
    dependents().iter().fold(command.to_owned(), |command, package| command + " " + package)
}

/// The installed packages that would be removed together with Pacemaker and Corosync.
pub(super) fn dependents() -> BTreeSet<String> {
    let all = if has_dpkg() {
        output_of(
            "dpkg-query",
            &["--show", "--showformat=${db:Status-Status} ${Package} ${Depends}\n"],
        )
    } else {
        output_of(
            "rpm",
            &["--query", "--all", "--queryformat=installed %{NAME} [%{REQUIRENAME} ]\n"],
        )
    };
    let dependent = |line: &str| {
        let mut words = line.strip_prefix("installed ")?.split([' ', ',']);
        let name = words.next().filter(|name| !REPLACED.contains(name))?;
        words.any(|needed| REPLACED.contains(&needed)).then(|| name.to_owned())
    };
    all.lines().filter_map(dependent).collect()
}

/// Reads what apt is about to do, and fails if that removes an agent of the configuration. In any doubt, apt may go on.
pub(super) fn guard_apt() -> Outcome {
    let removed = removals(io::stdin().lock());
    if removed.is_empty() {
        return Ok(());
    }
    let resources = configured_resources().unwrap_or_default();
    let mut losses = Vec::new();
    for package in &removed {
        let files = output_of("dpkg-query", &["--listfiles", package]);
        let is_lost = |end: String| files.lines().any(|file| file.ends_with(&end));
        let users = resources.iter().filter(|one| end_of_path(&one.agent).is_some_and(is_lost));
        losses.extend(
            users.map(|one| format!("\n  {package} has {}, the agent of {}", one.agent, one.id)),
        );
    }
    if losses.is_empty() {
        return Ok(());
    }
    let message = format!(
        "apt would remove agents that the cluster needs, and this node could be fenced:{}\n\
         To replace Pacemaker:    {}\n\
         To go back to Pacemaker: {}\n\
         To remove them anyway, first delete these resources, or stop Lockstep on this machine.",
        losses.concat(),
        replacement(),
        restoration()
    );
    Err(Failure::new(Exit::NotSafe, message))
}

/// The packages to be removed, from version 2 of apt's protocol for `DPkg::Pre-Install-Pkgs`.
fn removals(plan: impl BufRead) -> Vec<String> {
    let lines = plan.split(b'\n').map_while(Result::ok);
    let removal = |line: Vec<u8>| {
        let line = String::from_utf8(line).ok()?;
        Some(line.strip_suffix(" **REMOVE**")?.split(' ').next()?.to_owned())
    };
    lines.filter_map(removal).collect()
}

/// Asks the executor, which a worker has, too. `None` if none runs here.
fn configured_resources() -> Option<Vec<view::Resource>> {
    let config = ConfigFile::default().read().ok()?;
    let socket = Callbacks::below(&config.executor_dir()).socket;
    Some(view::resources(&Live::of(Client::new(socket)).ok()?.cib().ok()?))
}

/// How the path of an agent's program ends.
fn end_of_path(agent: &str) -> Option<String> {
    let AgentName { class, provider, kind } = agent.parse().ok()?;
    match provider {
        Some(provider) => Some(format!("/resource.d/{provider}/{kind}")),
        None => (class == "stonith").then(|| format!("bin/{kind}")),
    }
}

/// What a program prints; nothing if it cannot be run.
fn output_of(program: &str, arguments: &[&str]) -> String {
    let output = Command::new(program).args(arguments).stdin(Stdio::null()).output();
    output.map(|output| String::from_utf8_lossy_owned(output.stdout)).unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_upgrade_is_not_a_removal() {
        let plan = "VERSION 2\nAPT::Architecture=amd64\n\nresource-agents-paf 2.3.0-1 > - **REMOVE**\n\
                    resource-agents 1:4.12 < 1:4.16 /var/cache/apt/r.deb\nresource-agents 1:4.12 < 1:4.16 **CONFIGURE**\n";
        assert_eq!(removals(plan.as_bytes()), ["resource-agents-paf"]);
    }
}
