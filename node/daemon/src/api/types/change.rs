//! Requests that change something, and their answers.

use std::fmt;

use lockstep_base::text::is_in_xml;
use lockstep_model::cluster::command::{Cleanup, CleanupOperation, Lifetime, TicketChange};
use lockstep_model::operation::Setting;
use lockstep_model::policy::Note;
use serde::de::{Error, Unexpected, Visitor};
use serde::{Deserialize, Deserializer, Serialize};
use utoipa::ToSchema;

use super::{EventText, severity_text};

/// Maximum length of names of nodes, attributes and the like, in characters.
pub(crate) const MAX_NAME: usize = 1024;
/// Maximum length of values, in characters.
pub(crate) const MAX_VALUE: usize = 64 << 10;

/// Checks that names and a value can be stored in the CIB.
pub(crate) fn check_storable(names: &[&str], value: Option<&str>) -> Result<(), String> {
    let is_visible = |c: char| !c.is_control() && is_in_xml(c);
    for name in names {
        if name.is_empty() || name.chars().count() > MAX_NAME || !name.chars().all(is_visible) {
            return Err(format!("{name:?} is not a valid name"));
        }
    }
    let value = value.unwrap_or_default();
    let is_text = |c: char| is_visible(c) || matches!(c, '\t' | '\n' | '\r');
    if value.chars().count() > MAX_VALUE || !value.chars().all(is_text) {
        return Err(format!("the value is longer than {MAX_VALUE} characters, or is not text"));
    }
    Ok(())
}

/// A name, for the OpenAPI description.
#[derive(ToSchema)]
#[schema(
    min_length = 1,
    max_length = 1024,
    pattern = r"^[^\u0000-\u001f\u007f-\u009f\ufffe\uffff]+$"
)]
#[expect(dead_code, reason = "it only describes")]
pub(super) struct Name(String);

/// A value: text that may have several lines.
#[derive(ToSchema)]
#[schema(
    max_length = 65536,
    pattern = r"^[^\u0000-\u0008\u000b\u000c\u000e-\u001f\u007f-\u009f\ufffe\uffff]*$"
)]
#[expect(dead_code, reason = "it only describes")]
struct Words(String);

/// Reads a non-negative whole number in the range that OpenAPI can describe.
pub(crate) fn natural<'de, D: Deserializer<'de>>(input: D) -> Result<u64, D::Error> {
    struct Natural;
    impl Visitor<'_> for Natural {
        type Value = u64;

        fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
            write!(f, "a number from 0 to {}", i64::MAX)
        }

        fn visit_i64<E: Error>(self, number: i64) -> Result<u64, E> {
            u64::try_from(number).map_err(|_| E::invalid_value(Unexpected::Signed(number), &self))
        }

        fn visit_u64<E: Error>(self, number: u64) -> Result<u64, E> {
            match i64::try_from(number) {
                Ok(_) => Ok(number),
                Err(_) => Err(E::invalid_value(Unexpected::Unsigned(number), &self)),
            }
        }

        // Some programs write 5000.0, which is the same number in JSON.
        fn visit_f64<E: Error>(self, number: f64) -> Result<u64, E> {
            // Higher floating-point numbers cannot represent every whole number.
            let exact = 0.0..=(1_u64 << 53) as f64;
            if number.fract() == 0.0 && exact.contains(&number) {
                Ok(number as u64)
            } else {
                Err(E::invalid_value(Unexpected::Float(number), &self))
            }
        }
    }
    input.deserialize_i64(Natural)
}

/// `POST /v1/config`: the answer.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct ConfigAnswer {
    /// Version of the configuration that is now in force.
    pub epoch: String,
    /// Log index of the change.
    pub index: u64,
    /// Warnings and hints about the configuration.
    pub notes: Vec<NoteText>,
}

/// A remark about a configuration.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct NoteText {
    /// `error`, `warning` or `notice`.
    pub severity: String,
    /// Line in the given text, if it is about one place.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub line: Option<u32>,
    /// The column in that line.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub column: Option<u32>,
    pub text: String,
}

impl From<Note> for NoteText {
    fn from(note: Note) -> Self {
        Self {
            severity: severity_text(note.severity).to_owned(),
            line: note.place.map(|place| place.line),
            column: note.place.map(|place| place.column),
            text: note.text,
        }
    }
}

/// `POST /v1/attribute`: sets or removes a node attribute.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct AttributeRequest {
    /// The node whose attribute it is.
    #[schema(value_type = Name)]
    pub node: String,
    /// The name of the attribute.
    #[schema(value_type = Name)]
    pub name: String,
    /// The new value; absent to remove the attribute.
    #[serde(default)]
    #[schema(value_type = Option<Words>)]
    pub value: Option<String>,
    /// How long the attribute is kept.
    pub lifetime: LifetimeText,
}

/// Optional fields of `POST /v1/attribute`: a transient attribute can be hidden from the policy
/// engine.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(default)]
pub struct HoldRequest {
    /// It triggers no plan, and does not appear in the status.
    pub private: bool,
    /// It triggers a plan when it has not been set on any node for this time, in milliseconds.
    #[serde(deserialize_with = "natural")]
    pub delay_ms: u64,
}

/// All fields of `POST /v1/attribute`, for the OpenAPI description.
#[derive(Clone, Serialize, Deserialize, ToSchema)]
pub struct AttributeBody {
    #[serde(flatten)]
    pub request: AttributeRequest,
    #[serde(flatten)]
    pub hold: HoldRequest,
}

/// How long a node attribute is kept, in `crm_attribute`'s terms.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "lowercase")]
pub enum LifetimeText {
    /// Permanently, in the configuration.
    Forever,
    /// Until the node leaves.
    Reboot,
}

/// `POST /v1/cleanup`: deletes the history of operations; the affected resources are then probed.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(default)]
pub struct CleanupRequest {
    /// Only this resource and its members; absent for all resources.
    #[schema(value_type = Option<Name>)]
    pub resource: Option<String>,
    /// Only on this node; absent for all nodes.
    #[schema(value_type = Option<Name>)]
    pub node: Option<String>,
    /// Only if this operation failed.
    #[schema(value_type = Option<Name>)]
    pub task: Option<String>,
    /// The interval of that operation, in milliseconds.
    #[serde(deserialize_with = "natural")]
    pub interval_ms: u64,
    /// Whether to include resources without a failure (a refresh).
    pub everything: bool,
}

/// `POST /v1/ticket`: changes a ticket.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct TicketRequest {
    /// The name of the ticket.
    #[schema(value_type = Name)]
    pub ticket: String,
    #[serde(flatten)]
    pub change: TicketChangeText,
}

/// A change of a ticket.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(tag = "change", rename_all = "lowercase")]
pub enum TicketChangeText {
    /// Grant it to this site.
    Grant,
    /// Revoke it from this site.
    Revoke,
    /// Put it on standby, before this site loses it.
    Standby,
    /// End standby.
    Activate,
    /// Set an attribute; without a value, remove it.
    Attribute {
        #[schema(value_type = Name)]
        name: String,
        /// The new value; absent to remove the attribute.
        #[serde(default)]
        #[schema(value_type = Option<Words>)]
        value: Option<String>,
    },
    /// Delete the ticket.
    Remove,
}

impl From<LifetimeText> for Lifetime {
    fn from(lifetime: LifetimeText) -> Self {
        match lifetime {
            LifetimeText::Forever => Self::Permanent,
            LifetimeText::Reboot => Self::Transient,
        }
    }
}

impl From<Setting<'_>> for AttributeRequest {
    fn from(Setting { node, name, value, lifetime }: Setting<'_>) -> Self {
        let lifetime = match lifetime {
            Lifetime::Permanent => LifetimeText::Forever,
            Lifetime::Transient => LifetimeText::Reboot,
        };
        Self { node: node.into(), name: name.into(), value: value.map(str::to_owned), lifetime }
    }
}

impl From<CleanupRequest> for Cleanup {
    fn from(request: CleanupRequest) -> Self {
        let CleanupRequest { resource, node, task, interval_ms, everything } = request;
        let operation = task.map(|task| CleanupOperation { task, interval_ms });
        Self { resource, node, operation, everything }
    }
}

impl From<TicketChangeText> for TicketChange {
    fn from(change: TicketChangeText) -> Self {
        match change {
            TicketChangeText::Grant => Self::Grant,
            TicketChangeText::Revoke => Self::Revoke,
            TicketChangeText::Standby => Self::Standby(true),
            TicketChangeText::Activate => Self::Standby(false),
            TicketChangeText::Attribute { name, value } => Self::Attribute { name, value },
            TicketChangeText::Remove => Self::Remove,
        }
    }
}

/// `POST /v1/disable`: stops a resource, and keeps it stopped.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct DisableRequest {
    /// The id of a primitive, group, clone or bundle.
    #[schema(value_type = Name)]
    pub resource: String,
}

/// `POST /v1/rename`: gives resources other names, without interrupting them.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct RenameRequest {
    /// The new names, by the old ones. They take effect together.
    #[schema(value_type = std::collections::BTreeMap<Name, Name>)]
    pub names: std::collections::BTreeMap<String, String>,
    /// Version of the configuration that is meant, for example `0.12`; by default any.
    #[serde(default)]
    pub expected: Option<String>,
    /// A message for the history, of up to 1000 bytes; by default the names.
    #[serde(default)]
    pub message: Option<String>,
    /// Only checks whether it is possible.
    #[serde(default)]
    pub dry_run: bool,
}

/// `POST /v1/fail`: treats a resource as failed on a node.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct FailRequest {
    /// The primitive, as the node's history names it.
    #[schema(value_type = Name)]
    pub resource: String,
    #[schema(value_type = Name)]
    pub node: String,
}

/// `POST /v1/confirm-fenced`: confirms that a node is down.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct ConfirmFencedRequest {
    pub node: String,
}

/// The answer after a change was applied.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct AppliedAnswer {
    /// Log index of the change.
    pub index: u64,
    /// Events caused by the change; none if it changed nothing.
    pub events: Vec<EventText>,
}
