//! Gives a machine its certificate and its configuration file.

use std::io;
use std::net::SocketAddr;
use std::path::{Path, PathBuf};

use lockstep_base::clock::Clock;
use lockstep_consensus::durable::{self, Access};
use lockstep_consensus::tls::Authority;

use super::{DEFAULT_CONFIG, DEFAULT_DATA, EnrolError, block_on};
use crate::host::config::network::{NetworkSettings, check_links};
use crate::host::config::{AgentSettings, Config, ControllerAddress, Timers, default_api, is_name};
use crate::host::founding::origin::is_own;
use crate::host::security::files::{self, Files};
use crate::host::security::join;
use crate::host::security::token::{self, Admits, Token};
use crate::server::daemon::{claim_new, presets};

/// A machine that founds a cluster or joins one.
#[derive(Clone, Debug)]
pub struct Machine {
    /// Name of its node.
    pub node: String,
    /// The address at which other nodes reach it.
    pub address: SocketAddr,
    /// Its addresses on further networks.
    pub links: Vec<SocketAddr>,
    /// The address to listen on, if that is not `address`.
    pub listen: Option<SocketAddr>,
    pub api: SocketAddr,
    pub data_dir: PathBuf,
    /// Its configuration file.
    pub config: PathBuf,
}

/// The result of joining a cluster.
pub struct Enrolled {
    pub cluster: String,
    /// The id of the machine's controller; none for a worker.
    pub id: Option<u64>,
    /// The number of controllers, including a new one.
    pub controllers: usize,
    pub timers: Timers,
}

impl Machine {
    /// A machine with its files in the default places.
    pub fn new(node: String, address: SocketAddr) -> Self {
        Self::with_config(Path::new(DEFAULT_CONFIG), node, address)
    }

    /// A machine with this configuration file. Unless that is the default one, the data folder is beside it.
    pub(crate) fn with_config(config: &Path, node: String, address: SocketAddr) -> Self {
        let is_default = config == Path::new(DEFAULT_CONFIG);
        let data_dir = if is_default { DEFAULT_DATA.into() } else { config.with_file_name("data") };
        let (api, config) = (default_api(), config.to_owned());
        Self { node, address, links: Vec::new(), listen: None, api, data_dir, config }
    }

    /// Makes this machine the first controller of a new cluster.
    pub fn found(&self, cluster: &str, timers: Timers) -> Result<(), EnrolError> {
        if !is_name(cluster) {
            return Err(EnrolError::ClusterName(cluster.to_owned()));
        }
        self.ensure_new()?;
        let authority = files::found(cluster, Clock::start().unix_s())?;
        let me = ControllerAddress { id: 1, node: self.node.clone(), address: self.address };
        self.found_with(cluster, &authority, vec![me], timers)?;
        presets::request(&self.data_dir).map_err(EnrolError::writing(&self.data_dir))
    }

    /// Makes this machine one of the first controllers of a new cluster. All of them must use the same list.
    pub(super) fn found_with(
        &self,
        cluster: &str,
        authority: &Authority,
        controllers: Vec<ControllerAddress>,
        timers: Timers,
    ) -> Result<(), EnrolError> {
        let config = self.configuration(cluster, controllers, timers)?;
        self.write(&config)?;
        let id = config.controller().map(|own| own.id);
        Ok(Files::of(&self.data_dir).admit_by(
            authority,
            &self.node,
            id,
            Clock::start().unix_s(),
        )?)
    }

    /// Makes this machine a node of the cluster that gave out the token. A worker cannot be a `witness`.
    pub fn join(&self, token: &str, witness: bool) -> Result<Enrolled, EnrolError> {
        let token = token.parse::<Token>().map_err(|error| EnrolError::Token(error.to_string()))?;
        self.ensure_new()?;
        let files = Files::of(&self.data_dir);
        let join::Node { cluster, id, controllers, timers } =
            block_on(join::join(&token, &self.node, self.address, &files))??;
        if let Some(id) = id {
            claim_new(&self.data_dir, &cluster, &self.node, id)?;
        }
        let witness = witness && id.is_some();
        let config = self.configuration(&cluster, controllers, timers)?;
        let config = Config { executor: !witness, witness, ..config };
        self.write(&config)?;
        Ok(Enrolled { cluster, id, controllers: config.controllers.len(), timers: config.timers })
    }

    /// Checks everything that can be checked before a file is changed.
    fn ensure_new(&self) -> Result<(), EnrolError> {
        if !is_name(&self.node) {
            return Err(EnrolError::NodeName(self.node.clone()));
        }
        if self.config.symlink_metadata().is_ok() {
            return Err(EnrolError::Configured(self.config.clone()));
        }
        if self.address.port() == 0 || self.address.ip().is_unspecified() {
            return Err(EnrolError::Address(self.address));
        }
        check_new_links(self.address, &self.links)?;
        if !self.api.ip().is_loopback() {
            return Err(EnrolError::Api(self.api));
        }
        Files::of(&self.data_dir).ensure_new()?;
        // A token works once: do not use it up if the result cannot be written.
        self.ensure_writable().map_err(EnrolError::writing(&self.config))
    }

    /// Makes the folder of the configuration file, and checks that a file can be written there.
    pub(super) fn ensure_writable(&self) -> io::Result<()> {
        self.config.parent().map_or(Ok(()), std::fs::create_dir_all)?;
        let beside = self.config.with_extension("new");
        std::fs::write(&beside, "")?;
        std::fs::remove_file(&beside)
    }

    fn configuration(
        &self,
        cluster: &str,
        controllers: Vec<ControllerAddress>,
        timers: Timers,
    ) -> Result<Config, EnrolError> {
        let data_dir = std::path::absolute(&self.data_dir);
        Ok(Config {
            cluster: cluster.to_owned(),
            node: self.node.clone(),
            data_dir: data_dir.map_err(EnrolError::writing(&self.data_dir))?,
            api: self.api,
            metrics: None,
            page: None,
            page_certificate: None,
            page_key: None,
            executor: true,
            witness: false,
            first_cib: None,
            watchdog: None,
            listen: self.listen,
            controllers,
            agents: AgentSettings::default(),
            timers,
        })
    }

    fn write(&self, config: &Config) -> Result<(), EnrolError> {
        let failed = EnrolError::writing(&self.config);
        let network = NetworkSettings { links: self.links.clone(), token_ms: None };
        network.write(&self.config).map_err(failed)?;
        let text = toml::to_string(config).map_err(io::Error::other).map_err(failed)?;
        durable::replace(&self.config, text.as_bytes(), Access::Shared).map_err(failed)
    }
}

/// Checks the addresses that an operator wants to add to the `first` one of this machine.
pub fn check_new_links(first: SocketAddr, links: &[SocketAddr]) -> Result<(), EnrolError> {
    check_links(links).map_err(EnrolError::Link)?;
    if links.contains(&first) {
        let problem = format!("{first} is link 0 already: use an address on another network");
        return Err(EnrolError::Link(problem));
    }
    match links.iter().map(SocketAddr::ip).find(|ip| !ip.is_loopback() && !is_own(*ip)) {
        Some(ip) => Err(EnrolError::Link(format!(
            "{ip} is not an address of this machine: `ip address` lists them"
        ))),
        None => Ok(()),
    }
}

/// Makes a join token that is valid for some `minutes`.
pub fn new_token(
    config: &Config,
    admits: Admits,
    replaces: Option<u64>,
    minutes: u16,
) -> Result<Token, EnrolError> {
    let files = Files::of_config(config);
    // On a worker, the missing key of the authority is the more useful error.
    files.authority(&config.cluster)?;
    let me = config.controller().ok_or_else(|| EnrolError::NoController(config.node.clone()))?;
    let validity = (Clock::start().unix_s(), 60 * i64::from(minutes));
    Ok(token::give_out(&files, &config.cluster, me.address, admits, replaces, validity)?)
}
