// Turns the events of a cluster into a history for people: failures, moves, fencing, and who changed what.

import { described, listed, parsed } from "./words.js";

/** Kinds of events that matter to everybody, with their severity. */
const TOLD = {
  node_up: "good", node_lost: "bad", switched_off: "bad", diverged: "bad", not_planned: "bad",
  fencing_requested: "change", held: "change", admitted: "change",
  confirmed_fenced: "change", ticket: "change", cleaned: "change", configured: "change", attribute: "change",
};

/** The history, built from events in their order. */
export class Story {
  /** The entries, the oldest first. */
  entries = [];
  /** When the latest plan ended, in seconds since 1970. */
  idleSince = null;
  /** The machine of each service, as far as events told. */
  #places = new Map();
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
    if (task === "stop" || task === "migrate_to") plan.stopped.set(resource, node);
    if (task === "start" || task === "migrate_from") plan.started.set(resource, node);
  }

  /** Tells where services went when a plan has ended. */
  #moved({ at, transition }) {
    const { stopped, started } = this.#plans.get(transition) ?? {};
    this.#plans.delete(transition);
    if (!started) return;
    const told = new Map();
    const tell = (text, resource) => told.set(text, [...(told.get(text) ?? []), resource]);
    for (const [resource, node] of started) {
      const from = stopped.get(resource) ?? this.#places.get(resource);
      if (from === node && stopped.has(resource)) tell(`restarted on ${node}`, resource);
      else if (from && from !== node) tell(`moved from ${from} to ${node}`, resource);
      else tell(`started on ${node}`, resource);
      this.#places.set(resource, node);
    }
    for (const [resource, node] of stopped) {
      if (started.has(resource)) continue;
      tell(`stopped on ${node}`, resource);
      this.#places.delete(resource);
    }
    for (const [text, resources] of told) {
      const is = text.startsWith("moved") ? "move" : "good";
      this.#push({ at, is, plan: transition, text: `${listed(resources)} ${text}` });
    }
  }

  #told({ index, at, kind, text }) {
    const entry = { at, is: TOLD[kind], kind, text };
    if (entry.is === "change") {
      // A change of an attribute is a change of the configuration, too. Agents set attributes all the time.
      const known = this.#changes.get(index);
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
    if (entry) Object.assign(entry, { by: `${user} on ${node}`, isMinor: false });
  }
}
