// Notices when the controller stops answering, and says so across the page.

import { at } from "./dom.js";
import { showIcon } from "./headline.js";
import { clock } from "./words.js";

/** After so many milliseconds without an answer, the time turns yellow … */
const LATE_MS = 2_500;
/** … and after so many the page is greyed out. */
const OLD_MS = 5_000;
/** How often this is checked, in milliseconds. */
const CHECK_MS = 250;

let last = { at: performance.now(), time: Date.now() / 1000, node: "" };

/** The controller has just answered. */
export function answered({ controller, behind }) {
  last = { at: performance.now(), time: Date.now() / 1000, node: controller.node, behind };
}

function check() {
  // Nothing is shown before the user has logged in.
  if (!at("login").hidden) return void answered({ controller: last });
  const silent = performance.now() - last.at;
  const isOld = silent > OLD_MS;
  const who = last.node ? `The controller of ${last.node}` : "The controller";
  if (isOld && at("old").hidden) {
    at("more").textContent = `It was: ${at("title").textContent}`;
    at("title").textContent = last.node ? `No answer from ${last.node}` : "No answer";
  }
  at("old").hidden = !isOld;
  document.body.classList.toggle("is-old", isOld);
  at("state").classList.toggle("late", silent > LATE_MS);
  if (isOld) {
    const text = `${who} has not answered for ${Math.floor(silent / 1000)} s. ${last.node ? `This is from ${clock(last.time)}.` : ""}`;
    at("old").textContent = text;
    document.title = `No answer · ${at("cluster").textContent}`;
    showIcon("old");
  }
  if (last.node) at("state").textContent = `as ${last.node} sees it, ${clock(last.time)}${last.behind ? `. ${last.behind}` : ""}`;
}

export const watch = () => setInterval(check, CHECK_MS);
