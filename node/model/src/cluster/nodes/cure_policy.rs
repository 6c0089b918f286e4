//! The cluster option with which an operator has the cures only warn.

use lockstep_engine::parse::Document;

use crate::cluster::status;

/// Whether the cluster avoids half-broken nodes and slows down failing services, or only names them.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum CurePolicy {
    Act,
    Warn,
}

impl CurePolicy {
    pub const OPTION: &str = "cure-policy";

    pub fn of(cib: &Document) -> Self {
        let value = status::option(cib, Self::OPTION);
        if value.is_some_and(|it| it.eq_ignore_ascii_case("warn")) { Self::Warn } else { Self::Act }
    }
}
