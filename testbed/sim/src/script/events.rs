//! Lets the faults and operators of a run act: when the seed says so, or when the script does.

use super::{Source, Trigger};
use crate::moments::{Moment, Target};
use crate::world::{Event, World};

impl World {
    /// Schedules the script's events that wait for no cue.
    pub(crate) fn plan_script(&mut self) {
        for index in 0..self.choices.events().len() {
            if let Trigger { at_us, cue: None, .. } = self.choices.events()[index].trigger {
                self.after(at_us, Event::Scripted(index, None));
            }
        }
    }

    /// Schedules the script's strike that waits for this moment. Returns the trigger of such a strike.
    pub(crate) fn cue_script(&mut self, moment: Moment, target: &Target) -> Trigger {
        let cue = self.choices.cue(self.now, || match &target.resource {
            Some(resource) => format!("{moment:?} of {resource} on n{}", target.machine + 1),
            None => format!("{moment:?} on n{}", target.machine + 1),
        });
        if let Some(index) = self.choices.take_due(Source::Aimed, &cue, self.now) {
            let delay_us = self.choices.events()[index].trigger.delay_us;
            self.after(delay_us, Event::Scripted(index, Some((moment, target.clone()))));
        }
        cue
    }

    /// Gives a source the turn that the seed has planned for now.
    pub(crate) fn take_turn(&mut self, source: Source) {
        self.drawn_event(source, Trigger::at(self.now), |world| world.act(source));
    }

    /// Lets an event of the seed happen, unless a script replaces those.
    pub(crate) fn drawn_event(
        &mut self,
        source: Source,
        trigger: Trigger,
        act: impl FnOnce(&mut Self),
    ) {
        if !self.choices.is_scripted() {
            let outer = self.choices.begin(source, trigger, None);
            act(self);
            self.choices.end(outer);
        }
    }

    pub(crate) fn scripted_event(&mut self, index: usize, aim: Option<(Moment, Target)>) {
        if self.is_over() {
            return;
        }
        let outer = self.choices.begin_given(index);
        match aim {
            Some((moment, target)) => self.strike_at(moment, target),
            None => self.act(self.choices.events()[index].source),
        }
        self.choices.end(outer);
    }

    fn act(&mut self, source: Source) {
        match source {
            Source::Fault => self.strike(),
            Source::Operation => self.operate(),
            Source::Runbook => self.begin_runbook(),
            Source::Ambush => self.lay_ambush(),
            Source::HalfBroken => self.strike_grey(),
            Source::SharedDisks => self.strike_disks(),
            Source::FailedSync => self.fail_sync(),
            Source::Overtaking => self.overtaking_is_due(),
            Source::Copy => self.copy_machine(),
            Source::Harmless => self.disturb(),
            Source::Wear => self.strike_chosen(None),
            Source::Aimed | Source::Agent | Source::Erasure => {
                unreachable!("{source:?} only acts on a cue")
            }
        }
    }

    /// Draws a detail of the event that is happening: a number below the bound.
    pub(crate) fn detail_below(&mut self, name: &str, bound: u64) -> u64 {
        self.choices.detail(name, self.random.below(bound))
    }

    /// Draws a detail that is true in `times` of a thousand events.
    pub(crate) fn detail_per_mille(&mut self, name: &str, times: u64) -> bool {
        self.choices.detail(name, self.random.per_mille(times))
    }

    /// Draws a detail that is one of these names.
    pub(crate) fn detail_among(&mut self, name: &str, names: &[String]) -> Option<String> {
        let drawn = self.random.pick(names);
        self.choices.entry(name, drawn, names.iter(), ToString::to_string).cloned()
    }

    /// Draws a detail that is one of the first `count` machines.
    pub(crate) fn detail_machine(&mut self, name: &str, count: usize) -> usize {
        self.choices.machine(name, self.random.below(count as u64) as usize, count)
    }
}
