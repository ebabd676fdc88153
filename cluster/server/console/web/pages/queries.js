// Continuous queries and connectors with the status that their workers report, and the streams and tables that they read.

import { h } from "../dom.js";
import * as format from "../format.js";
import { link } from "../page.js";
import { badge, card, commandLine, empty, figures, heading, loaded, notice, scrolling, table } from "../ui.js";

const STALE_MS = 7000; // a status of this age has no worker (python/ottla/sql/runtime/worker.py)
/** @type {Record<string, "good" | "warn" | "bad" | "idle" | "info">} From the worst to the best. */
const TONES = { paused: "warn", stopped: "bad", recovering: "warn", starting: "info", running: "good" };
/** @type {Map<string, "warn" | "info">} */
const TABLE_TONES = new Map([
  ["paused", "warn"],
  ["recovering", "warn"],
  ["copying", "info"],
]);
const TOPICS_MAX = 8; // A connector's summary names no more topics.

// Any client may have written the topic, so no member has a type for certain.
/** @param {any} value */
const integer = (value) => (/^\d+$/.test(String(value)) ? BigInt(value) : 0n);
/** @param {any} value */
const text = (value) => (typeof value === "string" ? value : "");

/** The status of a query or a connector, over all its tasks. @param {any} query @param {number} now */
function statusOf(query, now) {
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
        text(task.warning),
        text(task.waits_for) && `it waits for ${task.waits_for}`,
      ])
      .filter(Boolean),
  );
  const workers = [...new Set(tasks.map((/** @type {any} */ task) => text(task.worker)).filter(Boolean))];
  return { tasks, state, sum, reasons, workers };
}

/** @param {string} topic */
const topicLink = (topic) =>
  topic.includes("*") ? topic : h("a", { href: link(["topics", topic, "records"]) }, topic);

/** The tables of a connector that are not simply running. @param {any[]} tasks */
function tablesOf(tasks) {
  const reported = tasks.flatMap((task) => (Array.isArray(task.tables) ? task.tables.filter(Array.isArray) : []));
  const tables = reported.map(([name, state, reason]) => ({
    name: text(name),
    state: text(state),
    reason: text(reason),
  }));
  return [...new Map(tables.map((it) => [it.name, it])).values()];
}

/** @param {any} connector @param {number} now */
function connectorCard(connector, now) {
  const { tasks, state, sum, reasons, workers } = statusOf(connector, now);
  const name = text(connector.name);
  const place = text(connector.location) || `connection ${text(connector.connection)}`;
  const topics = connector.topics
    .slice(0, TOPICS_MAX)
    .map((/** @type {string} */ topic, /** @type {number} */ at) => [at > 0 && ", ", topic && topicLink(topic)]);
  if (connector.topics.length > TOPICS_MAX) {
    topics.push(` and ${format.count(connector.topics.length - TOPICS_MAX, "more topic")}`);
  }
  const tables = tablesOf(tasks);
  const hasPausedTables = tables.some((it) => it.state === "paused");
  const hasSlot = tasks.some((/** @type {any} */ task) => typeof task.wal_size !== "object" && "wal_size" in task);
  const progress = text(tasks[0]?.progress);
  return h(
    "section.card.query",
    { key: `connector ${name}` },
    h(
      "header",
      h("div.title", h("h2", name), badge(TONES[state], state), hasPausedTables && badge("warn", "paused tables")),
      h(
        "span.summary",
        connector.kind === "source" ? [`source from ${place} into `, topics] : ["sink from ", topics, ` into ${place}`],
        workers.length > 0 && state !== "paused" && `, run by ${workers.join(", ")}`,
      ),
    ),
    h(
      "div.notices",
      progress && notice("info", format.sentence(progress)),
      [...reasons].map((reason) => notice("warn", format.sentence(reason))),
      state === "stopped" && notice("bad", "No process runs this connector."),
      hasSlot &&
        state !== "running" &&
        notice("bad", "While it does not run, its replication slot makes the database keep all new WAL."),
    ),
    figures([
      ["Reported lag", hasSlot ? format.bytes(Number(sum("lag"))) : format.number(sum("lag"))],
      ["Records in", format.number(sum("records_in"))],
      ["Records out", format.number(sum("records_out"))],
      ["Bad", format.number(sum("bad")), sum("bad") > 0n ? "warn" : ""],
      ["Failures", format.number(sum("failures"))],
      ["WAL held", hasSlot ? format.bytes(Number(sum("wal_size"))) : "–"],
    ]),
    tables.length > 0 &&
      table(
        `Tables of ${name}`,
        [
          ["Table", (it) => h("b.name", it.name)],
          ["State", (it) => badge(TABLE_TONES.get(it.state) ?? "idle", it.state.replace("_", " "))],
          ["Reason", (it) => it.reason, "wide"],
        ],
        tables,
        (it) => it.name,
      ),
    commandLine(format.command("sql", `${state === "paused" ? "RESUME" : "DESCRIBE CONNECTOR"} ${name}`)),
  );
}

/** @param {any} query @param {number} now */
function queryCard(query, now) {
  const { state, sum, reasons, workers } = statusOf(query, now);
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
        topicLink(text(query.topic)),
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
      loaded(catalog, ({ now, definitions, connectors }) => {
        const declared = definitions.filter((/** @type {any} */ definition) => !definition.query);
        const running = definitions.filter((/** @type {any} */ definition) => definition.query);
        return [
          connectors.map((/** @type {any} */ connector) => connectorCard(connector, now)),
          running.length + connectors.length > 0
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
