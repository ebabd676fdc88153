// The playground's host in a notebook: the front end of the widget in python/ottla/_display/widget.py.
//
// anywidget loads this file from a blob URL, where no relative import works. So the kernel sends the view's modules as
// texts, and each becomes a blob here.

const PATIENCE_MS = 30_000;

/**
 * Imports the last of the modules. Each imports only earlier ones, by their names.
 * @param {[string, string][]} modules
 */
async function load(modules) {
  const urls = new Map();
  for (const [name, text] of modules) {
    const linked = text.replace(/ from "ottla:([^"]+)"/g, (_, other) => ` from "${urls.get(other)}"`);
    urls.set(name, URL.createObjectURL(new Blob([linked], { type: "text/javascript" })));
  }
  try {
    return await import([...urls.values()].at(-1));
  } finally {
    for (const url of urls.values()) URL.revokeObjectURL(url);
  }
}

/**
 * Asks the kernel for a recording. All views of a widget get every answer, so each request has an id.
 * @param {any} model @param {any} script
 * @returns {Promise<string>}
 */
function simulate(model, script) {
  const id = String(Math.random());
  return new Promise((resolve, reject) => {
    /** @param {any} answer */
    function receive(answer) {
      if (answer.id !== id) return;
      clearTimeout(timer);
      model.off("msg:custom", receive);
      if (answer.error) reject(new Error(answer.error));
      else resolve(answer.recording);
    }
    const error = "The notebook's kernel does not answer. Wait until it is idle, and run this cell again.";
    const timer = setTimeout(() => receive({ id, error }), PATIENCE_MS);
    model.on("msg:custom", receive);
    model.send({ id, script });
  });
}

/** JupyterLab and VS Code name their theme in attributes of the body, and Colab in one of the root. */
function colorScheme() {
  const { jpThemeLight, vscodeThemeKind } = document.body.dataset;
  if (jpThemeLight) return jpThemeLight === "true" ? "light" : "dark";
  const theme = vscodeThemeKind ?? document.documentElement.getAttribute("theme");
  if (theme) return theme.includes("light") ? "light" : "dark";
  return "light dark";
}

/** @param {{model: any, el: HTMLElement}} widget */
async function render({ model, el }) {
  const { modules, styles, lessons, version, query: first } = model.get("page");
  const { mount } = await load(modules);

  const element = el.appendChild(document.createElement("div"));
  // Without these, a key that the view handles or ignores would also move, change or delete a cell.
  element.dataset.lmSuppressShortcuts = "true";
  element.addEventListener("keydown", (event) => event.stopPropagation());

  const followTheme = () => (element.style.colorScheme = colorScheme());
  const themes = new MutationObserver(followTheme);
  for (const node of [document.body, document.documentElement]) themes.observe(node, { attributes: true });
  followTheme();

  let query = first;
  const view = mount(element, {
    simulate: async (/** @type {any} */ script) => JSON.parse(await simulate(model, script)),
    read: () => query,
    write: (/** @type {string} */ next) => (query = next),
    lessons: JSON.parse(lessons),
    hasCourse: false,
    styles,
    version,
  });
  return () => {
    themes.disconnect();
    view.end();
  };
}

export default { render };
