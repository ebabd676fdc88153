// The playground: one moving picture of a simulated cluster. The console, a notebook and the static page all mount it.
//
// A host needs this folder, ../dom.js and ../base.css, at these relative places. The modules import each other only by
// lines of the form `import { a } from "./b.js";`, without cycles. They fetch nothing, parse no HTML, and set no style
// attribute. The view lives in an open shadow root, so its styles and those of the page do not meet. It fills the width
// of its element, and adapts to that width. It is light or dark as the element's CSS property `color-scheme` says.
//
// The link's state is a query string, and may come from a stranger:
//   lesson=acks&knob=1      a lesson, and the value of its knob. Without `lesson` and `step`, the first lesson is shown
//   seed=7&nodes=3&end=600  the script; `end` is in ms. In a lesson these are present only if they differ from its own
//   set=NAME=VALUE          a setting of the nodes, repeated
//   step=100@kill+leader    a step, repeated. One without a time comes before the start
//   at=39.2                 the time that is shown, in ms
//   version=0.1.0           the version that made the link

/**
 * @typedef {object} Host
 * @property {(script: any) => Promise<any>} simulate Returns the parsed recording of a script
 *   (docs/internals/playground.md), or rejects with an Error whose message is for the user. The view waits for one call
 *   to end before it makes the next.
 * @property {any} [lessons] The parsed lessons.json. Without it, the view shows only the link's script.
 * @property {boolean} [hasCourse] False hides the list of lessons, as in a notebook's cell.
 * @property {() => string} read Returns the link's state, without "?" or "#".
 * @property {(query: string, isNew: boolean) => void} write Stores it. `isNew` is true for another experiment, which
 *   deserves an entry in the browser's history, and false if only the time has changed.
 * @property {(query: string) => string} [address] The whole URL for "Copy link". Without it there is no such button.
 * @property {string} version Of Ottla. The view warns about a link of another version.
 * @property {string} [docs] The URL of the documentation's root, with a final slash, for links to its pages.
 * @property {string} [styles] The text of ../base.css and then playground.css, for a host whose modules have no URL of
 *   their own. Without it, the view links to both files.
 */

/**
 * Shows the playground in an empty element. Its headings begin at h2, so a page supplies the h1.
 * @param {HTMLElement} element
 * @param {Host} host
 * @returns {{refresh: () => void, end: () => void}} Call `refresh` when the link's state has changed from outside; it
 *   does nothing if the state is the one that the view has written. Call `end` before the element is removed.
 */
export function mount(element, host) {
  element.textContent = host.version;
  return { refresh() {}, end() {} };
}
