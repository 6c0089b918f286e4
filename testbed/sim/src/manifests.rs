//! Applies random edits of a manifest as `config apply --prune` does, with renames, reverts and old files.
//!
//! After a success, the cluster has to be as the file says, and the preview has to have named each interruption.

use std::collections::BTreeSet;

use lockstep_daemon::analysis::drill::{preview, preview_retirement, try_configuration};
use lockstep_daemon::api::types::{DrillConditions, Preview};
use lockstep_daemon::manifest::{Manifest, Unnamed, export, merge};
use lockstep_engine::parse::{Document, Limits};
use lockstep_engine::time::Timestamp;
use lockstep_model::cluster::command::Command;
use lockstep_model::cluster::{is_in_force, status};
use lockstep_model::edit::{self, rename::Names};
use lockstep_model::operation::Retirement;

use super::Finding;
use super::agents::is_described_by;
use super::check::primitive_of;
use super::cib::Configuration;
use super::previews::reading::{Places, places, promised};
use super::previews::{broken_assumption, cluster, settle};
use super::renames::names;
use super::world::{World, note};

const RULE: &str = "a manifest does what its preview says";
/// Number of changes that a seed applies.
const EDITS: u64 = 10;
/// Upper bound on its attempts. Some edits change nothing, and some are refused.
const MAX_ROUNDS: usize = 40;

/// A version of the file.
#[derive(Clone)]
struct Commit {
    meaning: Configuration,
    /// The old names of resources, by their new ones. These lines stay in the file.
    renamed_from: Names,
}

impl Commit {
    fn cib(&self) -> Document {
        Document::parse(self.meaning.to_xml().as_bytes(), &Limits::default()).expect("it is XML")
    }

    fn text(&self) -> String {
        self.renamed_from.iter().fold(export(&self.cib()).to_toml(), |text, (new, old)| {
            let head = format!("[resources.{new}]\n");
            text.replace(&head, &format!("{head}renamed-from = \"{old}\"\n"))
        })
    }
}

pub(super) fn run(world: &mut World) -> Result<(), Finding> {
    world.run()?;
    world.give_up_changes();
    let first = Commit { meaning: world.configuration.clone(), renamed_from: Names::new() };
    let mut history = vec![first];
    for _ in 0..MAX_ROUNDS {
        if world.summary.manifests == EDITS {
            break;
        }
        let commit = edit(world, &history);
        if apply(world, &commit)? {
            history.push(commit);
        }
    }
    Ok(())
}

/// The next version of the file.
fn edit(world: &mut World, history: &[Commit]) -> Commit {
    let (mut random, latest) = (world.random.fork(), history.len() - 1);
    let base = match random.below(10) {
        0 | 1 => latest.saturating_sub(1),
        2 => random.below(history.len() as u64) as usize,
        _ => latest,
    };
    let (mut meaning, mut renamed_from) =
        (world.configuration.clone(), history[base].renamed_from.clone());
    meaning.go_back_to(&history[base].meaning);
    let edits = if base == latest { 1 + random.below(3) } else { 0 };
    note!(world, "PIPELINE: version {base} of {latest}, with {edits} edits");
    for _ in 0..edits {
        let at = random.below(meaning.resources.len() as u64) as usize;
        let id = meaning.resources[at].id.clone();
        match random.below(10) {
            0 if meaning.resources.len() < 8 => {
                let resource = meaning.draw_resource(&mut random);
                meaning.add_resource(resource);
            }
            1 if meaning.resources.len() > 1 => meaning.remove_resource(&id),
            2 | 3 => meaning.resources[at].stopped ^= true,
            4 => meaning.resources[at].change_parameter(),
            5 => meaning.resources[at].monitor_s = 1 + meaning.resources[at].monitor_s % 5,
            6 => {
                let constraint = meaning.draw_constraint(&mut random);
                meaning.add_constraints(constraint);
            }
            _ if history[base].meaning.resources.iter().any(|it| it.id == id) => {
                let new = meaning.fresh_name();
                let names = names(&history[base].cib(), &id, &new);
                renamed_from.extend(names.into_iter().map(|(old, new)| (new, old)));
                meaning.rename(&id, &new);
                world.aliases.add(&new, &id);
            }
            _ => {}
        }
    }
    // No name is used twice, and the checks need the limits of all services.
    let limits = std::mem::take(&mut world.configuration.limits);
    world.configuration = meaning.clone();
    world.configuration.limits.extend(limits);
    Commit { meaning, renamed_from }
}

fn finding(what: impl std::fmt::Display) -> Finding {
    Finding { rule: RULE, what: what.to_string() }
}

fn present(world: &World) -> Result<(Document, Timestamp), Finding> {
    let leader = world.leader().zip(cluster(world)).ok_or_else(|| finding("there is no leader"))?;
    Ok((leader.1.cib().clone(), world.time_at(leader.0)))
}

/// Returns whether the command would end with 0, and has changed something.
fn apply(world: &mut World, commit: &Commit) -> Result<bool, Finding> {
    let manifest = Manifest::read(commit.text().as_bytes()).map_err(finding)?;
    let (mut before, now) = present(world)?;
    let names = manifest.renames(&before);
    status::rename(&mut before, &names).map_err(finding)?;
    let wanted = merge(&before, &manifest, Unnamed::Prune).map_err(finding)?.cib;
    if names.is_empty() && is_in_force(&before, &wanted) {
        return check_agreement(world, commit).map(|()| false);
    }
    let conditions = DrillConditions::default();
    let previewed = match Retirement::of([&before, &wanted], &before, now).map_err(finding)? {
        Some(retirement) => preview_retirement(&before, &retirement, now, &conditions),
        None => {
            let after = try_configuration(&before, &wanted).map_err(finding)?;
            preview([&before, &after], None, now, &conditions)
        }
    };
    let previewed = previewed.map_err(finding)?;
    note!(world, "PREVIEW with {names:?}: {previewed:?}");
    if previewed.blocked_by.is_some() {
        return Ok(false);
    }
    let renamed = places(world)
        .into_iter()
        .map(|((id, node), role)| ((names.get(&id).cloned().unwrap_or(id), node), role));
    let start = Places::from_iter(renamed);
    if !names.is_empty() && !rename(world, names)? {
        return Ok(false);
    }
    let Some(interrupted) = change(world, &manifest, &start)? else { return Ok(false) };
    world.summary.manifests += 1;
    check_preview(world, &previewed, &start, &interrupted)?;
    check_agreement(world, commit).map(|()| true)
}

/// Returns whether the cluster has accepted the names. The rest of the file follows at once.
fn rename(world: &mut World, names: Names) -> Result<bool, Finding> {
    let checked = cluster(world).ok_or_else(|| finding("there is no leader"))?.check_rename(&names);
    let Ok(tried) = checked.inspect_err(|refusal| note!(world, "refused: {refusal}")) else {
        return Ok(false);
    };
    let accepted = world.summary.renames;
    let change = world.want(Command::Rename { expected: None, names, tried }, false);
    world.ask(change);
    while world.awaits(|it| matches!(it, Command::Rename { .. })) {
        world.try_step()?;
    }
    Ok(world.summary.renames > accepted)
}

/// Applies the rest. Returns the services that have lost one of these places; `None` if a deleted one does not stop.
fn change(
    world: &mut World,
    manifest: &Manifest,
    start: &Places,
) -> Result<Option<BTreeSet<String>>, Finding> {
    let send = |world: &mut World, cib: &Document| {
        world
            .submit_soon(Command::ReplaceConfig { expected: None, cib: cib.to_xml().into_bytes() });
        settle(world, start)
    };
    let (mut cib, now) = present(world)?;
    let wanted = merge(&cib, manifest, Unnamed::Prune).map_err(finding)?.cib;
    let Some(retirement) = Retirement::of([&cib, &wanted], &cib, now).map_err(finding)? else {
        return send(world, &wanted).map(Some);
    };
    retirement.begin(&mut cib, now);
    let interrupted = send(world, &cib)?;
    let (mut cib, now) = present(world)?;
    if retirement.remaining(&cib, now).is_some() {
        retirement.give_up(&mut cib, now);
        return send(world, &cib).map(|_| None);
    }
    retirement.finish(&mut cib, now).map_err(finding)?;
    Ok(Some(&interrupted | &send(world, &cib)?))
}

fn check_preview(
    world: &mut World,
    preview: &Preview,
    start: &Places,
    interrupted: &BTreeSet<String>,
) -> Result<(), Finding> {
    let (promised, end) = (promised(start.clone(), preview), places(world));
    let named = BTreeSet::from_iter(preview.effects.iter().flat_map(|it| it.services.clone()));
    if promised == end && interrupted.is_subset(&named) {
        return Ok(());
    }
    if let Some(assumption) = broken_assumption(preview, [start, start], [&promised, &end]) {
        note!(world, "it did not hold that {assumption}");
        world.summary.previews_excused += 1;
        return Ok(());
    }
    Err(finding(format!(
        "{preview:?}\n  promised: {promised:?}\n  end: {end:?}\n  interrupted without notice: {:?}",
        interrupted - &named
    )))
}

/// Compares the cluster with the configuration from which the file was written, without the help of the merge.
fn check_agreement(world: &World, commit: &Commit) -> Result<(), Finding> {
    let (meant, (cib, _)) = (commit.cib(), present(world)?);
    let [wanted, found] = [&meant, &cib].map(entries);
    if let Some(entry) = wanted.symmetric_difference(&found).next() {
        let side = if wanted.contains(entry) { "file" } else { "cluster" };
        return Err(finding(format!("only the {side} has {entry}")));
    }
    let is_stopped = |service: &str| {
        let own = edit::resource(&meant, primitive_of(service)).into_iter();
        let mut around = own.flat_map(|e| edit::with_parents(&meant, e));
        around.any(|e| edit::meta::get(&meant, e, "target-role") == Some("Stopped"))
    };
    let mut running = world.machines.iter().flat_map(|machine| machine.services.keys());
    match running.find(|it| !is_described_by(&meant, it) || is_stopped(it)) {
        Some(service) => Err(finding(format!("{service} runs, against the file"))),
        None => Ok(()),
    }
}

/// The resources and constraints of a CIB, each as the text of its export.
fn entries(cib: &Document) -> BTreeSet<String> {
    let file = serde_json::to_value(export(cib).to_json()).expect("it is JSON");
    let tables = ["resources", "constraints"].map(|name| file[name].as_object());
    tables
        .into_iter()
        .flatten()
        .flatten()
        .map(|(name, entry)| format!("{name} = {entry}"))
        .collect()
}

#[cfg(test)]
mod tests {
    use crate::Simulation;
    use crate::mode::Mode;

    #[test]
    #[cfg_attr(debug_assertions, ignore = "needs `--profile ci`")]
    fn manifests_end_as_their_previews_say() {
        let reports =
            Vec::from_iter((0..4).map(|seed| Simulation::new(seed, Mode::Manifests).run()));
        reports.iter().for_each(|it| assert_eq!(it.finding, None, "seed {}", it.seed));
        assert!(reports.iter().any(|it| it.summary.renames > 0));
    }
}
