//! The README's first command, with real processes: start, converge, kill the leader in the middle
//! of a plan, and prove that the next one finished the same plan. Then people's own configurations.

use std::io::{BufRead, BufReader};
use std::process::{Child, ChildStdout, Command, Stdio};

use crate::harness::{command, program_path};

#[test]
#[ignore = "for .ci/long-tests"]
fn long_the_next_leader_finishes_the_same_plan() {
    let output = command(&["demo", "--check"]).output().expect("the program runs");
    let text = String::from_utf8_lossy(&output.stdout);
    let errors = String::from_utf8_lossy(&output.stderr);
    assert!(output.status.success(), "{text}{errors}");
    assert!(text.contains("Every claim held."), "{text}");
}

/// Everything that a demo has to simulate, because it cannot run here.
const OWN: &str = r#"<cib validate-with="pacemaker-4.0" admin_epoch="0" epoch="1" num_updates="0">
  <configuration>
    <crm_config/>
    <nodes><node id="1" uname="n1"/><node id="2" uname="n2"/><node id="3" uname="n3"/></nodes>
    <resources>
      <primitive id="board" class="stonith" type="fence_ipmilan"/>
      <primitive id="far" class="ocf" provider="pacemaker" type="remote"/>
      <primitive id="machine" class="ocf" provider="heartbeat" type="VirtualDomain">
        <meta_attributes id="machine-m"><nvpair id="machine-r" name="remote-node" value="guest"/></meta_attributes>
      </primitive>
      <bundle id="box"><podman image="web" replicas="1"/><network ip-range-start="192.0.2.131"/>
        <primitive id="web" class="ocf" provider="heartbeat" type="apache"/>
      </bundle>
      <clone id="databases">
        <meta_attributes id="databases-m"><nvpair id="databases-p" name="promotable" value="true"/></meta_attributes>
        <primitive id="db" class="ocf" provider="heartbeat" type="pgsql"/>
      </clone>
      <primitive id="report" class="systemd" type="report"/>
    </resources>
    <constraints>
      <rsc_colocation id="with" rsc="report" with-rsc="databases" with-rsc-role="Promoted" score="INFINITY"/>
      <rsc_location id="there" rsc="machine" node="far" score="-INFINITY"/>
    </constraints>
  </configuration>
  <status/>
</cib>"#;

/// A demo that ends with the test, and in any case after some minutes.
struct Demo {
    process: Child,
    output: BufReader<ChildStdout>,
    api: String,
    _folder: tempfile::TempDir,
}

impl Demo {
    fn of(cib: &str) -> Self {
        let folder = tempfile::tempdir().expect("a folder");
        let file = folder.path().join("cib.xml");
        std::fs::write(&file, cib).expect("it can be written");
        let mut process = Command::new("timeout")
            .args(["--signal=INT", "300", program_path(), "demo", "--cib"])
            .arg(file)
            .stdout(Stdio::piped())
            .spawn()
            .expect("the program runs");
        let output = BufReader::new(process.stdout.take().expect("a pipe"));
        let mut demo = Self { process, output, api: String::new(), _folder: folder };
        let line = demo.until("export LOCKSTEP_API=");
        demo.api = line.split('=').next_back().unwrap_or_default().trim().to_owned();
        demo
    }

    /// Reads until a line has this text.
    fn until(&mut self, text: &str) -> String {
        let mut all = String::new();
        loop {
            let mut line = String::new();
            let read = self.output.read_line(&mut line).expect("it is text");
            assert!(read > 0, "the demo ended without '{text}':\n{all}");
            if line.contains(text) {
                return line;
            }
            all += &line;
        }
    }

    fn run(&self, words: &[&str]) -> String {
        let output =
            command(&[]).args(words).args(["--api", &self.api]).output().expect("the program runs");
        let errors = String::from_utf8_lossy(&output.stderr);
        assert!(output.status.success(), "{words:?}: {errors}");
        String::from_utf8_lossy(&output.stdout).into_owned()
    }
}

impl Drop for Demo {
    fn drop(&mut self) {
        let id = self.process.id().to_string();
        let _ = Command::new("kill").args(["-INT", &id]).status();
        // Otherwise a full pipe could hold it up.
        let _ = std::io::copy(&mut self.output, &mut std::io::sink());
        let _ = self.process.wait();
    }
}

#[test]
fn people_see_their_own_services_run_and_recover() {
    let mut demo = Demo::of(OWN);
    // Starts that end together share a line.
    demo.until(" on box-0");
    demo.run(&["resource", "wait"]);
    let runs = demo.run(&["resource", "list"]);
    for (resource, state) in [
        ("board", "started on n"),
        ("far", "started on n"),
        ("machine", "started on n"),
        ("web", "started on box-0"),
        ("db", "promoted on "),
        ("report", "started on "),
    ] {
        let mut lines =
            runs.lines().filter(|line| line.split_whitespace().next() == Some(resource));
        assert!(lines.any(|line| line.contains(state)), "{resource} is not {state}:\n{runs}");
    }
    demo.run(&["node", "fence", "n1", "--wait"]);
    demo.until("fenced n1 (reboot)");
    demo.until("the controller of n1 restarts");
}
