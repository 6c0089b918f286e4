//! Answers the executors that check their machines. An answer is `None` if it cannot be given now.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use lockstep_model::checks::{
    ASKING, CANCEL, Check, Checklist, Chore, Demand, REPORT, REQUEST, Report, TRIAL, Verdict,
};
use lockstep_model::cluster::Cluster;
use lockstep_model::cluster::command::{Command, Epoch, Lifetime, RolloutStep};
use lockstep_model::cluster::nodes::hidden_attributes;
use lockstep_model::cluster::nodes::prerequisites::{self, CONDITIONS, Condition};
use lockstep_model::cluster::nodes::unsteady::{BY_HYPERVISOR, STALLED, UNWRITABLE, disk_mark};
use lockstep_model::cluster::plan::transition::Progress;
use lockstep_model::units;
use lockstep_model::watching::{self, Watching};
use serde::Serialize;
use tokio::sync::{Mutex, watch};

use super::{Machine, change};
use crate::analysis::checklist;
use crate::host::fabric::Answer;
use crate::server::driver::{Asker, CoreHandle};

/// Least time between two looks at the replicated state.
const LOOK: Duration = Duration::from_millis(200);

/// Time after which a watch ends without news.
const WATCH_TIME: Duration = Duration::from_secs(600);

/// Upper bound on the checks of one node.
const MAX_CHECKS: usize = 1_000;

/// The lists of all nodes, with the number of the plan for which they were made.
type Lists = Option<(u64, BTreeMap<String, Vec<Check>>)>;

/// The units of all nodes, with the version of the configuration for which they were listed.
type Units = Option<(Epoch, BTreeMap<String, BTreeSet<String>>)>;

/// How resources are watched, by their configured ids.
type Settings = Arc<BTreeMap<String, Watching>>;

/// What all connections share, so that the work does not grow with their number.
#[derive(Clone, Default)]
pub(crate) struct Checks {
    demands: watch::Sender<BTreeMap<String, Demand>>,
    lists: Arc<Mutex<Lists>>,
    units: Arc<Mutex<Units>>,
    /// The settings, with the version of the configuration for which they were read.
    watching: Arc<Mutex<Option<(Epoch, Settings)>>>,
}

impl Checks {
    /// Keeps the demands up to date until the core ends.
    pub(crate) async fn follow(self, core: CoreHandle) {
        let mut news = core.news();
        while let Some(now) = self.present_demands(&core).await {
            if *self.demands.borrow() != now {
                self.demands.send_replace(now);
            }
            tokio::time::sleep(LOOK).await;
            if news.changed().await.is_err() {
                return;
            }
        }
    }

    async fn present_demands(&self, core: &CoreHandle) -> Option<BTreeMap<String, Demand>> {
        let has_others = core.ask(|view| {
            view.cluster().nodes().keys().any(|node| !view.voting_nodes().contains(node))
        });
        // Reading the settings takes long in a large cluster.
        let settings = if has_others.await? { self.settings(core).await } else { None };
        let Some(settings) = settings.filter(|all| all.values().any(|it| it.check.is_some()))
        else {
            return core.ask(|view| demands(view.cluster())).await;
        };
        core.ask(move |view| {
            let mut all = demands(view.cluster());
            let has_check = |id: &str| settings.get(id).is_some_and(|it| it.check.is_some());
            for (node, services) in view.cluster().claimed_services_by_node(has_check) {
                if let Some(demand) = all.get_mut(node)
                    && !view.voting_nodes().contains(node)
                {
                    demand.epoch.extend(services.into_iter().flat_map(|id| [" ", id]));
                }
            }
            all
        })
        .await
    }

    /// Answers once the demand differs from the one that the node knows.
    pub(crate) async fn watch(&self, node: &str, known: Demand) -> Option<Answer> {
        let mut demands = self.demands.subscribe();
        let news = demands.wait_for(|all| all.get(node).is_some_and(|demand| *demand != known));
        let _ = tokio::time::timeout(WATCH_TIME, news).await;
        json(self.demands.borrow().get(node).unwrap_or(&known))
    }

    pub(crate) async fn list(&self, core: &CoreHandle, node: &str) -> Option<Answer> {
        if core.behind(Asker::Operator).await.is_some() {
            return None;
        }
        let mut lists = self.lists.lock().await;
        let made_for = lists.as_ref().map(|(plan, _)| *plan);
        let newer = core.ask(move |view| {
            let cluster = view.cluster();
            // A change that no plan has followed yet makes the lists outdated, too.
            let plan = cluster.wanted().map_or(cluster.planned(), |_| 0);
            (plan == 0 || made_for != Some(plan))
                .then(|| (plan, cluster.cib().clone(), view.voting_nodes().clone(), view.time()))
        });
        if let Some((plan, cib, voters, now)) = newer.await? {
            let listed =
                tokio::task::spawn_blocking(move || checklist::of_all_nodes(&cib, &voters, now));
            *lists = Some((plan, listed.await.ok()?));
        }
        let all = lists.as_ref()?.1.get(node).map_or(&[][..], Vec::as_slice);
        let (checks, others) = all.split_at(all.len().min(MAX_CHECKS));
        let now = core.ask(|view| view.now().at).await?;
        json(&Checklist { now, checks: checks.to_vec(), left_out: others.len() })
    }

    pub(crate) async fn list_units(&self, core: &CoreHandle, node: &str) -> Option<Answer> {
        // An old list would outlast the next boot.
        if core.behind(Asker::Operator).await.is_some() {
            return None;
        }
        let mut known = self.units.lock().await;
        let asked = core.ask(|view| (view.cluster().epoch(), view.shared_cib(), view.time()));
        let (epoch, cib, now) = asked.await?;
        if known.as_ref().is_none_or(|(made_for, _)| *made_for != epoch) {
            let listed = tokio::task::spawn_blocking(move || units::of_all_nodes(&cib, now));
            *known = Some((epoch, listed.await.ok()??));
        }
        json(known.as_ref()?.1.get(node).unwrap_or(&BTreeSet::new()))
    }

    /// The address of a health check may contain a secret. A machine without a controller only gets those of its services.
    pub(crate) async fn list_watching(
        &self,
        core: &CoreHandle,
        machine: &Machine,
    ) -> Option<Answer> {
        let mut settings = Arc::unwrap_or_clone(self.settings(core).await?);
        // Each worker asks after each change, and this search goes through all services.
        if !machine.is_controller && settings.values().any(|it| it.check.is_some()) {
            let node = machine.node.clone();
            let own = core.ask(move |view| view.cluster().claimed_services(&node)).await?;
            for (_, watching) in settings.iter_mut().filter(|(id, _)| !own.contains(*id)) {
                watching.check = None;
            }
        }
        json(&settings)
    }

    async fn settings(&self, core: &CoreHandle) -> Option<Settings> {
        let mut known = self.watching.lock().await;
        let read_for = known.as_ref().map(|(epoch, _)| *epoch);
        let newer = core.ask(move |view| {
            let epoch = view.cluster().epoch();
            (read_for != Some(epoch)).then(|| (epoch, view.shared_cib(), view.time()))
        });
        if let Some((epoch, cib, now)) = newer.await? {
            let read = move || {
                Some(watching::of_all(&lockstep_engine::Cluster::read(&cib, now).ok()?.state))
            };
            let all = tokio::task::spawn_blocking(read).await.ok()?.unwrap_or_default();
            *known = Some((epoch, Arc::new(all)));
        }
        known.as_ref().map(|(_, settings)| settings.clone())
    }
}

fn demands(cluster: &Cluster) -> BTreeMap<String, Demand> {
    let (cib, epoch) = (cluster.cib(), cluster.epoch().to_string());
    let requests: BTreeMap<&str, &str> = hidden_attributes::of_all_nodes(cib, REQUEST).collect();
    let reports: BTreeMap<&str, &str> = hidden_attributes::of_all_nodes(cib, REPORT).collect();
    let cancelled: BTreeMap<&str, &str> = hidden_attributes::of_all_nodes(cib, CANCEL).collect();
    let trials: BTreeMap<&str, &str> = hidden_attributes::of_all_nodes(cib, TRIAL).collect();
    let questions = prerequisites::questions(cib);
    let is_open = |order: &&str| {
        cluster.transition().is_some_and(|plan| {
            let mut open = plan.ready().filter(|at| plan.progress(*at) == Progress::Waiting);
            open.any(|at| plan.order_of(at).to_string() == *order)
        })
    };
    let demand = |node: &String| Demand {
        epoch: epoch.clone(),
        // An executor that has just started answers a request at once, and so takes back the mark of the one before it.
        request: requests.get(node.as_str()).copied().or(disk_mark(cib, node)).map(str::to_owned),
        has_report: reports.contains_key(node.as_str()),
        chore: Chore::of(cluster.rollout(), node),
        cancelled: cancelled.get(node.as_str()).copied().filter(is_open).map(str::to_owned),
        trial: trials.get(node.as_str()).and_then(|trial| serde_json::from_str(trial).ok()),
        questions: questions.clone(),
    };
    cluster.nodes().keys().map(|node| (node.clone(), demand(node))).collect()
}

/// Whether a node's check may ask a fence device: no other check does, and no fencing is due. Nodes that begin at the
/// same moment all step back.
pub(crate) async fn device_turn(
    core: &CoreHandle,
    node: &str,
    device: Option<String>,
) -> Option<Answer> {
    change::check(&[], device.as_deref()).ok()?;
    let look = async || {
        let (node, device) = (node.to_owned(), device.clone());
        core.ask(move |view| {
            let (cluster, mut own) = (view.cluster(), None);
            let mut is_free = !cluster.is_fencing();
            for (asker, asked) in hidden_attributes::of_all_nodes(cluster.cib(), ASKING) {
                if asker == node {
                    own = Some(asked.to_owned());
                } else {
                    is_free &= Some(asked) != device.as_deref();
                }
            }
            (own, is_free)
        })
        .await
    };
    loop {
        let (own, is_free) = look().await?;
        let value = device.clone().filter(|_| is_free);
        if own == value {
            return json(&value.is_some());
        }
        let (node, name, is_last) = (node.to_owned(), ASKING.to_owned(), value.is_none());
        core.submit(Command::HoldAttribute { node, name, value, delay_ms: None }).await.ok()?;
        if is_last {
            return json(&false);
        }
    }
}

/// Replicates a node's report. The plans only get to see whether its disk and its hypervisor work.
pub(crate) async fn record(core: &CoreHandle, node: &str, report: &Report) -> Option<Answer> {
    let text = serde_json::to_string(report).ok()?;
    change::check(&[], Some(&text)).ok()?;
    let cause = report.findings.iter().find_map(|finding| match finding.verdict {
        Verdict::CannotWrite { .. } => Some((UNWRITABLE, "true")),
        Verdict::DiskPauses => Some((STALLED, "true")),
        Verdict::NoHypervisor { .. } => Some((STALLED, BY_HYPERVISOR)),
        _ => None,
    });
    let (node, wanted) = (node.to_owned(), cause.map(|(mark, _)| mark));
    let asked = node.clone();
    let present = core.ask(move |view| disk_mark(view.cluster().cib(), &asked)).await?;
    for mark in present.into_iter().chain(wanted).filter(|_| present != wanted) {
        let (node, name, lifetime) = (node.clone(), mark.to_owned(), Lifetime::Transient);
        let value = cause.filter(|_| Some(mark) == wanted).map(|(_, value)| value.to_owned());
        core.submit(Command::SetAttribute { node, name, value, lifetime }).await.ok()?;
    }
    let name = REPORT.to_owned();
    let command = Command::HoldAttribute { node, name, value: Some(text), delay_ms: None };
    json(&core.submit(command).await.ok()?)
}

/// Replicates what a node's kernel says about links and file systems, if that has changed. A change leads to a plan.
pub(crate) async fn record_conditions(
    core: &CoreHandle,
    node: &str,
    conditions: &[Condition],
) -> Option<Answer> {
    let value = (!conditions.is_empty()).then_some(serde_json::to_string(conditions).ok()?);
    change::check(&[], value.as_deref()).ok()?;
    if core.behind(Asker::Operator).await.is_some() {
        return None;
    }
    let (asked, new) = (node.to_owned(), value.clone());
    let is_known = core.ask(move |view| {
        hidden_attributes::latest(view.cluster().cib(), &asked, CONDITIONS) == new.as_deref()
    });
    if !is_known.await? {
        let (node, name) = (node.to_owned(), CONDITIONS.to_owned());
        core.submit(Command::HoldAttribute { node, name, value, delay_ms: None }).await.ok()?;
    }
    json(&())
}

/// Confirms that a node's chore is still at this version, and takes the step that the node reports, if any.
pub(crate) async fn step_rollout(
    core: &CoreHandle,
    node: &str,
    version: u64,
    step: Option<RolloutStep>,
) -> Option<Answer> {
    change::check(&[], Some(&serde_json::to_string(&step).ok()?)).ok()?;
    if core.behind(Asker::Operator).await.is_some() {
        return None;
    }
    let node = node.to_owned();
    let chore = core.ask(move |view| Chore::of(view.cluster().rollout(), &node)).await?;
    let is_current = chore.is_some_and(|chore| chore.version == version);
    if let Some(step) = step.filter(|step| is_current && *step != RolloutStep::Cancel) {
        core.submit(Command::Rollout { version, step }).await.ok()?;
    }
    json(&is_current)
}

fn json(answer: &impl Serialize) -> Option<Answer> {
    Some(Answer { code: 200, body: serde_json::to_vec(answer).ok()? })
}
