//! Tests the layout of the status.

use lockstep_daemon::api::types::Status;
use serde_json::json;

use super::Focus;
use crate::cli::shared::status_text::look::Look;
use crate::cli::shared::status_text::states::whereabouts;

const PLAIN: Look = Look { columns: Some(80), colour: false };

fn text(status: &Status, look: &Look) -> String {
    super::text(status, &Focus::default(), *look)
}

/// A cluster in which several things are wrong, with names as long as people make them.
fn status() -> Status {
    let node = |name: &str, online: bool, states: &[&str]| json!({"name": name, "online": online, "connected": online, "states": states});
    let on = |node: &str, role: &str| json!({"node": node, "role": role, "failed": false});
    let failed = |node: &str| {
        json!({"severity": "warning", "text": format!("web: start on {node} failed with exit code 1 (error) at 02:23:07, \"mount failed\""),
            "help": "fix the cause, then: lockstep resource cleanup web"})
    };
    let status = json!({
        "cluster": "shop", "controller": {"id": 1, "node": "n1", "pid": 1, "role": "leader", "leader": 1,
            "leader_node": "n1", "term": 1, "commit": 1, "applied": 1, "in_charge": true, "disk_full": false,
            "peers": {}, "leads_since_us": null, "in_charge_since_us": null, "first_order_us": null, "strangers": 0},
        "epoch": "0.1", "configured": true, "wanted": "the configuration changed, and so did the attribute pingd of a node with a long name",
        "diverged": {},
        "nodes": [node("n1", true, &["standby"]), node("n2", false, &["unclean"]), node("n3", true, &[])],
        "remote_nodes": [node("r1", true, &["maintenance"])],
        "resources": [
            {"id": "web", "agent": "ocf:heartbeat:nginx", "parents": [{"id": "site", "kind": "group"}], "active": [on("n1", "started")]},
            {"id": "database-of-the-second-shop", "agent": "ocf:heartbeat:some-agent-with-a-long-name",
             "parents": [{"id": "databases", "kind": "clone"}],
             "active": [on("n1", "started"), on("n2", "started"), on("n3", "promoted")]},
        ],
        "plan": {"transition": 17, "digest": "81f8c285869c3245", "state": "running", "abandoned": null,
            "actions": [{"order": "17:1", "key": "web_stop_0", "node": "n1", "progress": "sent"},
                {"order": "17:2", "key": "web_start_0", "node": "n3", "progress": "waiting"}],
            "equal": [1, 2, 3], "different": [], "voters": 3},
        "amiss": [failed("n1"), failed("n3")],
    });
    serde_json::from_value(status).expect("it is a status")
}

#[test]
fn what_is_wrong_comes_first_and_the_command_that_helps_once() {
    let text = text(&status(), &PLAIN);
    assert!(text.starts_with("WARNING  web: start on n1 failed"), "{text}");
    assert_eq!(
        text.matches("→ fix the cause, then: lockstep resource cleanup web").count(),
        1,
        "{text}"
    );
}

#[test]
fn it_is_as_wide_as_a_terminal_and_in_colour_only_there() {
    let plain = text(&status(), &PLAIN);
    for line in plain.lines() {
        assert!(line.chars().count() <= 80, "{line}");
    }
    assert!(!plain.contains('\x1b'), "{plain}");
    let look = Look { colour: true, ..PLAIN };
    assert!(text(&status(), &look).contains('\x1b'));
}

#[test]
fn nodes_are_shown_with_all_that_is_to_be_said_of_them() {
    let text = text(&status(), &PLAIN);
    let shown = [
        ("n1", "online, standby"),
        ("n2", "OFFLINE, UNCLEAN"),
        ("n3", "online"),
        ("r1", "online, maintenance (remote)"),
    ];
    for (node, state) in shown {
        let line = format!("  {node}  {state}");
        assert!(text.lines().any(|known| known == line), "no {line} in:\n{text}");
    }
}

#[test]
fn the_level_and_the_versions_are_only_in_the_verbose_text() {
    let verbose =
        |status: &Status| super::text(status, &Focus { verbose: true, name: None }, PLAIN);
    let versions = [("n1".to_owned(), 8), ("n2".to_owned(), 7)].into();
    let newer = Status { level: Some(7), versions, ..status() };
    assert!(verbose(&newer).contains("\nLevel 7; n1 has version 8, n2 has version 7\n"));
    assert_eq!(text(&newer, &PLAIN), text(&status(), &PLAIN));
    assert!(!verbose(&status()).contains("Level"), "the status has no level");
}

#[test]
fn places_are_told_by_role_and_with_what_is_being_done() {
    let status = status();
    let shown: Vec<_> = status.resources.iter().map(|one| whereabouts(one, &status)).collect();
    assert_eq!(shown, ["stopping on n1", "promoted on n3, started on n1, n2 (UNCLEAN)"]);
}

#[test]
fn without_a_quorum_no_action_of_the_last_plan_is_shown_as_under_way() {
    let mut status = Status { no_quorum: Some("only 1 answers".into()), ..status() };
    status.resources[0].active.clear();
    assert_eq!(whereabouts(&status.resources[0], &status), "not running here");
    let text = text(&status, &PLAIN);
    assert!(!text.contains("Plan 17") && !text.contains("web_stop_0"), "{text}");
}

#[test]
#[expect(
    clippy::disallowed_methods,
    reason = "the developer who runs the test wants the files written"
)]
fn the_layout_follows_the_width_of_the_terminal() {
    for columns in [60, 80, 200] {
        let file =
            format!("{}/src/cli/commands/status/golden/{columns}.txt", env!("CARGO_MANIFEST_DIR"));
        let text = text(&status(), &Look { columns: Some(columns), ..PLAIN });
        if std::env::var_os("LOCKSTEP_UPDATE").is_some() {
            std::fs::write(&file, &text).unwrap();
        }
        assert_eq!(text, std::fs::read_to_string(file).unwrap());
        assert!(text.lines().all(|line| line.chars().count() <= columns), "{text}");
    }
}

#[test]
fn healthy_services_of_a_large_cluster_are_folded_only_on_a_terminal() {
    let mut status = status();
    let healthy = |at| json!({"id": format!("r{at}"), "agent": "a", "active": [{"node": "n3", "role": "started", "failed": false}]});
    status.resources.extend((0..500).map(|at| serde_json::from_value(healthy(at)).unwrap()));
    let folded = text(&status, &PLAIN);
    assert!(
        folded.contains("and 500 healthy")
            && folded.contains("second-shop")
            && !folded.contains("r499"),
        "{folded}"
    );
    assert!(text(&status, &Look { columns: None, ..PLAIN }).contains("r499"));
}
