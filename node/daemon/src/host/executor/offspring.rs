//! Finds the processes that one run of an agent has started.
//!
//! A daemon leaves its agent's process group and loses its parent. Under systemd it stays in the agent's scope. Otherwise
//! it is known by what it inherits: the agent's variables, unless it overwrites them, and a [`mark`], unless `su` resets
//! that. A process that systemd or a container runtime has taken over has another control group, and is left to them.

use std::collections::BTreeMap;
use std::path::Path;

use lockstep_base::process::Process;
use lockstep_model::known_agents::SHARED_DAEMONS;
use rustix::process::{Pid, Resource, Rlimit, prlimit};

use super::logins::session_in;

/// Number of bits that the kernel's process ids have at most.
const ID_BITS: u32 = 22;

/// What the processes of one run have in common.
pub(super) struct Origin {
    pub agent: Process,
    /// The scope that the agent gets under systemd.
    pub scope: String,
    /// The entries of the agent's environment that no other run has together.
    pub variables: Vec<Vec<u8>>,
}

/// What a process is to a run.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Kinship {
    Own,
    /// The run has started it, but other services may depend on it.
    Shared,
}

/// Writes an agent's identity into its limit on file locks. All descendants inherit that limit, and Linux ignores it.
pub(super) fn mark(agent: Process) {
    let limit = Rlimit { current: Some(mark_of(agent)), maximum: None };
    if let Some(id) = Pid::from_raw(agent.id.cast_signed()) {
        // The agent may have ended already.
        let _ = prlimit(Some(id), Resource::Locks, limit);
    }
}

/// The process id of the agent whose mark a process has.
pub(super) fn agent_of(id: u32) -> Option<u32> {
    mark_on(id).map(|mark| (mark % (1 << ID_BITS)) as u32)
}

fn mark_of(agent: Process) -> u64 {
    (agent.started << ID_BITS) | u64::from(agent.id)
}

fn mark_on(id: u32) -> Option<u64> {
    let limits = read(id, "limits");
    let values = limits.lines().find_map(|line| line.strip_prefix("Max file locks"))?;
    values.split_whitespace().next()?.parse().ok()
}

impl Origin {
    /// The living processes of the run that serve nothing else. `known` have been traced to the run before.
    pub(super) fn offspring(&self, known: &[Process]) -> Vec<Process> {
        let found = self.search(known);
        // A process that forks and ends during a search hides its child from that search.
        if found.is_empty() { self.search(known) } else { found }
    }

    fn search(&self, known: &[Process]) -> Vec<Process> {
        let mut younger = Vec::from_iter(Process::all().filter(|it| {
            it.started >= self.agent.started && it.id != std::process::id() && !it.has_ended()
        }));
        // Parents come before their children.
        younger.sort_by_key(|it| (it.started, it.id));
        let (home, mut family) = (read(std::process::id(), "cgroup"), BTreeMap::new());
        for process in &younger {
            let of_parent = process.parent().and_then(|parent| family.get(&parent).copied());
            let groups = read(process.id, "cgroup");
            let is_unclaimed = groups == home || session_in(&groups).is_some();
            let is_related = known.contains(process)
                || groups.contains(&format!("/{}", self.scope))
                || is_unclaimed && (of_parent.is_some() || self.is_inherited_by(process.id));
            if is_related {
                let is_shared = of_parent == Some(Kinship::Shared) || serves_machine(process.id);
                family.insert(process.id, if is_shared { Kinship::Shared } else { Kinship::Own });
            }
        }
        younger.retain(|it| family.get(&it.id) == Some(&Kinship::Own));
        younger
    }

    fn is_inherited_by(&self, id: u32) -> bool {
        mark_on(id) == Some(mark_of(self.agent)) || {
            let environment = std::fs::read(format!("/proc/{id}/environ")).unwrap_or_default();
            let has = |entry: &Vec<u8>| environment.split(|byte| *byte == 0).any(|it| it == entry);
            self.variables.iter().all(has)
        }
    }
}

/// Whether a process is a shared daemon, or the FUSE helper of a file system that is still mounted.
fn serves_machine(id: u32) -> bool {
    let files = std::fs::read_dir(format!("/proc/{id}/fd")).into_iter().flatten().flatten();
    let mut targets = files.filter_map(|file| std::fs::read_link(file.path()).ok());
    SHARED_DAEMONS.contains(&read(id, "comm").trim_end())
        || targets.any(|target| target == Path::new("/dev/fuse"))
            && names_fuse_mount(&read(id, "cmdline"), &read(std::process::id(), "mounts"))
}

/// Whether an argument in the text of `/proc/ID/cmdline` is the folder of a FUSE mount.
fn names_fuse_mount(arguments: &str, mounts: &str) -> bool {
    let mut folders = mounts.lines().filter_map(|line| {
        let mut fields = line.split(' ').skip(1);
        let (folder, kind) = (fields.next()?, fields.next()?);
        kind.starts_with("fuse").then(|| folder.replace("\\040", " "))
    });
    folders.any(|folder| arguments.split(['\0', '=']).any(|it| Path::new(it) == Path::new(&folder)))
}

fn read(id: u32, name: &str) -> String {
    String::from_utf8_lossy(&std::fs::read(format!("/proc/{id}/{name}")).unwrap_or_default()).into()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_fuse_helper_is_only_needed_while_its_folder_is_mounted() {
        let mounts = "/dev/sda /srv ext4 rw 0 0\nn1:/v /mnt/my\\040files fuse.glusterfs rw 0 0\n";
        for (arguments, is_needed) in [
            ("glusterfs\0--volfile-id=/v\0/mnt/my files/\0", true),
            ("helper\0--mount=/mnt/my files\0", true),
            ("glusterfs\0/mnt/other\0", false),
            ("ntfs-3g\0/dev/sdb\0/srv\0", false),
        ] {
            assert_eq!(names_fuse_mount(arguments, mounts), is_needed, "{arguments}");
        }
    }
}
