//! Tests which node checks what.

use lockstep_engine::parse::Limits;

use super::*;

/// The checks in a cluster of n1 and n2, in which `disk` runs on n1: `node: subject (storage)`.
fn listed(resources: &str, constraints: &str) -> Vec<String> {
    let up = r#"in_ccm="1" crmd="1" join="member" expected="member""#;
    let text = format!(
        r#"<cib validate-with="pacemaker-4.0" have-quorum="1"><configuration><crm_config/>
        <nodes><node id="1" uname="n1"/><node id="2" uname="n2"/></nodes>
        <resources>{resources}</resources><constraints>{constraints}</constraints></configuration><status>
        <node_state id="1" uname="n1" {up}><lrm id="1"><lrm_resources>
        <lrm_resource id="disk" class="ocf" provider="heartbeat" type="Filesystem">
        <lrm_rsc_op id="disk_last_0" operation_key="disk_start_0" operation="start" transition-key="1:1:0:x"
          transition-magic="0:0;1:1:0:x" call-id="2" rc-code="0" op-status="0" interval="0"/>
        </lrm_resource></lrm_resources></lrm></node_state><node_state id="2" uname="n2" {up}/></status></cib>"#
    );
    let cib = Document::parse(text.as_bytes(), &Limits::default()).unwrap();
    let all = of_all_nodes(&cib, &BTreeSet::new(), Timestamp::utc(1_000)).into_iter();
    all.flat_map(|(node, checks)| {
        checks.into_iter().map(move |check| {
            let subject = match check.subject {
                Subject::Service { resource } => resource,
                Subject::Device { device, target } => format!("{device} for {target}"),
                Subject::Machine => unreachable!("executors add that"),
            };
            let storage = check.storage.map_or_else(String::new, |id| format!(" ({id})"));
            format!("{node}: {subject}{storage}")
        })
    })
    .collect()
}

fn primitive(id: &str, kind: &str) -> String {
    format!(r#"<primitive id="{id}" class="ocf" provider="heartbeat" type="{kind}"/>"#)
}

#[test]
fn a_service_is_checked_wherever_it_may_run() {
    let ban = r#"<rsc_location id="l" rsc="mail" node="n1" score="-INFINITY"/>"#;
    let clone = format!(r#"<clone id="c">{}</clone>"#, primitive("cache", "redis"));
    assert_eq!(
        listed(&(primitive("mail", "postfix") + &clone), ban),
        ["n1: cache", "n2: cache", "n2: mail"]
    );
}

#[test]
fn storage_that_is_active_elsewhere_is_named_along_a_chain_of_colocations() {
    let group = format!(
        r#"<group id="g">{}{}</group>{}"#,
        primitive("disk", "Filesystem"),
        primitive("db", "pgsql"),
        primitive("web", "nginx")
    );
    let together = r#"<rsc_colocation id="t" rsc="web" with-rsc="db" score="INFINITY"/>"#;
    assert_eq!(
        listed(&group, together),
        ["n1: db", "n1: disk", "n1: web", "n2: db (disk)", "n2: disk (disk)", "n2: web (disk)"]
    );
}

#[test]
fn a_fence_device_is_asked_about_each_target_by_the_other_nodes() {
    let device = r#"<primitive id="power" class="stonith" type="fence_ipmilan"/>"#;
    assert_eq!(listed(device, ""), ["n1: power for n2", "n2: power for n1"]);
}
