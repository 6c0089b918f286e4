//! Changes in behaviour that depend on a group's level. See [`super::versions`].

use crate::orders::ResultCode;

/// The changes in a group's behaviour that depend on its level. All of them are here, with their
/// levels.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Feature {
    /// The history of a node that left in order is kept.
    KeepsHistory,
    /// Leaders write the results of connections to remote nodes into the log.
    Connections,
    /// The state records which agent runs a resource if it is not the configured one.
    LearnsWhatRemains,
    /// The state records nodes that were unfenced by devices.
    LetsNodesIn,
    /// Fencing is given up after repeated failures.
    GivesUpFencing,
    /// A promoted instance counts as promoted after a reload.
    ReloadsKeepRoles,
    /// An abandoned plan completes the actions that it began.
    EndsWhatItBegan,
    /// Half of the controllers can continue without the others once those are switched off.
    TakesOver,
    /// A node that returns without a restart keeps its attributes.
    AttributesComeBack,
    /// A node without a fence device counts as fenced once its own watchdog must have reset it.
    CountsOnWatchdogs,
    /// Agents can withhold values of attributes from the engine, for a time or permanently.
    HoldsAttributes,
    /// Operators can have a resource treated as failed.
    PlaysFailures,
    /// The fencing that an operator asks for is carried out whatever the cluster manages, and the request ends with it.
    FencesOnRequest,
    /// Failures from before a node's restart are discarded.
    ForgetsEarlierLives,
    /// A degraded service counts as working.
    DegradedSucceeds,
    /// A configuration stays in its own schema, and keeps its comments.
    KeepsSchemas,
    /// The log names the users who made changes.
    NamesUsers,
    /// Controllers ask each other for what is not in the log.
    ControllersAsk,
    /// A member that the configuration turns into a remote node no longer counts as a member.
    SeparatesRemoteNodes,
    /// What was being started on a lost node may be running there.
    SuspectsOpenStarts,
    /// A new configuration does not make the cluster forget that its nodes have watchdogs.
    KeepsWatchdogs,
    /// Nodes watch shared disks, and are fenced through them.
    FencesThroughDisks,
    /// The log contains changes of the configuration instead of whole configurations.
    ReplicatesChanges,
    /// Snapshots are compressed.
    CompressesSnapshots,
    /// A resource is probed if its failure expires before anything was done about it.
    ProbesAfterExpiry,
    /// A permanent node attribute gets a valid id, whatever its name is.
    MakesValidIds,
    /// A removed node is refused until it joins again.
    RevokesAccess,
    /// A node that is fenced repeatedly for one cause is held out of the cluster.
    EndsFencingLoops,
    /// A request to fence a node calls a device whatever the node's state is, and has a result.
    FencesInAnyState,
    /// Orders for the target of an unfinished migration say with which agent and parameters the resource was sent.
    RemembersArrivals,
    /// The result of a shutdown is ignored if its node has come up again since.
    IgnoresLateShutdowns,
    /// The state tells a node that left in order from one that was fenced, also with fencing disabled.
    MarksDepartures,
    /// The history of a service says if a probe found it running on a second node.
    MarksDuplicates,
    /// The state of a node ends when the configuration drops the node, so that its id can be given again.
    ForgetsUnlistedNodes,
    /// The target of a migration without a result is probed once its source is known to be off. A plan follows the
    /// probe of any unfinished migration's target.
    DoubtsOpenMigrations,
    /// A recurring monitor or a notification that ends after a cleanup does not replace the probe.
    ProbesAfterCleanup,
    /// A new cluster begins with a stickiness.
    HasPresets,
    /// The state has the latest changes of the configuration.
    RecordsChanges,
    /// The state has the progress of a rolling restart.
    RollsOut,
    /// An operator can clear the history of fencings.
    ForgetsFencings,
    /// A lost node is fenced, even if it has the attribute `shutdown` or `terminate`.
    FencesDespiteAttributes,
    /// Each node has a [life](crate::cluster::life), which says whether anything may still run there.
    HasLives,
    /// A plan goes on after a failed notification, and another plan follows one that has erased a history or failures.
    JudgesOutcomesByKind,
    /// A plan may be made while actions of earlier ones are running.
    Overtakes,
    /// A service that only a recurring monitor has missed may still run.
    DoubtsMonitors,
    /// Another plan follows at once if a completed one has left work.
    FollowsUp,
    /// Saved plans without actions are dropped before older ones with actions.
    DropsRoutinePlans,
    /// A node that keeps dropping out is emptied.
    AvoidsUnsteadyNodes,
    /// The cluster's certificate authority can be replaced.
    RotatesAuthority,
    /// The history of the configuration says who has begun a rolling restart.
    RecordsRollouts,
    /// A new cluster moves a service that keeps failing.
    PresetsThreshold,
    /// A plan sets the cluster's time back if that is ahead.
    CorrectsTime,
    /// A resource that can migrate is probed on all nodes before it is recovered.
    LooksBeforeRecovery,
    /// A node is unfenced again if a device has changed since, or was added.
    UnfencesAfterChanges,
    /// The option `placement-strategy` can be `fit`.
    PlacesToFit,
    /// An inquiry only counts a failed probe on an uninvolved node if `strict-inquiries` asks for that.
    SparesBystanders,
    /// `placement-strategy=fit` only gives a half-broken node what fits nowhere else.
    PacksAroundBadNodes,
    /// The defaults for failures ban no node that a service needs, and move no running service. Cures can be switched off.
    CuresWithCare,
    /// A member keeps the connection to a guest whose machine runs on another node.
    KeepsNestedGuests,
    /// A stop inside a guest does not wait for the end of that guest's connection.
    StopsInsideGuestsFirst,
    /// A remote node or guest does not become a member by the deletion of its resource.
    ForgetsFormerGuests,
    /// A service with the option `container` counts as running while its state is unknown, because it is never probed.
    KeepsLaunchedServices,
    /// No service is started, promoted or migrated without a claim in the ledger.
    KeepsClaims,
    /// A log that may be old trusts no absence of a node.
    DoubtsOldLogs,
    /// Colocations and the instances of plain clones only make a plan wait on the nodes concerned, and an optional
    /// colocation holds no recovery back.
    DependsByNode,
    /// A change of the configuration can have a message.
    KeepsMessages,
    /// A resource can get another name while it runs.
    Renames,
    /// The source of a failed migration forgets it together with the target.
    ForgetsEndedMigrations,
    /// A cleanup keeps the role of a recovered instance if probes may be forbidden.
    CleansUpWithoutProbes,
    /// A fencing fulfils the request for it, even if its target is back before the result.
    FencesOnceOnRequest,
}

impl Feature {
    /// The first level with this change. Levels up to 6 are released and frozen: a new change needs a higher one.
    pub const fn since(self) -> u16 {
        match self {
            Self::KeepsHistory
            | Self::Connections
            | Self::LearnsWhatRemains
            | Self::LetsNodesIn
            | Self::GivesUpFencing
            | Self::ReloadsKeepRoles
            | Self::EndsWhatItBegan
            | Self::TakesOver
            | Self::AttributesComeBack
            | Self::CountsOnWatchdogs
            | Self::HoldsAttributes
            | Self::PlaysFailures => 3,
            Self::FencesOnRequest
            | Self::ForgetsEarlierLives
            | Self::DegradedSucceeds
            | Self::KeepsSchemas
            | Self::NamesUsers
            | Self::ControllersAsk
            | Self::SeparatesRemoteNodes
            | Self::SuspectsOpenStarts
            | Self::FencesThroughDisks
            | Self::ReplicatesChanges
            | Self::CompressesSnapshots
            | Self::ProbesAfterExpiry
            | Self::KeepsWatchdogs => 4,
            Self::MakesValidIds
            | Self::RevokesAccess
            | Self::RemembersArrivals
            | Self::IgnoresLateShutdowns
            | Self::MarksDepartures
            | Self::MarksDuplicates
            | Self::ForgetsUnlistedNodes
            | Self::DoubtsOpenMigrations
            | Self::ProbesAfterCleanup
            | Self::HasPresets
            | Self::RecordsChanges
            | Self::RollsOut
            | Self::ForgetsFencings
            | Self::FencesDespiteAttributes
            | Self::EndsFencingLoops
            | Self::FencesInAnyState => 5,
            Self::HasLives
            | Self::JudgesOutcomesByKind
            | Self::Overtakes
            | Self::DoubtsMonitors
            | Self::FollowsUp
            | Self::RotatesAuthority
            | Self::RecordsRollouts
            | Self::DropsRoutinePlans
            | Self::AvoidsUnsteadyNodes
            | Self::CorrectsTime
            | Self::LooksBeforeRecovery
            | Self::UnfencesAfterChanges
            | Self::PlacesToFit
            | Self::PresetsThreshold => 6,
            Self::SparesBystanders
            | Self::KeepsMessages
            | Self::Renames
            | Self::ForgetsEndedMigrations
            | Self::CleansUpWithoutProbes
            | Self::FencesOnceOnRequest
            | Self::CuresWithCare
            | Self::PacksAroundBadNodes
            | Self::KeepsNestedGuests
            | Self::StopsInsideGuestsFirst
            | Self::ForgetsFormerGuests
            | Self::KeepsLaunchedServices
            | Self::DependsByNode
            | Self::KeepsClaims
            | Self::DoubtsOldLogs => 7,
        }
    }

    /// Whether it applies to a group of this level.
    pub const fn is_in(self, level: u16) -> bool {
        level >= self.since()
    }

    /// The exit code that decides what a result means, as a group of this level understands it.
    pub const fn meaning(code: ResultCode, level: u16) -> ResultCode {
        if Self::DegradedSucceeds.is_in(level) { code.effective() } else { code }
    }
}
