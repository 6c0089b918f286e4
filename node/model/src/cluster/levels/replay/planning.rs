//! Makes plans. They carry no earlier actions, and the engine reads the replicated CIB itself.

use lockstep_engine::time::Timestamp;

use crate::cluster::Cluster;
use crate::cluster::event::What;
use crate::cluster::levels::feature::Feature;
use crate::cluster::migrations::duplicates;
use crate::cluster::plans::dependence::Input;
use crate::cluster::plans::transition::Transition;
use crate::cluster::refusal::Refusal;
use crate::cluster::steps::corrections::NextPlan;
use crate::cluster::steps::planning::announcement;

pub(super) fn plan(
    cluster: &mut Cluster,
    number: u64,
    utc_offset: i32,
    news: &mut Vec<What>,
) -> Result<(), Refusal> {
    if number != cluster.plans.planned + 1 {
        return Err(Refusal::Superseded);
    }
    let reason = cluster.plans.begin_next(number);
    let now = Timestamp { seconds: cluster.cib.time, offset: utc_offset };
    cluster.correct_state(&mut NextPlan { number, now, carried: Vec::new(), news });
    let (input, planned) =
        (cluster.plans.inputs.share(&cluster.cib), cluster.cib.plan(number, now));
    let record = cluster.saved_plan(now, reason, input, &planned);
    news.push(announcement(&record, &planned));
    cluster.plans.retire(&cluster.cib, record, |_, _| false);
    let Ok(planned) = planned else { return Ok(()) };
    if cluster.cib.has(Feature::MarksDuplicates) {
        duplicates::mark(&mut cluster.cib.xml, &planned.graph, &cluster.migrations.inquiries);
    }
    let Cluster { cib, plans, nodes, fencing, index, .. } = cluster;
    let input = Input { cib, now, level: cib.level, policy: &*cib.policy };
    let transition = Transition::of_plan(number, *index, now, planned, Some(input), Vec::new());
    plans.transition = Some(transition.at_level(cib.level));
    if cib.has(Feature::EndsFencingLoops) {
        fencing.note_planned_fencings(cib, plans, nodes);
    }
    cluster.advance(news);
    Ok(())
}
