// A simulated cluster, with a slider for its time. The URL has the seed and the steps, and the server replays them up to the
// time that is shown. A new step replaces those after it.

import { ApiError, call, sleep } from "../api.js";
import { control } from "../dialog.js";
import { h } from "../dom.js";
import { faultBar } from "../faults.js";
import * as format from "../format.js";
import { pictureLegend, replicaPicture } from "../picture.js";
import { badge, button, card, commandLine, empty, heading, notice, scrolling, toast } from "../ui.js";

const EXAMPLE = {
  seed: 7,
  nodes: 3,
  step: [
    "topic orders replication_factor=3",
    "writer orders acks=all every_ms=1",
    "reader orders group=billing record_ms=1 commit_ms=20",
    "100@kill leader=orders",
  ],
  end: 600,
  at: 200,
};

/** "60@kill 1", or a step without a time, which comes before the start. @param {string} text */
function parseStep(text) {
  const [, ms, line] = /^(?:([\d.]+)@)?(.*)$/s.exec(text) ?? [];
  return { text, ms: Number(ms ?? 0), isFirst: ms === undefined, line };
}

/** @param {any} partition @param {any[]} groups */
function picture({ topic, partition, replicas, explanation }, groups) {
  const leader = replicas
    .filter((/** @type {any} */ replica) => replica.role === "leader")
    .sort((/** @type {any} */ left, /** @type {any} */ right) => right.epoch - left.epoch)[0];
  const known = leader ?? [...replicas].sort((left, right) => right.high_watermark - left.high_watermark)[0];
  return replicaPicture({
    name: `${topic}-${partition}`,
    summary: leader ? `led by node ${leader.node} in epoch ${leader.epoch}` : "no leader",
    replicas: replicas.map((/** @type {any} */ replica) => ({
      node: replica.node,
      end: BigInt(replica.log_end),
      state: !replica.alive ? "down" : replica === leader ? "leader" : replica.in_isr ? "in ISR" : "out of ISR",
    })),
    start: BigInt(known?.log_start ?? 0),
    highWatermark: BigInt(known?.high_watermark ?? 0),
    lastStable: null,
    groups: groups.flatMap(({ group, positions }) =>
      positions
        .filter((/** @type {any} */ position) => position.topic === topic && position.partition === partition)
        .map((/** @type {any} */ position) => ({ name: group, offset: BigInt(position.committed) })),
    ),
    why: { tone: leader ? "" : "bad", text: explanation },
  });
}

/** @param {import("../page.js").Page} page */
export default function simulation(page) {
  /** @type {any} */
  let state = null;
  /** @type {any[]} */
  let elections = [];
  let [error, shownKey, scriptKey, isLoading, isPlaying] = ["", "", "", false, false];
  /** @type {number | null} The time under the slider while it moves. A browser limits how often the URL may change. */
  let moving = null;

  const steps = () => page.query.getAll("step").map(parseStep);
  const end = () => Math.max(0, Number(page.get("end")) || 0);
  const at = () => moving ?? Math.min(end(), Math.max(0, Number(page.get("at") || end()) || 0));
  const script = () => ({
    seed: page.get("seed") || "1",
    nodes: Number(page.get("nodes") || 3),
    settings: Object.fromEntries(
      page.query.getAll("set").map((setting) => [setting.split("=")[0], setting.slice(setting.indexOf("=") + 1)]),
    ),
    steps: page.query.getAll("step"),
  });

  const load = async () => {
    for (; !isLoading && !page.signal.aborted; isLoading = false) {
      const [time, key] = [at(), JSON.stringify([script(), end()])];
      if (`${key} ${time}` === shownKey) return;
      isLoading = true;
      try {
        state = {
          at: time,
          ...(await call(
            "simulate",
            { ...script(), at: String(time), end: key === scriptKey ? null : String(end()) },
            page.signal,
          )),
        };
        [elections, scriptKey, error] = [state.elections ?? elections, key, ""];
      } catch (failure) {
        if (!(failure instanceof ApiError)) throw failure;
        error = failure.message;
      }
      shownKey = `${key} ${time}`;
      page.draw();
    }
  };
  const slide = (/** @type {number} */ time) => ((moving = time), load(), page.draw());
  const settle = (/** @type {number} */ time) => ((moving = null), (isPlaying = false), page.set({ at: time }));
  const play = async () => {
    isPlaying = true;
    for (let time = at() < end() ? at() : 0; isPlaying && !page.signal.aborted; await sleep(40)) {
      if (isLoading) continue;
      time = Math.min(end(), Math.round(10 * time + Math.max(1, end() / 20)) / 10);
      if (time < end()) slide(time);
      else settle(time);
    }
  };
  const take = async (/** @type {string[]} */ ...lines) => {
    const time = at();
    const step = [
      ...steps()
        .filter((taken) => taken.ms <= time)
        .map((taken) => taken.text),
      ...lines.map((line) => `${time}@${line}`),
    ];
    try {
      const { refused } = await call("simulate", { ...script(), steps: step, at: String(time) }, page.signal);
      if (refused.length > (state?.refused.length ?? 0)) return toast(refused.at(-1));
      [moving, isPlaying] = [null, false];
      location.hash = page.with({ step, at: time, end: Math.max(end(), time + 200) });
    } catch (failure) {
      if (!(failure instanceof ApiError)) throw failure;
      toast(format.sentence(failure.message));
    }
  };

  /** The nodes, each with the links that the steps have cut so far. */
  const nodes = () => {
    const cuts = new Set();
    for (const { ms, line } of steps()) {
      const [verb, ...ids] = line.split(" ");
      if (ms <= state.at && (verb === "cut" || verb === "heal"))
        cuts[verb === "cut" ? "add" : "delete"](String(ids.sort()));
    }
    return state.nodes.map((/** @type {any} */ node) => ({
      ...node,
      cutFrom: state.nodes
        .map((/** @type {any} */ peer) => peer.id)
        .filter((/** @type {number} */ other) => cuts.has(String([node.id, other].sort()))),
    }));
  };
  const inject = (/** @type {string} */ fault, /** @type {number} */ id) => {
    const all = nodes();
    if (fault === "heal") take(...all[id - 1].cutFrom.map((/** @type {number} */ other) => `heal ${id} ${other}`));
    else if (fault === "isolate")
      take(
        ...all
          .filter((/** @type {any} */ peer) => peer.id !== id)
          .map((/** @type {any} */ peer) => `cut ${id} ${peer.id}`),
      );
    else take(`${fault} ${id}`);
  };

  const shellCommand = () => {
    let now = 0;
    const runTo = (/** @type {number} */ ms) =>
      ms > now ? [`run ${Number((ms - now).toFixed(3))}`, ((now = ms), "")] : [];
    const lines = steps()
      .filter((step) => step.ms <= at())
      .flatMap((step) => [...runTo(step.ms), step.line]);
    const options = [
      "--seed",
      script().seed,
      "--nodes",
      script().nodes,
      ...page.query.getAll("set").flatMap((setting) => ["--set", setting]),
    ];
    const topic = state?.partitions[0]?.topic;
    return [
      "ottla sim",
      ...[...options, ...lines, ...runTo(at()), topic && `explain ${topic}`].filter(Boolean).map(format.quote),
    ].join(" ");
  };

  page.onQuery = () => (page.query.has("seed") ? load() : page.set(EXAMPLE));
  page.onQuery();

  return () => {
    const events = [
      ...steps().map(({ ms, line }) => ({
        ms,
        tone: /^(kill|cut|pause|power)/.test(line) ? "bad" : "good",
        text: h("code", line),
      })),
      ...elections.map(({ ms, node, topic, partition }) => ({
        ms,
        tone: "info",
        text: `Node ${node} leads ${topic}-${partition}.`,
      })),
    ].sort((left, right) => left.ms - right.ms);
    const submit = (/** @type {any} */ event) => (
      event.preventDefault(),
      take(event.target.elements.step.value.trim()),
      event.target.reset()
    );
    return [
      heading("Simulation", {
        above: `seed ${script().seed}, ${format.count(state?.nodes.length ?? 0, "node")}`,
        beside:
          state &&
          (state.lost > 0
            ? badge("bad", `${format.count(state.lost, "acknowledged record")} lost`)
            : badge("good", "no acknowledged record lost")),
      }),
      error && notice("bad", format.sentence(error)),
      h(
        "div.card.clock",
        button(isPlaying ? "Stop" : "Play", () => (isPlaying ? settle(at()) : play()), { kind: "primary" }),
        h(
          "div.slider",
          h("input", {
            type: "range",
            min: 0,
            max: end(),
            step: "any",
            value: at(),
            "aria-label": "Time in ms",
            oninput: (/** @type {any} */ event) => (
              (isPlaying = false),
              slide(Math.round(10 * event.target.value) / 10)
            ),
            onchange: (/** @type {any} */ event) => settle(Math.round(10 * event.target.value) / 10),
          }),
          h(
            "svg.ticks",
            { "aria-hidden": "true" },
            events
              .filter(({ ms }) => ms > 0)
              .map(({ ms, tone }) => h("circle", { class: tone, cx: `${(100 * ms) / (end() || 1)}%`, cy: 5, r: 4 })),
          ),
        ),
        h(
          "output",
          h("b", `${Number(at().toFixed(1)).toLocaleString("en")} ms`),
          ` of ${Number(end().toFixed(1)).toLocaleString("en")}`,
        ),
        button("Run 200 ms more", () => page.set({ end: end() + 200, at: end() + 200 })),
      ),
      state && faultBar(nodes(), inject),
      state &&
        h(
          "section.card",
          { "data-at": state.at },
          h("h2.unseen", "Replicas"),
          state.partitions.length === 0
            ? empty("This simulation has no topic yet.", "Add one with the step: topic orders replication_factor=3")
            : [
                h(
                  "div.partitions",
                  state.partitions.map((/** @type {any} */ partition) => picture(partition, state.groups)),
                ),
                pictureLegend(),
              ],
        ),
      state &&
        h(
          "div.columns",
          card(
            "Steps and elections",
            null,
            h(
              "div.history",
              scrolling(
                "Steps and elections",
                h(
                  "ol.timeline",
                  events.map(({ ms, tone, text }) =>
                    h(
                      "li",
                      { class: ms > at() ? "future" : tone },
                      h("time", h("a", { href: page.with({ at: ms }) }, `${Number(ms.toFixed(1))} ms`)),
                      h("span", text),
                    ),
                  ),
                ),
              ),
            ),
            h(
              "form.search",
              { onsubmit: submit },
              h(
                "div.line",
                control({
                  name: "step",
                  label: "Take a step at this time",
                  placeholder: "power-cut 2",
                  required: true,
                }),
                h("div.actions", h("button", "Take")),
              ),
            ),
            commandLine(shellCommand()),
          ),
          card(
            "Clients",
            null,
            state.clients.length === 0
              ? empty("There are no clients.", "Add one with the step: writer orders")
              : h(
                  "dl.clients",
                  state.clients.map((/** @type {any} */ client) => [h("dt", client.name), h("dd", client.explanation)]),
                ),
          ),
        ),
    ];
  };
}
