//! Orders from controllers to executors, and reports of their results.
//!
//! A controller gives an [`Order`] for an action of a plan. The executor carries it out and answers
//! with a [`Report`]. `docs/internals/protocol.md` describes the sequence, and which messages may be lost or
//! repeated.

pub(crate) mod advice;
mod capacity;
pub mod device;
pub(crate) mod fence_agents;
mod fencing;
mod message;
mod operation;
mod order;
mod outcome;
mod remains;
mod rename;
pub mod tenure;

pub use advice::Advice;
pub use capacity::Capacity;
pub use device::{Ask, Device, Reach, lists};
pub use fence_agents::{may_hide_suspension, switches_machines};
pub(crate) use fencing::EXACT_STATUS;
pub(crate) use fencing::devices_left_off;
pub(crate) use fencing::fencing_devices;
pub use fencing::{Attempt, FENCE, Fencing, IF_LISTED, TARGET, WATCHDOG_AGENT};
pub use fencing::{CUTS_POWER, failed_devices, fencing_device, fencing_report, left_off_report};
pub use message::{ConnectionId, FromExecutor, OrderRefusal, ToExecutor};
pub use operation::SECRET;
pub(crate) use operation::TIMEOUT;
pub(crate) use operation::is_own_parameter;
pub use operation::{AgentName, NoAgentName, Operation};
pub(crate) use order::SWITCHING_OFF;
pub use order::{Order, OrderKey, Report, Work};
pub use outcome::NEVER_ANSWERED;
pub(crate) use outcome::UNKILLABLE;
pub(crate) use outcome::UNRECORDED;
pub(crate) use outcome::shows_absence;
pub use outcome::{Outcome, ResultCode, Status};
pub use remains::{Inventory, MAY_CLEAR, REMAINS, Remains, SENT_AS, SENT_FROM};
pub(crate) use remains::{KnownRole, Roles, Stock};
pub(crate) use remains::{MAY_ADOPT, MAY_FALL_BACK};
pub(crate) use rename::RELEASED;
