// A plan as a table: a row for each machine, and from left to right what happens one after the other.

import { made, showEach } from "./dom.js";
import { counted, described, parsed, verb } from "./words.js";

/** As many actions of one kind are shown one by one; more are counted. */
const MOST_ALIKE = 3;

/** Whether an action changes something for users, or has failed. */
const isStep = ({ key, is_point: isPoint, progress }) =>
  !isPoint && (progress === "failed" || !/notify|monitor|cancel/.test(parsed(key).task));

/** The steps among the actions of a plan. The stop that ends a live migration does not stop the service. */
export function stepsOf(actions) {
  const place = ({ key, node }) => `${parsed(key).resource} ${node}`;
  const sources = new Set(actions.filter(({ key }) => parsed(key).task === "migrate_to").map(place));
  const endsMigration = (action) => parsed(action.key).task === "stop" && action.progress !== "failed" && sources.has(place(action));
  return actions.filter((action) => isStep(action) && !endsMigration(action));
}

/** The column of each action, to the right of everything that it waits for. Only steps take room. */
function columnsOf(actions) {
  const columns = new Map(actions.map(({ action }) => [action, 0]));
  const followers = new Map(actions.map(({ action }) => [action, []]));
  const missing = new Map();
  for (const { action, after } of actions) {
    const inputs = after.filter((number) => followers.has(number));
    missing.set(action, inputs.length);
    for (const input of inputs) followers.get(input).push(action);
  }
  const steps = new Set(stepsOf(actions).map(({ action }) => action));
  const ready = [...missing].filter(([, count]) => !count).map(([action]) => action);
  for (const action of ready) {
    const next = columns.get(action) + (steps.has(action) ? 1 : 0);
    for (const follower of followers.get(action)) {
      columns.set(follower, Math.max(columns.get(follower), next));
      missing.set(follower, missing.get(follower) - 1);
      if (!missing.get(follower)) ready.push(follower);
    }
  }
  return columns;
}

/** The steps of a plan: for each machine a list of columns, and in each column the actions that begin together. */
export function lanesOf({ actions }) {
  const columns = columnsOf(actions);
  const real = stepsOf(actions);
  const used = [...new Set(real.map(({ action }) => columns.get(action)))].sort((one, other) => one - other);
  const lanes = new Map();
  for (const action of real) {
    const node = action.node ?? "cluster";
    if (!lanes.has(node)) lanes.set(node, used.map(() => []));
    lanes.get(node)[used.indexOf(columns.get(action.action))].push(action);
  }
  return [...lanes].sort(([one], [other]) => one.localeCompare(other, "en", { numeric: true }))
    .map(([node, steps]) => ({ node, steps }));
}

/** Shows the lanes in a table. `progress` tells how far an action is: `waiting`, `under-way`, `done` or `failed`. */
export function showLanes(table, lanes, progress) {
  const rows = lanes.map(({ node, steps }) => ({ node, steps: steps.map((actions) => boxes(actions, progress)) }));
  showEach(table, rows, ({ node, steps }) => made("tr", {}, made("th", { scope: "row" }, node),
    ...steps.map((found) => made("td", {}, ...found.map(({ text, title, is }) =>
      made("span", { className: `step ${is}`, title: `${title}: ${is.replace("-", " ")}` }, text))))));
}

/** What is written for actions that begin together: many of one kind are counted. */
function boxes(actions, progress) {
  const kinds = new Map();
  for (const action of actions) {
    const kind = verb(parsed(action.key));
    kinds.set(kind, [...(kinds.get(kind) ?? []), action]);
  }
  return [...kinds].flatMap(([kind, alike]) => {
    const words = alike.map(({ key }) => described(key));
    const states = alike.map(progress);
    if (alike.length <= MOST_ALIKE) return words.map((text, index) => ({ text, title: text, is: states[index] }));
    const is = ["failed", "under-way", "waiting"].find((state) => states.includes(state)) ?? "done";
    return [{ text: `${kind} ${counted(alike.length, "service")}`, title: words.join(", "), is }];
  });
}
