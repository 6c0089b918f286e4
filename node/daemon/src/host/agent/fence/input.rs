//! Writes what a fence agent reads on its standard input.

use std::fmt::Write;

use lockstep_model::orders::{Device, Operation, TARGET};

use crate::host::agent::metadata::Metadata;

/// The agent's standard input: the action, the target, and the device's parameters without those
/// that are only for the cluster.
pub fn standard_input(operation: &Operation, action: &str, metadata: Option<&Metadata>) -> String {
    let mut input = format!("action={action}\n");
    let device = Device::new(&operation.parameters);
    let has = |name| metadata.is_none_or(|metadata| metadata.has_parameter(name));
    // The argument that names the node to the agent; some go by `nodename` alone.
    let of_agent = ["plug", "port"].into_iter().find(|name| has(name));
    let argument = device.plug_parameter().or(of_agent).unwrap_or("none");
    let target = device.last(TARGET);
    // Leaders add the plug by its usual name.
    let is_added = device.plug_parameter().is_none() && argument != "plug" && target.is_some();
    let one_line = |name: &str, value: &str| {
        !value.contains(['\n', '\0']) && !name.contains(['=', '\n', '\0'])
    };
    for (name, value) in &operation.parameters {
        let is_said = ["action", TARGET].contains(&name.as_str());
        let is_plug = target.is_some() && name == argument || is_added && name == "plug";
        if !is_for_cluster(name) && !is_said && !is_plug && one_line(name, value) {
            let _ = writeln!(input, "{name}={value}");
        }
    }
    let Some(target) = target else { return input };
    let mut plug = device.argument(argument, target);
    // An agent that has both takes `port` for the older name of `plug`.
    if argument == "plug" && plug == target && metadata.is_some_and(|it| it.has_parameter("port")) {
        plug = device.argument("port", target);
    }
    let key = reservation_key(operation, target);
    let named = [(TARGET, target), (argument, &*plug)].into_iter();
    for (name, value) in named.chain(key.as_deref().map(|key| ("key", key))) {
        if name != "none" && one_line(name, value) {
            let _ = writeln!(input, "{name}={value}");
        }
    }
    input
}

/// Whether a parameter is only for the cluster.
pub(super) fn is_for_cluster(name: &str) -> bool {
    let prefixes = ["CRM_meta_", "pcmk_", "crm_feature_set", "lockstep_"];
    prefixes.iter().any(|prefix| name.starts_with(prefix))
}

/// The key with which a node writes to shared disks. `fence_scsi` itself would make one from
/// Corosync's data.
fn reservation_key(operation: &Operation, target: &str) -> Option<String> {
    let is_given = operation.parameter("key").is_some();
    if operation.agent.kind != "fence_scsi" || is_given {
        return None;
    }
    let digest = blake3::hash(target.as_bytes());
    let number = digest.as_bytes()[..4].iter();
    let number = number.fold(0, |number, byte| number << 8 | u32::from(*byte));
    // Eight digits, of which the agent drops leading zeros.
    Some(format!("{:08x}", number | 1 << 31))
}
