//! Moves the daemons that Pacemaker's agents have started into the scopes of their resources.
//!
//! They would stay in the control group of Pacemaker's unit, where neither `lockstep-kill` nor the search for processes
//! that outlive a stop would find them.

use std::fs;
use std::time::Duration;

use lockstep_base::process::Process;
use lockstep_daemon::host::agent::Agents;
use lockstep_engine::parse::Document;
use lockstep_model::cluster::base_name;
use lockstep_model::cluster::view::{self, Resource};

use super::Outcome;
use crate::cli::shared::process::runtime;
use crate::cli::shared::{agents, output};

/// The end of the path of Pacemaker's control group.
const GROUP: &str = "/pacemaker.service";
/// The variable in which an agent gets the name of its resource.
const INSTANCE: &str = "OCF_RESOURCE_INSTANCE=";
/// Time limit for systemd to move one daemon.
const MOVE_TIME: Duration = Duration::from_secs(10);

/// Adopts what is left in the control group of a Pacemaker that has ended. A daemon that stays there runs on unharmed.
pub(super) fn adopt(cib: &Document, node: &str) -> Outcome {
    let mut here = view::resources(cib);
    here.retain(|resource| resource.active.iter().any(|active| active.node == node));
    let (runtime, agents) = (runtime(1)?, Agents::new(agents::site()?));
    for daemon in daemons() {
        let program = read(daemon.id, "comm").trim_end().to_owned();
        let is_adopted = owner(&read(daemon.id, "environ"), &program, &here).is_some_and(|id| {
            let moved = async { tokio::time::timeout(MOVE_TIME, agents.adopt(&id, daemon)).await };
            runtime.block_on(moved).unwrap_or(false)
        });
        if !is_adopted && daemon.is_running() {
            output::remark(&format!(
                "{program} (process {}) stays in the control group of pacemaker.service. lockstep-kill misses it until \
                 its resource is restarted",
                daemon.id
            ));
        }
    }
    Ok(())
}

/// The processes in Pacemaker's control group whose parents are elsewhere.
fn daemons() -> Vec<Process> {
    let is_left = |id: &u32| read(*id, "cgroup").lines().any(|line| line.ends_with(GROUP));
    let entries = fs::read_dir("/proc").into_iter().flatten().flatten();
    let ids = entries.filter_map(|entry| entry.file_name().to_str()?.parse().ok());
    let left = ids.filter(is_left).map(Process::of);
    left.filter(|process| !process.parent().is_some_and(|parent| is_left(&parent))).collect()
}

fn read(process: u32, file: &str) -> String {
    String::from_utf8_lossy(&fs::read(format!("/proc/{process}/{file}")).unwrap_or_default())
        .into_owned()
}

/// The resource of a daemon. Some daemons overwrite their environment, as nginx does: then it is the only resource whose
/// agent is named like the program.
fn owner(environment: &str, program: &str, running: &[Resource]) -> Option<String> {
    if let Some(id) = environment.split('\0').find_map(|variable| variable.strip_prefix(INSTANCE)) {
        return running.iter().any(|one| one.id == base_name(id)).then(|| id.to_owned());
    }
    let is_namesake = |one: &&Resource| one.agent.rsplit(':').next() == program.split('-').next();
    match Vec::from_iter(running.iter().filter(is_namesake))[..] {
        [only] => Some(only.id.clone()),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_daemon_is_only_given_to_a_resource_that_is_certain() {
        let running = [("db", "pgsqlms"), ("cache", "redis"), ("a", "nginx"), ("b", "nginx")].map(
            |(id, agent)| Resource {
                id: id.into(),
                agent: format!("ocf:heartbeat:{agent}"),
                active: Vec::new(),
                parents: Vec::new(),
                disabled: false,
                unmanaged: false,
            },
        );
        for (environment, program, expected) in [
            ("A=1\0OCF_RESOURCE_INSTANCE=db\0", "postgres", Some("db")),
            ("OCF_RESOURCE_INSTANCE=deleted\0", "redis-server", None),
            ("", "redis-server", Some("cache")),
            ("", "nginx", None),
        ] {
            assert_eq!(owner(environment, program, &running).as_deref(), expected, "{program}");
        }
    }
}
