//! Checkers of the safety rules. They examine recorded events, and do no I/O.

pub mod exclusive;
pub mod linearizable;
