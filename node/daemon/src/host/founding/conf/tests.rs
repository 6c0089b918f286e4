use super::*;

/// As pcs writes it.
const PCS: &str = "totem {\n    version: 2\n    cluster_name: shop\n    transport: knet\n    \
        cluster_uuid: 3c0f\n    crypto_cipher: aes256\n    crypto_hash: sha256\n}\n\nnodelist {\n    node {\n        \
        ring0_addr: n1\n        name: n1\n        nodeid: 1\n    }\n\n    node {\n        ring0_addr: n2\n        \
        name: n2\n        nodeid: 2\n    }\n}\n\nquorum {\n    provider: corosync_votequorum\n    two_node: 1\n}\n";

/// As crmsh 4.4 writes it.
const CRM: &str = "# Please read the corosync.conf.5 manual page\n\ntotem {\n    version:    2\n    \
        cluster_name:   hacluster\n    interface {\n        ringnumber: 0\n        ttl: 1\n    }\n    transport: knet\n\n}\n\
        nodelist {\n    node {\n        ring0_addr: 10.0.0.1\n\n        nodeid: 1\n    }\n}\nquorum {\n    \
        # Enable and configure quorum subsystem (default: off)\n    provider: corosync_votequorum\n    two_node: 0\n}\n";

fn names(conf: &CorosyncConf) -> Vec<(u64, Option<&str>, &str)> {
    conf.nodes.iter().map(|n| (n.id, n.name.as_deref(), n.address.as_str())).collect()
}

#[test]
fn the_files_of_pcs_and_crmsh_name_their_nodes() {
    let conf = CorosyncConf::parse(PCS).expect("a valid file");
    assert_eq!(conf.cluster, "shop");
    assert_eq!(names(&conf), [(1, Some("n1"), "n1"), (2, Some("n2"), "n2")]);
    assert_eq!(conf.token_ms, 3_000);
    let conf = CorosyncConf::parse(CRM).expect("a valid file");
    assert_eq!(conf.cluster, "hacluster");
    assert_eq!(names(&conf), [(1, None, "10.0.0.1")]);
}

#[test]
fn further_links_and_a_quorum_device_are_read() {
    let text = PCS
        .replace("name: n1", "ring2_addr: c\nring1_addr: b\nname: n1")
        .replace("two_node: 1", "device {\nnet {\nhost: q\nalgorithm: lms\n}\n}");
    let conf = CorosyncConf::parse(&text).expect("a valid file");
    assert_eq!(conf.nodes[0].address, "n1");
    assert_eq!(conf.nodes[0].links, ["b", "c"]);
    assert_eq!(conf.device, Some(QuorumDevice { host: "q".into(), port: 5403 }));
    assert!(conf.unused[0].contains("lms"));
}

#[test]
fn a_node_is_lost_after_the_token_and_the_consensus() {
    for (totem, node_lost_ms) in [
        ("version: 2", 6_600),
        ("token: 10000", 22_000),
        ("token: 10000\nconsensus: 0", 22_000),
        ("token: 10000\nconsensus: 36000", 46_000),
    ] {
        let parsed = Parsed::new(&PCS.replace("version: 2", totem)).expect("a valid file");
        assert_eq!((parsed.node_lost_ms(), parsed.ignored), (node_lost_ms, vec![]), "{totem}");
    }
}

#[test]
fn each_node_beyond_the_second_adds_to_the_token() {
    let node = |id| format!("node {{\nring0_addr: 10.0.0.{id}\n}}\n");
    let text = format!(
        "totem {{\ntoken: 5000\n}}\nnodelist {{\n{}{}{}{}}}\n",
        node(1),
        node(2),
        node(3),
        node(4)
    );
    let conf = CorosyncConf::parse(&text).expect("a valid file");
    assert_eq!(conf.token_ms, 6_300);
    assert_eq!(
        conf.nodes[0].id, 0x0a00_0001,
        "Corosync numbers a node without an id by its address"
    );
}

#[test]
fn an_error_has_its_line_and_a_remedy() {
    let problem = |text: &str| CorosyncConf::parse(text).expect_err("a mistake").to_string();
    assert_eq!(problem("totem {\n"), "line 1: the section `totem` is not closed");
    assert_eq!(problem("}\n"), "line 1: this `}` closes no section");
    assert!(problem("totem {\nversion 2\n}\n").starts_with("line 2: 'version 2' is neither"));
    assert!(problem("totem {\n}\n").contains("no `nodelist`"));
    assert!(problem(&PCS.replace("nodeid: 2", "nodeid: 1")).contains("'n2' shares"));
    assert!(problem(&PCS.replace("nodeid: 2", "nodeid: 0")).contains("line 20"));
    assert!(problem(&PCS.replace("        ring0_addr: n2\n", "")).contains("no `ring0_addr`"));
}

#[test]
fn the_files_of_pcs_and_crmsh_have_no_setting_to_report() {
    for text in [PCS, CRM] {
        assert_eq!(Parsed::new(text).expect("a valid file").ignored, []);
    }
}

#[test]
fn a_byte_order_mark_and_windows_line_ends_change_nothing() {
    for text in [PCS, CRM] {
        let saved = format!("\u{feff}{}", text.replace('\n', "\r\n"));
        assert_eq!(CorosyncConf::parse(&saved), CorosyncConf::parse(text));
    }
}

#[test]
fn a_value_that_cannot_be_followed_is_refused_with_its_line() {
    for (old, new, problem) in [
        ("version: 2", "token: 0", "line 2: `token` must be milliseconds, and more than 0"),
        (
            "version: 2",
            "token: 30000  # cloud",
            "line 2: `token` must be milliseconds, and more than 0: the comment counts",
        ),
        ("\n", "\r", "line 1: the lines end with CR alone"),
        ("version: 2", "ip_version: 4", "line 2: `ip_version` must be ipv4,"),
        ("totem {", "TOTEM {", "line 1: there is no section `totem`"),
        ("ring0_addr: n1", "ring0_addr: fe80::1%eth0", "line 12: 'fe80::1%eth0' is a link-local"),
        ("version: 2", &"a {\n".repeat(100_000), "line 126: sections are nested too deeply"),
    ] {
        let error = CorosyncConf::parse(&PCS.replace(old, new)).expect_err(problem).to_string();
        assert!(error.starts_with(problem), "{error}");
    }
}

#[test]
fn links_keep_their_numbers_and_a_link_local_one_is_reported() {
    let text =
        PCS.replace("ring0_addr: n1", "ring3_addr: c\nring0_addr: fe80::1%eth0\nring1_addr: b");
    let parsed = Parsed::new(&text).expect("a valid file");
    assert_eq!(
        (parsed.conf.nodes[0].address.as_str(), &parsed.link_numbers[&1][..]),
        ("b", &[1, 3][..])
    );
    assert_eq!(parsed.conf.unused, ["link-local addresses cannot be used"]);
}

#[test]
fn quotes_around_a_name_are_reported() {
    let parsed = Parsed::new(&PCS.replace("version: 2", "cluster_name: \"shop\"")).expect("valid");
    let remark = parsed.ignored[0].remark("corosync.conf".as_ref()).to_string();
    assert!(remark.contains("cluster_name is not read as it was meant: the quotes"), "{remark}");
}
