// The state of the whole cluster, to be read from two metres away.

import { at } from "./dom.js";
import { counted, listed } from "./words.js";

/** Colours of the icon in the browser's tab. */
const COLOURS = { ok: "%23168a54", busy: "%232b6cd4", notice: "%23168a54", warning: "%23d99a00", error: "%23c62f26", old: "%23808080" };

/** A longer title than this gets smaller letters. */
const LONG = 36;

/** The most important fact: its severity, a few words, and a sentence about it. */
export function summary(status, services, machines) {
  const { no_quorum: lost, headline, configured, controller } = status;
  const down = services.filter(({ state }) => state === "down").map(({ id }) => id);
  const waiting = services.filter(({ state }) => state === "waiting").map(({ id }) => id);
  if (controller.disk_full) return { severity: "error", title: `The disk of ${controller.node} is full`, more: "Nothing is changed until there is space" };
  if (lost) return { severity: "error", title: "No quorum", more: `${controller.node} has lost the others, and cannot change anything` };
  if (down.length) return { severity: "error", title: `${counted(down.length, "service")} ${down.length === 1 ? "is" : "are"} down`, more: listed(down) };
  if (headline?.severity === "error") return { severity: "error", title: headline.text };
  if (!configured) return { severity: "notice", title: "Nothing is configured yet" };
  if (waiting.length) return { severity: "busy", title: `${counted(waiting.length, "service")} ${waiting.length === 1 ? "is" : "are"} starting`, more: listed(waiting) };
  if (headline?.severity === "warning") return { severity: "warning", title: headline.text };
  if (machines.some(({ condition }) => condition === "lost")) return { severity: "warning", title: "A machine is lost" };
  const stopped = services.filter(({ state }) => state === "stopped").map(({ id }) => id);
  if (stopped.length) return { severity: "busy", title: `${counted(stopped.length, "service")} ${stopped.length === 1 ? "does" : "do"} not run`, more: listed(stopped) };
  return { severity: "ok", title: "All is well" };
}

/** `3 of 3 machines · 9 of 9 services` */
export function facts(services, machines) {
  const unknown = services.filter(({ state }) => state === "unknown").length;
  if (unknown) return `${services.length - unknown} of ${counted(services.length, "service")} run here; the others are unknown`;
  const working = machines.filter(({ condition }) => condition === "working").length;
  const wanted = services.filter(({ state }) => state !== "disabled");
  const running = wanted.filter(({ state }) => state === "running").length;
  const disabled = services.length - wanted.length;
  const all = services.length ? `${running.toLocaleString("en")} of ${counted(wanted.length, "service")}` : "no services yet";
  return [`${working} of ${counted(machines.length, "machine")}`, all, disabled ? `${disabled} stopped on purpose` : ""]
    .filter(Boolean).join(" · ");
}

export function showHeadline(status, services, machines) {
  const { severity, title, more = "" } = summary(status, services, machines);
  const hasCards = (status.amiss ?? []).some((problem) => problem.severity !== "notice");
  const isLow = hasCards || severity === "ok";
  at("headline").className = `${severity}${title.length > LONG ? " long" : ""}${isLow ? " low" : ""}`;
  at("title").textContent = title;
  at("more").textContent = more;
  at("facts").textContent = facts(services, machines);
  at("cluster").textContent = status.cluster;
  document.title = `${title} · ${status.cluster}`;
  showIcon(severity);
}

/** Colours the icon of the browser's tab. */
export function showIcon(severity) {
  const circle = `<circle cx='8' cy='8' r='7' fill='${COLOURS[severity]}'/>`;
  const icon = `data:image/svg+xml,<svg xmlns='http://www.w3.org/2000/svg' viewBox='0 0 16 16'>${circle}</svg>`;
  if (at("icon").getAttribute("href") !== icon) at("icon").href = icon;
}
