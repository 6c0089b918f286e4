//! A command's connection to a controller: makes requests without an `async` caller, and handles signals.

use std::cell::RefCell;

use lockstep_base::exit::Exit;
use lockstep_daemon::api::client::{Client, ClientError};
use lockstep_daemon::api::types::{ConfigAnswer, Problem};
use lockstep_daemon::server::http::MAX_CIB;
use lockstep_engine::parse::{Document, Limits};
use lockstep_engine::places;
use tokio::signal::unix::{SignalKind, signal};
use tokio::sync::watch;

use crate::cli::shared::failure::Failure;
use crate::cli::shared::process::runtime;

/// Whether a signal asked this command to end.
pub(super) type Interrupted = watch::Receiver<bool>;

pub(crate) struct Connection {
    runtime: tokio::runtime::Runtime,
    client: Client,
    /// Ends waiting when a signal arrives, during an interruptible task.
    interrupted: RefCell<Option<Interrupted>>,
    /// Whether to accept configurations in spite of harmful gaps.
    force: bool,
    /// What the history says about new configurations.
    message: Option<String>,
}

impl Connection {
    pub(super) fn new(client: Client) -> Result<Self, Failure> {
        Ok(Self {
            runtime: runtime(1)?,
            client,
            interrupted: RefCell::default(),
            force: false,
            message: None,
        })
    }

    pub(super) fn insist(&mut self, force: bool) {
        self.force = force;
    }

    pub(super) fn set_message(&mut self, message: Option<String>) {
        self.message = message;
    }

    pub(super) fn set_read_only(&mut self, is_read_only: bool) {
        self.client = self.client.clone().read_only(is_read_only);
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

    pub(super) fn interruptible<T>(
        &self,
        interrupted: &Interrupted,
        work: impl FnOnce() -> T,
    ) -> T {
        self.interrupted.replace(Some(interrupted.clone()));
        let done = work();
        self.interrupted.take();
        done
    }

    pub(super) fn ask<'c, T, F>(
        &'c self,
        request: impl FnOnce(&'c Client) -> F,
    ) -> Result<T, Failure>
    where
        F: Future<Output = Result<T, ClientError>>,
    {
        let interrupted = self.interrupted.borrow().clone();
        let interrupted = async {
            match interrupted {
                // Its senders live as long as the runtime.
                Some(mut interrupted) => drop(interrupted.wait_for(|is| *is).await),
                None => std::future::pending().await,
            }
        };
        self.runtime.block_on(async {
            tokio::select! {
                answer = request(&self.client) => Ok(answer?),
                () = interrupted => Err(Failure::new(Exit::Error, "interrupted")),
            }
        })
    }

    pub(super) fn send<'c, F: Future>(
        &'c self,
        request: impl FnOnce(&'c Client) -> F,
    ) -> F::Output {
        self.runtime.block_on(request(&self.client))
    }

    /// Replaces the cluster's configuration if it is still the expected one.
    pub(crate) fn replace(
        &self,
        expected: Option<&str>,
        cib: Vec<u8>,
    ) -> Result<ConfigAnswer, ClientError> {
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
        let message = self.message.as_deref();
        self.send(|client| client.put_config_with_message(expected, self.force, message, cib))
    }
}

/// A CIB as XML, with an empty status section. In a large cluster, that section is most of it.
pub(crate) fn without_status(cib: &Document) -> String {
    let mut cib = cib.clone();
    let root = cib.root();
    places::remove_children(&mut cib, root, "status");
    cib.append(root, "status");
    cib.to_xml()
}
