//! Keeps a connection to each controller.

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use lockstep_consensus::tls::{self, ANY_MEMBER, Credentials};
use lockstep_model::executor::Input;
use lockstep_model::orders::{ConnectionId, FromExecutor};
use tokio::sync::{broadcast, mpsc, watch};

use super::certificates::Whereabouts;
use super::directory::Directory;
use super::relay::Relay;
use super::shell::Event;
use crate::host::blocking::may_block;
use crate::host::fabric::address_book::{ANNOUNCEMENT, AddressBook};
use crate::host::fabric::source::Sources;
use crate::host::fabric::{
    self, FromController, GreetingError, Heartbeat, Hello, Link, ToController,
};
use crate::host::security::files::Files;
use crate::host::security::{TENANTS, renew};

/// Time limit for making a connection.
const CONNECT_TIME: Duration = Duration::from_secs(2);
/// Pause before a controller that cannot be reached is tried again, at first.
const RECONNECT_FIRST: Duration = Duration::from_millis(50);
/// The longest such pause.
const RECONNECT_LAST: Duration = Duration::from_millis(500);
/// Number of ended connections of which a dialer may not have heard yet.
const MAX_ENDED: usize = 64;

/// State that all connections share.
#[derive(Clone)]
pub(super) struct Dialling {
    pub(super) relay: Relay,
    /// The greeting of the executor, with its latest state.
    pub(super) hello: watch::Receiver<Hello>,
    pub(super) heartbeat: Heartbeat,
    pub(super) credentials: Arc<Credentials>,
    pub(super) files: Files,
    pub(super) events: mpsc::Sender<Event>,
}

/// Keeps a connection to every controller.
pub(super) struct Dialers {
    dialling: Dialling,
    /// The file with the controllers' last addresses, one a line: they may all have moved on from
    /// those in the configuration.
    list: PathBuf,
    directory: Directory,
    links: AddressBook,
    /// Announces the id of each controller whose connection has ended.
    ended: broadcast::Sender<u64>,
    /// Number of dialers so far.
    count: u64,
    /// One sender for each address that is dialled. A dialer whose sender is gone ends by itself,
    /// so that the core hears of it.
    wanted: BTreeMap<String, watch::Sender<()>>,
}

impl Dialers {
    /// Dials those in the configuration, and where they were last.
    pub(super) fn begin(
        dialling: Dialling,
        list: PathBuf,
        configured: Vec<String>,
        sources: Sources,
    ) -> Self {
        let mut dialers = Self {
            dialling,
            links: AddressBook::open(list.parent().unwrap_or(&list)).leaving_from(sources),
            list,
            directory: Directory::new(configured),
            ended: broadcast::Sender::new(MAX_ENDED),
            count: 0,
            wanted: BTreeMap::new(),
        };
        dialers.read_list();
        dialers
    }

    /// Also dials the addresses in the file. If all controllers have moved, only an operator can say where they are.
    pub(super) fn read_list(&mut self) {
        let listed = std::fs::read_to_string(&self.list).unwrap_or_default();
        self.directory.add(listed.lines().map(str::to_owned));
        self.dial_all();
    }

    /// A controller says where all of them are.
    pub(super) fn hear(&mut self, by: ConnectionId, addresses: Vec<String>) {
        self.directory.hear(by, addresses);
        self.dial_all();
    }

    /// Takes the word of the leader that the executor follows now.
    pub(super) fn follow(&mut self, leader: Option<ConnectionId>) {
        if self.directory.follow(leader) {
            self.dial_all();
        }
    }

    /// A connection is gone.
    pub(super) fn closed(&mut self, connection: ConnectionId) {
        self.directory.closed(connection);
    }

    pub(super) fn whereabouts(&self) -> Whereabouts {
        let addresses = self.wanted.keys().cloned().collect();
        Whereabouts { addresses, routes: self.links.routes.clone() }
    }

    /// Dials all that are in the directory, and no others.
    fn dial_all(&mut self) {
        let addresses = self.directory.addresses().clone();
        if addresses.iter().eq(self.wanted.keys()) {
            return;
        }
        self.wanted.retain(|address, _| addresses.contains(address));
        let text: String = addresses.iter().map(|a| format!("{a}\n")).collect();
        // Only helps to find them again.
        if let Err(error) = may_block(|| std::fs::write(&self.list, text)) {
            tracing::debug!(%error, "cannot note where the controllers are");
        }
        addresses.into_iter().for_each(|address| self.dial(address));
    }

    fn dial(&mut self, address: String) {
        if self.wanted.contains_key(&address) {
            return;
        }
        let (wanted, is_wanted) = watch::channel(());
        let dialer = Dialer {
            dialling: self.dialling.clone(),
            address: address.clone(),
            links: self.links.clone(),
            ended: self.ended.clone(),
            is_wanted,
            number: self.count,
        };
        self.count += 1;
        tokio::spawn(dialer.dial_while_wanted());
        self.wanted.insert(address, wanted);
    }
}

/// A connection whose greeting was accepted.
struct Line {
    controller: u64,
    link: Link<ToController, FromController>,
}

/// The sending side of a connection.
pub(super) struct Outlet {
    pub(super) send: mpsc::Sender<ToController>,
}

impl Outlet {
    /// Sends a message. Returns whether the connection keeps up.
    pub(super) fn tell(&self, message: FromExecutor) -> bool {
        self.send.try_send(ToController::Executor(message)).is_ok()
    }
}

/// Keeps a connection to one controller.
struct Dialer {
    dialling: Dialling,
    address: String,
    links: AddressBook,
    ended: broadcast::Sender<u64>,
    /// Its other end is dropped when the connection is not wanted any more.
    is_wanted: watch::Receiver<()>,
    number: u64,
}

impl Dialer {
    async fn dial_while_wanted(self) {
        let mut is_wanted = self.is_wanted.clone();
        let mut pause = RECONNECT_FIRST;
        let mut complained = false;
        for attempt in 0u64.. {
            // Numbers of different dialers must not meet.
            let connection = ConnectionId(attempt << 32 | self.number);
            let ended = self.ended.subscribe();
            let connected = tokio::select! {
                biased;
                _ = is_wanted.changed() => return,
                connected = self.connect() => connected,
            };
            match connected {
                Ok(line) => {
                    let controller = line.controller;
                    tracing::info!(controller, address = %self.address, "connected");
                    (pause, complained) = (RECONNECT_FIRST, false);
                    // A controller that is ending may close each connection at once.
                    let earliest = tokio::time::sleep(RECONNECT_FIRST);
                    if !self.attend(connection, line, ended).await {
                        return;
                    }
                    tracing::info!(controller, address = %self.address, "connection ended");
                    earliest.await;
                }
                Err(GreetingError::Removed) => {
                    // When there is no receiver any more, the executor ends anyway.
                    let _ = self.dialling.events.send(Event::Removed).await;
                    return;
                }
                Err(error) => {
                    if !std::mem::replace(&mut complained, true) {
                        let error = match error {
                            GreetingError::Frame(error) => tls::describe(&error.into()),
                            error => error.to_string(),
                        };
                        tracing::warn!(address = %self.address, %error, "cannot reach a controller");
                    }
                    tokio::time::sleep(pause).await;
                    pause = (pause * 2).min(RECONNECT_LAST);
                }
            }
        }
    }

    async fn connect(&self) -> Result<Line, GreetingError> {
        let connect = async {
            let stream = self.links.routes.connect(&self.address).await?;
            // Each message matters now.
            stream.set_nodelay(true)?;
            self.dialling.credentials.connect(stream, ANY_MEMBER, TENANTS).await
        };
        let connected = tokio::time::timeout(CONNECT_TIME, connect).await;
        let mut stream =
            connected.map_err(|_| GreetingError::Slow)?.map_err(fabric::FrameError::from)?;
        let hello = self.dialling.hello.borrow().clone();
        let controller = fabric::greet(&mut stream, &hello).await?;
        Ok(Line { controller, link: Link::new(stream, self.dialling.heartbeat) })
    }

    /// Passes on what comes; `false` when there is no receiver any more.
    ///
    /// While a controller moves, its old and its new address may both lead to it. It uses only the later connection, so
    /// when either has `ended`, the other one is made again.
    async fn attend(
        &self,
        connection: ConnectionId,
        line: Line,
        mut ended: broadcast::Receiver<u64>,
    ) -> bool {
        let Line { controller, link: Link { send, mut receive } } = line;
        let _way = self.dialling.relay.opened(connection, &send);
        if self.dialling.events.send(Event::Opened(connection, Outlet { send })).await.is_err() {
            return false;
        }
        let mut is_wanted = self.is_wanted.clone();
        loop {
            let message = tokio::select! {
                _ = is_wanted.changed() => None,
                message = receive.recv() => message,
                other = ended.recv() => if other == Ok(controller) { break } else { continue },
            };
            let Some(message) = message else {
                // There is at least this dialer's own receiver.
                let _ = self.ended.send(controller);
                break;
            };
            let event = match message {
                FromController::Executor(message) => {
                    Event::Input(Input::Message { from: connection, message })
                }
                FromController::Controllers(addresses) => Event::Controllers(connection, addresses),
                FromController::Renewed { certificate, until } => {
                    let files = self.dialling.files.clone();
                    tokio::spawn(renew::keep_certificate(files, certificate, until));
                    continue;
                }
                FromController::Answered { number: ANNOUNCEMENT, answer } => {
                    self.links.record(&answer);
                    continue;
                }
                FromController::Answered { number, answer } => {
                    self.dialling.relay.answered(number, answer);
                    continue;
                }
                FromController::Proposed { .. } => continue,
            };
            if self.dialling.events.send(event).await.is_err() {
                return false;
            }
        }
        self.dialling.events.send(Event::Input(Input::Closed(connection))).await.is_ok()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::host::fabric::Greeter;

    #[tokio::test]
    async fn the_core_hears_of_a_connection_that_is_not_wanted_any_more() {
        let home = tempfile::tempdir().expect("a folder");
        let files = Files::founded(home.path(), None);
        let (events, mut inbox) = mpsc::channel(8);
        let (wanted, is_wanted) = watch::channel(());
        let heartbeat =
            Heartbeat { every: Duration::from_secs(1), silence: Duration::from_secs(3600) };
        let hello = Hello { cluster: "c".into(), greeter: Greeter::Controller { id: 1 } };
        let dialling = Dialling {
            relay: Relay::default(),
            hello: watch::channel(hello).1,
            heartbeat,
            credentials: Arc::new(files.credentials().expect("they fit")),
            files,
            events,
        };
        let dialer = Dialer {
            dialling,
            address: String::new(),
            links: AddressBook::default(),
            ended: broadcast::Sender::new(1),
            is_wanted,
            number: 0,
        };
        let (near, _far) = tokio::io::duplex(1 << 10);
        let connection = ConnectionId(7);
        let gives_up = async {
            let Some(Event::Opened(opened, _send)) = inbox.recv().await else {
                panic!("it is connected");
            };
            assert_eq!(opened, connection);
            drop(wanted);
            let closed = inbox.recv().await;
            let is_closed =
                matches!(closed, Some(Event::Input(Input::Closed(at))) if at == connection);
            assert!(is_closed);
        };
        let line = Line { controller: 1, link: Link::new(near, heartbeat) };
        let mut ended = dialer.ended.subscribe();
        let attends = dialer.attend(connection, line, dialer.ended.subscribe());
        let both = async { tokio::join!(attends, gives_up) };
        let heard = tokio::time::timeout(Duration::from_secs(60), both).await;
        heard.expect("the core heard of it");
        assert_eq!(ended.try_recv(), Ok(1), "other connections to that controller are made again");
    }
}
