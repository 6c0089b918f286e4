//! What an operator has agreed to in advance.

// Whether to apply a change that causes errors.
#[derive(Clone, Copy, Debug, clap::Args)]
pub(crate) struct Force {
    /// Apply the change even if it causes an error or a fencing, or reduces the reserve
    #[arg(long)]
    pub(crate) force: bool,
}

// The argument of routine commands, which are only refused if they cause a fencing.
#[derive(Clone, Copy, Debug, clap::Args)]
pub(crate) struct ForceFencing {
    /// Apply the change even if it causes a fencing
    #[arg(long)]
    force: bool,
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
    /// Fencings that the change causes.
    pub(crate) fencings: bool,
}

impl Consent {
    /// For Pacemaker's tools, and for commands that only use the review for their dry run.
    pub(crate) const NEVER_REFUSED: Self = Self::routine(true);

    /// For commands that are only refused if they cause a fencing.
    pub(crate) const fn routine(force: bool) -> Self {
        Self { errors: true, reserve: true, outages: false, fencings: force }
    }

    pub(crate) fn is_routine(self) -> bool {
        self == Self::routine(self.fencings)
    }

    pub(crate) fn to_all(force: bool) -> Self {
        Self { errors: force, reserve: force, outages: force, fencings: force }
    }
}

impl From<Force> for Consent {
    fn from(Force { force }: Force) -> Self {
        Self::to_all(force)
    }
}

impl From<ForceFencing> for Consent {
    fn from(ForceFencing { force }: ForceFencing) -> Self {
        Self::routine(force)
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
