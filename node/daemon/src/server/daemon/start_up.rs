//! Applies what must be in force before this controller plans: a `cib.xml` that it did not write, and the node's start state.

use std::io;
use std::path::Path;
use std::time::Duration;

use lockstep_base::clock::Clock;
use lockstep_engine::parse::Document;
use lockstep_model::cluster::command::{Command, Epoch, Lifetime};
use lockstep_model::controller::Input;
use tokio::sync::watch;

use super::{CoreHandle, Membership};
use crate::host::blocking::may_block;
use crate::host::config::Config;
use crate::host::founding::cib_file::{CibFile, Foreign, Found};
use crate::host::founding::offers::{CibVersion, Offer, Present, Round, Step, Unused};
use crate::host::founding::origin::CIB;
use crate::host::schemas::{cib_schema, empty_cib};
use crate::host::settings::sysconfig::Sysconfig;
use crate::host::settings::{Remark, Weight};
use crate::server::driver::Asker;
use crate::server::driver::handle::Message;

/// Pause before the other controllers are asked again, or a command is repeated.
const RETRY_PAUSE: Duration = Duration::from_millis(100);
/// Time for which the executor waits for the start state. Without a quorum it must run all the same, to fence.
const START_STATE_TIME: Duration = Duration::from_secs(5);

/// The work of a controller that starts.
pub(super) struct StartUp {
    config: Config,
    /// None if the controller keeps no `cib.xml`.
    file: Option<CibFile>,
    found: Found,
    /// The value for this node's attribute `standby`.
    standby: Option<&'static str>,
    is_done: watch::Sender<bool>,
}

/// The replicated state, as far as the choice of a file depends on it.
struct State {
    cib: Document,
    epoch: Epoch,
    present: Present,
}

impl StartUp {
    /// Reads the files. A trial shares its machine, so the machine's files are not for it.
    pub(super) fn new(config: &Config, is_described: bool, is_machine: bool) -> Self {
        let has_file = is_described || is_machine && !config.witness;
        let file = has_file.then(|| CibFile::new(Path::new(CIB), &config.data_dir));
        let is_kept = is_described || super::copies::are_kept();
        let found = match &file {
            Some(file) if is_kept => file.find(Clock::start().local()),
            _ => Found::Own,
        };
        // An executor that has outlived its controller is still part of the cluster.
        let joins = is_machine
            && config.executor
            && lockstep_base::lock::holder(&config.executor_dir()).is_none();
        let standby = Sysconfig::of_pacemaker().standby_at_start().filter(|_| joins);
        Self { config: config.clone(), file, found, standby, is_done: watch::Sender::new(false) }
    }

    pub(super) fn offer(&self) -> Offer {
        if self.config.witness { Offer::Nothing } else { self.found.offer() }
    }

    pub(super) fn file(&self) -> Option<CibFile> {
        self.file.clone()
    }

    /// Completes when the cluster's configuration may overwrite `cib.xml`.
    pub(super) fn done(&self) -> impl Future<Output = ()> + use<> {
        let mut is_done = self.is_done.subscribe();
        async move {
            if is_done.wait_for(|is_done| *is_done).await.is_err() {
                std::future::pending::<()>().await;
            }
        }
    }

    /// Completes when the node may join the cluster.
    pub(super) fn may_join(&self) -> impl Future<Output = ()> + use<> {
        let done = self.standby.map(|_| self.done());
        async move {
            if let Some(done) = done {
                let _ = tokio::time::timeout(START_STATE_TIME, done).await;
            }
        }
    }

    /// Does the work, and then lets the controller plan.
    pub(super) async fn run(self, core: CoreHandle, membership: Membership) {
        let mut saved = Ok(());
        if let Some(file) = self.file.as_ref().filter(|_| !matches!(self.found, Found::Own)) {
            let Some((used, unused)) = self.agree(file, &core, &membership).await else { return };
            pass_version_of_empty_file(&core).await;
            if let Found::Foreign(foreign) = &self.found {
                saved = may_block(|| file.withdraw(&foreign.bytes, unused));
            }
            core.board.send_modify(|findings| {
                (findings.offer, findings.blocked) = (Offer::Settled { used }, None);
            });
        }
        if let Err(error) = saved {
            tracing::error!(%error, "cannot copy cib.xml to the data folder; it becomes the newest cib-N.raw");
        }
        if let Some(value) = self.standby {
            self.set_standby(value, &core).await;
        }
        core.send(Message::Input(Input::ReleasePlans)).await;
        self.is_done.send_replace(true);
    }

    /// Waits until the controllers have agreed on a configuration. Returns the version of the file that they used, and how
    /// this machine's file compares with it; `None` if the core has ended.
    async fn agree(
        &self,
        file: &CibFile,
        core: &CoreHandle,
        membership: &Membership,
    ) -> Option<(Option<CibVersion>, Unused)> {
        let (clock, join_wait_ms) = (Clock::start(), self.config.timers.join_wait_ms);
        let mut quorum_since_ms = None;
        loop {
            tokio::time::sleep(RETRY_PAUSE).await;
            // The offers come first: the state then includes the file of a controller that has settled.
            let offers = core.offers().await;
            if core.behind(Asker::Operator).await.is_some() {
                continue;
            }
            let state = State::ask(core).await?;
            let now_ms = clock.monotonic_ms();
            let waited_ms = now_ms - *quorum_since_ms.get_or_insert(now_ms);
            let members = membership.status().members;
            let present = state.present;
            let round =
                Round { offers: &offers, members: &members, present, waited_ms, join_wait_ms };
            let step = round.next_step();
            post_blocked(&step, core);
            match (step, &self.found) {
                (Step::Propose, Found::Foreign(foreign)) => {
                    match propose(file, foreign, &state, core).await {
                        Ok(()) => return Some((Some(foreign.offered.version), Unused::Same)),
                        Err(error) => tracing::warn!(%error, "cannot use cib.xml yet"),
                    }
                }
                (Step::BeginEmpty, _) => {
                    // A refusal means that another change was first. The next round shows the result.
                    let _ = core.submit(state.replaced_by(&self.first_cib())).await;
                }
                (Step::Accept { used }, Found::Foreign(foreign)) => {
                    return Some((used, state.compare(foreign, used)));
                }
                (Step::Accept { used }, _) => return Some((used, Unused::Same)),
                (Step::Wait | Step::Blocked { .. } | Step::Propose, _) => {}
            }
        }
    }

    /// A configuration without resources, in which the nodes have the ids that Corosync has for them.
    fn first_cib(&self) -> Document {
        let mut cib = empty_cib(&cib_schema().map(|schema| schema.name()).unwrap_or_default());
        let nodes = lockstep_engine::places::section_or_new(&mut cib, &["configuration", "nodes"]);
        for controller in &self.config.controllers {
            let element = cib.append(nodes, "node");
            cib.set_attr(element, "id", &controller.id.to_string());
            cib.set_attr(element, "uname", &controller.node);
        }
        cib
    }

    async fn set_standby(&self, value: &str, core: &CoreHandle) {
        let command = Command::SetAttribute {
            node: self.config.node.clone(),
            name: "standby".into(),
            value: Some(value.into()),
            lifetime: Lifetime::Permanent,
        };
        // The cluster may have no quorum, or learn of this node only from its executor.
        while core.submit(command.clone()).await.is_err() {
            tokio::time::sleep(RETRY_PAUSE).await;
        }
        tracing::info!(standby = value, "applied PCMK_node_start_state");
    }
}

impl State {
    async fn ask(core: &CoreHandle) -> Option<Self> {
        let read = core.ask(|view| {
            let cluster = view.cluster();
            let (cib, present) = (cluster.cib().clone(), Present::of(cluster));
            Self { cib, epoch: cluster.epoch(), present }
        });
        read.await
    }

    fn replaced_by(&self, cib: &Document) -> Command {
        Command::ReplaceConfig { expected: Some(self.epoch), cib: cib.to_xml().into_bytes() }
    }

    fn compare(&self, foreign: &Foreign, used: Option<CibVersion>) -> Unused {
        let configuration = |cib: &Document| {
            let mut text = String::new();
            cib.write_xml(cib.child(cib.root(), "configuration")?, &mut text);
            Some(text)
        };
        let offered = foreign.admitted.clone().map(|admitted| admitted.into_stored());
        if offered.is_some_and(|offered| configuration(&offered) == configuration(&self.cib)) {
            return Unused::Same;
        }
        Unused::of(&foreign.offered, used)
    }
}

/// Takes a new cluster beyond the version 0.1, which pcs gives to an empty file. Puppet's module only copies the CIB to a
/// file of another version, and a new cluster of Pacemaker has a higher one.
async fn pass_version_of_empty_file(core: &CoreHandle) {
    let is_first = |state: &State| state.epoch == Epoch { admin: 0, epoch: 1 };
    if let Some(state) = State::ask(core).await.filter(is_first) {
        // A refusal means that another controller was first.
        let _ = core.submit(state.replaced_by(&state.cib)).await;
    }
}

/// Replaces the cluster's configuration with this machine's file.
async fn propose(
    file: &CibFile,
    foreign: &Foreign,
    state: &State,
    core: &CoreHandle,
) -> io::Result<()> {
    let admitted =
        foreign.admitted.clone().ok_or_else(|| io::Error::other("the file is refused"))?;
    if state.present != Present::Unconfigured {
        let copy = may_block(|| file.keep_replaced(&state.cib))?;
        tracing::info!(path = %copy.display(), "saved the configuration that cib.xml replaces");
    }
    for harm in &admitted.harmful {
        tracing::error!("cib.xml: {harm}");
    }
    let command = state.replaced_by(&admitted.into_stored());
    core.submit(command).await.map_err(io::Error::other)?;
    let (path, version) = (file.path.display(), foreign.offered.version);
    tracing::info!(%path, %version, "the cluster takes its configuration from this file");
    Ok(())
}

/// Tells the operator why the cluster does not begin.
fn post_blocked(step: &Step, core: &CoreHandle) {
    let blocked = match step {
        Step::Blocked { node, refusal } => {
            let headline = format!("The cluster does not begin with the cib.xml of {node}");
            let advice = format!(
                "correct or delete {CIB} on {node} and restart Lockstep there, or use `lockstep config replace`"
            );
            Some(Remark { weight: Weight::Error, ..Remark::warning(headline, refusal, advice) })
        }
        _ => None,
    };
    if let Some(remark) = blocked.as_ref().filter(|_| core.board.borrow().blocked != blocked) {
        tracing::error!("{remark}");
    }
    core.board.send_modify(|findings| findings.blocked = blocked);
}
