//! The agents and alerts that the packages bring, run with stand-ins for the programs that they call.

use std::fs;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::process::{Command, Output};

use lockstep_engine::parse::{Document, Limits};

const PACKAGING: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../packaging");

/// A folder with stand-ins, which note how they were called.
struct Place {
    folder: tempfile::TempDir,
}

impl Place {
    fn new() -> Self {
        let place = Self { folder: tempfile::tempdir().expect("a folder") };
        place.stand_in("attrd_updater", "");
        place
    }

    fn path(&self, name: &str) -> PathBuf {
        self.folder.path().join(name)
    }

    /// Makes a program that notes its arguments and input, and then does something.
    fn stand_in(&self, name: &str, does: &str) {
        let notes = self.path("notes");
        let text = format!("#!/bin/sh\necho \"{name} $*\" >>'{}'\n{does}\n", notes.display());
        fs::write(self.path(name), text).expect("a program");
        fs::set_permissions(self.path(name), fs::Permissions::from_mode(0o755)).expect("a mode");
    }

    /// What was called since the last look.
    fn notes(&self) -> String {
        let notes = fs::read_to_string(self.path("notes")).unwrap_or_default();
        let _ = fs::remove_file(self.path("notes"));
        notes
    }

    fn run(&self, script: &str, arguments: &[&str], given: &[(&str, &str)]) -> Output {
        let path = format!("{}:/usr/sbin:/usr/bin:/sbin:/bin", self.folder.path().display());
        let mut command = Command::new("sh");
        command.arg(Path::new(PACKAGING).join(script)).args(arguments);
        command.env_clear().env("PATH", path).env("HA_RSCTMP", self.folder.path());
        command.env("HA_VARRUN", self.folder.path());
        command.env("OCF_RESOURCE_INSTANCE", "r").envs(given.iter().copied());
        command.output().expect("sh runs")
    }

    fn exit(&self, agent: &str, action: &str, given: &[(&str, &str)]) -> Option<i32> {
        self.run(&format!("agents/{agent}"), &[action], given).status.code()
    }
}

#[test]
fn agents_describe_themselves_and_know_whether_they_run() {
    let place = Place::new();
    place.stand_in("ping", "");
    place.stand_in("smartctl", "echo 'SMART overall-health self-assessment test result: PASSED'");
    place.stand_in("crm_attribute", "");
    for file in fs::read_dir(Path::new(PACKAGING).join("agents")).expect("a folder") {
        let name = file.expect("a file").file_name();
        let agent = name.to_str().expect("text");
        let described = place.run(&format!("agents/{agent}"), &["meta-data"], &[]);
        let metadata = Document::parse(&described.stdout, &Limits::default()).expect("XML");
        assert_eq!(metadata.attr(metadata.root(), "name"), Some(agent));
        let given = [("OCF_RESKEY_host_list", "a"), ("OCF_RESKEY_iface", "lo")];
        assert_eq!(place.exit(agent, "monitor", &given), Some(7), "{agent} is stopped");
        assert_eq!(place.exit(agent, "start", &given), Some(0), "{agent}");
        assert_eq!(place.exit(agent, "monitor", &given), Some(0), "{agent} runs");
        assert_eq!(place.exit(agent, "stop", &given), Some(0), "{agent}");
        assert_eq!(place.exit(agent, "monitor", &given), Some(7), "{agent} is stopped again");
        assert_eq!(place.exit(agent, "dance", &given), Some(3));
    }
}

#[test]
fn ping_counts_the_hosts_that_answer() {
    let place = Place::new();
    place.stand_in("ping", "for host; do :; done; [ \"$host\" != lost ]");
    let mut given =
        vec![("OCF_RESKEY_host_list", "gate lost router"), ("OCF_RESKEY_multiplier", "100")];
    assert_eq!(place.exit("ping", "start", &given), Some(0));
    assert!(place.notes().contains("attrd_updater -n pingd -B 200 -d 5s\n"));
    given.push(("OCF_RESKEY_failure_score", "300"));
    assert_eq!(place.exit("ping", "monitor", &given), Some(1));
    assert_eq!(place.exit("ping", "validate-all", &[]), Some(6), "there are no hosts");
}

#[test]
fn stateful_has_roles_and_scores() {
    let place = Place::new();
    place.stand_in("crm_attribute", "");
    for (action, code, score) in [
        ("promote", 7, ""),
        ("start", 0, "-v 5"),
        ("promote", 0, "-v 10"),
        ("monitor", 8, "-v 10"),
        ("demote", 0, "-v 5"),
        ("stop", 0, "-D"),
    ] {
        assert_eq!(place.exit("Stateful", action, &[]), Some(code), "{action}");
        assert_eq!(place.notes().trim().trim_start_matches("crm_attribute --promotion "), score);
    }
}

#[test]
fn a_node_with_a_full_disk_is_red() {
    let place = Place::new();
    place.stand_in("df", "echo Avail; echo 2147483648");
    for (least, colour) in [("", "green"), ("500m", "green"), ("1GiB", "green"), ("3", "red")] {
        let given = [("OCF_RESKEY_min_disk_free", least), ("OCF_RESKEY_disks", "/var/log")];
        assert_eq!(place.exit("SysInfo", "start", &given), Some(0));
        let notes = place.notes();
        assert!(
            notes.contains("var_log_free -B 2 ")
                && notes.contains(&format!("#health_disk -B {colour}")),
            "{notes}"
        );
    }
    assert_eq!(
        place.exit("SysInfo", "validate-all", &[("OCF_RESKEY_min_disk_free", "much")]),
        Some(6)
    );
}

#[test]
fn a_vlan_on_a_bond_is_as_fast_as_the_working_ports() {
    let place = Place::new();
    let files = "v/carrier=1 v/lower_b= b/carrier=1 b/bonding/mode=802.3ad b/lower_x= b/lower_y= \
                 x/carrier=1 x/speed=10000 y/carrier=0 y/speed=1000";
    for (name, value) in files.split(' ').filter_map(|file| file.split_once('=')) {
        fs::create_dir_all(place.path(name).parent().expect("a parent")).expect("a folder");
        fs::write(place.path(name), value).expect("a file");
    }
    let given = [
        ("LOCKSTEP_SYS_NET", place.folder.path().to_str().expect("text")),
        ("OCF_RESKEY_iface", "v"),
    ];
    assert_eq!(place.exit("ifspeed", "start", &given), Some(0));
    assert_eq!(place.notes(), "attrd_updater -n ifspeed -B 8000 -d 5\n");
}

#[test]
fn a_node_that_waits_for_its_disks_is_yellow() {
    let place = Place::new();
    let stat = place.path("stat");
    for (action, times) in
        [("start", "cpu  0 0 0 900 0 0 0 0"), ("monitor", "cpu  0 0 0 988 12 0 0 0")]
    {
        fs::write(&stat, times).expect("a file");
        assert_eq!(
            place.exit(
                "HealthIOWait",
                action,
                &[("LOCKSTEP_PROC_STAT", stat.to_str().expect("text"))]
            ),
            Some(0)
        );
    }
    assert_eq!(place.notes(), "attrd_updater -n #health-iowait -B yellow -d 5s\n");
}

#[test]
fn a_busy_node_is_red() {
    let place = Place::new();
    let stat = place.path("stat");
    let path = stat.to_string_lossy().into_owned();
    let given = [("LOCKSTEP_PROC_STAT", path.as_str())];
    fs::write(&stat, "cpu  100 0 0 900 0 0 0 0 0 0\n").expect("a file");
    assert_eq!(place.exit("HealthCPU", "start", &given), Some(0));
    for (busy, idle, colour) in [(110, 990, "green"), (170, 1030, "yellow"), (269, 1031, "red")] {
        fs::write(&stat, format!("cpu  {busy} 0 0 {idle} 0 0 0 0 0 0\n")).expect("a file");
        assert_eq!(place.exit("HealthCPU", "monitor", &given), Some(0));
        let wanted = format!("attrd_updater -n #health-cpu -B {colour} -d 30s\n");
        assert_eq!(place.notes(), wanted);
    }
}

#[test]
fn a_disk_is_judged_by_its_own_report_and_its_temperature() {
    let place = Place::new();
    let disk = |health: &str, degrees: u32| {
        let text = format!(
            "case $1 in -H) echo 'SMART overall-health self-assessment test result: {health}';; \
             -A) echo '194 Temperature_Celsius 0x0022 036 046 000 Old_age Always - {degrees}';; esac"
        );
        place.stand_in("smartctl", &text);
        assert_eq!(place.exit("HealthSMART", "start", &[]), Some(0));
        let notes = place.notes();
        let told =
            notes.lines().find_map(|line| line.split_once("-B ")).map(|(_, rest)| rest.to_owned());
        told.expect("an attribute")
    };
    assert_eq!(disk("PASSED", 36), "green -d 5s");
    assert_eq!(disk("PASSED", 57), "yellow -d 5s");
    assert_eq!(disk("PASSED", 61), "red -d 5s");
    assert_eq!(disk("FAILED!", 36), "red -d 5s");
}

#[test]
fn alerts_are_written_mailed_and_trapped() {
    let place = Place::new();
    place.stand_in("sendmail", &format!("cat >>'{}'", place.path("mail").display()));
    place.stand_in("snmptrap", "");
    let log = place.path("log").to_string_lossy().into_owned();
    let sendmail = place.path("sendmail").to_string_lossy().into_owned();
    let mut event = vec![
        ("CRM_alert_kind", "resource"),
        ("CRM_alert_task", "start"),
        ("CRM_alert_rsc", "db"),
        ("CRM_alert_node", "n1"),
        ("CRM_alert_rc", "1"),
        ("CRM_alert_target_rc", "0"),
        ("CRM_alert_desc", "error\nBcc: other@example.com"),
        ("CRM_alert_timestamp", "12:00"),
        ("SENDMAIL", sendmail.as_str()),
    ];
    let alert = |name: &str, recipient: &str, event: &[(&str, &str)]| {
        let given = [event, &[("CRM_alert_recipient", recipient)]].concat();
        let output = place.run(&format!("alerts/alert_{name}.sh.sample"), &[], &given);
        assert!(output.status.success(), "{name}: {}", String::from_utf8_lossy(&output.stderr));
    };
    alert("smtp", "admin@example.com", &event);
    let mail = fs::read_to_string(place.path("mail")).expect("a mail");
    let head = mail.split("\n\n").next().unwrap_or_default();
    assert!(head.contains("Subject: start of db on n1: error Bcc:"), "{head}");
    assert_eq!(head.lines().count(), 3, "an agent's text adds no header");
    alert("snmp", "monitoring", &event);
    assert!(place.notes().contains("snmptrap -v 2c -c public monitoring  1.3.6.1.4.1.32723.2.1 "));
    event[6].1 = "error";
    alert("file", &log, &event);
    let written = fs::read_to_string(&log).expect("a log");
    assert_eq!(written, "12:00 start of db on n1: error\n");
}
