use lockstep_engine::parse::Limits;
use lockstep_engine::time::Timestamp;

use super::*;

fn empty() -> Document {
    Document::parse(crate::cluster::status::EMPTY_CIB.as_bytes(), &Limits::default())
        .expect("it is XML")
}

fn metadata() -> Metadata {
    let text = r#"<resource-agent name="db"><parameters><parameter name="port" required="1"><content type="integer" default=""/></parameter><parameter name="user"/>
        </parameters><actions><action name="start" timeout="120s"/><action name="stop" timeout="60s"/>
        <action name="promote" timeout="30s"/><action name="monitor" interval="15s" timeout="20s" role="Slave"/>
        <action name="monitor" interval="10s" timeout="20s" role="Master"/><action name="meta-data" timeout="5s"/>
        </actions></resource-agent>"#;
    Metadata::parse(text.as_bytes()).expect("it is meta-data")
}

fn made(place: Place<'_>, cib: &mut Document, id: &str) -> Result<String, CannotCreate> {
    let parameters = BTreeMap::from([("port".to_owned(), "5432".to_owned())]);
    let agent = "ocf:test:db".parse().expect("it is an agent");
    create(
        cib,
        &New {
            id,
            agent: &agent,
            metadata: Some(&metadata()),
            parameters: &parameters,
            options: &BTreeMap::from([("migration-threshold".to_owned(), "3".to_owned())]),
            place,
        },
    )
}

fn resources(cib: &Document) -> String {
    let text = cib.to_xml();
    let from = text.find("<resources>").expect("there are resources");
    let to = text.find("</resources>").expect("they end");
    text[from..to].split('\n').map(str::trim).collect()
}

#[test]
fn operations_have_the_time_limits_that_the_agent_advises() {
    let mut cib = empty();
    assert_eq!(made(Place::Alone, &mut cib, "db"), Ok("db".to_owned()));
    assert_eq!(
        resources(&cib),
        "<resources><primitive id=\"db\" class=\"ocf\" provider=\"test\" type=\"db\">\
         <instance_attributes id=\"db-instance_attributes\">\
         <nvpair id=\"db-instance_attributes-port\" name=\"port\" value=\"5432\"/></instance_attributes>\
         <operations><op id=\"db-start-interval-0s\" name=\"start\" interval=\"0s\" timeout=\"120s\"/>\
         <op id=\"db-stop-interval-0s\" name=\"stop\" interval=\"0s\" timeout=\"60s\"/>\
         <op id=\"db-monitor-interval-10s\" name=\"monitor\" interval=\"10s\" timeout=\"20s\"/></operations>\
         <meta_attributes id=\"db-meta_attributes\">\
         <nvpair id=\"db-meta_attributes-migration-threshold\" name=\"migration-threshold\" value=\"3\"/>\
         </meta_attributes></primitive>"
    );
}

#[test]
fn a_promotable_one_is_monitored_in_both_roles() {
    let mut cib = empty();
    let outermost = made(Place::Promotable, &mut cib, "db");
    assert_eq!(outermost, Ok("db-clone".to_owned()));
    let text = resources(&cib);
    for wanted in [
        "<clone id=\"db-clone\"><meta_attributes",
        "name=\"promotable\" value=\"true\"",
        "name=\"monitor\" interval=\"15s\" timeout=\"20s\" role=\"Unpromoted\"",
        "name=\"monitor\" interval=\"10s\" timeout=\"20s\" role=\"Promoted\"",
        "name=\"promote\" interval=\"0s\" timeout=\"30s\"",
    ] {
        assert!(text.contains(wanted), "{wanted}: {text}");
    }
}

#[test]
fn what_is_made_is_a_configuration_that_the_engine_takes() {
    let mut cib = empty();
    crate::edit::option::set(&mut cib, "fencing-enabled", "false");
    for (id, place) in [
        ("a", Place::Group("shop")),
        ("b", Place::Group("shop")),
        ("c", Place::Clone),
        ("d", Place::Promotable),
    ] {
        made(place, &mut cib, id).expect("it can be made");
    }
    let text = cib.to_xml();
    assert_eq!(text.matches("<group").count(), 1, "{text}");
    let admitted = crate::policy::admit(text.as_bytes(), Timestamp::utc(0)).expect("it is valid");
    assert_eq!(admitted.notes, []);
}

#[test]
fn what_cannot_work_is_refused_before_anything_is_changed() {
    let mut cib = empty();
    made(Place::Alone, &mut cib, "db").expect("it can be made");
    let before = cib.to_xml();
    assert_eq!(made(Place::Alone, &mut cib, "db"), Err(CannotCreate::Exists("db".to_owned())));
    assert_eq!(
        made(Place::Group("db"), &mut cib, "x"),
        Err(CannotCreate::NoGroup("db".to_owned()))
    );
    for id in ["", "1x", "a b", "a\"><x"] {
        assert_eq!(made(Place::Alone, &mut cib, id), Err(CannotCreate::BadId(id.to_owned())));
    }
    let agent = "ocf:test:db".parse().expect("it is an agent");
    let metadata = metadata();
    let refused = |parameters: &[(&str, &str)]| {
        let parameters = parameters.iter().map(|(a, b)| ((*a).to_owned(), (*b).to_owned()));
        let parameters = parameters.collect();
        let new = New {
            id: "y",
            agent: &agent,
            metadata: Some(&metadata),
            parameters: &parameters,
            options: &BTreeMap::new(),
            place: Place::Alone,
        };
        create(&mut empty(), &new).map_err(|error| error.to_string())
    };
    assert_eq!(refused(&[]), Err("ocf:test:db needs port".to_owned()));
    let unknown = refused(&[("port", "1"), ("prt", "1")]).expect_err("there is no such parameter");
    let told = "ocf:test:db has no parameter 'prt': did you mean 'port'?";
    assert!(unknown.starts_with(told), "{unknown}");
    assert_eq!(cib.to_xml(), before);
}

/// The history of a deleted resource remains until the cluster has stopped it everywhere.
#[test]
fn the_name_of_a_deleted_resource_is_free() {
    let mut cib = empty();
    let status = lockstep_engine::places::section_or_new(&mut cib, &["status"]);
    let history = cib.append(status, "lrm_resource");
    cib.set_attr(history, "id", "db");
    assert_eq!(made(Place::Alone, &mut cib, "db"), Ok("db".to_owned()));
}

#[test]
fn a_former_name_of_a_parameter_will_do() {
    let text = r#"<resource-agent name="fence_x"><parameters><parameter name="ipaddr" deprecated="1"/>
        <parameter name="ip" required="1" obsoletes="ipaddr"/></parameters><actions/></resource-agent>"#;
    let metadata = Metadata::parse(text.as_bytes()).expect("it is meta-data");
    let created = |parameters: &[(&str, &str)]| {
        let parameters = parameters.iter();
        let parameters = parameters.map(|(name, value)| ((*name).into(), (*value).into()));
        let new = New {
            id: "power",
            agent: &"fence_x".parse().expect("it is an agent"),
            metadata: Some(&metadata),
            parameters: &parameters.collect(),
            options: &BTreeMap::new(),
            place: Place::Alone,
        };
        create(&mut empty(), &new).map_err(|error| error.to_string())
    };
    assert_eq!(created(&[("ipaddr", "10.0.0.9")]), Ok("power".to_owned()));
    assert_eq!(created(&[]), Err("stonith:fence_x needs ip".to_owned()));
}

#[test]
fn a_primary_is_monitored_although_its_agent_advises_nothing() {
    let (mut cib, agent) = (empty(), "ocf:test:db".parse().expect("it is an agent"));
    let (none, place) = (&BTreeMap::new(), Place::Promotable);
    let new =
        New { id: "db", agent: &agent, metadata: None, parameters: none, options: none, place };
    create(&mut cib, &new).expect("it is made");
    let text = resources(&cib);
    assert!(text.contains(r#"name="monitor" interval="11s" role="Promoted""#), "{text}");
}

/// The database's agent sets the others' scores when its promoted instance is monitored.
#[test]
fn a_promoted_instance_is_monitored_whatever_intervals_its_agent_advises() {
    let text = r#"<resource-agent name="pgsqlms"><parameters/><actions><action name="monitor" interval="15"/>
        <action name="monitor" interval="15" role="Master"/><action name="monitor" interval="15" role="Slave"/>
        </actions></resource-agent>"#;
    let metadata = Metadata::parse(text.as_bytes()).expect("it is meta-data");
    let made = |place| {
        let mut cib = empty();
        let agent = "ocf:test:db".parse().expect("it is an agent");
        let new = New {
            id: "db",
            agent: &agent,
            metadata: Some(&metadata),
            parameters: &BTreeMap::new(),
            options: &BTreeMap::new(),
            place,
        };
        create(&mut cib, &new).expect("it is made");
        let ops = cib.subtree(cib.root()).filter(|e| cib.name(*e) == "op");
        let said = ops.map(|op| {
            let [interval, role] = ["interval", "role"].map(|name| cib.attr(op, name));
            format!("{} {}", interval.unwrap_or("-"), role.unwrap_or("-"))
        });
        said.collect::<Vec<_>>()
    };
    assert_eq!(made(Place::Promotable), ["15 Promoted", "16s Unpromoted"]);
    assert_eq!(made(Place::Clone), ["15 -"]);
}

#[test]
fn a_resource_gets_one_monitor_for_each_role_and_the_notifications_that_its_agent_takes() {
    let text = r#"<resource-agent name="db"><actions><action name="notify"/>
        <action name="monitor" interval="30s" depth="10"/><action name="monitor" interval="10s" depth="0"/>
        <action name="monitor" interval="10s" depth="20"/><action name="monitor" interval="5s" role="Master"/>
        <action name="monitor" interval="6s" role="Promoted"/></actions></resource-agent>"#;
    let metadata = Metadata::parse(text.as_bytes()).expect("it is meta-data");
    let agent = "ocf:test:db".parse().expect("it is an agent");
    for (place, given, intervals, notify) in [
        (Place::Alone, None, &["10s"][..], None),
        (Place::Clone, None, &["10s"], Some("true")),
        (Place::Promotable, None, &["10s", "5s"], Some("true")),
        (Place::Promotable, Some("false"), &["10s", "5s"], Some("false")),
    ] {
        let (mut cib, parameters) = (empty(), &BTreeMap::new());
        let options =
            &given.map(|value| ("notify".to_owned(), value.to_owned())).into_iter().collect();
        let new =
            New { id: "db", agent: &agent, metadata: Some(&metadata), parameters, options, place };
        let outermost = create(&mut cib, &new).expect("it is valid");
        let outermost = resource(&cib, &outermost).expect("it was made");
        let operations =
            cib.descendants(outermost).filter(|e| cib.attr(*e, "name") == Some("monitor"));
        assert_eq!(
            operations.filter_map(|op| cib.attr(op, "interval")).collect::<Vec<_>>(),
            intervals
        );
        assert_eq!(meta::get(&cib, outermost, "notify"), notify, "{place:?}");
    }
}

#[test]
fn each_action_that_the_cluster_can_ask_for_keeps_its_timeout() {
    let agent = "ocf:test:db".parse().expect("it is an agent");
    for (place, actions, expected) in [
        (Place::Promotable, "notify promote validate-all", "notify=90 promote=91"),
        (Place::Clone, "notify promote", "notify=90"),
        (Place::Alone, "notify migrate_to migrate_from", "migrate_to=91 migrate_from=92"),
        (Place::Alone, "reload", "reload-agent=90"),
        (Place::Alone, "reload reload-agent", "reload-agent=91"),
    ] {
        let actions = actions.split(' ').zip(90..);
        let actions = actions.map(|(name, s)| format!(r#"<action name="{name}" timeout="{s}"/>"#));
        let actions = String::from_iter(actions);
        let text =
            format!(r#"<resource-agent name="db"><actions>{actions}</actions></resource-agent>"#);
        let metadata = Metadata::parse(text.as_bytes()).expect("it is meta-data");
        let (mut cib, none) = (empty(), &BTreeMap::new());
        let metadata = Some(&metadata);
        let new = New { id: "db", agent: &agent, metadata, parameters: none, options: none, place };
        create(&mut cib, &new).expect("it is valid");
        let timeouts = cib.subtree(cib.root()).filter_map(|op| {
            Some(format!("{}={}", cib.attr(op, "name")?, cib.attr(op, "timeout")?))
        });
        assert_eq!(Vec::from_iter(timeouts).join(" "), expected);
    }
}
