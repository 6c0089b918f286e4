//! Tests which machines may start with the files of n2.

use std::fs;

use lockstep_base::exit::Exit;
use tempfile::TempDir;

use super::*;
use crate::host::founding::origin;

/// The nodes of a `corosync.conf`, each with the last byte of its address.
type Nodes = &'static [(&'static str, u8)];

const FOUR: Nodes = &[("n1", 1), ("n2", 2), ("n3", 3), ("n4", 4)];

/// The files of n2, whose last address ended with 2.
fn image(nodes: Nodes) -> TempDir {
    let folder = tempfile::tempdir().expect("a folder");
    let (path, conf) = (folder.path().join("lockstep.toml"), folder.path().join("corosync.conf"));
    let config = "cluster = 'c'\nnode = 'n2'\ndata_dir = 'data'\n\
                  controllers = [{ id = 2, node = 'n2', address = '192.0.2.2:4748' }]";
    fs::write(&path, config).expect("a file");
    let section = |(id, (name, last)): (u8, &(&str, u8))| {
        format!("node {{\nnodeid: {id}\nname: {name}\nring0_addr: 192.0.2.{last}\n}}\n")
    };
    let nodes: String = (1..).zip(nodes).map(section).collect();
    fs::write(&conf, format!("totem {{\ncluster_name: c\n}}\nnodelist {{\n{nodes}}}\n"))
        .expect("a file");
    fs::write(folder.path().join("authkey"), [1; 128]).expect("a key");
    Described::read(&conf).expect("a valid file");
    Origin::new(&conf, String::new(), None).write(&path).expect("a record");
    Files::founded(&folder.path().join("data"), Some(2));
    folder
}

/// Checks the files on a host with this name, and with addresses that end with these bytes.
fn start(image: &TempDir, name: &str, addresses: &[u8]) -> Result<(), EnrolError> {
    let has_address = |ip| addresses.iter().any(|last| ip == IpAddr::from([192, 0, 2, *last]));
    check_on(&Host { name, has_address: &has_address }, &image.path().join("lockstep.toml"))
}

#[test]
fn a_copy_that_is_listed_as_another_node_is_refused_with_the_remedy() {
    let image = image(FOUR);
    let data = image.path().join("data").display().to_string();
    for (what, name, addresses) in [
        ("by name and address", "n4", &[4][..]),
        ("by its short name", "n4.example.com", &[4]),
        ("by name, while its network is down", "n4", &[]),
        ("by address", "copy", &[4]),
    ] {
        let error = start(&image, name, addresses).expect_err(what);
        assert_eq!(error.exit(), Exit::Config);
        let text = error.to_string();
        for part in ["this machine as 'n4'", "belongs to 'n2'", &data, "joins as 'n4'"] {
            assert!(text.contains(part), "{what}: {text}");
        }
    }
}

#[test]
fn the_original_starts_with_another_name_or_address() {
    let swapped: Nodes = &[("n1", 2), ("n2", 1)];
    let renamed: Nodes = &[("n1", 1), ("web2", 2)];
    for (what, nodes, name, addresses) in [
        ("nothing has changed", FOUR, "n2", &[2][..]),
        ("a new address that the file lacks", FOUR, "n2.example.com", &[9]),
        ("swapped addresses that the file lacks", FOUR, "n2.example.com", &[1]),
        ("swapped addresses", swapped, "n2", &[1]),
        ("swapped addresses, and a host name that is not listed", swapped, "host", &[1]),
        ("a new host name", FOUR, "host", &[2]),
        ("the host name of another node", FOUR, "n4", &[2]),
        ("a renamed node", renamed, "web2", &[2]),
        ("not listed", FOUR, "host", &[9]),
        ("the addresses of two nodes", FOUR, "host", &[3, 4]),
        ("its own address and that of another node", FOUR, "n4", &[2, 4]),
        ("the name of one node and the address of another", FOUR, "n4", &[3]),
    ] {
        start(&image(nodes), name, addresses).expect(what);
    }
}

#[test]
fn a_copy_starts_once_its_data_folder_is_moved_away() {
    let image = image(FOUR);
    fs::rename(image.path().join("data"), image.path().join("data.old")).expect("a folder");
    start(&image, "n4", &[4]).expect("it may join");
}

#[test]
fn the_file_does_not_apply_to_a_machine_that_joined_with_a_token() {
    let image = image(FOUR);
    fs::remove_file(origin::path(&image.path().join("lockstep.toml"))).expect("a record");
    start(&image, "n4", &[4]).expect("the file is not read");
}
