//! The data that all passes after `constraint` can read, and questions that several of them share.

pub(crate) mod failures;
pub mod parameters;

use crate::base::time::Timestamp;
use crate::cib::parse::Document;
use crate::plan::config::Config;
use crate::plan::constraint::Constraints;
use crate::plan::state::State;

/// The document with everything derived from it, for all passes after `constraint`.
#[derive(Clone, Copy)]
pub struct World<'a> {
    pub document: &'a Document,
    pub config: &'a Config,
    pub state: &'a State,
    pub constraints: &'a Constraints,
    /// The time of the plan.
    pub now: Timestamp,
}
