//! Classifies well-known fence agents by their effect on a machine.
//!
//! Half of the controllers may only take over from the other half once nothing runs there any more. So an agent counts
//! for that only if it is listed here, or an operator says that it cuts the power ([`CUTS_POWER`](crate::orders::CUTS_POWER)).

use lockstep_engine::value::boolean;

/// Agents that end everything that runs on their target: they cut its power, reset it, or stop the virtual machine.
const POWER_AGENTS: &[&str] = &[
    "external/drac5",
    "external/ec2",
    "external/hmchttp",
    "external/ibmrsa",
    "external/ipmi",
    "external/libvirt",
    "external/rackpdu",
    "external/riloe",
    "external/sbd",
    "external/vcenter",
    "fence_aliyun",
    "fence_alom",
    "fence_amt",
    "fence_amt_ws",
    "fence_apc",
    "fence_apc_snmp",
    "fence_aws",
    "fence_azure_arm",
    "fence_bladecenter",
    "fence_cdu",
    "fence_cisco_ucs",
    "fence_cyberpower_ssh",
    "fence_docker",
    "fence_drac",
    "fence_drac5",
    "fence_eaton_snmp",
    "fence_eaton_ssh",
    "fence_ecloud",
    "fence_emerson",
    "fence_eps",
    "fence_epsr2",
    "fence_gce",
    "fence_hds_cb",
    "fence_hetzner_cloud",
    "fence_hpblade",
    "fence_ibm_powervs",
    "fence_ibm_vpc",
    "fence_ibmblade",
    "fence_ibmz",
    "fence_idrac",
    "fence_ilo",
    "fence_ilo2",
    "fence_ilo3",
    "fence_ilo3_ssh",
    "fence_ilo4",
    "fence_ilo4_ssh",
    "fence_ilo5",
    "fence_ilo5_ssh",
    "fence_ilo_moonshot",
    "fence_ilo_mp",
    "fence_ilo_ssh",
    "fence_imm",
    "fence_intelmodular",
    "fence_ipdu",
    "fence_ipmilan",
    "fence_ipmilanplus",
    "fence_ironic",
    "fence_kdump",
    "fence_kubevirt",
    "fence_ldom",
    "fence_lindypdu",
    "fence_lockstep",
    "fence_lpar",
    "fence_netio",
    "fence_nutanix_ahv",
    "fence_openstack",
    "fence_ovh",
    "fence_ovm",
    "fence_powerman",
    "fence_pve",
    "fence_raritan",
    "fence_raritan_px3",
    "fence_rcd_serial",
    "fence_redfish",
    "fence_rhevm",
    "fence_rsa",
    "fence_rsb",
    "fence_sbd",
    "fence_shelly_gen2",
    "fence_skalar",
    "fence_tripplite_snmp",
    "fence_vbox",
    "fence_virsh",
    "fence_virt",
    "fence_vmware",
    "fence_vmware_rest",
    "fence_vmware_soap",
    "fence_vmware_vcloud",
    "fence_wti",
    "fence_xenapi",
    "fence_xvm",
    "fence_zvm",
    "fence_zvmip",
];

/// Agents of power distribution units. Each switches one supply of a machine, which may have others.
const OUTLET_AGENTS: &[&str] = &[
    "external/ippower9258",
    "external/rackpdu",
    "fence_apc",
    "fence_apc_snmp",
    "fence_cdu",
    "fence_cyberpower_ssh",
    "fence_eaton_snmp",
    "fence_eaton_ssh",
    "fence_emerson",
    "fence_eps",
    "fence_epsr2",
    "fence_ipdu",
    "fence_lindypdu",
    "fence_netio",
    "fence_powerman",
    "fence_raritan",
    "fence_raritan_px3",
    "fence_shelly_gen2",
    "fence_tripplite_snmp",
    "fence_wti",
];

/// Agents of clouds, whose machines may run on for many seconds after the request to stop.
const CLOUD_AGENTS: &[&str] = &[
    "external/ec2",
    "fence_aliyun",
    "fence_aws",
    "fence_azure_arm",
    "fence_ecloud",
    "fence_gce",
    "fence_hetzner_cloud",
    "fence_ibm_powervs",
    "fence_ibm_vpc",
    "fence_openstack",
    "fence_ovh",
    "fence_vmware_vcloud",
];

/// Agents of hypervisors that may call a suspended guest off.
const HYPERVISOR_AGENTS: &[&str] = &[
    "fence_kubevirt",
    "fence_ldom",
    "fence_lpar",
    "fence_nutanix_ahv",
    "fence_ovm",
    "fence_pve",
    "fence_rhevm",
    "fence_skalar",
    "fence_vbox",
    "fence_virsh",
    "fence_vmware",
    "fence_vmware_rest",
    "fence_vmware_soap",
];

/// Agents that cut a machine off its disks or its network, and have to let it in again before it may run anything.
const ACCESS_AGENTS: &[&str] = &[
    "fence_brocade",
    "fence_cisco_mds",
    "fence_compute",
    "fence_ifmib",
    "fence_mpath",
    "fence_sanbox2",
    "fence_scsi",
];

/// Agents whose status is "off" only if the machine has stopped. In every other state, they say "on" or fail.
///
/// A hibernated machine also counts as stopped, for example under `fence_pve`, `fence_aws` and `fence_azure_arm`. A
/// longer wait would not help, so its fencing leaves it off ([`may_hide_suspension`]).
///
/// Read an agent's source before you add it. Many say "off" for each state that they do not know: `fence_lpar` during a
/// live migration, `fence_vmware_rest` for a suspended guest, `fence_xvm` for a guest of another host, and
/// `fence_apc_snmp` for an unexpected answer.
const EXACT_AGENTS: &[&str] = &[
    "fence_aliyun",
    "fence_aws",
    "fence_azure_arm",
    "fence_ibm_vpc",
    "fence_lockstep",
    "fence_pve",
    "fence_redfish",
    "fence_xenapi",
    // One program with several names.
    "fence_idrac",
    "fence_ilo3",
    "fence_ilo4",
    "fence_ilo5",
    "fence_imm",
    "fence_ipmilan",
    "fence_ipmilanplus",
];

/// Whether "off" from an agent proves that nothing runs on its target, provided that the agent [`cuts_power`].
pub(crate) fn has_exact_status(kind: &str) -> bool {
    EXACT_AGENTS.contains(&kind)
}

/// Whether an agent with these parameters ends everything that runs on its target; `None` if that is unknown.
pub(crate) fn cuts_power<'p>(
    kind: &str,
    mut parameters: impl Iterator<Item = &'p (String, String)>,
) -> Option<bool> {
    // `fence_azure_arm` succeeds as soon as the network is cut, and cuts the power later.
    let cuts_network = parameters.any(|(name, value)| {
        ["network_fencing", "network-fencing"].contains(&name.as_str())
            && boolean(value) != Some(false)
    });
    if cuts_network || kind == "fence_aws_vpc_net" {
        return Some(false);
    }
    POWER_AGENTS.contains(&kind).then_some(true)
}

/// Whether an agent has to let its targets in before they may run anything.
pub fn controls_access(kind: &str) -> bool {
    ACCESS_AGENTS.contains(&kind)
}

/// Whether an agent switches outlets, so that a machine with a second supply survives it.
pub(crate) fn switches_outlets(kind: &str) -> bool {
    OUTLET_AGENTS.contains(&kind)
}

/// Whether an agent asks a cloud to stop its target.
pub(crate) fn asks_a_cloud(kind: &str) -> bool {
    CLOUD_AGENTS.contains(&kind)
}

/// Whether a machine that an agent calls off may only be suspended, so that `on` would resume its services.
pub fn may_hide_suspension(kind: &str) -> bool {
    HYPERVISOR_AGENTS.contains(&kind) || asks_a_cloud(kind)
}

/// Whether an agent is known to switch a whole machine, and not a supply that machines may share.
pub fn switches_machines(kind: &str) -> bool {
    POWER_AGENTS.contains(&kind) && !switches_outlets(kind)
}
