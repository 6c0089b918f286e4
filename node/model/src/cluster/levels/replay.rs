//! Applies the entries of levels 2 to 5. No leader manages services at these levels, but old data folders have them.
//!
//! This folder is frozen: each reading of such a log has to reach the state that its release reached, or later results
//! would belong to other actions. It has the steps that differ from those of level 6, as functions. A method of
//! [`Cluster`] is a step that all levels share. The tests of [`levels`](super) notice a change of either.

mod configuration;
mod fencings;
mod monitors;
mod nodes;
mod planning;
pub(in crate::cluster) mod progress;
mod requests;
mod results;

use super::feature::Feature;
use crate::cluster::Cluster;
use crate::cluster::command::{Command, Entry};
use crate::cluster::event::What;
use crate::cluster::fencing::records::FencingRecord;
use crate::cluster::refusal::Refusal;
use crate::cluster::steps::configuration::{patch, replace};

pub(in crate::cluster) fn apply(
    cluster: &mut Cluster,
    entry: Entry,
    news: &mut Vec<What>,
) -> Result<(), Refusal> {
    let level = cluster.cib.level;
    cluster.cib.time = cluster.cib.time.max(entry.at);
    let is_recorded = Feature::RecordsChanges.is_in(level);
    let original = is_recorded.then(|| cluster.original_for(&entry.command)).flatten();
    let outcome = carry_out(cluster, entry.command, news);
    if let Some(original) = original.filter(|_| outcome.is_ok()) {
        cluster.record_change(original);
    }
    // Shared steps note these, and the snapshots of this level have no place for them.
    cluster.ticket_holders.clear();
    if !Feature::RemembersArrivals.is_in(level) {
        cluster.migrations.arrivals.clear();
    }
    outcome
}

fn carry_out(cluster: &mut Cluster, command: Command, news: &mut Vec<What>) -> Result<(), Refusal> {
    match command {
        Command::Life { .. } | Command::Overtake { .. } => Err(Refusal::Superseded),
        Command::Preset => cluster.preset_stickiness(),
        Command::ReplaceConfig { expected, cib } => {
            configuration::change(cluster, |present| replace(present, expected, &cib), news)
        }
        Command::PatchConfig { expected, patch: diff } => {
            configuration::change(cluster, |present| patch(present, expected, &diff), news)
        }
        Command::NodeUp { node, journal, incarnation, acknowledged } => {
            nodes::up(cluster, node, (journal, incarnation), acknowledged, news)
        }
        Command::NodeLost { node, incarnation, clean } => {
            nodes::lost(cluster, &node, incarnation, clean, news)
        }
        Command::Plan { transition, utc_offset, .. } => {
            planning::plan(cluster, transition, utc_offset, news)
        }
        Command::Report { node, journal, report } => {
            results::report(cluster, &node, journal, report, news)
        }
        Command::GiveUp { key, reason } => results::give_up(cluster, key, &reason, news),
        Command::FencedItself { key } => results::fenced_itself(cluster, key, news),
        Command::Connection { key, outcome } => results::connection(cluster, key, outcome, news),
        Command::SwitchedOff { node, incarnation, action, by, detail } => {
            let fencing = FencingRecord::of_take_over(cluster.cib.time, node, action, by, detail);
            fencings::switched_off(cluster, incarnation, fencing, news)
        }
        Command::ConfirmFenced { node } => fencings::confirm_down(cluster, node, news),
        Command::SetAttribute { node, name, value, lifetime } => {
            requests::set_attribute(cluster, node, name, value, lifetime, news)
        }
        Command::Cleanup { what } => requests::cleanup(cluster, &what, news),
        unchanged => cluster.carry_out(unchanged, news),
    }
}
