//! The data types of explanations. Each answer is complete in itself: showing it needs no further
//! look-up.

mod reason;

pub use reason::*;

use crate::base::id::ResourceId;
use crate::base::value::Score;
use crate::plan::config::Role;
use crate::plan::task::Task;

/// Why a resource runs where it does, and where it will run.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ResourceExplanation {
    pub resource: String,
    /// Its agent, or `group`, `clone`, `promotable clone`, `bundle`.
    pub kind: String,
    /// What changes for it and its parts; empty if nothing does.
    pub changes: Vec<Change>,
    /// Where it and its parts will run.
    pub placed: Vec<Placed>,
    /// Facts that do not depend on a node.
    pub facts: Vec<Why>,
    /// Every node, in name order.
    pub nodes: Vec<NodeVerdict>,
    /// Its actions, including those that are needed but blocked.
    pub actions: Vec<ActionExplanation>,
    /// Commands that would change the result.
    pub remedies: Vec<Remedy>,
}

/// A command that changes what the cluster does.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Remedy {
    /// What it is good for: `To use n2 again`, `Once the cause is fixed`.
    pub purpose: String,
    /// The command to type.
    pub command: String,
}

/// A change to a primitive.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Change {
    pub resource: String,
    /// The name that transition summaries use (`Move`, `Recover`, …).
    pub verb: &'static str,
    /// The node where it runs now.
    pub from: Option<String>,
    /// The node where it will run.
    pub to: Option<String>,
    /// Its current and its future role.
    pub roles: (Role, Role),
    /// Whether the change is needed, but cannot happen.
    pub blocked: bool,
}

/// A primitive, the node where it will run, and its role there.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Placed {
    pub resource: String,
    pub node: String,
    pub role: Role,
}

/// Why a node was chosen or rejected for a resource.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NodeVerdict {
    pub node: String,
    /// The final score; none if the node never was a candidate.
    pub score: Option<Score>,
    pub verdict: Verdict,
    /// For a group, clone or bundle: the part whose verdict this is.
    pub part: Option<String>,
    /// The parts that will run there.
    pub placed: Vec<Placed>,
    /// The reasons, most important first.
    pub because: Vec<Why>,
}

/// The result for one node.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Verdict {
    /// The resource is placed there.
    Chosen,
    /// The resource stays there regardless of its score, because it is not managed.
    Kept,
    /// The resource cannot be there.
    Forbidden,
    /// The node can run nothing at the moment.
    Unavailable,
    /// The score is negative.
    Unwanted,
    /// Another node has a higher score.
    Less {
        than: String,
        /// The score of that node.
        score: Score,
    },
    /// Another node has the same score.
    Equal { to: String, by: Tie },
    /// The node is possible, but no node was chosen, or a sounder one.
    NotLookedFor,
    /// The maximum number of instances run on other nodes.
    AllElsewhere {
        /// The maximum number of instances.
        max: i32,
    },
}

/// What decided between nodes with equal scores.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Tie {
    /// The resource already runs there.
    Current,
    /// The chosen node had fewer resources.
    FewerResources {
        /// Number of resources on the chosen node when the resource was assigned.
        chosen: u32,
        /// Number of resources on the other node then.
        other: u32,
    },
    /// More capacity was free.
    Capacity,
    /// Its name comes first in the alphabet.
    Name,
    /// The chosen node came first when instances were distributed evenly.
    Spread,
}

/// Why an action happens or not.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ActionExplanation {
    pub action: ActionName,
    pub fate: Fate,
    /// Why it is needed, from the nearest reason to the root cause; empty if it is not needed.
    pub needed: Vec<Step>,
    /// Why it cannot happen, in the same order; empty if it can.
    pub blocked: Vec<Step>,
    pub waits_for: Vec<Wait>,
}

/// What becomes of an action.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Fate {
    /// An agent, a fence device or the controller executes it.
    Done,
    /// It is an ordering point, which needs no execution.
    Marked,
    /// Nothing requires it.
    NotNeeded,
    /// It is needed, but cannot happen.
    Blocked,
    /// It is needed, but its resource is not managed.
    Untouched,
}

/// An action, named as in the graph.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ActionName {
    pub number: u32,
    pub key: String,
    pub node: Option<String>,
    /// Whether it cancels the recurring operation with this key.
    pub cancels: bool,
    /// Its resource as users know it, or the node that is fenced or shut down.
    pub subject: Option<String>,
    /// What it does.
    pub task: Task,
    /// What happens to the subject, if there is a verb for it: `starts`, `is promoted`.
    pub event: Option<&'static str>,
    /// Its name for people. It contains only names from the configuration.
    pub label: String,
}

/// One step from an action to its root cause.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Step {
    Action {
        action: ActionName,
        tie: Link,
        /// Whether the step is that this action cannot happen.
        cannot: bool,
    },
    Fact(Why),
}

/// Why two actions are connected.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Link {
    /// A configured ordering, or another constraint that orders.
    Constraint {
        /// `order`, `colocation` or `ticket`.
        kind: &'static str,
        id: String,
    },
    /// A built-in rule, in words.
    Rule(&'static str),
    /// A mandatory colocation, by its id.
    Colocation(String),
    /// One of them is the action of a group, clone or bundle, the other one that of a member.
    Member,
}

/// An action that another one waits for.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Wait {
    pub action: ActionName,
    /// Whether it is only an ordering point.
    pub marked: bool,
    /// Whether both actions belong to the same top-level resource.
    pub within: bool,
    pub ties: Vec<Link>,
}

/// The state of a node, and what will happen to it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NodeExplanation {
    pub node: String,
    /// `cluster node`, `remote node` or `guest node`.
    pub kind: &'static str,
    /// Resources can be placed there.
    pub usable: bool,
    pub facts: Vec<Why>,
    pub running: Vec<String>,
    /// The resources that will run there.
    pub placed: Vec<Placed>,
    /// Fencing and shutdown of the node.
    pub actions: Vec<ActionExplanation>,
}

/// An instance of a promotable clone.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Candidate {
    pub resource: String,
    /// The node where it will run.
    pub node: Option<String>,
    /// Its promotion priority. Below 0, it cannot be promoted.
    pub priority: Score,
    pub promoted: bool,
    /// The constraints that prevent its promotion there.
    pub barred: Vec<Why>,
}

/// An operation in the history, with its result.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Operation {
    /// The resource as users know it.
    pub resource: String,
    pub key: String,
    /// The node where it ran.
    pub node: String,
    /// Its exit code.
    pub code: Option<i32>,
    /// The executor's status (`op-status`).
    pub status: Option<i32>,
    /// The reason that the agent gave (`exit-reason`).
    pub said: Option<String>,
    /// When it happened: `at 02:23:07`; with the date, unless that is today.
    pub when: Option<String>,
}

/// A failure that the cluster remembers.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Failure {
    /// The resource that failed.
    pub of: ResourceId,
    /// The resource's id in the configuration.
    pub resource: String,
    pub node: String,
    /// The operation's key: resource, task, interval.
    pub key: String,
    pub task: String,
    /// How it ended.
    pub ended: String,
    /// The reason that the agent gave (`exit-reason`).
    pub said: Option<String>,
    /// When it happened, in seconds since the epoch.
    pub at: Option<i64>,
    /// When it happened: `at 02:23:07`; with the date, unless that is today.
    pub when: Option<String>,
}
