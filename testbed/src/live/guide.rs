//! `guide`: runs the commands of the operator's guide as written, and compares the outputs.
//!
//! The machines are three hosts out of namespaces. The testbed simulates their surroundings: its
//! power switch stands in for management boards, under the name of the fence agent in the guide.
//!
//! - `page` extracts the commands;
//! - `surroundings` makes the hosts as the guides expect them;
//! - this module runs them like a person, who tries again if there is no controller yet.

pub mod page;
mod shared_disks;
mod surroundings;

use std::fmt;
use std::io;
use std::path::Path;
use std::process::{Command, Output};
use std::time::Duration;

use lockstep_base::clock::Clock;

use crate::live::hosts::host::Inside;
use crate::live::hosts::{Machines, system};
use crate::record::report::chronicle::Chronicle;
use page::Step;
use shared_disks::SharedDisks;

/// Time for which a person would repeat a command, in milliseconds.
const PATIENCE_MS: u64 = 30_000;
/// The same where a machine may have to boot on an emulated processor.
const BOOT_MS: u64 = 300_000;
/// Upper bound on the repetitions within that time.
const ATTEMPTS: u64 = 150;
/// Exit codes that say: not yet. No controller is there, or none leads.
const NOT_YET: [i32; 2] = [69, 75];
/// Commands that a person repeats until a machine has booted.
const LOOKS: [&str; 2] = ["lockstep node list", "lockstep cluster members"];
/// The words after `lockstep cluster` or `lockstep migrate` that ask for a join token.
const ASKS_FOR_TOKEN: [&str; 2] = ["join", "-"];
/// The argument of a command that asks for a password.
const ASKS_FOR_PASSWORD: &str = "password.file=-";
/// The password of the management boards.
const PASSWORD: &str = "secret";

/// The first thing that the guide needs and this machine lacks, if any.
#[must_use]
pub fn missing(page: &str) -> Option<String> {
    system::missing().or_else(|| {
        let words = || page.split(|c: char| c.is_whitespace() || c == '`');
        let agents = words().filter_map(|word| {
            let (provider, agent) = word.strip_prefix("ocf:")?.split_once(':')?;
            let is_installed = matches!(provider, "heartbeat" | "suse");
            is_installed.then(|| format!("/usr/lib/ocf/resource.d/{provider}/{agent}"))
        });
        let programs = words().filter(|word| word.starts_with("/usr/lib/"));
        let mut files = agents.chain(programs.map(str::to_owned));
        if let Some(file) = files.find(|file| !Path::new(file).exists()) {
            return Some(format!("there is no {file}"));
        }
        let mut tools =
            ["nginx", "curl", "podman", "busybox", "psql", "mysql", "ansible-playbook"].into_iter();
        let tool = tools.find(|tool| page.contains(tool) && system::find(tool).is_none());
        let needs_ssh = page.contains("cluster create") && system::find("sshd").is_none();
        let tool = tool.or(needs_ssh.then_some("sshd"))?;
        Some(format!("the program {tool} is not installed"))
    })
}

/// The same for commands.
#[must_use]
pub fn missing_for(steps: &[Step]) -> Option<String> {
    let commands: Vec<_> = steps.iter().map(|step| step.command.as_str()).collect();
    missing(&commands.join("\n"))
}

/// A step at which the machines did not do what the guide says.
#[derive(Debug)]
pub struct Wrong {
    step: Step,
    index: usize,
    what: String,
}

impl Wrong {
    /// The position of the step among all steps, from 0.
    #[must_use]
    pub fn index(&self) -> usize {
        self.index
    }
}

impl fmt::Display for Wrong {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Step { line, machine, command, .. } = &self.step;
        write!(f, "line {line}, on n{machine}: {command}\n{}", self.what)
    }
}

/// Types the commands of a guide on new machines, with everything in `folder`; tells `say` what is
/// typed and printed.
///
/// # Errors
/// If the machines cannot be made.
pub fn run(
    steps: &[Step],
    folder: &Path,
    program: Option<&Path>,
    say: &dyn Fn(&str),
) -> io::Result<Result<usize, Wrong>> {
    let count = steps.iter().map(machines_in).max();
    let count = count.ok_or_else(|| io::Error::other("nothing is to be typed on any machine"))?;
    let machines = Machines::make(folder, count, 1, program, &Chronicle::begin(false))?;
    surroundings::share(&machines.shared)?;
    let has_disks = steps.iter().any(|step| step.command.contains(shared_disks::PATH));
    let disks = has_disks.then(|| SharedDisks::attach(&machines)).transpose()?;
    let has_containers = steps.iter().any(|step| step.command.contains("podman"));
    for number in machines.numbers() {
        let inside = surroundings::boot(&machines, number, has_containers)?;
        let has_hana = |step: &Step| step.machine == number && step.command.contains("ha1adm");
        if steps.iter().any(has_hana) {
            inside.run(&["/testbed/agents/hana", "install", "HA1", "00"])?;
        } else {
            // Its agents are nowhere else: they would search for it for a minute and more.
            inside.run(&["rm", "-rf", "/usr/lib/ocf/resource.d/suse"])?;
        }
    }
    let work = || type_all(steps, &|machine| machines.host(machine).inside(), say);
    disks.map_or_else(|| Ok(work()), |disks| disks.guard(&machines, work))
}

/// The number of machines that a step needs. One that makes a cluster is typed on one machine, and names the others.
fn machines_in(step: &Step) -> usize {
    let words = step.command.split_whitespace();
    let named = words.filter_map(|word| word.strip_prefix('n')?.parse::<usize>().ok());
    let named = named.filter(|_| step.command.contains("cluster create"));
    named.max().unwrap_or_default().max(step.machine)
}

/// Types the commands of a guide on machines that are there already; `into` leads inside each, by
/// its number.
pub fn type_all(
    steps: &[Step],
    into: &dyn Fn(usize) -> io::Result<Inside>,
    say: &dyn Fn(&str),
) -> Result<usize, Wrong> {
    let run = |machine, script: &str| into(machine)?.output(&["bash", "-c", script]);
    type_into(&Shell { run: &run, patience_ms: PATIENCE_MS }, steps, say)
}

/// The same on virtual machines, which `ssh` reaches as n1, n2 and so on with this configuration file.
pub fn type_over_ssh(steps: &[Step], config: &Path, say: &dyn Fn(&str)) -> Result<usize, Wrong> {
    let run = |machine, script: &str| {
        Command::new("ssh").arg("-F").arg(config).args([&format!("n{machine}"), script]).output()
    };
    type_into(&Shell { run: &run, patience_ms: BOOT_MS }, steps, say)
}

struct Shell<'a> {
    /// Runs a script on the machine with a number.
    run: &'a dyn Fn(usize, &str) -> io::Result<Output>,
    patience_ms: u64,
}

fn type_into(shell: &Shell<'_>, steps: &[Step], say: &dyn Fn(&str)) -> Result<usize, Wrong> {
    let mut tokens = Vec::new();
    for (index, step) in steps.iter().enumerate() {
        say(&format!("n{}# {}", step.machine, step.command));
        match type_it(shell, step, &mut tokens) {
            Ok(printed) => say(&printed),
            Err(error) => {
                let what = error.to_string();
                let step = step.clone();
                return Err(Wrong { step, index, what });
            }
        }
    }
    Ok(steps.len())
}

/// Types a command; returns what it printed, if that is right.
fn type_it(shell: &Shell<'_>, step: &Step, tokens: &mut Vec<String>) -> io::Result<String> {
    let mut command = step.command.clone();
    if let Some(answer) = answer(&command, tokens)? {
        command = format!("{{ {command}\n}} <<<'{answer}'");
    }
    let script = format!("PATH=/testbed/bin:$PATH; cd /root; {command}");
    let clock = Clock::start();
    let output = loop {
        let output = (shell.run)(step.machine, &script)?;
        let fails = output.status.code().is_some_and(|code| NOT_YET.contains(&code));
        let not_yet = fails || LOOKS.contains(&&*command) && missed(step, &output).is_some();
        if !not_yet || clock.until_ms(shell.patience_ms).is_zero() {
            break output;
        }
        std::thread::park_timeout(Duration::from_millis(shell.patience_ms / ATTEMPTS));
    };
    let printed = String::from_utf8_lossy(&output.stdout).into_owned();
    if !output.status.success() {
        let told = String::from_utf8_lossy(&output.stderr);
        let what = format!("{}\n{printed}{told}", output.status);
        return Err(io::Error::other(what));
    }
    if command.starts_with("lockstep cluster token") {
        tokens.extend(printed.split_whitespace().last().map(str::to_owned));
    }
    match missed(step, &output) {
        Some(wanted) => Err(io::Error::other(format!("does not print '{wanted}', but\n{printed}"))),
        None => Ok(printed),
    }
}

/// What a reader types when a command asks for a secret.
fn answer(command: &str, tokens: &mut Vec<String>) -> io::Result<Option<String>> {
    let mut words = command.split_whitespace();
    if words.next() == Some("lockstep") && words.skip(1).take(2).eq(ASKS_FOR_TOKEN) {
        let none = || io::Error::other("no token was printed that is not used yet");
        return tokens.pop().map(Some).ok_or_else(none);
    }
    Ok(command.contains(ASKS_FOR_PASSWORD).then(|| PASSWORD.to_owned()))
}

/// The first line that a step should have printed, and has not.
fn missed<'s>(step: &'s Step, output: &Output) -> Option<&'s String> {
    let printed = String::from_utf8_lossy(&output.stdout);
    step.prints.iter().find(|wanted| !page::is_printed(wanted, &printed))
}
