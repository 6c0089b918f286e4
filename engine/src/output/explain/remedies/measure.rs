//! The things that an operator can do for a resource, and their commands.

use std::borrow::Cow;

/// A measure that may let a resource run.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Proposal {
    /// What it is good for, or when it is right: `To use n2 again`, `Once the cause is fixed`.
    pub purpose: String,
    pub measure: Measure,
    pub weight: Weight,
}

/// How far a measure reaches, from the least to the most.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Weight {
    /// It ends a state that an operator or a failure has brought about.
    Undoes,
    /// It needs something outside this cluster: a machine, a repair, the consent of another site.
    Outside,
    /// It changes the configuration of one resource.
    Configures,
    /// It overrides what an agent, or an option for the whole cluster, has decided.
    Overrides,
}

/// Something that an operator can do.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Measure {
    Enable {
        resource: String,
    },
    Manage {
        resource: String,
    },
    /// Set an option of a resource.
    Update {
        resource: String,
        option: &'static str,
        value: &'static str,
    },
    /// Remove the constraints of moves and bans.
    Clear {
        resource: String,
    },
    CleanUp {
        resource: String,
    },
    CleanUpNode {
        node: String,
    },
    /// Give a resource the score 0 on a node.
    Allow {
        resource: String,
        node: String,
    },
    DeleteConstraint {
        id: String,
    },
    /// Reset a cluster option to its default.
    Unset {
        option: &'static str,
    },
    /// End a standby.
    Online {
        node: String,
    },
    /// End a maintenance.
    Ready {
        node: String,
    },
    /// Set a node attribute; if it is `transient`, until the node restarts.
    SetAttribute {
        node: String,
        name: String,
        value: String,
        transient: bool,
    },
    Grant {
        ticket: String,
    },
    Activate {
        ticket: String,
    },
    /// Start the cluster software on a node.
    Start {
        node: String,
    },
    /// Edit the configuration as the purpose says.
    Edit,
}

impl Measure {
    /// The command to type.
    #[must_use]
    pub fn command(&self) -> String {
        let lockstep = |words: &[&str]| {
            let words: Vec<_> = words.iter().map(|word| quoted(word)).collect();
            format!("lockstep {}", words.join(" "))
        };
        match self {
            Self::Enable { resource } => lockstep(&["resource", "enable", resource]),
            Self::Manage { resource } => lockstep(&["resource", "manage", resource]),
            Self::Update { resource, option, value } => lockstep(&[
                "resource",
                "update",
                resource,
                "--option",
                &format!("{option}={value}"),
            ]),
            Self::Clear { resource } => lockstep(&["resource", "clear", resource]),
            Self::CleanUp { resource } => lockstep(&["resource", "cleanup", resource]),
            Self::CleanUpNode { node } => lockstep(&["resource", "cleanup", "--node", node]),
            Self::Allow { resource, node } => {
                lockstep(&["constraint", "location", resource, node, "--score", "0"])
            }
            Self::DeleteConstraint { id } => lockstep(&["constraint", "delete", id]),
            Self::Unset { option } => lockstep(&["option", "unset", option]),
            Self::Online { node } => lockstep(&["node", "online", node]),
            Self::Ready { node } => lockstep(&["node", "ready", node]),
            Self::SetAttribute { node, name, value, transient } => {
                let lifetime = if *transient { " --lifetime reboot" } else { "" };
                lockstep(&["node", "attribute", "set", node, name, value]) + lifetime
            }
            Self::Grant { ticket } => lockstep(&["ticket", "grant", ticket]),
            Self::Activate { ticket } => lockstep(&["ticket", "activate", ticket]),
            Self::Start { .. } => "systemctl start lockstep".to_owned(),
            Self::Edit => lockstep(&["config", "edit"]),
        }
    }
}

/// A word of a command, as a shell takes it.
#[must_use]
pub fn quoted(word: &str) -> Cow<'_, str> {
    let is_plain = |c: char| c.is_alphanumeric() || "-_.:/@%+,=".contains(c);
    if !word.is_empty() && word.chars().all(is_plain) {
        Cow::Borrowed(word)
    } else {
        Cow::Owned(format!("'{}'", word.replace('\'', r"'\''")))
    }
}
