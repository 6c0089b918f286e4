// Logs users in who come from other machines. On the controller's own machine, the kernel knows the user.

import { ask } from "./api.js";
import { at } from "./dom.js";

let known = location.protocol !== "https:";

/** Whether a request was refused because the user is not logged in, or no longer. */
export function isOut({ code }) {
  if (code === 401) known = false;
  return code === 401;
}

/** The token in the page's address. Addresses of services and the like contain a `=`. */
const tokenOf = (hash) => (hash.includes("=") ? "" : hash.slice(1));

/** Returns once a user is logged in. */
export async function enter() {
  if (known) return;
  let refused = await begin(tokenOf(location.hash));
  for (;;) {
    const user = await ask("/v1/session").catch((error) => {
      if (error.code !== 401) throw error;
    });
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
