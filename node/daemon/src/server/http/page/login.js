// Logs users in. On the controller's own machine, the page shows what is open to all without a login.

import { ask, session } from "./api.js";
import { at } from "./dom.js";

/** The token in the page's address. Addresses of services and the like contain a `=`. */
const tokenOf = (hash) => (hash.includes("=") ? "" : hash.slice(1));

const isLocal = location.protocol !== "https:";
let known = isLocal && !session.get() && !tokenOf(location.hash);

/** Whether a request was refused because the user is not logged in, or no longer. */
export function isOut({ code }) {
  if (code === 401 && isLocal) {
    // The session has ended. The page continues with what is open to all.
    session.forget();
    at("user").hidden = true;
    return true;
  }
  // With ACLs, nothing is open to all.
  const needsLogin = code === 401 || (code === 403 && isLocal && !session.get());
  if (needsLogin) known = false;
  return needsLogin;
}

/** Returns once a user is logged in. */
export async function enter() {
  if (known) return;
  let refused = await begin(tokenOf(location.hash));
  for (;;) {
    const user = await ask("/v1/session").catch((error) => {
      if (error.code !== 401) throw error;
    });
    if (!user && session.get() && !refused) {
      // The controller has restarted since this tab logged in.
      session.forget();
      known = true;
      return;
    }
    at("login").hidden = known = Boolean(user);
    at("user").hidden = at("cluster-view").hidden = !known;
    at("name").textContent = user?.user ?? "";
    if (known) return;
    at("state").textContent = "";
    at("refused").textContent = refused;
    at("token").focus();
    refused = await begin(await given());
  }
}

/** The text that the user puts into the field. */
const given = () => new Promise((resolve) => {
  at("credentials").onsubmit = (event) => {
    event.preventDefault();
    resolve(at("token").value);
  };
});

/** Logs a user in. Returns the reason if that fails. */
async function begin(address) {
  const token = address.split("#").pop();
  at("token").value = "";
  if (!token) return "";
  // It can be used once, and must not stay in the browser's history.
  history.replaceState(null, "", location.pathname);
  return ask("/v1/session", { change: { token } }).then(() => "", (error) => error.message);
}

// Another token for the page that is already open.
addEventListener("hashchange", () => tokenOf(location.hash) && location.reload());
at("leave").addEventListener("click", async () => {
  await ask("/v1/session", { method: "DELETE" }).catch(() => null);
  location.reload();
});
