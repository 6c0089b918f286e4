//! Tests the input and the results of fence agents, with shell scripts.

use std::os::unix::fs::PermissionsExt;
use std::path::Path;

use lockstep_model::orders::{Attempt, Fencing, IF_LISTED, TARGET};

use super::*;
use crate::host::agent::{Agents, Services};

/// A device that notes what it reads, and does as `$DIR/ACTION` says: fails while that file has lines,
/// one of which it takes away each time. It fails for a plug that is in `$DIR/stuck`, too, a whole line.
const SCRIPT: &str = r#"#!/bin/sh
dir=${0%/*}
input=$(cat)
action=$(echo "$input" | sed -n 's/^action=//p')
if [ "$action" = metadata ]; then cat "$dir/metadata"; exit 0; fi
{ echo "--"; echo "$input"; } >>"$dir/log"
case "$action" in
list) cat "$dir/hosts"; exit;;
status) cat "$dir/printed" 2>/dev/null; exit "$(cat "$dir/state")";;
esac
plug=$(echo "$input" | sed -n 's/^pl\?[uo][gr]t\?=//p')
if [ -e "$dir/stuck" ] && grep -qxF -e "$plug" "$dir/stuck"; then exit 1; fi
if [ -s "$dir/$action" ]; then
  sed -i 1d "$dir/$action"
  echo "no answer" >&2; exit 1
fi
exit 0
"#;

struct Shed {
    folder: tempfile::TempDir,
    agents: Agents,
}

impl Shed {
    /// Agents with these actions, whose meta-data names the plug like this.
    fn new(actions: &str, plug: &str) -> Self {
        let folder = tempfile::tempdir().unwrap();
        install(folder.path(), actions, plug);
        let agents = Agents::new(site(folder.path()));
        Self { folder, agents }
    }

    fn path(&self, name: &str) -> PathBuf {
        self.folder.path().join("fence").join(name)
    }

    fn put(&self, name: &str, text: &str) {
        std::fs::write(self.path(name), text).unwrap();
    }

    /// The inputs that agents have read, one entry a call, without the lines that are always the
    /// same.
    fn calls(&self) -> Vec<String> {
        let log = std::fs::read_to_string(self.path("log")).unwrap_or_default();
        let calls = log.split("--\n").filter(|call| !call.is_empty());
        calls.map(|call| call.trim().replace('\n', " ")).collect()
    }

    async fn fence(&self, kind: &str, action: &str, parameters: &[(&str, &str)]) -> Outcome {
        self.agents.run(fence(kind, action, parameters), quiet()).await
    }
}

fn install(folder: &Path, actions: &str, plug: &str) {
    let fence = folder.join("fence");
    std::fs::create_dir(&fence).unwrap();
    for name in ["fence_a", "fence_b"] {
        let path = fence.join(name);
        std::fs::write(&path, SCRIPT).unwrap();
        std::fs::set_permissions(&path, std::fs::Permissions::from_mode(0o755)).unwrap();
    }
    let actions: String =
        actions.split(' ').map(|action| format!("<action name=\"{action}\"/>")).collect();
    let metadata = format!(
        "<?xml version=\"1.0\" ?>\n<resource-agent name=\"fence_a\"><parameters><parameter \
             name=\"{plug}\"/></parameters><actions>{actions}</actions></resource-agent>"
    );
    std::fs::write(fence.join("metadata"), metadata).unwrap();
}

/// A node with the agents `fence_a` and `fence_b`.
pub(crate) fn site_with_devices(folder: &Path) -> Site {
    install(folder, "on off reboot", "plug");
    site(folder)
}

fn site(folder: &Path) -> Site {
    Site {
        node: "n1".into(),
        ocf_root: folder.to_owned(),
        fence_folder: Some(folder.join("fence")),
        bundled_state_dir: folder.join("state"),
        witness: None,
        stand_in: false,
        program: "/nonexistent/lockstep".into(),
        callbacks: None,
        services: Services::default(),
    }
}

fn quiet() -> Run {
    Run { order: "3:7".into(), started: Box::new(|_| ()) }
}

/// Fencing of n2 by a device.
pub(crate) fn fence(kind: &str, action: &str, parameters: &[(&str, &str)]) -> Operation {
    let given = [("action", action), (TARGET, "n2")];
    let all = parameters.iter().chain(&given);
    let all = all.map(|(name, value)| ((*name).to_owned(), (*value).to_owned()));
    Operation {
        resource: kind.replace("fence_", "device-"),
        task: FENCE.into(),
        timeout_ms: 20_000,
        parameters: all.collect(),
        ..Operation::alone(format!("stonith:{kind}").parse().unwrap(), FENCE)
    }
}

const LISTED: (&str, &str) = ("pcmk_host_list", "n1 n2");

#[tokio::test]
async fn an_agent_reads_what_is_its_business() {
    let shed = Shed::new("on off reboot", "port");
    let parameters = [
        ("ip", "10.0.0.9"),
        ("pcmk_host_map", "n1:1;n2:2"),
        ("CRM_meta_timeout", "20000"),
        ("evil", "a\naction=on"),
    ];
    let outcome = shed.fence("fence_a", "off", &parameters).await;
    assert_eq!(outcome.code, ResultCode::OK, "{outcome:?}");
    assert_eq!(outcome.reason, "off of n2 by device-a");
    assert_eq!(shed.calls(), ["action=off ip=10.0.0.9 nodename=n2 port=2"]);
}

#[tokio::test]
async fn all_plugs_of_a_node_are_switched() {
    const MAP: (&str, &str) = ("pcmk_host_map", "n1:7;n2:1,2");
    let shed = Shed::new("on off reboot", "plug");
    assert_eq!(shed.fence("fence_a", "reboot", &[MAP]).await.code.0, 0);
    assert_eq!(shed.calls(), ["action=reboot nodename=n2 plug=1,2"]);

    // An agent that takes one at a time: all are off before one is on.
    let shed = Shed::new("on off reboot", "plug");
    shed.put("stuck", "1,2\n");
    let once = ("pcmk_reboot_retries", "1");
    let outcome = shed.fence("fence_a", "reboot", &[MAP, once]).await;
    assert_eq!(outcome.code, ResultCode::OK, "{outcome:?}");
    let each = ["reboot 1,2", "off 1", "off 2", "on 1", "on 2"];
    let each = each.map(|call| call.split_once(' ').unwrap());
    let each = each.map(|(action, plug)| format!("action={action} nodename=n2 plug={plug}"));
    assert_eq!(shed.calls(), each);

    // One that stays on feeds the node: it runs, and nothing is switched on again.
    let shed = Shed::new("on off reboot", "port");
    shed.put("stuck", "1,2\n2\n");
    let parameters = [MAP, once, ("pcmk_off_retries", "1")];
    let outcome = shed.fence("fence_a", "reboot", &parameters).await;
    assert_eq!(outcome.code, ResultCode::UNKNOWN_ERROR);
    let calls = shed.calls();
    assert_eq!(calls[1..], ["action=off nodename=n2 port=1", "action=off nodename=n2 port=2"]);
}

#[tokio::test]
async fn what_takes_no_power_away_fences_nobody() {
    for harmless in ["status", "on", "monitor"] {
        let shed = Shed::new("on off reboot", "plug");
        shed.put("state", "0");
        let parameters = [LISTED, ("pcmk_off_action", harmless)];
        let outcome = shed.fence("fence_a", "off", &parameters).await;
        assert_ne!(outcome.code, ResultCode::OK, "{harmless}");
        assert!(shed.calls().is_empty());
    }
    // Nor does the configuration say what is wanted, and of whom.
    let shed = Shed::new("on off reboot", "plug");
    let own = [LISTED, ("action", "on"), ("nodename", "n1")];
    assert_eq!(shed.fence("fence_a", "off", &own).await.code.0, 0);
    assert_eq!(shed.calls(), ["action=off nodename=n2 plug=n2"]);
}

#[tokio::test]
async fn a_disk_is_given_back_to_the_machine_that_asks_for_it() {
    const OWN: &str = r#"<resource-agent name="a"><parameters><parameter name="plug"/></parameters>
        <actions><action name="on" on_target="1" automatic="1"/><action name="off"/></actions></resource-agent>"#;
    let shed = Shed::new("on off", "plug");
    shed.put("metadata", OWN);
    // This machine is n1: it would register itself.
    let refused = shed.fence("fence_a", "on", &[LISTED]).await;
    assert_eq!((refused.code, refused.status), (ResultCode::UNIMPLEMENTED, Status::NotSupported));
    assert!(refused.reason.contains("only n2 itself"), "{refused:?}");
    assert_eq!(shed.calls(), [""; 0]);
    let own = [LISTED, (TARGET, "n1")];
    let mut operation = fence("fence_a", "on", &own);
    operation.parameters.retain(|(name, value)| name != TARGET || value == "n1");
    assert_eq!(shed.agents.run(operation, quiet()).await.code, ResultCode::OK);
    assert_eq!(shed.fence("fence_a", "off", &[LISTED]).await.code, ResultCode::OK);
    assert_eq!(shed.calls(), ["action=on nodename=n1 plug=n1", "action=off nodename=n2 plug=n2"]);
}

#[tokio::test]
async fn only_the_usual_reboot_of_the_library_is_taken_in_steps() {
    let library = r#"plug"/><parameter name="disable_timeout"#;
    let cycles = format!(
        r#"{library}"/><parameter name="method"><content default="cycle"/></parameter><parameter name="x"#
    );
    for (actions, parameters, own, expected) in [
        ("on off reboot", library, LISTED, "off on"),
        ("on off reboot", "plug", LISTED, "reboot"),
        ("reboot", library, LISTED, "reboot"),
        ("on off reboot", library, ("method", "cycle"), "reboot"),
        ("on off reboot", &cycles, LISTED, "reboot"),
        ("on off reboot", &cycles, ("method", "onoff"), "off on"),
        ("on off reboot", library, ("pcmk_reboot_action", "reboot"), "reboot"),
        ("on off reboot", library, ("pcmk_reboot_action", "off"), "off"),
    ] {
        let shed = Shed::new(actions, parameters);
        shed.put("on", "no\n");
        let outcome = shed.fence("fence_a", "reboot", &[own, ("pcmk_on_retries", "1")]).await;
        let rest = if expected == "off on" { ", device-a stays off" } else { "" };
        assert_eq!(outcome.reason, format!("reboot of n2 by device-a{rest}"));
        let calls = shed.calls();
        let called =
            calls.iter().filter_map(|call| call.split(' ').next()?.strip_prefix("action="));
        assert_eq!(Vec::from_iter(called).join(" "), expected, "{actions} {parameters} {own:?}");
    }
}

#[test]
fn each_node_has_a_key_for_shared_disks() {
    let key = |target: &str, own: &[(&str, &str)]| {
        let mut operation = fence("fence_scsi", "off", own);
        operation.parameters.push((TARGET.into(), target.into()));
        let input = standard_input(&operation, "off", None);
        let mut lines = input.lines().filter_map(|line| line.strip_prefix("key="));
        let key = lines.next().unwrap().to_owned();
        assert_eq!(lines.next(), None);
        key
    };
    assert_eq!(key("n1", &[]), key("n1", &[]));
    assert_ne!(key("n1", &[]), key("n2", &[]));
    assert!(u32::from_str_radix(&key("n1", &[]), 16).unwrap() >= 1 << 31);
    assert_eq!(key("n1", &[("key", "7")]), "7");
}

#[tokio::test]
async fn actions_and_arguments_have_other_names_where_parameters_say_so() {
    let shed = Shed::new("on off reboot", "plug");
    let parameters = [LISTED, ("pcmk_reboot_action", "cycle"), ("pcmk_host_argument", "outlet")];
    assert_eq!(shed.fence("fence_a", "reboot", &parameters).await.code.0, 0);
    assert_eq!(shed.calls(), ["action=cycle nodename=n2 outlet=n2"]);
}

#[tokio::test]
async fn what_an_agent_cannot_reboot_it_turns_off() {
    let shed = Shed::new("on off", "plug");
    assert_eq!(shed.fence("fence_a", "reboot", &[LISTED]).await.code.0, 0);
    assert_eq!(shed.calls(), ["action=off nodename=n2 plug=n2"]);
}

#[tokio::test]
async fn an_action_is_tried_as_often_as_parameters_say() {
    for (tries, fails, expected) in
        [(None, 1, 0), (None, 2, 1), (Some("3"), 2, 0), (Some("1"), 1, 1)]
    {
        let shed = Shed::new("on off reboot", "plug");
        shed.put("off", &"no\n".repeat(fails));
        let mut parameters = vec![LISTED];
        parameters.extend(tries.map(|tries| ("pcmk_off_retries", tries)));
        let outcome = shed.fence("fence_a", "off", &parameters).await;
        assert_eq!(outcome.code.0, expected, "{tries:?} {fails}");
        let tries = tries.map_or(2, |tries| tries.parse().unwrap());
        assert_eq!(shed.calls().len(), tries.min(fails + 1));
    }
}

#[tokio::test]
async fn a_device_is_asked_what_its_parameters_do_not_say() {
    let cases = [
        // Its agent lists: what is not listed is not fenced.
        ("on off reboot list status", None, "n1,\nn2,second\n", "7", 0),
        ("on off reboot list status", None, "n1,\nn22,\n", "0", 1),
        // Its agent knows states only: on and off are states, other answers are not.
        ("on off reboot status", None, "", "2", 0),
        ("on off reboot status", None, "", "1", 1),
        ("on off reboot", None, "", "1", 0),
        ("on off reboot list", Some("none"), "", "1", 0),
        ("on off reboot list", Some("static-list"), "n2,", "0", 1),
        ("on off reboot list status", Some("status"), "", "0", 0),
        ("on off reboot list status", Some("dynamic-list"), "n3,", "0", 1),
    ];
    for (actions, check, hosts, state, expected) in cases {
        let shed = Shed::new(actions, "plug");
        shed.put("hosts", hosts);
        shed.put("state", state);
        let check = check.map(|check| ("pcmk_host_check", check));
        let parameters: Vec<_> = check.into_iter().collect();
        let outcome = shed.fence("fence_a", "off", &parameters).await;
        assert_eq!(outcome.code.0, expected, "{actions} {check:?} {hosts:?} {state}");
        let fenced = shed.calls().iter().any(|call| call.starts_with("action=off"));
        assert_eq!(fenced, expected == 0);
        let cannot = outcome.status == Status::NoFenceDevice;
        assert_eq!(cannot, expected == 1);
    }
}

#[tokio::test]
async fn a_device_that_cannot_list_is_asked_for_the_state_or_what_it_listed_last_counts() {
    let actions = "on off reboot list status";
    let shed = Shed::new(actions, "plug");
    shed.put("state", "2");
    let list = ("pcmk_host_check", "dynamic-list");
    let asked = |own: &'static [(&'static str, &'static str)]| shed.fence("fence_a", "off", own);
    assert_eq!(asked(&[]).await.code.0, 0, "it knows the state of n2");
    let only_list: &[_] = &[("pcmk_host_check", "dynamic-list")];
    assert_eq!(asked(only_list).await.status, Status::NoFenceDevice);
    shed.put("hosts", "n1,\nN2,\n");
    assert_eq!(asked(only_list).await.code.0, 0);
    std::fs::remove_file(shed.path("hosts")).unwrap();
    assert_eq!(asked(only_list).await.code.0, 0, "as it said a moment ago");
    // With other parameters it may be another device.
    let moved = [list, ("ip", "10.0.0.8")];
    let outcome = shed.fence("fence_a", "off", &moved).await;
    assert_eq!(outcome.status, Status::NoFenceDevice);
}

#[tokio::test]
async fn levels_are_tried_until_one_succeeds_with_all_of_its_devices() {
    let step = |kind: &str, action: &str, required| Attempt {
        operation: fence(kind, action, &[LISTED, ("pcmk_off_retries", "1"), ("kind", kind)]),
        required,
    };
    let fencing = |levels| Fencing { lane: "fencing n2".into(), levels };
    let shed = Shed::new("on off reboot", "plug");
    // The first off fails, then both of the second level work, and power that does not come back
    // does not matter.
    shed.put("off", "no\n");
    shed.put("on", "no\nno\n");
    let both = fencing(vec![
        vec![step("fence_a", "off", true), step("fence_b", "off", true)],
        vec![
            step("fence_b", "off", true),
            step("fence_a", "off", true),
            step("fence_b", "on", false),
        ],
        vec![step("fence_a", "reboot", true)],
    ]);
    let outcome = shed.agents.fence(both, quiet()).await;
    assert_eq!(outcome.code, ResultCode::OK, "{outcome:?}");
    let calls = shed.calls();
    let calls: Vec<_> = calls.iter().map(|call| call.split(' ').take(3)).collect();
    let calls = calls.into_iter().map(|words| words.collect::<Vec<_>>()[..2].join(" "));
    let expected = [
        "action=off kind=fence_a",
        "action=off kind=fence_b",
        "action=off kind=fence_a",
        "action=on kind=fence_b",
        "action=on kind=fence_b",
    ];
    assert!(calls.eq(expected.map(str::to_owned)), "{:?}", shed.calls());

    shed.put("off", "no\nno\n");
    let all = fencing(vec![vec![step("fence_a", "off", true)], vec![step("fence_b", "off", true)]]);
    let outcome = shed.agents.fence(all, quiet()).await;
    assert_eq!(outcome.code.0, 1);
    assert!(outcome.reason.contains("device-a") && outcome.reason.contains("device-b"));
}

#[tokio::test]
async fn the_report_of_a_long_level_names_each_device() {
    let step = Attempt { operation: fence("fence_a", "off", &[LISTED]), required: true };
    let fencing = Fencing { lane: "fencing n2".into(), levels: vec![vec![step; 8]] };
    let shed = Shed::new("off", "plug");
    let report = shed.agents.fence(fencing, quiet()).await.reason;
    assert_eq!(report.matches("device-a").count(), 8, "{report}");
}

#[tokio::test]
async fn a_fixed_port_names_the_plug_if_the_agent_knows_both() {
    let shed = Shed::new("off", r#"plug"/><parameter name="port"#);
    for (more, plug) in
        [(("plug", "n2"), "vm"), (("plug", "7"), "7"), (("pcmk_host_map", "n2:8"), "8")]
    {
        shed.fence("fence_a", "off", &[LISTED, ("port", "vm"), more]).await;
        let call = shed.calls().pop().unwrap();
        assert!(call.ends_with(&format!(" plug={plug}")), "{call}");
    }
}

#[tokio::test]
async fn a_device_counts_as_started_once_it_answers() {
    let shed = Shed::new("on off reboot monitor", "plug");
    let device = |task: &str| {
        let mut operation = fence("fence_a", "off", &[LISTED, ("pcmk_monitor_retries", "1")]);
        operation.task = task.into();
        shed.agents.run(operation, quiet())
    };
    assert_eq!(device("monitor").await.code, ResultCode::NOT_RUNNING);
    shed.put("monitor", "no\n");
    assert_ne!(device("start").await.code, ResultCode::OK);
    assert_eq!(device("monitor").await.code, ResultCode::NOT_RUNNING);
    assert_eq!(device("start").await.code, ResultCode::OK);
    assert_eq!(device("monitor").await.code, ResultCode::OK);
    assert_eq!(device("stop").await.code, ResultCode::OK);
    assert_eq!(device("monitor").await.code, ResultCode::NOT_RUNNING);
    let recurring = Operation {
        task: "monitor".into(),
        interval_ms: 1_000,
        ..fence("fence_a", "off", &[LISTED])
    };
    assert_eq!(
        shed.agents.run(recurring, quiet()).await.code,
        ResultCode::OK,
        "as after a restart"
    );
}

#[tokio::test]
async fn plugins_get_arguments_and_variables_as_from_pacemaker() {
    let shed = Shed::new("reboot", "plug");
    std::fs::create_dir(shed.path("external")).unwrap();
    shed.put("external/board", "");
    std::fs::rename(shed.path("fence_b"), shed.path("stonith")).unwrap();
    let script =
        r#"printf -- '--\n%s\n' "$* $port$plug$pcmk_delay_max" >>"${0%/*}/log"; echo $hosts"#;
    shed.put("stonith", &format!("#!/bin/sh\n{script}"));
    let parameters = [("hosts", "n2"), ("port", "623"), ("plug", "n2"), ("pcmk_delay_max", "0")];
    assert_eq!(shed.fence("external/board", "reboot", &parameters).await.code, ResultCode::OK);
    assert_eq!(
        shed.calls(),
        ["-t external/board -E -l 623", "-t external/board -E -T reset n2 623"]
    );
    let of_another = shed.fence("external/board", "off", &[("hosts", "n3")]).await;
    assert_eq!(of_another.status, Status::NoFenceDevice);
    let missing = shed.fence("external/none", "off", &[("pcmk_host_list", "n2")]).await;
    assert_eq!(missing.status, Status::NotInstalled);
}

#[tokio::test]
async fn a_failed_fencing_names_the_device_and_the_exit_code() {
    let shed = Shed::new("off", "plug");
    std::fs::write(shed.path("stuck"), "n2\n").unwrap();
    let parameters = [("pcmk_host_list", "n2"), ("pcmk_off_retries", "1")];
    let outcome = shed.fence("fence_a", "off", &parameters).await;
    assert_eq!(outcome.reason, "device-a: fence_a exited with code 1");
}

#[tokio::test]
async fn a_failed_fencing_has_the_error_of_the_agent_without_its_password() {
    let shed = Shed::new("off", "plug");
    let script = SCRIPT.replace("no answer", "2026-01-02 ERROR: Failed: no login with Sesame123");
    shed.put("fence_a", &script);
    shed.put("off", "once\ntwice\n");
    let parameters = [LISTED, ("pcmk_off_retries", "1"), ("password", "Sesame123")];
    let reason = shed.fence("fence_a", "off", &parameters).await.reason;
    assert_eq!(reason, "device-a: Failed: no login with (taken out)");
    assert_eq!(Vec::from_iter(lockstep_model::orders::failed_devices(&reason)), ["device-a"]);
}

#[tokio::test]
async fn a_node_that_does_not_watch_is_not_fenced_through_disks() {
    let shed = Shed::new("reboot", "plug");
    std::fs::rename(shed.path("fence_b"), shed.path("fence_sbd")).unwrap();
    for kind in ["fence_sbd", "external/sbd", sbd::BUILT_IN] {
        let outcome = shed.fence(kind, "reboot", &[]).await;
        let reason = ": n2 has not announced that it watches the shared disks";
        assert!(outcome.reason.ends_with(reason), "{outcome:?}");
        assert_ne!(outcome.code, ResultCode::OK);
    }
    assert!(shed.calls().is_empty(), "the installed agent would report success");
}

#[tokio::test]
async fn a_machine_is_off_only_if_its_agent_also_prints_that() {
    use lockstep_model::controller::PowerStatus::{Off, On, Unknown};
    for (actions, code, printed, power) in [
        ("off status", "2", "Status: OFF\n", Off),
        ("off status", "0", "Status: ON\n", On),
        // The code of `grep` for a missing file, and of Python for a wrong argument.
        ("off status", "2", "", Unknown),
        ("off status", "2", "cannot read Status: OFF\n", Unknown),
        ("off status", "1", "Status: OFF\n", Unknown),
        ("off monitor", "2", "Status: OFF\n", Unknown),
    ] {
        let shed = Shed::new(actions, "port");
        shed.put("state", code);
        shed.put("printed", printed);
        let answer = shed.agents.fence.power(&fence("fence_a", "off", &[LISTED])).await;
        assert_eq!(answer, power, "{actions}: {code}, {printed:?}");
    }
}

fn level(steps: &[(&str, &str, (&str, &str), bool)]) -> Fencing {
    let steps = steps.iter().map(|&(kind, action, parameter, required)| Attempt {
        operation: fence(kind, action, &[parameter]),
        required,
    });
    Fencing { lane: "fencing n2".into(), levels: vec![steps.collect()] }
}

#[tokio::test]
async fn the_outlet_of_a_failed_level_is_switched_on_after_the_fencing_or_reported() {
    let (first, second, board) =
        (("pcmk_host_map", "n2:1"), ("pcmk_host_map", "n2:2"), ("pcmk_host_map", "n2:3"));
    for (refusals, rest) in [("", ""), ("no\nno\n", ", device-a stays off")] {
        let shed = Shed::new("on off reboot", "plug");
        std::fs::copy(shed.path("fence_a"), shed.path("fence_c")).unwrap();
        shed.put("stuck", "2\n");
        shed.put("on", refusals);
        let mut fencing = level(&[
            ("fence_a", "off", first, true),
            ("fence_b", "off", second, true),
            ("fence_a", "on", first, false),
            ("fence_b", "on", second, false),
        ]);
        fencing.levels.extend(level(&[("fence_c", "reboot", board, true)]).levels);
        let outcome = shed.agents.fence(fencing, quiet()).await;
        assert_eq!(outcome.reason, format!("reboot of n2 by device-c{rest}"));
        let last = shed.calls().pop().unwrap();
        assert!(last.contains("action=on") && last.contains("plug=1"), "{last}");
    }
}

#[tokio::test]
async fn a_failed_fencing_leaves_no_outlet_off() {
    let (first, second) = (("pcmk_host_map", "n2:1"), ("pcmk_host_map", "n2:2"));
    let shed = Shed::new("on off reboot", "plug");
    shed.put("stuck", "2\n");
    let fencing = level(&[
        ("fence_a", "off", first, true),
        ("fence_b", "off", second, true),
        ("fence_a", "on", first, false),
        ("fence_b", "on", second, false),
    ]);
    assert_ne!(shed.agents.fence(fencing, quiet()).await.code, ResultCode::OK);
    let last = shed.calls().pop().unwrap();
    assert!(last.contains("action=on") && last.contains("plug=1"), "{last}");
}

#[tokio::test]
async fn a_reboot_reports_the_failure_of_an_on_that_it_has_waited_for() {
    let shed = Shed::new("on off reboot", "disable_timeout");
    shed.put("on", "no\nno\nno\nno\n");
    let alone = level(&[("fence_a", "reboot", LISTED, true)]);
    assert_eq!(
        shed.agents.fence(alone, quiet()).await.reason,
        "reboot of n2 by device-a, device-a stays off"
    );
    let split = level(&[("fence_a", "off", LISTED, true), ("fence_a", "on", LISTED, false)]);
    assert_eq!(
        shed.agents.fence(split, quiet()).await.reason,
        "off of n2 by device-a, device-a stays off"
    );
}

#[tokio::test]
async fn an_agent_without_reboot_stays_off_in_a_level() {
    let shed = Shed::new("on off", "plug");
    let reboot = level(&[("fence_a", "off", LISTED, true), ("fence_a", "on", LISTED, false)]);
    assert_eq!(shed.agents.fence(reboot, quiet()).await.reason, "off of n2 by device-a");
    assert_eq!(shed.calls().len(), 1);
}

#[tokio::test]
async fn only_an_unfencing_does_without_a_device_that_lists_other_nodes() {
    let asked = ("ip", "switch");
    for (action, hosts, second, report) in [
        ("on", Some("n1"), LISTED, Some("on of n2 by device-b")),
        ("on", Some("n2"), LISTED, Some("on of n2 by device-a, on of n2 by device-b")),
        ("on", Some("n1"), asked, None),
        ("on", None, LISTED, None),
        ("off", Some("n1"), LISTED, None),
    ] {
        let shed = Shed::new("on off list", "plug");
        hosts.inspect(|hosts| shed.put("hosts", hosts));
        let both = level(&[("fence_a", action, asked, true), ("fence_b", action, second, true)]);
        let outcome = shed.agents.fence(both, quiet()).await;
        let succeeded = (outcome.code == ResultCode::OK).then_some(&*outcome.reason);
        assert_eq!(succeeded, report, "{action} {hosts:?} {second:?}");
    }
}

#[tokio::test]
async fn a_level_of_all_outlets_only_does_without_a_device_that_says_it_feeds_other_nodes() {
    for (hosts, report) in [
        (Some("n1"), Some("off of n2 by device-b")),
        (Some("n2"), Some("off of n2 by device-a, off of n2 by device-b")),
        (None, None),
    ] {
        let shed = Shed::new("on off list", "plug");
        hosts.inspect(|hosts| shed.put("hosts", hosts));
        let unnamed = (IF_LISTED, "true");
        let both = level(&[("fence_a", "off", unnamed, true), ("fence_b", "off", LISTED, true)]);
        let outcome = shed.agents.fence(both, quiet()).await;
        assert_eq!((outcome.code == ResultCode::OK).then_some(&*outcome.reason), report);
    }
}
