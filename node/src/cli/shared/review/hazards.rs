//! Refuses a change that cannot work, although its preview has no fencing.

use lockstep_base::text::listed;
use lockstep_engine::parse::Document;
use lockstep_model::cluster::status::pacemaker;

use super::{left_behind, refused};
use crate::cli::shared::consent::Consent;
use crate::cli::shared::failure::Outcome;
use crate::cli::shared::live::Live;

pub(crate) fn refuse_hazards(live: &Live, cibs: [&Document; 2], consent: Consent) -> Outcome {
    if consent.fencings || live.is_file() {
        return Ok(());
    }
    early_end_of_migration(cibs).map_or(Ok(()), |why| Err(refused(&why)))
}

fn early_end_of_migration([before, after]: [&Document; 2]) -> Option<String> {
    let nodes = pacemaker::nodes(before);
    (!nodes.is_empty() && left_behind::ends_maintenance(before, after)).then(|| {
        format!(
            "the maintenance cannot end while Pacemaker runs on {}\n\
             Run `lockstep migrate join -` there, and then `lockstep migrate finish`.",
            listed(&nodes)
        )
    })
}
