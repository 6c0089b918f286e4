//! The command `lockstep-testbed sim` as a program of its own, which builds sooner and has a faster allocator.

use std::process::ExitCode;

use clap::Parser;
use lockstep_sim::cli;

#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

fn main() -> ExitCode {
    cli::run(cli::Args::parse()).unwrap_or_else(|error| {
        eprintln!("lockstep-sim: {error}");
        ExitCode::from(2)
    })
}
