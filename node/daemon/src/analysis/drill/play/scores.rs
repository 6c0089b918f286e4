//! Stands in for the promotion scores that agents would set.

use lockstep_engine::parse::Document;
use lockstep_engine::task::Task;
use lockstep_model::cluster::attributes;

use super::Play;
use crate::analysis::drill::services::Instance;

/// The score of an agent that has set none yet: that of `ocf:pacemaker:Stateful`.
const FIRST_SCORE: u32 = 5;

fn score<'c>(cib: &'c Document, node: &str, name: &str) -> Option<&'c str> {
    attributes::transient(cib, node, name).or(attributes::permanent(cib, node, name))
}

fn assumption(service: &str) -> String {
    format!("the agent of {service} sets a promotion score")
}

impl Play<'_> {
    /// For agents that set a score only when they start, or when the promoted instance is gone.
    pub(super) fn assume_promotion_scores(&mut self) {
        for service in self.services.iter().filter(|service| service.is_down()) {
            let barred = self.baseline.barred.get(&service.name);
            let instances = service.instances.keys();
            for (node, resource) in
                instances.filter(|it| barred.is_none_or(|on| !on.contains(&it.0)))
            {
                let name = format!("master-{resource}");
                if score(self.sandbox.cluster().cib(), node, &name).is_none() {
                    self.sandbox.set_attribute(node, &name, Some("1"));
                    self.assumptions.insert(assumption(&service.name));
                }
            }
        }
    }

    /// An instance that starts gets the score that its node had, or else the lowest one among the others.
    pub(super) fn update_score(&mut self, task: Task, (node, resource): &Instance) {
        let Some(service) = self.services.find(resource).filter(|service| service.promotable)
        else {
            return;
        };
        let name = format!("master-{resource}");
        if task == Task::Stop {
            self.sandbox.set_attribute(node, &name, None);
        } else if task == Task::Start && score(self.sandbox.cluster().cib(), node, &name).is_none()
        {
            let earlier =
                |node: &String| score(self.baseline.cib(), node, &name)?.parse::<u32>().ok();
            let lowest = || self.sandbox.cluster().nodes().keys().filter_map(earlier).min();
            let score = earlier(node).or_else(lowest).unwrap_or(FIRST_SCORE);
            self.sandbox.set_attribute(node, &name, Some(&score.to_string()));
            self.assumptions.insert(format!(
                "{}, and prefers no other node than before",
                assumption(&service.name)
            ));
        }
    }
}
