// All services as a table, for clusters whose machines are folded.

import { isDevice, placeOf } from "./cluster.js";
import { at, made, showEach } from "./dom.js";
import { counted } from "./words.js";

/** Upper bound on the rows. The filter finds the others. */
const MOST_ROWS = 500;

/** The states in words, the worst first. */
const STATES = {
  down: "down", failed: "failed", unknown: "unknown", waiting: "starting", stopped: "not running", disabled: "stopped on purpose", running: "running",
};
const RANKS = Object.keys(STATES);

export function showTable(services, machines) {
  if (!at("all-services").open) return;
  const wanted = at("filter").value.trim().toLowerCase();
  const isMatch = ({ id, parents, active }) =>
    [id, ...parents.map((parent) => parent.id), ...active.map(({ node }) => node)].some((name) => name.toLowerCase().includes(wanted));
  const lost = machines.filter(({ condition }) => condition === "lost").map(({ name }) => name);
  const found = services.filter((service) => !isDevice(service) && isMatch(service))
    .toSorted((one, other) => RANKS.indexOf(one.state) - RANKS.indexOf(other.state));
  const rows = found.slice(0, MOST_ROWS).map((service) => ({ ...service, place: placeOf([service], lost) }));
  showEach(at("rows"), rows, ({ id, state, unmanaged, place, parents, agent }) => made("tr", { className: state },
    made("th", { scope: "row" }, made("button", { type: "button", data: { resource: id } }, id)),
    made("td", {}, STATES[state], unmanaged ? ", unmanaged" : ""),
    made("td", {}, place),
    made("td", {}, parents.map((parent) => parent.id).join(" › ")),
    made("td", { className: "quiet" }, agent)));
  const omitted = found.length - rows.length;
  at("more-rows").textContent = omitted ? `Not shown: ${counted(omitted, "service")}. The filter finds them.` : "";
}
