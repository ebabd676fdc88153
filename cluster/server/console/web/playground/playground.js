// The playground: one moving picture of a simulated cluster. The console, a notebook and the static page all mount it.
//
// A host needs this folder, ../dom.js and ../base.css, at these relative places. The modules import each other only by
// lines of the form `import { a } from "./b.js";`, without cycles. They fetch nothing, parse no HTML, and set no style
// attribute. The view lives in an open shadow root, so its styles and those of the page do not meet. It fills the width
// of its element, and adapts to that width. It is light or dark as the element's CSS property `color-scheme` says.
//
// The link's state is a query string, and may come from a stranger:
//   lesson=acks&knob=1      a lesson, and the value of its knob. Without `lesson`, `seed` and `step`, the first lesson
//   seed=7&nodes=3&end=600  the script; `end` is in ms. In a lesson these are present only if they differ from its own
//   set=NAME=VALUE          a setting of the nodes, repeated
//   step=100@kill+leader    a step, repeated. One without a time comes before the start. A lesson's own are not listed
//   layers=replication,disk what the picture shows, if it is not what the lesson or the run suggests
//   at=39.2                 the time that is shown, in ms. Without it, a lesson is at its start, and a script at its end
//   version=0.1.0           the version that made the link

import { h, render } from "../dom.js";
import { Clock } from "./clock.js";
import {
  aftermath,
  identityOf,
  isChanged,
  readLink,
  scriptOf,
  suggestionOf,
  unchanged,
  writeLink,
} from "./experiment.js";
import {
  course,
  differences,
  guessField,
  knobBar,
  layerBar,
  outcome,
  outcomeText,
  overrides,
  refusals,
} from "./lesson.js";
import { button, copying, entries } from "./parts.js";
import { captionOf, player } from "./player.js";
import { legend, marksOf, measureRoom, stage, whyTooLarge } from "./stage.js";
import { States } from "./states.js";
import { stepsPanel } from "./steps.js";
import { tables } from "./tables.js";
import { Timeline } from "./timeline.js";
import { measurePlaces, wires } from "./wires.js";
import { rounded, sentence } from "./words.js";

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
 *
 * @typedef {import("./experiment.js").Experiment} Experiment
 * @typedef {Playground["actions"]} Actions
 * @typedef {NonNullable<ReturnType<Playground["scene"]>>} Scene All that the parts need to draw one moment.
 */

const TABS = ["Picture", "Table", "Steps"];
// A browser limits how often the URL may change.
const WRITE_DELAY_MS = 300;

/**
 * Shows the playground in an empty element. Its headings begin at h2, so a page supplies the h1.
 * @param {HTMLElement} element
 * @param {Host} host
 * @returns {{refresh: () => void, end: () => void}} Call `refresh` when the link's state has changed from outside; it
 *   does nothing if the state is the one that the view has written. Call `end` before the element is removed.
 */
export function mount(element, host) {
  const shadow = element.attachShadow({ mode: "open" });
  const root = shadow.appendChild(document.createElement("div"));
  const view = new Playground(root, host);
  const resizing = new ResizeObserver(() => requestAnimationFrame(() => view.draw()));
  addStyles(shadow, host.styles).then(() => {
    root.className = "playground";
    resizing.observe(root);
    view.draw();
  });
  view.refresh();
  return { refresh: () => view.refresh(), end: () => (resizing.disconnect(), view.end()) };
}

/** @param {ShadowRoot} shadow @param {string} [text] */
async function addStyles(shadow, text) {
  if (text !== undefined) return void (shadow.adoptedStyleSheets = [await new CSSStyleSheet().replace(text)]);
  const loads = ["../base.css", "playground.css"].map((path) => {
    const link = Object.assign(document.createElement("link"), { rel: "stylesheet" });
    link.href = new URL(path, import.meta.url).href;
    shadow.append(link);
    return new Promise((resolve) => (link.onload = link.onerror = resolve));
  });
  await Promise.all(loads);
}

/** Consumers are shown even in a lesson that has none of its own. @param {Experiment} experiment @param {any} ever */
const usualLayers = ({ lesson }, ever) => [
  ...new Set([...(lesson?.layers ?? ["replication"]), ...(entries(ever.groups).length > 0 ? ["groups"] : [])]),
];

class Playground {
  /** @type {Experiment} The one that is asked for. Its run may not be there yet. */
  #experiment;
  /** @type {{experiment: Experiment, recording: any, states: States, timeline: Timeline, layers: string[]} | null} */
  #run = null;
  #clock = new Clock(() => this.#timeChanged());
  /** @type {Map<string, {summary?: any, guess?: string}>} What the learner has guessed and seen, for each experiment. */
  #trials = new Map();
  /** @type {Set<string>} The lessons in which every value has been tried. */
  #finished = new Set();

  #tab = "Picture";
  /** @type {string | null} */
  #openMenu = null;
  #isCourseOpen = false;
  #isInspecting = false;
  #warning = "";
  #error = "";
  #room = { log: 16, producer: 8, member: 8 };

  /** @type {Promise<any>} */
  #simulations = Promise.resolve();
  /** @type {Experiment | null} The newest that waits for its run. */
  #awaited = null;
  /** @type {string | null} */
  #link = null;
  #writeTimer = 0;
  #hasEnded = false;
  #root;
  #host;
  /** @type {any[]} */
  #lessons;

  /** @param {HTMLElement} root @param {Host} host */
  constructor(root, host) {
    this.#root = root;
    this.#host = host;
    this.#lessons = host.lessons?.lessons ?? [];
    this.#experiment = readLink("", this.#lessons, host.version).experiment;
    const closeMenu = (/** @type {any} */ event) => {
      if (this.#openMenu && !event.target.closest(".menu")) this.actions.openMenu(null);
    };
    root.addEventListener("click", closeMenu);
    root.addEventListener("focusin", closeMenu);
  }

  actions = {
    playOrPause: () => {
      if (this.#clock.isPlaying) return this.#clock.seek(this.#clock.at);
      this.#revealPicture();
      this.#clock.play();
    },
    step: (/** @type {number} */ direction) => (this.#clock.step(direction), this.#revealPicture()),
    seek: (/** @type {number} */ at) => this.#clock.seek(at),
    setSpeed: (/** @type {number} */ speed) => ((this.#clock.speed = speed), this.draw()),
    inspect: (/** @type {boolean} */ isOn) => ((this.#isInspecting = isOn), this.#clock.seek(this.#clock.at)),
    openMenu: (/** @type {string | null} */ name) => ((this.#openMenu = name), this.#clock.seek(this.#clock.at)),
    guess: (/** @type {string} */ guess) => void (this.#trial(this.#experiment).guess = guess),
    take: (/** @type {string} */ line) => this.#take(line),
    /** Runs a variant of the experiment. */
    change: (/** @type {Experiment} */ experiment, at = this.#clock.at) => {
      this.#warning = "";
      this.#write(experiment, at, true);
      return this.#show(experiment, at);
    },
    /** Begins another experiment. The button that leads there disappears, so the heading gets the focus. */
    open: (/** @type {Experiment} */ experiment) => {
      [this.#isCourseOpen, this.#tab] = [false, "Picture"];
      this.actions.change(experiment, 0);
      this.#root.querySelector("h2")?.focus();
    },
    /** Plays what a lesson suggests. The slider gets the focus, so that the keyboard can pause it or step through it. */
    follow: async (/** @type {any} */ lesson) => {
      const { experiment, start } = suggestionOf(lesson);
      this.#tab = "Picture";
      // With reduced motion, playing jumps to the next event at once, and that must be the first step.
      await this.actions.change(experiment, start - 0.001);
      if (this.#run?.experiment !== experiment || this.#awaited || this.#hasEnded) return;
      /** @type {HTMLElement | null} */ (this.#root.querySelector(".slider input"))?.focus({ preventScroll: true });
      this.actions.playOrPause();
    },
  };

  #revealPicture() {
    this.#root.querySelector(".picture")?.scrollIntoView({ block: "nearest" });
  }

  refresh() {
    if (this.#host.read() === this.#link) return;
    clearTimeout(this.#writeTimer);
    this.#link = this.#host.read();
    const { experiment, at, warning } = readLink(this.#link ?? "", this.#lessons, this.#host.version);
    this.#warning = warning;
    this.#show(experiment, at ?? Infinity);
  }

  end() {
    this.#hasEnded = true;
    this.#awaited = null;
    this.#clock.stop();
    clearTimeout(this.#writeTimer);
  }

  // --- Runs

  /** Returns its recording, or null if it has failed or a newer experiment is wanted. @param {Experiment} experiment */
  async #simulate(experiment) {
    [this.#awaited, this.#error] = [experiment, ""];
    this.#clock.stop();
    clearTimeout(this.#writeTimer);
    this.draw();
    const simulation = this.#simulations.then(() =>
      this.#awaited === experiment ? this.#host.simulate(scriptOf(experiment)) : null,
    );
    this.#simulations = simulation.catch(() => {});
    const [result] = await Promise.allSettled([simulation]);
    if (this.#awaited !== experiment) return null;
    this.#awaited = null;
    if (result.status === "fulfilled") return result.value;
    this.#error = sentence(String(result.reason?.message ?? result.reason));
    return null;
  }

  /** @param {Experiment} experiment @param {number} at */
  async #show(experiment, at) {
    if (experiment.lesson !== this.#experiment.lesson) this.#run = null;
    this.#experiment = experiment;
    const recording = await this.#simulate(experiment);
    if (recording) return this.#load(experiment, recording, at);
    if (this.#error) this.#run = null;
    this.draw();
  }

  /** @param {Experiment} experiment @param {any} recording @param {number} at */
  #load(experiment, recording, at) {
    const states = new States(recording.changes);
    const layers = experiment.layers ?? usualLayers(experiment, states.ever);
    const timeline = new Timeline(recording, layers, experiment.knob?.start ?? experiment.lesson?.start ?? 0);
    [this.#experiment, this.#run] = [experiment, { experiment, recording, states, timeline, layers }];
    this.#clock.load(timeline, at);
  }

  /** Adds a step at the time that is shown, unless the lab refuses it. @param {string} line */
  async #take(line) {
    if (!this.#run || this.#awaited) return false;
    const at = rounded(this.#clock.at, 3);
    const step = `${at}@${line}`;
    const { end } = this.#run.recording;
    const needed = Math.ceil(at + aftermath(end));
    const before = this.#experiment;
    const experiment = { ...before, steps: [...before.steps, step], end: needed > end ? needed : before.end };
    if (before.layers && /^(consumer|worker)\s/.test(line))
      experiment.layers = [...new Set([...before.layers, "groups"])];
    const recording = await this.#simulate(experiment);
    const refusal = recording?.steps?.findLast((/** @type {any} */ taken) => taken.step === step)?.error;
    if (refusal) this.#error = sentence(refusal);
    if (!recording || refusal) return (this.draw(), false);
    this.#write(experiment, at, true);
    this.#load(experiment, recording, at);
    return true;
  }

  /** @param {Experiment} experiment */
  #trial(experiment) {
    const key = identityOf(experiment);
    if (!this.#trials.has(key)) this.#trials.set(key, {});
    return this.#trials.get(key) ?? {};
  }

  /** @param {Experiment} experiment @param {number} at @param {boolean} isNew */
  #write(experiment, at, isNew) {
    const link = writeLink(experiment, at, this.#host.version);
    if (link === this.#link) return;
    this.#host.write(link, isNew);
    this.#link = this.#host.read();
  }

  #timeChanged() {
    const [run, { at, isMoving }] = [this.#run, this.#clock];
    clearTimeout(this.#writeTimer);
    if (!run || this.#awaited) return this.draw();
    const { experiment, recording, timeline } = run;
    const isEnd = experiment.lesson && at >= timeline.end;
    const isFirstEnd = isEnd && !this.#trial(experiment).summary;
    if (isEnd) {
      this.#trial(experiment).summary = recording.summary ?? {};
      const isTried = (/** @type {any} */ knob) => this.#trial(unchanged({ ...experiment, knob })).summary;
      if (experiment.lesson.knob.values.every(isTried)) this.#finished.add(experiment.lesson.id);
    }
    // The link may have changed from outside, shortly before the host says so.
    const write = () => this.#host.read() === this.#link && this.#write(experiment, at, false);
    if (!isMoving) this.#writeTimer = setTimeout(write, WRITE_DELAY_MS);
    this.draw();
    if (isFirstEnd && this.#root.matches(":focus-within"))
      this.#root.querySelector(".outcome")?.scrollIntoView({ block: "nearest" });
  }

  // --- Drawing

  scene() {
    if (!this.#run) return null;
    const { states } = this.#run;
    const { at, isPlaying, speed } = this.#clock;
    const state = states.at(at);
    return {
      ...this.#run,
      state,
      ever: states.ever,
      marks: marksOf(state),
      at,
      isPlaying,
      speed,
      tab: this.#tab,
      openMenu: this.#openMenu,
      isInspecting: this.#isInspecting,
      room: this.#room,
      width: this.#root.clientWidth,
      actions: this.actions,
    };
  }

  /** The cells that fit and the ends of the wires are known only when the browser has laid out the boxes. */
  draw() {
    if (this.#hasEnded || !this.#root.className) return;
    const scene = this.scene();
    render(this.#root, this.#page(scene, this.#wires));
    const stage = this.#root.querySelector(".stage");
    if (!stage || !scene) return;
    const room = measureRoom(stage);
    if (JSON.stringify(room) !== JSON.stringify(this.#room)) {
      scene.room = this.#room = room;
      render(this.#root, this.#page(scene, this.#wires));
    }
    this.#wires = wires(scene, measurePlaces(stage));
    render(/** @type {Element} */ (this.#root.querySelector(".wires")), this.#wires);
  }

  /** @type {any} */
  #wires = null;

  #heading() {
    const [{ lesson }, host] = [this.#experiment, this.#host];
    const hasCourse = host.hasCourse !== false && this.#lessons.length > 0;
    if (!lesson && !hasCourse && !host.address) return h("h2.unseen", { tabindex: -1 }, "Simulation");
    const place = hasCourse ? `Lesson ${this.#lessons.indexOf(lesson) + 1} of ${this.#lessons.length}: ` : "";
    const { seed, nodes } = scriptOf(this.#experiment);
    const toggle = () => ((this.#isCourseOpen = !this.#isCourseOpen), this.draw());
    const address = () => host.address?.(writeLink(this.#experiment, this.#clock.at, host.version)) ?? "";
    return h(
      "div.top",
      h(
        "div",
        h("p.above", lesson ? place + lesson.title : `Seed ${seed}, ${nodes} ${nodes === 1 ? "node" : "nodes"}`),
        h("h2", { tabindex: -1 }, lesson?.question ?? "Free play"),
      ),
      h(
        "div.actions",
        hasCourse && button("All lessons", toggle, { "aria-expanded": String(this.#isCourseOpen) }),
        host.address && button("Copy link", copying(address)),
      ),
    );
  }

  /** @param {Scene | null} scene @param {any} wires */
  #content(scene, wires) {
    if (this.#tab === "Steps" || (!scene && this.#error))
      return stepsPanel(scene?.experiment ?? this.#experiment, scene, this.actions);
    if (!scene) return h("div.empty.waiting", "The cluster starts…");
    const excuse = whyTooLarge(scene.ever);
    if (this.#tab === "Table" || excuse) return [this.#tab === "Picture" && h("p.remark", excuse), tables(scene)];
    return h("div.picture", stage(scene), h("svg.wires", { "aria-hidden": "true" }, wires));
  }

  /** @param {Scene | null} scene @param {any} wires */
  #page(scene, wires) {
    const [experiment, host, actions] = [this.#experiment, this.#host, this.actions];
    const { lesson } = experiment;
    const trial = this.#trial(experiment);
    const tab = (/** @type {string} */ name) =>
      button(name, () => ((this.#tab = name), this.draw()), { "aria-pressed": String(name === this.#tab) });
    const next = host.hasCourse !== false && this.#lessons[this.#lessons.indexOf(lesson) + 1];
    const notes = lesson?.differences ?? scene?.recording.notes?.filter(scene.timeline.shows) ?? [];
    const isNew = lesson?.guess && !trial.summary && !isChanged(experiment);
    const asksGuess = isNew && !scene?.isPlaying && scene?.at === scene?.timeline.start;
    const isPicture = scene && this.#tab === "Picture" && !whyTooLarge(scene.ever);
    return [
      this.#heading(),
      this.#isCourseOpen && course(this.#lessons, lesson, this.#finished, actions),
      lesson ? h("p.introduction", lesson.introduction) : null,
      this.#warning ? h("p.notice.warn", this.#warning) : null,
      scene?.recording.cut ? h("p.notice.warn", scene.recording.cut) : null,
      overrides(experiment),
      scene && refusals(scene.recording),
      h(
        "section.card.player",
        { "aria-busy": String(this.#awaited !== null), "data-at": this.#clock.isMoving ? null : scene?.at },
        h(
          "div.bar",
          lesson
            ? knobBar(experiment, actions)
            : layerBar(experiment, experiment.layers ?? scene?.layers ?? [], actions),
          h("div.views", TABS.map(tab)),
        ),
        h("div.content", this.#content(scene, wires)),
        isPicture ? legend(scene) : null,
        h(
          "div.footer",
          h("div", { role: "alert" }, this.#error ? h("p.notice.bad", this.#error) : null),
          scene && player(scene, asksGuess && guessField(experiment, trial.guess ?? "", actions)),
        ),
      ),
      lesson && outcome(experiment, (one) => this.#trial(one), host.lessons.figures, next, actions),
      differences(notes, host.docs),
      h("div.unseen", { role: "status" }, scene && !this.#clock.isMoving ? this.#spoken(scene) : null),
    ];
  }

  /** @param {Scene} scene */
  #spoken(scene) {
    const { experiment, recording, timeline, at } = scene;
    if (experiment.lesson && at >= timeline.end) return outcomeText(experiment, recording.summary ?? {});
    const { text, detail } = captionOf(scene);
    return `${text} ${detail}`;
  }
}
