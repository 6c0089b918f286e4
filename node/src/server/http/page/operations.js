// What can be done with a service or a machine: its name, the command that does the same, and how the page does it.

import { applyTrial, ask, askEngine } from "./api.js";
import { restart } from "./restart.js";

const attribute = (node, name, value) =>
  ask("/v1/attribute", { change: { node, name, value, lifetime: "forever" } });

/** An operation that changes the configuration for a resource, with the trial's parameters. */
const operated = (operation) => ({
  trial: (resource, to) => ({ resource, operation, ...(to ? { node: to } : {}) }),
  make: (_, trial) => applyTrial(trial),
});

export const OPERATIONS = {
  stop: { ...operated("stop"), label: "Stop", risk: true, command: (name) => `lockstep resource disable ${name}` },
  start: { ...operated("start"), label: "Start", command: (name) => `lockstep resource enable ${name}` },
  restart: { ...operated("restart"), label: "Restart", risk: true, make: restart, command: (name) => `lockstep resource restart ${name}` },
  move: { ...operated("move"), label: "Move", command: (name, to) => `lockstep resource move ${name}${to ? ` ${to}` : ""}` },
  clear: { ...operated("clear"), label: "Let the cluster choose the machine for", command: (name) => `lockstep resource clear ${name}` },
  manage: { ...operated("manage"), label: "Manage", command: (name) => `lockstep resource manage ${name}` },
  cleanup: {
    label: "Clean up", command: (name) => `lockstep resource cleanup ${name}`,
    words: "Its failures are forgotten, and the cluster tries again, also where it has failed.",
    make: (resource) => ask("/v1/cleanup", { change: { resource } }),
  },
  standby: {
    label: "Put into standby", risk: true, command: (name) => `lockstep node standby ${name}`,
    trial: (node) => ({ standby: node }), make: (node) => attribute(node, "standby", "on"),
  },
  online: {
    label: "End standby of", command: (name) => `lockstep node online ${name}`,
    trial: (node) => ({ online: node }), make: (node) => attribute(node, "standby", null),
  },
  ready: {
    label: "End maintenance of", command: (name) => `lockstep node ready ${name}`,
    words: "The cluster manages its services again.", make: (node) => attribute(node, "maintenance", null),
  },
  unset: {
    label: "Reset option", command: (name) => `lockstep option unset ${name}`,
    trial: (unset) => ({ unset }), make: (_, trial) => applyTrial(trial),
  },
  score: {
    label: "Apply", question: (resource, { node, score }) => `A score of ${score} for ${resource} on ${node}?`,
    trial: (resource, { node, score }) => ({ resource, node, score }), make: (_, trial) => applyTrial(trial),
    command: (resource, { node, score }) => `lockstep constraint location ${resource} ${node} --score ${score}`,
  },
  stickiness: {
    label: "Apply", question: (resource, stickiness) => `A stickiness of ${stickiness} for ${resource}?`,
    trial: (resource, stickiness) => ({ resource, stickiness }), make: (_, trial) => applyTrial(trial),
  },
  off: { label: "What if this machine failed:", trial: (node) => ({ off: node }) },
};

/** What would happen: the cluster with the change, and without it. */
export async function tryOut(operation, target, to) {
  const { trial } = OPERATIONS[operation];
  if (!trial) return null;
  const [then, now] = await Promise.all([askEngine("/v1/what-if", trial(target, to)), askEngine("/v1/what-if", {})]);
  return { then, now };
}
