//! Tries whether agents find their services under new names, before the cluster renames them.

use lockstep_model::checks::{Demand, NameTrial, TRIED};
use lockstep_model::executor::Executor;
use lockstep_model::orders::{Operation, ResultCode};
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
            Some((old.clone(), core.code_of_role(old), core.probe_as(old, new)?))
        });
        let probes = Vec::from_iter(probes);
        let (node, relay) = (core.identity().node.clone(), self.relay.clone());
        tokio::spawn(async move {
            let mut missed = NameTrial { id: trial.id, names: Default::default() };
            for (old, role, probe) in probes {
                let new = probe.resource.clone();
                if !is_found_again(&agents, &old, role, probe).await {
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

/// Whether a probe under a new name finds the service in its role. After a restart of the executor, only a probe under
/// the old name tells that role.
async fn is_found_again(
    agents: &Agents,
    old: &str,
    role: Option<ResultCode>,
    probe: Operation,
) -> bool {
    let role = match role {
        Some(role) => role,
        None => {
            let as_before = Operation { resource: old.to_owned(), ..probe.clone() };
            agents.run(as_before, Run::by_hand()).await.code.effective()
        }
    };
    let outcome = agents.run(probe, Run::by_hand()).await;
    outcome.is_running() && outcome.code.effective() == role
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::host::agent::tests::{install, operation, site};

    #[tokio::test]
    async fn a_service_has_to_keep_its_role_under_the_new_name() {
        let folder = tempfile::tempdir().unwrap();
        install(folder.path(), "exit ${OCF_RESOURCE_INSTANCE#code}");
        let agents = Agents::new(site(folder.path()));
        for (old, new, is_found) in
            [(0, 0, true), (8, 8, true), (8, 0, false), (0, 8, false), (7, 7, false)]
        {
            for role in [Some(ResultCode(old)), None] {
                let probe =
                    Operation { resource: format!("code{new}"), ..operation("monitor", &[]) };
                let found = is_found_again(&agents, &format!("code{old}"), role, probe).await;
                assert_eq!(found, is_found, "{old} {new} {role:?}");
            }
        }
    }
}
