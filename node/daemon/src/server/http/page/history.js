// What happened: failures, moves, fencing and changes. Everything else only on request.

import { ask, askEngine } from "./api.js";
import { at, made, showEach } from "./dom.js";
import { Story } from "./story.js";
import { dated, described, listed, worded } from "./words.js";

/** How far back the page reads when it is opened, in entries of the log. */
const BACK = 5_000;
/** How many entries are shown at a time. */
const SHOWN = 60;
/** How many events are kept for those who want to see everything. */
const KEPT = 1_000;
/** What recurs within so many seconds is shown once. */
const RECURS = 600;

const story = new Story();
let events = [];
let after = null;
let versions = [];
let versionsKey = null;
let shown = SHOWN;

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

/** Reads the recorded changes when there is a new one. Its author follows a moment later, with its plan. */
export async function readVersions({ epoch, plan }) {
  const key = versions.at(-1)?.author ? epoch : `${epoch} ${plan?.transition} ${plan?.state}`;
  if (key === versionsKey) return;
  versionsKey = key;
  // Without the right to read the configuration, there is no answer.
  versions = await askEngine("/v1/config/history", {}).catch(() => versions);
}

/** The story, in which the recorded changes stand for their events. The latest edit can be undone. */
function withVersions() {
  const told = new Map(story.entries.map((one) => [one.index, one]));
  const latest = versions.findLast(({ by_agent: byAgent, passing }) => !byAgent && !passing);
  const changes = versions.map((version) => {
    const { index, at: seconds, author, previous, changes: sentences } = version;
    const revert = version === latest && author ? previous : null;
    return { ...told.get(index), at: seconds, is: "change", by: author ?? told.get(index)?.by, text: listed(sentences, 4), revert };
  });
  const recorded = new Set(versions.map(({ index }) => index));
  // An operation in several steps has one recorded change.
  const isStep = ({ kind, index }) => kind === "configured" && index > versions[0]?.index;
  return [...changes.filter(({ by }) => by), ...story.entries.filter((one) => !one.isMinor && !recorded.has(one.index) && !isStep(one))];
}

export const idleSince = () => story.idleSince;

/** `n2 was rebooted by power from n1, because it was lost` */
function fencing({ at: seconds, target, action, by, succeeded, detail, cause }) {
  const done = { reboot: "rebooted", off: "switched off", on: "switched on" }[action] ?? action;
  // The detail is `power`, or `reboot of n2 by power`.
  const device = detail.replace(/^.* by /, "");
  const text = succeeded ? `${target} was ${done} by ${device}${by ? ` from ${by}` : ""}${cause ? `, because ${cause}` : ""}`
    : `${target} could not be ${done}: ${detail}`;
  return { at: seconds, is: succeeded ? "fence" : "bad", node: target, text };
}

/** An event as it is, for those who want to see everything. */
function plain({ at: seconds, kind, key, node, result, text, expected, transition }) {
  const words = key ? `${described(key)}${node ? ` on ${node}` : ""}: ${result}` : text;
  return { at: seconds, is: expected === false ? "bad" : "plain", kind, plan: transition, text: worded(words) };
}

/** Keeps the latest of the entries that recur, with their number. A change or a fencing begins a new count. */
function withoutRepeats(entries) {
  const latest = new Map();
  const kept = new Set();
  for (const one of entries) {
    if (["change", "fence"].includes(one.is)) latest.clear();
    const earlier = latest.get(one.text);
    const recurs = earlier && one.at - earlier.at <= RECURS;
    const shownAs = recurs ? { ...one, count: (earlier.count || 1) + (one.count || 1) } : one;
    if (recurs) kept.delete(earlier);
    kept.add(shownAs);
    latest.set(one.text, shownAs);
  }
  return [...kept];
}

export function showHistory({ fencing: fencings = [] }) {
  const all = at("everything").checked;
  const told = all ? events.map(plain)
    : withoutRepeats([...withVersions(), ...fencings.map(fencing)].sort((one, other) => one.at - other.at));
  const wanted = at("search").value.trim().toLowerCase();
  const found = told.filter((one) => !wanted || `${dated(one.at)} ${one.by ?? ""}: ${one.text}`.toLowerCase().includes(wanted));
  const latest = found.slice(-shown).reverse();
  at("older").hidden = found.length <= shown;
  at("nothing-yet").textContent = wanted ? "Nothing in the history matches that." : "Nothing has failed, moved or been changed lately.";
  at("nothing-yet").hidden = latest.length > 0;
  showEach(at("events"), latest, entry);
}

function entry({ at: seconds, is, text, by, count, plan, revert }) {
  const undo = revert ? made("button", { type: "button", ariaLabel: `Undo: ${text}`, data: { revert, text } }, "Undo …") : null;
  const what = made("span", { className: "what" }, by ? made("b", {}, `${by}: `) : null, text, count ? ` (${count} times)` : "", undo);
  const time = made("time", { dateTime: new Date(seconds * 1000).toISOString() }, dated(seconds));
  return made("li", { className: is }, time, what,
    plan ? made("button", { type: "button", title: "What was done, and why", ariaLabel: `Why: ${text}`, data: { plan } }, "Why?") : null);
}

at("older").addEventListener("click", () => {
  shown += SHOWN;
});
