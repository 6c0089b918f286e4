//! The options and environment variables that say where a tool runs, on which CIB, and with whose rights.

use std::net::SocketAddr;
use std::path::PathBuf;

use lockstep_base::exit::Exit;
use lockstep_base::machine::host_name;
use lockstep_daemon::api::client::Client;
use lockstep_daemon::host::address;
use lockstep_model::acl;
use lockstep_model::cluster::status;
use rustix::fs::access;
use rustix::io::Errno;

use super::store::Store;
use crate::cli::shared::arguments::Target;
use crate::cli::shared::cib_file::{CibFile, Instead, needs_cluster};
use crate::cli::shared::failure::{Failure, Outcome};
use crate::cli::shared::live::Live;

/// The address of the cluster, and what the executor tells an agent about its place.
#[derive(Clone, Debug, clap::Args)]
pub(super) struct Place {
    #[command(flatten)]
    access: Access,
    #[arg(
        long,
        env = "LOCKSTEP_API",
        default_value = "127.0.0.1:4747",
        value_parser = address::of_api,
        hide = true
    )]
    api: SocketAddr,
    #[arg(long, env = "OCF_RESKEY_CRM_meta_on_node", hide = true)]
    on_node: Option<String>,
    /// Where the executor is that runs the agent.
    #[arg(long, env = "LOCKSTEP_NODE", hide = true)]
    executor_node: Option<String>,
    #[arg(long, env = "OCF_RESKEY_CRM_meta_physical_host", hide = true)]
    physical_host: Option<String>,
    #[arg(long, env = "OCF_RESKEY_CRM_meta_container_attribute_target", hide = true)]
    attribute_target: Option<String>,
    #[arg(long, env = "OCF_RESOURCE_INSTANCE", hide = true)]
    pub(super) instance: Option<String>,
    /// The name that this instance still has, while its agent tries a new one.
    #[arg(long, env = "OCF_RESKEY_CRM_meta_lockstep_present_name", hide = true)]
    present_name: Option<String>,
    #[command(flatten)]
    instead: Instead,
}

/// How a tool reaches the cluster, and with whose rights.
#[derive(Clone, Debug, clap::Args)]
pub(super) struct Access {
    /// The socket of the executor that runs the agent.
    #[arg(long, env = "LOCKSTEP_SOCKET", hide = true)]
    socket: Option<PathBuf>,
    /// The user on whose behalf root or `hacluster` calls the tool.
    #[arg(long, env = "CIB_user", hide = true)]
    acting_user: Option<String>,
}

impl Access {
    fn user(&self) -> Option<&str> {
        self.acting_user.as_deref().filter(|user| !user.is_empty())
    }

    /// Whether ACLs may restrict the user.
    pub(super) fn is_restricted(&self) -> bool {
        self.user().is_some_and(|user| !acl::is_privileged(user))
    }

    /// Refuses what ACLs cannot judge, because it is not done through the CIB, to users whom they may restrict.
    pub(super) fn demand_all_rights(&self) -> Outcome {
        match self.user().filter(|_| self.is_restricted()) {
            None => Ok(()),
            Some(user) => {
                let message = format!(
                    "Permission denied: CIB_user is '{user}', and only root and hacluster may do this"
                );
                Err(Failure::new(Exit::NoPermission, message))
            }
        }
    }

    /// The cluster, through the executor if an agent asks, or else the controller at an address.
    pub(super) fn live(&self, api: SocketAddr) -> Result<Live, Failure> {
        // A service that an agent has started may have dropped its privileges, as booth does. The controller knows
        // what its user may do.
        let is_denied =
            |socket: &PathBuf| access(socket, rustix::fs::Access::WRITE_OK) == Err(Errno::ACCESS);
        let client = match self.socket.as_ref().filter(|socket| !is_denied(socket)) {
            Some(socket) => Client::new(socket.clone()),
            None => Target { api }.client(),
        };
        Live::of(client.on_behalf_of(self.user().map(str::to_owned)))
    }

    /// The CIB in a file.
    pub(super) fn file(&self, path: PathBuf) -> Store {
        Store(Live::on_file(CibFile::new(path, self.user())))
    }
}

impl Place {
    /// The CIB to work on. With `CIB_shadow` or `CIB_file` that is never the cluster's.
    pub(super) fn store(&self) -> Result<Store, Failure> {
        Ok(match self.instead.file() {
            Some(file) => self.access.file(file),
            None => Store(self.live()?),
        })
    }

    /// Whether a file stands in the cluster's place.
    pub(super) fn is_on_file(&self) -> bool {
        self.instead.file().is_some()
    }

    /// The cluster itself, for questions that no file can answer.
    pub(super) fn cluster(&self) -> Result<Live, Failure> {
        match self.instead.file() {
            None => self.live(),
            Some(file) => Err(needs_cluster(&file)),
        }
    }

    fn live(&self) -> Result<Live, Failure> {
        let tried = self.present_name.clone().zip(self.instance.clone());
        Ok(self.access.live(self.api)?.trying(tried.into_iter().collect()))
    }

    /// Refuses what ACLs cannot judge to users whom they may restrict.
    pub(super) fn demand_all_rights(&self) -> Outcome {
        self.access.demand_all_rights()
    }

    /// Has the tool act with the rights of this user, as `CIB_user` does.
    pub(super) fn act_as(&mut self, user: &str) {
        self.access.acting_user = Some(user.to_owned());
    }

    /// The CIB in another file, with the same rights.
    pub(super) fn file(&self, path: PathBuf) -> Store {
        self.access.file(path)
    }

    /// Has a file stand in the cluster's place.
    pub(super) fn work_on(&mut self, file: PathBuf) {
        self.instead.cib_file = Some(file);
        self.instead.cib_shadow = None;
    }

    /// The name of the trial configuration that is in use.
    pub(super) fn shadow(&self) -> Option<&str> {
        self.instead.shadow()
    }

    /// The file of a trial configuration.
    pub(super) fn shadow_file(&self, name: &str) -> PathBuf {
        self.instead.shadow_file(name)
    }

    /// The same without a trial configuration.
    pub(super) fn without_shadow(&self) -> Self {
        let mut place = self.clone();
        place.instead.cib_shadow = None;
        place
    }

    /// The node that attributes are about if none is named: for a container, where it says so, that
    /// of its host.
    pub(super) fn attribute_node(
        &self,
        store: &Store,
        named: Option<&str>,
    ) -> Result<String, Failure> {
        match named {
            Some(name) if name != "auto" && name != "localhost" => {
                return self.node_name(store, name);
            }
            _ => {}
        }
        let of_host = self.attribute_target.as_deref() == Some("host");
        match &self.physical_host {
            Some(host) if of_host => Ok(host.clone()),
            _ => self.own_node(store),
        }
    }

    /// The name of a node as the cluster spells it. An unknown name is returned as it is.
    pub(super) fn node_name(&self, store: &Store, given: &str) -> Result<String, Failure> {
        match &self.executor_node {
            // Agents mostly name their own node, which needs no request.
            Some(own) if own.eq_ignore_ascii_case(given) && !self.is_on_file() => Ok(own.clone()),
            _ if store.is_pipe() => Ok(given.to_owned()),
            _ => Ok(status::spelled(&store.cib()?, given)),
        }
    }

    /// Waits until the transient attributes are current. Agents do not wait: their executor keeps their changes until
    /// there is a quorum.
    pub(super) fn catch_up_on_transient(&self, store: &Store) -> Outcome {
        if self.access.socket.is_some() { Ok(()) } else { store.catch_up() }
    }

    /// The node that this runs on, as the cluster calls it.
    pub(super) fn own_node(&self, store: &Store) -> Result<String, Failure> {
        match (self.on_node.as_ref().or(self.executor_node.as_ref()), store.cluster()) {
            (Some(node), _) => Ok(node.clone()),
            // An operator runs the tool: ask a controller, which knows.
            (None, Some(live)) => Ok(live.brief_status()?.controller.node),
            (None, None) => Ok(host_name()),
        }
    }
}
