//! Random clusters with many small parts: resources of all kinds, each with constraints on a few
//! others.

use std::fmt::Write as _;

use crate::replanning::Random;

const NODES: usize = 6;
const PARTS: usize = 14;

/// The CIB of a cluster where nothing has run yet.
pub(crate) fn make(random: &mut Random) -> String {
    let strategy = random.of(&["default", "utilization", "minimal", "balanced", "fit"]);
    let capacity = random.of(&["60", "200"]);
    let stickiness = random.of(&["1", "100", "100", "0"]);
    let (mut nodes, mut resources, mut constraints) = (String::new(), String::new(), String::new());
    for node in 1..=NODES {
        let _ = write!(
            nodes,
            r#"<node id="{node}" uname="n{node}"><utilization id="u{node}"><nvpair id="c{node}" name="cpu"
            value="{capacity}"/></utilization></node>"#
        );
    }
    for part in 0..PARTS {
        let names: Vec<String> = (0..=random.below(3)).map(|n| format!("p{part}-{n}")).collect();
        for name in &names {
            resources += &resource(name, random);
            if random.below(3) == 0 {
                let (node, score) =
                    (1 + random.below(NODES), random.of(&["50", "-50", "-INFINITY"]));
                let _ = write!(
                    constraints,
                    r#"<rsc_location id="l-{name}" rsc="{name}" node="n{node}" score="{score}"/>"#
                );
            }
        }
        for pair in names.windows(2) {
            let [first, then] = pair else { continue };
            if random.below(2) == 0 {
                let score = random.of(&["INFINITY", "-INFINITY", "20", "-20"]);
                let _ = write!(
                    constraints,
                    r#"<rsc_colocation id="c-{then}" rsc="{then}" with-rsc="{first}" score="{score}"/>"#
                );
            }
            if random.below(2) == 0 {
                let kind = random.of(&["Mandatory", "Optional", "Serialize"]);
                let _ = write!(
                    constraints,
                    r#"<rsc_order id="o-{then}" first="{first}" then="{then}" kind="{kind}"/>"#
                );
            }
        }
    }
    format!(
        r#"<cib crm_feature_set="3.20.5" validate-with="pacemaker-4.0" epoch="1" num_updates="0" admin_epoch="0"
        have-quorum="1"><configuration><crm_config><cluster_property_set id="o">
        <nvpair id="o-s" name="placement-strategy" value="{strategy}"/></cluster_property_set></crm_config>
        <nodes>{nodes}</nodes><resources><primitive id="fencing" class="stonith" type="fence_dummy"/>{resources}
        </resources><constraints>{constraints}</constraints><rsc_defaults><meta_attributes id="d">
        <nvpair id="d-s" name="resource-stickiness" value="{stickiness}"/></meta_attributes></rsc_defaults>
        </configuration><status>{}</status></cib>"#,
        (1..=NODES).fold(String::new(), |all, node| all
            + &format!(
                r#"<node_state id="{node}" uname="n{node}" in_ccm="true" crmd="online" join="member"
                expected="member"/>"#
            ))
    )
}

fn resource(name: &str, random: &mut Random) -> String {
    let priority = random.below(3);
    let role = random.of(&["Started", "Started", "Started", "Started", "Stopped"]);
    let (name_of_more, more) = [
        ("allow-migrate", "true"),
        ("migration-threshold", "1"),
        ("failure-timeout", "50s"),
        ("is-managed", "false"),
        ("description", "plain"),
        ("description", "plain"),
    ][random.below(6)];
    let meta = format!(
        r#"<meta_attributes id="{name}-m"><nvpair id="{name}-p" name="priority" value="{priority}"/>
        <nvpair id="{name}-r" name="target-role" value="{role}"/>
        <nvpair id="{name}-t" name="{name_of_more}" value="{more}"/></meta_attributes>"#
    );
    let needs = random.below(8);
    let primitive = |id: &str, meta: &str| {
        format!(
            r#"<primitive id="{id}" class="ocf" provider="pacemaker" type="Dummy">{meta}<operations>
            <op id="{id}-op" name="monitor" interval="10s"/></operations><utilization id="{id}-u">
            <nvpair id="{id}-c" name="cpu" value="{needs}"/></utilization></primitive>"#
        )
    };
    let inner = format!("{name}-in");
    match random.below(10) {
        0 => format!(r#"<clone id="{name}">{meta}{}</clone>"#, primitive(&inner, "")),
        1 | 2 => format!(
            r#"<group id="{name}">{meta}{}{}</group>"#,
            primitive(&inner, ""),
            primitive(&format!("{name}-too"), "")
        ),
        _ => primitive(name, &meta),
    }
}
