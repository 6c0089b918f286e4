//! Refuses a change that cannot work or is not safe, although its preview has no fencing.
//!
//! Only what is new counts: a hazard that the cluster already has does not prevent other changes.

use std::cell::LazyCell;

use lockstep_base::text::{listed, some_of};
use lockstep_daemon::analysis::changes;
use lockstep_daemon::analysis::replication::barred_promotion;
use lockstep_daemon::api::types::Preview;
use lockstep_engine::parse::Document;
use lockstep_model::cluster::status::pacemaker;
use lockstep_model::cluster::{base_name, view};
use lockstep_model::command_line::CommandLine;
use lockstep_model::edit::twins;
use lockstep_model::policy::fence_devices::Gaps;

use super::{left_behind, refused};
use crate::cli::shared::consent::Consent;
use crate::cli::shared::failure::Outcome;
use crate::cli::shared::live::Live;
use crate::cli::shared::platform::Platform;

pub(crate) fn refuse_hazards(live: &Live, cibs: [&Document; 2], consent: Consent) -> Outcome {
    if consent.fencings || live.is_file() {
        return Ok(());
    }
    let hazard = early_end_of_migration(cibs)
        .or_else(|| new_gap(cibs, Platform::detect))
        .or_else(|| unsound_primary(cibs));
    hazard.map_or(Ok(()), |why| Err(refused(&why)))
}

/// Refuses the change of a storage device if the unfencing that follows interrupts services.
pub(super) fn refuse_restarts<'p>(
    live: &Live,
    [before, after]: [&Document; 2],
    consent: Consent,
    predict: impl FnOnce() -> Option<&'p Preview>,
) -> Outcome {
    if consent.errors || live.is_file() {
        return Ok(());
    }
    let devices = Gaps::of(after, Live::now()).unfencing;
    let named = LazyCell::new(|| changes::between(before, after).subjects);
    let Some(device) = devices.iter().find(|device| named.contains(*device)) else { return Ok(()) };
    let effects = predict().into_iter().flat_map(|preview| &preview.effects);
    let interrupted = effects.filter(|it| it.interrupts && !it.anyway).flat_map(|it| &it.services);
    let others = Vec::from_iter(interrupted.filter(|it| !named.contains(*it)).cloned());
    if others.is_empty() {
        return Ok(());
    }
    Err(refused(&format!(
        "{device} unfences its nodes after this change, which interrupts {}",
        some_of(&others)
    )))
}

/// Refuses a new id for a running service. The stop of the old id would not wait for the services that depend on it.
pub(super) fn refuse_new_ids(
    live: &Live,
    [before, after]: [&Document; 2],
    consent: Consent,
) -> Outcome {
    if consent.errors || live.is_file() {
        return Ok(());
    }
    let resources = LazyCell::new(|| view::resources(before));
    let runs =
        |id: &str| resources.iter().any(|it| base_name(&it.id) == id && !it.active.is_empty());
    let Some((old, new)) = twins::new_ids(before, after).into_iter().find(|(old, _)| runs(old))
    else {
        return Ok(());
    };
    let rename = CommandLine::new("lockstep resource rename").arg(old).arg(new);
    Err(refused(&format!(
        "{new} is {old} under a new id, so it would be stopped under the services that need it\n\
         `{rename}` keeps it running."
    )))
}

/// The other machines are taken to run on the same platform as this one.
fn new_gap([before, after]: [&Document; 2], platform: fn() -> Platform) -> Option<String> {
    let gaps = Gaps::of(after, Live::now());
    let known = LazyCell::new(|| Gaps::of(before, Live::now()));
    let nodes =
        Vec::from_iter(gaps.self_fenced.into_iter().filter(|it| !known.self_fenced.contains(it)));
    if !nodes.is_empty() && platform() != Platform::BareMetal {
        return Some(format!(
            "only a watchdog would fence {}, and a paused virtual machine is not reset by its watchdog. Its services \
             would run twice\nAdd a fence device that asks the hypervisor first.",
            some_of(&nodes)
        ));
    }
    let services =
        Vec::from_iter(gaps.migrating.into_iter().filter(|it| !known.migrating.contains(it)));
    (!services.is_empty()).then(|| {
        format!(
            "a host that is only cut off from its storage can still complete a live migration, so {} could run \
             twice\nGive each host a fence device that cuts the power, or set allow-migrate=false.",
            some_of(&services)
        )
    })
}

fn unsound_primary(cibs: [&Document; 2]) -> Option<String> {
    let (service, node) = barred_promotion(cibs, Live::now())?;
    let wait = CommandLine::new("lockstep node wait").arg(&node);
    Some(format!(
        "{service} would be promoted on {node}, although its agent bars that replica\n\
         `{wait}` waits until it has caught up."
    ))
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

#[cfg(test)]
mod tests {
    use lockstep_engine::parse::Limits;

    use super::*;

    #[test]
    fn shared_disks_alone_are_refused_once_and_only_on_a_virtual_machine() {
        let [none, disks] = ["", "<primitive id='sbd' class='stonith' type='fence_sbd'/>"].map(|it| {
            let text = format!(
                "<cib validate-with='pacemaker-4.0'><configuration><crm_config/><nodes><node id='1' uname='n1'/>
                </nodes><resources>{it}</resources><constraints/></configuration><status/></cib>"
            );
            Document::parse(text.as_bytes(), &Limits::default()).unwrap()
        });
        assert!(new_gap([&none, &disks], || Platform::Hypervisor).is_some());
        assert_eq!(new_gap([&none, &disks], || Platform::BareMetal), None);
        assert_eq!(new_gap([&disks, &disks], || Platform::Hypervisor), None);
    }
}
