//! Keeps a service off the nodes on which it keeps failing, as far as that does no harm.
//!
//! The defaults of a new cluster are its own choice, and not an operator's. So their threshold bans no node that a service
//! needs or runs well on: a failure on every node has its cause outside. It moves no primary, no pinned service, and
//! nothing on another node. Their timeout lets no failure expire if a service would move or restart because of that, and
//! none whose `on-fail` waits for an operator. A service that has never answered its health check gets the same care.
//!
//! A banned instance of a clone just stops, and a replica cannot return without an operator. So an instance is only banned
//! if that moves a primary or another service away from it.
//!
//! Each plan decides this again. It adds attributes that the engine counts with the real failures. It only clears those for
//! another attempt, and where they would stop a service that was started by hand.

use std::collections::BTreeSet;

use lockstep_engine::config::{OnFail, Resource, Variant};
use lockstep_engine::parse::Document;
use lockstep_engine::places;
use lockstep_engine::state::{Effect, State};
use lockstep_engine::time::Timestamp;
use lockstep_engine::value::Score;

use super::cure_policy::CurePolicy;
use crate::cluster::cib::Cib;
use crate::cluster::plan::policy::guarded;
use crate::cluster::plan::prospects::{Course, Prospects};
use crate::cluster::status::failures::{self, CORRECTION, TOP_UP};
use crate::cluster::status::{self, attributes, base_name};
use crate::edit::defaults::{self, FAILURE_TIMEOUT_S, THRESHOLD};

/// Upper bound on the engine's runs for one list of changes. The changes that are left over are not made.
pub(super) const TRIALS: usize = 32;

/// The failures of a resource on a node.
pub(super) struct Failures {
    pub(super) node: String,
    pub(super) resource: String,
    pub(super) count: u64,
    pub(super) latest: i64,
    is_unanswered: bool,
}

/// The state of a resource on a node on which it has failed.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Standing {
    /// It has been started there again.
    Works,
    Failed,
    Absent,
}

/// A change of the engine's input that can be tried.
pub(super) trait Reversible {
    fn make(&self, cib: &mut Document);
    fn undo(&self, cib: &mut Document);
}

/// A change of a transient attribute, which is only made if it does no harm.
pub(in crate::cluster) struct Change {
    node: String,
    name: String,
    from: Option<String>,
    to: Option<String>,
}

/// The end of the failures of a resource on a node.
pub(in crate::cluster) struct Expiry {
    change: Change,
    resource: String,
    /// Whether the resource is stopped on that node.
    is_absent: bool,
    /// Whether it is also banned from that node, and is a service that works nowhere.
    is_retry: bool,
}

/// Bans services from the nodes that they can do without, and keeps failures from expiring. Returns the changes that
/// let them expire.
pub(in crate::cluster) fn avoid_failures(cib: &mut Cib, now: Timestamp) -> Vec<Expiry> {
    let corrected = remove_corrections(&mut cib.xml);
    let all = notable_failures(cib, now);
    let read = || lockstep_engine::Cluster::read(cib, now).ok();
    let Some(read) = all.first().and_then(|_| guarded(read).flatten()) else {
        return Vec::new();
    };
    let may_ban = CurePolicy::of(cib) == CurePolicy::Act;
    let (mut bans, mut bans_of_instances, mut expiries) = (Vec::new(), Vec::new(), Vec::new());
    let expired = all.iter().find(|it| it.has_expired(now));
    let held = expired.map_or_default(|oldest| {
        held_for_operator(cib, Timestamp { seconds: oldest.latest, ..now })
    });
    for failures in &all {
        let Some(resource) = failures.resource_in(&read.state) else { continue };
        let is_preset = |name| is_preset(cib, &read.state, resource, name);
        let (is_soft, is_timeout_preset) =
            (is_preset("migration-threshold"), is_preset("failure-timeout"));
        let (standing, is_fatal) =
            (failures.standing(&read.state), failures.count >= failures::INFINITY);
        if is_timeout_preset && is_fatal && standing == Standing::Works {
            // An operator has started it there, and the probe before a retry has found it. The ban would stop it.
            failures::clear(&mut cib.xml, &failures.node, &failures.resource, None);
            continue;
        }
        let threshold = threshold_for_moves(&read.state, resource);
        let ban = match threshold {
            _ if is_soft && (THRESHOLD..failures::INFINITY).contains(&failures.count) => {
                Some(failures.ban())
            }
            Some(threshold) if failures.is_unanswered => Some(failures.early_ban(threshold)),
            _ => None,
        };
        let expiry = (is_timeout_preset && failures.has_expired(now)).then(|| failures.expiry(now));
        ban.iter().chain(&expiry).for_each(|change| change.undo(&mut cib.xml));
        let is_absent = standing == Standing::Absent;
        let is_held = held.iter().any(|(id, node)| {
            *node == failures.node && base_name(id) == base_name(&failures.resource)
        });
        expiries.extend(expiry.filter(|_| !is_held).map(|change| Expiry {
            change,
            resource: failures.resource.clone(),
            is_absent,
            is_retry: is_fatal
                && is_absent
                && !resource.fence_device
                && !failures.works_in(&read.state),
        }));
        let Some(ban) = ban else { continue };
        // The end of a ban that is in force could move a healthy service back.
        let is_in_force = match standing {
            Standing::Works => continue,
            Standing::Failed => false,
            Standing::Absent => {
                !failures.is_unanswered
                    && !corrected.contains(&(ban.node.clone(), ban.name.clone()))
            }
        };
        match threshold {
            _ if !may_ban && !is_in_force => {}
            Some(_) => bans.push(ban),
            None => bans_of_instances.push((ban, is_in_force)),
        }
    }
    if !bans.is_empty() {
        let before = cib.prospects(now);
        let nodes = BTreeSet::from_iter(bans.iter().map(|ban| ban.node.as_str()));
        make_harmless(cib, &Vec::from_iter(&bans), now, |after| {
            after.keep_the_services_of(&before) && after.only_vacate(&nodes, &before)
        });
    }
    ban_instances(cib, &bans_of_instances, now);
    expiries
}

/// The resources and nodes with failures that wait for an operator at this time, because their `on-fail` says so.
pub(super) fn held_for_operator(cib: &Cib, at: Timestamp) -> Vec<(String, String)> {
    let Some(read) = guarded(|| lockstep_engine::Cluster::read(cib, at).ok()).flatten() else {
        return Vec::new();
    };
    let State { notes, resources, nodes, .. } = &read.state;
    let holding = notes
        .iter()
        .filter(|it| matches!(it.effect, Effect::Reaction(OnFail::Stop | OnFail::StandbyNode)));
    holding
        .map(|it| (resources[it.resource].id.to_string(), nodes[it.node].name.to_string()))
        .collect()
}

/// Makes the bans that leave each clone its majority, and that are already in force or move something.
fn ban_instances(cib: &mut Cib, bans: &[(Change, bool)], now: Timestamp) {
    if bans.is_empty() {
        return;
    }
    let without_bans = cib.prospects(now);
    let mut latest = None;
    for (ban, is_in_force) in bans.iter().take(TRIALS) {
        ban.make(&mut cib.xml);
        let with_ban = cib.prospects(now);
        let moves = with_ban.have_new_places(latest.as_ref().unwrap_or(&without_bans));
        if with_ban.are_as_good_as(&without_bans) && (*is_in_force || moves) {
            latest = Some(with_ban);
        } else {
            ban.undo(&mut cib.xml);
        }
    }
}

/// Lets the failures expire whose end interrupts no service. Returns the services that only start because of that.
pub(in crate::cluster) fn expire_failures(
    cib: &mut Cib,
    expiries: &[Expiry],
    now: Timestamp,
) -> Vec<String> {
    if expiries.is_empty() {
        return Vec::new();
    }
    let before = cib.prospects(now);
    let changes = Vec::from_iter(expiries.iter().map(|it| &it.change));
    let after = make_harmless(cib, &changes, now, |after| after.keep_the_places_of(&before));
    let Some(after) = after else { return Vec::new() };
    let begun = BTreeSet::from_iter(after.newly(Course::Begins, &before));
    let mut is_retrying = false;
    for Expiry { change, resource, is_absent, is_retry } in expiries {
        let is_used = after.have_place(resource, &change.node);
        if *is_retry && !is_used {
            // If this attempt fails, the engine would take any other node that is open, and move healthy services there.
            change.undo(&mut cib.xml);
        } else if *is_absent && is_used && begun.contains(resource) && change.is_made(cib) {
            // The engine's own clearing would wait for the probes, and each plan until then would ask for more.
            failures::clear(&mut cib.xml, &change.node, resource, None);
            failures::forget_last(&mut cib.xml, &change.node, resource, None);
            is_retrying = true;
        }
    }
    begun.into_iter().filter(|_| is_retrying).cloned().collect()
}

/// Makes as many changes as the services allow, and prefers the first ones. Returns the prospects, if it has made any.
pub(super) fn make_harmless(
    cib: &mut Cib,
    changes: &[&impl Reversible],
    now: Timestamp,
    is_harmless: impl Fn(&Prospects) -> bool,
) -> Option<Prospects> {
    let (mut open, mut latest) = (vec![changes], None);
    for _ in 0..TRIALS {
        let Some(part) = open.pop() else { break };
        part.iter().for_each(|change| change.make(&mut cib.xml));
        let prospects = cib.prospects(now);
        if is_harmless(&prospects) {
            latest = Some(prospects);
            continue;
        }
        part.iter().for_each(|change| change.undo(&mut cib.xml));
        if part.len() > 1 {
            let (first, second) = part.split_at(part.len() / 2);
            open.extend([second, first]);
        }
    }
    latest
}

/// The attributes that count or date failures, each with its node.
pub(super) fn failure_attributes(cib: &Document) -> impl Iterator<Item = (&str, &str)> {
    status::states(cib).flat_map(|(node, state)| {
        let lists = cib.child(state, "transient_attributes").into_iter();
        let names =
            lists.flat_map(|list| cib.descendants(list)).filter_map(|it| cib.attr(it, "name"));
        names.filter(|name| failures::resource_of(name).is_some()).map(move |name| (node, name))
    })
}

/// Returns the nodes and the names of the removed attributes.
fn remove_corrections(cib: &mut Document) -> BTreeSet<(String, String)> {
    let is_correction = |name| {
        places::failures_of(name).is_some_and(|(_, operation)| operation == Some(CORRECTION))
    };
    let found = failure_attributes(cib).filter(|(_, name)| is_correction(name));
    let found = BTreeSet::from_iter(found.map(|(node, name)| (node.to_owned(), name.to_owned())));
    for (node, name) in &found {
        attributes::set_transient(cib, node, name, None);
    }
    found
}

/// The failures that may ban a node or expire, the oldest first.
fn notable_failures(cib: &Document, now: Timestamp) -> Vec<Failures> {
    let has_presets = defaults::has_failure_presets(cib);
    let mut all = all_failures(cib, now);
    all.retain(|it| {
        it.is_unanswered || has_presets && (it.count >= THRESHOLD || it.has_expired(now))
    });
    all.sort_by_key(|it| it.latest);
    all
}

pub(super) fn all_failures(cib: &Document, now: Timestamp) -> Vec<Failures> {
    let places = failure_attributes(cib)
        .filter_map(|(node, name)| Some((node, failures::resource_of(name)?)));
    let described = BTreeSet::from_iter(places).into_iter().map(|(node, resource)| Failures {
        count: failures::total(cib, node, resource),
        latest: failures::latest(cib, node, resource).unwrap_or(now.seconds),
        is_unanswered: attributes::transient(cib, node, &format!("fail-count-{resource}#{TOP_UP}"))
            .is_some(),
        node: node.to_owned(),
        resource: resource.to_owned(),
    });
    described.filter(|it| it.count > 0).collect()
}

/// Whether a resource has an option from the defaults of a new cluster. A connection's failures also decide about the
/// fencing of its node, so they are left as they are.
fn is_preset(cib: &Document, state: &State, resource: &Resource, name: &str) -> bool {
    let mut around = std::iter::successors(Some(resource), |it| Some(&state.resources[it.parent?]));
    !resource.remote_connection && defaults::is_preset(cib, around.find_map(|it| it.element), name)
}

/// The `migration-threshold` of a resource, if it has one and can move. An instance of a clone would only stop.
pub(super) fn threshold_for_moves(state: &State, resource: &Resource) -> Option<u64> {
    let resources = &state.resources;
    let mut parents = std::iter::successors(resource.parent, |id| resources[*id].parent);
    let can_move = parents.all(|id| matches!(resources[id].variant, Variant::Group(_)));
    let threshold = resource.meta.migration_threshold;
    u64::try_from(threshold).ok().filter(|_| can_move && threshold < Score::INFINITY.value())
}

impl Failures {
    fn concern(&self, resource: &Resource) -> bool {
        resource.id == self.resource || !resource.unique && base_name(&resource.id) == self.resource
    }

    pub(super) fn resource_in<'s>(&self, state: &'s State) -> Option<&'s Resource> {
        state.resources.iter().find(|it| self.concern(it))
    }

    pub(super) fn standing(&self, state: &State) -> Standing {
        let instances = state.resources.enumerate().filter(|(_, it)| self.concern(it));
        let there = instances
            .map(|(id, _)| &state.resource_states[id])
            .filter(|seen| seen.active_on.iter().any(|on| state.nodes[*on].name == self.node));
        match there.map(|seen| seen.failed).min() {
            Some(false) => Standing::Works,
            Some(true) => Standing::Failed,
            None => Standing::Absent,
        }
    }

    pub(super) fn works_in(&self, state: &State) -> bool {
        let instances = state.resources.enumerate().filter(|(_, it)| self.concern(it));
        instances
            .map(|(id, _)| &state.resource_states[id])
            .any(|seen| !seen.active_on.is_empty() && !seen.failed && !seen.start_pending)
    }

    pub(super) fn has_expired(&self, now: Timestamp) -> bool {
        now.seconds > self.latest.saturating_add(FAILURE_TIMEOUT_S)
    }

    /// Without the ban, a negative count keeps the sum below the threshold.
    fn ban(&self) -> Change {
        let excess = self.count - (THRESHOLD - 1);
        self.change("fail-count", CORRECTION, Some(format!("-{excess}")), None)
    }

    fn early_ban(&self, threshold: u64) -> Change {
        let missing = threshold.saturating_sub(self.count);
        self.change("fail-count", TOP_UP, Some("0".to_owned()), Some(missing.to_string()))
    }

    /// Without the expiry, the failures count as if the latest one had just happened.
    fn expiry(&self, now: Timestamp) -> Change {
        self.change("last-failure", CORRECTION, Some(now.seconds.to_string()), None)
    }

    fn change(
        &self,
        kind: &str,
        operation: &str,
        from: Option<String>,
        to: Option<String>,
    ) -> Change {
        let name = format!("{kind}-{}#{operation}", self.resource);
        Change { node: self.node.clone(), name, from, to }
    }
}

impl Change {
    fn is_made(&self, cib: &Document) -> bool {
        attributes::transient(cib, &self.node, &self.name) == self.to.as_deref()
    }
}

impl Reversible for Change {
    fn make(&self, cib: &mut Document) {
        attributes::set_transient(cib, &self.node, &self.name, self.to.as_deref());
    }

    fn undo(&self, cib: &mut Document) {
        attributes::set_transient(cib, &self.node, &self.name, self.from.as_deref());
    }
}
