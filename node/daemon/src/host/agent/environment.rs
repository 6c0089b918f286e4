//! The variables that agents inherit from this process: those of its unit, or of its container.

use std::ffi::{OsStr, OsString};

/// Variables for this process alone: systemd's protocols, a library that is loaded into it, and its allocator's setting.
const OWN: [&str; 8] = [
    "INVOCATION_ID",
    "JOURNAL_STREAM",
    "LD_PRELOAD",
    "MAINPID",
    "MALLOC_MMAP_THRESHOLD_",
    "NOTIFY_SOCKET",
    "SYSTEMD_EXEC_PID",
    "SHLVL",
];
/// Beginnings of further ones. An agent has its own `OCF_` and `LOCKSTEP_`; with `CIB_` its tools would work on a
/// file instead of the cluster.
const OWN_PREFIXES: [&str; 6] =
    ["CIB_", "LISTEN_", "LOCKSTEP_", "MEMORY_PRESSURE_", "OCF_", "WATCHDOG_"];

/// The environment of this process without what is for it alone.
pub(super) fn inherited() -> impl Iterator<Item = (OsString, OsString)> {
    std::env::vars_os().filter(|(name, _)| is_for_agents(name))
}

fn is_for_agents(name: &OsStr) -> bool {
    let name = name.as_encoded_bytes();
    !OWN.iter().any(|own| own.as_bytes() == name)
        && !OWN_PREFIXES.iter().any(|prefix| name.starts_with(prefix.as_bytes()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_proxy_is_for_agents_and_the_socket_of_systemd_is_not() {
        for (name, expected) in [
            ("https_proxy", true),
            ("LD_LIBRARY_PATH", true),
            ("AWS_PROFILE", true),
            ("NOTIFY_SOCKET", false),
            ("LISTEN_FDS", false),
            ("CIB_file", false),
            ("OCF_RESKEY_ip", false),
        ] {
            assert_eq!(is_for_agents(OsStr::new(name)), expected, "{name}");
        }
    }
}
