// Elements of the page. Users' names and texts only ever become text.

/** An element by its id. */
export const at = (id) => document.getElementById(id);

/** An element with properties and children; children that are null are left out. `data` has its data attributes. */
export function made(name, { data = {}, ...properties } = {}, ...children) {
  const element = Object.assign(document.createElement(name), properties);
  for (const [key, value] of Object.entries(data)) element.dataset[key] = value;
  element.append(...children.flat().filter((child) => child !== null && child !== undefined));
  return element;
}

/** Gives an element these children, and changes no more than necessary: the focus stays where it is. */
export function show(parent, wanted) {
  const children = wanted.filter((child) => child !== null);
  children.forEach((child, index) => put(parent, index, child));
  while (parent.childNodes.length > children.length) parent.lastChild.remove();
}

function put(parent, index, child) {
  const old = parent.childNodes[index];
  if (!old) parent.append(child);
  else if (old.nodeName !== child.nodeName) old.replaceWith(child);
  else if (old.nodeType === Node.TEXT_NODE) old.data = child.data;
  else if (!old.isEqualNode(child)) {
    for (const name of old.getAttributeNames()) if (!child.hasAttribute(name)) old.removeAttribute(name);
    for (const { name, value } of child.attributes) old.setAttribute(name, value);
    show(old, [...child.childNodes]);
  }
}

/** The same for many elements, each made from an object: an element whose object is unchanged is not made again. */
export function showEach(parent, objects, make) {
  objects.forEach((object, index) => {
    const text = JSON.stringify(object);
    if (parent.childNodes[index]?.madeFrom === text) return;
    put(parent, index, make(object));
    parent.childNodes[index].madeFrom = text;
  });
  while (parent.childNodes.length > objects.length) parent.lastChild.remove();
}
