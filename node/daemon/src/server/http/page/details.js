// The settings of a service or machine, and explanations, in a panel.

import { ask } from "./api.js";
import { at, made, show } from "./dom.js";
import { worded } from "./words.js";

/** Shows names and values, if this user may read them. */
export async function showDetails(kind, name, isWanted) {
  const [pairs, { members = [] }] = await Promise.all([
    ask(`/v1/config/settings?${new URLSearchParams({ [kind]: name, more: true })}`).catch(() => ({})),
    kind === "node" ? ask("/v1/members").catch(() => ({})) : {},
  ]);
  if (!isWanted()) return;
  const controller = members.filter(({ node }) => node === name).map(({ role, address }) => ["controller", `${role} at ${address}`]);
  const isInWords = ([key]) => key.includes(" ");
  const all = [...controller, ...Object.entries(pairs).sort((one, other) => isInWords(one) - isInWords(other))];
  show(at("details"), all.flatMap(([key, value]) => [made("dt", {}, key), made("dd", {}, value)]));
  at("details").hidden = !all.length;
}

/** Shows the engine's explanation. A line that is wrapped keeps its indentation. */
export function showReasons(text) {
  at("reasons").replaceChildren(...worded(text).split("\n").filter((line) => line.trim()).map((line) => {
    const paragraph = made("p", {}, line.trim());
    paragraph.style.marginLeft = `${line.search(/\S/)}ch`;
    return paragraph;
  }));
}
