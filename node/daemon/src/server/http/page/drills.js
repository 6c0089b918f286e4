// "What if": a matrix of failures and services, and the steps of one drill.

import { ask, askEngine } from "./api.js";
import { at, made, show, showEach } from "./dom.js";
import { showLanes } from "./plan.js";
import { counted, sentence } from "./words.js";

/** Upper bounds on the matrix. The worst rows and columns are shown, and the filter finds the others. */
const MOST_SERVICES = 25;
const MOST_FAILURES = 32;
/** Outages from this length on are coloured as slow, in milliseconds. */
const SLOW_MS = 30_000;

let drills = [];
/** The state for which `drills` were read. */
let readFor = null;

/** `0.4 s`, `41 s`, `12 min` */
function duration(ms) {
  if (ms >= 600_000) return `${Math.floor(ms / 60_000)} min`;
  return `${ms < 9_950 ? Math.max(1, Math.round(ms / 100)) / 10 : Math.round(ms / 1000)} s`;
}

/** Reads the results if the controller has new ones. A user who may not read them sees only the summary. */
export async function readDrills({ reserve, plan }) {
  const state = JSON.stringify([reserve, plan?.transition]);
  if (!reserve || state === readFor) return;
  try {
    const { current, outdated } = await ask("/v1/drills?brief=true");
    [drills, readFor] = [[...current, ...outdated], state];
  } catch (error) {
    [drills, readFor] = [[], error.code === 403 ? state : null];
  }
}

/** What a drill does to each service that it affects, the worst with the highest weight. */
function outcomesOf({ lost, interrupted }) {
  const down = lost.map(({ service, why, expendable }) =>
    [service, { is: expendable ? "accepted" : "lost", text: "down", weight: Number.MAX_SAFE_INTEGER, words: `${service} stays down: ${why}` }]);
  const back = interrupted.map(({ service, node, back_after_ms: ms, phases }) => {
    const parts = phases.map((phase) => `${duration(phase.ms)} to ${phase.task}${phase.guessed ? " (a guess)" : ""}`);
    const words = `${service} is back on ${node} after about ${duration(ms)}: ${parts.join(", ")}`;
    return [service, { is: ms < SLOW_MS ? "quick" : "slow", text: duration(ms), weight: ms, words }];
  });
  return new Map([...down, ...back]);
}

/** Those that the filter finds, or all if it finds none; of too many, the worst, in their order. */
function chosen(all, most) {
  const wanted = at("filter").value.trim().toLowerCase();
  const found = all.filter(({ name }) => name.toLowerCase().includes(wanted));
  const worst = new Set((found.length ? found : all).toSorted((one, other) => other.weight - one.weight).slice(0, most));
  return all.filter((one) => worst.has(one));
}

export function showDrills({ reserve }) {
  at("what-if").hidden = !reserve;
  if (!reserve) return;
  at("reserve").textContent = reserve.outdated ? "Checking the latest change …" : `The cluster ${reserve.text}.`;
  const weights = new Map();
  const failures = drills.map((drill) => {
    const column = { name: drill.what, event: drill.event, outcomes: outcomesOf(drill), weight: 0 };
    for (const [service, { weight }] of column.outcomes) {
      weights.set(service, Math.max(weights.get(service) ?? 0, weight));
      column.weight = Math.max(column.weight, weight);
    }
    return column;
  });
  const columns = chosen(failures, MOST_FAILURES);
  const rows = chosen([...weights].map(([name, weight]) => ({ name, weight })), MOST_SERVICES);
  at("matrix").hidden = !rows.length;
  show(at("failures"), [made("td"), ...columns.map(({ name, event }) =>
    made("th", { scope: "col" }, made("button", { type: "button", data: { drill: name } }, event)))]);
  const cellsOf = (service) => columns.map(({ name, outcomes }) => ({ drill: name, ...outcomes.get(service) }));
  showEach(at("outcomes"), rows.map(({ name }) => ({ name, cells: cellsOf(name) })), ({ name, cells }) =>
    made("tr", {}, made("th", { scope: "row" }, name), ...cells.map(({ drill, is, text, words }) => made("td", {},
      is ? made("button", { type: "button", className: is, title: words, data: { drill } }, text) : "runs"))));
  const omitted = [[weights.size - rows.length, "affected service"], [failures.length - columns.length, "failure"]]
    .filter(([count]) => count).map(([count, what]) => counted(count, what));
  at("omitted").textContent = omitted.length ? `Not shown: ${omitted.join(" and ")}. The filter finds them.` : "";
}

/** Steps by machine. A new column begins with the first step that follows one of the present column. */
function lanesByTime(steps) {
  const columns = [];
  for (const step of steps.toSorted((one, other) => one.begins_ms - other.begins_ms)) {
    if (columns.at(-1)?.every(({ ends_ms: end }) => end > step.begins_ms)) columns.at(-1).push(step);
    else columns.push([step]);
  }
  return [...new Set(steps.map(({ node }) => node))].map((node) =>
    ({ node, steps: columns.map((column) => column.filter((step) => step.node === node)) }));
}

/** Shows a drill in the panel. `isWanted` tells whether the panel still shows it. */
export async function showDrill(what, isWanted) {
  at("fact").textContent = "This is a prediction. Nothing is changed.";
  const drill = await askEngine("/v1/drill", { what }).catch((error) => ({ problem: error.message }));
  if (!isWanted()) return;
  if (drill.problem) return void (at("reasons").textContent = sentence(drill.problem));
  const { event, steps = [], assumptions = [] } = drill;
  at("subject").textContent = `If ${event}`;
  at("predicted").hidden = !steps.length;
  showLanes(at("drill-lanes"), lanesByTime(steps), ({ failed }) => (failed ? "failed" : "waiting"));
  const lines = [...outcomesOf(drill).values()].map(({ words }) => words);
  at("reasons").textContent = [...lines, ...assumptions.map((text) => `This assumes that ${text}.`)].join("\n") || "No service is interrupted.";
}
