//! Keeps a cluster in a file: manifests, and the checks that every file gets.

use crate::harness::{TestCluster, dummy};

impl TestCluster {
    pub(crate) fn write(&self, name: &str, text: &str) {
        std::fs::write(self.path(name), text).unwrap();
    }

    fn version(&self) -> String {
        self.ok("lockstep status --json | grep '\"epoch\"'")
    }
}

const MAIL: &str = r#"
[resources.mail]
agent = "ocf:lockstep:Dummy"

[constraints.mail-with-shop]
colocation = "mail"
with = "shop"
"#;

#[test]
fn a_manifest_is_applied_once_and_its_check_tells_drift_from_errors() {
    let cluster = TestCluster::shop();
    let exported = cluster.ok("lockstep config export --format toml");
    let before = cluster.version();
    cluster.prints(
        "lockstep config export --format json | lockstep config apply - --prune",
        "nothing to change",
    );
    cluster.write("shop.toml", &(exported.clone() + MAIL));
    cluster.ends("lockstep config apply shop.toml --check", 2, "created mail");
    cluster.ends("lockstep config apply shop.toml --check --json", 2, "\"changed\": true");
    cluster.prints("lockstep config apply shop.toml --dry-run", "nothing was changed");
    cluster
        .ok("lockstep config show > copy.xml && CIB_file=copy.xml lockstep config apply shop.toml");
    cluster.ok("grep mail-with-shop copy.xml");
    assert_eq!(cluster.version(), before);

    let versions = || cluster.ok("lockstep config history --json").matches("\"previous\"").count();
    let count = versions();
    cluster.prints("lockstep config apply shop.toml --wait", "mail: starts on n1");
    assert!(cluster.runs("mail", "n1"));
    cluster.prints("lockstep config show resources", "mail-monitor-interval");
    cluster.prints("lockstep config apply shop.toml --prune --check", "nothing to change");
    cluster.prints("lockstep config apply shop.toml --json --wait", "\"changed\": false");
    assert_eq!(versions(), count + 1);

    cluster.ok("lockstep resource move shop n2 && lockstep node standby n1");
    cluster.ok("lockstep resource disable web && lockstep node attribute set n2 master-db 1001");
    cluster.write("shop.toml", &exported);
    cluster.ends("lockstep config apply shop.toml", 0, "--prune deletes that): mail");
    let pruned = cluster.ok("lockstep config apply shop.toml --prune --json");
    let changes = &serde_json::from_str::<serde_json::Value>(&pruned).unwrap()["changes"];
    assert_eq!(
        *changes,
        serde_json::json!(["deleted mail", "removed constraint mail with shop: INFINITY"])
    );
}

#[test]
fn what_a_file_or_a_revert_deletes_is_first_stopped_as_it_was_configured() {
    let cluster = TestCluster::new(&["n1"], &[], &dummy("base", ""));
    let base = cluster.ok("lockstep config export --format toml");
    let store = |slow: &str| {
        let state = cluster.path("slow.state");
        format!(
            "{base}\n[resources]\nstore.members = ['disk', '{slow}']\ndisk.agent = 'ocf:lockstep:Dummy'\n\
             {slow} = {{ agent = 'ocf:lockstep:Dummy', parameters = {{ state = {state:?}, op_sleep = 1 }} }}"
        )
    };
    let in_order = |command: &str, events: &[&str]| {
        let printed = cluster.ok(&format!("lockstep config {command} --wait 2>&1"));
        let places = Vec::from_iter(events.iter().map(|event| printed.find(event)));
        assert!(places[0].is_some() && places.is_sorted(), "{printed}");
    };
    cluster.write("base.toml", &base);
    cluster.write("db.toml", &store("db"));
    cluster.write("renamed.toml", &store("db2"));
    cluster.ok("lockstep config apply db.toml --wait");
    in_order("apply renamed.toml --prune", &["stopped db ", "started db2 "]);
    assert!(cluster.path("slow.state").exists());
    in_order("revert", &["stopped db2 ", "started db "]);

    cluster.ok("lockstep node maintenance n1");
    cluster.ends(
        "lockstep config apply base.toml --prune --dry-run",
        1,
        "Obstacle\n  store does not",
    );
    cluster.ends("lockstep config apply base.toml --prune", 1, "nothing was applied");
    cluster.ok("lockstep node ready n1 --wait && lockstep config apply db.toml --prune --check");
    assert!(cluster.path("slow.state").exists());
    in_order("apply base.toml --prune", &["stopped db ", "stopped disk "]);
    cluster.ok("lockstep config revert --wait && lockstep config apply db.toml --prune --check");
    assert!(cluster.path("slow.state").exists());
}

#[test]
fn members_stay_disabled_or_in_maintenance_if_their_group_is_renamed() {
    let cluster = TestCluster::shop();
    let renamed = cluster.ok("lockstep config export --format toml").replace("shop", "store");
    cluster.write("store.toml", &renamed);
    for option in ["maintenance=true", "is-managed=false", "target-role=Stopped"] {
        cluster.ok(&format!(
            "lockstep config show > copy.xml && export CIB_file=copy.xml && \
             lockstep resource update shop --option {option} && lockstep config apply store.toml --prune"
        ));
        let (name, _) = option.split_once('=').unwrap();
        cluster.ok(&format!("grep 'db-meta_attributes-{name}' copy.xml"));
    }
}

#[test]
fn a_mistake_in_a_manifest_is_refused_with_its_place_and_the_likely_word() {
    let cluster = TestCluster::shop();
    let before = cluster.version();
    let mail = |line: &str| format!("[resources.mail]\nagent = 'ocf:lockstep:Dummy'\n{line}");
    for (file, place, says) in [
        (mail("").replace("Dummy", "Dumym"), "2, column 9", "did you mean ocf:lockstep:Dummy?"),
        (mail("").replace("Dummy", "Postfix"), "2, column 9", "add --unchecked"),
        (mail("parameters.staet = '/x'"), "3, column 12", "did you mean 'state'?"),
        (mail("options.priorty = 1"), "3, column 9", "did you mean 'priority'?"),
        (mail("op.stop.timeout = '1m30s'"), "3, column 4", "'1m30s' is read as 60 s"),
        (mail("op.monitr.interval = '5s'"), "3, column 4", "did you mean 'monitor'?"),
        (mail("op.monitor.on-fail = 'restrat'"), "3, column 4", "restrat"),
        ("options.no-quorum-policy = 'freez'".into(), "1, column 9", "did you mean 'freeze'?"),
        (
            "constraints.a = { order = 'shpo', then = 'power' }".into(),
            "1, column 13",
            "mean 'shop'?",
        ),
        ("constraints.a = { location = 'db', node = 'n22' }".into(), "1, column 13", "mean 'n2'?"),
    ] {
        cluster.write("bad.toml", &file);
        cluster.ends("lockstep config apply bad.toml --check", 78, &format!("line {place}: "));
        cluster.ends("lockstep config apply bad.toml", 78, says);
    }
    cluster.ends("lockstep config replace bad.toml", 65, "config apply bad.toml --check");
    assert_eq!(cluster.version(), before);
}

#[test]
fn a_password_comes_from_a_file_or_a_variable_and_is_never_printed() {
    let cluster = TestCluster::shop();
    let file = |source| format!("nodes.n1.attributes.password.{source}");
    let stored = || cluster.ok("lockstep node attribute get n1 password");
    cluster.write("a.toml", &file("env = 'WORD'"));
    cluster.ends("lockstep config apply a.toml", 78, "the variable WORD is empty or not set");
    cluster.omits("WORD=hunter2 lockstep config apply a.toml 2>&1", "hunter2");
    cluster.ends("lockstep config apply a.toml", 0, "keeps its value: the variable WORD");
    assert_eq!(stored(), "hunter2\n");

    cluster.write("b.toml", "nodes.n1.attributes.plain.env = 'WORD'");
    cluster.omits("WORD=hunter4 lockstep config apply b.toml 2>&1", "hunter");
    cluster.omits("WORD=hunter5 lockstep config apply b.toml --dry-run 2>&1", "hunter");
    cluster.prints("WORD=hunter5 lockstep config apply b.toml", "plain");

    std::fs::create_dir(cluster.path("git")).unwrap();
    cluster.write("git/a.toml", &file("file = 'word'"));
    cluster.ends("lockstep config apply git/a.toml", 66, "cannot read the file word");
    cluster.write("git/word", "\u{feff}hunter3\r\n");
    cluster.omits("lockstep config apply git/a.toml --json 2>&1", "hunter3");
    assert_eq!(stored(), "hunter3\n");
    cluster.omits("lockstep config export --format toml", "hunter3");
}

#[test]
fn the_examples_of_the_reference_can_be_applied() {
    let page = std::fs::read_to_string(concat!(
        env!("CARGO_MANIFEST_DIR"),
        "/../docs/reference/manifest.md"
    ))
    .unwrap();
    let examples = page.split("```toml\n").skip(1).filter_map(|rest| rest.split("```").next());
    let cluster = TestCluster::new(&["n1"], &[], "");
    cluster.write("a.toml", &String::from_iter(examples));
    let apply =
        "CIB_file=copy.xml BOARD1_PASSWORD=a CHAT_URL=b lockstep config apply a.toml --unchecked";
    cluster.prints(&format!("lockstep config show > copy.xml && {apply}"), "added alert chat");
    cluster.ok(&format!("{apply} --check"));
}

#[test]
fn xml_gets_the_checks_of_the_commands() {
    let cluster = TestCluster::new(&["n1"], &[], &dummy("db", ""));
    let (before, shown) =
        (cluster.version(), cluster.ok("lockstep config export").replace('\n', ""));
    let with = |inside| shown.replace("\"Dummy\"/>", &format!("\"Dummy\">{inside}</primitive>"));
    let parameter = with(
        "<instance_attributes id='p'><nvpair id='q' name='staet' value='x'/></instance_attributes>",
    );
    for (file, says) in [
        (shown.replace("Dummy", "Dumym"), "mean ocf:lockstep:Dummy?"),
        (parameter, "mean 'state'?"),
    ] {
        cluster.write("bad.xml", &file);
        cluster.ends("lockstep config replace bad.xml", 78, "line 1, column");
        for line in [
            "lockstep config verify bad.xml",
            "lockstep config replace bad.xml --dry-run",
            "lockstep config diff bad.xml | lockstep config patch -",
            "EDITOR='cp bad.xml' lockstep config edit",
        ] {
            cluster.ends(line, 78, says);
        }
    }
    cluster.write(
        "a.xml",
        &with("<operations><op id='s' name='stop' interval='0' timeout='1,5min'/></operations>"),
    );
    cluster.prints(
        "lockstep config verify a.xml",
        "warning: timeout of stop of 'db': '1,5min' is read as 20 s",
    );
    assert_eq!(cluster.version(), before);
    let undeclared = "<instance_attributes id='p'><nvpair id='q' name='colour' value='x'/></instance_attributes>";
    cluster.write("a.xml", &with(undeclared));
    cluster.ends("lockstep config replace a.xml", 0, "colour");
    cluster.ends("lockstep resource update db --op stop.timeout=1.5min", 78, "is read as 60 s");
}

#[test]
fn a_saved_file_overwrites_no_promotion_score_and_ends_no_standby() {
    let cluster = TestCluster::shop();
    cluster.ok("lockstep node attribute set n2 master-db 1001 && lockstep config show > shown.xml");
    cluster.ok("lockstep config export > exported.xml && ! grep master-db exported.xml");
    cluster.ok("lockstep node attribute set n2 master-db 990 && lockstep node standby n2");
    for file in ["shown.xml", "exported.xml"] {
        cluster.ok("lockstep option set batch-limit=7");
        let replaced = cluster.ok(&format!("lockstep config replace {file}"));
        assert!(replaced.starts_with("Change\n  option batch-limit removed\n\n"), "{replaced}");
    }
    cluster.prints("lockstep config replace shown.xml --exactly", "ended the standby of n2");
    assert_eq!(cluster.ok("lockstep node attribute get n2 master-db"), "990\n");
    cluster.ok("lockstep option set maintenance-mode=true && lockstep config replace shown.xml");
    cluster.prints("lockstep config show crm_config", "maintenance-mode");
    cluster.ok("lockstep node standby n2 && lockstep config show | grep -v standby > edited.xml");
    cluster.prints("lockstep config replace edited.xml", "ended the standby of n2");
}

#[test]
fn an_equal_change_makes_no_version_whichever_tool_sends_it() {
    let cluster = TestCluster::shop();
    let lines = [
        "lockstep resource create mail ocf:lockstep:Dummy --group shop --op stop.timeout=1min",
        "lockstep resource create logs ocf:lockstep:Dummy --clone --option clone-max=1",
        "lockstep fence create board fence_lockstep n2 folder=.",
        "lockstep resource update db --op monitor.interval=2s",
        "lockstep constraint order logs shop",
    ];
    cluster.ok(&lines.join(" && "));
    cluster.ok("lockstep config export > a.xml && lockstep config show constraints > b.xml");
    let before = cluster.version();
    cluster.ok(&lines.join(" && "));
    cluster.ok("cibadmin --replace --scope constraints --xml-file b.xml");
    cluster.prints("lockstep node online n2 --json --wait", "\"changed\": false");
    cluster.prints(lines[3], "has these settings already");
    cluster.prints("lockstep config replace a.xml", "nothing to change");
    cluster.prints("lockstep config replace a.xml --json", "\"changed\": false");
    cluster.prints("lockstep config diff a.xml --words", "and a.xml are equal");
    assert_eq!(cluster.ok("lockstep config diff a.xml"), "");
    let client = lockstep_daemon::api::client::Client::new(cluster.local.controllers[0].api);
    let request = client.put_config(None, false, std::fs::read(cluster.path("a.xml")).unwrap());
    tokio::runtime::Runtime::new().unwrap().block_on(request).unwrap();
    assert_eq!(cluster.version(), before);

    cluster.ends(&lines[0].replace("1min", "2min"), 108, "already exists");
    cluster.ends(&lines[0].replace("shop", "other"), 108, "already exists");
    cluster.ok("cibadmin --bump");
    assert_ne!(cluster.version(), before);
    let version = before.split('"').nth(3).unwrap();
    cluster.ok("lockstep resource update db --op monitor.interval=3s");
    cluster.prints(&format!("lockstep config show {version}"), "interval=\"2s\"");
    cluster.ends("lockstep config diff a.xml --words", 1, "to a.xml:\ndb: monitor every 3 s → 2 s");
}

#[test]
fn a_parameter_that_no_agent_can_get_is_refused() {
    let cluster = TestCluster::shop();
    let manifest =
        "[resources.big]\nagent = 'ocf:lockstep:Dummy'\nparameters.fail.file = 'wrong'\n";
    std::fs::write(cluster.path("big.toml"), manifest).unwrap();
    std::fs::write(cluster.path("wrong"), "x".repeat(140_000)).unwrap();
    cluster.ends("lockstep config apply big.toml", 78, "an agent gets at most 131072");
    cluster.omits("lockstep resource list", "big");
}
