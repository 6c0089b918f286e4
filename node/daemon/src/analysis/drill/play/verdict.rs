//! Sums up a drill: which services do not come back and why, and when the others do.

use std::cell::LazyCell;

use lockstep_model::cluster::base_name;
use lockstep_model::cluster::view::Role;

use super::Play;
use crate::analysis::drill::services::Service;
use crate::analysis::drill::{Scenario, listed};
use crate::analysis::problems::{Overview, Past, overview};
use crate::api::types::{Drill, LostService, Outage};

impl Play<'_> {
    pub(super) fn verdict(self, scenario: &Scenario) -> Drill {
        Drill {
            what: scenario.what.clone(),
            kind: scenario.kind,
            event: scenario.event.clone(),
            quorum_lost: self.no_quorum.is_some(),
            lost: self.lost(),
            interrupted: self.interrupted(),
            assumptions: self.assumptions.into_iter().collect(),
            steps: self.steps,
        }
    }

    pub(super) fn lost(&self) -> Vec<LostService> {
        // Reasons cost another run of the engine.
        let problems =
            LazyCell::new(|| overview(self.sandbox.cluster().cib(), self.now(), &Past::default()));
        let lost = self.services.iter().filter_map(|service| {
            let why = if service.is_down() {
                self.reason_outside_of_engine(service)
                    .unwrap_or_else(|| self.reason_of_engine(service, &problems))
            } else {
                self.why_last_replica_is_lost(service)?
            };
            Some(LostService {
                service: service.name.clone(),
                why,
                expendable: service.expendable,
                unmanaged: service.unmanaged,
                unreplicated: !service.is_down(),
            })
        });
        lost.collect()
    }

    fn why_last_replica_is_lost(&self, service: &Service) -> Option<String> {
        let why = self.baseline.why_unreplicated(service)?;
        let before = self.baseline.services.named(&service.name)?;
        self.baseline.why_unreplicated(before).is_none().then_some(why)
    }

    /// A service that had a place does not look as if its machine was lost.
    fn reason_of_engine(&self, service: &Service, problems: &Overview) -> String {
        let why = reason(service, problems);
        let stop = format!("{}_stop_0", service.name);
        match self.steps.iter().find(|step| step.key == stop && !step.failed) {
            Some(step) if problems.lacking_room.contains(&service.name) => {
                format!("it is stopped on {} to make room for other services; {why}", step.node)
            }
            _ if self.unheard.is_empty() => why,
            _ => format!("the next leader does not hear {}; {why}", listed(&self.unheard)),
        }
    }

    fn reason_outside_of_engine(&self, service: &Service) -> Option<String> {
        let unmanaged = service.unmanaged.then(|| "the cluster does not manage it".to_owned());
        let unnoticed = self
            .unnoticed
            .get(&service.name)
            .map(|node| format!("no monitor watches it on {node}"));
        self.no_quorum.clone().or(unmanaged).or(unnoticed).or_else(|| self.obstacle.clone())
    }

    fn interrupted(&self) -> Vec<Outage> {
        let working = self.services.iter().filter(|service| !service.is_down());
        let mut back: Vec<_> =
            working.filter_map(|service| Some((service, service.back.as_ref()?))).collect();
        back.sort_by_key(|(_, (_, span))| self.timeline.ends_ms(*span));
        back.into_iter()
            .map(|(service, (node, span))| {
                let phases = self.timeline.path_to(*span);
                Outage {
                    service: service.name.clone(),
                    node: node.clone(),
                    back_after_ms: phases.iter().map(|phase| phase.ms).sum(),
                    down_ms: service.down_ms,
                    phases,
                }
            })
            .collect()
    }
}

/// Why a service is down, in the words that `status` would have then.
fn reason(service: &Service, overview: &Overview) -> String {
    let name = base_name(&service.name);
    let own = overview.problems.iter().find(|problem| {
        problem
            .resource
            .as_deref()
            .is_some_and(|resource| resource == name || resource == service.top)
    });
    match (overview.down.get(name), own) {
        (Some(why), _) => why.clone(),
        _ if overview.starting.iter().any(|one| one == name) => {
            "it starts only with the next periodic plan".to_owned()
        }
        (None, Some(problem)) => problem.text.clone(),
        (None, None) if service.role() == Role::Started => "no instance is promoted".to_owned(),
        (None, None) => "no plan starts it again".to_owned(),
    }
}
