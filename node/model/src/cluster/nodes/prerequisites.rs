//! What kernels say about the links and file systems that services need.
//!
//! Agents only look whether an address or a mount exists. An executor reports a fault under one of its services as a
//! private attribute. Each reported fault is a question to all executors, which answer in the same attribute.
//! [`unfit`](super::unfit) draws the conclusions.

use std::collections::BTreeSet;
use std::net::IpAddr;
use std::path::PathBuf;

use lockstep_engine::parse::Document;
use serde::{Deserialize, Serialize};

use super::hidden_attributes;
use crate::cluster::status::base_name;
use crate::edit;

/// The private attribute with a node's list of [`Condition`]s, as JSON.
pub const CONDITIONS: &str = "lockstep-conditions";

/// Upper bound on the questions in a cluster, and on the conditions of one node.
pub const MAX_QUESTIONS: usize = 200;

/// Something of a machine without which a service is of no use.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Prerequisite {
    /// The link under an address. `name` is that of the node which has found the fault.
    Link { address: IpAddr, name: String },
    /// The file system of a data folder. `device` is set if the service mounts it.
    Folder { path: PathBuf, device: Option<String> },
}

/// Asks a node whether it could give a service one of its prerequisites.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Question {
    pub resource: String,
    pub prerequisite: Prerequisite,
}

/// A node's answer. A node that is in doubt gives none.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Condition {
    #[serde(flatten)]
    pub question: Question,
    /// What is wrong, as a clause; `None` if the prerequisite works.
    pub fault: Option<String>,
}

/// The conditions that concern configured resources, each with its node.
pub fn conditions(cib: &Document) -> impl Iterator<Item = (&str, Condition)> {
    let lists = hidden_attributes::of_all_nodes(cib, CONDITIONS);
    let all = lists.flat_map(|(node, text)| parse(text).into_iter().map(move |it| (node, it)));
    all.filter(|(_, it)| edit::resource(cib, base_name(&it.question.resource)).is_some())
}

/// The questions that all nodes are to answer.
pub fn questions(cib: &Document) -> Vec<Question> {
    let faults = conditions(cib).filter(|(_, it)| it.fault.is_some());
    let distinct = BTreeSet::from_iter(faults.map(|(_, it)| it.question));
    distinct.into_iter().take(MAX_QUESTIONS).collect()
}

/// Removes from a user's view of the CIB the conditions of other resources than these.
pub(crate) fn restrict(view: &mut Document, readable: &BTreeSet<&str>) {
    for pair in hidden_attributes::pairs_named(view, CONDITIONS) {
        let mut all = parse(view.attr(pair, "value").unwrap_or_default());
        all.retain(|it| readable.contains(base_name(&it.question.resource)));
        view.set_attr(pair, "value", &serde_json::to_string(&all).unwrap_or_default());
    }
}

fn parse(text: &str) -> Vec<Condition> {
    serde_json::from_str(text).unwrap_or_default()
}
