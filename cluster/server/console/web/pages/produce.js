// The dialog that writes a record: a new one, or a copy of one that is shown.

import { call } from "../api.js";
import { openDialog, pairsOf } from "../dialog.js";
import * as format from "../format.js";

/** @type {[string, string][]} */
const FORMATS = [
  ["text", "Text"],
  ["schema", "JSON, by the latest schema"],
  ["base64", "Base64"],
  ["null", "Null"],
];

/**
 * A key or value as the form has it. A control would change line ends, and a later schema might change fields. So only plain
 * text is offered as text, and all else as its bytes.
 * @param {any} cell @param {RegExp} unfit
 */
function editable(cell, unfit) {
  if (cell === null) return { text: "", format: "null" };
  const isPlain = ["text", "json"].includes(cell.format) && !unfit.test(cell.text);
  return isPlain ? { text: cell.text, format: "text" } : { text: cell.base64, format: "base64" };
}

/** @param {import("../page.js").Page} page @param {string} topic @param {any} [original] A record, read with `full`. */
export function produce(page, topic, original) {
  const key = original ? editable(original.key, /[\0-\x1f]/) : { text: "", format: "text" };
  const value = original ? editable(original.value, /[\0-\x08\x0b-\x1f]/) : { text: "", format: "text" };
  const kept = (original?.headers ?? []).map((/** @type {any} */ header) => ({
    name: header.name,
    nameBase64: header.nameBase64,
    value: header.value?.base64,
    format: "base64",
  }));
  const part = (/** @type {string} */ name, /** @type {string} */ text, /** @type {string} */ kind) =>
    kind === "null" ? {} : { [name]: text, [`${name}Format`]: kind };
  // In a new record an empty key means none, as it does for `ottla produce`.
  const hasKey = (/** @type {any} */ values) =>
    values.keyFormat !== "null" && (values.key !== "" || original?.key?.size === 0);
  const headersOf = (/** @type {any} */ values) => [
    ...(values.keep ? kept : []),
    ...pairsOf(values.headers).map(([name, value]) => ({ name, value })),
  ];
  openDialog(page, {
    title: `Produce to ${topic}`,
    fields: [
      { name: "key", label: "Key", value: key.text, placeholder: "none", half: true },
      { name: "keyFormat", label: "Key format", choices: FORMATS, value: key.format, half: true },
      { name: "value", label: "Value", kind: "lines", value: value.text },
      { name: "valueFormat", label: "Value format", choices: FORMATS, value: value.format, half: true },
      {
        name: "partition",
        label: "Partition",
        kind: "number",
        value: original?.partition,
        placeholder: "by the key",
        half: true,
      },
      kept.length > 0 && {
        name: "keep",
        label: `Keep its ${format.count(kept.length, "header")}`,
        kind: "check",
        value: true,
      },
      {
        name: "headers",
        label: kept.length ? "More headers" : "Headers",
        kind: "lines",
        placeholder: "trace=4bf92f",
        hint: "One on each line, as name=value.",
      },
    ],
    command: (values) => {
      const member = (/** @type {string} */ name) => {
        const [text, kind] = [values[name], values[`${name}Format`]];
        if (kind === "schema") return `"${name}":${text.replaceAll("\n", " ")}`;
        return `"${name}${kind === "base64" ? "_bytes" : ""}":${JSON.stringify(kind === "null" ? null : text)}`;
      };
      const headers = headersOf(values).map(({ name, value, format }) => ({
        name,
        [format && value != null ? "value_bytes" : "value"]: value ?? null,
      }));
      const line = [
        hasKey(values) && member("key"),
        member("value"),
        headers.length > 0 && `"headers":${JSON.stringify(headers)}`,
      ];
      const isRaw = values.keyFormat !== "schema" && values.valueFormat !== "schema";
      const note = values.partition === null ? "" : "  # it chooses the partition by the key";
      return `printf '%s\\n' ${format.quote(`{${line.filter(Boolean)}}`)} | ${format.command("produce", topic, "--json", isRaw && "--raw")}${note}`;
    },
    verb: "Produce",
    run: async (values) => {
      const written = await call("produce", {
        topic,
        partition: values.partition,
        headers: headersOf(values),
        ...(hasKey(values) && part("key", values.key, values.keyFormat)),
        ...part("value", values.value, values.valueFormat),
      });
      page.onProduced();
      return `The record is at offset ${format.number(written.offset)} of partition ${written.partition}.`;
    },
  });
}
