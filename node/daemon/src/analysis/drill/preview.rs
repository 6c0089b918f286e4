//! Predicts what a change does to the services. The command line and the page both show this.
//!
//! A preview begins with the cluster as it is: running actions end first, and a fencing that has failed keeps failing.
//! The result is compared with what runs now. What would also happen without the change is marked.

mod deferred;
mod fate;
#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, BTreeSet};

use lockstep_engine::parse::Document;
use lockstep_engine::time::Timestamp;
use lockstep_model::cluster::queries::running::{Running, record_success};
use lockstep_model::cluster::{Cluster, status};
use lockstep_model::edit;
use lockstep_model::operation::{Retirement, Step, Steps};

use self::fate::Fate;
use super::play::{Aftermath, Play};
use super::services::Services;
use super::{Baseline, DrillError, catching, listed};
use crate::api::types::{Consequence, DrillConditions, Preview, RunningAction, action_words};

/// Predicts what follows if the cluster's CIB `before` becomes `after`. With the change, the machine `lost` is fenced.
/// The reserve takes much longer, and is left to the caller.
///
/// # Errors
/// If the engine cannot plan for either CIB.
pub fn preview(
    [before, after]: [&Document; 2],
    lost: Option<&str>,
    now: Timestamp,
    conditions: &DrillConditions,
) -> Result<Preview, DrillError> {
    if lost.is_none() && changes_nothing([before, after]) {
        return Ok(Preview::default());
    }
    Present::of(before, now, conditions)?.predict(after, |play| {
        lost.inspect(|node| play.lose(node));
        Ok(())
    })
}

/// The same for an operation. `begun` is the CIB after its first step.
pub fn preview_steps(
    [before, begun]: [&Document; 2],
    Steps { hold, last }: &Steps,
    now: Timestamp,
    conditions: &DrillConditions,
) -> Result<Preview, DrillError> {
    if hold.is_none() && changes_nothing([before, begun]) {
        return Ok(Preview::default());
    }
    Present::of(before, now, conditions)?.predict(begun, |play| {
        let Some(hold) = hold else { return Ok(()) };
        play.settle()?;
        if !hold.is_running(play.cib(), now) {
            play.take(last);
            return Ok(());
        }
        play.give_up(&hold.resource, "the operation is given up");
        play.take(&Step::Release(hold.clone()));
        Ok(())
    })
}

/// The same for a configuration that deletes running resources.
pub fn preview_retirement(
    before: &Document,
    retirement: &Retirement,
    now: Timestamp,
    conditions: &DrillConditions,
) -> Result<Preview, DrillError> {
    let mut begun = before.clone();
    retirement.begin(&mut begun, now);
    Present::of(before, now, conditions)?.predict(&begun, |play| {
        play.settle()?;
        match retirement.remaining(play.cib(), now) {
            None => {
                play.configure(|cib| retirement.finish(cib, now).is_ok());
                play.add_new_services()?;
            }
            Some(id) => {
                play.give_up(id, "nothing is applied");
                play.configure(|cib| {
                    retirement.give_up(cib, now);
                    true
                });
            }
        }
        Ok(())
    })
}

/// Then the cluster makes no new plan, and carries out the present one.
fn changes_nothing([before, after]: [&Document; 2]) -> bool {
    before.to_xml() == after.to_xml()
}

/// Predicts one of several steps, between which the cluster settles. Afterwards, `cib` and `conditions` are those of the
/// next step.
pub(crate) fn rehearse(
    step: &Step,
    cib: &mut Document,
    now: Timestamp,
    conditions: &mut DrillConditions,
) -> Result<Preview, DrillError> {
    let mut after = cib.clone();
    if step.apply(&mut after, now).is_err() {
        return Ok(Preview::default());
    }
    let present = Present::of(cib, now, conditions)?;
    let end = present.play(&after, |_| Ok(()))?;
    let preview = present.compare(&end)?;
    conditions.running.clear();
    *cib = end.cib;
    Ok(preview)
}

impl DrillConditions {
    /// Adds what only previews need: the actions under way, and the fencings that have failed.
    pub fn learn_the_present(&mut self, cluster: &Cluster) {
        let described =
            |Running { order, key, node, success }| RunningAction { order, key, node, success };
        self.running = cluster.running_actions().into_iter().map(described).collect();
        let failure = |node: &String| {
            let latest = cluster.fencings().iter().rfind(|fencing| fencing.target == *node);
            (node.clone(), latest.map(|fencing| fencing.detail.clone()).unwrap_or_default())
        };
        self.failed_fencings = cluster.failed_fencings().keys().map(failure).collect();
    }
}

/// The cluster before a change.
struct Present<'p> {
    cib: &'p Document,
    now: Timestamp,
    conditions: &'p DrillConditions,
    /// What works now.
    services: Services,
    /// What works once the running actions have ended.
    imminent: Services,
    /// The lost nodes whose fencing only waits for the first device or resource.
    overdue: BTreeSet<String>,
}

impl<'p> Present<'p> {
    fn of(
        cib: &'p Document,
        now: Timestamp,
        conditions: &'p DrillConditions,
    ) -> Result<Self, DrillError> {
        let read = |cib| {
            catching(|| {
                let cluster = lockstep_engine::Cluster::read(cib, now)?;
                Ok((Services::of(&cluster.state), overdue_fencings(&cluster)))
            })
        };
        let (services, overdue) = read(cib)?;
        let advanced = (!conditions.running.is_empty()).then(|| with_successes(cib, conditions));
        let mut imminent = match &advanced {
            Some(advanced) => read(advanced)?.0,
            None => services.clone(),
        };
        imminent.count_outages_since(&services);
        for (node, resource) in status::failed_stops(cib) {
            imminent.add_remains((node.to_owned(), resource.to_owned()));
        }
        Ok(Self { cib, now, conditions, services, imminent, overdue })
    }

    /// The preview of another CIB, and of the `events` that follow it.
    fn predict(
        &self,
        cib: &Document,
        events: impl Fn(&mut Play<'_>) -> Result<(), DrillError>,
    ) -> Result<Preview, DrillError> {
        let end = self.play(cib, &events)?;
        let mut preview = self.compare(&end)?;
        preview.effects.extend(deferred::restarts([self.cib, &end.cib], self.now)?);
        if !self.conditions.running.is_empty() {
            // A plan that overtakes the running actions lacks their results, and may choose other nodes.
            let conditions = DrillConditions { running: Vec::new(), ..self.conditions.clone() };
            let early = Present::of(self.cib, self.now, &conditions)?.play(cib, &events)?;
            preview.assumptions.extend(fate::other_places(&end, &early));
        }
        Ok(preview)
    }

    /// Lets the cluster settle with another CIB, after `events`.
    fn play(
        &self,
        cib: &Document,
        events: impl FnOnce(&mut Play<'_>) -> Result<(), DrillError>,
    ) -> Result<Aftermath, DrillError> {
        let mut conditions = self.conditions.clone();
        let may_be_mended =
            !conditions.failed_fencings.is_empty() && devices(cib) != devices(self.cib);
        let retried = may_be_mended.then(|| std::mem::take(&mut conditions.failed_fencings));
        let cib = with_successes(cib, self.conditions);
        let mut baseline = Baseline::unsettled(cib, self.now, conditions)?;
        // A cleanup makes the cluster forget a service, but does not stop it.
        baseline.services.continue_from(&self.imminent);
        baseline.services.expect_promotions(&self.services);
        catching(|| {
            let mut play = Play::for_preview(&baseline);
            for node in retried.iter().flat_map(BTreeMap::keys) {
                play.assume(format!("the changed fence devices can fence {node}"));
            }
            events(&mut play)?;
            play.into_aftermath()
        })
    }

    fn compare(&self, with: &Aftermath) -> Result<Preview, DrillError> {
        let without = self.play(self.cib, |_| Ok(()))?;
        let (fates, anyway) =
            (Fate::all(&self.services, with), Fate::all(&self.services, &without));
        let anyway: BTreeMap<&str, Fate> = anyway.into_iter().collect();
        // These may get their nodes before the change is in force, or between its steps.
        let starting = anyway.keys().filter(|name| !without.nodes_of(name, "start").is_empty());
        let timing = Some(listed(starting)).filter(|names| !names.is_empty());
        let timing = timing.map(|names| format!("timing does not change the nodes of {names}"));
        let mut alike: BTreeMap<(bool, Fate), Vec<String>> = BTreeMap::new();
        for (service, fate) in fates {
            let is_anyway = anyway.get(service) == Some(&fate);
            if !(is_anyway && fate.only_waits()) {
                alike.entry((is_anyway, fate)).or_default().push(service.to_owned());
            }
        }
        let effects = alike.into_iter().map(|((anyway, fate), services)| -> Consequence {
            fate.into_consequence(services, anyway, &self.services, with)
        });
        let caused = with
            .fence_targets
            .difference(&without.fence_targets)
            .filter(|node| !self.overdue.contains(*node));
        Ok(Preview {
            effects: effects.collect(),
            reserve: None,
            assumptions: self.assumptions(with).into_iter().chain(timing).collect(),
            fenced: with.fenced.iter().cloned().collect(),
            caused_fencings: caused.cloned().collect(),
            blocked_by: with.blocked_by.clone(),
        })
    }

    fn assumptions(&self, end: &Aftermath) -> Vec<String> {
        let running = self.conditions.running.iter();
        let running = running.map(|one| format!("{} on {}", action_words(&one.key), one.node));
        let running = Some(listed(running)).filter(|actions| !actions.is_empty());
        let running = running.map(|actions| format!("what is under way succeeds: {actions}"));
        // The probe of a service that is known to work only confirms its place.
        let unknown = end.found_stopped.iter().filter_map(|(node, resource)| {
            let service = end.services.find(resource)?;
            let works = self.imminent.find(resource).is_some_and(|it| !it.instances.is_empty());
            let has_history = status::resource_history(self.cib, node, resource).is_some();
            (!(works && has_history)).then_some(&service.name)
        });
        let unknown = Some(listed(BTreeSet::from_iter(unknown))).filter(|names| !names.is_empty());
        let probes = unknown.map(|names| format!("probes find no further instance of {names}"));
        end.assumptions.iter().cloned().chain(running).chain(probes).collect()
    }
}

/// The engine plans no fencing without a device or without resources. A change that adds them is not the cause.
fn overdue_fencings(cluster: &lockstep_engine::Cluster) -> BTreeSet<String> {
    let (state, options) = (&cluster.state, &cluster.config.options);
    let is_unable = !state.have_fencing || state.resources.iter().next().is_none();
    let is_overdue = is_unable && options.fencing_enabled && !options.maintenance_mode;
    let lost =
        state.nodes.enumerate().filter(|(id, _)| is_overdue && state.node_states[*id].unclean);
    lost.map(|(_, node)| node.name.clone()).collect()
}

/// The configuration of the fence devices, as XML.
fn devices(cib: &Document) -> String {
    let resources =
        edit::section(cib, "resources").into_iter().flat_map(|all| cib.descendants(all));
    let devices = resources.filter(|e| edit::update::is_fence_device(cib, *e));
    let mut xml = String::new();
    devices.chain(edit::section(cib, "fencing-topology")).for_each(|e| cib.write_xml(e, &mut xml));
    xml
}

/// A CIB in which the running actions have succeeded.
fn with_successes(cib: &Document, conditions: &DrillConditions) -> Document {
    let mut cib = cib.clone();
    for RunningAction { node, success, .. } in &conditions.running {
        record_success(&mut cib, node, success);
    }
    cib
}
