//! Makes one mistake at a time in a configuration with two supplies of power and a shared disk.

use lockstep_engine::time::Timestamp;

use crate::policy::admit;

const SOUND: &str = r#"<cib validate-with="pacemaker-4.0" admin_epoch="0" epoch="1" num_updates="0"><configuration>
  <crm_config/><nodes><node id="1" uname="n1"/><node id="2" uname="n2"/></nodes><resources>
    <primitive id="a" class="stonith" type="fence_apc"><instance_attributes id="i">
      <nvpair id="i1" name="pcmk_host_map" value="n1:1,2;n2:3"/><nvpair id="i2" name="pcmk_off_action" value="off"/>
    </instance_attributes></primitive>
    <primitive id="b" class="stonith" type="fence_apc"/>
    <primitive id="disk" class="stonith" type="fence_scsi"><meta_attributes id="m">
      <nvpair id="m1" name="provides" value="unfencing"/></meta_attributes></primitive>
  </resources><constraints/><fencing-topology>
    <fencing-level id="l" index="1" target-pattern="n." devices="a,b,disk"/>
  </fencing-topology></configuration></cib>"#;

fn warnings(cib: &str) -> String {
    let notes = admit(cib.as_bytes(), Timestamp::utc(0)).expect("it is valid").notes;
    notes.into_iter().map(|it| it.text).filter(|it| it.starts_with("fenc")).collect()
}

#[test]
fn each_mistake_is_reported() {
    assert_eq!(warnings(SOUND), "");
    for (sound, wrong, expected) in [
        ("a,b,disk", "a,b", "'disk' fences no node"),
        (r#""unfencing""#, r#""nothing""#, "'disk' never gives a node its access back"),
        (r#""n.""#, r#""*""#, "'l' has no effect"),
        (r#"pattern="n.""#, r#"attribute="rack" target-value="7""#, "'l' has no effect"),
        ("1,2", "1, 2", "'a' ignores '2'"),
        (r#""off""#, r#""reboot""#, "'a' is never off together with 'b'"),
        (r#""off""#, r#""status""#, "'a' cannot fence with pcmk_off_action=status"),
    ] {
        let found = warnings(&SOUND.replace(sound, wrong));
        assert!(found.contains(expected), "{wrong}: {found}");
    }
}

#[test]
fn only_the_supplies_of_an_unknown_agent_need_a_level() {
    let without_level = SOUND.replace(r#""n.""#, r#""n1""#);
    assert_eq!(warnings(&without_level), "");
    let found = warnings(&without_level.replace("fence_apc", "fence_own"));
    assert!(found.contains("'a' may fence n2 without 'b'"), "{found}");
}

#[test]
fn only_a_device_that_cuts_the_power_closes_the_gaps() {
    const WATCHDOG: &str = r#"<cluster_property_set id="o"><nvpair id="w" name="fencing-watchdog-timeout"
        value="10s"/></cluster_property_set>"#;
    for (options, agents, is_self_fenced, migrates) in [
        ("", &[][..], false, false),
        (WATCHDOG, &[], true, false),
        (WATCHDOG, &["fence_kdump"], true, false),
        (WATCHDOG, &["fence_virsh"], false, false),
        ("", &["fence_sbd"], true, false),
        ("", &["fence_sbd", "fence_virsh"], false, false),
        ("", &["fence_scsi"], false, true),
        ("", &["fence_scsi", "fence_ipmilan"], false, false),
    ] {
        let device = |agent| format!(r#"<primitive id="{agent}" class="stonith" type="{agent}"/>"#);
        let devices = String::from_iter(agents.iter().map(device));
        let text = format!(
            r#"<cib validate-with="pacemaker-4.0"><configuration><crm_config>{options}</crm_config>
            <nodes><node id="1" uname="n1"/></nodes><resources>{devices}
            <primitive id="vm" class="ocf" provider="p" type="T"><meta_attributes id="m">
            <nvpair id="a" name="allow-migrate" value="true"/></meta_attributes></primitive>
            </resources><constraints/></configuration></cib>"#
        );
        let now = Timestamp::utc(0);
        let gaps = super::Gaps::of(&admit(text.as_bytes(), now).unwrap().cib, now);
        let found = (gaps.self_fenced.contains("n1"), gaps.migrating.contains("vm"));
        assert_eq!(found, (is_self_fenced, migrates), "{options} {agents:?}");
    }
}
