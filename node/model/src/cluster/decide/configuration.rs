//! Changes of the configuration: a whole new one, a patch, or a disabled resource.

use std::collections::BTreeSet;

use lockstep_engine::parse::{Document, Limits};
use lockstep_engine::{patch, places};

use super::lookalikes::{LeftRunning, objection_to_new_names};
use crate::cluster::Cluster;
use crate::cluster::cib::Cib;
use crate::cluster::cib::histories::started_by;
use crate::cluster::command::{Command, Epoch};
use crate::cluster::event::What;
use crate::cluster::fencing::access::{devices_in_use, outdate_unfencings};
use crate::cluster::fencing::topology::{Selector, selectors};
use crate::cluster::plan::policy::Reached;
use crate::cluster::refusal::Refusal;
use crate::cluster::safety::life::Phase;
use crate::cluster::status::{self, attributes};
use crate::edit::{self, meta};
use crate::orders::tenure::Services;

/// Attributes of the root that the cluster maintains, whatever a new configuration says.
const KEPT: [&str; 5] = ["admin_epoch", "epoch", "num_updates", "have-quorum", "dc-uuid"];

/// Attributes of the root that only say which program wrote a CIB, and when.
const STAMPS: [&str; 5] =
    ["crm_feature_set", "cib-last-written", "update-origin", "update-client", "update-user"];

impl Cluster {
    /// Lets [`replace`] or [`patch()`] change the configuration, and brings nodes and status in line with it.
    pub(super) fn reconfigure(
        &mut self,
        change: impl FnOnce(&mut Cib) -> Result<(), Refusal>,
        news: &mut Vec<What>,
    ) -> Result<(), Refusal> {
        let (has_watchdogs, before) = (self.cib.has_noted_watchdogs(), self.state_for_undo());
        let devices = devices_in_use(&self.cib, &self.plans, &self.nodes);
        let selectors = selectors(&self.cib, &self.nodes);
        let under_pacemaker = status::pacemaker::nodes(&self.cib);
        change(&mut self.cib)?;
        self.undo_if_unsafe(before)?;
        status::pacemaker::mark(&mut self.cib.xml, &under_pacemaker);
        self.adopt_configuration(has_watchdogs, selectors);
        self.announce_configuration(news);
        outdate_unfencings(&mut self.cib, &self.plans, &self.nodes, devices);
        Ok(())
    }

    pub(in crate::cluster) fn announce_configuration(&mut self, news: &mut Vec<What>) {
        self.cib.configuration_changed(news);
        self.interrupt("the configuration changed", news);
    }

    /// What [`Self::undo_if_unsafe`] compares with, if that has anything to check.
    fn state_for_undo(&self) -> Option<(Document, LeftRunning)> {
        let has_remote = self.nodes.remote.values().any(|how| *how != Reached::Container);
        let left = self.left_running();
        (has_remote || !left.is_empty()).then(|| (self.cib.xml.clone(), left))
    }

    /// Undoes a new configuration with which the cluster would lose track of a service.
    fn undo_if_unsafe(&mut self, before: Option<(Document, LeftRunning)>) -> Result<(), Refusal> {
        let Some((before, left)) = before else { return Ok(()) };
        if let Some(refusal) = objection_to_new_names(&self.cib, &left, &before) {
            self.cib.xml = before;
            return Err(refusal);
        }
        self.keep_needed_connections(before)
    }

    /// A target role changes neither nodes nor histories, so nothing else has to be looked at.
    pub(in crate::cluster) fn disable(
        &mut self,
        id: &str,
        news: &mut Vec<What>,
    ) -> Result<(), Refusal> {
        let unknown = || Refusal::UnknownResource(id.to_owned());
        let resource = edit::resource(&self.cib, id).ok_or_else(unknown)?;
        if meta::disable(&mut self.cib.xml, resource) {
            self.announce_configuration(news);
        }
        Ok(())
    }

    pub(super) fn preset(&mut self) -> Result<(), Refusal> {
        if self.cib.is_configured {
            return Err(Refusal::Superseded);
        }
        let (name, value) = edit::defaults::STICKINESS_PRESET;
        edit::defaults::set(&mut self.cib.xml, name, value);
        edit::defaults::preset_failures(&mut self.cib.xml);
        Ok(())
    }

    /// `has_watchdogs` and `selectors` are about the previous configuration.
    pub(in crate::cluster) fn adopt_configuration(
        &mut self,
        has_watchdogs: bool,
        mut selectors: Vec<Selector>,
    ) {
        selectors.retain(|it| it.has_lost_its_node(&self.cib));
        self.cib.is_configured = true;
        if has_watchdogs {
            self.keep_watchdogs();
        }
        self.nodes.find_remote_nodes(&mut self.cib);
        self.nodes.separate_remote_nodes(&mut self.cib);
        self.keep_needed_nodes();
        self.restore_selectors(&selectors);
        status::forget_unlisted(&mut self.cib.xml);
        // It may give nodes other ids than the previous configuration, or than those assigned to
        // nodes that joined before there was one.
        status::renumber_states(&mut self.cib.xml);
        self.suspect_unasked();
    }

    /// Lists the nodes again that may run services, and gives each record the present id of its node.
    fn keep_needed_nodes(&mut self) {
        let stays = |node: &&String| {
            self.occupancy().has_to_stay(node)
                && !self.nodes.is_remote(node)
                && !self.nodes.was_remote(&self.cib, node)
        };
        let staying: BTreeSet<String> = self.nodes.records.keys().filter(stays).cloned().collect();
        for (node, record) in &mut self.nodes.records {
            if staying.contains(node) {
                status::ensure_node(&mut self.cib.xml, node);
            }
            if let Some(id) = status::node_id(&self.cib, node) {
                record.id = id;
            }
        }
    }

    /// Gives these attributes back to the nodes that stay although a new configuration lacks them. Without its levels, one
    /// of a node's two supplies would count as its fencing.
    fn restore_selectors(&mut self, selectors: &[Selector]) {
        for Selector { node, name, value } in selectors {
            let stays = if self.nodes.is_remote(node) {
                !self.cib.is_connection_deleted(node)
                    || self.occupancy().is_lost_with_services(node)
            } else {
                status::listed(&self.cib, node).is_some()
            };
            if stays {
                attributes::set_permanent(&mut self.cib.xml, node, name, Some(value));
            }
        }
    }

    /// Undoes a new configuration that lacks the connection to a remote node or guest with services which no plan can
    /// stop. The node could not be fenced either. Marks the other remote nodes whose connections were deleted.
    fn keep_needed_connections(&mut self, before: Document) -> Result<(), Refusal> {
        let (kept, is_guarded) =
            (self.cib.policy.remote_nodes(&self.cib), self.cib.is_fencing_enabled());
        let after = std::mem::replace(&mut self.cib.xml, before);
        let remote = self.nodes.remote.iter().filter(|(node, how)| match how {
            Reached::Remote => true,
            Reached::Guest => self.occupancy().accounts_for(node),
            // Its service is deleted with it.
            Reached::Container => false,
        });
        let remote: Vec<&String> = remote.map(|(node, _)| node).collect();
        let is_new = |node: &str| !self.cib.is_connection_deleted(node);
        for &node in remote.iter().filter(|node| is_guarded && !kept.contains_key(**node)) {
            let mut services = match self.nodes.lives.get(node).map(|life| &life.phase) {
                None | Some(Phase::Down | Phase::Fenced) => continue,
                _ if !is_new(node) => Services::new(),
                Some(Phase::Up) => self.occupancy().unmanaged_services(node),
                Some(Phase::Lost | Phase::Parked(_)) => self.occupancy().known_services(node),
            };
            let marked = self.cib.marked_resources(|other, _| other == node && is_new(node));
            services.extend(marked.into_iter().map(|(_, name, agent)| (name, started_by(agent))));
            // A deleted connection may not have stopped yet when a later change makes a service unmanaged.
            let earlier = self.occupancy().stranded_services(node, &self.cib);
            let stranded = self.occupancy().stranded_services(node, &after).into_iter();
            services.extend(stranded.filter(|(name, _)| !earlier.contains_key(name)));
            if !services.is_empty() {
                return Err(Refusal::MayRunServices {
                    node: node.clone(),
                    services: services.into_keys().collect(),
                });
            }
        }
        self.cib.xml = after;
        // A guest that is off has lost its services. Without its machine, the engine could not tell.
        for (guest, how) in &self.nodes.remote {
            if *how == Reached::Guest && !kept.contains_key(guest) && !remote.contains(&guest) {
                for (resource, _) in self.cib.open_histories(guest) {
                    status::forget_resource(&mut self.cib.xml, guest, &resource);
                }
            }
        }
        for node in remote.into_iter().filter(|node| !self.nodes.machines.contains_key(*node)) {
            status::mark_deletion(&mut self.cib.xml, node, !kept.contains_key(node));
        }
        Ok(())
    }
}

pub(in crate::cluster) fn replace(
    cib: &mut Cib,
    expected: Option<Epoch>,
    bytes: &[u8],
) -> Result<(), Refusal> {
    expected.map(|expected| expect_epoch(cib, expected)).transpose()?;
    let given = parse(bytes)?;
    let Some(configuration) = given.child(given.root(), "configuration") else {
        let message =
            format!("a <{}> without <configuration> is not a CIB", given.name(given.root()));
        return Err(Refusal::NotACib(message));
    };
    let (root, cib) = (cib.root(), &mut cib.xml);
    if let Some(old) = cib.child(root, "configuration") {
        cib.remove(old);
    }
    let new = cib.copy_from(&given, configuration, root);
    if let Some(status) = cib.child(root, "status") {
        cib.move_before(new, status);
    }
    for (name, value) in given.attrs(given.root()).filter(|(name, _)| !KEPT.contains(name)) {
        cib.set_attr(root, name, value);
    }
    let admin = status::number(&given, "admin_epoch").max(status::epoch(cib).admin);
    cib.set_attr(root, "admin_epoch", &admin.to_string());
    Ok(())
}

pub(in crate::cluster) fn patch(
    cib: &mut Cib,
    expected: Epoch,
    bytes: &[u8],
) -> Result<(), Refusal> {
    expect_epoch(cib, expected)?;
    let diff = parse(bytes)?;
    if !cib.is_configured || !stays_in_configuration(&diff) {
        return Err(Refusal::NotACib("a patch can only change parts of a configuration".into()));
    }
    patch::apply(&mut cib.xml, &diff).map_err(|error| Refusal::NotACib(error.to_string()))?;
    Ok(())
}

pub(super) fn expect_epoch(cib: &Cib, expected: Epoch) -> Result<(), Refusal> {
    let present = status::epoch(cib);
    if expected == present { Ok(()) } else { Err(Refusal::OtherEpoch { expected, present }) }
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
