// What can be done with a service or a machine: its name, the command that does the same, and how the page does it.

import { applyTrial, ask, askEngine } from "./api.js";
import { restart } from "./restart.js";

const attribute = (node, name, value) =>
  ask("/v1/attribute", { change: { node, name, value, lifetime: "forever" } });

/** An operation that changes the configuration for a resource, with the trial's parameters. */
const operated = (operation) => ({
  trial: (resource, to) => ({ resource, operation, ...to }),
  make: (_, trial) => applyTrial(trial),
});

/** `lasting` is the effect that stays, and `undo` the operation that ends it. */
export const OPERATIONS = {
  stop: {
    ...operated("stop"), label: "Stop", risk: true, command: (name) => `lockstep resource disable ${name}`,
    lasting: (name) => `${name} is kept stopped`, undo: ["start", "Start it again"],
  },
  start: { ...operated("start"), label: "Start", command: (name) => `lockstep resource enable ${name}` },
  restart: { ...operated("restart"), label: "Restart", risk: true, make: restart, command: (name) => `lockstep resource restart ${name}` },
  move: {
    ...operated("move"), label: "Move", undo: ["clear", "Let the cluster choose again"],
    question: (name, { node }) => `Move ${name}${node ? ` to ${node}` : ""}?`,
    lasting: (name, { node, seconds }) =>
      `${name} ${node ? `prefers ${node}` : "is banned from its former machine"} ${seconds ? "for an hour" : "until that is cleared"}`,
    command: (name, { node, seconds }) => `lockstep resource move ${name}${node ? ` ${node}` : ""}${seconds ? " --lifetime 1h" : ""}`,
  },
  clear: { ...operated("clear"), label: "Let the cluster choose the machine for", command: (name) => `lockstep resource clear ${name}` },
  manage: { ...operated("manage"), label: "Manage", command: (name) => `lockstep resource manage ${name}` },
  cleanup: {
    label: "Clean up", command: (name) => `lockstep resource cleanup ${name}`,
    words: "Its failures are forgotten, and the cluster tries again, also where it has failed.",
    make: (resource) => ask("/v1/cleanup", { change: { resource } }),
  },
  standby: {
    label: "Put into standby", risk: true, command: (name) => `lockstep node standby ${name}`,
    question: (name) => `Put ${name} into standby?`, lasting: (name) => `${name} is in standby`, undo: ["online", "End standby"],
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
  off: { question: (node) => `What if ${node} failed?`, trial: (node) => ({ off: node }) },
};

/** What would happen: the cluster with the change, and without it. */
export async function tryOut(operation, target, to) {
  const { trial } = OPERATIONS[operation];
  if (!trial) return null;
  const change = trial(target, to);
  const [then, now, preview] = await Promise.all([askEngine("/v1/what-if", change), askEngine("/v1/what-if", {}), askEngine("/v1/preview", change)]);
  return { then, now, preview };
}
