//! Finds what will stop working on this machine without Pacemaker, apart from the cluster's configuration.

use std::fs;
use std::path::{Path, PathBuf};

use lockstep_base::{account, bounded};
use lockstep_engine::parse::Document;
use lockstep_model::acl;

use super::packages;

/// The places in which monitoring systems and cron keep their checks.
const CHECKS: [&str; 9] = [
    "/etc/check_mk",
    "/etc/cron.d",
    "/etc/icinga2",
    "/etc/monit",
    "/etc/monit.d",
    "/etc/nagios",
    "/etc/nagios-plugins",
    "/etc/nrpe.d",
    "/etc/zabbix",
];
/// Upper bound on the files and folders that are read there.
const MAX_ENTRIES: usize = 10_000;
/// Words by which a check looks for a process.
const SEARCHES: [&str; 6] =
    ["check_procs", "check process", "pgrep", "pidof", "proc.num", "procs_"];
/// Parts of the names of Pacemaker's and Corosync's processes.
const PROCESSES: [&str; 3] = ["corosync", "crmd", "pacemaker"];
/// Exists while SELinux is enabled.
const SELINUX: &str = "/sys/fs/selinux/enforce";

/// One sentence for each such thing, with its remedy.
pub(super) fn remarks(cib: &Document) -> Vec<String> {
    let mut remarks = Vec::new();
    let dependents = Vec::from_iter(packages::dependents());
    if !dependents.is_empty() {
        remarks.push(format!(
            "these packages would be removed together with Pacemaker: {}. After the migration, replace Pacemaker in one \
             step instead: {}",
            dependents.join(", "),
            packages::replacement()
        ));
    }
    let clients = account::members(acl::CLIENT_GROUP).into_iter();
    let clients = Vec::from_iter(clients.filter(|user| !acl::is_privileged(user)));
    if !clients.is_empty() && !acl::are_in_force(cib) && !acl::trusts_client_group(cib) {
        remarks.push(format!(
            "the members of haclient ({}) will only see the state, as with crm_mon. This gives them their rights back: \
             lockstep option set trust-haclient=true",
            clients.join(", ")
        ));
    }
    remarks.extend(process_checks(CHECKS.map(PathBuf::from).into()).iter().map(|file| {
        format!(
            "{} looks for a process of Pacemaker or Corosync, and will find none. Use `lockstep status --check` there",
            file.display()
        )
    }));
    if Path::new(SELINUX).exists() {
        remarks.push("SELinux will not confine the services that Lockstep starts with OCF agents. Units stay confined".into());
    }
    remarks
}

/// The files below these folders that look for the processes of Pacemaker or Corosync.
fn process_checks(mut open: Vec<PathBuf>) -> Vec<PathBuf> {
    let has_any = |line: &str, words: &[&str]| words.iter().any(|word| line.contains(word));
    let is_check = |line: &str| {
        !line.trim_start().starts_with('#') && has_any(line, &SEARCHES) && has_any(line, &PROCESSES)
    };
    let mut found = Vec::new();
    for _ in 0..MAX_ENTRIES {
        let Some(path) = open.pop() else { break };
        open.extend(fs::read_dir(&path).into_iter().flatten().flatten().map(|entry| entry.path()));
        if path.is_file() && bounded::text(&path).is_ok_and(|text| text.lines().any(is_check)) {
            found.push(path);
        }
    }
    found.sort();
    found
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_check_of_a_process_is_found_and_a_call_of_a_tool_is_not() {
        let folder = tempfile::tempdir().unwrap();
        let file = |name| folder.path().join("nrpe.d").join(name);
        fs::create_dir(file("")).unwrap();
        fs::write(file("process"), "command[a]=check_procs -c 1: -C pacemakerd\n").unwrap();
        fs::write(file("tool"), "# pgrep corosync\ncommand[b]=corosync-cfgtool -s\n").unwrap();
        assert_eq!(process_checks(vec![folder.path().into()]), [file("process")]);
    }
}
