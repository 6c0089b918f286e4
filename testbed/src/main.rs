//! The testbed's command line.

/// The commands, one file each.
mod cli {
    pub(crate) mod audit;
    pub(crate) mod bench;
    pub(crate) mod bench_cluster;
    pub(crate) mod determinism;
    pub(crate) mod differential;
    pub(crate) mod guide;
    pub(crate) mod kill_controllers;
    pub(crate) mod scenario;
}

use std::io;
use std::path::Path;
use std::process::ExitCode;

use clap::Parser;
use lockstep_node::cli::local_cluster;
use lockstep_testbed::bench::{engine, process};
use lockstep_testbed::live::hosts::{init, power};
use lockstep_testbed::live::plants;

/// Scenarios, faults and checkers for Lockstep.
#[derive(Debug, Parser)]
#[command(name = "lockstep-testbed", version)]
struct Cli {
    #[command(subcommand)]
    command: Command,
}

#[derive(Debug, clap::Subcommand)]
enum Command {
    Audit(cli::audit::Args),
    Bench(cli::bench::Args),
    #[command(hide = true)]
    BenchMember(cli::bench_cluster::MemberArgs),
    Determinism(cli::determinism::Args),
    Differential(cli::differential::Args),
    Guide(cli::guide::Args),
    KillControllers(cli::kill_controllers::Args),
    Sim(lockstep_sim::cli::Args),
    /// List all scenarios
    List,
    Plants(cli::scenario::PlantsArgs),
    Report(cli::scenario::ReportArgs),
    Run(cli::scenario::RunArgs),
    Soak(cli::scenario::SoakArgs),
}

fn main() -> ExitCode {
    // The testbed starts this program again: so both are always of the same build.
    let mut args = std::env::args();
    let called = args.next().unwrap_or_default();
    let name = Path::new(&called).file_name().unwrap_or_default();
    if !name.to_string_lossy().starts_with(env!("CARGO_PKG_NAME")) {
        // `lockstep` on a host of the testbed, or one of the tools that agents call.
        return plants::main();
    }
    let command = args.next().unwrap_or_default();
    let done = match command.as_str() {
        engine::SIMULATE => return lockstep_node::cli::main(),
        engine::PARSE => engine::parse_only(args),
        process::COMMAND => process::run_measured(args),
        init::COMMAND => init::run(args),
        power::COMMAND => return power::agent(),
        command if local_cluster::COMMANDS.contains(&command) => return lockstep_node::cli::main(),
        _ => run(Cli::parse()),
    };
    done.unwrap_or_else(|error| {
        eprintln!("lockstep-testbed: {error}");
        ExitCode::from(2)
    })
}

fn run(cli: Cli) -> io::Result<ExitCode> {
    match cli.command {
        Command::Audit(args) => cli::audit::run(&args),
        Command::Bench(args) => cli::bench::run(args),
        Command::BenchMember(args) => cli::bench_cluster::run_member(args),
        Command::Determinism(args) => cli::determinism::run(&args),
        Command::Differential(args) => cli::differential::run(args),
        Command::Guide(args) => cli::guide::run(&args),
        Command::KillControllers(args) => cli::kill_controllers::run(args),
        Command::Sim(args) => lockstep_sim::cli::run(args),
        Command::List => Ok(cli::scenario::list()),
        Command::Plants(args) => cli::scenario::plants(&args),
        Command::Report(args) => cli::scenario::report(&args),
        Command::Soak(args) => cli::scenario::soak(&args),
        Command::Run(args) => cli::scenario::run(&args),
    }
}
