// What surrounds the picture: the course, a lesson's question and knob, and its outcome.

import { h } from "../dom.js";
import { FREE_PLAY, LAYERS, isChanged, isSuggestion, ofLesson, unchanged } from "./experiment.js";
import { button, entries, table } from "./parts.js";
import { list, sentence } from "./words.js";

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
  const kept = isSuggestion(experiment) ? unchanged(experiment) : experiment;
  const choice = (/** @type {any} */ one) =>
    h(
      "label",
      { key: one.value },
      h("input", {
        type: "radio",
        name: "knob",
        checked: one === knob,
        onchange: () => actions.change({ ...kept, knob: one }, 0),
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
export function outcomeText(/** @type {Experiment} */ experiment, /** @type {any} */ summary) {
  const { lesson, knob } = experiment;
  if (isSuggestion(experiment)) return lesson.next.outcome;
  const holds = entries(knob.conditions).every(([figure, bounds]) => isWithin(summary[figure] ?? 0, bounds));
  if (!holds) return "Your run has another result than the lesson's own. The table has its figures.";
  return isChanged(experiment) ? `Without your changes: ${knob.outcome}` : knob.outcome;
}

/** The knob cannot show that a link has replaced its setting. @param {Experiment} experiment */
export function overrides({ lesson, settings, nodes }) {
  const texts = [...(nodes === null ? [] : [`nodes=${nodes}`]), ...settings];
  return lesson && texts.length > 0 && h("p.notice.info", `This run overrides the lesson with ${brief(texts)}.`);
}

/** @param {string[]} texts */
const brief = (texts) =>
  list([
    ...texts.slice(0, 3).map((text) => text.slice(0, 80)),
    ...(texts.length > 3 ? [`${texts.length - 3} more`] : []),
  ]);

/** A setting's name may break after its dots. @param {string} name */
const breakable = (name) => name.split(/(?<=\.)/).map((part) => [part, h("wbr")]);

/**
 * A value's column always has the lesson's own run, so a learner's changes neither erase nor replace its figures.
 * @param {Experiment} experiment
 * @param {(experiment: Experiment) => {summary?: any, guess?: string}} trial What the learner has guessed and seen.
 * @param {Record<string, string>} labels of the figures
 * @param {any} next lesson
 * @param {Actions} actions
 */
export function outcome(experiment, trial, labels, next, actions) {
  const { lesson, knob } = experiment;
  const { summary, guess } = trial(experiment);
  const [isOwn, isSuggested] = [!isChanged(experiment), isSuggestion(experiment)];
  /** @type {{title: string, run: Experiment, isShown: boolean}[]} */
  const columns = lesson.knob.values.map((/** @type {any} */ one) => ({
    title: one.value,
    run: unchanged({ ...experiment, knob: one }),
    isShown: isOwn && one === knob,
  }));
  if (!summary && (isOwn || !columns.some(({ run }) => trial(run).summary))) return null;
  const untried = columns.find(({ run }) => !trial(run).summary);
  if (!isOwn && !isSuggested) columns.unshift({ title: "Your run", run: experiment, isShown: true });
  const rows = lesson.figures.map((/** @type {string} */ figure) => [
    lesson.labels?.[figure] ?? labels[figure] ?? figure,
    ...columns.map(({ run, isShown }) =>
      h(isShown ? "b" : "span", trial(run).summary ? figureText(trial(run).summary[figure]) : "?"),
    ),
  ]);
  const setting = `${lesson.knob.name}: ${knob.value}`;
  const primary = (/** @type {string} */ text, /** @type {Experiment} */ run) =>
    button(text, () => actions.open(run), { class: "primary" });
  return h(
    "section.card.outcome",
    { "aria-label": "Outcome" },
    h(
      "div",
      h("h3", isOwn ? `With ${setting}` : isSuggested ? lesson.next.title : "With your changes"),
      guess && summary ? h("p", verdict(guess, lesson.guess.figure, summary)) : null,
      h("p.result", summary ? outcomeText(experiment, summary) : "The result appears here when the run ends."),
      !untried && h("p.notice.info", lesson.takeaway),
      h(
        "div.onwards",
        untried
          ? primary(`Now try ${untried.title}${isOwn || isSuggested ? "" : " without your changes"}`, untried.run)
          : next && primary(`Next lesson: ${next.title}`, ofLesson(next)),
        !untried &&
          lesson.next &&
          button(isSuggested ? "Play it again" : `Try it: ${lesson.next.title}`, () => actions.follow(lesson)),
      ),
    ),
    table("Figures", [breakable(lesson.knob.name), ...columns.map(({ title }) => title)], rows),
  );
}

/** @param {any} recording */
export function refusals(recording) {
  const [first, ...others] = (recording.steps ?? []).filter((/** @type {any} */ step) => step.error);
  const more = others.length > 0 ? ` Steps lists ${others.length} more.` : "";
  return first && h("p.notice.warn", `The step "${brief([first.step])}" was refused. ${sentence(first.error)}${more}`);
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
