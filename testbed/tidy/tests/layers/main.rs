//! Checks that the code has the structure in ARCHITECTURE.md, and that links in the documentation
//! work.
//!
//! Each crate has its layers in [`CRATES`], from the ground up. A file may only use modules of its
//! own layer or of an earlier one. To check another crate, add a table. Tests may use everything.

mod calls;
mod circles;
mod docs;
mod tables;
mod uses;

use std::fs;
use std::path::{Path, PathBuf};

use tables::{CRATES, DECIDING};
use uses::Use;

/// The code that does no I/O and reads no clock: the sources of a crate, and a folder in them.
const WITHOUT_IO: [(&str, &str); 2] = [("node/model/src", ""), ("node/daemon/src", "analysis")];
/// The crates through which a module could do I/O.
const IO_CRATES: [&str; 6] =
    ["std", "tokio", "rustix", "hyper", "lockstep_base", "lockstep_consensus"];
/// The beginnings of paths that lead to I/O, or to a clock.
const IO: [&str; 26] = [
    "api::client",
    "api::connections",
    "hyper",
    "lockstep_base::bounded",
    "lockstep_base::clock",
    "lockstep_base::lock",
    "lockstep_base::machine",
    "lockstep_base::private",
    "lockstep_consensus::durable",
    "lockstep_consensus::runtime",
    "lockstep_consensus::sockets",
    "lockstep_consensus::transport",
    "rustix",
    "std::env",
    "std::fs",
    "std::io::stderr",
    "std::io::stdin",
    "std::io::stdout",
    "std::net::Tcp",
    "std::net::Udp",
    "std::os",
    "std::process",
    "std::thread",
    "std::time::Instant",
    "std::time::SystemTime",
    "tokio",
];

/// The layers of one crate.
struct Crate {
    /// Its sources, from the workspace's root.
    sources: &'static str,
    /// Modules from the ground up, each with its purpose. A folder includes everything in it
    /// and has no layer of its own.
    layers: &'static [(&'static str, &'static str)],
}

#[test]
fn each_module_uses_only_what_stands_before_it() {
    let faults: Vec<String> = CRATES.iter().flat_map(Crate::faults).collect();
    assert!(faults.is_empty(), "\n{}\n", faults.join("\n"));
}

#[test]
fn the_folders_of_a_decision_use_only_those_below_them() {
    let (sources, mut faults) = (root().join("node/model/src"), Vec::new());
    for file in files(&sources, "rs") {
        let module = module_of(file.strip_prefix(&sources).expect("a source"));
        if !module.iter().any(|name| is_of_tests(name)) {
            let text = fs::read_to_string(&file).expect("a source can be read");
            let mut used = uses::of(&text, &module);
            used.retain(|it| is_upwards(&module.join("/"), &it.path.join("/")));
            faults.extend(used.iter().map(|it| format!("{}:{}", file.display(), it.line)));
        }
    }
    assert!(
        faults.is_empty(),
        "these use a later folder of {DECIDING:?}:\n{}\n",
        faults.join("\n")
    );
    assert!(is_upwards("cluster/store/patch", "cluster/decide"));
}

/// Whether both modules are in [`DECIDING`], and the second one is in a later folder.
fn is_upwards(from: &str, to: &str) -> bool {
    let place = |module| DECIDING.iter().position(|folder| Path::new(module).starts_with(folder));
    place(from).zip(place(to)).is_some_and(|(from, to)| to > from)
}

#[test]
fn the_model_and_the_analysis_do_no_io() {
    let mut faults = Vec::new();
    for (sources, folder) in WITHOUT_IO {
        let sources = root().join(sources);
        for file in files(&sources.join(folder), "rs") {
            let module = module_of(file.strip_prefix(&sources).expect("a source"));
            if !module.iter().any(|name| is_of_tests(name)) {
                let text = fs::read_to_string(&file).expect("a source can be read");
                faults.extend(
                    io_in(&text, &module).map(|fault| format!("{}:{fault}", file.display())),
                );
            }
        }
    }
    assert!(faults.is_empty(), "have the caller pass in the result:\n{}\n", faults.join("\n"));
}

#[test]
fn io_is_found_however_it_is_imported() {
    let count = |text| io_in(text, &["analysis".into(), "drill".into()]).count();
    assert_eq!(count("use std::{fmt, fs::File};"), 1);
    assert_eq!(count("fn f() { tokio::spawn(g()); std::time::Instant::now(); }"), 2);
    assert_eq!(count("use super::super::api::client; use lockstep_base::clock;"), 2);
    assert_eq!(count("use std::time::Duration; use std::net::SocketAddr; // std::fs"), 0);
}

/// The paths in a source that lead to I/O, each behind its line.
fn io_in(text: &str, module: &[String]) -> impl Iterator<Item = String> {
    let own = uses::of(text, module).into_iter().map(|used| (used.line, used.path));
    let foreign = uses::of_crates(text, &IO_CRATES).into_iter().map(|used| (used.line, used.path));
    own.chain(foreign).filter_map(|(line, path)| {
        let path = path.join("::");
        IO.iter().any(|io| path.starts_with(io)).then(|| format!("{line}: {path}"))
    })
}

#[test]
fn only_the_client_spells_paths_of_the_api() {
    let mut sources = files(&root().join("node/src"), "rs");
    sources.retain(|file| fs::read_to_string(file).expect("a source").contains("\"/v1/"));
    assert!(sources.is_empty(), "add their requests to api/client/requests.rs: {sources:?}");
}

#[test]
fn each_layer_has_its_module() {
    for Crate { sources, layers } in &CRATES {
        for (name, _) in *layers {
            let module = root().join(sources).join(name);
            let exists = module.is_dir() || module.with_extension("rs").is_file();
            assert!(exists, "{sources} has no {name}: take it out of the table");
        }
    }
}

/// The workspace's root.
fn root() -> &'static Path {
    let tidy = Path::new(env!("CARGO_MANIFEST_DIR"));
    tidy.ancestors().nth(2).expect("this package is in the workspace")
}

/// All files below a folder with this ending.
fn files(folder: &Path, ending: &str) -> Vec<PathBuf> {
    let mut found = Vec::new();
    for entry in fs::read_dir(folder).expect("a folder of the workspace") {
        let path = entry.expect("an entry of that folder").path();
        if path.is_dir() {
            found.extend(files(&path, ending));
        } else if path.extension().is_some_and(|extension| extension == ending) {
            found.push(path);
        }
    }
    found.sort();
    found
}

impl Crate {
    /// The place of a module's layer in the table: of the layers that it is in, the innermost.
    fn layer(&self, module: &[String]) -> Option<usize> {
        (1..=module.len()).rev().find_map(|length| {
            let path = module[..length].join("/");
            self.layers.iter().position(|(name, _)| *name == path)
        })
    }

    /// Uses of modules that a file's layer does not allow, for each file.
    fn faults(&self) -> Vec<String> {
        let sources = root().join(self.sources);
        let mut faults = Vec::new();
        for file in files(&sources, "rs") {
            let module = module_of(file.strip_prefix(&sources).expect("a source"));
            // The root of the crate stands above everything.
            if module.is_empty() || module.iter().any(|name| is_of_tests(name)) {
                continue;
            }
            let text = fs::read_to_string(&file).expect("a source can be read");
            for used in uses::of(&text, &module) {
                if let Some(fault) = self.fault(&module, &used) {
                    let place = file.strip_prefix(root()).expect("a source").display();
                    faults.push(format!("{place}:{}: {fault}", used.line));
                }
            }
        }
        faults
    }

    fn fault(&self, module: &[String], used: &Use) -> Option<String> {
        let path = used.path.join("::");
        let Some(own) = self.layer(module) else {
            let module = module.join("/");
            return Some(format!(
                "{module} is in no layer: put it into the table of testbed/tidy/tests/layers"
            ));
        };
        let Some(other) = self.layer(&used.path) else {
            return Some(format!(
                "crate::{path} is in no layer: name things where they are defined, not where lib.rs hands \
                 them on; a new module goes into the table of testbed/tidy/tests/layers"
            ));
        };
        let ((own_name, own_about), (other_name, other_about)) =
            (self.layers[own], self.layers[other]);
        (other > own).then(|| {
            format!(
                "{own_name} ({own_about}) uses crate::{path}, but {other_name} ({other_about}) comes after \
                 it. Have the caller hand over what is needed, or move what both need to a layer before \
                 {own_name}"
            )
        })
    }
}

/// Whether a module of this name is built for tests only; what is in it may use everything.
fn is_of_tests(name: &str) -> bool {
    matches!(name, "tests" | "testing") || name.ends_with("_tests")
}

/// The module that a file is: `plan/act.rs` is `plan`, `act`.
fn module_of(file: &Path) -> Vec<String> {
    let path = file.with_extension("");
    let names = path.iter().map(|name| name.to_string_lossy().into_owned());
    names.filter(|name| !matches!(&**name, "mod" | "lib" | "main")).collect()
}
