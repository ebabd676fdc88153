// The subjects of the schema registry, and the differences between their versions.

import { ApiError, call } from "../api.js";
import { openDialog } from "../dialog.js";
import { h } from "../dom.js";
import * as format from "../format.js";
import { link } from "../page.js";
import {
  badge,
  button,
  card,
  commandLine,
  denial,
  empty,
  filterBox,
  heading,
  json,
  loaded,
  notice,
  pager,
  scrolling,
  table,
} from "../ui.js";

/** @typedef {import("../page.js").Page} Page */

/** @type {Record<string, [string, string]>} The name of each type, and the suffix of its files. */
const TYPES = { AVRO: ["Avro", "avsc"], PROTOBUF: ["Protobuf", "proto"], JSON: ["JSON Schema", "json"] };

/** @param {any} version */
const typeOf = (version) => TYPES[version.schemaType ?? "AVRO"]?.[0] ?? version.schemaType;
/** @param {any} version */
const textOf = (version) => (version.schemaType === "PROTOBUF" ? version.schema : format.indentJson(version.schema));

/**
 * The lines of both texts, each with "-", "+" or " ". If they differ in too many lines, all between the first and the last
 * difference count as changed.
 * @param {string[]} before @param {string[]} after @returns {[string, string][]}
 */
function difference(before, after) {
  let [head, tail] = [0, 0];
  while (head < Math.min(before.length, after.length) && before[head] === after[head]) ++head;
  while (head + tail < Math.min(before.length, after.length) && before.at(-1 - tail) === after.at(-1 - tail)) ++tail;
  const [old, now] = [before.slice(head, before.length - tail), after.slice(head, after.length - tail)];
  const width = now.length + 1;
  // The length of the longest common subsequence of the lines from each pair of places on.
  const common = new Uint16Array(old.length * now.length <= 4e6 ? (old.length + 1) * width : 0);
  for (let i = common.length ? old.length - 1 : -1; i >= 0; --i) {
    for (let j = now.length - 1; j >= 0; --j)
      common[i * width + j] =
        old[i] === now[j]
          ? common[(i + 1) * width + j + 1] + 1
          : Math.max(common[(i + 1) * width + j], common[i * width + j + 1]);
  }
  /** @type {[string, string][]} */
  const lines = before.slice(0, head).map((line) => [" ", line]);
  for (let [i, j] = [0, 0]; i < old.length || j < now.length;) {
    if (common.length && i < old.length && old[i] === now[j]) lines.push([" ", (++j, old[i++])]);
    else if (j === now.length || (i < old.length && !(common[(i + 1) * width + j] < common[i * width + j + 1])))
      lines.push(["-", old[i++]]);
    else lines.push(["+", now[j++]]);
  }
  return lines.concat(before.slice(before.length - tail).map((line) => [" ", line]));
}

/** @param {Page} page @param {any} [latest] The version to start from. */
function register(page, latest) {
  const given = (/** @type {any} */ values) => ({
    subject: latest?.subject,
    references: latest?.references,
    ...values,
  });
  openDialog(page, {
    title: latest ? `New version of ${latest.subject}` : "Register a schema",
    fields: [
      !latest && { name: "subject", label: "Subject", required: true, placeholder: "orders-value", half: true },
      {
        name: "schemaType",
        label: "Type",
        choices: Object.entries(TYPES).map(([type, [name]]) => [type, name]),
        value: latest?.schemaType,
        half: !latest,
      },
      { name: "schema", label: "Schema", kind: "lines", required: true, value: latest && textOf(latest) },
    ],
    command: (values) =>
      format.command(
        "schema",
        "add",
        given(values).subject || "SUBJECT",
        `schema.${TYPES[values.schemaType][1]}`,
        (latest?.references ?? []).flatMap((/** @type {any} */ reference) => [
          "--reference",
          `${reference.name}=${reference.subject}@${reference.version}`,
        ]),
      ),
    preview:
      latest &&
      (async (values) => {
        const verdict = await call("register_schema", { ...given(values), dryRun: true });
        if (!verdict.is_compatible)
          throw new ApiError(409, { error: `it is not compatible: ${(verdict.messages ?? []).join("; ")}` });
        return notice("good", "It is compatible.");
      }),
    verb: "Register",
    run: async (values) => {
      const { id } = await call("register_schema", given(values));
      location.hash = link(["schemas", given(values).subject]);
      return `The schema has id ${id}.`;
    },
  });
}

/** @param {Page} page */
export function subjects(page) {
  const list = page.watch("view_subjects", () => ({ filter: page.get("filter"), first: page.first }), 3000, {
    vital: true,
  });
  return () => [
    heading("Schemas", {
      actions: button("Register schema", () => register(page), { kind: "primary", denied: denial(null) }),
    }),
    h(
      "div.card",
      h("div.toolbar", filterBox(page, "Filter by subject")),
      loaded(list, ({ total, subjects }) =>
        total > 0
          ? [
              table(
                "Subjects",
                [
                  ["Subject", (subject) => h("a.name", { href: link(["schemas", subject.subject]) }, subject.subject)],
                  ["Type", (subject) => (subject.id === undefined ? format.NONE : typeOf(subject))],
                  ["Latest version", (subject) => subject.version ?? format.NONE, "number"],
                  ["Id", (subject) => subject.id ?? format.NONE, "number wide"],
                ],
                subjects,
                (subject) => subject.subject,
              ),
              pager(page, total),
            ]
          : page.get("filter")
            ? empty("No subject has this in its name.")
            : empty(
                "There are no schemas yet.",
                "Serializers register theirs by themselves. For a registry outside the cluster, start ottla console with --schema-registry.",
                commandLine(format.command("schema", "add", "orders-value", "order.avsc")),
              ),
      ),
    ),
  ];
}

/** @param {Page} page */
export function subject(page) {
  const [, subject] = page.path;
  const number = (/** @type {string} */ name) => parseInt(page.get(name)) || null;
  const state = page.watch(
    "view_subject",
    () => ({ subject, version: number("version"), against: number("against") }),
    3000,
    { vital: true },
  );
  const remove = () =>
    openDialog(page, {
      title: `Delete ${subject}`,
      text: "All its versions are soft-deleted. Their ids stay valid, so records that use them can still be read.",
      confirm: subject,
      command: () => format.command("schema", "delete", subject),
      verb: "Delete",
      run: async () => {
        await call("delete_subject", { subject });
        location.hash = link(["schemas"]);
        return `Subject ${subject} is deleted.`;
      },
    });
  const choice = (/** @type {string} */ name, /** @type {string} */ label, /** @type {number} */ value) =>
    h(
      "label.check",
      label,
      h(
        "select",
        {
          value: String(value),
          onchange: (/** @type {any} */ event) => page.set({ against: null, [name]: event.target.value }),
        },
        state.value.versions.map((/** @type {number} */ version) => h("option", { value: version }, version)),
      ),
    );
  const changes = (/** @type {any} */ { shown, against }) => {
    const lines = difference(textOf(against).split("\n"), textOf(shown).split("\n"));
    const countOf = (/** @type {string} */ sign) => lines.filter(([mark]) => mark === sign).length;
    return card(
      `Changes since version ${against.version}`,
      [
        badge("good", `${countOf("+")} added`),
        badge("bad", `${countOf("-")} removed`),
        choice("against", "Against", against.version),
      ],
      scrolling(
        "Changes",
        h(
          "pre.difference",
          lines.map(([sign, line]) => h(sign === "+" ? "ins" : sign === "-" ? "del" : "span", `${sign} ${line}`)),
        ),
      ),
    );
  };
  return () => [
    heading(subject, {
      above: h("a", { href: link(["schemas"]) }, "Schemas"),
      beside: state.value && [
        badge("info", typeOf(state.value.shown)),
        state.value.compatibility && h("span.summary", `compatibility ${state.value.compatibility}`),
      ],
      actions: state.value && [
        button("New version", () => register(page, state.value.shown), { kind: "primary", denied: denial(null) }),
        button("Delete", remove, { kind: "danger", denied: denial(null) }),
      ],
    }),
    h(
      "div.columns",
      loaded(state, ({ shown, against }) => [
        card(
          `Version ${shown.version}, id ${shown.id}`,
          choice("version", "Version", shown.version),
          scrolling("Schema", h("pre", shown.schemaType === "PROTOBUF" ? shown.schema : json(shown.schema))),
          shown.references?.length > 0 &&
            h(
              "p.legend",
              "It refers to ",
              shown.references.map((/** @type {any} */ reference) =>
                h(
                  "a",
                  { href: link(["schemas", reference.subject], { version: reference.version }) },
                  `${reference.subject}, version ${reference.version}`,
                ),
              ),
            ),
        ),
        against && changes({ shown, against }),
      ]),
    ),
  ];
}
