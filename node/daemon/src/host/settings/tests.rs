use super::keys::{Accepted, PACEMAKER, SBD};
use super::sysconfig::Sysconfig;
use super::*;

const PAGE: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../../docs/pacemaker/settings.md");
const TABLES: [(&str, &[Group]); 3] = [
    ("corosync.conf", COROSYNC),
    ("Pacemaker's sysconfig file", PACEMAKER),
    ("sbd's sysconfig file", SBD),
];

/// The remarks about these lines in the `corosync.conf` of a cluster without a quorum device.
fn remarks(text: &str, nodes: usize) -> Vec<String> {
    let entries = syntax::sections(text).expect("a valid file").entries;
    let ignored = ignored(COROSYNC, &entries, Votes { nodes, has_device: false });
    ignored.iter().map(|one| one.remark(Path::new("corosync.conf")).to_string()).collect()
}

#[test]
fn a_quorum_option_is_reported_unless_it_describes_what_lockstep_does() {
    for (setting, nodes, is_reported) in [
        ("last_man_standing: 1", 3, true),
        ("last_man_standing: 0", 3, false),
        ("auto_tie_breaker: 1", 4, true),
        ("wait_for_all: 1", 3, true),
        ("wait_for_all: 0", 3, false),
        ("wait_for_all: 1", 2, false),
        ("wait_for_all: 0", 2, true),
        ("expected_votes: 3", 3, false),
        ("expected_votes: 5", 3, true),
        ("two_node: 1", 2, false),
        ("device.heuristics.exec_ping: /bin/ping", 2, false),
    ] {
        let found = remarks(&format!("quorum {{\n{setting}\n}}"), nodes);
        assert_eq!(found.len(), usize::from(is_reported), "{setting} on {nodes} nodes: {found:?}");
    }
    assert_eq!(
        remarks("quorum {\nvotes: 2\n}", 3),
        [
            "The setting quorum.votes=2 has no effect: each node has one vote; change or remove line 2 of corosync.conf"
        ]
    );
}

#[test]
fn an_unknown_key_is_reported_with_a_similar_one_and_without_its_value() {
    for (text, reason) in [
        ("totem {\nToken: s3cret\n}", "but totem.token exists"),
        ("totem {\ntokn: s3cret\n}", "but totem.token exists"),
        ("QUORUM {\ntwo_node: s3cret\n}", "but quorum.two_node exists"),
        ("quorum {\ntoken: s3cret\n}", "but totem.token exists"),
        ("totem {\ncolour: s3cret\n}", "it is unknown;"),
    ] {
        let found = remarks(text, 3).concat();
        assert!(found.contains(reason) && !found.contains("s3cret"), "{found}");
    }
    assert_eq!(remarks(&"k: v\n".repeat(100_000), 3).len(), MAX_REMARKS);
}

#[test]
fn the_variables_of_pacemaker_are_followed_or_reported() {
    let text = "\u{feff}PCMK_node_start_state=\"Standby\"\r\nPCMK_node_action_limit=9\nexport PCMK_node_action_limit=2\n\
                https_proxy=http://proxy\nPCMK_debug=yes\nPCMK_fail_fast=yes\nPCMK_panic_action=\nPCMK_NODE_START_STATE=online\n";
    let sysconfig = Sysconfig::of_text(text);
    assert_eq!(sysconfig.standby_at_start(), Some("on"));
    assert_eq!(sysconfig.action_limit().map(u32::from), Some(2));
    let found = sysconfig.remarks(PACEMAKER, "PCMK_");
    let [fail_fast, misspelt] = &found[..] else { panic!("{found:?}") };
    assert!(fail_fast.headline.contains("PCMK_fail_fast=yes"));
    assert!(misspelt.reason.contains("PCMK_node_start_state"));
    let wrong = Sysconfig::of_text("PCMK_node_start_state=stanby\nPCMK_node_action_limit=two");
    assert_eq!(wrong.remarks(PACEMAKER, "PCMK_").len(), 2);
}

#[test]
fn the_settings_that_pcs_gives_sbd_are_not_reported() {
    let usual = "SBD_DELAY_START=no\nSBD_DEVICE=\"/dev/a\"\nSBD_OPTS=\"-n n1\"\nSBD_PACEMAKER=yes\nSBD_STARTMODE=always\n\
                 SBD_TIMEOUT_ACTION=flush,reboot\nSBD_WATCHDOG_DEV=/dev/watchdog\nSBD_WATCHDOG_TIMEOUT=5\n";
    let count = |text: &str| Sysconfig::of_text(text).remarks(SBD, "SBD_").len();
    assert_eq!(count(usual), 0);
    assert_eq!(count(&usual.replace("always", "clean").replace("-n n1", "-C 60")), 2);
}

#[test]
fn each_key_is_in_one_group() {
    for (_, table) in TABLES {
        for key in table.iter().flat_map(Group::keys) {
            assert_eq!(table.iter().filter(|group| group.has(&key)).count(), 1, "{key}");
        }
    }
}

fn quoted<'w>(words: impl Iterator<Item = &'w str>) -> String {
    let words = words.filter(|word| !word.is_empty());
    words.map(|word| format!("`{word}`")).collect::<Vec<_>>().join(", ")
}

fn row(group: &Group) -> String {
    let (support, note) = match group.support {
        Support::Followed(note) | Support::Limited(note, _) => ("followed".to_owned(), note),
        Support::Harmless(note) => ("harmless".to_owned(), note),
        Support::Unsupported(note, accepted) => {
            let exception = match accepted {
                Accepted::Values(values) => format!(", except {}", quoted(values.iter().copied())),
                Accepted::AllVotes => ", except the sum of all votes".to_owned(),
                Accepted::AsMajorityDoes => ", except `1` for a pair, and `0` otherwise".to_owned(),
                Accepted::UsualOptions => ", except `-n`, `-W`, `-P`, `-v`".to_owned(),
                Accepted::Never | Accepted::Number | Accepted::Routable => String::new(),
            };
            (format!("**not supported**{exception}"), note)
        }
    };
    let section =
        if group.section.is_empty() { String::new() } else { format!("in `{}`: ", group.section) };
    format!("| {section}{} | {support} | {note} |\n", quoted(group.names.split(' ')))
}

#[test]
#[expect(
    clippy::disallowed_methods,
    reason = "the developer who runs the test wants the page written"
)]
fn the_page_shows_all_keys() {
    let page = std::fs::read_to_string(PAGE).expect("the page");
    let (introduction, shown) = page.split_at(page.find("\n## corosync.conf").expect("a table"));
    let tables = TABLES.map(|(file, table)| {
        let rows: String = table.iter().map(row).collect();
        format!("\n## {file}\n\n| keys | support | in Lockstep |\n|---|---|---|\n{rows}")
    });
    if std::env::var_os("LOCKSTEP_UPDATE").is_some() {
        return std::fs::write(PAGE, format!("{introduction}{}", tables.concat()))
            .expect("the page");
    }
    assert_eq!(tables.concat(), shown, "LOCKSTEP_UPDATE=1 writes the page again");
}
