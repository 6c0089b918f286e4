//! Checks that what a verification calls "without effect" changes no action.

use std::collections::BTreeSet;

use lockstep_engine::config::{OptionSpec, OptionValues, RESOURCE_OPTIONS};
use lockstep_engine::graph::GraphActionKind;
use lockstep_engine::parse::{Document, ElementId};
use lockstep_engine::time::Timestamp;
use lockstep_engine::{Cluster, verify};

/// Gives every resource every option that it lacks, and takes back those that are not reported.
pub(crate) fn check(given: &Document, now: Timestamp) -> Result<(), String> {
    let mut cib = given.clone();
    let mut added = add_all_options(&mut cib);
    // One option may decide whether another one counts.
    loop {
        let found = verify::without_effect(&cib, &read(&cib, now)?).into_iter();
        let found = found.filter(|one| one.message.contains("has no effect"));
        let reported: BTreeSet<ElementId> = found.filter_map(|one| one.element).collect();
        let (kept, counting): (Vec<_>, Vec<_>) =
            added.into_iter().partition(|(pair, _)| reported.contains(pair));
        added = kept;
        if counting.is_empty() {
            break;
        }
        counting.into_iter().for_each(|(pair, _)| cib.remove(pair));
    }
    let plan = |cib: &Document| real_actions(cib, now);
    let expected = plan(given)?;
    if plan(&cib)? == expected {
        return Ok(());
    }
    for (pair, name) in added {
        cib.remove(pair);
        if plan(&cib)? == expected {
            return Err(format!("{name} changes the plan, and is said to have no effect"));
        }
    }
    Err("an empty set of options changes the plan".to_owned())
}

/// The actions of a plan that something carries out. Options of clones add ordering points to other resources.
fn real_actions(cib: &Document, now: Timestamp) -> Result<BTreeSet<String>, String> {
    let synapses = read(cib, now)?.plan(cib, now).graph.synapses;
    let actions = synapses.into_iter().map(|synapse| synapse.action);
    let real = actions.filter(|action| action.kind != GraphActionKind::Pseudo);
    Ok(real.map(|one| format!("{} {:?} {:?}", one.key, one.node, one.attributes)).collect())
}

fn read(cib: &Document, now: Timestamp) -> Result<Cluster, String> {
    Cluster::read(cib, now).map_err(|error| error.to_string())
}

fn add_all_options(cib: &mut Document) -> Vec<(ElementId, String)> {
    let is_resource =
        |e: &ElementId| ["primitive", "group", "clone", "bundle"].contains(&cib.name(*e));
    let resources: Vec<ElementId> = cib.descendants(cib.root()).filter(is_resource).collect();
    let mut added = Vec::new();
    for (number, resource) in resources.into_iter().enumerate() {
        let set = cib.append(resource, "meta_attributes");
        cib.set_attr(set, "id", &format!("added-{number}"));
        cib.set_attr(set, "score", "-1");
        for option in RESOURCE_OPTIONS {
            let pair = cib.append(set, "nvpair");
            cib.set_attr(pair, "id", &format!("added-{number}-{}", option.name));
            cib.set_attr(pair, "name", option.name);
            cib.set_attr(pair, "value", unusual_value(option));
            added.push((pair, format!("{} {}", cib.name(resource), option.name)));
        }
    }
    added
}

fn unusual_value(option: &OptionSpec) -> &'static str {
    match (option.name, option.values) {
        ("provides", _) => "unfencing",
        ("container-attribute-target", _) => "host",
        ("ordered", _) => "false",
        (_, OptionValues::Boolean) if option.default == Some("true") => "false",
        (_, values) => values.words().first().copied().unwrap_or("2"),
    }
}

#[test]
fn notify_only_counts_where_it_causes_notifications() {
    let notify =
        r#"<meta_attributes id="m"><nvpair id="n" name="notify" value="true"/></meta_attributes>"#;
    let primitive = |meta: &str| {
        format!(
            r#"<primitive id="p" class="ocf" provider="heartbeat" type="Dummy">{meta}</primitive>"#
        )
    };
    let (plain, notified) = (primitive(""), primitive(notify));
    let bundle = r#"<bundle id="b"><podman image="i"/><network control-port="3121"/>"#;
    for (resource, is_reported) in [
        (format!(r#"<clone id="c">{notify}{plain}</clone>"#), false),
        (format!("{bundle}{notified}</bundle>"), false),
        (format!(r#"<clone id="c">{notified}</clone>"#), true),
        (format!(r#"<clone id="c"><group id="g">{notify}{plain}</group></clone>"#), true),
        (notified.clone(), true),
    ] {
        let text = format!(
            "<cib><configuration><crm_config/><nodes/><resources>{resource}</resources></configuration><status/></cib>"
        );
        let cib = Document::parse(text.as_bytes(), &Limits::default()).unwrap();
        let found = verify::without_effect(&cib, &read(&cib, Timestamp::utc(0)).unwrap());
        let reports = found.iter().any(|one| one.message.contains("causes no notifications"));
        assert_eq!(reports, is_reported, "{resource}");
    }
}
