//! Detects parameters that have changed since an operation ran.
//!
//! Each history entry has digests of the parameters that its operation ran with: of all parameters,
//! of those that need a restart when they change, and of those that are not secret (saved inputs
//! omit secrets). They are compared with digests of the current configuration.
//!
//! Digests are calculated once per operation, resource and node. The first entry that is compared
//! decides which parameters the restart digest covers. For this reason, later passes must continue
//! with the [`Cache`] from reading the status section. (See Pacemaker's `rsc_action_digest_cmp` and
//! `pe__compare_fencing_digest`.)

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use md5::{Digest as _, Md5};

use super::entry::HistoryEntry;
use super::{ResourceState, State};
use crate::base::id::{NodeId, ResourceId};
use crate::base::value::compare_versions;
use crate::cib::parse::{self, Document, ElementId, names};
use crate::plan::config::{
    self, Attributes, Config, Evaluation, OperationContext, Resource, Variant,
};

/// Digests calculated so far, by node and operation.
#[derive(Clone, Debug, Default)]
pub struct Cache {
    pub(crate) digests: BTreeMap<(NodeId, ResourceId, Box<str>, u32), Digests>,
}

impl Cache {
    /// Whether there is any digest for a resource on a node.
    pub(crate) fn has_any(&self, node: NodeId, resource: ResourceId) -> bool {
        let first = (node, resource, Box::default(), 0);
        let next = self.digests.range(first..).next();
        next.is_some_and(|((at, of, ..), _)| (*at, *of) == (node, resource))
    }
}

/// Digests of the current parameters of an operation.
#[derive(Clone, Debug)]
pub(crate) struct Digests {
    pub(crate) all: Digest,
    /// Set only if the first entry that was compared has a restart digest.
    pub(crate) restart: Option<Digest>,
    pub(crate) not_secret: Digest,
    /// The latest result. Before the first comparison: the least that a difference in `all` means.
    verdict: ParameterChange,
}

/// The difference between the recorded and the current parameters of an operation.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ParameterChange {
    Match,
    /// Only secret parameters differ. Saved inputs omit them, so this counts as no change.
    OnlyPrivate,
    /// The history has no digest.
    Unknown,
    /// Parameters changed that do not need a restart.
    Mismatch,
    /// Parameters changed that need a restart.
    Restart,
}

/// An MD5 digest in hexadecimal digits.
#[derive(Clone, Copy, PartialEq, Eq)]
pub struct Digest([u8; 32]);

impl Digest {
    /// The digest in hexadecimal.
    #[must_use]
    pub fn as_str(&self) -> &str {
        std::str::from_utf8(&self.0).unwrap_or_default()
    }

    /// Hashes ` <parameters a="…" b="…"/>` and a newline, with the parameters ordered by name.
    #[must_use]
    pub fn of<N: AsRef<str>, V: AsRef<str>>(
        parameters: impl IntoIterator<Item = (N, V)>,
    ) -> Digest {
        let mut text = String::with_capacity(200);
        text.push_str(" <parameters");
        for (name, value) in parameters {
            text.push(' ');
            text.push_str(name.as_ref());
            text.push_str("=\"");
            parse::escape_attribute(value.as_ref(), &mut text);
            text.push('"');
        }
        text.push_str("/>\n");
        let mut digits = [0; 32];
        for (pair, byte) in digits.as_chunks_mut().0.iter_mut().zip(Md5::digest(text)) {
            *pair = [hexadecimal(byte >> 4), hexadecimal(byte & 0xf)];
        }
        Digest(digits)
    }
}

fn hexadecimal(digit: u8) -> u8 {
    match digit {
        0..=9 => b'0' + digit,
        _ => b'a' + (digit - 10),
    }
}

impl fmt::Debug for Digest {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.as_str())
    }
}

impl PartialEq<str> for Digest {
    fn eq(&self, other: &str) -> bool {
        self.as_str() == other
    }
}

/// Whether a resource is a connection whose address is the host of its container, which is known
/// only after assignment.
pub(crate) fn follows_container(resource: &Resource, evaluation: &mut Evaluation<'_>) -> bool {
    // Rules are evaluated for every resource, because they can set the time of the next check.
    if !resource.remote_connection && !resource.parameters.has_rules() {
        return false;
    }
    let parameters = evaluation.parameters(&resource.parameters, None);
    let address = parameters.get("addr");
    resource.remote_connection
        && address.is_some_and(|address| address.eq_ignore_ascii_case("#uname"))
}

/// A resource on a node whose parameters are compared.
pub(crate) struct Subject<'s, 'd> {
    pub(crate) config: &'s Config,
    pub(crate) resources: &'s crate::base::id::Table<ResourceId, Resource>,
    pub(crate) id: ResourceId,
    pub(crate) state: &'s ResourceState,
    pub(crate) node: NodeId,
    /// The node's attributes.
    pub(crate) attributes: &'s Attributes,
    pub(crate) evaluation: &'s mut Evaluation<'d>,
    /// The container's host, for a connection that follows its container.
    pub(crate) address: Option<&'s str>,
}

impl<'s, 'd> Subject<'s, 'd> {
    pub(crate) fn new(
        config: &'s Config,
        state: &'s State,
        id: ResourceId,
        node: NodeId,
        evaluation: &'s mut Evaluation<'d>,
    ) -> Self {
        Subject {
            config,
            resources: &state.resources,
            id,
            state: &state.resource_states[id],
            node,
            attributes: &state.node_states[node].attributes,
            evaluation,
            address: None,
        }
    }

    /// Whether this is a bundle's connection that follows its container.
    pub(crate) fn needs_container_host(&mut self) -> bool {
        follows_container(&self.resources[self.id], self.evaluation)
    }

    /// Compares the digests of a history entry with the current ones. A recurring operation whose
    /// failure has expired counts as changed, so that it is scheduled again.
    pub(crate) fn compare(
        &mut self,
        cache: &mut Cache,
        expired: &BTreeSet<ElementId>,
        entry: &HistoryEntry<'_>,
    ) -> ParameterChange {
        let document = self.evaluation.document();
        let digest = |name| document.attr_by(entry.element, name);
        let all = digest(names::OP_DIGEST);
        let restart = if expired.contains(&entry.element) {
            Some("calculated-failure-timeout")
        } else {
            digest(names::OP_RESTART_DIGEST)
        };
        let operation = entry.operation.unwrap_or_default();
        let now = cache.digests.entry(self.key(entry)).or_insert_with(|| {
            let reference = Reference { document, entry, restart: restart.is_some() };
            self.calculate(operation, entry.interval_ms, Some(&reference))
        });
        let differs = |now: Option<&Digest>, before: Option<&str>| match (now, before) {
            (Some(now), Some(before)) => *now != *before,
            _ => false,
        };
        now.verdict = match all {
            _ if differs(now.restart.as_ref(), restart) => ParameterChange::Restart,
            None => ParameterChange::Unknown,
            Some(all) if now.all == *all => ParameterChange::Match,
            // The agent's reload action does not apply parameters of the operation.
            Some(_) if entry.interval_ms == 0 && now.verdict == ParameterChange::Restart => {
                ParameterChange::Restart
            }
            Some(_) => ParameterChange::Mismatch,
        };
        now.verdict
    }

    /// All current digests for the operation of a history entry.
    pub(crate) fn of_entry(&mut self, entry: &HistoryEntry<'_>) -> Digests {
        let reference = Reference { document: self.evaluation.document(), entry, restart: true };
        self.calculate(entry.operation.unwrap_or_default(), entry.interval_ms, Some(&reference))
    }

    pub(crate) fn key(&self, entry: &HistoryEntry<'_>) -> (NodeId, ResourceId, Box<str>, u32) {
        let operation = entry.operation.unwrap_or_default();
        (self.node, self.id, operation.into(), entry.interval_ms)
    }

    pub(crate) fn calculate(
        &mut self,
        operation: &str,
        interval_ms: u32,
        reference: Option<&Reference<'_, '_>>,
    ) -> Digests {
        let resource = &self.resources[self.id];
        let own = self.evaluation.parameters(&resource.parameters, Some(self.attributes));
        let mut parameters: Parameters<'_> = as_texts(&own).collect();
        parameters.extend(self.address.map(|address| ("addr", address)));
        let entry = config::operation::find(resource, operation, interval_ms, true);
        let mut verdict = ParameterChange::Match;
        let extra =
            entry.map(|entry| self.evaluation.parameters(&entry.parameters, Some(self.attributes)));
        if let Some(extra) = &extra {
            if interval_ms == 0 && !extra.is_empty() {
                verdict = ParameterChange::Restart;
            }
            for (name, value) in as_texts(extra) {
                parameters.entry(name).or_insert(value);
            }
        }
        parameters.retain(|name, _| is_hashed(name));
        // The digest of a recurring operation includes its timeout. Rules are evaluated for all
        // operations, because they can set the time of the next check.
        let has_rules = self.config.operation_defaults.has_rules()
            || entry.is_some_and(|entry| entry.meta.has_rules());
        let meta = (interval_ms != 0 || has_rules).then(|| {
            let context =
                OperationContext { managed: self.state.managed, node: Some(self.attributes) };
            config::operation_meta(
                self.evaluation,
                self.config,
                resource,
                operation,
                interval_ms,
                entry,
                context,
            )
        });
        let timeout = meta.filter(|_| interval_ms != 0);
        let timeout = timeout.map(|meta| meta.timeout_ms.to_string());
        parameters.extend(timeout.as_deref().map(|timeout| (TIMEOUT, timeout)));
        let all = Digest::of(&parameters);
        Digests {
            all,
            restart: reference.and_then(|reference| reference.restart_digest(&parameters)),
            not_secret: self.not_secret(&parameters, all, &own, reference),
            verdict,
        }
    }

    /// The digest without secret parameters. `all` is the digest of all parameters.
    fn not_secret(
        &self,
        parameters: &Parameters<'_>,
        all: Digest,
        own: &Attributes,
        reference: Option<&Reference<'_, '_>>,
    ) -> Digest {
        let document = self.evaluation.document();
        let secrets = match reference {
            Some(reference) => reference.words(names::OP_SECURE_PARAMS),
            None => Some(vec!["", "passwd", "password", "user"]),
        };
        let version = |element| document.attr_by(element, names::CRM_FEATURE_SET);
        let version = reference
            .and_then(|reference| version(reference.entry.element))
            .or_else(|| version(document.root()))
            .unwrap_or(config::FEATURE_SET);
        let secrets = secrets.unwrap_or_default();
        let is_public = |name: &str| !secrets.contains(&name);
        if compare_versions(version, "3.16.0").is_lt() {
            // Older versions omitted parameters that are for the fencer, not for the agent.
            let fence_device = self.resources[self.id].fence_device;
            let is_declared =
                |name: &str| is_hashed(name) && !(fence_device && is_for_fencer(name));
            let kept = as_texts(own).filter(|(name, _)| is_declared(name) && is_public(name));
            let kept: Parameters<'_> = kept.collect();
            // In most cases nothing is omitted.
            return if kept == *parameters { all } else { Digest::of(kept) };
        }
        if parameters.keys().all(|name| *name != TIMEOUT && is_public(name)) {
            return all;
        }
        let kept = parameters.iter();
        Digest::of(kept.filter(|(name, _)| **name != TIMEOUT && is_public(name)))
    }
}

impl Subject<'_, '_> {
    /// The container of a bundle's connection, if the connection follows it.
    pub(crate) fn container(&mut self) -> Option<ResourceId> {
        if !self.needs_container_host() {
            return None;
        }
        let bundle = self.resources[self.id].parent?;
        let Variant::Bundle(bundle) = &self.resources[bundle].variant else {
            return None;
        };
        let replica = bundle.replicas.iter().find(|replica| replica.connection == Some(self.id));
        Some(replica?.container)
    }
}

/// The history entry that decides which parameters the digests cover.
pub(crate) struct Reference<'d, 'e> {
    document: &'d Document,
    entry: &'e HistoryEntry<'e>,
    /// Whether the entry has a restart digest.
    restart: bool,
}

impl<'d> Reference<'d, '_> {
    /// The words of an attribute of the entry.
    fn words(&self, name: parse::Name) -> Option<Vec<&'d str>> {
        Some(self.document.attr_by(self.entry.element, name)?.split(' ').collect())
    }

    fn restart_digest(&self, parameters: &Parameters<'_>) -> Option<Digest> {
        if !self.restart {
            return None;
        }
        let Some(wanted) = self.words(names::OP_FORCE_RESTART) else {
            return Some(Digest::of(parameters));
        };
        let kept = parameters.iter().filter(|(name, _)| wanted.contains(name));
        Some(Digest::of(kept))
    }
}

/// The timeout of an operation, which is part of the digests of recurring operations.
const TIMEOUT: &str = "CRM_meta_timeout";

/// Parameters by name.
type Parameters<'a> = BTreeMap<&'a str, &'a str>;

fn as_texts(parameters: &Attributes) -> impl Iterator<Item = (&str, &str)> {
    parameters.iter().map(|(name, value)| (&**name, &**value))
}

/// Whether a value in an operation's parameters is part of its digest.
pub(crate) fn is_in_digest(name: &str, interval_ms: u64) -> bool {
    is_hashed(name) || (name == TIMEOUT && interval_ms != 0)
}

/// Whether a parameter is part of digests.
fn is_hashed(name: &str) -> bool {
    const LEFT_OUT: [&str; 6] =
        ["id", "crm_feature_set", "op-digest", "on_node", "on_node_uuid", "pcmk_external_ip"];
    !name.starts_with("CRM_meta_") && !LEFT_OUT.contains(&name)
}

/// Whether a parameter of a fence device is for the fencer, not for the agent.
fn is_for_fencer(name: &str) -> bool {
    const NAMES: [&str; 9] = [
        "provides",
        "stonith-timeout",
        "pcmk_action_limit",
        "pcmk_delay_base",
        "pcmk_delay_max",
        "pcmk_host_argument",
        "pcmk_host_check",
        "pcmk_host_list",
        "pcmk_host_map",
    ];
    let setting = name
        .strip_prefix("pcmk_")
        .and_then(|rest| rest.split_once('_'))
        .map(|(_, setting)| setting);
    NAMES.contains(&name) || matches!(setting, Some("action" | "timeout" | "retries"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn digests_equal_those_of_pacemaker() {
        assert_eq!(Digest::of::<&str, &str>([]).as_str(), "f2317cad3d54cec5d7d7aa7d0bf35cf8");
        // md5sum of ` <parameters a="1" b="&lt;&quot;x&quot;>"/>`, as `printf … | md5sum` says.
        let digest = Digest::of([("a", "1"), ("b", "<\"x\">")]);
        assert_eq!(digest.as_str(), "c7a8a33253140e218b9789fff4e8c26a");
    }

    #[test]
    fn parameters_for_the_fencer_are_told_from_those_for_the_agent() {
        for name in ["pcmk_host_list", "pcmk_reboot_timeout", "pcmk_off_action", "provides"] {
            assert!(is_for_fencer(name), "{name}");
        }
        for name in ["ip", "pcmk_", "pcmk_x", "pcmk_reboot_other", "timeout"] {
            assert!(!is_for_fencer(name), "{name}");
        }
    }
}
