// What the cluster is doing right now. A plan is only shown while it runs.

import { ask } from "./api.js";
import { at } from "./dom.js";
import { lanesOf, showLanes, stepsOf } from "./plan.js";
import { clock, counted, sentence, worded } from "./words.js";

/** The plan that is shown, with its reason and lanes. */
let shown = { transition: null, reason: "", lanes: [] };

/** Reads the plan that runs, once. */
export async function readPlan({ plan }) {
  if (plan?.state !== "running" || shown.transition === plan.transition) return;
  const [graph, [saved]] = await Promise.all([ask("/v1/plan"), ask("/v1/history?last=1&brief=true")]);
  shown = { transition: graph.transition, reason: saved?.reason ?? "", lanes: lanesOf(graph) };
}

export function showNow({ plan, wanted, no_quorum: lost }, idleSince) {
  // Without a quorum, this controller only knows its own part.
  at("doing").hidden = Boolean(lost);
  const isRunning = plan?.state === "running" && plan.transition === shown.transition && shown.lanes.length > 0;
  at("doing").classList.toggle("busy", isRunning);
  at("steps").hidden = !isRunning;
  if (!isRunning) {
    const idle = idleSince ? `Idle since ${clock(idleSince)}` : "Idle";
    at("activity").textContent = wanted ? "Planning …" : plan?.state === "running" ? "Checking the services …" : idle;
    return;
  }
  const states = new Map(stepsOf(plan.actions).map(({ order, progress, since }) =>
    [Number(order.split(":")[1]), since ? "under-way" : progress]));
  const ended = [...states.values()].filter((state) => ["done", "failed"].includes(state)).length;
  at("activity").textContent = `${ended} of ${counted(states.size, "step")} done · ${sentence(worded(shown.reason))}`;
  const progress = ({ action }) => {
    const state = states.get(action) ?? "waiting";
    return ["ready", "sent"].includes(state) ? "under-way" : state;
  };
  showLanes(at("lanes"), shown.lanes, progress);
  const first = at("lanes").querySelector(".under-way");
  if (first) at("steps").scrollLeft = first.offsetLeft - at("steps").clientWidth / 3;
}
