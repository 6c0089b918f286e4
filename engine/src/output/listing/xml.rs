//! The XML of `crm_mon --output-as=xml`: summary, nodes, resources, node attributes, operations,
//! failures, fencing events, tickets and bans.

use super::format::{self, Attributes};
use super::nodes::Health;
use super::page::{Page, Section};
use super::result::Envelope;
use super::{DisplayOptions, View, counts, is_disabled};
use crate::base::id::{NodeId, ResourceId};
use crate::base::time::{Date, Zone};
use crate::base::value;
use crate::base::value::exit_text;
use crate::cib::parse::{Document, ElementId};
use crate::plan::config::{Bundle, ContainerTechnology, NodeKind, Variant};
use crate::plan::constraint::Constraints;

/// What a status report shows besides the CIB.
#[derive(Clone, Debug)]
pub struct StatusContext<'a> {
    /// The command line that asked for the report.
    pub request: &'a str,
    /// The name of the cluster layer.
    pub stack: &'a str,
    /// Name and version of the leader, if there is one.
    pub leader: Option<(&'a str, &'a str)>,
    /// The current time, in seconds since the epoch.
    pub at: i64,
    /// The time zone for all times.
    pub zone: &'a Zone,
    /// The fencing events, newest first. The CIB does not contain them.
    pub fenced: &'a [FencingEvent],
}

/// A node was fenced, or its fencing failed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct FencingEvent {
    /// `reboot`, `off`, `on`.
    pub action: String,
    /// The fenced node.
    pub target: String,
    /// The client that requested it.
    pub client: String,
    pub origin: String,
    /// The node that executed it.
    pub delegate: Option<String>,
    /// When it ended, in seconds since the epoch.
    pub completed: i64,
    /// Why it failed, if it did.
    pub failure: Option<String>,
}

/// Adds elements to a document.
pub(super) struct Writer<'d> {
    document: &'d mut Document,
}

impl Writer<'_> {
    pub(super) fn add(
        &mut self,
        parent: ElementId,
        name: &str,
        attributes: Attributes<'_>,
    ) -> ElementId {
        format::add(self.document, parent, name, attributes)
    }

    pub(super) fn set(&mut self, e: ElementId, name: &str, value: &str) {
        self.document.set_attr(e, name, value);
    }
}

pub(super) fn yes_no(yes: bool) -> &'static str {
    if yes { "true" } else { "false" }
}

impl View<'_> {
    /// The whole document.
    pub(super) fn xml(
        &self,
        context: &StatusContext<'_>,
        constraints: &Constraints,
        page: &Page<'_>,
    ) -> Document {
        let mut document = Envelope::of(context.request).document();
        let root = document.root();
        let mut out = Writer { document: &mut document };
        let summary = [Section::Stack, Section::Dc, Section::Times, Section::Counts];
        if summary.iter().any(|section| page.has(*section)) || page.has(Section::Options) {
            self.summary_xml(&mut out, root, context, page);
        }
        if page.has(Section::Nodes) {
            self.nodes_xml(&mut out, root);
        }
        if page.has(Section::Resources) {
            self.resources_xml(&mut out, root);
        }
        if page.has(Section::Attributes) {
            self.attributes_xml(&mut out, root);
        }
        if page.has(Section::Operations) {
            self.operations_xml(&mut out, root, context.zone);
        } else if page.has(Section::Failcounts) {
            self.fail_counts_xml(&mut out, root);
        }
        if page.has(Section::Failures) {
            self.failures_xml(&mut out, root, context.zone);
        }
        if page.has(Section::FencingFailed) || page.has(Section::FencingSucceeded) {
            self.fenced_xml(&mut out, root, context);
        }
        if page.has(Section::Tickets) {
            self.tickets_xml(&mut out, root, constraints, context.zone);
        }
        if page.has(Section::Bans) {
            self.bans_xml(&mut out, root, constraints, page.bans);
        }
        out.add(root, "status", &[("code", "0"), ("message", "OK")]);
        document
    }

    /// The nodes, resources and optional sections, as children of `parent`.
    pub(super) fn sections_xml(&self, document: &mut Document, parent: ElementId) {
        let mut out = Writer { document };
        self.nodes_xml(&mut out, parent);
        self.resources_xml(&mut out, parent);
        if self.sections.attributes {
            self.attributes_xml(&mut out, parent);
        }
        if self.sections.failures {
            self.fail_counts_xml(&mut out, parent);
            self.failures_xml(&mut out, parent, &Zone::UTC);
        }
    }

    fn nodes_xml(&self, out: &mut Writer<'_>, parent: ElementId) {
        let nodes = out.add(parent, "nodes", &[]);
        for &node in &self.state.nodes_by_name {
            if self.is_shown_node(self.name(node)) {
                self.node_xml(out, nodes, node);
            }
        }
    }

    fn resources_xml(&self, out: &mut Writer<'_>, parent: ElementId) {
        let mut section = None;
        for resource in self.listed() {
            let resources = *section.get_or_insert_with(|| out.add(parent, "resources", &[]));
            self.resource_xml(out, resources, resource);
        }
    }

    fn fail_counts_xml(&self, out: &mut Writer<'_>, parent: ElementId) {
        let Some(counted) = self.fail_counts() else {
            return;
        };
        let section = out.add(parent, "node_history", &[]);
        for (node, failed) in counted {
            let node = out.add(section, "node", &[("name", self.name(node))]);
            for (name, resource, failures) in failed {
                let threshold = self.state.resources[resource].meta.migration_threshold;
                let attributes = [
                    ("id", name),
                    ("orphan", "false"),
                    ("removed", "false"),
                    ("migration-threshold", &threshold.to_string()),
                    ("fail-count", &failures.count.to_string()),
                ];
                let e = out.add(node, "resource_history", &attributes);
                if failures.last_failure > 0 {
                    out.set(e, "last-failure", &self.time_text(failures.last_failure));
                }
            }
        }
    }

    fn summary_xml(
        &self,
        out: &mut Writer<'_>,
        root: ElementId,
        context: &StatusContext<'_>,
        page: &Page<'_>,
    ) {
        let summary = out.add(root, "summary", &[]);
        let stack = out.add(summary, "stack", &[("type", context.stack)]);
        if context.leader.is_some() && page.is_live {
            out.set(stack, "pacemakerd-state", "running");
        }
        let named = |name: &str| {
            let mut all = self.state.nodes.enumerate();
            all.find(|(_, node)| node.name == name).map(|(id, _)| self.state.nodes[id].id.as_str())
        };
        let quorum = self.document.attr(self.document.root(), "have-quorum");
        let quorum = yes_no(quorum.and_then(value::boolean) == Some(true));
        match context.leader {
            Some((name, version)) => out.add(
                summary,
                "current_dc",
                &[
                    ("present", "true"),
                    ("version", version),
                    ("name", name),
                    ("id", named(name).unwrap_or_default()),
                    ("with_quorum", quorum),
                    ("mixed_version", yes_no(self.has_mixed_versions())),
                ],
            ),
            None => out.add(summary, "current_dc", &[("present", "false")]),
        };
        let time = context.zone.ctime(context.at);
        let update = out.add(summary, "last_update", &[("time", &time)]);
        if let Some(host) = page.host {
            out.set(update, "origin", host);
        }
        let root = self.document.root();
        let attribute = |name| self.document.attr(root, name).unwrap_or_default();
        let change = [
            ("time", attribute("cib-last-written")),
            ("user", attribute("update-user")),
            ("client", attribute("update-client")),
            ("origin", attribute("update-origin")),
        ];
        out.add(summary, "last_change", &change);
        let number = self.state.nodes.len().to_string();
        out.add(summary, "nodes_configured", &[("number", &number)]);
        let counts = counts(self.state);
        let counted = [
            ("number", counts.instances.to_string()),
            ("disabled", counts.disabled.to_string()),
            ("blocked", counts.blocked.to_string()),
        ];
        let counted = counted.each_ref().map(|(name, text)| (*name, text.as_str()));
        out.add(summary, "resources_configured", &counted);
        self.options_xml(out, summary);
    }

    fn options_xml(&self, out: &mut Writer<'_>, summary: ElementId) {
        let options = &self.config.options;
        let policy = options.no_quorum_policy.name();
        let fencing = yes_no(options.fencing_enabled);
        let timeout = options.fencing_timeout_ms.to_string();
        let delay = options.priority_fencing_delay_ms.to_string();
        let all = [
            ("fencing-enabled", fencing),
            ("fencing-timeout-ms", &timeout),
            ("symmetric-cluster", yes_no(options.symmetric)),
            ("no-quorum-policy", policy),
            ("maintenance-mode", yes_no(options.maintenance_mode)),
            ("stop-all-resources", yes_no(options.stop_all_resources)),
            ("priority-fencing-delay-ms", &delay),
            ("stonith-enabled", fencing),
            ("stonith-timeout-ms", &timeout),
        ];
        out.add(summary, "cluster_options", &all);
    }

    fn node_xml(&self, out: &mut Writer<'_>, nodes: ElementId, id: NodeId) {
        let (node, state) = (&self.state.nodes[id], &self.state.node_states[id]);
        let member = node.kind == NodeKind::Cluster;
        let e = out.add(nodes, "node", &[("name", &node.name), ("id", &node.id)]);
        for (name, value) in [
            ("online", state.online),
            ("standby", state.standby),
            ("standby_onfail", state.standby_on_fail),
            ("maintenance", state.maintenance),
            ("pending", state.pending),
            ("unclean", state.unclean),
        ] {
            out.set(e, name, yes_no(value));
        }
        let health = match self.health(id) {
            Health::Red => "red",
            Health::Yellow => "yellow",
            Health::Green => "green",
        };
        out.set(e, "health", health);
        if let Some(features) = self.feature_set(id) {
            out.set(e, "feature_set", features);
        }
        // A request for a shutdown has a time. Controllers write 1 to keep a remote node out that is already off.
        let is_kept_out =
            !member && state.attributes.get("shutdown").is_some_and(|it| &**it == "1");
        out.set(e, "shutdown", yes_no(state.shutdown && !is_kept_out));
        out.set(e, "expected_up", yes_no(state.expected_up));
        out.set(e, "is_dc", yes_no(self.state.dc == Some(id)));
        out.set(e, "resources_running", &state.running.len().to_string());
        out.set(e, "type", if member { "member" } else { "remote" });
        let launcher =
            node.connection.and_then(|connection| self.state.resources[connection].launcher);
        if let Some(launcher) = launcher.filter(|_| node.kind == NodeKind::Guest) {
            out.set(e, "id_as_resource", &self.state.resources[launcher].id);
        }
        if self.options.by_node {
            let options = DisplayOptions { no_nodes: true, ..self.options };
            let here = View { options, ..self.clone() };
            for &resource in &state.running {
                here.resource_xml(out, e, resource);
            }
        }
    }

    fn resource_xml(&self, out: &mut Writer<'_>, parent: ElementId, id: ResourceId) {
        if !self.is_shown_resource(id) {
            return;
        }
        match &self.state.resources[id].variant {
            Variant::Primitive(_) => self.primitive_xml(out, parent, id),
            Variant::Group(_) => self.group_xml(out, parent, id),
            Variant::Clone(_) => self.clone_xml(out, parent, id),
            Variant::Bundle(bundle) => self.bundle_xml(out, parent, id, bundle),
        }
    }

    fn primitive_xml(&self, out: &mut Writer<'_>, parent: ElementId, id: ResourceId) {
        let (resource, observed) = (&self.state.resources[id], &self.state.resource_states[id]);
        let role = self.pending_role(id).unwrap_or(self.shown_role(id).name());
        let agent = self.agent_text(id);
        let e = out.add(
            parent,
            "resource",
            &[("id", self.printable_id(id)), ("resource_agent", &agent), ("role", role)],
        );
        if let Some(target) = resource.meta_text.get("target-role") {
            out.set(e, "target_role", target);
        }
        for (name, value) in [
            ("active", self.is_active(id)),
            ("orphaned", resource.removed),
            ("removed", resource.removed),
            ("blocked", observed.blocked),
            ("maintenance", observed.maintenance),
            ("managed", observed.managed),
            ("failed", observed.failed),
            ("failure_ignored", observed.ignore_failure),
        ] {
            out.set(e, name, yes_no(value));
        }
        out.set(e, "nodes_running_on", &observed.active_on.len().to_string());
        let monitoring = |(task, _): &(String, NodeId)| task == "monitor";
        if self.sections.pending && observed.pending.as_ref().is_some_and(monitoring) {
            out.set(e, "pending", "Monitoring");
        }
        if let Some((node, _)) = observed.lock {
            out.set(e, "locked_to", self.name(node));
        }
        self.describe(out, e, id);
        for &node in &observed.active_on {
            let known = &self.state.nodes[node];
            let cached = yes_no(self.state.node_states[node].online);
            let attributes = [("name", known.name.as_str()), ("id", &known.id), ("cached", cached)];
            out.add(e, "node", &attributes);
        }
    }

    fn describe(&self, out: &mut Writer<'_>, e: ElementId, id: ResourceId) {
        if let Some(text) = self.description(id).filter(|_| self.describes()) {
            out.set(e, "description", text);
        }
    }

    fn group_xml(&self, out: &mut Writer<'_>, parent: ElementId, id: ResourceId) {
        let (resource, observed) = (&self.state.resources[id], &self.state.resource_states[id]);
        let shown: Vec<_> = self.shown_members(id).collect();
        // Like Pacemaker, this counts from the first that is shown.
        let first = resource.children.iter().position(|member| shown.first() == Some(member));
        let Some(first) = first else {
            return;
        };
        let number = (resource.children.len() - first).to_string();
        let attributes = [
            ("id", resource.id.as_str()),
            ("number_resources", &number),
            ("maintenance", yes_no(observed.maintenance)),
            ("managed", yes_no(observed.managed)),
            ("disabled", yes_no(is_disabled(self.state, id))),
        ];
        let e = out.add(parent, "group", &attributes);
        self.describe(out, e, id);
        for member in shown {
            self.resource_xml(out, e, member);
        }
    }

    fn clone_xml(&self, out: &mut Writer<'_>, parent: ElementId, id: ResourceId) {
        let (resource, observed) = (&self.state.resources[id], &self.state.resource_states[id]);
        let everything = self.is_named(id);
        let instances = resource.children.iter().copied();
        let here = instances.filter(|instance| !self.is_elsewhere(*instance));
        let shown: Vec<_> = here.filter(|one| self.is_chosen(*one, everything)).collect();
        if shown.is_empty() {
            return;
        }
        let attributes = [
            ("id", resource.id.as_str()),
            ("multi_state", yes_no(resource.promotable)),
            ("unique", yes_no(resource.unique)),
            ("maintenance", yes_no(observed.maintenance)),
            ("managed", yes_no(observed.managed)),
            ("disabled", yes_no(is_disabled(self.state, id))),
            ("failed", yes_no(observed.failed)),
            ("failure_ignored", yes_no(observed.ignore_failure)),
        ];
        let e = out.add(parent, "clone", &attributes);
        if let Some(target) = self.configured_role_text(id) {
            out.set(e, "target_role", target);
        }
        self.describe(out, e, id);
        // All of an instance is shown if the instance is.
        let whole = View { only_resources: None, ..self.clone() };
        for instance in shown {
            whole.resource_xml(out, e, instance);
        }
    }

    fn bundle_xml(&self, out: &mut Writer<'_>, parent: ElementId, id: ResourceId, bundle: &Bundle) {
        let (resource, observed) = (&self.state.resources[id], &self.state.resource_states[id]);
        let shown = self.shown_replicas(id, bundle);
        if shown.is_empty() {
            return;
        }
        let technology = match bundle.technology {
            ContainerTechnology::Docker => "docker",
            ContainerTechnology::Podman => "podman",
        };
        let attributes = [
            ("id", resource.id.as_str()),
            ("type", technology),
            ("image", &bundle.image),
            ("unique", yes_no(resource.unique)),
            ("maintenance", yes_no(observed.maintenance)),
            ("managed", yes_no(observed.managed)),
            ("failed", yes_no(observed.failed)),
        ];
        let e = out.add(parent, "bundle", &attributes);
        self.describe(out, e, id);
        for (replica, parts) in shown {
            let offset = replica.offset.to_string();
            let e = out.add(e, "replica", &[("id", &offset)]);
            for part in parts {
                self.resource_xml(out, e, part);
            }
        }
    }

    fn attributes_xml(&self, out: &mut Writer<'_>, root: ElementId) {
        let online = |node: &NodeId| self.state.node_states[*node].online;
        let nodes = self.state.nodes_by_name.clone();
        let mut section = None;
        let is_shown = |node: &NodeId| online(node) && self.is_shown_node(self.name(*node));
        for node in nodes.into_iter().filter(is_shown) {
            let shown: Vec<_> = self.shown_attributes(node).collect();
            if shown.is_empty() {
                continue;
            }
            let section = *section.get_or_insert_with(|| out.add(root, "node_attributes", &[]));
            let e = out.add(section, "node", &[("name", self.name(node))]);
            for (name, value) in shown {
                let e = out.add(e, "attribute", &[("name", name), ("value", value)]);
                if let Some(expected) = self.expected_connectivity(node, name) {
                    out.set(e, "expected", &expected.to_string());
                }
            }
        }
    }

    /// Lists the fencing events.
    fn fenced_xml(&self, out: &mut Writer<'_>, root: ElementId, context: &StatusContext<'_>) {
        let mut section = None;
        for fenced in context.fenced {
            if !self.is_shown_node(&fenced.target) {
                continue;
            }
            let section = *section.get_or_insert_with(|| out.add(root, "fence_history", &[]));
            let attributes = [
                ("action", fenced.action.as_str()),
                ("target", &fenced.target),
                ("client", &fenced.client),
                ("origin", &fenced.origin),
            ];
            let e = out.add(section, "fence_event", &attributes);
            match &fenced.failure {
                None => out.set(e, "status", "success"),
                Some(reason) => {
                    out.set(e, "status", "failed");
                    out.set(e, "exit-reason", reason);
                }
            }
            if let Some(delegate) = &fenced.delegate {
                out.set(e, "delegate", delegate);
            }
            out.set(e, "completed", &fenced.completed_text(context));
        }
    }

    fn failures_xml(&self, out: &mut Writer<'_>, root: ElementId, zone: &Zone) {
        let shown: Vec<_> = self.shown_failures().collect();
        if shown.is_empty() {
            return;
        }
        let section = out.add(root, "failures", &[]);
        for operation in shown {
            let attr = |name| self.document.attr(operation.element, name);
            let number = |name| attr(name).and_then(value::integer).unwrap_or(0);
            let (key_name, key) = match attr("operation_key") {
                Some(key) => ("op_key", key),
                None => ("id", attr("id").unwrap_or_default()),
            };
            let code = number("rc-code");
            let reason = attr("exit-reason");
            let attributes = [
                (key_name, key),
                ("node", self.name(operation.node)),
                ("exitstatus", exit_text(i32::try_from(code).unwrap_or(1))),
                ("exitreason", reason.unwrap_or("none")),
                ("exitcode", &code.to_string()),
                ("call", attr("call-id").unwrap_or_default()),
                ("status", status_text(number("op-status"))),
            ];
            let e = out.add(section, "failure", &attributes);
            let changed = number("last-rc-change");
            if changed > 0 {
                let date = Date::new(zone.at(changed)).to_string();
                let interval = number("interval").to_string();
                for (name, value) in [
                    ("last-rc-change", Some(date.as_str())),
                    ("queued", attr("queue-time")),
                    ("exec", attr("exec-time")),
                    ("interval", Some(&interval)),
                    ("task", attr("operation")),
                ] {
                    if let Some(value) = value {
                        out.set(e, name, value);
                    }
                }
            }
        }
    }
}

/// The text for an `op-status`.
pub(super) fn status_text(status: i64) -> &'static str {
    match status {
        -1 => "Pending",
        0 => "Done",
        1 => "Cancelled",
        2 => "Timed out",
        3 => "Unsupported",
        4 => "Error",
        5 => "Hard error",
        6 => "Fatal error",
        7 => "Not installed",
        8 => "Internal communication failure",
        9 => "Cannot execute now",
        10 => "No fence device",
        11 => "CIB secrets unavailable",
        _ => "Unrecognized status (bug?)",
    }
}
