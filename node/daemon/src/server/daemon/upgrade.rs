//! Waits until the data of 0.1 is imported, and imports it as leader.
//!
//! Meanwhile the controller only votes and stores entries. To its node, it is a controller that is down. So controllers
//! that still run 0.1 keep their quorum and their leader, and no machine is fenced or stops a service for the upgrade.
//! Each of them keeps calling this controller. The import begins when none has called for a while.

use std::collections::BTreeMap;
use std::convert::Infallible;
use std::sync::Arc;
use std::time::Duration;

use futures_util::future::{join3, pending};
use lockstep_base::clock::Clock;
use lockstep_consensus::runtime::{GroupStatus, Handle};
use lockstep_consensus::types::{NodeId, Role};
use lockstep_model::cluster::event::Event;
use lockstep_model::cluster::import::{ImportError, OldLog};
use lockstep_model::cluster::plan::policy::Policy;
use tokio::sync::{mpsc, oneshot, watch};
use tokio::time::{Instant, sleep, timeout};

use super::{DaemonError, Sockets, refusals};
use crate::host::config::Config;
use crate::server::driver::{CoreHandle, View};
use crate::server::import::Filter;

/// A running controller calls within this time: it tries five times a second, and each attempt has two seconds.
const CALL_TIMEOUT: Duration = Duration::from_secs(3);
/// Time after each call in which clients are told of the caller. No restart is as quick.
const JUST_CALLED: Duration = Duration::from_millis(40);
/// Time after the last call for which clients wait. An import that nothing holds up is over by then.
const CLIENT_PATIENCE: Duration = Duration::from_secs(8);
/// Time for which they wait for this node after the import.
const JOINS_WITHIN: Duration = Duration::from_secs(1);
/// Pause between two steps of a leader.
const STEP_PAUSE: Duration = Duration::from_millis(250);

const REFUSAL: &str = "it has Lockstep 0.2, and waits for the upgrade of this machine: `lockstep status` there says how";
/// What an operator has to do while controllers of 0.1 are running.
pub const UPGRADE_STEPS: &str = "0.2 does not run beside 0.1. To upgrade while the services run, type on a machine \
    that still runs 0.1:\n  \
    lockstep option set maintenance-mode=true\n\
    Then, on each such machine, install the new package and type (on workers, with lockstep-executor):\n  \
    systemctl restart lockstep\n\
    Once `lockstep status` shows all nodes:\n  \
    lockstep option set maintenance-mode=false";
const START: &str = "Upgrade and start the other controllers. If they are lost, install the previous release on this \
    machine, and repair the cluster with that";

/// How the wait has ended.
pub(super) enum Waited {
    /// With the events of the old log.
    Imported(Vec<Event>),
    /// The process was told to stop.
    Stopped,
}

/// The controllers that have called this one, each with the time of its latest call.
#[derive(Clone)]
struct Callers {
    group: Handle,
    latest: watch::Sender<BTreeMap<NodeId, Instant>>,
    since: Instant,
}

impl Callers {
    /// The members that are running a program which does not wait for an import.
    fn running(&self) -> Vec<NodeId> {
        let (members, latest) = (self.group.status().members, self.latest.borrow());
        let recent = latest.iter().filter(|(_, at)| at.elapsed() < CALL_TIMEOUT);
        recent.map(|(id, _)| *id).filter(|id| members.contains(*id)).collect()
    }

    /// Whether the import needs more than a moment.
    fn is_held_up(&self) -> bool {
        match self.latest.borrow().values().max() {
            Some(call) => !(JUST_CALLED..CLIENT_PATIENCE).contains(&call.elapsed()),
            None => self.since.elapsed() >= CLIENT_PATIENCE,
        }
    }

    /// Why the controller of `node` waits, and what the operator can do.
    fn reason(&self, node: &str) -> (String, Option<String>) {
        let GroupStatus { members, leader, .. } = self.group.status();
        let running = self.running().into_iter().filter_map(|id| members.names.get(&id).cloned());
        let (why, hint) = match (Vec::from_iter(running).join(", "), leader) {
            (old, _) if !old.is_empty() => (format!("0.1 still runs on {old}"), UPGRADE_STEPS),
            (_, None) => ("too few controllers are running".to_owned(), START),
            (_, Some(_)) => ("that is under way".to_owned(), "Try again in a moment"),
        };
        (
            format!("{node} waits for the import of the data of Lockstep 0.1: {why}"),
            Some(hint.into()),
        )
    }
}

pub(super) async fn wait(
    config: &Config,
    policy: &Arc<dyn Policy>,
    (group, events): (&Handle, &mut Filter),
    sockets: &mut Sockets,
    stop: &mut watch::Receiver<u32>,
) -> Result<Waited, DaemonError> {
    let callers =
        Callers { group: group.clone(), latest: watch::Sender::default(), since: Instant::now() };
    let note = |id| callers.latest.send_modify(|all| _ = all.insert(id, Instant::now()));
    let warn = async {
        sleep(CLIENT_PATIENCE).await;
        let (text, advice) = callers.reason(&config.node);
        tracing::warn!(advice, "{text}");
    };
    let (due, told, node) = (callers.clone(), callers.clone(), config.node.clone());
    let explain =
        refusals::to_clients(&sockets.api, move || due.is_held_up(), move || told.reason(&node));
    let refuse = async {
        join3(warn, explain, refusals::to_nodes(&mut sockets.nodes, REFUSAL, note)).await;
        pending().await
    };
    let (ask, asked) = mpsc::channel(1);
    tokio::select! {
        followed = follow(events, asked) => followed?,
        Err(error) = lead(&config.cluster, policy, &callers, ask) => {
            return Err(DaemonError::Fatal(format!("cannot import the data of 0.1: {error}. The files are unchanged")))
        }
        Ok(_) = stop.wait_for(|signals| *signals > 0) => return Ok(Waited::Stopped),
        Some(_) = group.wait_for(|status| status.removed) => return Err(DaemonError::Removed { while_running: false }),
        never = refuse => never,
    }
    let (log, cluster, policy) = (events.old_log(), config.cluster.clone(), Arc::clone(policy));
    let past = tokio::task::spawn_blocking(move || log.events(&cluster, policy)).await;
    // The imported state does not depend on them.
    Ok(Waited::Imported(past.ok().and_then(Result::ok).unwrap_or_default()))
}

/// Keeps the waiting clients a little longer. Otherwise they might find a cluster that is at rest for lack of nodes.
pub(super) async fn let_node_join(node: String, core: CoreHandle) {
    let mut news = core.news();
    let is_online =
        move |view: &View<'_>| view.cluster().nodes().get(&node).is_some_and(|it| it.online);
    let joined = async {
        while core.ask(is_online.clone()).await == Some(false) && news.changed().await.is_ok() {}
    };
    let _ = timeout(JOINS_WITHIN, joined).await;
}

/// Takes the group's events until the import is over, and hands out copies of the old log.
async fn follow(
    events: &mut Filter,
    mut asked: mpsc::Receiver<oneshot::Sender<OldLog>>,
) -> Result<(), DaemonError> {
    loop {
        tokio::select! {
            biased;
            advanced = events.advance() => match advanced {
                Ok(true) => return Ok(()),
                Ok(false) => {}
                Err(error) => {
                    return Err(DaemonError::Fatal(error.map_or("the group ended".into(), |it| it.to_string())));
                }
            },
            Some(reply) = asked.recv() => drop(reply.send(events.old_log())),
        }
    }
}

/// Whenever this controller leads: hands over to a controller that still runs 0.1, or proposes the import.
async fn lead(
    cluster: &str,
    policy: &Arc<dyn Policy>,
    callers: &Callers,
    ask: mpsc::Sender<oneshot::Sender<OldLog>>,
) -> Result<Infallible, ImportError> {
    let (group, began, began_at) = (&callers.group, Instant::now(), Clock::start().unix_s());
    loop {
        sleep(STEP_PAUSE).await;
        let GroupStatus { role, members, peers, .. } = group.status();
        let running = callers.running();
        if role != Role::Leader {
            continue;
        }
        if let Some(voter) = running.iter().find(|id| members.voters.contains(id)) {
            // A refusal is followed by another attempt.
            let _ = group.transfer_to(*voter).await;
        }
        let is_quiet = running.is_empty() && (peers.is_empty() || began.elapsed() >= CALL_TIMEOUT);
        // The read lets the whole old log arrive.
        if !is_quiet || group.read_index().await.is_err() {
            continue;
        }
        let (reply, log) = oneshot::channel();
        let (Ok(()), Ok(log)) = (ask.send(reply).await, log.await) else { continue };
        tracing::info!("importing the data of 0.1");
        let (cluster, policy) = (cluster.to_owned(), Arc::clone(policy));
        let convert = move || log.import(&cluster, began_at, policy);
        let parts =
            tokio::task::spawn_blocking(convert).await.map_err(|_| ImportError::Failed)??;
        for part in parts {
            if !callers.running().is_empty() || group.propose(part).await.is_err() {
                break;
            }
        }
    }
}
