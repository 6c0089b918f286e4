//! `lockstep manual`: writes man pages and shell completions, generated from the commands.

use std::path::{Path, PathBuf};
use std::{fs, io};

use clap_complete::Shell;
use lockstep_base::exit::Exit;

use crate::cli::shared::failure::{Failure, Outcome};
use crate::cli::shared::output;

#[cfg(test)]
mod reference_tests;
#[cfg(test)]
mod tests;

const PROGRAM: &str = "lockstep";
const PAGES: &str = "share/man/man1";
/// Where each shell looks for installed completions.
const COMPLETIONS: [(Shell, &str); 3] = [
    (Shell::Bash, "share/bash-completion/completions/lockstep"),
    (Shell::Fish, "share/fish/vendor_completions.d/lockstep.fish"),
    (Shell::Zsh, "share/zsh/site-functions/_lockstep"),
];

/// Write man pages, and completions for bash, fish and zsh
#[derive(Debug, clap::Args)]
#[command(after_help = "Examples:\n  \
    lockstep manual /usr/local   for all users of this machine\n  \
    lockstep manual ~/.local     for yourself")]
pub(crate) struct Args {
    /// Folder to write to; the files go below share/, where man and the shells look for them
    folder: PathBuf,
}

pub(crate) fn run(arguments: &Args, program: clap::Command) -> Outcome {
    let folder = &arguments.folder;
    write(folder, program).map_err(|error| {
        let exit = match error.kind() {
            io::ErrorKind::PermissionDenied => Exit::NoPermission,
            _ => Exit::CannotCreate,
        };
        Failure::new(exit, format!("{}: {error}", folder.display()))
    })?;
    output::print(&format!(
        "`man {PROGRAM}` and completions are in {}\n",
        folder.join("share").display()
    ))
}

fn write(folder: &Path, program: clap::Command) -> io::Result<()> {
    let pages = folder.join(PAGES);
    fs::create_dir_all(&pages)?;
    clap_mangen::generate_to(program.clone(), pages)?;
    for (shell, place) in COMPLETIONS {
        let path = folder.join(place);
        if let Some(folder) = path.parent() {
            fs::create_dir_all(folder)?;
        }
        let mut text = Vec::new();
        clap_complete::generate(shell, &mut program.clone(), PROGRAM, &mut text);
        fs::write(path, text)?;
    }
    Ok(())
}
