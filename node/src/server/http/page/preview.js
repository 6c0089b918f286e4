// What a change would bring about: only what is new, compared with the same trial without the change.

import { made } from "./dom.js";
import { listed, parsed } from "./words.js";

/** The machines on which each service is active, with its role. */
const placesOf = ({ resources }) => new Map(resources.map(({ id, active }) =>
  [id, active.filter(({ role }) => role !== "stopped")]));

/** Services that a trial stops and starts, although they stay where they are. */
const stoppedBy = ({ actions = [] }) => new Set(actions.map(({ key }) => parsed(key))
  .filter(({ task }) => ["stop", "demote"].includes(task)).map(({ resource }) => resource));

/** Services by what would happen to them: `n1 → n2`, `stops on n1`, … */
function movesOf({ then, now }) {
  const [before, after] = [placesOf(now), placesOf(then)];
  const [stopped, stoppedAnyway] = [stoppedBy(then), stoppedBy(now)];
  const moves = new Map();
  const add = (what, id) => moves.set(what, [...(moves.get(what) ?? []), id]);
  for (const [id, there] of after) {
    const names = (places) => places.map(({ node }) => node);
    const was = before.get(id) ?? [];
    const gone = names(was).filter((node) => !names(there).includes(node));
    const added = names(there).filter((node) => !names(was).includes(node));
    const promoted = there.filter(({ node, role }) => role === "promoted" && !was.some((place) => place.node === node && place.role === role));
    if (gone.length && added.length) add(`${listed(gone)} → ${listed(added)}`, id);
    else if (gone.length) add(`stops on ${listed(gone)}`, id);
    else if (added.length) add(`starts on ${listed(added)}`, id);
    else if (promoted.length) add(`promoted on ${listed(names(promoted))}`, id);
    else if (stopped.has(id) && !stoppedAnyway.has(id)) add("interrupted for a moment", id);
  }
  return moves;
}

/** Problems that there would be only with the change. An operator's own setting is none. */
function newProblems({ then, now }) {
  const known = new Set(now.amiss.map(({ text }) => text));
  return then.amiss.filter(({ severity, text }) => severity !== "notice" && !known.has(text));
}

/** The consequences as lines of a list. `isRestart`: what stops also starts again. */
export function consequences(trial, isRestart) {
  const moves = [...movesOf(trial)].map(([what, ids]) => made("li", {},
    `${listed(ids, 20)}: `, made("b", {}, isRestart ? what.replace(/^stops on/, "restarts on") : what)));
  const problems = (isRestart ? [] : newProblems(trial)).map(({ severity, text }) => made("li", { className: severity }, text));
  return moves.length + problems.length ? [...problems, ...moves] : [made("li", {}, "No service would be interrupted or moved.")];
}
