//! Fence agents of Debian's `fence-agents`, called as executors call them: one against a board that `ipmi_sim` plays on
//! loopback, and one on their library that takes longer than the library itself allows.

use std::net::UdpSocket;
use std::os::unix::fs::PermissionsExt;
use std::path::Path;
use std::process::{Child, Command, Stdio};

use lockstep_model::orders::{FENCE, Operation, Outcome, ResultCode, TARGET};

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

/// Has a device do something to n2.
fn fence(agents: &Agents, agent: &str, action: &str, parameters: &[(&str, &str)]) -> Outcome {
    let about = [("pcmk_host_list", "n2"), ("plug", "n2"), (TARGET, "n2"), ("action", action)];
    let mut operation = Operation::alone(agent.parse().unwrap(), FENCE);
    operation.timeout_ms = TIMEOUT_MS;
    let all = parameters.iter().chain(&about);
    operation.parameters = all.map(|(name, value)| ((*name).into(), (*value).into())).collect();
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
    runtime.block_on(agents.run(operation, Run::by_hand()))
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
