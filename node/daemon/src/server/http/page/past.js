// A past plan: what led to it, what was done, and the reasons.

import { ask, askEngine } from "./api.js";
import { showReasons } from "./details.js";
import { at, made, show } from "./dom.js";
import { lanesOf, showLanes } from "./plan.js";
import { clock, worded } from "./words.js";

/** Shows a plan in the panel. `isWanted` tells whether the panel still shows it. */
export async function showPast(number, isWanted) {
  at("subject").textContent = `Plan ${number}`;
  at("fact").textContent = "…";
  const or = (other) => () => other;
  const [saved, changes, graph, told] = await Promise.all([
    ask(`/v1/history/${number}`).catch((error) => ({ problem: error.message })),
    askEngine(`/v1/history/${number}/changes`, {}).catch(or([])),
    askEngine(`/v1/history/${number}/plan`, {}).catch(or(null)),
    askEngine("/v1/explain", { plan: number }).catch((error) => ({ text: error.message })),
  ]);
  if (!isWanted()) return;
  const { problem, now, reason, state, abandoned } = saved;
  at("fact").textContent = problem ?? `${clock(now)}, because ${worded(reason)}${abandoned ? `. Abandoned: ${worded(abandoned)}` : ""}`;
  show(at("changes"), changes.map((text) => made("li", {}, text)));
  at("changed").hidden = !changes.length;
  const lanes = graph ? lanesOf(graph) : [];
  at("done").hidden = !lanes.length;
  showLanes(at("past-lanes"), lanes, ({ progress }) => (progress === "waiting" && state === "abandoned" ? "dropped" : progress));
  showReasons(told.text || "Nothing had to be done.");
}
