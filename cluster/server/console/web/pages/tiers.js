// The two tiers of a tiered topic: the bucket and the local disks.

import { h } from "../dom.js";
import * as format from "../format.js";
import { badge, card, figures, notice, prose, table } from "../ui.js";

/** @type {Record<string, "good" | "warn" | "bad" | "idle" | "info">} */
const TONES = { new: "idle", owned: "good", halted: "bad", attached: "info", claiming: "warn", resuming: "warn" };

/** @param {any[]} logs The result of describe_remote_logs, which is empty unless the topic is tiered. */
export const isAttached = (logs) => logs.some((log) => log.state === "attached" || log.state === "claiming");

/** @param {any[]} logs */
export const tierBadges = (logs) =>
  logs.length > 0 && [
    badge("info", isAttached(logs) ? "attached, read-only" : "tiered"),
    logs.some((log) => log.haltReason) && badge("bad", "halted"),
  ];

/** What the deletion of the topic does. @param {any[]} logs */
export const deletionText = (logs) =>
  logs.length === 0
    ? "All its records are deleted on all nodes. This cannot be undone."
    : isAttached(logs)
      ? "The topic is only attached. Its records stay in the bucket, and it can be attached again."
      : "Its records are deleted on all nodes now, and in the bucket after ottla.remote.delete.delay.ms, a day by default. Until then, an attach and a take-over bring back those that were uploaded.";

/** The totals cover all partitions, and the table those that are shown. @param {any[]} logs @param {number} first @param {number} count */
export function tierCard(logs, first, count) {
  if (logs.length === 0) return null;
  const total = (/** @type {string} */ name) =>
    format.bytes(logs.some((log) => log[name] === null) ? null : logs.reduce((sum, log) => sum + Number(log[name]), 0));
  const range = (/** @type {any} */ start, /** @type {any} */ end) =>
    start === null || end === null
      ? format.NONE
      : BigInt(start) >= BigInt(end)
        ? "none"
        : `${format.number(start)} to ${format.number(BigInt(end) - 1n)}`;
  const halted = logs.find((log) => log.haltReason);
  const failing = logs.find((log) => log.problem);
  return [
    halted &&
      notice(
        "bad",
        format.sentence(`partition ${halted.partition} is halted: ${halted.haltReason}`),
        prose("It takes writes, but uploads and deletes nothing. `ottla cluster` says what to do."),
      ),
    failing && notice("warn", format.sentence(`partition ${failing.partition}: ${failing.problem}`)),
    card(
      "Tiers",
      null,
      figures([
        ["In the bucket", total("remoteBytes")],
        ["On the leaders' disks", total("localBytes")],
        ["Waiting for an upload", total("waitingBytes")],
      ]),
      table(
        "Tiers by partition",
        [
          ["Partition", (log) => h("b", log.partition)],
          ["State", (log) => badge(TONES[log.state] ?? "idle", log.state)],
          ["Offsets in the bucket", (log) => range(log.logStartOffset, log.remoteEndOffset), "number"],
          ["In the bucket", (log) => format.bytes(log.remoteBytes), "number wide"],
          ["Offsets on disk", (log) => range(log.localStartOffset, log.highWatermark), "number"],
          ["On disk", (log) => format.bytes(log.localBytes), "number wide"],
          ["Waiting", (log) => format.bytes(log.waitingBytes), "number wide"],
        ],
        logs.slice(first, first + count),
        (log) => log.partition,
      ),
    ),
  ];
}
