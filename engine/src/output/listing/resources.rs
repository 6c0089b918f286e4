//! Lists resources.

use std::borrow::Cow;
use std::fmt::Write as _;

use super::format::Listing;
use super::{DisplayOptions, View, is_disabled};
use crate::base::id::{NodeId, ResourceId};
use crate::base::value;
use crate::base::value::exit_text;
use crate::cib::parse::ElementId;
use crate::plan::config::{Bundle, Replica, Role, Variant};
use crate::plan::state::{current_node, topology};

impl View<'_> {
    pub(super) fn write_resources(&self, listing: &mut Listing, spacer: bool) {
        if spacer {
            listing.spacer();
        }
        listing.begin("Full List of Resources");
        let mut any = false;
        for &resource in &self.state.top {
            if self.state.resources[resource].removed && !self.is_active(resource) {
                continue;
            }
            any |= self.write_resource(listing, resource);
        }
        if !any {
            listing.item("No resources");
        }
        listing.end();
    }

    /// Lists the resources of a page: all, or those that are not already shown below a node.
    pub(super) fn list_resources(&self, listing: &mut Listing) {
        let DisplayOptions { by_node, inactive, .. } = self.options;
        if by_node && !inactive {
            return;
        }
        let (title, none) = match (by_node, inactive) {
            (true, _) => ("Inactive Resources", "No inactive resources"),
            (_, true) => ("Full List of Resources", "No resources"),
            _ => ("Active Resources", "No active resources"),
        };
        listing.begin_section(title);
        let mut any = self.options.brief
            && !by_node
            && self.count_resources(listing, &self.counted(&self.state.top));
        for resource in self.listed() {
            any |= self.write_resource(listing, resource);
        }
        if !any {
            listing.item(none);
        }
        listing.end_section();
    }

    /// The resources of the list of a page, without those that are already shown below a node or
    /// counted.
    pub(super) fn listed(&self) -> impl Iterator<Item = ResourceId> {
        let DisplayOptions { by_node, brief, inactive, .. } = self.options;
        self.state.top.iter().copied().filter(move |&id| {
            let resource = &self.state.resources[id];
            let (all, some) = (self.is_active(id), self.is_partly_active(id));
            let is_hidden = match &resource.variant {
                _ if resource.removed && !all => true,
                _ if by_node => all || !inactive,
                Variant::Primitive(_) if brief => true,
                _ if some => !self.runs_on_shown_node(id),
                _ => !inactive,
            };
            !is_hidden
        })
    }

    /// Lists the resources that run on a node, without the node's name.
    pub(super) fn list_running(&self, listing: &mut Listing, node: NodeId) {
        let options = DisplayOptions { no_nodes: true, ..self.options };
        let here = View { options, ..self.clone() };
        if self.options.brief {
            return here.count_running(listing, node);
        }
        for &id in &self.state.node_states[node].running {
            if self.is_shown_resource(id) {
                here.write_primitive(listing, id, self.printable_id(id), None);
            }
        }
    }

    /// Lists a resource. Returns whether it is shown.
    pub(super) fn write_resource(&self, listing: &mut Listing, id: ResourceId) -> bool {
        if !self.is_shown_resource(id) {
            return false;
        }
        match &self.state.resources[id].variant {
            Variant::Primitive(_) => {
                let node = current_node(self.state, id);
                let pending =
                    || self.state.resource_states[id].pending.as_ref().map(|(_, node)| *node);
                self.write_primitive(listing, id, self.printable_id(id), node.or_else(pending))
            }
            Variant::Group(_) => self.write_group(listing, id),
            Variant::Clone(clone) => self.write_clone(listing, id, clone),
            Variant::Bundle(bundle) => self.write_bundle(listing, id, bundle),
        }
    }

    pub(super) fn printable_id(&self, id: ResourceId) -> &str {
        self.state.resources[id].printable_id()
    }

    fn write_primitive(
        &self,
        listing: &mut Listing,
        id: ResourceId,
        name: &str,
        node: Option<NodeId>,
    ) -> bool {
        if self.state.resources[id].meta.internal && !self.options.detail {
            return false;
        }
        listing.item(self.primitive_line(id, name, node));
        true
    }

    pub(super) fn primitive_line(
        &self,
        id: ResourceId,
        name: &str,
        node: Option<NodeId>,
    ) -> String {
        let resource = &self.state.resources[id];
        let observed = &self.state.resource_states[id];
        let several = observed.active_on.len() > 1;
        let lock = observed.lock.map(|(node, _)| node);
        let tells_nodes = !self.options.no_nodes;
        let node = node.or(lock).filter(|_| !several && tells_nodes);

        let mut line = format!("{name}\t({}):\t", self.agent_text(id));
        if resource.removed {
            line.push_str(" ORPHANED");
        }
        let role = self.shown_role(id);
        if observed.failed {
            line.push_str(" FAILED");
            if role > Role::Unpromoted {
                let _ = write!(line, " {}", role.name());
            }
        } else {
            let _ = write!(line, " {}", self.pending_role(id).unwrap_or(role.name()));
        }
        if let Some(node) = node {
            let _ = write!(line, " {}", self.name(node));
        }
        if role == Role::Stopped
            && let Some(rc) = self.failed_probe(id, node)
        {
            let _ = write!(line, " ({}) ", exit_text(rc));
        }
        let flags = self.flags(id, node, lock);
        if !flags.is_empty() {
            let _ = write!(line, " ({})", flags.join(", "));
        }
        match self.description(id) {
            Some(text) if several || self.describes() => line.push_str(&format!(" ({text})")),
            _ => {}
        }
        if several && tells_nodes {
            let _ = write!(line, " {}", self.bracketed(&observed.active_on));
        }
        line
    }

    /// Whether resources are shown with their descriptions.
    pub(super) fn describes(&self) -> bool {
        self.options.no_nodes || self.options.detail || self.options.descriptions
    }

    /// The description in the configuration.
    pub(super) fn description(&self, id: ResourceId) -> Option<&str> {
        let element = self.state.resources[id].element?;
        self.document.attr(element, "description")
    }

    /// The description in parentheses, if it is shown.
    pub(super) fn described(&self, id: ResourceId) -> String {
        let text = self.description(id).filter(|_| self.describes());
        text.map_or_else(String::new, |text| format!(" ({text})"))
    }

    pub(super) fn agent_text(&self, id: ResourceId) -> String {
        let Variant::Primitive(agent) = &self.state.resources[id].variant else {
            return String::new();
        };
        match &agent.provider {
            Some(provider) if agent.class == "ocf" => {
                format!("{}:{provider}:{}", agent.class, agent.agent)
            }
            _ => format!("{}:{}", agent.class, agent.agent),
        }
    }

    /// The role to show. A started instance of a promotable clone is unpromoted.
    pub(super) fn shown_role(&self, id: ResourceId) -> Role {
        match self.state.resource_states[id].role {
            Role::Started
                if self.state.resources[topology::top_below_bundle(self.state, id)].promotable =>
            {
                Role::Unpromoted
            }
            role => role,
        }
    }

    pub(super) fn pending_role(&self, id: ResourceId) -> Option<&'static str> {
        let (task, _) =
            self.state.resource_states[id].pending.as_ref().filter(|_| self.sections.pending)?;
        Some(match task.as_str() {
            "start" => "Starting",
            "stop" => "Stopping",
            "migrate_to" | "migrate_from" => "Migrating",
            "promote" => "Promoting",
            "demote" => "Demoting",
            _ => return None,
        })
    }

    fn flags(
        &self,
        id: ResourceId,
        node: Option<NodeId>,
        lock: Option<NodeId>,
    ) -> Vec<Cow<'static, str>> {
        let observed = &self.state.resource_states[id];
        let mut flags = Vec::new();
        if let Some(node) = node {
            let state = &self.state.node_states[node];
            if !state.online && state.unclean {
                flags.push("UNCLEAN".into());
            }
            if lock == Some(node) {
                flags.push("LOCKED".into());
            }
        }
        let monitoring = |(task, _): &(String, NodeId)| task == "monitor";
        if self.sections.pending && observed.pending.as_ref().is_some_and(monitoring) {
            flags.push("Monitoring".into());
        }
        let target = self.state.resources[id].meta_text.get("target-role");
        if let Some(text) = target {
            let promotable =
                self.state.resources[topology::top_below_bundle(self.state, id)].promotable;
            match Role::parse(text) {
                Some(Role::Stopped) => flags.push("disabled".into()),
                // Shown as configured, which may be the old name `Slave`.
                Some(Role::Unpromoted) if promotable => {
                    flags.push(format!("target-role:{text}").into());
                }
                _ => {}
            }
        }
        if observed.blocked {
            flags.push("blocked".into());
        } else if observed.maintenance {
            flags.push("maintenance".into());
        } else if !observed.managed {
            flags.push("unmanaged".into());
        }
        if observed.ignore_failure {
            flags.push("failure ignored".into());
        }
        flags
    }

    fn write_group(&self, listing: &mut Listing, id: ResourceId) -> bool {
        let members = &self.state.resources[id].children;
        let idle = members.iter().filter(|id| !self.is_active(**id)).count();
        let counted = self.counted(members);
        let shown: Vec<_> = self.shown_members(id).collect();
        if if self.options.brief { counted.is_empty() } else { shown.is_empty() } {
            return false;
        }
        let hides = !self.options.inactive && self.is_partly_active(id) && idle > 0;
        let mut attributes = Vec::new();
        if hides {
            let plural = if idle == 1 { "" } else { "s" };
            attributes.push(format!("{idle} member{plural} inactive"));
        }
        if is_disabled(self.state, id) {
            attributes.push("disabled".to_owned());
        }
        attributes.extend(self.management(id).map(str::to_owned));
        let suffix = if attributes.is_empty() {
            String::new()
        } else {
            format!(" ({})", attributes.join(", "))
        };
        let described = self.described(id);
        let name = &self.state.resources[id].id;
        listing.begin(format_args!("Resource Group: {name}{suffix}{described}"));
        if self.options.brief {
            // A group always shows the total.
            let options = DisplayOptions { inactive: true, ..self.options };
            View { options, ..self.clone() }.count_resources(listing, &counted);
            listing.end();
            return true;
        }
        for member in shown {
            self.write_resource(listing, member);
        }
        listing.end();
        true
    }

    /// The members of a group that are shown with it.
    pub(super) fn shown_members(&self, group: ResourceId) -> impl Iterator<Item = ResourceId> {
        let whole = self.is_named(group);
        let members = self.state.resources[group].children.iter().copied();
        members.filter(move |&member| {
            let is_chosen = self.is_chosen(member, false);
            // One that was asked for is shown even if it is inactive.
            (self.only_resources.is_some() && is_chosen)
                || (is_chosen || whole) && (self.options.inactive || self.is_partly_active(member))
        })
    }

    pub(super) fn management(&self, id: ResourceId) -> Option<&'static str> {
        let observed = &self.state.resource_states[id];
        if observed.maintenance {
            Some("maintenance")
        } else if observed.managed {
            None
        } else {
            Some("unmanaged")
        }
    }

    fn write_bundle(&self, listing: &mut Listing, id: ResourceId, bundle: &Bundle) -> bool {
        let shown = self.shown_replicas(id, bundle);
        if shown.is_empty() {
            return false;
        }
        let resource = &self.state.resources[id];
        let set = if bundle.max > 1 { " set" } else { "" };
        let unique = if resource.unique { " (unique)" } else { "" };
        let management = match self.management(id) {
            Some(text) => format!(" ({text})"),
            None => String::new(),
        };
        let described = self.described(id);
        listing.begin(format_args!(
            "Container bundle{set}: {} [{}]{unique}{described}{management}",
            resource.id, bundle.image
        ));
        // Those who ask for a part of a bundle get the parts.
        let with_parts = self.options.detail || !self.is_named(id);
        for (replica, parts) in shown {
            if with_parts {
                self.write_parts(listing, bundle, replica, &parts);
                continue;
            }
            let mut name =
                self.printable_id(replica.connection.unwrap_or(replica.container)).to_owned();
            if let Some(address) = &replica.address {
                let _ = write!(name, " ({address})");
            }
            let shown = replica.child.unwrap_or(replica.container);
            let node = current_node(self.state, replica.container);
            // A container without a resource of its own is shown as the bundle's replica.
            self.write_primitive(listing, shown, &name, node);
        }
        listing.end();
        true
    }

    fn write_parts(
        &self,
        listing: &mut Listing,
        bundle: &Bundle,
        replica: &Replica,
        parts: &[ResourceId],
    ) {
        if bundle.replicas.len() > 1 {
            listing.item(format_args!("Replica[{}]", replica.offset));
        }
        listing.deeper(true);
        let options = DisplayOptions { detail: true, ..self.options };
        let detailed = View { options, ..self.clone() };
        for &part in parts {
            detailed.write_resource(listing, part);
        }
        listing.deeper(false);
    }

    /// The replicas of a bundle that are shown, each with the parts that were asked for.
    pub(super) fn shown_replicas<'b>(
        &self,
        id: ResourceId,
        bundle: &'b Bundle,
    ) -> Vec<(&'b Replica, Vec<ResourceId>)> {
        let everything = self.is_named(id);
        let replicas = bundle.replicas.iter();
        let here = replicas.filter(|replica| !self.is_elsewhere(replica.container));
        let chosen = here.map(|replica| {
            let container = Some(replica.container);
            let parts = [replica.ip, replica.child, container, replica.connection];
            let parts = parts.into_iter().flatten();
            (replica, parts.filter(|part| self.is_chosen(*part, everything)).collect())
        });
        chosen.filter(|(_, parts): &(_, Vec<_>)| everything || !parts.is_empty()).collect()
    }

    /// The exit code of a failed probe that counts as "stopped".
    pub(super) fn failed_probe(&self, id: ResourceId, node: Option<NodeId>) -> Option<i32> {
        let top = topology::top_below_bundle(self.state, id);
        let wanted = match &self.state.resources[top].variant {
            Variant::Clone(clone) => self.document.attr(clone.child_element?, "id")?,
            _ => self.state.resources[id].id.as_str(),
        };
        let mut failed = self.state.failed_operations.iter();
        let found = failed.find(|operation| {
            // An entry without `on_node` may be from any node.
            let on_node = self.document.attr(operation.element, "on_node");
            on_node.is_some_and(|name| {
                node.is_none_or(|node| self.name(node).eq_ignore_ascii_case(name))
            }) && self.masked_probe_of(operation.element) == Some(wanted)
        })?;
        self.document.attr(found.element, "rc-code")?.parse().ok()
    }

    /// The resource's name in the history, if the entry is a probe that found that the resource
    /// cannot run on the node.
    fn masked_probe_of(&self, entry: ElementId) -> Option<&str> {
        let attr = |name: &str| self.document.attr(entry, name);
        let interval = value::integer(attr("interval").unwrap_or("0"));
        if attr("operation") != Some("monitor") || interval.is_some_and(|ms| ms != 0) {
            return None;
        }
        let cannot_run =
            matches!(attr("rc-code"), Some("2" | "5")) || attr("op-status") == Some("7");
        let key = attr("operation_key").or_else(|| attr("id"))?;
        key.strip_suffix("_monitor_0").filter(|_| cannot_run)
    }

    pub(super) fn configured_role(&self, id: ResourceId) -> Option<Role> {
        Role::parse(self.configured_role_text(id)?)
    }

    /// The `target-role` of a group, clone or bundle, or else of its first child.
    pub(super) fn configured_role_text(&self, id: ResourceId) -> Option<&str> {
        let resource = &self.state.resources[id];
        let own = resource.meta_text.get("target-role");
        let first = resource.children.first();
        let text = own.or_else(|| self.state.resources[*first?].meta_text.get("target-role"))?;
        Some(text)
    }

    pub(super) fn rank(&self, node: NodeId) -> usize {
        let order = &self.state.nodes_by_name;
        order.iter().position(|&other| other == node).unwrap_or(usize::MAX)
    }

    pub(super) fn any(&self, id: ResourceId, test: &dyn Fn(ResourceId) -> bool) -> bool {
        test(id) || self.state.resources[id].children.iter().any(|&child| self.any(child, test))
    }

    /// Whether a resource is active: a group, clone or bundle if all of its children are.
    pub(super) fn is_active(&self, id: ResourceId) -> bool {
        let resource = &self.state.resources[id];
        let mut children = resource.children.iter();
        match &resource.variant {
            Variant::Primitive(_) => self.is_primitive_active(id),
            Variant::Group(_) if resource.children.is_empty() => false,
            _ => children.all(|&id| self.is_active(id)),
        }
    }

    /// Whether a resource, or any resource in it, is active.
    pub(super) fn is_partly_active(&self, id: ResourceId) -> bool {
        let resource = &self.state.resources[id];
        match &resource.variant {
            Variant::Primitive(_) => self.is_primitive_active(id),
            _ => resource.children.iter().any(|&id| self.is_partly_active(id)),
        }
    }

    fn is_primitive_active(&self, id: ResourceId) -> bool {
        let observed = &self.state.resource_states[id];
        observed.active_on.iter().any(|&node| {
            let state = &self.state.node_states[node];
            state.unclean || state.online || !observed.managed
        })
    }

    pub(super) fn role(&self, id: ResourceId) -> Role {
        let resource = &self.state.resources[id];
        match resource.variant {
            Variant::Primitive(_) => self.state.resource_states[id].role,
            _ => {
                let children = resource.children.iter();
                children.map(|&child| self.role(child)).max().unwrap_or(Role::Unknown)
            }
        }
    }

    /// The node where a resource and all its members run, if it is a single one.
    pub(super) fn only_node(&self, id: ResourceId) -> Option<NodeId> {
        let mut nodes: Vec<NodeId> = Vec::new();
        self.collect_nodes(id, &mut nodes);
        match nodes[..] {
            [node] => Some(node),
            _ => None,
        }
    }

    pub(super) fn collect_nodes(&self, id: ResourceId, nodes: &mut Vec<NodeId>) {
        let resource = &self.state.resources[id];
        if resource.children.is_empty() {
            for &node in &self.state.resource_states[id].active_on {
                if !nodes.contains(&node) {
                    nodes.push(node);
                }
            }
        }
        for &child in &resource.children {
            self.collect_nodes(child, nodes);
        }
    }
}
