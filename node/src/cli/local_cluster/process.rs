//! Starts the processes of a local cluster.

use std::fs::File;
use std::io::PipeReader;
use std::os::unix::process::{CommandExt, ExitStatusExt};
use std::path::PathBuf;
use std::process::{Child, Command, ExitStatus, Stdio};

use lockstep_base::exit::Exit;

use super::LocalClusterError;

/// A process of the cluster, which may be running.
#[derive(Debug)]
pub(super) struct Process {
    /// The command of `lockstep` that it runs.
    pub(super) command: &'static str,
    pub(super) config: PathBuf,
    pub(super) log: PathBuf,
    pub(super) child: Option<Child>,
}

impl Process {
    /// Whether the process has ended by itself since the last call, and how.
    pub(super) fn ended(&mut self) -> Option<Ending> {
        let status = self.child.as_mut()?.try_wait().ok()??;
        self.child = None;
        Some(Ending(status))
    }
}

/// What all processes have in common.
#[derive(Debug)]
pub(super) struct Launcher {
    pub(super) program: PathBuf,
    /// The standard input of all processes. They exit when its other end closes.
    pub(super) lifeline_end: PipeReader,
}

impl Launcher {
    pub(super) fn start(&self, process: &mut Process) -> Result<(), LocalClusterError> {
        let child = self.spawn(process).map_err(|error| {
            let text = format!("cannot start `lockstep {}`: {error}", process.command);
            LocalClusterError::new(Exit::OsError, text)
        })?;
        process.child = Some(child);
        Ok(())
    }

    fn spawn(&self, process: &Process) -> std::io::Result<Child> {
        let log = File::options().create(true).append(true).open(&process.log)?;
        Command::new(&self.program)
            .arg(process.command)
            .arg("--config")
            .arg(&process.config)
            .arg("--exit-with-stdin")
            .stdin(Stdio::from(self.lifeline_end.try_clone()?))
            .stdout(Stdio::from(log.try_clone()?))
            .stderr(Stdio::from(log))
            // Ctrl-C is for this process, which stops the others in order.
            .process_group(0)
            .spawn()
    }
}

/// How a process ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Ending(ExitStatus);

impl Ending {
    /// Whether the process itself reported an error. One that was killed reports nothing.
    #[must_use]
    pub fn is_error(self) -> bool {
        self.0.code().is_some_and(|code| code != 0)
    }
}

impl std::fmt::Display for Ending {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match (self.0.signal(), self.0.code()) {
            (Some(9), _) => f.write_str("it was killed"),
            (Some(signal), _) => write!(f, "it was ended by signal {signal}"),
            (_, Some(code)) => write!(f, "it ended with code {code}"),
            _ => f.write_str("it ended"),
        }
    }
}
