//! What several commands and tools have in common.

pub(crate) mod agents;
pub(crate) mod arguments;
pub(crate) mod cib_file;
pub(crate) mod confirm;
pub(crate) mod consent;
pub(crate) mod date;
pub(crate) mod failure;
pub(crate) mod gate;
pub(crate) mod goal;
pub(crate) mod live;
pub(crate) mod logging;
pub(crate) mod lookup;
pub(crate) mod manifest_file;
pub(crate) mod notes;
pub(crate) mod operate;
pub(crate) mod output;
pub(crate) mod process;
pub(crate) mod progress;
pub(crate) mod rename;
pub(crate) mod review;
pub(crate) mod revise;
pub(crate) mod status_text;
pub(crate) mod then;
pub(crate) mod unit;
pub(crate) mod versions;
pub(crate) mod wait;
