// Requests to the controller that serves this page.

/** How long a question may take, in milliseconds. */
const ANSWER_MS = 5_000;
/** How long a change or a trial may take, in milliseconds: it needs the engine, and a majority of the controllers. */
const CHANGE_MS = 60_000;

/** The session at the port on loopback. Unlike a cookie, this storage is not shared with the other ports of the host. */
export const session = {
  get: () => sessionStorage.getItem("session"),
  set: (secret) => sessionStorage.setItem("session", secret),
  forget: () => sessionStorage.removeItem("session"),
};

/** A controller's answer. A refusal is thrown as an error, in the controller's words. */
export async function ask(path, { change = null, method = change ? "POST" : "GET", within = change ? CHANGE_MS : ANSWER_MS } = {}) {
  const body = typeof change === "object" && change ? JSON.stringify(change) : change;
  const headers = session.get() ? { authorization: `Bearer ${session.get()}` } : {};
  const answer = await fetch(path, { method, headers, body, cache: "no-store", signal: AbortSignal.timeout(within) });
  if (answer.headers.has("lockstep-session")) session.set(answer.headers.get("lockstep-session"));
  const told = await answer.json();
  if (answer.ok) return told;
  const words = [told.problem, told.hint].filter(Boolean).join(": ");
  throw Object.assign(new Error(words), { code: answer.status });
}

/** Replaces the configuration by the one that a trial has shown, unless it has changed since. */
export const applyTrial = ({ config: { cib, expected }, force = false }) =>
  ask(`/v1/config?${new URLSearchParams({ expected, force })}`, { change: cib });

/** The engine's answer to a question about the present cluster. */
export const askEngine = (path, parameters) =>
  ask(`${path}?${new URLSearchParams(parameters)}`, { within: CHANGE_MS });
