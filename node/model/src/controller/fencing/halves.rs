//! Warns if half of the controllers cannot go on without the other half.
//!
//! Half of an even number of controllers is not a majority: it has to switch the others off first
//! ([`crate::controller::alone::take_over`]). Where it cannot, two machines are worse than one.

use std::fmt::Write;

use lockstep_engine::parse::Document;
use lockstep_engine::time::Timestamp;

use super::{is_disabled, levels};
use crate::cluster::fencing::devices::{Configured, devices};
use crate::orders::CUTS_POWER;

/// Whether one of these voters goes on alone without fencing, as with Corosync's `two_node`.
pub fn needs_no_fencing(cib: &Document, voters: usize) -> bool {
    voters == 2 && is_disabled(cib)
}

/// A warning for an operator whose controllers are on these nodes; `None` if each of them can be
/// switched off by another one, or need not be.
pub fn warning(cib: &Document, now: Timestamp, controllers: &[&str]) -> Option<String> {
    if controllers.is_empty()
        || controllers.len() % 2 == 1
        || needs_no_fencing(cib, controllers.len())
    {
        return None;
    }
    let devices = if is_disabled(cib) { Vec::new() } else { devices(cib, now) };
    let is_switched_off = |target: &str| {
        let levels = levels(cib, &devices, target, "reboot");
        let mut enough = levels.iter().filter(|level| level.ends_processes(controllers.len()));
        enough.any(|level| {
            let mut others = controllers.iter().filter(|name| **name != target);
            others.any(|name| level.is_usable_from(name))
        })
    };
    let mut alone = controllers.to_vec();
    alone.retain(|name| !is_switched_off(name));
    if alone.is_empty() {
        return None;
    }
    let nodes = alone.join(" or ");
    let event = match controllers.len() {
        2 => format!("{nodes} fails"),
        count => format!("{} controllers fail, and one of them is {nodes}", count / 2),
    };
    let mut text = format!(
        "if {event}, the cluster stops: no fence device switches it off for the others. \
         Configure one for each machine, or add a witness (`lockstep cluster join - --witness`)"
    );
    let is_doubtful = |device: &&Configured| {
        !device.ends_processes(controllers.len())
            && !device.uses_disks()
            && !device.is_watchdog()
            && alone.iter().any(|node| device.can_fence(node))
    };
    if let Some(device) = devices.iter().find(is_doubtful) {
        let _ = write!(
            text,
            ". {} does not count, because {} may leave a machine running; if it does cut the power, set its meta \
             attribute {CUTS_POWER}=true",
            device.id, device.agent.kind
        );
    }
    if controllers.len() > 2 && devices.iter().any(Configured::uses_disks) {
        text.push_str(". Without a majority, shared disks count only in a cluster of two");
    }
    Some(text)
}

#[cfg(test)]
mod tests {
    use lockstep_engine::parse::Limits;

    use super::*;

    fn said(
        options: &str,
        devices: &[(&str, &str)],
        constraint: &str,
        nodes: &[&str],
    ) -> Option<String> {
        let devices = devices.iter().map(|(agent, on)| {
            format!(
                r#"<primitive id="power-{on}" class="stonith" type="{agent}"><instance_attributes id="p-{on}">
                <nvpair id="l-{on}" name="pcmk_host_list" value="{on}"/></instance_attributes></primitive>"#
            )
        });
        let cib = format!(
            r#"<cib validate-with="pacemaker-4.0"><configuration><crm_config><cluster_property_set id="o">{options}
            </cluster_property_set></crm_config><nodes><node id="1" uname="n1"/><node id="2" uname="n2"/></nodes>
            <resources>{}</resources><constraints>{constraint}</constraints></configuration><status/></cib>"#,
            devices.collect::<String>()
        );
        let cib = Document::parse(cib.as_bytes(), &Limits::default()).expect("it is XML");
        warning(&cib, Timestamp::utc(0), nodes)
    }

    #[test]
    fn two_controllers_need_a_device_for_each_machine_that_the_other_may_use() {
        const BOTH: [(&str, &str); 2] = [("fence_ipmilan", "n1"), ("fence_ipmilan", "n2")];
        const TWO: [&str; 2] = ["n1", "n2"];
        assert_eq!(said("", &BOTH, "", &TWO), None);
        assert_eq!(said("", &[], "", &["n1", "n2", "n3"]), None, "two are a majority");
        let off = r#"<nvpair id="f" name="stonith-enabled" value="false"/>"#;
        assert_eq!(said(off, &[], "", &TWO), None, "either goes on without fencing");
        let banned = r#"<rsc_location id="b" rsc="power-n2" node="n1" score="-INFINITY"/>"#;
        let cuts_disks = [BOTH[0], ("fence_scsi", "n2")];
        for (said, node) in [
            (said("", &BOTH[..1], "", &TWO), "if n2 fails"),
            (said("", &cuts_disks, "", &TWO), "if n2 fails"),
            (said("", &BOTH, banned, &TWO), "if n2 fails"),
            (said(off, &BOTH, "", &["n1", "n2", "n3", "n4"]), "if 2 controllers fail"),
        ] {
            let said = said.expect("there is something to say");
            assert!(said.starts_with(node), "{said}");
        }
    }

    #[test]
    fn shared_disks_count_for_two_controllers_only() {
        let disks = [("fence_sbd", "n1"), ("external/sbd", "n2")];
        assert_eq!(said("", &disks, "", &["n1", "n2"]), None);
        let of_four = said("", &disks, "", &["n1", "n2", "n3", "n4"]).expect("a warning");
        assert!(
            of_four.starts_with("if 2 controllers fail, and one of them is n1 or n2")
                && of_four.ends_with("of two"),
            "{of_four}"
        );
    }

    #[test]
    fn only_devices_that_are_known_to_cut_the_power_count() {
        let device = |agent: &str, parameter: &str, meta: &str| {
            let cib = format!(
                r#"<cib validate-with="pacemaker-4.0"><configuration><crm_config/><nodes><node id="1" uname="n1"/>
                <node id="2" uname="n2"/></nodes><resources><primitive id="power" class="stonith" type="{agent}">
                <meta_attributes id="m">{meta}</meta_attributes><instance_attributes id="i">{parameter}
                </instance_attributes></primitive></resources><constraints/></configuration><status/></cib>"#
            );
            let cib = Document::parse(cib.as_bytes(), &Limits::default()).expect("it is XML");
            warning(&cib, Timestamp::utc(0), &["n1", "n2"])
        };
        let network = r#"<nvpair id="n" name="network_fencing" value="1"/>"#;
        let yes = r#"<nvpair id="v" name="lockstep-cuts-power" value="true"/>"#;
        let no = r#"<nvpair id="v" name="lockstep-cuts-power" value="false"/>"#;
        for (agent, parameter, meta) in [
            ("fence_azure_arm", "", ""),
            ("fence_ipmilan", "", ""),
            ("fence_of_our_own", "", yes),
            ("fence_azure_arm", network, yes),
        ] {
            assert_eq!(device(agent, parameter, meta), None, "{agent}");
        }
        for (agent, parameter, meta) in [
            ("fence_aws_vpc_net", "", ""),
            ("fence_azure_arm", network, ""),
            ("fence_compute", "", ""),
            ("fence_crosslink", "", ""),
            ("fence_dummy", "", ""),
            ("fence_evacuate", "", ""),
            ("fence_ipmilan", "", no),
            ("fence_of_our_own", "", ""),
        ] {
            let said = device(agent, parameter, meta).expect(agent);
            let why = format!("power does not count, because {agent} may leave a machine running");
            assert!(said.starts_with("if n1 or n2 fails") && said.contains(&why), "{said}");
        }
    }
}
