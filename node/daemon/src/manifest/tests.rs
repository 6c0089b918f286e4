//! Reads, merges and exports manifests.

use crate::analysis::changes;

use super::claim::{CLUSTER, cluster, holds_for};
use super::*;

/// The cluster of [`CLUSTER`].
const EXPORT: &str = r#"[resources.web]
members = ["address", "server"]

[resources.address]
agent = "ocf:heartbeat:IPaddr2"
parameters = { ip = "10.0.0.1", nic = "eth0" }
op = {}

[resources.server]
agent = "systemd:nginx"
options.is-managed = false
op.monitor = { interval = "30s", timeout = "20s" }

[resources.db]
agent = "ocf:heartbeat:pgsqlms"
parameters.password.env = "DB_PASSWORD"
op = {}
clone.promotable = true

[constraints]
db-first = { order = "db-clone", then = "web" }
cli-prefer-web = { location = "web", node = "n1" }
"#;

const WITH_XML: &str = r#"[options]
no-quorum-policy = "freeze"

[nodes.n1]
capacity.cpu = 8

[resources.mail]
xml = '''
<primitive id="mail" class="systemd" type="postfix">
  <instance_attributes id="mail-p" score="1">
    <nvpair id="mail-password" name="password" value="x"/>
  </instance_attributes>
</primitive>
'''

[xml]
alerts = '<alerts><alert id="log" path="/bin/true"><recipient id="file" value="/tmp/log"/></alert></alerts>'
"#;

fn merged(file: &str, unnamed: Unnamed) -> Result<Merged, Mistake> {
    merge(&cluster(), &Manifest::read(file.as_bytes())?, unnamed)
}

/// The changes in words.
fn effect(file: &str, unnamed: Unnamed) -> String {
    changes::between(&cluster(), &merged(file, unnamed).unwrap().cib).sentences.join("; ")
}

fn mistake(file: &str) -> String {
    merged(file, Unnamed::Keep).err().expect("it is refused").to_string()
}

#[test]
fn an_export_is_short_and_has_neither_passwords_nor_the_state_of_nodes() {
    assert_eq!(export(&cluster()).to_toml(), EXPORT);
    let json = serde_json::to_string(&export(&cluster()).to_json()).unwrap();
    for file in [EXPORT, &json] {
        assert_eq!(merged(file, Unnamed::Prune).unwrap().cib.to_xml(), cluster().to_xml());
    }
}

#[test]
fn a_password_in_xml_comes_from_a_variable_too() {
    let cib = merged(&WITH_XML.replace("\"x\"", "\"hunter3\""), Unnamed::Keep).unwrap().cib;
    let file = export(&cib).to_toml();
    assert!(
        file.contains("mail-password.env = \"MAIL_PASSWORD\"") && !file.contains("hunter"),
        "{file}"
    );
    assert!(mistake(&file).contains("MAIL_PASSWORD is empty or not set"));
    let mut manifest = Manifest::read(file.as_bytes()).unwrap();
    let is_mail = |source: &Source| *source == Source::Variable("MAIL_PASSWORD".into());
    manifest.fetch_secrets(|source| Ok(is_mail(source).then(|| "hunter3".into()))).unwrap();
    let again = merge(&cluster(), &manifest, Unnamed::Keep).unwrap();
    assert_eq!(changes::between(&cib, &again.cib).sentences, [""; 0]);
    assert_eq!(again.unset, ["the variable DB_PASSWORD"]);
}

#[test]
fn only_pruning_deletes() {
    for (old, new, pruned) in [
        (", nic = \"eth0\"", "", "address: nic removed"),
        (", timeout = \"20s\"", "", "server: timeout of monitor removed"),
        (
            "op.monitor = { interval = \"30s\", timeout = \"20s\" }",
            "op = {}",
            "server: removed operation monitor",
        ),
        ("db-first = {", "# {", "removed constraint db-clone before web: Mandatory"),
    ] {
        let file = EXPORT.replace(old, new);
        assert_eq!(effect(&file, Unnamed::Keep), "");
        assert_eq!(merged(&file, Unnamed::Keep).unwrap().kept.len(), 1);
        assert_eq!(effect(&file, Unnamed::Prune), pruned);
    }
    assert_eq!(effect("[resources]", Unnamed::Keep), "");
    let emptied = merged("[resources]", Unnamed::Prune).unwrap().cib.to_xml();
    assert!(emptied.contains("<resources/>") && emptied.contains("<constraints/>"), "{emptied}");
}

#[test]
fn pruning_keeps_the_defaults_of_a_new_cluster_until_they_are_changed() {
    let mut cib = cluster();
    lockstep_model::edit::defaults::preset_failures(&mut cib);
    lockstep_model::edit::defaults::set(&mut cib, "migration-threshold", "7");
    let pruned =
        merge(&cib, &Manifest::read(EXPORT.as_bytes()).unwrap(), Unnamed::Prune).unwrap().cib;
    assert_eq!(
        Vec::from_iter(lockstep_model::edit::defaults::all(&pruned)),
        [("failure-timeout", "5min")]
    );
}

#[test]
fn interventions_and_the_state_of_agents_are_left_alone() {
    let without = EXPORT.replace("options.is-managed = false", "").replace("cli-prefer-web", "#");
    assert_eq!(effect(&without, Unnamed::Prune), "");
    let other = EXPORT
        .replace("is-managed = false", "is-managed = true")
        .replace("\"n1\"", "\"n2\"")
        + "[options]\nmaintenance-mode = true\n[nodes.n2]\nattributes = { standby = 'off', master-db = 1 }";
    assert_eq!(effect(&other, Unnamed::Prune), "");
    let counts = |file: &str| {
        merged(file, Unnamed::Prune).map(|it| (it.interventions.len(), it.left_alone.len()))
    };
    assert_eq!(
        [EXPORT, &without, &other].map(|file| counts(file).unwrap()),
        [(0, 0), (2, 0), (3, 2)]
    );
}

/// The cluster after these files, with pruning.
fn after(files: &[&str]) -> Document {
    files.iter().fold(cluster(), |cib, file| {
        merge(&cib, &Manifest::read(file.as_bytes()).unwrap(), Unnamed::Prune).unwrap().cib
    })
}

#[test]
fn what_a_file_has_set_ends_when_its_line_goes() {
    let base = format!("{EXPORT}[resources.mail]\nagent = 'systemd:postfix'\n");
    let group = base.replace("members =", "options.target-role = 'Stopped'\nmembers =");
    let lines = [
        "options.target-role = 'Stopped'",
        "options.is-managed = false",
        "options.maintenance = true",
        "op.monitor.interval = '5s'",
        "[defaults]\ntarget-role = 'Stopped'",
        "[options]\nstop-all-resources = true",
        "[nodes.n1]\nattributes.rack = 7",
    ];
    for file in lines.map(|line| base.clone() + line).iter().chain([&group]) {
        let left = |files: &[&str]| changes::between(&after(&[&base]), &after(files)).sentences;
        assert_ne!(left(&[file]), [""; 0], "{file}");
        assert_eq!(left(&[file, file, &base]), [""; 0], "{file}");
    }
}

#[test]
fn a_switch_that_an_operator_has_changed_outlasts_the_line_of_the_file() {
    let mut cib =
        after(&[&EXPORT.replace("members =", "options.target-role = 'Started'\nmembers =")]);
    let web = lockstep_model::edit::resource(&cib, "web").unwrap();
    lockstep_model::edit::meta::disable(&mut cib, web);
    let again = merge(&cib, &Manifest::read(EXPORT.as_bytes()).unwrap(), Unnamed::Prune).unwrap();
    assert_eq!(again.cib.to_xml(), cib.to_xml());
    assert!(again.interventions[0].contains("lockstep resource enable web"));
}

#[test]
fn resources_move_between_groups_and_clones() {
    let reversed = EXPORT.replace("\"address\", \"server\"", "\"server\", \"address\"");
    assert_eq!(effect(&reversed, Unnamed::Keep), "web: the order is now server, address");
    assert_eq!(
        effect(&EXPORT.replace("\"address\", ", ""), Unnamed::Keep),
        "took address out of web"
    );
    let single = EXPORT.replace("clone.promotable = true", "");
    assert_eq!(effect(&single, Unnamed::Keep), "");
    assert_eq!(
        effect(&single, Unnamed::Prune),
        "deleted clone db-clone of db; took db out of db-clone"
    );
    assert!(
        mistake(&EXPORT.replace("resources.web", "resources.site"))
            .contains("group web would be left")
    );
}

#[test]
fn a_constraint_replaces_the_one_that_says_the_same() {
    let file = "constraints.soft = { order = 'db-clone', then = 'web', optional = true }";
    let expected = "removed constraint db-clone before web: Mandatory; added constraint db-clone before web: Optional";
    assert_eq!(effect(file, Unnamed::Keep), expected);
}

#[test]
fn a_former_name_counts_until_the_cluster_has_the_new_one() {
    let renames =
        |file: &str| Vec::from_iter(Manifest::read(file.as_bytes()).unwrap().renames(&cluster()));
    let pair = |old: &str, new: &str| (old.to_owned(), new.to_owned());
    let file =
        "[resources.pg]\nagent = 'ocf:heartbeat:pgsqlms'\nclone = true\nrenamed-from = 'db'\n";
    assert_eq!(renames(file), [pair("db", "pg"), pair("db-clone", "pg-clone")]);
    assert_eq!(renames(&file.replace("'db'", "'gone'")), []);
    assert_eq!(renames(&file.replace("resources.pg", "resources.server")), []);
    let both = format!("{file}[resources.db]\nagent = 'systemd:db'");
    assert!(mistake(&both).contains("still has a resource 'db'"));
}

#[test]
fn an_interval_alone_keeps_the_timeouts_that_the_agent_recommends() {
    let advice = |_: &_| {
        let xml = r#"<resource-agent name="a"><parameters/><actions><action name="start" timeout="20s"/>
            <action name="stop" timeout="120s"/><action name="monitor" timeout="30s"/></actions></resource-agent>"#;
        lockstep_model::metadata::Metadata::parse(xml.as_bytes()).unwrap().actions
    };
    let effect = |file: &str| {
        let read = Manifest::read(file.as_bytes()).unwrap();
        let completed = read.with_timeouts(&cluster(), Unnamed::Keep, advice);
        let merged = merge(&cluster(), &completed, Unnamed::Keep).unwrap().cib;
        let operations = merged.subtree(merged.root()).filter(|e| merged.name(*e) == "op");
        let new = operations.filter(|op| merged.id(*op).is_some_and(|id| id.starts_with("mail")));
        Vec::from_iter(new.filter_map(|op| merged.attr(op, "timeout").map(str::to_owned))).join(" ")
    };
    let file = "[resources.mail]\nagent = 'ocf:a:b'\nop.monitor.interval = '5s'\n";
    assert_eq!(effect(file), "30s 120s");
    assert_eq!(effect(&format!("{file}op.stop.timeout = '1min'")), "30s 1min");
    assert_eq!(effect(&format!("{file}[op-defaults]\ntimeout = '1min'")), "");
}

#[test]
fn values_stay_as_they_were_typed() {
    let values =
        "nodes.n1.attributes = { a = 1.10, b = '007', c = 2026-03-01, d = 0x1F, e = 'Zürich <&>' }";
    let exported = export(&merged(values, Unnamed::Keep).unwrap().cib).to_toml();
    let expected = r#"{ a = "1.10", b = "007", c = "2026-03-01", d = "0x1F", e = "Zürich <&>" }"#;
    assert!(exported.contains(expected), "{exported}");
}

#[test]
fn a_mistake_has_its_line_its_column_and_the_likely_word() {
    for (file, expected) in [
        (
            "[resoruces.a]",
            "line 1, column 2: the file has no key 'resoruces': did you mean 'resources'?",
        ),
        (
            "[resources.a]\n  agnet = 'x'",
            "line 2, column 3: a has no key 'agnet': did you mean 'agent'?",
        ),
        (
            "{\"nodes\": {\"ü\": {\"capactiy\": {}}}}",
            "line 1, column 18: ü has no key 'capactiy': did you mean 'capacity'?",
        ),
        ("{\"nodes\": {},\n \"nodes\": {}}", "line 2, column 2: the key 'nodes' occurs twice"),
        ("[nodes.n11]", "line 1, column 8: there is no node 'n11': did you mean 'n1'?"),
        (
            "[constraints]\na = { colocaton = 'x' }",
            "line 2, column 7: a has no key 'colocaton': did you mean 'colocation'?",
        ),
        (
            "[options]\nbatch-limit = [1]",
            "line 2, column 15: batch-limit must be a text or a number",
        ),
        ("[options]\nno-quorum-policy = freeze", "line 2, column 20: a text needs quotes"),
        ("defaults.failure-timeout = 90s", "line 1, column 28: a text needs quotes"),
        (
            &EXPORT.replace("\"server\"]", "\"sever\"]"),
            "line 2, column 23: the file has no resource 'sever': did you mean 'server'?",
        ),
        (
            &EXPORT.replace("timeout", "timeuot"),
            "line 12, column 34: monitor has no key 'timeuot': did you mean 'timeout'?",
        ),
        (&WITH_XML.replace("score=\"1\"", "score=1"), "line 10, column 42: "),
        ("<<<<<<< HEAD\n[options]", "line 1, column 1: this is a conflict of a merge"),
        ("resources:\n  a:", "line 1, column 11: this looks like YAML"),
        ("[options]\na\u{a0}= 1", "line 2, column 2: this is a no-break space"),
        ("[resources.'my app']", "line 1, column 12: 'my app' cannot be a name"),
        ("# a failed export\n", "line 1, column 1: the file is empty"),
        (CLUSTER, "line 1, column 1: this is XML"),
    ] {
        assert!(mistake(file).starts_with(expected), "{}", mistake(file));
    }
}

#[test]
fn a_file_from_windows_means_the_same() {
    let file = WITH_XML.replace("\"freeze\"", "'''\nZürich\nBern'''");
    let read = |bytes: &[u8]| Manifest::read(bytes).map(|manifest| manifest.elements.to_xml());
    let saved = format!("\u{feff}{}", file.replace('\n', "\r\n"));
    let utf16 = Vec::from_iter(saved.encode_utf16().flat_map(u16::to_le_bytes));
    for bytes in [saved.as_bytes(), &utf16] {
        assert_eq!(read(bytes).unwrap(), read(file.as_bytes()).unwrap());
    }
    let latin = Vec::from_iter(file.chars().map(|c| c as u8));
    assert!(
        read(&latin).unwrap_err().to_string().starts_with("line 3, column 2: this is not UTF-8")
    );
}

/// Each file is a sample in which some words have taken the places of others.
#[test]
fn the_fuzzers_claim_holds_for_seeded_files() {
    let json = serde_json::to_string_pretty(&export(&cluster()).to_json()).unwrap();
    let samples = [EXPORT, WITH_XML, &json]
        .map(|text| Vec::from_iter(text.split_inclusive([' ', '\n', '"', '.'])));
    let mut state = 1_u64;
    let mut below = |bound: usize| {
        state = state.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1);
        (state >> 33) as usize % bound
    };
    let valid = (0..3_000).filter(|_| {
        let sample = &samples[below(samples.len())];
        let mut words = sample.clone();
        for _ in 0..=below(2) {
            words[below(sample.len())] = sample[below(sample.len())];
        }
        holds_for(words.concat().as_bytes())
    });
    assert!(valid.count() > 100);
}
