//! Changes a machine from Lockstep to Pacemaker.

use std::fs;
use std::io::ErrorKind;
use std::path::{Path, PathBuf};

use lockstep_base::exit::Exit;
use lockstep_daemon::api::client::Client;
use lockstep_daemon::host::config::Config;
use lockstep_engine::parse::Document;
use lockstep_engine::places;
use lockstep_engine::schema::Version;
use lockstep_model::cluster::status;
use lockstep_model::edit::older::to_older;
use lockstep_model::edit::{self, option};

use super::pacemaker::Pacemaker;
use super::system::{MAINTENANCE, System, hand_over, lockstep};
use super::units::{self, BY_LOCKSTEP, BY_PACEMAKER, LOCKSTEP, Orders, PACEMAKER};
use super::{Failure, Outcome, packages, step};
use crate::cli::commands::cluster::members;
use crate::cli::shared::arguments::ConfigFile;
use crate::cli::shared::live::{Live, parse_cib};
use crate::cli::shared::output;
use crate::cli::shared::review::DryRun;

pub(super) fn back(force: bool, dry_run: DryRun) -> Outcome {
    let file = ConfigFile::default();
    let config = file.read()?;
    let pacemaker = Pacemaker::installed().map_err(|Failure { exit, message }| match exit {
        Exit::NotInstalled => {
            Failure::new(exit, format!("{message}\nInstall it first: {}", packages::restoration()))
        }
        _ => Failure::new(exit, message),
    })?;
    let live = lockstep()?;
    if let Some(danger) = members::danger_to_quorum(&live.members()?, &config.node) {
        return Err(Failure::new(Exit::NotSafe, danger));
    }
    dry_run
        .stops_before("start Pacemaker, and end Lockstep here; services run on, in maintenance")?;
    step("Lockstep leaves all services as they are")?;
    live.maintain(true)?;
    let before = live.cib()?;
    if !units::is_active(PACEMAKER[1]) {
        let saved = pacemaker.saved()?;
        let cib = in_words_of(&saved, with_departed_nodes(&live, &saved, before.clone())?, force)?;
        step("Pacemaker starts here, with the configuration as it is now")?;
        pacemaker.save(&cib)?;
    }
    units::begin_overlap()?;
    units::forget(&[LOCKSTEP])?;
    units::start(&PACEMAKER)?;
    step("Pacemaker finds what runs here")?;
    hand_over(&before, &pacemaker, &config.node)?;
    step("Lockstep ends here; services run on")?;
    leave(&config)?;
    Orders::forget();
    units::inherit_here(&BY_LOCKSTEP, &BY_PACEMAKER)?;
    for path in [&file.config, &config.data_dir] {
        set_aside(path)?;
    }
    units::end_overlap()?;
    output::print("When all machines are back:  lockstep migrate finish\n")
}

/// Adds the nodes that have already gone back, with their attributes. They have left Lockstep's configuration during
/// this maintenance, so only the inputs of its plans still have them.
fn with_departed_nodes(
    live: &Live,
    saved: &Document,
    mut cib: Document,
) -> Result<Document, Failure> {
    let mut missing = status::node_names(saved);
    missing.retain(|node| places::node(&cib, node).is_none());
    let history = live.ask(Client::brief_history)?.into_iter().filter(|plan| !plan.input_lost);
    let mut plans = Vec::from_iter(history.map(|plan| plan.transition));
    plans.sort_unstable();
    while let Some(plan) = plans.pop().filter(|_| !missing.is_empty()) {
        let earlier = parse_cib(&live.ask(|client| client.plan_input(plan))?)?;
        let is_in_maintenance = option::all(&earlier).contains(&(MAINTENANCE, "true"));
        let Some(nodes) = edit::section(&cib, "nodes").filter(|_| is_in_maintenance) else { break };
        missing.retain(|node| {
            places::node(&earlier, node)
                .map(|entry| cib.copy_from(&earlier, entry, nodes))
                .is_none()
        });
    }
    Ok(cib)
}

/// The configuration as the Pacemaker that has `saved` another one can read it, and newer than
/// that.
fn in_words_of(saved: &Document, mut cib: Document, force: bool) -> Result<Document, Failure> {
    for node in status::pacemaker::nodes(&cib) {
        status::attributes::set_permanent(&mut cib, &node, status::pacemaker::MARK, None);
    }
    let schema = saved.attr(saved.root(), "validate-with");
    let schema = schema.and_then(Version::from_name).unwrap_or(Version::LATEST);
    let left_out = to_older(&mut cib, schema);
    if !left_out.is_empty() {
        let left_out =
            left_out.iter().map(|one| format!("\n  {}: {}", one.element_text, one.problem));
        let left_out: String = left_out.collect();
        if !force {
            let message = format!("this Pacemaker cannot say (--force leaves it out):{left_out}");
            return Err(Failure::new(Exit::Config, message));
        }
        output::remark(&format!("left out, because this Pacemaker cannot say it:{left_out}"));
    }
    let newer = status::number(saved, "admin_epoch") + 1;
    let root = cib.root();
    cib.set_attr(root, "admin_epoch", &newer.to_string());
    Ok(cib)
}

/// Ends this machine's part in the cluster.
fn leave(config: &Config) -> Outcome {
    if members::is_last(config)? {
        units::stop(&[LOCKSTEP])
    } else {
        members::Leaving::begin(config)?.finish().map(drop)
    }
}

/// Makes room for another cluster, and keeps what this one has left.
fn set_aside(path: &Path) -> Outcome {
    let mut old = path.as_os_str().to_owned();
    old.push(".old");
    let old = PathBuf::from(old);
    let removed = if old.is_dir() { fs::remove_dir_all(&old) } else { fs::remove_file(&old) };
    let removed = removed.or_else(|error| match error.kind() {
        ErrorKind::NotFound => Ok(()),
        _ => Err(error),
    });
    removed
        .and_then(|()| fs::rename(path, &old))
        .map_err(|error| Failure::new(Exit::Io, format!("{}: {error}", path.display())))
}
