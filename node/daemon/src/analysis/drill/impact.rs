//! Compares the reserve of a cluster before and after a change.

use std::collections::BTreeSet;

use lockstep_engine::parse::Document;
use lockstep_engine::time::Timestamp;
use lockstep_model::cluster::view::Role;

use super::{Baseline, DrillError, listed, quorum};
use crate::api::types::{Drill, DrillConditions, DrillKind, LostService};

/// The failures that a cluster survives before a change, and not after it. Each has one sentence.
#[derive(Debug, Default, PartialEq, Eq)]
pub struct Impact {
    /// These cause a warning, or a refusal.
    pub unexpected: Vec<String>,
    /// These are the usual price of maintenance or of a shutdown. Only previews show them.
    pub intended: Vec<String>,
}

impl Impact {
    pub fn all(&self) -> Vec<String> {
        [self.intended.as_slice(), &self.unexpected].concat()
    }

    /// Plays the drills for both CIBs, which have a status section. `has_time_for` is asked before each drill, with the
    /// number of drills that are certain to follow. Returns `None` if it says no.
    pub fn of(
        [before, after]: [Document; 2],
        now: Timestamp,
        conditions: &DrillConditions,
        mut has_time_for: impl FnMut(usize) -> bool,
    ) -> Result<Option<Self>, DrillError> {
        let mut play_all = |baseline: &Baseline| -> Result<Option<Vec<Drill>>, DrillError> {
            let scenarios = baseline.reserve_scenarios();
            let left = (1..=scenarios.len()).rev().zip(&scenarios);
            left.map(|(left, one)| has_time_for(left).then(|| baseline.play(one)).transpose())
                .collect()
        };
        let after = Baseline::new(after, now, conditions.clone())?;
        let mut impact = Self::on_quorum(&after);
        let Some(mut new) = play_all(&after)? else { return Ok(None) };
        new.retain(|drill| drill.lost.iter().any(|lost| !lost.expendable));
        if new.is_empty() {
            return Ok(Some(impact));
        }
        let before = Baseline::new(before, now, conditions.clone())?;
        let Some(old) = play_all(&before)? else { return Ok(None) };
        // To start a service without a reserve is better than to leave it stopped.
        let stopped = before.services.iter().filter(|service| service.role() == Role::Stopped);
        let stopped: BTreeSet<&str> = stopped.map(|service| service.name.as_str()).collect();
        impact.add_unreplicated([&before, &after]);
        new.iter().for_each(|drill| impact.add(drill, &old, &stopped));
        Ok(Some(impact))
    }

    /// What the missing votes of nodes that shut down do.
    fn on_quorum(after: &Baseline) -> Self {
        let Baseline { departed, conditions: DrillConditions { voters, silent, .. }, .. } = after;
        if departed.is_empty() {
            return Self::default();
        }
        let (cluster, missing) = (after.sandbox.cluster(), departed | silent);
        if let Some(why) = quorum::why_lost(cluster, &after.conditions, &missing, after.now) {
            let unexpected = vec![format!("without {}, {why}", listed(departed))];
            return Self { unexpected, ..Self::default() };
        }
        let is_fatal = |node: &&String| {
            let gone = missing.iter().chain([*node]).cloned().collect();
            quorum::why_lost(cluster, &after.conditions, &gone, after.now).is_some()
        };
        let fatal = listed(voters.difference(&missing).filter(is_fatal)).replace(" and ", " or ");
        let intended = (!fatal.is_empty()).then(|| format!("if {fatal} dies, the quorum is lost"));
        Self { intended: Vec::from_iter(intended), ..Self::default() }
    }

    /// Adds the services that lose their last sound replica by the change itself.
    fn add_unreplicated(&mut self, [before, after]: [&Baseline; 2]) {
        let is_new = |name: &str| {
            before.services.named(name).is_some_and(|it| before.why_unreplicated(it).is_none())
        };
        let services = after.services.iter().filter(|it| !it.expendable && is_new(&it.name));
        self.unexpected.extend(services.filter_map(|service| {
            let is_left_alone = after.synchronous.contains(&service.name)
                && (service.role(), service.instances.len()) == (Role::Promoted, 1)
                && before.services.named(&service.name)?.instances.len() > 1;
            let alone = is_left_alone.then(|| "only its primary runs".to_owned());
            let why = after.why_unreplicated(service).or(alone)?;
            Some(format!(
                "{} has no sound replica any more, so writes may wait ({why})",
                service.name
            ))
        }));
    }

    /// Adds the services that a drill loses, unless they were lost in the `old` drills, too.
    fn add(&mut self, drill: &Drill, old: &[Drill], stopped: &BTreeSet<&str>) {
        if old.iter().any(|old| old.what == drill.what && old.quorum_lost) {
            return;
        }
        // A service that depends on one machine is no worse off if it depends on another one.
        let alike = old.iter().filter(|old| {
            old.what == drill.what
                || ([old.kind, drill.kind] == [DrillKind::Machine; 2] && !old.quorum_lost)
        });
        let known: BTreeSet<&str> =
            alike.flat_map(|old| &old.lost).map(|lost| lost.service.as_str()).collect();
        let is_new = |lost: &&LostService| {
            !known.contains(&*lost.service) && !stopped.contains(&*lost.service)
        };
        let unmanaged = drill.lost.iter().filter(|lost| lost.unmanaged && !lost.expendable);
        self.intended.extend(drill.warning(unmanaged.filter(is_new)));
        self.unexpected.extend(drill.warning(drill.unexpected_losses().filter(is_new)));
    }
}
