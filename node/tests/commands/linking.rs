//! The program contains its libraries, if the machine that built it has them as archives.

use crate::harness::{program_path, skip};

/// The types of an ELF program's segments, from its headers.
fn parts(program: &[u8]) -> Vec<u32> {
    let number = |at: usize, bytes: usize| {
        let field = &program[at..at + bytes];
        field.iter().rev().fold(0, |sum, byte| sum << 8 | usize::from(*byte))
    };
    let (first, size, count) = (number(32, 8), number(54, 2), number(56, 2));
    let places = (0..count).map(|part| first + part * size);
    places.map(|place| number(place, 4) as u32).collect()
}

#[test]
fn the_program_needs_no_library_of_the_host() {
    /// `PT_INTERP`: a part that names the program that loads libraries.
    const INTERPRETER: u32 = 3;
    let Some(how) = option_env!("LOCKSTEP_LINKED_IN") else {
        skip("the C library's archive is not here, or not wanted");
        return;
    };
    let program = std::fs::read(program_path()).expect("the program");
    if !program.starts_with(b"\x7fELF\x02\x01") {
        skip("only programs of 64 bits, lowest byte first, are read");
        return;
    }
    let parts = parts(&program);
    assert!(parts.len() > 3 && !parts.contains(&INTERPRETER), "{parts:?}");
    // At an address that is known while it is linked (ET_EXEC), or at any (ET_DYN).
    let kind = if how == "pie" { 3 } else { 2 };
    assert_eq!(program[16], kind);
}
