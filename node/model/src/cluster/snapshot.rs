//! Encodes the whole state, and restores it.
//!
//! Graphs are not included: they are computed again from the saved inputs, and compared with the
//! digest of the controller that made the snapshot.
//!
//! The layout is the latest one that all members can read ([`Versions::layout`]). Layouts since
//! [`OLDEST`] can be read. Layout 6 is a snapshot of any other layout, [compressed](compress).
//!
//! The saved inputs share most of their text in memory, and take many times as much space in a snapshot. So a controller
//! streams those bytes through the compression, in both directions.

#[cfg(test)]
mod tests;

use std::collections::BTreeMap;
use std::io::{self, BufReader, BufWriter, Read, Write};
use std::sync::Arc;

use bincode::{Decode, Encode};
use flate2::Compression;
use flate2::bufread::ZlibDecoder;
use flate2::write::ZlibEncoder;
use lockstep_base::codec;
use lockstep_engine::parse::{Document, Limits};
use lockstep_engine::time::Timestamp;

use super::changelog::{Changelog, Messages};
use super::cib::Cib;
use super::claims::Claims;
use super::fencing::Fencing;
use super::fencing::loops::FencingLoops;
use super::fencing::records::Fencings;
use super::fencing::requests::RequestResults;
use super::ledger::Ledger;
use super::levels::versions::{Earlier, Versions};
use super::life::Life;
use super::migrations::Migrations;
use super::migrations::arrivals::Arrivals;
use super::migrations::inquiries::Inquiries;
use super::migrations::senders::Senders;
use super::nodes::journals::LatestServices;
use super::nodes::old_log::LogAge;
use super::nodes::removal::Removal;
use super::nodes::renames::Renames;
use super::nodes::{NodeRecord, Nodes};
use super::plans::Plans;
use super::plans::agreement::Agreement;
use super::plans::carried::Carried;
use super::plans::dependence::Input;
use super::plans::history::{Endings, History, Record};
use super::plans::policy::{Digest, Policy};
use super::plans::transition::{Progress, Transition};
use super::rollout::Rollout;
use super::rotation::Rotation;
use super::tickets::Holders;
use super::{Cluster, Leadership, uuid_of};

/// The latest layout that this program knows.
const NEWEST: u16 = 9;

const COMPRESSED: u16 = 6;

/// The oldest supported layout. Earlier ones were never released.
const OLDEST: u16 = 4;

#[derive(Encode, Decode)]
struct Snapshot {
    name: String,
    voters: u32,
    index: u64,
    clock: i64,
    cib: String,
    configured: bool,
    leadership: Option<Leadership>,
    nodes: BTreeMap<String, NodeRecord>,
    transition: Option<SavedTransition>,
    previous: Option<SavedTransition>,
    planned: u64,
    wanted: Option<String>,
    fencing_failures: BTreeMap<String, u32>,
    agreement: Agreement,
    history: History,
    endings: Endings,
    fencings: Fencings,
    versions: Versions,
    joined_after: BTreeMap<String, u64>,
}

/// Layout 9. Layouts 8, 7, 5 and 4, which are still written for older members, each lack one more part at the end.
type Newest = (Snapshot, Earlier, Additions, OfLevel6, OfLevel7);

/// What level 5 adds. Below that level it has to keep its default value, because older layouts would lose it.
#[derive(Debug, Default, PartialEq, Encode, Decode)]
struct Additions {
    fencing_loops: FencingLoops,
    arrivals: Arrivals,
    request_results: RequestResults,
    removals: BTreeMap<String, Removal>,
    changelog: Changelog,
    rollout: Rollout,
}

type OfLevel6 =
    (BTreeMap<String, Life>, Carrying, Rotation, Inquiries, Senders, LatestServices, Holders);

type OfLevel7 = (Ledger, LogAge, Messages, Renames, Arrivals);

/// The actions that the latest plan and the one before it have taken along.
type Carrying = [Vec<Carried>; 2];

#[derive(Encode, Decode)]
struct SavedTransition {
    number: u64,
    digest: Digest,
    progress: Vec<Progress>,
    aborted: Option<String>,
}

/// Why a snapshot cannot be restored.
#[derive(Debug, thiserror::Error)]
pub enum SnapshotError {
    /// A newer program made the snapshot.
    #[error(
        "the snapshot has layout {0}, and this version only knows layouts up to {NEWEST}: upgrade this controller and start it again"
    )]
    Newer(u16),
    /// The snapshot is malformed.
    #[error("the snapshot cannot be read: {0}")]
    Malformed(String),
    /// The snapshot belongs to another cluster.
    #[error("the snapshot belongs to cluster '{0}'")]
    OfAnother(String),
}

/// A copy of the state, which another thread can encode.
pub struct Frozen {
    layout: u16,
    parts: Newest,
}

impl Frozen {
    /// The snapshot.
    pub fn encode(&self) -> Vec<u8> {
        let Snapshot { cib, history, .. } = &self.parts.0;
        let inputs: usize = history.records().map(|plan| plan.input.len()).sum();
        let mut bytes = Vec::with_capacity(inputs + 2 * cib.len());
        self.write(&mut bytes).unwrap_or_else(in_memory);
        bytes
    }

    /// The same, [compressed](compress).
    pub fn compress(&self) -> Vec<u8> {
        compressed(|to| self.write(to))
    }

    /// The digest of the snapshot.
    pub fn digest(&self) -> Digest {
        let mut hashing = Hashing::default();
        self.write(&mut hashing).unwrap_or_else(in_memory);
        *hashing.0.finalize().as_bytes()
    }

    fn write(&self, to: impl Write) -> io::Result<()> {
        let Self { layout, parts: (snapshot, earlier, additions, of_level_6, of_level_7) } = self;
        let mut to = BufWriter::new(to);
        to.write_all(&layout.to_le_bytes())?;
        codec::write(snapshot, &mut to)?;
        if *layout >= 5 {
            codec::write(earlier, &mut to)?;
        }
        if *layout >= 7 {
            codec::write(additions, &mut to)?;
        } else {
            debug_assert_eq!(*additions, Additions::default(), "lost in layout {layout}");
        }
        if *layout >= 8 {
            codec::write(of_level_6, &mut to)?;
        }
        if *layout >= 9 {
            codec::write(of_level_7, &mut to)?;
        } else {
            debug_assert_eq!(*of_level_7, OfLevel7::default(), "lost in layout {layout}");
        }
        to.flush()
    }
}

#[derive(Default)]
struct Hashing(blake3::Hasher);

impl Write for Hashing {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.0.update(bytes);
        Ok(bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

fn in_memory<T>(error: io::Error) -> T {
    unreachable!("writing to memory does not fail: {error}")
}

/// Compresses a snapshot, most of which is XML.
#[must_use]
pub fn compress(snapshot: &[u8]) -> Vec<u8> {
    compressed(|to| to.write_all(snapshot))
}

fn compressed(write: impl FnOnce(&mut dyn Write) -> io::Result<()>) -> Vec<u8> {
    let mut encoder = ZlibEncoder::new(COMPRESSED.to_le_bytes().to_vec(), Compression::fast());
    write(&mut encoder).and_then(|()| encoder.finish()).unwrap_or_else(in_memory)
}

/// Decodes a snapshot of any layout. The parts that an older layout lacks are empty.
fn decode(bytes: &[u8]) -> Result<Newest, SnapshotError> {
    let mut plain: Box<dyn Read> = match bytes.strip_prefix(&COMPRESSED.to_le_bytes()) {
        Some(compressed) => Box::new(BufReader::new(ZlibDecoder::new(compressed))),
        None => Box::new(bytes),
    };
    let mut layout = [0; 2];
    plain.read_exact(&mut layout).map_err(malformed)?;
    let layout = u16::from_le_bytes(layout);
    if layout < OLDEST || layout == COMPRESSED {
        return Err(malformed(format!("no release has written layout {layout}")));
    }
    if layout > NEWEST {
        return Err(SnapshotError::Newer(layout));
    }
    let mut lacking = Vec::new();
    if layout < 5 {
        lacking.extend(codec::encode(&Earlier::default()));
    }
    if layout < 7 {
        lacking.extend(codec::encode(&Additions::default()));
    }
    if layout < 8 {
        lacking.extend(codec::encode(&OfLevel6::default()));
    }
    if layout < 9 {
        lacking.extend(codec::encode(&OfLevel7::default()));
    }
    codec::read(plain.chain(lacking.as_slice())).map_err(malformed)
}

fn malformed(why: impl ToString) -> SnapshotError {
    SnapshotError::Malformed(why.to_string())
}

fn parse(xml: &str) -> Result<Document, SnapshotError> {
    Document::parse(xml.as_bytes(), &Limits::default()).map_err(malformed)
}

impl Cluster {
    /// Encodes the whole state. Equal states give equal bytes on every controller.
    pub fn snapshot(&self) -> Vec<u8> {
        self.freeze().encode()
    }

    /// Copies the state for a snapshot.
    pub fn freeze(&self) -> Frozen {
        // Names every field, so that a new one cannot be forgotten here.
        let Self {
            name,
            voters,
            index,
            leadership,
            versions,
            cib,
            plans,
            nodes,
            migrations,
            fencing,
            claims,
            changelog,
            messages,
            rollout,
            rotation,
            ticket_holders,
            diverged_from_snapshot: _,
        } = self;
        let Cib { xml, is_configured, time, level: _, uuid: _, policy: _ } = cib;
        let Plans {
            transition,
            previous,
            planned,
            wanted,
            agreement,
            history,
            endings,
            earlier,
            inputs: _,
        } = plans;
        let Nodes {
            records,
            lives,
            joined_after,
            latest_services,
            log_age,
            removals,
            renames,
            remote: _,
            machines: _,
        } = nodes;
        let Migrations { arrivals, strays, senders, inquiries } = migrations;
        let Fencing { failures, history: fencings, loops, request_results } = fencing;
        let Claims { ledger, backlog: _ } = claims;
        let saved = |transition: &Transition| SavedTransition {
            number: transition.number,
            digest: transition.digest,
            progress: transition.all_progress().to_vec(),
            aborted: transition.aborted.clone(),
        };
        let snapshot = Snapshot {
            name: name.clone(),
            voters: u32::try_from(*voters).unwrap_or(u32::MAX),
            index: *index,
            clock: *time,
            cib: xml.to_xml(),
            configured: *is_configured,
            leadership: *leadership,
            nodes: records.clone(),
            transition: transition.as_ref().map(saved),
            previous: previous.as_ref().map(saved),
            planned: *planned,
            wanted: wanted.clone(),
            fencing_failures: failures.clone(),
            agreement: agreement.clone(),
            history: history.clone(),
            endings: endings.clone(),
            fencings: fencings.clone(),
            versions: versions.clone(),
            joined_after: joined_after.clone(),
        };
        let additions = Additions {
            fencing_loops: loops.clone(),
            arrivals: arrivals.clone(),
            request_results: request_results.clone(),
            removals: removals.clone(),
            changelog: changelog.clone(),
            rollout: rollout.clone(),
        };
        let carried = [transition, previous]
            .map(|plan| plan.as_ref().map(Transition::carried).unwrap_or_default().to_vec());
        let of_level_6 = (
            lives.clone(),
            carried,
            rotation.clone(),
            inquiries.clone(),
            senders.clone(),
            latest_services.clone(),
            ticket_holders.clone(),
        );
        let of_level_7 =
            (ledger.clone(), log_age.clone(), messages.clone(), renames.clone(), strays.clone());
        let parts = (snapshot, earlier.clone(), additions, of_level_6, of_level_7);
        Frozen { layout: versions.layout(), parts }
    }

    /// Restores a snapshot of this cluster.
    pub fn restore(
        name: &str,
        bytes: &[u8],
        policy: Arc<dyn Policy>,
    ) -> Result<Self, SnapshotError> {
        let (
            snapshot,
            earlier,
            additions,
            of_level_6,
            (ledger, log_age, messages, renames, strays),
        ) = decode(bytes)?;
        let (
            lives,
            [carried, carried_before],
            rotation,
            inquiries,
            senders,
            latest_services,
            ticket_holders,
        ) = of_level_6;
        if snapshot.name != name {
            return Err(SnapshotError::OfAnother(snapshot.name));
        }
        let Additions { fencing_loops, arrivals, request_results, removals, changelog, rollout } =
            additions;
        let mut cluster = Self {
            name: snapshot.name,
            voters: snapshot.voters as usize,
            index: snapshot.index,
            leadership: snapshot.leadership,
            cib: Cib {
                xml: parse(&snapshot.cib)?,
                is_configured: snapshot.configured,
                time: snapshot.clock,
                ..Cib::new(uuid_of(name), snapshot.versions.level(), policy)
            },
            versions: snapshot.versions,
            plans: Plans {
                planned: snapshot.planned,
                wanted: snapshot.wanted,
                agreement: snapshot.agreement,
                history: snapshot.history,
                endings: snapshot.endings,
                earlier,
                ..Plans::default()
            },
            nodes: Nodes {
                records: snapshot.nodes,
                lives,
                joined_after: snapshot.joined_after,
                latest_services,
                log_age,
                removals,
                renames,
                ..Nodes::default()
            },
            migrations: Migrations { arrivals, strays, senders, inquiries },
            fencing: Fencing {
                failures: snapshot.fencing_failures,
                history: snapshot.fencings,
                loops: fencing_loops,
                request_results,
            },
            claims: Claims { ledger, ..Claims::default() },
            changelog,
            messages,
            rollout,
            rotation,
            ticket_holders,
            diverged_from_snapshot: false,
        };
        cluster.nodes.remote = cluster.cib.remote_nodes_in_force();
        cluster.nodes.machines = cluster.nodes.find_machines(&cluster.cib);
        cluster.plans.previous = cluster.recompute(snapshot.previous, carried_before)?;
        cluster.plans.transition = cluster.recompute(snapshot.transition, carried)?;
        Ok(cluster)
    }

    /// Computes a saved transition's graph again.
    fn recompute(
        &mut self,
        saved: Option<SavedTransition>,
        carried: Vec<Carried>,
    ) -> Result<Option<Transition>, SnapshotError> {
        let Some(saved) = saved else { return Ok(None) };
        let Some(plan) = self.plans.history.record(saved.number).map(Record::joined) else {
            return Err(malformed(format!("the input of plan {} is missing", saved.number)));
        };
        let cib = parse(&plan.cib)?;
        let now = Timestamp { seconds: plan.now, offset: plan.utc_offset };
        let level = self.plans.earlier.level_of(saved.number, self.cib.level);
        let planned = self.cib.policy.plan(&cib, saved.number, now, level).map_err(malformed)?;
        if !Carried::are_complete(&carried) {
            return Err(malformed(format!("plan {} waits for an unknown action", saved.number)));
        }
        let input = Input { cib: &cib, now, level, policy: &*self.cib.policy };
        let mut transition =
            Transition::of_plan(saved.number, plan.index, now, planned, Some(input), carried)
                .at_level(level);
        let same =
            transition.digest == saved.digest && transition.restore_progress(&saved.progress);
        self.diverged_from_snapshot |= !same;
        if let Some(reason) = saved.aborted {
            transition.abort(reason);
        }
        Ok(Some(transition))
    }
}
