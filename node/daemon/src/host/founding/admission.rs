//! Decides how a machine becomes a member of the cluster that its `corosync.conf` describes.
//!
//! | the machine is | and | then it |
//! |---|---|---|
//! | one of the first members | was never a member | takes its place among them |
//! | one of the first members | lost its data | joins again, and replaces its former controller |
//! | listed later | a cluster exists | joins that cluster |
//! | listed | no other machine answers | founds the cluster, which begins once a majority does so |

use bincode::{Decode, Encode};
use lockstep_consensus::types::NodeId;

use super::members::FirstMembers;

/// The answer of a member to a machine that asks how to become one.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub enum Answer {
    /// Found the cluster with these members.
    Found {
        /// All first members, the machine included.
        first: FirstMembers,
        /// Whether their group has decided something already.
        has_begun: bool,
    },
    /// Join with this token.
    Join {
        /// A join token, which can be used once.
        token: String,
    },
    /// Ask again later.
    Wait {
        /// Why, for the log.
        reason: String,
    },
}

impl Answer {
    /// The answer in one word, for the log: a join token is secret.
    pub fn summary(&self) -> &str {
        match self {
            Self::Found { .. } => "is a first member",
            Self::Join { .. } => "joins",
            Self::Wait { reason } => reason,
        }
    }
}

/// What a controller knows about its group, and about the machine that asks.
#[derive(Clone, Debug, Default)]
pub struct Known<'a> {
    /// The first members, if this controller is one of them and the secret is still the same.
    pub first: Option<&'a FirstMembers>,
    /// Whether the group has decided something already.
    pub has_begun: bool,
    /// Whether the group can decide something now.
    pub has_leader: bool,
    /// Whether this controller's own `corosync.conf` lists the machine.
    pub is_listed: bool,
    /// The controller of the node with that name.
    pub controller: Option<Controller>,
    /// Whether a node with that name was ever connected.
    pub was_connected: bool,
    /// Whether the machine says that it has been a member before.
    pub was_member: bool,
}

/// A controller of the group.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Controller {
    /// Its id.
    pub id: NodeId,
    /// Whether it is connected.
    pub is_connected: bool,
}

/// What a controller decides about a machine that asks.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Verdict {
    /// The machine is one of the first members.
    Found,
    /// The machine gets a join token.
    Join {
        /// Its former controller, whose data is lost.
        replaces: Option<NodeId>,
    },
    /// The machine has to wait.
    Wait(String),
}

impl Known<'_> {
    /// Decides how the machine `node` becomes a member.
    pub fn judge(&self, node: &str) -> Verdict {
        let Self { has_begun, has_leader, is_listed, controller, .. } = self;
        if self.has_free_place(node) {
            return Verdict::Found;
        }
        let wait = |reason: &str| Verdict::Wait(reason.to_owned());
        if !is_listed {
            return wait("its corosync.conf does not list this machine yet");
        }
        if !has_begun || !has_leader {
            return wait("its cluster has no quorum");
        }
        match controller {
            Some(known) if known.is_connected => {
                wait("another machine with this name is connected")
            }
            known => Verdict::Join { replaces: known.map(|known| known.id) },
        }
    }

    /// Whether the machine may take its place among the first members.
    ///
    /// A former member may have voted under that id without this controller's knowledge, and has forgotten it. Only in a
    /// pair is this controller part of every majority.
    fn has_free_place(&self, node: &str) -> bool {
        let Some((first, controller)) = self.first.zip(self.controller) else {
            return false;
        };
        let is_new_pair = first.nodes.len() == 2 && !self.has_begun;
        let may_have_voted = self.was_connected || (self.was_member && !is_new_pair);
        first.named(node).is_some_and(|place| place.id == controller.id) && !may_have_voted
    }
}

/// What a machine that is not a member has recorded about itself.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Past {
    /// It has had no part in a cluster that has begun, and may found one.
    #[default]
    New,
    /// It has tried to join, so a cluster exists. Its place among the first members may still be free.
    Invited,
    /// It has lost its data, or given them up, and has forgotten its votes.
    Member,
}

/// What a machine does next to become a member.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Step {
    /// Become one of these first members.
    Found(FirstMembers),
    /// Join with this token.
    Join(String),
    /// Ask again; the reason is for the log.
    Wait(String),
}

/// Decides what the machine `node` does next, from the answers of the others. `own` is what its file says.
pub fn next_step(node: &str, own: &FirstMembers, past: Past, answers: &[Answer]) -> Step {
    let joins = answers.iter().find_map(|answer| match answer {
        Answer::Join { token } => Some(Step::Join(token.clone())),
        _ => None,
    });
    // A cluster that has begun counts more than one that has not.
    let founds = |begun: bool| {
        answers.iter().find_map(|answer| match answer {
            Answer::Found { first, has_begun }
                if *has_begun == begun && first.named(node).is_some() =>
            {
                Some(Step::Found(first.clone()))
            }
            _ => None,
        })
    };
    let waits = || {
        answers.iter().find_map(|answer| match answer {
            Answer::Wait { reason } => Some(Step::Wait(reason.clone())),
            _ => None,
        })
    };
    let step = joins.or_else(|| founds(true)).or_else(|| founds(false)).or_else(waits);
    step.unwrap_or_else(|| match past {
        Past::New => Step::Found(own.clone()),
        Past::Invited | Past::Member => Step::Wait("no other member answers".into()),
    })
}

/// Checks a file that adds machines. `is_running` says whether a node is a connected member.
///
/// # Errors
/// If the other machines are a majority of the file. They may never have been started, and would found a second cluster
/// if they did not reach this one.
pub fn check_growth(
    listed: &FirstMembers,
    is_running: impl Fn(&str) -> bool,
) -> Result<(), String> {
    let nodes = listed.nodes.iter().map(|member| member.node.as_str());
    let absent: Vec<&str> = nodes.filter(|node| !is_running(node)).collect();
    if 2 * absent.len() <= listed.nodes.len() {
        return Ok(());
    }
    Err(format!(
        "{} are more than half of the machines in corosync.conf, and are not running members: add and start one machine \
         after the other",
        absent.join(", ")
    ))
}

/// Why a first member gives up a group that has not begun.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Elsewhere {
    /// A group with other first members has begun. The machine has had no part in it, and counts as new.
    OtherGroup,
    /// The machine is to join. That may be its own group, so it counts as a former member.
    Joins,
}

/// Whether a first member whose group has decided nothing yet belongs elsewhere: the others have a cluster without it. This
/// happens if the file was changed before a majority was started.
pub fn belongs_elsewhere(first: &FirstMembers, answers: &[Answer]) -> Option<Elsewhere> {
    let is_other_group = |answer: &Answer| matches!(answer, Answer::Found { first: others, has_begun: true } if others != first);
    if answers.iter().any(is_other_group) {
        return Some(Elsewhere::OtherGroup);
    }
    answers.iter().any(|answer| matches!(answer, Answer::Join { .. })).then_some(Elsewhere::Joins)
}

#[cfg(test)]
mod tests {
    use super::super::members::FirstMember;
    use super::*;

    fn first(ids: &[u64]) -> FirstMembers {
        let member = |id: &u64| FirstMember {
            id: *id,
            node: format!("n{id}"),
            address: format!("10.0.0.{id}"),
        };
        FirstMembers { cluster: "shop".into(), nodes: ids.iter().map(member).collect() }
    }

    fn connected(id: NodeId, is_connected: bool) -> Option<Controller> {
        Some(Controller { id, is_connected })
    }

    #[test]
    fn a_first_member_that_starts_late_takes_its_place_and_one_that_lost_its_data_joins_again() {
        let first = first(&[1, 2, 3]);
        let known = Known {
            first: Some(&first),
            has_begun: true,
            has_leader: true,
            is_listed: true,
            controller: connected(3, false),
            was_connected: false,
            was_member: false,
        };
        assert_eq!(known.judge("n3"), Verdict::Found);
        let lost = Known { was_connected: true, ..known.clone() };
        assert_eq!(lost.judge("n3"), Verdict::Join { replaces: Some(3) });
        // After that, its place belongs to another controller.
        let again = Known { controller: connected(4, false), ..lost.clone() };
        assert_eq!(again.judge("n3"), Verdict::Join { replaces: Some(4) });
        let twin = Known { controller: connected(4, true), ..lost };
        assert!(matches!(twin.judge("n3"), Verdict::Wait(_)));
    }

    #[test]
    fn a_former_member_takes_its_place_again_only_in_a_pair_that_has_not_begun() {
        let (pair, three) = (first(&[1, 2]), first(&[1, 2, 3]));
        let known = |first, has_begun| Known {
            first: Some(first),
            has_begun,
            is_listed: true,
            controller: connected(2, false),
            was_member: true,
            ..Known::default()
        };
        assert_eq!(known(&pair, false).judge("n2"), Verdict::Found);
        assert!(matches!(known(&pair, true).judge("n2"), Verdict::Wait(_)));
        assert!(matches!(known(&three, false).judge("n2"), Verdict::Wait(_)));
        let with_quorum = Known { has_leader: true, ..known(&three, true) };
        assert_eq!(with_quorum.judge("n2"), Verdict::Join { replaces: Some(2) });
    }

    #[test]
    fn a_machine_that_was_added_joins_once_the_cluster_lists_it_and_has_a_quorum() {
        let first = first(&[1]);
        let known =
            Known { first: Some(&first), has_begun: true, has_leader: true, ..Known::default() };
        assert!(matches!(known.judge("n2"), Verdict::Wait(_)));
        let listed = Known { is_listed: true, ..known };
        assert_eq!(listed.judge("n2"), Verdict::Join { replaces: None });
        let without_quorum = Known { has_leader: false, ..listed };
        assert!(matches!(without_quorum.judge("n2"), Verdict::Wait(_)));
    }

    #[test]
    fn a_machine_founds_a_cluster_only_if_it_hears_of_none() {
        let own = first(&[1, 2]);
        assert_eq!(next_step("n2", &own, Past::New, &[]), Step::Found(own.clone()));
        assert!(matches!(next_step("n2", &own, Past::Invited, &[]), Step::Wait(_)));
        let wait = Answer::Wait { reason: "no quorum".into() };
        assert_eq!(
            next_step("n2", &own, Past::New, std::slice::from_ref(&wait)),
            Step::Wait("no quorum".into())
        );
        let others = first(&[1, 2, 3]);
        let found = |has_begun| Answer::Found { first: others.clone(), has_begun };
        assert_eq!(
            next_step("n2", &own, Past::New, &[wait.clone(), found(false)]),
            Step::Found(others.clone())
        );
        let join = Answer::Join { token: "t".into() };
        assert_eq!(
            next_step("n2", &own, Past::New, &[wait, found(true), join.clone()]),
            Step::Join("t".into())
        );
        assert_eq!(belongs_elsewhere(&own, &[found(true)]), Some(Elsewhere::OtherGroup));
        assert_eq!(belongs_elsewhere(&own, &[join]), Some(Elsewhere::Joins));
        assert_eq!(belongs_elsewhere(&own, &[found(false)]), None);
        assert_eq!(belongs_elsewhere(&others, &[found(true)]), None);
    }
}
