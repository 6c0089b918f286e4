//! Reads the state of a stopped controller from its disk.

use std::sync::Arc;

use lockstep_consensus::log::{Identity, look};
use lockstep_model::cluster::Cluster;
use lockstep_model::policy::Engine;

use crate::host::config::Config;
use crate::server::http::{described, with_input};
use crate::server::import;

/// The state of a controller that does not answer.
pub struct Left(Cluster);

impl Left {
    /// Reads the log and its snapshot, and leaves the files unchanged.
    ///
    /// # Errors
    /// Says why it cannot be read.
    pub fn of(config: &Config) -> Result<Self, String> {
        let Some(me) = config.controller() else {
            return Err("this node has no controller".to_owned());
        };
        let identity = Identity { cluster_id: config.cluster.clone(), node_id: me.id };
        let folder = config.controller_dir();
        let known = look(&folder, &identity).map_err(|error| error.to_string())?;
        let cluster = import::stored_state(&config.cluster, &known, Arc::new(Engine));
        cluster.map(Self).map_err(|error| error.to_string())
    }

    /// The log index of this state.
    pub fn index(&self) -> u64 {
        self.0.index()
    }

    /// Answers a request to the API, as far as this is possible without a running controller.
    ///
    /// # Errors
    /// If it is not possible.
    pub fn answer(&self, path: &str) -> Result<String, String> {
        let saved = path.strip_prefix("/v1/history/");
        let saved = saved.and_then(|rest| rest.strip_suffix("/cib")?.parse().ok());
        match (path, saved) {
            ("/v1/cib", _) => Ok(self.0.cib().to_xml()),
            ("/v1/history", _) => {
                let plans = self.0.history().records();
                let plans: Vec<_> = plans.map(|plan| described(&self.0, plan, false)).collect();
                serde_json::to_string(&plans).map_err(|error| error.to_string())
            }
            (_, Some(transition)) => {
                let plan = with_input(&self.0, transition).map_err(|lack| lack.to_string())?;
                Ok(plan.input.joined().to_string())
            }
            _ => Err(String::new()),
        }
    }
}
