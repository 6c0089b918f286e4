//! Prepares another machine for the cluster, over SSH.

use std::io::Write;
use std::net::SocketAddr;
use std::path::Path;
use std::process::{Command, Stdio};

use lockstep_base::exit::Exit;
use lockstep_engine::explain::quoted;

use crate::cli::shared::failure::Failure;
use crate::cli::shared::output;

/// Options for OpenSSH: give up on a machine that does not answer.
const OPTIONS: [&str; 4] = ["-o", "ConnectTimeout=10", "-o", "ServerAliveInterval=15"];
/// The exit code with which `ssh` reports its own errors.
const SSH_FAILED: i32 = 255;
/// Number of lines of a failed command's output to show.
const SHOWN: usize = 6;

/// Runs a command as root, with sudo if necessary.
const AS_ROOT: &str = r#"root() { if [ "$(id -u)" = 0 ]; then "$@"; else sudo -n "$@"; fi; }"#;
/// Describes the machine, a line each.
const LOOK: &str = r#"
command -v lockstep >/dev/null || { echo missing; exit 0; }
echo "version=$(lockstep --version)"
echo "node=$(uname -n)"
config=/etc/lockstep/lockstep.toml
if root test -e $config; then echo "cluster=$(root sed -n 's/^cluster = "\(.*\)"$/\1/p' $config)"; fi"#;

/// Another machine.
pub(super) struct Remote {
    command: Vec<String>,
    host: String,
}

/// What is known about a machine.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Found {
    /// The version of its `lockstep`.
    pub(super) version: String,
    /// Its host name, which becomes the name of its node.
    pub(super) node: String,
    /// The cluster to which it belongs.
    pub(super) cluster: Option<String>,
}

impl Remote {
    /// A machine that is reached with this command and its options.
    pub(super) fn new(ssh: &str, host: &str) -> Self {
        let mut command: Vec<_> = ssh.split_whitespace().map(str::to_owned).collect();
        let program = command.first().map(Path::new);
        if program.and_then(Path::file_name).is_some_and(|name| name == "ssh") {
            command.extend(OPTIONS.map(str::to_owned));
        }
        Self { command, host: host.to_owned() }
    }

    pub(super) fn host(&self) -> &str {
        &self.host
    }

    /// Finds out whether the machine is ready.
    pub(super) fn look(&self) -> Result<Found, Failure> {
        let host = &self.host;
        let printed = self.run(LOOK, "")?;
        read(&printed).ok_or_else(|| {
            let message =
                format!("Lockstep is not installed on {host}: install the same package there");
            Failure::new(Exit::NotInstalled, message)
        })
    }

    /// Has it join the cluster. The token goes through standard input, where no other user sees it.
    pub(super) fn join(&self, token: &str, address: SocketAddr) -> Result<(), Failure> {
        let script = format!("root lockstep cluster join - --address '{address}'");
        self.run(&script, &format!("{token}\n")).map(drop)
    }

    /// Starts Lockstep with a command of its init system.
    pub(super) fn start(&self, command: &str) -> Result<(), Failure> {
        self.run(&format!("root {command}"), "").map(drop)
    }

    /// Runs a script; returns what it printed.
    fn run(&self, script: &str, input: &str) -> Result<String, Failure> {
        let Self { command, host } = self;
        let script = format!("{AS_ROOT}\n{script}");
        let Some((program, options)) = command.split_first() else {
            return Err(Failure::new(Exit::Usage, "--ssh is empty"));
        };
        let failed = |why: String| {
            let line = command.join(" ");
            let message = format!(
                "cannot reach {host}: {why}\nMake `{line} {host}` work for the user that runs this command, and run it \
                 again"
            );
            Failure::new(Exit::Unavailable, message)
        };
        let child = Command::new(program)
            .args(options)
            .arg(host)
            // The login shell there may be of any kind.
            .arg(format!("sh -c {}", quoted(&script)))
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .stderr(Stdio::piped())
            .spawn();
        let mut child = child.map_err(|error| failed(format!("{program}: {error}")))?;
        if let Some(mut pipe) = child.stdin.take() {
            // A command may end without reading it: its exit code tells.
            let _ = pipe.write_all(input.as_bytes());
        }
        let ended = child.wait_with_output().map_err(|error| failed(error.to_string()))?;
        let told = String::from_utf8_lossy(&ended.stderr);
        if ended.status.success() {
            // Remarks of Lockstep there.
            for remark in told.lines().filter_map(|line| line.strip_prefix("lockstep: ")) {
                output::remark(&format!("{host}: {remark}"));
            }
            return Ok(String::from_utf8_lossy_owned(ended.stdout));
        }
        let lines: Vec<&str> = told.lines().filter(|line| !line.trim().is_empty()).collect();
        let last = lines[lines.len().saturating_sub(SHOWN)..].join("\n");
        if ended.status.code() == Some(SSH_FAILED) {
            return Err(failed(last));
        }
        let message = format!(
            "{host}: {last}\nSolve this, and run the same command again: it continues there"
        );
        Err(Failure::new(Exit::Error, message))
    }
}

/// Reads the description of a machine; `None` if it lacks Lockstep.
fn read(printed: &str) -> Option<Found> {
    // Login scripts may print something, too.
    let value = |name: &str| {
        let mut lines = printed.lines();
        lines.find_map(|line| line.strip_prefix(name)?.strip_prefix('=')).map(str::to_owned)
    };
    let version = value("version")?;
    let version = version.split_whitespace().nth(1).unwrap_or_default().to_owned();
    Some(Found { version, node: value("node")?, cluster: value("cluster") })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_machine_describes_itself() {
        let printed =
            "Welcome!\nversion=lockstep 0.1.5 (commit 1234abcd, level 6)\nnode=n2\ncluster=shop\n";
        let found =
            Found { version: "0.1.5".into(), node: "n2".into(), cluster: Some("shop".into()) };
        assert_eq!(read(printed), Some(found));
        assert_eq!(read("missing\n"), None);
    }
}
