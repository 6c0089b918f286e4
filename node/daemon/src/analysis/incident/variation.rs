//! Changes under which an incident is replayed: another configuration, or other timeouts.

use std::str::FromStr;

use lockstep_engine::parse::Document;
use lockstep_engine::places;
use lockstep_engine::time::Timestamp;
use lockstep_engine::value::duration_ms;
use lockstep_model::edit;

use super::{IncidentError, digests};
use crate::analysis::drill::with_configuration;
use crate::analysis::timers::Timers;
use crate::api::types::DrillConditions;

/// What is different in a replay; by default nothing.
#[derive(Clone, Debug, Default)]
pub struct Variation {
    /// A CIB whose configuration replaces the saved one.
    pub configuration: Option<Document>,
    pub timeouts: Vec<Timeout>,
}

/// Another timeout.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Timeout {
    /// `db:start=2min`
    Operation { resource: String, task: String, ms: u64 },
    /// `node-lost=5s`: the timer `node_lost_ms`.
    NodeLost { ms: u64 },
}

impl FromStr for Timeout {
    type Err = &'static str;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        const FORM: &str =
            "use RESOURCE:OPERATION=DURATION or node-lost=DURATION, for example db:start=2min";
        const TASKS: [&str; 7] =
            ["start", "stop", "monitor", "promote", "demote", "migrate_to", "migrate_from"];
        let (name, duration) = text.split_once('=').ok_or(FORM)?;
        let ms = duration_ms(duration)
            .and_then(|ms| u64::try_from(ms).ok())
            .filter(|ms| *ms > 0)
            .ok_or(FORM)?;
        match name.split_once(':') {
            Some((resource, task)) if TASKS.contains(&task) => {
                Ok(Self::Operation { resource: resource.to_owned(), task: task.to_owned(), ms })
            }
            None if name == "node-lost" => Ok(Self::NodeLost { ms }),
            _ => Err(FORM),
        }
    }
}

impl Variation {
    pub fn is_empty(&self) -> bool {
        self.configuration.is_none() && self.timeouts.is_empty()
    }

    /// An input as if the changes had always been in force: no resource restarts because of them.
    pub(super) fn apply(
        &self,
        input: &Document,
        now: Timestamp,
    ) -> Result<Document, IncidentError> {
        let mut cib = self
            .configuration
            .as_ref()
            .map_or_else(|| input.clone(), |new| with_configuration(input, new));
        for timeout in &self.timeouts {
            if let Timeout::Operation { resource, task, ms } = timeout {
                set_timeout(&mut cib, resource, task, *ms)?;
            }
        }
        if !self.is_empty() {
            digests::carry_over(input, &mut cib, now);
        }
        Ok(cib)
    }

    pub(super) fn conditions(&self, saved: &DrillConditions) -> DrillConditions {
        let mut conditions = saved.clone();
        for timeout in &self.timeouts {
            if let Timeout::NodeLost { ms } = timeout {
                let timers = Timers { node_lost_ms: *ms, ..Timers::default() };
                conditions.notice_ms = DrillConditions::with_timers(&timers).notice_ms;
            }
        }
        conditions
    }
}

fn set_timeout(
    cib: &mut Document,
    resource: &str,
    task: &str,
    ms: u64,
) -> Result<(), IncidentError> {
    let primitive = edit::resource(cib, resource)
        .filter(|element| cib.name(*element) == "primitive")
        .ok_or_else(|| IncidentError::UnknownResource(resource.to_owned()))?;
    let operations = places::child_or_new(cib, primitive, "operations");
    let first = places::child_with_or_new(cib, operations, "op", ("name", task));
    if cib.id(first).is_none() {
        cib.set_attr(first, "id", &format!("{resource}-{task}-replayed"));
        cib.set_attr(first, "interval", "0");
    }
    // A promotable resource has a monitor for each role.
    let named =
        cib.children(operations).filter(|operation| cib.attr(*operation, "name") == Some(task));
    for operation in named.collect::<Vec<_>>() {
        cib.set_attr(operation, "timeout", &format!("{ms}ms"));
    }
    Ok(())
}
