//! Reads and changes the running cluster through any controller, and waits for the effects.
//!
//! A change is made on a copy of the configuration. If the configuration has changed in the
//! meantime, the controller refuses it, and the change is made again on the new one.
//!
//! A controller without a quorum answers with its last state. A command must not conclude from that state that it has
//! nothing to do: it either sends its request, or calls [`Live::catch_up`] before it reads the state.
//!
//! With `CIB_file` or `CIB_shadow`, a command that changes something works on that file or fails. It never changes
//! the cluster.

mod connection;
mod on_file;

use std::cell::{RefCell, RefMut};
use std::time::Duration;

use lockstep_base::clock::Clock;
use lockstep_base::exit::Exit;
use lockstep_daemon::api::client::{Client, ClientError};
use lockstep_daemon::api::types::{
    AppliedAnswer, ConfigAnswer, DisableRequest, MembersAnswer, NoteText, Status,
};
use lockstep_engine::parse::{Document, Limits};
use lockstep_engine::time::{Date, Timestamp};
use lockstep_model::cluster::status;
use lockstep_model::edit::rename::Names;

pub(crate) use self::connection::without_status;
use self::connection::{Connection, Interrupted};
pub(crate) use self::on_file::setting;
use super::arguments::Target;
use super::cib_file::{CibFile, Instead, needs_cluster};
use super::consent::Review;
use super::failure::{Failure, Outcome};
use super::fencings::Fencings;

/// Number of attempts to change a configuration that others are changing, too.
const ATTEMPTS: usize = 20;
/// Time for a controller to catch up with a leader, in milliseconds. An election takes less.
const CATCH_UP_MS: u64 = 10_000;
/// Pause between two queries for a state that no event announces.
pub(crate) const POLL: Duration = Duration::from_millis(200);

/// The cluster, or the file that stands in for it.
pub(crate) struct Live {
    backend: Backend,
    review: Review,
    /// The names that resources are shown with, although they do not have them yet.
    tried: Names,
    fencings: RefCell<Fencings>,
}

/// Where the CIB is.
enum Backend {
    Cluster(Connection),
    File(CibFile),
}

impl Live {
    pub(crate) fn new(target: &Target) -> Result<Self, Failure> {
        Self::of(target.client())
    }

    /// The cluster behind a client's controller.
    pub(crate) fn of(client: Client) -> Result<Self, Failure> {
        Ok(Self::with_backend(Backend::Cluster(Connection::new(client)?)))
    }

    pub(crate) fn on_file(file: CibFile) -> Self {
        Self::with_backend(Backend::File(file))
    }

    fn with_backend(backend: Backend) -> Self {
        Self { backend, review: Review::Agreed, tried: Names::new(), fencings: RefCell::default() }
    }

    /// The cluster, or the file that stands in for it.
    pub(crate) fn or_file(target: &Target) -> Result<Self, Failure> {
        match Instead::from_environment()?.file() {
            Some(path) => Ok(Self::on_file(CibFile::new(path, None))),
            None => Self::new(target),
        }
    }

    /// The cluster, for a change that makes no sense in a file. Fails if a file stands in for it.
    pub(crate) fn unless_file(target: &Target) -> Result<Self, Failure> {
        let live = Self::or_file(target)?;
        live.connection()?;
        Ok(live)
    }

    pub(crate) fn file(&self) -> Option<&CibFile> {
        match &self.backend {
            Backend::Cluster(_) => None,
            Backend::File(file) => Some(file),
        }
    }

    pub(crate) fn is_file(&self) -> bool {
        self.file().is_some()
    }

    /// Fails if a file stands in for the cluster.
    pub(crate) fn connection(&self) -> Result<&Connection, Failure> {
        match &self.backend {
            Backend::Cluster(connection) => Ok(connection),
            Backend::File(file) => Err(needs_cluster(&file.path)),
        }
    }

    /// Accepts configurations with options that this version ignores, even if that can do damage.
    pub(crate) fn insisting(mut self, force: bool) -> Self {
        if let Backend::Cluster(connection) = &mut self.backend {
            connection.insist(force);
        }
        self
    }

    /// Gives new configurations a message for the history.
    pub(crate) fn with_message(mut self, message: Option<String>) -> Self {
        if let Backend::Cluster(connection) = &mut self.backend {
            connection.set_message(message);
        }
        self
    }

    pub(crate) fn reviewing(mut self, review: Review) -> Self {
        if let Backend::Cluster(connection) = &mut self.backend {
            let is_trial = matches!(review, Review::DryRun { .. }) || !self.tried.is_empty();
            connection.set_read_only(is_trial);
        }
        Self { review, ..self }
    }

    /// For an agent that tries a new name: it sees the CIB as it would be, and changes nothing.
    pub(crate) fn trying(self, tried: Names) -> Self {
        let review = self.review;
        Self { tried, ..self }.reviewing(review)
    }

    /// Parses a CIB that the controller sent.
    fn parse(&self, text: &str) -> Result<Document, Failure> {
        let mut cib = parse_cib(text)?;
        status::rename(&mut cib, &self.tried)?;
        Ok(cib)
    }

    /// Runs a task that a [caught](Connection::catch_signals) signal ends with an error.
    pub(crate) fn interruptible<T>(
        &self,
        interrupted: &Interrupted,
        work: impl FnOnce(&Self) -> Result<T, Failure>,
    ) -> Result<T, Failure> {
        self.connection()?.interruptible(interrupted, || work(self))
    }

    /// Pauses before another attempt.
    #[expect(
        clippy::disallowed_methods,
        reason = "no event announces the state that is asked for again"
    )]
    pub(crate) fn pause(&self, time: Duration) {
        std::thread::sleep(time);
    }

    /// Makes a request that a signal may interrupt.
    pub(crate) fn ask<'c, T, F>(
        &'c self,
        request: impl FnOnce(&'c Client) -> F,
    ) -> Result<T, Failure>
    where
        F: Future<Output = Result<T, ClientError>>,
    {
        self.connection()?.ask(request)
    }

    /// Makes a request, and waits for its answer in spite of signals.
    pub(crate) fn send<'c, T, F>(
        &'c self,
        request: impl FnOnce(&'c Client) -> F,
    ) -> Result<T, Failure>
    where
        F: Future<Output = Result<T, ClientError>>,
    {
        Ok(self.connection()?.send(request)?)
    }

    pub(crate) fn review(&self) -> Review {
        self.review
    }

    pub(crate) fn fencings(&self) -> RefMut<'_, Fencings> {
        self.fencings.borrow_mut()
    }

    pub(crate) fn is_dry_run(&self) -> bool {
        matches!(self.review, Review::DryRun { .. })
    }

    pub(crate) fn members(&self) -> Result<MembersAnswer, Failure> {
        self.ask(Client::members)
    }

    pub(crate) fn status(&self) -> Result<Status, Failure> {
        self.ask(Client::status)
    }

    /// The status without nodes, resources and actions.
    pub(crate) fn brief_status(&self) -> Result<Status, Failure> {
        self.ask(Client::brief_status)
    }

    /// Waits until the controller has applied everything that was committed before this call. Fails without a quorum.
    pub(crate) fn catch_up(&self) -> Outcome {
        let clock = Clock::start();
        loop {
            let status = self.brief_status()?;
            if is_current(&status) {
                return Ok(());
            }
            if clock.until_ms(CATCH_UP_MS).is_zero() {
                return Err(not_current(&status));
            }
            self.pause(POLL);
        }
    }

    /// The status, with everything that was committed before this call. Fails without a quorum.
    pub(crate) fn current_status(&self) -> Result<Status, Failure> {
        self.catch_up()?;
        self.status()
    }

    /// The name of a node as the cluster spells it. An unknown name is returned as it is.
    pub(crate) fn node_name(&self, given: &str) -> Result<String, Failure> {
        match self.file() {
            Some(file) => Ok(status::spelled(&file.read()?, given)),
            None => Ok(node_name(&self.status()?, given)),
        }
    }

    /// The controller's configuration and status.
    pub(crate) fn cib(&self) -> Result<Document, Failure> {
        self.file().map_or_else(|| self.parse(&self.send(Client::cib)?), CibFile::read)
    }

    /// `None` if this user may only see the status.
    pub(crate) fn cib_if_permitted(&self) -> Result<Option<Document>, Failure> {
        if_permitted(self.cib())
    }

    /// The CIB with an entry for each operation under way, as in Pacemaker's CIB.
    pub(crate) fn cib_with_pending(&self) -> Result<Document, Failure> {
        let ask = || self.parse(&self.send(Client::cib_with_pending)?);
        self.file().map_or_else(ask, CibFile::read)
    }

    /// Disables a resource with a single request. `None` if the controller wants a whole configuration instead:
    /// ACLs are in force, or the change needs checks.
    pub(crate) fn disable(&self, resource: &str) -> Result<Option<Changed<()>>, Failure> {
        let Backend::Cluster(connection) = &self.backend else { return Ok(None) };
        let request = DisableRequest { resource: resource.to_owned() };
        match connection.send(|client| client.disable(&request)) {
            Ok(AppliedAnswer { index, events }) => {
                let index = (!events.is_empty()).then_some(index);
                Ok(Some(Changed { result: (), index, notes: Vec::new() }))
            }
            Err(ClientError::Refused { code: 400..500, .. }) => Ok(None),
            Err(error) => Err(error.into()),
        }
    }

    /// Changes the configuration. Calls `edit` again if the configuration has changed in the
    /// meantime. Proposes nothing if `edit` changes nothing, but needs a quorum even then.
    pub(crate) fn change<T>(
        &self,
        mut edit: impl FnMut(&mut Document) -> Result<T, Failure>,
    ) -> Result<Changed<T>, Failure> {
        if let Some(file) = self.file() {
            return on_file::change(file, edit);
        }
        let mut last = None;
        for _ in 0..ATTEMPTS {
            let status = self.brief_status()?;
            let mut cib = self.cib()?;
            let before = without_status(&cib);
            let expected = epoch(&cib);
            let result = edit(&mut cib)?;
            let after = without_status(&cib);
            if before == after {
                if is_current(&status) {
                    return Ok(Changed { result, index: None, notes: Vec::new() });
                }
                self.catch_up()?;
                continue;
            }
            match self.connection()?.replace(Some(&expected), after.into_bytes()) {
                Ok(ConfigAnswer { index, notes, .. }) => {
                    return Ok(Changed { result, index: Some(index), notes });
                }
                Err(ClientError::Refused { code: 409, problem }) => {
                    last = Some(ClientError::Refused { code: 409, problem });
                    // This controller may not have applied the latest configuration yet.
                    let applied = status.controller.applied;
                    self.ask(|client| client.events(applied, 1000))?;
                }
                Err(error) => return Err(error.into()),
            }
        }
        Err(last.map_or_else(
            || {
                Failure::new(
                    Exit::TryLater,
                    "other changes of the configuration kept getting in first",
                )
            },
            Into::into,
        ))
    }

    /// The time on this machine.
    pub(crate) fn now() -> Timestamp {
        Clock::start().local()
    }
}

/// The result of a change.
pub(crate) struct Changed<T> {
    /// The value that the edit returned.
    pub(crate) result: T,
    /// The change's log index; `None` if nothing had to change.
    pub(crate) index: Option<u64>,
    /// Warnings and hints about the new configuration.
    pub(crate) notes: Vec<NoteText>,
}

/// Parses a CIB that a controller sent.
pub(crate) fn parse_cib(text: &str) -> Result<Document, Failure> {
    Document::parse(text.as_bytes(), &Limits::default())
        .map_err(|error| Failure::new(Exit::Protocol, format!("the controller's CIB: {error}")))
}

/// The version of a CIB's configuration.
pub(crate) fn epoch(cib: &Document) -> String {
    status::epoch(cib).to_string()
}

/// Whether a status contains everything that was committed when it was requested.
pub(crate) fn is_current(status: &Status) -> bool {
    status.behind.is_none() && status.controller.leader.is_some()
}

/// The error of a command that has not changed anything, because the status is not current.
pub(crate) fn not_current(status: &Status) -> Failure {
    let why = match (&status.no_quorum, &status.behind) {
        (Some(why), _) => format!("there is no quorum: {why}"),
        (None, Some(why)) => why.clone(),
        (None, None) => "there is no leader".to_owned(),
    };
    let message = format!("{why}\nNothing was changed. `lockstep status` shows what to do.");
    Failure::new(Exit::TryLater, message)
}

/// The name of a node as a status spells it. An unknown name is returned as it is.
pub(crate) fn node_name(status: &Status, given: &str) -> String {
    let nodes = status.nodes.iter().chain(&status.remote_nodes);
    status::spelled_among(nodes.map(|node| node.name.as_str()), given)
}

/// The end of a lifetime that starts now.
pub(crate) fn until(lifetime: Option<&str>) -> Result<Option<Date>, Failure> {
    let Some(text) = lifetime else {
        return Ok(None);
    };
    let span = super::date::span(text).map_err(|error| {
        let message =
            format!("--lifetime {text}: {error} (write 30min, 2h, 1d, or an ISO 8601 duration such as PT30M)");
        Failure::new(Exit::Usage, message)
    })?;
    let mut date = Date::new(Live::now());
    date.add_span(&span);
    Ok(Some(date))
}

/// `None` if the user may not ask for that. Commands then leave it out.
pub(crate) fn if_permitted<T>(answer: Result<T, Failure>) -> Result<Option<T>, Failure> {
    match answer {
        Err(Failure { exit: Exit::NoPermission, .. }) => Ok(None),
        answer => answer.map(Some),
    }
}
