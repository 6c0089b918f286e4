//! Releases delayed values of node attributes to the engine.
//!
//! A value is released when the attribute has not been set on any node for the given time. The
//! leader measures this time; a new leader starts again.

use std::collections::BTreeMap;

use lockstep_base::moment::Moment;

use crate::cluster::Cluster;
use crate::cluster::command::Command;
use crate::cluster::nodes::hidden_attributes;
use crate::controller::{Controller, Effect, submit};

/// Attributes with a delayed value, and when the delay ends.
#[derive(Debug, Default)]
pub(in crate::controller) struct Delays {
    until_ms: BTreeMap<String, u64>,
    /// Whether values from the time of earlier leaders are included.
    are_complete: bool,
}

impl Delays {
    pub(in crate::controller) fn applied(&mut self, command: &Command, now_ms: u64) {
        match command {
            Command::HoldAttribute { name, delay_ms: Some(delay_ms), .. } => {
                let until_ms = now_ms.saturating_add(*delay_ms);
                self.until_ms.insert(name.clone(), until_ms);
            }
            Command::ReleaseAttribute { name } => drop(self.until_ms.remove(name)),
            _ => {}
        }
    }

    fn complete(&mut self, cluster: &Cluster, now_ms: u64) {
        if std::mem::replace(&mut self.are_complete, true) {
            return;
        }
        for (name, delay_ms) in hidden_attributes::delayed(cluster.cib()) {
            let until_ms = self.until_ms.entry(name.to_owned()).or_default();
            *until_ms = (*until_ms).max(now_ms.saturating_add(delay_ms));
        }
    }
}

impl Controller {
    /// Releases values whose delay is over.
    pub(in crate::controller) fn watch_delays(&mut self, now: Moment, out: &mut Vec<Effect>) {
        let Some(leading) = &mut self.leading else {
            return;
        };
        let now_ms = now.monotonic_ms;
        leading.delays.complete(&self.cluster, now_ms);
        for (name, _) in leading.delays.until_ms.extract_if(.., |_, until_ms| now_ms >= *until_ms) {
            out.push(submit(now, Command::ReleaseAttribute { name }));
        }
    }
}
