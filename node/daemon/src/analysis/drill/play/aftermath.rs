//! Plays the steps of a preview, and sums up what they have done.

use std::collections::{BTreeMap, BTreeSet};

use lockstep_engine::parse::Document;
use lockstep_engine::task::Task;
use lockstep_model::cluster::base_name;
use lockstep_model::operation::Step;

use super::{Kind, Play};
use crate::analysis::drill::services::{Instance, Services};
use crate::analysis::drill::{Baseline, DrillError, Fault};
use crate::api::types::{DrillStep, parts_of};

/// A cluster that has settled.
pub(in crate::analysis::drill) struct Aftermath {
    pub(in crate::analysis::drill) cib: Document,
    pub(in crate::analysis::drill) services: Services,
    pub(in crate::analysis::drill) blockade: Option<Blockade>,
    /// The instances that probes have not found.
    pub(in crate::analysis::drill) found_stopped: BTreeSet<Instance>,
    pub(in crate::analysis::drill) assumptions: BTreeSet<String>,
    pub(in crate::analysis::drill) fenced: BTreeSet<String>,
    /// The nodes that any plan was to fence, also after a blockade.
    pub(in crate::analysis::drill) fence_targets: BTreeSet<String>,
    pub(in crate::analysis::drill) blocked_by: Option<String>,
    /// The actions of each service.
    steps: BTreeMap<String, Vec<DrillStep>>,
}

/// Fencings that the cluster waits for.
pub(in crate::analysis::drill) struct Blockade {
    pub(in crate::analysis::drill) unfenced: BTreeSet<String>,
    /// The services once these nodes are fenced.
    pub(in crate::analysis::drill) released: Services,
}

impl Aftermath {
    fn steps_of(&self, service: &str, wanted: &str) -> impl Iterator<Item = &DrillStep> {
        let steps = self.steps.get(service).into_iter().flatten();
        steps.filter(move |step| parts_of(&step.key).is_some_and(|(_, task, _)| task == wanted))
    }

    /// The nodes on which a task was carried out for a service.
    pub(in crate::analysis::drill) fn nodes_of(
        &self,
        service: &str,
        task: &str,
    ) -> BTreeSet<String> {
        self.steps_of(service, task).map(|step| step.node.clone()).collect()
    }

    /// The duration of a service's live migrations; 0 if the cluster has not measured any.
    pub(in crate::analysis::drill) fn migration_ms(&self, service: &str) -> u64 {
        self.steps_of(service, "migrate_to").map(|step| step.ends_ms - step.begins_ms).sum()
    }
}

impl<'b> Play<'b> {
    /// Begins after the running actions, which the baseline counts as successful.
    pub(in crate::analysis::drill) fn for_preview(baseline: &'b Baseline) -> Self {
        let steps = baseline.conditions.running.iter().map(|action| DrillStep {
            key: action.key.clone(),
            node: action.node.clone(),
            begins_ms: 0,
            ends_ms: 0,
            failed: false,
        });
        let mut play = Self { kind: Kind::Preview, steps: steps.collect(), ..Self::new(baseline) };
        for action in &baseline.conditions.running {
            let Some((resource, task, _)) = parts_of(&action.key) else { continue };
            let Some(task) = [Task::Start, Task::Stop].into_iter().find(|it| it.name() == task)
            else {
                continue;
            };
            play.update_score(task, &(action.node.clone(), base_name(resource).to_owned()));
        }
        play
    }

    pub(in crate::analysis::drill) fn cib(&self) -> &Document {
        self.sandbox.cluster().cib()
    }

    pub(in crate::analysis::drill) fn assume(&mut self, text: String) {
        self.assumptions.insert(text);
    }

    /// Notes that a resource does not stop, and what follows from that.
    pub(in crate::analysis::drill) fn give_up(&mut self, resource: &str, consequence: &str) {
        self.assume(format!("{resource} does not stop, so {consequence}"));
        self.blocked_by = Some(resource.to_owned());
    }

    pub(in crate::analysis::drill) fn lose(&mut self, node: &str) {
        self.strike(&Fault::MachineDies { node: node.to_owned() });
        self.check_quorum();
    }

    /// Takes a step that changes the configuration.
    pub(in crate::analysis::drill) fn take(&mut self, step: &Step) {
        let now = self.now();
        self.configure(|cib| step.apply(cib, now).is_ok());
    }

    /// Changes the configuration. `edit` returns whether it has succeeded.
    pub(in crate::analysis::drill) fn configure(
        &mut self,
        edit: impl FnOnce(&mut Document) -> bool,
    ) {
        let mut cib = self.cib().clone();
        if edit(&mut cib) {
            self.sandbox.configure(&cib);
        }
    }

    /// Follows the services that a change of the configuration has added, too.
    pub(in crate::analysis::drill) fn add_new_services(&mut self) -> Result<(), DrillError> {
        let read = lockstep_engine::Cluster::read(self.cib(), self.now())?;
        let services = Services::of(&read.state);
        self.services.add_new(services);
        Ok(())
    }

    /// Lets the cluster settle.
    pub(in crate::analysis::drill) fn into_aftermath(mut self) -> Result<Aftermath, DrillError> {
        self.settle()?;
        self.count_departures();
        let mut steps: BTreeMap<String, Vec<DrillStep>> = BTreeMap::new();
        for mut step in std::mem::take(&mut self.steps) {
            if !self.baseline.conditions.has_measured(&step.key) {
                step.ends_ms = step.begins_ms;
            }
            if let Some(service) = parts_of(&step.key).and_then(|(id, ..)| self.services.find(id)) {
                steps.entry(service.name.clone()).or_default().push(step);
            }
        }
        Ok(Aftermath {
            cib: self.cib().clone(),
            services: self.services.clone(),
            found_stopped: std::mem::take(&mut self.found_stopped),
            assumptions: std::mem::take(&mut self.assumptions),
            fenced: std::mem::take(&mut self.fenced),
            blocked_by: self.blocked_by.take(),
            steps,
            blockade: self.lift_blockade()?,
            fence_targets: self.fence_targets,
        })
    }

    /// Plays on as if the fencings had succeeded that cannot be carried out.
    fn lift_blockade(&mut self) -> Result<Option<Blockade>, DrillError> {
        let unfenced = std::mem::take(&mut self.unfenced);
        if unfenced.is_empty() {
            return Ok(None);
        }
        for node in &unfenced {
            self.switch_off(node);
            self.sandbox.confirm_down(node);
        }
        // The plan in force goes on after its fencings.
        self.execute();
        self.settle()?;
        Ok(Some(Blockade { unfenced, released: self.services.clone() }))
    }
}
