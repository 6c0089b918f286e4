//! The report of a run: one self-contained page, and a few lines of text.

pub mod chronicle;
pub mod graph;
pub mod page;
pub mod record;
mod timeline;
