//! Faults that must do no harm: a host pauses, one of two links is cut, or a firewall closes a port.

use std::time::Duration;

use nix::sys::signal::Signal;

use super::cib::DATABASE;
use super::everyday::runs_on;
use super::story::{Broken, SETTLES_WITHIN, Story, Told, ensure};
use crate::live::hosts::wire::address_on;
use crate::record::witness::Testimony;

/// The length of a live migration.
const PAUSE: Duration = Duration::from_secs(10);
/// A cut of a single link would lose a node, and then the quorum, within this time.
const CUT: Duration = Duration::from_secs(7);

/// The leader is frozen, and then a follower.
pub(super) async fn pause(story: &mut Story) -> Told {
    for number in story.numbers() {
        let cloud = "echo 'token_ms = 30000' >/etc/lockstep/lockstep.network.toml";
        story.inside(number, &["sh", "-c", cloud]).await?;
    }
    until_all_say(story, |status| status.contains("counts as lost after 30.6 s")).await?;
    let before = story.witnessed()?;
    for after_leader in [0, 1] {
        let number = 1 + (story.leader().await? - 1 + after_leader) % story.count();
        story.step(format!("n{number} is frozen for {} s", PAUSE.as_secs()));
        story.machines.host(number).freeze()?;
        tokio::time::sleep(PAUSE).await;
        story.machines.host(number).thaw()?;
        story.settled().await?;
    }
    ensure_actions(story, before, &[])
}

/// A running cluster gets a second link. Then each link is cut in turn.
pub(super) async fn link_cut(story: &mut Story) -> Told {
    for number in story.numbers() {
        let address = address_on(1, number);
        story
            .inside(number, &["ip", "address", "add", &format!("{address}/24"), "dev", "eth0"])
            .await?;
        story.operator(number, &["cluster", "links", "--add", &address]).await?;
    }
    for network in [0, 1] {
        until_all_links_are_up(story).await?;
        cut_during_a_move(story, network).await?;
        story.machines.wire.heal();
    }
    until_all_links_are_up(story).await?;
    story.step("link 0 is cut; a controller that restarts finds the others on link 1");
    let before = story.witnessed()?;
    story.machines.wire.cut_network(0);
    until_all_say(story, |status| status.contains("Link 0 is down")).await?;
    story.signal(1, Signal::SIGKILL)?;
    story.controller_ended(1, SETTLES_WITHIN).await?;
    story.start_controller(1)?;
    story.settled().await?;
    ensure_actions(story, before, &[])
}

/// A firewall closes the port of the leader, and then of a follower. Each of them still takes commands.
pub(super) async fn closed_port(story: &mut Story) -> Told {
    for after_leader in [0, 1] {
        let number = 1 + (story.leader().await? - 1 + after_leader) % story.count();
        let before = story.witnessed()?;
        close_port(story, number).await?;
        tokio::time::sleep(CUT).await;
        let from = runs_on(story, DATABASE).await?;
        let to = format!("n{}", 1 + from % story.count());
        story.operator(number, &["resource", "move", DATABASE, &to]).await?;
        story.settled().await?;
        story.machines.wire.heal();
        until_all_say(story, |status| !status.contains("The network is broken")).await?;
        let moved = [format!("stop {DATABASE} n{from}"), format!("start {DATABASE} {to}")];
        ensure_actions(story, before, &moved)?;
    }
    Ok(())
}

/// Closes the port of a host, and waits until all hosts name that.
pub(super) async fn close_port(story: &Story, number: usize) -> Told {
    story.step(format!("a firewall closes the port of n{number}"));
    story.machines.wire.close_ports(number);
    until_all_say(story, |status| status.split_whitespace().any(|word| word == "firewall")).await
}

/// Cuts a link while the database stops. The result of that action, and a command, are sent into the dead link.
async fn cut_during_a_move(story: &Story, network: usize) -> Told {
    story.settled().await?;
    let before = story.witnessed()?;
    let follower = 1 + story.leader().await? % story.count();
    let from = runs_on(story, DATABASE).await?;
    let to = format!("n{}", 1 + from % story.count());
    std::fs::write(story.machines.shared.join(format!("faults/{DATABASE}.stop")), "wait\n")?;
    story.operator(from, &["resource", "move", DATABASE, &to]).await?;
    story
        .until_witnessed("the database stops", before, SETTLES_WITHIN, |told| told.action == "stop")
        .await?;
    story.step(format!("link {network} is cut"));
    story.machines.wire.cut_network(network);
    story.mend_agents()?;
    // A command of the command line would read first, and so wait until the connections have moved.
    let change =
        format!(r#"{{"node": "n1", "name": "cut", "value": "{network}", "lifetime": "reboot"}}"#);
    let changed =
        story.client(follower).post::<serde_json::Value>("/v1/attribute", change.into()).await;
    changed.map_err(|error| Broken::Wrong(format!("a command was lost: {error}")))?;
    tokio::time::sleep(CUT).await;
    until_all_say(story, |status| status.contains(&format!("Link {network} is down"))).await?;
    story.settled().await?;
    ensure_actions(
        story,
        before,
        &[format!("stop {DATABASE} n{from}"), format!("start {DATABASE} {to}")],
    )
}

async fn until_all_links_are_up(story: &Story) -> Told {
    until_all_say(story, |status| status.matches(" up\n").count() == 2 * (story.count() - 1)).await
}

/// Waits until `lockstep status` prints what is wanted on every host.
async fn until_all_say(story: &Story, is_wanted: impl Fn(&str) -> bool) -> Told {
    let until = tokio::time::Instant::now() + SETTLES_WITHIN;
    for number in story.numbers() {
        loop {
            let status = story.lockstep(number, &["status", "--verbose"]).await?;
            if is_wanted(&status) {
                break;
            }
            ensure(
                tokio::time::Instant::now() < until,
                format!("n{number} still says:\n{status}"),
            )?;
            tokio::time::sleep(Duration::from_millis(200)).await;
        }
    }
    Ok(())
}

/// Checks what agents and the power switch have done, apart from monitors.
fn ensure_actions(story: &Story, since: usize, expected: &[String]) -> Told {
    let witnessed = story.machines.witness.read()?;
    let done: Vec<String> = witnessed
        .iter()
        .skip(since)
        .filter(|told| told.phase != "end")
        .map(|Testimony { action, resource, node, .. }| format!("{action} {resource} {node}"))
        .collect();
    ensure(done == expected, format!("expected {expected:?}, but this was done: {done:?}"))
}
