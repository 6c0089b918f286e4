//! Alerts: runs the programs that `alerts` in the configuration names when something happens.
//!
//! They are called like Pacemaker's, with `CRM_alert_*` in their environment. Each controller
//! reports the events of its own node.

mod agents;
mod notice;
mod recipients;
#[cfg(test)]
mod tests;

pub(crate) use agents::Agents;
pub(crate) use notice::{Notice, Teller};
pub(crate) use recipients::{Recipient, recipients};
