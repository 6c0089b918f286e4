//! The snapshots of 0.1.
//!
//! Layout 5 is that of the levels 2 to 4. Layouts 7, 8 and 9 each append what the levels 5, 6 and 7 have added. Layout 6
//! is one of the others, compressed.

use std::collections::{BTreeMap, BTreeSet};
use std::io::{BufReader, Read};
use std::sync::Arc;

use bincode::{Decode, Encode};
use flate2::bufread::ZlibDecoder;
use lockstep_base::codec;
use lockstep_engine::time::Timestamp;

use super::log_age::LogAge;
use crate::cluster::changelog::{Changelog, Messages};
use crate::cluster::fencing::loops::FencingLoops;
use crate::cluster::fencing::records::Fencings;
use crate::cluster::fencing::requests::RequestResults;
use crate::cluster::migrations::arrivals::Arrivals;
use crate::cluster::migrations::inquiries::Inquiries;
use crate::cluster::migrations::senders::Senders;
use crate::cluster::nodes::journals::LatestServices;
use crate::cluster::nodes::removal::Removal;
use crate::cluster::nodes::renames::Renames;
use crate::cluster::plan::carried::Carried;
use crate::cluster::plan::dependence::Input;
use crate::cluster::plan::history::{Endings, History};
use crate::cluster::plan::policy::{Digest, Policy};
use crate::cluster::plan::transition::{Progress, Transition};
use crate::cluster::rollout::Rollout;
use crate::cluster::rotation::Rotation;
use crate::cluster::safety::epoch::LogEpoch;
use crate::cluster::safety::ledger::{Ledger, Role};
use crate::cluster::safety::life::Life;
use crate::cluster::store::snapshot::{Saved, SnapshotError, malformed, parse};
use crate::cluster::tickets::Holders;
use crate::cluster::versions::Versions;
use crate::cluster::{Cluster, Leadership, NodeRecord};
use crate::orders::OrderKey;

#[derive(Decode)]
struct Layout5 {
    name: String,
    voters: u32,
    index: u64,
    time: i64,
    cib: String,
    is_configured: bool,
    leadership: Option<Leadership>,
    records: BTreeMap<String, NodeRecord>,
    latest: Option<OldPlan>,
    previous: Option<OldPlan>,
    planned: u64,
    wanted: Option<String>,
    fencing_failures: BTreeMap<String, u32>,
    _agreement: OldAgreement,
    history: History,
    endings: Endings,
    fencings: Fencings,
    versions: Versions,
    /// For each node, the last plan before its executor's process. Lives have replaced it.
    joined_after: BTreeMap<String, u64>,
    _last_plan_by_level: BTreeMap<u16, u64>,
}

/// The digests by plan and controller, and the controllers that have diverged.
type OldAgreement =
    (BTreeMap<u64, BTreeMap<u64, (u64, Digest)>>, BTreeMap<u64, (u64, u64, Digest, Digest)>);

/// The number of a plan, its digest, its progress, and why it was abandoned.
type OldPlan = (u64, Digest, Vec<Progress>, Option<String>);

#[derive(Default, Encode, Decode)]
struct Layout7 {
    fencing_loops: FencingLoops,
    arrivals: Arrivals,
    request_results: RequestResults,
    removals: BTreeMap<String, Removal>,
    changelog: Changelog,
    rollout: Rollout,
}

#[derive(Default, Encode, Decode)]
struct Layout8 {
    lives: BTreeMap<String, Life>,
    carried: [Vec<Carried>; 2],
    rotation: Rotation,
    inquiries: Inquiries,
    senders: Senders,
    latest_services: LatestServices,
    ticket_holders: Holders,
}

/// The claims by service and node: each one's role, its open orders, and the plan of an arrival.
type OldLedger = BTreeMap<String, BTreeMap<String, (Role, Vec<OldOrder>, Option<u64>)>>;
type OldOrder = (OrderKey, Option<String>, Role, bool);

/// Today's claims end with whether they are only suspicions, which the old ones cannot tell.
fn ledger_of(old: OldLedger) -> Result<Ledger, SnapshotError> {
    let extended = old.into_iter().map(|(service, claims)| {
        let claims = claims.into_iter().map(|(node, claim)| (node, (claim, false)));
        (service, BTreeMap::from_iter(claims))
    });
    codec::decode(&codec::encode(&BTreeMap::from_iter(extended))).map_err(malformed)
}

#[derive(Default, Encode, Decode)]
struct Layout9 {
    ledger: OldLedger,
    log_age: LogAge,
    unseen: BTreeSet<String>,
    messages: Messages,
    renames: Renames,
    strays: Arrivals,
}

/// Whether 0.1 has written this snapshot.
pub fn is_old_snapshot(snapshot: &[u8]) -> bool {
    matches!(snapshot, [5..=9, 0, ..])
}

/// Decodes a snapshot. The parts that its layout lacks are empty.
fn decode(bytes: &[u8]) -> Result<(Layout5, Layout7, Layout8, Layout9), SnapshotError> {
    let mut plain: Box<dyn Read> = match bytes {
        [6, 0, compressed @ ..] => Box::new(BufReader::new(ZlibDecoder::new(compressed))),
        _ => Box::new(bytes),
    };
    let mut layout = [0; 2];
    plain.read_exact(&mut layout).map_err(malformed)?;
    let lacking = match u16::from_le_bytes(layout) {
        5 => codec::encode(&<(Layout7, Layout8, Layout9)>::default()),
        7 => codec::encode(&<(Layout8, Layout9)>::default()),
        8 => codec::encode(&Layout9::default()),
        9 => Vec::new(),
        other => return Err(malformed(format!("no release has written layout {other}"))),
    };
    codec::read(plain.chain(lacking.as_slice())).map_err(malformed)
}

/// The state in a snapshot. It lacks the open plans if today's engine does not repeat them.
pub(super) fn restore(
    name: &str,
    bytes: &[u8],
    policy: Arc<dyn Policy>,
) -> Result<(Cluster, LogAge), SnapshotError> {
    let (five, seven, eight, nine) = decode(bytes)?;
    let mut epoch = LogEpoch::default();
    for node in &nine.unseen {
        epoch.miss(node);
    }
    let saved = Saved {
        name: five.name,
        voters: five.voters,
        index: five.index,
        cursor: Default::default(),
        leadership: five.leadership,
        versions: five.versions,
        cib: five.cib,
        is_configured: five.is_configured,
        time: five.time,
        open_plans: Default::default(),
        planned: five.planned,
        wanted: five.wanted,
        agreement: Default::default(),
        history: five.history,
        endings: five.endings,
        orders: Default::default(),
        records: five.records,
        lives: eight.lives,
        latest_services: eight.latest_services,
        epoch,
        removals: seven.removals,
        renames: nine.renames,
        remote: BTreeMap::new(),
        machines: BTreeMap::new(),
        arrivals: seven.arrivals,
        strays: nine.strays,
        senders: eight.senders,
        inquiries: eight.inquiries,
        fencing_failures: five.fencing_failures,
        fencings: five.fencings,
        fencing_loops: seven.fencing_loops,
        request_results: seven.request_results,
        ledger: ledger_of(nine.ledger)?,
        changelog: seven.changelog,
        messages: nine.messages,
        rollout: seven.rollout,
        rotation: eight.rotation,
        ticket_holders: eight.ticket_holders,
        panics: Default::default(),
    };
    let mut cluster = Cluster::of_saved(name, saved, policy)?;
    cluster.nodes.remote = cluster.cib.remote_nodes_in_force();
    cluster.nodes.machines = cluster.nodes.find_machines(&cluster.cib);
    if cluster.nodes.lives.is_empty() {
        cluster.derive_lives();
        for (node, life) in &mut cluster.nodes.lives {
            life.joined_after = five.joined_after.get(node).copied().unwrap_or(0);
            life.resumed_after = life.joined_after;
        }
    }
    let [carried, carried_before] = eight.carried;
    let reopen = |plan: Option<OldPlan>, carried| {
        plan.map_or(Some(None), |plan| repeat(&cluster, plan, carried).map(Some))
    };
    let open = reopen(five.previous, carried_before).zip(reopen(five.latest, carried));
    (cluster.plans.previous, cluster.plans.transition) = open.unwrap_or_default();
    Ok((cluster, nine.log_age))
}

/// An open plan, if today's engine repeats it.
fn repeat(cluster: &Cluster, plan: OldPlan, carried: Vec<Carried>) -> Option<Transition> {
    let (number, digest, progress, aborted) = plan;
    let saved = cluster.plans.history.record(number).filter(|_| Carried::are_complete(&carried))?;
    let (cib, policy) = (&parse(&saved.input.joined()).ok()?, &*cluster.cib.policy);
    let now = Timestamp { seconds: saved.head.now, offset: saved.head.utc_offset };
    let planned = policy.plan(cib, number, now).ok().filter(|it| it.digest == digest)?;
    let input = Some(Input { cib, now, policy });
    let mut plan = Transition::of_plan(number, saved.head.index, now, planned, input, carried);
    plan.aborted = aborted;
    plan.restore_progress(&progress).then_some(plan)
}
