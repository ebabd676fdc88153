// The buttons that kill, pause and cut off nodes. Only `ottla node --dev` and embedded clusters have them.

import { ApiError, call, session } from "./api.js";
import { h } from "./dom.js";
import * as format from "./format.js";
import { badge, button, denial, toast } from "./ui.js";

/** @type {Record<string, (id: number) => [string, string]>} What has happened, and how Python does it. */
const OUTCOMES = {
  kill: (id) => [`Node ${id} is killed.`, `cluster.nodes[${id - 1}].kill()`],
  restart: (id) => [`Node ${id} starts again.`, `cluster.nodes[${id - 1}].restart()`],
  pause: (id) => [`Node ${id} is paused.`, `cluster.nodes[${id - 1}].pause()`],
  resume: (id) => [`Node ${id} goes on.`, `cluster.nodes[${id - 1}].resume()`],
  isolate: (id) => [`Node ${id} is cut off from the other nodes.`, `cut = cluster.cut(${id})`],
  heal: (id) => [`Node ${id} has its links again.`, "cut.heal()"],
};
/** @type {Record<string, string>} The operations whose names differ from those of their buttons. */
const OPERATIONS = { isolate: "cut", heal: "reconnect" };

/**
 * @param {{id: number, state: string, cutFrom: number[]}[]} nodes
 * @param {(fault: string, id: number) => void} inject
 */
function faultBar(nodes, inject, denied = "") {
  return h(
    "section.faults",
    { "aria-label": "Faults" },
    nodes.map(({ id, state, cutFrom }) => {
      const act = (/** @type {string} */ text, /** @type {string} */ fault) =>
        button(text, () => inject(fault, id), { denied, kind: "small", label: `node ${id}` });
      const isAlive = state === "running" || state === "paused";
      // A node that only lacks its link to an isolated one is not cut off itself.
      const isCut = cutFrom.some(
        (other) => (nodes.find((peer) => peer.id === other)?.cutFrom.length ?? 0) <= cutFrom.length,
      );
      return h(
        "div",
        { key: id },
        h("b", `Node ${id}`),
        state !== "running"
          ? badge(isAlive ? "warn" : "bad", state)
          : isCut
            ? badge("warn", "cut off")
            : badge("good", state),
        h(
          "span.actions",
          isAlive ? act("Kill", "kill") : act("Restart", "restart"),
          isAlive && (state === "paused" ? act("Resume", "resume") : act("Pause", "pause")),
          nodes.length > 1 && (isCut ? act("Heal", "heal") : act("Cut off", "isolate")),
        ),
      );
    }),
  );
}

/** Returns the view of the bar for the console's own cluster. @param {import("./page.js").Page} page */
export function clusterFaults(page) {
  if (!session.info.faults) return () => null;
  const nodes = page.watch("fault/nodes", () => ({}), 500);
  const inject = async (/** @type {string} */ fault, /** @type {number} */ node) => {
    try {
      await call(`fault/${OPERATIONS[fault] ?? fault}`, { node });
      toast(...OUTCOMES[fault](node));
    } catch (error) {
      if (!(error instanceof ApiError)) throw error;
      toast(format.sentence(error.message));
    }
    page.refresh();
  };
  return () => (nodes.value ? faultBar(nodes.value, inject, denial(null)) : null);
}
