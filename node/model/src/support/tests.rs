use std::fmt::Write;

use lockstep_engine::config::OptionSpec;
use lockstep_engine::parse::Limits;

use super::*;

const PAGE: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../../docs/reference/options.md");
const GRAMMAR: &str = include_str!("../../../../engine/src/cib/schema/grammar/cib.grammar");

/// The lists as the page shows them.
fn tables() -> String {
    let mut text = String::new();
    let options: [(&str, &str, &[&[OptionSpec]]); 7] = [
        ("Cluster options", "option", &[DESCRIPTIVE_OPTIONS, OPTIONS]),
        ("Resource options", "option", &[RESOURCE_OPTIONS]),
        ("Operations", "option", &[OPERATION_OPTIONS]),
        ("Fence devices", "parameter", &[FENCE_PARAMETERS]),
        ("Alerts", "option", &[ALERT_OPTIONS]),
        ("Agents", "agent", &[]),
        ("Elements", "element", &[]),
    ];
    for ((heading, noun, options), (_, list)) in options.into_iter().zip(LISTS.iter()) {
        let (titles, lines) = match options {
            [] => ("", ""),
            _ => (" default | values |", "---|---|"),
        };
        let _ = write!(
            text,
            "\n## {heading}\n\n| {noun} |{titles} supported | |\n|---|{lines}---|---|\n"
        );
        for (name, fate) in list {
            let spec = options.iter().copied().flatten().find(|spec| spec.has_name(name));
            let values = spec.map_or_else(String::new, |spec| values(spec, name, *fate));
            let (is_done, remark) = match fate {
                Fate::Done => {
                    let current = spec.filter(|spec| spec.name == *name);
                    ("yes", current.map_or("", |spec| spec.meaning))
                }
                Fate::Moot(why) => ("needs nothing", *why),
                Fate::Not(instead) => ("no", *instead),
                Fate::Harmful(instead) => ("**refused**", *instead),
            };
            let remark = format!(" {remark}");
            let _ = writeln!(text, "| `{name}` |{values} {is_done} |{} |", remark.trim_end());
        }
    }
    text
}

/// Two cells: the default of an option, and the values that it accepts.
fn values(spec: &OptionSpec, name: &str, fate: Fate) -> String {
    if spec.old_name == Some(name) {
        return format!(" | former name of `{}` |", spec.name);
    }
    match spec.default.filter(|_| fate == Fate::Done) {
        Some(default) => format!(" `{default}` | {} |", spec.values),
        None => format!(" | {} |", spec.values),
    }
}

#[test]
#[expect(
    clippy::disallowed_methods,
    reason = "the developer who runs the test wants the page written"
)]
fn the_page_shows_the_lists() {
    let page = std::fs::read_to_string(PAGE).expect("the page");
    let (introduction, shown) = page.split_at(page.find("\n## ").expect("a list"));
    let tables = tables();
    if std::env::var_os("LOCKSTEP_UPDATE").is_some() {
        std::fs::write(PAGE, format!("{introduction}{tables}")).expect("the page");
        return;
    }
    let differs = tables.lines().zip(shown.lines()).find(|(is, was)| is != was);
    assert_eq!(differs, None, "LOCKSTEP_UPDATE=1 writes docs/reference/options.md again");
    assert_eq!(tables.lines().count(), shown.lines().count());
}

#[test]
fn the_lists_have_all_that_the_engine_knows() {
    let has = |kind: Kind, name: &str| names(kind).any(|known| known == name);
    for (name, _) in [options::CLUSTER, options::RESOURCE].concat() {
        let declared = RESOURCE_OPTIONS.iter().chain(DESCRIPTIVE_OPTIONS).chain(OPTIONS);
        assert!(declared.flat_map(OptionSpec::names).any(|known| known == name), "{name}");
    }
    let lines = GRAMMAR.lines().filter(|line| !line.starts_with('#'));
    let words: Vec<&str> = lines.flat_map(str::split_whitespace).collect();
    let elements = words.windows(2).filter(|pair| pair[1].starts_with('{'));
    let mut count = 0;
    let is_part = |c: char| c.is_ascii_alphanumeric() || "-_".contains(c);
    for element in elements.filter_map(|pair| pair[0].rsplit(|c| !is_part(c)).next()) {
        assert!(has(Kind::Element, element), "{element}");
        count += 1;
    }
    assert!(count > 60, "only {count} elements were found in the grammar");
    for (index, (kind, list)) in LISTS.iter().enumerate() {
        assert_eq!(*kind as usize, index);
        assert!(list.is_sorted_by_key(|(name, _)| *name), "{kind:?}");
    }
}

fn found(configuration: &str) -> Vec<(Option<u32>, bool, String)> {
    let text = format!("<cib><configuration>\n{configuration}\n</configuration></cib>");
    let cib = Document::parse(text.as_bytes(), &Limits::default()).expect("a document");
    let all = missing(&cib).into_iter();
    all.map(|one| (one.place.map(|place| place.line), one.is_harmful, one.text)).collect()
}

#[test]
fn what_is_not_carried_out_is_named_with_its_place() {
    let named = found(
        "<crm_config><cluster_property_set id='o'><nvpair id='a' name='dc-version' value='3.0.1'/>
         <nvpair id='b' name='pe-input-series-max' value='9'/>
         <nvpair id='c' name='of-my-own' value='9'/></cluster_property_set></crm_config>
         <resources><primitive id='p' class='stonith' type='external/ssh'><instance_attributes id='i'>
         <nvpair id='d' name='pcmk_hostlist' value='n1'/><nvpair id='e' name='pcmk_host_list' value='n1'/>
         </instance_attributes></primitive><primitive id='db' class='ocf' provider='heartbeat' type='pgsql'>
         <meta_attributes id='m'><nvpair id='f' name='container-attribute-target' value='host'/></meta_attributes>
         </primitive></resources>",
    );
    let expected = [
        (
            3,
            false,
            "cluster option 'pe-input-series-max' is ignored: the latest 1,000 plans are kept",
        ),
        (
            6,
            false,
            "fence device parameter 'pcmk_hostlist' of 'p' is ignored: there is no such parameter",
        ),
        (
            8,
            false,
            "resource option 'container-attribute-target' of 'db' is ignored: attributes of a \
             container are its own",
        ),
    ];
    let expected = expected.map(|(line, harm, text)| (Some(line), harm, text.to_owned()));
    assert_eq!(named, expected);
}

#[test]
fn a_health_check_that_would_surprise_is_named() {
    let (check, url) = ("lockstep-health-check", "http://localhost/");
    let promotable = "<nvpair id='p' name='promotable' value='true'/>";
    let monitor =
        "<operations><op id='o' name='monitor' interval='1' role='Promoted'/></operations>";
    let mariadb = "<primitive id='a' class='systemd' type='mariadb'/>";
    let watched = format!("<primitive id='a'>{monitor}</primitive>");
    for (kind, option, members, name, value, expected) in [
        ("group", "", "<primitive id='a'/>", check, url, None),
        ("group", "", "<primitive id='a'/><primitive id='b'/>", check, url, Some("each member")),
        ("clone", promotable, "<primitive id='a'/>", check, url, Some("role=Promoted")),
        ("clone", promotable, &watched, check, url, None),
        ("primitive", "", "", check, "tcp://10.0.0.1:3306", Some("max_connect_errors")),
        ("group", "", mariadb, check, "tcp://10.0.0.1:3307", Some("max_connect_errors")),
        ("group", "", mariadb, check, "http://10.0.0.1:9200/", None),
        ("primitive", "", "", check, "localhost", Some("has no effect")),
        ("primitive", "", "", "lockstep-health-timeout", "0", Some("counts as 100ms")),
        ("primitive", "", "", "lockstep-health-failures", "0", Some("counts as 1")),
    ] {
        let named = found(&format!(
            "<resources><{kind} id='r'><meta_attributes id='m'>{option}
             <nvpair id='n' name='{name}' value='{value}'/></meta_attributes>{members}</{kind}></resources>"
        ));
        let text = named.iter().map(|(.., text)| text).find(|text| text.contains(name));
        assert_eq!(text.is_some(), expected.is_some(), "{named:?}");
        assert!(text.zip(expected).is_none_or(|(text, part)| text.contains(part)), "{named:?}");
    }
}

#[test]
fn a_value_that_asks_for_nothing_is_no_matter() {
    let off = "<crm_config><cluster_property_set id='o'><nvpair id='a' name='pe-warn-series-max' value='0'/>
        <nvpair id='b' name='transition-delay' value='0s'/></cluster_property_set></crm_config>";
    assert_eq!(found(off), []);
}

#[test]
fn a_permission_that_is_not_understood_is_named() {
    let permission = |path| {
        found(&format!(
            "<acls><acl_role id='r'><acl_permission id='p' kind='deny' xpath='{path}'/></acl_role></acls>"
        ))
    };
    assert_eq!(permission("/cib/configuration/resources"), []);
    assert_eq!(permission("/"), []);
    let named = permission("count(//nvpair)");
    let (line, is_harmful, text) = &named[0];
    assert_eq!((named.len(), *line, *is_harmful), (1, Some(2), false));
    assert!(text.ends_with("its users may do nothing"), "{text}");
}

#[test]
fn a_rule_that_only_plans_follow_is_named() {
    for (option, count) in
        [("stonith-enabled", 1), ("no-quorum-policy", 1), ("maintenance-mode", 0)]
    {
        let named = found(&format!(
            "<crm_config><cluster_property_set id='o'><rule id='r'><date_expression id='d' operation='lt' end='2020-01-01'/>
             </rule><nvpair id='a' name='{option}' value='false'/></cluster_property_set></crm_config>"
        ));
        assert_eq!(named.len(), count, "{option}: {named:?}");
    }
}

#[test]
fn a_bundle_that_prefers_a_container_is_reported() {
    let is_reported = |node: &str, score: &str| {
        let cib = format!(
            r#"<cib><configuration><resources><bundle id="web"/></resources><constraints>
            <rsc_location id="home" rsc="web" node="{node}" score="{score}"/></constraints></configuration></cib>"#
        );
        let cib = Document::parse(cib.as_bytes(), &Limits::default()).unwrap();
        missing(&cib).iter().any(|it| it.is_harmful && it.text.contains("'home'"))
    };
    assert!(is_reported("web-1", "10"));
    assert!(!is_reported("web-1", "-INFINITY"));
    assert!(!is_reported("host-1", "10"));
}
