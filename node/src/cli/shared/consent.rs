//! What an operator has agreed to in advance.

// Whether to apply a change that causes errors.
#[derive(Clone, Copy, Debug, clap::Args)]
pub(crate) struct Force {
    /// Apply the change even if it causes an error, or reduces the reserve
    #[arg(long)]
    pub(crate) force: bool,
}

/// What the operator accepts in advance.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Consent {
    /// New errors in the configuration.
    pub(crate) errors: bool,
    /// A reduced reserve, in spite of `drill-policy`.
    pub(crate) reserve: bool,
    /// Services that stay down without being named.
    pub(crate) outages: bool,
}

impl Consent {
    /// For commands without `--force`, which are never refused.
    pub(crate) const ROUTINE: Self = Self { errors: true, reserve: true, outages: false };

    pub(crate) fn to_all(force: bool) -> Self {
        Self { errors: force, reserve: force, outages: force }
    }
}

impl From<Force> for Consent {
    fn from(Force { force }: Force) -> Self {
        Self::to_all(force)
    }
}

/// What happens before a change.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Review {
    /// The operator has agreed, or uses one of Pacemaker's tools.
    Agreed,
    Ask,
    DryRun {
        json: bool,
    },
}
