// What a change would bring about. The controller finds the words, as for `--dry-run`.

import { made } from "./dom.js";
import { listed } from "./words.js";

/** Problems that there would be only with the change. An operator's own setting is none. */
function newProblems({ then, now }) {
  const known = new Set(now.amiss.map(({ text }) => text));
  return then.amiss.filter(({ severity, text }) => severity !== "notice" && !known.has(text));
}

/** The consequences as lines of a list. `isRestart`: problems end with it. */
export function consequences(trial, isRestart) {
  const effects = trial.preview.effects.map(({ services, what, outage, stays_down: staysDown }) => {
    const time = outage ?? (staysDown ? "stays down" : "");
    return made("li", {}, `${listed(services, 20)}: `, made("b", {}, what), time && ` (${time})`);
  });
  const problems = (isRestart ? [] : newProblems(trial)).map(({ severity, text }) => made("li", { className: severity }, text));
  return [...problems, ...(effects.length ? effects : [made("li", {}, "No service would be interrupted or moved.")])];
}
