// The console as a host of the playground. The page's parameters are the link's state, and the server runs the scripts.

import { call, session } from "../api.js";
import { h } from "../dom.js";
import { currentRoute, link } from "../page.js";
import { mount } from "../playground/playground.js";

/** @param {import("../page.js").Page} page */
export default function playground(page) {
  document.title = "Playground · Ottla";
  const fragment = (/** @type {string} */ query) => link(page.path, new URLSearchParams(query));
  const show = (/** @type {any} */ lessons) => {
    if (page.signal.aborted) return;
    const view = mount(/** @type {HTMLElement} */ (document.getElementById("playground")), {
      simulate: (script) => call("simulate", script, page.signal),
      lessons,
      read: () => String(currentRoute().query),
      write: (query, isNew) => history[isNew ? "pushState" : "replaceState"](null, "", fragment(query)),
      address: (query) => new URL(fragment(query), location.href).href,
      version: session.info.version,
    });
    page.onQuery = view.refresh;
    page.signal.addEventListener("abort", view.end);
  };
  fetch("playground/lessons.json")
    .then((response) => response.json())
    .then(show, () => show(undefined));
  // An element takes only one shadow root, so a new login must get a new element.
  const key = performance.now();
  return () => [h("h1.unseen", "Playground"), h("div", { id: "playground", key })];
}
