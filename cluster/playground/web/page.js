// The playground's host on the documentation's site. The link's state is the part of the address after the "#".
import { mount } from "./playground/playground.js";
import { Lab } from "./runner.js";

const loading = /** @type {HTMLElement} */ (document.getElementById("loading"));

async function fetchLessons() {
  const response = await fetch("playground/lessons.json");
  if (!response.ok) throw new Error(`The lessons could not be loaded (HTTP status ${response.status}).`);
  return response.json();
}

/** @param {string} query */
const address = (query) => new URL(`#${query}`, location.href).href;

try {
  const lab = new Lab();
  const view = mount(/** @type {HTMLElement} */ (document.getElementById("playground")), {
    simulate: (script) => lab.simulate(script),
    lessons: await fetchLessons(),
    read: () => location.hash.slice(1),
    write: (query, isNew) => history[isNew ? "pushState" : "replaceState"](null, "", address(query)),
    address,
    version: document.body.dataset.version ?? "",
    docs: new URL("..", location.href).href,
  });
  addEventListener("hashchange", () => view.refresh());
  loading.remove();
} catch (error) {
  loading.textContent = `${/** @type {Error} */ (error).message} Reload the page to try again.`;
}
