//! Clusters of two machines: either of them may fail, and each may switch the other off.

use std::time::Duration;

use super::cib::{DATABASE, SHOP_MEMBERS, STORE, WATCH};
use super::everyday::{is_fencing, nobody_fenced, runs_on, started, stop_controller};
use super::founding::Part;
use super::harmless::close_port;
use super::story::{LOCKSTEP, SETTLES_WITHIN, Story, Told, ensure};
use crate::live::faults::network::Shape;
use crate::live::hosts::host::Off;
use crate::live::hosts::wire::Link;
use crate::record::report::chronicle::Kind;
use crate::record::witness::Testimony;

/// Time for which a bad cable flaps.
const FLAPS_MS: u64 = 60_000;

/// One of them loses its power, idle or busy: the other one has it fenced, and runs everything.
pub(super) async fn one_dies(story: &mut Story) -> Told {
    let (victim, before) = (story.random.between(1, 2), story.witnessed()?);
    let was_busy = runs_on(story, DATABASE).await? == victim;
    story.power_off(victim, Off::LosingUnsynced)?;
    goes_on(story, other(victim), before, was_busy).await?;
    both_vote(story).await
}

/// The link between them is cut. The one that is fenced later continues, and nothing on it stops.
pub(super) async fn cut_with_delay(story: &mut Story) -> Told {
    let survivor = story.random.between(1, 2);
    let delay = format!(
        "<instance_attributes id=\"power-delay\"><nvpair id=\"power-delay-base\" name=\"pcmk_delay_base\" \
         value=\"n{survivor}:10s\"/></instance_attributes>"
    );
    let script = format!(
        "{LOCKSTEP} config show >/tmp/cib.xml && sed -i '/<primitive id=.power. /a {delay}' /tmp/cib.xml && \
         {LOCKSTEP} config replace /tmp/cib.xml"
    );
    story.inside(1, &["sh", "-c", &script]).await?;
    story.settled().await?;
    let before = story.witnessed()?;
    let was_busy = runs_on(story, DATABASE).await? != survivor;
    cut(story);
    goes_on(story, survivor, before, was_busy).await?;
    story.machines.wire.heal();
    both_vote(story).await
}

/// The link is cut, without a configured delay: the first one continues, and nothing on it stops.
pub(super) async fn cut_without_delay(story: &mut Story) -> Told {
    let before = story.witnessed()?;
    let was_busy = runs_on(story, DATABASE).await? != 1;
    cut(story);
    goes_on(story, 1, before, was_busy).await?;
    story.machines.wire.heal();
    both_vote(story).await
}

/// A firewall closes the port of one of them. The other one leaves in order and returns, and then loses its power.
pub(super) async fn closed_and_alone(story: &mut Story) -> Told {
    let closed = story.random.between(1, 2);
    let (open, before) = (other(closed), story.witnessed()?);
    close_port(story, closed).await?;
    stop_controller(story, open).await?;
    votes(story, 1).await?;
    story.start_controller(open)?;
    both_vote(story).await?;
    nobody_fenced(story, before)?;
    let (was_busy, before) = (runs_on(story, DATABASE).await? == open, story.witnessed()?);
    story.power_off(open, Off::LosingUnsynced)?;
    goes_on(story, closed, before, was_busy).await?;
    both_vote(story).await
}

/// The cable flaps for a minute.
pub(super) async fn flapping(story: &mut Story) -> Told {
    let from_ms = story.clock.monotonic_ms();
    while story.clock.monotonic_ms() < from_ms + FLAPS_MS {
        cut(story);
        pause(story, 3_000).await;
        story.machines.wire.heal();
        pause(story, 6_000).await;
    }
    both_vote(story).await
}

/// Power fails for both, and one comes back: it cannot know what the other did last, and starts
/// nothing. Then the other one is there as well.
pub(super) async fn both_die(story: &mut Story) -> Told {
    for number in [1, 2] {
        story.power_off(number, Off::LosingUnsynced)?;
    }
    let (first, before) = (story.random.between(1, 2), story.witnessed()?);
    story.boot(first)?;
    let what = "the one that is back says that it has no quorum";
    let says = |seen: &crate::live::observer::Seen| {
        let status = seen.status(first);
        status.is_some_and(|status| status.no_quorum.is_some())
    };
    story.until(what, SETTLES_WITHIN, says).await?;
    pause(story, 20_000).await;
    let witnessed = story.machines.witness.read()?;
    let acts = |told: &&Testimony| told.action == "start" || is_fencing(told);
    let did = witnessed.iter().skip(before).find(acts);
    ensure(did.is_none(), format!("it did not wait: {did:?}"))?;
    story.boot(other(first))?;
    both_vote(story).await
}

/// The one that continued without the other is restarted alone: it continues by itself.
pub(super) async fn survivor_restarts(story: &mut Story) -> Told {
    let victim = story.random.between(1, 2);
    let before = story.witnessed()?;
    let was_busy = runs_on(story, DATABASE).await? == victim;
    story.power_off(victim, Off::Gently)?;
    goes_on(story, other(victim), before, was_busy).await?;
    story.power_off(victim, Off::Gently)?;
    let before = story.witnessed()?;
    story.power_off(other(victim), Off::LosingUnsynced)?;
    story.boot(other(victim))?;
    let what = "the survivor starts the database again";
    let is_it = |told: &Testimony| started(told) && told.node == format!("n{}", other(victim));
    story.until_witnessed(what, before, SETTLES_WITHIN, is_it).await?;
    story.boot(victim)?;
    both_vote(story).await
}

/// Two machines and a witness. The witness is lost for good and removed; then a machine is lost.
pub(super) async fn witness_lost(story: &mut Story) -> Told {
    let witness = story.spare();
    story.boot(witness)?;
    story.join(witness, 1, Part::Witness).await?;
    votes(story, 3).await?;
    story.power_off(witness, Off::Gently)?;
    let name = format!("n{witness}");
    let is_missed = |seen: &crate::live::observer::Seen| {
        let status = seen.status(1);
        status.is_some_and(|status| status.controller.peers.values().any(|connected| !connected))
    };
    story.until("n1 misses the witness", SETTLES_WITHIN, is_missed).await?;
    story.operator(1, &["cluster", "remove", &name]).await?;
    story.machines.host(witness).units.clear();
    votes(story, 2).await?;
    one_dies(story).await
}

pub(super) fn other(number: usize) -> usize {
    3 - number
}

pub(super) fn cut(story: &Story) {
    let cut = Link { cut: true, ..Link::default() };
    Shape::Pair(1).apply(&story.machines.wire, story.count(), &cut);
    let text = "the machines do not hear each other";
    story.chronicle.note(Kind::Fault, None, text);
}

async fn pause(story: &mut Story, at_most_ms: usize) {
    let ms = story.random.between(0, at_most_ms) as u64;
    tokio::time::sleep(Duration::from_millis(ms)).await;
}

/// The other machine is fenced, what ran there runs here, and what ran here was never stopped.
async fn goes_on(story: &Story, survivor: usize, before: usize, was_busy: bool) -> Told {
    let (name, lost) = (format!("n{survivor}"), format!("n{}", other(survivor)));
    let fenced = |told: &Testimony| is_fencing(told) && told.node == lost;
    let what = format!("{lost} is fenced");
    story.until_witnessed(&what, before, SETTLES_WITHIN, fenced).await?;
    if was_busy {
        let is_it = |told: &Testimony| started(told) && told.node == name;
        let what = format!("the database is recovered on {name}");
        story.until_witnessed(&what, before, SETTLES_WITHIN, is_it).await?;
    }
    let witnessed = story.machines.witness.read()?;
    let once = [DATABASE, SHOP_MEMBERS[0], SHOP_MEMBERS[1], WATCH, STORE];
    let stopped = witnessed.iter().skip(before).find(|told| {
        told.node == name && told.action == "stop" && once.contains(&told.resource.as_str())
    });
    ensure(stopped.is_none(), format!("stopped on the one that continues: {stopped:?}"))
}

/// Waits until both controllers are back and vote. A host is switched on by hand here if the one
/// that fenced it died before it could do so.
pub(super) async fn both_vote(story: &Story) -> Told {
    for number in story.numbers() {
        story.boot(number)?;
    }
    votes(story, 2).await?;
    story.settled().await
}

async fn votes(story: &Story, count: usize) -> Told {
    let what = format!("{count} controllers vote");
    let vote = |seen: &crate::live::observer::Seen| {
        let leader = seen.leader().and_then(|leader| seen.status(leader));
        let plan = leader.and_then(|status| status.plan.as_ref());
        plan.is_some_and(|plan| plan.voters == count)
    };
    story.until(&what, SETTLES_WITHIN, vote).await
}
