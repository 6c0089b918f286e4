// What happened: failures, moves, fencing and changes. Everything else only on request.

import { ask, askEngine } from "./api.js";
import { at, made, showEach } from "./dom.js";
import { Story } from "./story.js";
import { clock, described, listed, worded } from "./words.js";

/** How far back the page reads when it is opened, in entries of the log. */
const BACK = 5_000;
/** How many entries are shown. */
const SHOWN = 60;
/** How many changes of the configuration are described. The controller has to read two configurations for each. */
const CHANGES_READ = 8;
/** How many events are kept for those who want to see everything. */
const KEPT = 1_000;

const story = new Story();
let events = [];
let after = null;

/** Waits for news, at most the given time. Returns whether there are any. */
export async function readEvents(applied, wait) {
  after ??= Math.max(0, applied - BACK);
  const { events: news, next } = await ask(`/v1/events?${new URLSearchParams({ after, wait_ms: wait })}`);
  const isNews = next > after;
  after = next;
  for (const event of news) story.add(event);
  events = [...events, ...news.filter(({ kind }) => kind !== "computed")].slice(-KEPT);
  return isNews;
}

/** Says what has changed instead of the number of a configuration, once the plan after it is known. */
export async function describeChanges() {
  const changes = story.entries.filter(({ kind, plan, isMinor }) => kind === "configured" && plan && !isMinor);
  for (const change of changes.slice(-CHANGES_READ).filter(({ isRead }) => !isRead)) {
    change.isRead = true;
    // Several changes may have led to one plan. Without the right to read the configuration, there is no answer.
    const isLast = changes.findLast(({ plan }) => plan === change.plan) === change;
    const found = isLast ? await askEngine(`/v1/history/${change.plan}/changes`, {}).catch(() => []) : [];
    if (found.length) change.text = listed(found, 4);
  }
}

export const idleSince = () => story.idleSince;

/** `n2 was rebooted by power, requested by n1` */
function fencing({ at: seconds, target, action, by, succeeded, detail }) {
  const done = { reboot: "rebooted", off: "switched off", on: "switched on" }[action] ?? action;
  // The detail is `power`, or `reboot of n2 by power`.
  const device = detail.replace(/^.* by /, "");
  const text = succeeded ? `${target} was ${done} by ${device}${by ? `, requested by ${by}` : ""}`
    : `${target} could not be ${done}: ${detail}`;
  return { at: seconds, is: succeeded ? "fence" : "bad", node: target, text };
}

/** An event as it is, for those who want to see everything. */
function plain({ at: seconds, kind, key, node, result, text, expected, transition }) {
  const words = key ? `${described(key)}${node ? ` on ${node}` : ""}: ${result}` : text;
  return { at: seconds, is: expected === false ? "bad" : "plain", kind, plan: transition, text: worded(words) };
}

export function showHistory({ fencing: fencings = [] }) {
  const all = at("everything").checked;
  const told = all ? events.map(plain)
    : [...story.entries.filter(({ isMinor }) => !isMinor), ...fencings.map(fencing)].sort((one, other) => one.at - other.at);
  const latest = told.slice(-SHOWN).reverse();
  at("nothing-yet").hidden = latest.length > 0;
  showEach(at("events"), latest, entry);
}

function entry({ at: seconds, is, text, by, count, plan }) {
  const what = made("span", { className: "what" }, by ? made("b", {}, `${by}: `) : null, text, count ? ` (${count} times)` : "");
  const time = made("time", { dateTime: new Date(seconds * 1000).toISOString() }, clock(seconds));
  return made("li", { className: is }, time, what,
    plan ? made("button", { type: "button", title: "What was done, and why", ariaLabel: `Why: ${text}`, data: { plan } }, "Why?") : null);
}
