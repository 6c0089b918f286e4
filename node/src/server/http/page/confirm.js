// Asks before an operation is carried out, and shows what would happen.

import { at, made, show } from "./dom.js";
import { OPERATIONS, tryOut } from "./operations.js";
import { consequences } from "./preview.js";

/** The operation that waits for a confirmation. */
let pending = null;

/** Hides the question. */
export function forget() {
  pending = null;
  at("confirm").hidden = true;
}

/** Asks about an operation; `to` is the machine for a move. */
export async function confirm(operation, target, to = "") {
  const { label, question, command, words, risk = false, make } = OPERATIONS[operation];
  const asked = pending = { operation, target, to, trial: null };
  const name = question ? label : `${label} ${target}${to ? ` to ${to}` : ""}`;
  at("question").textContent = question?.(target, to) ?? `${name}?`;
  at("outcome").textContent = "";
  at("same").hidden = !command;
  at("command").textContent = command?.(target, to) ?? "";
  at("copy").dataset.copy = command?.(target, to) ?? "";
  Object.assign(at("do"), { textContent: name, hidden: !make, disabled: true, className: risk ? "risk" : "main" });
  show(at("consequences"), [made("li", {}, words ?? "Trying it out …")]);
  at("confirm").hidden = false;
  at("question").focus();
  at("confirm").scrollIntoView({ block: "nearest" });
  try {
    const trial = await tryOut(operation, target, to);
    if (pending !== asked) return;
    asked.trial = trial?.then;
    if (trial) show(at("consequences"), consequences(trial, operation === "restart"));
    at("do").disabled = false;
  } catch (error) {
    if (pending === asked) show(at("consequences"), [made("li", { className: "error" }, error.message)]);
  }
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
    tell("Done.");
    if (pending === asked) at("do").hidden = true;
  } catch (error) {
    // Somebody else has changed the configuration: the preview may be wrong now.
    if (error.code === 409 && pending === asked) await confirm(asked.operation, asked.target, asked.to);
    tell(error.code === 409 ? "The configuration has just changed. Look again." : error.message);
  }
}

at("do").addEventListener("click", carryOut);
at("cancel").addEventListener("click", forget);
