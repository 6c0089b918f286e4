//! Runs commands and Pacemaker's tools against clusters of real processes, and checks what their exit codes promise.

mod delete;
mod fencing;
mod names;
mod pairs;
mod without_quorum;

use std::os::unix::fs::symlink;
use std::path::{Path, PathBuf};
use std::process::{Command, Output, Stdio};

use lockstep_node::config::Timers;
use lockstep_node::local_cluster::LocalCluster;
use lockstep_node::local_cluster::cluster::LocalClusterConfig;

const PROGRAM: &str = env!("CARGO_BIN_EXE_lockstep");

/// A fence device for all nodes, with further parameters.
fn power(parameters: &str) -> String {
    format!(
        r#"<primitive id="power" class="stonith" type="fence_lockstep"><instance_attributes id="power-p">
        <nvpair id="power-folder" name="folder" value="@FOLDER@"/>{parameters}</instance_attributes></primitive>"#
    )
}

/// A service, with further elements.
fn dummy(id: &str, inside: &str) -> String {
    format!(
        r#"<primitive id="{id}" class="ocf" provider="lockstep" type="Dummy">{inside}</primitive>"#
    )
}

/// A cluster whose nodes all came up and have nothing left to do. Commands ask its first controller.
struct TestCluster {
    local: LocalCluster,
    folder: tempfile::TempDir,
}

impl TestCluster {
    /// Fencing is enabled if the resources include a device.
    fn new(controllers: &[&str], workers: &[&str], resources: &str) -> Self {
        let folder = tempfile::tempdir().unwrap();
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
        let config = LocalClusterConfig {
            name: "cluster".into(),
            cib,
            controllers: controllers.iter().map(|name| ((*name).to_owned(), true)).collect(),
            others: workers.iter().map(|name| (*name).to_owned()).collect(),
            stand_in: false,
            ocf_root: None,
            // Generous where a busy machine must not look like a dead one.
            timers: Timers { silence_ms: 10_000, node_lost_ms: 10_000, ..Timers::default() },
            program: Some(PROGRAM.into()),
        };
        let local = LocalCluster::start(folder.path(), &config).unwrap();
        let cluster = Self { local, folder };
        install_tools(&cluster.path("bin"));
        for node in controllers.iter().chain(workers) {
            cluster.until(&format!("lockstep node list | grep '^{node} *online'"));
        }
        cluster.until("lockstep history show");
        cluster.ok("lockstep resource wait --timeout 60");
        cluster
    }

    fn path(&self, name: &str) -> PathBuf {
        self.folder.path().join(name)
    }

    /// A line for a shell, which finds the tools, and keeps all files in the cluster's folder.
    fn command(&self, line: &str) -> Command {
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

    fn run(&self, line: &str) -> Output {
        self.command(line).output().unwrap()
    }

    /// Runs a line that must succeed, and returns its output.
    #[track_caller]
    fn ok(&self, line: &str) -> String {
        let output = self.run(line);
        assert!(output.status.success(), "{line}: {}", text(&output));
        String::from_utf8(output.stdout).unwrap()
    }

    /// Runs a line that must end with this code, and print this text.
    #[track_caller]
    fn ends(&self, line: &str, code: i32, says: &str) {
        let output = self.run(line);
        let text = text(&output);
        assert!(
            output.status.code() == Some(code) && text.contains(says),
            "{line}: {}: {text}",
            output.status
        );
    }

    /// Repeats a line until it succeeds, with a bound.
    #[track_caller]
    fn until(&self, line: &str) {
        let succeeds = (0..600)
            .any(|_| self.run(&format!("{line} || {{ sleep 0.2; false; }}")).status.success());
        assert!(succeeds, "waited in vain for {line}: {}", text(&self.run("lockstep status")));
    }

    fn runs(&self, resource: &str, node: &str) -> bool {
        self.local.agents_folder(node).join(format!("{resource}.state")).exists()
    }
}

/// Everything that a command printed.
fn text(output: &Output) -> String {
    String::from_utf8_lossy(&[&output.stdout[..], &output.stderr[..]].concat()).into_owned()
}

fn install_tools(folder: &Path) {
    std::fs::create_dir(folder).unwrap();
    let installed = Command::new(PROGRAM).args(["tools", "install"]).arg(folder).output().unwrap();
    assert!(installed.status.success(), "{}", text(&installed));
    symlink(PROGRAM, folder.join("lockstep")).unwrap();
    // No tool may reach other machines, or this machine's services.
    for program in ["ssh", "systemctl"] {
        symlink("/bin/false", folder.join(program)).unwrap();
    }
}
