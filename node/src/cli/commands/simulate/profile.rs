//! Times planning for a folder of CIBs, like `crm_simulate --profile`.

use std::fs;
use std::path::{Path, PathBuf};

use lockstep_base::clock::Clock;
use lockstep_base::exit::Exit;
use lockstep_base::suffix::has_suffix;
use lockstep_engine::{Cluster, schema};

use crate::cli::shared::cib_file::{self, Source};
use crate::cli::shared::failure::{Failure, Outcome};
use crate::cli::shared::output;

/// Plans `repeat` times for every `.xml` file of a folder, and prints how long that took. Skips
/// invalid CIBs, as Pacemaker does.
pub(super) fn run(directory: &Path, repeat: u32) -> Outcome {
    let refused = |error| Failure::new(Exit::NoSuch, format!("{}: {error}", directory.display()));
    let mut files: Vec<PathBuf> = fs::read_dir(directory)
        .map_err(refused)?
        .flatten()
        .map(|entry| entry.path())
        .filter(|path| has_suffix(path, "xml"))
        .filter(|path| path.file_name().is_some_and(|name| !starts_with_dot(name)))
        .collect();
    files.sort();
    output::print("Timings:\n")?;
    for file in files {
        if let Some(took_ms) = time(&file, repeat) {
            let (seconds, hundredths) = (took_ms / 1000, took_ms % 1000 / 10);
            let name = file.display();
            output::print(&format!("  * Testing {name} ... {seconds}.{hundredths:02} secs\n"))?;
        }
    }
    Ok(())
}

fn starts_with_dot(name: &std::ffi::OsStr) -> bool {
    name.as_encoded_bytes().starts_with(b".")
}

/// Time that planning takes, in milliseconds; `None` if the CIB cannot be planned for.
fn time(file: &Path, repeat: u32) -> Option<u64> {
    let mut cib = cib_file::read(&Source::file(file)).ok()?;
    schema::upgrade(&mut cib).ok()?;
    let watch = Clock::start();
    let now = watch.local();
    let start_ms = watch.monotonic_ms();
    for _ in 0..repeat {
        let cluster = Cluster::read(&cib, now).ok()?;
        std::hint::black_box(cluster.plan(&cib, now));
    }
    Some(watch.monotonic_ms().saturating_sub(start_ms))
}
