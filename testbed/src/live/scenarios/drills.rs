//! Asks for a drill, lets the same failure really happen, and compares: the services and their order exactly, the times
//! within a third. That takes a machine with processor time to spare.

use lockstep_daemon::api::types::Drill;

use super::cib::{self, DATABASE, SHOP_MEMBERS, STORE};
use super::story::{Broken, SETTLES_WITHIN, Story, Told, ensure};
use crate::live::hosts::host::Off;
use crate::record::witness::Testimony;

/// The host with the database and the promoted store dies.
pub(super) async fn machine(story: &mut Story) -> Told {
    prepare(story).await?;
    let last = story.count();
    lose(story, &format!("n{last}"), &[last]).await
}

/// So does the host that would take over.
pub(super) async fn pair(story: &mut Story) -> Told {
    prepare(story).await?;
    lose(story, "n4,n5", &[4, 5]).await
}

pub(super) async fn rack(story: &mut Story) -> Told {
    prepare(story).await?;
    for node in ["n2", "n5"] {
        story.operator(1, &["node", "attribute", "set", node, "rack", "7"]).await?;
    }
    story.settled().await?;
    lose(story, "rack=7", &[2, 5]).await
}

/// The first member of the group dies, and takes the second one with it.
pub(super) async fn service(story: &mut Story) -> Told {
    prepare(story).await?;
    let drill = predict(story, SHOP_MEMBERS[0]).await?;
    let from = story.witnessed()?;
    story.kill_service(SHOP_MEMBERS[0], story.count()).await?;
    compare(story, &drill, from, story.clock.unix_us()).await
}

/// Makes agents and fencing slow, and lets the cluster measure both.
async fn prepare(story: &Story) -> Told {
    let mut xml = cib::configuration(story.count(), None);
    for (id, seconds) in [(STORE, 2), (SHOP_MEMBERS[0], 2), (SHOP_MEMBERS[1], 2), (DATABASE, 8)] {
        let operations = format!(r#"<operations><op id="{id}-start""#);
        let takes = format!(r#"<nvpair id="{id}-takes" name="takes" value="{seconds}"/>"#);
        xml = xml.replace(
            &operations,
            &format!(
                r#"<instance_attributes id="{id}-p">{takes}</instance_attributes>{operations}"#
            ),
        );
    }
    let home = format!(
        r#"<rsc_location id="db-home" rsc="{DATABASE}" node="n{}" score="100"/>"#,
        story.count()
    );
    std::fs::write(
        story.machines.shared.join("slow.xml"),
        xml.replace("</constraints>", &format!("{home}</constraints>")),
    )?;
    story.machines.power.change(|switch| switch.delay_ms = 2_000);
    story.operator(1, &["config", "replace", "/testbed/slow.xml"]).await?;
    // A drill assumes that a dead machine stays dead.
    story.operator(1, &["option", "set", "fencing-action=off", "--wait"]).await?;
    // The first stops ran with the old parameters.
    story.operator(1, &["resource", "restart", SHOP_MEMBERS[0]]).await?;
    story.operator(1, &["node", "fence", "n2", "--force", "--wait"]).await?;
    story.boot(2)?;
    story.settled().await
}

async fn predict(story: &Story, what: &str) -> Told<Drill> {
    let json = story.operator(1, &["drill", "--what", what, "--json"]).await?;
    let [drill]: [Drill; 1] =
        serde_json::from_str(&json).map_err(|error| Broken::Wrong(error.to_string()))?;
    ensure(
        drill.is_survived() && drill.interrupted.len() > 1,
        format!("unexpected prediction: {json}"),
    )?;
    Ok(drill)
}

async fn lose(story: &Story, what: &str, hosts: &[usize]) -> Told {
    let drill = predict(story, what).await?;
    let (from, at_us) = (story.witnessed()?, story.clock.unix_us());
    // Switching a host off takes a moment, and all of them have to fall silent at once.
    for number in hosts {
        story.machines.host(*number).freeze()?;
    }
    for number in hosts {
        story.power_off(*number, Off::Gently)?;
    }
    compare(story, &drill, from, at_us).await
}

/// Compares a drill with what agents witnessed from line `from` on, after a failure at `at_us`.
async fn compare(story: &Story, drill: &Drill, from: usize, at_us: u64) -> Told {
    let is_return = |told: &Testimony| {
        told.phase == "end" && ["start", "promote"].contains(&told.action.as_str())
    };
    story.until_witnessed("a service is back", from, SETTLES_WITHIN, is_return).await?;
    story.operator(1, &["resource", "wait"]).await?;
    let returns: Vec<_> =
        story.machines.witness.read()?.into_iter().skip(from).filter(is_return).collect();
    let real: Vec<_> = returns.iter().map(|told| (&told.resource, &told.node)).collect();
    let predicted: Vec<_> =
        drill.interrupted.iter().map(|outage| (&outage.service, &outage.node)).collect();
    ensure(real == predicted, format!("predicted {predicted:?}, but {real:?} came back"))?;
    for (outage, told) in drill.interrupted.iter().zip(&returns) {
        let real_ms = told.at_us.saturating_sub(at_us) / 1000;
        let text = format!(
            "{} is back after {real_ms} ms, predicted {} ms",
            outage.service, outage.back_after_ms
        );
        story.step(text.clone());
        ensure(real_ms.abs_diff(outage.back_after_ms) <= real_ms / 3, text)?;
    }
    Ok(())
}
