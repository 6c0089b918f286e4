//! Writes the files of a local cluster's nodes: configurations, certificates and the first CIB.

use std::net::SocketAddr;
use std::path::{Path, PathBuf};

use lockstep_consensus::tls::Authority;
use lockstep_daemon::host::config::{AgentSettings, Config, ControllerAddress};
use lockstep_daemon::host::security;
use lockstep_daemon::host::security::files::Files;
use lockstep_engine::parse::escape_attribute;

use super::Process;
use super::cluster::{FOLDER, LocalClusterConfig};

/// What the files of all nodes have in common.
pub(super) struct NodeFiles<'c> {
    folder: &'c Path,
    cluster: &'c LocalClusterConfig,
    controllers: &'c [ControllerAddress],
    first_cib: PathBuf,
    authority: Authority,
    /// The time from which certificates are valid, in seconds since the epoch.
    now: i64,
}

impl<'c> NodeFiles<'c> {
    /// Writes the first CIB, and founds the cluster's certificate authority.
    pub(super) fn begin(
        folder: &'c Path,
        cluster: &'c LocalClusterConfig,
        controllers: &'c [ControllerAddress],
        now: i64,
    ) -> std::io::Result<Self> {
        let first_cib = folder.join("cluster.xml");
        let mut place = String::new();
        escape_attribute(&folder.to_string_lossy(), &mut place);
        lockstep_base::private::write(&first_cib, cluster.cib.replace(FOLDER, &place))?;
        let authority =
            security::files::found(&cluster.name, now).map_err(std::io::Error::other)?;
        Ok(Self { folder, cluster, controllers, first_cib, authority, now })
    }

    /// Writes the files of a process that runs `command`.
    pub(super) fn process(
        &self,
        command: &'static str,
        node: &str,
        api: SocketAddr,
        executor: bool,
    ) -> std::io::Result<Process> {
        let config = self.config(node, api, executor);
        std::fs::create_dir_all(&config.data_dir)?;
        let id = config.controller().map(|controller| controller.id);
        Files::of_config(&config)
            .admit_by(&self.authority, &config.node, id, self.now)
            .map_err(std::io::Error::other)?;
        let path = config.data_dir.join("lockstep.toml");
        std::fs::write(&path, toml::to_string(&config).map_err(std::io::Error::other)?)?;
        let log = config.data_dir.join(format!("{command}.log"));
        Ok(Process { command, config: path, log, child: None })
    }

    fn config(&self, node: &str, api: SocketAddr, executor: bool) -> Config {
        let defaults = AgentSettings::default();
        Config {
            cluster: self.cluster.name.clone(),
            node: node.to_owned(),
            data_dir: self.folder.join(node),
            api,
            metrics: None,
            page: None,
            page_certificate: None,
            page_key: None,
            executor,
            witness: false,
            first_cib: Some(self.first_cib.clone()),
            watchdog: None,
            listen: None,
            controllers: self.controllers.to_vec(),
            agents: AgentSettings {
                witness: Some(self.folder.join("witness.jsonl")),
                stand_in: self.cluster.stand_in,
                ocf_root: self.cluster.ocf_root.clone().unwrap_or(defaults.ocf_root),
                ..AgentSettings::default()
            },
            timers: self.cluster.timers.clone(),
        }
    }
}
