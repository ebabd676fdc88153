// Moves of replicas: those that run, and the plans for a balance or a drain, which are shown before they start.

import { call } from "../api.js";
import { openDialog } from "../dialog.js";
import { h } from "../dom.js";
import * as format from "../format.js";
import { link } from "../page.js";
import { badge, button, card, denial, empty, heading, loaded, meter, notice, PAGE_SIZE, pager, table } from "../ui.js";

/** @param {any} plan */
export function planView(plan) {
  if (plan.moves.length === 0) return notice("info", "No replica has to move.");
  const change = (/** @type {string} */ name) => (/** @type {any} */ node) => {
    const [before, after] = [node[`${name}Before`], node[`${name}After`]];
    return before === after ? format.number(before) : [`${format.number(before)} → `, h("b", format.number(after))];
  };
  return [
    h("p", h("b", `${format.count(plan.moves.length, "partition")} to move`), `, ${format.bytes(plan.bytes)} to copy.`),
    table(
      "Plan",
      [
        ["Node", (node) => node.id],
        ["State", (node) => node.state],
        ["Replicas", change("replicas"), "number"],
        ["Preferred leaders", change("leaders"), "number"],
      ],
      plan.nodes,
      (node) => node.id,
    ),
  ];
}

/** @param {import("../page.js").Page} page */
export default function moves(page) {
  let most = 0; // moves that were left at one time, since none was
  const cluster = page.watch("view_cluster", () => ({}), 1000, {
    vital: true,
    then: () => setTimeout(() => setting.refresh()),
  });
  const running = page.watch("list_moves", () => ({}), 500, {
    then: (moves) => (most = moves.length && Math.max(most, moves.length)),
  });
  const permissions = page.watch("describe_permissions", () => ({}), 10_000);

  /** @param {string} title @param {string} text @param {string} operation @param {object} given @param {any[]} words */
  const plan = (title, text, operation, given, words) => () =>
    openDialog(page, {
      title,
      text,
      command: () => format.command(...words),
      preview: async () => planView(await call(operation, { ...given, dryRun: true })),
      verb: "Start",
      run: async () =>
        `${format.count((await call(operation, { ...given, wait: false })).moves.length, "move")} started.`,
    });
  /** @param {string} title @param {string} operation @param {object} given @param {any[]} words */
  const cancel = (title, operation, given, words) => () =>
    openDialog(page, {
      title,
      text: "Partitions that are still moving get their earlier replicas again. Moves that are complete stay.",
      command: () => format.command(...words, "--cancel"),
      verb: "Cancel the moves",
      run: async () => `${format.count((await call(operation, given)).length, "move")} cancelled.`,
    });
  const automatic = (/** @type {boolean} */ isOn) => () =>
    openDialog(page, {
      title: isOn ? "Resume automatic moves" : "Pause automatic moves",
      text: "The controller moves replicas to new nodes, and rebuilds those of dead nodes. Moves that have started go on in any case.",
      command: () => format.command("balance", isOn ? "--resume" : "--pause"),
      verb: isOn ? "Resume" : "Pause",
      run: () =>
        call("change_settings", { kind: "node", name: "all", settings: { "ottla.balance.auto": String(isOn) } }).then(
          () => `Automatic moves are ${isOn ? "on" : "paused"}.`,
        ),
    });
  const setting = page.watch(
    "describe_settings",
    () => ({
      kind: "node",
      name: String(
        cluster.value?.nodes.find((/** @type {any} */ node) => node.state === "up" && node.roles.includes("broker"))
          ?.id ?? "all",
      ),
      settings: ["ottla.balance.auto"],
    }),
    10_000,
  );

  const nodes = (/** @type {any} */ { nodes, directories }) => {
    const brokers = nodes.filter((/** @type {any} */ node) => node.roles.includes("broker"));
    const isCordoned = (/** @type {any} */ node) =>
      directories.some((/** @type {any} */ directory) => directory.node === node.id && directory.cordoned);
    const share = (/** @type {string} */ name) => (/** @type {any} */ node) =>
      h(
        "div.disk",
        meter(node[name], Math.max(...brokers.map((/** @type {any} */ broker) => broker[name]))),
        format.number(node[name]),
      );
    const action = (/** @type {any} */ { id }, /** @type {boolean} */ isDrained) => {
      const [options, words] = [
        { kind: "small", denied: denial(permissions), label: `node ${id}` },
        ["cluster", "drain", id],
      ];
      return isDrained
        ? button("End drain", cancel(`End the drain of node ${id}`, "cancel_drain", { nodes: [id] }, words), options)
        : button(
            "Drain",
            plan(
              `Drain node ${id}`,
              "All its replicas move to other nodes, and it gets no new ones.",
              "drain",
              { nodes: [id] },
              words,
            ),
            options,
          );
    };
    return table(
      "Nodes",
      [
        ["Node", (node) => h("b", node.id)],
        [
          "State",
          (node) => [
            badge(node.state === "up" ? "good" : "bad", node.state),
            isCordoned(node) && badge("info", "cordoned"),
          ],
        ],
        ["Replicas", share("replicaCount")],
        ["Leaders", share("leaderCount"), "wide"],
        ["", (node) => h("div.actions", action(node, isCordoned(node)))],
      ],
      brokers,
      (node) => node.id,
    );
  };
  const replicas = (/** @type {number[]} */ ids, /** @type {number[]} */ others, /** @type {string} */ tag) =>
    ids.map((id, index) => [index > 0 && ", ", others.includes(id) ? id : h(tag, id)]);

  return () => {
    const isAutomatic = { true: true, false: false }[String(setting.value?.[0]?.value)];
    const denied = denial(permissions);
    return [
      heading("Moves", {
        beside:
          isAutomatic !== undefined &&
          badge(isAutomatic ? "good" : "idle", isAutomatic ? "automatic" : "automatic moves are off"),
        actions: [
          button(
            "Balance",
            plan("Balance the cluster", "Replicas and leaders are spread evenly over racks and nodes.", "balance", {}, [
              "balance",
            ]),
            { kind: "primary", denied },
          ),
          isAutomatic !== undefined &&
            button(`${isAutomatic ? "Pause" : "Resume"} automatic moves`, automatic(!isAutomatic), {
              denied: denial(permissions, "cluster", "ALTER_CONFIGS"),
            }),
        ],
      }),
      cluster.value?.balancer && notice("info", cluster.value.balancer),
      card("Nodes", null, loaded(cluster, nodes)),
      card(
        "Running moves",
        running.value?.length > 0 && [
          meter(most - running.value.length, most),
          h("span", `${format.number(running.value.length)} left`),
          button("Cancel all", cancel("Cancel all moves", "cancel_moves", {}, ["balance"]), { kind: "danger", denied }),
        ],
        loaded(running, (/** @type {any[]} */ moves) =>
          moves.length === 0
            ? empty("No replica is moving.", "A move copies a partition to its new nodes first, so it stays available.")
            : [
                table(
                  "Running moves",
                  [
                    [
                      "Partition",
                      (move) =>
                        h(
                          "a.name",
                          { href: link(["topics", move.topic], { first: move.partition >= 20 && move.partition }) },
                          `${move.topic}-${move.partition}`,
                        ),
                    ],
                    ["From nodes", (move) => replicas(move.from, move.to, "del")],
                    ["To nodes", (move) => replicas(move.to, move.from, "ins")],
                  ],
                  moves.slice(page.first, page.first + PAGE_SIZE),
                  (move) => `${move.topic} ${move.partition}`,
                ),
                pager(page, moves.length),
              ],
        ),
      ),
    ];
  };
}
