//! Events and failures.

use lockstep_model::cluster::event::{Event, What, describe, short};
use lockstep_model::orders::failed_devices;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

/// `GET /v1/events`: events after an index.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct Events {
    /// The events, oldest first.
    pub events: Vec<EventText>,
    /// The index for the next request.
    pub next: u64,
}

/// An event, for people and programs.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(default)]
pub struct EventText {
    /// Index in the log.
    pub index: u64,
    /// Seconds since the epoch, by the log's time.
    pub at: i64,
    /// The kind of event. The names are those in the code.
    pub kind: String,
    /// A description for people.
    pub text: String,
    /// Number of the transition concerned.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub transition: Option<u64>,
    /// The order concerned, as `transition:action`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub order: Option<String>,
    /// The operation concerned, as `RESOURCE_TASK_INTERVAL`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub key: Option<String>,
    /// The resource concerned.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub resource: Option<String>,
    /// The node concerned.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub node: Option<String>,
    /// The controller concerned.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub controller: Option<u64>,
    /// Result code, if there is one.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub code: Option<i32>,
    /// The result in words, if there is one.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub result: Option<String>,
    /// Whether a result, or a digest, is the expected one.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub expected: Option<bool>,
    /// The index of the change that `user` has made.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub change: Option<u64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub user: Option<String>,
    /// Digest, if there is one.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub digest: Option<String>,
}

/// `GET /v1/failures`: failures since this controller started, with the output of the agents.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct Failures {
    /// The failures, oldest first.
    pub failures: Vec<FailureText>,
}

/// An operation with an unexpected result.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct FailureText {
    /// Seconds since the epoch, by the log's time.
    pub at: i64,
    /// Its operation key: resource, task, interval.
    pub key: String,
    pub node: String,
    /// A description for people.
    pub text: String,
    /// The end of the agent's output; may be empty.
    pub output: String,
    /// For a fencing: the devices that have failed.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub devices: Vec<String>,
}

impl FailureText {
    /// The failure that an event describes, if any.
    pub(crate) fn of(event: &Event) -> Option<Self> {
        let (key, node, outcome) = match &event.what {
            What::Done { key, node, outcome, expected: false, .. }
            | What::Observed { key, node, outcome } => (key, node, outcome),
            _ => return None,
        };
        // A probe may find a resource in any state.
        if key.ends_with("_monitor_0") && outcome.is_no_failure() {
            return None;
        }
        let devices = failed_devices(&outcome.reason).filter(|_| key.starts_with("stonith-"));
        Some(Self {
            devices: devices.map(str::to_owned).collect(),
            at: event.at,
            key: key.clone(),
            node: node.clone(),
            text: event.what.to_string(),
            output: outcome.output.clone(),
        })
    }

    /// Whether it is an operation of that primitive or of one of its instances, or a fencing with that device.
    pub fn is_of(&self, resource: &str) -> bool {
        task_of(&self.key, resource).is_some() || self.devices.iter().any(|id| id == resource)
    }
}

/// The parts of an operation key: resource, task, and interval in milliseconds.
pub fn parts_of(key: &str) -> Option<(&str, &str, u32)> {
    let (rest, interval) = key.rsplit_once('_')?;
    let interval_ms = interval.parse().ok()?;
    let migrates = ["_migrate_to", "_migrate_from"].iter();
    let migration = migrates.filter_map(|task| Some((rest.strip_suffix(task)?, &task[1..]))).next();
    let (resource, task) = migration.or_else(|| rest.rsplit_once('_'))?;
    // A notification names the task that it is about.
    let notified = resource.strip_suffix("_pre_notify").or(resource.strip_suffix("_post_notify"));
    Some(notified.map_or((resource, task, interval_ms), |own| (own, "notify", interval_ms)))
}

/// An operation key for people: `stop of web`, `probe of db`, `fencing of n3`. Other text stays as it is.
pub fn action_words(key: &str) -> String {
    if let Some((target, action)) =
        key.strip_prefix("stonith-").and_then(|rest| rest.rsplit_once('-'))
    {
        return format!("{} of {target}", if action == "on" { "unfencing" } else { "fencing" });
    }
    let Some((resource, task, interval_ms)) = parts_of(key) else { return key.to_owned() };
    let task = match task {
        "monitor" if interval_ms == 0 => "probe",
        "migrate_to" | "migrate_from" => "migration",
        "promote" => "promotion",
        "demote" => "demotion",
        "notify" => "notification",
        "reload-agent" => "reload",
        "start" | "stop" | "monitor" | "reload" => task,
        _ => return key.to_owned(),
    };
    format!("{task} of {}", resource.split_once(':').map_or(resource, |(id, _)| id))
}

/// The task in an operation key, if the key belongs to that primitive or to one of its instances.
pub fn task_of<'k>(key: &'k str, resource: &str) -> Option<&'k str> {
    let rest = key.strip_prefix(resource)?;
    // An instance of a clone has a number.
    let rest = match rest.strip_prefix(':') {
        Some(instance) => instance.trim_start_matches(|c: char| c.is_ascii_digit()),
        None => rest,
    };
    let (task, interval) = rest.strip_prefix('_')?.rsplit_once('_')?;
    let is_task = !task.contains('_') || task.starts_with("migrate_");
    (interval.parse::<u32>().is_ok() && is_task).then_some(task)
}

impl From<&Event> for EventText {
    fn from(event: &Event) -> Self {
        let mut text = Self {
            index: event.index,
            at: event.at,
            text: event.what.to_string(),
            ..Self::default()
        };
        text.kind = match &event.what {
            What::Leads { controller, .. } => {
                text.controller = Some(*controller);
                "leads"
            }
            What::Configured { .. } => "configured",
            What::NodeUp { node } => {
                text.node = Some(node.clone());
                "node_up"
            }
            What::NodeLost { node, .. } => {
                text.node = Some(node.clone());
                "node_lost"
            }
            What::FencingsForgotten { node } => {
                text.node.clone_from(node);
                "fencings_forgotten"
            }
            What::NodeRemoved { node } => {
                text.node = Some(node.clone());
                "node_removed"
            }
            What::Attribute { node, .. } => {
                text.node = Some(node.clone());
                "attribute"
            }
            What::Cleaned { resource, node } | What::Released { resource, node } => {
                text.resource = Some(resource.clone());
                text.node = Some(node.clone());
                "cleaned"
            }
            What::Ticket { .. } => "ticket",
            What::ConfirmedFenced { node } => {
                text.node = Some(node.clone());
                "confirmed_fenced"
            }
            What::FencingRequested { node } => {
                text.node = Some(node.clone());
                "fencing_requested"
            }
            What::Held { node, .. } => {
                text.node = Some(node.clone());
                "held"
            }
            What::Admitted { node } => {
                text.node = Some(node.clone());
                "admitted"
            }
            What::SwitchedOff { node, .. } => {
                text.node = Some(node.clone());
                "switched_off"
            }
            What::Planned { transition, digest, .. } => {
                text.transition = Some(*transition);
                text.digest = Some(short(digest));
                "planned"
            }
            What::NotPlanned { transition, .. } => {
                text.transition = Some(*transition);
                "not_planned"
            }
            What::Done { order, key, node, outcome, expected } => {
                text.key = Some(key.clone());
                text.result = Some(describe(outcome));
                text.order = Some(order.to_string());
                text.transition = Some(order.transition);
                text.node = Some(node.clone());
                text.code = Some(outcome.code.0);
                text.expected = Some(*expected);
                "done"
            }
            What::Observed { node, key, outcome } => {
                text.key = Some(key.clone());
                text.result = Some(describe(outcome));
                text.node = Some(node.clone());
                text.code = Some(outcome.code.0);
                "observed"
            }
            What::Aborted { transition, .. } => {
                text.transition = Some(*transition);
                "aborted"
            }
            What::Completed { transition } => {
                text.transition = Some(*transition);
                "completed"
            }
            What::Computed { transition, controller, equal } => {
                text.transition = Some(*transition);
                text.controller = Some(*controller);
                text.expected = Some(*equal);
                "computed"
            }
            What::Level { .. } => "level",
            What::Signed { index, user, node } => {
                text.change = Some(*index);
                text.user = Some(user.clone());
                text.node = Some(node.clone());
                "signed"
            }
            What::Diverged { controller, transition } => {
                text.transition = Some(*transition);
                text.controller = Some(*controller);
                "diverged"
            }
        }
        .to_owned();
        text
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_operation_key_has_three_parts() {
        for (key, parts) in [
            ("web_start_0", Some(("web", "start", 0))),
            ("my_web:2_monitor_10000", Some(("my_web:2", "monitor", 10_000))),
            ("vm_migrate_to_0", Some(("vm", "migrate_to", 0))),
            ("db:1_post_notify_start_0", Some(("db:1", "notify", 0))),
            ("stonith-n1-reboot", None),
            ("stonith-my_node-off", None),
            ("", None),
        ] {
            assert_eq!(parts_of(key), parts, "{key}");
        }
    }
}
