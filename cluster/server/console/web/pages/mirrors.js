// Mirrors: the topics that `ottla mirror` or `ottla restore` fills, those with problems and the most lag first.

import { h } from "../dom.js";
import * as format from "../format.js";
import { link } from "../page.js";
import { badge, commandLine, empty, filterBox, heading, loaded, PAGE_SIZE, pager, table } from "../ui.js";

/** @param {any} mirror */
const urgency = (mirror) => (mirror.state === "mirroring" ? Number(mirror.lag ?? 0) : Number.MAX_VALUE);

/** @param {any} mirror */
const problem = ({ state, problem }) =>
  problem ? format.sentence(problem) : state === "stalled" ? "No copier runs for it." : format.NONE;

/** @param {import("../page.js").Page} page */
export default function mirrors(page) {
  const list = page.watch("list_mirrors", () => ({}), 2000, { vital: true });
  const state = (/** @type {any} */ { state }) =>
    badge(state === "mirroring" ? "good" : state === "stalled" ? "bad" : "info", state);

  return () => [
    heading("Mirrors"),
    h(
      "div.card",
      h("div.toolbar", filterBox(page, "Filter by topic")),
      loaded(list, (/** @type {any[]} */ all) => {
        const rows = all
          .filter((mirror) => mirror.topic.includes(page.get("filter")))
          .sort((left, right) => urgency(right) - urgency(left));
        if (rows.length === 0)
          return page.get("filter")
            ? empty("No mirror has this in its name.")
            : empty(
                "There are no mirror topics.",
                "This command copies the topics of another cluster, with the same offsets:",
                commandLine(format.command("mirror", "--from", "kafka:9092")),
              );
        return [
          table(
            "Mirrors",
            [
              ["Topic", (mirror) => h("a.name", { href: link(["topics", mirror.topic]) }, mirror.topic)],
              ["State", state],
              ["Lag", (mirror) => format.number(mirror.lag), "number"],
              [
                "Reported",
                (mirror) => (mirror.reportAgeMs === null ? "never" : `${format.duration(mirror.reportAgeMs)} ago`),
                "number wide",
              ],
              ["Source", (mirror) => h("span.name", mirror.source || "a backup"), "wide"],
              ["Problem", problem],
            ],
            rows.slice(page.first, page.first + PAGE_SIZE),
            (mirror) => mirror.topic,
          ),
          pager(page, rows.length),
        ];
      }),
    ),
  ];
}
