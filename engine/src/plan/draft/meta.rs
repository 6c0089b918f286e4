//! Meta attributes of actions, with shared layers.

use std::borrow::Cow;
use std::collections::BTreeMap;
use std::sync::Arc;

use smallvec::SmallVec;

use crate::plan::config::{Attribute, Attributes};

/// Names and values that several actions share.
#[derive(Clone, Debug, Default)]
pub struct MetaLayer(
    /// Sorted by name. Most layers have about three values, so a map would waste memory.
    Box<[Attribute]>,
);

impl MetaLayer {
    pub(super) fn get(&self, name: &str) -> Option<&str> {
        let place = self.0.binary_search_by(|(known, _)| (**known).cmp(name));
        place.ok().map(|place| &*self.0[place].1)
    }
}

impl From<Attributes> for MetaLayer {
    fn from(values: Attributes) -> Self {
        MetaLayer(values.into_iter().collect())
    }
}

/// Collects names and values. The names must be unique.
impl<N: Into<Arc<str>>, V: Into<Arc<str>>> FromIterator<(N, V)> for MetaLayer {
    fn from_iter<I: IntoIterator<Item = (N, V)>>(values: I) -> Self {
        let mut by_name: Box<[Attribute]> =
            values.into_iter().map(|(name, value)| (name.into(), value.into())).collect();
        by_name.sort_unstable_by(|(a, _), (b, _)| a.cmp(b));
        MetaLayer(by_name)
    }
}

/// A name or value, which is usually static.
type Text = Cow<'static, str>;

/// Meta attributes of an action, by name without `CRM_meta_`.
///
/// There are far more actions than operations. So the values of an operation are shared, and copies
/// of an action share everything until one is changed.
#[derive(Clone, Debug, Default)]
pub struct ActionMeta(Option<Arc<Values>>);

/// Own values take precedence over layers, and later layers over earlier ones.
#[derive(Clone, Debug, Default)]
struct Values {
    /// The operation's layer, and usually at most one more, for probes.
    layers: SmallVec<Arc<MetaLayer>, 2>,
    /// Own values, sorted by name.
    own: Vec<(Text, Text)>,
}

impl Values {
    /// The position of an own value, or where to insert it.
    fn place(&self, name: &str) -> Result<usize, usize> {
        self.own.binary_search_by(|(known, _)| known.as_ref().cmp(name))
    }
}

impl ActionMeta {
    /// The meta attributes of an operation, without own values.
    #[must_use]
    pub fn of_operation(layer: Arc<MetaLayer>) -> Self {
        ActionMeta(Some(Arc::new(Values { layers: SmallVec::from_iter([layer]), own: Vec::new() })))
    }

    fn values_mut(&mut self) -> &mut Values {
        Arc::make_mut(self.0.get_or_insert_default())
    }

    /// The value of an attribute.
    #[must_use]
    pub fn get(&self, name: &str) -> Option<&str> {
        let values = self.0.as_ref()?;
        if let Ok(place) = values.place(name) {
            return Some(&values.own[place].1);
        }
        values.layers.iter().rev().find_map(|layer| layer.get(name))
    }

    /// Sets an own value.
    pub fn set(&mut self, name: impl Into<Text>, value: impl Into<Text>) {
        let (name, value) = (name.into(), value.into());
        let values = self.values_mut();
        match values.place(&name) {
            Ok(place) => values.own[place].1 = value,
            Err(place) => values.own.insert(place, (name, value)),
        }
    }

    /// Adds a shared layer on top of the existing ones.
    pub fn share(&mut self, layer: Arc<MetaLayer>) {
        self.values_mut().layers.push(layer);
    }

    /// Copies the values from `other` that are missing here.
    pub fn fill_from(&mut self, other: &ActionMeta) {
        for (name, value) in other.to_map() {
            if self.get(name).is_none() {
                self.set(name.to_owned(), value.to_owned());
            }
        }
    }

    /// All names and values, sorted by name.
    #[must_use]
    pub fn to_map(&self) -> BTreeMap<&str, &str> {
        let mut map = BTreeMap::new();
        let Some(values) = &self.0 else {
            return map;
        };
        for layer in &values.layers {
            map.extend(layer.0.iter().map(|(name, value)| (&**name, &**value)));
        }
        let own = values.own.iter();
        map.extend(own.map(|(name, value)| (name.as_ref(), value.as_ref())));
        map
    }
}

#[cfg(test)]
mod tests;
