//! The reserve of a cluster: whether it survives the loss of any one machine.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use lockstep_engine::config::PlacementStrategy;
use lockstep_engine::parse::{Document, ElementId};
use lockstep_engine::rearrange::{Goal, Migration, rearrange};
use lockstep_engine::time::Timestamp;
use lockstep_engine::{Severity, constraint};
use lockstep_model::cluster::plan::policy::guarded;
use lockstep_model::cluster::status;
use lockstep_model::command_line::CommandLine;
use lockstep_model::controller::fencing::NO_OPERATOR;
use lockstep_model::edit;

use super::{Baseline, DrillError, listed};
use crate::analysis::problems::Problem;
use crate::analysis::problems::capacity::{BALANCE, migrations_text};
use crate::api::types::{Drill, DrillConditions, DrillKind, LostService, MachineReserve, Reserve};

/// Processor time for the drills before a change, if they can only lead to a warning.
pub const PATIENCE: Duration = Duration::from_secs(3);

const SURVIVES: &str = "survives the loss of any one machine";

/// The cluster option `drill-policy`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum DrillPolicy {
    /// Drills are played only on request.
    Off,
    Warn,
    /// A change that reduces the reserve needs `--force`.
    Refuse,
}

impl DrillPolicy {
    pub fn of(cib: &Document) -> Self {
        match status::option(cib, "drill-policy").map(str::to_ascii_lowercase).as_deref() {
            Some("off") => Self::Off,
            Some("refuse") => Self::Refuse,
            _ => Self::Warn,
        }
    }
}

impl Drill {
    /// Whether the quorum is kept, and all services come back that are not expendable.
    #[must_use]
    pub fn is_survived(&self) -> bool {
        !self.quorum_lost && self.lost.iter().all(|lost| lost.expendable)
    }

    /// The lost services that an operator expects the cluster to recover.
    pub(super) fn unexpected_losses(&self) -> impl Iterator<Item = &LostService> {
        self.lost.iter().filter(|lost| !lost.expendable && !lost.unmanaged)
    }

    /// Whether `status` reports it as a problem. Missing controllers are a problem of their own.
    pub(crate) fn is_alarming(&self) -> bool {
        !self.quorum_lost && self.unexpected_losses().next().is_some()
    }

    /// `if n2 dies, db and web will not come back (db: …)`; `None` without services.
    pub(super) fn warning<'l>(
        &self,
        lost: impl Iterator<Item = &'l LostService>,
    ) -> Option<String> {
        let mut lost: Vec<_> = lost.collect();
        let fate = if lost.iter().all(|it| it.unreplicated) {
            "will have no sound replica"
        } else {
            lost.retain(|it| !it.unreplicated);
            "will not come back"
        };
        let LostService { service, why, .. } = lost.first()?;
        let is_common = lost.iter().all(|other| other.why == *why);
        let why = if is_common { why.clone() } else { format!("{service}: {why}") };
        let names = listed(lost.iter().map(|lost| &lost.service));
        Some(format!("if {}, {names} {fate} ({why})", self.event))
    }
}

/// The reserve of a cluster, with its problems.
#[derive(Clone, Debug)]
pub struct Drilled {
    pub reserve: Reserve,
    pub problems: Vec<Problem>,
}

impl Drilled {
    /// Plays the loss of each machine; `None` if there is only one.
    ///
    /// # Errors
    /// If the engine cannot plan for a state on the way.
    pub fn play(
        cib: Document,
        now: Timestamp,
        conditions: DrillConditions,
    ) -> Result<Option<Self>, DrillError> {
        let baseline = Baseline::new(cib, now, conditions)?;
        let scenarios = baseline.reserve_scenarios();
        let drills: Result<Vec<_>, _> = scenarios.iter().map(|one| baseline.play(one)).collect();
        let drills = drills?;
        let repair = baseline.repair(&drills);
        Ok(Self::of(&drills, &baseline.unfenceable(), &repair, now.seconds, |_| None))
    }

    /// Sums up drills that were played at this time.
    pub(crate) fn of(
        drills: &[Drill],
        unfenceable: &BTreeMap<String, String>,
        repair: &[Migration],
        at: i64,
        onset: impl Fn(&Drill) -> Option<Onset>,
    ) -> Option<Self> {
        let reserve = summary(drills, unfenceable, at)?;
        let of_fencing = unfenceable.iter().map(|(node, why)| cannot_be_fenced(node, why));
        Some(Self {
            reserve,
            problems: of_fencing.chain(problems(drills, repair, onset)).collect(),
        })
    }
}

/// Sums up the drills of single machines. A cluster of one machine has no reserve to speak of. The loss of a node that
/// cannot be fenced is not survived, because nothing that follows it is recovered.
pub fn summary(
    drills: &[Drill],
    unfenceable: &BTreeMap<String, String>,
    at: i64,
) -> Option<Reserve> {
    let machines: Vec<_> = drills
        .iter()
        .filter(|drill| drill.kind == DrillKind::Machine)
        .map(|drill| MachineReserve {
            node: drill.what.clone(),
            survived: drill.is_survived() && !unfenceable.contains_key(&drill.what),
            recovery_ms: drill.interrupted.last().map_or(0, |outage| outage.back_after_ms),
        })
        .collect();
    let fatal: Vec<_> =
        machines.iter().filter(|one| !one.survived).map(|one| one.node.as_str()).collect();
    let of_machines = drills.iter().filter(|drill| drill.kind == DrillKind::Machine);
    let assumed: BTreeSet<&String> = of_machines.flat_map(|drill| &drill.assumptions).collect();
    let text = if !fatal.is_empty() {
        not_survived(&fatal)
    } else if assumed.is_empty() {
        SURVIVES.to_owned()
    } else {
        format!("{SURVIVES}, if {}", listed(assumed))
    };
    (machines.len() > 1).then_some(Reserve { text, at, outdated: false, machines })
}

fn not_survived(machines: &[&str]) -> String {
    format!("does not survive the loss of {}", listed(machines).replace(" and ", " or "))
}

/// The change with which a drill began to fail.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Onset {
    /// In seconds since the epoch.
    pub(crate) at: i64,
    /// The change, for people.
    pub(crate) change: String,
}

/// One warning for all machines whose loss is not survived, and a notice for each such incident.
fn problems(
    drills: &[Drill],
    repair: &[Migration],
    onset: impl Fn(&Drill) -> Option<Onset>,
) -> Vec<Problem> {
    let described = |problem: Problem, drill: &Drill| {
        let problem = problem
            .because(&drill.warning(drill.unexpected_losses()).unwrap_or_default())
            .helped_by(CommandLine::new("lockstep drill --what").arg(&drill.what));
        match onset(drill) {
            Some(Onset { at, change }) => Problem {
                since: Some(at),
                ..problem.continued(&format!("; this began with {change}"))
            },
            None => problem,
        }
    };
    let alarming =
        |kind| drills.iter().filter(move |drill| drill.kind == kind && drill.is_alarming());
    let machines: Vec<&str> =
        alarming(DrillKind::Machine).map(|drill| drill.what.as_str()).collect();
    let of_machines = alarming(DrillKind::Machine).next().map(|first| {
        let problem =
            Problem::new(Severity::Warning, format!("The cluster {}", not_survived(&machines)));
        let problem =
            described(machines.iter().fold(problem, |problem, node| problem.at(node)), first);
        match repair {
            [] => problem,
            _ => problem.advised(format!("{}:", repair_text(repair))).helped_by(BALANCE),
        }
    });
    let of_incidents = alarming(DrillKind::Incident).map(|drill| {
        described(Problem::new(Severity::Notice, "A saved incident is not survived"), drill)
    });
    of_machines.into_iter().chain(of_incidents).collect()
}

/// `after migrating a from n1 to n2, there is room for the loss of any one machine`.
pub fn repair_text(migrations: &[Migration]) -> String {
    format!(
        "after migrating {}, there is room for the loss of any one machine",
        migrations_text(migrations)
    )
}

impl Baseline {
    /// The live migrations after which every service has room, whichever machine is lost. There are none if these
    /// drills show no such lack, or if the search finds no way.
    pub fn repair(&self, drills: &[Drill]) -> Vec<Migration> {
        let (cib, cluster) = (self.sandbox.cluster().cib(), &self.observed);
        if cluster.config.options.placement_strategy == PlacementStrategy::Default
            || !drills.iter().any(|drill| drill.kind == DrillKind::Machine && drill.is_alarming())
        {
            return Vec::new();
        }
        let found = guarded(|| {
            let constraints = constraint::unpack(cib, &cluster.config, &cluster.state, self.now);
            rearrange(cluster.world(cib, &constraints, self.now), &[Goal::Room, Goal::Reserve])
        });
        let found = found.filter(|found| found.has_reserve == Some(true));
        found.map(|found| found.migrations).unwrap_or_default()
    }
}

/// The warning about a node that could not be fenced.
pub(crate) fn cannot_be_fenced(node: &str, why: &str) -> Problem {
    let advice = if why.contains(NO_OPERATOR) {
        "bring back another node, or let one run its fence device"
    } else {
        "repair its fence device, or add one with `lockstep fence create`"
    };
    Problem::new(Severity::Warning, format!("{node} cannot be fenced"))
        .because(&format!("{why}. If it is lost, recovery waits for an operator"))
        .at(node)
        .advised(advice)
}

/// Whether stopping a resource may reduce the reserve. Stopped services need none, so that takes a fence device or a
/// node which stops, too: as part of the resource, or through a constraint.
pub(crate) fn may_depend_on(cib: &Document, resource: &str) -> bool {
    let below = |name| edit::section(cib, name).into_iter().flat_map(|e| cib.descendants(e));
    let tops = edit::section(cib, "resources").into_iter().flat_map(|e| cib.children(e));
    let mut vital = BTreeSet::new();
    for top in tops.filter(|top| cib.subtree(*top).any(|e| is_device_or_node(cib, e))) {
        if cib.name(top) == "template" {
            return true;
        }
        vital.extend(cib.subtree(top).filter_map(|e| cib.id(e)));
    }
    let ties_vital = |e: ElementId| {
        let names: &[&str] = match cib.name(e) {
            "rsc_colocation" => &["rsc", "with-rsc"],
            "rsc_order" => &["first", "then"],
            "resource_ref" | "obj_ref" => &["id"],
            _ => &[],
        };
        names.iter().filter_map(|name| cib.attr(e, name)).any(|id| vital.contains(id))
    };
    vital.contains(resource) || below("constraints").chain(below("tags")).any(ties_vital)
}

/// Whether an element makes its resource a fence device, a remote node or a guest.
fn is_device_or_node(cib: &Document, e: ElementId) -> bool {
    match cib.name(e) {
        "primitive" | "template" => {
            cib.attr(e, "class") == Some("stonith") || cib.attr(e, "type") == Some("remote")
        }
        "nvpair" => cib.attr(e, "name") == Some("remote-node"),
        name => name == "bundle",
    }
}

#[cfg(test)]
mod tests {
    use lockstep_engine::parse::Limits;

    use super::*;

    #[test]
    fn only_devices_and_nodes_carry_the_reserve() {
        let depends = |resource: &str, constraints: &str| {
            let text = format!(
                "<cib><configuration><resources><primitive id='web'/>
                 <group id='power'><primitive id='cable'/><primitive id='board' class='stonith'/></group>
                 <primitive id='vm'><meta_attributes><nvpair name='remote-node' value='g'/></meta_attributes></primitive>
                 </resources><constraints>{constraints}</constraints></configuration></cib>"
            );
            let cib = Document::parse(text.as_bytes(), &Limits::default()).expect("it is XML");
            may_depend_on(&cib, resource)
        };
        assert!(["power", "cable", "board", "vm"].iter().all(|resource| depends(resource, "")));
        assert!(!depends("web", "<rsc_location rsc='board' node='n1'/>"));
        assert!(depends("web", "<rsc_order first='web' then='vm'/>"));
        assert!(depends(
            "web",
            "<rsc_order><resource_set><resource_ref id='power'/></resource_set></rsc_order>"
        ));
    }
}
