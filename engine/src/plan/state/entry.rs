//! Entries of the operation history (`lrm_rsc_op`).
//!
//! Entries borrow their texts and are read in one walk over the attributes: large clusters have
//! half a million of them.

use std::collections::BTreeMap;

use crate::base::value;
use crate::cib::parse::{Document, ElementId, names};

/// The operations whose results affect the state of a resource.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum OperationKind {
    Monitor,
    Start,
    Stop,
    Promote,
    Demote,
    MigrateTo,
    MigrateFrom,
    /// A monitor that the agent starts by itself.
    AsyncMonitor,
}

impl OperationKind {
    pub const ALL: [OperationKind; 8] = [
        OperationKind::Monitor,
        OperationKind::Start,
        OperationKind::Stop,
        OperationKind::Promote,
        OperationKind::Demote,
        OperationKind::MigrateTo,
        OperationKind::MigrateFrom,
        OperationKind::AsyncMonitor,
    ];

    /// Parses the name of an operation.
    #[must_use]
    pub fn from_name(name: &str) -> Option<OperationKind> {
        Some(match name {
            "monitor" => OperationKind::Monitor,
            "start" => OperationKind::Start,
            "stop" => OperationKind::Stop,
            "promote" => OperationKind::Promote,
            "demote" => OperationKind::Demote,
            "migrate_to" => OperationKind::MigrateTo,
            "migrate_from" => OperationKind::MigrateFrom,
            "asyncmon" => OperationKind::AsyncMonitor,
            _ => return None,
        })
    }
}

/// An `lrm_rsc_op` as written. Missing and malformed numbers are `None`.
#[derive(Clone, Copy, Debug)]
pub struct HistoryEntry<'d> {
    pub element: ElementId,
    pub id: Option<&'d str>,
    /// `operation_key`, or `id` where that is missing.
    pub key: Option<&'d str>,
    pub operation: Option<&'d str>,
    /// `interval` in milliseconds, 0 if missing or malformed.
    pub interval_ms: u32,
    /// Whether `interval` is present and valid.
    pub has_interval: bool,
    /// The attribute `op-status`.
    pub status: Option<i32>,
    /// The attribute `rc-code`.
    pub rc: Option<i32>,
    pub call_id: Option<i32>,
    /// `last-rc-change`, seconds since the epoch.
    pub last_rc_change: Option<i64>,
    pub transition_key: Option<&'d str>,
    pub transition_magic: Option<&'d str>,
    pub on_node: Option<&'d str>,
    pub migrate_source: Option<&'d str>,
    pub migrate_target: Option<&'d str>,
}

impl<'d> HistoryEntry<'d> {
    /// Reads an `lrm_rsc_op`.
    #[must_use]
    pub fn read(document: &'d Document, element: ElementId) -> HistoryEntry<'d> {
        let mut entry = HistoryEntry {
            element,
            id: None,
            key: None,
            operation: None,
            interval_ms: 0,
            has_interval: false,
            status: None,
            rc: None,
            call_id: None,
            last_rc_change: None,
            transition_key: None,
            transition_magic: None,
            on_node: None,
            migrate_source: None,
            migrate_target: None,
        };
        for (name, value) in document.attrs_by(element) {
            match name {
                names::ID => entry.id = Some(value),
                names::OPERATION_KEY => entry.key = Some(value),
                names::OPERATION => entry.operation = Some(value),
                names::INTERVAL => {
                    if let Some(interval) = number(value) {
                        (entry.interval_ms, entry.has_interval) = (interval, true);
                    }
                }
                names::OP_STATUS => entry.status = number(value),
                names::RC_CODE => entry.rc = number(value),
                names::CALL_ID => entry.call_id = number(value),
                names::LAST_RC_CHANGE => entry.last_rc_change = integer(value),
                names::TRANSITION_KEY => entry.transition_key = Some(value),
                names::TRANSITION_MAGIC => entry.transition_magic = Some(value),
                names::ON_NODE => entry.on_node = Some(value),
                names::MIGRATE_SOURCE => entry.migrate_source = Some(value),
                names::MIGRATE_TARGET => entry.migrate_target = Some(value),
                _ => {}
            }
        }
        entry.key = entry.key.or(entry.id);
        entry
    }

    /// The kind of operation, if its result affects the state of the resource.
    #[must_use]
    pub fn kind(&self) -> Option<OperationKind> {
        OperationKind::from_name(self.operation?)
    }

    /// Whether this is a probe: a monitor that is not repeated.
    #[must_use]
    pub fn is_probe(&self) -> bool {
        self.interval_ms == 0 && self.operation == Some("monitor")
    }

    /// The expected exit code from the transition key.
    #[must_use]
    pub fn expected_rc(&self) -> Option<i32> {
        let expected = TransitionKey::parse(self.transition_key?)?.expected_rc;
        (expected >= 0).then_some(expected)
    }
}

/// Parses the integer at the start of a text. `None` if there is none, or if it exceeds 64 bits.
pub(super) fn integer(text: &str) -> Option<i64> {
    let integer = value::scan_integer(text)?;
    (!integer.clipped).then_some(integer.value)
}

fn number<T: TryFrom<i64>>(text: &str) -> Option<T> {
    T::try_from(integer(text)?).ok()
}

/// A parsed transition key, `action:transition:expected-rc:uuid`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct TransitionKey<'t> {
    /// Number of the transition; −1 if the operation was not part of one.
    pub transition: i64,
    pub expected_rc: i32,
    /// Id of the controller that numbered the transition.
    pub uuid: &'t str,
}

impl<'t> TransitionKey<'t> {
    /// Parses a `transition-key`.
    #[must_use]
    pub(crate) fn parse(text: &'t str) -> Option<TransitionKey<'t>> {
        let mut scan = Scan(text);
        scan.integer()?;
        scan.literal(':')?;
        let transition = scan.integer()?;
        scan.literal(':')?;
        let expected = scan.integer()?;
        scan.literal(':')?;
        let uuid = scan.word(36)?;
        let expected_rc = i32::try_from(expected).ok()?;
        Some(TransitionKey { transition, expected_rc, uuid })
    }

    /// Parses a `transition-magic`: `status:rc;` followed by a transition key.
    #[must_use]
    pub(crate) fn from_magic(text: &'t str) -> Option<TransitionKey<'t>> {
        let mut scan = Scan(text);
        scan.integer()?;
        scan.literal(':')?;
        scan.integer()?;
        scan.literal(';')?;
        TransitionKey::parse(scan.word(usize::MAX)?)
    }
}

/// Scans text like C's `sscanf`.
struct Scan<'t>(&'t str);

impl<'t> Scan<'t> {
    fn integer(&mut self) -> Option<i64> {
        let integer = value::scan_integer(self.0)?;
        self.0 = integer.rest;
        Some(integer.value)
    }

    fn literal(&mut self, wanted: char) -> Option<()> {
        self.0 = self.0.strip_prefix(wanted)?;
        Some(())
    }

    fn word(&mut self, limit: usize) -> Option<&'t str> {
        // ASCII white space as defined by C.
        let is_blank = |byte: &u8| matches!(byte, b'\t'..=b'\r' | b' ');
        let blanks = self.0.bytes().take_while(is_blank).count();
        let text = &self.0[blanks..];
        let end = text.bytes().take(limit).take_while(|byte| !is_blank(byte)).count();
        let (word, rest) = text.split_at(text.floor_char_boundary(end));
        self.0 = rest;
        (!word.is_empty()).then_some(word)
    }
}

/// Histories by the names of node and resource. Migrations are checked against the histories of
/// both nodes. The resources of a node are indexed on first use.
#[derive(Debug)]
pub(super) struct Histories<'d> {
    document: &'d Document,
    states: BTreeMap<&'d str, Vec<ElementId>>,
    resources: BTreeMap<&'d str, BTreeMap<&'d str, Vec<ElementId>>>,
}

impl<'d> Histories<'d> {
    /// Indexes the `node_state` elements of `status`.
    pub(super) fn new(document: &'d Document, status: Option<ElementId>) -> Histories<'d> {
        let mut states: BTreeMap<&str, Vec<ElementId>> = BTreeMap::new();
        for state in status.into_iter().flat_map(|e| document.children_by(e, names::NODE_STATE)) {
            if let Some(name) = document.attr_by(state, names::UNAME) {
                states.entry(name).or_default().push(state);
            }
        }
        Histories { document, states, resources: BTreeMap::new() }
    }

    /// The `lrm_resource` elements of `resource` on the node called `node`.
    pub(super) fn resource(&mut self, node: &str, resource: &str) -> &[ElementId] {
        let Some((&node, states)) = self.states.get_key_value(node) else {
            return &[];
        };
        let document = self.document;
        let index = self.resources.entry(node).or_insert_with(|| {
            let mut index: BTreeMap<&str, Vec<ElementId>> = BTreeMap::new();
            let histories = states
                .iter()
                .flat_map(|&e| document.children_by(e, names::LRM))
                .flat_map(|e| document.children_by(e, names::LRM_RESOURCES))
                .flat_map(|e| document.children_by(e, names::LRM_RESOURCE));
            for history in histories {
                if let Some(id) = document.id(history) {
                    index.entry(id).or_default().push(history);
                }
            }
            index
        });
        index.get(resource).map_or(&[], Vec::as_slice)
    }

    /// The entries of `resource` on the node called `node`, in document order.
    pub(super) fn entries(
        &mut self,
        node: &str,
        resource: &str,
    ) -> impl Iterator<Item = HistoryEntry<'d>> + use<'d, '_> {
        let document = self.document;
        self.resource(node, resource)
            .iter()
            .flat_map(move |&e| document.children_by(e, names::LRM_RSC_OP))
            .map(move |e| HistoryEntry::read(document, e))
    }
}

#[cfg(test)]
mod tests;
