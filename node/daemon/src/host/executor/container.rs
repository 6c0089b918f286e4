//! Files that make the executor in a container a node of the cluster.
//!
//! A bundle's container runs `pacemaker-remoted`, and gets the key by which that is known. Instead of the
//! key it gets this program by that name, and a folder that makes it a node ([`guest`]): people's images stay as
//! they are. The plan says what Pacemaker would do; this is added where it is done.

use std::path::{Path, PathBuf};

use lockstep_base::lock::{FolderLock, LockError};
use lockstep_model::orders::{Operation, Outcome, ResultCode, Status};

use super::relay::Relay;
use crate::host::agent::Site;
use crate::host::blocking::may_block;
use crate::host::fabric::{Answer, Asked};
use crate::host::security::guest;

/// The options of a container, as its agent takes them.
const OPTIONS: &str = "run_opts";
/// The mount of Pacemaker's key: only containers with an executor in them get it.
const KEY: &str = " -v /etc/pacemaker/authkey:/etc/pacemaker/authkey";
/// The program that is run in a container; the command line knows it by that name.
const PROGRAM: &str = "/usr/sbin/pacemaker-remoted";

/// Agents split options at spaces, and container programs mounts at colons.
const UNFIT: &str = "the path of Lockstep's program or data cannot be in a container's options: use letters and digits";

/// Makes containers nodes.
#[derive(Clone)]
pub(super) struct Containers {
    /// The folder that holds one for each container.
    folder: PathBuf,
    /// Path of this program.
    program: PathBuf,
    relay: Relay,
    /// Whether nothing real is started.
    stand_in: bool,
}

impl Containers {
    pub(super) fn new(folder: PathBuf, site: &Site, relay: Relay) -> Self {
        Self { folder, program: site.program.clone(), relay, stand_in: site.stand_in }
    }

    /// Whether an operation starts a container with an executor in it.
    pub(super) fn is_asked_for(&self, operation: &Operation) -> bool {
        let options = operation.parameter(OPTIONS);
        !self.stand_in
            && operation.task == "start"
            && options.is_some_and(|options| options.contains(KEY))
    }

    /// The same operation, by which the container gets what makes it a node.
    pub(super) async fn furnish(&self, mut operation: Operation) -> Result<Operation, Outcome> {
        let container = operation.resource.clone();
        let folder = self.folder.join(&container);
        let failed = |why: String| {
            let reason = format!("{container} cannot be made a node: {why}");
            Outcome::new(ResultCode::UNKNOWN_ERROR, Status::Done, reason)
        };
        let mounts = self.mounts(&folder).map_err(failed)?;
        match may_block(|| FolderLock::take(&guest::executor_folder(&folder))) {
            // The executor in the container has it, so that one runs: its agent will find out.
            Err(LockError::Taken { .. }) => {}
            Err(error) => return Err(failed(error.to_string())),
            Ok(lock) => {
                drop(lock);
                let furnished = guest::furnish(&folder, &container, |asked| self.ask(asked)).await;
                furnished.map_err(|error| failed(error.to_string()))?;
            }
        }
        let options = operation.parameters.iter_mut();
        for (_, text) in options.filter(|(name, _)| name == OPTIONS) {
            *text = text.replacen(KEY, &mounts, 1);
        }
        Ok(operation)
    }

    async fn ask(&self, asked: Asked) -> Result<Vec<u8>, String> {
        match self.relay.ask(asked).await {
            Answer { code: 200, body } => Ok(body),
            refusal => Err(refusal.reason()),
        }
    }

    /// The options that are in the key's place.
    fn mounts(&self, folder: &Path) -> Result<String, String> {
        let mut mounts = String::new();
        let all = [
            (self.program.as_path(), PROGRAM, "ro"),
            // With SELinux in force, only this container may use it.
            (folder, guest::FOLDER, "Z"),
        ];
        for (source, target, options) in all {
            let plain = |c: char| c.is_ascii_alphanumeric() || "/._-+@%".contains(c);
            let source = source.to_str().filter(|path| path.chars().all(plain));
            let source = source.ok_or(UNFIT)?;
            mounts += &format!(" -v {source}:{target}:{options}");
        }
        Ok(mounts)
    }
}

#[cfg(test)]
mod tests;
