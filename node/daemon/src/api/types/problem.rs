//! Problems, and the headline above them.

use lockstep_engine::Severity;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

/// The state of the cluster in a few words.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct Headline {
    /// `ok`, or the severity of the worst problem: `notice`, `warning` or `error`.
    pub severity: String,
    /// `All is well: 9 resources on 3 nodes`, or the worst problem: `web is down`.
    pub text: String,
}

/// A problem, with its remedy.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct TroubleText {
    /// `error`: a service does not run, or data is in danger. `warning`: something has failed, or
    /// will. `notice`: an operator's setting is still in force.
    pub severity: String,
    /// What is wrong, and why. The times are in `since` and `latest`.
    pub text: String,
    /// The resource that has this problem.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub resource: Option<String>,
    /// `advice` and `command` in one text.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub help: Option<String>,
    /// A command to type exactly as it is.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub command: Option<String>,
    /// What to do before the command, or instead of it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub advice: Option<String>,
    /// All resources that are down because of this, including `resource`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub affects: Vec<String>,
    /// The nodes concerned.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub nodes: Vec<String>,
    /// When it began, in seconds since the epoch, if known.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub since: Option<i64>,
    /// When it last happened, in seconds since the epoch; only for what happens at a moment, such
    /// as a failure.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub latest: Option<i64>,
}

pub(crate) fn severity_text(severity: Severity) -> &'static str {
    match severity {
        Severity::Error => "error",
        Severity::Warning => "warning",
        Severity::Notice => "notice",
    }
}
