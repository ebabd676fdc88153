// What is below the picture: the caption, the timer that is running out, and the controls for the time.

import { h } from "../dom.js";
import { button, entries, icon, table } from "./parts.js";
import { visibleFlights } from "./wires.js";
import { list, moment, parties, party, records, span } from "./words.js";

/** @typedef {import("./playground.js").Scene} Scene */

const SLIDER_MAX = 1000;
const MARKS_MAX = 60;
const SENTENCES_MAX = 3;
const DETAIL_MAX = 170;
const READING_S = 1.8;
const SPEEDS = [0.5, 1, 2, 4, 16];

/** @type {Record<string, string>} What a message does, in plain words. TO is its receiver, and THEM its records. */
const PHRASES = {
  Produce: "sends THEM to TO",
  "Produce response": "acknowledges THEM to TO",
  Replicate: "copies THEM to TO",
  "Replicate response": "reports its progress to TO",
  Fetch: "asks TO for records",
  "Fetch response": "returns THEM to TO",
  Metadata: "asks TO who leads the partitions",
  "Metadata response": "names the leaders to TO",
  OffsetCommit: "commits its offsets to TO",
  PreVote: "asks whether TO would vote for it",
  "PreVote response": "answers TO",
  Vote: "asks TO for a vote",
  "Vote response": "answers TO",
  BeginQuorumEpoch: "tells TO that it is the controller",
  AppendEntries: "copies a change of the metadata to TO",
  "AppendEntries response": "confirms the change to TO",
  "OffsetCommit response": "confirms the commit to TO",
  ConsumerGroupHeartbeat: "sends a heartbeat to TO, its coordinator",
  "ConsumerGroupHeartbeat response": "answers the heartbeat of TO",
  TxnOffsetCommit: "adds its offsets to the transaction at TO",
  "TxnOffsetCommit response": "confirms to TO that its offsets are in the transaction",
  EndTxn: "asks TO to end the transaction",
  "EndTxn response": "confirms the end of the transaction to TO",
  Follow: "asks TO up to where their logs match",
};

/** The first few sentences, and how many are left out. @param {string[]} texts @param {string} noun */
const abridged = (texts, noun) =>
  texts.length <= SENTENCES_MAX + 1
    ? texts.join(" ")
    : `${texts.slice(0, SENTENCES_MAX).join(" ")} There are ${texts.length - SENTENCES_MAX} more ${noun}.`;

/**
 * What one sender does in the same way shares a sentence. Those about records come first.
 * @param {Scene} scene @param {number} at
 */
function messageSentences({ timeline, states }, at) {
  /** @type {Map<string, {from: any, phrase: string, numbers: Map<any, number[]>}>} The records for each receiver. */
  const sentences = new Map();
  for (const { message, fate } of timeline.flights(at)) {
    if (fate === "held") continue;
    const { kind, response, error, from, to, records: carried = [] } = message;
    let phrase = PHRASES[response ? `${kind} response` : kind];
    if (error) phrase = `answers the ${kind} of TO with ${error}`;
    else if (!phrase || (phrase.includes("THEM") && carried.length === 0))
      phrase = response ? `answers the ${kind} of TO` : `sends ${kind} to TO`;
    const key = JSON.stringify([from, phrase]);
    const numbers = sentences.get(key)?.numbers ?? new Map();
    sentences.set(key, { from, phrase, numbers: numbers.set(to, [...(numbers.get(to) ?? []), ...carried]) });
  }
  const named = (/** @type {number[]} */ numbers) =>
    records(
      states.labels([...new Set(numbers)].sort((left, right) => left - right)),
      states.ever.records?.[numbers[0]]?.source ? "invoice" : "record",
    );
  return [...sentences.values()]
    .sort((left, right) => Number(right.phrase.includes("THEM")) - Number(left.phrase.includes("THEM")))
    .map(({ from, phrase, numbers }) => {
      /** @type {Map<string, any[]>} */
      const receivers = new Map();
      for (const [to, some] of numbers) {
        const them = phrase.includes("THEM") ? named(some) : "";
        receivers.set(them, [...(receivers.get(them) ?? []), to]);
      }
      const clauses = [...receivers].map(([them, ends], index) =>
        phrase
          .slice(index > 0 ? phrase.indexOf("THEM") : 0)
          .replace(/\b(TO|THEM)\b/g, (word) => (word === "TO" ? parties(ends) : them)),
      );
      const last = clauses.length > 1 ? `, and ${clauses.pop()}` : "";
      return `${typeof from === "number" ? `Node ${from}` : from} ${clauses.join(", ")}${last}.`;
    });
}

/** What the lab says about the part of the cluster that the layers are about. @param {Scene} scene */
function explanation({ state, layers }) {
  const parts = [
    layers.includes("groups") && !layers.includes("replication") && state.groups,
    (layers.includes("batches") || !layers.includes("replication")) && state.producers,
    state.partitions,
  ];
  const texts = parts.map((part) => entries(part || {}).flatMap(([, one]) => one.explanation?.split("\n") ?? []));
  const [first = "", ...others] = new Set(texts.find((some) => some.length > 0));
  return others.reduce((text, next) => (text.length + next.length < DETAIL_MAX ? `${text} ${next}` : text), first);
}

/** @param {Scene} scene */
const currentBreak = ({ timeline, at }) => timeline.breaks.find(({ start, end }) => start <= at && at < end);

/**
 * The headline tells what has happened last: an event, or messages. While the run plays, it has to last long enough to
 * be read, and the explanation of the state would change too fast outside a break.
 * @param {Scene} scene
 * @returns {{tone: string, text: string, detail: string, time?: number}}
 */
export function captionOf(scene) {
  const { timeline, recording, at, isPlaying } = scene;
  const events = timeline.latestEvents(at);
  const time = events[0]?.at ?? -Infinity;
  const { departure, motion } = timeline.lastMotion(at);
  const isStill = !isPlaying || currentBreak(scene) !== undefined;
  const detail = isStill ? explanation(scene) : "";
  const isFresh = isPlaying ? timeline.position(at) - timeline.position(time) < READING_S : time === at;
  if (events.length > 0 && (isFresh || time >= motion)) {
    const note = recording.notes?.find((/** @type {any} */ note) => note.at === time && timeline.shows(note));
    const isWeighty = (/** @type {any} */ event) => event.tone === "bad";
    const weighed = [...events.filter(isWeighty), ...events.filter((event) => !isWeighty(event))];
    const texts = (events.length > SENTENCES_MAX + 1 ? weighed : events).map(({ text }) => text);
    const text = abridged(texts, "events");
    const news = detail.split(/(?<=\.) /).filter((/** @type {string} */ one) => !texts.includes(one));
    return { time, tone: toneOf(weighed[0]), text, detail: (isFresh && note?.text) || news.join(" ") };
  }
  const messages = messageSentences(scene, isStill ? at : departure + 1e-6);
  if (messages.length > 0) return { tone: "info", text: abridged(messages, "messages"), detail };
  if (at === timeline.start && !isPlaying) return { tone: "idle", text: "Press Play, or go step by step.", detail };
  return { tone: "idle", text: explanation(scene), detail: "" };
}

/** @param {any} event */
const toneOf = ({ tone }) => (tone === "good" || tone === "bad" ? tone : "info");

/** A timer of a hidden layer is shown too if a break is spent waiting for it. @param {Scene} scene */
function timer(scene) {
  const { state, timeline, at } = scene;
  const breakEnd = currentBreak(scene)?.end ?? -Infinity;
  const [next] = entries(state.timers)
    .map(([, timer]) => timer)
    .filter((timer) => timer.end > at && (timeline.shows(timer) || timer.end <= breakEnd))
    .sort((left, right) => left.end - right.end);
  if (!next) return null;
  const passed = Math.max(0, (at - next.start) / (next.end - next.start));
  return h(
    "div.timer",
    h("span", next.text),
    h(
      "svg.meter.warn",
      { "aria-hidden": "true" },
      h("rect.track", { width: "100%", height: "100%", rx: 3 }),
      h("rect", { width: `${100 * (1 - passed)}%`, height: "100%", rx: 3 }),
    ),
    h("b", `${span(next.end - at)} left`),
  );
}

/** The events and the breaks, on the slider's scale. @param {Scene} scene */
function marks({ timeline, width }) {
  const percent = (/** @type {number} */ ms) => (100 * timeline.position(ms)) / (timeline.length || 1);
  const labelPercent = (100 * 46) / Math.max(200, width < 640 ? width - 50 : width - 450);
  let free = labelPercent / 4;
  const breaks = timeline.breaks.slice(0, MARKS_MAX).map(({ start, end }) => {
    const [from, to] = [percent(start), percent(end)];
    const x = Math.min((from + to) / 2, 100 - labelPercent / 4);
    const fits = x >= free;
    if (fits) free = x + labelPercent;
    return [
      h("line.break", { x1: `${from}%`, x2: `${to}%`, y1: 10, y2: 10 }),
      fits && h("text", { x: `${x}%`, y: 29 }, span(end - start)),
    ];
  });
  return h(
    "svg.marks",
    { "aria-hidden": "true" },
    h("line.rail", { x1: 0, x2: "100%", y1: 10, y2: 10 }),
    breaks,
    timeline.events
      .slice(0, MARKS_MAX)
      .map((event) => h("circle", { class: toneOf(event), cx: `${percent(event.at)}%`, cy: 10, r: 4 })),
  );
}

/** @param {Scene} scene */
function controls(scene) {
  const { timeline, at, isPlaying, speed, actions } = scene;
  const step = (/** @type {any} */ name, /** @type {string} */ label, /** @type {() => void} */ act) =>
    button(icon(name), act, { class: "square", title: label, "aria-label": label });
  const onkeydown = (/** @type {KeyboardEvent} */ event) => {
    const direction = { ArrowLeft: -1, ArrowDown: -1, ArrowRight: 1, ArrowUp: 1 }[event.key];
    if (direction) actions.step(direction);
    else if (event.key === " ") actions.playOrPause();
    else return;
    event.preventDefault();
  };
  return h(
    "div.controls",
    h(
      "div.buttons",
      button([icon(isPlaying ? "pause" : "play"), isPlaying ? "Pause" : "Play"], actions.playOrPause, {
        class: "primary",
      }),
      step("back", "Step back", () => actions.step(-1)),
      step("forward", "Step forwards", () => actions.step(1)),
      step("end", "Skip to the end", () => actions.seek(timeline.end)),
    ),
    h(
      "div.slider",
      marks(scene),
      h("input", {
        type: "range",
        min: 0,
        max: SLIDER_MAX,
        value: Math.round((SLIDER_MAX * timeline.position(at)) / (timeline.length || 1)),
        "aria-label": "Time",
        "aria-valuetext": isPlaying ? "playing" : moment(at),
        onkeydown,
        oninput: (/** @type {any} */ event) =>
          actions.seek(timeline.time((event.target.value / SLIDER_MAX) * timeline.length)),
      }),
    ),
    h("span.clock", moment(at)),
    button(`${speed}×`, () => actions.setSpeed(SPEEDS[(SPEEDS.indexOf(speed) + 1) % SPEEDS.length]), {
      class: "small quiet speed",
      title: "Speed",
      "aria-label": `Speed ${speed}×`,
    }),
  );
}

/** The fields of the messages that are on their way. @param {Scene} scene */
export function messageTable(scene) {
  const { states } = scene;
  const rows = visibleFlights(scene)
    .slice(0, 20)
    .map(({ message, fate }) => {
      const fields = [
        ["partitions", message.partitions?.join(", ")],
        ["records", message.records?.length && list(states.labels(message.records.slice(0, 20)))],
        ["error", message.error],
      ].filter(([, value]) => value);
      return [
        h("b", message.response ? `${message.kind} response` : message.kind),
        `${party(message.from)} to ${party(message.to)}${fate ? `, ${fate}` : ""}`,
        h(
          "div.pairs",
          [...fields, ...entries(message.fields)].map(([name, value]) => h("span", h("small", name), ` ${value}`)),
        ),
      ];
    });
  return rows.length > 0 && table("Messages on their way", ["Message", "Way", "Fields"], rows);
}

/** @param {Scene} scene @param {any} prompt What is shown in the caption's place, if anything. */
export function player(scene, prompt) {
  const { isPlaying, isInspecting, actions } = scene;
  const { time, tone, text, detail } = captionOf(scene);
  const canInspect = !isPlaying && scene.tab === "Picture" && visibleFlights(scene).length > 0;
  return [
    prompt
      ? h("div.caption.info", { key: "prompt" }, prompt)
      : h(
          "div.caption",
          { class: tone },
          h(
            "div.sentences",
            h(
              "p.headline",
              time !== undefined && h("time", moment(time)),
              text,
              canInspect &&
                button(isInspecting ? "Hide fields" : "Show fields", () => actions.inspect(!isInspecting), {
                  class: "link",
                  "aria-expanded": String(isInspecting),
                }),
            ),
            h("p.detail", detail),
          ),
          timer(scene),
        ),
    controls(scene),
    canInspect && isInspecting && h("div.inspector", messageTable(scene)),
  ];
}
