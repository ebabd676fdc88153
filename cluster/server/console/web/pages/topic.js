// One topic: its frame with the actions, and the tabs for its replicas and its settings.

import { ApiError, call } from "../api.js";
import { openDialog } from "../dialog.js";
import { h } from "../dom.js";
import { clusterFaults } from "../faults.js";
import * as format from "../format.js";
import { link } from "../page.js";
import { pictureLegend, replicaPicture } from "../picture.js";
import { badge, button, denial, empty, filterBox, heading, loaded, pager, table } from "../ui.js";
import { planView } from "./moves.js";
import { produce } from "./produce.js";
import records from "./records.js";
import { deletionText, isAttached, tierBadges, tierCard } from "./tiers.js";
import { topicHealth } from "./topics.js";

/** @typedef {import("../page.js").Page} Page @typedef {import("../page.js").Watch} Watch */

const SHOWN = 20; // partitions

/** @param {any} offset */
const big = (offset) => (offset == null || BigInt(offset) < 0n ? null : BigInt(offset));

/**
 * One sentence on why a mark stands still, or on what is at risk.
 * @param {any} partition @param {import("../picture.js").Replica[]} replicas @param {number} minIsr @param {number} stillMs
 */
function explain(partition, replicas, minIsr, stillMs) {
  const idsOf = (/** @type {(replica: any) => boolean} */ test) => replicas.filter(test).map((replica) => replica.node);
  const isr = partition.replicas
    .filter((/** @type {any} */ replica) => replica.inSync)
    .map((/** @type {any} */ replica) => replica.node);
  const [high, stable] = [big(partition.highWatermark), big(partition.lastStableOffset)];
  const down = idsOf((replica) => replica.state === "down");
  const leaderEnd = replicas.find((replica) => replica.state === "leader")?.end ?? null;
  const bad = (/** @type {string} */ text) => ({ tone: "bad", text: format.sentence(text) });
  const warn = (/** @type {string} */ text) => ({ tone: "warn", text: format.sentence(text) });
  if (partition.leader < 0)
    return bad(
      `no replica can lead, so nothing can be written or read. It waits for ${down.length ? format.nodes(down) : "a replica that has all committed records"}`,
    );
  if (isr.length < Math.min(minIsr, replicas.length))
    return bad(
      `the high watermark stands still: the ISR has only ${format.nodes(isr)}, and min.insync.replicas is ${minIsr}. Writes with acks=all are refused`,
    );
  if (idsOf((replica) => replica.node === partition.leader && replica.state === "no answer").length)
    return warn(
      `the leader, node ${partition.leader}, does not answer. If it stays away, the controller elects another one from the ISR`,
    );
  const awaited = idsOf(
    (replica) =>
      isr.includes(replica.node) &&
      (replica.state === "no answer" || (high !== null && replica.end !== null && replica.end <= high)),
  );
  if (high !== null && leaderEnd !== null && high < leaderEnd && stillMs > 500 && awaited.length)
    return warn(`the high watermark waits for ${format.nodes(awaited)}, which must catch up or leave the ISR`);
  if (high !== null && stable !== null && stable < high)
    return {
      tone: "",
      text: `An open transaction holds the last stable offset at ${format.number(stable)}. Consumers with read_committed wait there.`,
    };
  const out = idsOf((replica) => !isr.includes(replica.node));
  if (out.length === 0) return null;
  return warn(
    `${format.nodes(out)} ${out.length > 1 ? "are" : "is"} ${down.length === out.length ? "down" : "out of the ISR"}. Writes go on with ${format.nodes(isr)}`,
  );
}

/** @param {Page} page @param {string} topic @param {any} partition */
function move(page, topic, partition) {
  const given = (/** @type {string} */ text) => {
    const ids = text.split(",").map((id) => (/^\s*\d+\s*$/.test(id) ? Number(id) : NaN));
    if (ids.some(Number.isNaN))
      throw new ApiError(400, { error: "the replicas are the ids of nodes with commas between them, as 2,3,4" });
    return { topic, replicas: { [partition.partition]: ids } };
  };
  openDialog(page, {
    title: `Move ${topic}-${partition.partition}`,
    text: "New replicas join the ISR before the old ones are removed. Automatic moves leave the partition alone afterwards.",
    fields: [
      {
        name: "replicas",
        label: "Replicas",
        required: true,
        hint: "The first is the preferred leader.",
        value: partition.replicas.map((/** @type {any} */ replica) => replica.node).join(","),
      },
    ],
    command: ({ replicas }) =>
      format.command(
        "topic",
        "reassign",
        topic,
        "--partition",
        partition.partition,
        "--replicas",
        replicas.replaceAll(" ", ""),
      ),
    preview: async ({ replicas }) => planView(await call("reassign", { ...given(replicas), dryRun: true })),
    verb: "Move",
    run: ({ replicas }) => call("reassign", { ...given(replicas), wait: false }).then(() => "The move has started."),
  });
}

/** @param {Page} page @param {string} topic @param {any} partition */
const elect = (page, topic, { partition, replicas }) =>
  openDialog(page, {
    title: `Elect the preferred leader of ${topic}-${partition}`,
    text: `Node ${replicas[0].node} becomes the leader. Clients follow by themselves.`,
    command: () => format.command("topic", "elect", topic, "--partition", partition),
    verb: "Elect",
    run: () =>
      call("elect_leaders", { topic, partition }).then(() => `Node ${replicas[0].node} leads ${topic}-${partition}.`),
  });

/** @param {Page} page @param {string} topic @param {Watch} permissions @param {() => any[]} tiers */
function replicas(page, topic, permissions, tiers) {
  /** @type {Map<number, {ends: Map<number, bigint>, high: bigint | null, start: bigint | null, movedAt: number}>} */
  const seen = new Map();
  const remember = (/** @type {any} */ { shown }) => {
    for (const partition of shown) {
      const last = seen.get(partition.partition) ?? { ends: new Map(), high: null, start: null, movedAt: 0 };
      const high = big(partition.highWatermark) ?? last.high;
      for (const { node, logEndOffset } of partition.replicas)
        if (big(logEndOffset) !== null) last.ends.set(node, BigInt(logEndOffset));
      seen.set(partition.partition, {
        ...last,
        high,
        start: big(partition.logStartOffset) ?? last.start,
        movedAt: high === last.high ? last.movedAt : Date.now(),
      });
    }
  };
  const given = () => ({ topic, first: page.first, count: SHOWN });
  const state = page.watch("view_topic", given, 200, { vital: true, then: remember });
  const groups = page.watch("view_topic_groups", given, 500);
  const minIsr = page.watch(
    "describe_settings",
    () => ({ kind: "topic", name: topic, settings: ["min.insync.replicas"] }),
    5000,
  );
  const faults = clusterFaults(page);

  const picture = (/** @type {any} */ partition) => {
    const last = seen.get(partition.partition);
    /** @type {import("../picture.js").Replica[]} */
    const rows = partition.replicas.map((/** @type {any} */ { node, inSync, logEndOffset }) => ({
      node,
      end: last?.ends.get(node) ?? null,
      state: partition.offlineReplicas.includes(node)
        ? "down"
        : node === partition.leader
          ? big(logEndOffset) === null
            ? "no answer"
            : "leader"
          : !inSync
            ? "out of ISR"
            : big(logEndOffset) === null
              ? "no answer"
              : "in ISR",
    }));
    const positions = (groups.value?.positions ?? [])
      .filter((/** @type {any} */ position) => position.partition === partition.partition)
      .map((/** @type {any} */ position) => ({
        name: position.group,
        offset: BigInt(position.offset),
        isLinked: true,
      }));
    if (positions.length > 5)
      positions.sort((/** @type {any} */ left, /** @type {any} */ right) => Number(left.offset - right.offset));
    const options = { kind: "small", denied: denial(permissions), label: `in partition ${partition.partition}` };
    const [preferred] = partition.replicas;
    return replicaPicture({
      name: `Partition ${partition.partition}`,
      summary: `${partition.leader < 0 ? "no leader" : `led by node ${partition.leader}`} in epoch ${partition.leaderEpoch}`,
      replicas: rows,
      start: last?.start ?? null,
      highWatermark: last?.high ?? null,
      lastStable: big(partition.lastStableOffset),
      groups: positions,
      why: explain(partition, rows, Number(minIsr.value?.[0]?.value ?? 1), Date.now() - (last?.movedAt ?? 0)),
      actions: [
        preferred.inSync &&
          preferred.node !== partition.leader &&
          button("Elect", () => elect(page, topic, partition), options),
        button("Move", () => move(page, topic, partition), options),
      ],
    });
  };
  const view = () => [
    faults(),
    tierCard(tiers(), page.first, SHOWN),
    h(
      "section.card",
      h("h2.unseen", "Replicas"),
      loaded(state, ({ shown, partitions }) => [
        h("div.partitions", shown.map(picture)),
        pictureLegend(),
        groups.value?.complete === false &&
          h("p.legend", "Some groups may be missing: a coordinator is away, or the cluster has more than 200 groups."),
        pager(page, partitions, SHOWN),
      ]),
    ),
  ];
  return { state, view };
}

/** @param {Page} page @param {string} topic @param {Watch} permissions */
function settings(page, topic, permissions) {
  const owner = { kind: "topic", name: topic };
  const list = page.watch("describe_settings", () => owner, 3000, { vital: true });
  const change = (/** @type {any} */ { name, value }) =>
    openDialog(page, {
      title: `Change ${name}`,
      fields: [{ name: "value", label: "Value", value }],
      command: ({ value }) => format.command("config", "set", "topic", topic, `${name}=${value}`),
      verb: "Save",
      run: ({ value }) =>
        call("change_settings", { ...owner, settings: { [name]: value } }).then(() => `${name} is changed.`),
    });
  const reset = (/** @type {any} */ { name }) =>
    openDialog(page, {
      title: `Reset ${name}`,
      text: "The topic gets the cluster's default again.",
      command: () => format.command("config", "unset", "topic", topic, name),
      verb: "Reset",
      run: () => call("change_settings", { ...owner, settings: { [name]: null } }).then(() => `${name} is reset.`),
    });
  const rank = (/** @type {any} */ setting) => (setting.source === "topic" ? 0 : setting.source === "default" ? 2 : 1);
  return () =>
    h(
      "div.card",
      h("div.toolbar", filterBox(page, "Filter by name")),
      loaded(list, (/** @type {any[]} */ all) => {
        const rows = all
          .filter((setting) => setting.name.includes(page.get("filter")))
          .sort((left, right) => rank(left) - rank(right) || left.name.localeCompare(right.name));
        const options = (/** @type {any} */ setting) => ({
          kind: "small",
          denied: denial(permissions, "topic", "ALTER_CONFIGS"),
          label: setting.name,
        });
        return rows.length === 0
          ? empty("No setting has this in its name.")
          : table(
              "Settings",
              [
                [
                  "Setting",
                  (setting) => h(setting.source === "topic" ? "b.name.setting" : "span.name.setting", setting.name),
                ],
                [
                  "Value",
                  (setting) =>
                    setting.value
                      ? h("code.plain.name", setting.value)
                      : h("i", setting.value === null ? "not set" : "empty"),
                ],
                [
                  "Source",
                  (setting) => (setting.source === "topic" ? badge("info", "this topic") : setting.source),
                  "wide",
                ],
                [
                  "",
                  (setting) =>
                    h(
                      "div.actions",
                      setting.source === "topic" && button("Reset", () => reset(setting), options(setting)),
                      button("Change", () => change(setting), options(setting)),
                    ),
                ],
              ],
              rows,
              (setting) => setting.name,
            );
      }),
    );
}

/** @param {Page} page */
export default function topic(page) {
  const [, topic, tab = ""] = page.path;
  const permissions = page.watch("describe_permissions", () => ({ topic }), 10_000);
  // Apache Kafka refuses this operation, so its topics are shown without tiers.
  const remoteLogs = page.watch("describe_remote_logs", () => ({ topics: [topic] }), 1000);
  const tiers = () => remoteLogs.value ?? [];
  const changeDenial = (/** @type {string} */ operation) =>
    denial(permissions, "topic", operation) ||
    (isAttached(tiers()) ? "The topic is attached read-only. A take-over makes it writable." : "");
  const { state, view } =
    tab === "records" || tab === "settings"
      ? {
          state: page.watch("view_topic", () => ({ topic, count: 1 }), 1000, { vital: true }),
          view:
            tab === "records" ? records(page, topic, () => changeDenial("WRITE")) : settings(page, topic, permissions),
        }
      : replicas(page, topic, permissions, tiers);

  const addPartitions = () =>
    openDialog(page, {
      title: `Add partitions to ${topic}`,
      text: "Records stay where they are, and new records of a key may go to another partition. Partitions cannot be removed again.",
      fields: [
        {
          name: "partitions",
          label: "Partitions in all",
          kind: "number",
          required: true,
          value: (state.value?.partitions ?? 0) + 1,
        },
      ],
      command: ({ partitions }) => format.command("topic", "alter", topic, "--partitions", partitions),
      verb: "Add",
      run: ({ partitions }) =>
        call("alter_topic", { topic, partitions }).then(
          () => `Topic ${topic} has ${format.count(partitions, "partition")}.`,
        ),
    });
  const remove = () =>
    openDialog(page, {
      title: `Delete ${topic}`,
      text: deletionText(tiers()),
      confirm: topic,
      command: () => format.command("topic", "delete", topic),
      verb: "Delete",
      run: async () => {
        await call("delete_topic", { topic });
        location.hash = link(["topics"]);
        return `Topic ${topic} is deleted.`;
      },
    });
  return () => {
    const above = h("a", { href: link(["topics"]) }, "Topics");
    if (state.value === undefined && state.error && !state.error.isOutage)
      return [
        heading(topic, { above }),
        h(
          "div.card",
          loaded(state, () => null),
        ),
      ];
    return [
      heading(topic, {
        above,
        beside: state.value && [
          topicHealth(state.value),
          tierBadges(tiers()),
          h(
            "span.summary",
            `${format.count(state.value.partitions, "partition")}, replication factor ${state.value.replicationFactor}`,
          ),
        ],
        actions: [
          button("Produce", () => produce(page, topic), {
            kind: "primary",
            denied: changeDenial("WRITE"),
          }),
          button("Add partitions", addPartitions, { denied: changeDenial("ALTER") }),
          button("Delete", remove, { kind: "danger", denied: denial(permissions, "topic", "DELETE") }),
        ],
      }),
      h(
        "nav.tabs",
        { "aria-label": "Views of the topic" },
        [
          ["", "Replicas"],
          ["records", "Records"],
          ["settings", "Settings"],
        ].map(([name, title]) =>
          h(
            "a",
            {
              href: link(name ? ["topics", topic, name] : ["topics", topic]),
              "aria-current": name === tab ? "page" : null,
            },
            title,
          ),
        ),
      ),
      view(),
    ];
  };
}
