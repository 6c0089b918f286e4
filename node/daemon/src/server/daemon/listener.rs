//! Accepts connections to this controller, and passes them on by purpose.
//!
//! One port for all; TLS says what a connection is for, and from whom it is
//! ([`lockstep_consensus::tls::port`]). Those of other controllers about the log go to the group;
//! here are executors, controllers that pass something on, and machines that want to join.

mod access;
mod requests;

use std::sync::Arc;

use lockstep_base::clock::Clock;
use lockstep_consensus::runtime::Handle;
use lockstep_consensus::tls::port::{Accepted, Connections};
use lockstep_consensus::tls::{ANY_MEMBER, PublicKey, is_called, member_name, peer_key};
use lockstep_consensus::transport::RejectedConnections;
use lockstep_consensus::types::Members;
use lockstep_model::controller::{Input, Joined};
use lockstep_model::orders::ConnectionId;
use tokio::net::TcpStream;
use tokio::sync::{Semaphore, mpsc};
use tokio::task::JoinSet;
use tokio_rustls::TlsStream;

use self::access::{Applicant, Restrictions};
use crate::host::fabric::address_book::announce;
use crate::host::fabric::peer_request::{Decoded, GuestRequest, PeerRequest};
use crate::host::fabric::{
    self, Answer, FromController, Greeter, GreetingError, Heartbeat, Link, ToController, Welcome,
};
use crate::host::security::join::Doorkeeper;
use crate::host::security::node_name;
use crate::server::driver::handle::{CoreHandle, Message};
use crate::server::driver::membership::{self, Membership};
use crate::server::driver::proposer::{self, NotProposed};
use crate::server::driver::withdrawal::Forwarded;
use crate::server::http::{self, Machine};

/// Greatest number of connections at once: all executors of the largest cluster, and some unknown clients.
const MAX_CONNECTIONS: usize = 2048;
/// Greatest number of requests from one node's agents that are answered at once.
const MAX_ASKING: usize = 64;
/// Greatest number of machines that join at once.
const MAX_JOINS: usize = 4;

/// State that all connections share.
#[derive(Clone)]
pub(super) struct About {
    pub(super) doorkeeper: Doorkeeper,
    pub(super) id: u64,
    pub(super) heartbeat: Heartbeat,
    pub(super) group: Handle,
    pub(super) core: CoreHandle,
    pub(super) rejected: Arc<RejectedConnections>,
    pub(super) forwarded: Forwarded,
    pub(super) checks: http::Checks,
}

/// Takes the connections of executors and controllers, for as long as the port is open.
pub(super) async fn serve([mut executors, mut controllers]: [Connections; 2], about: About) {
    let room = Arc::new(Semaphore::new(MAX_CONNECTIONS));
    let restrictions = Restrictions::default();
    // Aborted when the port is closed.
    let mut following = JoinSet::new();
    following.spawn(restrictions.clone().follow(about.core.clone()));
    following.spawn(about.checks.clone().follow(about.core.clone()));
    for number in 1.. {
        let Ok(permit) = Arc::clone(&room).acquire_owned().await else {
            return;
        };
        let accepted = tokio::select! {
            accepted = executors.recv() => accepted,
            accepted = controllers.recv() => accepted,
        };
        let Some(Accepted { stream, from, .. }) = accepted else {
            return;
        };
        let (about, restrictions) = (about.clone(), restrictions.clone());
        tokio::spawn(async move {
            if let Err(error) = attend(stream, ConnectionId(number), &restrictions, &about).await {
                about.rejected.count(&from.to_string(), &error.to_string());
            }
            drop(permit);
        });
    }
}

/// Lets machines in that have a token.
pub(super) async fn serve_joins(
    mut connections: Connections,
    doorkeeper: Doorkeeper,
    membership: Membership,
) {
    let room = Arc::new(Semaphore::new(MAX_JOINS));
    let clock = Clock::start();
    while let Ok(permit) = Arc::clone(&room).acquire_owned().await {
        let Some(Accepted { mut stream, from, .. }) = connections.recv().await else {
            return;
        };
        let (doorkeeper, membership) = (doorkeeper.clone(), membership.clone());
        tokio::spawn(async move {
            let now = clock.unix_s();
            match doorkeeper.attend(&mut stream, &membership, now).await {
                Ok(node) => tracing::info!(%from, node, "a machine joined"),
                Err(error) => tracing::warn!(%from, %error, "a machine did not join"),
            }
            drop(permit);
        });
    }
}

/// Serves one connection to its end.
async fn attend(
    mut stream: TlsStream<TcpStream>,
    connection: ConnectionId,
    restrictions: &Restrictions,
    about: &About,
) -> Result<(), GreetingError> {
    let hello = fabric::hear(&mut stream).await?;
    if hello.cluster != about.doorkeeper.cluster {
        let why =
            format!("this is cluster '{}', not '{}'", about.doorkeeper.cluster, hello.cluster);
        fabric::welcome(&mut stream, &Welcome::No(why.clone())).await?;
        return Err(GreetingError::Refused(why));
    }
    let name = match &hello.greeter {
        Greeter::Unused => return Err(GreetingError::Stranger),
        Greeter::Executor { node, .. } => node_name(node),
        Greeter::Controller { id } => member_name(*id),
    };
    let Some(mut key) = peer_key(&stream).filter(|_| is_called(&stream, &name)) else {
        return Err(GreetingError::CertificateMismatch(name));
    };
    let greeter = hello.greeter;
    if let Greeter::Executor { ref node, incarnation, .. } = greeter {
        if is_controller_of(node, &stream, about) {
            key = access::admitted_key(node, &about.core).await.unwrap_or(key);
        }
        let applicant = Applicant { node: node.clone(), key: key.clone(), incarnation };
        if let Some(refusal) = applicant.refusal(&about.core).await {
            fabric::welcome(&mut stream, &refusal).await?;
            return Err(GreetingError::Refused(format!("node '{node}' was removed or replaced")));
        }
        about.core.board.send_modify(|findings| findings.turned_away.record(node, None));
    }
    if let Greeter::Controller { id } = greeter
        && !about.group.status().members.contains(id)
    {
        let why = format!("controller {id} is not a member (any more, or yet)");
        fabric::welcome(&mut stream, &Welcome::No(why.clone())).await?;
        return Err(GreetingError::Refused(why));
    }
    let controller = about.id;
    fabric::welcome(&mut stream, &Welcome::Yes { controller }).await?;
    let socket = stream.get_ref().0;
    let ends = socket.local_addr().ok().zip(socket.peer_addr().ok());
    let is_controller = is_called(&stream, ANY_MEMBER);
    let link = Link::new(stream, about.heartbeat);
    // Aborted when the connection ends.
    let mut tasks = JoinSet::new();
    tasks.spawn(announce(about.core.links().own.subscribe(), link.send.downgrade()));
    if let Greeter::Executor { node, journal, incarnation, acknowledged, tenure } = greeter {
        if let Some(ends) = ends {
            tasks.spawn(about.core.clone().watch_packets(node.clone(), ends));
        }
        let executor = Joined { node, journal, incarnation, acknowledged, tenure };
        attend_executor(link, connection, executor, key, is_controller, restrictions, about).await;
    } else {
        attend_controller(link, about).await;
    }
    Ok(())
}

/// Whether the peer's certificate is that of the group's latest controller on a node.
fn is_controller_of(node: &str, stream: &TlsStream<TcpStream>, about: &About) -> bool {
    let members = about.group.status().members;
    let latest = members.names.iter().rfind(|(id, name)| *name == node && members.contains(**id));
    latest.is_some_and(|(id, _)| is_called(stream, &member_name(*id)))
}

async fn attend_executor(
    link: Link<FromController, ToController>,
    connection: ConnectionId,
    executor: Joined,
    key: PublicKey,
    is_controller: bool,
    restrictions: &Restrictions,
    about: &About,
) {
    let Link { send, mut receive } = link;
    let (node, incarnation) = (executor.node.clone(), executor.incarnation);
    tracing::info!(node, incarnation, "executor connected");
    // The queue is the core's alone: the connection ends when the core drops it.
    let queue = send.downgrade();
    if !about.core.send(Message::Opened(connection, executor, send)).await {
        return;
    }
    let mut known = Arc::default();
    let asking = Arc::new(Semaphore::new(MAX_ASKING));
    let applicant = Applicant { node: node.clone(), key, incarnation };
    let machine = Machine { node: node.clone(), is_controller };
    let mut excluded = std::pin::pin!(restrictions.exclude(&applicant));
    loop {
        let message = tokio::select! {
            message = receive.recv() => message,
            () = &mut excluded => break,
            members = next_members(&about.group, &known) => {
                let Some(members) = members else { break };
                known = members;
                // One that does not keep up hears it with the next change, or the next connection.
                offer(&queue, FromController::Controllers(addresses(&known, about)));
                continue;
            }
        };
        let message = match message {
            Some(ToController::Executor(message)) => message,
            Some(ToController::Renew { key }) => {
                if restrictions.allow_renewal(&node, &PublicKey(key)) {
                    renew_worker(&node, key, &queue, about).await;
                }
                continue;
            }
            Some(ToController::Ask { number, asked }) => {
                let request = PeerRequest::decode(asked);
                if let Decoded::Peer(PeerRequest::Capacity(report)) = request {
                    let (capacity, limit) = (report.capacity, report.action_limit);
                    about
                        .core
                        .send(Message::Input(Input::ActionLimit { node: node.clone(), limit }))
                        .await;
                    let node = node.clone();
                    let input = Input::Capacity { node, capacity };
                    if !about.core.send(Message::Input(input)).await {
                        return;
                    }
                    continue;
                }
                answer(&machine, number, request, &asking, &queue, about);
                continue;
            }
            _ => break,
        };
        let input = Input::Heard { connection, message };
        if !about.core.send(Message::Input(input)).await {
            return;
        }
    }
    tracing::info!(node, incarnation, "executor's connection ended");
    about.core.send(Message::Input(Input::Closed(connection))).await;
}

/// The addresses of all controllers. The log may still have an earlier one for this controller, and an executor hangs
/// up on addresses that its leader does not name.
fn addresses(members: &Members, about: &About) -> Vec<String> {
    let mut addresses = members.addresses.clone();
    if let Some(listed) = addresses.get_mut(&about.id)
        && let Some(own) = about.core.links().own.borrow().first()
    {
        *listed = own.to_string();
    }
    addresses.into_values().collect()
}

/// Puts something into an executor's queue, if that is still there and has room.
fn offer(queue: &mpsc::WeakSender<FromController>, message: FromController) {
    if let Some(send) = queue.upgrade() {
        let _ = send.try_send(message);
    }
}

/// Answers what the executor of a node, or an agent there, asked.
fn answer(
    machine: &Machine,
    number: u64,
    request: Decoded,
    asking: &Arc<Semaphore>,
    queue: &mpsc::WeakSender<FromController>,
    about: &About,
) {
    let (machine, queue, about) = (machine.clone(), queue.clone(), about.clone());
    let Ok(permit) = Arc::clone(asking).try_acquire_owned() else {
        let answer = Answer::problem(503, "too many agents ask at once");
        offer(&queue, FromController::Answered { number, answer });
        return;
    };
    tokio::spawn(async move {
        let answer = requests::answer_executor(&machine, request, &about).await;
        // The client may be gone.
        if let Some(send) = queue.upgrade() {
            let _ = send.send(FromController::Answered { number, answer }).await;
        }
        drop(permit);
    });
}

/// Lets the node in a container in, if the plan in force has the asking node start that.
async fn admit_guest(host: &str, request: GuestRequest, about: &About) -> Answer {
    let (container, on) = (request.container.clone(), host.to_owned());
    let found = about.core.ask(move |view| view.cluster().guest_to_begin(&container, &on)).await;
    let container = &request.container;
    let Some(node) = found.flatten() else {
        // This controller may not have come as far as the one that ordered it.
        let why = format!("no plan has {host} start {container} with a node in it");
        return Answer::problem(503, &why);
    };
    if let Err(why) = about.core.admit_node(&node, request.key, false).await {
        return Answer::problem(503, &why);
    }
    let all = membership::named(&about.group.status().members);
    let now = Clock::start().unix_s();
    match about.doorkeeper.admit_guest(&request, &node, all, now) {
        Ok(answer) => {
            tracing::info!(node, host, container, "a container is let in");
            answer
        }
        Err(error) => {
            tracing::error!(error, node, "cannot let a container in");
            Answer::problem(503, "the controller cannot use its files: see its log")
        }
    }
}

/// The members, once they are others than `known`.
async fn next_members(group: &Handle, known: &Arc<Members>) -> Option<Arc<Members>> {
    let changed = group.wait_for(|status| !Arc::ptr_eq(&status.members, known));
    changed.await.map(|status| status.members)
}

/// Gives a worker, whose certificate says that it is this node, a new one.
async fn renew_worker(
    node: &str,
    key: [u8; 32],
    queue: &mpsc::WeakSender<FromController>,
    about: &About,
) {
    let now = Clock::start().unix_s();
    if let Some((certificate, until)) =
        about.doorkeeper.renew_worker(node, PublicKey(key), now).await
    {
        offer(queue, FromController::Renewed { certificate, until });
    }
}

/// Does what another controller passes on.
async fn attend_controller(link: Link<FromController, ToController>, about: &About) {
    let Link { send, mut receive } = link;
    while let Some(message) = receive.recv().await {
        let (group, send) = (about.group.clone(), send.clone());
        let (core, forwarded) = (about.core.clone(), about.forwarded.clone());
        let number = match &message {
            ToController::Ask { number, asked } => {
                let (number, about) = (*number, about.clone());
                let request = PeerRequest::decode(asked.clone());
                tokio::spawn(async move {
                    let answer = requests::answer_controller(request, &about).await;
                    let _ = send.send(FromController::Answered { number, answer }).await;
                });
                continue;
            }
            ToController::Propose { number, .. } | ToController::Group { number, .. } => *number,
            _ => return,
        };
        tokio::spawn(async move {
            let outcome = match message {
                ToController::Propose { entry, .. } => {
                    proposer::take_passed_on(&core, &entry, &forwarded).await
                }
                ToController::Group { request, .. } => membership::carry_out(&group, request).await,
                _ => return,
            };
            let (refused, is_final) = match outcome {
                Ok(()) => (None, false),
                Err(NotProposed::Refused(reason)) => (Some(reason), false),
                Err(NotProposed::Invalid(reason)) => (Some(reason), true),
                // The client must not believe that it had no effect.
                Err(NotProposed::Unknown(_)) => return,
            };
            let answer = FromController::Proposed { number, refused, is_final };
            let _ = send.send(answer).await;
        });
    }
}

#[cfg(test)]
mod tests {
    use lockstep_model::orders::tenure::Tenure;
    use std::net::SocketAddr;
    use std::path::Path;
    use std::time::Duration;

    use lockstep_consensus::runtime::{self, Event, RuntimeConfig};
    use lockstep_model::cluster::command::{Command, Submission};

    use super::*;
    use crate::host::config::Timers;
    use crate::host::security::files::Files;

    /// The only controller of a cluster, with a core that the test plays.
    async fn controller(home: &Path) -> (About, mpsc::Receiver<Message>, mpsc::Receiver<Event>) {
        let files = Files::founded(home, Some(1));
        let credentials = Arc::new(files.credentials().expect("they fit"));
        let address = SocketAddr::from(([127, 0, 0, 1], 0));
        let peers = [(1, address)].into();
        let folder = home.join("controller");
        let config = RuntimeConfig::new("c", 1, address, peers, folder, credentials);
        let (group, events) = runtime::start(config).await.expect("a group");
        let (inbox, core) = mpsc::channel(8);
        let doorkeeper = Doorkeeper { cluster: "c".into(), files, timers: Timers::default() };
        let about = About {
            doorkeeper,
            id: 1,
            heartbeat: Heartbeat {
                every: Duration::from_secs(1),
                silence: Duration::from_secs(3600),
            },
            group,
            core: CoreHandle::played(inbox),
            rejected: Arc::default(),
            forwarded: Forwarded::default(),
            checks: http::Checks::default(),
        };
        (about, core, events)
    }

    #[tokio::test]
    async fn only_a_command_that_the_leader_understands_reaches_its_core() {
        let home = tempfile::tempdir().expect("a folder");
        let (about, mut core, _events) = controller(home.path()).await;
        let (near, far) = tokio::io::duplex(1 << 10);
        let mut other: Link<ToController, FromController> = Link::new(near, about.heartbeat);
        let link = Link::new(far, about.heartbeat);
        let command = Command::ConfirmFenced { node: "n1".into() };
        let good = Submission::new(7, command);
        let good = good.encode();
        let newer = [&u16::MAX.to_le_bytes(), &good[2..]].concat();
        let torn = good[..good.len() - 1].to_vec();
        let proposes = async {
            for (entry, is_taken) in [(newer, false), (torn, false), (good.clone(), true)] {
                let proposal = ToController::Propose { number: 1, entry };
                other.send.send(proposal).await.expect("it is connected");
                let answer = other.receive.recv().await;
                let Some(FromController::Proposed { refused, .. }) = answer else {
                    panic!("{answer:?}");
                };
                assert_eq!(refused.is_none(), is_taken, "{refused:?}");
            }
            drop(other);
        };
        let decides = async {
            let Some(Message::Forwarded(first, reply)) = core.recv().await else {
                panic!("it is passed on");
            };
            assert_eq!(first.encode(), good);
            reply.send(Ok(1)).expect("it waits");
        };
        tokio::join!(attend_controller(link, &about), proposes, decides);
        about.group.shutdown().await;
    }

    #[tokio::test]
    async fn a_connection_ends_when_the_core_gives_it_up() {
        let home = tempfile::tempdir().expect("a folder");
        let (about, mut core, _events) = controller(home.path()).await;
        let (near, far) = tokio::io::duplex(1 << 10);
        let mut executor: Link<ToController, FromController> = Link::new(near, about.heartbeat);
        let tenure = Tenure { machine: 1, boot: 1, number: 1 };
        let joined =
            Joined { node: "n1".into(), journal: 1, incarnation: 1, acknowledged: 0, tenure };
        let link = Link::new(far, about.heartbeat);
        let restrictions = Restrictions::default();
        let attending = attend_executor(
            link,
            ConnectionId(1),
            joined,
            PublicKey([0; 32]),
            false,
            &restrictions,
            &about,
        );
        let gives_up = async {
            let Some(Message::Opened(.., send)) = core.recv().await else {
                panic!("an executor connected");
            };
            drop(send);
            while executor.receive.recv().await.is_some() {}
            let closed = core.recv().await;
            assert!(matches!(closed, Some(Message::Input(Input::Closed(_)))));
        };
        let both = async { tokio::join!(attending, gives_up) };
        let ended = tokio::time::timeout(Duration::from_secs(60), both).await;
        ended.expect("the connection ended");
        about.group.shutdown().await;
    }
}
