//! A manifest is refused with a place, or merged into a cluster. Then neither it nor an export changes the result.
#![no_main]

use libfuzzer_sys::fuzz_target;

fuzz_target!(|bytes: &[u8]| lockstep_node::cli::fuzzing::manifest(bytes));
