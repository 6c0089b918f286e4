//! Calls plug-ins of cluster-glue, such as `external/ipmi`, through its program `stonith`.
//!
//! As with Pacemaker's `fence_legacy`, parameters are variables of the environment. The plug-in gets the node's own
//! name, whatever `pcmk_host_map` says.

use std::ffi::OsString;
use std::path::{Path, PathBuf};

use lockstep_model::orders::{Device, Operation, Outcome, TARGET};

use super::input::is_for_cluster;
use crate::host::agent::metadata::{Action, Metadata};

/// The program that loads plug-ins.
pub(super) const PROGRAM: &str = "stonith";
/// The folders in which distributions install plug-ins.
const FOLDERS: [&str; 2] = ["/usr/lib/stonith/plugins", "/usr/lib64/stonith/plugins"];
/// The kinds of plug-ins: the beginning of their names, their folder, and what surrounds the name in a file's.
const FAMILIES: [(&str, &str, &str, &str); 3] = [
    ("external/", "external", "", ""),
    ("rhcs/", "rhcs", "fence_", ""),
    ("", "stonith2", "", ".so"),
];

/// Whether the type of a fence device names a plug-in rather than a fence agent.
pub(super) fn is_plugin(kind: &str) -> bool {
    !kind.starts_with("fence_")
}

/// The names of the installed plug-ins. `extra` is searched besides the system's folders.
pub fn installed(extra: Option<&Path>) -> Vec<String> {
    let mut found = Vec::new();
    for root in extra.map(Path::to_owned).into_iter().chain(FOLDERS.map(PathBuf::from)) {
        for (family, folder, prefix, suffix) in FAMILIES {
            let files = std::fs::read_dir(root.join(folder)).into_iter().flatten().flatten();
            found.extend(files.filter_map(|file| {
                let file = file.file_name();
                let name = file.to_str()?.strip_circumfix(prefix, suffix)?;
                Some(format!("{family}{name}"))
            }));
        }
    }
    // These two only load the others.
    found.retain(|name| name != "external" && name != "rhcs");
    found
}

/// The actions of every plug-in; its own metadata lists those of a resource instead. `status` is left out because it
/// is about the device, and would make every node seem to be within reach.
pub(super) fn abilities() -> Metadata {
    let action = |name: &str| Action { name: name.to_owned(), ..Action::default() };
    let actions = ["reboot", "off", "on", "list", "monitor"].map(action).to_vec();
    Metadata { actions, ..Metadata::default() }
}

/// The arguments of [`PROGRAM`] for an action.
pub(super) fn arguments(operation: &Operation, action: &str) -> Result<Vec<OsString>, Outcome> {
    let switch = |how| match Device::new(&operation.parameters).last(TARGET) {
        Some(target) if !target.starts_with('-') => Ok(vec!["-E", "-T", how, target]),
        _ => Err(Outcome::error(format!("'{action}' needs a node: add {TARGET}=NODE"))),
    };
    let rest = match action {
        "metadata" => vec!["-m"],
        "list" => vec!["-E", "-l"],
        "monitor" | "status" | "validate-all" => vec!["-E", "-S"],
        "reboot" | "reset" => switch("reset")?,
        "off" | "poweroff" => switch("off")?,
        "on" => switch("on")?,
        _ => return Err(Outcome::not_supported(format!("plug-ins have no action '{action}'"))),
    };
    Ok(["-t", &operation.agent.kind].into_iter().chain(rest).map(OsString::from).collect())
}

/// The device's parameters as variables.
pub(super) fn environment(operation: &Operation) -> impl Iterator<Item = (OsString, OsString)> {
    let is_passed = |name: &str| {
        !is_for_cluster(name) && !["action", "plug", ""].contains(&name) && !name.contains('=')
    };
    let passed = operation.parameters.iter().filter(move |(name, _)| is_passed(name));
    passed.map(|(name, value)| (name.into(), value.into()))
}
