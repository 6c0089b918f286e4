//! The error that ends a command, with its exit code.

use lockstep_base::exit::Exit;
use lockstep_daemon::api::client::ClientError;
use lockstep_daemon::host::config::default_api;
use lockstep_daemon::server::enrolment::{DEFAULT_CONFIG, EnrolError};
use lockstep_model::cluster::Refusal;

use crate::cli::local_cluster::LocalClusterError;

/// An error that ends a command.
#[derive(Debug)]
pub(crate) struct Failure {
    /// The exit code.
    pub(crate) exit: Exit,
    /// The text for the user; empty if it was already printed.
    pub(crate) message: String,
}

impl Failure {
    pub(crate) fn new(exit: Exit, message: impl std::fmt::Display) -> Self {
        Self { exit, message: message.to_string() }
    }

    /// Whether the same request may succeed later, for example after a restart of the controller.
    pub(crate) fn may_pass(&self) -> bool {
        matches!(self.exit, Exit::Unavailable | Exit::Timeout | Exit::TryLater)
    }
}

impl From<ClientError> for Failure {
    fn from(error: ClientError) -> Self {
        let hint = match error {
            ClientError::Unreachable { ref address, .. }
                if *address == default_api().into() && !is_set_up() =>
            {
                "\nThis machine is not in a cluster yet: lockstep cluster create --help"
            }
            ClientError::Unreachable { .. } => {
                "\nStart it: systemctl start lockstep. Its log: journalctl -u lockstep\n\
                 Another controller can be asked with `--api`."
            }
            _ => "",
        };
        Self::new(error.exit(), format!("{error}{hint}"))
    }
}

/// Whether this machine has a configuration, as far as this user can tell.
fn is_set_up() -> bool {
    [DEFAULT_CONFIG, lockstep_daemon::host::founding::COROSYNC_CONF]
        .iter()
        .any(|file| std::fs::exists(file).unwrap_or(true))
}

impl From<EnrolError> for Failure {
    fn from(error: EnrolError) -> Self {
        Self::new(error.exit(), error)
    }
}

impl From<LocalClusterError> for Failure {
    fn from(error: LocalClusterError) -> Self {
        Self::new(error.exit, error.message)
    }
}

impl From<Refusal> for Failure {
    fn from(refusal: Refusal) -> Self {
        let exit = match refusal {
            Refusal::UnknownNode(_) | Refusal::UnknownResource(_) | Refusal::UnknownTicket(_) => {
                Exit::NoSuch
            }
            Refusal::MayRunServices { .. }
            | Refusal::MayBeRenamed { .. }
            | Refusal::NotRenamed { .. } => Exit::NotSafe,
            _ => Exit::BadData,
        };
        Self::new(exit, refusal)
    }
}

/// The result of a command.
pub(crate) type Outcome = Result<(), Failure>;
