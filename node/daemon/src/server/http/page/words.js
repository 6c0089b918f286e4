// How the page words times, numbers and operations.

const TIME = new Intl.DateTimeFormat("en-GB", { hour: "2-digit", minute: "2-digit", second: "2-digit" });
const DAY = new Intl.DateTimeFormat("en-GB", { day: "numeric", month: "short" });

/** A time in seconds since 1970: 12:38:04, or 3 Dec 12:38:04 if it is not today. */
export function clock(seconds) {
  const [date, today] = [new Date(seconds * 1000), new Date()];
  return date.toDateString() === today.toDateString() ? TIME.format(date) : dated(seconds);
}

/** `3 Dec 12:38:04`, also today. */
export const dated = (seconds) => `${DAY.format(seconds * 1000)} ${TIME.format(seconds * 1000)}`;

/** `1 service`, `2 services`. */
export const counted = (count, what) => `${count.toLocaleString("en")} ${what}${count === 1 ? "" : "s"}`;

/** `a, b and c`; a long list ends with `and 7 more`. */
export function listed(names, most = 6) {
  const shown = names.length > most ? [...names.slice(0, most - 1), `${names.length - most + 1} more`] : names;
  return shown.length < 2 ? shown.join("") : `${shown.slice(0, -1).join(", ")} and ${shown.at(-1)}`;
}

/** A text with a capital letter at its beginning. */
export const sentence = (text) => text && text[0].toUpperCase() + text.slice(1);

/** The parts of an operation key such as `database_monitor_2000`. */
export function parsed(key) {
  const fencing = key.match(/^stonith-(.+)-(on|off|reboot)$/);
  if (fencing) return { task: "fence", resource: fencing[1], every: 0 };
  const [, name, task, interval] = key.match(/^(.+?)_((?:pre_|post_)?notify_[a-z]+|migrate_to|migrate_from|clear_failcount|[a-z]+)_(\d+)$/) ?? [];
  return name ? { task, resource: name.replace(/:\d+$/, ""), every: Number(interval) } : { task: "", resource: key, every: 0 };
}

const TASKS = {
  start: "start", stop: "stop", promote: "promote", demote: "demote", reload: "reload", fence: "fence",
  migrate_to: "hand over", migrate_from: "take over", cancel: "stop watching", clear_failcount: "forget failures of",
  delete: "forget", monitor: "check",
};

/** An interval in milliseconds: `2 s`, `5 min`. */
const interval = (ms) => (ms % 60_000 ? `${ms / 1000} s` : `${ms / 60_000} min`);

/** The verb of an operation: `stop`, `watch`. */
export function verb({ task, every }) {
  if (task === "monitor" && every) return "watch";
  return TASKS[task] ?? (task.includes("notify") ? "notify" : task);
}

/** A text in which operation keys are replaced by words: `monitor of disk on n1: not running`. */
export const worded = (text) => text.replace(/[\w:.-]+_\d+(?=[\s,:)]|$)|stonith-\S+-(?:off|reboot)/g, (key) => {
  const { task, resource } = parsed(key);
  return task in TASKS || task.includes("notify") ? `${task === "fence" ? "fencing" : task} of ${resource}` : key;
});

/** An operation in words: `stop database`, `watch database every 2 s`. */
export function described(key) {
  const operation = parsed(key);
  const every = operation.task === "monitor" && operation.every ? ` every ${interval(operation.every)}` : "";
  return `${verb(operation)} ${operation.resource}${every}`.trim();
}
