//! Measures what a running cluster costs as it grows.
//!
//! Three controllers and any number of workers run as processes on this machine, with real disks and mutual TLS.
//! Stand-ins replace the agents, and record when they are called. Each cluster goes through the same story: all
//! resources are started, the cluster rests, single resources are disabled, and a worker is lost. An installed Pacemaker
//! can be taken through that story, too.

mod calls;
mod cib;
mod lockstep;
mod pacemaker;
mod story;
mod subject;
mod usage;

use std::io;
use std::path::PathBuf;
use std::str::FromStr;
use std::time::Duration;

use super::program;
use lockstep::Lockstep;
use pacemaker::Pacemaker;
use story::Story;

/// What to measure.
#[derive(Clone, Debug)]
pub struct LiveSettings {
    pub sizes: Vec<Size>,
    /// The sizes in which the installed Pacemaker is measured.
    pub pacemaker: Vec<Size>,
    /// The `lockstep` to measure; without it the one beside this program.
    pub program: Option<PathBuf>,
    /// The clusters keep their files below this folder.
    pub folder: PathBuf,
    /// The time for which a cluster at rest is watched.
    pub rest: Duration,
    /// The timer `silence_ms` of all machines. Heartbeats are four times as frequent.
    pub silence_ms: u64,
}

/// The size of a cluster.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Size {
    resources: usize,
    workers: usize,
}

impl FromStr for Size {
    type Err = &'static str;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        let size = text.split_once('x').and_then(|(resources, workers)| {
            Some(Self { resources: resources.parse().ok()?, workers: workers.parse().ok()? })
        });
        let is_possible =
            |size: &Self| size.workers >= 2 && size.resources >= 2 * story::DISABLED + size.workers;
        size.filter(is_possible).ok_or(
            "use RESOURCESxWORKERS, with at least 2 workers and 10 more resources than workers",
        )
    }
}

/// The program that manages a cluster.
#[derive(Clone, Copy, Debug)]
enum Manager {
    Lockstep,
    Pacemaker,
}

/// The name of a row, and its value for one cluster.
type Cell = (&'static str, String);

/// Measures each size, and reports a table with one column for each.
///
/// # Errors
/// If a cluster cannot be started, or its story was not finished.
pub fn run(settings: &LiveSettings, say: &dyn Fn(&str)) -> io::Result<()> {
    let (program, name) = program::choose(settings.program.as_deref())?;
    say(&format!("measuring {name}"));
    if !settings.pacemaker.is_empty() {
        say(&format!("and {}", pacemaker::version()?));
    }
    let runtime = crate::base::runtime::runtime(1)?;
    let own = settings.sizes.iter().map(|size| (Manager::Lockstep, *size));
    let peers = settings.pacemaker.iter().map(|size| (Manager::Pacemaker, *size));
    let mut columns = Vec::new();
    let mut failure = None;
    for (manager, size) in own.chain(peers) {
        let folder =
            tempfile::Builder::new().prefix(".lockstep-bench-").tempdir_in(&settings.folder)?;
        let title = format!("{manager:?}, {} × {}", size.resources, size.workers);
        let mut cells = vec![("resources × workers", title.clone())];
        let mut record = |row, value: String| {
            say(&format!("{title}: {row}: {value}"));
            cells.push((row, value));
        };
        let LiveSettings { rest, silence_ms, .. } = *settings;
        let told = match manager {
            Manager::Lockstep => {
                let mut cluster = Lockstep::start(folder.path(), size, &program, silence_ms)?;
                let told = runtime.block_on(Story::new(&mut cluster, size).tell(rest, &mut record));
                runtime.block_on(cluster.stop());
                told
            }
            Manager::Pacemaker => {
                let mut cluster = Pacemaker::start(folder.path(), size, &program, silence_ms)?;
                runtime.block_on(Story::new(&mut cluster, size).tell(rest, &mut record))
            }
        };
        if let Err(error) = told {
            say(&format!("{error}; the logs are in {}", folder.keep().display()));
            failure = Some(error);
        }
        columns.push(cells);
    }
    say(&table(&columns));
    failure.map_or(Ok(()), Err)
}

/// A table in Markdown. The column of an unfinished story lacks its last cells.
fn table(columns: &[Vec<Cell>]) -> String {
    let longest = columns.iter().max_by_key(|cells| cells.len());
    let mut text = String::new();
    for (at, (name, _)) in longest.into_iter().flatten().enumerate() {
        let values = columns.iter().map(|cells| cells.get(at).map_or("", |(_, value)| value));
        text += &format!("\n| {name} | {} |", values.collect::<Vec<_>>().join(" | "));
        if at == 0 {
            text += &format!("\n|---|{}", "---|".repeat(columns.len()));
        }
    }
    text
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_size_has_enough_resources_for_the_story() {
        assert_eq!("600x15".parse(), Ok(Size { resources: 600, workers: 15 }));
        for wrong in ["600", "600x", "x15", "600x1", "20x15"] {
            assert!(wrong.parse::<Size>().is_err(), "{wrong}");
        }
    }

    #[test]
    fn an_unfinished_story_leaves_its_cells_empty() {
        let cell = |name, value: &str| (name, value.to_owned());
        let columns = [vec![cell("size", "2")], vec![cell("size", "4"), cell("time", "1 s")]];
        assert_eq!(table(&columns), "\n| size | 2 | 4 |\n|---|---|---|\n| time |  | 1 s |");
    }
}
