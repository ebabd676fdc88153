// The boxes of the picture: producers on the left, nodes in the middle, and groups on the right. A box keeps its size and
// its place for the whole run. wires.js finds the boxes by their attribute data-end.

import { h } from "../dom.js";
import { badge, button, entries, icon } from "./parts.js";
import { span } from "./words.js";

/** @typedef {import("./playground.js").Scene} Scene */

const ROW_MAX = 16;
const CELL_GAP = 3;

/** Why the picture has no room for a run; empty if it has. @param {any} ever */
export function whyTooLarge(ever) {
  const members = entries(ever.groups).flatMap(([, group]) => entries(group.members));
  /** @type {[string, number, number][]} */
  const counts = [
    ["nodes", entries(ever.nodes).length, 5],
    ["partitions", entries(ever.partitions).length, 4],
    ["producers", entries(ever.producers).length, 4],
    ["consumers", members.length, 6],
  ];
  const [things, count, most] = counts.find(([, count, most]) => count > most) ?? [];
  return things ? `The picture has room for ${most} ${things}, and this run has ${count}.` : "";
}

/** A record with a key has the key's first letter before its number. @param {any} record */
const cellText = ({ key, label }) => (key ? [...key][0] : "") + label;

/** The class that makes all cells wide enough for the longest text. @param {any} ever */
function cellWidth(ever) {
  const records = entries(ever.records).map(([, record]) => record);
  const longest = records.reduce((most, record) => Math.max(most, cellText(record).length), 0);
  return longest > 3 ? "widest-cells" : longest > 2 ? "wider-cells" : records.some(({ key }) => key) && "wide-cells";
}

/** How many cells fit into a line of each kind of box. @param {Element} stage */
export function measureRoom(stage) {
  const cell = parseFloat(getComputedStyle(stage).getPropertyValue("--cell")) + CELL_GAP;
  const fitting = (/** @type {string} */ selector) =>
    Math.max(3, Math.min(ROW_MAX, Math.floor(((stage.querySelector(selector)?.clientWidth ?? 0) + CELL_GAP) / cell)));
  return { log: fitting(".slots"), producer: fitting(".producer .cells"), member: fitting(".member .cells") };
}

/** @param {Scene} scene @param {number} number @param {(string | false | undefined)[]} classes */
function cell({ state }, number, ...classes) {
  const record = state.records?.[number];
  const title = record && [record.key && `key ${record.key}`, record.value, record.state].filter(Boolean).join(", ");
  return h(
    "span.cell",
    { class: [...classes, record?.state === "lost" && "lost"].filter(Boolean).join(" "), title },
    record ? cellText(record) : number,
  );
}

/**
 * The last cells that fit. `lines` is the height that the row keeps, even while it is empty.
 * @template T @param {T[]} items @param {(item: T) => any} draw @param {number} perLine @param {number} lines
 */
function lastCells(items, draw, perLine, lines) {
  const room = Math.min(ROW_MAX, perLine * lines);
  const shown = items.length > room ? items.slice(1 - room) : items;
  return h("div.cells", { class: `lines-${lines}` }, shown !== items && h("span.cell.earlier", "…"), shown.map(draw));
}

/** @param {number} count @param {number} perLine */
const linesFor = (count, perLine) => (count > perLine && perLine < ROW_MAX ? 2 : 1);

/** @param {Scene} scene @param {string} name @param {(false | [string, string])[]} choices A text, and its step. */
function menu({ openMenu, actions }, name, choices) {
  const offered = choices.filter((choice) => choice !== false);
  const isOpen = openMenu === name;
  const close = (/** @type {any} */ event) => {
    event.currentTarget.closest(".menu").firstChild.focus();
    actions.openMenu(null);
  };
  return h(
    "div.menu",
    {
      onkeydown: (/** @type {any} */ event) => void (event.key === "Escape" && close(event)),
    },
    button(icon("more"), () => actions.openMenu(isOpen ? null : name), {
      class: "small quiet",
      title: "Actions",
      "aria-label": `Actions for ${name}`,
      "aria-expanded": String(isOpen),
      disabled: offered.length === 0,
    }),
    isOpen &&
      h(
        "div.choices",
        offered.map(([text, step]) => button(text, (event) => (close(event), actions.take(step)))),
      ),
  );
}

// --- Producers

/** @param {Scene} scene @param {string} name */
function producerBox(scene, name) {
  const { state, ever, layers, room } = scene;
  const producer = state.producers?.[name];
  const own = (/** @type {any} */ records, /** @type {string[]} */ ...states) =>
    entries(records)
      .filter(([, record]) => record.producer === name && states.includes(record.state))
      .map(([number]) => Number(number));
  const all = entries(ever.records).filter(([, record]) => record.producer === name);
  const failed = own(ever.records, "failed");
  const showsBatches = layers.includes("batches");

  /** The cells of a batch touch each other. @param {string} title @param {boolean} areSent */
  const batches = (title, areSent) => {
    const chosen = entries(producer?.batches).filter(([, batch]) => (batch.state === "in flight") === areSent);
    const count = chosen.reduce((sum, [, batch]) => sum + (batch.count ?? 0), 0);
    const cells = chosen.flatMap(([, { records = [] }]) =>
      records.map((/** @type {number} */ number, /** @type {number} */ index) => ({
        number,
        isJoined: index < records.length - 1,
      })),
    );
    const largest = Math.max(0, ...entries(ever.producers[name].batches).map(([, one]) => one.records?.length ?? 0));
    const draw = (/** @type {any} */ { number, isJoined }) => cell(scene, number, "hollow", isJoined && "joined");
    return tray(title, count, lastCells(cells, draw, room.producer, linesFor(largest, room.producer)));
  };
  const results = (/** @type {string} */ title, /** @type {number[]} */ numbers, kind = "", most = 0) =>
    tray(
      title,
      numbers.length,
      lastCells(numbers, (number) => cell(scene, number, kind), room.producer, linesFor(most, room.producer)),
    );
  const { acks } = ever.producers[name];
  const [pending, done] =
    acks === "0" ? ["Not sent yet", "Counted as delivered"] : ["Not acknowledged", "Acknowledged"];
  const isWorker = entries(ever.groups).some(([, group]) => group.members?.[name]);
  return h(
    "section.box.producer",
    { key: name, "data-end": `producer ${name}`, class: producer ? null : "absent" },
    h(
      "header",
      h("b", name),
      h("span.facts", `acks=${acks}`),
      !isWorker &&
        menu(scene, name, [
          Boolean(producer) && !producer.stopped && ["Send a record", `send ${name}`],
          Boolean(producer) && !producer.stopped && ["Stop", `stop ${name}`],
          Boolean(producer) && ["Disconnect", `drop ${name}`],
        ]),
    ),
    showsBatches
      ? [batches("In the buffer", false), batches("In flight", true)]
      : results(pending, own(state.records, "waiting", "buffered", "sent"), "hollow"),
    results(done, own(state.records, "acknowledged", "lost", "deleted"), "done", all.length - failed.length),
    failed.length > 0 && results("Failed", own(state.records, "failed"), "failed", failed.length),
  );
}

/** @param {string} title @param {number} count @param {any} cells */
const tray = (title, count, cells) =>
  h("div.tray", h("div.label", h("span.name", title), h("span", count || "")), cells);

// --- Nodes

/** A replica's part in its partition, in the console's words, and its style. @param {any} partition @param {string} id */
export function roleOf(partition, id) {
  const replica = partition?.replicas?.[id];
  if (!replica) return ["", "down"];
  if (replica.role === "none") return ["down", "down"];
  if (replica.role === "leader")
    return partition.leader === Number(id) ? ["leader", "leader"] : ["old leader", "lagging"];
  if (replica.role !== "follower") return [replica.role, "lagging"];
  return replica.in_isr ? ["in ISR", "in-sync"] : ["out of ISR", "lagging"];
}

/** @param {Scene} scene @param {any} replica @param {number} offset */
function logCell(scene, replica, offset) {
  const entry = replica.log?.[offset];
  if (!entry) return offset < replica.log_end && h("span.cell.removed", { title: "removed" });
  const classes = [
    offset >= (replica.high_watermark ?? 0) && "hollow",
    scene.layers.includes("disk") && offset < replica.synced_end && "synced",
  ];
  if (!entry.marker) return cell(scene, entry.record, ...classes, entry.mark);
  return h("span.cell.marker", { title: `${entry.marker} marker` }, entry.marker === "commit" ? "C" : "A");
}

/** All replicas of a partition show the same offsets, so that equal records are above each other. */
function replicaRow(/** @type {Scene} */ scene, /** @type {string} */ name, /** @type {string} */ id) {
  const { state, ever, layers, room } = scene;
  const partition = state.partitions?.[name];
  const replica = partition?.replicas?.[id] ?? {};
  const [role, style] = roleOf(partition, id);
  const end = Math.max(0, ...entries(partition?.replicas).map(([, one]) => one.log_end ?? 0));
  const first = Math.max(0, end - room.log);
  const hasOffsets = layers.includes("groups") && entries(ever.groups).length > 0;
  const committed = style === "leader" ? entries(state.groups).map(([, group]) => group.committed?.[name]) : [];
  const slots = Array.from({ length: end - first + 1 }, (_, index) => {
    const offset = first + index;
    const isEarlier = index === 0 && first > 0;
    const isHigh = layers.includes("replication") && role !== "" && offset === (replica.high_watermark ?? 0);
    return h(
      "span.slot",
      { key: offset, class: [isHigh && "high", offset === end && "last"].filter(Boolean).join(" ") },
      isEarlier ? h("span.cell.earlier", "…") : logCell(scene, replica, offset),
      hasOffsets && style === "leader" && !isEarlier && offset < replica.log_end && h("span.offset", offset),
      hasOffsets && committed.includes(offset) && h("span.committed", { title: `committed offset ${offset}` }),
    );
  });
  const isReplicated = entries(ever.partitions).some(([, one]) => entries(one.replicas).length > 1);
  return h(
    "div.replica",
    {
      key: name,
      class: [style, hasOffsets && "with-offsets", entries(ever.partitions).length === 1 && "only"]
        .filter(Boolean)
        .join(" "),
    },
    h("span.partition", { title: name }, name),
    isReplicated && h("span.role", h("span", role)),
    h("div.slots", { "data-end": `${id} ${name}` }, slots),
  );
}

/** The nodes from which this one is cut off. @param {any} state @param {string} id @returns {number[]} */
export const cutFrom = (state, id) =>
  entries(state.links)
    .filter(([, link]) => link.cut && link.nodes.includes(Number(id)))
    .map(([, link]) => link.nodes.find((/** @type {number} */ other) => other !== Number(id)));

/** @param {any} node */
export const isDown = (node) => ["stopped", "killed", "powered off"].includes(node?.state);

/** @param {any} node */
export function quorumRole(node) {
  if (!node.voter) return "no voter";
  if (isDown(node)) return "voter";
  if (node.controller) return `controller in epoch ${node.epoch}`;
  return node.voted_for ? `voted for ${node.voted_for} in epoch ${node.epoch}` : `voter in epoch ${node.epoch ?? 0}`;
}

/** @param {Scene} scene @param {string} id */
function nodeBox(scene, id) {
  const { state, ever, layers, actions } = scene;
  const node = state.nodes?.[id] ?? {};
  const [name, isAway, cuts] = [`node ${id}`, isDown(node), cutFrom(state, id)];
  const isIsolated = cuts.length > 0 && cuts.length === entries(state.nodes).length - 1;
  const fault = (isIsolated && "cut off") || (node.disk_full && "disk full") || (node.slow && "slow");
  const showsRacks = entries(ever.groups).some(([, group]) => entries(group.members).some(([, one]) => one.rack));
  const [text, verb] = isAway ? ["Restart", "restart"] : ["Kill", "kill"];
  return h(
    "section.box.node",
    { key: id, "data-end": id, class: isAway ? "away" : null },
    h(
      "header",
      { "data-end": `${id} header` },
      h("b", `Node ${id}`),
      node.state !== "running"
        ? badge(isAway ? "bad" : "warn", node.state)
        : fault && badge("warn", node.slow && fault === "slow" ? `${span(node.slow)} slow` : fault),
      (layers.includes("quorum") || showsRacks) &&
        h(
          "span.facts",
          { class: layers.includes("quorum") ? "long" : null },
          layers.includes("quorum") &&
            h("span", { class: node.controller && !isAway ? "controller" : null }, quorumRole(node)),
          showsRacks && h("span", node.rack),
        ),
      h(
        "div.tools",
        button(text, () => actions.take(`${verb} ${id}`), { class: "small quiet", "aria-label": `${text} ${name}` }),
        menu(scene, name, [
          !isAway && ["Stop", `stop ${id}`],
          !isAway && ["Cut power", `power-cut ${id}`],
          !isAway && (node.state === "paused" ? ["Resume", `resume ${id}`] : ["Pause", `pause ${id}`]),
          !isIsolated && entries(state.nodes).length > 1 && ["Isolate", `isolate ${id}`],
          cuts.length > 0 && ["Heal", `heal ${id}`],
        ]),
      ),
    ),
    entries(ever.partitions).map(([name, partition]) => partition.replicas?.[id] && replicaRow(scene, name, id)),
  );
}

// --- Groups

/** The records that a member has processed after a later one with the same producer and key. */
function lateRecords(/** @type {any} */ state, /** @type {any} */ member) {
  const [newest, late] = [new Map(), new Set()];
  for (const [, { record: number, repeated }] of entries(member?.processed)) {
    const { producer, key } = state.records?.[number] ?? {};
    if (!key || repeated) continue;
    const series = JSON.stringify([producer, key]);
    if (number < newest.get(series)) late.add(number);
    else newest.set(series, number);
  }
  return late;
}

/** @param {Scene} scene @param {string} group @param {string} name */
function memberBox(scene, group, name) {
  const { state, ever, room } = scene;
  const member = state.groups?.[group]?.members?.[name];
  const isRunning = member?.state === "running";
  const assigned = entries(member?.assigned).map(([partition]) => partition);
  const most = entries(ever.groups[group].members[name].processed).length;
  const reads = assigned.length > 1 ? `reads ${assigned.length} partitions` : `reads ${assigned[0]}`;
  const inGroup = member?.joined ? "still a member" : "not a member";
  const work = !member ? "not started" : !isRunning ? inGroup : assigned.length ? reads : "has no partition";
  const late = lateRecords(state, member);
  const draw = (/** @type {[string, any]} */ [, one]) =>
    cell(scene, one.record, "read", one.repeated ? "duplicate" : late.has(one.record) && "late");
  return h(
    "div.member",
    { key: name, "data-end": `member ${name}` },
    h(
      "header",
      h("b", name),
      member && !isRunning
        ? badge({ paused: "warn", left: "idle" }[String(member.state)] ?? "bad", member.state)
        : member?.rack && h("span.facts", member.rack),
      menu(scene, name, [
        isRunning && ["Kill", `kill ${name}`],
        isRunning && ["Stop", `stop ${name}`],
        isRunning && ["Pause", `pause ${name}`],
        member?.state === "paused" && ["Resume", `resume ${name}`],
        ["killed", "left", "failed"].includes(member?.state) && ["Restart", `restart ${name}`],
      ]),
    ),
    tray(
      work,
      entries(member?.processed).length,
      lastCells(entries(member?.processed), draw, room.member, linesFor(most, room.member)),
    ),
  );
}

/** @param {Scene} scene @param {string} name */
function groupBox(scene, name) {
  const group = scene.state.groups?.[name];
  const offsets = entries(group?.committed).map(([, offset]) => offset);
  return h(
    "section.box.group",
    { key: name, "data-end": `group ${name}`, class: group ? null : "absent" },
    h(
      "div.label",
      h("span.name", `Group ${name}`),
      offsets.length > 0 && h("span.key.offsets", { title: "Committed offsets" }, offsets.join(", ")),
    ),
    entries(scene.ever.groups[name].members).map(([member]) => memberBox(scene, name, member)),
  );
}

// --- The whole

/** @param {Scene} scene */
export function stage(scene) {
  const { ever, layers, width } = scene;
  const groups = layers.includes("groups") ? entries(ever.groups) : [];
  const members = new Set(groups.flatMap(([, group]) => entries(group.members).map(([name]) => name)));
  const producers = entries(ever.producers).filter(([name]) => !members.has(name));
  const classes = [
    width < (groups.length ? 800 : 640) ? "stacked" : groups.length ? "with-groups" : "without-groups",
    cellWidth(ever),
  ];
  return h(
    "div.stage",
    { class: classes.filter(Boolean).join(" "), role: "group", "aria-label": "Picture" },
    h(
      "div.column.producers",
      producers.map(([name]) => producerBox(scene, name)),
    ),
    h(
      "div.column.nodes",
      entries(ever.nodes).map(([id]) => nodeBox(scene, id)),
    ),
    groups.length > 0 &&
      h(
        "div.column.groups",
        groups.map(([name]) => groupBox(scene, name)),
      ),
  );
}

/** Explains the marks that occur in this run. @param {Scene} scene */
export function legend({ ever, layers, marks }) {
  const key = (/** @type {string} */ kind, /** @type {string} */ text, label = "1") =>
    h("span.entry", h("span.cell", { class: kind, "aria-hidden": "true" }, label), text);
  const hasGroups = layers.includes("groups") && entries(ever.groups).length > 0;
  const keyed = entries(ever.records).find(([, record]) => record.key)?.[1];
  return h(
    "p.legend",
    keyed
      ? key("", `record ${keyed.label}, with the key ${keyed.key.slice(0, 20)}`, cellText(keyed))
      : key("", "a record"),
    layers.includes("replication") && [
      h("span.key.high", "high watermark"),
      key("hollow", "above it, so not readable yet"),
      h("span", "ISR: in-sync replicas"),
    ],
    layers.includes("quorum") && h("span", "The epoch counts elections"),
    layers.includes("disk") && key("synced", "on disk"),
    marks.has("lost") && key("lost", "lost"),
    marks.has("duplicate") && key("duplicate", "repeated"),
    marks.has("aborted") && key("aborted", "aborted"),
    marks.has("late") && key("late", "after a later record of its key"),
    marks.has("commit") && key("marker", "commits a transaction", "C"),
    marks.has("abort") && key("marker", "aborts a transaction", "A"),
    marks.has("deleted") && key("removed", "deleted", ""),
    hasGroups && [h("span", "Small numbers are offsets"), h("span.key.offsets", "committed offset")],
  );
}

/** The special cells that a state has. The legend names them only once they appear. @param {any} state */
export function marksOf(state) {
  const logs = entries(state.partitions).flatMap(([, one]) => entries(one.replicas).flatMap(([, r]) => entries(r.log)));
  const members = entries(state.groups).flatMap(([, group]) => entries(group.members).map(([, member]) => member));
  const processed = members.flatMap((member) => entries(member.processed));
  return new Set([
    ...entries(state.records).map(([, record]) => record.state),
    ...logs.map(([, entry]) => entry.marker ?? entry.mark),
    members.some((member) => lateRecords(state, member).size > 0) && "late",
    ...processed.map(([, one]) => one.repeated && "duplicate"),
  ]);
}
