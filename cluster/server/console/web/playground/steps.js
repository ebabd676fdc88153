// The script of an experiment: its steps, a field for another, and the same run in Python and in a shell.

import { h } from "../dom.js";
import { scriptOf, withoutLesson } from "./experiment.js";
import { button, copying } from "./parts.js";
import { moment, quote, rounded } from "./words.js";

/** @typedef {import("./playground.js").Actions} Actions @typedef {import("./experiment.js").Experiment} Experiment */

const SHOWN_MAX = 500;

/** A JSON string is also a Python string. @param {any} script */
function python({ steps, ...rest }) {
  return [
    "import ottla",
    "",
    "recording = ottla.simulate({",
    ...Object.entries(rest).map(([name, value]) => `    "${name}": ${JSON.stringify(value)},`),
    '    "steps": [',
    ...steps.map((/** @type {string} */ step) => `        ${JSON.stringify(step)},`),
    "    ],",
    "})",
    'print(recording["summary"])',
  ].join("\n");
}

/** @param {any} script @param {any} recording @param {string} [topic] */
function shell({ seed, nodes, settings }, recording, topic) {
  let now = 0;
  const runTo = (/** @type {number} */ ms) => {
    const passed = rounded(ms - now, 3);
    now = Math.max(now, ms);
    return passed > 0 ? [`run ${passed}`] : [];
  };
  const options = Object.entries(settings).flatMap((pair) => ["--set", pair.join("=")]);
  const lines = (recording.steps ?? [])
    .filter((/** @type {any} */ step) => !step.error)
    .flatMap((/** @type {any} */ step) => [...runTo(step.at ?? 0), step.text]);
  const words = ["--seed", seed, "--nodes", nodes, ...options, ...lines, ...runTo(recording.end)];
  return ["ottla sim", ...[...words, ...(topic ? [`explain ${topic}`] : [])].map(quote)].join(" ");
}

/** @param {string} title @param {string} text */
const snippet = (title, text) => [
  h("h3", title),
  h(
    "div.command",
    h("code", text),
    button(
      "Copy",
      copying(() => text),
      { class: "small", "aria-label": `Copy the run ${title.replace("In", "in")}` },
    ),
  ),
];

/** @param {string} label @param {Record<string, any>} attributes */
const field = (label, attributes) =>
  h("label.field", h("span", label), h("input", { autocomplete: "off", spellcheck: "false", ...attributes }));

/** @param {(values: any, form: HTMLFormElement) => void} act */
const submitting = (act) => (/** @type {any} */ event) => {
  event.preventDefault();
  act(Object.fromEntries(new FormData(event.target)), event.target);
};

/**
 * It also works without a scene, so that a script that was refused can be corrected.
 * @param {Experiment} experiment @param {import("./playground.js").Scene | null} scene @param {Actions} actions
 * @param {(script: any) => string} [code] The host's own way to write a script in Python.
 */
export function stepsPanel(experiment, scene, actions, code = python) {
  const script = scriptOf(experiment);
  const firstOwn = script.steps.length - experiment.steps.length;
  const rows = script.steps.slice(0, SHOWN_MAX).map((/** @type {string} */ step, /** @type {number} */ index) => {
    const [, time, line] = /^(?:([\d.]+)@)?(.*)$/s.exec(step) ?? [];
    const taken = scene?.recording.steps?.find((/** @type {any} */ one) => one.step === step);
    return { index, line, ms: time === undefined ? -1 : Number(time), error: taken?.error };
  });
  const remove = (/** @type {number} */ index) =>
    actions.change({ ...experiment, steps: experiment.steps.toSpliced(index - firstOwn, 1) });
  const listed = rows
    .sort((left, right) => left.ms - right.ms)
    .map(({ index, line, ms, error }) =>
      h(
        "li",
        h("time", ms < 0 ? "first" : moment(ms)),
        h("span", h("code", line), error && h("small.refused", `Refused: ${error}`)),
        index >= firstOwn &&
          button("Remove", () => remove(index), { class: "small quiet", "aria-label": `Remove ${line}` }),
      ),
    );
  const take = submitting(async ({ step }, form) => (await actions.take(step.trim())) && form.reset());
  const rerun = submitting(({ seed, nodes, end, settings }) =>
    actions.change({
      ...experiment,
      seed,
      nodes: nodes ? Number(nodes) : null,
      end: Number(end),
      settings: settings.split(/\s+/).filter(Boolean),
    }),
  );
  const topic = Object.values(scene?.ever.partitions ?? {})[0]?.topic;
  return h(
    "div.script",
    h(
      "div",
      h("h3", "Steps"),
      h("ol.steps", listed),
      scene &&
        h(
          "form",
          { onsubmit: take },
          field(`Take a step at ${moment(scene.at)}`, {
            name: "step",
            placeholder: "slow follower 20",
            required: true,
          }),
          h("button", "Take"),
        ),
      h(
        "form",
        { onsubmit: rerun },
        field("Seed", { name: "seed", value: script.seed, pattern: "\\d+", required: true }),
        !experiment.lesson && field("Nodes", { name: "nodes", type: "number", min: 1, value: script.nodes }),
        field("End in ms", { name: "end", type: "number", min: 0, step: "any", value: script.end ?? 0 }),
        field("Settings", { name: "settings", value: experiment.settings.join(" "), placeholder: "name=value" }),
        h("button", "Run"),
      ),
      experiment.lesson &&
        h(
          "p",
          button("Continue in free play", () => actions.change(withoutLesson(experiment)), { class: "link" }),
          " to change the lesson's own steps.",
        ),
    ),
    scene && h("div", snippet("In Python", code(script)), snippet("In a shell", shell(script, scene.recording, topic))),
  );
}
