// What can be done with a service or a machine: its name, the command that does the same, and how the page does it.

import { applyTrial, ask, askEngine } from "./api.js";
import { consequences, turns } from "./preview.js";
import { restart } from "./restart.js";

/** An operation that puts a machine into a state. The trial names the attributes that have to change. */
const switched = (state) => ({
  trial: (node) => ({ [state]: node }),
  command: (node) => `lockstep node ${state} ${node}`,
  make: async (_, { attributes, force }) => {
    for (const change of attributes) await ask(`/v1/attribute?force=${force}`, { change });
  },
});

/** A rolling restart. */
const rolled = (reboot) => ({
  risk: true, command: () => `lockstep cluster restart${reboot ? " --reboot" : ""}`,
  lasting: () => "the cluster takes one machine after the other, even if this page is closed",
  lines: async () => turns(await askEngine("/v1/restart/preview", {})),
  make: () => ask("/v1/restart", { change: { reboot } }),
});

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
      `${name} prefers ${node ?? "its new machine"} ${seconds ? "for an hour" : "until that is cleared"}`,
    command: (name, { node, seconds }) => `lockstep resource move ${name}${node ? ` ${node}` : ""}${seconds ? " --lifetime 1h" : ""}`,
  },
  clear: { ...operated("clear"), label: "Let the cluster choose the machine for", command: (name) => `lockstep resource clear ${name}` },
  manage: { ...operated("manage"), label: "Manage", command: (name) => `lockstep resource manage ${name}` },
  cleanup: {
    ...operated("cleanup"), label: "Clean up", command: (name) => `lockstep resource cleanup ${name}`,
    lasting: (name) => `the failures of ${name} are forgotten, and the cluster tries again`,
    make: (resource, { force }) => ask(`/v1/cleanup?force=${force}`, { change: { resource } }),
  },
  standby: {
    ...switched("standby"), label: "Put into standby", risk: true, undo: ["online", "End standby"],
    question: (name) => `Put ${name} into standby?`, lasting: (name) => `${name} is in standby`,
  },
  online: { ...switched("online"), label: "End standby of" },
  maintenance: {
    ...switched("maintenance"), label: "Put into maintenance", risk: true, undo: ["ready", "End maintenance"],
    question: (name) => `Put ${name} into maintenance?`, lasting: (name) => `nothing is started, stopped or watched on ${name}`,
  },
  ready: { ...switched("ready"), label: "End maintenance of" },
  revert: {
    label: "Undo", risk: true, question: (_, { text }) => `Undo “${text}”?`, command: (version) => `lockstep config revert ${version}`,
    trial: (revert) => ({ revert }), make: (_, trial) => applyTrial(trial),
  },
  roll: { ...rolled(false), label: "Restart Lockstep everywhere", question: () => "Restart Lockstep on all machines, one after the other?" },
  reboot: { ...rolled(true), label: "Reboot all machines", question: () => "Reboot all machines, one after the other?" },
  cancel: {
    label: "Give it up", question: () => "Give up the rolling restart?", command: () => "lockstep cluster restart --cancel",
    lasting: () => "no further machine is restarted. A machine in standby stays so until you end that",
    lines: () => [], make: () => ask("/v1/restart", { change: { cancel: true } }),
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

/** What would happen, as `lines` of a list, and the cluster `then`. That needs `force` if it causes a fencing. */
export async function tryOut(operation, target, to) {
  const { trial, lines, make } = OPERATIONS[operation];
  if (!trial) return { lines: await lines() };
  const change = trial(target, to);
  const [then, now, preview] = await Promise.all([askEngine("/v1/what-if", change), askEngine("/v1/what-if", {}), askEngine("/v1/preview", change)]);
  const fenced = (make && preview.caused_fencings) || [];
  return { then: { ...then, force: fenced.length > 0 }, lines: consequences({ then, now, preview, fenced }, operation === "restart") };
}
