use lockstep_engine::parse::Limits;

use super::*;

const CIB: &str = r#"<cib><configuration><resources><template id="t" class="ocf" provider="test" type="db">
    <instance_attributes id="ti"><nvpair id="t1" name="port" value="1"/></instance_attributes></template>
    <clone id="db-clone"><primitive id="db" class="ocf" provider="test" type="db"><instance_attributes id="i">
    <nvpair id="i1" name="port" value="5432"/><nvpair id="i2" name="old" value="x"/></instance_attributes></primitive>
    </clone><primitive id="other" template="t"/><group id="g"><primitive id="a"/><primitive id="b"/></group></resources>
    </configuration></cib>"#;

fn map(pairs: &[(&str, &str)]) -> BTreeMap<String, String> {
    pairs.iter().map(|(name, value)| ((*name).to_owned(), (*value).to_owned())).collect()
}

/// The resource after a change of its parameters and options.
fn after(
    id: &str,
    parameters: &[(&str, &str)],
    options: &[(&str, &str)],
) -> Result<String, String> {
    let text = r#"<resource-agent name="db"><parameters><parameter name="port" required="1"/>
        <parameter name="user"/></parameters><actions/></resource-agent>"#;
    let metadata = Metadata::parse(text.as_bytes()).expect("it is metadata");
    let mut cib = Document::parse(CIB.as_bytes(), &Limits::default()).expect("it is XML");
    let change = Update {
        id,
        parameters: &map(parameters),
        options: &map(options),
        operations: &[],
        metadata: Some(&metadata),
    };
    update(&mut cib, &change).map_err(|why| why.to_string())?;
    let mut text = String::new();
    cib.write_xml(resource(&cib, id).expect("it is there"), &mut text);
    Ok(text.lines().map(str::trim).collect())
}

#[test]
fn parameters_and_options_go_where_they_are_read() {
    let clone = after("db-clone", &[("port", "5433"), ("user", "me")], &[("clone-max", "2")]);
    let clone = clone.expect("it is valid");
    for wanted in [
        r#"name="port" value="5433""#,
        r#"name="user" value="me""#,
        r#"<clone id="db-clone"><meta_attributes id="db-clone-meta_attributes"><nvpair"#,
    ] {
        assert!(clone.contains(wanted), "{wanted}: {clone}");
    }
    let member = after("db", &[], &[("clone-max", "2"), ("priority", "5")]).expect("it is valid");
    assert!(member.contains("priority") && !member.contains("clone-max"), "{member}");
}

#[test]
fn a_resource_keeps_what_its_agent_needs() {
    assert_eq!(after("db", &[("port", "")], &[]), Err("ocf:test:db needs port".to_owned()));
    // Its template has the port.
    assert!(after("other", &[("user", "me")], &[]).is_ok());
    assert!(after("db", &[("old", "")], &[]).is_ok_and(|text| !text.contains("old")));
    let unknown = after("db", &[("usr", "me")], &[]).expect_err("there is no such parameter");
    assert!(unknown.contains("did you mean 'user'?"), "{unknown}");
    assert_eq!(
        after("g", &[("port", "1")], &[]),
        Err("g consists of several resources: change one of a, b".to_owned())
    );
}
