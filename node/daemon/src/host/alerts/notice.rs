//! Translates events into alerts in Pacemaker's terms.

use lockstep_engine::graph::GraphActionKind;
use lockstep_engine::task::Task;
use lockstep_engine::value::exit_text;
use lockstep_model::cluster::event::{Event, What};
use lockstep_model::cluster::plan::action::{expected_code, interval_ms, parameter};
use lockstep_model::cluster::{Cluster, recurring, status};
use lockstep_model::orders::{OrderKey, Outcome, Status};
use rustix::io::Errno;

/// The kind of an alert, which recipients can select.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum AlertKind {
    Node,
    Fencing,
    Resource,
    Attribute,
}

impl AlertKind {
    pub(super) fn name(self) -> &'static str {
        match self {
            Self::Node => "node",
            Self::Fencing => "fencing",
            Self::Resource => "resource",
            Self::Attribute => "attribute",
        }
    }
}

/// An alert.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Notice {
    pub(super) kind: AlertKind,
    /// The name of the changed attribute, for an alert about attributes.
    pub(super) attribute: Option<String>,
    /// Variables without their prefix `CRM_alert_`, with values.
    pub(super) variables: Vec<(&'static str, String)>,
}

/// The controller that decides whether to send an alert.
#[derive(Clone, Copy)]
pub(crate) struct Teller<'t> {
    /// The name of its node.
    pub(crate) node: &'t str,
    pub(crate) leads: bool,
    /// The name of the leader's node.
    pub(crate) leader: &'t str,
    /// Whether a node has its own controller.
    pub(crate) has_controller: &'t dyn Fn(&str) -> bool,
}

impl Teller<'_> {
    /// Whether this controller reports an event on a node: each reports those of its own node, and
    /// the leader also those of machines without a controller.
    fn is_responsible_for(self, node: &str) -> bool {
        node == self.node || self.leads && !(self.has_controller)(node)
    }
}

impl Notice {
    /// The alert that this controller sends for an event, right after the event was applied. `None`
    /// if the event needs none, or another controller sends it.
    pub(crate) fn of(event: &Event, cluster: &Cluster, teller: Teller<'_>) -> Option<Self> {
        match &event.what {
            What::NodeUp { node } => Some(Self::of_node(cluster, node, "member")),
            What::NodeLost { node, .. } => Some(Self::of_node(cluster, node, "lost")),
            What::Attribute { node, name, value } if teller.leads => {
                let value = value.clone().unwrap_or_default();
                Some(Self {
                    kind: AlertKind::Attribute,
                    attribute: Some(name.clone()),
                    variables: vec![
                        ("node", node.clone()),
                        ("nodeid", id_of(cluster, node)),
                        ("attribute_name", name.clone()),
                        ("attribute_value", value),
                    ],
                })
            }
            What::SwitchedOff { node, action, by } => {
                // Half of the controllers continued without the others; there was no leader to
                // order it.
                let about = (action.as_str(), node.as_str(), by.as_str(), by.as_str());
                Some(Self::of_fencing(about, "(none)", None))
            }
            What::Done { order, node, outcome, .. } => {
                Self::of_action(cluster, teller, *order, node, outcome)
            }
            What::Observed { node, key, outcome } if teller.is_responsible_for(node) => {
                let (rest, interval_ms) = key.rsplit_once('_')?;
                let (resource, task) = rest.rsplit_once('_')?;
                let expected = recurring::expected_code(cluster.cib(), node, resource, key);
                let task = (task, interval_ms.parse().ok()?);
                Some(Self::of_operation(node, resource, task, expected, outcome))
            }
            _ => None,
        }
    }

    fn of_node(cluster: &Cluster, node: &str, state: &str) -> Self {
        Self {
            kind: AlertKind::Node,
            attribute: None,
            variables: vec![
                ("node", node.to_owned()),
                ("desc", state.to_owned()),
                ("nodeid", id_of(cluster, node)),
            ],
        }
    }

    /// An alert about fencing: action, target, the node that did it, the node that requested it,
    /// and the reason for a failure.
    fn of_fencing(
        (action, target, by, origin): (&str, &str, &str, &str),
        reference: &str,
        failure: Option<&Outcome>,
    ) -> Self {
        let result = match failure {
            None => exit_text(0).to_owned(),
            Some(failure) => {
                let status = match failure.status {
                    Status::Done => Status::Error,
                    status => status,
                };
                match failure.reason.as_str() {
                    "" => status_text(status).to_owned(),
                    reason => format!("{} ({reason})", status_text(status)),
                }
            }
        };
        let text = format!(
            "Operation {action} of {target} by {by} for lockstep@{origin}: {result} (ref={reference})"
        );
        Self {
            kind: AlertKind::Fencing,
            attribute: None,
            variables: vec![
                ("node", target.to_owned()),
                ("task", "st_notify_fence".to_owned()),
                ("desc", text),
                ("rc", failure.map_or(0, fencing_code).to_string()),
            ],
        }
    }

    fn of_action(
        cluster: &Cluster,
        teller: Teller<'_>,
        order: OrderKey,
        by: &str,
        outcome: &Outcome,
    ) -> Option<Self> {
        let action = cluster.transition()?.action_of(order)?;
        let target = action.node.as_ref()?;
        let expected = expected_code(action);
        match (action.kind, action.to_task()) {
            (GraphActionKind::Cluster, Task::Fence) => {
                let operation = parameter(action, "stonith_action").unwrap_or("reboot");
                let about = (operation, target.name.as_str(), by, teller.leader);
                let failure = (outcome.code.0 != 0).then_some(outcome);
                Some(Self::of_fencing(about, &order.to_string(), failure))
            }
            (GraphActionKind::Resource, task) if teller.is_responsible_for(&target.name) => {
                let resource = &action.primitive.as_ref()?.id;
                let interval_ms = interval_ms(action);
                // A probe that finds nothing where nothing should run is not worth an alert.
                let is_probe = task == Task::Monitor && interval_ms == 0;
                if task == Task::Cancel || is_probe && outcome.code.0 == expected {
                    return None;
                }
                let task = (task.name(), interval_ms);
                Some(Self::of_operation(&target.name, resource, task, expected, outcome))
            }
            _ => None,
        }
    }

    fn of_operation(
        node: &str,
        resource: &str,
        (task, interval_ms): (&str, u64),
        expected: i32,
        outcome: &Outcome,
    ) -> Self {
        Self {
            kind: AlertKind::Resource,
            attribute: None,
            variables: vec![
                ("node", node.to_owned()),
                ("rsc", resource.to_owned()),
                ("task", task.to_owned()),
                ("interval", interval_ms.to_string()),
                ("target_rc", expected.to_string()),
                ("status", (outcome.status as u8).to_string()),
                ("rc", outcome.code.0.to_string()),
                ("exec_time", outcome.exec_ms.to_string()),
                ("desc", description(outcome).to_owned()),
            ],
        }
    }
}

/// The description of a result that alert agents know.
fn description(outcome: &Outcome) -> &'static str {
    match outcome.status {
        Status::Done => exit_text(outcome.code.0),
        status => status_text(status),
    }
}

fn status_text(status: Status) -> &'static str {
    match status {
        Status::Done => "Done",
        Status::Cancelled => "Cancelled",
        Status::Timeout => "Timed out",
        Status::NotSupported => "Unsupported",
        Status::Error => "Error",
        Status::NotInstalled => "Not installed",
        Status::NoFenceDevice => "No fence device",
    }
}

/// The code of a failed fencing that alert agents know: a negative system error, or -201 for any
/// other failure.
fn fencing_code(failure: &Outcome) -> i32 {
    let output = failure.output.to_lowercase();
    let says = |words: &[&str]| words.iter().any(|word| output.contains(word));
    let unsupported = ["unrecognised action", "unrecognized action", "unsupported action"];
    let error = match failure.status {
        Status::Cancelled => Errno::CANCELED,
        Status::Timeout => Errno::TIME,
        Status::NotInstalled => Errno::NOENT,
        Status::NotSupported => Errno::OPNOTSUPP,
        Status::NoFenceDevice => Errno::NODEV,
        Status::Done | Status::Error => match output.as_str() {
            "" => Errno::NODATA,
            _ if says(&["timed out", "timeout"]) => Errno::TIME,
            _ if says(&unsupported) => Errno::OPNOTSUPP,
            _ => return -201,
        },
    };
    -error.raw_os_error()
}

fn id_of(cluster: &Cluster, node: &str) -> String {
    status::node_id(cluster.cib(), node).unwrap_or_default()
}
