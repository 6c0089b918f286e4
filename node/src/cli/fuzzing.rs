//! The ways by which fuzz targets reach code that is not public. Only `cargo fuzz` compiles this.

use std::ffi::OsString;
use std::path::Path;
use std::process::ExitCode;
use std::sync::Arc;

use clap::Parser;
use lockstep_base::codec;
use lockstep_consensus::tls::port::Connections;
use lockstep_daemon::analysis::incident::{Incident, PastPlan};
use lockstep_daemon::analysis::redact::Secrets;
use lockstep_daemon::api::types::{DrillConditions, SavedPlanText};
use lockstep_daemon::host::config::Config;
use lockstep_daemon::host::config::network::NetworkSettings;
use lockstep_daemon::host::fabric::address_book::AddressBook;
use lockstep_daemon::host::settings::sysconfig::Sysconfig;
use lockstep_daemon::host::stock_sbd;
use lockstep_daemon::server::report::Part;
use lockstep_daemon::server::{daemon, qdevice};
use lockstep_engine::parse::Document;
use lockstep_model::policy::Engine;

use super::commands::simulate;
use super::shared::cib_file::{self, Source};
pub use super::tools::refusal_of_tool;
use super::{Cli, Command, mistyped};

/// Runs a command or a tool, whose name comes first.
pub fn run(arguments: Vec<OsString>) -> ExitCode {
    super::run(arguments, Arc::new(Engine))
}

/// Parses a command line in every way, without running it. Returns whether the fast parser agrees with the full one.
pub fn parsers_agree(arguments: &[OsString]) -> bool {
    let full = Cli::try_parse_from(arguments).or_else(|error| mistyped::parse(arguments, error));
    simulate::plain(arguments).is_none_or(
        |fast| matches!(full, Ok(Cli { command: Command::Simulate(full), .. }) if *full == fast),
    )
}

/// The name under which a frame from another controller gets into a report, if it does.
pub fn part_of_report(frame: &[u8]) -> Option<String> {
    codec::decode(frame).ok().filter(Part::is_in_place).map(|part| part.name)
}

/// The XML in a file, which may have another encoding.
pub fn xml_in(file: &Path) -> std::io::Result<Vec<u8>> {
    cib_file::bytes(&Source::file(file))
}

/// Panics if a manifest breaks the claim about all of them.
pub fn manifest(bytes: &[u8]) {
    lockstep_daemon::manifest::claim::holds_for(bytes);
}

/// What a report has of a CIB, and of a log.
pub fn reported(cib: &str, log: &str) -> [String; 2] {
    let mut secrets = Secrets::default();
    [secrets.take_out_of_cib(cib), secrets.take_out(log)]
}

/// The file of an incident with this one plan.
pub fn incident(entry: SavedPlanText, cib: Document) -> Option<Vec<u8>> {
    let past = vec![PastPlan { entry, cib, actions: Vec::new() }];
    Incident::new("fuzz", DrillConditions::default(), past, Secrets::default())
        .ok()?
        .to_bytes()
        .ok()
}

/// The disks and the watchdog's timeout in sbd's sysconfig file.
pub fn sbd_settings(text: &str) -> (Vec<String>, Option<u64>) {
    let settings = stock_sbd::Settings::of(&Sysconfig::of_text(text));
    (settings.paths, settings.watchdog_timeout_ms)
}

/// The number of links in the `lockstep.network.toml` beside a configuration file.
pub fn links(config: &Path) -> Result<usize, String> {
    NetworkSettings::read(config).map(|read| read.links.len()).map_err(|error| error.to_string())
}

/// The number of controllers in the `links.json` of a folder.
pub fn address_book(folder: &Path) -> usize {
    AddressBook::open(folder).routes.addresses().len()
}

/// Whether a controller takes the data folder of this configuration for its own.
pub fn owns_folder(config: &Config, controller: u64) -> bool {
    daemon::identity::check(config, controller).is_ok()
}

/// Answers clusters as the host of a quorum device, whose only place for a witness is this folder.
pub async fn quorum_device(connections: Connections, folder: &Path) {
    qdevice::server::serve_in(connections, folder).await;
}
