//! Compares the engine's decisions with Pacemaker's on random clusters, and minimises differences.
//!
//! A run has a seed. Each case has its own random sequence, which follows from the seed and the
//! case's number, so that it can be repeated alone.
//!
//! - [`tree`] is the edited form of a CIB;
//! - [`generate`] creates clusters, [`mutate`] disturbs them and existing CIBs;
//! - [`planner`] asks Pacemaker and the engine, [`normalise`] and [`compare`] find differences;
//! - [`coverage`] counts the features of the clusters;
//! - [`exceptions`] names differences in which Pacemaker is wrong;
//! - [`known`] avoids asking Pacemaker again after a change of the engine;
//! - [`shrink`] minimises a case, and [`run`] combines all of this for many cases.

pub mod case;
pub mod compare;
pub mod coverage;
pub mod exceptions;
pub mod generate;
pub mod known;
mod life;
pub mod mutate;
pub mod normalise;
pub mod planner;
pub mod run;
pub mod shrink;
pub mod tree;

#[cfg(test)]
mod tests;
