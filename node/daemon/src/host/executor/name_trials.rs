//! Tries whether agents find their services under new names, before the cluster renames them.

use lockstep_model::checks::{Demand, NameTrial, TRIED};
use lockstep_model::executor::Executor;
use lockstep_model::orders::ResultCode;
use tokio::sync::watch;

use super::relay::Relay;
use crate::api::types::{AttributeBody, AttributeRequest, HoldRequest, LifetimeText};
use crate::host::agent::{Agents, Run};
use crate::host::fabric::Asked;

pub(super) struct NameTrials {
    demands: watch::Receiver<Demand>,
    relay: Relay,
    /// The id of the trial that was begun last.
    latest: Option<u64>,
}

impl NameTrials {
    pub(super) fn new(demands: watch::Receiver<Demand>, relay: Relay) -> Self {
        Self { demands, relay, latest: None }
    }

    /// Waits for a trial that has not been begun.
    pub(super) async fn next(&mut self) -> Option<NameTrial> {
        let latest = self.latest;
        let is_new =
            |demand: &Demand| demand.trial.as_ref().is_some_and(|it| Some(it.id) != latest);
        self.demands.wait_for(is_new).await.ok()?.trial.clone()
    }

    /// Probes the services that run here, and answers with those that were not found in their roles.
    pub(super) fn begin(&mut self, trial: NameTrial, core: &Executor, agents: Agents) {
        self.latest = Some(trial.id);
        let probes = trial.names.iter().filter_map(|(old, new)| {
            Some((old.clone(), core.is_promoted(old), core.probe_as(old, new)?))
        });
        let probes = Vec::from_iter(probes);
        let (node, relay) = (core.identity().node.clone(), self.relay.clone());
        tokio::spawn(async move {
            let mut missed = NameTrial { id: trial.id, names: Default::default() };
            for (old, is_promoted, probe) in probes {
                let new = probe.resource.clone();
                let outcome = agents.run(probe, Run::by_hand()).await;
                if !outcome.is_running()
                    || is_promoted && outcome.code.effective() == ResultCode::OK
                {
                    missed.names.insert(old, new);
                }
            }
            let (name, value) = (TRIED.to_owned(), serde_json::to_string(&missed).ok());
            let request = AttributeRequest { node, name, value, lifetime: LifetimeText::Reboot };
            let body = AttributeBody { request, hold: HoldRequest { private: true, delay_ms: 0 } };
            let body = serde_json::to_vec(&body).unwrap_or_default();
            relay.ask(Asked { change: true, path: "/v1/attribute".to_owned(), body }).await;
        });
    }
}
