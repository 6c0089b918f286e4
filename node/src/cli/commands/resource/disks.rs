//! `fence create --disk`: prepares shared disks, and waits until the nodes watch them.

use std::collections::BTreeSet;
use std::fmt::Display;

use lockstep_base::exit::Exit;
use lockstep_daemon::analysis::problems::disks::{DiskState, of_nodes};
use lockstep_daemon::host::block_device::BlockDevice;
use lockstep_engine::explain::quoted;
use lockstep_engine::parse::Document;
use lockstep_model::cluster::status;
use lockstep_model::sbd::{self, Disk, DiskError, Header, Trouble};
use ring::rand::{SystemRandom, generate};

use crate::cli::shared::failure::{Failure, Outcome};
use crate::cli::shared::live::Live;
use crate::cli::shared::output;
use crate::cli::shared::then::ChangeArgs;

/// The default timeout of watchdogs in seconds, as in `sbd`.
const WATCHDOG_S: u32 = 5;

// The shared disks of a new fence device.
#[derive(Debug, clap::Args)]
pub(super) struct DiskArgs {
    /// Fence through this shared disk (SBD); give up to three. A blank disk is formatted
    #[arg(long = "disk", value_name = "DEVICE", value_parser = path)]
    pub(super) disks: Vec<String>,
    /// Format blank disks with this timeout for the nodes' watchdogs (default: 5)
    #[arg(long, value_name = "SECONDS", requires = "disks", value_parser = clap::value_parser!(u32).range(5..=600))]
    watchdog_timeout: Option<u32>,
}

fn path(text: &str) -> Result<String, &'static str> {
    let is_fit = text.starts_with('/') && !text.contains([',', ';']);
    is_fit
        .then(|| text.to_owned())
        .ok_or("name one disk by its full path, and repeat --disk for more")
}

impl DiskArgs {
    /// Formats the blank disks, and gives each name a slot. Nothing is written unless all disks are usable.
    pub(super) fn prepare(&self, names: &[String]) -> Outcome {
        let distinct: BTreeSet<_> = self
            .disks
            .iter()
            .map(|path| std::fs::canonicalize(path).unwrap_or(path.into()))
            .collect();
        if self.disks.len() > sbd::MAX_DISKS || distinct.len() < self.disks.len() {
            return Err(Failure::new(Exit::Usage, "--disk takes up to three different disks"));
        }
        let blanks: Vec<_> =
            self.disks.iter().map(|path| self.inspect(path)).collect::<Result<_, _>>()?;
        for (path, blank) in self.disks.iter().zip(blanks) {
            if let Some(device) = blank {
                Disk::create(device, self.new_header()?).map_err(|error| unusable(path, error))?;
                output::remark(&format!("{path} is formatted"));
            }
            allocate(path, names).map_err(|error| unusable(path, error))?;
        }
        Ok(())
    }

    /// Returns the device if it has to be formatted.
    fn inspect(&self, path: &str) -> Result<Option<BlockDevice>, Failure> {
        let device = BlockDevice::open(path).map_err(|error| unusable(path, error))?;
        let contents = match Disk::open(device).map(|disk| disk.header().watchdog_s) {
            Ok(has) if self.watchdog_timeout.is_none_or(|wanted| wanted == has) => return Ok(None),
            Ok(has) => format!("is already formatted, with a watchdog timeout of {has} s"),
            Err(DiskError::NoHeader) => {
                let device =
                    BlockDevice::open_unused(path).map_err(|error| unusable(path, error))?;
                if Disk::is_blank(&device).map_err(|error| unusable(path, error))? {
                    return Ok(Some(device));
                }
                "contains data".to_owned()
            }
            Err(error) => return Err(unusable(path, error)),
        };
        let word = quoted(path);
        let message = format!(
            "{path} {contents}. If no machine needs it, erase it, and try again: \
             blkdiscard --force --zeroout --length 2M {word}"
        );
        Err(Failure::new(Exit::NotSafe, message))
    }

    fn new_header(&self) -> Result<Header, Failure> {
        let random = generate::<[u8; 16]>(&SystemRandom::new())
            .map_err(|_| Failure::new(Exit::OsError, "the system provides no random numbers"))?;
        let watchdog_s = self.watchdog_timeout.unwrap_or(WATCHDOG_S);
        Ok(Header { uuid: random.expose(), watchdog_s, msgwait_s: 2 * watchdog_s })
    }
}

fn allocate(path: &str, names: &[String]) -> Result<(), DiskError> {
    let mut disk = Disk::open(BlockDevice::open(path)?)?;
    for name in names {
        if disk.find(name)?.is_none() {
            disk.allocate(name)?;
        }
    }
    Ok(())
}

fn unusable(path: &str, reason: impl Display) -> Failure {
    Failure::new(Exit::Io, format!("cannot use {path} as a shared disk: {reason}"))
}

/// Waits until those of the nodes that are online watch the disks. Fails if one of them cannot.
pub(super) fn wait_for_watchers(live: &Live, then: &ChangeArgs, nodes: &[String]) -> Outcome {
    let is_online = |cib: &Document, node: &str| status::member_since(cib, node).is_some();
    let has_answered = |cib: &Document, node: &str| {
        let DiskState { is_watching, trouble } = DiskState::of(cib, node);
        is_watching || !matches!(trouble, None | Some(Trouble::DaemonEnabled))
    };
    let waited = live.until(0, &then.waiting.patience, true, |_| {
        live.cib().is_ok_and(|cib| {
            nodes.iter().all(|node| !is_online(&cib, node) || has_answered(&cib, node))
        })
    });
    let cib = live.cib()?;
    let online = nodes.iter().map(String::as_str).filter(|node| is_online(&cib, node));
    match of_nodes(&cib, online).into_iter().next() {
        Some(problem) => {
            let message = format!("{}\n{}", problem.text, problem.help.unwrap_or_default());
            Err(Failure::new(Exit::Unavailable, message))
        }
        None => waited.map(drop),
    }
}
