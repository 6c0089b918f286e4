//! Corrects the engine's input.
//!
//! The engine only knows what Pacemaker's scheduler knows. The cluster knows more: the lives of nodes, migrations without
//! a result, and half-broken machines. [`CORRECTIONS`] writes that into the CIB before each plan, and
//! [`Cluster::corrected_copy`] adds what only holds for one run of the engine.

use std::borrow::Cow;

use lockstep_engine::assign::COUNTS_PRIMARIES;
use lockstep_engine::graph::GraphAction;
use lockstep_engine::parse::{Document, SharedText};
use lockstep_engine::time::Timestamp;

use super::containers::ban_own_containers;
use super::handed_back::mark_left_alone;
use super::removed_clones::hide_removed_in_maintenance;
use super::shut_out;
use super::unsteady::lift_restrictions;
use crate::cluster::cib::Cib;
use crate::cluster::event::What;
use crate::cluster::fencing::access::doubt_unfencing_after_open_fencings;
use crate::cluster::nodes::cure_policy::CurePolicy;
use crate::cluster::nodes::failing::{avoid_failures, expire_failures};
use crate::cluster::nodes::retries::retry_failed_starts;
use crate::cluster::nodes::succession::prefer_replicas;
use crate::cluster::nodes::unanswered::{forget_answered, forgive_unanswered};
use crate::cluster::nodes::unfit::{avoid_faults, lift_bans};
use crate::cluster::plan::carried::Carried;
use crate::cluster::plan::policy::Planned;
use crate::cluster::{Cluster, status};
use crate::completion;
use crate::orders::Remains;

/// A plan that is being made.
pub(in crate::cluster) struct NextPlan<'a> {
    pub(in crate::cluster) number: u64,
    pub(in crate::cluster) now: Timestamp,
    /// The actions that come before the engine's graph.
    pub(in crate::cluster) carried: Vec<Carried>,
    pub(in crate::cluster) news: &'a mut Vec<What>,
}

impl NextPlan<'_> {
    pub(super) fn put_first(&mut self, actions: impl IntoIterator<Item = GraphAction>) {
        self.carried.extend(actions.into_iter().map(|it| Carried::ahead_of(self.number, it)));
    }
}

type Correction = fn(&mut Cluster, &mut NextPlan<'_>);

/// The corrections that stay in the replicated CIB, in their order.
const CORRECTIONS: [Correction; 19] = [
    // Some agents cannot work without an option that a configuration may lack.
    |cluster, _| completion::add_options(&mut cluster.cib.xml),
    // The result of a fencing may be lost with its executor, although the device has taken the node's storage.
    |cluster, _| doubt_unfencing_after_open_fencings(&mut cluster.cib, &cluster.plans),
    // No plan probes a deleted resource on the target of its migration.
    |cluster, _| cluster.suspect_removed_arrivals(),
    // The engine does not fence a lost node that has the attribute `shutdown` or `terminate`.
    |cluster, _| cluster.nodes.hide_excuses_of_lost_nodes(&mut cluster.cib),
    // The engine would promote an instance beside a primary that it may not demote.
    |cluster, _| count_all_primaries(&mut cluster.cib),
    // The log outlasts a site, and its tickets must not.
    |cluster, plan| cluster.pass_tickets_on(plan.news),
    // No probe finds that a guest has left the host of its connection.
    |cluster, _| cluster.nodes.drop_stale_connections(&mut cluster.cib),
    // The engine takes a deleted guest for an ordinary remote node, and for online.
    |cluster, _| cluster.forget_deleted_guests(),
    // A connection can end without a stop, and its failure must not expire before the fencing.
    |cluster, plan| cluster.settle_connections(plan.news),
    // A node that was fenced during a migration can send nothing more once it is back or removed.
    |cluster, plan| cluster.migrations.settle_senders(&mut cluster.cib, &cluster.nodes, plan.news),
    // No plan probes a deleted resource, so one that may run has to be stopped.
    |cluster, _| cluster.suspect_unasked(),
    // A failure must not expire while its stop waits for other actions.
    |cluster, plan| cluster.renew_unhandled(plan.now, &plan.carried),
    // The engine would wait for a removed node, or fence it again.
    |cluster, _| cluster.nodes.show_removed_as_down(&mut cluster.cib),
    // A cleanup may have erased the services that a node has left running.
    |cluster, _| cluster.show_all_parked_services(),
    // Where probes are forbidden, the engine takes a service of unknown state for stopped.
    |cluster, plan| cluster.assume_unprobed_run(plan.now),
    // The engine knows neither half-broken nodes, nor that a failure on every node has its cause outside.
    |cluster, plan| cluster.avoid_sick_nodes(plan.now),
    // An operator may start an unmanaged service where no monitor looks for it.
    |cluster, plan| mark_left_alone(&mut cluster.cib, plan.now),
    // A service that can migrate may run elsewhere, so it is looked for before its recovery.
    |cluster, plan| plan.put_first(cluster.inquire(plan.now, &plan.carried)),
    // The engine only sees half a migration if its target is a member. Earlier inquiries may be outdated.
    |cluster, plan| {
        cluster.show_unfinished_arrivals(&plan.carried);
        cluster.migrations.retire_marks(&mut cluster.cib, &cluster.plans, plan.now);
    },
];

impl Cluster {
    pub(in crate::cluster) fn correct_state(&mut self, plan: &mut NextPlan<'_>) {
        for correct in CORRECTIONS {
            correct(self, plan);
        }
    }

    /// Returns the engine's input, and its plan.
    pub(super) fn run_engine(
        &mut self,
        plan: &mut NextPlan<'_>,
    ) -> (SharedText, Result<Planned, String>) {
        let (unfencings, suspects) = (self.failed_unfencings(), self.unreached_suspects());
        let copy = self.corrected_copy(&suspects, &unfencings, plan.now);
        let input = copy.as_ref().unwrap_or(&self.cib.xml);
        let result =
            (self.plans.inputs.share(input), self.cib.policy.plan(input, plan.number, plan.now));
        self.plans.new_input = Some(copy.unwrap_or_else(|| self.cib.xml.clone()));
        for unfencing in unfencings {
            if plan.carried.iter().all(|it| it.action().key != unfencing.key) {
                plan.put_first([unfencing]);
            }
        }
        result
    }

    /// A copy of the CIB with the corrections that only hold for one plan; `None` if there are none.
    ///
    /// 1. Services of unknown state count as running where no probe reaches them.
    /// 2. Deleted resources are left out on nodes in maintenance, so that their other instances stop.
    /// 3. Nodes that cannot be unfenced are left out, because all starts would wait for them. The plan tries again.
    /// 4. No bundle is placed in its own containers.
    /// 5. A failed primary that would come back empty gives way to a replica.
    ///
    /// Before these, a migration from Pacemaker keeps the cluster in maintenance.
    fn corrected_copy(
        &self,
        suspects: &[(String, String, Remains)],
        unfencings: &[GraphAction],
        now: Timestamp,
    ) -> Option<Document> {
        let mut cib = status::pacemaker::in_force(Cow::Borrowed(&self.cib.xml));
        for (node, name, service) in suspects {
            self.assume_running(cib.to_mut(), node, name, service);
        }
        hide_removed_in_maintenance(&mut cib, now);
        shut_out::hide(&mut cib, &self.shut_out(unfencings));
        ban_own_containers(&mut cib, &self.nodes.remote);
        prefer_replicas(&mut cib, &*self.cib.policy, now);
        match cib {
            Cow::Owned(copy) => Some(copy),
            Cow::Borrowed(_) => None,
        }
    }

    /// Keeps services off the nodes that are bad for them, as far as they can do without these.
    fn avoid_sick_nodes(&mut self, now: Timestamp) {
        lift_bans(&mut self.cib.xml);
        let unanswered = forgive_unanswered(&mut self.cib);
        let emptied = lift_restrictions(&mut self.cib);
        forget_answered(&mut self.cib, &unanswered);
        // Failures come first, so that no node is emptied onto one on which its services keep failing.
        let expiries = avoid_failures(&mut self.cib, now);
        if CurePolicy::of(&self.cib) == CurePolicy::Act {
            self.avoid_marked_nodes(&emptied, now);
        }
        // An operator may have started a failed service by hand, and has not asked for this attempt.
        let retried = expire_failures(&mut self.cib, &expiries, now);
        for service in [retried, retry_failed_starts(&mut self.cib, now)].concat() {
            self.migrations.doubt_absence(&self.plans, &service);
        }
        if CurePolicy::of(&self.cib) == CurePolicy::Act {
            avoid_faults(&mut self.cib, now);
        }
    }
}

/// Lets the engine count every primary that it may not demote.
fn count_all_primaries(cib: &mut Cib) {
    let states = status::states(cib).map(|(_, state)| state);
    let unmarked = states.filter(|state| cib.attr(*state, COUNTS_PRIMARIES).is_none());
    for state in Vec::from_iter(unmarked) {
        cib.xml.set_attr(state, COUNTS_PRIMARIES, "true");
    }
}
