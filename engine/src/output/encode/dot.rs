//! Draws a transition for Graphviz.

use std::borrow::Cow;
use std::fmt::Write as _;

use crate::base::id::{ActionId, Id};
use crate::plan::graph::{Input, Transition, dot_name};
use crate::plan::task::{Effects, Task};
use crate::plan::world::World;

/// The transition as `crm_simulate -D` draws it: actions in the graph are bold, blocked ones red.
/// `all`: also those that are not needed.
#[must_use]
pub fn dot(world: World<'_>, transition: &Transition, all: bool, with_ids: bool) -> String {
    let draft = &transition.draft;
    let count = draft.actions.len();
    let mut drawn = vec![false; count];
    let mut out = String::from(" digraph \"g\" {\n");
    let name = |id: ActionId| {
        // The name of a node can have any character.
        let name = dot_name(world, draft, id).replace('\\', r"\\").replace('"', "\\\"");
        if with_ids { format!("{name} ({})", id.0 + 1) } else { name }
    };
    for index in (0..count).rev() {
        let id = ActionId::from_index(index);
        let action = &draft.actions[id];
        let mut font = if action.pseudo { "orange" } else { "black" };
        let managed = action.resource.is_none_or(|resource| draft.resource[resource].managed);
        let (style, color) = if transition.synapse_of(id).is_some() {
            drawn[index] = true;
            ("bold", "green")
        } else if !managed {
            font = "purple";
            drawn[index] = all;
            ("dashed", "red")
        } else if action.optional {
            drawn[index] = all;
            ("dashed", "blue")
        } else {
            drawn[index] = true;
            ("dashed", "red")
        };
        if drawn[index] {
            let _ = writeln!(
                out,
                "\"{}\" [ style={style} color=\"{color}\" fontcolor=\"{font}\"]",
                name(id)
            );
        }
    }
    for index in (0..count).rev() {
        let id = ActionId::from_index(index);
        for input in inputs(transition, id, all).iter() {
            let both = drawn[index] && drawn[input.first.index()];
            let style = if input.waits {
                "bold"
            } else if input.effects.is_empty() {
                continue;
            } else if all || (both && input.effects != Effects::SAME_NODE_OR_TARGET) {
                "dashed"
            } else {
                continue;
            };
            let _ =
                writeln!(out, "\"{}\" -> \"{}\" [ style = {style}]", name(input.first), name(id));
        }
    }
    out.push_str("}\n");
    out
}

/// The actions that an action is ordered after. An action that is not in the graph might still be
/// placed elsewhere. For it, this includes probes of resources that it must not run with and, with
/// `all`, actions that free capacity.
fn inputs(transition: &Transition, id: ActionId, all: bool) -> Cow<'_, [Input]> {
    let (draft, inputs) = (&transition.draft, transition.inputs.of(id));
    let apart = draft.apart.get(&id);
    if transition.synapse_of(id).is_some() || (!all && apart.is_none()) {
        return inputs.into();
    }
    let known = |first| inputs.binary_search_by_key(&first, |input| input.first).is_ok();
    let rooms = draft.rooms.anywhere(id).filter(|_| all);
    let rooms = rooms.map(|first| (first, Effects::SAME_NODE_OR_TARGET));
    let probes = apart.into_iter().flatten();
    let probes = probes.flat_map(|&resource| draft.once(resource, &Task::Monitor));
    let probes = probes.map(|&first| (first, Effects::REQUIRED_SAME_NODE));
    let more = rooms.chain(probes).filter(|(first, _)| !known(*first));
    let more = more.map(|(first, effects)| Input { first, effects, waits: false });
    let mut inputs: Vec<Input> = inputs.iter().copied().chain(more).collect();
    inputs.sort_unstable_by_key(|input| input.first);
    inputs.dedup_by_key(|input| input.first);
    inputs.into()
}
