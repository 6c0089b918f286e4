use clap::CommandFactory;

use super::*;
use crate::cli::Cli;

#[test]
fn commands_have_pages_and_are_completed_in_each_shell() {
    let folder = tempfile::tempdir().expect("a temporary folder");
    write(folder.path(), Cli::command()).expect("written");
    let read = |place: &str| fs::read_to_string(folder.path().join(place)).expect("a text");
    let page = read("share/man/man1/lockstep-resource-move.1");
    assert!(page.contains("lockstep resource move"), "{page}");
    for (_, place) in COMPLETIONS {
        assert!(read(place).contains("explain"), "{place}");
    }
}
