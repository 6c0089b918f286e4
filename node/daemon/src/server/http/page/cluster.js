// What the page shows of a cluster, made from the controller's status.

import { listed } from "./words.js";

/** Whether a resource is active somewhere. */
export const runs = ({ active }) => active.some(({ role }) => role !== "stopped");

/**
 * `running`, `failed`, `down`, `disabled` (an operator wants that), `waiting` for its start, `stopped` (nothing is done
 * about it, for example in maintenance mode), or `unknown` without a quorum.
 */
function stateOf(resource, { no_quorum: isLost, ...status }) {
  if (resource.down) return "down";
  if (resource.active.some(({ failed }) => failed)) return "failed";
  if (runs(resource)) return "running";
  if (isLost) return "unknown";
  if (resource.disabled || resource.unmanaged) return "disabled";
  return isBusy(status) ? "waiting" : "stopped";
}

/** All services, with their state and the groups or clones around them. */
export const servicesOf = (status) =>
  status.resources.map((resource) => ({ parents: [], ...resource, state: stateOf(resource, status) }));

/** The state of a machine in one word. */
export function conditionOf({ online, states = [] }) {
  if (states.includes("unknown")) return "unknown";
  if (states.includes("unclean")) return "lost";
  if (!online) return "off";
  return ["pending", "maintenance", "standby"].find((state) => states.includes(state)) ?? "working";
}

/** All machines, each with the services that are active on it. */
export function machinesOf(status, services) {
  const machines = new Map([...status.nodes, ...(status.remote_nodes ?? [])].map((node) =>
    [node.name, { name: node.name, condition: conditionOf(node), capacities: node.capacities, services: [] }]));
  for (const { id, agent, parents, unmanaged, active } of services) {
    for (const { node, role, failed } of active) {
      if (role === "stopped" && !failed) continue;
      if (!machines.has(node)) machines.set(node, { name: node, condition: "off", services: [] });
      machines.get(node).services.push({ id, agent, parents, role, failed, unmanaged });
    }
  }
  return [...machines.values()];
}

/** Whether actions of a plan are under way, or a plan is due. */
export const isBusy = ({ plan, wanted }) => plan?.state === "running" || Boolean(wanted);

/** The resources with a name: one service, or all members of a group or clone. */
export const membersOf = (services, name) =>
  services.filter(({ id, parents }) => id === name || parents.some((parent) => parent.id === name));

/** Where resources run: `n1 as primary; n2 and n3`. `lost` has the machines that are lost. */
export function placeOf(resources, lost = []) {
  const active = resources.flatMap((resource) => resource.active);
  const on = (wanted) => {
    const nodes = [...new Set(active.filter(({ role }) => role === wanted).map(({ node }) => node))];
    return listed(nodes.map((node) => (lost.includes(node) ? `${node} (lost)` : node)), 12);
  };
  const [primary, others] = [on("promoted"), on("started")];
  return primary ? `${primary} as primary${others && `; ${others}`}` : others;
}

export const isDevice = ({ agent }) => agent.startsWith("stonith:");
