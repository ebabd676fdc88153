// Numbers, times and commands as text. An offset may be a string of digits (api.js), so offsets are computed as BigInt.

import { session, splitJson } from "./api.js";
import { quote, sentence } from "./playground/words.js";

export { quote, sentence };

export const NONE = "–";

/** @param {number | string | bigint | null | undefined} value */
export const number = (value) => (value == null ? NONE : BigInt(value).toLocaleString("en"));

/** "1 node", "3 nodes". @param {number | string | bigint} value @param {string} thing */
export const count = (value, thing) => `${number(value)} ${thing}${BigInt(value) === 1n ? "" : "s"}`;

/** @param {number} value @param {number} base @param {string[]} units */
function scaled(value, base, units) {
  let step = 0;
  for (; value >= 1000 && step < units.length - 1; ++step) value /= base;
  return `${value >= 100 || Number.isInteger(value) ? Math.round(value) : value.toFixed(1)}${units[step]}`;
}

/** @param {number | null | undefined} value */
export const bytes = (value) =>
  value == null ? NONE : scaled(Number(value), 1024, [" B", " KiB", " MiB", " GiB", " TiB", " PiB"]);

/** @param {number | null | undefined} value */
export const short = (value) => (value == null ? NONE : scaled(Number(value), 1000, ["", " k", " M", " G", " T"]));

/** @param {number | null | undefined} ms */
export function duration(ms) {
  if (ms == null) return NONE;
  const seconds = Number(ms) / 1000;
  if (seconds < 10 && seconds > 0) return `${seconds.toFixed(1)} s`;
  if (seconds < 120) return `${Math.round(seconds)} s`;
  if (seconds < 7200) return `${Math.round(seconds / 60)} min`;
  return seconds < 172_800 ? `${Math.round(seconds / 3600)} h` : `${Math.round(seconds / 86_400)} days`;
}

/** In local time; with the date unless it is today. @param {number | string} ms */
export function time(ms, withMs = false) {
  const date = new Date(Number(ms));
  if (Number(ms) < 0) return NONE;
  if (Number.isNaN(date.getTime())) return String(ms);
  const two = (/** @type {number} */ part) => String(part).padStart(2, "0");
  const day = `${date.getFullYear()}-${two(date.getMonth() + 1)}-${two(date.getDate())} `;
  const clock = [date.getHours(), date.getMinutes(), date.getSeconds()].map(two).join(":");
  const fraction = withMs ? `.${String(date.getMilliseconds()).padStart(3, "0")}` : "";
  return (date.toDateString() === new Date().toDateString() ? "" : day) + clock + fraction;
}

/** "node 3", "nodes 1 and 2". @param {number[]} ids */
export const nodes = (ids) =>
  ids.length === 1 ? `node ${ids[0]}` : `nodes ${ids.slice(0, -1).join(", ")} and ${ids.at(-1)}`;

const FLAGS = /^--(json|raw|cancel|pause|resume)$/;
const OPTIONS = /^--(partitions?|replicas|replication-factor|set|to|start|group|host|reference)$/;
const COMMAND_GROUPS = /^(acl|cluster|config|group|schema|topic|transaction|user)$/;

/** The `ottla` command with these words. One that is null, false or empty is left out. @param {...any} words */
export function command(...words) {
  const shown = words.flat().filter((word) => word != null && word !== false && word !== "");
  const [head, names] = [shown.slice(0, COMMAND_GROUPS.test(shown[0]) ? 2 : 1), /** @type {any[]} */ ([])];
  for (let at = head.length; at < shown.length; at++) {
    if (OPTIONS.test(shown[at])) head.push(shown[at], shown[++at]);
    else (FLAGS.test(shown[at]) ? head : names).push(shown[at]);
  }
  // A name that begins with a dash would be taken for an option, unless it follows "--".
  const [before, after] = names.some((name) => /^-/.test(name)) ? [head, ["--", ...names]] : [shown, []];
  return ["ottla", ...before.map(quote), session.info.commandOptions, ...after.map(quote)].filter(Boolean).join(" ");
}

/**
 * Indents JSON from its text, so numbers keep their digits, and members their order. Returns pairs of a kind and a text.
 * @param {string} text
 */
export function jsonTokens(text, isIndented = true) {
  /** @type {[string, string][]} */
  const tokens = [];
  let depth = 0;
  const gap = () => (isIndented ? `\n${"  ".repeat(Math.max(0, Math.min(depth, 40)))}` : "");
  splitJson(text, (part, isString) => {
    if (isString) return void tokens.push(["string", part]);
    for (const [token] of part.matchAll(/\{\s*\}|\[\s*\]|[{}[\],:]|[^\s{}[\],:]+/g)) {
      const last = tokens.at(-1);
      if (token === ":" && last) last[0] = "name";
      if (token === "{" || token === "[") tokens.push(["", (++depth, token + gap())]);
      else if (token === "}" || token === "]") tokens.push(["", (--depth, gap() + token)]);
      else if (token === ",") tokens.push(["", `,${gap() || " "}`]);
      else tokens.push(token === ":" ? ["", ": "] : [/^[{[]/.test(token) ? "" : "literal", token]);
    }
  });
  return tokens;
}

/** @param {string} text */
export const indentJson = (text) =>
  jsonTokens(text)
    .map(([, part]) => part)
    .join("");
