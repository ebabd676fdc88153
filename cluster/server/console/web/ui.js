// The parts that several pages share.

import { session } from "./api.js";
import { h, render } from "./dom.js";
import * as format from "./format.js";

/** @typedef {import("./page.js").Page} Page @typedef {import("./page.js").Watch} Watch */

/** A state as a symbol and a word, so that it does not depend on colour. @param {"good"|"warn"|"bad"|"idle"|"info"} tone @param {string} text */
export const badge = (tone, text) => h(`span.badge.${tone}`, text);

/** A sentence of the cluster, whose commands stand between backticks. @param {string} text */
export const prose = (text) => text.split("`").map((part, index) => (index % 2 ? h("code", part) : part));

/** @param {"good"|"warn"|"bad"|"info"} tone @param {any} title @param {...any} rest */
export const notice = (tone, title, ...rest) =>
  h(
    `div.notice.${tone}`,
    h("strong", title),
    rest.map((paragraph) => paragraph && h("p", paragraph)),
  );

/** @param {string} title @param {{above?: any, beside?: any, actions?: any}} [parts] */
export function heading(title, { above, beside, actions } = {}) {
  document.title = `${title} · Ottla`;
  return h(
    "header.heading",
    h("div", h("div.above", above), h("div.title", h("h1", title), beside)),
    h("div.actions", actions),
  );
}

/** @param {string} title @param {any} tools @param {...any} content */
export const card = (title, tools, ...content) =>
  h("section.card", h("header", h("h2", title), h("div.actions", tools)), content);

/** @param {[string, any, string?][]} figures Each has a name, a value, and perhaps a tone. */
export const figures = (figures) =>
  h(
    "dl.figures",
    figures.map(([name, value, tone]) => h("div", { class: tone }, h("dt", name), h("dd", value))),
  );

/** @param {string} title @param {...any} rest */
export const empty = (title, ...rest) =>
  h(
    "div.empty",
    h("strong", title),
    rest.map((paragraph) => (paragraph?.tag ? paragraph : paragraph && h("p", paragraph))),
  );

/** Shows content(value), or why there is no value. @param {Watch} watch @param {(value: any) => any} content */
export function loaded(watch, content) {
  if (watch.value !== undefined) return content(watch.value);
  if (!watch.error) return h("div.empty.loading", "Loading…");
  const title = { 403: "Not authorized", 404: "Not found" }[watch.error.status] ?? "Not available";
  return empty(title, prose(format.sentence(watch.error.message)));
}

/**
 * A column is a title, a function that gives a row's cell, and classes: "number", "wide" (hidden on a phone).
 * @param {string} label
 * @param {([any, (row: any) => any, string?] | false)[]} columns
 * @param {any[]} rows
 * @param {(row: any) => any} key
 */
export function table(label, columns, rows, key) {
  const shown = columns.filter((column) => column !== false);
  const head = shown.map(([title, , kind]) =>
    h("th", { scope: "col", class: kind }, title || h("span.unseen", "Actions")),
  );
  const body = rows.map((row) =>
    h(
      "tr",
      { key: key(row) },
      shown.map(([, cell, kind]) => h("td", { class: kind }, cell(row))),
    ),
  );
  return scrolling(label, h("table", h("thead", h("tr", head)), h("tbody", body)));
}

/** @param {string} label @param {...any} content */
export const scrolling = (label, ...content) =>
  h("div.scrolling", { tabindex: 0, role: "group", "aria-label": label }, content);

export const PAGE_SIZE = 50;

/** @param {Page} page @param {number} total */
export function pager(page, total, size = PAGE_SIZE) {
  if (total <= size && page.first === 0) return null;
  const step = (/** @type {string} */ text, /** @type {number} */ first, /** @type {boolean} */ exists) =>
    exists ? h("a.button", { href: page.with({ first: first || null }) }, text) : h("button", { disabled: true }, text);
  const range = `${format.number(Math.min(total, page.first + 1))} to ${format.number(Math.min(total, page.first + size))}`;
  return h(
    "div.pager",
    h("span", `${range} of ${format.number(total)}`),
    step("Previous", Math.max(0, Math.min(page.first, total) - size), page.first > 0),
    step("Next", page.first + size, page.first + size < total),
  );
}

/** @param {Page} page @param {string} label */
export const filterBox = (page, label) =>
  h("input.filter", {
    type: "search",
    placeholder: label,
    "aria-label": label,
    value: page.get("filter"),
    oninput: (/** @type {any} */ event) => page.set({ filter: event.target.value, first: null }),
  });

/** @param {Page} page @param {string} name of the parameter @param {string} label */
export const toggle = (page, name, label) =>
  h(
    "label.check",
    h("input", {
      type: "checkbox",
      checked: page.get(name) !== "",
      onchange: (/** @type {any} */ event) => page.set({ [name]: event.target.checked && "1", first: null }),
    }),
    label,
  );

/**
 * Why the user cannot change something; empty if they can, or if only the brokers can tell.
 * @param {Watch | null} permissions of the operation describe_permissions
 * @param {"cluster" | "topic" | "group"} [type]
 * @param {string} [operation]
 */
export function denial(permissions, type = "cluster", operation = "ALTER") {
  if (session.info.readOnly) return "This console is read-only.";
  const allowed = permissions?.value?.[type];
  return !allowed || allowed.includes(operation)
    ? ""
    : `This needs the ACL ${operation.toLowerCase()} for the ${type}.`;
}

/**
 * A button that is denied stays focusable, so that everybody can learn the reason.
 * @param {string} text
 * @param {() => void} act
 * @param {{denied?: string, kind?: string, label?: string}} [options]
 */
export const button = (text, act, { denied = "", kind, label } = {}) =>
  h(
    "button",
    {
      type: "button",
      class: kind,
      title: denied || null,
      "aria-disabled": denied ? "true" : null,
      "aria-label": label && `${text} ${label}`,
      onclick: denied ? () => toast(denied) : act,
    },
    text,
  );

/** @param {string} text @param {string} [command] that does the same */
export function toast(text, command) {
  const element = document.createElement("div");
  render(element, text, command && h("code", command));
  const all = /** @type {Element} */ (document.getElementById("toasts"));
  all.append(element);
  if (all.children.length > 3) all.firstChild?.remove();
  setTimeout(() => element.remove(), 5000);
}

/** @param {string} text */
export function commandLine(text, label = "Copy") {
  const copy = (/** @type {any} */ event) =>
    (navigator.clipboard?.writeText(text) ?? Promise.reject()).then(
      () => (event.target.firstChild.data = "Copied"),
      () => toast("The browser does not allow copying here."),
    );
  return h("div.command", h("code", text), h("button.small", { type: "button", key: text, onclick: copy }, label));
}

/** @param {string} text */
export const json = (text, isIndented = true) =>
  text.length > 200_000
    ? text
    : format.jsonTokens(text, isIndented).map(([kind, part]) => (kind ? h(`span.json-${kind}`, part) : part));

/** @param {number} part @param {number} whole @param {string} [tone] */
export const meter = (part, whole, tone = "") =>
  h(
    "svg.meter",
    { class: tone, "aria-hidden": "true" },
    h("rect.track", { width: "100%", height: "100%", rx: 3 }),
    h("rect", { width: `${part > 0 ? Math.min(100, Math.max(2, (100 * part) / whole)) : 0}%`, height: "100%", rx: 3 }),
  );
