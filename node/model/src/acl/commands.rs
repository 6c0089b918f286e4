//! Decides whether a user may give a command. Every change of a restricted user is checked here.

use lockstep_engine::parse::{Document, Limits};
use lockstep_engine::patch;

use super::{Denied, Rights, without_status};
use crate::cluster::command::{Command, Epoch, Lifetime};
use crate::cluster::{attributes, status};

impl Rights {
    /// Checks a command that is to be applied to this CIB.
    ///
    /// # Errors
    /// If it changes anything that the user may not change.
    pub fn permit_command(&self, cib: &Document, command: &Command) -> Result<(), Denied> {
        match command {
            Command::ReplaceConfig { expected, cib: given } => {
                self.permit_configuration(cib, *expected, |_| parse(given))
            }
            Command::PatchConfig { expected, patch } => {
                self.permit_configuration(cib, Some(*expected), |present| {
                    let mut patched = present.clone();
                    patch::apply(&mut patched, &parse(patch)?).ok()?;
                    Some(patched)
                })
            }
            Command::SetAttribute { node, name, value, lifetime } => {
                self.permit_attribute(cib, (node, name), value.as_deref(), *lifetime)
            }
            Command::HoldAttribute { node, name, value, .. } => {
                self.permit_attribute(cib, (node, name), value.as_deref(), Lifetime::Transient)
            }
            Command::Cleanup { .. } | Command::Ticket { .. } if self.write_status(cib) => Ok(()),
            Command::Cleanup { .. } | Command::Ticket { .. } => {
                Err(self.denied("change the status"))
            }
            Command::AdmitNode { .. }
            | Command::ConfirmFenced { .. }
            | Command::Connection { .. }
            | Command::BeginEpoch { .. }
            | Command::Digest { .. }
            | Command::Disable { .. }
            | Command::Fail { .. }
            | Command::Fence { .. }
            | Command::FencedItself { .. }
            | Command::ForgetFencings { .. }
            | Command::Found { .. }
            | Command::GiveUp { .. }
            | Command::Lead { .. }
            | Command::Life { .. }
            | Command::NodeLost { .. }
            | Command::Plan { .. }
            | Command::Overtake { .. }
            | Command::Preset
            | Command::Workers { .. }
            | Command::ReleaseAttribute { .. }
            | Command::RemoveNode { .. }
            | Command::Rename { .. }
            | Command::Report { .. }
            | Command::Rollout { .. }
            | Command::Rotation { .. }
            | Command::SwitchedOff { .. }
            | Command::Understands { .. } => Err(self.denied("do what only root may do")),
        }
    }

    fn permit_configuration(
        &self,
        cib: &Document,
        expected: Option<Epoch>,
        change: impl FnOnce(&Document) -> Option<Document>,
    ) -> Result<(), Denied> {
        let denied = || self.denied("change the configuration");
        // Another version has other rights. And an unchanged configuration gets a new version, too.
        if expected != Some(status::epoch(cib)) || !self.write_anything() {
            return Err(denied());
        }
        let mut before = cib.clone();
        without_status(&mut before);
        let mut after = change(&before).ok_or_else(denied)?;
        without_status(&mut after);
        self.permit(&before, &after)
    }

    /// The right is also needed if the visible value stays as it is: the command may replace a private or a delayed one.
    fn permit_attribute(
        &self,
        cib: &Document,
        (node, name): (&str, &str),
        value: Option<&str>,
        lifetime: Lifetime,
    ) -> Result<(), Denied> {
        if self.needs.as_ref().is_some_and(|needs| needs.may_set(node, name)) {
            return Ok(());
        }
        let set = match lifetime {
            Lifetime::Permanent => attributes::set_permanent,
            Lifetime::Transient => attributes::set_transient,
        };
        let other = format!("not {}", value.unwrap_or_default());
        for value in [value, Some(&other)] {
            let mut after = cib.clone();
            if set(&mut after, node, name, value) {
                return self.permit(cib, &after);
            }
        }
        Err(self.denied(&format!("change attributes of '{node}'")))
    }
}

fn parse(bytes: &[u8]) -> Option<Document> {
    Document::parse(bytes, &Limits::default()).ok()
}
