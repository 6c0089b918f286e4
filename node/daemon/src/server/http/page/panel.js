// The panel about one service, machine, plan or drill. Its address can be sent to others: #resource=web, #node=n1,
// #plan=7, #drill=n2.

import { ask, askEngine } from "./api.js";
import { conditionOf, membersOf, placeOf, runs } from "./cluster.js";
import { confirm, forget } from "./confirm.js";
import { showDetails, showReasons } from "./details.js";
import { at, made, show } from "./dom.js";
import { showDrill } from "./drills.js";
import { OPERATIONS } from "./operations.js";
import { showPast } from "./past.js";
import { clock, described, listed, parsed, worded } from "./words.js";

const ROLLING = "Rolling restart";
/** How many failures of a service are shown. */
const FAILURES = 5;

/** What the panel is about. */
let subject = { kind: null, name: null };
/** The cluster as it was shown last. */
let known = { services: [], nodes: [], version: null };

/** Keeps what the panel shows up to date. Explanations are read again when `version` changes. */
export function refresh(services, nodes, version) {
  known = { services, nodes, version };
  const mine = subject;
  const { kind, name } = mine;
  if (kind === "resource") describeService(name);
  if (kind === "node") describeMachine(name);
  if (!["resource", "node"].includes(kind) || mine.version === version) return;
  mine.version = version;
  const isWanted = () => subject === mine && mine.version === version;
  explain(kind, name, isWanted);
  showDetails(kind, name, isWanted);
  if (kind === "resource") showFailure(name, isWanted);
}

/** The address of a panel. */
export const addressOf = (kind, name) => `#${new URLSearchParams({ [kind]: name })}`;

/** Shows what the address asks for. */
export function follow() {
  const [[kind, name] = []] = [...new URLSearchParams(location.hash.slice(1))];
  if (!["resource", "node", "plan", "drill"].includes(kind)) {
    if (at("panel").open) at("panel").close();
    return;
  }
  open(kind, name);
}

function open(kind, name) {
  subject = { kind, name };
  forget();
  for (const part of ["operations", "details", "failure", "changed", "done", "predicted", "scores"]) at(part).hidden = true;
  at("subject").textContent = name;
  at("fact").textContent = "";
  at("why").hidden = kind === "other";
  at("reasons").textContent = "…";
  show(at("buttons"), []);
  if (!at("panel").open) at("panel").showModal();
  const mine = subject;
  const isWanted = () => subject === mine;
  if (kind === "plan") return void showPast(Number(name), isWanted);
  if (kind === "drill") return void showDrill(name, isWanted);
  refresh(known.services, known.nodes, known.version);
}

/** Opens the question about an operation, beside what it is about. */
export function operate({ operation, target, to }) {
  const kind = ["standby", "online", "ready"].includes(operation) ? "node" : "resource";
  const title = { unset: target, revert: "Undo", cancel: ROLLING }[operation];
  if (title) open("other", title);
  else {
    history.pushState(null, "", addressOf(kind, target));
    follow();
  }
  confirm(operation, target, to);
}

/** Opens the panel about rolling restarts. */
export function offerRestart() {
  open("other", ROLLING);
  at("fact").textContent = "Each machine is emptied once it can be spared. The next one follows when it is back.";
  at("move").hidden = true;
  offer([["roll"], ["reboot"]]);
}

async function explain(kind, name, isWanted) {
  const told = await askEngine("/v1/explain", { [kind]: name }).catch((error) => ({ text: error.message }));
  if (isWanted()) showReasons(told.text);
}

/** The latest failures of a resource or its members, with what the agents said, as in `lockstep resource log`. */
async function showFailure(name, isWanted) {
  const { failures } = await ask("/v1/failures").catch(() => ({ failures: [] }));
  const names = [name, ...membersOf(known.services, name).map(({ id }) => id)];
  const [latest, ...earlier] = failures.filter(({ key }) => names.includes(parsed(key).resource)).slice(-FAILURES).reverse();
  if (!isWanted() || !latest) return;
  const title = ({ at: seconds, key, node }) => `${clock(seconds)}: could not ${described(key)} on ${node}`;
  const said = ({ output, text }) => output || worded(text).replace(" now says", " said");
  at("failure").hidden = false;
  at("failed").textContent = title(latest);
  at("output").textContent = [said(latest), ...earlier.map((one) => `${title(one)}\n${said(one)}`)].map((text) => text.trimEnd()).join("\n\n");
}

/** Buttons for operations. Only changes are made to them, so the focus stays. */
function offer(operations) {
  at("operations").hidden = false;
  show(at("buttons"), operations.map(([operation, text]) =>
    made("button", { type: "button", data: { operation } }, text ?? OPERATIONS[operation].label)));
}

function describeService(name) {
  const members = membersOf(known.services, name);
  const [first] = members;
  if (!first) {
    at("fact").textContent = known.services.length ? "There is no service with this name." : "…";
    at("operations").hidden = true;
    return;
  }
  const nodes = [...new Set(members.flatMap(({ active }) => active).filter(({ role }) => role !== "stopped").map(({ node }) => node))];
  const around = first.parents.filter(({ id }) => id !== name).map(({ id, kind }) => `${kind} ${id}`);
  const whole = first.id === name ? first.agent : `${first.parents.find(({ id }) => id === name).kind} of ${listed(members.map(({ id }) => id), 12)}`;
  const lost = known.nodes.filter((node) => conditionOf(node) === "lost").map((node) => node.name);
  const place = nodes.length ? `Runs on ${placeOf(members, lost)}` : members.every(({ state }) => state === "disabled") ? "Stopped on purpose" : "Does not run";
  at("fact").textContent = [place, whole, around.length ? `part of ${listed(around)}` : ""].filter(Boolean).join(" · ");
  const isStopped = members.some(({ disabled }) => disabled);
  const isRunning = members.some(runs);
  // A clone runs everywhere at once, unless one of its instances is promoted.
  const isClone = first.parents.some(({ kind }) => kind === "clone");
  const canMove = isRunning && (!isClone || members.some(({ active }) => active.some(({ role }) => role === "promoted")));
  offer([isStopped ? ["start"] : ["stop"], ...(isRunning ? [["restart"]] : []), ["cleanup"],
    ...(members.some(({ unmanaged }) => unmanaged) ? [["manage"]] : [])]);
  at("move").hidden = !canMove;
  at("scores").hidden = false;
  const names = known.nodes.map((node) => node.name);
  show(at("to"), [made("option", { value: "" }, "another machine"), ...names.filter((node) => !nodes.includes(node) || isClone).map((node) => made("option", {}, node))]);
  show(at("place"), names.map((node) => made("option", {}, node)));
}

function describeMachine(name) {
  const node = known.nodes.find((one) => one.name === name);
  const condition = node && conditionOf(node);
  const words = {
    working: "Runs services", standby: "In standby: it runs no services", maintenance: "In maintenance: its services are left alone",
    pending: "Joining", off: "Off", unknown: "Unknown, without a quorum", lost: "Lost: it has to be fenced before its services start elsewhere",
  };
  at("fact").textContent = words[condition] ?? (known.nodes.length ? "There is no machine with this name." : "…");
  at("move").hidden = true;
  if (node) offer([[condition === "standby" ? "online" : "standby", condition === "standby" ? "End standby" : "Put into standby"],
    node.states?.includes("maintenance") ? ["ready", "End maintenance"] : ["maintenance"], ...(node.online ? [["off", "What if it failed?"]] : [])]);
}

at("panel").addEventListener("click", ({ target }) => {
  const { operation } = target.dataset;
  if (operation) confirm(operation, subject.name);
});
at("move").addEventListener("submit", (event) => {
  event.preventDefault();
  const [node, seconds] = [at("to").value, at("how-long").value];
  confirm("move", subject.name, { ...(node && { node }), ...(seconds && { seconds }) });
});
at("placed").addEventListener("submit", (event) => {
  event.preventDefault();
  confirm("score", subject.name, { node: at("place").value, score: at("score").value.trim() });
});
at("stuck").addEventListener("submit", (event) => {
  event.preventDefault();
  confirm("stickiness", subject.name, at("stickiness").value.trim());
});
at("panel").addEventListener("close", () => {
  // The event comes later, and the panel may be open for something else by then.
  if (at("panel").open) return;
  subject = { kind: null, name: null };
  forget();
  if (location.hash) history.pushState(null, "", location.pathname);
});
// A click beside the panel closes it.
at("panel").addEventListener("click", ({ target }) => target === at("panel") && at("panel").close());
addEventListener("hashchange", follow);
addEventListener("popstate", follow);
