//! Decides which log stays, if both controllers of a pair without fencing have gone on alone.
//!
//! The higher version of the configuration wins, as under Pacemaker, and then the name that sorts first. Each controller
//! compares its present version with one that the other has had. Versions only rise, so they never both give way.

use std::cmp::Reverse;
use std::collections::BTreeSet;

use lockstep_base::moment::Moment;
use serde::{Deserialize, Serialize};

use crate::controller::Controller;

/// The state of a controller that has taken over without fencing.
#[derive(Debug)]
pub(super) struct Apart {
    /// The index of the take-over in the log.
    index: u64,
    /// Earlier reports describe the group from before.
    since_ms: u64,
    /// Whether this process has applied its whole log. That stays true while two leaders outbid each other's terms.
    has_led: bool,
}

/// What the leader of one or two voters reports about its log.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub(super) struct Reign {
    voters: BTreeSet<String>,
    /// A leader that is not apart never gives way.
    is_apart: bool,
    /// `admin_epoch` and `epoch`.
    version: (u64, u64),
}

/// This controller has to give up its log for that of another one.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Defeat {
    /// The node of that controller.
    pub winner: String,
    /// Whether operators have changed the configuration here since the take-over.
    pub has_changes: bool,
}

impl Reign {
    fn rank<'a>(&self, node: &'a str) -> impl Ord + use<'a> {
        (!self.is_apart, self.version, Reverse(node))
    }
}

impl Controller {
    pub(in crate::controller) fn set_apart(&mut self, since: Option<u64>, now: Moment) {
        let is_own = self.cluster.versions().is_voter(self.settings.id);
        let apart = |index| Apart { index, since_ms: now.monotonic_ms, has_led: false };
        self.observations.apart = since.filter(|_| is_own).map(apart);
    }

    /// Whether this controller is apart, and the other one follows it. A later term is then of a log that is gone.
    pub(in crate::controller) fn has_won(&self) -> bool {
        let seen = &self.observations;
        seen.apart.as_ref().is_some_and(|apart| {
            let mut later = seen.others.values().filter(|(_, at_ms)| *at_ms > apart.since_ms);
            later.any(|(report, _)| !report.leads && report.reign.is_none())
        })
    }

    /// What this controller has to report now.
    pub(super) fn reign(&mut self) -> Option<Reign> {
        let (is_in_charge, epoch) = (self.is_in_charge(), self.cluster.epoch());
        let version = (epoch.admin, epoch.epoch);
        let Some(apart) = &mut self.observations.apart else {
            let voters = &self.voting_nodes;
            return (is_in_charge && (1..=2).contains(&voters.len())).then(|| Reign {
                voters: voters.clone(),
                is_apart: false,
                version,
            });
        };
        apart.has_led |= is_in_charge;
        let voters = self.own.node.iter().cloned().collect();
        apart.has_led.then_some(Reign { voters, is_apart: true, version })
    }

    /// Whether this controller has met a rival whose log wins. The shell then starts it again without a log. That
    /// would end a departure, so a leaving controller meets its rival at its next start.
    pub fn defeat(&self) -> Option<Defeat> {
        let seen = &self.observations;
        let apart = seen.apart.as_ref().filter(|apart| apart.has_led && self.leaving.is_none())?;
        let (node, own) = (&seen.own.node, seen.own.reign.as_ref()?);
        let (winner, _) = seen.others.iter().find(|(other, (report, at_ms))| {
            let wins = |it: &Reign| !it.voters.contains(node) && it.rank(other) > own.rank(node);
            *at_ms > apart.since_ms && report.reign.as_ref().is_some_and(wins)
        })?;
        let mut changes = self.cluster.changelog().iter();
        let has_changes = changes.any(|it| it.index > apart.index && !it.is_by_agent());
        Some(Defeat { winner: winner.clone(), has_changes })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::cluster::command::{Command, Lifetime};
    use crate::controller::Input;
    use crate::controller::health::Health;
    use crate::controller::testing::Sim;

    const CIB: &str = r#"<cib validate-with="pacemaker-4.0"><configuration><crm_config/>
        <nodes><node id="1" uname="n1"/></nodes><resources/><constraints/></configuration></cib>"#;

    /// The only voter, n1.
    fn alone() -> Sim {
        let mut sim = Sim::machines(1);
        sim.commit(Command::ReplaceConfig { expected: None, cib: CIB.into() });
        sim.run(1_000);
        sim
    }

    fn take_over(sim: &mut Sim) {
        let index = sim.controller(0).cluster().index();
        sim.deliver(0, Input::Members { index, voters: [1].into() });
        sim.deliver(0, Input::Apart { since: Some(index) });
        sim.run(200);
    }

    fn hear(sim: &mut Sim, node: &str, reign: Reign) -> Option<Defeat> {
        let report = Health { node: node.into(), reign: Some(reign), ..Health::default() };
        sim.deliver(0, Input::Health(Box::new(report)));
        sim.controller(0).defeat()
    }

    /// Another controller that is apart, and this many changes ahead.
    fn rival(sim: &Sim, ahead: i64) -> Reign {
        let epoch = sim.controller(0).cluster().epoch();
        let version = (epoch.admin, epoch.epoch.saturating_add_signed(ahead));
        Reign { voters: BTreeSet::new(), is_apart: true, version }
    }

    #[test]
    fn the_higher_version_wins_and_then_the_first_name() {
        let cases = [("n2", 1, true), ("n2", 0, false), ("n0", 0, true), ("n0", -1, false)];
        for (other, ahead, wins) in cases {
            let mut sim = alone();
            take_over(&mut sim);
            let reign = rival(&sim, ahead);
            let defeat = wins.then(|| Defeat { winner: other.into(), has_changes: false });
            assert_eq!(hear(&mut sim, other, reign), defeat, "{other} {ahead}");
        }
    }

    #[test]
    fn a_controller_has_won_once_its_rival_has_no_log_of_its_own() {
        let mut sim = alone();
        take_over(&mut sim);
        let reign = rival(&sim, -1);
        hear(&mut sim, "n2", reign);
        assert!(!sim.controller(0).has_won());
        sim.deliver(0, Input::Health(Box::new(Health { node: "n2".into(), ..Health::default() })));
        assert!(sim.controller(0).has_won());
    }

    #[test]
    fn changes_since_the_take_over_are_named() {
        let mut sim = alone();
        take_over(&mut sim);
        let (node, name, value) = ("n1".into(), "rack".into(), Some("1".into()));
        sim.commit(Command::SetAttribute { node, name, value, lifetime: Lifetime::Permanent });
        let reign = rival(&sim, 1);
        assert!(hear(&mut sim, "n2", reign).expect("it gives way").has_changes);
    }

    #[test]
    fn neither_an_earlier_report_nor_a_leader_of_the_former_pair_wins() {
        let mut sim = alone();
        let reign = rival(&sim, 1);
        assert_eq!(hear(&mut sim, "n2", reign.clone()), None);
        take_over(&mut sim);
        assert_eq!(sim.controller(0).defeat(), None);
        let voters = ["n1".to_owned(), "n2".to_owned()].into();
        assert_eq!(hear(&mut sim, "n2", Reign { voters, is_apart: false, ..reign }), None);
    }
}
