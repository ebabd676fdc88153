// The script of an experiment: its steps, a field for another, and the same run in Python and in a shell.

import { h } from "../dom.js";
import { scriptOf, withoutLesson } from "./experiment.js";
import { button, copying } from "./parts.js";
import { moment, quote, rounded } from "./words.js";

/** @typedef {import("./playground.js").Actions} Actions @typedef {import("./experiment.js").Experiment} Experiment */

const SHOWN_MAX = 500;

/** The steps that the lab has taken, and between them the times that pass. @param {any} recording @returns {(string | number)[]} */
function commandsOf(recording) {
  /** @type {number | null} Time begins with the first run, even if that lasts 0 ms. */
  let now = null;
  /** @param {number | undefined} at @param {number} [until] */
  const runTo = (at, until) => {
    if (at === undefined) return [];
    const passed = at === now ? [] : [rounded(at - (now ?? 0), 3)];
    now = until ?? at;
    return passed;
  };
  const taken = (recording.steps ?? []).filter((/** @type {any} */ step) => !step.error);
  const commands = taken.flatMap((/** @type {any} */ { at, until, text }) => [...runTo(at, until), text]);
  return [...commands, ...runTo(recording.end)];
}

/** A JSON string is also a Python string. @param {any} script @param {any} recording */
function python({ seed, nodes, settings }, recording) {
  const pairs = Object.entries(settings).map((pair) => pair.map((text) => JSON.stringify(text)).join(": "));
  const options = [
    `seed=${BigInt(seed)}`,
    `nodes=${nodes}`,
    ...(pairs.length ? [`settings={${pairs.join(", ")}}`] : []),
  ];
  const calls = commandsOf(recording).map((command) =>
    typeof command === "number" ? `sim.run(ms=${command})` : `sim.step(${JSON.stringify(command)})`,
  );
  return ["import ottla", "", `sim = ottla.Simulation(${options.join(", ")})`, ...calls, "sim"].join("\n");
}

/** @param {any} script @param {any} recording @param {string} [topic] */
function shell({ seed, nodes, settings }, recording, topic) {
  const options = Object.entries(settings).flatMap((pair) => ["--set", pair.join("=")]);
  const lines = commandsOf(recording).map((command) => (typeof command === "number" ? `run ${command}` : command));
  const words = ["--seed", seed, "--nodes", nodes, ...options, ...lines, ...(topic ? [`explain ${topic}`] : [])];
  return ["ottla sim", ...words.map(quote)].join(" ");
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
 */
export function stepsPanel(experiment, scene, actions) {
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
  const shown = { ...experiment, layers: scene?.layers ?? experiment.layers };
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
          button("Continue in free play", () => actions.change(withoutLesson(shown)), { class: "link" }),
          " to change the lesson's own steps.",
        ),
    ),
    scene &&
      h(
        "div",
        snippet("In Python", python(script, scene.recording)),
        snippet("In a shell", shell(script, scene.recording, topic)),
      ),
  );
}
