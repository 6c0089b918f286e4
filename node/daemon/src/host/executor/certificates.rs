//! Keeps an executor's certificate valid, and follows a rotation of the authority.
//!
//! On a controller's machine the controller changes the files, and the executor only loads them.

use std::io;
use std::sync::Arc;
use std::time::Duration;

use lockstep_base::clock::Clock;
use lockstep_consensus::routes::Routes;
use lockstep_consensus::tls::{self, Credentials};
use lockstep_model::cluster::rotation::Requirement;
use tokio::sync::mpsc;
use tokio::time::{sleep, timeout};

use super::relay::Relay;
use super::shell::Event;
use crate::host::fabric::peer_request::PeerRequest;
use crate::host::security::expired::{self, EXCHANGE_TIME, Verdict};
use crate::host::security::files::Files;
use crate::host::security::rotation::{Instruction, Task};
use crate::host::security::{SecurityError, renew};

/// Pause between two questions whether a rotation has begun.
const ROTATION_PAUSE: Duration = Duration::from_secs(10);
/// The same pause while a rotation is under way.
const STAGE_PAUSE: Duration = Duration::from_secs(1);

/// The ways to all controllers, for a worker that is connected to none of them.
pub(super) struct Whereabouts {
    pub(super) addresses: Vec<String>,
    pub(super) routes: Routes,
}

/// The certificates of one executor.
pub(super) struct Certificates {
    pub(super) node: String,
    pub(super) files: Files,
    pub(super) credentials: Arc<Credentials>,
    pub(super) relay: Relay,
    /// Without a receiver the executor ends, so failures to send are ignored.
    pub(super) events: mpsc::Sender<Event>,
}

impl Certificates {
    /// Runs until it is aborted. `unconnected` has a message whenever an [`Event::Renew`] finds no connection.
    pub(super) async fn keep(self, unconnected: mpsc::Receiver<Whereabouts>) {
        tokio::join!(
            renew::keep_fresh(self.files.clone(), self.credentials.clone(), || self.renew()),
            self.renew_unconnected(unconnected),
            self.follow_rotations(),
        );
    }

    async fn renew(&self) {
        let now = Clock::start().unix_s();
        let needs_controller = self.files.aside(move |files| {
            if !files.is_worker() {
                return Ok(false);
            }
            let is_unusable = renew::is_from_the_future(files.good_until()?, now);
            Ok(!(is_unusable && files.restore_certificate(now)?))
        });
        if needs_controller.await.unwrap_or(true) {
            let _ = self.events.send(Event::Renew).await;
        }
    }

    async fn renew_unconnected(&self, mut unconnected: mpsc::Receiver<Whereabouts>) {
        let mut logged = None;
        while let Some(whereabouts) = unconnected.recv().await {
            let now = Clock::start().unix_s();
            let due = self.files.aside(move |files| renew::due_certificate(files, now));
            let Ok(Some(until)) = due.await else { continue };
            let verdict = self.ask_any(&whereabouts).await;
            let is_removed = verdict == Verdict::Removed;
            let why = match verdict {
                Verdict::Renewed { certificate, until } => {
                    renew::keep_certificate(self.files.clone(), certificate, until).await;
                    continue;
                }
                Verdict::Removed => "this node was removed or replaced".to_owned(),
                Verdict::Refused(why) => why,
            };
            if logged.as_ref() != Some(&why) {
                self.log_refusal(&why, Some(until).filter(|until| *until < now));
                logged = Some(why);
            }
            if is_removed {
                let _ = self.events.send(Event::Removed).await;
            }
        }
    }

    fn log_refusal(&self, why: &str, expired_at: Option<i64>) {
        match expired_at {
            Some(until) => tracing::error!(
                "this node's certificate {}, and is not renewed: {why}; {}",
                expired::expired_on(until),
                expired::how_to_join_again(&self.node)
            ),
            None => tracing::warn!("cannot renew this node's certificate yet: {why}"),
        }
    }

    /// The first final verdict, or else the reasons of all controllers.
    async fn ask_any(&self, Whereabouts { addresses, routes }: &Whereabouts) -> Verdict {
        let mut reasons = Vec::new();
        for address in addresses {
            let ask = async {
                let stream = routes.connect(address).await?;
                expired::ask(stream, &self.node, &self.files, &self.credentials).await
            };
            let asked = timeout(EXCHANGE_TIME, ask).await;
            let why = match asked.unwrap_or_else(|_| Err(io::ErrorKind::TimedOut.into())) {
                Ok(Verdict::Refused(why)) => why,
                Ok(verdict) => return verdict,
                Err(error) => tls::describe(&error),
            };
            reasons.push(format!("{address}: {why}"));
        }
        Verdict::Refused(reasons.join("; "))
    }

    async fn follow_rotations(&self) {
        let mut met = None;
        loop {
            let answer = self.relay.ask(PeerRequest::Rotation { met }.encode()).await;
            // Without a controller, the answer is an error.
            let pause = match serde_json::from_slice(&answer.body).unwrap_or(Instruction::Rest) {
                Instruction::Rest => ROTATION_PAUSE,
                Instruction::Wait => STAGE_PAUSE,
                Instruction::Meet(requirement) => match self.meet(requirement).await {
                    Ok(round) => {
                        met = round;
                        STAGE_PAUSE
                    }
                    Err(error) => {
                        tracing::error!(%error, "cannot follow the replacement of the authority");
                        ROTATION_PAUSE
                    }
                },
            };
            sleep(pause).await;
        }
    }

    /// Returns the requirement's round once this process meets it.
    async fn meet(&self, requirement: Requirement) -> Result<Option<u64>, SecurityError> {
        let round = requirement.round;
        let progress = self.files.aside(move |files| advance(files, &requirement)).await?;
        match progress {
            Progress::Done => self.files.load_into(&self.credentials).await?,
            Progress::NeedsCertificate => drop(self.events.send(Event::Renew).await),
            Progress::AwaitsController => {}
        }
        Ok((progress == Progress::Done).then_some(round))
    }
}

/// How far the files are from a requirement.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Progress {
    Done,
    NeedsCertificate,
    /// The controller on this machine changes them.
    AwaitsController,
}

/// Changes the files as far as an executor can.
fn advance(files: &Files, requirement: &Requirement) -> Result<Progress, SecurityError> {
    while let Some(task) = files.next_task(requirement)? {
        match task {
            _ if !files.is_worker() => return Ok(Progress::AwaitsController),
            Task::Trust => files.trust(&requirement.authority, None)?,
            Task::Reissue => return Ok(Progress::NeedsCertificate),
            Task::Retire => files.retire(&requirement.authority)?,
        }
    }
    Ok(Progress::Done)
}
