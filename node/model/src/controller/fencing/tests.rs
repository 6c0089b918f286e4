//! Tests the order in which fence devices are tried.

use lockstep_engine::parse::Limits;
use lockstep_engine::time::Timestamp;

use super::*;
use crate::cluster::fencing::devices::devices;
use crate::controller::testing::Sim;

fn cib(topology: &str) -> Document {
    let text = format!(
        r#"<cib><configuration>
          <crm_config><cluster_property_set id="o"><nvpair id="o1" name="stonith-timeout" value="90s"/>
          </cluster_property_set></crm_config>
          <nodes>
            <node id="1" uname="n1"><instance_attributes id="n1-a"><nvpair id="n1-r" name="rack" value="7"/>
            </instance_attributes></node>
            <node id="2" uname="n2"/><node id="3" uname="db3"/>
          </nodes>
          <resources>
            <primitive id="ipmi" class="stonith" type="fence_ipmilan"><instance_attributes id="i">
              <nvpair id="i1" name="pcmk_host_list" value="n1 n2 db3"/>
              <nvpair id="i2" name="pcmk_reboot_timeout" value="20s"/></instance_attributes></primitive>
            <group id="g"><primitive id="pdu1" class="stonith" type="fence_apc"/>
            <primitive id="pdu2" class="stonith" type="fence_apc"/></group>
            <primitive id="other" class="stonith" type="fence_x"><instance_attributes id="x">
              <nvpair id="x1" name="pcmk_host_list" value="elsewhere"/></instance_attributes></primitive>
          </resources><constraints/><fencing-topology>{topology}</fencing-topology>
        </configuration><status/></cib>"#
    );
    Document::parse(text.as_bytes(), &Limits::default()).unwrap()
}

fn of_cib(cib: &Document, target: &str, action: &str) -> Vec<Vec<Attempt>> {
    let devices = devices(cib, Timestamp::utc(0));
    levels(cib, &devices, target, action).iter().map(|level| level.attempts_from("n2")).collect()
}

/// Levels as `ipmi:reboot | pdu1:off pdu2:off pdu1:on? pdu2:on?`.
fn tried(topology: &str, target: &str, action: &str) -> String {
    let levels = of_cib(&cib(topology), target, action);
    let levels = levels.iter().map(|level| {
        let steps = level.iter().map(|step| {
            let device = &step.operation.resource;
            let action = step.operation.parameter("action").unwrap();
            assert_eq!(step.operation.parameter(TARGET), Some(target));
            format!("{device}:{action}{}", if step.required { "" } else { "?" })
        });
        steps.collect::<Vec<_>>().join(" ")
    });
    levels.collect::<Vec<_>>().join(" | ")
}

#[test]
fn without_a_topology_every_device_that_may_is_tried() {
    assert_eq!(tried("", "n1", "off"), "ipmi:off | pdu1:off pdu2:off");
    let unlike = r#"<fencing-level id="l" target="n2" index="1" devices="pdu1"/>"#;
    assert_eq!(tried(unlike, "n1", "off"), "ipmi:off | pdu1:off pdu2:off");
}

#[test]
fn all_outlets_of_a_node_are_off_together_or_none_counts() {
    let disabled = r#"<meta_attributes id="m"><nvpair id="r" name="target-role" value="Stopped"/></meta_attributes>"#;
    let elsewhere = r#"<instance_attributes id="i"><nvpair id="l" name="pcmk_host_list" value="n2"/></instance_attributes>"#;
    let (apc, wti, board) = (("fence_apc", ""), ("fence_wti", ""), ("fence_ipmilan", ""));
    for (devices, expected) in [
        (&[apc, apc][..], "0:off 1:off 0:on 1:on"),
        (&[apc, board, wti, apc], "0:off 2:off 3:off 0:on 2:on 3:on | 1:reboot"),
        (&[board, board, apc], "0:reboot | 1:reboot | 2:reboot"),
        (&[apc, ("fence_apc", elsewhere), board], "0:reboot | 2:reboot"),
        (&[apc, ("fence_wti", disabled), board, board], "2:reboot | 3:reboot"),
        (&[apc, ("fence_wti", disabled)], "d1 may feed n1, and is disabled: enable or delete it"),
    ] {
        let resources =
            String::from_iter(devices.iter().enumerate().map(|(at, (agent, inner))| {
                format!(
                    r#"<primitive id="d{at}" class="stonith" type="{agent}">{inner}</primitive>"#
                )
            }));
        let mut sim = Sim::machines(3);
        sim.configure_as(&format!(
            r#"<cib validate-with="pacemaker-4.0"><configuration><crm_config/><nodes/>
            <resources>{resources}</resources><constraints/></configuration></cib>"#
        ));
        sim.run(3_000);
        let cluster = sim.leading().cluster();
        let call = |Attempt { operation, .. }: &Attempt| {
            format!("{}:{}", &operation.resource[1..], operation.parameter("action").unwrap())
        };
        let level = |level: &Vec<Attempt>| Vec::from_iter(level.iter().map(call)).join(" ");
        let action = crate::cluster::plan::action::fencing(cluster.cib(), "n1");
        let found = match assign(&action, cluster, &BTreeSet::new(), |_| true) {
            Assignment::Executor { work: Work::Fence(fencing), .. } => {
                Vec::from_iter(fencing.levels.iter().map(level)).join(" | ")
            }
            Assignment::Executor { work, .. } => format!("{work:?}"),
            Assignment::Impossible(reason) => reason,
        };
        assert_eq!(found, expected);
    }
}

#[test]
fn levels_come_by_number_and_their_devices_together() {
    let levels = r#"<fencing-level id="l2" target="n1" index="2" devices="pdu1,pdu2"/>
        <fencing-level id="l1" target="n1" index="1" devices="ipmi"/>
        <fencing-level id="l0" target="n1" index="0" devices="other"/>"#;
    let expected = "ipmi:reboot | pdu1:off pdu2:off pdu1:on? pdu2:on?";
    assert_eq!(tried(levels, "n1", "reboot"), expected);
    assert_eq!(tried(levels, "n1", "off"), "ipmi:off | pdu1:off pdu2:off");
}

#[test]
fn a_fencing_gives_back_the_power_and_never_the_storage() {
    let unfences = r#"<nvpair id="p" name="provides" value="unfencing"/>"#;
    let cuts_power =
        format!(r#"{unfences}<nvpair id="c" name="lockstep-cuts-power" value="true"/>"#);
    let kinds = [
        ("fence_apc", "", true),
        ("fence_x", "", true),
        ("fence_x", &cuts_power, true),
        ("fence_x", unfences, false),
        ("fence_x", r#"<nvpair id="c" name="lockstep-cuts-power" value="false"/>"#, false),
        ("fence_aws_vpc_net", "", false),
        ("fence_brocade", "", false),
    ];
    let uses = [("other,pdu1", "1"), ("pdu1,other", "1"), ("pdu1,other", "1,2"), ("other", "1,2")];
    for (agent, meta, is_supply) in kinds {
        for (level, plugs) in uses {
            let level =
                format!(r#"<fencing-level id="l" target="n1" index="1" devices="{level}"/>"#);
            let text = cib(&level)
                .to_xml()
                .replace(
                    r#"fence_x">"#,
                    &format!(r#"{agent}"><meta_attributes id="m">{meta}</meta_attributes>"#),
                )
                .replace(r#"list" value="elsewhere"#, &format!(r#"map" value="n1:{plugs}"#));
            let cib = Document::parse(text.as_bytes(), &Limits::default()).unwrap();
            let steps = of_cib(&cib, "n1", "reboot").concat();
            let last = steps.iter().rfind(|step| step.operation.resource == "other").unwrap();
            let is_on = last.operation.parameter("action") != Some("off");
            assert_eq!(is_on, is_supply, "{agent} {meta} {level} {plugs}");
        }
    }
}

#[test]
fn a_storage_device_gets_off_unless_an_operator_names_its_reboot() {
    for (parameter, action, timeout_ms) in [
        (("pcmk_reboot_timeout", "7s"), "off", 7_000),
        (("pcmk_reboot_action", "cut"), "reboot", 90_000),
    ] {
        let levels = of_cib(&with_parameter("fence_brocade", parameter, None), "n1", "reboot");
        let [Attempt { operation, .. }] = &levels[1][..] else { panic!("{levels:?}") };
        assert_eq!(
            (operation.parameter("action"), operation.timeout_ms),
            (Some(action), timeout_ms)
        );
    }
}

#[test]
fn a_heuristic_alone_fences_no_node() {
    let levels = r#"<fencing-level id="l1" target="n1" index="1" devices="ipmi"/>
        <fencing-level id="l2" target="n1" index="2" devices="ipmi,pdu1"/>"#;
    let text = cib(levels).to_xml().replace("fence_ipmilan", "fence_heuristics_ping");
    let cib = Document::parse(text.as_bytes(), &Limits::default()).unwrap();
    for (node, expected) in [("n1", ["ipmi", "pdu1"]), ("n2", ["pdu1", "pdu2"])] {
        let steps = of_cib(&cib, node, "off").concat();
        assert_eq!(Vec::from_iter(steps.iter().map(|it| &*it.operation.resource)), expected);
    }
}

#[test]
fn a_name_comes_before_a_pattern_and_that_before_an_attribute() {
    let all = r#"<fencing-level id="a" target-attribute="rack" target-value="7" index="1" devices="pdu2"/>
        <fencing-level id="p" target-pattern="^(n1|db.*)$" index="1" devices="pdu1"/>
        <fencing-level id="n" target="n1" index="1" devices="ipmi"/>"#;
    assert_eq!(tried(all, "n1", "off"), "ipmi:off");
    assert_eq!(tried(all, "db3", "off"), "pdu1:off");
    let attribute = r#"<fencing-level id="a" target-attribute="rack" target-value="7" index="1" devices="pdu2"/>"#;
    assert_eq!(tried(attribute, "n1", "off"), "pdu2:off");
}

#[test]
fn a_level_that_cannot_be_had_is_left_out() {
    let levels = r#"<fencing-level id="l1" target="n1" index="1" devices="pdu1,gone"/>
        <fencing-level id="l2" target="n1" index="2" devices="other"/>
        <fencing-level id="l3" target="n1" index="3" devices="pdu2"/>"#;
    assert_eq!(tried(levels, "n1", "off"), "pdu2:off");
    let broken = r#"<fencing-level id="l" target-pattern="(" index="1" devices="pdu1"/>"#;
    assert_eq!(tried(broken, "n1", "off"), "ipmi:off | pdu1:off pdu2:off");
}

#[test]
fn timeouts_are_the_devices_own_or_the_clusters() {
    let timeout = |action| {
        let levels = of_cib(&cib(""), "n1", action);
        let of = |at: usize| levels[at][0].operation.timeout_ms;
        (of(0), of(1))
    };
    assert_eq!(timeout("reboot"), (20_000, 90_000));
    assert_eq!(timeout("off"), (90_000, 90_000));
}

#[test]
fn devices_are_what_their_template_says_and_what_rules_leave() {
    let text = r#"<cib><configuration><crm_config/><nodes/><resources>
        <template id="board" class="stonith" type="fence_ipmilan"><instance_attributes id="t">
          <nvpair id="t1" name="username" value="admin"/><nvpair id="t2" name="lanplus" value="1"/>
        </instance_attributes></template>
        <clone id="all"><primitive id="b1" template="board">
          <instance_attributes id="i"><nvpair id="i1" name="ip" value="10.0.0.1"/>
            <nvpair id="i2" name="username" value="root"/>
            <nvpair id="i3" name="pcmk_host_list" value="n1"/></instance_attributes>
          <instance_attributes id="late"><rule id="r" score="0" boolean-op="and">
            <date_expression id="d" operation="gt" start="2030-01-01"/></rule>
            <nvpair id="l1" name="lanplus" value="0"/></instance_attributes>
        </primitive></clone>
        </resources><constraints/></configuration><status/></cib>"#;
    let cib = Document::parse(text.as_bytes(), &Limits::default()).unwrap();
    let levels = of_cib(&cib, "n1", "off");
    assert_eq!(levels.len(), 1, "a clone is one device");
    let operation = &levels[0][0].operation;
    let agent = &operation.agent;
    assert_eq!((&agent.class[..], &agent.kind[..]), ("stonith", "fence_ipmilan"));
    let given = ["ip", "username", "lanplus"].map(|name| operation.parameter(name));
    assert_eq!(given, [Some("10.0.0.1"), Some("root"), Some("1")]);
}

#[test]
fn a_device_is_used_where_it_may_run_and_not_if_it_is_disabled() {
    let text = r#"<cib><configuration><crm_config/>
        <nodes><node id="1" uname="n1"/><node id="2" uname="n2"/><node id="3" uname="n3"/></nodes><resources>
        <primitive id="off" class="stonith" type="fence_x"><meta_attributes id="m">
          <nvpair id="m1" name="target-role" value="Stopped"/></meta_attributes></primitive>
        <primitive id="a" class="stonith" type="fence_x"/>
        <group id="g"><primitive id="b" class="stonith" type="fence_x"/></group>
        </resources><constraints>
          <rsc_location id="l1" rsc="a" node="n1" score="-INFINITY"/>
          <rsc_location id="l2" rsc="a" node="n2" score="-5"/>
          <rsc_location id="l3" rsc="a" node="n2" score="7"/>
          <rsc_location id="l4" rsc="g" node="n3" score="-1"/>
        </constraints></configuration><status/></cib>"#;
    let cib = Document::parse(text.as_bytes(), &Limits::default()).unwrap();
    let devices = devices(&cib, Timestamp::utc(0));
    let users = |device: &Configured| {
        let nodes = ["n1", "n2", "n3"].into_iter();
        let users: Vec<_> = nodes.filter(|node| device.may_be_used_from(node)).collect();
        format!("{}: {}", device.id, users.join(" "))
    };
    let users: Vec<_> = devices.iter().map(users).collect();
    assert_eq!(users, ["a: n2 n3", "b: n1 n2"]);
}

#[test]
fn bad_health_bans_no_device() {
    for (strategy, health) in [
        ("progressive", "-10"),
        ("migrate-on-red", "red"),
        ("only-green", "yellow"),
        ("custom", "-INFINITY"),
    ] {
        let text = format!(
            r##"<cib><configuration><crm_config><cluster_property_set id="o">
            <nvpair id="s" name="node-health-strategy" value="{strategy}"/></cluster_property_set></crm_config>
            <nodes><node id="1" uname="n1"><instance_attributes id="i">
              <nvpair id="h" name="#health-cpu" value="{health}"/></instance_attributes></node></nodes>
            <resources><primitive id="free" class="stonith" type="fence_x"/>
              <clone id="c"><primitive id="cloned" class="stonith" type="fence_x"/></clone>
              <primitive id="banned" class="stonith" type="fence_x"/></resources>
            <constraints><rsc_location id="l" rsc="banned" node="n1" score="-INFINITY"/></constraints>
            </configuration><status/></cib>"##
        );
        let cib = Document::parse(text.as_bytes(), &Limits::default()).unwrap();
        let mut usable = devices(&cib, Timestamp::utc(0));
        usable.retain(|device| device.may_be_used_from("n1"));
        assert_eq!(
            Vec::from_iter(usable.iter().map(|it| &*it.id)),
            ["free", "cloned"],
            "{strategy}"
        );
    }
}

#[test]
fn nodes_with_a_plug_in_common_are_fenced_one_after_the_other() {
    let device = |id: &str, address: &str, map: &str| {
        format!(
            r#"<primitive id="{id}" class="stonith" type="fence_apc"><instance_attributes id="{id}-i">
            <nvpair id="{id}-1" name="ip" value="{address}"/>
            <nvpair id="{id}-2" name="pcmk_host_map" value="{map}"/></instance_attributes></primitive>"#
        )
    };
    let shared = |first: String, second: String| {
        let text = format!(
            "<cib><configuration><crm_config/><nodes/><resources>{first}{second}</resources>\
             <constraints/></configuration><status/></cib>"
        );
        let cib = Document::parse(text.as_bytes(), &Limits::default()).unwrap();
        share_a_plug(&devices(&cib, Timestamp::utc(0)), "n1", "n2")
    };
    let other = || device("b", "10.0.0.2", "n3:1");
    assert!(shared(device("a", "10.0.0.1", "n1:1,2;n2:2,3"), other()));
    assert!(!shared(device("a", "10.0.0.1", "n1:1,2;n2:3,4"), other()));
    let two = |address| (device("a", "10.0.0.1", "n1:1,2"), device("b", address, "n2:2,3"));
    let (first, second) = two("10.0.0.1");
    assert!(shared(first, second), "two resources, one machine");
    let (first, second) = two("10.0.0.2");
    assert!(!shared(first, second));
}

/// The agent of `pdu1` and one more parameter of it, perhaps only on the nodes in a rack.
fn with_parameter(agent: &str, (name, value): (&str, &str), rack: Option<u8>) -> Document {
    let rule = rack.map_or_else(String::new, |rack| {
        format!(r#"<rule id="r"><expression id="e" attribute="rack" operation="eq" value="{rack}"/></rule>"#)
    });
    let device = format!(
        r#""{agent}"><instance_attributes id="p">{rule}<nvpair id="v" name="{name}" value="{value}"/>
        </instance_attributes></primitive>"#
    );
    let text = cib("").to_xml().replacen(r#""fence_apc"/>"#, &device, 1);
    Document::parse(text.as_bytes(), &Limits::default()).unwrap()
}

#[test]
fn a_parameter_from_a_rule_counts_like_any_other_on_the_nodes_of_that_rule() {
    let calls = |cib: &Document, node| {
        let devices = devices(cib, Timestamp::utc(0));
        let mut levels = levels(cib, &devices, "db3", "reboot");
        levels.retain(|level| level.is_usable_from(node));
        Vec::from_iter(levels.iter().map(|level| level.attempts_from(node)))
    };
    for parameter in [
        ("ip", "10.0.0.7"),
        ("plug", "7"),
        ("pcmk_host_list", "n2"),
        ("pcmk_host_map", "db3:1,2"),
        ("pcmk_host_check", "static-list"),
        ("pcmk_host_argument", "none"),
        ("pcmk_reboot_timeout", "7s"),
        ("pcmk_reboot_action", "off"),
    ] {
        let [ruled, plain] = [Some(7), None].map(|rack| with_parameter("fence_x", parameter, rack));
        assert_eq!(calls(&ruled, "n1"), calls(&plain, "n1"), "{parameter:?}");
        let without = cib("").to_xml().replacen("fence_apc", "fence_x", 1);
        let without = Document::parse(without.as_bytes(), &Limits::default()).unwrap();
        assert_eq!(calls(&ruled, "n2"), calls(&without, "n2"), "{parameter:?}");
        assert_ne!(calls(&ruled, "n1"), calls(&ruled, "n2"), "{parameter:?}");
    }
}

#[test]
fn a_device_does_not_cut_the_power_if_it_only_cuts_the_network_from_one_node() {
    for (rack, cuts_power) in [(7, false), (8, true)] {
        let cib = with_parameter("fence_azure_arm", ("network_fencing", "1"), Some(rack));
        assert_eq!(devices(&cib, Timestamp::utc(0))[1].ends_processes(2), cuts_power);
    }
}

#[test]
fn a_level_finds_its_node_in_any_case_and_with_the_patterns_of_glibc() {
    let patterns = [r"n\w+", r"\bn1\b", r"\&lt;n\S\&gt;", "n[[:digit:]]", "^n[^2]$", "^.{2}$"];
    let patterns = patterns.map(|it| format!(r#"target-pattern="{it}""#));
    for target in patterns.iter().map(String::as_str).chain([r#"target="N1""#]) {
        let level = format!(r#"<fencing-level id="l" {target} index="1" devices="pdu1,pdu2"/>"#);
        assert_eq!(tried(&level, "n1", "off"), "pdu1:off pdu2:off", "{target}");
        assert_eq!(tried(&level, "db3", "off"), tried("", "db3", "off"), "{target}");
    }
}
