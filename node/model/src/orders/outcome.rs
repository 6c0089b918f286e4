//! Results of operations.
//!
//! As in Pacemaker's history entries, a result has two numbers: the agent's answer ([`ResultCode`],
//! `rc-code`) and whether it could answer at all ([`Status`], `op-status`).

use bincode::{Decode, Encode};
use lockstep_engine::value::effective_code;

/// The beginning of the reason for a health check that has failed throughout its warm-up. Executors of all versions
/// share the format of an outcome, so this has no field.
pub const NEVER_ANSWERED: &str = "it has not answered within its warm-up";

/// The same for a run that an executor refuses, because it cannot record it.
pub(crate) const UNRECORDED: &str = "cannot write the journal";

/// Maximum length of an exit reason in bytes, as in Pacemaker.
const MAX_REASON: usize = 128;

/// Number of bytes to keep from the end of an agent's output after a failure.
const MAX_OUTPUT: usize = 2048;

/// The code of a result that is not known. No agent gives it.
const UNKNOWN: ResultCode = ResultCode(193);

/// The code of a timeout after which a killed process still lives. No agent gives it.
pub(crate) const UNKILLABLE: ResultCode = ResultCode(198);

/// Exit code of an agent: the OCF codes have names, any other number is kept as it is.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub struct ResultCode(pub i32);

impl ResultCode {
    pub const OK: Self = Self(0);
    pub const UNKNOWN_ERROR: Self = Self(1);
    pub const INVALID_PARAMETER: Self = Self(2);
    pub const UNIMPLEMENTED: Self = Self(3);
    pub const INSUFFICIENT_PRIVILEGES: Self = Self(4);
    pub const NOT_INSTALLED: Self = Self(5);
    pub const NOT_CONFIGURED: Self = Self(6);
    pub const NOT_RUNNING: Self = Self(7);
    pub const RUNNING_PROMOTED: Self = Self(8);
    pub const FAILED_PROMOTED: Self = Self(9);

    /// The exit code of an OCF agent. Codes that the standard does not know are errors, as with Pacemaker
    /// (`services__ocf2ocf`).
    #[must_use]
    pub const fn of_ocf_agent(exit: i32) -> Self {
        match exit {
            0..=9 | 190 | 191 => Self(exit),
            _ => Self::UNKNOWN_ERROR,
        }
    }

    /// The codes after which the engine takes a service for stopped.
    pub(crate) const ABSENT: [Self; 3] =
        [Self::NOT_RUNNING, Self::NOT_INSTALLED, Self::INVALID_PARAMETER];

    /// The code that decides what the result means: a degraded service works.
    #[must_use]
    pub const fn effective(self) -> Self {
        Self(effective_code(self.0))
    }

    /// Whether a monitor with this code has found a working service.
    pub const fn is_active(self) -> bool {
        matches!(self.effective(), Self::OK | Self::RUNNING_PROMOTED)
    }
}

/// Whether and how an operation ended, with Pacemaker's numbers.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
#[repr(u8)]
pub enum Status {
    /// The agent answered; see the result code.
    Done = 0,
    /// The operation was cancelled before it ran.
    Cancelled = 1,
    /// The agent timed out and was killed.
    Timeout = 2,
    /// The agent or this node does not support the operation.
    NotSupported = 3,
    /// The operation failed, but another attempt may help.
    Error = 4,
    /// The agent is not installed on this node.
    NotInstalled = 7,
    /// No fence device can reach the target.
    NoFenceDevice = 10,
}

/// The result of an operation.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct Outcome {
    /// The agent's exit code.
    pub code: ResultCode,
    /// Whether the agent answered.
    pub status: Status,
    /// The reason for a failure, from the agent or this node; a single line, may be empty.
    pub reason: String,
    /// The end of the agent's output after a failure.
    pub output: String,
    /// Start of the run, in seconds since the epoch by this node's clock.
    pub began_at: i64,
    /// Duration of the run, in milliseconds.
    pub exec_ms: u64,
    /// Time that the order waited before the run, in milliseconds.
    pub queue_ms: u64,
    /// Parameters that cannot change without a restart of the resource, if its agent can reload all
    /// others.
    pub restart_for: Option<Vec<String>>,
}

/// Whether the result of a probe shows that its service does not run. The engine reads it in the same way. An executor
/// that has run the service reports an error instead of a missing agent or a wrong parameter.
pub(crate) fn shows_absence(code: ResultCode, status: Status) -> bool {
    status.lacks_agent() || status == Status::Done && ResultCode::ABSENT.contains(&code)
}

impl Status {
    pub(crate) fn lacks_agent(self) -> bool {
        matches!(self, Self::NotInstalled | Self::NotSupported)
    }
}

impl Outcome {
    /// An outcome without times. Line breaks in the reason are replaced: it may quote names from
    /// the configuration.
    pub fn new(code: ResultCode, status: Status, reason: impl Into<String>) -> Self {
        let mut reason = reason.into().replace(['\n', '\r'], " ");
        cut_at_char(&mut reason, MAX_REASON);
        Self {
            code,
            status,
            reason,
            output: String::new(),
            began_at: 0,
            exec_ms: 0,
            queue_ms: 0,
            restart_for: None,
        }
    }

    /// This node does not support the request.
    pub fn not_supported(reason: impl Into<String>) -> Self {
        Self::new(ResultCode::UNIMPLEMENTED, Status::NotSupported, reason)
    }

    /// The agent is not installed.
    pub fn not_installed(reason: impl Into<String>) -> Self {
        Self::new(ResultCode::NOT_INSTALLED, Status::NotInstalled, reason)
    }

    /// The operation failed outside of the agent.
    pub fn error(reason: impl Into<String>) -> Self {
        Self::new(ResultCode::UNKNOWN_ERROR, Status::Error, reason)
    }

    /// The agent was not called, because the journal's disk has this error.
    pub fn unrecorded(error: impl std::fmt::Display) -> Self {
        Self::error(format!("{UNRECORDED}: {error}"))
    }

    pub(crate) fn is_unrecorded(&self) -> bool {
        self.status == Status::Error && self.reason.starts_with(UNRECORDED)
    }

    /// The executor restarted before the operation ended.
    pub(crate) fn interrupted() -> Self {
        Self::unknown("the executor restarted before it ended: its outcome is unknown")
    }

    /// The operation may or may not have run.
    pub(crate) fn unknown(reason: &str) -> Self {
        Self::new(UNKNOWN, Status::Error, reason)
    }

    pub(crate) fn is_interrupted(&self) -> bool {
        (self.code, self.status) == (UNKNOWN, Status::Error)
    }

    /// The operation has failed, and a process of this or an earlier operation of the resource survives its kill.
    pub fn unkillable(task: &str, process: u32) -> Self {
        let reason =
            format!("the agent's {task} cannot be killed (process {process}): storage may hang");
        Self::new(UNKILLABLE, Status::Timeout, reason)
    }

    pub fn is_unkillable(&self) -> bool {
        (self.code, self.status) == (UNKILLABLE, Status::Timeout)
    }

    /// Whether a health check has failed that has not passed once since its monitor began.
    pub(crate) fn has_never_answered(&self) -> bool {
        self.reason.starts_with(NEVER_ANSWERED)
    }

    /// Whether a monitor with this result has found its resource running.
    pub fn is_running(&self) -> bool {
        matches!(self.code.effective(), ResultCode::OK | ResultCode::RUNNING_PROMOTED)
    }

    /// Whether a monitor has seen its service, sound or failed. An error leaves that open.
    pub fn has_found_service(&self) -> bool {
        self.status == Status::Done
            && (self.is_running() || self.code == ResultCode::FAILED_PROMOTED)
    }

    /// Whether the result describes a state in which a resource may be.
    pub fn is_no_failure(&self) -> bool {
        matches!(
            self.code.effective(),
            ResultCode::OK | ResultCode::NOT_RUNNING | ResultCode::RUNNING_PROMOTED
        )
    }

    /// Keeps the end of `output`, up to the limit.
    pub fn with_output(mut self, output: &[u8]) -> Self {
        let from = output.len().saturating_sub(MAX_OUTPUT);
        self.output = String::from_utf8_lossy(&output[from..]).trim().to_owned();
        self
    }

    /// Whether two runs say the same about the resource. A recurring monitor only reports changes.
    /// Times and output do not count, because they always differ.
    pub fn says_the_same_as(&self, other: &Self) -> bool {
        self.code == other.code && self.status == other.status
    }
}

/// Shortens a text to at most `max` bytes without splitting a character.
fn cut_at_char(text: &mut String, max: usize) {
    text.truncate(text.floor_char_boundary(max));
}
