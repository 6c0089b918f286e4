//! Fence agents of Debian's `fence-agents`, called as executors call them: one against a board that `ipmi_sim` plays on
//! loopback, one against a stand-in for `virsh`, and one on their library that takes longer than the library allows.

use std::net::UdpSocket;
use std::os::unix::fs::PermissionsExt;
use std::path::Path;
use std::process::{Child, Command, Stdio};
use std::time::Duration;

use lockstep_model::orders::{Attempt, FENCE, Fencing, Operation, Outcome, ResultCode, TARGET};
use tokio::runtime::Runtime;

use lockstep_daemon::host::agent::{Agents, Run, Services, Site};

/// Timeout for actions that are to end in time.
const TIMEOUT_MS: u64 = 60_000;

fn write_program(path: &Path, text: &str) {
    std::fs::write(path, text).unwrap();
    std::fs::set_permissions(path, std::fs::Permissions::from_mode(0o755)).unwrap();
}

/// Whether a test can run; if not, says so and why.
fn can_run(test: &str, needs: &[&str]) -> bool {
    let missing = needs.iter().find(|need| !Path::new(need).exists());
    if let Some(missing) = missing {
        crate::harness::skip(&format!("{test}: there is no {missing}"));
    }
    missing.is_none()
}

/// A node that has agents of its own in this folder.
fn agents(folder: &Path) -> Agents {
    Agents::new(Site {
        node: "n1".into(),
        ocf_root: "/usr/lib/ocf".into(),
        fence_folder: Some(folder.to_owned()),
        bundled_state_dir: folder.join("state"),
        witness: None,
        stand_in: false,
        program: super::program_path().into(),
        callbacks: None,
        services: Services::default(),
    })
}

/// The order that has a device do something to n2.
fn order(agent: &str, action: &str, parameters: &[(&str, &str)]) -> Operation {
    let about = [("pcmk_host_list", "n2"), ("plug", "n2"), (TARGET, "n2"), ("action", action)];
    let mut operation = Operation::alone(agent.parse().unwrap(), FENCE);
    operation.timeout_ms = TIMEOUT_MS;
    let all = parameters.iter().chain(&about);
    operation.parameters = all.map(|(name, value)| ((*name).into(), (*value).into())).collect();
    operation
}

fn runtime() -> Runtime {
    tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap()
}

/// Carries out such an order, with what it leaves to the background.
fn fence(agents: &Agents, agent: &str, action: &str, parameters: &[(&str, &str)]) -> Outcome {
    let runtime = runtime();
    let outcome = runtime.block_on(agents.run(order(agent, action, parameters), Run::by_hand()));
    finish(&runtime);
    outcome
}

/// Waits for the tasks in the background.
fn finish(runtime: &Runtime) {
    runtime.block_on(async {
        while runtime.metrics().num_alive_tasks() > 0 {
            tokio::time::sleep(Duration::from_millis(20)).await;
        }
    });
}

/// A management board, which ends with the test.
struct Board(Child);

impl Drop for Board {
    fn drop(&mut self) {
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}

impl Board {
    /// Starts a board whose machine's power is a file in this folder. The board notes its calls in
    /// `calls`.
    fn start(folder: &Path) -> (Self, String) {
        let at = |name: &str| folder.join(name).display().to_string();
        // Free a moment later as well: no other test here uses ports for datagrams.
        let socket = UdpSocket::bind("127.0.0.1:0").unwrap();
        let port = socket.local_addr().unwrap().port().to_string();
        drop(socket);
        let (off, calls, power) = (at("off"), at("calls"), at("power"));
        write_program(
            Path::new(&power),
            &format!(
                "#!/bin/sh\ncase \"$2 $3 $4\" in\n\
                 'get power '*) [ -e {off} ] && echo power:0 || echo power:1;;\n\
                 'set power 0') touch {off}; echo off >>{calls};;\n\
                 'set power 1') rm -f {off}; echo on >>{calls};;\nesac\n"
            ),
        );
        let auths = ["callback", "user", "operator", "admin"]
            .map(|level| format!("  allowed_auths_{level} none md2 md5 straight\n"));
        let lan = format!(
            "name \"n2\"\nset_working_mc 0x20\nstartlan 1\n  addr 127.0.0.1 {port}\n  priv_limit admin\n{}\
             \x20 guid a123456789abcdefa123456789abcdef\nendlan\n\
             user 2 true \"lockstep\" \"secret\" admin 10 none md2 md5 straight\n\
             chassis_control \"{power} 0x20\"\n",
            auths.concat()
        );
        std::fs::write(at("lan.conf"), lan).unwrap();
        let board = "mc_setbmc 0x20\nmc_add 0x20 0 no-device-sdrs 0x23 9 8 0x9f 0x1291 0xf02\nmc_enable 0x20\n";
        std::fs::write(at("board.emu"), board).unwrap();
        let mut simulator = Command::new("ipmi_sim");
        simulator
            .args(["-n", "-c", &at("lan.conf"), "-f", &at("board.emu"), "-s", &at("state")])
            .stdin(Stdio::null())
            .stdout(Stdio::null());
        (Self(simulator.spawn().unwrap()), port)
    }
}

#[test]
fn a_management_board_takes_and_gives_power() {
    const NEEDS: [&str; 3] = ["/usr/sbin/fence_ipmilan", "/usr/bin/ipmi_sim", "/usr/bin/ipmitool"];
    if !can_run("a_management_board_takes_and_gives_power", &NEEDS) {
        return;
    }
    let folder = tempfile::tempdir().unwrap();
    let (_board, port) = Board::start(folder.path());
    let agents = agents(folder.path());
    let device = [
        ("ip", "127.0.0.1"),
        ("ipport", port.as_str()),
        ("username", "lockstep"),
        ("password", "secret"),
        ("lanplus", "1"),
        ("cipher", "3"),
    ];
    let calls = || std::fs::read_to_string(folder.path().join("calls")).unwrap_or_default();
    let ask = |action: &str| {
        let outcome = fence(&agents, "stonith:fence_ipmilan", action, &device);
        assert_eq!(outcome.code, ResultCode::OK, "{action}: {outcome:?}");
    };
    ask("reboot");
    assert_eq!(calls(), "off\non\n");
    ask("off");
    assert!(folder.path().join("off").exists());
    ask("on");
    assert_eq!(calls(), "off\non\noff\non\n");

    let mut stranger = device;
    stranger[3].1 = "wrong";
    let refused = fence(&agents, "stonith:fence_ipmilan", "off", &stranger);
    assert_ne!(refused.code, ResultCode::OK);
    assert_eq!(calls(), "off\non\noff\non\n");
}

/// Stands for the login on a hypervisor: a shell that finds the stand-in for `virsh`.
const SSH: &str = r#"#!/bin/sh
PATH=${0%/*}:$PATH PS1='[EXPECT]# ' exec bash --noprofile --norc
"#;

/// A guest whose state is in a file. A start has no effect until the file `repaired` exists.
const VIRSH: &str = r#"#!/bin/sh
cd "${0%/*}"
case $1 in
domstate) [ ! -e starting ] || [ ! -e repaired ] || echo running >state; cat state ;;
destroy) echo destroy >>calls; echo "shut off" >state ;;
start) echo start >>calls; touch starting ;;
esac
"#;

#[test]
fn a_guest_counts_as_fenced_before_it_is_on_again_and_is_never_resumed() {
    const NEEDS: [&str; 1] = ["/usr/sbin/fence_virsh"];
    if !can_run("a_guest_counts_as_fenced_before_it_is_on_again_and_is_never_resumed", &NEEDS) {
        return;
    }
    // A guest that was saved to its disk is "shut off", like one that has died.
    for (state, expected) in
        [("running", "destroy\nstart\n"), ("shut off", ""), ("pmsuspended", "")]
    {
        for is_level in [false, true] {
            let folder = tempfile::tempdir().unwrap();
            let at = |name: &str| folder.path().join(name);
            write_program(&at("ssh"), SSH);
            write_program(&at("virsh"), VIRSH);
            std::fs::write(at("state"), format!("{state}\n")).unwrap();
            let ssh = at("ssh").display().to_string();
            let device = [
                ("ip", "127.0.0.1"),
                ("username", "root"),
                ("identity_file", &ssh),
                ("ssh_path", &ssh),
            ];
            let step = |action, required| Attempt {
                operation: order("stonith:fence_virsh", action, &device),
                required,
            };
            let level = if is_level {
                vec![step("off", true), step("on", false)]
            } else {
                vec![step("reboot", true)]
            };
            let fencing = Fencing { lane: "fencing n2".into(), levels: vec![level] };
            let runtime = runtime();
            let outcome = runtime.block_on(agents(folder.path()).fence(fencing, Run::by_hand()));
            assert_eq!(outcome.code, ResultCode::OK, "{state}: {outcome:?}");
            assert!(!at("starting").exists(), "the fencing has waited for the start");
            std::fs::write(at("repaired"), "").unwrap();
            finish(&runtime);
            let calls = std::fs::read_to_string(at("calls")).unwrap_or_default();
            assert_eq!(calls, expected, "{state}, in a level: {is_level}");
        }
    }
}

/// An agent whose switch takes 25 s. The agents' library gives up after 20 s, unless it knows that its caller
/// enforces a timeout.
const SLOW: &str = r#"#!/usr/bin/python3
import atexit, os, sys, time
sys.path.append("/usr/share/fence")
from fencing import *
from fencing import atexit_handler

TOLD = os.path.join(os.path.dirname(os.path.abspath(__file__)), "told")

def get_power_status(_, options):
    is_off = os.path.exists(TOLD) and time.time() - os.path.getmtime(TOLD) > 25
    return "off" if is_off else "on"

def set_power_status(_, options):
    if options["--action"] == "off":
        open(TOLD, "w").close()
    else:
        os.remove(TOLD)

atexit.register(atexit_handler)
device_opt = ["no_login", "no_password", "port"]
options = check_input(device_opt, process_input(device_opt))
docs = {"shortdesc": "A slow switch", "longdesc": "It takes 25 s.", "vendorurl": ""}
show_docs(options, docs)
sys.exit(fence_action(None, options, set_power_status, get_power_status, None))
"#;

#[test]
fn a_slow_switch_has_the_time_that_the_cluster_gives_it() {
    const NEEDS: [&str; 2] = ["/usr/share/fence/fencing.py", "/usr/bin/python3"];
    if !can_run("a_slow_switch_has_the_time_that_the_cluster_gives_it", &NEEDS) {
        return;
    }
    let folder = tempfile::tempdir().unwrap();
    write_program(&folder.path().join("fence_slow"), SLOW);
    let outcome = fence(&agents(folder.path()), "stonith:fence_slow", "off", &[]);
    assert_eq!(outcome.code, ResultCode::OK, "{outcome:?}");
    assert!(folder.path().join("told").exists());
}
