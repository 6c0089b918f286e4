//! Resolves a CIB document into a typed configuration.
//!
//! Nodes are read first, then resources in document order, then the links between them. Each
//! element is read once into a [`definition`]; every clone instance is made from that definition.
//! [`evaluation`] decides which nvpair set wins; [`meta`] and [`options`] give the winning values
//! their types.
//!
//! Later passes use this module for operations ([`operation::find`], [`operation_meta()`]), for
//! instance attributes on a node ([`Evaluation::parameters`]), and for resources that are known
//! only from history ([`removed`], [`add_instance`]).

#[doc(hidden)]
pub mod advice;
mod allowed;
mod builder;
mod bundle;
mod catalog;
mod clone;
mod definition;
mod evaluation;
mod from_history;
mod locate;
mod meta;
mod nodes;
pub mod operation;
mod operation_meta;
mod options;
mod primitive;
mod reads;
mod resources;
mod shared_attributes;
mod tags;
mod template;
#[cfg(test)]
mod tests;
mod topology;
mod types;
mod value_names;

use crate::base::time::Timestamp;
use crate::base::value::compare_versions;
use crate::cib::diagnostic::Diagnostic;
use crate::cib::nvset::NvSets;
use crate::cib::parse::{Document, IdIndex, names};

pub use crate::cib::rule::{Attribute, Attributes};
pub use catalog::{
    ALERT_OPTIONS, DESCRIPTIVE_OPTIONS, FENCE_PARAMETERS, NODE_OPTIONS, OPERATION_OPTIONS, OPTIONS,
    OptionOwner, OptionSpec, OptionStanding, OptionValues, RESOURCE_OPTIONS, older_option_name,
    option_names, option_spec,
};
pub use evaluation::Evaluation;
pub use from_history::{add_instance, removed};
pub use locate::meta_attribute;
pub use nodes::{
    NodeSets, Overwrite, add_attributes, by_name, implicit_node, may_have_connections,
};
pub use operation_meta::{OperationContext, OperationMeta, is_probe, operation_meta};
pub use primitive::{AgentTraits, traits_of};
pub use types::*;

pub(crate) use reads::{Fate, Reads};
pub(crate) use resources::top_below_bundle;

use advice::Advice;
use resources::Resolver;

/// Reasons why a document cannot be planned for.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ResolveError {
    /// The document requires a newer feature set.
    #[error(
        "the CIB needs feature set {found}, which is newer than {supported}; update this program, or use a CIB of its version"
    )]
    FeatureSet {
        /// The newest supported feature set.
        found: String,
        /// The newest one understood.
        supported: &'static str,
    },
}

/// The `crm_feature_set` of the Pacemaker release whose behaviour the engine implements. Actions
/// and results are written with it; configurations that need a newer one are rejected.
pub const FEATURE_SET: &str = "3.20.5";

/// Reads the configuration as it is at `now`, with its nodes and resources.
///
/// # Errors
/// If the document requires a newer feature set. Anything else that is invalid is reported in
/// [`Config::diagnostics`] and ignored.
pub fn resolve(document: &Document, now: Timestamp) -> Result<(Config, Roster), ResolveError> {
    check_feature_set(document)?;
    let (config, roster, _) = resolve_with(Evaluation::new(document, now));
    debug_assert!(
        roster.resources.iter().all(|it| it.connection_to.is_none())
            || may_have_connections(document),
        "the quick test misses a kind of connection"
    );
    Ok((config, roster))
}

/// Resolves a document once more, and notes what is read. The time does not matter: any rule may hold.
pub(crate) fn reads(document: &Document) -> Reads {
    let mut evaluation = Evaluation::new(document, Timestamp::utc(0));
    evaluation.reads = Some(Reads::default());
    resolve_with(evaluation).2.unwrap_or_default()
}

fn resolve_with(mut evaluation: Evaluation<'_>) -> (Config, Roster, Option<Reads>) {
    let document = evaluation.document();
    let ids = IdIndex::new(document);
    report_node_rules_of_operations(document, &mut evaluation.messages);

    let mut options = options::read(document, &ids, &mut evaluation);
    let advice = Advice::read(document);
    options.unfences_in_place =
        !options.unfencing && options.fencing_enabled && advice.has_unfencing();
    options.unfencing |= options.unfences_in_place;
    let mut nodes = nodes::read_entries(document, &ids, &options, &mut evaluation);

    let section = resources_section(document);
    let guests = section
        .map(|section| nodes::add_implied(document, section, &mut nodes))
        .unwrap_or_default();
    let defaults = |section| {
        NvSets::read(document, &ids, document.only(section), names::META_ATTRIBUTES, None)
    };
    let resource_defaults = defaults(names::RSC_DEFAULTS);
    let operation_defaults = defaults(names::OP_DEFAULTS);
    let mut resolver =
        Resolver::new(document, &ids, evaluation, &options, nodes, &resource_defaults);
    if let Some(section) = section {
        resolver.add_all(section, guests);
    }
    resolver.link();
    let reads = resolver.evaluation.reads.take();
    let mut resolved = resolver.finish();
    advice.complete(&mut resolved.roster);
    advice.prefer_controllers(&mut resolved.roster);

    options.have_fencing |= resolved.have_fence_device;
    if options.fencing_enabled && !options.have_fencing {
        resolved.messages.push(Diagnostic::error(section, NO_FENCING));
    }
    topology::check(document, &mut resolved.messages);
    resolved.tags.read(document, &mut resolved.messages);
    let config = Config {
        options,
        tags: resolved.tags,
        resource_defaults,
        operation_defaults,
        recheck_by: resolved.recheck_by,
        diagnostics: resolved.messages,
        ids,
        advice,
    };
    (config, resolved.roster, reads)
}

/// Warns about rules with node attribute expressions in `op` or `op_defaults`.
fn report_node_rules_of_operations(document: &Document, messages: &mut Vec<Diagnostic>) {
    let holders = [names::OP_DEFAULTS, names::OP].map(|name| {
        document
            .descendants_by(document.root(), name)
            .find_map(|holder| document.descendants_by(holder, names::EXPRESSION).next())
    });
    if let Some(expression) = holders.into_iter().flatten().min() {
        messages.push(Diagnostic::warning(
            expression,
            "Support for rules with node attribute expressions in op or op_defaults is deprecated \
             and will be dropped in a future release",
        ));
    }
}

/// The error if fencing is enabled and there is no fence device.
pub const NO_FENCING: &str = "Resource start-up disabled since no fencing resources have been defined. Either configure \
     some or disable fencing with the fencing-enabled option. NOTE: Clusters with shared data need \
     fencing to ensure data integrity.";

/// The `resources` element of the configuration.
fn resources_section(document: &Document) -> Option<crate::cib::parse::ElementId> {
    let configuration = document.child_by(document.root(), names::CONFIGURATION)?;
    document.child_by(configuration, names::RESOURCES)
}

fn check_feature_set(document: &Document) -> Result<(), ResolveError> {
    let found = document.attr_by(document.root(), names::CRM_FEATURE_SET).unwrap_or_default();
    if compare_versions(found, FEATURE_SET).is_gt() {
        return Err(ResolveError::FeatureSet { found: found.to_owned(), supported: FEATURE_SET });
    }
    Ok(())
}
