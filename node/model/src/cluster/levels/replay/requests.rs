//! Changes of attributes, and cleanups.

use crate::cluster::attributes::Ids;
use crate::cluster::command::{Cleanup, Lifetime};
use crate::cluster::event::What;
use crate::cluster::levels::feature::Feature;
use crate::cluster::migrations::traces;
use crate::cluster::nodes::hidden_attributes;
use crate::cluster::refusal::Refusal;
use crate::cluster::status::{base_name, configured_primitives, erase_entries};
use crate::cluster::steps::attributes::{Setting, is_fencing_request};
use crate::cluster::steps::cleanup::{clear_failures, has_failure};
use crate::cluster::{Cluster, status};

pub(super) fn set_attribute(
    cluster: &mut Cluster,
    node: String,
    name: String,
    value: Option<String>,
    lifetime: Lifetime,
    news: &mut Vec<What>,
) -> Result<(), Refusal> {
    if status::node_id(&cluster.cib, &node).is_none() {
        return Err(Refusal::UnknownNode(node));
    }
    let setting = Setting { node, name, value, lifetime };
    if cluster.cib.has(Feature::FencesInAnyState) && is_fencing_request(&cluster.cib, &setting) {
        return cluster.request_fencing(setting.node, None, news);
    }
    if lifetime == Lifetime::Transient {
        hidden_attributes::forget_one(&mut cluster.cib.xml, &setting.node, &setting.name);
    }
    let ids = if cluster.cib.has(Feature::MakesValidIds) { Ids::Valid } else { Ids::Unchecked };
    cluster.write_attribute(setting, ids, news);
    Ok(())
}

/// A cleanup also erases what is known about a node that cannot be probed.
pub(super) fn cleanup(
    cluster: &mut Cluster,
    what: &Cleanup,
    news: &mut Vec<What>,
) -> Result<(), Refusal> {
    let places = cluster.begin_cleanup(what, news)?;
    let cib = &mut cluster.cib;
    let (leaves_marks, configured) =
        (cib.has(Feature::LearnsWhatRemains), configured_primitives(cib));
    let mut cleaned = Vec::new();
    for (node, resource) in places {
        let was_counted = clear_failures(&mut cib.xml, &node, &resource, what);
        let is_probed = !leaves_marks || configured.contains(base_name(&resource));
        let forgets = has_failure(cib, &node, &resource, what.operation.as_ref())
            || what.everything
                && is_probed
                && status::resource_history(cib, &node, &resource).is_some();
        if forgets {
            cleaned.append(&mut traces::forget_counterparts(cib, &node, &resource));
            if leaves_marks {
                erase_entries(&mut cib.xml, &node, &resource, cib.level);
            } else {
                status::forget_resource(&mut cib.xml, &node, &resource);
            }
        }
        if forgets || was_counted {
            cleaned.push(What::Cleaned { resource, node });
        }
    }
    cluster.end_cleanup(what, cleaned, news);
    Ok(())
}
