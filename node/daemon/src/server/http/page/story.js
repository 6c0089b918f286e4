// Turns the events of a cluster into a history for people: failures, moves, fencing, and who changed what.

import { described, listed, parsed } from "./words.js";

/** Kinds of events that matter to everybody, with their severity. */
const TOLD = {
  node_up: "good", node_lost: "bad", switched_off: "bad", diverged: "bad", not_planned: "bad",
  fencing_requested: "change", fencings_forgotten: "change", held: "change", admitted: "change",
  confirmed_fenced: "change", ticket: "change", cleaned: "change", configured: "change", attribute: "change",
};

/** The history, built from events in their order. */
export class Story {
  /** The entries, the oldest first. */
  entries = [];
  /** When the latest plan ended, in seconds since 1970. */
  idleSince = null;
  /** The machines of each service, as far as events told. */
  #places = new Map();
  /** For each service, a machine that was lost while it ran there. */
  #lost = new Map();
  /** What the plans under way have done: services that stopped and started. */
  #plans = new Map();
  /** Entries about changes, by their index. */
  #changes = new Map();

  add(event) {
    const { kind, transition } = event;
    if (kind === "done" || kind === "observed") this.#operation(event);
    else if (kind === "signed") this.#signed(event);
    else if (kind === "completed" || kind === "aborted") {
      this.idleSince = event.at;
      this.#moved(event);
    } else if (kind === "planned") {
      // This plan begins where the last one ended: also after a plan without any end.
      for (const earlier of this.#plans.keys()) if (earlier < transition) this.#moved({ at: event.at, transition: earlier });
      for (const change of this.#changes.values()) change.plan ??= transition;
    } else if (TOLD[kind]) this.#told(event);
    if (kind !== "node_lost") return;
    for (const [resource, nodes] of this.#places) if (nodes.delete(event.node)) this.#lost.set(resource, event.node);
  }

  #push(entry) {
    const last = this.entries.at(-1);
    if (last && last.text === entry.text && last.is === entry.is) Object.assign(last, { at: entry.at, count: (last.count ?? 1) + 1 });
    else this.entries.push(entry);
  }

  #operation({ at, kind, key, result, node, transition, code, expected }) {
    if (!key) return;
    const { task, resource, every } = parsed(key);
    const isProbe = task === "monitor" && !every;
    const isFailure = kind === "done" ? expected === false : ![0, 8, 190, 191].includes(code);
    if (isFailure && task !== "fence" && !(isProbe && kind === "done" && [0, 7, 8].includes(code))) {
      const what = task === "monitor" ? "failed" : `could not ${described(key).replace(` ${resource}`, "")}`;
      this.#push({ at, is: "bad", plan: transition, text: `${resource} ${what} on ${node}: ${result}` });
      return;
    }
    if (kind !== "done") return;
    const plan = this.#plans.get(transition) ?? { stopped: new Map(), started: new Map() };
    this.#plans.set(transition, plan);
    const note = (nodes) => nodes.set(resource, [...(nodes.get(resource) ?? []), node]);
    if (task === "stop" || task === "migrate_to") note(plan.stopped);
    if (task === "start" || task === "migrate_from") note(plan.started);
  }

  /** Tells where services went when a plan has ended. */
  #moved({ at, transition }) {
    const { stopped, started } = this.#plans.get(transition) ?? {};
    this.#plans.delete(transition);
    if (!started) return;
    const told = new Map();
    const tell = (text, resource) => told.set(text, [...(told.get(text) ?? []), resource]);
    // A clone has several machines, so a start is only a move if the service has left another one.
    for (const resource of new Set([...started.keys(), ...stopped.keys()])) {
      const [began, ended] = [started, stopped].map((nodes) => [...new Set(nodes.get(resource))]);
      const again = began.filter((node) => ended.includes(node));
      const [to, from] = [began, ended].map((nodes) => nodes.filter((node) => !again.includes(node)));
      const lost = to.length && this.#lost.get(resource);
      if (lost && !from.length && !to.includes(lost)) from.push(lost);
      if (to.length) this.#lost.delete(resource);
      if (again.length) tell(`restarted on ${listed(again)}`, resource);
      if (to.length && from.length) tell(`moved from ${listed(from)} to ${listed(to)}`, resource);
      else if (to.length) tell(`started on ${listed(to)}`, resource);
      else if (from.length) tell(`stopped on ${listed(from)}`, resource);
      const stayed = [...(this.#places.get(resource) ?? [])].filter((node) => !ended.includes(node));
      this.#places.set(resource, new Set([...stayed, ...began]));
    }
    for (const [text, resources] of told) {
      const is = text.startsWith("moved") ? "move" : "good";
      this.#push({ at, is, plan: transition, text: `${listed(resources)} ${text}` });
    }
  }

  #told({ index, at, kind, text: words, resource }) {
    const text = words.replace(/^attribute terminate of (\S+) is now true$/, "asked to fence $1");
    const entry = { index, at, is: TOLD[kind], kind, text };
    if (entry.is === "change") {
      // A change of an attribute is a change of the configuration, too. Agents set attributes all the time.
      const known = this.#changes.get(index);
      if (kind === "cleaned") {
        // One cleanup has an event for each resource and node.
        const cleaned = [...new Set([...(known?.cleaned ?? []), resource])];
        Object.assign(known ?? entry, { cleaned, text: `cleaned up ${listed(cleaned)}` });
        if (known) return;
      }
      if (known?.kind === "configured") return Object.assign(known, { kind, text });
      if (known && kind === "configured") return;
      this.#changes.set(index, entry);
      // The cluster adds its nodes itself, and agents set attributes: nobody has signed that.
      entry.isMinor = ["configured", "attribute"].includes(kind);
    }
    this.entries.push(entry);
  }

  #signed({ change, user, node }) {
    const entry = this.#changes.get(change);
    if (entry) Object.assign(entry, { by: `${user} on ${node}`, isMinor: user === "an agent" });
  }
}
