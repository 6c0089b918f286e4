//! Tells other machines how to become members of a cluster that is described by a `corosync.conf`, and notices if this
//! machine belongs to another one.

use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use lockstep_base::clock::Clock;
use lockstep_consensus::runtime::Handle;
use lockstep_consensus::tls::port::{Accepted, Connections};
use tokio::sync::Semaphore;

use crate::host::blocking::may_block;
use crate::host::config::Config;
use crate::host::founding::admission::{
    Answer, Controller, Elsewhere, Known, Past, Verdict, belongs_elsewhere,
};
use crate::host::founding::ask::{Question, ask_all, serve as serve_question};
use crate::host::founding::origin::{Description, Origin};
use crate::host::security::files::Files;
use crate::host::security::token::{self, Admits};
use crate::server::driver::CoreHandle;

/// Greatest number of machines that are answered at once.
const MAX_QUESTIONS: usize = 16;
/// Validity of a join token, in seconds. The machine uses it at once.
const TOKEN_LIFE: i64 = 120;
/// Pause between two questions whether the others have a cluster without this machine.
const AGAIN: Duration = Duration::from_secs(3);

/// What the answers depend on.
#[derive(Clone)]
pub(super) struct Admissions {
    pub(super) config: Config,
    /// The configuration file. Beside it is the record of the machine's origin.
    pub(super) path: PathBuf,
    pub(super) files: Files,
    pub(super) group: Handle,
    pub(super) core: CoreHandle,
}

impl Admissions {
    /// The origin of this machine, and what its `corosync.conf` says now. None if it was set up by Lockstep's own commands.
    fn described(&self) -> Result<Option<(Origin, Description)>, String> {
        let origin = Origin::read(&self.path).map_err(|error| error.to_string())?;
        origin.map(|origin| Ok((origin.clone(), origin.describe()?))).transpose()
    }

    /// Whether a `corosync.conf` describes this machine's cluster.
    pub(super) fn is_described(&self) -> bool {
        Origin::read(&self.path).is_ok_and(|origin| origin.is_some())
    }

    /// Answers machines for as long as the port is open.
    pub(super) async fn serve(self, mut connections: Connections) {
        let room = Arc::new(Semaphore::new(MAX_QUESTIONS));
        while let Ok(permit) = Arc::clone(&room).acquire_owned().await {
            let Some(Accepted { mut stream, from, .. }) = connections.recv().await else {
                return;
            };
            let (origin, description) = match may_block(|| self.described()) {
                Ok(Some(described)) => described,
                Ok(None) => continue,
                Err(error) => {
                    tracing::warn!(%from, error, "cannot tell a machine how to become a member");
                    continue;
                }
            };
            let admissions = self.clone();
            tokio::spawn(async move {
                let answer = async |question: &Question| {
                    let answer = admissions.answer(question, &origin, &description).await;
                    tracing::info!(%from, node = question.node, answer = answer.summary(), "a machine wants to become a member");
                    answer
                };
                if let Err(error) = serve_question(&mut stream, &description.secret, answer).await {
                    tracing::warn!(%from, %error, "a machine was not told how to become a member");
                }
                drop(permit);
            });
        }
    }

    async fn answer(&self, question: &Question, origin: &Origin, now: &Description) -> Answer {
        let cluster = &self.config.cluster;
        let wait = |reason: String| Answer::Wait { reason };
        if question.cluster != *cluster && question.cluster != now.members.cluster {
            return wait(format!("its cluster is '{cluster}', not '{}'", question.cluster));
        }
        let node = question.node.clone();
        let was_connected = self.core.ask(move |view| {
            let cluster = view.cluster();
            cluster.nodes().contains_key(&node) || cluster.is_removed(&node)
        });
        let was_connected = was_connected.await;
        let status = self.group.status();
        let controller = status.members.names.iter().find(|(_, name)| **name == question.node);
        let is_connected = |id| {
            let mut peers = status.peers.iter();
            id == status.node_id || peers.any(|peer| peer.id == id && peer.connected)
        };
        let first = origin.first.as_ref().filter(|_| origin.secret == now.secret.fingerprint());
        let known = Known {
            first,
            has_begun: status.has_begun(),
            has_leader: status.leader.is_some(),
            is_listed: now.members.named(&question.node).is_some(),
            controller: controller
                .map(|(id, _)| Controller { id: *id, is_connected: is_connected(*id) }),
            // The core ends: nothing is granted any more.
            was_connected: was_connected.unwrap_or(true),
            was_member: question.was_member,
        };
        match (known.judge(&question.node), first) {
            (Verdict::Found, Some(first)) => {
                Answer::Found { first: first.clone(), has_begun: known.has_begun }
            }
            (Verdict::Join { replaces }, _) => match self.token(replaces) {
                Ok(token) => Answer::Join { token },
                Err(error) => {
                    tracing::error!(error, "cannot make a join token");
                    wait("it cannot use its files: see its log".into())
                }
            },
            (Verdict::Found, None) => wait("it is not one of the first members".into()),
            (Verdict::Wait(reason), _) => wait(reason),
        }
    }

    fn token(&self, replaces: Option<u64>) -> Result<String, String> {
        let Some(me) = self.config.controller() else {
            return Err("this node has no controller".into());
        };
        let now = (Clock::start().unix_s(), TOKEN_LIFE);
        let cluster = &self.config.cluster;
        may_block(|| {
            token::give_out(&self.files, cluster, me.address, Admits::Controller, replaces, now)
        })
        .map(|token| token.to_string())
        .map_err(|error| error.to_string())
    }

    /// Completes if this machine is one of the first members of a cluster that has not begun, and the others have one
    /// without it.
    pub(super) async fn belongs_elsewhere(&self) -> Elsewhere {
        while !self.group.status().has_begun() {
            let begins = self.group.wait_for(|status| status.has_begun());
            if tokio::time::timeout(AGAIN, begins).await.is_ok() {
                break;
            }
            let Ok(Some((Origin { first: Some(first), .. }, now))) = self.described() else {
                break;
            };
            let Config { cluster, node, controllers, .. } = &self.config;
            let others = controllers.iter().filter(|other| other.node != *node);
            let others: Vec<_> = others.map(|other| other.address).collect();
            let question = Question::new(cluster, node, Past::New);
            let answers = ask_all(&others, &now.secret, &question).await;
            let answers: Vec<Answer> = answers.into_iter().filter_map(|(_, a)| a.ok()).collect();
            if let Some(elsewhere) = belongs_elsewhere(&first, &answers) {
                return elsewhere;
            }
        }
        std::future::pending().await
    }
}
