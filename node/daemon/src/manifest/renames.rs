//! The key `renamed-from`. It only counts while the cluster has the old name and lacks the new one, so it can stay.

use std::collections::BTreeMap;

use lockstep_engine::parse::Document;
use lockstep_model::edit;
use lockstep_model::edit::rename::Names;

use super::tree::Item;
use super::{Manifest, Mistake};

impl Manifest {
    pub(super) fn former_name(
        &mut self,
        entry: &Item,
        by_name: &BTreeMap<&str, &Item>,
    ) -> Result<(), Mistake> {
        let Some(item) = entry.get("renamed-from") else { return Ok(()) };
        let old = item.text()?;
        let text = if by_name.contains_key(old) {
            format!("the file still has a resource '{old}': remove that, or this line")
        } else if let Some(other) = self.renamed.insert(old.to_owned(), entry.key.clone()) {
            format!("{other} is renamed from {old}, too")
        } else {
            return Ok(());
        };
        Err(Mistake::new(item.place, text))
    }

    /// The resources of a CIB that have to be renamed before the merge. A clone is renamed with its resource.
    pub fn renames(&self, cib: &Document) -> Names {
        let file = &self.elements;
        let in_file = |id: &str| {
            let mut all =
                file.child(file.root(), "resources").into_iter().flat_map(|e| file.descendants(e));
            all.find(|e| edit::is_resource(file, *e) && file.id(*e) == Some(id))
        };
        let clone_of = |cib: &Document, e| {
            let clone = edit::parent(cib, e).filter(|e| cib.name(*e) != "group")?;
            cib.id(clone).map(str::to_owned)
        };
        let is_due = |old: &str, new: &str| {
            let has = |id| edit::resource(cib, id).is_some();
            has(old) && !has(new) && in_file(old).is_none()
        };
        let mut names = Names::new();
        for (old, new) in self.renamed.iter().filter(|(old, new)| is_due(old, new)) {
            names.insert(old.clone(), new.clone());
            let present = edit::resource(cib, old).and_then(|e| clone_of(cib, e));
            let wanted = in_file(new).and_then(|e| clone_of(file, e));
            names.extend(present.zip(wanted).filter(|(old, new)| is_due(old, new)));
        }
        names
    }
}
