//! Changes of the configuration: a whole new one, a patch, or a disabled resource.

use std::collections::BTreeSet;

use lockstep_engine::parse::{Document, Limits};
use lockstep_engine::{patch, places};

use super::command::{Command, Epoch};
use super::event::What;
use super::fencing::topology::Selector;
use super::levels::feature::Feature;
use super::nodes::renaming::LeftRunning;
use super::plans::policy::Reached;
use super::{Cluster, Refusal, status};
use crate::edit::{self, meta};

/// Attributes of the root that the cluster maintains, whatever a new configuration says.
const KEPT: [&str; 5] = ["admin_epoch", "epoch", "num_updates", "have-quorum", "dc-uuid"];

/// Attributes of the root that only say which program wrote a CIB, and when.
const STAMPS: [&str; 5] =
    ["crm_feature_set", "cib-last-written", "update-origin", "update-client", "update-user"];

impl Cluster {
    pub(super) fn replace_config(
        &mut self,
        expected: Option<Epoch>,
        bytes: &[u8],
        news: &mut Vec<What>,
    ) -> Result<(), Refusal> {
        expected.map(|expected| self.expect_epoch(expected)).transpose()?;
        let given = parse(bytes)?;
        let Some(configuration) = given.child(given.root(), "configuration") else {
            let message =
                format!("a <{}> without <configuration> is not a CIB", given.name(given.root()));
            return Err(Refusal::NotACib(message));
        };
        let (has_watchdogs, before) = (self.has_noted_watchdogs(), self.state_for_undo());
        let (devices, selectors) = (self.devices_in_use(), self.selectors());
        let root = self.cib.root();
        if let Some(old) = self.cib.child(root, "configuration") {
            self.cib.remove(old);
        }
        let new = self.cib.copy_from(&given, configuration, root);
        if let Some(status) = self.cib.child(root, "status") {
            self.cib.move_before(new, status);
        }
        for (name, value) in given.attrs(given.root()).filter(|(name, _)| !KEPT.contains(name)) {
            self.cib.set_attr(root, name, value);
        }
        let admin = status::number(&given, "admin_epoch").max(self.epoch().admin);
        self.cib.set_attr(root, "admin_epoch", &admin.to_string());
        self.undo_if_unsafe(before)?;
        self.adopt_configuration(has_watchdogs, selectors, news);
        self.outdate_unfencings(devices);
        Ok(())
    }

    pub(super) fn patch_config(
        &mut self,
        expected: Epoch,
        bytes: &[u8],
        news: &mut Vec<What>,
    ) -> Result<(), Refusal> {
        self.expect_epoch(expected)?;
        let diff = parse(bytes)?;
        if !self.configured || !stays_in_configuration(&diff) {
            return Err(Refusal::NotACib(
                "a patch can only change parts of a configuration".into(),
            ));
        }
        let (has_watchdogs, before) = (self.has_noted_watchdogs(), self.state_for_undo());
        let (devices, selectors) = (self.devices_in_use(), self.selectors());
        patch::apply(&mut self.cib, &diff).map_err(|error| Refusal::NotACib(error.to_string()))?;
        self.undo_if_unsafe(before)?;
        self.adopt_configuration(has_watchdogs, selectors, news);
        self.outdate_unfencings(devices);
        Ok(())
    }

    /// What [`Self::undo_if_unsafe`] compares with, if that has anything to check.
    fn state_for_undo(&self) -> Option<(Document, LeftRunning)> {
        let has_remote = self.derived.remote_nodes.values().any(|how| *how != Reached::Container);
        let left = self.has_lives().then(|| self.left_running())?;
        (has_remote || !left.is_empty()).then(|| (self.cib.clone(), left))
    }

    /// Undoes a new configuration with which the cluster would lose track of a service.
    fn undo_if_unsafe(&mut self, before: Option<(Document, LeftRunning)>) -> Result<(), Refusal> {
        let Some((before, left)) = before else { return Ok(()) };
        if let Some(refusal) = self.objection_to_new_names(&left, &before) {
            self.cib = before;
            return Err(refusal);
        }
        self.keep_needed_connections(before)
    }

    /// A target role changes neither nodes nor histories, so nothing else has to be looked at.
    pub(super) fn disable(&mut self, id: &str, news: &mut Vec<What>) -> Result<(), Refusal> {
        let unknown = || Refusal::UnknownResource(id.to_owned());
        let resource = edit::resource(&self.cib, id).ok_or_else(unknown)?;
        if meta::disable(&mut self.cib, resource) {
            self.configuration_changed(news);
            self.interrupt("the configuration changed", news);
        }
        Ok(())
    }

    /// The least stickiness keeps a returning machine from causing a second outage, and yields to every preference.
    pub(super) fn preset(&mut self) -> Result<(), Refusal> {
        if self.configured {
            return Err(Refusal::Superseded);
        }
        edit::defaults::set(&mut self.cib, "resource-stickiness", "1");
        if Feature::PresetsThreshold.is_in(self.versions.level()) {
            edit::defaults::preset_failures(&mut self.cib);
        }
        Ok(())
    }

    fn expect_epoch(&self, expected: Epoch) -> Result<(), Refusal> {
        let present = self.epoch();
        if expected == present { Ok(()) } else { Err(Refusal::OtherEpoch { expected, present }) }
    }

    /// Brings nodes and status in line with a new configuration. `has_watchdogs` and `selectors` are about the previous one.
    fn adopt_configuration(
        &mut self,
        has_watchdogs: bool,
        mut selectors: Vec<Selector>,
        news: &mut Vec<What>,
    ) {
        selectors.retain(|it| it.has_lost_its_node(&self.cib));
        self.configured = true;
        if has_watchdogs {
            self.keep_watchdogs();
        }
        self.find_remote_nodes();
        if Feature::SeparatesRemoteNodes.is_in(self.versions.level()) {
            for node in self.derived.remote_nodes.keys() {
                status::member_is_remote(&mut self.cib, node);
            }
        }
        let stays = |node: &&String| {
            self.has_to_stay(node) && !self.is_remote(node) && !self.was_remote(node)
        };
        let staying: BTreeSet<String> = self.nodes.keys().filter(stays).cloned().collect();
        for (node, record) in &mut self.nodes {
            if staying.contains(node) {
                status::ensure_node(&mut self.cib, node);
            }
            if let Some(id) = status::node_id(&self.cib, node) {
                record.id = id;
            }
        }
        self.restore_selectors(&selectors);
        if Feature::ForgetsUnlistedNodes.is_in(self.versions.level()) {
            status::forget_unlisted(&mut self.cib);
        }
        // It may give nodes other ids than the previous configuration, or than those assigned to
        // nodes that joined before there was one.
        status::renumber_states(&mut self.cib);
        if Feature::LearnsWhatRemains.is_in(self.versions.level()) {
            self.suspect_unasked();
        }
        self.configuration_changed(news);
        self.interrupt("the configuration changed", news);
    }

    pub(super) fn configuration_changed(&mut self, news: &mut Vec<What>) {
        status::bump(&mut self.cib, "epoch");
        let root = self.cib.root();
        self.cib.set_attr(root, "num_updates", "0");
        news.push(What::Configured { epoch: self.epoch().to_string() });
    }
}

/// The [`Command::PatchConfig`] that has the same effect on the cluster's CIB `present` as replacing its configuration
/// by that of `wanted`. `None` if no patch has that effect.
#[must_use]
pub fn as_patch(mut present: Document, wanted: &Document) -> Option<Command> {
    let root = present.root();
    let expected = status::epoch(&present);
    let mut given = wanted.attrs(wanted.root()).filter(|(name, _)| !KEPT.contains(name));
    let keeps_root = given.all(|(name, value)| present.attr(root, name) == Some(value))
        && status::number(wanted, "admin_epoch") <= expected.admin;
    if !keeps_root {
        return None;
    }
    places::remove_children(&mut present, root, "status");
    let mut target = present.clone();
    places::remove_children(&mut target, root, "configuration");
    target.copy_from(wanted, wanted.child(wanted.root(), "configuration")?, root);
    let diff = patch::make_ordered(&present, &target).filter(stays_in_configuration)?;
    // Paths are ambiguous between siblings without ids, and patches ignore the case of comments.
    patch::apply(&mut present, &diff).ok()?;
    let is_exact = present.to_xml() == target.to_xml();
    is_exact.then(|| Command::PatchConfig { expected, patch: diff.to_xml().into_bytes() })
}

/// Whether replacing the configuration of `present` by that of `wanted` would only count a version.
#[doc(hidden)]
pub fn is_in_force(present: &Document, wanted: &Document) -> bool {
    let configuration = |cib| Some((cib, Document::child(cib, cib.root(), "configuration")?));
    let settings = wanted.attrs(wanted.root());
    let mut settings = settings.filter(|(name, _)| !KEPT.contains(name) && !STAMPS.contains(name));
    settings.all(|(name, value)| present.attr(present.root(), name) == Some(value))
        && status::epoch(wanted).admin <= status::epoch(present).admin
        && configuration(present)
            .zip(configuration(wanted))
            .is_some_and(|(a, b)| edit::is_same(a, b))
}

fn stays_in_configuration(diff: &Document) -> bool {
    patch::paths(diff).all(|path| path.starts_with("/cib/configuration/"))
}

fn parse(bytes: &[u8]) -> Result<Document, Refusal> {
    Document::parse(bytes, &Limits::default()).map_err(|error| Refusal::NotACib(error.to_string()))
}
