// Lets services travel to their new machine, so that the eye can follow.

/** How long a service travels, in milliseconds. */
const TRAVEL_MS = 900;
/** More services than this would only be a blur. */
const MOST_MOVING = 40;

const isCalm = matchMedia("(prefers-reduced-motion: reduce)");

/** The services shown in an element, each with its place on the screen. */
function placesIn(element) {
  const places = new Map();
  for (const chip of element.querySelectorAll(".service")) {
    const { resource } = chip.dataset;
    const where = chip.closest(".machine, .absent")?.querySelector("[data-node]")?.dataset.node ?? "";
    places.set(`${resource} ${where}`, { resource, where, chip, box: null });
  }
  return places;
}

/** Makes a change to an element. Services that are on another machine after it travel there. */
export function moving(element, change) {
  if (isCalm.matches || document.hidden) return change();
  const before = placesIn(element);
  if (before.size > 400) return change();
  for (const place of before.values()) place.box = place.chip.getBoundingClientRect();
  change();
  const after = placesIn(element);
  const gone = new Map([...before].filter(([key]) => !after.has(key)).map(([, place]) => [place.resource, place.box]));
  const arrived = [...after].filter(([key, { resource }]) => !before.has(key) && gone.has(resource));
  for (const [, { resource, chip }] of arrived.slice(0, MOST_MOVING)) {
    const [from, to] = [gone.get(resource), chip.getBoundingClientRect()];
    chip.animate([
      { transform: `translate(${from.x - to.x}px, ${from.y - to.y}px)`, zIndex: 1 },
      { transform: "none", zIndex: 1 },
    ], { duration: TRAVEL_MS, easing: "cubic-bezier(.3, 0, .2, 1)" });
  }
}
