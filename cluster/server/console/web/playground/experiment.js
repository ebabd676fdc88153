// An experiment is all that a link holds. This module reads and writes links, and makes the script of an experiment.

/**
 * @typedef {object} Experiment
 * @property {any} lesson Null in free play.
 * @property {any} knob The chosen one of the lesson's values.
 * @property {string | null} seed
 * @property {number | null} nodes
 * @property {string[]} settings Each is NAME=VALUE. In a lesson, they are added to its own, and so are the steps.
 * @property {string[]} steps
 * @property {number | null} end
 * @property {string[] | null} layers
 */

export const LAYERS = ["batches", "replication", "quorum", "groups", "disk"];
const SUGGESTED_STEP_MS = 10;

/** @type {Experiment} */
const EMPTY = { lesson: null, knob: null, seed: null, nodes: null, settings: [], steps: [], end: null, layers: null };

/** @type {Experiment} */
export const FREE_PLAY = {
  ...EMPTY,
  steps: [
    "topic orders replicas=1,2,3",
    "producer orders acks=all every_ms=200 count=15",
    "consumer orders group.id=billing",
  ],
  end: 4000,
};

/** @param {any} lesson @returns {Experiment} */
export const ofLesson = (lesson) => ({ ...EMPTY, lesson, knob: lesson.knob.values[0] });

/**
 * @param {string} text
 * @param {any[]} lessons
 * @param {string} version
 * @returns {{experiment: Experiment, at: number | null, warning: string}}
 */
export function readLink(text, lessons, version) {
  const query = new URLSearchParams(text);
  const number = (/** @type {string} */ name) => {
    const value = Number(query.get(name) || NaN);
    return Number.isFinite(value) && value >= 0 ? value : null;
  };
  const shown = (/** @type {string} */ name) => `"${query.get(name)?.slice(0, 40)}"`;
  const warnings = [];
  if (query.has("version") && query.get("version") !== version)
    warnings.push(`This link is from version ${shown("version")}, and this is ${version}. The run may differ.`);

  const isFree = !query.has("lesson") && (query.has("step") || query.has("seed"));
  const lesson = isFree ? null : (lessons.find(({ id }) => id === query.get("lesson")) ?? null);
  if (!isFree && !lesson) {
    if (query.has("lesson"))
      warnings.push(
        `There is no lesson ${shown("lesson")}. The lessons are: ${lessons.map(({ id }) => id).join(", ")}.`,
      );
    return { experiment: lessons.length ? ofLesson(lessons[0]) : FREE_PLAY, at: 0, warning: warnings.join(" ") };
  }
  const values = lesson?.knob.values ?? [];
  const knob = values.find((/** @type {any} */ { value }) => value === query.get("knob"));
  if (lesson && !knob && query.has("knob"))
    warnings.push(`This lesson has no value ${shown("knob")}, so it shows ${values[0].value}.`);
  const experiment = {
    lesson,
    knob: knob ?? values[0] ?? null,
    seed: query.get("seed"),
    nodes: number("nodes"),
    settings: query.getAll("set"),
    steps: query.getAll("step"),
    end: number("end"),
    layers: query.has("layers") ? LAYERS.filter((layer) => query.get("layers")?.split(",").includes(layer)) : null,
  };
  return { experiment, at: number("at") ?? (lesson ? 0 : null), warning: warnings.join(" ") };
}

/** @param {Experiment} experiment @param {number | null} at @param {string} version */
export function writeLink({ lesson, knob, seed, nodes, settings, steps, end, layers }, at, version) {
  const pairs = [
    ["lesson", lesson?.id],
    ["knob", knob?.value],
    ["seed", seed ?? (lesson ? null : 1)],
    ["nodes", nodes],
    ...settings.map((setting) => ["set", setting]),
    ...steps.map((step) => ["step", step]),
    ["end", end],
    ["layers", layers && (layers.join(",") || "none")],
    ["at", at],
    ["version", version],
  ];
  return String(new URLSearchParams(pairs.filter(([, value]) => value != null)));
}

/** @param {Experiment} experiment */
export function scriptOf({ lesson, knob, seed, nodes, settings, steps, end }) {
  const own = { ...lesson?.script, ...knob?.script };
  const filled = (/** @type {any} */ text) => String(text).replaceAll("{value}", knob.value);
  const ending = end ?? own.end;
  return {
    seed: seed ?? "1",
    nodes: nodes ?? own.nodes ?? 3,
    settings: Object.fromEntries([
      ...Object.entries(own.settings ?? {}).map(([name, value]) => [name, filled(value)]),
      ...settings.map((setting) => [setting.split("=")[0], setting.split("=").slice(1).join("=")]),
    ]),
    steps: [...(own.steps ?? []).map(filled), ...steps],
    ...(ending != null && { end: ending }),
  };
}

/** A step near the end makes the run longer by this, so that its effect can be seen. @param {number} end */
export const aftermath = (end) => Math.min(3000, Math.max(200, end));

/** The lesson's own run with a value of its knob, on any seed. @param {Experiment} experiment @returns {Experiment} */
export const unchanged = ({ lesson, knob, seed }) => ({ ...EMPTY, lesson, knob, seed });

/** Equal for experiments that differ only in their seed, or in what is shown. @param {Experiment} experiment */
export const identityOf = (experiment) => JSON.stringify(scriptOf({ ...experiment, seed: null }));

/** @param {Experiment} experiment */
export const isChanged = (experiment) => identityOf(experiment) !== identityOf(unchanged(experiment));

/** What a lesson suggests to try next. Its steps begin where the lesson's own run ends. @param {any} lesson */
export function suggestionOf(lesson) {
  const { value, steps } = lesson.next;
  const own = { ...EMPTY, lesson, knob: lesson.knob.values.find((/** @type {any} */ one) => one.value === value) };
  /** @type {number} */
  const start = scriptOf(own).end;
  const timeOf = (/** @type {number} */ index) => start + index * SUGGESTED_STEP_MS;
  const timed = steps.map((/** @type {string} */ step, /** @type {number} */ index) => `${timeOf(index)}@${step}`);
  return { start, experiment: { ...own, steps: timed, end: timeOf(steps.length) + aftermath(start) } };
}

/** The suggestion's outcome is checked only for its own seed. @param {Experiment} experiment */
export const isSuggestion = (experiment) =>
  Boolean(experiment.lesson?.next) &&
  JSON.stringify(scriptOf(experiment)) === JSON.stringify(scriptOf(suggestionOf(experiment.lesson).experiment));

/** The same experiment without its lesson, so that every step can be changed. @param {Experiment} experiment */
export function withoutLesson(experiment) {
  const { seed, nodes, settings, steps, end } = scriptOf(experiment);
  const layers = experiment.layers ?? experiment.lesson.layers;
  return {
    ...EMPTY,
    seed,
    nodes,
    steps,
    end,
    layers,
    settings: Object.entries(settings).map((pair) => pair.join("=")),
  };
}
