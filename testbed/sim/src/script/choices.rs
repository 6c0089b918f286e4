//! Records the choices of a run, and replaces them by those of a script.
//!
//! The simulator always draws a value first, and then passes it through here. So a script that is played with the seed
//! from which it was recorded uses the same random numbers, and repeats that run.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Debug;

use serde::Serialize;
use serde::de::DeserializeOwned;
use toml::{Table, Value};

use super::{ScriptEvent, Section, Source, Story, Trigger};
use crate::world::MachineId;

/// A recorded event waits for its cue from this long before, because the cue may come sooner in another run.
const EARLY_US: u64 = 2_000_000;

/// A value that a script can name.
pub(crate) trait Choice: Serialize + DeserializeOwned {}

impl<T: Serialize + DeserializeOwned> Choice for T {}

/// The choices of one run. By default, they are left to the seed and are not recorded.
#[derive(Debug, Default)]
pub(crate) struct Choices {
    given: Option<Story>,
    /// The parts of `given` that have had an effect.
    used: BTreeSet<String>,
    recorded: Option<Story>,
    /// The event that is happening.
    event: Option<Place>,
    /// The latest time of each cue.
    cues: BTreeMap<String, u64>,
}

/// The table from which a choice is read, and the one in which it is recorded.
#[derive(Clone, Copy, Debug)]
pub(super) struct Place {
    given: Option<Section>,
    recorded: Section,
}

impl From<Section> for Place {
    fn from(section: Section) -> Self {
        Self { given: Some(section), recorded: section }
    }
}

impl Choices {
    pub(super) fn recording() -> Self {
        Self { recorded: Some(Story::default()), ..Self::default() }
    }

    pub(super) fn following(story: Story) -> Self {
        Self { given: Some(story), ..Self::recording() }
    }

    pub(super) fn into_recorded(self) -> Story {
        self.recorded.unwrap_or_default()
    }

    pub(crate) fn into_used(self) -> BTreeSet<String> {
        self.used
    }

    pub(crate) fn is_scripted(&self) -> bool {
        self.given.is_some()
    }

    pub(super) fn events(&self) -> &[ScriptEvent] {
        self.given.as_ref().map_or(&[], |story| &story.events)
    }

    /// Whether an event of the script has this detail.
    pub(crate) fn mentions(&self, name: &str, value: &str) -> bool {
        let mut details = self.events().iter().filter_map(|event| event.details.get(name));
        details.any(|detail| detail.as_str() == Some(value))
    }

    /// A choice that every cluster needs.
    pub(crate) fn setting<T: Choice>(&mut self, name: &str, drawn: T) -> T {
        self.setting_if(name, drawn, |_| true)
    }

    /// As [`Self::setting`]. The script's value stays unused unless it fits.
    pub(crate) fn setting_if<T: Choice>(
        &mut self,
        name: &str,
        drawn: T,
        fits: impl Fn(&T) -> bool,
    ) -> T {
        self.choose(Section::Cluster.into(), name, drawn, fits)
    }

    /// A setting that is one of these values. Scripts spell it as the trace does.
    pub(crate) fn variant<T: Copy + Debug>(&mut self, name: &str, drawn: T, all: &[T]) -> T {
        let spelling = |value: &T| format!("{value:?}").replace('"', "");
        let find = |wanted: &String| all.iter().copied().find(|it| spelling(it) == *wanted);
        let wanted = self.setting_if(name, spelling(&drawn), |wanted| find(wanted).is_some());
        find(&wanted).unwrap_or(drawn)
    }

    /// A choice that a cluster can do without. It has its default in scripts that do not name it.
    pub(crate) fn feature<T: Choice + Default + PartialEq>(&mut self, name: &str, drawn: T) -> T {
        self.feature_if(name, drawn, |_| true)
    }

    /// As [`Self::feature`]. The script's value stays unused unless it fits.
    pub(crate) fn feature_if<T: Choice + Default + PartialEq>(
        &mut self,
        name: &str,
        drawn: T,
        fits: impl Fn(&T) -> bool,
    ) -> T {
        let drawn = if self.is_scripted() { T::default() } else { drawn };
        let value = self.choose(Section::With.into(), name, drawn, fits);
        if let Some(recorded) = self.recorded.as_mut().filter(|_| value == T::default()) {
            recorded.with.remove(name);
        }
        value
    }

    /// A choice of the event that is happening. Between events, it is left to the seed.
    pub(crate) fn detail<T: Choice>(&mut self, name: &str, drawn: T) -> T {
        self.detail_if(name, drawn, |_| true)
    }

    /// As [`Self::detail`]. The script's value stays unused unless it fits.
    pub(crate) fn detail_if<T: Choice>(
        &mut self,
        name: &str,
        drawn: T,
        fits: impl Fn(&T) -> bool,
    ) -> T {
        match self.event {
            Some(place) => self.choose(place, name, drawn, fits),
            None => drawn,
        }
    }

    /// A detail that is an entry of a table. Scripts have its name, so the table can grow.
    pub(crate) fn entry<T>(
        &mut self,
        name: &str,
        drawn: Option<T>,
        table: impl Iterator<Item = T> + Clone,
        name_of: impl Fn(&T) -> String,
    ) -> Option<T> {
        let find = |wanted: &Option<String>| table.clone().find(|it| Some(name_of(it)) == *wanted);
        find(&self.detail_if(name, drawn.as_ref().map(&name_of), |wanted| find(wanted).is_some()))
    }

    /// A detail that is one of the first `count` machines.
    pub(crate) fn machine(&mut self, name: &str, drawn: MachineId, count: usize) -> MachineId {
        self.entry(name, Some(drawn), 0..count, |at| format!("n{}", at + 1)).unwrap_or(drawn)
    }

    /// Notes that a cue has come. Returns the trigger of an event that waits for it.
    pub(crate) fn cue(&mut self, now_us: u64, text: impl FnOnce() -> String) -> Trigger {
        if self.recorded.is_none() {
            return Trigger::default();
        }
        let cue = text();
        let earliest_us = self.cues.insert(cue.clone(), now_us).map_or(0, |last_us| last_us + 1);
        let at_us = now_us.saturating_sub(EARLY_US).max(earliest_us).min(now_us);
        Trigger { at_us, cue: Some(cue), delay_us: 0 }
    }

    /// Takes the first event of the script that is waiting for this cue.
    pub(super) fn take_due(&mut self, source: Source, cue: &Trigger, now_us: u64) -> Option<usize> {
        let mut events = self.given.as_ref()?.events.iter().enumerate();
        events.position(|(index, event)| {
            (event.source, &event.trigger.cue) == (source, &cue.cue)
                && event.trigger.at_us <= now_us
                && self.used.insert(Section::Event(index).part("after"))
        })
    }

    /// An event that is only a value, and changes how a cue goes on. `None` stands for no event.
    pub(crate) fn on_cue<T: Choice>(
        &mut self,
        source: Source,
        now_us: u64,
        text: impl FnOnce() -> String,
        drawn: Option<T>,
    ) -> Option<T> {
        let cue = self.cue(now_us, text);
        let outer = if self.is_scripted() {
            let index = self.take_due(source, &cue, now_us)?;
            self.begin_given(index)
        } else {
            drawn.as_ref()?;
            self.begin(source, cue, None)
        };
        let value = self.detail("how", drawn);
        self.end(outer);
        value
    }

    /// As [`Self::begin`], for an event of the script.
    pub(super) fn begin_given(&mut self, index: usize) -> Option<Place> {
        let ScriptEvent { source, trigger, .. } = self.events()[index].clone();
        self.used.insert(Section::Event(index).part("do"));
        self.begin(source, trigger, Some(Section::Event(index)))
    }

    /// Begins an event. Returns the event that it interrupts, for [`Self::end`].
    pub(super) fn begin(
        &mut self,
        source: Source,
        trigger: Trigger,
        given: Option<Section>,
    ) -> Option<Place> {
        let events = &mut self.recorded.as_mut()?.events;
        let recorded = Section::Event(events.len());
        events.push(ScriptEvent { trigger, source, is_optional: false, details: Table::new() });
        self.event.replace(Place { given, recorded })
    }

    pub(super) fn end(&mut self, outer: Option<Place>) {
        self.event = outer;
    }

    fn choose<T: Choice>(
        &mut self,
        place: Place,
        name: &str,
        drawn: T,
        fits: impl Fn(&T) -> bool,
    ) -> T {
        let Some(recorded) = &mut self.recorded else { return drawn };
        let recorded = recorded.table(place.recorded);
        let key = free_key(recorded, name);
        let given = self.given.as_mut().zip(place.given).and_then(|(story, section)| {
            let value =
                T::deserialize(story.table(section).get(&key)?.clone()).ok().filter(fits)?;
            self.used.insert(section.part(&key));
            Some(value)
        });
        let value = given.unwrap_or(drawn);
        // TOML has no way to write `None`.
        recorded.extend(Value::try_from(&value).map(|written| (key, written)));
        value
    }
}

/// A name for its first use in a table, and `name_2`, `name_3` for further ones.
fn free_key(table: &Table, name: &str) -> String {
    let further = (2..).map(|number| format!("{name}_{number}"));
    let mut keys = std::iter::once(name.to_owned()).chain(further);
    keys.find(|key| !table.contains_key(key)).expect("the keys do not end")
}
