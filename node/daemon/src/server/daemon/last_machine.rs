//! Notes the machine on which a controller has last taken part, so that it notices a copy of its data folder.

use std::path::{Path, PathBuf};
use std::time::Duration;

use lockstep_consensus::durable::{self, Access};

use crate::host::blocking::may_block;
use crate::host::executor::boot;
use crate::server::driver::{Asker, CoreHandle};

/// Time between two looks whether this machine has become its node.
const POLL: Duration = Duration::from_millis(500);

pub(super) struct LastMachine {
    pub(super) path: PathBuf,
    /// `None` for a new folder, one of an earlier release, or one that an operator vouches for.
    noted: Option<u64>,
    present: u64,
}

impl LastMachine {
    pub(super) fn read(data_dir: &Path) -> Self {
        let path = data_dir.join("machine");
        let text = std::fs::read_to_string(&path).unwrap_or_default();
        Self { path, noted: parse(&text), present: boot::machine(false) }
    }

    pub(super) fn is_another(&self) -> bool {
        self.noted.is_some_and(|noted| noted != self.present)
    }

    /// Notes this machine. Another machine's note stays until this one is the node: a copy may yet be dismissed.
    pub(super) async fn update(self, node: String, core: CoreHandle) {
        while self.is_another() && !self.is_accepted(node.clone(), &core).await {
            tokio::time::sleep(POLL).await;
        }
        may_block(|| self.write());
    }

    async fn is_accepted(&self, node: String, core: &CoreHandle) -> bool {
        let machine = self.present;
        core.behind(Asker::Operator).await.is_none()
            && core.ask(move |view| view.cluster().has_other_machine(&node, machine)).await
                == Some(false)
    }

    fn write(&self) {
        // Twice, so that a damaged file does not name another machine.
        let text = format!("{0} {0}\n", self.present);
        if self.noted != Some(self.present)
            && let Err(error) = durable::replace(&self.path, text.as_bytes(), Access::Shared)
        {
            tracing::warn!(%error, path = %self.path.display(), "cannot note this machine's identity");
        }
    }
}

fn parse(text: &str) -> Option<u64> {
    let (first, second) = text.trim_end().split_once(' ')?;
    first.parse().ok().filter(|_| first == second)
}
