//! The variables `CIB_file` and `CIB_shadow`, which name a file to work on instead of the cluster.

use std::path::{Path, PathBuf};

use clap::Parser as _;
use lockstep_base::exit::Exit;
use lockstep_daemon::server::daemon::copies::CIBS;

use crate::cli::shared::failure::Failure;

/// A file to use instead of the cluster.
#[derive(Clone, Debug, clap::Parser)]
pub(crate) struct Instead {
    /// A file.
    #[arg(long, env = "CIB_file", hide = true)]
    pub(crate) cib_file: Option<PathBuf>,
    /// The name of a trial configuration.
    #[arg(long, env = "CIB_shadow", hide = true)]
    pub(crate) cib_shadow: Option<String>,
    /// The folder of trial configurations.
    #[arg(long, env = "CIB_shadow_dir", hide = true)]
    shadow_folder: Option<PathBuf>,
    #[arg(long, env = "HOME", hide = true)]
    home: Option<PathBuf>,
}

impl Instead {
    /// For commands that have no options for this.
    pub(crate) fn from_environment() -> Result<Self, Failure> {
        Self::try_parse_from([""]).map_err(|error| Failure::new(Exit::Usage, error))
    }

    /// The file to work on, if there is one.
    pub(crate) fn file(&self) -> Option<PathBuf> {
        let shadow = self.shadow().map(|name| self.shadow_file(name));
        shadow.or_else(|| {
            let file = self.cib_file.clone();
            file.filter(|file| !file.as_os_str().is_empty())
        })
    }

    pub(crate) fn shadow(&self) -> Option<&str> {
        self.cib_shadow.as_deref().filter(|name| !name.is_empty())
    }

    /// The file of a trial configuration, where crmsh looks for it, too: root's are in Pacemaker's
    /// folder.
    pub(crate) fn shadow_file(&self, name: &str) -> PathBuf {
        let is_root = rustix::process::geteuid().is_root();
        let folder = match (&self.shadow_folder, &self.home) {
            (Some(folder), _) if !folder.as_os_str().is_empty() => folder.clone(),
            (_, Some(home)) if !is_root => home.join(".cib"),
            _ => CIBS.into(),
        };
        folder.join(format!("shadow.{name}"))
    }
}

/// The error of a request that only a cluster can answer.
pub(crate) fn needs_cluster(file: &Path) -> Failure {
    let file = file.display();
    let message =
        format!("this needs a cluster, and CIB_file or CIB_shadow says to work on {file}");
    Failure::new(Exit::Usage, message)
}
