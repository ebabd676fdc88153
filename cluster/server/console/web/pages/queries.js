// Continuous queries with the status that their workers report, and the streams and tables that they read.

import { h } from "../dom.js";
import * as format from "../format.js";
import { link } from "../page.js";
import { badge, card, commandLine, empty, figures, heading, loaded, notice, scrolling, table } from "../ui.js";

const STALE_MS = 7000; // a status of this age has no worker (python/ottla/sql/runtime/worker.py)
/** @type {Record<string, "good" | "warn" | "bad" | "idle" | "info">} From the worst to the best. */
const TONES = { paused: "warn", stopped: "bad", recovering: "warn", starting: "info", running: "good" };

// Any client may have written the topic, so no member has a type for certain.
/** @param {any} value */
const integer = (value) => (/^\d+$/.test(String(value)) ? BigInt(value) : 0n);
/** @param {any} value */
const text = (value) => (typeof value === "string" ? value : "");

/** @param {any} query @param {number} now */
function queryCard(query, now) {
  const tasks = query.tasks.map((/** @type {any} */ task) =>
    task.state === "paused" || now - Number(task.updated) * 1000 < STALE_MS
      ? task
      : { ...task, state: "stopped", worker: "" },
  );
  const states = [
    ...tasks.map((/** @type {any} */ task) => task.state),
    tasks.length < query.taskCount && "stopped",
    query.paused && "paused",
  ];
  const state = Object.keys(TONES).find((candidate) => states.includes(candidate)) ?? "stopped";
  const sum = (/** @type {string} */ name) =>
    tasks.reduce((/** @type {bigint} */ total, /** @type {any} */ task) => total + integer(task[name]), 0n);
  const reasons = new Set(
    tasks
      .flatMap((/** @type {any} */ task) => [
        text(task.reason),
        text(task.waits_for) && `it waits for ${task.waits_for}`,
      ])
      .filter(Boolean),
  );
  const workers = [...new Set(tasks.map((/** @type {any} */ task) => text(task.worker)).filter(Boolean))];
  const next = state === "stopped" ? ["--serve"] : [`${state === "paused" ? "RESUME" : "PAUSE"} ${text(query.name)}`];
  return h(
    "section.card.query",
    { key: text(query.name) },
    h(
      "header",
      h("div.title", h("h2", text(query.name)), badge(TONES[state], state)),
      h(
        "span.summary",
        `${text(query.kind)} in `,
        h("a", { href: link(["topics", text(query.topic), "records"]) }, text(query.topic)),
        workers.length > 0 && state !== "paused" && `, run by ${workers.join(", ")}`,
      ),
    ),
    h(
      "div.notices",
      [...reasons].map((reason) => notice("warn", format.sentence(reason))),
      state === "stopped" && notice("bad", "No worker runs this query."),
    ),
    figures([
      ["Reported lag", format.number(sum("lag"))],
      ["Records in", format.number(sum("records_in"))],
      ["Records out", format.number(sum("records_out"))],
      ["Late", format.number(sum("late"))],
      ["Bad", format.number(sum("bad")), sum("bad") > 0n ? "warn" : ""],
      ["State", format.bytes(Number(sum("state_size")))],
    ]),
    scrolling(`Statement of ${text(query.name)}`, h("pre", text(query.text))),
    commandLine(format.command("sql", ...next)),
  );
}

/** @param {import("../page.js").Page} page */
export default function queries(page) {
  const catalog = page.watch("list_queries", () => ({}), 1000, { vital: true });
  return () => [
    heading("Continuous queries"),
    h(
      "div.stack",
      loaded(catalog, ({ now, definitions }) => {
        const declared = definitions.filter((/** @type {any} */ definition) => !definition.query);
        const running = definitions.filter((/** @type {any} */ definition) => definition.query);
        return [
          running.length > 0
            ? running.map((/** @type {any} */ definition) => queryCard(definition, now))
            : h(
                "div.card",
                empty(
                  "There are no continuous queries yet.",
                  "A query keeps a stream or table up to date. It needs the Python package with the extra sql.",
                  commandLine(
                    format.command(
                      "sql",
                      "CREATE TABLE totals AS SELECT customer, sum(amount) AS total FROM orders GROUP BY customer",
                    ),
                  ),
                ),
              ),
          declared.length > 0 &&
            card(
              "Declared streams and tables",
              null,
              table(
                "Declarations",
                [
                  ["Name", (definition) => h("b.name", text(definition.name))],
                  ["Kind", (definition) => text(definition.kind)],
                  [
                    "Topic",
                    (definition) =>
                      text(definition.topic) &&
                      h("a.name", { href: link(["topics", definition.topic, "records"]) }, definition.topic),
                  ],
                  [
                    "Statement",
                    (definition) =>
                      definition.error ? badge("bad", definition.error) : h("code.plain.name", text(definition.text)),
                    "wide",
                  ],
                ],
                declared,
                (definition) => text(definition.name),
              ),
            ),
        ];
      }),
    ),
  ];
}
