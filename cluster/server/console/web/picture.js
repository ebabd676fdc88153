// The replica picture of a partition: a bar for each replica's log, and marks for the offsets that matter to clients.

import { h } from "./dom.js";
import * as format from "./format.js";
import { link } from "./page.js";

/**
 * @typedef {object} Replica
 * @property {number} node
 * @property {"leader" | "in ISR" | "out of ISR" | "down" | "no answer"} state
 * @property {bigint | null} end Its log end offset, or the last that was seen.
 *
 * @typedef {object} Partition
 * @property {string} name
 * @property {string} summary
 * @property {Replica[]} replicas
 * @property {bigint | null} start
 * @property {bigint | null} highWatermark
 * @property {bigint | null} lastStable
 * @property {{name: string, offset: bigint, isLinked?: boolean}[]} groups
 * @property {{tone: string, text: string} | null} why
 * @property {any} [actions]
 */

const GROUPS_MAX = 5;
const STYLES = { leader: "leader", "in ISR": "in-sync", "out of ISR": "lagging", down: "down", "no answer": "down" };

/**
 * Places an offset, in percent. The distance from the end goes by its square root, and is never zero for a record. So a lag
 * of a few records shows beside one of a million.
 * @param {bigint} start @param {bigint} end
 */
const scale = (start, end) => (/** @type {bigint} */ offset) => {
  if (end <= start) return 0;
  if (offset >= end) return 100;
  return Math.max(0, Math.min(98.5, 100 * (1 - Math.sqrt(Number(end - offset) / Number(end - start)))));
};

/** @param {Partition} partition */
export function replicaPicture({ name, summary, replicas, start, highWatermark, lastStable, groups, why, actions }) {
  const ends = [...replicas.map((replica) => replica.end), highWatermark].filter((offset) => offset !== null);
  const end = ends.reduce((most, offset) => (offset > most ? offset : most), start ?? 0n);
  const place = scale(start ?? 0n, end);
  const leaderEnd = replicas.find((replica) => replica.state === "leader")?.end ?? null;
  const isHeld = lastStable !== null && highWatermark !== null && lastStable < highWatermark;
  const mark = (/** @type {string} */ kind, /** @type {bigint} */ offset) =>
    h(`line.${kind}`, { x1: `${place(offset)}%`, x2: `${place(offset)}%`, y1: 0, y2: "100%" });
  const track = (/** @type {any[]} */ ...shapes) =>
    h(
      "svg.track",
      { "aria-hidden": "true" },
      shapes,
      isHeld && mark("stable", lastStable),
      highWatermark !== null && mark("high", highWatermark),
    );

  const replicaRows = replicas.map((replica) => {
    const isAway = STYLES[replica.state] === "down";
    const lag = replica.end !== null && leaderEnd !== null && leaderEnd > replica.end ? leaderEnd - replica.end : 0n;
    const bar = { y: 6, height: 14, rx: 3 };
    // What lies above the high watermark is not committed yet.
    const committed =
      replica.end !== null && highWatermark !== null && highWatermark < replica.end ? highWatermark : replica.end;
    return h(
      `div.row.${STYLES[replica.state]}`,
      { key: replica.node },
      h("div.who", h("b", `Node ${replica.node}`), h("span.state", replica.state)),
      track(
        h("rect.rail", { ...bar, width: "100%" }),
        h("rect.uncommitted", { ...bar, width: `${replica.end === null ? 0 : place(replica.end)}%` }),
        h("rect.log", { ...bar, width: `${committed === null ? 0 : place(committed)}%` }),
      ),
      h(
        "div.offset",
        format.number(replica.end),
        h("small", replica.end === null ? "" : isAway ? "last seen" : lag > 0n ? `${format.number(lag)} behind` : ""),
      ),
    );
  });
  const groupRows = groups.slice(0, GROUPS_MAX).map(({ name, offset, isLinked }) => {
    const readable = lastStable ?? highWatermark;
    const x = `${place(offset)}%`;
    return h(
      "div.row.group",
      { key: `group ${name}` },
      h("div.who", isLinked ? h("a", { href: link(["groups", name]) }, name) : h("span.name", name)),
      track(
        h("line.unread", { x1: x, x2: `${place(readable ?? offset)}%`, y1: 13, y2: 13 }),
        h("circle", { cx: x, cy: 13, r: 5 }),
      ),
      h(
        "div.offset",
        format.number(offset),
        h("small", readable !== null && readable > offset ? `lag ${format.number(readable - offset)}` : ""),
      ),
    );
  });
  return h(
    "section.partition",
    { key: name, class: why?.tone },
    h("header", h("h3", name), h("span.summary", summary), h("div.actions", actions)),
    replicaRows,
    groupRows,
    h(
      "div.axis",
      h("span", `log start ${format.number(start)}`),
      h(
        "span",
        isHeld && h("span.key.stable", `last stable ${format.number(lastStable)}`),
        h("span.key.high", `high watermark ${format.number(highWatermark)}`),
      ),
    ),
    groups.length > GROUPS_MAX &&
      h("p.why", `${format.count(groups.length - GROUPS_MAX, "more group")} with less lag.`),
    why && h("p.why", { class: why.tone }, why.text),
  );
}

export const pictureLegend = () =>
  h(
    "p.legend.picture",
    h("span.key.leader", "leader"),
    h("span.key.in-sync", "follower in the ISR"),
    h("span.key.lagging", "out of the ISR"),
    h("span.key.down", "down"),
    h("span.key.group", "a group's offset"),
    h("span", "The bars show offsets on a square-root scale: their right half has the last quarter of the log."),
  );
