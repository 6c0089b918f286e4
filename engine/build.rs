//! Compiles the grammar of CIBs, `src/cib/schema/grammar/cib.grammar`, into static tables.
//!
//! No process has to read the grammar at its start. An error in the grammar fails the build and
//! reports the line.

#[path = "src/cib/schema/grammar/arena.rs"]
mod arena;
#[path = "build/compile.rs"]
mod compile;
#[path = "build/notation.rs"]
mod notation;
#[path = "build/read.rs"]
mod read;
#[path = "build/tables.rs"]
mod tables;
#[path = "src/cib/schema/version.rs"]
#[expect(dead_code, unreachable_pub, reason = "the engine needs more of it")]
mod version;

use std::error::Error;
use std::path::Path;

const GRAMMAR: &str = "src/cib/schema/grammar/cib.grammar";

fn main() -> Result<(), Box<dyn Error>> {
    // All inputs are compiled into this script. Without any such line, each change in the package would run it again.
    println!("cargo::rerun-if-changed=Cargo.toml");
    let text = include_str!("src/cib/schema/grammar/cib.grammar");
    let notation = notation::Notation::read(text).map_err(|fault| format!("{GRAMMAR}: {fault}"))?;
    let compiled = compile::compile(&notation).map_err(|fault| format!("{GRAMMAR}: {fault}"))?;
    #[expect(clippy::disallowed_methods, reason = "so cargo tells where to write")]
    let folder = std::env::var("OUT_DIR")?;
    std::fs::write(Path::new(&folder).join("grammar.rs"), tables::write(&compiled))?;
    Ok(())
}
