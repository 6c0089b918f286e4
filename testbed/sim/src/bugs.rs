//! Known bugs that can be planted, to see that the checks find them.
//!
//! Each is a switch in the simulator's own wiring: a disk that lies, a shell that forgets or does
//! things in the wrong order, a policy around the engine that decides otherwise. The cores are never
//! touched, so no build of Lockstep has any of this.

use super::mode::{Faults, Fencing, Mode, Operator, Setup, Size};

/// A bug to plant.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Bug {
    /// The controllers' disks say that they synced, and did not.
    SkipFsync,
    /// After a failed sync, controllers and executors rely on what is left of it in the cache.
    TrustCache,
    /// The group is told that a write is durable before it is written.
    AckBeforeWrite,
    /// A controller that starts forgets whom it voted for.
    ForgetVote,
    /// Executors obey any controller that claims to lead.
    SkipTermCheck,
    /// Controllers plan with their own clocks instead of the entry's time.
    LocalClock,
    /// Actions that must wait for fencing do not wait.
    StartBeforeFencing,
    /// A plan does not know of the stops that are running.
    OvertakeStop,
    /// Half of the controllers go on although the others were not switched off.
    TakeOverUnfenced,
    /// A fence agent's failure is reported as success.
    TrustFencing,
    /// Of several plugs of a machine the first one is switched.
    FirstPlug,
    /// A machine's watchdog is put off whatever the others think of it.
    TrustItself,
    /// A pill counts although its target has not announced that it watches.
    TrustUnwatched,
    /// A pill counts although it was never read back.
    SkipReadBack,
    /// A pill counts on a minority of the disks.
    OneDiskIsEnough,
    /// The sender of a pill waits for half of the announced time.
    WaitTooShort,
    /// A pill counts although it was erased.
    SkipConfirmation,
    /// A restarted controller behaves as if its machine had booted.
    ForgetPromise,
    /// A node that can read no disk and is not trusted feeds its watchdog.
    FeedWithoutLease,
    /// A disk's answer counts from when it arrives.
    LateReadIsFresh,
    /// A node that loses its disks is reset although a majority trusts it.
    IgnoreTrust,
    /// A pill from before the boot is never cleared.
    KeepOldPill,
    /// Executors forget what they did when a new leader comes.
    ForgetJournal,
    /// A running service is stopped by the agent that is configured now, not by the one that
    /// started it.
    ForgetAgent,
    /// An instance is demoted and notified with the parameters that are configured now, if any.
    ForgetParameters,
    /// An executor that has no controller left stops what runs on its node.
    StopWithoutControllers,
    /// One controller's engine decides in another order.
    UnstablePlan,
    /// The core is not told of proposals that did not get into the log.
    LoseRefusals,
    /// A controller now and then skips an entry of the log.
    SkipEntry,
    /// A reload is written down as a start, also of a promoted instance.
    ForgetPromotion,
    /// Controllers write on into the connection to a machine that lost its power, until TCP repeats itself.
    KeepHalfOpen,
    /// Connections use only the first of two links.
    FirstLinkOnly,
    /// Machines that pause have the timers of bare metal.
    ShortTimers,
    /// Any answer of a fence device counts as "off".
    SilentMeansOff,
    /// A machine that lost its data takes its place among the first members again.
    RetakePlace,
    /// Members that were never started count as running when `corosync.conf` grows.
    CountAbsentMembers,
    /// The fencing of a node that has left in order reports success, and switches nothing.
    SpareStoppedNode,
    /// A controller without a leader shows the last status that it had with one.
    StaleStatus,
    /// A service that has failed once is shown as down.
    FailedMeansDown,
    /// The status shows drills that were played before something broke.
    StaleReserve,
    /// Controllers do not tell each other what they have measured.
    NoReports,
    /// The status recommends a command that only shows something.
    WrongRemedy,
    /// A controller takes a restored `cib.xml` for its own copy.
    IgnoreBackup,
    /// A failed notification abandons its plan.
    AbandonOnNotify,
    /// The deletion of a history is not followed by a plan that starts anything.
    NoPlanAfterDeletion,
    /// The status takes a replica for a service that runs.
    ReplicaIsEnough,
    /// An action only times out when its process has ended.
    WaitForProcess,
    /// Actions run as if an agent that has survived its kill had ended.
    ForgetSurvivor,
    /// A preview takes for granted that a fencing which has failed succeeds.
    PreviewTrustsFencing,
    /// A preview does not know the actions under way.
    PreviewIgnoresActions,
    /// Controllers with old disks believe that a node has stayed away.
    TrustOldLog,
    /// The history does not take "not installed" for the absence of a service.
    DoubtAbsence,
}

/// All bugs, with the names by which they are called and what they stand for.
pub const BUGS: &[(Bug, &str, &str)] = &[
    (Bug::SkipFsync, "skip-fsync", "a controller's disk says that it synced, and did not"),
    (
        Bug::TrustCache,
        "trust-cache",
        "what a failed sync left in the cache counts as written after a restart",
    ),
    (
        Bug::AckBeforeWrite,
        "ack-before-write",
        "the group is told that entries are durable before they are written",
    ),
    (Bug::ForgetVote, "forget-vote", "a controller that starts forgets its vote"),
    (Bug::SkipTermCheck, "skip-term-check", "executors obey a leader that was deposed"),
    (Bug::LocalClock, "local-clock", "each controller plans with its own clock"),
    (Bug::StartBeforeFencing, "start-before-fencing", "recovery does not wait for fencing"),
    (Bug::TrustFencing, "trust-fencing", "fencing that failed counts as done"),
    (Bug::FirstPlug, "first-plug", "of several plugs of a machine the first one is switched"),
    (
        Bug::TrustItself,
        "trust-itself",
        "a machine's watchdog is put off whatever the others think of it",
    ),
    (
        Bug::TrustUnwatched,
        "trust-unwatched",
        "a pill counts although its target has not announced that it watches",
    ),
    (Bug::SkipReadBack, "skip-read-back", "a pill counts although it was never read back"),
    (Bug::OneDiskIsEnough, "one-disk-is-enough", "a pill counts on a minority of the disks"),
    (
        Bug::WaitTooShort,
        "wait-too-short",
        "the sender of a pill waits for half of the announced time",
    ),
    (Bug::SkipConfirmation, "skip-confirmation", "a pill counts although it was erased"),
    (
        Bug::ForgetPromise,
        "forget-promise",
        "a restarted controller behaves as if its machine had booted",
    ),
    (
        Bug::FeedWithoutLease,
        "feed-without-lease",
        "a node that can read no disk and is not trusted feeds its watchdog",
    ),
    (Bug::LateReadIsFresh, "late-read-is-fresh", "a disk's answer counts from when it arrives"),
    (
        Bug::IgnoreTrust,
        "ignore-trust",
        "a node that loses its disks is reset although a majority trusts it",
    ),
    (Bug::KeepOldPill, "keep-old-pill", "a pill from before the boot is never cleared"),
    (
        Bug::ForgetJournal,
        "forget-journal",
        "an executor forgets what it ran when the leader changes",
    ),
    (
        Bug::ForgetAgent,
        "forget-agent",
        "a service is stopped by the agent that is configured today, not by the one that started it",
    ),
    (
        Bug::ForgetParameters,
        "forget-parameters",
        "an instance is demoted with the parameters of today, not with those it was started with",
    ),
    (
        Bug::StopWithoutControllers,
        "stop-without-controllers",
        "an executor without controllers stops its services",
    ),
    (Bug::UnstablePlan, "unstable-plan", "one controller's engine orders actions otherwise"),
    (Bug::LoseRefusals, "lose-refusals", "a leader never hears that its proposal was lost"),
    (Bug::OvertakeStop, "overtake-stop", "a start overtakes a running stop that it depends on"),
    (Bug::SkipEntry, "skip-entry", "a controller now and then skips an entry of the log"),
    (
        Bug::ForgetPromotion,
        "forget-promotion",
        "a promoted instance counts as unpromoted after a reload",
    ),
    (
        Bug::TakeOverUnfenced,
        "take-over-unfenced",
        "half of the controllers go on although the others were not switched off",
    ),
    (
        Bug::KeepHalfOpen,
        "keep-half-open",
        "a connection to a machine that lost its power is kept until TCP repeats itself",
    ),
    (Bug::FirstLinkOnly, "first-link-only", "connections use only the first of two links"),
    (Bug::ShortTimers, "short-timers", "machines that pause have the timers of bare metal"),
    (Bug::SilentMeansOff, "silent-means-off", "a machine that pauses is taken for off"),
    (
        Bug::RetakePlace,
        "retake-place",
        "a first member that lost its data returns under its old id",
    ),
    (
        Bug::CountAbsentMembers,
        "count-absent-members",
        "corosync.conf grows although most of its machines never ran",
    ),
    (
        Bug::SpareStoppedNode,
        "spare-stopped-node",
        "a node that has left in order counts as fenced, and no device is called",
    ),
    (Bug::StaleStatus, "stale-status", "a controller without a leader shows its last status"),
    (Bug::FailedMeansDown, "failed-means-down", "a service that has failed once is shown as down"),
    (Bug::NoReports, "no-reports", "controllers do not tell each other what they have measured"),
    (Bug::StaleReserve, "stale-reserve", "the status shows drills from before something broke"),
    (Bug::WrongRemedy, "wrong-remedy", "the status recommends a command that does not help"),
    (Bug::IgnoreBackup, "ignore-backup", "a restored cib.xml is overwritten"),
    (Bug::AbandonOnNotify, "abandon-on-notify", "a failed notification abandons its plan"),
    (
        Bug::NoPlanAfterDeletion,
        "no-plan-after-deletion",
        "nothing is planned after a history was deleted",
    ),
    (
        Bug::ReplicaIsEnough,
        "replica-is-enough",
        "a service with replicas and no primary is only a warning",
    ),
    (Bug::WaitForProcess, "wait-for-process", "an agent that cannot be killed never times out"),
    (
        Bug::ForgetSurvivor,
        "forget-survivor",
        "a stop succeeds while an agent that cannot be killed may still act",
    ),
    (Bug::PreviewTrustsFencing, "preview-trusts-fencing", "a preview ignores that a fencing fails"),
    (
        Bug::PreviewIgnoresActions,
        "preview-ignores-actions",
        "a preview ignores the actions under way",
    ),
    (
        Bug::TrustOldLog,
        "trust-old-log",
        "controllers with old disks believe that a node has stayed away",
    ),
    (Bug::DoubtAbsence, "doubt-absence", "a service that is not installed may run"),
];

impl Bug {
    /// The bug of that name.
    pub fn by_name(name: &str) -> Option<Self> {
        BUGS.iter().find(|(_, known, _)| *known == name).map(|(bug, _, _)| *bug)
    }

    /// Changes the mode of a seed so that the bug can do harm.
    pub(super) fn adapt(self, mode: Mode, seed: u64) -> Mode {
        let Some(mut setup) = mode.setup(seed) else {
            return mode;
        };
        match self {
            Self::RetakePlace | Self::CountAbsentMembers => return Mode::Founding,
            Self::PreviewTrustsFencing | Self::PreviewIgnoresActions => return Mode::Previews,
            Self::DoubtAbsence => return Mode::Lacking,
            Self::TakeOverUnfenced => setup.size = Size::Halves,
            Self::TrustItself => setup.fencing = Fencing::Watchdogs,
            Self::TrustUnwatched
            | Self::SkipReadBack
            | Self::OneDiskIsEnough
            | Self::WaitTooShort
            | Self::SkipConfirmation
            | Self::ForgetPromise
            | Self::FeedWithoutLease
            | Self::LateReadIsFresh
            | Self::IgnoreTrust
            | Self::KeepOldPill => setup.fencing = Fencing::Disks,
            Self::FirstLinkOnly | Self::ShortTimers | Self::SilentMeansOff => {
                setup.faults = Faults::Harmless
            }
            Self::LoseRefusals | Self::ForgetParameters => setup.faults = Faults::Aimed,
            Self::SpareStoppedNode | Self::IgnoreBackup | Self::TrustOldLog => {
                setup =
                    Setup { size: setup.size, operator: Operator::Runbooks, ..Setup::default() };
            }
            _ => {}
        }
        Mode::Cluster(setup)
    }

    /// Whether it only does harm if agents are broken for good.
    pub(super) fn needs_broken_agents(self) -> bool {
        matches!(
            self,
            Self::AbandonOnNotify
                | Self::NoPlanAfterDeletion
                | Self::ReplicaIsEnough
                | Self::WaitForProcess
                | Self::ForgetSurvivor
        )
    }

    /// The name on the command line.
    pub fn name(self) -> &'static str {
        BUGS.iter().find(|(bug, _, _)| *bug == self).map_or("", |(_, name, _)| name)
    }
}
