// A line chart over time. Only its lines are stretched, so its texts keep their size at every width.

import { h } from "./dom.js";
import * as format from "./format.js";

/** The next of 1, 2 and 5 times a power of ten, in units of 1024 for bytes. @param {number} value @param {number} base */
function roundUp(value, base) {
  const unit = base ** Math.max(0, Math.floor(Math.log(value) / Math.log(base)));
  return unit * ([1, 2, 4, 10, 20, 50, 100, 200, 500].find((step) => step * unit >= value) ?? base);
}

/**
 * @param {string} label
 * @param {{name: string, points: [number, number][]}[]} series Each point is a time in ms and a value.
 * @param {{text: (value: number) => string, base?: number}} scale
 */
export function chart(label, series, { text, base = 1000 }) {
  const all = series.flatMap((line) => line.points);
  if (series[0].points.length < 2) return h("div.empty.plot", "Collecting the first samples…");
  const [first, last] = [Math.min(...all.map(([at]) => at)), Math.max(...all.map(([at]) => at))];
  const top = roundUp(Math.max(2, ...all.map(([, value]) => value)), base);
  const lines = series.map(({ points }, index) => {
    const path = points.map(
      ([at, value]) =>
        `${((1000 * (at - first)) / (last - first || 1)).toFixed(1)},${(100 - (100 * value) / top).toFixed(1)}`,
    );
    return h(
      `g.series-${index}`,
      index === 0 && h("polygon", { points: `0,100 ${path.join(" ")} 1000,100` }),
      h("polyline", { points: path.join(" ") }),
    );
  });
  const latest = series.map(({ name, points }) => `${name} ${text(points.at(-1)?.[1] ?? 0)}`);
  return h(
    "div.chart",
    h(
      "div.y",
      [top, top / 2, 0].map((value) => h("span", text(value))),
    ),
    h(
      "svg",
      {
        viewBox: "0 0 1000 100",
        preserveAspectRatio: "none",
        role: "img",
        "aria-label": `${label}: ${latest.join(", ")}`,
      },
      [0, 50, 100].map((y) => h("line", { x1: 0, x2: 1000, y1: y, y2: y })),
      lines,
    ),
    h(
      "div.x",
      h("span", format.time(first)),
      series.length > 1 &&
        h(
          "span.legend",
          series.map(({ name }, index) =>
            h("span", h(`svg.series-${index}`, { "aria-hidden": "true" }, h("polyline", { points: "0,6 20,6" })), name),
          ),
        ),
      h("span", format.time(last)),
    ),
  );
}

/** Keeps the last hour of a value that the page itself samples. */
export class Trend {
  /** @type {[number, number][]} */
  points = [];

  /** @param {number} value */
  add(value) {
    const now = Date.now();
    this.points = this.points.filter(([at]) => now - at < 3_600_000);
    if (this.points.length > 600) this.points = this.points.filter((_, index) => index % 2 === 0);
    this.points.push([now, value]);
  }

  /** The change in a second, over the last seconds; null before that is known. */
  get rate() {
    const last = this.points.at(-1);
    const first = last && (this.points.findLast(([at]) => last[0] - at > 5000) ?? this.points[0]);
    return last && first && last[0] - first[0] > 500 ? (1000 * (last[1] - first[1])) / (last[0] - first[0]) : null;
  }
}
