// Follows the cluster as long as the page is open, and has every part of the page show it.

import { ask } from "./api.js";
import { isDevice, machinesOf, servicesOf } from "./cluster.js";
import { at } from "./dom.js";
import { readDrills, showDrills } from "./drills.js";
import { answered, watch } from "./fresh.js";
import { showHeadline } from "./headline.js";
import { idleSince, readEvents, readVersions, showHistory } from "./history.js";
import { enter, isOut } from "./login.js";
import { fold, showMachines } from "./machines.js";
import { readPlan, showNow } from "./now.js";
import { addressOf, follow, offerRestart, operate, refresh } from "./panel.js";
import { showProblems } from "./problems.js";
import { operationOf } from "./remedies.js";
import { showTable } from "./table.js";

/** How long the controller may wait for news before it answers, in milliseconds. */
const WAIT_MS = 1_000;
/** The status is asked for at least this often, in milliseconds: not everything is an event. */
const LOOK_MS = 2_000;
/** A status that takes long costs the controller as much: the pause is so many times as long. */
const REST = 5;
/** Pause before a controller that does not answer is asked again, in milliseconds. */
const AGAIN_MS = 500;

/** What the controller said last. */
let now = null;
/** Whether the page has shown the cluster. */
let isShown = false;

function showAll() {
  const services = servicesOf(now);
  const machines = machinesOf(now, services);
  showHeadline(now, services.filter((one) => !isDevice(one)), machines);
  showProblems(now);
  showNow(now, idleSince());
  showMachines(services, machines);
  showTable(services, machines);
  showDrills(now);
  showHistory(now);
  refresh(services, [...now.nodes, ...(now.remote_nodes ?? [])], `${now.epoch} ${now.plan?.transition} ${now.plan?.state}`);
}

/** Asks for the status, and shows it. Returns when to ask again, if nothing happens before. */
async function look() {
  const began = performance.now();
  now = await ask("/v1/status?amiss=true");
  const took = performance.now() - began;
  answered(now);
  await Promise.all([readPlan(now), readDrills(now), readVersions(now)]);
  return performance.now() + Math.max(LOOK_MS, took * REST);
}

async function run() {
  let due = 0;
  for (;;) {
    try {
      await enter();
      if (performance.now() >= due) {
        due = await look();
        at("cluster-view").hidden = false;
        showAll();
        if (!isShown) follow();
        isShown = true;
      }
      const isNews = await readEvents(now.controller.applied, WAIT_MS);
      answered(now);
      if (isNews) due = 0;
    } catch (error) {
      due = 0;
      if (!isOut(error)) await new Promise((again) => setTimeout(again, AGAIN_MS));
    }
  }
}

document.addEventListener("click", async ({ target }) => {
  const button = target.closest("button");
  const { resource, node, plan, drill, run: command, copy, fold: machine, revert, text } = button?.dataset ?? {};
  if (resource) location.hash = addressOf("resource", resource);
  if (node) location.hash = addressOf("node", node);
  if (plan) location.hash = addressOf("plan", plan);
  if (drill) location.hash = addressOf("drill", drill);
  if (command) operate(operationOf(command));
  if (revert) operate({ operation: "revert", target: revert, to: { text } });
  if (machine) {
    fold(machine, button.ariaExpanded === "true");
    showAll();
  }
  if (copy) {
    await navigator.clipboard.writeText(copy);
    button.textContent = "Copied";
  }
});
for (const field of ["filter", "search"]) at(field).addEventListener("input", () => now && showAll());
for (const choice of ["everything", "more-problems", "older"]) at(choice).addEventListener("click", () => now && showAll());
at("all-services").addEventListener("toggle", () => now && showAll());
at("roll").addEventListener("click", offerRestart);
document.addEventListener("keydown", (event) => {
  if (event.key !== "/" || event.target.closest("input, select, dialog")) return;
  event.preventDefault();
  at("filter").focus();
});

watch();
run();
