//! Collects a machine's part of a report, beginning with the configuration: it says which values
//! are secret in everything else.

use std::io;

use serde_json::Value;

use super::{Ask, NOTES, Part, SHARED, Take, machine};
use crate::analysis::redact::Secrets;
use crate::api::types::{Events, SavedPlanText};
use crate::host::agent::secrets::stored_values;
use crate::host::config::Config;

/// The files to collect.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Scope {
    /// Those of this machine, and those that all controllers share.
    All,
    /// Only those of this machine.
    Machine,
}

/// Collects the files of this machine and the answers of its controller.
///
/// # Errors
/// If `take` fails.
pub fn gather(config: &Config, scope: Scope, ask: &Ask<'_>, take: &mut Take<'_>) -> io::Result<()> {
    let mut gathering = Gathering {
        secrets: Secrets::with_values(&stored_values()),
        notes: Vec::new(),
        scope,
        ask,
        take,
    };
    gathering.configuration()?;
    for (name, path) in
        [("status.json", "/v1/status?amiss=true"), ("failures.json", "/v1/failures")]
    {
        if let Some(text) = gathering.answer(path) {
            gathering.hand_in_json(name, &text)?;
        }
    }
    gathering.events()?;
    for part in machine::files(config, &mut gathering.notes) {
        let text = gathering.secrets.take_out(&part.text);
        (gathering.take)(Part::text(part.name, text))?;
    }
    let Gathering { secrets, mut notes, take, .. } = gathering;
    notes.extend(secrets.notes());
    take(Part::text(NOTES, notes.join("\n")))
}

struct Gathering<'a, 't> {
    secrets: Secrets,
    notes: Vec<String>,
    scope: Scope,
    ask: &'a Ask<'a>,
    take: &'a mut Take<'t>,
}

impl Gathering<'_, '_> {
    fn answer(&mut self, path: &str) -> Option<String> {
        match (self.ask)(path) {
            Ok(text) => Some(text),
            Err(why) => {
                // If nothing answers, one attempt is enough.
                if !why.is_empty() && !self.notes.contains(&why) {
                    self.notes.push(why);
                }
                None
            }
        }
    }

    fn share(&mut self, name: &str, text: String) -> io::Result<()> {
        match self.scope {
            Scope::All => (self.take)(Part::text(format!("{SHARED}{name}"), text)),
            Scope::Machine => Ok(()),
        }
    }

    /// The present configuration and those of past plans, with their status.
    fn configuration(&mut self) -> io::Result<()> {
        if let Some(text) = self.answer("/v1/cib") {
            let text = self.secrets.take_out_of_cib(&text);
            self.share("cib.xml", text)?;
        }
        if let Some(text) = self.answer("/v1/history") {
            let plans: Vec<SavedPlanText> = serde_json::from_str(&text).unwrap_or_default();
            let text = self.secrets.take_out_of_json(&text);
            self.share("history.json", text)?;
            for SavedPlanText { transition, .. } in plans {
                // It may have been deleted in the meantime: the oldest go first.
                if let Ok(text) = (self.ask)(&format!("/v1/history/{transition}/cib")) {
                    let text = self.secrets.take_out_of_cib(&text);
                    self.share(&format!("history/{transition}.xml"), text)?;
                }
            }
        }
        if self.scope == Scope::All
            && let Some(text) = self.answer("/v1/members")
        {
            self.share("members.json", text)?;
        }
        Ok(())
    }

    fn hand_in_json(&mut self, name: &str, text: &str) -> io::Result<()> {
        let text = self.secrets.take_out_of_json(text);
        (self.take)(Part::text(name, text))
    }

    fn events(&mut self) -> io::Result<()> {
        let mut all = Vec::new();
        let mut after = 0;
        while let Some(text) = self.answer(&format!("/v1/events?after={after}")) {
            let Ok(Events { events, next }) = serde_json::from_str(&text) else {
                break;
            };
            if events.is_empty() || next <= after {
                break;
            }
            all.extend(events);
            after = next;
        }
        if all.is_empty() {
            return Ok(());
        }
        let all = serde_json::to_value(&all).unwrap_or(Value::Null);
        self.hand_in_json("events.json", &all.to_string())
    }
}
