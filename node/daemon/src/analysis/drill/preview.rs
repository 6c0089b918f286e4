//! Predicts what a change does to the services. The command line and the page both show this.

use std::collections::{BTreeMap, BTreeSet};

use lockstep_base::text;
use lockstep_engine::parse::Document;
use lockstep_engine::time::Timestamp;
use lockstep_model::cluster::view::Role;

use super::play::{Aftermath, Play};
use super::services::Service;
use super::{Baseline, DrillError, catching, duration_text};
use crate::api::types::{Consequence, DrillConditions, Preview};

/// Compares what becomes of a cluster without a change, and with it. With the change, the machine `lost` is fenced.
/// The reserve takes much longer, and is left to the caller.
///
/// # Errors
/// If the engine cannot plan for either CIB.
pub fn preview(
    [before, after]: [&Document; 2],
    lost: Option<&str>,
    now: Timestamp,
    conditions: &DrillConditions,
) -> Result<Preview, DrillError> {
    let play = |cib, lost| play(cib, now, conditions, |play| play.into_aftermath(lost));
    Ok(compare(&play(before, None)?, &play(after, lost)?))
}

/// The same for a change that is undone as soon as the cluster has settled.
pub fn preview_restart(
    [before, stopped]: [&Document; 2],
    now: Timestamp,
    conditions: &DrillConditions,
) -> Result<Preview, DrillError> {
    let without = play(before, now, conditions, |play| play.into_aftermath(None))?;
    Ok(compare(
        &without,
        &play(stopped, now, conditions, |play| play.then_configure(before)?.into_aftermath(None))?,
    ))
}

fn play(
    cib: &Document,
    now: Timestamp,
    conditions: &DrillConditions,
    to_end: impl FnOnce(Play<'_>) -> Result<Aftermath, DrillError>,
) -> Result<Aftermath, DrillError> {
    let mut baseline = Baseline::unsettled(cib.clone(), now, conditions.clone())?;
    baseline.services.expect_promotions();
    catching(|| to_end(Play::new(&baseline).with_scoring_agents()))
}

fn compare(without: &Aftermath, with: &Aftermath) -> Preview {
    let [old, new] = [without, with].map(|end| -> BTreeMap<&str, &Service> {
        end.services.iter().map(|service| (service.name.as_str(), service)).collect()
    });
    let added = with.services.iter().filter(|service| !old.contains_key(service.name.as_str()));
    // The services with each fate, and their longest outage.
    let mut fates: BTreeMap<(bool, String), (Vec<String>, u64)> = BTreeMap::new();
    for name in without.services.iter().chain(added).map(|service| service.name.as_str()) {
        let (was, is) = (old.get(name).copied(), new.get(name).copied());
        let Some(what) = fate(was, is, &newly_stopped(name, without, with)) else { continue };
        let role = |service: Option<&Service>| service.map_or(Role::Stopped, Service::role);
        let (services, down_ms) = fates.entry((role(is) >= role(was), what)).or_default();
        services.push(name.to_owned());
        *down_ms = is.map_or(0, |service| service.down_ms).max(*down_ms);
    }
    let effects = fates.into_iter().map(|((is_back, what), (services, down_ms))| {
        let outage =
            (is_back && down_ms > 0).then(|| format!("away for about {}", duration_text(down_ms)));
        Consequence { services, what, outage, stays_down: !is_back }
    });
    let assumptions = with.assumptions.difference(&without.assumptions).cloned().collect();
    Preview { effects: effects.collect(), reserve: None, assumptions }
}

/// The nodes on which a service is stopped only because of the change.
fn newly_stopped<'a>(service: &str, without: &Aftermath, with: &'a Aftermath) -> BTreeSet<&'a str> {
    let is_new =
        |node: &&String| without.stopped.get(service).is_none_or(|nodes| !nodes.contains(*node));
    with.stopped.get(service).into_iter().flatten().filter(is_new).map(String::as_str).collect()
}

fn nodes(service: Option<&Service>, least: Role) -> BTreeSet<&str> {
    let instances = service.into_iter().flat_map(|service| &service.instances);
    instances.filter(|(_, role)| **role >= least).map(|((node, _), _)| node.as_str()).collect()
}

fn listed(nodes: BTreeSet<&str>) -> String {
    // A cluster of the usual size is named in full.
    if nodes.len() > 16 {
        super::listed(nodes)
    } else {
        text::listed(&Vec::from_iter(nodes.into_iter().map(str::to_owned)))
    }
}

/// `None` if nothing happens to the service.
fn fate(was: Option<&Service>, is: Option<&Service>, stopped: &BTreeSet<&str>) -> Option<String> {
    let [ran, runs] = [was, is].map(|service| nodes(service, Role::Started));
    let [led, leads] = [was, is].map(|service| nodes(service, Role::Promoted));
    let (gone, added) = (&ran - &runs, &runs - &ran);
    let on = |verb: &str, nodes: BTreeSet<&str>| {
        (!nodes.is_empty()).then(|| format!("{verb} on {}", listed(nodes)))
    };
    let place = if gone.is_empty() || added.is_empty() {
        on("stops", gone).or_else(|| on("starts", added))
    } else {
        Some(format!("{} → {}", listed(gone), listed(added)))
    };
    let parts = [
        place,
        on("restarts", &(&ran & &runs) & stopped),
        on("promoted", &leads - &led),
        on("demoted", &(&led - &leads) & &runs),
    ];
    parts.into_iter().flatten().reduce(|all, next| format!("{all}, {next}"))
}
