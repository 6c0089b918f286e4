//! The parts of a cluster's status as text for people.

pub(crate) mod look;
pub(crate) mod plan;
pub(crate) mod problems;
pub(crate) mod states;
pub(crate) mod tree;
