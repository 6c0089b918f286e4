use std::io::Read;
use std::os::unix::fs::PermissionsExt;
use std::process::{Child, Command, Stdio};
use std::sync::atomic::{AtomicBool, Ordering};

use lockstep_model::checks::Verdict;
use lockstep_model::orders::{ResultCode, Status};
use tempfile::TempDir;

use super::*;

/// Stands in for `virsh`. Each command is a script beside it, and leaves a file behind.
const VIRSH: &str = "#!/bin/sh\ncd \"${0%/*}\"; : >\"$2.called\"; [ ! -e \"$2\" ] || . \"./$2\"\n";
const REFUSES: &str = "echo 'error: no socket' >&2; exit 1";

/// A host on which the guest `db` was found.
struct Host {
    guests: Guests,
    demands: watch::Sender<Demand>,
    folder: TempDir,
    qemu: Child,
}

impl Host {
    /// `prelude` runs in a process with the arguments of QEMU, which ends with its input.
    fn new(prelude: &str) -> Self {
        let script = format!("{prelude} echo; read _");
        let mut command = Command::new("sh");
        command.args(["-c", &script, "-name", "guest=db,debug-threads=on"]);
        let mut qemu = command.stdin(Stdio::piped()).stdout(Stdio::piped()).spawn().unwrap();
        qemu.stdout.take().unwrap().read_exact(&mut [0]).unwrap();
        let (folder, demands) = (tempfile::tempdir().unwrap(), watch::Sender::default());
        let virsh = folder.path().join("virsh");
        // A file that this process has open for writing cannot be run by a child that another test forks meanwhile.
        let mut write = Command::new("sh");
        write.args(["-c", "printf %s \"$1\" >\"$0\""]).arg(&virsh).arg(VIRSH).status().unwrap();
        std::fs::set_permissions(&virsh, std::fs::Permissions::from_mode(0o755)).unwrap();
        let guests = Guests {
            virsh,
            ..Guests::new(folder.path(), Warnings::default(), demands.subscribe())
        };
        let (config, name) = ("/nowhere/db.xml".into(), "db".into());
        let guest = Guest { config, name, process: Process::of(qemu.id()) };
        guests.known().guests.insert(operation("stop").resource, guest);
        Self { guests, demands, folder, qemu }
    }

    fn answers(&self, command: &str, script: &str) {
        std::fs::write(self.folder.path().join(command), script).unwrap();
    }

    fn has_state(&self, words: &str) {
        self.answers("domstate", &format!("echo '{words}'"));
    }

    fn was_asked(&self, command: &str) -> bool {
        self.folder.path().join(format!("{command}.called")).exists()
    }

    fn run_of(&self, operation: &Operation) -> GuestRun {
        let mut run = self.guests.run_of(operation, true, || ()).unwrap();
        run.hypervisor.answer_time = Duration::from_secs(600);
        run
    }

    /// The result of an operation whose agent does nothing, and ends with this code.
    async fn attend(&self, operation: &Operation, code: ResultCode) -> Outcome {
        self.run_of(operation).attend(String::new(), agent(code)).await
    }

    fn warnings(&self) -> Vec<Verdict> {
        self.guests.warnings.borrow().values().cloned().collect()
    }

    fn runs(&self) -> bool {
        Process::of(self.qemu.id()).is_running()
    }

    fn kill(&mut self) {
        self.qemu.kill().unwrap();
        while self.runs() {
            std::thread::yield_now();
        }
    }
}

impl Drop for Host {
    fn drop(&mut self) {
        let _ = self.qemu.kill().and_then(|()| self.qemu.wait());
    }
}

fn operation(task: &str) -> Operation {
    let operation = Operation::alone("ocf:heartbeat:VirtualDomain".parse().unwrap(), task);
    let parameters = vec![("config".into(), "/nowhere/db.xml".into())];
    Operation { parameters, timeout_ms: 0, ..operation }
}

fn monitor() -> Operation {
    Operation { interval_ms: 10_000, ..operation("monitor") }
}

fn agent(code: ResultCode) -> Pending<Outcome> {
    Box::pin(std::future::ready(Outcome::new(code, Status::Done, "")))
}

#[tokio::test]
async fn the_hypervisor_corrects_monitors_and_probes() {
    let (sends, idle) = ("echo 'operation: 5'", "echo 'Job type: 0'");
    let receives = "echo 'error: statistics are available only on the source host' >&2; exit 1";
    let paused = Some(Verdict::Paused { why: "I/O error".into() });
    for (state, job, of_agent, [of_monitor, of_probe], warning) in [
        ("running (booted)", idle, 0, [0, 0], None),
        ("running (booted)", idle, 7, [0, 0], Some(Verdict::Overlooked)),
        ("running (booted)", idle, 1, [0, 0], Some(Verdict::Overlooked)),
        ("paused (I/O error)", idle, 0, [0, 0], paused),
        ("paused (creating snapshot)", idle, 0, [0, 0], None),
        ("paused (migrating)", sends, 0, [0, 0], None),
        ("paused (post-copy)", sends, 0, [0, 0], None),
        ("paused (migrating)", receives, 0, [1, 1], None),
        ("paused (migrating)", idle, 0, [1, 1], None),
        ("paused (migrating)", REFUSES, 0, [0, 0], None),
        ("paused (post-copy failed)", sends, 0, [1, 1], None),
        ("running (post-copy failed)", idle, 0, [1, 0], None),
        ("shut off (unknown)", idle, 7, [7, 7], None),
        ("", idle, 0, [0, 0], None),
    ] {
        let host = Host::new("");
        host.has_state(state);
        host.answers("domjobinfo", job);
        for (operation, code) in [(monitor(), of_monitor), (operation("monitor"), of_probe)] {
            let outcome = host.attend(&operation, ResultCode(of_agent)).await;
            assert_eq!(outcome.code.0, code, "{state}, {job}");
            assert_eq!(host.warnings(), Vec::from_iter(warning.clone()), "{state}");
        }
        host.guests.retain_warnings(|_| false);
        assert_eq!(host.warnings(), []);
    }
}

#[tokio::test]
async fn a_failed_script_and_a_timeout_count_while_the_hypervisor_answers() {
    let host = Host::new("");
    host.has_state("running (booted)");
    let mut with_script = monitor();
    with_script.parameters.push(("monitor_scripts".into(), "/bin/false".into()));
    for (monitor, status) in [(with_script, Status::Done), (monitor(), Status::Timeout)] {
        let failure = Outcome::new(ResultCode::UNKNOWN_ERROR, status, "");
        let call = Box::pin(std::future::ready(failure.clone()));
        assert_eq!(host.run_of(&monitor).attend(String::new(), call).await, failure);
    }
}

#[tokio::test]
async fn a_silent_hypervisor_is_a_fault_of_the_host_until_it_answers() {
    let mut host = Host::new("");
    host.answers("domstate", "exec sleep 600");
    let mut run = host.run_of(&monitor());
    run.hypervisor.answer_time = Duration::from_millis(500);
    let mut warnings = host.guests.warnings.subscribe();
    let mut seen = warnings.clone();
    let hangs = Box::pin(async move {
        drop(seen.wait_for(|all| !all.is_empty()).await);
        Outcome::new(ResultCode::UNKNOWN_ERROR, Status::Timeout, "")
    });
    let outcome = run.attend(String::new(), hangs).await;
    assert_eq!((outcome.code, outcome.status), (ResultCode::OK, Status::Done));
    assert!(matches!(host.warnings()[..], [Verdict::NoHypervisor { .. }]));

    host.kill();
    assert_eq!(
        host.attend(&monitor(), ResultCode::NOT_RUNNING).await.code,
        ResultCode::NOT_RUNNING
    );
    host.has_state("shut off (crashed)");
    drop(warnings.wait_for(BTreeMap::is_empty).await);
}

#[tokio::test]
async fn a_silent_hypervisor_only_delays_the_probes_of_guests_that_it_may_have() {
    let host = Host::new("");
    host.answers("uri", "exec sleep 600");
    let (readable, missing) = (host.folder.path().join("a.xml"), host.folder.path().join("b.xml"));
    std::fs::write(&readable, "<name>never-started</name>").unwrap();
    let (absent, of_agent) = (ResultCode::NOT_RUNNING, ResultCode::UNKNOWN_ERROR);
    for (config, is_held, code) in
        [(&readable, false, absent), (&readable, true, of_agent), (&missing, false, of_agent)]
    {
        let parameters = vec![("config".into(), config.display().to_string())];
        let mut run = host.run_of(&Operation { parameters, ..operation("monitor") });
        (run.is_held, run.hypervisor.answer_time) = (is_held, Duration::from_secs(2));
        assert_eq!(run.attend(String::new(), agent(of_agent)).await.code, code);
        assert!(matches!(host.warnings()[..], [Verdict::NoHypervisor { .. }]));
    }
}

#[tokio::test]
async fn a_guest_that_libvirt_has_lost_is_left_to_the_agent_unless_libvirt_is_gone() {
    let host = Host::new("");
    host.answers("domstate", REFUSES);
    assert_eq!(
        host.attend(&monitor(), ResultCode::NOT_RUNNING).await.code,
        ResultCode::NOT_RUNNING
    );
    host.answers("uri", REFUSES);
    assert_eq!(host.attend(&monitor(), ResultCode::NOT_RUNNING).await.code, ResultCode::OK);
    assert_eq!(host.warnings(), [Verdict::NoHypervisor { why: "no socket".into() }]);
}

#[tokio::test]
async fn a_monitor_is_repeated_while_libvirt_lists_a_guest_whose_process_has_ended() {
    let mut host = Host::new("");
    host.kill();
    for (code, is_repeated) in [(0, true), (7, false), (0, false)] {
        let is_due = Arc::new(AtomicBool::new(false));
        let hasten = Arc::clone(&is_due);
        let run =
            host.guests.run_of(&monitor(), true, move || hasten.store(true, Ordering::Relaxed));
        run.unwrap().attend(String::new(), agent(ResultCode(code))).await;
        assert_eq!(is_due.load(Ordering::Relaxed), is_repeated);
    }
}

#[tokio::test]
async fn a_migration_is_shown_and_only_the_cancellation_of_its_own_order_aborts_it() {
    for (cancelled, is_aborted) in [("7:1", true), ("6:1", false)] {
        let host = Host::new("");
        host.answers("domjobinfo", "echo 'operation: 5'");
        host.demands.send_modify(|demand| demand.cancelled = Some(cancelled.into()));
        let aborted = host.folder.path().join("domjobabort.called");
        let mut warnings = host.guests.warnings.subscribe();
        let migrates = Box::pin(async move {
            drop(warnings.wait_for(|all| !all.is_empty()).await);
            while is_aborted && !aborted.exists() {
                tokio::time::sleep(Duration::from_millis(5)).await;
            }
            Outcome::new(ResultCode::UNKNOWN_ERROR, Status::Done, "failed")
        });
        let outcome = host.run_of(&operation("migrate_to")).attend("7:1".into(), migrates).await;
        assert_eq!(outcome.reason.contains("cancelled"), is_aborted);
        assert_eq!(host.warnings(), []);
    }
}

#[tokio::test]
async fn a_cancellation_spares_a_backup_for_which_the_migration_waits() {
    let host = Host::new("");
    host.answers("domjobinfo", "echo 'operation: 9'");
    host.run_of(&operation("migrate_to")).hypervisor.abort_migration("db").await.unwrap_err();
    assert!(!host.was_asked("domjobabort"));
}

#[tokio::test]
async fn a_guest_that_was_restored_paused_is_only_stranded_after_an_order_to_migrate() {
    let mut host = Host::new("");
    host.has_state("paused (migrating)");
    host.attend(&operation("start"), ResultCode::OK).await;
    // As after a restart of the executor.
    host.guests.resident = StoredSet::open(host.folder.path().join(RESIDENT));
    assert_eq!(host.attend(&monitor(), ResultCode::OK).await.code, ResultCode::OK);
    assert!(matches!(host.warnings()[..], [Verdict::Paused { .. }]));
    host.attend(&operation("stop"), ResultCode::UNKNOWN_ERROR).await;
    assert!(!host.was_asked("destroy"));
    host.attend(&operation("migrate_to"), ResultCode::UNKNOWN_ERROR).await;
    assert_eq!(host.attend(&monitor(), ResultCode::OK).await.code, ResultCode::UNKNOWN_ERROR);
}

#[tokio::test]
async fn a_stop_only_switches_a_guest_off_at_once_if_a_migration_has_frozen_it() {
    for (state, is_frozen) in [("paused (user)", false), ("paused (post-copy failed)", true)] {
        let host = Host::new("");
        host.has_state(state);
        host.attend(&operation("stop"), ResultCode::UNKNOWN_ERROR).await;
        assert_eq!(host.was_asked("destroy"), is_frozen, "{state}");
    }
}

#[tokio::test]
async fn a_guest_that_its_agent_has_overlooked_ends_before_the_stop_succeeds() {
    let host = Host::new("");
    let guest = host.run_of(&operation("stop")).latest().unwrap();
    assert_eq!(host.attend(&operation("stop"), ResultCode::OK).await.code, ResultCode::OK);
    assert!(!guest.runs());
}

#[tokio::test]
async fn a_guest_that_arrives_without_its_definition_is_kept_or_cannot_be_stopped() {
    let (host, arrival) = (Host::new(""), operation("migrate_from"));
    host.has_state("running (migrated)");
    assert_eq!(host.attend(&arrival, ResultCode::NOT_INSTALLED).await.code, ResultCode::OK);
    host.run_of(&arrival).forget();
    let unseen = host.attend(&arrival, ResultCode::NOT_INSTALLED).await;
    assert_eq!(unseen.code, ResultCode::NOT_INSTALLED);
    let stop = host.attend(&operation("stop"), ResultCode::OK).await;
    assert!(stop.reason.contains("cannot be found"), "{stop:?}");
}

#[tokio::test(start_paused = true)]
async fn each_stop_fails_until_the_process_is_a_zombie() {
    let mut host = Host::new("trap '' TERM;");
    for _ in 0..2 {
        let outcome = host.attend(&operation("stop"), ResultCode::OK).await;
        assert!(outcome.reason.ends_with("still runs"), "{outcome:?}");
    }
    host.kill();
    assert_eq!(host.attend(&operation("stop"), ResultCode::OK).await.code, ResultCode::OK);
}

#[tokio::test]
async fn a_guest_gets_no_signal_after_a_failed_stop_or_while_it_ends_by_itself() {
    let mut host = Host::new("trap 'exit 9' TERM;");
    let failed = host.attend(&operation("stop"), ResultCode::UNKNOWN_ERROR).await;
    assert_eq!(failed.code, ResultCode::UNKNOWN_ERROR);
    let input = host.qemu.stdin.take();
    let stops = Box::pin(async move {
        drop(input);
        agent(ResultCode::OK).await
    });
    let outcome = host.run_of(&operation("stop")).attend(String::new(), stops).await;
    assert_eq!(outcome.code, ResultCode::OK);
    assert_eq!(host.qemu.wait().unwrap().code(), Some(1));
}

#[test]
fn only_an_operation_of_the_same_guest_concerns_a_process() {
    let host = Host::new("");
    let with = |name: &str, value: &str| {
        let mut operation = operation("stop");
        operation.parameters.retain(|(known, _)| known != name);
        operation.parameters.push((name.into(), value.into()));
        operation
    };
    let own_agent =
        Operation { agent: "ocf:own:VirtualDomain".parse().unwrap(), ..operation("stop") };
    for (stop, concerns) in [
        (operation("stop"), true),
        (with("config", "/nowhere/app.xml"), false),
        (with("hypervisor", "lxc:///"), false),
        (own_agent, false),
    ] {
        let found = host.guests.run_of(&stop, true, || ()).and_then(|run| run.latest());
        assert_eq!(found.is_some(), concerns, "{stop:?}");
    }
    // A stale pid file names the process of another guest.
    let guest = host.run_of(&operation("stop")).latest().unwrap();
    assert!(guest.runs() && !Guest { name: "d".into(), ..guest }.runs());
}

#[test]
fn the_next_executor_knows_the_name_of_a_guest_without_its_definition() {
    let host = Host::new("");
    let run = host.run_of(&monitor());
    run.remember(Guest { name: "accounts".into(), ..run.latest().unwrap() });
    let first_guess = || {
        let next = Guests::new(host.folder.path(), Warnings::default(), host.demands.subscribe());
        next.run_of(&monitor(), true, || ()).unwrap().likely_pid_files().remove(0)
    };
    assert!(first_guess().ends_with("accounts.pid"));
    run.forget();
    assert!(first_guess().ends_with("db.pid"));
}
