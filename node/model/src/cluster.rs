//! The replicated state machine.
//!
//! [`Cluster::apply`] takes one committed [`Command`] after another, and produces the same state on
//! every controller, because the result depends only on the state and the entry. What only the
//! leader knows (connections, orders under way) is in [`crate::controller`].
//!
//! Six parts own most of that state, and each only uses those before it: [`Cib`], [`Plans`], [`Nodes`], [`Migrations`],
//! [`Fencing`] and [`Claims`]. [`occupancy`] reads from them what may run on a node. The [`steps`] of an entry change
//! several parts at once.

pub mod changelog;
mod cib;
mod claims;
pub mod command;
pub mod event;
pub mod fencing;
mod interface;
mod invariants;
mod ledger;
pub mod levels;
pub mod life;
pub mod migrations;
pub mod nodes;
mod occupancy;
pub mod plans;
pub mod queries;
mod refusal;
pub mod rollout;
pub mod rotation;
pub mod sandbox;
pub mod snapshot;
pub mod status;
mod steps;
pub mod testing;
#[cfg(test)]
mod tests;
pub mod tickets;
pub mod view;

use std::collections::BTreeSet;
use std::sync::Arc;

use bincode::{Decode, Encode};
use lockstep_base::hex::hex;

use self::changelog::{Changelog, Messages};
use self::cib::Cib;
use self::claims::Claims;
use self::command::{Command, ControllerId, Entry, NodeNews};
use self::event::{Event, What};
use self::fencing::Fencing;
use self::fencing::records::FencingRecord;
use self::levels::versions::Versions;
use self::migrations::Migrations;
use self::nodes::Nodes;
use self::nodes::hidden_attributes::hold_attribute;
use self::plans::Plans;
use self::plans::policy::{Digest, Policy};
use self::plans::transition::Transition;
use self::rollout::Rollout;
use self::rotation::Rotation;
use self::tickets::Holders;
use crate::orders::tenure::{Services, Tenant};

pub use nodes::NodeRecord;
pub use queries::pending::PendingAction;
pub use refusal::Refusal;
pub use status::{attributes, base_name, failures, recurring};
pub use steps::configuration::{as_patch, is_in_force};

/// The leading controller and its term.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub struct Leadership {
    pub controller: ControllerId,
    pub term: u64,
}

/// The result of a command.
#[derive(Debug)]
pub struct Applied {
    /// Whether it was accepted.
    pub outcome: Result<(), Refusal>,
    /// Events caused by the command.
    pub events: Vec<Event>,
}

/// The replicated state.
pub struct Cluster {
    name: String,
    voters: usize,
    /// The log index of the latest entry.
    index: u64,
    leadership: Option<Leadership>,
    versions: Versions,
    pub(crate) cib: Cib,
    pub(crate) plans: Plans,
    pub(crate) nodes: Nodes,
    pub(crate) migrations: Migrations,
    pub(crate) fencing: Fencing,
    claims: Claims,
    changelog: Changelog,
    messages: Messages,
    rollout: Rollout,
    rotation: Rotation,
    ticket_holders: Holders,
    /// Whether restoring a snapshot produced another graph than the one recorded in it.
    diverged_from_snapshot: bool,
}

impl Cluster {
    /// An empty cluster with this name and number of voting controllers.
    pub fn new(name: &str, voters: usize, policy: Arc<dyn Policy>) -> Self {
        let versions = Versions::default();
        Self {
            name: name.to_owned(),
            voters,
            index: 0,
            leadership: None,
            cib: Cib::new(uuid_of(name), versions.level(), policy),
            versions,
            plans: Plans::default(),
            nodes: Nodes::default(),
            migrations: Migrations::default(),
            fencing: Fencing::default(),
            claims: Claims::default(),
            changelog: Changelog::default(),
            messages: Messages::new(),
            rollout: Rollout::default(),
            rotation: Rotation::default(),
            ticket_holders: Holders::new(),
            diverged_from_snapshot: false,
        }
    }

    /// The same, for a group whose first members understood commands up to that version.
    #[must_use]
    pub fn founded_at(mut self, level: u16) -> Self {
        self.versions = Versions::founded_at(level);
        self.cib.level = level;
        self
    }

    /// Sets the voters from the entry at `index` on. That entry is not a command, but it counts as
    /// part of the state: states at one index are equal, whatever the kind of entry.
    pub fn set_voters(&mut self, index: u64, voters: BTreeSet<ControllerId>) -> Option<Event> {
        self.index = index;
        self.voters = voters.len();
        let what = self.rise(|versions| versions.set_voters(voters))?;
        let at = self.cib.time;
        Some(Event { index, at, what })
    }

    /// Applies a change that may raise the level, and records up to which plan the old one applied.
    fn rise(&mut self, change: impl FnOnce(&mut Versions) -> Option<u16>) -> Option<What> {
        let former = self.versions.level();
        let level = change(&mut self.versions)?;
        self.cib.level = level;
        self.plans.earlier.leaves(former, self.plans.planned);
        self.nodes.find_remote_nodes(&mut self.cib);
        if self.cib.has_lives() && !levels::feature::Feature::HasLives.is_in(former) {
            self.derive_lives();
        }
        if self.cib.has_claims() && !levels::feature::Feature::KeepsClaims.is_in(former) {
            self.enter_level_7();
        }
        // At the new level, the engine may decide differently. A new plan shows that now, and not
        // when something happens.
        self.plans.wanted.get_or_insert_with(|| "all controllers are upgraded".into());
        Some(What::Level { level })
    }

    /// Applies the next entry of the log.
    pub fn apply(&mut self, index: u64, entry: Entry) -> Applied {
        self.index = index;
        self.keep_time(entry.at, &entry.command);
        let mut happened = Vec::new();
        let original = self.original_for(&entry.command);
        let command = self.nodes.with_present_names(&self.cib, entry.command);
        let outcome = self.carry_out(command, &mut happened);
        if let Some(original) = original.filter(|_| outcome.is_ok()) {
            self.record_change(original);
        }
        self.complete_removals(&mut happened);
        self.claim_due_actions(&mut happened);
        self.note_watchdogs();
        self.compact_cib_if_due();
        let event = |what| Event { index, at: self.cib.time, what };
        Applied { outcome, events: happened.into_iter().map(event).collect() }
    }

    fn hear_of_node(
        &mut self,
        node: String,
        what: NodeNews,
        news: &mut Vec<What>,
    ) -> Result<(), Refusal> {
        match what {
            _ if !self.cib.has_lives() => Err(Refusal::Superseded),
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
            NodeNews::Ahead { tenant, progress, services } => {
                self.catch_up_with(&node, tenant, progress, &services, news)
            }
            NodeNews::Misnumbered { process, report } => {
                self.misnumbered_report(&node, process, report, news)
            }
            NodeNews::Differs { process, services } => {
                self.probe_differences(&node, process, &services, news)
            }
            NodeNews::WentOnByForce => self.note_force(&node, news),
            NodeNews::Unseen { process } => self.doubt_absence(&node, process, news),
        }
    }

    fn carry_out(&mut self, command: Command, news: &mut Vec<What>) -> Result<(), Refusal> {
        match command {
            Command::Lead { controller, term } => {
                self.leadership = Some(Leadership { controller, term });
                let root = self.cib.root();
                self.cib.xml.set_attr(root, "have-quorum", "1");
                self.cib.xml.set_attr(root, "dc-uuid", &controller.to_string());
                news.push(What::Leads { controller, term });
                Ok(())
            }
            Command::ReplaceConfig { expected, cib } => self.replace_config(expected, &cib, news),
            Command::PatchConfig { expected, patch } => self.patch_config(expected, &patch, news),
            Command::Rename { expected, names, tried } => {
                self.rename(expected, &names, &tried, news)
            }
            Command::Rollout { version, step } => self.step_rollout(version, step, news),
            Command::Rotation { step } => self.step_rotation(step),
            Command::Preset => self.preset(),
            Command::Disable { resource } => self.disable(&resource, news),
            Command::NodeUp { node, .. } if self.nodes.is_removed(&node) => {
                Err(Refusal::Superseded)
            }
            Command::NodeUp { node, journal, incarnation, acknowledged }
                if self.cib.has_lives() =>
            {
                let tenant = Tenant { journal, process: incarnation, tenure: None };
                self.join(node, tenant, acknowledged, &Services::new(), news)
            }
            Command::NodeUp { node, journal, incarnation, acknowledged } => {
                self.node_up(node, journal, incarnation, acknowledged, news)
            }
            Command::NodeLost { node, incarnation, clean } => {
                self.apply_loss(&node, incarnation, clean, news)
            }
            Command::Life { node, news: what } => self.hear_of_node(node, what, news),
            Command::Found { level } if self.is_new() => {
                news.extend(self.rise(|versions| versions.found(level)));
                Ok(())
            }
            Command::Found { .. } => Err(Refusal::Superseded),
            Command::Report { node, journal, report } => self.report(&node, journal, report, news),
            Command::GiveUp { key, reason } => self.give_up(key, &reason, news),
            Command::SetAttribute { node, name, value, lifetime } => {
                self.set_attribute(node, name, value, lifetime, news)
            }
            Command::Plan { transition, utc_offset, feature_set: _ } => {
                self.plan(transition, utc_offset, Vec::new(), news)
            }
            Command::Overtake { transition, utc_offset, term, under_way } => {
                self.plan(transition, utc_offset, self.carried_with(term, &under_way)?, news)
            }
            Command::Digest { transition, controller, incarnation, digest } => {
                let voters = self.voters;
                let diverged = self.plans.agreement.report(
                    transition,
                    controller,
                    incarnation,
                    digest,
                    voters,
                );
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
                let fencing = FencingRecord {
                    at: self.cib.time,
                    target: node,
                    action,
                    by: Some(by),
                    succeeded: true,
                    detail,
                };
                self.switched_off(incarnation, fencing, news)
            }
            Command::FencedItself { key } => self.fenced_itself(key, news),
            Command::HoldAttribute { node, name, value, delay_ms } => {
                hold_attribute(&mut self.cib, &node, &name, value.as_deref(), delay_ms)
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
            Command::Annotate { index, message } => {
                self.annotate(index, message);
                Ok(())
            }
            Command::Sign { index, user, node } => {
                self.changelog.sign(index, &user, &node);
                news.push(What::Signed { index, user, node });
                Ok(())
            }
        }
    }
}

/// Formats a name as a UUID, because Pacemaker's keys end with 36 characters.
fn uuid_of(name: &str) -> String {
    let digits = hex(&digest_of(name.as_bytes())[..16]);
    let parts = [&digits[..8], &digits[8..12], &digits[12..16], &digits[16..20], &digits[20..]];
    parts.join("-")
}

/// The digest of an encoded graph, for tests and tools.
pub fn digest_of(bytes: &[u8]) -> Digest {
    *blake3::hash(bytes).as_bytes()
}
