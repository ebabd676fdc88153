// The state of the picture as text, for screen readers and for runs that are too large to draw.

import { h } from "../dom.js";
import { entries, table } from "./parts.js";
import { messageTable } from "./player.js";
import { cutFrom, quorumRole, roleOf } from "./stage.js";
import { moment, parties, party, ranges, span } from "./words.js";

const ROWS_MAX = 100;
const LABELS_MAX = 40;

/** @param {string} label @param {string[]} titles @param {any[][]} rows */
const section = (label, titles, rows) =>
  rows.length > 0 && [
    table(label, titles, rows.slice(0, ROWS_MAX)),
    rows.length > ROWS_MAX && h("p.remark", `${rows.length - ROWS_MAX} more rows are not shown.`),
  ];

/** @param {import("./playground.js").Scene} scene */
export function tables(scene) {
  const { state, states, timeline, recording, at } = scene;
  const numbers = (/** @type {number[]} */ all) => {
    const parts = ranges(states.labels(all));
    return (parts.length > LABELS_MAX ? "…, " : "") + parts.slice(-LABELS_MAX).join(", ") || null;
  };
  /** @type {Record<string, [string, any][]>} */
  const byProducer = Object.create(null);
  for (const entry of entries(state.records)) (byProducer[entry[1].producer] ??= []).push(entry);
  const recordsOf = (/** @type {string} */ name, /** @type {string[]} */ ...kinds) =>
    numbers(
      (byProducer[name] ?? []).filter(([, record]) => kinds.includes(record.state)).map(([number]) => Number(number)),
    );
  const nodes = entries(state.nodes).map(([id, node]) => {
    const cuts = cutFrom(state, id);
    const faults = [
      cuts.length > 0 && `cut off from ${parties(cuts)}`,
      node.slow && `up to ${span(node.slow)} slow`,
      node.disk_full && "disk full",
      node.fenced && "fenced",
    ];
    return [`Node ${id}`, [node.state, ...faults].filter(Boolean).join(", "), quorumRole(node), node.rack];
  });
  const replicas = entries(state.partitions).flatMap(([name, partition]) =>
    entries(partition.replicas).map(([id, replica]) => [
      `${name} on node ${id}`,
      roleOf(partition, id)[0],
      ...[replica.log_start, replica.high_watermark, replica.synced_end, replica.log_end].map((offset) => offset ?? 0),
      numbers(entries(replica.log).flatMap(([, entry]) => entry.record ?? [])),
    ]),
  );
  const producers = entries(state.producers).map(([name]) => [
    name,
    recordsOf(name, "waiting", "buffered"),
    recordsOf(name, "sent"),
    recordsOf(name, "acknowledged", "lost", "deleted"),
    recordsOf(name, "failed"),
    recordsOf(name, "lost"),
  ]);
  const offsets = (/** @type {[string, any][]} */ pairs) => pairs.map((pair) => pair.join(" at ")).join(", ") || null;
  const members = entries(state.groups).flatMap(([name, group]) =>
    entries(group.members).map(([member, { state, error, assigned, processed }]) => [
      member,
      name,
      error ? `${state}: ${error}` : state,
      offsets(entries(assigned).map(([partition, { position }]) => [partition, position ?? "no offset yet"])),
      offsets(entries(group.committed)),
      numbers(entries(processed).map(([, one]) => one.record)),
    ]),
  );
  const explained = [
    ...[state.partitions, state.producers, state.groups].flatMap(entries),
    ...entries(state.groups).flatMap(([, group]) => entries(group.members)),
  ].filter(([, one]) => one.explanation);
  const pulses = (recording.pulses ?? [])
    .filter((/** @type {any} */ pulse) => pulse.start <= at && at <= pulse.end && timeline.shows(pulse))
    .map((/** @type {any} */ { kind, from, to, count, start, end }) => [
      kind,
      `${party(from)} to ${party(to)}`,
      `${count} between ${moment(start)} and ${moment(end)}`,
    ]);
  return h(
    "div.tables",
    section("Nodes", ["Node", "State", "Quorum", "Rack"], nodes),
    section("Replicas", ["Replica", "Role", "Log start", "High watermark", "On disk", "Log end", "Records"], replicas),
    section(
      "Producers",
      ["Producer", "Not sent yet", "In flight", "Counted as delivered", "Failed", "Lost"],
      producers,
    ),
    section("Consumers", ["Consumer", "Group", "State", "Reads", "Committed", "Processed"], members),
    section(
      "Explanations",
      ["About", "Explanation"],
      explained.map(([name, one]) => [h("span.unbroken", name), one.explanation]),
    ),
    messageTable(scene),
    section("Routine requests", ["Routine request", "Way", "Count"], pulses),
  );
}
