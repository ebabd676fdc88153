// The links between the boxes, and the messages that travel on them. They are drawn over the boxes, in their pixels.

import { h } from "../dom.js";
import { entries } from "./parts.js";
import { isDown } from "./stage.js";
import { ranges, span } from "./words.js";

/**
 * @typedef {import("./playground.js").Scene} Scene
 * @typedef {{left: number, right: number, top: number, bottom: number}} Box
 * @typedef {{boxes: Map<string, Box>, width: number, isStacked: boolean}} Places
 * @typedef {{key: string, points: number[][], isReversed: boolean, isArc: boolean}} Wire A cubic Bézier curve.
 */

const TOKEN_HEIGHT = 20;
const LETTER_WIDTH = 6.8;
const TOKENS_MAX = 40;
const LABELS_MAX = 2;

/** @param {Element} stage @returns {Places} */
export function measurePlaces(stage) {
  const origin = stage.getBoundingClientRect();
  const boxes = new Map();
  for (const element of stage.querySelectorAll("[data-end]")) {
    const { left, right, top, bottom } = element.getBoundingClientRect();
    boxes.set(element.getAttribute("data-end"), {
      left: left - origin.left,
      right: right - origin.left,
      top: top - origin.top,
      bottom: bottom - origin.top,
    });
  }
  return { boxes, width: origin.width, isStacked: stage.classList.contains("stacked") };
}

const middle = (/** @type {Box} */ box) => (box.top + box.bottom) / 2;

/** A link between two nodes is an arc on their right. A longer arc encloses the shorter ones. @returns {Wire | null} */
function arc(/** @type {Places} */ { boxes, width, isStacked }, /** @type {number} */ from, /** @type {number} */ to) {
  const [upper, lower] = [Math.min(from, to), Math.max(from, to)];
  const [above, below] = [boxes.get(`${upper}`), boxes.get(`${lower}`)];
  if (!above || !below || upper === lower) return null;
  const longest = [...boxes.keys()].filter((key) => /^\d+$/.test(key)).length - 1;
  const reach = longest > 1 ? (lower - upper - 1) / (longest - 1) : 0;
  const inset = (/** @type {Box} */ box) => (box.bottom - box.top) * (0.16 - 0.34 * reach);
  const groups = isStacked ? undefined : [...boxes].find(([key]) => key.startsWith("member "));
  const room = Math.min(150, (groups ? groups[1].left - 30 : width - (isStacked ? 18 : 96)) - above.right);
  const [x, top, bottom] = [above.right, middle(above) + inset(above), middle(below) - inset(below)];
  const out = x + (4 / 3) * room * (0.45 + 0.55 * reach);
  const points = [
    [x, top],
    [out, top],
    [out, bottom],
    [x, bottom],
  ];
  return { key: `${upper}-${lower}`, points, isReversed: from > to, isArc: true };
}

/**
 * A client's link ends beside the partition that it is about.
 * @param {Places} places @param {number | string} from @param {number | string} to @param {string} [partition]
 * @returns {Wire | null}
 */
function wire(places, from, to, partition) {
  if (typeof from === "number" && typeof to === "number") return arc(places, from, to);
  const { boxes, isStacked } = places;
  const [name, id] = typeof from === "number" ? [to, from] : [from, to];
  const [client, node] = [boxes.get(`member ${name}`) ?? boxes.get(`producer ${name}`), boxes.get(`${id}`)];
  const row = boxes.get(`${id} ${partition}`) ?? boxes.get(`${id} header`);
  if (!client || !node || !row) return null;
  const isRight = !isStacked && client.left > node.right;
  const start = [isStacked || isRight ? client.left : client.right, middle(client)];
  const end = [isRight ? node.right : node.left, middle(row)];
  const bend = isStacked ? 8 : (start[0] + end[0]) / 2;
  const points = [start, [bend, start[1]], [bend, end[1]], end];
  return { key: `${name} ${id} ${end[1]}`, points, isReversed: typeof from === "number", isArc: false };
}

/** @param {Wire} wire @param {number} fraction */
function pointOn({ points, isReversed }, fraction) {
  const t = isReversed ? 1 - fraction : fraction;
  const weights = [(1 - t) ** 3, 3 * t * (1 - t) ** 2, 3 * t ** 2 * (1 - t), t ** 3];
  return [0, 1].map((axis) => points.reduce((sum, point, index) => sum + weights[index] * point[axis], 0));
}

/** The links that are in use even while no message is shown on them. @param {Scene} scene @param {Places} places */
function standingWires({ state, layers }, places) {
  const isUp = (/** @type {number} */ id) => state.nodes?.[id] && !isDown(state.nodes[id]);
  const wires = [];
  for (const [name, producer] of entries(state.producers))
    for (const [partition, id] of entries(producer.leaders))
      if (isUp(id) && !places.boxes.has(`member ${name}`)) wires.push(wire(places, name, id, partition));
  for (const [, group] of entries(state.groups))
    for (const [name, member] of entries(group.members))
      for (const [partition, { node }] of entries(member.assigned))
        if (member.state === "running" && isUp(node)) wires.push(wire(places, name, node, partition));
  if (layers.includes("replication"))
    for (const [, { leader, replicas }] of entries(state.partitions))
      for (const [id] of entries(replicas))
        if (isUp(leader) && isUp(Number(id))) wires.push(arc(places, leader, Number(id)));
  return wires;
}

/** @param {Wire} wire @param {string} kind */
const line = ({ key, points: [start, ...rest] }, kind) =>
  h("path.wire", { key, class: kind, d: `M${start}C${rest.join(" ")}` });

/** @param {Box} one @param {Box} other */
const overlap = (one, other) =>
  one.left < other.right && other.left < one.right && one.top < other.bottom && other.top < one.bottom;

/** @param {number} x @param {number} y @param {number} width @param {number} height @returns {Box} */
const around = (x, y, width, height) => ({
  left: x - width / 2,
  right: x + width / 2,
  top: y - height / 2,
  bottom: y + height / 2,
});

/** Whether a message moves its records, and does not only refer to them. @param {any} message */
const carriesRecords = (message) =>
  message.records?.length > 0 && Boolean(message.response) === (message.layer === "fetch");

/** @param {Scene} scene @param {any} message @param {number[]} numbers @param {number} lettersMax */
function tokenText({ states }, message, numbers, lettersMax) {
  if (message.error) return "✕";
  if (!carriesRecords(message)) return message.response ? "✓" : "";
  const text = ranges(states.labels(numbers)).join(",");
  return text.length <= lettersMax ? text : `×${numbers.length}`;
}

/** @param {{message: any, fate?: string}} token @returns {string} */
const labelOf = ({ message, fate }) => fate ?? (message.error ? "error" : message.response ? "response" : message.kind);

/** Of the messages that wait at a cut, only records matter, and only while their sender lives. @param {Scene} scene */
export const visibleFlights = ({ timeline, state, at }) =>
  timeline
    .flights(at)
    .filter(({ message, fate }) => fate !== "held" || (carriesRecords(message) && !isDown(state.nodes[message.from])));

/** The messages that wait at the same place become one. @param {Scene} scene @param {Places} places */
function tokensOf(scene, places) {
  const tokens = new Map();
  for (const { message, fate, fraction } of visibleFlights(scene)) {
    const way = wire(places, message.from, message.to, message.partitions?.[0]);
    if (!way) continue;
    const key = fate === "held" ? `${way.key} ${way.isReversed}` : message;
    const numbers = [...new Set([...(tokens.get(key)?.numbers ?? []), ...(message.records ?? [])])];
    tokens.set(key, { message, fate, fraction, way, numbers });
  }
  // Records come first, because the first token gets the place that two of them need.
  return [...tokens.values()]
    .sort((left, right) => Number(carriesRecords(right.message)) - Number(carriesRecords(left.message)))
    .slice(0, TOKENS_MAX);
}

/** @param {Scene} scene @param {Places} places */
export function wires(scene, places) {
  const tokens = tokensOf(scene, places);
  /** @type {Box[]} What a text must not cover. */
  const taken = [...places.boxes.values()];
  const takeIfFree = (/** @type {Box} */ box, among = taken) =>
    box.left >= 0 && box.right <= places.width && !among.some((one) => overlap(one, box)) && among.push(box) > 0;

  const lines = new Map();
  for (const way of standingWires(scene, places)) if (way) lines.set(way.key, line(way, ""));
  for (const { way, fate } of tokens) lines.set(way.key, line(way, fate ? "" : "busy"));
  const faults = entries(scene.state.links).map(([, { nodes, cut, latency }]) => {
    const way = arc(places, nodes[0], nodes[1]);
    if (!way || (!cut && !latency) || nodes.some((/** @type {any} */ id) => isDown(scene.state.nodes[id]))) return null;
    const [x, y] = pointOn(way, 0.5);
    lines.set(way.key, line(way, cut ? "cut" : "delayed"));
    if (cut) taken.push(around(x, y, 14, 14));
    return cut
      ? h("g.gap", { transform: `translate(${x} ${y})` }, h("circle", { r: 9 }), h("path", { d: "M-4-4l8 8M4-4l-8 8" }))
      : takeIfFree(around(x + 38, y, 56, 14)) && h("text", { x: x + 38, y }, `+${span(latency)}`);
  });

  /** @type {Box[]} */
  const tokenBoxes = [];
  const placed = tokens.map((token) => {
    const { message, numbers, way, fraction } = token;
    let text = tokenText(scene, message, numbers, places.isStacked ? 3 : 8);
    const width = Math.max(TOKEN_HEIGHT, text.length * LETTER_WIDTH + 10);
    let [x, y] = pointOn(way, fraction);
    // A token stays beside the boxes, so that it covers none of their text.
    const [from, to] = [way.points[0][0], way.points[3][0]];
    if (way.isArc) x = Math.max(x, from + width / 2);
    else if (places.isStacked) x = Math.min(x, to - width / 2);
    else x = Math.max(Math.min(from, to) + width / 2, Math.min(Math.max(from, to) - width / 2, x));
    const isFirst = takeIfFree(around(x, y, text ? width : 12, text ? TOKEN_HEIGHT : 12), tokenBoxes);
    if (!isFirst) text = "";
    return { ...token, text, x, y, width: text ? width : 12, isFirst };
  });
  taken.push(...tokenBoxes);

  const labels = new Set();
  const drawn = placed.map((token) => {
    const { message, fate, way, text, x, y, width, isFirst } = token;
    const label = labelOf(token);
    // Equal messages between nodes share the label of the outermost one.
    const isInner = way.isArc && placed.some((other) => other.way.isArc && other.x > x && labelOf(other) === label);
    const needsLabel = isFirst && !isInner && !labels.has(label) && labels.size < LABELS_MAX;
    const labelWidth = label.length * LETTER_WIDTH;
    const beside = [x + (width + labelWidth) / 2 + 4, y];
    const [from, to] = [way.points[0][0], way.points[3][0]].sort((left, right) => left - right);
    const inGap = Math.max(from + labelWidth / 2 + 2, Math.min(to - labelWidth / 2 - 2, x));
    const candidates = way.isArc ? [beside] : [-19, 19].map((distance) => [inGap, y + distance]);
    const spot =
      needsLabel && !places.isStacked && candidates.find(([x, y]) => takeIfFree(around(x, y, labelWidth, 15)));
    if (spot) labels.add(label);
    const height = text ? TOKEN_HEIGHT : 12;
    const kind = message.error
      ? "error"
      : carriesRecords(message)
        ? "records"
        : message.response
          ? "response"
          : "request";
    return h(
      "g.token",
      { class: `${kind} ${fate ?? ""}`, onpointerdown: () => scene.actions.inspect(true) },
      h("rect", {
        x: x - width / 2,
        y: y - height / 2,
        width,
        height,
        rx: kind === "records" && text ? 4 : height / 2,
      }),
      text && h("text.content", { x, y }, text),
      spot && h("text", { x: spot[0], y: spot[1] }, label),
    );
  });
  return [h("g", [...lines.values()]), h("g", faults), h("g", drawn.reverse())];
}
