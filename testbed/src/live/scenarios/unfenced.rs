//! A pair whose operator has disabled fencing.
//!
//! It recovers services without a fencing, and has two logs and two databases while its link is cut. The testbed's rules
//! forbid all that, so the story asks the hosts' commands and the witness.

use super::cib::DATABASE;
use super::everyday::{is_fencing, runs_on, started};
use super::story::{LOCKSTEP, SETTLES_WITHIN, Story, Told, ensure};
use super::two_nodes::{both_vote, cut, other};
use crate::live::hosts::host::Off;
use crate::record::witness::Testimony;

pub(super) async fn dies_and_splits(story: &mut Story) -> Told {
    story.operator(1, &["option", "set", "fencing-enabled=false", "--force"]).await?;
    story.settled().await?;
    let (busy, before) = (runs_on(story, DATABASE).await?, story.witnessed()?);
    story.power_off(busy, Off::LosingUnsynced)?;
    starts_database(story, other(busy), before).await?;
    both_vote(story).await?;

    let first = story.random.between(1, 2);
    for (round, winner) in [first, other(first)].into_iter().enumerate() {
        splits(story, winner, round).await?;
    }
    let fencing = story.machines.witness.read()?.into_iter().find(is_fencing);
    ensure(fencing.is_none(), format!("a host was fenced: {fencing:?}"))
}

/// Both hosts go on alone, and get changes. In the second round, the loser also boots meanwhile.
async fn splits(story: &mut Story, winner: usize, round: usize) -> Told {
    let (loser, idle) = (other(winner), other(database(story)?));
    let before = story.witnessed()?;
    cut(story);
    starts_database(story, idle, before).await?;
    let [lost, kept, also] = ["lost", "kept", "also"].map(|name| format!("{name}{round}"));
    for (number, name) in [(loser, &lost), (winner, &kept), (winner, &also)] {
        story.operator(number, &["node", "attribute", "set", "n1", name, "1"]).await?;
    }
    if round > 0 {
        story.power_off(loser, Off::Gently)?;
        let before = story.witnessed()?;
        story.boot(loser)?;
        starts_database(story, loser, before).await?;
    }
    story.machines.wire.heal();

    shows(story, loser, "config show", &kept).await?;
    shows(story, winner, "status", "Changes of the configuration were discarded").await?;
    shows(story, winner, "cluster members", "voter").await?;
    story.operator(winner, &["resource", "wait"]).await?;
    let configuration = story.operator(loser, &["config", "show"]).await?;
    ensure(!configuration.contains(&lost), format!("{lost} is still configured"))?;
    let advised = format!("$({LOCKSTEP} status | grep -o 'config diff .*xml')");
    shows(story, loser, &advised, &lost).await?;
    story.inside(loser, &["sh", "-c", "rm /var/lib/lockstep/discarded-cib-*.xml"]).await?;
    shows(story, winner, "status | grep -c discarded", "^0").await?;
    database(story).map(drop)
}

async fn starts_database(story: &Story, number: usize, before: usize) -> Told {
    let is_it = |told: &Testimony| started(told) && told.node == format!("n{number}");
    let what = format!("n{number} starts the database");
    story.until_witnessed(&what, before, SETTLES_WITHIN, is_it).await
}

/// Waits until the output of a command has this text.
async fn shows(story: &Story, number: usize, command: &str, text: &str) -> Told {
    story.step(format!("n{number}: `lockstep {command}` has to show '{text}'"));
    let script = format!("until {LOCKSTEP} {command} | grep -q '{text}'; do sleep 0.2; done");
    let seconds = SETTLES_WITHIN.as_secs().to_string();
    story.inside(number, &["timeout", &seconds, "sh", "-c", &script]).await?;
    Ok(())
}

/// The only host on which the database runs, according to the witness.
fn database(story: &Story) -> Told<usize> {
    let witnessed = story.machines.witness.read()?;
    let runs_there = |number: &usize| {
        let of_host = witnessed.iter().filter(|told| told.node == format!("n{number}"));
        let mut ends = of_host.filter(|told| told.resource == DATABASE && told.phase == "end");
        ends.next_back().is_some_and(|told| told.action != "stop" && told.code == 0)
    };
    let hosts = Vec::from_iter(story.numbers().filter(runs_there));
    ensure(hosts.len() == 1, format!("the database runs on {hosts:?}"))?;
    Ok(hosts[0])
}
