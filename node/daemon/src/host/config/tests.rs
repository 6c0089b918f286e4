//! Tests the error message for each mistake in a configuration file.

use std::collections::BTreeMap;

use super::*;

const GOOD: &str = r#"
cluster = "c"
node = "n1"
data_dir = "data"
[[controllers]]
id = 1
node = "n1"
address = "127.0.0.1:7001"
"#;

fn read(text: &str) -> Result<Config, ConfigError> {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("lockstep.toml");
    std::fs::write(&path, text).unwrap();
    Config::read(&path)
}

#[test]
fn a_timer_that_was_meant_in_seconds_is_accepted_and_reported() {
    let said = |timer| read(&format!("{GOOD}[timers]\n{timer}\n")).unwrap().timer_in_seconds();
    assert!(said("node_lost_ms = 3").is_some_and(|text| text.ends_with("for 3 s, write 3000")));
    assert_eq!(said("node_lost_ms = 3000"), None);
}

#[test]
fn a_short_file_is_enough_and_paths_are_relative_to_it() {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("lockstep.toml");
    std::fs::write(&path, GOOD).unwrap();
    let config = Config::read(&path).unwrap();
    assert_eq!(config.data_dir, folder.path().join("data"));
    assert_eq!(config.agents.ocf_root, Path::new("/usr/lib/ocf"));
    assert_eq!(config.controller().unwrap().id, 1);
    let again: Config = toml::from_str(&toml::to_string(&config).unwrap()).unwrap();
    assert_eq!(again, config);
}

#[test]
fn each_mistake_is_named_with_its_place_and_the_right_code() {
    let cases = [
        (GOOD.replace("127.0.0.1:7001", "127.0.0.1"), "address"),
        (GOOD.replace("127.0.0.1:7001", "localhost:seven"), "line 8"),
        (
            GOOD.replace("127.0.0.1:7001", "0.0.0.0:7001"),
            "other machines cannot connect to 0.0.0.0:7001",
        ),
        (
            format!("{GOOD}[[controllers]]\nid = 2\nnode = \"n2\"\naddress = \"127.0.0.1:7001\"\n"),
            "used twice",
        ),
        (GOOD.replace("id = 1", "id = 0"), "use numbers from 1"),
        (GOOD.replace("id = 1", "id = -1"), "line 6"),
        (GOOD.replace("cluster", "clutser"), "clutser"),
        (GOOD.replace("\"n1\"\ndata", "\"a b\"\ndata"), "no spaces"),
        (format!("api = \"0.0.0.0:1\"\n{GOOD}"), "127.0.0.1"),
        (format!("page_key = \"key\"\n{GOOD}"), "page_certificate"),
        (format!("{GOOD}[timers]\nelection_ms = 10\n"), "election_ms"),
        (format!("{GOOD}[timers]\nheartbeat_ms = {}\n", u64::MAX), "three times heartbeat_ms"),
        (format!("{GOOD}[timers]\nstop_ms = \"9s\"\n"), "milliseconds, without quotes: 9000"),
        (GOOD.replace("id = 1", "id = \"1\""), "Write a number, without quotes."),
        (GOOD.replace("[[controllers]]", "[[controllers"), "line 5"),
        ("cluster = \"c\"\nnode = \"n\"\ndata_dir=\"d\"\ncontrollers=[]".into(), "is empty"),
        (String::new(), "cluster"),
    ];
    for (text, expected) in cases {
        let error = read(&text).unwrap_err();
        assert!(error.to_string().contains(expected), "{expected}: {error}");
        assert_eq!(error.exit(), Exit::Config);
    }
    let missing = Config::read(Path::new("/nonexistent/lockstep.toml")).unwrap_err();
    assert_eq!(missing.exit(), Exit::NoInput);
}

/// The keys that a configuration has, with their values as TOML writes them.
fn keys(config: &Config) -> BTreeMap<String, String> {
    let table: toml::Table = toml::from_str(&toml::to_string(config).unwrap()).unwrap();
    let mut keys = BTreeMap::new();
    for (name, value) in &table {
        let inner = match value {
            toml::Value::Array(controllers) => controllers[0].as_table(),
            _ => value.as_table(),
        };
        match inner {
            Some(inner) => {
                let named = |(key, value): (&String, &toml::Value)| {
                    (format!("{name}.{key}"), value.to_string())
                };
                keys.extend(inner.iter().map(named));
            }
            None => drop(keys.insert(name.clone(), value.to_string())),
        }
    }
    keys
}

#[test]
fn the_reference_has_every_key_with_its_default() {
    let page = concat!(env!("CARGO_MANIFEST_DIR"), "/../../docs/reference/configuration.md");
    let page = std::fs::read_to_string(page).unwrap();
    let rows = page.lines().filter_map(|line| {
        let mut cells = line.strip_prefix("| `")?.split(" | ");
        let key = cells.next()?.strip_suffix('`')?;
        Some((key.to_owned(), cells.nth(1)?.to_owned()))
    });
    let told: BTreeMap<String, String> = rows.collect();
    let path = Path::new("/etc/lockstep/lockstep.toml");
    let short = Config::parse(GOOD, path).unwrap();
    let everything = Config {
        metrics: Some(short.controllers[0].address),
        page: Some(short.controllers[0].address),
        page_certificate: Some("page.pem".into()),
        page_key: Some("page.key".into()),
        witness: true,
        first_cib: Some("cib.xml".into()),
        watchdog: Some("/dev/watchdog".into()),
        listen: Some(short.controllers[0].address),
        agents: AgentSettings {
            state_dir: Some("agents".into()),
            witness: Some("witness".into()),
            ..AgentSettings::default()
        },
        ..short.clone()
    };
    let there: Vec<String> = keys(&everything).into_keys().collect();
    assert_eq!(Vec::from_iter(told.keys().cloned()), there);
    for (key, value) in keys(&short) {
        let default = &told[&key];
        let is_told = default == "required" || *default == format!("`{value}`");
        assert!(is_told, "{key} is {value}, and the page says {default}");
    }
}
