//! Reads manifests for the commands, also for those that have no cluster to apply them to.

use std::collections::BTreeMap;
use std::path::Path;

use lockstep_base::exit::Exit;
use lockstep_base::suffix::has_suffix;
use lockstep_engine::parse::Document;
use lockstep_model::cluster::status;
use lockstep_model::edit::create::{New, Place, add_operations};
use lockstep_model::edit::{self, update};

use super::cib_file::{self, Source};
use super::failure::Failure;
use super::gate::{Catalog, Proposal};
use super::live::Live;
use lockstep_daemon::manifest::{Manifest, Merged, Mistake, Unnamed, merge};

/// Whether a file is meant as a manifest. Its suffix says so; a pipe has only its content, `text`.
pub(crate) fn is_manifest(path: &Path, text: &[u8]) -> bool {
    if has_manifest_suffix(path) || has_suffix(path, "xml") {
        return has_manifest_suffix(path);
    }
    let is_xml = String::from_utf8_lossy(&text[..text.len().min(1024)])
        .trim_start_matches(|c: char| c.is_whitespace() || c == '\u{feff}')
        .strip_prefix('<')
        .is_some_and(|rest| !rest.starts_with('<'));
    !is_xml && Manifest::read(text).is_ok()
}

fn has_manifest_suffix(path: &Path) -> bool {
    has_suffix(path, "toml") || has_suffix(path, "json")
}

pub(crate) fn refused(name: &str, exit: Exit, mistake: &Mistake) -> Failure {
    Failure::new(exit, format!("{name}: {mistake}"))
}

/// An empty cluster, and the same with a manifest in it. Secrets are not read.
pub(crate) fn on_empty_cluster(
    name: &str,
    text: &[u8],
    agents: &mut Catalog,
) -> Result<(Document, Merged), Failure> {
    let mut manifest = Manifest::read(text).map_err(|it| refused(name, Exit::BadData, &it))?;
    manifest
        .fetch_secrets(|source| Ok(Some(format!("({source})"))))
        .map_err(|it| refused(name, Exit::BadData, &it))?;
    let empty = manifest.empty_cluster();
    let merged = merge_with_advice(&empty, &manifest, Unnamed::Keep, agents);
    Ok((empty, merged.map_err(|it| refused(name, Exit::Config, &it))?))
}

/// Merges a manifest into a CIB, with the operations and timeouts that the agents recommend.
pub(crate) fn merge_with_advice(
    cib: &Document,
    manifest: &Manifest,
    unnamed: Unnamed,
    agents: &mut Catalog,
) -> Result<Merged, Mistake> {
    let manifest = manifest.with_timeouts(cib, unnamed, |agent| {
        agents.metadata(agent).map(|it| it.actions.clone()).unwrap_or_default()
    });
    let mut merged = merge(cib, &manifest, unnamed)?;
    recommend_operations(&mut merged, agents);
    Ok(merged)
}

/// The CIB of a new cluster with a manifest, whose nodes have just joined. `None` unless the file is a manifest.
pub(crate) fn as_cib(path: &Path) -> Result<Option<Document>, Failure> {
    // Another file may be a pipe, which can be read only once.
    let text =
        has_manifest_suffix(path).then(|| cib_file::raw_bytes(&Source::file(path)).ok()).flatten();
    let Some(text) = text else { return Ok(None) };
    let name = &path.display().to_string();
    let (_, merged) = on_empty_cluster(name, &text, &mut Catalog::unchecked())?;
    let mut cib = Proposal { name, cib: &merged.cib, origin: &|e| merged.origin(e) }.admit()?.cib;
    cib.set_attr(cib.root(), "have-quorum", "1");
    for node in status::node_names(&cib) {
        let (id, _) = status::ensure_node(&mut cib, &node);
        status::node_joined(&mut cib, &id, &node, Live::now().seconds, true);
    }
    Ok(Some(cib))
}

/// Gives resources without `op` the operations of `resource create`.
fn recommend_operations(merged: &mut Merged, agents: &mut Catalog) {
    let (cib, none) = (&mut merged.cib, &BTreeMap::new());
    for &primitive in &merged.without_operations {
        let Some(agent) = &update::agent(cib, primitive) else { continue };
        let id = &cib.id(primitive).unwrap_or_default().to_owned();
        let metadata = agents.metadata(agent);
        let is_promotable = edit::is_promotable(cib, primitive);
        let place = if is_promotable { Place::Promotable } else { Place::Alone };
        let new = New { id, agent, metadata, parameters: none, options: none, place };
        add_operations(cib, primitive, &new);
    }
}
