//! The recipients of alerts, and the kinds of events that each selects.

use std::collections::BTreeMap;

use lockstep_engine::parse::{Document, ElementId};
use lockstep_engine::value::{boolean, duration_ms};
use lockstep_model::edit::nvpairs::Pairs;

use super::notice::{AlertKind, Notice};

/// Default time limit for an alert agent, in milliseconds.
const TIMEOUT_MS: u64 = 30_000;
/// Default format of an alert's time.
const TIMESTAMP: &str = "%H:%M:%S.%06N";
/// The kinds of events that a recipient gets by default.
const UNSELECTED: [AlertKind; 3] = [AlertKind::Node, AlertKind::Fencing, AlertKind::Resource];

/// An alert agent with one recipient.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Recipient {
    /// The id of the recipient, or of the alert if it has none.
    pub(super) id: String,
    pub(super) program: String,
    /// The recipient's address, which is passed to the agent.
    pub(super) value: String,
    pub(super) timeout_ms: u64,
    pub(super) timestamp_format: String,
    /// Additional variables for the agent, under their own names.
    pub(super) environment: BTreeMap<String, String>,
    kinds: Vec<AlertKind>,
    /// Names of the selected attributes; empty for all.
    attributes: Vec<String>,
}

impl Recipient {
    /// Whether the recipient selected this kind of alert.
    pub(super) fn selects(&self, notice: &Notice) -> bool {
        let of_interest =
            |name: &String| self.attributes.is_empty() || self.attributes.contains(name);
        self.kinds.contains(&notice.kind) && notice.attribute.as_ref().is_none_or(of_interest)
    }
}

/// All recipients, in the order of the configuration.
pub(crate) fn recipients(cib: &Document) -> Vec<Recipient> {
    let configuration = cib.child(cib.root(), "configuration");
    let alerts = configuration.and_then(|configuration| cib.child(configuration, "alerts"));
    let alerts = alerts.into_iter().flat_map(|all| cib.children_named(all, "alert"));
    alerts.flat_map(|alert| of_alert(cib, alert)).collect()
}

fn of_alert(cib: &Document, alert: ElementId) -> Vec<Recipient> {
    let (Some(id), Some(program)) = (cib.id(alert), cib.attr(alert, "path")) else {
        return Vec::new();
    };
    let (kinds, attributes) = selection(cib, alert);
    let common = Recipient {
        id: id.to_owned(),
        program: program.to_owned(),
        value: String::new(),
        timeout_ms: TIMEOUT_MS,
        timestamp_format: TIMESTAMP.to_owned(),
        environment: BTreeMap::new(),
        kinds,
        attributes,
    };
    let Some(common) = with_options(cib, alert, common) else {
        return Vec::new();
    };
    let each = cib.children_named(alert, "recipient").filter_map(|element| {
        let mut one = with_options(cib, element, common.clone())?;
        one.id = cib.id(element)?.to_owned();
        one.value = cib.attr(element, "value")?.to_owned();
        Some(one)
    });
    let each: Vec<Recipient> = each.collect();
    let has_any = cib.children_named(alert, "recipient").next().is_some();
    if has_any { each } else { vec![common] }
}

/// Combines an element's options with inherited ones; `None` if the alert is switched off.
fn with_options(cib: &Document, element: ElementId, mut to: Recipient) -> Option<Recipient> {
    let options: BTreeMap<_, _> = Pairs::options(element).values(cib).into_iter().collect();
    if options.get("enabled").and_then(|text| boolean(text)) == Some(false) {
        return None;
    }
    let timeout = options.get("timeout").and_then(|text| duration_ms(text));
    if let Some(timeout_ms @ 1..) = timeout.and_then(|ms| u64::try_from(ms).ok()) {
        to.timeout_ms = timeout_ms;
    }
    if let Some(format) = options.get("timestamp-format") {
        (*format).clone_into(&mut to.timestamp_format);
    }
    let own = Pairs::parameters(element).values(cib).into_iter();
    to.environment.extend(own.map(|(name, value)| (name.to_owned(), value.to_owned())));
    Some(to)
}

fn selection(cib: &Document, alert: ElementId) -> (Vec<AlertKind>, Vec<String>) {
    let Some(select) = cib.child(alert, "select") else {
        return (UNSELECTED.to_vec(), Vec::new());
    };
    let kinds = cib.children(select).filter_map(|e| match cib.name(e) {
        "select_nodes" => Some(AlertKind::Node),
        "select_fencing" => Some(AlertKind::Fencing),
        "select_resources" => Some(AlertKind::Resource),
        "select_attributes" => Some(AlertKind::Attribute),
        _ => None,
    });
    let attributes = cib.children_named(select, "select_attributes");
    let attributes = attributes.flat_map(|all| cib.children_named(all, "attribute"));
    let names = attributes.filter_map(|e| cib.attr(e, "name").map(str::to_owned));
    (kinds.collect(), names.collect())
}
