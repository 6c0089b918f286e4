//! Adds a leader's records to the log, and passes commands on to the leader.
//!
//! A controller keeps a connection to every other one.

use std::collections::BTreeMap;
use std::future::Future;
use std::pin::Pin;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use lockstep_base::clock::Clock;
use lockstep_consensus::group::Rejection;
use lockstep_consensus::runtime::{GroupStatus, Handle, ProposeError};
use lockstep_consensus::tls::{Credentials, member_name};
use lockstep_consensus::types::NodeId;
use lockstep_model::cluster::command::Submission;
use lockstep_model::cluster::store::Record;
use lockstep_model::controller::Input;
use tokio::net::TcpStream;
use tokio::sync::{mpsc, oneshot};
use tokio::task::AbortHandle;

use super::Silence;
use super::handle::{CoreHandle, Message, Outgoing, SubmitError};
use super::links::{self, Links};
use super::withdrawal::{Forwarded, WITHDRAWN};
use crate::host::fabric::address_book::ANNOUNCEMENT;
use crate::host::fabric::peer_request::{PeerRequest, Withdrawal};
use crate::host::fabric::{
    self, Answer, FromController, Greeter, GroupRequest, Heartbeat, Hello, Link, ToController,
};
use crate::host::security::NODES;

/// Pause before connecting again to a controller that cannot be reached.
pub(super) const RECONNECT: Duration = Duration::from_millis(200);
/// Time limit for the answer to a forwarded proposal.
const ANSWER_TIME: Duration = Duration::from_secs(10);

/// Why a proposal was not replicated, or may not have been.
#[derive(Debug)]
pub(crate) enum NotProposed {
    /// The leader refused it, but may accept another attempt.
    Refused(String),
    /// The proposal is invalid.
    Invalid(String),
    /// Unknown: it may still be replicated.
    Unknown(String),
}

impl From<ProposeError> for NotProposed {
    fn from(error: ProposeError) -> Self {
        let reason = error.to_string();
        match error {
            ProposeError::Rejected(Rejection::Invalid(_)) => Self::Invalid(reason),
            _ if error.is_unknown() => Self::Unknown(reason),
            _ => Self::Refused(reason),
        }
    }
}

/// The pending result of a proposal.
type Outcome = Pin<Box<dyn Future<Output = Result<(), NotProposed>> + Send>>;

/// Takes what the core sends out.
pub(crate) async fn run(me: u64, group: Handle, forwarder: Forwarder, core: CoreHandle) {
    let Some(mut proposals) = core.take_proposals() else {
        return;
    };
    while let Some(outgoing) = proposals.recv().await {
        match outgoing {
            Outgoing::ToLog(record) => {
                drop(tokio::spawn(propose(group.clone(), record, core.clone())))
            }
            Outgoing::ToLeader(submission) => {
                let (GroupStatus { leader, term, .. }, request) =
                    (group.status(), submission.request);
                let withdrawal = request.map(|request| Withdrawal { term, request });
                // It is sent here, to keep the order.
                let outcome = match leader.filter(|leader| *leader != me) {
                    Some(leader) => forwarder.pass_on(leader, submission.encode(), withdrawal),
                    None => {
                        Box::pin(async { Err(NotProposed::Refused("there is no leader".into())) })
                    }
                };
                let core = core.clone();
                tokio::spawn(async move {
                    // After an unknown outcome, the client keeps waiting for the log.
                    if let Err(NotProposed::Refused(reason) | NotProposed::Invalid(reason)) =
                        outcome.await
                        && let Some(request) = request
                    {
                        core.send(Message::NotForwarded(request, reason)).await;
                    }
                });
            }
        }
    }
}

/// Proposes a record to this controller's own group. The core has only one under way.
async fn propose(group: Handle, record: Record, core: CoreHandle) {
    // The published term may lag behind the core's.
    let is_late = group.status().term > record.term();
    if !is_late && group.propose(record.encode()).await.is_err() {
        core.send(Message::Input(Input::NotProposed)).await;
    }
}

/// Has the core decide about what another controller has forwarded.
pub(crate) async fn take_passed_on(
    core: &CoreHandle,
    bytes: &[u8],
    forwarded: &Forwarded,
) -> Result<(), NotProposed> {
    let Ok(submission) = Submission::decode(bytes) else {
        return Err(NotProposed::Invalid("the leader does not understand the command".to_owned()));
    };
    if submission.request.is_some_and(|request| !forwarded.admits(request)) {
        return Err(NotProposed::Refused("the command was withdrawn".into()));
    }
    match core.take_forwarded(submission).await {
        // The log tells the sender what was decided.
        Ok(_) | Err(SubmitError::Refused(_)) => Ok(()),
        Err(SubmitError::NotProposed(reason)) => Err(NotProposed::Refused(reason)),
        Err(error) => Err(NotProposed::Unknown(error.to_string())),
    }
}

/// Those who wait for answers, by the numbers of their requests.
type Waiting<T> = BTreeMap<u64, oneshot::Sender<T>>;

/// A message queue to another controller.
#[derive(Default)]
struct Line {
    send: Option<mpsc::Sender<ToController>>,
    proposed: Waiting<Result<(), NotProposed>>,
    asked: Waiting<Answer>,
    next: u64,
}

/// The connection to another controller.
struct Other {
    address: String,
    line: Arc<Mutex<Line>>,
    keeping: AbortHandle,
}

impl Drop for Other {
    fn drop(&mut self) {
        self.keeping.abort();
    }
}

/// What all connections to other controllers share.
pub(crate) struct Dialling {
    /// Name of the cluster.
    pub(crate) cluster: String,
    /// The id of this controller.
    pub(crate) me: NodeId,
    /// This node's certificate and key, and the trusted authority.
    pub(crate) credentials: Arc<Credentials>,
    /// The timers that detect a lost connection.
    pub(crate) heartbeat: Heartbeat,
    /// Learns which controllers do not answer.
    pub(crate) silence: Silence,
    /// Learns the addresses of other controllers, and which of them work.
    pub(crate) links: Links,
}

/// Connections to all other controllers.
#[derive(Clone)]
pub(crate) struct Forwarder {
    dialling: Arc<Dialling>,
    others: Arc<Mutex<BTreeMap<NodeId, Other>>>,
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    // No code panics while it holds the lock, and the content is always consistent.
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

impl Forwarder {
    pub(crate) fn new(dialling: Dialling) -> Self {
        Self { dialling: Arc::new(dialling), others: Arc::default() }
    }

    /// Keeps a connection to every other controller. Ends with the group.
    pub(crate) async fn follow(self, group: Handle) {
        let mut known = Arc::default();
        while let Some(status) =
            group.wait_for(|status| !Arc::ptr_eq(&status.members, &known)).await
        {
            known = status.members;
            let addresses = known.addresses.clone();
            let mut others = lock(&self.others);
            others.retain(|id, other| {
                let stays = addresses.get(id) == Some(&other.address);
                if !stays {
                    self.dialling.silence.ends(*id);
                }
                stays
            });
            for (id, address) in addresses {
                if id != self.dialling.me {
                    others
                        .entry(id)
                        .or_insert_with(|| Other::new(id, address, self.dialling.clone()));
                }
            }
        }
    }

    pub(super) fn links(&self) -> &Links {
        &self.dialling.links
    }

    /// Whether a controller can be reached at an address.
    pub(super) async fn answers_at(&self, id: NodeId, address: &str) -> bool {
        let stream = self.links().others.routes.connect(address);
        connect(id, stream, self.dialling.heartbeat, &self.dialling).await.is_ok()
    }

    /// Whether a message of this size reaches a controller; `None` if not even a small one does. The trial has a
    /// connection of its own, because a lost packet holds up everything behind it.
    pub(super) async fn carries(&self, id: NodeId, address: &str, bytes: usize) -> Option<bool> {
        let stream = self.links().others.routes.connect_with_large_packets(address);
        let mut link = connect(id, stream, self.dialling.heartbeat, &self.dialling).await.ok()?;
        let mut arrives = async |number, bytes| {
            let asked = PeerRequest::Padding(bytes).encode();
            link.send.send(ToController::Ask { number, asked }).await.ok()?;
            while !matches!(link.receive.recv().await?, FromController::Answered { number: n, .. } if n == number)
            {
            }
            Some(())
        };
        tokio::time::timeout(ANSWER_TIME, arrives(1, 0)).await.ok()??;
        Some(tokio::time::timeout(ANSWER_TIME, arrives(2, bytes)).await == Ok(Some(())))
    }

    /// Sends a request to all other controllers that are connected.
    pub(super) fn ask_all(&self, request: &PeerRequest) -> Vec<oneshot::Receiver<Answer>> {
        let ids: Vec<NodeId> = lock(&self.others).keys().copied().collect();
        ids.into_iter().filter_map(|id| self.question(id, request.clone())).collect()
    }

    /// Forwards a proposal to another controller.
    fn pass_on(&self, leader: NodeId, entry: Vec<u8>, withdrawal: Option<Withdrawal>) -> Outcome {
        let outcome = self.send(leader, |number| ToController::Propose { number, entry });
        let forwarder = self.clone();
        Box::pin(async move {
            match (outcome.await, withdrawal) {
                (Err(NotProposed::Unknown(reason)), Some(withdrawal))
                    if forwarder.withdraws(leader, withdrawal).await =>
                {
                    Err(NotProposed::Refused(reason))
                }
                (outcome, _) => outcome,
            }
        })
    }

    /// Whether the leader confirms, on the next connection, that a proposal was lost on its way.
    async fn withdraws(&self, leader: NodeId, withdrawal: Withdrawal) -> bool {
        let address = lock(&self.others).get(&leader).map(|other| other.address.clone());
        // Only a controller that has announced links can be reached on another one.
        if address.is_none_or(|address| self.links().others.routes.to(&address).is_empty()) {
            return false;
        }
        let answer = async {
            loop {
                if let Some(pending) = self.question(leader, PeerRequest::Withdrawal(withdrawal))
                    && let Ok(answer) = pending.await
                {
                    return answer.code;
                }
                tokio::time::sleep(RECONNECT / 4).await;
            }
        };
        tokio::time::timeout(ANSWER_TIME, answer).await == Ok(WITHDRAWN)
    }

    /// Has the leader change the group.
    pub(super) fn ask(&self, leader: NodeId, request: GroupRequest) -> Outcome {
        self.send(leader, |number| ToController::Group { number, request })
    }

    /// Asks another controller for what is not in the log; `None` without a connection.
    pub(super) fn question(
        &self,
        to: NodeId,
        request: PeerRequest,
    ) -> Option<oneshot::Receiver<Answer>> {
        let asked = request.encode();
        self.request(to, |number| ToController::Ask { number, asked }, |line| &mut line.asked)
    }

    /// Sends a request to another controller, unless there is no connection.
    fn request<T>(
        &self,
        to: NodeId,
        message: impl FnOnce(u64) -> ToController,
        waiting: fn(&mut Line) -> &mut Waiting<T>,
    ) -> Option<oneshot::Receiver<T>> {
        let line = lock(&self.others).get(&to)?.line.clone();
        let mut line = lock(&line);
        line.next += 1;
        let number = line.next;
        line.send.as_ref()?.try_send(message(number)).ok()?;
        let waiting = waiting(&mut line);
        // Requests whose sender stopped waiting are removed here, so this cannot grow.
        waiting.retain(|_, reply| !reply.is_closed());
        let (reply, answer) = oneshot::channel();
        waiting.insert(number, reply);
        Some(answer)
    }

    fn send(&self, leader: NodeId, message: impl FnOnce(u64) -> ToController) -> Outcome {
        let answer = self.request(leader, message, |line| &mut line.proposed);
        Box::pin(async move {
            let Some(answer) = answer else {
                let reason = format!("no connection to the leader, controller {leader}");
                return Err(NotProposed::Refused(reason));
            };
            match tokio::time::timeout(ANSWER_TIME, answer).await {
                Ok(Ok(outcome)) => outcome,
                Ok(Err(_)) => {
                    let reason = format!("the connection to controller {leader} ended");
                    Err(NotProposed::Unknown(reason))
                }
                Err(_) => Err(NotProposed::Unknown(format!("controller {leader} does not answer"))),
            }
        })
    }
}

/// A leader that a test simulates.
#[cfg(test)]
pub(super) struct PlayedLeader {
    /// Requests to the leader.
    pub(super) asked: mpsc::Receiver<ToController>,
    line: Arc<Mutex<Line>>,
}

#[cfg(test)]
impl PlayedLeader {
    /// The leader with this id, and the connection to it.
    pub(super) fn begin(id: NodeId, credentials: Arc<Credentials>) -> (Self, Forwarder) {
        let forwarder = Forwarder::new(Dialling {
            cluster: "c".into(),
            me: 1,
            credentials,
            heartbeat: Heartbeat {
                every: Duration::from_secs(1),
                silence: Duration::from_secs(3600),
            },
            silence: Silence::default(),
            links: Links::default(),
        });
        let (send, asked) = mpsc::channel(8);
        let line = Arc::new(Mutex::new(Line { send: Some(send), ..Line::default() }));
        let other = Other {
            address: String::new(),
            line: line.clone(),
            keeping: tokio::spawn(std::future::pending::<()>()).abort_handle(),
        };
        lock(&forwarder.others).insert(id, other);
        (Self { asked, line }, forwarder)
    }

    pub(super) fn answer(&self, number: u64, outcome: Result<(), NotProposed>) {
        let reply = lock(&self.line).proposed.remove(&number);
        let _ = reply.expect("there is a client").send(outcome);
    }
}

impl Other {
    fn new(id: NodeId, address: String, dialling: Arc<Dialling>) -> Self {
        let line = Arc::<Mutex<Line>>::default();
        let watching = links::watch_all(id, address.clone(), dialling.clone());
        let keeping = keep(id, address.clone(), line.clone(), dialling);
        let task = async { tokio::join!(keeping, watching) };
        Self { address, line, keeping: tokio::spawn(task).abort_handle() }
    }
}

async fn keep(id: NodeId, address: String, line: Arc<Mutex<Line>>, dialling: Arc<Dialling>) {
    let clock = Clock::start();
    loop {
        let stream = dialling.links.others.routes.connect(&address);
        let link = connect(id, stream, dialling.heartbeat, &dialling).await.inspect_err(|error| {
            let why = match error {
                fabric::GreetingError::Slow => "no answer".to_owned(),
                error => error.to_string(),
            };
            dialling.silence.cannot_connect(id, clock.unix_s(), &address, why);
        });
        if let Ok(link) = link {
            dialling.silence.ends(id);
            let Link { send, mut receive } = link;
            lock(&line).send = Some(send);
            while let Some(message) = receive.recv().await {
                let (number, refused, is_final) = match message {
                    FromController::Proposed { number, refused, is_final } => {
                        (number, refused, is_final)
                    }
                    FromController::Answered { number: ANNOUNCEMENT, answer } => {
                        dialling.links.others.record(&answer);
                        continue;
                    }
                    FromController::Answered { number, answer } => {
                        if let Some(reply) = lock(&line).asked.remove(&number) {
                            let _ = reply.send(answer);
                        }
                        continue;
                    }
                    _ => continue,
                };
                if let Some(reply) = lock(&line).proposed.remove(&number) {
                    let outcome = match refused {
                        None => Ok(()),
                        Some(reason) if is_final => Err(NotProposed::Invalid(reason)),
                        Some(reason) => Err(NotProposed::Refused(reason)),
                    };
                    let _ = reply.send(outcome);
                }
            }
            let mut line = lock(&line);
            line.send = None;
            line.proposed.clear();
            line.asked.clear();
        }
        dialling.silence.begins(id, clock.unix_s());
        tokio::time::sleep(RECONNECT).await;
    }
}

pub(super) async fn connect(
    id: NodeId,
    stream: impl Future<Output = std::io::Result<TcpStream>>,
    heartbeat: Heartbeat,
    dialling: &Dialling,
) -> Result<Link<ToController, FromController>, fabric::GreetingError> {
    let connect = async {
        let stream = stream.await?;
        // From now on, each message counts.
        stream.set_nodelay(true)?;
        let name = member_name(id);
        dialling.credentials.connect(stream, &name, NODES).await
    };
    let connected = tokio::time::timeout(Duration::from_secs(2), connect).await;
    let mut stream =
        connected.map_err(|_| fabric::GreetingError::Slow)?.map_err(fabric::FrameError::from)?;
    let hello = Hello {
        cluster: dialling.cluster.clone(),
        greeter: Greeter::Controller { id: dialling.me },
    };
    fabric::greet(&mut stream, &hello).await?;
    Ok(Link::new(stream, heartbeat))
}
