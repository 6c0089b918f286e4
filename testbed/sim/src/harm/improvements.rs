//! Every improvement over Pacemaker that acts by itself. The manual shows this table.

const PAGE: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../../docs/reference/improvements.md");
const SOURCES: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../..");
const HEADER: &str =
    "| improvement | benefit | worst harm | switch | compared |\n|---|---|---|---|---|\n";

struct Improvement {
    name: &'static str,
    /// The page that describes it, from the folder `docs`.
    page: &'static str,
    /// The file that decides about it, from the top folder.
    source: &'static str,
    benefit: &'static str,
    harm: &'static str,
    switch: &'static str,
    is_compared: bool,
}

const WARN: &str = "`cure-policy=warn`";
const NONE: &str = "none";

const IMPROVEMENTS: &[Improvement] = &[
    Improvement {
        name: "overtaking",
        page: "start/concepts.md#while-an-action-is-slow",
        source: "node/model/src/cluster/plans/transition/overtaking.rs",
        benefit: "a recovery does not wait for unrelated actions",
        harm: "a service is placed before a slow action has ended, and moves again afterwards",
        switch: NONE,
        is_compared: true,
    },
    Improvement {
        name: "follow-up plans",
        page: "pacemaker/differences.md#differences-in-controllers",
        source: "node/model/src/cluster/plans/follow_up.rs",
        benefit: "the work that a plan leaves is done while the operator is watching",
        harm: "a move that the next event would have made needless",
        switch: NONE,
        is_compared: true,
    },
    Improvement {
        name: "inquiries",
        page: "operate/virtual-machines.md#when-something-fails",
        source: "node/model/src/cluster/migrations/inquiries.rs",
        benefit: "a guest that runs elsewhere is not started again",
        harm: "the recovery of a guest waits for its slowest probe",
        switch: "`allow-migrate=false`",
        is_compared: true,
    },
    Improvement {
        name: "quick monitors",
        page: "reference/agents.md",
        source: "node/daemon/src/host/executor/symptoms.rs",
        benefit: "a crash is noticed at once",
        harm: "a short fault, which a monitor would have missed, causes a recovery",
        switch: "`lockstep-watch=false`",
        is_compared: true,
    },
    Improvement {
        name: "health checks",
        page: "operate/half-broken.md#ask-the-service",
        source: "node/daemon/src/host/executor/symptoms/health_checks.rs",
        benefit: "a service that hangs is recovered",
        harm: "a service whose back end is away is restarted in vain, with the services that need it",
        switch: "off without `lockstep-health-check`",
        is_compared: true,
    },
    Improvement {
        name: "early moves",
        page: "operate/half-broken.md#ask-the-service",
        source: "node/model/src/cluster/nodes/unanswered.rs",
        benefit: "a service that never answers on a node leaves it after one warm-up",
        harm: "the services that run with it move, too",
        switch: WARN,
        is_compared: true,
    },
    Improvement {
        name: "the default threshold",
        page: "operate/half-broken.md#a-service-that-keeps-failing",
        source: "node/model/src/cluster/nodes/failing.rs",
        benefit: "a service leaves a node on which it keeps failing",
        harm: "if the cause is outside, it tries each node once, with the services that run with it; if one of those fails to stop, its node is fenced",
        switch: WARN,
        is_compared: true,
    },
    Improvement {
        name: "the default failure timeout",
        page: "operate/half-broken.md#a-service-that-keeps-failing",
        source: "node/model/src/cluster/nodes/failing.rs",
        benefit: "a service whose start has failed everywhere is tried again",
        harm: "if an attempt fails and so does its stop, the node is fenced",
        switch: "`failure-timeout=0`",
        is_compared: true,
    },
    Improvement {
        name: "restart pauses",
        page: "operate/half-broken.md#a-service-that-keeps-failing",
        source: "node/model/src/controller/repeats.rs",
        benefit: "a service that keeps crashing does not load its machine",
        harm: "it returns late, by the interval of its monitor or by 10 s",
        switch: WARN,
        is_compared: true,
    },
    Improvement {
        name: "the last choice",
        page: "operate/half-broken.md#machines-and-paths",
        source: "node/model/src/cluster/nodes/unsteady.rs",
        benefit: "no service is started on a half-broken node",
        harm: "a service that prefers that node moves there after its repair",
        switch: WARN,
        is_compared: true,
    },
    Improvement {
        name: "the automatic standby",
        page: "operate/half-broken.md#machines-and-paths",
        source: "node/model/src/controller/health/cures.rs",
        benefit: "services leave a node that keeps dropping out, before it is fenced",
        harm: "they restart, although the trouble may be about to end, and again if they prefer that node",
        switch: WARN,
        is_compared: true,
    },
    Improvement {
        name: "early fencing",
        page: "operate/fencing.md",
        source: "node/model/src/controller/absence.rs",
        benefit: "a machine that is off is fenced without the wait of `node_lost_ms`",
        harm: "if a device wrongly says \"off\", a machine is fenced for a short pause",
        switch: "`lockstep-exact-status=false`",
        is_compared: true,
    },
    Improvement {
        name: "the default stickiness",
        page: "operate/everyday.md",
        source: "node/model/src/cluster/steps/configuration.rs",
        benefit: "a node that returns causes no second outage",
        harm: "the load stays uneven",
        switch: "`resource-stickiness=0`",
        is_compared: false,
    },
    Improvement {
        name: "monitors that keep the parameters of the start",
        page: "reference/agents.md#resource-agents",
        source: "node/model/src/executor/holdings.rs",
        benefit: "an unmanaged service does not fail because its parameters were changed",
        harm: "a wrong new value only shows once the service is managed again",
        switch: NONE,
        is_compared: false,
    },
    Improvement {
        name: "retirement",
        page: "pacemaker/differences.md#differences-in-controllers",
        source: "node/model/src/cluster/queries/retirement.rs",
        benefit: "a deleted service stops before its file system, and has its former time for that",
        harm: "a stop that hangs is given up later, and other stops and new services wait for it",
        switch: NONE,
        is_compared: false,
    },
    Improvement {
        name: "pauses of repeated actions",
        page: "operate/troubleshooting.md#symptoms",
        source: "node/model/src/controller/repeats.rs",
        benefit: "an action that keeps failing does not flood the log",
        harm: "it succeeds up to a minute late",
        switch: NONE,
        is_compared: false,
    },
    Improvement {
        name: "handing over the lead",
        page: "operate/half-broken.md#machines-and-paths",
        source: "node/model/src/controller/health/cures.rs",
        benefit: "a broken path or a bad disk gets no node fenced",
        harm: "nothing is decided during an attempt",
        switch: NONE,
        is_compared: false,
    },
    Improvement {
        name: "waiting for disks",
        page: "operate/half-broken.md#machines-and-paths",
        source: "node/model/src/controller/absence.rs",
        benefit: "a disk that pauses gets no node fenced, and stops no service",
        harm: "a node that fails meanwhile is fenced up to 30 s later",
        switch: NONE,
        is_compared: false,
    },
    Improvement {
        name: "all outlets together",
        page: "operate/fencing.md#how-the-cluster-fences",
        source: "node/model/src/controller/fencing/levels.rs",
        benefit: "a machine with two power supplies does not survive its fencing",
        harm: "of two devices for the same outlet, both have to work",
        switch: "fencing levels",
        is_compared: false,
    },
    Improvement {
        name: "the head start",
        page: "operate/two-nodes.md#which-machine-survives",
        source: "node/model/src/controller/take_over/head_start.rs",
        benefit: "two halves that lose contact do not switch each other off",
        harm: "the services of the first machine are recovered 5 s later, or 30 s in a cloud, unless a device proves that it is off",
        switch: "a delay for one of the machines",
        is_compared: false,
    },
    Improvement {
        name: "fencing from unhealthy nodes",
        page: "operate/fencing.md#how-the-cluster-fences",
        source: "node/model/src/cluster/fencing/devices.rs",
        benefit: "a node is fenced although the others have bad health",
        harm: "an overloaded node runs the fence agent slowly",
        switch: "a location constraint",
        is_compared: false,
    },
    Improvement {
        name: "reboots in two steps",
        page: "operate/fencing.md#the-board-still-answers",
        source: "node/daemon/src/host/agent/fence/reboot.rs",
        benefit: "a machine that cannot be switched on is fenced, and a suspended guest is not resumed",
        harm: "a guest that has died stays off; so does a machine whose fencing node fails between the steps",
        switch: "`pcmk_reboot_action=reboot`",
        is_compared: false,
    },
    Improvement {
        name: "`off` for storage devices",
        page: "operate/fencing.md#kinds-of-devices",
        source: "node/model/src/controller/fencing/levels.rs",
        benefit: "an agent's `reboot` does not give the storage back",
        harm: "a power switch with `provides=unfencing` leaves its machine off",
        switch: "`pcmk_reboot_action=reboot`",
        is_compared: false,
    },
    Improvement {
        name: "sparing the last vote",
        page: "operate/fencing.md#how-the-cluster-fences",
        source: "node/model/src/controller/fencing/last_vote.rs",
        benefit: "a failed stop does not cost the quorum",
        harm: "its service stays down until that node is fenced",
        switch: NONE,
        is_compared: false,
    },
    Improvement {
        name: "holding a node out",
        page: "operate/fencing.md#a-node-that-is-fenced-again-and-again",
        source: "node/model/src/cluster/fencing/loops.rs",
        benefit: "a node is not fenced again and again",
        harm: "it runs no service until an operator lets it in",
        switch: NONE,
        is_compared: false,
    },
    Improvement {
        name: "refusing a fencing",
        page: "operate/everyday.md",
        source: "node/src/cli/shared/review.rs",
        benefit: "no command, page or request gets a node fenced that its preview names",
        harm: "a script ends with 107; each command waits for its preview",
        switch: "`--force`",
        is_compared: false,
    },
    Improvement {
        name: "stopping workers",
        page: "operate/troubleshooting.md#when-quorum-is-lost",
        source: "node/model/src/controller/quorum_lost/workers.rs",
        benefit: "a worker in the minority stops its services before it is fenced",
        harm: "they also stop if the majority is dead, and nothing would have replaced them",
        switch: "`no-quorum-policy=freeze`",
        is_compared: false,
    },
    Improvement {
        name: "waiting for Pacemaker",
        page: "pacemaker/migrate.md",
        source: "node/model/src/cluster/status/pacemaker.rs",
        benefit: "a migration fences no machine that Pacemaker still runs, and starts nothing beside it",
        harm: "no failure is recovered until the last machine is migrated",
        switch: "`migrate finish --force`",
        is_compared: false,
    },
    Improvement {
        name: "moves without bans",
        page: "operate/everyday.md",
        source: "node/model/src/operation/relocation.rs",
        benefit: "a moved service returns if its new node fails",
        harm: "it moves once more when that node is back",
        switch: "`resource ban`",
        is_compared: false,
    },
    Improvement {
        name: "staying after a failed migration",
        page: "operate/virtual-machines.md#when-something-fails",
        source: "node/model/src/cluster/migrations/marks.rs",
        benefit: "a guest keeps running",
        harm: "its host is not emptied",
        switch: "`allow-migrate=false`",
        is_compared: false,
    },
    Improvement {
        name: "packing",
        page: "operate/virtual-machines.md#the-strategy-fit",
        source: "engine/src/plan/assign/fit.rs",
        benefit: "a large guest finds room",
        harm: "healthy guests migrate",
        switch: "off without `placement-strategy=fit`",
        is_compared: false,
    },
    Improvement {
        name: "ending an overlooked guest",
        page: "operate/virtual-machines.md#when-something-fails",
        source: "node/daemon/src/host/executor/guests/stop.rs",
        benefit: "a guest whose definition is unreadable does not run twice",
        harm: "its stop switches it off without a shutdown",
        switch: "`lockstep-watch=false`",
        is_compared: false,
    },
    Improvement {
        name: "asking the hypervisor",
        page: "operate/virtual-machines.md#when-something-fails",
        source: "node/daemon/src/host/executor/guests/monitor.rs",
        benefit: "a silent libvirt reboots no guest, and a guest that a migration has frozen is recovered",
        harm: "a guest that hangs together with libvirt is not recovered; a post-copy migration that could be resumed by hand ends in a reboot",
        switch: "`lockstep-watch=false`",
        is_compared: false,
    },
    Improvement {
        name: "ending what a failed start has left",
        page: "reference/agents.md#after-a-failed-start",
        source: "node/daemon/src/host/executor/failed_starts.rs",
        benefit: "a daemon that was not ready in time does not run twice",
        harm: "a database in recovery is killed, and has to begin again; if it cannot be killed, its node is fenced",
        switch: NONE,
        is_compared: false,
    },
    Improvement {
        name: "holding units at boot",
        page: "reference/agents.md#at-boot",
        source: "node/model/src/units.rs",
        benefit: "an enabled unit does not run twice after a reboot",
        harm: "a machine that cannot join its cluster does not run the service until an operator starts it",
        switch: NONE,
        is_compared: false,
    },
    Improvement {
        name: "giving way to a replica",
        page: "reference/agents.md#a-primary-that-fails",
        source: "node/model/src/cluster/nodes/succession.rs",
        benefit: "a crash of a Redis primary does not empty its replicas",
        harm: "the services that run with the primary move; a Redis that saves every write loses those that no replica had",
        switch: NONE,
        is_compared: false,
    },
    Improvement {
        name: "rights by need",
        page: "operate/security.md#machines-without-a-controller",
        source: "node/model/src/acl/needs.rs",
        benefit: "a worker, a remote node or a container cannot take the cluster over",
        harm: "an agent that needs more than Debian's agents fails there",
        switch: "a role in `acls`",
        is_compared: false,
    },
    Improvement {
        name: "added monitors",
        page: "reference/agents.md#what-a-resource-gets-by-itself",
        source: "engine/src/plan/config/advice.rs",
        benefit: "a service without a configured monitor is recovered",
        harm: "a job that ends by itself after the monitor has found it runs again",
        switch: "a monitor with `enabled=false`",
        is_compared: false,
    },
    Improvement {
        name: "the agent's timeouts",
        page: "reference/agents.md#what-a-resource-gets-by-itself",
        source: "node/model/src/completion.rs",
        benefit: "a slow stop gets no healthy node fenced",
        harm: "an action that hangs is given up later",
        switch: "a `timeout`",
        is_compared: false,
    },
    Improvement {
        name: "added options",
        page: "reference/agents.md#what-a-resource-gets-by-itself",
        source: "node/model/src/completion.rs",
        benefit: "replicas find their primary, and a fenced node gets its storage back",
        harm: "a node that has never registered with its disks cannot write between another node's unfencing and its own",
        switch: "`notify` or `provides`",
        is_compared: false,
    },
    Improvement {
        name: "killing what hangs",
        page: "operate/half-broken.md#ask-the-service",
        source: "node/model/src/watching.rs",
        benefit: "the stop of a service that hangs does not fail",
        harm: "the service loses what it has not written",
        switch: "off without `lockstep-kill`",
        is_compared: false,
    },
    Improvement {
        name: "repairs of files",
        page: "operate/restore.md#damaged-files",
        source: "consensus/src/log.rs",
        benefit: "a damaged log needs no operator",
        harm: "its controller has no vote until the repair",
        switch: NONE,
        is_compared: false,
    },
];

#[test]
fn each_improvement_is_where_the_table_says() {
    for Improvement { name, source, .. } in IMPROVEMENTS {
        assert!(std::fs::exists(format!("{SOURCES}/{source}")).is_ok_and(|is| is), "{name}");
    }
}

#[test]
#[expect(
    clippy::disallowed_methods,
    reason = "the developer who runs the test wants the page written"
)]
fn the_manual_shows_the_table() {
    let row = |Improvement { name, page, benefit, harm, switch, is_compared, .. }: &Improvement| {
        let compared = if *is_compared { "yes" } else { "no" };
        format!("| [{name}](../{page}) | {benefit} | {harm} | {switch} | {compared} |\n")
    };
    let rows: String = IMPROVEMENTS.iter().map(row).collect();
    let page = std::fs::read_to_string(PAGE).expect("the page");
    let (before, rest) = page.split_once(HEADER).expect("the table");
    let (shown, after) = rest.split_at(rest.find("\n\n").expect("its end") + 1);
    if std::env::var_os("LOCKSTEP_UPDATE").is_some() {
        return std::fs::write(PAGE, format!("{before}{HEADER}{rows}{after}")).expect("the page");
    }
    assert_eq!(shown, rows, "LOCKSTEP_UPDATE=1 writes the table again");
}
