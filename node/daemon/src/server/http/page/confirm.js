// Asks before an operation is carried out, and shows what would happen.

import { at, made, show } from "./dom.js";
import { OPERATIONS, tryOut } from "./operations.js";

/** The operation that waits for a confirmation. */
let pending = null;

/** A word of a command, as a shell takes it. */
const quoted = (word) => (/^[\p{L}\p{N}_.:/@%+,=-]+$/u.test(word) ? word : `'${word.replaceAll("'", "'\\''")}'`);

/** Hides the question. */
export function forget() {
  pending = null;
  at("confirm").hidden = at("result").hidden = true;
}

/** Asks about an operation; `to` has its further parameters. */
export async function confirm(operation, target, to = {}) {
  const { label, question, command, lasting, risk = false, make } = OPERATIONS[operation];
  const asked = pending = { operation, target, to, trial: null };
  const name = question ? label : `${label} ${target}`;
  at("question").textContent = question?.(target, to) ?? `${name}?`;
  at("outcome").textContent = "";
  at("same").hidden = !command;
  at("command").textContent = at("copy").dataset.copy = command?.(quoted(target), { ...to, node: to.node && quoted(to.node) }) ?? "";
  Object.assign(at("do"), { textContent: name, hidden: !make, disabled: true, className: risk ? "risk" : "main" });
  show(at("consequences"), [made("li", {}, "Trying it out …")]);
  at("lasting").textContent = lasting ? `Afterwards, ${lasting(target, to)}.` : "";
  at("result").hidden = true;
  at("confirm").hidden = false;
  at("question").focus();
  at("confirm").scrollIntoView({ block: "nearest" });
  try {
    const { then, lines } = await tryOut(operation, target, to);
    if (pending !== asked) return;
    asked.trial = then;
    show(at("consequences"), lines);
    if (then?.force) {
      Object.assign(at("do"), { textContent: `${name} in spite of the fencing`, className: "risk" });
      at("command").textContent = at("copy").dataset.copy += " --force";
    }
    at("do").disabled = false;
  } catch (error) {
    if (pending === asked) show(at("consequences"), [made("li", { className: "error" }, error.message)]);
  }
}

/** Replaces the question by what has been done, and the way back. */
function showResult({ operation, target, to }) {
  const { lasting, undo } = OPERATIONS[operation];
  forget();
  show(at("result"), [made("b", {}, lasting ? `Done: ${lasting(target, to)}` : "Done"),
    undo ? made("button", { type: "button", data: { operation: undo[0] } }, undo[1]) : null]);
  at("result").hidden = false;
  at("result").focus();
}

async function carryOut() {
  const asked = pending;
  const tell = (text) => {
    if (pending === asked) at("outcome").textContent = text;
  };
  at("do").disabled = true;
  tell("Asking the cluster …");
  try {
    await OPERATIONS[asked.operation].make(asked.target, asked.trial, tell);
    if (pending === asked) showResult(asked);
  } catch (error) {
    // Somebody else has changed the configuration: the preview may be wrong now.
    const isOutdated = error.code === 409 && asked.trial?.config;
    if (isOutdated && pending === asked) await confirm(asked.operation, asked.target, asked.to);
    tell(isOutdated ? "The configuration has just changed. Look again." : error.message);
  }
}

at("do").addEventListener("click", carryOut);
at("cancel").addEventListener("click", forget);
