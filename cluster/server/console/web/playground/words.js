// Times, lists and messages as text.

/** @param {string} text */
export const sentence = (text) => text.charAt(0).toUpperCase() + text.slice(1) + (/[.?]$/.test(text) ? "" : ".");

/** A word for a shell. @param {any} word */
export function quote(word) {
  const text = String(word);
  if (/^[\w@%+=:,./-]+$/.test(text)) return text;
  return `'${text.replaceAll("'", "'\\''")}'`;
}

/** @param {number} value @param {number} digits */
export const rounded = (value, digits) => Number(value.toFixed(digits));

/** A moment: "39.2 ms", "1.532 s". @param {number} ms */
export const moment = (ms) => (ms < 1000 ? `${ms.toFixed(1)} ms` : `${(ms / 1000).toFixed(3)} s`);

/** A length of time: "20 ms", "1.5 s". @param {number} ms */
export const span = (ms) =>
  ms < 999.5 ? `${rounded(ms, ms < 10 ? 1 : 0)} ms` : `${rounded(ms / 1000, ms < 10_000 ? 1 : 0)} s`;

/** "a", "a and b", "a, b and c". @param {any[]} items */
export const list = (items) =>
  items.length < 2 ? items.join("") : `${items.slice(0, -1).join(", ")} and ${items.at(-1)}`;

/** A node is a number, and a client is a name. @param {number | string} end */
export const party = (end) => (typeof end === "number" ? `node ${end}` : end);

/** "nodes 2 and 3". @param {(number | string)[]} ends */
export const parties = (ends) =>
  ends.length > 1 && ends.every((end) => typeof end === "number")
    ? `nodes ${list(ends.toSorted())}`
    : list(ends.map(party));

/** Joins runs of numbers: "1", "2", "3", "7" give "1–3", "7". @param {string[]} labels */
export function ranges(labels) {
  /** @type {string[][]} */
  const runs = [];
  for (const label of labels) {
    const run = runs.at(-1);
    if (run && Number(label) === Number(run.at(-1)) + 1) run.push(label);
    else runs.push([label]);
  }
  return runs.flatMap((run) => (run.length > 2 ? `${run[0]}–${run.at(-1)}` : run));
}

/** "record 3", "records 3–5 and 7", "40 records". @param {string[]} labels */
export function records(labels, noun = "record") {
  const parts = ranges(labels);
  return parts.length > 5 ? `${labels.length} ${noun}s` : `${noun}${labels.length === 1 ? "" : "s"} ${list(parts)}`;
}
