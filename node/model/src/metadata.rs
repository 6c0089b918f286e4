//! Reads the meta-data of agents.
//!
//! Its meta-data: the XML that OCF agents print for `meta-data` and fence agents for `metadata`. It
//! comes from programs of others: it is bounded, and what is not understood is an error with a place.

use lockstep_engine::parse::{Document, ElementId, Limits, ParseError};
use lockstep_engine::value::is_true;
use serde::Serialize;

mod descriptions;
#[cfg(test)]
mod tests;

/// Greatest length of meta-data, in bytes; none of Debian's agents has a tenth of that.
pub const MAX_BYTES: usize = 1 << 20;

/// The meta-data of an agent.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize)]
pub struct Metadata {
    /// The agent's type.
    pub name: String,
    /// Its version, if it says.
    pub version: String,
    /// The version of OCF that it follows, if it says.
    pub ocf_version: String,
    /// The parameters that it takes.
    pub parameters: Vec<Parameter>,
    /// The actions that it has.
    pub actions: Vec<Action>,
}

/// A parameter of an agent.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize)]
pub struct Parameter {
    pub name: String,
    /// Whether it must be given.
    pub required: bool,
    /// Whether two resources must not have the same value.
    pub unique: bool,
    /// Whether a change needs no restart.
    pub reloadable: bool,
    /// Whether it should not be used any more.
    pub deprecated: bool,
    /// The value that is used if none is given.
    pub default: Option<String>,
    /// The former name of the parameter, which the agent still takes.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub obsoletes: Option<String>,
    /// What it means, as one line.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub description: String,
}

/// An action of an agent.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize)]
pub struct Action {
    pub name: String,
    /// The timeout that the agent recommends.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub timeout: Option<String>,
    /// The interval at which it should be repeated, as the agent recommends.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub interval: Option<String>,
    /// The role that the action is for.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub role: Option<String>,
    /// The thoroughness of the action (`depth`).
    #[serde(skip_serializing_if = "Option::is_none")]
    pub depth: Option<String>,
    /// Whether a fence device has to do it to a node before that may run anything (`automatic`).
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub automatic: bool,
    /// Whether only the target itself may do it (`on_target`): the action is about the machine that runs it.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub on_target: bool,
}

/// Why an agent's meta-data cannot be used.
#[derive(Debug, thiserror::Error)]
pub enum MetadataError {
    /// The agent did not print any.
    #[error("the agent gave no meta-data: {0}")]
    NotGiven(String),
    /// It is not XML.
    #[error("the agent's meta-data is not XML: {0}")]
    NotXml(#[from] ParseError),
    /// It is something else.
    #[error("the agent's meta-data begins with <{0}>, not <resource-agent>")]
    Foreign(String),
    /// It exceeds the size limit.
    #[error("the agent's meta-data is longer than {MAX_BYTES} bytes")]
    TooLong,
}

/// A call of an agent that prints its meta-data.
pub trait MetadataSource {
    /// Runs the agent, and returns its output.
    fn print(self) -> impl Future<Output = Result<Vec<u8>, MetadataError>> + Send;
}

impl Metadata {
    /// Asks an agent. Returns the agent's own text, too.
    ///
    /// # Errors
    /// If the agent prints nothing that can be used.
    pub async fn ask(agent: impl MetadataSource) -> Result<(String, Self), MetadataError> {
        let printed = agent.print().await?;
        Ok((String::from_utf8_lossy(&printed).into_owned(), Self::parse(&printed)?))
    }

    /// Reads it.
    ///
    /// # Errors
    /// If it is not what agents say about themselves.
    pub fn parse(bytes: &[u8]) -> Result<Self, MetadataError> {
        if bytes.len() > MAX_BYTES {
            return Err(MetadataError::TooLong);
        }
        // OCF agents name one.
        let mut text = bytes.to_vec();
        blank_doctype(&mut text, bytes.len());
        let document = Document::parse_owned(text, &Limits::default())?;
        let root = document.root();
        if document.name(root) != "resource-agent" {
            return Err(MetadataError::Foreign(document.name(root).to_owned()));
        }
        let text = |e, name| document.attr(e, name).map(str::to_owned);
        let is = |e, name| is_true(document.attr(e, name));
        let inside = |list: &str, name: &'static str| -> Vec<ElementId> {
            let lists = document.children_named(root, list);
            lists.flat_map(|list| document.children_named(list, name)).collect()
        };
        let descriptions = descriptions::of_parameters(&String::from_utf8_lossy(bytes));
        let descriptions = descriptions.into_iter().chain(std::iter::repeat_with(String::new));
        let parameters = inside("parameters", "parameter").into_iter().zip(descriptions);
        let parameters = parameters.map(|(e, description)| Parameter {
            name: text(e, "name").unwrap_or_default(),
            required: is(e, "required"),
            unique: is(e, "unique") || document.attr(e, "unique-group").is_some(),
            reloadable: is(e, "reloadable"),
            deprecated: is(e, "deprecated") || document.child(e, "deprecated").is_some(),
            default: document.child(e, "content").and_then(|content| text(content, "default")),
            obsoletes: text(e, "obsoletes"),
            description,
        });
        let actions = inside("actions", "action").into_iter().map(|e| Action {
            name: text(e, "name").unwrap_or_default(),
            timeout: text(e, "timeout"),
            interval: text(e, "interval"),
            role: text(e, "role"),
            depth: text(e, "depth"),
            automatic: is(e, "automatic") || is(e, "required"),
            on_target: is(e, "on_target"),
        });
        Ok(Self {
            name: text(root, "name").unwrap_or_default(),
            version: text(root, "version").unwrap_or_default(),
            ocf_version: ocf_version(bytes),
            parameters: parameters.collect(),
            actions: actions.collect(),
        })
    }

    /// Whether the agent has an action.
    pub fn has_action(&self, name: &str) -> bool {
        self.actions.iter().any(|action| action.name == name)
    }

    /// Whether a fence device has to let nodes in (`on`) before they may run anything.
    pub fn unfences(&self) -> bool {
        let mut actions = self.actions.iter();
        actions.any(|action| action.name == "on" && action.automatic)
    }

    /// Whether a fence device does this to no machine but the one that runs its agent.
    pub fn is_for_target_only(&self, action: &str) -> bool {
        self.actions.iter().any(|known| known.name == action && known.on_target)
    }

    /// Whether the agent has a parameter.
    pub fn has_parameter(&self, name: &str) -> bool {
        self.parameters.iter().any(|parameter| parameter.name == name)
    }
}

/// The text of `<version>`. It is taken from the bytes, because documents keep no text.
fn ocf_version(bytes: &[u8]) -> String {
    const MAX_VERSION: usize = 16;
    let text = String::from_utf8_lossy(bytes);
    let inside = text.split_once("<version>");
    let inside = inside.and_then(|(_, rest)| rest.split_once("</version>"));
    let version = inside.map_or("", |(version, _)| version.trim());
    match version.len() {
        ..=MAX_VERSION => version.to_owned(),
        _ => String::new(),
    }
}

/// Blanks a document type that begins within the first `limit` bytes: it says nothing that is needed here, and what follows keeps
/// its line and column. One with definitions of its own stays, and is refused.
pub fn blank_doctype(bytes: &mut [u8], within: usize) {
    const MARK: &[u8] = b"<!DOCTYPE";
    let prolog = &bytes[..bytes.len().min(within)];
    let Some(at) = prolog.windows(MARK.len()).position(|w| w == MARK) else {
        return;
    };
    let rest = &mut bytes[at..];
    let end = rest.iter().position(|byte| matches!(byte, b'>' | b'['));
    if let Some(end) = end.filter(|end| rest[*end] == b'>') {
        for byte in rest[..=end].iter_mut().filter(|byte| **byte != b'\n') {
            *byte = b' ';
        }
    }
}
