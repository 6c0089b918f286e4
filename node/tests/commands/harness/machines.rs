//! A cluster whose processes a test starts, signals and reaps one by one.
//!
//! Services are files that outlive those processes. The fence device only changes a file, so a fenced machine lives on.

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::io::{PipeReader, PipeWriter};
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::process::{Child, Command};

use lockstep_base::lock;
use lockstep_base::process::Process;
use lockstep_daemon::api::types::{NodeStatus, Status};
use lockstep_daemon::host::config::Timers;
use lockstep_node::cli::local_cluster::cluster::LocalClusterConfig;

use super::{TestCluster, ensure, program_path, text, wait_for};

/// The service of most tests.
pub(crate) const DB: &str = r#"<primitive id="db" class="ocf" provider="test" type="service"/>"#;

/// Describes a cluster. Names that begin with `n` are controllers, and the others are workers.
pub(crate) struct Setup<'a> {
    pub(crate) nodes: &'a [&'a str],
    pub(crate) options: &'a [(&'a str, &'a str)],
    pub(crate) resources: String,
    pub(crate) constraints: String,
    pub(crate) timers: Timers,
}

impl<'a> Setup<'a> {
    /// [`DB`], which prefers a node, and a device that fails until [`Machines::wire`] is called.
    pub(crate) fn new(nodes: &'a [&'a str], db_on: &str) -> Self {
        Self {
            nodes,
            options: &[("fencing-action", "off")],
            resources: format!("{}{DB}", device(nodes, "")),
            constraints: format!(r#"<rsc_location id="home" rsc="db" node="{db_on}" score="10"/>"#),
            // A killed worker is soon lost, and a process that is merely starved is not.
            timers: Timers { silence_ms: 10_000, ..Timers::default() },
        }
    }

    /// The configuration, which lists no nodes.
    pub(crate) fn cib(&self) -> String {
        let options = self.options.iter();
        let options: String = options.map(|(name, value)| pair("options", name, value)).collect();
        let Self { resources, constraints, .. } = self;
        format!(
            r#"<cib validate-with="pacemaker-4.0" admin_epoch="0" epoch="1" num_updates="0"><configuration><crm_config>
            <cluster_property_set id="options">{options}</cluster_property_set></crm_config><nodes/>
            <resources>{resources}</resources><constraints>{constraints}</constraints></configuration><status/></cib>"#
        )
    }
}

pub(crate) fn pair(set: &str, name: &str, value: &str) -> String {
    format!(r#"<nvpair id="{set}-{name}" name="{name}" value="{value}"/>"#)
}

/// A fence device with these meta attributes. Its switches are folders in which no process lives.
pub(crate) fn device(nodes: &[&str], meta: &str) -> String {
    let folder = pair("switch", "folder", "@FOLDER@/switches");
    let hosts = pair("switch", "pcmk_host_list", &nodes.join(" "));
    format!(
        r#"<primitive id="switch" class="stonith" type="fence_lockstep">
        <instance_attributes id="switch-parameters">{folder}{hosts}</instance_attributes>
        <meta_attributes id="switch-meta">{meta}</meta_attributes></primitive>"#
    )
}

/// A machine is named after its folder. Commands ask n1.
pub(crate) struct Machines {
    cluster: TestCluster,
    /// The command through which each daemon is started, if any.
    pub(crate) wrapper: Vec<String>,
    nodes: Vec<String>,
    /// The controller of each machine, or the executor of a worker.
    daemons: BTreeMap<String, Child>,
    /// The daemons end with this pipe, even if the test is killed.
    lifeline: (PipeReader, PipeWriter),
}

impl std::ops::Deref for Machines {
    type Target = TestCluster;

    fn deref(&self) -> &TestCluster {
        &self.cluster
    }
}

impl Machines {
    /// Writes all files, and starts nothing.
    pub(crate) fn prepare(setup: &Setup<'_>) -> Self {
        let nodes: Vec<_> = setup.nodes.iter().map(|node| (*node).to_owned()).collect();
        let (controllers, others): (Vec<_>, _) =
            nodes.iter().cloned().partition(|node| is_controller(node));
        let config = LocalClusterConfig {
            name: "cluster".into(),
            cib: setup.cib(),
            controllers: controllers.into_iter().map(|node| (node, true)).collect(),
            others,
            stand_in: false,
            ocf_root: None,
            timers: setup.timers.clone(),
            program: None,
        };
        let machines = Self {
            cluster: TestCluster::launch(config, "/bin/true"),
            wrapper: Vec::new(),
            nodes,
            daemons: BTreeMap::new(),
            lifeline: std::io::pipe().unwrap(),
        };
        fs::create_dir(machines.path("switches")).unwrap();
        for node in setup.nodes {
            machines.install(node);
        }
        machines
    }

    /// A cluster that is at rest, with n1 as its leader.
    pub(crate) fn running(setup: &Setup<'_>) -> Self {
        let mut machines = Self::prepare(setup);
        machines.start_all();
        machines
    }

    /// Gives a machine its agent, and points its configuration at its own folder.
    pub(crate) fn install(&self, machine: &str) {
        let folder = self.path(machine);
        write_program(&folder.join("ocf/resource.d/test/service"), include_str!("service.sh"));
        self.configure(machine, |config| {
            config["data_dir"] = folder.to_str().unwrap().into();
            config["agents"]["ocf_root"] = folder.join("ocf").to_str().unwrap().into();
        });
    }

    pub(crate) fn configure(&self, machine: &str, change: impl FnOnce(&mut toml::Table)) {
        let path = self.path(machine).join("lockstep.toml");
        let mut config = toml::from_str(&fs::read_to_string(&path).unwrap()).unwrap();
        change(&mut config);
        fs::write(path, toml::to_string(&config).unwrap()).unwrap();
    }

    pub(crate) fn start_all(&mut self) {
        for node in self.nodes.clone() {
            self.start(&node);
        }
        for node in &self.nodes {
            self.until_node(node, |node| node.online);
        }
        self.until("lockstep cluster members | grep 'n1 .* leader' || { lockstep cluster transfer n1; false; }");
        // Watchdogs only count as fence devices once their nodes have announced them.
        self.until("lockstep resource wait --timeout 10");
    }

    pub(crate) fn start(&mut self, machine: &str) {
        let log = File::options().create(true).append(true).open(self.log_path(machine)).unwrap();
        let mut words = self.wrapper.iter().map(String::as_str).chain([program_path()]);
        let mut command = Command::new(words.next().unwrap());
        command.args(words).args([daemon_of(machine), "--exit-with-stdin", "--config"]);
        command.arg(self.path(machine).join("lockstep.toml"));
        command.env_clear().env("PATH", "/usr/bin:/bin");
        command.stdin(self.lifeline.0.try_clone().unwrap());
        command.stdout(log.try_clone().unwrap()).stderr(log);
        let earlier = self.daemons.insert(machine.to_owned(), command.spawn().unwrap());
        assert!(earlier.is_none(), "{machine} was already running");
    }

    /// Sends a signal to a machine's controller, or to the executor of a worker.
    pub(crate) fn signal(&self, machine: &str, signal: &str) {
        self.ok(&format!("kill -{signal} {}", self.daemons[machine].id()));
    }

    /// Kills the same process as [`Self::signal`] would. The machine's services keep running.
    pub(crate) fn kill(&mut self, machine: &str) {
        self.signal(machine, "KILL");
        self.exit_code(machine);
    }

    /// Waits for the end of the process that [`Self::start`] has started.
    #[track_caller]
    pub(crate) fn exit_code(&mut self, machine: &str) -> Option<i32> {
        let log = self.log_path(machine);
        let daemon = self.daemons.get_mut(machine).unwrap();
        let status = wait_for(|| daemon.try_wait().unwrap().ok_or_else(|| read(&log)));
        self.daemons.remove(machine);
        status.code()
    }

    pub(crate) fn executor(&self, machine: &str) -> Process {
        lock::holder(&self.local.executor_folder(machine)).expect("an executor is running")
    }

    /// Makes the device work for a node.
    pub(crate) fn wire(&self, node: &str) {
        fs::create_dir(self.path("switches").join(node)).unwrap();
    }

    pub(crate) fn is_fenced(&self, node: &str) -> bool {
        self.path("switches").join(node).join("powered-off").exists()
    }

    pub(crate) fn settle(&self) {
        self.ok("lockstep resource wait --timeout 120");
    }

    pub(crate) fn status(&self) -> Result<Status, String> {
        let output = self.run("lockstep status --json");
        serde_json::from_slice(&output.stdout).map_err(|_| text(&output))
    }

    #[track_caller]
    pub(crate) fn until_node(&self, name: &str, holds: impl Fn(&NodeStatus) -> bool) {
        wait_for(|| {
            let nodes = self.status()?.nodes;
            let is_so = nodes.iter().any(|node| node.name == name && holds(node));
            ensure(is_so, || format!("{name}: {nodes:?}\n{}", self.log(name)))
        });
    }

    /// The machines on which [`DB`] really runs.
    pub(crate) fn db_hosts(&self) -> Vec<String> {
        let folders = fs::read_dir(self.folder.path()).unwrap().flatten();
        let hosts = folders.filter(|folder| folder.path().join("db.runs").exists());
        let mut hosts: Vec<_> = hosts.map(|host| host.file_name().into_string().unwrap()).collect();
        hosts.sort();
        hosts
    }

    #[track_caller]
    pub(crate) fn until_db_runs_on(&self, machines: &[&str]) {
        wait_for(|| {
            let state = || format!("{}{}", self.calls(), text(&self.run("lockstep status")));
            ensure(self.db_hosts() == machines, state)
        });
    }

    /// One line for each action of a service, except monitors.
    pub(crate) fn calls(&self) -> String {
        read(&self.path("calls"))
    }

    /// Waits until the cluster has tried in vain to fence a node. Fails as soon as a service is touched meanwhile.
    #[track_caller]
    pub(crate) fn until_fencing_fails(&self, node: &str) {
        let calls = self.calls();
        wait_for(|| {
            let history = text(&self.run(&format!("stonith_admin --history {node} --verbose")));
            assert_eq!(self.calls(), calls, "{node} is not fenced: {history}");
            ensure(history.contains("failed"), || history + &text(&self.run("lockstep status")))
        });
    }

    pub(crate) fn log(&self, machine: &str) -> String {
        read(&self.log_path(machine))
    }

    fn log_path(&self, machine: &str) -> PathBuf {
        self.path(machine).join(format!("{}.log", daemon_of(machine)))
    }
}

impl Drop for Machines {
    /// A suspended process would not notice the end of the lifeline.
    fn drop(&mut self) {
        for daemon in self.daemons.values_mut() {
            let _ = daemon.kill();
            let _ = daemon.wait();
        }
        for node in &self.nodes {
            if let Some(executor) = lock::holder(&self.local.executor_folder(node)) {
                executor.kill();
            }
            if std::thread::panicking() {
                eprintln!("log of {node}:\n{}", self.log(node));
            }
        }
    }
}

fn is_controller(machine: &str) -> bool {
    machine.starts_with('n')
}

fn daemon_of(machine: &str) -> &'static str {
    if is_controller(machine) { "node" } else { "executor" }
}

/// The text of a file that may not exist yet.
pub(crate) fn read(path: &Path) -> String {
    fs::read_to_string(path).unwrap_or_default()
}

pub(crate) fn write_program(path: &Path, script: &str) {
    fs::create_dir_all(path.parent().unwrap()).unwrap();
    fs::write(path, script).unwrap();
    fs::set_permissions(path, fs::Permissions::from_mode(0o755)).unwrap();
}
