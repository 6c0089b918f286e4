//! The kinds of clusters and faults that a run can have.

use lockstep_consensus::random::Random;

use super::script::Choices;

/// What a run simulates.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Mode {
    /// A cluster with this setup.
    Cluster(Setup),
    /// A cluster whose setup the seed chooses.
    Mixed,
    /// Machines that found a cluster from `corosync.conf`.
    Founding,
    /// A cluster whose operator compares previews with what happens.
    Previews,
    /// A cluster that a pipeline changes with manifests.
    Manifests,
    /// As `Mixed`, but the faults are brief, and each run tests the advice of `status` afterwards.
    Advice,
    /// A cluster in which files are damaged and clocks are wrong, beside the seed's other faults.
    Worn,
    /// As `Mixed`, and machines are half broken in every run.
    Grey,
    /// A cluster whose engine plans random starts, promotions and migrations.
    Hostile,
    /// A cluster whose machines lack the software of some services, and whose operator cleans up.
    Lacking,
    /// A cluster of two programs that decide differently.
    Builds,
}

/// The independent choices for a simulated cluster.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Setup {
    pub size: Size,
    pub fencing: Fencing,
    pub faults: Faults,
    pub operator: Operator,
}

/// The number of machines.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub enum Size {
    /// Three, five or seven controllers.
    #[default]
    Odd,
    /// Two or four controllers, half of which may continue alone.
    Halves,
    /// 200 workers and 5,000 resources.
    Huge,
}

/// How machines are fenced.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub enum Fencing {
    /// Devices cut the power.
    #[default]
    Devices,
    /// Each machine's watchdog resets it.
    Watchdogs,
    /// Machines read pills from shared disks.
    Disks,
}

/// Which faults strike, and when.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub enum Faults {
    /// Any faults, at random times.
    #[default]
    Random,
    /// Any faults, also while something is half done.
    Aimed,
    /// Only faults that must lose no node: short pauses, or cuts of one of two links.
    Harmless,
}

/// What the operator does.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub enum Operator {
    /// Changes the configuration and the members.
    #[default]
    Everyday,
    /// Also stops, starts, removes and fences machines.
    Runbooks,
}

impl Mode {
    /// The setup of a seed's cluster; `None` if the mode has no running cluster.
    pub fn setup(self, seed: u64) -> Option<Setup> {
        match self {
            Self::Cluster(setup) => Some(setup),
            Self::Mixed => Some(Setup::of_seed(seed)),
            Self::Founding => None,
            Self::Previews | Self::Manifests => Some(Setup::default()),
            Self::Worn => Some(Setup::worn(seed)),
            Self::Grey | Self::Hostile | Self::Advice | Self::Builds => Some(Setup::harmful(seed)),
            Self::Lacking => Some(Setup { operator: Operator::Everyday, ..Setup::harmful(seed) }),
        }
    }

    /// Whether runs may go on after the cluster has settled: with an aftermath, or with broken agents.
    pub(super) fn is_mixed(self) -> bool {
        matches!(self, Self::Mixed | Self::Grey)
    }

    /// Whether a finding can be written as a script.
    pub(super) fn has_scripts(self) -> bool {
        !matches!(
            self,
            Self::Founding
                | Self::Previews
                | Self::Manifests
                | Self::Cluster(Setup { size: Size::Huge, .. })
        )
    }

    /// The options that select this mode on the command line, each with a space before it.
    pub fn options(self) -> String {
        let Setup { size, fencing, faults, operator: _ } = match self {
            Self::Cluster(setup) => setup,
            Self::Mixed => return " --mixed".to_owned(),
            Self::Founding => return " --founding".to_owned(),
            Self::Previews => return " --previews".to_owned(),
            Self::Manifests => return " --manifests".to_owned(),
            Self::Advice => return " --advice".to_owned(),
            Self::Worn => return " --worn".to_owned(),
            Self::Grey => return " --grey".to_owned(),
            Self::Hostile => return " --hostile".to_owned(),
            Self::Lacking => return " --lacking".to_owned(),
            Self::Builds => return " --builds".to_owned(),
        };
        let size = match size {
            Size::Odd => "",
            Size::Halves => " --halves",
            Size::Huge => " --huge",
        };
        let fencing = match fencing {
            Fencing::Devices => "",
            Fencing::Watchdogs => " --watchdogs",
            Fencing::Disks => " --disks",
        };
        let faults = match faults {
            Faults::Random => "",
            Faults::Aimed => " --aimed",
            Faults::Harmless => " --harmless",
        };
        [size, fencing, faults].concat()
    }
}

impl Setup {
    pub(super) fn chosen(self, choices: &mut Choices) -> Self {
        Self {
            size: choices.variant("size", self.size, &[Size::Odd, Size::Halves]),
            fencing: choices.variant(
                "fencing",
                self.fencing,
                &[Fencing::Devices, Fencing::Watchdogs, Fencing::Disks],
            ),
            faults: choices.variant(
                "faults",
                self.faults,
                &[Faults::Random, Faults::Aimed, Faults::Harmless],
            ),
            operator: choices.variant(
                "operator",
                self.operator,
                &[Operator::Everyday, Operator::Runbooks],
            ),
        }
    }

    /// Draws any combination, except for huge clusters, which take minutes.
    fn of_seed(seed: u64) -> Self {
        let mut random = Random::new(seed ^ 0x0a11_0de5);
        let size = if random.per_mille(350) { Size::Halves } else { Size::Odd };
        let fencing = match random.below(4) {
            0 => Fencing::Watchdogs,
            1 => Fencing::Disks,
            _ => Fencing::Devices,
        };
        let faults = match random.below(10) {
            0 => Faults::Harmless,
            1..5 => Faults::Aimed,
            _ => Faults::Random,
        };
        // Runbooks lose nodes on purpose.
        let has_runbooks = faults != Faults::Harmless && random.per_mille(600);
        let operator = if has_runbooks { Operator::Runbooks } else { Operator::Everyday };
        Self { size, fencing, faults, operator }
    }

    /// Draws any combination whose faults may lose nodes.
    pub(super) fn harmful(seed: u64) -> Self {
        let setup = Self::of_seed(seed);
        let faults = if setup.faults == Faults::Harmless { Faults::Random } else { setup.faults };
        Self { faults, ..setup }
    }

    /// Draws the fencing, and whether faults are aimed. A log only heals among three voters or more.
    fn worn(seed: u64) -> Self {
        let Self { fencing, faults, .. } = Self::harmful(seed);
        Self { fencing, faults, ..Self::default() }
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    #[test]
    fn the_mixed_mode_draws_every_combination() {
        let setups = (0..1_000).map(Setup::of_seed);
        let drawn: BTreeSet<_> =
            setups.map(|setup| (setup.size, setup.fencing, setup.faults, setup.operator)).collect();
        // Two sizes and three kinds of fencing. Harmless faults have one kind of operator, the other faults two.
        assert_eq!(drawn.len(), 2 * 3 * (1 + 2 * 2));
    }
}
