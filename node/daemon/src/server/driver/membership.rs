//! Changes the members of the group. Any controller accepts requests; the leader carries them out.
//!
//! A machine that joins becomes a learner ([`crate::host::security::join`]), and the leader makes it a
//! voter when it has caught up, unless its program is older. Of two controllers, one that leaves in
//! order first gives up its vote, so that the other one can continue, and gets it back in the same
//! way. All changes use Raft's joint consensus.

pub(crate) mod addresses;
pub(crate) mod removal;

use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;
use std::time::Duration;

use lockstep_consensus::runtime::{GroupStatus, Handle};
use lockstep_consensus::tls::PublicKey;
use lockstep_consensus::types::{MemberStep, Members, MembersChange, NodeId, Role};
use lockstep_model::cluster::Cluster;
use lockstep_model::cluster::versions::Versions;
use lockstep_model::controller::votes::{self, Farewell, Promotion};
use tokio::sync::watch;

use super::handle::CoreHandle;
use super::proposer::{Forwarder, NotProposed};
use crate::host::fabric::GroupRequest;
use crate::host::security::join::{self, Newcomer};

/// How long to repeat a request that needs a leader.
const PATIENCE: Duration = Duration::from_secs(15);
/// Pause between two such requests.
const AGAIN: Duration = Duration::from_millis(200);
/// Number of times that a learner is passed over, until the log says that its program is too old.
const PASSED_OVER: u32 = 50;
/// Number of attempts to add a member. Another controller may choose the same id at the same time;
/// then the next id is tried.
const TRIES: usize = 5;
/// Time within which the loss of a machine is noticed.
const GOES: Duration = Duration::from_secs(5);
/// Time within which the leader's view of the members arrives here.
const NEWS: Duration = Duration::from_secs(2);

/// Access to the group of controllers.
#[derive(Clone)]
pub struct Membership {
    me: NodeId,
    group: Handle,
    forwarder: Forwarder,
    pub(super) core: CoreHandle,
    leave: watch::Sender<bool>,
}

impl Membership {
    pub(crate) fn new(me: NodeId, group: Handle, forwarder: Forwarder, core: CoreHandle) -> Self {
        Self { me, group, forwarder, core, leave: watch::Sender::new(false) }
    }

    /// The id of this controller.
    pub fn me(&self) -> NodeId {
        self.me
    }

    /// The state of the group.
    pub fn status(&self) -> GroupStatus {
        self.group.status()
    }

    /// The controllers that do not answer this one.
    pub(crate) fn silent(&self) -> BTreeSet<NodeId> {
        self.core.silent()
    }

    /// Those of them that do not call this one either.
    pub(crate) async fn missing(&self) -> BTreeSet<NodeId> {
        let (mut silent, members) = (self.silent(), self.status().members);
        if !silent.is_empty()
            && let Ok(Some(health)) =
                tokio::time::timeout(NEWS, self.core.ask(|view| view.health())).await
        {
            let name = |id: &NodeId| members.names.get(id).cloned().unwrap_or_default();
            silent.retain(|id| !health.one_way.contains(&(name(&self.me), name(id))));
        }
        silent
    }

    /// The level and the announced versions; `None` if the core does not answer in time.
    pub(crate) async fn versions(&self) -> Option<Versions> {
        self.core.versions().await
    }

    /// Removes this node from the cluster for good. The daemon does the work, and ends.
    pub fn leave(&self) -> Result<(), String> {
        let members = self.group.status().members;
        if members.voters.len() == 1 && members.voters.contains(&self.me) {
            return Err("this is the last controller: a cluster needs at least one".into());
        }
        self.leave.send_replace(true);
        Ok(())
    }

    /// Completes when this node is asked to leave.
    pub(crate) async fn wait_for_leave(&self) {
        // `self` keeps the sender alive.
        let _ = self.leave.subscribe().wait_for(|leave| *leave).await;
    }

    /// Finds a controller by its id or the name of its node.
    pub fn find(&self, who: &str) -> Result<NodeId, String> {
        let members = self.group.status().members;
        let by_name = members.names.iter().find(|(_, name)| *name == who);
        let mut names = members.names.iter();
        let by_name = by_name.or_else(|| names.find(|(_, name)| name.eq_ignore_ascii_case(who)));
        let by_id = || who.parse().ok().filter(|id| members.contains(*id));
        by_name.map(|(id, _)| *id).or_else(by_id).ok_or_else(|| {
            format!("there is no controller '{who}': `lockstep cluster members` lists them")
        })
    }

    /// Removes a controller, and its node.
    pub async fn remove(&self, id: NodeId) -> Result<(), String> {
        let members = self.group.status().members;
        if members.voters.contains(&id) && members.voters.len() == 1 {
            return Err("this is the last controller: a cluster needs at least one".into());
        }
        // First, because this may be the controller that is removed.
        if let Some(node) = members.names.get(&id) {
            self.core.remove_node(node).await?;
        }
        let gone = |status: &GroupStatus| !status.members.contains(id);
        self.ask(GroupRequest::Change(change([MemberStep::Remove { id }])), gone).await
    }

    /// Transfers leadership to a controller, by default to the most up-to-date one. Returns its id.
    pub async fn transfer(&self, to: Option<NodeId>) -> Result<NodeId, String> {
        let status = self.group.status();
        let Some(leader) = status.leader else {
            return Err("there is no leader".into());
        };
        let to = match to {
            Some(to) if to == leader => {
                return Err(format!("controller {to} is already the leader"));
            }
            Some(to) if !status.members.voters.contains(&to) => {
                return Err(format!("controller {to} does not vote (yet)"));
            }
            Some(to) => to,
            None => successor(&status, leader).ok_or("there is no other controller to lead")?,
        };
        self.ask(GroupRequest::Transfer(to), |status| status.leader == Some(to)).await?;
        let done = self.group.wait_for(|status| status.leader == Some(to));
        match tokio::time::timeout(PATIENCE, done).await {
            Ok(Some(_)) => Ok(to),
            _ => Err(format!("controller {to} did not take over")),
        }
    }

    /// Called before this controller ends in order. Of two controllers, the other one could not
    /// decide anything without this one's vote, and would fence this machine.
    pub(crate) async fn give_vote_back(&self) {
        let me = self.me;
        let next =
            move |status: &GroupStatus| Farewell::next(me, &status.members.voters, status.leader);
        if next(&self.group.status()) != Farewell::GiveVoteBack {
            return;
        }
        let (address, name) = (String::new(), String::new());
        let step = MemberStep::AddLearner { id: me, address, name };
        let request = GroupRequest::Change(change([step]));
        let given = self.ask(request, |status| next(status) != Farewell::GiveVoteBack);
        match tokio::time::timeout(Duration::from_millis(votes::VOTE_BACK_MS), given).await {
            Ok(Ok(())) => {
                let ends = self.group.wait_for(|status| next(status) == Farewell::End);
                let _ =
                    tokio::time::timeout(Duration::from_millis(votes::SUCCESSOR_MS), ends).await;
                tracing::info!("the other controller decides alone until this one returns")
            }
            Ok(Err(why)) => {
                tracing::warn!(why, "the other controller cannot decide without this one")
            }
            Err(_) => tracing::warn!("the other controller cannot decide without this one"),
        }
    }

    /// Has the present leader do something, and repeats the request until `done` confirms it.
    async fn ask(
        &self,
        request: GroupRequest,
        done: impl Fn(&GroupStatus) -> bool,
    ) -> Result<(), String> {
        let attempts = async {
            loop {
                let status = self.group.status();
                if done(&status) {
                    return Ok(());
                }
                let outcome = match status.leader {
                    Some(leader) if leader != self.me => {
                        self.forwarder.ask(leader, request.clone()).await
                    }
                    _ => carry_out(&self.group, request.clone()).await,
                };
                match outcome {
                    Ok(()) => return Ok(()),
                    // An invalid request stays invalid.
                    Err(NotProposed::Invalid(reason)) => return Err(reason),
                    Err(NotProposed::Refused(reason) | NotProposed::Unknown(reason)) => {
                        tracing::debug!(reason, "asking the leader again");
                    }
                }
                tokio::time::sleep(AGAIN).await;
            }
        };
        let bounded = tokio::time::timeout(PATIENCE, attempts);
        bounded
            .await
            .unwrap_or_else(|_| Err("no leader did it in time; it may still happen".into()))
    }

    /// As leader, makes learners voters when they have caught up. Ends with the group.
    pub(crate) async fn promote(self) {
        let is_ready = |status: &GroupStatus| !ready_learners(status).is_empty();
        let mut passed_over = BTreeMap::new();
        while let Some(status) = self.group.wait_for(is_ready).await {
            for id in ready_learners(&status) {
                let node = status.members.names.get(&id).cloned().unwrap_or_default();
                let voters = status.members.voters.len();
                match self.core.ask(move |view| view.promotion(id, &node, voters)).await {
                    Some(Promotion::IsAway) => continue,
                    Some(Promotion::Due) => {
                        passed_over.remove(&id);
                        self.make_voter(id).await;
                        break;
                    }
                    Some(Promotion::Waits) | None => {}
                }
                let times: &mut u32 = passed_over.entry(id).or_default();
                *times = times.saturating_add(1);
                if *times == PASSED_OVER {
                    tracing::warn!(
                        controller = id,
                        "controller gets no vote, because its program seems older than the leader's: upgrade it"
                    );
                }
            }
            tokio::time::sleep(AGAIN).await;
        }
    }

    async fn make_voter(&self, id: NodeId) {
        tracing::info!(controller = id, "controller has caught up and votes from now on");
        let (address, name) = (String::new(), String::new());
        let step = MemberStep::AddVoter { id, address, name };
        if let Err(error) = self.group.change_members(change([step])).await {
            tracing::warn!(controller = id, %error, "cannot make the controller a voter yet");
        }
    }
}

fn change(steps: impl Into<Vec<MemberStep>>) -> MembersChange {
    MembersChange { steps: steps.into() }
}

/// The most suitable voter to lead after `leader`, as far as is known here.
pub(crate) fn successor(status: &GroupStatus, leader: NodeId) -> Option<NodeId> {
    let others = status.peers.iter().filter(|peer| {
        peer.id != leader && peer.connected && status.members.voters.contains(&peer.id)
    });
    let best = others.max_by_key(|peer| peer.matched).map(|peer| peer.id);
    let me = status.node_id;
    best.or((me != leader && status.members.voters.contains(&me)).then_some(me))
}

/// The learners that have caught up with this leader.
fn ready_learners(status: &GroupStatus) -> Vec<NodeId> {
    if status.role != Role::Leader || status.members.is_joint() {
        return Vec::new();
    }
    let learners = status.peers.iter().filter(|peer| status.members.learners.contains(&peer.id));
    let ready = learners.filter(|peer| {
        let matched = peer.matched.unwrap_or(0);
        peer.connected && !peer.snapshot && votes::has_caught_up(matched, status.commit)
    });
    ready.map(|peer| peer.id).collect()
}

/// Carries out a request on the leader.
pub(crate) async fn carry_out(group: &Handle, request: GroupRequest) -> Result<(), NotProposed> {
    match request {
        GroupRequest::Change(change) => drop(group.change_members(change).await?),
        GroupRequest::Transfer(to) => group.transfer_to(to).await?,
    }
    Ok(())
}

impl join::Members for Membership {
    async fn add(&self, newcomer: &Newcomer) -> Result<NodeId, String> {
        let mut refused = String::new();
        for _ in 0..TRIES {
            let members = self.group.status().members;
            let Newcomer { node, address, replaces } = newcomer;
            let namesake = members.names.iter().find(|(_, name)| *name == node);
            if let Some((id, _)) = namesake
                && Some(*id) != *replaces
            {
                return Err(format!(
                    "node '{node}' has a controller, number {id}: if its data is lost, \
                     `lockstep cluster replace {node}` gives a token for its place"
                ));
            }
            if is_taken(&members.addresses, *address, *replaces) {
                return Err(format!("another controller listens on {address}"));
            }
            // Under the same name, the new key shuts the old machine out.
            if let Some(old) = replaces.and_then(|old| members.names.get(&old))
                && old != node
            {
                self.core.remove_node(old).await?;
            }
            let id = members.next_id;
            let mut steps = vec![MemberStep::AddLearner {
                id,
                address: address.to_string(),
                name: node.clone(),
            }];
            // The old controller no longer helps; the others can decide without it.
            let old = replaces.filter(|old| members.contains(*old));
            steps.extend(old.map(|id| MemberStep::Remove { id }));
            let address = address.to_string();
            let is_in = |status: &GroupStatus| {
                let Members { names, addresses, .. } = &*status.members;
                names.get(&id) == Some(node) && addresses.get(&id) == Some(&address)
            };
            match self.ask(GroupRequest::Change(change(steps)), is_in).await {
                Ok(()) => return Ok(id),
                Err(why) => refused = why,
            }
            // If another machine has the id, this soon becomes known here, too.
            let taken = self.group.wait_for(|status| status.members.next_id > id);
            if tokio::time::timeout(NEWS, taken).await.is_err() {
                break;
            }
        }
        Err(refused)
    }

    async fn admit(&self, node: &str, key: &PublicKey, replaces: bool) -> Result<(), String> {
        // Otherwise the earlier machine of this name could renew its certificate for ever.
        let name = node.to_owned();
        let is_taken = self.core.ask(move |view| view.cluster().nodes().contains_key(&name)).await;
        self.core.admit_node(node, key.0, replaces || is_taken == Some(true)).await
    }

    async fn is_online(&self, node: &str) -> bool {
        self.stays(node, |cluster, node| {
            cluster.nodes().get(node).is_some_and(|record| record.online)
        })
        .await
    }

    async fn may_run_services(&self, node: &str) -> bool {
        self.stays(node, Cluster::is_name_in_use).await
    }

    async fn other_spelling(&self, node: &str) -> Option<String> {
        let node = node.to_owned();
        self.core.ask(move |view| view.cluster().other_spelling(&node)).await?
    }

    fn all(&self) -> BTreeMap<NodeId, (String, String)> {
        named(&self.group.status().members)
    }
}

impl Membership {
    /// Whether something holds for a node, and still does after the time that a node takes to go.
    async fn stays(&self, node: &str, holds: fn(&Cluster, &str) -> bool) -> bool {
        let ask = || {
            let node = node.to_owned();
            self.core.ask(move |view| holds(view.cluster(), &node))
        };
        let mut news = self.core.news();
        let ends = async { while ask().await == Some(true) && news.changed().await.is_ok() {} };
        tokio::time::timeout(GOES, ends).await.is_err()
    }
}

/// Nodes and addresses of all controllers.
pub(crate) fn named(members: &Members) -> BTreeMap<NodeId, (String, String)> {
    let named = |(id, address): (&NodeId, &String)| {
        let name = members.names.get(id).cloned();
        let name = name.unwrap_or_else(|| format!("controller{id}"));
        (*id, (name, address.clone()))
    };
    members.addresses.iter().map(named).collect()
}

fn is_taken(
    addresses: &BTreeMap<NodeId, String>,
    address: SocketAddr,
    replaces: Option<NodeId>,
) -> bool {
    let address = address.to_string();
    addresses.iter().any(|(id, taken)| *taken == address && Some(*id) != replaces)
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use lockstep_consensus::runtime::PeerStatus;
    use tokio::sync::mpsc;

    use super::super::proposer::PlayedLeader;
    use super::*;
    use crate::host::fabric::ToController;
    use crate::host::security::files::Files;
    use crate::host::security::join::Members as _;

    /// The next request, which is to add a controller: its number, and the controller's.
    async fn addition(leader: &mut PlayedLeader) -> (u64, NodeId) {
        match leader.asked.recv().await {
            Some(ToController::Group {
                number,
                request: GroupRequest::Change(MembersChange { steps }),
            }) => match steps[..] {
                [MemberStep::AddLearner { id, .. }] => (number, id),
                _ => panic!("{steps:?}"),
            },
            other => panic!("{other:?}"),
        }
    }

    #[tokio::test]
    async fn the_next_number_is_tried_once_it_is_known_that_another_machine_has_this_one() {
        let home = tempfile::tempdir().expect("a folder");
        let credentials = Files::founded(home.path(), Some(1)).credentials();
        let credentials = Arc::new(credentials.expect("they fit"));
        let (mut leader, forwarder) = PlayedLeader::begin(2, credentials);
        let status = |next_id| GroupStatus {
            node_id: 1,
            leader: Some(2),
            members: Arc::new(Members { voters: [1, 2].into(), next_id, ..Members::default() }),
            ..GroupStatus::default()
        };
        let (news, known) = watch::channel(status(3));
        let core = CoreHandle::played(mpsc::channel(1).0);
        let membership = Membership::new(1, Handle::played(known), forwarder, core);
        let newcomer = Newcomer {
            node: "n4".into(),
            address: SocketAddr::from(([127, 0, 0, 1], 4748)),
            replaces: None,
        };
        let leads = async {
            let (number, id) = addition(&mut leader).await;
            assert_eq!(id, 3);
            let taken = NotProposed::Invalid("3 is taken".into());
            leader.answer(number, Err(taken));
            for _ in 0..100 {
                tokio::task::yield_now().await;
            }
            assert!(leader.asked.is_empty(), "it would be the same number");
            news.send_replace(status(4));
            let (number, id) = addition(&mut leader).await;
            assert_eq!(id, 4);
            leader.answer(number, Ok(()));
        };
        let (added, ()) = tokio::join!(membership.add(&newcomer), leads);
        assert_eq!(added, Ok(4));
    }

    #[test]
    fn a_learner_does_not_lead_next_however_far_along_it_is() {
        let peer = |id, matched| PeerStatus {
            id,
            connected: true,
            matched: Some(matched),
            ..PeerStatus::default()
        };
        let members =
            Members { voters: [1, 2, 3].into(), learners: [4].into(), ..Members::default() };
        let status = GroupStatus {
            node_id: 1,
            members: Arc::new(members),
            peers: vec![peer(2, 7), peer(3, 8), peer(4, 9)],
            ..GroupStatus::default()
        };
        assert_eq!(successor(&status, 1), Some(3));
    }
}
