//! Deals with the claims that keep a due action from getting its own.
//!
//! Most of them end with a stop or a fencing of the same plan. Some do not count, because the configuration asks for
//! that. The engine has to learn of the rest, so they are probed. If nothing helps, the action waits, and `status` names
//! the node.

use std::collections::BTreeSet;

use lockstep_engine::config::{Requires, Role};

use crate::cluster::Cluster;
use crate::cluster::cib::Cib;
use crate::cluster::claims::request_of;
use crate::cluster::event::What;
use crate::cluster::migrations::arrivals::service_of;
use crate::cluster::migrations::traces::mark_for_probe;
use crate::cluster::plan::action::{instance, interval_ms};
use crate::cluster::plan::transition::Transition;
use crate::cluster::safety::ledger::{Purpose, Request, Rival};
use crate::cluster::status::{Presence, base_name};
use crate::cluster::view::left_behind::is_in_maintenance;
use crate::orders::{Remains, ResultCode};

const UNPROBED: (ResultCode, &str) =
    (ResultCode::UNKNOWN_ERROR, "it may run, and no plan probes it");

/// What to do about a service on a node.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Remedy {
    /// The configuration lets the cluster go on without proof.
    Waive,
    Probe,
    /// The engine does not probe it there, for example inside a bundle. Only a stop can end the claim.
    Stop,
    /// A migration may have reached the node after its fencing.
    FenceAgain,
    /// The waiting action is from an earlier plan, and may withhold the work that it waits for.
    Replan,
}

/// A remedy for a service on a node, and the synapse that waits for it.
type Step = (Remedy, String, String, u32);

/// The services and nodes for which a plan still has an action.
type Busy<'p> = BTreeSet<(&'p str, &'p str)>;

impl Cluster {
    /// Returns the reason for a new plan, if the refused actions need one.
    pub(super) fn resolve_refusals(&mut self, news: &mut Vec<What>) -> Option<String> {
        let mut steps = self.remedies();
        if steps.iter().any(|(remedy, ..)| *remedy == Remedy::Waive) {
            self.grant_after_waivers(&steps);
            steps = self.remedies();
        }
        for (remedy, service, node, synapse) in &steps {
            let action = self.plans.transition.as_ref()?.action(*synapse).clone();
            match (remedy, service_of(&action)) {
                (Remedy::Probe, Some(it)) => {
                    mark_for_probe(&mut self.cib, node, service, &it.agent, news)
                }
                (Remedy::Stop, Some(it)) if !self.drop_suspicion(node, service) => {
                    let probe = Remains { task: "monitor".to_owned(), ..it };
                    self.record_failed_probe(node, service, &probe, UNPROBED);
                }
                (Remedy::FenceAgain, _) => self.migrations.expect_arrival_on(node, &action),
                _ => {}
            }
        }
        steps.first().map(|(_, service, node, _)| format!("{service} may still run on {node}"))
    }

    /// The refused requests come first. A waived order that is still due would get its claim back otherwise.
    fn grant_after_waivers(&mut self, steps: &BTreeSet<Step>) {
        let waivers = steps.iter().filter(|(remedy, ..)| *remedy == Remedy::Waive);
        for (_, service, node, _) in waivers.clone() {
            self.claims.waive_claim(&self.plans, &self.nodes, service, node);
        }
        for request in
            waivers.filter_map(|(.., at)| request_of(self.plans.transition.as_ref()?, *at))
        {
            self.claims.ledger.claim(&request);
        }
        self.claims.grant_due_requests(&self.plans);
    }

    fn remedies(&self) -> BTreeSet<Step> {
        let refused = &self.claims.backlog.refused;
        let Some(plan) = self.plans.transition.as_ref().filter(|_| !refused.is_empty()) else {
            return BTreeSet::new();
        };
        let busy = busy_places(plan, refused);
        let mut steps = BTreeSet::new();
        for (&at, request) in refused.iter().filter_map(|at| Some((at, request_of(plan, *at)?))) {
            let is_carried = at as usize >= plan.planned_count();
            for rival in self.claims.ledger.rivals(&request) {
                let found = self.remedy_for(rival, &request, &busy, is_carried);
                steps.extend(found.map(|(it, node)| (it, rival.service.into(), node.into(), at)));
            }
        }
        steps
    }

    /// The remedy for a rival, with the node for which it is: the rival's own, or one that may still send the service.
    fn remedy_for<'l>(
        &self,
        rival: Rival<'l>,
        request: &Request<'_>,
        busy: &Busy<'_>,
        is_carried: bool,
    ) -> Option<(Remedy, &'l str)> {
        let Rival { service, node, claim } = rival;
        let mut parties = std::iter::once(node).chain(claim.senders());
        if let Some(party) = parties.find(|it| !self.needs_proof(it, service, claim.is_arrival())) {
            return Some((Remedy::Waive, party));
        }
        // Nothing is proved on the target of a migration before its source has ended.
        let sender = claim.senders().next();
        let place = sender.unwrap_or(node);
        let is_in_hand = busy.contains(&(service, place)) || self.plans.is_to_be_fenced(place);
        let remedy = match (sender, self.cib.presence_on(place, service)) {
            _ if is_in_hand => None,
            (None, _) if self.nodes.is_fenced_host(&self.cib, node) => self
                .migrations
                .sent_as(node, base_name(service))
                .is_none()
                .then_some(Remedy::FenceAgain),
            // A node that has left in order is not fenced for a doubt. It has to return, or be confirmed.
            (None, _) if !self.occupancy().may_run_services(node) => None,
            (None, Some(Presence::Unprobed))
                if request.purpose != Purpose::Promote && self.would_have_probed(node) =>
            {
                Some(Remedy::Stop)
            }
            (None, Some(failed)) if failed.has_failed_probe() && self.has_lapsed(service, node) => {
                Some(Remedy::Waive)
            }
            (None, presence) if is_overlooked(presence, request) => Some(Remedy::Probe),
            (Some(_), None | Some(Presence::Stopped | Presence::Running(_))) => {
                self.nodes.can_answer(&self.cib, place).then_some(Remedy::Probe)
            }
            _ => is_carried.then_some(Remedy::Replan),
        };
        remedy.map(|remedy| (remedy, place))
    }

    /// Whether the present plan would have the probe for each mark on a node, if the engine allowed one.
    fn would_have_probed(&self, node: &str) -> bool {
        let is_whole = |plan: &Transition| plan.aborted.is_none() && plan.carried().is_empty();
        self.nodes.can_answer(&self.cib, node)
            && self.plans.transition.as_ref().is_some_and(is_whole)
    }

    /// Whether only a failed probe speaks of a service, and the operator has forbidden another one. The engine has planned no
    /// stop, so `failure-timeout` has cleaned that failure up.
    fn has_lapsed(&self, service: &str, node: &str) -> bool {
        self.claims.ledger.is_only_suspected(service, node)
            && self.nodes.may_skip_probes(&self.cib)
            && self.would_have_probed(node)
            && !is_in_maintenance(&self.cib, node)
    }

    /// Whether a claim has to stay until something proves it wrong. These are all exceptions, except for a stop with
    /// `on-fail=ignore`.
    fn needs_proof(&self, node: &str, service: &str, is_arrival: bool) -> bool {
        if !self.occupancy().may_run_services(node) {
            return is_arrival && self.nodes.may_be_on(&self.cib, node);
        }
        let answers = self.nodes.can_answer(&self.cib, node);
        // Without fencing, a node that is silent counts as empty.
        let is_accounted_for = answers || self.occupancy().accounts_for(node);
        let is_given_up = || {
            (!answers || self.plans.is_to_be_fenced(node))
                && !self.nodes.is_guest(node)
                && starts_before_fencing(&self.cib, service)
        };
        is_accounted_for && !is_given_up()
    }
}

/// Whether the option `requires` of a service is below `fencing`.
fn starts_before_fencing(cib: &Cib, service: &str) -> bool {
    let resolved = cib.resolve();
    resolved.is_some_and(|(_, roster)| {
        let mut instances = roster.resources.iter();
        instances
            .find(|it| it.agent().is_some() && it.config_id == base_name(service))
            .is_some_and(|it| it.meta.requires < Requires::Fencing)
    })
}

/// Whether a history hides from the engine that its instance may have the role that a request is about.
fn is_overlooked(presence: Option<Presence>, request: &Request<'_>) -> bool {
    match presence {
        None | Some(Presence::Stopped) => true,
        Some(Presence::Running(role)) => {
            request.purpose == Purpose::Promote && role != Role::Promoted
        }
        Some(Presence::Unprobed) => false,
        Some(failed) => failed.failed_stop().is_none() && !failed.may_be_active(),
    }
}

/// A refused action ends no claim. Neither does one that waits for it, a recurring monitor, or a notification.
fn busy_places<'p>(plan: &'p Transition, refused: &BTreeSet<u32>) -> Busy<'p> {
    let held = refused | &plan.all_followers(refused.iter().copied());
    let open = plan.open_actions().filter(|(at, action)| {
        let may_end = matches!(action.task.as_str(), "stop" | "demote" | "monitor" | "migrate_to");
        !held.contains(at) && (may_end && interval_ms(action) == 0 || plan.is_due(*at))
    });
    open.filter_map(|(_, it)| Some((instance(it)?, it.node.as_ref()?.name.as_str()))).collect()
}
