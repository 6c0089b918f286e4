//! Decides what a history entry means.
//!
//! The executor does not know which result the cluster expected, so its status is not final.
//! [`judge`] derives a [`Verdict`] from status, exit code and expectation. [`response`] says which
//! kind of reaction follows; [`success`] and [`failure`] say which role the resource has
//! afterwards. All of these are pure functions over small enums, tested for all combinations. (See
//! Pacemaker's `remap_operation`, `unpack_rsc_op`, `update_resource_state` and
//! `unpack_rsc_op_failure`.)

use super::entry::OperationKind;
use crate::base::value::effective_code;
use crate::plan::config::OnFail;

/// OCF exit codes with a special meaning.
pub(crate) mod rc {
    pub(crate) const OK: i32 = 0;
    pub(crate) const INVALID_PARAM: i32 = 2;
    pub(crate) const UNIMPLEMENTED: i32 = 3;
    pub(crate) const INSUFFICIENT_PRIVILEGES: i32 = 4;
    pub(crate) const NOT_INSTALLED: i32 = 5;
    pub(crate) const NOT_CONFIGURED: i32 = 6;
    pub(crate) const NOT_RUNNING: i32 = 7;
    pub(crate) const RUNNING_PROMOTED: i32 = 8;
    pub(crate) const FAILED_PROMOTED: i32 = 9;
    pub(crate) const UNKNOWN: i32 = 193;
    /// The highest possible exit code.
    pub(crate) const MAX: i32 = 255;
}

/// The status of an operation (`op-status`).
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Status {
    Pending,
    /// The operation returned the expected result.
    Done,
    /// The operation exceeded its timeout.
    TimedOut,
    /// The agent does not implement the operation.
    Unsupported,
    /// A failure that may not recur elsewhere or later.
    Error,
    /// A failure that will recur on this node.
    HardError,
    /// A failure that will recur on every node.
    FatalError,
    /// The agent is missing on the node.
    NotInstalled,
    /// The executor could not be reached.
    NotConnected,
    /// The operation cannot be executed now.
    Invalid,
    /// There is no fence device for the target.
    NoFenceDevice,
    /// Secret parameters are missing on the node.
    NoSecrets,
}

impl Status {
    #[cfg(test)]
    pub(crate) const ALL: [Status; 12] = [
        Status::Pending,
        Status::Done,
        Status::TimedOut,
        Status::Unsupported,
        Status::Error,
        Status::HardError,
        Status::FatalError,
        Status::NotInstalled,
        Status::NotConnected,
        Status::Invalid,
        Status::NoFenceDevice,
        Status::NoSecrets,
    ];

    /// The status with this `op-status`. `None` for a cancelled operation (1): it has no result.
    #[must_use]
    pub(crate) fn from_code(code: i32) -> Option<Status> {
        Some(match code {
            -1 => Status::Pending,
            0 => Status::Done,
            2 => Status::TimedOut,
            3 => Status::Unsupported,
            4 => Status::Error,
            5 => Status::HardError,
            6 => Status::FatalError,
            7 => Status::NotInstalled,
            8 => Status::NotConnected,
            9 => Status::Invalid,
            10 => Status::NoFenceDevice,
            11 => Status::NoSecrets,
            _ => return None,
        })
    }
}

/// The facts that decide what a history entry means.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Facts {
    /// The status that the executor reported.
    pub status: Status,
    /// Exit code, 0 to [`rc::MAX`].
    pub rc: i32,
    /// The expected exit code, if the history has it.
    pub expected: Option<i32>,
    /// Whether this is a monitor that is not repeated.
    pub probe: bool,
    /// Whether it is repeated at an interval.
    pub recurring: bool,
    /// Whether the resource is part of a bundle. Its probes are never masked.
    pub bundled: bool,
    /// Whether the resource is managed.
    pub managed: bool,
    /// Whether the result is older than the failure timeout.
    pub expired: bool,
}

impl Facts {
    /// Whether this is a probe that failed because the resource cannot run on the node. It counts
    /// as "not running", and the resource is banned from the node.
    #[must_use]
    pub(crate) fn is_masked_probe(&self) -> bool {
        self.probe
            && !self.bundled
            && (matches!(self.rc, rc::NOT_INSTALLED | rc::INVALID_PARAM)
                || self.status == Status::NotInstalled)
    }
}

/// The meaning of a history entry.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Verdict {
    /// The final status: never [`Status::NoFenceDevice`] or [`Status::NoSecrets`].
    pub status: Status,
    /// The exit code, with degraded results replaced by the corresponding normal ones.
    pub rc: i32,
    /// Whether the service is degraded. Listings show this as a failure.
    pub degraded: bool,
    /// The role that the result shows, regardless of the status.
    pub finding: Finding,
    /// Whether a stop with this result needs fencing.
    pub unrecoverable_stop: bool,
}

/// The role that an exit code shows.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Finding {
    Nothing,
    /// The resource is stopped without a failure. Earlier failures no longer count.
    NotRunning,
    Promoted,
}

/// The condition of a row in [`ROWS`].
#[derive(Clone, Copy, Debug)]
enum When {
    Always,
    Probe,
    ProbeExpectingNotRunning,
    UnexpectedProbe,
    Expected,
    Unmanaged,
    OneTime,
}

impl When {
    fn holds(self, facts: &Facts, rc: i32) -> bool {
        let expected = facts.expected == Some(rc);
        match self {
            When::Always => true,
            When::Probe => facts.probe,
            When::ProbeExpectingNotRunning => {
                facts.probe && facts.expected == Some(rc::NOT_RUNNING)
            }
            When::UnexpectedProbe => facts.probe && !expected,
            When::Expected => expected,
            When::Unmanaged => !facts.managed,
            When::OneTime => !facts.recurring,
        }
    }
}

/// The status that a row assigns.
#[derive(Clone, Copy, Debug)]
enum StatusRule {
    /// `Done` if the result was expected, else `Error`.
    ByExpectation,
    As(Status),
}

/// The role that a row derives from the exit code.
#[derive(Clone, Copy, Debug)]
enum Shows {
    Nothing,
    NotRunning,
    Promoted,
    PromotedUnlessExpired,
}

struct Row {
    /// Exit codes of the row. Empty: all other codes.
    codes: &'static [i32],
    when: When,
    status: StatusRule,
    shows: Shows,
    /// Whether a stop with this result needs fencing.
    blocks_stop: bool,
}

const fn row(codes: &'static [i32], when: When, status: StatusRule, shows: Shows) -> Row {
    Row { codes, when, status, shows, blocks_stop: false }
}

const fn hard(codes: &'static [i32], when: When) -> Row {
    Row {
        codes,
        when,
        status: StatusRule::As(Status::HardError),
        shows: Shows::Nothing,
        blocks_stop: true,
    }
}

/// Maps exit codes to verdicts if the executor reported success or a plain error. The first
/// matching row applies; the last one matches everything.
const ROWS: &[Row] = {
    use Shows::{NotRunning, Nothing, Promoted, PromotedUnlessExpired};
    use Status::{Done, Error, FatalError, Unsupported};
    use StatusRule::{As, ByExpectation};
    use When::{
        Always, Expected, OneTime, Probe, ProbeExpectingNotRunning, UnexpectedProbe, Unmanaged,
    };
    &[
        row(&[rc::OK], ProbeExpectingNotRunning, As(Done), Nothing),
        row(&[rc::OK], Always, ByExpectation, Nothing),
        row(&[rc::NOT_RUNNING], Probe, As(Done), NotRunning),
        row(&[rc::NOT_RUNNING], Expected, As(Done), NotRunning),
        row(&[rc::NOT_RUNNING], Unmanaged, As(Done), NotRunning),
        row(&[rc::NOT_RUNNING], Always, ByExpectation, Nothing),
        row(&[rc::RUNNING_PROMOTED], UnexpectedProbe, As(Done), PromotedUnlessExpired),
        row(&[rc::RUNNING_PROMOTED], Expected, ByExpectation, Promoted),
        row(&[rc::RUNNING_PROMOTED], Always, ByExpectation, PromotedUnlessExpired),
        row(&[rc::FAILED_PROMOTED], Always, As(Error), PromotedUnlessExpired),
        row(&[rc::NOT_CONFIGURED], Always, As(FatalError), Nothing),
        hard(&[rc::UNIMPLEMENTED], OneTime),
        row(&[rc::UNIMPLEMENTED], Always, As(Unsupported), Nothing),
        hard(&[rc::NOT_INSTALLED], Always),
        hard(&[rc::INVALID_PARAM, rc::INSUFFICIENT_PRIVILEGES], Always),
        row(&[], Always, As(Error), Nothing),
    ]
};

/// Decides what an entry means.
#[must_use]
pub(crate) fn judge(facts: &Facts) -> Verdict {
    let effective = effective_code(facts.rc);
    let (status, rc) = if facts.is_masked_probe() {
        (Status::Done, rc::NOT_RUNNING)
    } else {
        (facts.status, effective)
    };
    let mut verdict = Verdict {
        status,
        rc,
        degraded: effective != facts.rc,
        finding: Finding::Nothing,
        unrecoverable_stop: false,
    };
    match status {
        Status::Done | Status::Error => {}
        Status::NoFenceDevice | Status::NoSecrets => {
            verdict.status = Status::HardError;
            return verdict;
        }
        _ => return verdict,
    }
    let matches =
        |row: &&Row| (row.codes.is_empty() || row.codes.contains(&rc)) && row.when.holds(facts, rc);
    // The last row always matches.
    let Some(row) = ROWS.iter().find(matches) else {
        return verdict;
    };
    verdict.status = match row.status {
        StatusRule::As(status) => status,
        StatusRule::ByExpectation if facts.expected == Some(rc) => Status::Done,
        StatusRule::ByExpectation => Status::Error,
    };
    verdict.finding = match row.shows {
        Shows::NotRunning => Finding::NotRunning,
        Shows::Promoted => Finding::Promoted,
        Shows::PromotedUnlessExpired if !facts.expired => Finding::Promoted,
        Shows::PromotedUnlessExpired | Shows::Nothing => Finding::Nothing,
    };
    verdict.unrecoverable_stop = row.blocks_stop && !facts.expired;
    verdict
}

/// The reaction to a verdict.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Response {
    /// Wait for the result.
    Wait,
    /// The resource is in the state that the operation leads to.
    Succeed,
    /// The operation failed and is handled according to `on-fail`.
    Fail {
        /// The nodes where the resource can no longer run.
        ban: Ban,
        /// Whether the resource has to leave the node even with `on-fail=ignore`.
        cannot_ignore: bool,
        /// Whether the connection to the remote node has failed.
        lost_connection: bool,
    },
}

/// The nodes where a resource can no longer run after a failure.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Ban {
    /// No node: the resource can still run everywhere.
    Nowhere,
    /// The node of the failure.
    Here,
    /// All nodes.
    Everywhere,
}

/// The reaction to a final status.
#[must_use]
pub(crate) fn response(status: Status) -> Response {
    let fail = |ban| Response::Fail { ban, cannot_ignore: false, lost_connection: false };
    match status {
        Status::Pending => Response::Wait,
        Status::Done => Response::Succeed,
        Status::TimedOut | Status::Unsupported | Status::Error | Status::Invalid => {
            fail(Ban::Nowhere)
        }
        Status::HardError | Status::NoFenceDevice | Status::NoSecrets => fail(Ban::Here),
        Status::FatalError => fail(Ban::Everywhere),
        Status::NotInstalled => {
            Response::Fail { ban: Ban::Here, cannot_ignore: true, lost_connection: false }
        }
        Status::NotConnected => {
            Response::Fail { ban: Ban::Nowhere, cannot_ignore: false, lost_connection: true }
        }
    }
}

/// The role after an operation.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum NewRole {
    /// The role does not change.
    Keep,
    /// At least started, or unpromoted in a promotable clone.
    AtLeastActive,
    Stopped,
    Started,
    Unpromoted,
    Promoted,
    /// The role depends on the histories of both nodes of a migration, seen from the source.
    MigrateTo,
    /// Like `MigrateTo`, seen from the target.
    MigrateFrom,
}

/// The past failures that a successful operation clears.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Clears {
    Nothing,
    /// All failures.
    Failures,
    /// A failure of the same operation.
    SameOperation,
    /// A failure that required a demotion.
    Demotion,
}

/// The role after a successful operation with this exit code, and the failures that it clears.
/// `masked`: see [`Facts::is_masked_probe`].
#[must_use]
pub(crate) fn success(kind: OperationKind, code: i32, masked: bool) -> (NewRole, Clears) {
    if code == rc::NOT_INSTALLED || masked {
        return (NewRole::Stopped, Clears::Nothing);
    }
    if code == rc::NOT_RUNNING {
        return (NewRole::Keep, Clears::Failures);
    }
    match kind {
        OperationKind::Monitor => (NewRole::AtLeastActive, Clears::SameOperation),
        OperationKind::AsyncMonitor => (NewRole::AtLeastActive, Clears::Nothing),
        OperationKind::Start | OperationKind::MigrateFrom => (NewRole::Started, Clears::Failures),
        OperationKind::Stop => (NewRole::Stopped, Clears::Failures),
        OperationKind::Promote => (NewRole::Promoted, Clears::Failures),
        OperationKind::Demote => (NewRole::Unpromoted, Clears::Demotion),
        OperationKind::MigrateTo => (NewRole::MigrateTo, Clears::Nothing),
    }
}

/// Whether a reaction ends when its failure is cleared.
#[must_use]
pub(crate) fn is_forgettable(on_fail: OnFail, waits_for_reconnect: bool) -> bool {
    match on_fail {
        OnFail::Stop | OnFail::Ban | OnFail::StandbyNode | OnFail::FenceNode => false,
        OnFail::ResetRemote => !waits_for_reconnect,
        OnFail::Ignore
        | OnFail::Demote
        | OnFail::Restart
        | OnFail::RestartContainer
        | OnFail::Block => true,
    }
}

/// The role after a failed operation. The caller applies the other effects: a failed stop bans the
/// resource from the node, and a failed demotion with `on-fail=block` leads to a stop.
#[must_use]
pub(crate) fn failure(kind: OperationKind, on_fail: OnFail, code: i32) -> NewRole {
    match kind {
        OperationKind::Promote => NewRole::Promoted,
        OperationKind::Demote if on_fail == OnFail::Block => NewRole::Promoted,
        OperationKind::Demote if code == rc::NOT_RUNNING => NewRole::Stopped,
        // Staying promoted would repeat the demotion forever. Recovery stops the resource anyway.
        OperationKind::Demote => NewRole::Unpromoted,
        OperationKind::MigrateTo => NewRole::MigrateTo,
        OperationKind::MigrateFrom => NewRole::MigrateFrom,
        OperationKind::Monitor
        | OperationKind::AsyncMonitor
        | OperationKind::Start
        | OperationKind::Stop => NewRole::Keep,
    }
}

#[cfg(test)]
mod tests;
