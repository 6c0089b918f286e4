//! `lockstep tools`: puts the tools where people's programs look for them, and takes them away
//! again.

use std::fs;
use std::io::ErrorKind;
use std::os::unix::fs::symlink;
use std::path::{Path, PathBuf};

use lockstep_base::exit::Exit;
use lockstep_daemon::host::agent::TOOLS;
use lockstep_daemon::server::daemon::copies::{
    self, COROSYNC, DAEMONS, FOLDERS, TOOLS_FOLDER, is_daemon, is_link_to_lockstep,
};

use super::corosync::Membership;
use crate::cli::shared::arguments::Target;
use crate::cli::shared::failure::{Failure, Outcome};
use crate::cli::shared::live::Live;
use crate::cli::shared::output;

#[cfg(test)]
mod tests;

/// Install drop-in replacements for Pacemaker's commands (crm_mon, cibadmin, …)
#[derive(Debug, clap::Args)]
#[command(after_help = "Examples:\n  \
    lockstep tools install         links in /usr/sbin, and what programs read besides\n  \
    lockstep tools install ~/bin   links there only\n  \
    lockstep tools remove          takes all of that away again")]
pub(crate) struct Args {
    #[command(subcommand)]
    command: Command,
}

#[derive(Debug, clap::Subcommand)]
enum Command {
    /// Make a link to this program for each tool; those that are there must be links to it
    #[command(after_help = "Example: lockstep tools install")]
    Install {
        /// Where to; if not given, /usr/sbin, with /etc/corosync/corosync.conf for programs that
        /// read it
        folder: Option<PathBuf>,
        #[command(flatten)]
        target: Target,
    },
    /// Take them away again
    #[command(after_help = "Example: lockstep tools remove")]
    Remove {
        /// From where; /usr/sbin if not given
        folder: Option<PathBuf>,
    },
    /// List them
    #[command(after_help = "Example: lockstep tools list")]
    List,
}

pub(crate) fn run(arguments: Args) -> Outcome {
    match arguments.command {
        Command::Install { folder, target } => install(folder, &target),
        Command::Remove { folder } => remove(folder),
        Command::List => {
            let lines = TOOLS.iter().map(|name| format!("{name}\n"));
            output::print(&lines.collect::<String>())
        }
    }
}

/// All links that belong into a folder, or into those of the system.
fn links(folder: Option<&Path>) -> Vec<PathBuf> {
    let all = TOOLS.iter().flat_map(|name| {
        let folders = match folder {
            Some(folder) => vec![folder],
            None if is_daemon(name) => DAEMONS.map(Path::new).to_vec(),
            None => vec![Path::new(TOOLS_FOLDER)],
        };
        folders.into_iter().map(move |folder| folder.join(name))
    });
    all.collect()
}

fn program() -> Result<PathBuf, Failure> {
    std::env::current_exe()
        .map_err(|error| Failure::new(Exit::OsError, format!("cannot find myself: {error}")))
}

fn failed(path: &Path, error: &std::io::Error) -> Failure {
    let exit = match error.kind() {
        ErrorKind::PermissionDenied => Exit::NoPermission,
        _ => Exit::CannotCreate,
    };
    Failure::new(exit, format!("{}: {error}", path.display()))
}

fn install(folder: Option<PathBuf>, target: &Target) -> Outcome {
    let program = program()?;
    let links = links(folder.as_deref());
    // Nothing is changed unless all can be.
    let foreign =
        links.iter().find(|path| path.symlink_metadata().is_ok() && !is_link_to_lockstep(path));
    if let Some(path) = foreign {
        let message = format!(
            "{} is there, and is not Lockstep's: it is left alone\n\
             Install the package lockstep-tools instead: it replaces Pacemaker, and keeps the agents that depend on it.",
            path.display()
        );
        return Err(Failure::new(Exit::Exists, message));
    }
    for path in &links {
        if let Some(folder) = path.parent() {
            fs::create_dir_all(folder).map_err(|error| failed(folder, &error))?;
        }
        if path.symlink_metadata().is_ok() {
            fs::remove_file(path).map_err(|error| failed(path, &error))?;
        }
        symlink(&program, path).map_err(|error| failed(path, &error))?;
    }
    output::print(&format!("{} tools are installed\n", links.len()))?;
    match folder {
        Some(_) => Ok(()),
        None => install_files(target),
    }
}

/// Makes the files and folders that programs expect.
fn install_files(target: &Target) -> Outcome {
    for folder in FOLDERS.map(Path::new) {
        fs::create_dir_all(folder).map_err(|error| failed(folder, &error))?;
    }
    let path = Path::new(COROSYNC);
    if path.exists() && !copies::are_kept() {
        return output::print(&format!("{COROSYNC} is there, and is left as it is\n"));
    }
    match Live::new(target).and_then(|live| Membership::ask(&live)) {
        Ok(membership) => {
            let text = membership.configuration();
            fs::write(path, text).map_err(|error| failed(path, &error))?;
            output::print(&format!("{COROSYNC} names the members, for programs that read it\n"))
        }
        Err(Failure { message, .. }) => output::print(&format!(
            "{COROSYNC} is not written, before a cluster runs here ({message})\n"
        )),
    }
}

fn remove(folder: Option<PathBuf>) -> Outcome {
    let mut removed = 0;
    for path in links(folder.as_deref()) {
        if is_link_to_lockstep(&path) {
            fs::remove_file(&path).map_err(|error| failed(&path, &error))?;
            removed += 1;
        }
    }
    if folder.is_none() {
        copies::remove().map_err(|error| failed(Path::new(COROSYNC), &error))?;
    }
    output::print(&format!("{removed} tools are removed\n"))
}
