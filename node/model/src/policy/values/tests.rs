//! Mistypes the value of each option of the catalog.

use lockstep_engine::config::OptionValues;
use lockstep_engine::parse::Limits;

use super::*;

/// Each table of the catalog, with the owner and the set of its pairs.
const PLACES: [(&[OptionSpec], &str, &str); 7] = [
    (OPTIONS, "crm_config", "cluster_property_set"),
    (RESOURCE_OPTIONS, "primitive", "meta_attributes"),
    (RESOURCE_OPTIONS, "rsc_defaults", "meta_attributes"),
    (OPERATION_OPTIONS, "op_defaults", "meta_attributes"),
    (ALERT_OPTIONS, "alert", "meta_attributes"),
    (NODE_OPTIONS, "node", "instance_attributes"),
    (FENCE_PARAMETERS, "primitive", "instance_attributes"),
];

fn found(xml: &str) -> String {
    let text = format!("<cib><configuration>{xml}</configuration></cib>");
    let cib = Document::parse(text.as_bytes(), &Limits::default()).unwrap();
    wrong_values(&cib).into_iter().map(|wrong| wrong.text).collect()
}

fn pair(owner: &str, set: &str, name: &str, value: &str) -> String {
    found(&format!(
        "<{owner} id='db'><{set}><nvpair name='{name}' value='{value}'/></{set}></{owner}>"
    ))
}

/// Right values of an option, and mistyped ones.
fn samples(spec: &OptionSpec) -> [Vec<String>; 2] {
    let words = spec.values.words();
    let (right, wrong): (&[&str], &[&str]) = match spec.values {
        OptionValues::Any => (&[], &[]),
        OptionValues::Duration => (
            &["90", "90s", "2 Minutes", "1.0h"],
            &["", "1m30s", "1.5min", "1,5min", "1d", "1,000", "5 months", "soon", "-5s", "9O"],
        ),
        OptionValues::Integer | OptionValues::Positive | OptionValues::Score => {
            (&["1", "1000"], &["", "1,000", "1.000", "1 000", "1k", "1.5", "0x10", "1e3", "inf"])
        }
        OptionValues::Percentage => (&["80%", "80"], &["", "0.8", "8O%", "-1%", "high"]),
        _ => (&words, &["", "maybe", "2"]),
    };
    let slips = words.iter().flat_map(|word| [format!("{word}x"), format!("{word} ")]);
    let texts = |all: &[&str]| Vec::from_iter(all.iter().map(|text| (*text).to_owned()));
    [
        texts(right).into_iter().chain(spec.default.map(str::to_owned)).collect(),
        texts(wrong).into_iter().chain(slips).collect(),
    ]
}

#[test]
fn no_option_takes_a_mistyped_value() {
    for (catalog, owner, set) in PLACES {
        for (spec, name) in catalog.iter().flat_map(|it| it.names().map(move |name| (it, name))) {
            let [right, wrong] = samples(spec);
            for value in &right {
                assert_eq!(pair(owner, set, name, value), "");
            }
            for value in &wrong {
                assert_ne!(pair(owner, set, name, value), "", "{name}={value}");
            }
        }
    }
}

#[test]
fn a_wrong_timeout_is_reported_with_its_reading_and_its_likely_spelling() {
    let stop = |value| found(&format!("<op name='stop' interval='0' timeout='{value}'/>"));
    for (value, says) in [
        ("1,5min", "20 s; did you mean '90s'?"),
        ("two minutes", "20 s; write"),
        ("PT2M", "20 s; did you mean '2min'?"),
        ("1.5min", "60 s; did you mean '90s'?"),
        ("1m30s", "60 s; did you mean '90s'?"),
        ("2d", "20 s; did you mean '48h'?"),
        ("0", "20 s; write"),
        ("60ms", "60 ms; did you mean '60s'?"),
        ("500 millis", "30000 s; write"),
        ("99999999999999999999w", "20 s; write"),
    ] {
        let expected = format!("timeout of stop: '{value}' is read as {says}");
        assert!(stop(value).starts_with(&expected), "{}", stop(value));
    }
    assert_eq!(found("<op name='monitor' interval='500ms' timeout='500ms'/>"), "");
}

#[test]
fn values_that_the_catalog_leaves_open_have_types_too() {
    for (set, name, value, says) in [
        ("utilization", "memory", "4G", "memory of 'db': '4G' is read as 4;"),
        ("utilization", "memory", "8589934592", "is read as 2147483647;"),
        ("meta_attributes", "resource-stickiness", "1,000", "as 1; did you mean '1000'?"),
        ("meta_attributes", "priority", "-inf", "did you mean '-INFINITY'?"),
        ("meta_attributes", "clone-max", "INFINITY", "is not a whole number from 0"),
        ("meta_attributes", "target-role", "stoped", "did you mean 'Stopped'?"),
        ("meta_attributes", "provides", "unfencng", "did you mean 'unfencing'?"),
        ("meta_attributes", "lockstep-protected", "ture", "did you mean 'true'?"),
        ("instance_attributes", "pcmk_delay_base", "n1:0;n2:1.5s", "is not a duration"),
    ] {
        let text = pair("primitive", set, name, value);
        assert!(text.contains(says), "{text}");
    }
    assert_eq!(pair("primitive", "meta_attributes", "failure-timeout", "PT90M"), "");
    assert_eq!(pair("primitive", "instance_attributes", "pcmk_delay_base", "n1:0; n2:5s"), "");
    assert_eq!(pair("primitive", "instance_attributes", "timeout", "1m30s"), "");
}
