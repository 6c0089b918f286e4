//! Passes each command to its step.

use super::configuration::{patch, replace};
use crate::cluster::command::{Command, NodeNews};
use crate::cluster::event::What;
use crate::cluster::fencing::records::FencingRecord;
use crate::cluster::plan::agreement::Reported;
use crate::cluster::refusal::Refusal;
use crate::cluster::safety::life;
use crate::cluster::{Cluster, Leadership};

impl Cluster {
    /// Carries out a command, and records a change of the configuration.
    pub(in crate::cluster) fn take_command(
        &mut self,
        at: i64,
        command: Command,
        news: &mut Vec<What>,
    ) -> Result<(), Refusal> {
        self.keep_time(at, &command);
        let original = self.original_for(&command);
        self.carry_out(self.nodes.with_present_names(&self.cib, command), news)?;
        if let Some(original) = original {
            self.record_change(original);
        }
        Ok(())
    }

    fn hear_of_node(
        &mut self,
        node: String,
        what: NodeNews,
        news: &mut Vec<What>,
    ) -> Result<(), Refusal> {
        match what {
            NodeNews::Hello { tenant, acknowledged, services } => {
                self.join(node, tenant, acknowledged, &services, news)
            }
            NodeNews::SignOff(sign_off) => self.sign_off(&node, &sign_off, news),
            NodeNews::Spare { tenant, spared } => {
                self.live(&node, &life::Event::Spare { tenant, spared })?;
                Ok(())
            }
            NodeNews::Located { process, machine } => {
                self.live(&node, &life::Event::Located { process, machine })?;
                Ok(())
            }
            NodeNews::ConfirmedDown { process } => self.confirm_down(node, Some(process), news),
            NodeNews::Doubt { tenant, progress, services } => {
                self.doubt_node(&node, tenant, progress, services, news)
            }
            NodeNews::Unseen { process } => self.doubt_absence(&node, process, news),
        }
    }

    pub(in crate::cluster) fn carry_out(
        &mut self,
        command: Command,
        news: &mut Vec<What>,
    ) -> Result<(), Refusal> {
        match command {
            Command::Lead { controller, term } => {
                self.leadership = Some(Leadership { controller, term });
                let root = self.cib.root();
                self.cib.xml.set_attr(root, "have-quorum", "1");
                self.cib.xml.set_attr(root, "dc-uuid", &controller.to_string());
                news.push(What::Leads { controller, term });
                self.leave_outline(news);
                Ok(())
            }
            Command::ReplaceConfig { expected, cib } => {
                self.reconfigure(|present| replace(present, expected, &cib), news)
            }
            Command::PatchConfig { expected, patch: diff } => {
                self.reconfigure(|present| patch(present, expected, &diff), news)
            }
            Command::Rename { expected, names, tried } => {
                self.rename(expected, &names, &tried, news)
            }
            Command::Rollout { version, step } => self.step_rollout(version, step, news),
            Command::Rotation { step } => self.step_rotation(step),
            Command::Preset => self.preset(),
            Command::Workers { nodes } => {
                self.name_workers(&nodes);
                Ok(())
            }
            Command::Disable { resource } => self.disable(&resource, news),
            Command::NodeLost { node, incarnation, clean } => {
                self.lose(&node, incarnation, clean, news)
            }
            Command::Life { node, news: what } => self.hear_of_node(node, what, news),
            Command::Found { level } if self.versions.is_first() => {
                news.extend(self.rise(|versions| versions.found(level)));
                Ok(())
            }
            Command::Found { .. } => Err(Refusal::Superseded),
            Command::Report { node, journal, report } => self.report(&node, journal, report, news),
            Command::GiveUp { key, reason } => self.give_up(key, &reason, news),
            Command::SetAttribute { node, name, value, lifetime } => {
                self.set_attribute(node, name, value, lifetime, news)
            }
            Command::Plan { transition, utc_offset } => {
                self.plan(transition, utc_offset, Vec::new(), news)
            }
            Command::Overtake { transition, utc_offset, under_way } => {
                self.plan(transition, utc_offset, self.carried_with(&under_way)?, news)
            }
            Command::BeginEpoch { cause } => {
                self.begin_epoch(&cause, news);
                Ok(())
            }
            Command::Digest { transition, controller, incarnation, build, digest } => {
                let reported = Reported { incarnation, build, digest };
                let diverged =
                    self.plans.agreement.report(transition, controller, reported, self.voters);
                let ours = self.plans.transition.as_ref().filter(|t| t.number == transition);
                let equal = ours.is_none_or(|ours| ours.digest == digest);
                news.push(What::Computed { transition, controller, equal });
                let diverged = diverged.into_iter();
                news.extend(diverged.map(|controller| What::Diverged { controller, transition }));
                Ok(())
            }
            Command::Cleanup { what } => self.cleanup(&what, news),
            Command::Ticket { ticket, change } => self.change_ticket(ticket, &change, news),
            Command::ConfirmFenced { node } => self.confirm_down(node, None, news),
            Command::Understands { controller, version } => {
                news.extend(self.rise(|versions| versions.says(controller, version)));
                Ok(())
            }
            Command::Connection { key, outcome } => self.connection_ended(key, outcome, news),
            Command::SwitchedOff { node, incarnation, action, by, detail } => {
                let fencing = FencingRecord::of_take_over(self.cib.time, node, action, by, detail);
                self.switched_off(incarnation, fencing, news)
            }
            Command::FencedItself { key } => self.fenced_itself(key, news),
            Command::HoldAttribute { node, name, value, delay_ms } => {
                self.hold_attribute(&node, &name, value.as_deref(), delay_ms, news)
            }
            Command::ReleaseAttribute { name } => self.release_attribute(&name, news),
            Command::Fail { node, resource } => self.fail(&node, &resource, news),
            Command::Fence { node, action } => self.request_fencing(node, action, news),
            Command::ForgetFencings { node } => {
                self.fencing.forget_fencings(node, news);
                Ok(())
            }
            Command::RemoveNode { node } => self.remove_node(node, news),
            Command::AdmitNode { node, key } => {
                self.nodes.admit_node(node, key);
                Ok(())
            }
        }
    }
}
