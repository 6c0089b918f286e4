//! Applies the events of a node's [life], and writes what follows from them.
//!
//! A node's record and its `node_state` are outputs: the engine and the tools read them. Only two inputs of
//! [`life::next`] come from the CIB: whether the node is idle, and whether it would be fenced.

use std::borrow::Cow;

use lockstep_engine::value::boolean;

use super::old_log::Sighting;
use super::{hidden_attributes, unsteady};
use crate::cluster::command::{Command, NodeNews};
use crate::cluster::event::What;
use crate::cluster::levels::feature::Feature;
use crate::cluster::life::{self, Event, Hello, Life, Phase, Proof, Target};
use crate::cluster::plans::policy::Reached;
use crate::cluster::plans::transition::Transition;
use crate::cluster::probes::unasked::may_run;
use crate::cluster::{Cluster, NodeRecord, Refusal, attributes, status};
use crate::orders::tenure::{Services, SignOff, Tenant};

impl From<life::Refusal> for Refusal {
    fn from(_: life::Refusal) -> Self {
        Self::Superseded
    }
}

impl Cluster {
    /// The life of a node; `None` if it has never joined.
    #[doc(hidden)]
    pub fn life(&self, node: &str) -> Option<Cow<'_, Life>> {
        if self.has_lives() {
            self.lives.get(node).map(Cow::Borrowed)
        } else {
            self.derive_life(node).map(Cow::Owned)
        }
    }

    /// Whether a service may be running on a node.
    #[doc(hidden)]
    pub fn may_run_services(&self, node: &str) -> bool {
        self.life(node).is_some_and(|life| life.phase.may_run_services())
            || self.is_distrusted(node)
    }

    /// Whether a service could run twice if a new machine joined under this name.
    #[doc(hidden)]
    pub fn is_name_in_use(&self, node: &str) -> bool {
        let is_kept =
            self.life(node).is_some_and(|life| life.keeps_name()) || self.is_distrusted(node);
        is_kept && self.guards_name(node)
            || self.was_removed_cut_off(node) && self.is_fencing_enabled()
    }

    /// A name in use that differs from this one only in case. The engine and fence devices take both for one node.
    #[doc(hidden)]
    pub fn other_spelling(&self, node: &str) -> Option<String> {
        let removed = self.additions.removals.keys().filter(|name| self.was_removed_cut_off(name));
        let mut names = self.nodes.keys().chain(removed);
        names.find(|name| *name != node && name.eq_ignore_ascii_case(node)).cloned()
    }

    /// Whether a node has last joined from another machine than this one.
    #[doc(hidden)]
    pub fn has_other_machine(&self, node: &str, machine: u64) -> bool {
        let tenure = self.lives.get(node).and_then(|life| life.tenant.tenure);
        tenure.is_some_and(|tenure| tenure.machine != machine)
    }

    /// Whether a node that may run services keeps its name and its place in the configuration until it is fenced.
    #[doc(hidden)]
    pub fn is_guarded(&self, node: &str) -> bool {
        let is_ours = match self.derived.remote_nodes.get(node) {
            None => !status::is_remote_state(&self.cib, node),
            // Unmanaged services outlast the connection.
            Some(Reached::Remote) => status::has_connection(&self.cib, node) || !self.is_idle(node),
            // The cluster itself stops such a machine.
            Some(Reached::Guest | Reached::Container) => false,
        };
        self.configured && self.is_fencing_enabled() && is_ours
    }

    /// A fenced remote node has neither a connection nor a history, but may still run.
    fn guards_name(&self, node: &str) -> bool {
        self.is_guarded(node) || self.is_cut_off(node) && self.is_fencing_enabled()
    }

    pub(super) fn is_cut_off(&self, node: &str) -> bool {
        self.lives.get(node).is_some_and(|life| life.is_cut_off)
    }

    pub(crate) fn is_fencing_enabled(&self) -> bool {
        status::option(&self.cib, "fencing-enabled").and_then(boolean) != Some(false)
    }

    /// Why an executor would be refused now. An executor that has joined is refused as late.
    pub(crate) fn refusal_of(
        &self,
        node: &str,
        tenant: Tenant,
        has_services: bool,
    ) -> Option<life::Refusal> {
        let life = self.life(node);
        let refusal = life::next(life.as_deref(), &self.hello(node, tenant, has_services)).err()?;
        // The released levels take each process with the node's journal for the node.
        let is_other = life.is_some_and(|life| life.tenant.journal != tenant.journal);
        (self.has_lives() || is_other || refusal != life::Refusal::NameIsTaken).then_some(refusal)
    }

    /// Whether an executor runs in the boot, and with the journal, with which its node has last joined.
    pub(crate) fn is_same_boot(&self, node: &str, tenant: Tenant) -> bool {
        let boot = |it: Tenant| it.tenure.map(|tenure| (it.journal, tenure.machine, tenure.boot));
        let known = self.lives.get(node).and_then(|life| boot(life.tenant));
        known.is_some() && known == boot(tenant)
    }

    /// The command for an operator's confirmation that a node is down. It does not apply to a later tenure.
    #[doc(hidden)]
    pub fn confirmation(&self, node: String) -> Command {
        match self.lives.get(&node).map(|life| life.tenant.process) {
            Some(process) => Command::Life { node, news: NodeNews::ConfirmedDown { process } },
            None => Command::ConfirmFenced { node },
        }
    }

    pub(crate) fn has_lives(&self) -> bool {
        Feature::HasLives.is_in(self.versions.level())
    }

    fn hello(&self, node: &str, tenant: Tenant, has_services: bool) -> Event {
        let is_guarded = self.guards_name(node);
        let is_idle = self.is_idle(node);
        Event::Hello(Hello { tenant, has_services, is_idle, plan: self.planned, is_guarded })
    }

    /// The only place that changes a life. Returns the previous one, and the new one.
    fn live(&mut self, node: &str, event: &Event) -> Result<(Option<Life>, Life), life::Refusal> {
        let life = life::next(self.lives.get(node), event)?;
        if let Some(record) = self.nodes.get_mut(node) {
            record.online = life.phase == Phase::Up;
        }
        if matches!(event, Event::Hello(_) | Event::Silence { .. }) {
            self.ledger.doubt_node(node);
        }
        Ok((self.lives.insert(node.to_owned(), life.clone()), life))
    }

    pub(in crate::cluster) fn hear_of_node(
        &mut self,
        node: String,
        what: NodeNews,
        news: &mut Vec<What>,
    ) -> Result<(), Refusal> {
        match what {
            _ if !self.has_lives() => Err(Refusal::Superseded),
            NodeNews::Hello { tenant, acknowledged, services } => {
                self.join(node, tenant, acknowledged, &services, news)
            }
            NodeNews::SignOff(sign_off) => self.sign_off(&node, &sign_off, news),
            NodeNews::Spare { tenant, spared } => {
                self.live(&node, &Event::Spare { tenant, spared })?;
                Ok(())
            }
            NodeNews::Located { process, machine } => {
                self.live(&node, &Event::Located { process, machine })?;
                Ok(())
            }
            NodeNews::ConfirmedDown { process } => self.confirm_down(node, Some(process), news),
            NodeNews::Ahead { tenant, progress, services } => {
                self.catch_up_with(&node, tenant, progress, &services, news)
            }
            NodeNews::Misnumbered { process, report } => {
                self.misnumbered_report(&node, process, report, news)
            }
            NodeNews::Differs { process, services } => {
                self.probe_differences(&node, process, &services, news)
            }
            NodeNews::WentOnByForce => self.note_force(&node, news),
            NodeNews::Unseen { process } => self.doubt_absence(&node, process, news),
        }
    }

    pub(in crate::cluster) fn join(
        &mut self,
        node: String,
        tenant: Tenant,
        acknowledged: u64,
        services: &Services,
        news: &mut Vec<What>,
    ) -> Result<(), Refusal> {
        if self.is_removed(&node) || self.is_held(&node) {
            return Err(Refusal::Superseded);
        }
        let (was_off, is_same_boot) = (self.is_off(&node), self.is_same_boot(&node, tenant));
        let (before, life) = self.live(&node, &self.hello(&node, tenant, !services.is_empty()))?;
        let was_up = before.as_ref().is_some_and(|before| before.phase == Phase::Up);
        let is_new_process = before.as_ref().is_none_or(|it| it.tenant.process != tenant.process);
        if was_up && !is_new_process {
            // It has joined before the group knew of tenures.
            self.suspect_unknown(&node, services, news);
            return Ok(());
        }
        if !self.is_remote(&node) {
            self.sight(&node, if is_same_boot { Sighting::Other } else { Sighting::Booted });
        }
        let is_new_tenure = before.is_none_or(|before| before.count != life.count);
        self.list_node(&node, tenant, acknowledged, news);
        if is_new_tenure {
            self.follow_new_tenure(&node, is_same_boot, services);
            self.begin_tenure(&node, services, news);
        } else if is_new_process {
            status::recurring::forget_all(&mut self.cib, &node);
        }
        if tenant.tenure.is_some() {
            self.follow_greeting(&node, services);
        }
        if !is_new_tenure && !was_up && tenant.tenure.is_some() {
            self.settle_marks(&node, services);
        }
        if is_new_tenure || !was_up {
            self.show_arrival(&node, is_new_tenure);
            self.forgive_starts(&node, news);
        }
        // A remote node without a connection is not part of any plan. The next one may connect to it.
        if !self.is_remote(&node) || is_new_process && self.connection(&node).is_some() {
            self.interrupt(&format!("node {node} came up"), news);
            if is_new_tenure {
                self.give_up_on(&node, news);
            }
        } else if self.connection(&node).is_none()
            && (was_off || self.transition.as_ref().is_none_or(Transition::is_over))
        {
            self.interrupt(&format!("node {node} came up"), news);
        }
        news.push(What::NodeUp { node });
        Ok(())
    }

    /// Marks the services of an executor whose histories an earlier level has lost.
    fn suspect_unknown(&mut self, node: &str, services: &Services, news: &mut Vec<What>) {
        for (resource, service) in services {
            if status::history_or_trace(&self.cib, node, resource).is_none() {
                status::suspect(&mut self.cib, node, resource, &service.agent);
                self.interrupt(&format!("{resource} may run on {node}"), news);
            }
        }
    }

    /// Gives a node that joins its place in the configuration, and its record.
    fn list_node(&mut self, node: &str, tenant: Tenant, acknowledged: u64, news: &mut Vec<What>) {
        // An earlier level may have left some.
        status::forget_unlisted(&mut self.cib);
        let (id, is_new) = if self.is_remote(node) {
            (node.to_owned(), false)
        } else {
            status::ensure_node(&mut self.cib, node)
        };
        if is_new {
            self.configuration_changed(news);
        }
        // Reports of one journal are numbered across restarts of its executor.
        let known = self.nodes.get(node).filter(|known| known.journal == tenant.journal);
        let applied = known.map_or(acknowledged, |known| known.applied);
        if known.is_none() {
            self.latest_services.insert(node.to_owned(), acknowledged);
        }
        let (journal, incarnation) = (tenant.journal, tenant.process);
        let record = NodeRecord { id, journal, incarnation, applied, online: true };
        self.nodes.insert(node.to_owned(), record);
    }

    /// Forgets what the last tenure did, so that the node is probed.
    fn begin_tenure(&mut self, node: &str, services: &Services, news: &mut Vec<What>) {
        self.count_restart(node);
        self.reset_tickets_of(node);
        self.before_forgetting(node, news);
        let locks = self.locks_on(node);
        let mut kept = Vec::from_iter(self.remote_names().cloned());
        kept.retain(|connection| self.connects_into(connection, services));
        status::forget_node_but(&mut self.cib, node, &kept);
        self.restore_locks(node, locks);
        for (resource, service) in services {
            status::suspect(&mut self.cib, node, resource, &service.agent);
        }
    }

    fn show_arrival(&mut self, node: &str, is_new_tenure: bool) {
        if !self.is_remote(node) {
            status::node_joined(&mut self.cib, &self.nodes[node].id, node, self.clock, false);
        } else if Feature::ForgetsFormerGuests.is_in(self.versions.level()) {
            self.show_as_remote(node);
        }
        attributes::take_back(&mut self.cib, node, !is_new_tenure);
        attributes::show_excuses(&mut self.cib, node);
        hidden_attributes::forget(&mut self.cib, node);
        self.show_request_to_engine(node);
        self.fencing_failures.remove(node);
    }

    /// Applies [`Command::NodeLost`].
    pub(in crate::cluster) fn lose(
        &mut self,
        node: &str,
        process: u64,
        is_in_order: bool,
        news: &mut Vec<What>,
    ) -> Result<(), Refusal> {
        let life = self.lives.get(node).ok_or_else(|| Refusal::UnknownNode(node.to_owned()))?;
        if is_in_order {
            let tenant = Tenant { process, tenure: None, ..life.tenant };
            return self.sign_off(node, &SignOff::without_services(tenant), news);
        }
        self.live(node, &Event::Silence { process })?;
        self.suspect_open_starts(node);
        self.show_absence(node, false, news);
        Ok(())
    }

    fn sign_off(
        &mut self,
        node: &str,
        said: &SignOff,
        news: &mut Vec<What>,
    ) -> Result<(), Refusal> {
        let mut services = self.known_services(node);
        if said.tenant.tenure.is_none() {
            // An executor of an earlier release does not say what it leaves behind.
            services.extend(self.doubtful_services(node));
        }
        services.retain(|resource, _| !said.stopped.contains(resource));
        services.extend(said.running.clone());
        let (_, life) = self.live(node, &Event::SignOff { tenant: said.tenant, services })?;
        self.follow_sign_off(node, &life.phase);
        let was_in_use = self.shows_activity(node);
        self.forget_stopped(node, &said.stopped);
        // An operator shuts such a machine down in order to repair it.
        unsteady::remember(&mut self.cib, node, false);
        self.show_absence(node, true, news);
        // In maintenance, the plan for the shutdown has left fence devices and failed services where they were.
        if was_in_use {
            self.interrupt(&format!("node {node} left"), news);
        }
        Ok(())
    }

    /// Whether any resource may be active on a node, according to its history.
    fn shows_activity(&self, node: &str) -> bool {
        let state = status::find_state(&self.cib, node).into_iter();
        let mut histories = state.flat_map(|state| status::histories(&self.cib, state));
        histories.any(|(_, history)| may_run(&self.cib, history, self.versions.level()))
    }

    fn show_absence(&mut self, node: &str, clean: bool, news: &mut Vec<What>) {
        hidden_attributes::forget(&mut self.cib, node);
        news.push(What::NodeLost { node: node.to_owned(), clean });
        self.note_open_migrations(node);
        if let Some(reached) = self.derived.remote_nodes.get(node) {
            // A virtual machine restarts for that, so it gets time until its connection is checked again. A container
            // only lives as long as its executor.
            if *reached != Reached::Guest {
                self.connection_lost(node, news);
            }
            self.end_leaving(node, news);
            self.leave_out_if_off(node, news);
            return self.give_up_on(node, news);
        }
        if self.was_remote(node) {
            return self.give_up_on(node, news);
        }
        if clean {
            self.show_departure(node);
        } else {
            attributes::put_aside(&mut self.cib, node);
            status::node_is_gone(&mut self.cib, &self.nodes[node].id, node, false);
        }
        status::bump(&mut self.cib, "num_updates");
        let is_parked = clean && self.may_run_services(node);
        if !clean || is_parked || !self.leaves_as_planned(node) {
            self.interrupt(
                &format!("node {node} {}", if clean { "left" } else { "was lost" }),
                news,
            );
        }
    }

    /// Shows a node as gone in order. Its promises have ended, and the services that it has left behind are active.
    fn show_departure(&mut self, node: &str) {
        attributes::take_back(&mut self.cib, node, false);
        status::node_is_gone(&mut self.cib, &self.nodes[node].id, node, true);
        status::mark_departure(&mut self.cib, node);
        self.show_parked_services(node);
    }

    /// Applies a successful fencing, by its report; an operator's confirmation has none. An error says why it does not
    /// prove that nothing runs there.
    pub(in crate::cluster) fn fence(
        &mut self,
        node: &str,
        target: Target,
        report: Option<&str>,
        news: &mut Vec<What>,
    ) -> Result<(), NotFenced> {
        let proof = report.map_or(Proof::Operator, |report| self.proof_of(node, report));
        let phase = match self.live(node, &Event::Fenced { target, proof }) {
            Ok((_, life)) => life.phase,
            Err(_) if !self.lives.contains_key(node) => Phase::Fenced,
            Err(life::Refusal::IsUp) => return Err(NotFenced::IsUp),
            Err(_) => return Err(NotFenced::Late),
        };
        self.log_age.trust(node);
        let report = report.filter(|_| proof != Proof::Watchdog);
        self.follow_fencing(node, target, report, &phase);
        if self.note_sender(node, report, news) {
            self.interrupt(&format!("{node} is off, and sends no more services"), news);
        }
        self.is_fenced(node, "off", news);
        let Phase::Parked(services) = phase else {
            return Ok(());
        };
        self.show_departure(node);
        Err(NotFenced::Parked(services.into_keys().collect()))
    }
}

/// Why a node does not count as fenced.
#[derive(Debug)]
pub(in crate::cluster) enum NotFenced {
    /// The fencing was meant for an earlier tenure.
    Late,
    IsUp,
    /// These services may still run there.
    Parked(Vec<String>),
}
