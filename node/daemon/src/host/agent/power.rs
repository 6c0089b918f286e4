//! The fence agent `fence_lockstep`.
//!
//! It is the power switch of nodes that are processes on one host, for demonstrations and tests:
//! "off" kills a node's controller and executor, waits until both are gone, and forgets what its
//! bundled agents kept running, as the loss of power would. It speaks the fence agent API:
//! `key=value` lines on standard input.
//!
//! | parameter | means |
//! |---|---|
//! | `action` | `off`, `on`, `reboot`, `status`, `monitor`, `list`, `metadata` |
//! | `plug` | the node: its data folder is `folder/plug` |
//! | `folder` | where the nodes' data folders are |
//!
//! It also stands in for other fence agents, if nothing real may be started. Then it has their parameters, so it finds
//! the node by `nodename`, and the folder by the environment.
//!
//! A machine that is off stays off as far as the switch can tell: a file `powered-off` in the data
//! folder, which the program that starts the node's processes can check. "reboot" leaves it on.

use std::collections::BTreeMap;
use std::io::{BufRead, Read};
use std::path::{Path, PathBuf};
use std::time::Duration;

use lockstep_base::lock;
use lockstep_model::orders::{ResultCode, TARGET};

use super::bundled;

/// Its name as an agent.
pub const NAME: &str = "fence_lockstep";

/// The file in a node's data folder that exists while the node is off.
pub const POWERED_OFF: &str = "powered-off";
/// The file in an executor's folder that changes whenever its node is switched off. It stands in for the id of a boot.
pub(crate) const POWER_CUTS: &str = "power-cuts";
/// The variable with the folder of all nodes, for an agent that stands in for another one.
pub(super) const NODES: &str = "LOCKSTEP_NODES";
/// The configuration file in a node's data folder.
const CONFIG: &str = "lockstep.toml";

/// Longest list of parameters that is read, in bytes.
const MAX_INPUT: u64 = 64 << 10;
/// The answer to `status` for a machine that is off, by the fence agent API.
const IS_OFF: ResultCode = ResultCode(2);
/// Time limit for a killed process to disappear.
const GONE_WITHIN: Duration = Duration::from_secs(10);

/// Reads what to do, and does it.
pub fn act(input: impl Read) -> ResultCode {
    let lines = std::io::BufReader::new(input.take(MAX_INPUT)).lines();
    let pairs = lines.map_while(Result::ok).filter_map(|line| {
        line.split_once('=').map(|(key, value)| (key.trim().to_owned(), value.trim().to_owned()))
    });
    let parameters: BTreeMap<String, String> = pairs.collect();
    let get = |name: &str| parameters.get(name).map(String::as_str);
    let action = get("action").unwrap_or("reboot");
    if action == "metadata" {
        println!("{}", metadata());
        return ResultCode::OK;
    }
    let stand_in = nodes_from_environment();
    let stands_in = stand_in.is_some();
    let Some(folder) = stand_in.or_else(|| get("folder").map(PathBuf::from)) else {
        eprintln!("the parameter 'folder' is missing");
        return ResultCode::UNKNOWN_ERROR;
    };
    if matches!(action, "monitor" | "list") {
        return list(&folder, action == "list");
    }
    let plug = if stands_in { get(TARGET) } else { get("plug").or(get("port")) };
    let found = plug.and_then(|plug| Some((plug, Switch::of(&folder, plug)?)));
    let Some((node, switch)) = found else {
        eprintln!("the parameter 'plug' is missing, or is not the name of a node");
        return ResultCode::UNKNOWN_ERROR;
    };
    if stands_in && !switch.exists() {
        eprintln!("only nodes of a demo can be fenced in a trial, and {node} is not one of them");
        return ResultCode::UNKNOWN_ERROR;
    }
    let done = match action {
        "status" if switch.is_off() => {
            println!("Status: OFF");
            return IS_OFF;
        }
        "status" => return ResultCode::OK,
        "off" => switch.off(),
        "on" => switch.on(),
        "reboot" => switch.off().and_then(|()| switch.on()),
        _ => Err(format!("there is no action '{action}'")),
    };
    if done.is_ok() && matches!(action, "off" | "reboot") {
        bundled::testify_fenced(node);
    }
    match done {
        Ok(()) => ResultCode::OK,
        Err(why) => {
            eprintln!("{why}");
            ResultCode::UNKNOWN_ERROR
        }
    }
}

fn list(folder: &Path, print: bool) -> ResultCode {
    let Ok(entries) = std::fs::read_dir(folder) else {
        eprintln!("cannot read {}", folder.display());
        return ResultCode::UNKNOWN_ERROR;
    };
    let nodes = entries.flatten().filter(|entry| entry.path().join(CONFIG).is_file());
    for node in nodes.filter(|_| print) {
        println!("{},", node.file_name().to_string_lossy());
    }
    ResultCode::OK
}

/// The folder with the nodes' data folders, if the agent stands in for another one.
fn nodes_from_environment() -> Option<PathBuf> {
    #[expect(clippy::disallowed_methods, reason = "an agent's settings are its environment")]
    std::env::var_os(NODES).map(PathBuf::from)
}

/// The switch of one node.
pub(super) struct Switch {
    /// The node's data folder.
    node: PathBuf,
}

impl Switch {
    /// The switch of a node; `None` if that cannot be its name.
    pub(super) fn of(nodes: &Path, node: &str) -> Option<Self> {
        let is_name = !node.is_empty() && !node.contains('/') && !node.starts_with('.');
        is_name.then(|| Self { node: nodes.join(node) })
    }

    /// Whether there is such a node.
    pub(super) fn exists(&self) -> bool {
        self.node.join(CONFIG).is_file()
    }

    fn marker(&self) -> PathBuf {
        self.node.join(POWERED_OFF)
    }

    fn is_off(&self) -> bool {
        self.marker().exists()
    }

    pub(super) fn off(&self) -> Result<(), String> {
        if !self.node.is_dir() {
            return Err(format!("there is no node at {}", self.node.display()));
        }
        // First, so that the node is not started again meanwhile.
        std::fs::write(self.marker(), "").map_err(|error| error.to_string())?;
        // The controller first: it would start the executor again.
        for folder in [self.node.clone(), self.node.join("executor")] {
            let Some(process) = lock::holder(&folder) else {
                continue;
            };
            process.kill();
            wait_until_gone(process)?;
        }
        let now_us = lockstep_base::clock::Clock::start().unix_us();
        done_or_absent(std::fs::write(
            self.node.join("executor").join(POWER_CUTS),
            now_us.to_string(),
        ))?;
        done_or_absent(std::fs::remove_dir_all(self.node.join("agents")))
    }

    pub(super) fn on(&self) -> Result<(), String> {
        done_or_absent(std::fs::remove_file(self.marker()))
    }
}

fn done_or_absent(result: std::io::Result<()>) -> Result<(), String> {
    match result {
        Err(error) if error.kind() != std::io::ErrorKind::NotFound => Err(error.to_string()),
        _ => Ok(()),
    }
}

/// Waits for a killed process, with a bound; a zombie is gone, too.
fn wait_until_gone(process: lockstep_base::process::Process) -> Result<(), String> {
    let clock = lockstep_base::clock::Clock::start();
    while process.is_running() {
        if clock.monotonic_ms() > GONE_WITHIN.as_millis() as u64 {
            return Err(format!("process {} does not end", process.id));
        }
        std::thread::yield_now();
    }
    Ok(())
}

fn metadata() -> String {
    let parameter = |name: &str, text: &str| {
        format!(
            "    <parameter name=\"{name}\" required=\"1\"><content type=\"string\"/>\
             <shortdesc lang=\"en\">{text}</shortdesc></parameter>"
        )
    };
    let actions = ["on", "off", "reboot", "status", "monitor", "list", "metadata"];
    let actions: Vec<_> =
        actions.iter().map(|action| format!("    <action name=\"{action}\"/>")).collect();
    format!(
        "<?xml version=\"1.0\"?>\n<resource-agent name=\"{NAME}\" shortdesc=\"The power switch of \
         nodes that are processes on one host\">\n  <parameters>\n{}\n{}\n  </parameters>\n  \
         <actions>\n{}\n  </actions>\n</resource-agent>",
        parameter("folder", "where the nodes' data folders are"),
        parameter("plug", "name of the node"),
        actions.join("\n")
    )
}
