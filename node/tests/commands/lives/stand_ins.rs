//! Scenarios that need stand-ins for parts of the system: watchdogs, well-known fence agents and host names.
//!
//! The daemons run in namespaces of their own for that.

use std::fs;
use std::process::Command;

use lockstep_daemon::host::config::Timers;

use crate::harness::machines::{DB, Machines, Setup, pair, read, write_program};
use crate::harness::skip;

/// Replaces the fence agents, the kernel's description of devices, and the trigger that would reset this machine.
const MOUNTS: &str = r#"set -e
mount --bind "$0/char" /sys/dev/char
[ ! -e /proc/sysrq-trigger ] || mount --bind "$0/sysrq" /proc/sysrq-trigger
mount --bind "$0/sbin" /usr/sbin
exec "$@""#;

/// Prepares machines that see the folders `char` and `sbin` of the test. `None` if this system does not allow that.
fn isolated(test: &str, setup: &Setup<'_>) -> Option<Machines> {
    if !rustix::process::geteuid().is_root() {
        skip(&format!("{test}: the root of a user namespace cannot make its socket in /run"));
        return None;
    }
    let mut machines = Machines::prepare(setup);
    machines.ok("mkdir char sbin; touch sysrq");
    let folder = machines.folder.path().to_str().unwrap();
    let wrapper = ["unshare", "--map-root-user", "--mount", "sh", "-c", MOUNTS, folder];
    let trial = Command::new(wrapper[0]).args(&wrapper[1..]).arg("/bin/true").output();
    if !trial.is_ok_and(|trial| trial.status.success()) {
        skip(&format!("{test}: cannot mount in a user namespace"));
        return None;
    }
    machines.wrapper = wrapper.map(str::to_owned).into();
    Some(machines)
}

#[test]
#[ignore = "for .ci/long-tests"]
fn long_a_disarmed_watchdog_proves_nothing_about_a_service_that_was_left_behind() {
    let nodes = ["n1", "n2", "n3"];
    let setup = Setup {
        options: &[("fencing-watchdog-timeout", "10s")],
        resources: DB.into(),
        timers: Timers { silence_ms: 10_000, join_wait_ms: 2_000, ..Timers::default() },
        ..Setup::new(&nodes, "n3")
    };
    let Some(mut machines) = isolated("the last node with a watchdog", &setup) else { return };
    // A plain file has the device number 0:0.
    machines.ok("mkdir char/0:0; echo 5 >char/0:0/timeout");
    for node in nodes {
        let watchdog = machines.path(node).join("watchdog");
        fs::write(&watchdog, "").unwrap();
        machines.configure(node, |config| {
            config.insert("watchdog".into(), watchdog.to_str().unwrap().into());
        });
    }
    machines.start_all();
    machines.until_db_runs_on(&["n3"]);
    machines.until("cibadmin --query | grep -c 'name=\"#off-within-ms' | grep -x 3");

    machines.ok("lockstep option set maintenance-mode=true");
    for node in nodes {
        machines.signal(node, "TERM");
        assert_eq!(machines.exit_code(node), Some(0), "{node}");
    }
    assert!(read(&machines.path("n3/watchdog")).ends_with('V'), "the watchdog of n3 is armed");

    machines.start("n1");
    machines.start("n2");
    machines.until("lockstep option set maintenance-mode=false --force");
    machines.until_fencing_fails("n3");
    machines.prints("stonith_admin --history n3 --verbose", "watchdog disarmed");
    assert_eq!(machines.db_hosts(), ["n3"]);

    machines.ok("rm n3/db.runs; lockstep node confirm-down n3 --force");
    machines.wait_until("db starts again", || !machines.db_hosts().is_empty());
}

#[test]
fn a_copy_that_is_listed_as_another_node_refuses_to_act_as_its_original() {
    let setup = Setup::new(&["n1"], "n1");
    let Some(mut machines) = isolated("a listed copy", &setup) else { return };
    let section =
        |id| format!("node {{\nnodeid: {id}\nname: n{id}\nring0_addr: 192.0.2.{id}\n}}\n");
    let nodes = [1, 2].map(section).concat();
    let conf = format!("totem {{\ncluster_name: cluster\n}}\nnodelist {{\n{nodes}}}\n");
    fs::create_dir_all(machines.path("etc/corosync")).unwrap();
    fs::write(machines.path("etc/corosync/corosync.conf"), conf).unwrap();
    fs::write(machines.path("etc/corosync/authkey"), [1; 128]).unwrap();
    let origin = "format = 1\nconf = '/etc/corosync/corosync.conf'\nsecret = ''\n";
    fs::write(machines.path("n1/corosync.toml"), origin).unwrap();
    // Without this file, the machine would take its cluster for destroyed.
    machines.ok("install -D cluster.xml lib/pacemaker/cib/cib.xml");

    // The files of n1 are now on a host named n2, which has no network.
    let boot = r#"set -e; hostname n2; mount --bind "$0/lib" /var/lib; mount --bind "$0/etc" /etc; exec "$@""#;
    let folder = machines.folder.path().to_str().unwrap().to_owned();
    let renamed = ["unshare", "--uts", "--net", "sh", "-c", boot, &folder];
    machines.wrapper.extend(renamed.map(str::to_owned));
    machines.start("n1");
    assert_eq!(machines.exit_code("n1"), Some(78), "{}", machines.log("n1"));
    assert!(machines.log("n1").contains("identifies this machine as 'n2'"));
}

/// Answers `status` with the commands in the file NAME.says, and records each call.
const AGENT: &str = r#"#!/bin/sh
name=${0##*/}
action=$(sed -n 's/^action=//p')
echo "$name $action" >>@FOLDER@/asked
case $action in
metadata) echo "<resource-agent name='$name'><parameters/><actions><action name='status'/></actions></resource-agent>" ;;
status) . "@FOLDER@/$name.says" ;;
esac
"#;
const ON: &str = "echo Status: ON";
const OFF: &str = "echo Status: OFF; exit 2";

/// The status of this agent is known to be exact.
const BOARD: &str = "fence_ipmilan";
/// This agent calls a partition off while it migrates.
const CONSOLE: &str = "fence_lpar";

fn answer(machines: &Machines, agent: &str, commands: &str) {
    fs::write(machines.path("says"), commands).unwrap();
    fs::rename(machines.path("says"), machines.path(&format!("{agent}.says"))).unwrap();
}

#[test]
fn a_silent_machine_is_only_fenced_early_if_it_is_certainly_off() {
    let devices = [BOARD, CONSOLE].map(|agent| {
        format!(
            r#"<primitive id="{agent}" class="stonith" type="{agent}">
            <instance_attributes id="{agent}-parameters">{}</instance_attributes></primitive>"#,
            pair(agent, "pcmk_host_list", "w1")
        )
    });
    let setup = Setup {
        resources: devices.concat() + DB,
        // The timer outlasts every wait of this test.
        timers: Timers::with_node_lost_ms(600_000),
        ..Setup::new(&["n1", "w1"], "w1")
    };
    let Some(mut machines) = isolated("the status of a silent machine", &setup) else { return };
    let script = AGENT.replace("@FOLDER@", machines.folder.path().to_str().unwrap());
    for agent in [BOARD, CONSOLE] {
        write_program(&machines.path("sbin").join(agent), &script);
        answer(&machines, agent, ON);
    }
    machines.start_all();
    machines.ok(&format!(
        r#"cibadmin --create --scope configuration --xml-text '<fencing-topology>
        <fencing-level id="first" target="w1" index="1" devices="{BOARD}"/>
        <fencing-level id="second" target="w1" index="2" devices="{CONSOLE}"/></fencing-topology>'"#
    ));
    machines.settle();
    machines.signal("w1", "STOP");

    let asked = || read(&machines.path("asked"));
    let questions = || asked().matches(&format!("{BOARD} status")).count();
    for (case, board, console) in [
        ("an inexact device says off", "exit 1", OFF),
        ("an exact device fails with the exit code for off", "exit 2", "exit 1"),
        ("a device of the second level says on", OFF, ON),
    ] {
        answer(&machines, CONSOLE, console);
        answer(&machines, BOARD, board);
        // The leader only asks again after it has rejected the answers.
        let enough = questions() + 2;
        machines.wait_until(case, || {
            assert!(!asked().contains(" off"), "{case}, and w1 was fenced:\n{}", asked());
            questions() >= enough
        });
    }
    assert_eq!(machines.db_hosts(), ["w1"]);

    machines.ok("rm w1/db.runs");
    answer(&machines, CONSOLE, OFF);
    machines.until_db_runs_on(&["n1"]);
    assert!(asked().contains(&format!("{BOARD} off")), "{}", asked());
}
