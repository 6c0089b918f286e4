// Restarts a resource: it is stopped until everything has come to rest, and then runs again.
//
// The stop has a time limit in the configuration, so the resource also starts again if this page is closed.

import { applyTrial, ask, askEngine } from "./api.js";
import { isBusy, membersOf, runs, servicesOf } from "./cluster.js";

/** Pause between two looks at the cluster, in milliseconds. */
const LOOK_MS = 500;
/** How many times. The time limit of the stop has passed then. */
const LOOKS = 600;
/** How often the end of the stop is tried. The configuration may change at the same moment. */
const ATTEMPTS = 10;

const pause = () => new Promise((over) => setTimeout(over, LOOK_MS));

export async function restart(resource, trial, tell) {
  await applyTrial(trial);
  tell("Stopping …");
  for (let look = 0; look < LOOKS; look++) {
    const status = await ask("/v1/status").catch(() => null);
    if (status && !isBusy(status) && !membersOf(servicesOf(status), resource).some(runs)) break;
    await pause();
  }
  tell("Starting …");
  for (let attempt = 1; ; attempt++) {
    try {
      return await applyTrial({ ...await askEngine("/v1/what-if", { resource, operation: "resume" }), force: trial.force });
    } catch (error) {
      if (attempt === ATTEMPTS) throw new Error(`${resource} starts again within 5 minutes. It could not start now: ${error.message}`);
      await pause();
    }
  }
}
