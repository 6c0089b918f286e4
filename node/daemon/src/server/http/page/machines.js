// What runs where: services that do not run come first, then each machine with its services.

import { isDevice } from "./cluster.js";
import { at, made, showEach } from "./dom.js";
import { moving } from "./motion.js";
import { counted } from "./words.js";

/** With more services or machines than this, healthy machines are folded. */
const MANY_SERVICES = 150;
const MANY_MACHINES = 24;
/** How many services that are down are named before the rest is only counted. */
const MOST_NAMED = 60;

const CONDITIONS = { lost: "lost", unknown: "unknown", off: "off", pending: "joining", maintenance: "maintenance", standby: "standby", working: "" };

/** The states of services that run nowhere, the worst first. */
const ABSENT = { down: "Down", unknown: "Not running here", waiting: "Starting", stopped: "Not running", disabled: "Stopped on purpose" };

/** Machines that the user has unfolded or folded. */
const folded = new Map();

export function showMachines(services, machines) {
  const wanted = at("filter").value.trim().toLowerCase();
  const matches = (name) => name.toLowerCase().includes(wanted);
  const isMatch = ({ id, parents }) => matches(id) || parents.some((parent) => matches(parent.id));
  const isLarge = services.length > MANY_SERVICES || machines.length > MANY_MACHINES;
  const cards = machines.filter(({ name, services: there }) => matches(name) || there.some(isMatch)).map((machine) => {
    const there = matches(machine.name) ? machine.services : machine.services.filter(isMatch);
    const hasFailed = there.some(({ failed }) => failed);
    const isFolded = folded.get(machine.name) ?? (isLarge && !wanted && !hasFailed);
    const needsCare = hasFailed || machine.condition !== "working";
    return { ...machine, needsCare, services: there, isFolded: isFolded && there.length > 0, canFold: isLarge && there.length > 0 };
  });
  // Among many machines, those with a problem would be hard to find.
  if (isLarge) cards.sort((one, other) => other.needsCare - one.needsCare);
  const absent = services.filter((service) => isMatch(service) && !isDevice(service) && service.state in ABSENT);
  moving(at("places"), () => {
    showAbsent(absent);
    at("machines").classList.toggle("dense", isLarge);
    showEach(at("machines"), cards, card);
  });
  at("no-match").hidden = !wanted || cards.length > 0 || absent.length > 0;
  at("no-match").textContent = `No machine or service is called “${at("filter").value.trim()}”.`;
}

/** Services that run nowhere, by state. The problems above them have the reasons. */
function showAbsent(absent) {
  const groups = Object.keys(ABSENT).map((state) => ({ state, names: absent.filter((one) => one.state === state).map(({ id }) => id) }));
  showEach(at("absent"), groups.filter(({ names }) => names.length), ({ state, names }) => made("li", { className: `absent ${state}` },
    made("h3", {}, ABSENT[state]),
    made("ul", { className: "services" }, ...names.slice(0, MOST_NAMED).map((name) =>
      made("li", {}, made("button", { type: "button", className: "service", data: { resource: name } }, name))),
    names.length > MOST_NAMED ? made("li", { className: "quiet" }, `and ${names.length - MOST_NAMED} more`) : null)));
}

/** A fence device, as a mark on the machine that watches it. */
const mark = ({ id, failed }) => made("button",
  { type: "button", className: `label device${failed ? " failed" : ""}`, data: { resource: id } }, `watches device ${id}`);

const usage = ({ name, total, used }) => `${used} of ${total} ${name}`;

function card({ name, condition, capacities = [], services: all, isFolded, canFold }) {
  const services = all.filter((one) => !isDevice(one));
  const head = made("h3", {},
    made("button", { type: "button", className: "name", data: { node: name } }, name),
    CONDITIONS[condition] ? made("span", { className: "condition" }, CONDITIONS[condition]) : null,
    isFolded ? null : all.filter(isDevice).map(mark),
    canFold ? made("button", { type: "button", className: "fold", ariaExpanded: String(!isFolded), data: { fold: name } },
      counted(services.length, "service")) : null);
  const inside = isFolded ? dots(services) : made("ul", { className: "services" }, ...units(services));
  const empty = services.length ? null : made("p", { className: "quiet" }, condition === "unknown" ? "what it runs is not known here" : "runs nothing");
  const load = capacities.length ? made("p", { className: "quiet" }, capacities.map(usage).join(", ")) : null;
  return made("li", { className: `machine ${condition}${canFold && !isFolded ? " unfolded" : ""}` }, head, load, empty ?? inside);
}

/** One small square for each service. */
const dots = (services) => made("p", { className: "dots", ariaHidden: "true" },
  ...services.map(({ failed, role }) => made("i", { className: failed ? "failed" : role })));

/** Services one by one, and members of a group together. */
function units(services) {
  const found = [];
  const groups = new Map();
  for (const service of services) {
    const group = service.parents.find(({ kind }) => kind === "group");
    if (!group) {
      found.push(made("li", {}, chip(service)));
      continue;
    }
    if (!groups.has(group.id)) {
      const list = made("ul", {});
      const label = made("button", { type: "button", className: "label", title: "group", data: { resource: group.id } }, group.id);
      groups.set(group.id, list);
      found.push(made("li", { className: "group" }, label, list));
    }
    groups.get(group.id).append(made("li", {}, chip(service)));
  }
  return found;
}

function chip({ id, agent, role, failed, unmanaged, parents }) {
  const clone = parents.find(({ kind }) => kind !== "group");
  const notes = [role === "promoted" && "promoted", failed && "failed", unmanaged && "unmanaged"].filter(Boolean);
  const title = [agent, clone && `instance of ${clone.kind} ${clone.id}`].filter(Boolean).join(", ");
  return made("button", { type: "button", title, className: ["service", clone ? "clone" : "", ...notes].join(" "), data: { resource: id } },
    id, notes.length ? made("small", {}, notes.join(", ")) : null);
}

/** Folds or unfolds a machine. */
export function fold(name, isFolded) {
  folded.set(name, isFolded);
}
