//! A cluster of real processes on this machine, with bundled agents.

use std::os::unix::fs::{PermissionsExt, symlink};
use std::os::unix::net::UnixStream;
use std::path::{Path, PathBuf};
use std::process::{Command, Output, Stdio};

use lockstep_daemon::api::socket;
use lockstep_daemon::host::config::Timers;
use lockstep_node::cli::local_cluster::LocalCluster;
use lockstep_node::cli::local_cluster::cluster::LocalClusterConfig;

use super::{command, ensure, program_path, text, wait_for};

/// A fence device, and a group `shop` of `db` and `web` that prefers n1.
pub(crate) const SHOP: &str = r#"<cib validate-with="pacemaker-4.0" admin_epoch="0" epoch="1" num_updates="0">
  <configuration>
    <crm_config><cluster_property_set id="options">
      <nvpair id="options-fencing" name="fencing-enabled" value="true"/>
    </cluster_property_set></crm_config>
    <nodes><node id="1" uname="n1"/><node id="2" uname="n2"/></nodes>
    <resources>
      <primitive id="power" class="stonith" type="fence_lockstep">
        <instance_attributes id="power-params">
          <nvpair id="power-folder" name="folder" value="@FOLDER@"/>
        </instance_attributes>
      </primitive>
      <group id="shop">
        <primitive id="db" class="ocf" provider="lockstep" type="Dummy">
          <operations><op id="db-monitor" name="monitor" interval="1s" timeout="20s"/></operations>
        </primitive>
        <primitive id="web" class="ocf" provider="lockstep" type="Dummy"/>
      </group>
    </resources>
    <constraints>
      <rsc_location id="power-on-n1" rsc="power" node="n1" score="100"/>
      <rsc_location id="shop-on-n1" rsc="shop" node="n1" score="100"/>
    </constraints>
  </configuration>
  <status/>
</cib>"#;

/// A fence device for all nodes, with further parameters.
pub(crate) fn power(parameters: &str) -> String {
    format!(
        r#"<primitive id="power" class="stonith" type="fence_lockstep"><instance_attributes id="power-p">
        <nvpair id="power-folder" name="folder" value="@FOLDER@"/>{parameters}</instance_attributes></primitive>"#
    )
}

/// A service, with further elements.
pub(crate) fn dummy(id: &str, inside: &str) -> String {
    format!(
        r#"<primitive id="{id}" class="ocf" provider="lockstep" type="Dummy">{inside}</primitive>"#
    )
}

/// A folder of agents with one of the provider `test`.
pub(crate) fn agents_with(name: &str, script: &str) -> tempfile::TempDir {
    let agents = tempfile::tempdir().unwrap();
    let program = agents.path().join("resource.d/test").join(name);
    std::fs::create_dir_all(program.parent().unwrap()).unwrap();
    std::fs::write(&program, script).unwrap();
    std::fs::set_permissions(&program, std::fs::Permissions::from_mode(0o755)).unwrap();
    agents
}

/// A cluster whose nodes all came up and have nothing left to do. Commands ask its first controller.
pub(crate) struct TestCluster {
    pub(crate) local: LocalCluster,
    pub(crate) folder: tempfile::TempDir,
}

impl TestCluster {
    /// Fencing is enabled if the resources include a device.
    pub(crate) fn new(controllers: &[&str], workers: &[&str], resources: &str) -> Self {
        let nodes = (1..).zip(controllers.iter().chain(workers));
        let nodes: String =
            nodes.map(|(id, name)| format!(r#"<node id="{id}" uname="{name}"/>"#)).collect();
        let fences = resources.contains("stonith");
        let cib = format!(
            r#"<cib validate-with="pacemaker-4.0" admin_epoch="0" epoch="1" num_updates="0"><configuration><crm_config>
            <cluster_property_set id="o"><nvpair id="o-f" name="fencing-enabled" value="{fences}"/></cluster_property_set>
            </crm_config><nodes>{nodes}</nodes><resources>{resources}</resources><constraints/></configuration>
            <status/></cib>"#
        );
        Self::with_cib(&cib, controllers, workers, None)
    }

    /// [`SHOP`] on one controller and one worker.
    pub(crate) fn shop() -> Self {
        Self::with_cib(SHOP, &["n1"], &["n2"], None)
    }

    /// `agents` is a folder with agents beside the bundled ones.
    pub(crate) fn with_cib(
        cib: &str,
        controllers: &[&str],
        workers: &[&str],
        agents: Option<&Path>,
    ) -> Self {
        Self::start(LocalClusterConfig {
            name: "cluster".into(),
            cib: cib.into(),
            controllers: controllers.iter().map(|name| ((*name).to_owned(), true)).collect(),
            others: workers.iter().map(|name| (*name).to_owned()).collect(),
            stand_in: false,
            ocf_root: agents.map(Path::to_owned),
            // Generous where a busy machine must not look like a dead one.
            timers: Timers { silence_ms: 10_000, node_lost_ms: 10_000, ..Timers::default() },
            program: None,
        })
    }

    /// Writes the files of all nodes, and runs `program` in place of each of their processes.
    pub(super) fn launch(config: LocalClusterConfig, program: &str) -> Self {
        let folder = tempfile::tempdir().unwrap();
        let config = LocalClusterConfig { program: Some(program.into()), ..config };
        let local = LocalCluster::start(folder.path(), &config).unwrap();
        install_tools(&folder.path().join("bin"));
        Self { local, folder }
    }

    pub(crate) fn start(config: LocalClusterConfig) -> Self {
        let cluster = Self::launch(config, program_path());
        for node in &cluster.local.nodes {
            cluster.until(&format!("lockstep node list | grep '^{node} *online'"));
        }
        for at in 0..cluster.local.controllers.len() {
            cluster.until(&cluster.at(at, "lockstep history show"));
        }
        cluster.ok("lockstep resource wait --timeout 120");
        cluster
    }

    /// The line, addressed to another controller.
    pub(crate) fn at(&self, controller: usize, line: &str) -> String {
        format!("export LOCKSTEP_API={}; {line}", self.local.controllers[controller].api)
    }

    /// A connection to the socket of the first controller.
    pub(crate) fn connect(&self) -> UnixStream {
        let paths = socket::paths(self.local.controllers[0].api);
        paths.iter().find_map(|path| UnixStream::connect(path).ok()).expect("it listens")
    }

    pub(crate) fn path(&self, name: &str) -> PathBuf {
        self.folder.path().join(name)
    }

    /// A line for a shell, which finds the tools, and keeps all files in the cluster's folder.
    pub(crate) fn command(&self, line: &str) -> Command {
        let mut command = Command::new("sh");
        command.args(["-c", line]).current_dir(self.folder.path()).env_clear();
        command.env("PATH", format!("{}:/usr/bin:/bin", self.path("bin").display()));
        command.env("LOCKSTEP_API", self.local.controllers[0].api.to_string());
        command.envs(
            ["TMPDIR", "CIB_shadow_dir", "LOCKSTEP_SECRETS"].map(|name| (name, self.folder.path())),
        );
        command.stdin(Stdio::null()).stdout(Stdio::piped()).stderr(Stdio::piped());
        command
    }

    pub(crate) fn run(&self, line: &str) -> Output {
        self.command(line).output().unwrap()
    }

    /// Runs a line that must succeed, and returns its output.
    #[track_caller]
    pub(crate) fn ok(&self, line: &str) -> String {
        let output = self.run(line);
        assert!(output.status.success(), "{line}: {}", text(&output));
        String::from_utf8(output.stdout).unwrap()
    }

    /// Runs a line that must end with this code, and print this text.
    #[track_caller]
    pub(crate) fn ends(&self, line: &str, code: i32, says: &str) {
        let output = self.run(line);
        let text = text(&output);
        assert!(
            output.status.code() == Some(code) && text.contains(says),
            "{line}: {}: {text}",
            output.status
        );
    }

    /// Runs a line that must succeed, and print this text.
    #[track_caller]
    pub(crate) fn prints(&self, line: &str, part: &str) {
        let text = self.ok(line);
        assert!(text.contains(part), "'{part}' is not in: {text}");
    }

    /// Runs a line that must succeed, and not print this text.
    #[track_caller]
    pub(crate) fn omits(&self, line: &str, part: &str) {
        let text = self.ok(line);
        assert!(!text.contains(part), "'{part}' is in: {text}");
    }

    /// Repeats a line until it succeeds.
    #[track_caller]
    pub(crate) fn until(&self, line: &str) {
        self.wait_until(line, || self.run(line).status.success());
    }

    #[track_caller]
    pub(crate) fn wait_until(&self, what: &str, mut holds: impl FnMut() -> bool) {
        wait_for(|| ensure(holds(), || format!("{what}\n{}", self.local.log_end(0))));
    }

    /// The node of a resource, as `resource list` shows it.
    #[track_caller]
    pub(crate) fn place(&self, resource: &str) -> String {
        let list = self.ok("lockstep resource list");
        let line = list.lines().find(|line| line.trim_start().starts_with(resource));
        let line = line.unwrap_or_else(|| panic!("no {resource} in {list}"));
        let rest = line.trim_start().split_once(char::is_whitespace).unwrap().1;
        rest.split_whitespace().skip(1).collect::<Vec<_>>().join(" ")
    }

    /// The file by which a bundled agent knows that a resource runs on a node.
    pub(crate) fn state_file(&self, node: &str, resource: &str) -> PathBuf {
        self.local.agents_folder(node).join(format!("{resource}.state"))
    }

    pub(crate) fn runs(&self, resource: &str, node: &str) -> bool {
        self.state_file(node, resource).exists()
    }
}

fn install_tools(folder: &Path) {
    std::fs::create_dir(folder).unwrap();
    let installed = command(&["tools", "install"]).arg(folder).output().unwrap();
    assert!(installed.status.success(), "{}", text(&installed));
    symlink(program_path(), folder.join("lockstep")).unwrap();
    // No tool may reach other machines, or this machine's services.
    for program in ["ssh", "systemctl"] {
        symlink("/bin/false", folder.join(program)).unwrap();
    }
}
