// Groups of all types: their lag in records and in seconds, their members, and resets of their offsets.

import { call } from "../api.js";
import { chart, Trend } from "../chart.js";
import { openDialog } from "../dialog.js";
import { h } from "../dom.js";
import * as format from "../format.js";
import { link } from "../page.js";
import {
  badge,
  button,
  card,
  commandLine,
  denial,
  empty,
  figures,
  filterBox,
  heading,
  loaded,
  meter,
  notice,
  pager,
  scrolling,
  table,
} from "../ui.js";

/** @typedef {import("../page.js").Page} Page */

/** Kafka writes a state as one word. @param {string} state */
const stateText = (state) => state.replace(/rebalance|ready/, " $&");

/** @param {string} state */
const stateBadge = (state) =>
  badge(state === "stable" ? "good" : state === "empty" ? "idle" : "warn", stateText(state));

/** @param {any} group */
const lagOf = (group) =>
  group.lag === undefined ? format.NONE : `${group.lagIsComplete ? "" : "≥ "}${format.number(group.lag)}`;

/** @param {Trend | undefined} trend */
function trendOf(trend) {
  const rate = trend?.rate;
  return rate == null
    ? format.NONE
    : Math.abs(rate) < 0.5
      ? "steady"
      : `${rate > 0 ? "↑ grows" : "↓ shrinks"} ${format.short(Math.abs(rate))}/s`;
}

/** @param {string[]} topics */
const topicLinks = (topics) => [
  topics.slice(0, 3).map((topic, index) => [index > 0 && ", ", h("a", { href: link(["topics", topic]) }, topic)]),
  topics.length > 3 && ` and ${topics.length - 3} more`,
];

/** @param {string[]} [names] */
const firstOf = (names = []) =>
  names.length === 0
    ? h("i", "none")
    : names.slice(0, 8).join(", ") + (names.length > 8 ? ` and ${names.length - 8} more` : "");

/** @param {{topic: string, partition: number}} partition */
const partitionName = (partition) => `${partition.topic}-${partition.partition}`;

/** @param {any} group a share group of a cluster that counts these records */
const queueCard = (group) =>
  card(
    "Queue",
    null,
    figures([
      ["Waiting", format.number(group.waiting)],
      ["Unfinished", format.number(group.unfinished)],
      ["Dead", format.number(group.dead), group.dead > 0 ? "warn" : undefined],
    ]),
  );

/** @param {string} problem */
const deadLetterNotice = (problem) =>
  notice(
    "bad",
    "Dead letters cannot be written.",
    format.sentence(problem),
    "Their records stay unfinished until that is fixed.",
  );

/** @param {Page} page */
export function groups(page) {
  /** @type {Map<string, Trend>} */
  let lags = new Map();
  const noteLags = (/** @type {any} */ { groups }) => {
    lags = new Map(groups.map((/** @type {any} */ group) => [group.group, lags.get(group.group) ?? new Trend()]));
    for (const group of groups) if (group.lagIsComplete) lags.get(group.group)?.add(Number(group.lag));
  };
  const list = page.watch("view_groups", () => ({ filter: page.get("filter"), first: page.first }), 1000, {
    vital: true,
    then: noteLags,
  });
  return () => [
    heading("Groups"),
    list.value?.complete === false && notice("warn", "The list may be incomplete: a coordinator does not respond."),
    h(
      "div.card",
      h("div.toolbar", filterBox(page, "Filter by name")),
      loaded(list, ({ total, groups }) =>
        total > 0
          ? [
              table(
                "Groups",
                [
                  ["Group", (group) => h("a.name", { href: link(["groups", group.group]) }, group.group)],
                  ["Type", (group) => group.type, "wide"],
                  [
                    "State",
                    (group) =>
                      group.deadLetterProblems?.length ? badge("bad", "dead letters stuck") : stateBadge(group.state),
                    "wide",
                  ],
                  ["Members", (group) => format.number(group.memberCount), "number wide"],
                  ["Topics", (group) => h("span.name", topicLinks(group.topics ?? [])), "wide"],
                  ["Lag", lagOf, "number"],
                  ["Behind by", (group) => format.duration(group.lagMs), "number"],
                  ["Trend", (group) => trendOf(lags.get(group.group)), "wide trend"],
                ],
                groups,
                (group) => group.group,
              ),
              pager(page, total),
            ]
          : page.get("filter")
            ? empty("No group has this in its name.")
            : empty(
                "There are no groups yet.",
                "A group appears when its first member joins:",
                commandLine(format.command("consume", "TOPIC", "--group", "readers")),
              ),
      ),
    ),
  ];
}

/** @param {Page} page @param {string} group @param {{topics: string[], type: string}} state */
function reset(page, group, { topics, type }) {
  const given = (/** @type {any} */ { topic, partition, to }) => ({ group, topic, partition, to });
  const change = (/** @type {any} */ planned) => {
    const lag = BigInt(planned.logEndOffset) - BigInt(planned.offset);
    if (type === "share") return `lag ${format.number(planned.previousLag)} → ${format.number(lag)}`;
    if (planned.previousOffset === null) return format.NONE;
    const step = BigInt(planned.offset) - BigInt(planned.previousOffset);
    return step === 0n ? "none" : step > 0n ? `skips ${format.number(step)}` : `reads ${format.number(-step)} again`;
  };
  openDialog(page, {
    title: `Reset the offsets of ${group}`,
    text:
      type === "share"
        ? "Every record from there on is delivered, also a finished one. Attempts and unwritten dead letters are forgotten."
        : undefined,
    fields: [
      { name: "topic", label: "Topic", choices: [["", "All that it has read"], ...topics], half: true },
      { name: "partition", label: "Partition", kind: "number", placeholder: "all", half: true },
      {
        name: "to",
        label: "To",
        value: "earliest",
        required: true,
        hint: "earliest, latest, an offset, a time ago as -1h, or a time as 2026-01-31T12:00Z.",
      },
    ],
    command: ({ topic, partition, to }) =>
      format.command("group", "reset", group, topic, partition !== null && ["--partition", partition], "--to", to),
    preview: async (values) => {
      const resets = await call("reset_offsets", { ...given(values), dryRun: true });
      return [
        table(
          "Preview",
          [
            ["Partition", partitionName],
            ["Now", (planned) => format.number(planned.previousOffset), "number"],
            ["New", (planned) => h("b", format.number(planned.offset)), "number"],
            ["Effect", change],
          ],
          resets.slice(0, 500),
          (planned) => `${planned.topic} ${planned.partition}`,
        ),
        resets.length > 500 && h("p", `And ${format.count(resets.length - 500, "more partition")}.`),
      ];
    },
    verb: "Reset",
    run: async (values) =>
      `The offsets of ${format.count((await call("reset_offsets", given(values))).length, "partition")} are reset.`,
  });
}

/** @param {Page} page */
export function group(page) {
  const [, group] = page.path;
  const lag = new Trend();
  /** @type {{at: number, tone: string, text: string}[]} What the page has seen since it was opened. */
  let changes = [];
  const note = (/** @type {any} */ now) => {
    if (now.lagIsComplete) lag.add(Number(now.lag));
    const before = state.value;
    if (!before) return;
    const add = (/** @type {string} */ tone, /** @type {string} */ text) =>
      (changes = [{ at: Date.now(), tone, text }, ...changes].slice(0, 100));
    const absent = (/** @type {any} */ from, /** @type {any} */ to) => {
      const ids = new Set(to.members.map((/** @type {any} */ member) => member.memberId));
      return from.members.filter((/** @type {any} */ member) => !ids.has(member.memberId));
    };
    for (const member of absent(before, now)) add("warn", `${member.clientId} has left.`);
    for (const member of absent(now, before)) add("good", `${member.clientId} has joined.`);
    if (before.state !== now.state)
      add("info", `The group is ${stateText(now.state).replace("rebalance", "a rebalance")}.`);
  };
  const state = page.watch("view_group", () => ({ group, first: page.first }), 1000, { vital: true, then: note });
  const permissions = page.watch("describe_permissions", () => ({ group }), 10_000);
  const remove = () =>
    openDialog(page, {
      title: `Delete ${group}`,
      text: `Its offsets are deleted. Members that join later begin where ${state.value.type === "share" ? "its share." : "their "}auto.offset.reset says.`,
      confirm: group,
      command: () => format.command("group", "delete", group),
      verb: "Delete",
      run: async () => {
        await call("delete_group", { group });
        location.hash = link(["groups"]);
        return `Group ${group} is deleted.`;
      },
    });

  return () => {
    const busy = state.value?.memberCount > 0 ? "The group has members. Stop them first." : "";
    return [
      heading(group, {
        above: h("a", { href: link(["groups"]) }, "Groups"),
        beside: state.value && [stateBadge(state.value.state), badge("info", `${state.value.type} group`)],
        actions: state.value && [
          button("Reset offsets", () => reset(page, group, state.value), {
            kind: "primary",
            denied: denial(permissions, "group", "READ") || busy,
          }),
          button("Delete", remove, { kind: "danger", denied: denial(permissions, "group", "DELETE") || busy }),
        ],
      }),
      h(
        "div.stack",
        loaded(state, (value) => {
          const most = Math.max(1, ...value.partitions.map((/** @type {any} */ partition) => Number(partition.lag)));
          const [isShare, isStreams, hasCounts] = [value.type === "share", value.type === "streams", "dead" in value];
          return [
            hasCounts && [value.deadLetterProblems.map(deadLetterNotice), queueCard(value)],
            h(
              "div.columns",
              card(
                "Lag",
                null,
                figures([
                  ["Records", lagOf(value)],
                  ["Behind by", format.duration(value.lagMs)],
                  ["Trend", trendOf(lag)],
                ]),
                chart("Lag", [{ name: "Lag", points: lag.points }], { text: format.short }),
              ),
              card(
                "Rebalances",
                null,
                changes.length === 0
                  ? empty("None since this page was opened.")
                  : h(
                      "div.history",
                      scrolling(
                        "Rebalances",
                        h(
                          "ol.timeline",
                          changes.map(({ at, tone, text }) =>
                            h("li", { class: tone }, h("time", format.time(at)), h("span", text)),
                          ),
                        ),
                      ),
                    ),
              ),
            ),
            card(
              "Partitions",
              null,
              value.total === 0
                ? empty("It has no assignment and no committed offset.")
                : table(
                    "Partitions",
                    [
                      [
                        "Partition",
                        (partition) =>
                          h(
                            "a.name",
                            {
                              href: link(["topics", partition.topic, "records"], {
                                partition: partition.partition,
                                from: partition.lag > 0 && (partition.offset ?? "earliest"),
                              }),
                            },
                            partitionName(partition),
                          ),
                      ],
                      !isShare && ["Member", (partition) => h("span.name", partition.clientId ?? format.NONE), "wide"],
                      [isShare ? "Start" : "Committed", (partition) => format.number(partition.offset), "number wide"],
                      ["End", (partition) => format.number(partition.logEndOffset), "number wide"],
                      hasCounts && ["Unfinished", (partition) => format.number(partition.unfinished), "number wide"],
                      hasCounts && ["Dead", (partition) => format.number(partition.dead), "number wide"],
                      [
                        "Lag",
                        (partition) =>
                          h("div.disk.lag", meter(Number(partition.lag), most, "warn"), format.number(partition.lag)),
                        "number",
                      ],
                      ["Behind by", (partition) => format.duration(partition.lagMs), "number"],
                    ],
                    value.partitions,
                    (partition) => `${partition.topic} ${partition.partition}`,
                  ),
              pager(page, value.total),
            ),
            card(
              "Members",
              null,
              value.members.length === 0
                ? empty("No consumer is running.")
                : table(
                    "Members",
                    [
                      ["Client id", (member) => h("b.name", member.clientId)],
                      ["Host", (member) => member.clientHost],
                      !isStreams && ["Assignment", (member) => firstOf(member.partitions.map(partitionName))],
                      isStreams && ["Active tasks", (member) => firstOf(member.activeTasks)],
                      isStreams && ["Standby tasks", (member) => firstOf(member.standbyTasks)],
                      ["Member id", (member) => h("code.plain.name", member.memberId), "wide"],
                    ],
                    value.members,
                    (member) => member.memberId,
                  ),
            ),
          ];
        }),
      ),
    ];
  };
}
