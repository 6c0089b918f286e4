//! Switches the improvements on or off in a settled cluster.

use std::collections::{BTreeMap, BTreeSet};

use lockstep_daemon::host::executor::Input;
use lockstep_engine::graph::GraphAction;
use lockstep_engine::parse::{Document, Limits};
use lockstep_engine::time::Timestamp;
use lockstep_model::cluster::command::Command;
use lockstep_model::cluster::nodes::cure_policy::CurePolicy;
use lockstep_model::cluster::plan::policy::{ActionResult, Planned, Policy, Reached};
use lockstep_model::cluster::plan::prospects::Prospects;
use lockstep_model::edit;

use super::story::Story;
use super::subjects::Subject;
use crate::world::World;

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) enum Improvements {
    #[default]
    With,
    Without,
}

/// One of the two runs of a story.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Side {
    pub(super) improvements: Improvements,
    /// The only improvement that is switched. Without one, all that act in any cluster are.
    pub(super) subject: Option<Subject>,
}

impl Side {
    /// The state of the improvements that act in any cluster.
    pub(super) fn general(self) -> Improvements {
        if self.subject.is_some() { Improvements::With } else { self.improvements }
    }

    pub(super) fn lacks(self, subject: Subject) -> bool {
        self.subject == Some(subject) && self.improvements == Improvements::Without
    }
}

impl World {
    /// Replaces the configuration by one with the product's timeouts, and with or without the improvements.
    pub(super) fn switch(&mut self, side: Side, story: &Story) {
        let improvements = side.general();
        let xml = self.configuration.to_xml();
        let mut cib = Document::parse(xml.as_bytes(), &Limits::default()).expect("it is XML");
        edit::option::unset(&mut cib, "cluster-recheck-interval");
        // The defaults only count as those of a new cluster in the set that it creates.
        edit::section(&cib, "rsc_defaults").into_iter().for_each(|section| cib.remove(section));
        let stickiness = self.configuration.stickiness.to_string();
        edit::defaults::set(&mut cib, "resource-stickiness", &stickiness);
        for element in Vec::from_iter(cib.descendants(cib.root())) {
            match cib.attr(element, "name") {
                Some("start" | "stop") => cib.set_attr(element, "timeout", "20s"),
                Some("lockstep-exact-status") if improvements == Improvements::Without => {
                    cib.set_attr(element, "value", "false");
                }
                _ => {}
            }
        }
        match improvements {
            Improvements::With => {
                edit::defaults::preset_failures(&mut cib);
                self.conditions().has_quick_monitors = true;
                self.conditions().has_health_checks = story.has_health_checks;
            }
            Improvements::Without => edit::option::set(&mut cib, CurePolicy::OPTION, "warn"),
        }
        if let Some(subject) = side.subject {
            subject.switch(side.improvements, &mut cib);
            for advice in subject.advice(side.improvements, self) {
                self.executor_takes(0, Input::Advised(advice));
            }
        }
        self.insist_on(Command::ReplaceConfig { expected: None, cib: cib.to_xml().into_bytes() });
    }

    /// Lets the plans of all present controllers wait for running actions.
    pub(super) fn forgo_overtaking(&mut self) {
        let controllers = self.machines.iter_mut().filter_map(|it| it.controller.as_mut());
        controllers.for_each(|controller| controller.core.forgo_overtaking());
    }

    pub(crate) fn with_switches(&self, policy: Box<dyn Policy>) -> Box<dyn Policy> {
        match &self.conditions {
            Some(conditions) => Box::new(Switched { own: policy, side: conditions.side }),
            None => policy,
        }
    }
}

/// An engine that gives no reason for follow-ups and inquiries while the cures only warn. That switch is in the
/// configuration, so a controller that reads its log again decides as before.
struct Switched {
    own: Box<dyn Policy>,
    side: Side,
}

#[deny(clippy::missing_trait_methods)]
impl Policy for Switched {
    fn comes_to_rest(&self, cib: &Document, now: Timestamp) -> bool {
        CurePolicy::of(cib) == CurePolicy::Act && self.own.comes_to_rest(cib, now)
    }

    fn migratable(&self, cib: &Document) -> BTreeSet<String> {
        match CurePolicy::of(cib) {
            CurePolicy::Act => self.own.migratable(cib),
            CurePolicy::Warn => BTreeSet::new(),
        }
    }

    fn plan(&self, cib: &Document, transition: u64, now: Timestamp) -> Result<Planned, String> {
        // Only a retirement asks how everything would stop. Without an answer, the leader follows the plan alone.
        if self.side.lacks(Subject::Retirement)
            && edit::option::get(cib, "stop-all-resources").is_some()
        {
            return Err("retirement is switched off".to_owned());
        }
        self.own.plan(cib, transition, now)
    }

    fn record(&self, cib: &mut Document, action: &GraphAction, result: &ActionResult) {
        self.own.record(cib, action, result);
    }

    fn record_fencing(&self, cib: &mut Document, node: &str, operation: &str) {
        self.own.record_fencing(cib, node, operation);
    }

    fn remote_nodes(&self, cib: &Document) -> BTreeMap<String, Reached> {
        self.own.remote_nodes(cib)
    }

    fn ample_nodes(
        &self,
        cib: &Document,
        now: Timestamp,
        arrivals: &BTreeSet<(&str, &str)>,
    ) -> BTreeSet<String> {
        self.own.ample_nodes(cib, now, arrivals)
    }

    fn independent_clones(&self, cib: &Document, now: Timestamp) -> BTreeSet<String> {
        self.own.independent_clones(cib, now)
    }

    fn prospects(&self, cib: &Document, now: Timestamp) -> Prospects {
        self.own.prospects(cib, now)
    }
}
