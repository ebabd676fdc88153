// Transactions: the open ones first, because they hold back the last stable offsets of their partitions.

import { ApiError, call } from "../api.js";
import { openDialog } from "../dialog.js";
import { h } from "../dom.js";
import * as format from "../format.js";
import { link } from "../page.js";
import {
  badge,
  button,
  card,
  denial,
  empty,
  filterBox,
  heading,
  loaded,
  notice,
  PAGE_SIZE,
  pager,
  table,
  toast,
} from "../ui.js";

/** @param {string[]} partitions as "orders-0" */
const partitionLinks = (partitions) =>
  h(
    "span.name",
    partitions
      .slice(0, 5)
      .map((name, index) => [
        index > 0 && ", ",
        h("a", { href: link(["topics", name.slice(0, name.lastIndexOf("-"))]) }, name),
      ]),
    partitions.length > 5 && ` and ${partitions.length - 5} more`,
  );

/** @param {import("../page.js").Page} page */
export default function transactions(page) {
  const list = page.watch("list_transactions", () => ({}), 1000, { vital: true });
  const permissions = page.watch("describe_permissions", () => ({}), 10_000);
  /** @type {any[] | null} The search asks every partition, so it runs only on request. */
  let hanging = null;
  const findHanging = async () => {
    try {
      hanging = await call("list_hanging_transactions", {}, page.signal);
    } catch (error) {
      if (!(error instanceof ApiError)) throw error;
      toast(format.sentence(error.message));
    }
    page.draw();
  };
  const abort = (/** @type {any} */ { transactionalId: id, partitions: [partition] }) =>
    openDialog(page, {
      title: id === null ? `Abort the hanging transaction in ${partition}` : `Abort the transaction of ${id}`,
      text: `Consumers with read_committed will never see its records.${id === null ? "" : " Its producer is fenced, and must be started again."}`,
      confirm: id ?? partition,
      command: () => format.command("transaction", "abort", id ?? ["--partition", partition]),
      verb: "Abort",
      run: async () => {
        await call("abort_transaction", id === null ? { partition } : { id });
        if (id === null) findHanging();
        return "The transaction is aborted.";
      },
    });
  const isOpen = (/** @type {any} */ transaction) => transaction.partitions.length > 0;
  const state = (/** @type {any} */ transaction) =>
    badge(
      isOpen(transaction) ? "warn" : transaction.state === "completecommit" ? "good" : "idle",
      { completecommit: "committed", completeabort: "aborted" }[String(transaction.state)] ?? transaction.state,
    );

  return () => [
    heading("Transactions"),
    list.value?.complete === false && notice("warn", "The list may be incomplete: a coordinator does not respond."),
    h(
      "div.card",
      h("div.toolbar", filterBox(page, "Filter by transactional id")),
      loaded(list, ({ transactions }) => {
        const rows = transactions
          .filter((/** @type {any} */ transaction) => transaction.transactionalId.includes(page.get("filter")))
          .sort(
            (/** @type {any} */ left, /** @type {any} */ right) =>
              (left.startTime ?? Number.MAX_VALUE) - (right.startTime ?? Number.MAX_VALUE),
          );
        if (rows.length === 0)
          return page.get("filter")
            ? empty("No transactional id has this in it.")
            : empty(
                "There are no transactions.",
                "A producer with a transactional.id appears here when it has initialized.",
              );
        return [
          table(
            "Transactions",
            [
              ["Transactional id", (transaction) => h("b.name", transaction.transactionalId)],
              ["State", state],
              [
                "Open for",
                (transaction) =>
                  format.duration(transaction.startTime && Math.max(0, Date.now() - transaction.startTime)),
                "number wide",
              ],
              ["Timeout", (transaction) => format.duration(transaction.timeoutMs), "number wide"],
              ["Producer", (transaction) => `${transaction.producerId}, epoch ${transaction.producerEpoch}`, "wide"],
              [
                "Holds back",
                (transaction) => (isOpen(transaction) ? partitionLinks(transaction.partitions) : format.NONE),
                "wide",
              ],
              [
                "",
                (transaction) =>
                  isOpen(transaction) &&
                  h(
                    "div.actions",
                    button("Abort", () => abort(transaction), {
                      kind: "small danger",
                      denied: denial(null),
                      label: transaction.transactionalId,
                    }),
                  ),
              ],
            ],
            rows.slice(page.first, page.first + PAGE_SIZE),
            (transaction) => transaction.transactionalId,
          ),
          pager(page, rows.length),
        ];
      }),
    ),
    card(
      "Hanging transactions",
      button("Look for them", findHanging),
      hanging === null
        ? h(
            "p.legend",
            "A transaction hangs if a partition has it open and no coordinator knows it. Consumers with read_committed then wait for ever. The search asks every partition.",
          )
        : hanging.length === 0
          ? empty("No transaction hangs.")
          : table(
              "Hanging transactions",
              [
                ["Partition", (producer) => partitionLinks(producer.partitions)],
                ["Producer", (producer) => `${producer.producerId}, epoch ${producer.producerEpoch}`],
                [
                  "",
                  (producer) =>
                    h(
                      "div.actions",
                      button("Abort", () => abort(producer), {
                        kind: "small danger",
                        denied: denial(permissions),
                        label: `in ${producer.partitions[0]}`,
                      }),
                    ),
                ],
              ],
              hanging,
              (producer) => `${producer.partitions[0]} ${producer.producerId}`,
            ),
    ),
  ];
}
