//! The kinds of actions, and what the end of each kind means for its plan.
//!
//! No `match` here has a default arm, so a new task of the engine does not compile until it has its row.

use lockstep_engine::graph::{GraphAction, GraphActionKind};
use lockstep_engine::task::Task;

use super::action::{interval_ms, meta};
use crate::orders::Outcome;

/// A kind of action.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Kind {
    Probe,
    Start,
    Stop,
    Monitor,
    Promote,
    Demote,
    NotifyBefore,
    NotifyAfter,
    MigrateTo,
    MigrateFrom,
    Reload,
    Fencing,
    /// Another operation of an agent that the configuration names.
    Custom,
    /// Ends a recurring operation.
    Cancel,
    /// Erases a history.
    Delete,
    /// Erases failures.
    Clear,
    Shutdown,
    /// Only orders other actions.
    Ordering,
}

/// The effect of an action on the world.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Effect {
    /// No service changes, so the action can be interrupted and repeated.
    None,
    /// A service may begin to run, or get a higher role.
    Begins,
    /// A service or node ends, and other actions rely on that.
    Ends,
}

/// What follows the end of an action.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Then {
    /// The plan goes on, as after a success.
    GoOn,
    /// The plan goes on. Another one follows, because the engine did not plan for the resulting status.
    PlanAfterwards,
    /// The plan is abandoned, and the next one recovers from the result.
    Recover,
}

/// The meaning of a kind's outcomes.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Row {
    pub effect: Effect,
    /// After the expected result.
    pub success: Then,
    /// After any other exit code, a timeout, a signal, or without an agent.
    pub failure: Then,
}

impl Kind {
    pub(crate) fn of(action: &GraphAction) -> Self {
        match action.to_task() {
            _ if action.kind == GraphActionKind::Pseudo => Self::Ordering,
            Task::Monitor if interval_ms(action) == 0 => Self::Probe,
            Task::Monitor => Self::Monitor,
            Task::Start => Self::Start,
            Task::Stop => Self::Stop,
            Task::Promote => Self::Promote,
            Task::Demote => Self::Demote,
            Task::Notify if meta(action, "notify_type") == Some("post") => Self::NotifyAfter,
            Task::Notify => Self::NotifyBefore,
            Task::MigrateTo => Self::MigrateTo,
            Task::MigrateFrom => Self::MigrateFrom,
            Task::Reload | Task::ReloadAgent => Self::Reload,
            Task::Fence => Self::Fencing,
            Task::Other(_) => Self::Custom,
            Task::Cancel => Self::Cancel,
            Task::Delete | Task::LrmDelete => Self::Delete,
            Task::ClearFailCount => Self::Clear,
            Task::Shutdown => Self::Shutdown,
            Task::Started
            | Task::Stopped
            | Task::Promoted
            | Task::Demoted
            | Task::Notified
            | Task::MaintenanceNodes => Self::Ordering,
        }
    }

    /// Whether an action is safe before its inputs, and the next plan then does without it.
    pub(crate) const fn may_come_first(self) -> bool {
        match self {
            Self::Probe | Self::Cancel | Self::Clear => true,
            // Each plan has these again.
            Self::NotifyBefore | Self::NotifyAfter | Self::Ordering => false,
            // These rely on the action before them.
            Self::Monitor | Self::Delete => false,
            Self::Start | Self::Promote | Self::MigrateFrom | Self::Reload | Self::Custom => false,
            Self::Stop | Self::Demote | Self::MigrateTo | Self::Fencing | Self::Shutdown => false,
        }
    }

    pub(crate) const fn row(self) -> Row {
        use Then::{GoOn, PlanAfterwards, Recover};
        let (effect, success, failure) = match self {
            Self::Probe | Self::Monitor | Self::Cancel | Self::Ordering => {
                (Effect::None, GoOn, Recover)
            }
            // The next plan would send the same notification, so a failure would block the recovery for ever.
            Self::NotifyBefore | Self::NotifyAfter => (Effect::None, GoOn, GoOn),
            Self::Delete | Self::Clear => (Effect::None, PlanAfterwards, Recover),
            Self::Start | Self::Promote | Self::MigrateFrom | Self::Reload | Self::Custom => {
                (Effect::Begins, GoOn, Recover)
            }
            Self::Stop | Self::Demote | Self::MigrateTo | Self::Fencing | Self::Shutdown => {
                (Effect::Ends, GoOn, Recover)
            }
        };
        Row { effect, success, failure }
    }
}

/// What follows a result. An action whose outcome is unknown may not have run, so it is planned again.
pub(in crate::cluster) fn then(action: &GraphAction, outcome: &Outcome, expected: bool) -> Then {
    let row = Kind::of(action).row();
    if expected {
        row.success
    } else if !outcome.is_interrupted() {
        row.failure
    } else {
        Then::Recover
    }
}

#[cfg(test)]
mod tests {
    use super::Kind;

    /// Lists the names of kinds in the testbed's table. The `match` does not compile unless each kind is there.
    macro_rules! names {
        ($($($kind:ident)|+ => $name:expr,)*) => {{
            let _ = |kind: Kind| match kind { $($(Kind::$kind)|+ => (),)* };
            [$($name),*]
        }};
    }

    #[test]
    fn the_outcomes_of_each_kind_were_recorded_on_pacemaker() {
        let names = names! {
            Probe => Some("probe"),
            Start => Some("start"),
            Stop => Some("stop"),
            Monitor => Some("monitor"),
            Promote => Some("promote"),
            Demote => Some("demote"),
            NotifyBefore => Some("notify-before"),
            NotifyAfter => Some("notify-after"),
            MigrateTo => Some("migrate-to"),
            MigrateFrom => Some("migrate-from"),
            Reload => Some("reload"),
            Fencing => Some("fencing"),
            // Plans contain it only as a recurring operation, which is treated like a monitor.
            Custom => Some("monitor"),
            // No agent is called.
            Cancel | Delete | Clear | Shutdown | Ordering => None,
        };
        let path = concat!(env!("CARGO_MANIFEST_DIR"), "/../../testbed/stories/outcomes.recorded");
        let recorded = std::fs::read_to_string(path).unwrap();
        for name in names.into_iter().flatten() {
            assert!(recorded.lines().any(|row| row.split(' ').next() == Some(name)), "{name}");
        }
    }
}
