// The list of topics. The server filters, sorts and cuts it.

import { call } from "../api.js";
import { Trend } from "../chart.js";
import { openDialog, pairsOf } from "../dialog.js";
import { h } from "../dom.js";
import * as format from "../format.js";
import { link } from "../page.js";
import { badge, button, commandLine, denial, empty, filterBox, heading, loaded, pager, table, toggle } from "../ui.js";

/** @param {{offlinePartitions: number, underReplicatedPartitions: number}} topic */
export const topicHealth = ({ offlinePartitions, underReplicatedPartitions }) =>
  offlinePartitions
    ? badge("bad", `${format.number(offlinePartitions)} offline`)
    : underReplicatedPartitions
      ? badge("warn", `${format.number(underReplicatedPartitions)} under-replicated`)
      : badge("good", "healthy");

/** @param {import("../page.js").Page} page */
const create = (page) =>
  openDialog(page, {
    title: "Create a topic",
    fields: [
      { name: "topic", label: "Name", required: true },
      { name: "partitions", label: "Partitions", kind: "number", placeholder: "the cluster's default", half: true },
      {
        name: "replicationFactor",
        label: "Replication factor",
        kind: "number",
        placeholder: "the cluster's default",
        half: true,
      },
      {
        name: "settings",
        label: "Settings",
        kind: "lines",
        placeholder: "retention.ms=86400000",
        hint: "One on each line, as name=value.",
      },
    ],
    command: ({ topic, partitions, replicationFactor, settings }) =>
      format.command(
        "topic",
        "create",
        topic || "NAME",
        partitions !== null && ["--partitions", partitions],
        replicationFactor !== null && ["--replication-factor", replicationFactor],
        pairsOf(settings).flatMap((pair) => ["--set", pair.join("=")]),
      ),
    verb: "Create",
    run: async (values) => {
      await call("create_topic", { ...values, settings: Object.fromEntries(pairsOf(values.settings)) });
      location.hash = link(["topics", values.topic]);
      return `Topic ${values.topic} is created.`;
    },
  });

/** @param {import("../page.js").Page} page */
export default function topics(page) {
  /** @type {Map<string, Trend>} */
  let ends = new Map();
  const noteEnds = (/** @type {any} */ { topics }) => {
    ends = new Map(topics.map((/** @type {any} */ topic) => [topic.topic, ends.get(topic.topic) ?? new Trend()]));
    for (const topic of topics) if (topic.endOffsetSum !== null) ends.get(topic.topic)?.add(Number(topic.endOffsetSum));
  };
  const sort = () => page.get("sort") || "name";
  const isDescending = () => (sort() !== "name") !== (page.get("reversed") !== "");
  const list = page.watch(
    "view_topics",
    () => ({
      filter: page.get("filter"),
      internal: page.get("internal") !== "",
      sort: sort(),
      descending: isDescending(),
      first: page.first,
    }),
    1000,
    { vital: true, then: noteEnds },
  );
  const sortable = (/** @type {string} */ title, /** @type {string} */ name) =>
    h(
      "a",
      { href: page.with({ sort: name, reversed: sort() === name && !page.get("reversed") && "1", first: null }) },
      title,
      sort() === name && (isDescending() ? " ↓" : " ↑"),
    );
  const rate = (/** @type {any} */ topic) => {
    const value = ends.get(topic.topic)?.rate;
    return value == null ? format.NONE : format.short(Math.max(0, value));
  };
  const none = (/** @type {number} */ hidden) =>
    page.get("filter")
      ? empty("No topic has this in its name.")
      : empty(
          "There are no topics yet.",
          hidden > 0 && `The cluster has ${format.count(hidden, "internal topic")}.`,
          "Create one here, or write a record to one:",
          commandLine(`echo hello | ${format.command("produce", "greetings")}`),
        );
  // An ACL may allow topics with certain names only, so the brokers decide on each creation.
  return () => [
    heading("Topics", {
      actions: button("Create topic", () => create(page), { kind: "primary", denied: denial(null) }),
    }),
    h(
      "div.card",
      h("div.toolbar", filterBox(page, "Filter by name"), toggle(page, "internal", "Show internal topics")),
      loaded(list, ({ total, hidden, topics }) =>
        total === 0
          ? none(hidden)
          : [
              table(
                "Topics",
                [
                  [
                    sortable("Topic", "name"),
                    (topic) => h("a.name", { href: link(["topics", topic.topic]) }, topic.topic),
                  ],
                  [sortable("Health", "health"), topicHealth],
                  [sortable("Partitions", "partitions"), (topic) => format.number(topic.partitions), "number wide"],
                  ["Replicas", (topic) => topic.replicationFactor, "number wide"],
                  ["Records", (topic) => format.number(topic.records), "number"],
                  ["Records/s", rate, "number wide"],
                  [sortable("On disk", "size"), (topic) => format.bytes(topic.bytes), "number wide"],
                  topics.some((/** @type {any} */ topic) => topic.remoteBytes !== null) && [
                    "In the bucket",
                    (topic) => format.bytes(topic.remoteBytes),
                    "number wide",
                  ],
                ],
                topics,
                (topic) => topic.topic,
              ),
              pager(page, total),
            ],
      ),
    ),
  ];
}
