//! Encodes the whole state, and restores it.
//!
//! The engine's graphs are not included: they are computed again from the saved inputs.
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

use super::Cursor;
use crate::cluster::changelog::{Changelog, Messages};
use crate::cluster::cib::Cib;
use crate::cluster::claims::Claims;
use crate::cluster::fencing::Fencing;
use crate::cluster::fencing::loops::FencingLoops;
use crate::cluster::fencing::records::Fencings;
use crate::cluster::fencing::requests::RequestResults;
use crate::cluster::migrations::Migrations;
use crate::cluster::migrations::arrivals::Arrivals;
use crate::cluster::migrations::inquiries::Inquiries;
use crate::cluster::migrations::senders::Senders;
use crate::cluster::nodes::journals::LatestServices;
use crate::cluster::nodes::removal::Removal;
use crate::cluster::nodes::renames::Renames;
use crate::cluster::nodes::{NodeRecord, Nodes};
use crate::cluster::panics::Panics;
use crate::cluster::plan::Plans;
use crate::cluster::plan::agreement::Agreement;
use crate::cluster::plan::history::{Endings, History};
use crate::cluster::plan::orders::Orders;
use crate::cluster::plan::policy::{Digest, Policy, Reached};
use crate::cluster::plan::transition::{StoredPlan, Transition};
use crate::cluster::rollout::Rollout;
use crate::cluster::rotation::Rotation;
use crate::cluster::safety::epoch::LogEpoch;
use crate::cluster::safety::ledger::Ledger;
use crate::cluster::safety::life::Life;
use crate::cluster::tickets::Holders;
use crate::cluster::versions::Versions;
use crate::cluster::{Cluster, Leadership, uuid_of};

/// The first two bytes of a snapshot, which name the layout of [`Saved`].
pub(in crate::cluster) const LAYOUT: u16 = 10;

/// The first two bytes of a snapshot that is [compressed](compress).
const COMPRESSED: u16 = 11;

/// The state as it is stored.
#[derive(Encode, Decode)]
pub(in crate::cluster) struct Saved {
    pub(in crate::cluster) name: String,
    pub(in crate::cluster) voters: u32,
    pub(in crate::cluster) index: u64,
    pub(in crate::cluster) cursor: Cursor,
    pub(in crate::cluster) leadership: Option<Leadership>,
    pub(in crate::cluster) versions: Versions,

    pub(in crate::cluster) cib: String,
    pub(in crate::cluster) is_configured: bool,
    pub(in crate::cluster) time: i64,

    /// The latest plan, and the one before it.
    pub(in crate::cluster) open_plans: [Option<StoredPlan>; 2],
    pub(in crate::cluster) planned: u64,
    pub(in crate::cluster) wanted: Option<String>,
    pub(in crate::cluster) agreement: Agreement,
    pub(in crate::cluster) history: History,
    pub(in crate::cluster) endings: Endings,
    pub(in crate::cluster) orders: Orders,

    pub(in crate::cluster) records: BTreeMap<String, NodeRecord>,
    pub(in crate::cluster) lives: BTreeMap<String, Life>,
    pub(in crate::cluster) latest_services: LatestServices,
    pub(in crate::cluster) epoch: LogEpoch,
    pub(in crate::cluster) removals: BTreeMap<String, Removal>,
    pub(in crate::cluster) renames: Renames,
    pub(in crate::cluster) remote: BTreeMap<String, Reached>,
    pub(in crate::cluster) machines: BTreeMap<String, String>,

    pub(in crate::cluster) arrivals: Arrivals,
    pub(in crate::cluster) strays: Arrivals,
    pub(in crate::cluster) senders: Senders,
    pub(in crate::cluster) inquiries: Inquiries,

    pub(in crate::cluster) fencing_failures: BTreeMap<String, u32>,
    pub(in crate::cluster) fencings: Fencings,
    pub(in crate::cluster) fencing_loops: FencingLoops,
    pub(in crate::cluster) request_results: RequestResults,

    pub(in crate::cluster) ledger: Ledger,
    pub(in crate::cluster) changelog: Changelog,
    pub(in crate::cluster) messages: Messages,
    pub(in crate::cluster) rollout: Rollout,
    pub(in crate::cluster) rotation: Rotation,
    pub(in crate::cluster) ticket_holders: Holders,
    pub(in crate::cluster) panics: Panics,
}

/// Why a snapshot cannot be restored.
#[derive(Debug, thiserror::Error)]
pub enum SnapshotError {
    /// A newer program made the snapshot.
    #[error(
        "the snapshot has layout {0}, and this version only knows layouts up to {COMPRESSED}: upgrade this controller and start it again"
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
pub struct Frozen(Saved);

impl Frozen {
    /// The snapshot.
    pub fn encode(&self) -> Vec<u8> {
        let Saved { cib, history, .. } = &self.0;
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
        let mut to = BufWriter::new(to);
        to.write_all(&LAYOUT.to_le_bytes())?;
        codec::write(&self.0, &mut to)?;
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

fn decode(bytes: &[u8]) -> Result<Saved, SnapshotError> {
    let mut plain: Box<dyn Read> = match bytes.strip_prefix(&COMPRESSED.to_le_bytes()) {
        Some(compressed) => Box::new(BufReader::new(ZlibDecoder::new(compressed))),
        None => Box::new(bytes),
    };
    let mut layout = [0; 2];
    plain.read_exact(&mut layout).map_err(malformed)?;
    match u16::from_le_bytes(layout) {
        LAYOUT => codec::read(plain).map_err(malformed),
        layout @ ..=COMPRESSED => Err(malformed(format!("layout {layout} is unexpected"))),
        layout => Err(SnapshotError::Newer(layout)),
    }
}

pub(in crate::cluster) fn malformed(why: impl ToString) -> SnapshotError {
    SnapshotError::Malformed(why.to_string())
}

pub(in crate::cluster) fn parse(xml: &str) -> Result<Document, SnapshotError> {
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
            cursor,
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
            panics,
        } = self;
        let Cib { xml, is_configured, time, uuid: _, policy: _ } = cib;
        let Plans {
            transition,
            previous,
            planned,
            wanted,
            agreement,
            history,
            endings,
            orders,
            inputs: _,
            new_input: _,
        } = plans;
        let Nodes { records, lives, latest_services, epoch, removals, renames, remote, machines } =
            nodes;
        let Migrations { arrivals, strays, senders, inquiries } = migrations;
        let Fencing { failures, history: fencings, loops, request_results } = fencing;
        let Claims { ledger, backlog: _ } = claims;
        Frozen(Saved {
            name: name.clone(),
            voters: u32::try_from(*voters).unwrap_or(u32::MAX),
            index: *index,
            cursor: cursor.clone(),
            leadership: *leadership,
            versions: versions.clone(),
            cib: xml.to_xml(),
            is_configured: *is_configured,
            time: *time,
            open_plans: [transition, previous].map(|plan| plan.as_ref().map(Transition::stored)),
            planned: *planned,
            wanted: wanted.clone(),
            agreement: agreement.clone(),
            history: history.clone(),
            endings: endings.clone(),
            orders: orders.clone(),
            records: records.clone(),
            lives: lives.clone(),
            latest_services: latest_services.clone(),
            epoch: epoch.clone(),
            removals: removals.clone(),
            renames: renames.clone(),
            remote: remote.clone(),
            machines: machines.clone(),
            arrivals: arrivals.clone(),
            strays: strays.clone(),
            senders: senders.clone(),
            inquiries: inquiries.clone(),
            fencing_failures: failures.clone(),
            fencings: fencings.clone(),
            fencing_loops: loops.clone(),
            request_results: request_results.clone(),
            ledger: ledger.clone(),
            changelog: changelog.clone(),
            messages: messages.clone(),
            rollout: rollout.clone(),
            rotation: rotation.clone(),
            ticket_holders: ticket_holders.clone(),
            panics: panics.clone(),
        })
    }

    /// Restores a snapshot of this cluster.
    pub fn restore(
        name: &str,
        bytes: &[u8],
        policy: Arc<dyn Policy>,
    ) -> Result<Self, SnapshotError> {
        Self::of_saved(name, decode(bytes)?, policy)
    }

    pub(in crate::cluster) fn of_saved(
        name: &str,
        saved: Saved,
        policy: Arc<dyn Policy>,
    ) -> Result<Self, SnapshotError> {
        if saved.name != name {
            return Err(SnapshotError::OfAnother(saved.name));
        }
        let mut cluster = Self {
            name: saved.name,
            voters: saved.voters as usize,
            index: saved.index,
            cursor: saved.cursor,
            leadership: saved.leadership,
            versions: saved.versions,
            cib: Cib {
                xml: parse(&saved.cib)?,
                is_configured: saved.is_configured,
                time: saved.time,
                ..Cib::new(uuid_of(name), policy)
            },
            plans: Plans {
                planned: saved.planned,
                wanted: saved.wanted,
                agreement: saved.agreement,
                history: saved.history,
                endings: saved.endings,
                orders: saved.orders,
                ..Plans::default()
            },
            nodes: Nodes {
                records: saved.records,
                lives: saved.lives,
                latest_services: saved.latest_services,
                epoch: saved.epoch,
                removals: saved.removals,
                renames: saved.renames,
                remote: saved.remote,
                machines: saved.machines,
            },
            migrations: Migrations {
                arrivals: saved.arrivals,
                strays: saved.strays,
                senders: saved.senders,
                inquiries: saved.inquiries,
            },
            fencing: Fencing {
                failures: saved.fencing_failures,
                history: saved.fencings,
                loops: saved.fencing_loops,
                request_results: saved.request_results,
            },
            claims: Claims { ledger: saved.ledger, ..Claims::default() },
            changelog: saved.changelog,
            messages: saved.messages,
            rollout: saved.rollout,
            rotation: saved.rotation,
            ticket_holders: saved.ticket_holders,
            panics: saved.panics,
        };
        let [latest, previous] = saved.open_plans;
        cluster.plans.previous = previous.map(|plan| cluster.repeat(plan)).transpose()?;
        cluster.plans.transition = latest.map(|plan| cluster.repeat(plan)).transpose()?;
        cluster.plans.fill_outline();
        Ok(cluster)
    }

    /// Computes the graph of an open plan again.
    fn repeat(&self, plan: StoredPlan) -> Result<Transition, SnapshotError> {
        let number = plan.number;
        let record = self.plans.history.record(number);
        let record =
            record.ok_or_else(|| malformed(format!("the input of plan {number} is missing")))?;
        plan.repeat(&record.head, &parse(&record.input.joined())?, &*self.cib.policy)
            .ok_or_else(|| malformed(format!("plan {number} waits for an unknown action")))
    }
}
