// The records of a topic: browsing, search, live tail and export. Each request reads for a moment and returns a cursor, so a
// search is a loop of requests, and ends when the loop does.

import { ApiError, call, sleep } from "../api.js";
import { control, openDialog, valuesOf } from "../dialog.js";
import { h } from "../dom.js";
import * as format from "../format.js";
import { badge, button, commandLine, empty, json, meter, notice, prose, scrolling, toast } from "../ui.js";
import { produce } from "./produce.js";

const FILTERS = ["text", "key", "header", "pattern", "field"];
const BATCH = 50;
const ROWS_MAX = 1000;
const TAIL_ROWS_MAX = 200;
const SEARCH_MS_MAX = 60_000; // then it asks before it goes on
const EXPORT_SIZE_MAX = 256 << 20;

/** @param {any} record */
const idOf = (record) => `${record.partition}:${record.offset}`;

/** @param {any} cell @param {string} ifNull */
function preview(cell, ifNull) {
  if (cell === null) return h("i.absent", ifNull);
  if (cell.size === 0) return h("i", "empty");
  const text = cell.text.slice(0, 300);
  if (cell.format === "hex") return [h("span.kind", cell.reason ? "undecodable" : "hex"), text.replace(/../g, "$& ")];
  return cell.format === "json" || cell.format === "schema" ? json(text, false) : text;
}

/** As `hexdump -C` writes it, up to 64 KiB. @param {string} base64 */
function hexDump(base64) {
  const bytes = atob(base64);
  const lines = [];
  for (let at = 0; at < Math.min(bytes.length, 65_536); at += 16) {
    const part = bytes.slice(at, at + 16);
    const hex = [...part].map((character) => character.charCodeAt(0).toString(16).padStart(2, "0")).join(" ");
    lines.push(`${at.toString(16).padStart(8, "0")}  ${hex.padEnd(47)}  ${part.replace(/[^ -~]/g, ".")}`);
  }
  return lines.join("\n") + (bytes.length > 65_536 ? "\n… An export has all bytes." : "");
}

/** Names the format that the console has chosen. @param {any} cell */
const formatOf = (cell) =>
  ({
    schema: cell.schemaId ? `schema ${cell.schemaId}` : "schema",
    json: "JSON",
    text: "UTF-8",
    integer: "big-endian integer",
    hex: "bytes",
  })[String(cell.format)];

/**
 * A line as `ottla consume --json` prints it, and `ottla produce --json` reads it. What a schema has decoded is put in as its
 * text, so no number is rounded.
 * @param {any} record
 * @param {boolean} isDecoded
 */
function jsonLine(record, isDecoded) {
  const member = (/** @type {string} */ name, /** @type {any} */ cell) => {
    if (cell === null || cell.format === "text" || cell.format === "json")
      return `"${name}":${JSON.stringify(cell?.text ?? null)}`;
    if (cell.format !== "schema" || !isDecoded) return `"${name}_bytes":"${cell.base64}"`;
    const message = cell.message ? `,"${name}_message":${JSON.stringify(cell.message)}` : "";
    return `"${name}":${cell.text.replace(/[\r\n]/g, " ")},"${name}_schema_id":${cell.schemaId ?? null}${message}`;
  };
  const headers = record.headers.map(
    (/** @type {any} */ header) =>
      `{${header.nameBase64 ? `"name_bytes":"${header.nameBase64}"` : `"name":${JSON.stringify(header.name)}`},${member("value", header.value)}}`,
  );
  const flags = record.aborted ? '"aborted":true,' : record.marker ? `"marker":"${record.marker}",` : "";
  return `{"partition":${record.partition},"offset":${record.offset},"timestamp":${record.timestamp},${flags}${member("key", record.key)},${member("value", record.value)},"headers":[${headers}]}\n`;
}

/** A spreadsheet would run a cell that begins like a formula, so such a cell gets an apostrophe. @param {any} record */
function csvLine(record) {
  const textOf = (/** @type {any} */ part) => (part?.format === "hex" ? `0x${part.text}` : part?.text);
  const headers = record.headers
    .map((/** @type {any} */ header) => (header.value ? `${header.name}=${textOf(header.value)}` : header.name))
    .join("\n");
  const cell = (/** @type {string | undefined} */ text) =>
    text === undefined ? "" : `"${text.replace(/^(?!-[\d.]+$)[=+\-@\t\r]/, "'$&").replaceAll('"', '""')}"`;
  return `${record.partition},${record.offset},${record.timestamp},${record.aborted ? "aborted" : (record.marker ?? "")},${[textOf(record.key), textOf(record.value), headers].map(cell)}\r\n`;
}

/** @param {import("../page.js").Page} page @param {string} topic @param {() => string} writeDenial */
export default function records(page, topic, writeDenial) {
  /** @type {any} The search that the page shows. */
  let search = null;
  /** @type {any} The record that is open, read in full. */
  let detail = null;
  let showsFilters = FILTERS.slice(1).some((name) => page.get(name));

  const given = () => {
    const [first, last = first] = page
      .get("partition")
      .split("-")
      .map((bound) => (/^\s*\d+\s*$/.test(bound) ? Number(bound) : -1));
    return {
      topic,
      aborted: page.get("aborted") !== "",
      ...Object.fromEntries(FILTERS.map((name) => [name, page.get(name)])),
      ...(page.get("partition") && { partition: first, partitions: last - first + 1 }),
    };
  };
  const from = () => (page.get("live") ? "latest" : page.get("from") || "latest");
  const isFiltered = () => FILTERS.some((name) => page.get(name));

  /** Calls step() until it returns false, or until the user cancels. @param {any} own @param {(signal: AbortSignal) => Promise<boolean>} step */
  const repeat = async (own, step) => {
    const running = (own.running = new AbortController());
    const signal = AbortSignal.any([running.signal, page.signal]);
    for (let goesOn = true; goesOn && !signal.aborted; page.draw()) {
      try {
        goesOn = await step(signal);
        own.error = null;
      } catch (error) {
        if (!(error instanceof ApiError)) throw error;
        if (!signal.aborted) own.error = error;
        goesOn = error.isOutage;
        page.draw();
        if (goesOn) await sleep(500);
      }
    }
    if (own.running === running) own.running = null;
    page.draw();
  };

  /** Begins anew if the offsets of this search are those of a topic that is gone. @param {any} own @param {any} result */
  const isReplaced = (own, result) => {
    if (!own.last || own.last.topicId === result.topicId) return false;
    toast(`Topic ${topic} was deleted and created again. These are the records of the new one.`);
    restart(true);
    return true;
  };

  /** @param {any} own */
  const readMore = (own) => {
    const wanted = own.rows.length + BATCH;
    const began = performance.now();
    return repeat(own, async (signal) => {
      const result = await call(
        "read_records",
        { ...own.given, from: own.from, cursor: own.last?.cursor, limit: wanted - own.rows.length },
        signal,
      );
      if (isReplaced(own, result)) return false;
      Object.assign(own, {
        last: result,
        head: own.head ?? result.head,
        read: own.read + Number(result.read),
        ms: performance.now() - began,
      });
      own.rows.push(...result.records);
      const isStuck = Number(result.read) === 0 && result.unavailable.length > 0;
      return result.cursor !== null && own.rows.length < wanted && !isStuck && own.ms < SEARCH_MS_MAX;
    });
  };

  /** @param {any} own */
  const tail = (own) =>
    repeat(own, async (signal) => {
      await page.untilVisible();
      const result = await call("read_records", { ...own.given, after: own.head, limit: BATCH }, signal);
      if (isReplaced(own, result)) return false;
      if (own.head) own.skipped += Number(result.left);
      Object.assign(own, {
        last: { ...result, cursor: null },
        head: result.head,
        rows: [...result.records, ...own.rows].slice(0, TAIL_ROWS_MAX),
      });
      page.draw();
      await sleep(250);
      return true;
    });

  const openDetail = async () => {
    const id = page.get("open");
    const [partition, offset] = id.split(":");
    if (detail?.id === id || !id) return;
    const own = (detail = { id, record: null, error: "", showsBytes: false });
    try {
      const [record] = (
        await call(
          "read_records",
          { topic, partition: Number(partition), from: offset, limit: 1, full: true, aborted: true },
          page.signal,
        )
      ).records;
      if (record && idOf(record) === id) own.record = record;
      else own.error = "The partition does not have this record any more.";
    } catch (error) {
      if (!(error instanceof ApiError)) throw error;
      own.error = format.sentence(error.message);
    }
    page.draw();
  };

  const restart = (isForced = false) => {
    const key = JSON.stringify([given(), from(), page.get("live")]);
    openDetail();
    if (search?.key === key && !isForced) return;
    search?.running?.abort();
    search = { key, given: given(), from: from(), isLive: page.get("live") !== "", rows: [], read: 0, skipped: 0 };
    (search.isLive ? tail : readMore)(search);
  };
  page.onQuery = restart;
  page.onProduced = () => search.isLive || restart(true);
  restart();

  const consumeCommand = (/** @type {any[]} */ ...more) =>
    format.command(
      "consume",
      topic,
      "--json",
      /^\d+$/.test(page.get("partition")) && ["--partition", page.get("partition")],
      ...more,
    );

  const exportAll = () =>
    openDialog(page, {
      title: isFiltered() ? "Export all matches" : "Export all records",
      text: `The file is made in this tab, up to ${format.bytes(EXPORT_SIZE_MAX)}. The command has no such limit${isFiltered() ? " and no filter" : ""}, and always prints JSON${page.get("aborted") ? " without aborted records and markers" : ""}.`,
      fields: [
        {
          name: "kind",
          label: "Format",
          choices: [
            ["jsonl", "Lines of JSON with the exact bytes, to copy the records"],
            ["decoded", "Lines of JSON, decoded by schema"],
            ["csv", "CSV, for a spreadsheet"],
          ],
        },
      ],
      command: ({ kind }) => consumeCommand(kind === "jsonl" && "--raw", from() !== "latest" && ["--start", from()]),
      verb: "Export",
      run: async ({ kind }, { signal, report }) => {
        const lines = kind === "csv" ? ["partition,offset,timestamp,transaction,key,value,headers\r\n"] : [];
        let [count, size, cursor, topicId] = [0, 0, undefined, undefined];
        do {
          const result = await call(
            "read_records",
            { ...given(), from: from() === "latest" ? "earliest" : from(), cursor, limit: 500, full: true },
            signal,
          );
          // A file that lacks something must not look complete.
          const lack = result.unavailable.length
            ? `partition ${result.unavailable[0]} is not available`
            : (topicId ??= result.topicId) !== result.topicId
              ? "the topic was deleted meanwhile"
              : result.registryError;
          if (lack) throw new ApiError(503, { error: `nothing was exported: ${lack}` });
          /** @type {any[]} */
          const found = result.records;
          const large = found.flatMap(({ key, value }) => [key, value]).find((part) => part?.tooLarge);
          if (large && (kind === "csv" || kind === "decoded"))
            throw new ApiError(409, { error: `nothing was exported: a record cannot be decoded: ${large.reason}` });
          if (!page.get("partition") && result.covered < result.partitions)
            throw new ApiError(400, {
              error: "the topic has too many partitions for one export; name a range of them",
            });
          for (const record of result.records)
            size +=
              lines[lines.push(kind === "csv" ? csvLine(record) : jsonLine(record, kind === "decoded")) - 1].length;
          if (size > EXPORT_SIZE_MAX)
            throw new ApiError(400, {
              error: "nothing was exported: the file would be too large. Narrow the search, or use the command",
            });
          [count, cursor] = [count + result.records.length, result.cursor];
          report(h("p", `${format.count(count, "record")} so far, ${format.count(result.left, "offset")} to go.`));
        } while (cursor !== null);
        const href = URL.createObjectURL(new Blob(lines, { type: "application/octet-stream" }));
        Object.assign(document.createElement("a"), {
          href,
          download: `${topic}.${kind === "csv" ? "csv" : "jsonl"}`,
        }).click();
        setTimeout(() => URL.revokeObjectURL(href), 60_000);
        return `${format.count(count, "record")} exported.`;
      },
    });

  const form = () =>
    h(
      "form.search",
      {
        onsubmit: (/** @type {any} */ event) => {
          event.preventDefault();
          const { aborted, ...texts } = valuesOf(event.target);
          const target = page.with({ ...texts, aborted: aborted && "1", open: null });
          if (target === location.hash) restart(true);
          else location.hash = target;
        },
      },
      h(
        "div.line",
        control({
          name: "text",
          label: "Search",
          value: page.get("text"),
          placeholder: "Text in a key, value or header",
        }),
        control({ name: "from", label: "From", value: page.get("from"), placeholder: "latest", half: true }),
        control({
          name: "partition",
          label: "Partition",
          value: page.get("partition"),
          placeholder: "all",
          half: true,
        }),
        h(
          "div.actions",
          h("button.primary", "Search"),
          h(
            "button",
            {
              type: "button",
              "aria-expanded": String(showsFilters),
              onclick: () => ((showsFilters = !showsFilters), page.draw()),
            },
            "Filters",
          ),
        ),
      ),
      h(
        "div.fields.more",
        { hidden: !showsFilters },
        control({ name: "key", label: "Key equals", value: page.get("key"), half: true }),
        control({
          name: "field",
          label: "JSON field",
          value: page.get("field"),
          placeholder: "amount >= 100",
          half: true,
        }),
        control({
          name: "header",
          label: "Header",
          value: page.get("header"),
          placeholder: "name, or name=value",
          half: true,
        }),
        control({
          name: "pattern",
          label: "Regular expression",
          value: page.get("pattern"),
          placeholder: "order-\\d+",
          half: true,
        }),
        control({
          name: "aborted",
          label: "Show aborted records and transaction markers",
          kind: "check",
          value: page.get("aborted"),
        }),
        h(
          "small.whole",
          "From is latest (newest first), earliest, an offset, a time ago as -1h, or a time as 2026-01-31T12:00Z. Partition is a number, or a range as 0-99.",
        ),
      ),
    );

  const status = () => {
    const { isLive, running, last, rows, read, skipped, ms } = search;
    const left = Number(last?.left ?? 0);
    const resume = () => ((isLive ? tail : readMore)(search), page.draw());
    const stop = () => running.abort();
    return h(
      "div.toolbar.status",
      isLive
        ? [
            running ? badge("good", "live") : badge("idle", "paused"),
            skipped > 0 && h("span", `${format.count(skipped, "record")} skipped`),
          ]
        : !last
          ? h("span", search.error ? "" : "Reading…")
          : !isFiltered()
            ? h(
                "span",
                `${format.count(rows.length, "record")}, ${search.from === "latest" ? "newest" : "oldest"} first`,
              )
            : [
                meter(read, read + left),
                h(
                  "span.progress",
                  `${format.number(rows.length)} found in ${format.number(read)} of ${format.count(read + left, "record")}`,
                  !running && last.cursor === null && `, in ${format.duration(ms)}`,
                ),
              ],
      h(
        "div.actions",
        running && (isLive || isFiltered()) && button(isLive ? "Pause" : "Cancel", stop),
        !running &&
          (isLive || (isFiltered() && last?.cursor && rows.length < ROWS_MAX)) &&
          button(isLive ? "Resume" : "Continue", resume),
        button(isLive ? "Stop live tail" : "Live tail", () => page.set({ live: !isLive && "1" })),
        button("Export", exportAll),
      ),
    );
  };

  const part = (/** @type {string} */ title, /** @type {any} */ cell, /** @type {string} */ ifNull) =>
    h(
      "div.part",
      h("h2", title, cell && h("small", `${formatOf(cell)}, ${format.bytes(cell.size)}`)),
      cell?.reason && notice("warn", `It cannot be decoded: ${cell.reason}.`),
      cell === null || cell.size === 0
        ? h("p", preview(cell, ifNull))
        : scrolling(
            title,
            h(
              "pre",
              { class: detail.showsBytes || cell.format === "hex" ? "bytes" : null },
              detail.showsBytes || cell.format === "hex"
                ? hexDump(cell.base64)
                : ["json", "schema"].includes(cell.format)
                  ? json(cell.text)
                  : cell.text,
            ),
          ),
    );

  const detailView = () => {
    const { record, error } = detail;
    if (!record) return error ? notice("warn", error) : h("p", "Loading…");
    const again = {
      kind: "small",
      denied: record.marker ? "Only a coordinator writes markers." : writeDenial(),
    };
    return h(
      "div.record",
      h(
        "div.toolbar",
        h(
          "span.summary",
          `Partition ${record.partition}, offset ${record.offset}, timestamp ${record.timestamp}`,
          record.producerId !== undefined && `, in a transaction of producer ${record.producerId}`,
        ),
        h(
          "div.actions",
          button(
            detail.showsBytes ? "Show decoded" : "Show bytes",
            () => ((detail.showsBytes = !detail.showsBytes), page.draw()),
            { kind: "small" },
          ),
          button("Produce again", () => produce(page, topic, record), again),
        ),
      ),
      part("Key", record.key, "null"),
      part("Value", record.value, "null: a tombstone"),
      record.headers.length > 0 &&
        h(
          "div.part",
          h("h2", "Headers"),
          h(
            "dl.headers",
            record.headers
              .slice(0, 1000)
              .map((/** @type {any} */ header) => [
                h("dt", header.name),
                h(
                  "dd",
                  header.value?.format === "text" || header.value?.format === "json"
                    ? header.value.text
                    : preview(header.value, "null"),
                ),
              ]),
          ),
        ),
    );
  };

  const row = (/** @type {any} */ record) => {
    const isOpen = page.get("open") === idOf(record);
    const flip = () => page.set({ open: !isOpen && idOf(record) });
    return [
      h(
        "tr.entry",
        { key: idOf(record), class: isOpen ? "open" : null, onclick: () => getSelection()?.isCollapsed && flip() },
        h(
          "td.time",
          h(
            "button.disclosure",
            {
              "aria-expanded": String(isOpen),
              onclick: (/** @type {Event} */ event) => (event.stopPropagation(), flip()),
            },
            format.time(record.timestamp, true),
          ),
        ),
        h("td.number.wide", record.partition),
        h("td.number.wide", format.number(record.offset)),
        h("td.data.key", record.marker ? null : preview(record.key, "null")),
        h(
          "td.data",
          record.aborted && badge("bad", "aborted"),
          record.marker ? badge("info", `${record.marker} marker`) : preview(record.value, "tombstone"),
        ),
      ),
      isOpen && detail && h("tr.detail", { key: "detail" }, h("td", { colspan: 5 }, detailView())),
    ].filter(Boolean);
  };

  return () => {
    const { rows, last, error, running, isLive } = search;
    const head = [
      ["Time", "time"],
      ["Partition", "number wide"],
      ["Offset", "number wide offset"],
      ["Key", "key"],
      ["Value", ""],
    ];
    const isLinked =
      page.get("open") &&
      detail &&
      last &&
      !rows.some((/** @type {any} */ listed) => idOf(listed) === page.get("open"));
    return h(
      "div.card.records",
      form(),
      status(),
      h(
        "div.notices",
        error &&
          notice(
            error.isOutage ? "warn" : "bad",
            prose(format.sentence(error.message)),
            error.status === 403 && "Reading needs the ACL read for the topic.",
          ),
        last?.unavailable.length > 0 &&
          notice(
            "warn",
            `Without ${last.unavailable.length > 1 ? "partitions" : "partition"} ${last.unavailable.slice(0, 20).join(", ")}: no leader answers.`,
          ),
        last?.registryError &&
          notice(
            "warn",
            "Schemas cannot be looked up, so such records are shown and searched as bytes.",
            format.sentence(last.registryError),
          ),
        last &&
          !page.get("partition") &&
          last.covered < last.partitions &&
          notice(
            "info",
            `These are the first ${format.number(last.covered)} of ${format.count(last.partitions, "partition")}.`,
            "Name a range to see others.",
          ),
      ),
      isLinked && h("div.linked", detailView()),
      rows.length > 0
        ? h(
            "table",
            h(
              "thead",
              h(
                "tr",
                head.map(([title, kind]) => h("th", { scope: "col", class: kind }, title)),
              ),
            ),
            h("tbody", rows.map(row)),
          )
        : !last || error || (running && !isLive)
          ? null
          : isLive
            ? empty("Waiting for records…")
            : isFiltered() || search.from !== "latest"
              ? empty(last.cursor === null ? "No record matches." : "No record has matched so far.")
              : empty(
                  "There are no records here yet.",
                  !writeDenial() && "Produce one with the button above, or from a shell:",
                  !writeDenial() && commandLine(`echo hello | ${format.command("produce", topic)}`),
                ),
      last?.cursor &&
        !running &&
        rows.length > 0 &&
        h(
          "div.pager",
          rows.length < ROWS_MAX
            ? button("Load more", () => (readMore(search), page.draw()))
            : h("span", `A page shows ${format.number(ROWS_MAX)} records at most. Narrow the search, or export them.`),
        ),
    );
  };
}
