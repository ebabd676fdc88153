// Small elements that several parts of the view share. They look like those of the console's ui.js, which needs a session.

import { h } from "../dom.js";

/** @param {string} tone @param {string} text */
export const badge = (tone, text) => h("span.badge", { class: tone }, text);

/** @param {any} content @param {(event: any) => void} act @param {Record<string, any>} [attributes] */
export const button = (content, act, attributes = {}) =>
  h("button", { type: "button", onclick: act, ...attributes }, content);

const ICONS = {
  play: "M5 3l8 5-8 5z",
  pause: "M4.5 3.5h1.5v9H4.5zM10 3.5h1.5v9H10z",
  back: "M10 3.5L5.5 8l4.5 4.5L5.5 8z",
  forward: "M6 3.5L10.5 8L6 12.5L10.5 8z",
  end: "M4 4l5.5 4L4 12zM12 4v8",
  more: "M3 7.6v.8M8 7.6v.8M13 7.6v.8",
};

/** @param {keyof typeof ICONS} name */
export const icon = (name) =>
  h("svg.icon", { viewBox: "0 0 16 16", "aria-hidden": "true" }, h("path", { d: ICONS[name] }));

/** Returns a listener that copies a text, and says so on its button for a moment. @param {() => string} text */
export const copying = (text) => async (/** @type {any} */ event) => {
  const label = event.currentTarget.firstChild;
  if (!label.data.startsWith("Copy")) return;
  const before = label.data;
  label.data = await (navigator.clipboard?.writeText(text()) ?? Promise.reject()).then(
    () => "Copied",
    () => "Not allowed here",
  );
  setTimeout(() => (label.data = before), 2000);
};

/** @param {string} label @param {any[]} titles @param {any[][]} rows */
export const table = (label, titles, rows) =>
  h(
    "div.scrolling",
    { tabindex: 0, role: "group", "aria-label": label },
    h(
      "table",
      h(
        "thead",
        h(
          "tr",
          titles.map((title) => h("th", { scope: "col" }, title)),
        ),
      ),
      h(
        "tbody",
        rows.map((row) =>
          h(
            "tr",
            row.map((cell) => h("td", cell ?? "–")),
          ),
        ),
      ),
    ),
  );

/** The members of a part of the state, which may be absent. @param {any} object @returns {[string, any][]} */
export const entries = (object) => Object.entries(object ?? {});
