// What surrounds the picture: the course, a lesson's question and knob, and its outcome.

import { h } from "../dom.js";
import { FREE_PLAY, LAYERS, ofLesson } from "./experiment.js";
import { button, entries, table } from "./parts.js";

/** @typedef {import("./playground.js").Actions} Actions @typedef {import("./experiment.js").Experiment} Experiment */

/** @param {any[]} lessons @param {any} current @param {Set<string>} finished @param {Actions} actions */
export function course(lessons, current, finished, actions) {
  const entry = (/** @type {Experiment} */ experiment, /** @type {any} */ mark, /** @type {any} */ texts) =>
    h(
      "li",
      button(
        [h("span.ordinal", mark), h("b", texts.title), h("span.summary", texts.question)],
        () => actions.open(experiment),
        { "aria-current": experiment.lesson === current ? "true" : null },
      ),
    );
  return h(
    "nav.card.course",
    { "aria-label": "Lessons" },
    h(
      "ol",
      lessons.map((lesson, index) =>
        entry(ofLesson(lesson), finished.has(lesson.id) ? ["✓", h("span.unseen", "done")] : index + 1, lesson),
      ),
      entry(FREE_PLAY, "+", { title: "Free play", question: "Break a cluster in your own way." }),
    ),
  );
}

/** @param {Experiment} experiment @param {Actions} actions */
export function knobBar(experiment, actions) {
  const { lesson, knob } = experiment;
  const choice = (/** @type {any} */ one) =>
    h(
      "label",
      { key: one.value },
      h("input", {
        type: "radio",
        name: "knob",
        checked: one === knob,
        onchange: () => actions.change({ ...experiment, knob: one }, 0),
      }),
      h("span", one.value),
    );
  return h(
    "div.knob",
    { key: lesson.id, role: "radiogroup", "aria-label": lesson.knob.name },
    h("code.plain", lesson.knob.name),
    h("div.segments", lesson.knob.values.map(choice)),
  );
}

/** It takes the caption's place until the run begins. @param {Experiment} experiment @param {string} guess @param {Actions} actions */
export const guessField = ({ lesson, knob }, guess, actions) =>
  h(
    "label.guess",
    { key: `${lesson.id} ${knob.value}` },
    h(
      "span.sentences",
      h("b", `Guess first: ${lesson.guess.question}`),
      h("span.detail", "Then press Play, or go step by step."),
    ),
    h("input", {
      type: "number",
      min: 0,
      placeholder: "?",
      value: guess,
      oninput: (/** @type {any} */ event) => actions.guess(event.target.value),
    }),
  );

/** @param {Experiment} experiment @param {string[]} layers @param {Actions} actions */
export const layerBar = (experiment, layers, actions) =>
  h(
    "div.layers",
    { role: "group", "aria-label": "Layers" },
    LAYERS.map((layer) =>
      h(
        "label.check",
        h("input", {
          type: "checkbox",
          checked: layers.includes(layer),
          onchange: () =>
            actions.change({ ...experiment, layers: LAYERS.filter((one) => layers.includes(one) !== (one === layer)) }),
        }),
        layer[0].toUpperCase() + layer.slice(1),
      ),
    ),
  );

/** @param {number} value @param {number | number[]} bounds An exact number, or the lowest and the highest. */
function isWithin(value, bounds) {
  const [lowest, highest = lowest] = [bounds].flat();
  return value >= lowest && value <= highest;
}

/** @param {number} [value] */
const figureText = (value = 0) => value.toLocaleString("en", { maximumFractionDigits: value < 100 ? 1 : 0 });

/** Nobody can guess a time exactly, so a guess within a fifth counts as close. @param {string} guess @param {string} figure @param {any} summary */
function verdict(guess, figure, summary) {
  const [answer, isTime] = [summary[figure] ?? 0, figure.endsWith("_ms")];
  if (Number(guess) === answer) return `You guessed ${guess}, and that is right.`;
  const isClose = isTime && isWithin(Number(guess), [0.8 * answer, 1.2 * answer]);
  return `You guessed ${guess}${isClose ? ", and that is close" : ""}. The answer is ${figureText(answer)}.`;
}

/** A learner's own steps can change the result, and then the lesson's text would be false. */
export function outcomeText(/** @type {Experiment} */ { knob, steps, settings }, /** @type {any} */ summary) {
  const holds = entries(knob.conditions).every(([figure, bounds]) => isWithin(summary[figure] ?? 0, bounds));
  if (!holds) return "This run has ended differently from the lesson's own. The table has its figures.";
  return steps.length + settings.length > 0 ? `Without your changes: ${knob.outcome}` : knob.outcome;
}

/**
 * @param {Experiment} experiment
 * @param {(knob: any) => {summary?: any, guess?: string}} trial What the learner has done with a value of the knob.
 * @param {Record<string, string>} labels of the figures
 * @param {any} next lesson
 * @param {Actions} actions
 */
export function outcome(experiment, trial, labels, next, actions) {
  const { lesson, knob } = experiment;
  const { summary, guess } = trial(knob);
  const untried = lesson.knob.values.find((/** @type {any} */ one) => !trial(one).summary);
  const rows = lesson.figures.map((/** @type {string} */ figure) => [
    labels[figure] ?? figure,
    ...lesson.knob.values.map((/** @type {any} */ one) => {
      const value = trial(one).summary ? figureText(trial(one).summary[figure]) : "?";
      return h(one === knob ? "b" : "span", value);
    }),
  ]);
  return h(
    "section.card.outcome",
    { "aria-label": "Outcome" },
    h(
      "div",
      h("h3", `With ${lesson.knob.name}: ${knob.value}`),
      guess ? h("p", verdict(guess, lesson.guess.figure, summary)) : null,
      h("p.result", outcomeText(experiment, summary)),
      !untried && h("p.notice.info", lesson.takeaway),
      !untried && lesson.next && h("p.summary", lesson.next),
      h(
        "div",
        untried
          ? button(`Now try ${untried.value}`, () => actions.open({ ...experiment, knob: untried }), {
              class: "primary",
            })
          : next && button(`Next lesson: ${next.title}`, () => actions.open(ofLesson(next)), { class: "primary" }),
      ),
    ),
    table("Figures", [lesson.knob.name, ...lesson.knob.values.map((/** @type {any} */ one) => one.value)], rows),
  );
}

/** @param {{text: string, anchor?: string}[]} notes @param {string} [docs] */
export const differences = (notes, docs) =>
  notes.length > 0 &&
  h(
    "section.differences",
    h("h3", "Where Kafka differs"),
    notes.map(({ text, anchor }) =>
      h(
        "p",
        text,
        " ",
        docs &&
          anchor &&
          h(
            "a",
            {
              href: `${docs}reference/differences.html#${encodeURIComponent(anchor)}`,
              target: "_blank",
              rel: "noopener",
            },
            "Details",
          ),
      ),
    ),
  );
