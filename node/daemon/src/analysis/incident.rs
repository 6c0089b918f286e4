//! Incidents: the plans around an event, saved as one file and replayed later.
//!
//! A replay answers two questions. [`Incident::compare`] plans again for each saved input, and shows where the
//! decisions differ. But later inputs follow from the old decisions. So [`Incident::play`] takes only the faults from
//! them, and plays those as a drill: that shows what would have become of the services.
//!
//! The file is JSON, compressed with gzip.

mod digests;
mod faults;
mod variation;

use std::io::{self, Read};

use flate2::Compression;
use flate2::read::GzDecoder;
use flate2::write::GzEncoder;
use lockstep_engine::parse::{Document, Limits};
use lockstep_engine::patch;
use lockstep_engine::time::Timestamp;
use serde::{Deserialize, Serialize};

pub use variation::{Timeout, Variation};

use crate::analysis::decisions::{Difference, decide};
use crate::analysis::drill::{Baseline, DrillError, Fault, Scenario, TimedFault};
use crate::analysis::redact::Secrets;
use crate::api::types::{Drill, DrillConditions, PlannedAction, SavedPlanText};

/// The version of the file format. New optional fields do not need a new one.
const FORMAT: u32 = 1;
/// Upper bound on the plans of an incident.
pub const MAX_PLANS: usize = 41;
/// Upper bound on the JSON of a file, in bytes. A cluster keeps 32 MiB of inputs.
const MAX_BYTES: u64 = 64 << 20;

/// Why an incident cannot be read or replayed.
#[derive(Debug, thiserror::Error)]
pub enum IncidentError {
    /// The bytes are damaged, or something else.
    #[error("this is not a file from `lockstep incident save`, or it is damaged: {0}")]
    Damaged(String),
    /// A later release wrote it.
    #[error(
        "the file has format {0}, and this release reads only format {FORMAT}: use a newer `lockstep`"
    )]
    Newer(u32),
    /// The engine cannot plan for an input.
    #[error("plan {0}: {1}")]
    Refused(u64, String),
    /// A timeout is for a resource that does not exist.
    #[error("the configuration has no primitive '{0}'")]
    UnknownResource(String),
    /// The faults cannot be played.
    #[error(transparent)]
    Drill(#[from] DrillError),
}

fn damaged(error: impl ToString) -> IncidentError {
    IncidentError::Damaged(error.to_string())
}

/// A plan as a controller has saved it.
pub struct PastPlan {
    pub entry: SavedPlanText,
    pub cib: Document,
    pub actions: Vec<PlannedAction>,
}

/// The content of an incident file.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Incident {
    format: u32,
    pub name: String,
    /// The version of the program that saved it.
    pub release: String,
    conditions: DrillConditions,
    /// The input of the first plan.
    cib: String,
    pub plans: Vec<IncidentPlan>,
}

/// A plan of an incident.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct IncidentPlan {
    pub number: u64,
    /// Its time, in seconds since the epoch.
    pub at: u32,
    utc_offset: i32,
    pub reason: String,
    /// How its input differs from that of the plan before, in the format of `crm_diff`.
    patch: Option<String>,
    /// What the cluster decided.
    actions: Vec<PlannedAction>,
}

impl IncidentPlan {
    fn now(&self) -> Timestamp {
        Timestamp { seconds: self.at.into(), offset: self.utc_offset }
    }
}

impl Incident {
    /// An incident of these plans, the oldest first, without their secrets.
    pub fn new(
        name: &str,
        mut conditions: DrillConditions,
        past: Vec<PastPlan>,
        mut secrets: Secrets,
    ) -> Result<Self, IncidentError> {
        // A secret that a later input names may occur in an earlier one.
        for plan in &past {
            secrets.take_out_of_cib(&plan.cib.to_xml());
        }
        let (mut first, mut previous, mut plans) = (None, None, Vec::new());
        for PastPlan { entry, cib, actions } in past {
            let mut input = without_secrets(&cib, &mut secrets)?;
            digests::carry_over(
                &cib,
                &mut input,
                Timestamp { seconds: entry.now, offset: entry.utc_offset },
            );
            first.get_or_insert_with(|| input.to_xml());
            plans.push(IncidentPlan {
                number: entry.transition,
                at: entry.now.try_into().map_err(damaged)?,
                utc_offset: entry.utc_offset,
                reason: secrets.take_out(&entry.reason),
                patch: previous
                    .and_then(|old| patch::make_ordered(&old, &input))
                    .map(|diff| diff.to_xml()),
                actions,
            });
            previous = Some(input);
        }
        // Which controllers are silent now says nothing about the time before the incident.
        conditions.silent.clear();
        let (name, release) = (name.to_owned(), env!("CARGO_PKG_VERSION").to_owned());
        Ok(Self {
            format: FORMAT,
            name,
            release,
            conditions,
            cib: first.unwrap_or_default(),
            plans,
        })
    }

    /// Reads a file.
    ///
    /// # Errors
    /// If it is not an incident that this release understands.
    pub fn read(file: impl Read) -> Result<Self, IncidentError> {
        #[derive(Deserialize)]
        struct Head {
            format: u32,
        }
        let mut json = Vec::new();
        GzDecoder::new(file).take(MAX_BYTES).read_to_end(&mut json).map_err(damaged)?;
        let Head { format } = serde_json::from_slice(&json).map_err(damaged)?;
        if format > FORMAT {
            return Err(IncidentError::Newer(format));
        }
        let incident: Self = serde_json::from_slice(&json).map_err(damaged)?;
        match incident.plans.len() {
            1..=MAX_PLANS => Ok(incident),
            count => Err(damaged(format!("it has {count} plans"))),
        }
    }

    pub fn to_bytes(&self) -> io::Result<Vec<u8>> {
        let mut file = GzEncoder::new(Vec::new(), Compression::best());
        io::Write::write_all(&mut file, &serde_json::to_vec(self)?)?;
        file.finish()
    }

    /// The input of each plan.
    pub fn inputs(&self) -> Result<Vec<Document>, IncidentError> {
        let mut cib = parse(&self.cib)?;
        let next = |plan: &IncidentPlan| {
            if let Some(diff) = &plan.patch {
                patch::apply(&mut cib, &parse(diff)?).map_err(damaged)?;
            }
            Ok(cib.clone())
        };
        self.plans.iter().map(next).collect()
    }

    /// What happened to the cluster.
    pub fn faults(&self) -> Result<Vec<TimedFault>, IncidentError> {
        Ok(faults::find(&self.plans, &self.inputs()?).map(|(_, faults)| faults).unwrap_or_default())
    }

    /// Plans again for each input. Returns for each plan how that differs from what the cluster decided.
    ///
    /// # Errors
    /// If the file is damaged, or the variation does not fit it.
    pub fn compare(&self, variation: &Variation) -> Result<Vec<Option<Difference>>, IncidentError> {
        let compare = |(plan, input): (&IncidentPlan, Document)| {
            let actions = decide(&variation.apply(&input, plan.now())?, plan.now())
                .map_err(|why| IncidentError::Refused(plan.number, why))?;
            Ok(Difference::between(&plan.actions, &actions))
        };
        self.plans.iter().zip(self.inputs()?).map(compare).collect()
    }

    /// Plays the faults as a drill, from the state before the first one; `None` if nothing failed.
    ///
    /// # Errors
    /// If the file is damaged, or the variation does not fit it.
    pub fn play(&self, variation: &Variation) -> Result<Option<Drill>, IncidentError> {
        let inputs = self.inputs()?;
        let Some((before, faults)) = faults::find(&self.plans, &inputs) else {
            return Ok(None);
        };
        let now = self.plans[before + 1].now();
        let cib = variation.apply(&inputs[before], now)?;
        let conditions = variation.conditions(&self.conditions);
        // If an action fails first, the plan before is a part of the incident.
        let is_involved = faults
            .iter()
            .take_while(|one| one.at == 0)
            .all(|one| matches!(one.fault, Fault::ActionFails { .. }));
        let baseline = if is_involved { Baseline::unsettled } else { Baseline::new };
        Ok(Some(baseline(cib, now, conditions)?.play(&Scenario::incident(&self.name, faults))?))
    }
}

fn parse(xml: &str) -> Result<Document, IncidentError> {
    Document::parse(xml.as_bytes(), &Limits::default()).map_err(damaged)
}

fn without_secrets(cib: &Document, secrets: &mut Secrets) -> Result<Document, IncidentError> {
    let mut cib = parse(&secrets.take_out_of_cib(&cib.to_xml()))?;
    cib.remove_comments();
    Ok(cib)
}
