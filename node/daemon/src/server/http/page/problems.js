// Problems as cards, one for each cause, with the button that helps.

import { at, made, showEach } from "./dom.js";
import { operationOf } from "./remedies.js";
import { clock, counted, listed, sentence } from "./words.js";

const TITLES = { error: "Error", warning: "Warning", notice: "Note" };
/** More problems than this are folded: what runs where should stay in sight. */
const MOST_SHOWN = 4;
/** The same beside an error, whose card is taller. */
const MOST_WITH_ERROR = 2;

/** Whether the user has unfolded them. */
let isUnfolded = false;

export function showProblems({ amiss = [] }) {
  at("problems").hidden = !amiss.length;
  const most = amiss[0]?.severity === "error" ? MOST_WITH_ERROR : MOST_SHOWN;
  const folded = amiss.slice(most);
  showEach(at("amiss"), isUnfolded ? amiss : amiss.slice(0, most), card);
  at("more-problems").hidden = !folded.length;
  at("more-problems").ariaExpanded = String(isUnfolded);
  at("more-problems").textContent = isUnfolded ? "Show fewer" : `Show ${folded.length} more: ${kinds(folded)}`;
}

/** `2 errors and 1 note` */
const kinds = (problems) => listed(Object.entries(TITLES).flatMap(([severity, title]) => {
  const count = problems.filter((problem) => problem.severity === severity).length;
  return count ? [counted(count, title.toLowerCase())] : [];
}));

function card(problem) {
  const { severity, text, affects = [], since, latest } = problem;
  const others = affects.filter((name) => name !== problem.resource);
  const about = [
    others.length ? `down because of this: ${listed(others)}` : "",
    since ? `since ${clock(since)}` : "",
    latest && latest !== since ? `last at ${clock(latest)}` : "",
  ].filter(Boolean).join(" · ");
  return made("li", { className: `problem ${severity}` },
    made("p", { className: "what" }, made("strong", {}, TITLES[severity] ?? severity), " ", text),
    about ? made("p", { className: "quiet" }, sentence(about)) : null,
    remedy(problem));
}

/** Advice in words, and the command with its buttons. */
function remedy({ severity, command, advice, help }) {
  const words = sentence(advice ?? (command ? null : help));
  if (!command && !words) return null;
  return made("div", { className: "remedy" },
    words && made("p", {}, ...withCommands(words)),
    command && made("p", { className: "command" },
      made("code", {}, command),
      operationOf(command) ? made("button", { type: "button", className: severity === "notice" ? "" : "main", data: { run: command } }, "Run …") : null,
      made("button", { type: "button", data: { copy: command } }, "Copy")));
}

/** A text in which commands stand between backticks. */
const withCommands = (text) => text.split("`").map((part, index) => (index % 2 ? made("code", {}, part) : part));

at("more-problems").addEventListener("click", () => {
  isUnfolded = !isUnfolded;
});
