//! Everything that the simulator leaves out or excuses. The manual shows this table.

const PAGE: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../../docs/internals/simulation.md");
const SOURCES: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/src");
const HEADER: &str = "| exception | reason | place |\n|---|---|---|\n";

#[derive(Clone, Copy)]
enum Reason {
    Unknowable,
    /// The cluster needs time to notice it.
    NotYetKnown,
    /// The cluster does what an operator or a configuration has asked for.
    AskedFor,
    /// The manual names it as a limit of the product.
    Limit,
    /// The simulator could check more.
    Gap,
}

impl Reason {
    fn text(self) -> &'static str {
        match self {
            Self::Unknowable => "no cluster could know",
            Self::NotYetKnown => "not known yet",
            Self::AskedFor => "asked for",
            Self::Limit => "a limit",
            Self::Gap => "a gap",
        }
    }
}

use Reason::{AskedFor, Gap, Limit, NotYetKnown, Unknowable};

/// Each exception with its reason, its file, and a name in that file.
const EXCEPTIONS: &[(&str, Reason, &str, &str)] = &[
    (
        "A stop or a fence device never reports a success that it did not have. A monitor never misses a service.",
        Unknowable,
        "agents.rs",
        "play_wrong",
    ),
    (
        "A watchdog runs on while its machine stands still.",
        Unknowable,
        "watchdog.rs",
        "watchdog_looks",
    ),
    (
        "An operator only confirms a machine that is off, and keeps it off while the confirmation holds.",
        Unknowable,
        "operations.rs",
        "confirm_down",
    ),
    (
        "A copy of a worker differs from its original in its product UUID, machine id or host name.",
        Unknowable,
        "namesakes.rs",
        "hardware",
    ),
    (
        "If the log does not know a machine, a copy looks like a boot. An operator lets the cluster fence it.",
        Limit,
        "check/settled.rs",
        "Excuse::CopyLooksLikeBoot",
    ),
    (
        "A fencing may run again on another executor, if the first one is lost.",
        Unknowable,
        "check/orders.rs",
        "Excuse::FencingRepeated",
    ),
    (
        "An order that starts nothing may run again after a crash, if the disk had refused to record it.",
        Unknowable,
        "check/orders.rs",
        "Excuse::OrderUnrecorded",
    ),
    (
        "A fence device may act late on an order that it already has. The faults are over after that.",
        Unknowable,
        "agents.rs",
        "is_device_late",
    ),
    (
        "A node without storage may still carry out earlier orders, and unfence itself. What then runs is checked.",
        Unknowable,
        "check/services.rs",
        "Excuse::OrderBeforeFencing",
    ),
    (
        "Without devices, a node that signs off need not be reset for its fencing. What runs there is checked.",
        Unknowable,
        "check/commands.rs",
        "note_sign_off",
    ),
    (
        "A failed service that no plan recovers is not compared with the state.",
        Unknowable,
        "check/settled.rs",
        "Excuse::ServiceFailed",
    ),
    (
        "`status` may call a failed service down although it runs, if a stop has failed on its node.",
        Unknowable,
        "check/status.rs",
        "Excuse::StopFailed",
    ),
    (
        "A service that a leader has started need not stop without a quorum while its executor follows that leader.",
        Unknowable,
        "check/lives.rs",
        "Excuse::ExecutorHasLeader",
    ),
    (
        "A controller that has lost its log only follows a leader that has a majority without it.",
        Unknowable,
        "check/returned.rs",
        "Excuse::LogUnproved",
    ),
    (
        "The status is not compared for nodes that it calls unknown or unclean, or that its controller cannot reach.",
        Unknowable,
        "check/status.rs",
        "is_certain",
    ),
    (
        "A pair need not tell a broken path from a dead machine.",
        Unknowable,
        "aftermath/half_broken.rs",
        "Excuse::NoThirdVoter",
    ),
    (
        "A single voter need not name a closed port or lost packets: it has no other voter to compare with.",
        Unknowable,
        "aftermath/half_broken.rs",
        "Excuse::NoSecondVoter",
    ),
    (
        "A promise of `status` that depends on a promotion score only covers the replicas.",
        Unknowable,
        "aftermath.rs",
        "Excuse::ScoreNeeded",
    ),
    (
        "Logs without a sound majority, such as those of a pair, are only damaged with a hostile engine.",
        Unknowable,
        "damage.rs",
        "has_sound_majority_without",
    ),
    (
        "Where nothing may move, an executor only restarts while it waits for no agent, and its journal does not fail.",
        Unknowable,
        "faults.rs",
        "is_busy",
    ),
    ("The time of a plan may be wrong by 15 s.", NotYetKnown, "check/time.rs", "TOLERANCE_S"),
    (
        "`status` may be wrong for 6 or 12 s, for 60 s about a failed service, and while it says that it is behind.",
        NotYetKnown,
        "check/status.rs",
        "tolerance_us",
    ),
    (
        "`status` may be wrong about a service while one of its agents runs.",
        NotYetKnown,
        "check/status.rs",
        "Excuse::ServiceAtWork",
    ),
    (
        "`status` need not notice a service that ends on a node in maintenance, or that runs with earlier parameters.",
        AskedFor,
        "check/status.rs",
        "Excuse::ServiceUnwatched",
    ),
    (
        "A confirmation ends a request for fencing.",
        AskedFor,
        "check/commands.rs",
        "Excuse::RequestConfirmed",
    ),
    (
        "Unmanaged services may stay on a node that leaves, and are not compared with the state.",
        AskedFor,
        "check/commands.rs",
        "Excuse::UnmanagedStays",
    ),
    (
        "A group member need not stop without a quorum while a later one is unmanaged, if `status` names it.",
        AskedFor,
        "check/lives.rs",
        "Excuse::PrecedesUnmanaged",
    ),
    (
        "A configuration whose plans go round in a circle, also in `crm_simulate`, need not come to rest.",
        AskedFor,
        "check/settled.rs",
        "Excuse::NoRest",
    ),
    (
        "A monitor that has failed is begun again by each plan until a cleanup, as in Pacemaker.",
        AskedFor,
        "check/settled.rs",
        "is_failed_monitor",
    ),
    (
        "A broken resource may cause six plans for each `failure-timeout` and broken machine.",
        AskedFor,
        "broken_agents.rs",
        "attempts_asked_for",
    ),
    (
        "After the faults, an operator ends maintenance, manages all resources, and lets held nodes in.",
        AskedFor,
        "check/settled.rs",
        "end_late_maintenance",
    ),
    (
        "An operator cleans up a failed stop on the only node, without a means of fencing, or with `on-fail=block`.",
        Limit,
        "check/settled.rs",
        "Excuse::FailedStopCleaned",
    ),
    (
        "A fencing that has failed `fencing-max-attempts` times waits for the next event.",
        AskedFor,
        "check/progress.rs",
        "Excuse::FencingGivenUp",
    ),
    (
        "An operator cancels a rolling restart that a fault has stopped, or whose next machine cannot be spared.",
        AskedFor,
        "runbooks/rolling.rs",
        "Excuse::RolloutCancelled",
    ),
    (
        "Only clones that run on every machine have `requires=quorum`. Others would ask to run twice.",
        AskedFor,
        "cib/xml.rs",
        "requires",
    ),
    ("A later change voids a promise of `status`.", AskedFor, "aftermath.rs", "changes"),
    (
        "Rule 7 does not apply to watchdogs, halves and runbooks, which end services on purpose.",
        AskedFor,
        "scenario.rs",
        "ends_services",
    ),
    ("Harmless runs have no departures and no restarts.", AskedFor, "harmless.rs", "DISRUPTIVE"),
    (
        "Without fencing, machines only fail by losing their power, and leave no services behind.",
        AskedFor,
        "variants.rs",
        "spare_running_machines",
    ),
    (
        "Before entries are lost, unconnected machines are switched off if the log lacks them.",
        Unknowable,
        "runbooks/snapshots.rs",
        "guarded_machines",
    ),
    (
        "So are remote nodes, and all machines without fencing.",
        Limit,
        "runbooks/snapshots.rs",
        "is_remote",
    ),
    (
        "Only the disks of all controllers are put back, to one moment with the same members.",
        Gap,
        "runbooks/snapshots.rs",
        "put_snapshot_back",
    ),
    (
        "Only the memory of an idle worker is put back, and only into a settled cluster.",
        Gap,
        "memory.rs",
        "put_memory_back",
    ),
    (
        "Without fence devices, an operator confirms a lost worker, or a machine whose controller was removed.",
        Limit,
        "tenures.rs",
        "Excuse::UnguardedConfirmed",
    ),
    (
        "A worker need not follow `no-quorum-policy`, because it may reach no controller that can act for it.",
        Limit,
        "check/lives.rs",
        "check_stopped",
    ),
    (
        "Controllers may give up a restored backup after a time.",
        Limit,
        "runbooks/backups.rs",
        "Excuse::BackupGivenUp",
    ),
    (
        "An executor that stops services by itself needs no order, and does not wait for agents of earlier plans.",
        Limit,
        "check/overlaps.rs",
        "UNPLANNED",
    ),
    (
        "Where no fencing or quorum can end a namesake's wait, an operator confirms that the first machine is off.",
        Gap,
        "namesakes.rs",
        "Excuse::PredecessorConfirmed",
    ),
    (
        "A witness does not lead, so a broken path between the two nodes beside it may get one fenced.",
        Limit,
        "aftermath/half_broken.rs",
        "is_witness",
    ),
    (
        "An operator does not go on by force with a witness, which refuses that.",
        Limit,
        "runbooks/losses.rs",
        "is_witness",
    ),
    (
        "In a given configuration, a service that no monitor watches does not end by itself.",
        AskedFor,
        "agents.rs",
        "is_watched",
    ),
    (
        "In a given configuration, an ignored failure of a stop allows two instances.",
        AskedFor,
        "cases/services.rs",
        "may_run_twice",
    ),
    (
        "With `requires` below `fencing`, an instance does not count on a remote node, or on one that was lost or unclean.",
        AskedFor,
        "check/services.rs",
        "Excuse::ServiceGivenUp",
    ),
    (
        "After the faults, an operator manages all resources if a change is refused because a service may still run.",
        AskedFor,
        "operations.rs",
        "Excuse::ManagedForChange",
    ),
    (
        "With a given configuration, no operator follows the remedies of `status` after lasting damage.",
        Gap,
        "aftermath.rs",
        "begin_repair",
    ),
    (
        "A guest is not removed or copied. A container keeps its journal when it moves.",
        Gap,
        "cases/guests.rs",
        "is_guest",
    ),
    (
        "If a fence device of a given configuration has no monitor, an operator runs `check` after the devices break.",
        Unknowable,
        "aftermath/damage.rs",
        "needs_check",
    ),
    (
        "The containers and addresses of an unmanaged bundle may stay on a node that leaves.",
        AskedFor,
        "check/commands.rs",
        "is_in_unmanaged_bundle",
    ),
    (
        "A promise of `status` covers the service inside a bundle, and not its containers and addresses.",
        Gap,
        "aftermath.rs",
        "Excuse::ReplicaUnpromised",
    ),
    (
        "Lasting damage only strikes once the attributes of agents are in the log.",
        Gap,
        "aftermath.rs",
        "has_unanswered_attribute",
    ),
    (
        "A migration may bring a service to a node that is down, if the ledger has its claim. Rule 1 still counts it.",
        Limit,
        "check/lives.rs",
        "arrivals_on",
    ),
    (
        "Any order, remote node, container or deleted resource counts as a reason for a recovery to wait.",
        Gap,
        "check/waits.rs",
        "is_opaque",
    ),
    (
        "Two resources that have to run both together and apart may start beside each other.",
        AskedFor,
        "check/overlaps/constraints.rs",
        "Excuse::ColocationsContradict",
    ),
    (
        "After lost entries, an order of a lost plan may run again.",
        Unknowable,
        "check/orders.rs",
        "give_up_after",
    ),
    (
        "An operator vouches for a copied controller.",
        Limit,
        "namesakes.rs",
        "Excuse::CopyVouchedFor",
    ),
    ("An operator repeats a join that has failed.", Limit, "members.rs", "Excuse::JoinRepeated"),
    (
        "Any error that names a service and a cause explains why that service is down.",
        Gap,
        "check/progress.rs",
        "is_reported",
    ),
    (
        "A configuration without rest gets neither lasting damage nor broken agents.",
        Gap,
        "check/settled.rs",
        "begin_aftermath",
    ),
    ("Advice is only judged once no new faults strike.", Gap, "check/advice.rs", "is_over"),
    (
        "No agent depends on the name of its resource, so no new name is tried.",
        Gap,
        "renames.rs",
        "rename_some_resource",
    ),
    (
        "A service whose probe has ended with an error may be stopped, until an operator cleans that up.",
        Unknowable,
        "check/never_ran.rs",
        "Excuse::ProbeFailed",
    ),
    (
        "A service may be stopped where an agent has tried to start it, even if its software is missing.",
        Unknowable,
        "check/never_ran.rs",
        "Excuse::StartTried",
    ),
    ("With a hostile engine, only rule 1 applies.", AskedFor, "world.rs", "hostile"),
    ("Only copies of workers run beside their originals.", Gap, "variants.rs", "Twins"),
    (
        "Nothing has to name a half-broken machine without a controller, nor the cause on a fenced one or a learner.",
        Gap,
        "aftermath/half_broken.rs",
        "has_cause",
    ),
];

#[test]
fn each_exception_is_where_the_table_says() {
    for (_, _, file, name) in EXCEPTIONS {
        let source = std::fs::read_to_string(format!("{SOURCES}/{file}")).expect(file);
        assert!(source.contains(name), "{file} has no {name}");
    }
}

#[test]
fn each_counted_excuse_has_its_row() {
    let source = std::fs::read_to_string(format!("{SOURCES}/excuses.rs")).expect("the source");
    let (_, rest) = source.split_once("enum Excuse {").expect("the list");
    let (variants, _) = rest.split_once('}').expect("its end");
    for variant in variants.split_whitespace().map(|it| it.trim_end_matches(',')) {
        let name = format!("Excuse::{variant}");
        assert!(EXCEPTIONS.iter().any(|row| row.3 == name), "{name} has no row");
    }
}

#[test]
#[expect(
    clippy::disallowed_methods,
    reason = "the developer who runs the test wants the page written"
)]
fn the_manual_shows_the_table() {
    let row = |(what, reason, file, name): &(&str, Reason, &str, &str)| {
        format!(
            "| {what} | {} | `{}` |\n",
            reason.text(),
            name.strip_prefix("Excuse::").unwrap_or(file)
        )
    };
    let rows: String = EXCEPTIONS.iter().map(row).collect();
    let page = std::fs::read_to_string(PAGE).expect("the page");
    let (before, rest) = page.split_once(HEADER).expect("the table");
    let (shown, after) = rest.split_at(rest.find("\n\n").expect("its end") + 1);
    if std::env::var_os("LOCKSTEP_UPDATE").is_some() {
        return std::fs::write(PAGE, format!("{before}{HEADER}{rows}{after}")).expect("the page");
    }
    assert_eq!(shown, rows, "LOCKSTEP_UPDATE=1 writes the table again");
}
