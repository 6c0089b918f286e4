//! Builds a single resource from its definition, without its children.

use super::definition::{Definition, ResourceKind, add_missing};
use super::evaluation::Evaluation;
use super::meta::{MetaReader, ResourceTraits};
use super::reads::MetaText;
use super::{
    Attributes, CloneSettings, Group, LayeredSets, Options, Resource, Variant, bundle, locate,
    traits_of,
};
use crate::base::value;
use crate::cib::diagnostic::{Diagnostic, Severity};
use crate::cib::parse::names;
use crate::plan::score::ScoreTable;

/// The position of a resource among collective resources. Bundles do not count: their parts are
/// treated like top-level resources.
#[derive(Clone, Copy)]
pub(super) struct Nesting<'a> {
    /// Number of the clone instance that the resource is or belongs to.
    pub(super) instance: Option<&'a str>,
    /// Final meta attributes of the parent, which may be a bundle.
    pub(super) parent_meta: Option<&'a Attributes>,
    /// Whether the resource is at the top level.
    pub(super) is_top: bool,
    /// Whether the topmost ancestor is a clone.
    pub(super) in_clone: bool,
    /// Whether the topmost ancestor is a promotable clone.
    pub(super) in_promotable: bool,
    /// Number of nodes known so far: the default for `clone-max`.
    pub(super) nodes: usize,
}

impl Nesting<'_> {
    /// A primitive at the top level.
    pub(super) const TOP: Nesting<'static> = Nesting {
        instance: None,
        parent_meta: None,
        is_top: true,
        in_clone: false,
        in_promotable: false,
        nodes: 0,
    };
}

pub(super) struct ResourceBuilder<'m, 'd> {
    pub(super) evaluation: &'m mut Evaluation<'d>,
    pub(super) options: &'m Options,
}

impl ResourceBuilder<'_, '_> {
    pub(super) fn make(&mut self, definition: &Definition, nesting: Nesting<'_>) -> Resource {
        let mut meta_text = definition.meta.clone();
        let mut id = definition.id.clone();
        if let Some(number) = nesting.instance {
            meta_text.insert("clone".into(), number.into());
            id = format!("{id}:{number}");
        }
        if let Some(parent) = nesting.parent_meta {
            add_missing(&mut meta_text, parent);
        }
        let in_clone = nesting.in_clone || nesting.is_top && definition.kind == ResourceKind::Clone;
        let text = MetaText::new(&meta_text, self.evaluation.reads.is_some());
        let promotable = in_clone && value::is_true(text.get("promotable"));
        let unique = !in_clone || is_globally_unique(&text);
        let parameters = LayeredSets { levels: definition.parameter_levels.clone() };
        let remote_connection = definition.agent.is_remote_connection();
        let fence_device = traits_of(&definition.agent.class).fence_device;
        let traits = ResourceTraits {
            fence_device,
            remote_connection,
            top_is_promotable: if nesting.is_top { promotable } else { nesting.in_promotable },
            reconnect_interval_ms: (remote_connection && !meta_text.contains_key("container"))
                .then(|| self.reconnect_interval_ms(&parameters))
                .flatten(),
        };
        let mut reader = MetaReader {
            id: &id,
            definition,
            text: &text,
            options: self.options,
            evaluation: self.evaluation,
        };
        let meta = reader.read(traits);
        let variant = variant(definition, &text, promotable, unique, nesting.nodes);
        let asked = text.into_asked();
        self.report_variant(definition, &id, &variant, &meta_text, unique);
        let resource = Resource {
            meta,
            id,
            config_id: definition.id.clone(),
            element: definition.element,
            variant,
            parent: None,
            children: Vec::new(),
            meta_text,
            operations: definition.operations.clone(),
            parameters,
            utilization: definition.utilization.clone(),
            launcher: None,
            launched: Vec::new(),
            connection_to: None,
            connects_remote: false,
            unique,
            inherits_unique: !definition.meta.contains_key("globally-unique"),
            makes_anonymous: false,
            promotable,
            fence_device,
            remote_connection,
            replica_container: false,
            exclusive_probes: false,
            removed: false,
            allowed: ScoreTable::new(),
        };
        let document = self.evaluation.document();
        if let Some(reads) = &mut self.evaluation.reads {
            let place = (nesting.parent_meta.is_none(), in_clone);
            reads.note_resource(document, (definition, &resource), place, asked);
        }
        resource
    }

    /// Reports deprecated and invalid meta attributes of a collective resource.
    fn report_variant(
        &mut self,
        definition: &Definition,
        id: &str,
        variant: &Variant,
        meta: &Attributes,
        unique: bool,
    ) {
        let element = definition.element;
        let document = self.evaluation.document();
        let mut report =
            |severity: Severity, name: &str, message: String, once: Option<&'static str>| {
                let at = locate::meta_attribute(document, element, name);
                let message = Diagnostic::error(at, message).at(names::VALUE);
                // Only older names are reported once.
                let message = if once.is_some() { message.older_name() } else { message };
                self.evaluation.messages.push(Diagnostic { severity, once, ..message });
            };
        match variant {
            Variant::Group(group) => {
                let options = [(group.ordered, "ordered"), (group.colocated, "collocated")];
                for (_, option) in options.into_iter().filter(|option| !option.0) {
                    let message = format!(
                        "Support for the '{option}' group meta-attribute is deprecated and will \
                         be removed in a future release (use a resource set instead)"
                    );
                    report(Severity::Warning, option, message, Some(option));
                }
            }
            Variant::Clone(clone) => {
                for (old, new) in
                    [("master-max", "promoted-max"), ("master-node-max", "promoted-node-max")]
                {
                    let is_old = !meta.contains_key(new) && meta.contains_key(old);
                    if clone.promotable && is_old {
                        let message = format!(
                            "Support for the {old} meta-attribute (such as in {id}) is deprecated \
                             and will be removed in a future release. Use the {new} \
                             meta-attribute instead."
                        );
                        report(Severity::Warning, old, message, Some(old));
                    }
                }
                const PER_NODE: &str = "clone-node-max";
                let asked = meta.get(PER_NODE).map(AsRef::as_ref);
                let asked = asked.map_or(1, |text| value::min_integer(Some(text), 0));
                if !unique && asked > 1 {
                    let message = format!(
                        "Ignoring {PER_NODE} of {asked} for {id} because anonymous clones support \
                         only one instance per node"
                    );
                    report(Severity::Error, PER_NODE, message, None);
                }
            }
            Variant::Primitive(_) | Variant::Bundle(_) => {}
        }
    }

    /// The reconnect interval, evaluated without a node: rules on node attributes do not match.
    fn reconnect_interval_ms(&mut self, parameters: &LayeredSets) -> Option<i64> {
        let parameters = self.evaluation.parameters(parameters, None);
        let interval = parameters.get("reconnect_interval")?;
        Some(i64::from(value::interval(interval).ms))
    }
}

fn variant(
    definition: &Definition,
    meta: &MetaText<'_>,
    promotable: bool,
    unique: bool,
    nodes: usize,
) -> Variant {
    // These options are true unless they are set to false.
    let unless_false = |name| meta.get(name).and_then(value::boolean).unwrap_or(true);
    match definition.kind {
        ResourceKind::Primitive => Variant::Primitive(definition.agent.clone()),
        ResourceKind::Group => Variant::Group(Group {
            ordered: unless_false("ordered"),
            colocated: unless_false("collocated"),
        }),
        ResourceKind::Clone => {
            Variant::Clone(CloneSettings::from_meta(meta, promotable, unique, nodes))
        }
        ResourceKind::Bundle => Variant::Bundle(bundle::empty()),
    }
}

/// `globally-unique`. The default is whether a node may have more than one instance.
fn is_globally_unique(meta: &MetaText<'_>) -> bool {
    match meta.get("globally-unique") {
        Some(text) => value::is_true(Some(text)),
        None => meta.get("clone-node-max").and_then(value::integer).is_some_and(|max| max > 1),
    }
}
