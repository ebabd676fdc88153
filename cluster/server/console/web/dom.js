// Describes elements, and makes the document match the description. It never parses HTML: a string is always a text node.

/**
 * @typedef {{tag: string, attributes: Record<string, any>, children: Child[]}} View
 * @typedef {View | string | null} Child
 */

const SVG = "http://www.w3.org/2000/svg";
// Control characters, and those that are invisible or change the direction of a text.
const HIDDEN = /[\0-\x08\x0b-\x1f\x7f-\x9f\xad\u061c\u180e\u200b\u200e\u200f\u2028-\u202e\u2060-\u2069\ufeff]/g;

/** @param {string} text */
export const visible = (text) =>
  text.replace(HIDDEN, (character) => `\\u${character.charCodeAt(0).toString(16).padStart(4, "0")}`);

/**
 * h("td.number", {title: "Lag"}, 12). The attributes may be left out. A child that is null or false keeps its place, so
 * the elements after it stay the same. "key" identifies an element in a list, and "onclick" and the like are listeners.
 * @param {string} selector
 * @param {...any} rest
 * @returns {View}
 */
export function h(selector, ...rest) {
  const [tag, ...classes] = selector.split(".");
  const hasAttributes = rest[0]?.constructor === Object && !("tag" in rest[0]);
  const attributes = hasAttributes ? { ...rest.shift() } : {};
  if (attributes.class) classes.push(attributes.class);
  attributes.class = classes.join(" ") || null;
  return { tag, attributes, children: normalize(rest) };
}

/** @param {any[]} children @returns {Child[]} */
const normalize = (children) =>
  children.flat(Infinity).map((child) => (child == null || child === false ? null : child.tag ? child : String(child)));

/** @type {WeakMap<Node, Child>} */
const shown = new WeakMap();

/** @param {Element} parent @param {...any} children */
export function render(parent, ...children) {
  patchChildren(parent, normalize(children));
}

/** @param {Child | undefined} child @param {number} index */
function identity(child, index) {
  if (child == null || typeof child === "string") return `#text ${index}`;
  return child.attributes.key === undefined ? `${child.tag} ${index}` : `${child.tag} key ${child.attributes.key}`;
}

/** @param {Element} parent @param {Child[]} children */
function patchChildren(parent, children) {
  const old = new Map([...parent.childNodes].map((node, index) => [identity(shown.get(node), index), node]));
  const nodes = children.map((child, index) => {
    const node = old.get(identity(child, index)) ?? create(parent, child);
    old.delete(identity(child, index));
    patch(node, child);
    return node;
  });
  const kept = new Set(nodes);
  for (const node of [...parent.childNodes]) if (!kept.has(node)) node.remove();
  let next = parent.firstChild;
  for (const node of nodes) {
    if (node === next) next = next.nextSibling;
    else parent.insertBefore(node, next);
  }
}

/** @param {Element} parent @param {Child} child @returns {ChildNode} */
function create(parent, child) {
  if (child === null || typeof child === "string") return document.createTextNode("");
  const isSvg = child.tag === "svg" || parent.namespaceURI === SVG;
  return isSvg ? document.createElementNS(SVG, child.tag) : document.createElement(child.tag);
}

/** @param {any} node @param {Child} child */
function patch(node, child) {
  const before = shown.get(node);
  shown.set(node, child);
  if (child === null || typeof child === "string") {
    if (before !== child) node.data = visible(child ?? "");
    return;
  }
  patchChildren(node, child.children);
  const had = /** @type {View | undefined} */ (before)?.attributes ?? {};
  for (const name of new Set([...Object.keys(had), ...Object.keys(child.attributes)])) {
    const value = child.attributes[name];
    if (name === "key" || had[name] === value) continue;
    // A control keeps what the user has entered until its description changes.
    if (name.startsWith("on") || name === "checked") node[name] = value ?? null;
    else if (name === "value" && !["option", "progress", "meter"].includes(child.tag)) node.value = value ?? "";
    else if (value == null || value === false) node.removeAttribute(name);
    else node.setAttribute(name, value === true ? "" : visible(String(value)));
  }
}
