//! The recipients of alerts, and the events that each is told.

use lockstep_base::clock;
use lockstep_engine::parse::{Document, Limits};
use lockstep_model::cluster::command::{Command, Lifetime};
use lockstep_model::cluster::event::{Event, What};
use lockstep_model::cluster::testing::{Rig, Scripted, cluster_step, graph, probe, step};
use lockstep_model::orders::{Outcome, ResultCode, Status};

use super::*;

const ALERTS: &str = r#"<cib><configuration><alerts>
  <alert id="all" path="/bin/tell">
    <meta_attributes id="m"><nvpair id="m1" name="timeout" value="5s"/></meta_attributes>
    <instance_attributes id="i"><nvpair id="i1" name="colour" value="red"/>
      <nvpair id="i2" name="size" value="9"/></instance_attributes>
    <recipient id="boss" value="boss@example.com"/>
    <recipient id="log" value="/var/log/alerts"><instance_attributes id="l">
      <nvpair id="l1" name="colour" value="blue"/></instance_attributes></recipient>
    <recipient id="nobody" value="x"><meta_attributes id="n">
      <nvpair id="n1" name="enabled" value="false"/></meta_attributes></recipient>
  </alert>
  <alert id="racks" path="/bin/rack"><select><select_attributes><attribute id="r" name="rack"/>
    </select_attributes></select></alert>
</alerts></configuration></cib>"#;

fn told(events: &[Event], rig: &Rig, node: &str, leads: bool) -> Vec<(String, String)> {
    let cib = Document::parse(ALERTS.as_bytes(), &Limits::default()).unwrap();
    let recipients = recipients(&cib);
    let has_controller = |node: &str| node == "n1";
    let teller = Teller { node, leads, leader: "n1", has_controller: &has_controller };
    let notices = events.iter().filter_map(|event| Notice::of(event, rig.cluster(), teller));
    let each = notices.flat_map(|notice| {
        let about = |name| {
            let found = notice.variables.iter().find(|(key, _)| *key == name);
            found.map(|(_, value)| value.as_str()).unwrap_or_default()
        };
        let text = [notice.kind.name(), about("node"), about("rsc"), about("task"), about("desc")];
        let text = text.join(" ");
        let chosen = recipients.iter().filter(|recipient| recipient.selects(&notice));
        chosen.map(|one| (one.id.clone(), text.clone())).collect::<Vec<_>>()
    });
    each.collect()
}

#[test]
fn recipients_have_what_their_alert_has_and_what_they_say_themselves() {
    let cib = Document::parse(ALERTS.as_bytes(), &Limits::default()).unwrap();
    let all = recipients(&cib);
    let ids: Vec<&str> = all.iter().map(|one| one.id.as_str()).collect();
    assert_eq!(ids, ["boss", "log", "racks"]);
    let colours: Vec<_> = all.iter().map(|one| one.environment.get("colour").cloned()).collect();
    assert_eq!(colours, [Some("red".into()), Some("blue".into()), None]);
    assert_eq!((all[1].timeout_ms, all[2].timeout_ms), (5_000, 30_000));
    assert_eq!(all[1].environment["size"], "9");
}

#[test]
fn what_happens_is_told_where_it_happens_and_by_the_leader_where_nobody_else_can() {
    let first = graph(&[probe("db_monitor_0", "n1", &[]), step("db_start_0", "n2", &[0])]);
    let mut rig = Rig::ready(&Scripted::new(vec![first]));
    let mut events = Vec::new();
    let mut heard = |rig: &mut Rig| {
        let news = std::mem::take(&mut rig.events).into_iter();
        events.extend(news.map(|what| Event { index: 1, at: 1, what }));
    };
    heard(&mut rig);
    rig.plan();
    for (node, action, code) in [("n1", 1, 7), ("n2", 2, 0)] {
        rig.report(node, (1, action), code).unwrap();
        heard(&mut rig);
    }
    let rack = Command::SetAttribute {
        node: "n1".into(),
        name: "rack".into(),
        value: Some("7".into()),
        lifetime: Lifetime::Transient,
    };
    rig.apply(rack).unwrap();
    heard(&mut rig);
    let on = |node: &str, leads| told(&events, &rig, node, leads);
    let follower = on("n1", false);
    let up = |who: &str, node: &str| (who.to_owned(), format!("node {node}   member"));
    assert_eq!(follower, [up("boss", "n2"), up("log", "n2")]);
    let start = ("boss".to_owned(), "resource n2 db start OK".to_owned());
    let rack = ("racks".to_owned(), "attribute n1   ".to_owned());
    let leader = on("n1", true);
    assert!(leader.contains(&start) && leader.contains(&rack), "{leader:?}");
    assert!(!leader.iter().any(|(_, text)| text.contains("monitor")), "probes are not reported");
}

/// Alert agents tell people, and some look for these words.
#[test]
fn fencing_is_told_in_the_words_that_agents_know() {
    let mut rig = Rig::ready(&Scripted::new(vec![graph(&[cluster_step("stonith", "n2", &[])])]));
    rig.plan();
    rig.report("n1", (1, 1), 1).unwrap();
    let done = rig.events.iter().find(|what| matches!(what, What::Done { .. }));
    let done = done.expect("it was tried").clone();
    let told = |code, status, reason: &str, output: &str| {
        let mut what = done.clone();
        if let What::Done { outcome, .. } = &mut what {
            *outcome =
                Outcome::new(ResultCode(code), status, reason).with_output(output.as_bytes());
        }
        let event = Event { index: 1, at: 1, what };
        let teller = Teller { node: "n1", leads: false, leader: "n3", has_controller: &|_| true };
        let notice = Notice::of(&event, rig.cluster(), teller).expect("all tell of it");
        let about = |name| notice.variables.iter().find(|(key, _)| *key == name).unwrap().1.clone();
        (about("desc"), about("rc"))
    };
    let operation = "Operation reboot of n2 by n1 for lockstep@n3";
    for (code, status, reason, output, result, rc) in [
        (0, Status::Done, "power", "", "OK", "0"),
        (1, Status::Done, "", "", "Error", "-61"),
        (1, Status::Done, "power: no", "no", "Error (power: no)", "-201"),
        (1, Status::Done, "", "Connection timed out", "Error", "-62"),
        (1, Status::Timeout, "", "", "Timed out", "-62"),
        (1, Status::NoFenceDevice, "", "", "No fence device", "-19"),
    ] {
        let expected = (format!("{operation}: {result} (ref=1:1)"), rc.to_owned());
        assert_eq!(told(code, status, reason, output), expected);
    }
}

#[test]
fn a_time_is_written_as_the_configuration_wants() {
    let at_us = 1_700_000_000_012_345;
    assert!(clock::formatted(at_us, "%H:%M:%S.%06N").unwrap().ends_with(":20.012345"));
    assert_eq!(clock::formatted(at_us, "%s %%").as_deref(), Some("1700000000 %"));
    assert_eq!(clock::formatted(at_us, "%!"), None);
}
