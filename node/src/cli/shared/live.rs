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

mod on_file;

use std::time::Duration;

use lockstep_base::clock::Clock;
use lockstep_base::exit::Exit;
use lockstep_daemon::api::client::{Client, ClientError};
use lockstep_daemon::api::types::{
    AppliedAnswer, ConfigAnswer, DisableRequest, MembersAnswer, NoteText, Problem, Status,
};
use lockstep_daemon::server::http::MAX_CIB;
use lockstep_engine::parse::{Document, Limits};
use lockstep_engine::places;
use lockstep_engine::time::{Date, Timestamp};
use lockstep_model::cluster::status;
use serde::Serialize;
use serde::de::DeserializeOwned;
use tokio::signal::unix::{SignalKind, signal};
use tokio::sync::watch;

use super::arguments::Target;
use super::cib_file::CibFile;
use super::consent::Review;
use super::failure::{Failure, Outcome};
use super::process::runtime;

/// Number of attempts to change a configuration that others are changing, too.
const ATTEMPTS: usize = 20;
/// Time for a controller to catch up with a leader, in milliseconds. An election takes less.
const CATCH_UP_MS: u64 = 10_000;
/// Pause between two queries for a state that no event announces.
pub(crate) const POLL: Duration = Duration::from_millis(200);

/// The cluster, through one of its controllers.
pub(crate) struct Live {
    runtime: tokio::runtime::Runtime,
    client: Client,
    /// Ends waiting when a signal arrives, if signals are handled.
    interrupted: Option<Interrupted>,
    /// Whether to accept configurations in spite of harmful gaps.
    force: bool,
    /// The file that stands in for the cluster, if there is one.
    file: Option<CibFile>,
    review: Review,
}

/// Whether a signal asked this command to end.
type Interrupted = watch::Receiver<bool>;

impl Live {
    pub(crate) fn new(target: &Target) -> Result<Self, Failure> {
        Self::of(target.client())
    }

    /// The cluster behind a client's controller.
    pub(crate) fn of(client: Client) -> Result<Self, Failure> {
        Ok(Self {
            runtime: runtime(1)?,
            client,
            interrupted: None,
            force: false,
            file: None,
            review: Review::Agreed,
        })
    }

    /// Accepts configurations with options that this version ignores, even if that can do damage.
    pub(crate) fn insisting(mut self, force: bool) -> Self {
        self.force = force;
        self
    }

    pub(crate) fn reviewing(self, review: Review) -> Self {
        Self {
            review,
            client: self.client.read_only(matches!(review, Review::DryRun { .. })),
            ..self
        }
    }

    pub(crate) fn review(&self) -> Review {
        self.review
    }

    pub(crate) fn is_dry_run(&self) -> bool {
        matches!(self.review, Review::DryRun { .. })
    }

    /// Handles Ctrl-C, SIGTERM and the end of the terminal from now on: they end only what is
    /// [interruptible](Self::interruptible), so that a command can clean up.
    pub(crate) fn catch_signals(&self) -> Result<Interrupted, Failure> {
        let _inside = self.runtime.enter();
        let (interrupt, interrupted) = watch::channel(false);
        for kind in [SignalKind::interrupt(), SignalKind::terminate(), SignalKind::hangup()] {
            let mut signals = signal(kind)
                .map_err(|error| Failure::new(Exit::OsError, format!("signals: {error}")))?;
            let interrupt = interrupt.clone();
            tokio::spawn(async move {
                signals.recv().await;
                interrupt.send_replace(true);
            });
        }
        Ok(interrupted)
    }

    /// Runs a task that a signal ends with an error.
    pub(crate) fn interruptible<T>(
        &mut self,
        interrupted: &Interrupted,
        work: impl FnOnce(&Self) -> Result<T, Failure>,
    ) -> Result<T, Failure> {
        self.interrupted = Some(interrupted.clone());
        let done = work(self);
        self.interrupted = None;
        done
    }

    /// Pauses before another attempt.
    pub(crate) fn pause(&self, time: Duration) {
        self.runtime.block_on(async { tokio::time::sleep(time).await });
    }

    /// Requests JSON.
    pub(crate) fn get<T: DeserializeOwned>(&self, path: &str) -> Result<T, Failure> {
        self.ask(|client| client.get(path))
    }

    /// Makes a request that a signal may interrupt.
    pub(crate) fn ask<'c, T, F>(
        &'c self,
        request: impl FnOnce(&'c Client) -> F,
    ) -> Result<T, Failure>
    where
        F: Future<Output = Result<T, ClientError>>,
    {
        let client = self.client()?;
        let interrupted = async {
            match self.interrupted.clone() {
                // Its senders live as long as the runtime.
                Some(mut interrupted) => drop(interrupted.wait_for(|is| *is).await),
                None => std::future::pending().await,
            }
        };
        self.runtime.block_on(async {
            tokio::select! {
                answer = request(client) => Ok(answer?),
                () = interrupted => Err(Failure::new(Exit::Error, "interrupted")),
            }
        })
    }

    /// Makes a request, and waits for its answer in spite of signals.
    pub(crate) fn send<'c, T, F>(
        &'c self,
        request: impl FnOnce(&'c Client) -> F,
    ) -> Result<T, Failure>
    where
        F: Future<Output = Result<T, ClientError>>,
    {
        Ok(self.runtime.block_on(request(self.client()?))?)
    }

    pub(crate) fn members(&self) -> Result<MembersAnswer, Failure> {
        self.ask(Client::members)
    }

    pub(crate) fn status(&self) -> Result<Status, Failure> {
        self.ask(Client::status)
    }

    /// The status without nodes, resources and actions. Earlier versions send all of it.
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
        match &self.file {
            Some(file) => Ok(status::spelled(&file.read()?, given)),
            None => Ok(node_name(&self.status()?, given)),
        }
    }

    /// The controller's configuration and status.
    pub(crate) fn cib(&self) -> Result<Document, Failure> {
        self.file.as_ref().map_or_else(|| parse_cib(&self.send(Client::cib)?), CibFile::read)
    }

    /// `None` if this user may only see the status.
    pub(crate) fn cib_if_permitted(&self) -> Result<Option<Document>, Failure> {
        match self.cib() {
            Err(Failure { exit: Exit::NoPermission, .. }) => Ok(None),
            cib => cib.map(Some),
        }
    }

    /// The CIB with an entry for each operation under way, as in Pacemaker's CIB. Controllers of
    /// version 0.1 leave those out.
    pub(crate) fn cib_with_pending(&self) -> Result<Document, Failure> {
        let ask = || parse_cib(&self.send(Client::cib_with_pending)?);
        self.file.as_ref().map_or_else(ask, CibFile::read)
    }

    /// Posts a change of something other than the configuration.
    pub(crate) fn apply(
        &self,
        path: &str,
        request: &impl Serialize,
    ) -> Result<AppliedAnswer, Failure> {
        Ok(self.runtime.block_on(self.client()?.post_json(path, request))?)
    }

    /// Disables a resource with a single request. `None` if the controller wants a whole configuration instead: it is
    /// older, ACLs are in force, or the change needs checks.
    pub(crate) fn disable(&self, resource: &str) -> Result<Option<Changed<()>>, Failure> {
        if self.is_file() {
            return Ok(None);
        }
        let request = DisableRequest { resource: resource.to_owned() };
        match self.runtime.block_on(self.client.post_json("/v1/disable", &request)) {
            Ok(AppliedAnswer { index, events }) => {
                let index = (!events.is_empty()).then_some(index);
                Ok(Some(Changed { result: (), index, notes: Vec::new() }))
            }
            Err(ClientError::Refused { code: 400..500, .. }) => Ok(None),
            Err(error) => Err(error.into()),
        }
    }

    /// Posts a request without content.
    pub(crate) fn post<T: DeserializeOwned>(&self, path: &str) -> Result<T, Failure> {
        Ok(self.runtime.block_on(self.client()?.post(path, Vec::new()))?)
    }

    /// Replaces the cluster's configuration if it is still the expected one. Not for [`Self::or_file`].
    pub(crate) fn replace(
        &self,
        expected: Option<&str>,
        cib: Vec<u8>,
    ) -> Result<ConfigAnswer, ClientError> {
        let expected = expected.map(|epoch| format!("expected={epoch}"));
        let force = self.force.then(|| "force=true".to_owned());
        let query: Vec<String> = [expected, force].into_iter().flatten().collect();
        let path = format!("/v1/config?{}", query.join("&"));
        // Otherwise the text stays as it is, because errors name places in it.
        let long = (cib.len() > MAX_CIB).then(|| Document::parse(&cib, &Limits::default()));
        let short = long.and_then(Result::ok).map(|long| without_status(&long).into_bytes());
        let cib = short.unwrap_or(cib);
        // The controller would close the connection while it is being sent, and its answer might be lost.
        if cib.len() > MAX_CIB {
            let problem = format!(
                "it is larger than {} MiB, the most that a controller takes",
                MAX_CIB >> 20
            );
            return Err(ClientError::Refused {
                code: 413,
                problem: Problem { problem, hint: None },
            });
        }
        self.runtime.block_on(self.client.post(&path, cib))
    }

    /// Changes the configuration. Calls `edit` again if the configuration has changed in the
    /// meantime. Proposes nothing if `edit` changes nothing, but needs a quorum even then.
    pub(crate) fn change<T>(
        &self,
        mut edit: impl FnMut(&mut Document) -> Result<T, Failure>,
    ) -> Result<Changed<T>, Failure> {
        if let Some(file) = &self.file {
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
            match self.replace(Some(&expected), after.into_bytes()) {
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

/// A CIB as XML, with an empty status section. In a large cluster, that section is most of it.
pub(crate) fn without_status(cib: &Document) -> String {
    let mut cib = cib.clone();
    let root = cib.root();
    places::remove_children(&mut cib, root, "status");
    cib.append(root, "status");
    cib.to_xml()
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
