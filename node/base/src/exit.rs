//! Exit codes of `lockstep`.
//!
//! They are those of Pacemaker's tools (partly from `sysexits.h`), so that existing scripts work.

use std::process::ExitCode;

/// Why the program ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[repr(u8)]
pub enum Exit {
    /// Success.
    Ok = 0,
    /// Failure without a more specific code.
    Error = 1,
    /// There are problems in the cluster (`lockstep status --check`).
    Critical = 2,
    /// Lockstep or an agent does not support this.
    Unimplemented = 3,
    /// An agent lacks permission.
    InsufficientPrivileges = 4,
    /// Something that an agent needs is not installed.
    NotInstalled = 5,
    /// The configuration of an agent's resource is invalid.
    NotConfigured = 6,
    /// An agent reports that the service is not running.
    NotRunning = 7,
    /// An agent reports that the service is running and promoted.
    Promoted = 8,
    /// An agent reports that the service failed while promoted.
    FailedPromoted = 9,
    /// Unknown option, missing argument.
    Usage = 64,
    /// The input exists but is invalid, for example not XML.
    BadData = 65,
    /// The input does not exist or cannot be read.
    NoInput = 66,
    /// Unknown node.
    NoHost = 68,
    /// A required service is not available, for example the controller.
    Unavailable = 69,
    /// A bug in Lockstep.
    Software = 70,
    /// The operating system refused a request, for example for a process or a port.
    OsError = 71,
    /// A file or folder cannot be created.
    CannotCreate = 73,
    /// Reading or writing failed, for example because the disk is full.
    Io = 74,
    /// Another attempt may succeed later, for example once there is a leader.
    TryLater = 75,
    /// The peer speaks another protocol or version.
    Protocol = 76,
    /// Permission denied.
    NoPermission = 77,
    /// A configuration error.
    Config = 78,
    /// The cluster fenced this node: it must not restart by itself.
    Fenced = 100,
    /// There is no cluster to connect to, in the sense of Pacemaker's tools.
    Disconnected = 102,
    /// The given version is older than the present one.
    Old = 103,
    /// Two digests differ.
    DigestMismatch = 104,
    /// There is no item with that name.
    NoSuch = 105,
    /// The request is dangerous.
    NotSafe = 107,
    /// Something with that name already exists.
    Exists = 108,
    /// More than one item matches, where only one is expected.
    Multiple = 109,
    /// A date or rule has expired.
    Expired = 110,
    /// A date or rule is not in effect yet.
    NotYet = 111,
    /// The result cannot be determined.
    Indeterminate = 112,
    /// A requirement is not met.
    Unsatisfied = 113,
    /// A time limit was exceeded.
    Timeout = 124,
    /// An agent's: the service runs, but may fail soon.
    Degraded = 190,
    /// An agent's: the service runs and is promoted, but may fail soon.
    DegradedPromoted = 191,
}

impl From<Exit> for ExitCode {
    fn from(exit: Exit) -> Self {
        ExitCode::from(exit as u8)
    }
}

impl Exit {
    /// An invalid parameter, in the sense of agents and of Pacemaker's tools. It has the same
    /// number.
    pub const INVALID_PARAMETER: Self = Self::Critical;

    /// The exit code for an agent's result.
    pub fn of_agent(code: i32) -> Self {
        match code {
            0 => Self::Ok,
            2 => Self::INVALID_PARAMETER,
            3 => Self::Unimplemented,
            4 => Self::InsufficientPrivileges,
            5 => Self::NotInstalled,
            6 => Self::NotConfigured,
            7 => Self::NotRunning,
            8 => Self::Promoted,
            9 => Self::FailedPromoted,
            190 => Self::Degraded,
            191 => Self::DegradedPromoted,
            _ => Self::Error,
        }
    }
}
