//! The capacity and load of a machine.

use serde::{Deserialize, Serialize};

/// The capacity and the load of a machine.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Capacity {
    /// Number of processors.
    pub cores: u32,
    /// Load average over one minute, in hundredths. `None` at first: a machine that has just
    /// started is always busy.
    pub load_percent: Option<u32>,
}
