//! Records the commit for `--version`, and links the C library and the unwinder into the program, where they can be had.
//!
//! To find, map, relocate and bind shared libraries takes a third of the time in which `lockstep`
//! starts, and agents call it many times. What is linked in also runs whatever C library a host
//! has, and keeps running while that is upgraded (`docs/internals/decisions/0010`). Where an archive is
//! missing, the shared library is linked as usual.
//!
//! Only the program itself: what else is made of this package (tests, the testbed) gets no more
//! than the unwinder, so that a library can still be loaded in front of it.

#![expect(
    clippy::disallowed_methods,
    reason = "cargo tells build scripts everything in the environment"
)]

use std::path::Path;
use std::process::Command;
use std::{env, fs, io};

/// Libraries that the standard library links on Linux with glibc, beside the unwinder.
const LIBRARIES: [&str; 6] = ["util", "rt", "pthread", "m", "dl", "c"];

/// `git archive` writes the commit here, because `.gitattributes` marks this file.
const ARCHIVED_COMMIT: &str = "$Format:%H$";

fn main() -> io::Result<()> {
    println!("cargo:rerun-if-changed=build.rs");
    let commit = commit().unwrap_or_else(|| "unknown".to_owned());
    // Git's own abbreviation depends on the clone.
    println!("cargo:rustc-env=LOCKSTEP_BUILT_FROM={commit:.8}");
    link_statically()
}

/// The commit of the sources. `LOCKSTEP_COMMIT` overrides it, and spares the build after each commit.
fn commit() -> Option<String> {
    println!("cargo:rerun-if-env-changed=LOCKSTEP_COMMIT");
    let given = env::var("LOCKSTEP_COMMIT").ok().filter(|commit| !commit.is_empty());
    let archived = || (!ARCHIVED_COMMIT.starts_with('$')).then(|| ARCHIVED_COMMIT.to_owned());
    given.or_else(archived).or_else(checked_out_commit)
}

/// Asks git for the commit, and has Cargo watch the files that change with it.
fn checked_out_commit() -> Option<String> {
    // A copy of the sources may lie in a folder of an unrelated repository.
    git(&["ls-files", "--error-unmatch", "build.rs"])?;
    let branch = git(&["symbolic-ref", "--quiet", "HEAD"]);
    // A packed branch has no file, so only the log shows its next commit.
    for name in ["HEAD", "logs/HEAD"].into_iter().chain(branch.as_deref()) {
        let path = git(&["rev-parse", "--git-path", name])?;
        // A missing file would count as changed in every build.
        if Path::new(&path).exists() {
            println!("cargo:rerun-if-changed={path}");
        }
    }
    git(&["rev-parse", "HEAD"])
}

fn git(arguments: &[&str]) -> Option<String> {
    let output = Command::new("git").args(arguments).output().ok()?;
    output.status.success().then(|| String::from_utf8_lossy(&output.stdout).trim().to_owned())
}

fn link_statically() -> io::Result<()> {
    println!("cargo:rerun-if-env-changed=LOCKSTEP_LINK");
    let target = |what: &str| env::var(format!("CARGO_CFG_TARGET_{what}")).unwrap_or_default();
    // Only for the machine itself: another one's compiler is not known here.
    let native = env::var("HOST") == env::var("TARGET");
    let how = env::var("LOCKSTEP_LINK").unwrap_or_default();
    if how == "shared" || !native || target("OS") != "linux" || target("ENV") != "gnu" {
        return Ok(());
    }
    let Some(unwinder) = archive("gcc_eh") else {
        return Ok(());
    };
    println!("cargo:rustc-link-lib=static:-bundle=gcc_eh");
    let found = LIBRARIES.map(|name| Some((name, archive(name)?)));
    let found: Option<Vec<_>> = found.into_iter().collect();
    if let (Some(mut found), Some(gcc)) = (found, archive("gcc")) {
        found.push(("gcc_s", unwinder.clone()));
        link_in(&found, &unwinder, &gcc)?;
        let addresses: &[_] = match how.as_str() {
            "pie" => &["-static-pie"],
            // After what rustc asks for, so it counts.
            _ => &["-static", "-no-pie"],
        };
        for argument in addresses {
            println!("cargo:rustc-link-arg-bin=lockstep={argument}");
        }
        // For the test that looks at what came of it.
        println!("cargo:rustc-env=LOCKSTEP_LINKED_IN={how}");
    }
    Ok(())
}

/// The path of a library's archive, from the C compiler, which links Rust programs: it answers with
/// the full path, or with the bare name if there is none.
fn archive(name: &str) -> Option<String> {
    let asked = Command::new("cc").arg(format!("-print-file-name=lib{name}.a")).output().ok()?;
    let path = String::from_utf8(asked.stdout).ok()?.trim().to_owned();
    path.contains('/').then_some(path)
}

/// Makes a folder that is searched for libraries first, in which there are archives only. There is
/// no setting for how one program of several is linked.
fn link_in(found: &[(&str, String)], unwinder: &str, gcc: &str) -> io::Result<()> {
    let folder = Path::new(&env::var("OUT_DIR").map_err(io::Error::other)?).join("archives");
    fs::create_dir_all(&folder)?;
    for (name, path) in found {
        // A linker takes a file of this kind for a script. The C library and the unwinder need each other.
        fs::write(
            folder.join(format!("lib{name}.a")),
            format!("GROUP ( {path} {unwinder} {gcc} )\n"),
        )?;
    }
    println!("cargo:rustc-link-arg-bin=lockstep=-L{}", folder.display());
    Ok(())
}
