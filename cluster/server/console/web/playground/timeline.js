// Time goes by events. A message takes a fraction of a millisecond and a timeout takes many seconds, so the player gives
// each about the same time on the screen. A position is that time, in seconds from the start.

import { entries } from "./parts.js";
import { rounded } from "./words.js";

/**
 * A part of a message's way. `from` and `to` are fractions of its link.
 * @typedef {{message: any, start: number, end: number, from: number, to: number, fate?: "held" | "lost"}} Leg
 */

const FLIGHT_S = 0.8;
const EVENT_S = 1.8;
const PAUSE_S = 0.3;
const BREAK_S = 2.5;
// A quiet stretch is a pause from the first length on, and a break from the second.
const PAUSE_MS = 1;
const BREAK_MS = 600;

/** @type {Record<string, string>} The layers of a recording that belong to a layer of another name in the view. */
const SHOWN_WITH = { fetch: "groups", transactions: "groups" };
const ALWAYS_SHOWN = ["steps", "produce", "metadata"];

// These events remove cells, which every picture shows.
const ALWAYS_SHOWN_KINDS = ["deleted", "compacted"];
const PREPARATIONS = ["FindCoordinator", "ListOffsets", "OffsetFetch"];
// An exchange of metadata is shown if a client learns something within this time.
const LEARNING_MS = 3;

/** Whether a message would only distract from the others. @param {any} message @param {number[]} learningTimes */
function isRoutine({ minor, kind, layer, left, arrived, lost }, learningTimes) {
  if (minor || PREPARATIONS.includes(kind) || (kind === "BeginQuorumEpoch" && lost !== undefined)) return true;
  return layer === "metadata" && !(learningTimes[rank(learningTimes, left)] <= arrived + LEARNING_MS);
}

/** How many of the ascending values are at most this one. @param {number[]} values @param {number} value */
function rank(values, value) {
  let [low, high] = [0, values.length];
  while (low < high) {
    const middle = (low + high) >> 1;
    if (values[middle] <= value) low = middle + 1;
    else high = middle;
  }
  return low;
}

/** Maps a value from one ascending scale to another. @param {number[]} from @param {number[]} to @param {number} value */
function convert(from, to, value) {
  const index = rank(from, value) - 1;
  if (index < 0) return to[0];
  if (index === from.length - 1) return to[index];
  return to[index] + ((value - from[index]) / (from[index + 1] - from[index])) * (to[index + 1] - to[index]);
}

/** @param {any} message @param {number} usualMs for a flight @param {number} end of the run @returns {Leg[]} */
function legsOf(message, usualMs, end) {
  const { left, arrived, held, lost } = message;
  if (held === undefined && lost === undefined)
    return [{ message, start: left, end: arrived ?? end + usualMs, from: 0, to: 1 }];
  // A cut is drawn in the middle of a link between nodes, and the message stops in front of it.
  const to = typeof message.from === typeof message.to ? 0.3 : 0.7;
  const halfAfter = (/** @type {number} */ ms) => rounded(ms + usualMs / 2, 6);
  const stopped = Math.min(Math.max(held ?? lost, halfAfter(left)), arrived ?? Infinity);
  /** @type {Leg[]} */
  const legs = [{ message, start: left, end: stopped, from: 0, to }];
  if (held === undefined)
    return [...legs, { message, start: stopped, end: halfAfter(stopped), from: to, to, fate: "lost" }];
  const released = Math.max(stopped, arrived === undefined ? (lost ?? Infinity) : halfAfter(arrived - usualMs));
  legs.push({ message, start: stopped, end: released, from: to, to, fate: "held" });
  return arrived === undefined ? legs : [...legs, { message, start: released, end: arrived, from: to, to: 1 }];
}

/** Whether a change adds, removes or marks a record's cell. @param {any} patch @param {string[]} layers */
const changesCells = (patch, layers) =>
  patch.records ||
  entries(patch.partitions).some(([, partition]) =>
    entries(partition?.replicas).some(
      ([, replica]) => replica?.log || (layers.includes("disk") && replica?.synced_end),
    ),
  ) ||
  (layers.includes("groups") &&
    entries(patch.groups).some(
      ([, group]) => group?.committed || entries(group?.members).some(([, member]) => member?.processed),
    ));

export class Timeline {
  /** @type {number[]} The times between which the clock runs evenly, and their positions. */
  #times;
  #positions = [0];
  /** @type {Leg[]} */
  #legs;
  /** @type {{start: number, end: number}[]} */
  breaks = [];

  /** @param {any} recording @param {string[]} layers @param {number} start */
  constructor(recording, layers, start) {
    /** @type {number} */
    this.end = recording.end;
    this.start = Math.min(start, this.end);
    this.shows = (/** @type {any} */ { layer, kind }) =>
      ALWAYS_SHOWN.includes(layer) || ALWAYS_SHOWN_KINDS.includes(kind) || layers.includes(SHOWN_WITH[layer] ?? layer);
    const isInside = (/** @type {number} */ ms) => ms >= this.start && ms <= this.end;

    /** @type {any[]} */
    this.events = (recording.events ?? []).filter(
      (/** @type {any} */ event) => isInside(event.at) && this.shows(event),
    );
    const learningTimes = this.events.filter(({ layer }) => layer === "metadata").map(({ at }) => at);
    /** @type {any[]} */
    const messages = (recording.messages ?? []).filter(
      (/** @type {any} */ one) => this.shows(one) && !isRoutine(one, learningTimes),
    );
    const flights = messages.map(({ left, arrived }) => arrived - left).filter((ms) => ms > 0);
    const usualMs = Math.min(1, flights.sort((left, right) => left - right)[flights.length >> 3] ?? 1);
    this.#legs = messages
      .flatMap((message) => legsOf(message, usualMs, this.end))
      .filter((leg) => leg.end > Math.max(leg.start, this.start));
    const moving = this.#legs.filter(({ fate }) => fate !== "held");

    const eventTimes = new Set(this.events.map(({ at }) => at));
    /** @type {number[]} */
    const changeTimes = recording.changes
      .filter((/** @type {any} */ [, patch]) => changesCells(patch, layers))
      .map((/** @type {any} */ [at]) => at);
    const ascending = (/** @type {number[]} */ times) => times.sort((left, right) => left - right);
    const [starts, ends] = [ascending(moving.map((leg) => leg.start)), ascending(moving.map((leg) => leg.end))];
    const times = [this.start, this.end, ...eventTimes, ...changeTimes, ...starts, ...ends];
    this.#times = ascending([...new Set(times)].filter(isInside));

    const stops = [this.start, this.end, ...eventTimes];
    this.#times.slice(1).forEach((end, index) => {
      const start = this.#times[index];
      const [ms, isQuiet] = [end - start, rank(starts, start) === rank(ends, start)];
      let seconds = Math.min((FLIGHT_S * ms) / usualMs, isQuiet ? PAUSE_S : 1.5 * FLIGHT_S);
      // A node needs a moment for a message that has arrived, so a step ends a little after the pause has begun.
      // Before the first message, only a producer's buffer has anything to show.
      const hasBegun = rank(starts, start) > 0 || (start > this.start && layers.includes("batches"));
      if (isQuiet && hasBegun && ms >= PAUSE_MS && !eventTimes.has(start)) stops.push(start + PAUSE_MS / 2);
      if (isQuiet && ms >= BREAK_MS) {
        this.breaks.push({ start, end });
        seconds = end === this.end ? BREAK_S / 2 : BREAK_S;
      }
      if (eventTimes.has(start)) seconds = Math.max(seconds, EVENT_S);
      this.#positions.push(this.#positions[index] + seconds);
    });
    this.length = this.position(this.end);

    // A step stops while a message is under way, because it cannot be seen at either end.
    let last = -Infinity;
    for (const leg of moving.filter(({ fate }) => !fate).sort((left, right) => left.end - right.end)) {
      const [from, to] = [this.position(leg.start), this.position(leg.end)];
      if (last < from || last > to) stops.push(this.time((last = from + 0.6 * (to - from))));
    }
    /** The times at which a step forwards or back ends. */
    this.stops = ascending([...new Set(stops.map((ms) => rounded(ms, 6)))]);
  }

  /** @param {number} ms */
  position(ms) {
    return convert(this.#times, this.#positions, ms);
  }

  /** @param {number} position */
  time(position) {
    return rounded(convert(this.#positions, this.#times, position), 6);
  }

  /** @param {number} ms */
  after(ms) {
    return this.stops[rank(this.stops, ms)] ?? this.end;
  }

  /** @param {number} ms */
  before(ms) {
    return this.stops.findLast((stop) => stop < ms) ?? this.start;
  }

  /** The messages on their way, each with the fraction of its link that it has passed. @param {number} ms */
  flights(ms) {
    return this.#legs
      .filter(({ start, end }) => start < ms && ms < end)
      .map(({ message, start, end, from, to, fate }) => {
        const passed = (this.position(ms) - this.position(start)) / (this.position(end) - this.position(start)) || 0;
        return { message, fate, fraction: from + (to - from) * (end > this.end ? passed / 2 : passed) };
      });
  }

  /** Returns when a message last began to move, and the last time up to this one at which any moved. @param {number} ms */
  lastMotion(ms) {
    let [departure, motion] = [-Infinity, -Infinity];
    for (const { start, end, fate } of this.#legs)
      if (!fate && start < ms) [departure, motion] = [Math.max(departure, start), Math.max(motion, Math.min(ms, end))];
    return { departure, motion };
  }

  /** The events of the latest moment that has any. @param {number} ms */
  latestEvents(ms) {
    const at = this.events.findLast((event) => event.at <= ms)?.at;
    return this.events.filter((event) => event.at === at);
  }
}
