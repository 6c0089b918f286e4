// What a change would bring about. The controller finds the words, as for `--dry-run`.

import { made } from "./dom.js";
import { sentence } from "./words.js";

/** Problems that there would be only with the change. An operator's own setting is not one. */
function newProblems({ then, now }) {
  const known = new Set(now.amiss.map(({ text }) => text));
  return then.amiss.filter(({ severity, text }) => severity !== "notice" && !known.has(text));
}

function effectsOf({ effects }) {
  if (!effects.length) return [made("li", {}, "No service would be interrupted or moved.")];
  return effects.map(({ subject, what, remark, until }) =>
    made("li", { className: until ? "error" : "" }, `${subject}: `, made("b", {}, what), remark && ` (${remark})`));
}

/** The consequences as lines of a list. `isRestart`: problems end with it. */
export function consequences(trial, isRestart) {
  const problems = (isRestart ? [] : newProblems(trial)).map(({ severity, text }) => made("li", { className: severity }, text));
  const assumptions = trial.preview.assumptions.map((text) => made("li", { className: "quiet" }, `Assumed: ${text}`));
  const fencings = trial.fenced.map((node) => made("li", { className: "error" }, made("b", {}, `This gets ${node} fenced.`)));
  return [...fencings, ...problems, ...effectsOf(trial.preview), ...assumptions];
}

/** The same for a rolling restart, machine by machine. */
export const turns = (all) => all.map(({ node, leaving, returning, warning }, index) => made("li", {},
  made("h4", {}, `${index + 1}. ${node}`),
  made("ul", {}, warning ? made("li", { className: "warning" }, sentence(warning)) : null, effectsOf(leaving),
    returning.effects.length ? [made("li", { className: "quiet" }, "When it is back:"), ...effectsOf(returning)] : null)));
