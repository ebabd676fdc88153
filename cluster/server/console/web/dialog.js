// The dialog of an action: its fields, its preview, its `ottla` command, and the cluster's answer.

import { ApiError } from "./api.js";
import { h, render } from "./dom.js";
import * as format from "./format.js";
import { commandLine, notice, prose, toast } from "./ui.js";

/**
 * @typedef {object} Field
 * @property {string} name
 * @property {string} label
 * @property {any} [value]
 * @property {"number" | "lines" | "check" | "password"} [kind]
 * @property {(string | [string, string])[]} [choices]
 * @property {string} [hint]
 * @property {string} [placeholder]
 * @property {boolean} [required]
 * @property {boolean} [half] It shares its line with the next.
 *
 * @typedef {object} Action
 * @property {string} title
 * @property {any} [text]
 * @property {(Field | false)[]} [fields]
 * @property {(values: any) => string} [command]
 * @property {(values: any) => Promise<any>} [preview] Its result is shown, and must be there before the action runs.
 * @property {string} [confirm] The name that must be typed.
 * @property {string} verb
 * @property {(values: any, progress: {signal: AbortSignal, report: (view: any) => void}) => Promise<any>} run
 *   Returns a sentence, or a view that stays until the dialog is closed.
 */

/** @param {Field} field */
export function control({ name, label, value, kind, choices, hint, placeholder, required, half }) {
  if (kind === "check")
    return h("label.check.whole", h("input", { type: "checkbox", name, checked: Boolean(value) }), label);
  const id = `field-${name}`;
  const common = {
    id,
    name,
    value,
    required,
    placeholder,
    autocomplete: "off",
    spellcheck: "false",
    "aria-describedby": hint && `${id}-hint`,
  };
  const options = choices
    ?.map((choice) => (typeof choice === "string" ? [choice, choice] : choice))
    .map(([value, text]) => h("option", { value }, text));
  const input = options
    ? h("select", { id, name, value: value ?? options[0].attributes.value }, options)
    : kind === "lines"
      ? h("textarea", { ...common, rows: 5 })
      : h("input", { ...common, type: kind ?? "text", min: kind === "number" ? 0 : null });
  return h(
    "div.field",
    { class: half ? "" : "whole" },
    h("label", { for: id }, label),
    input,
    hint && h("small", { id: `${id}-hint` }, hint),
  );
}

/** @param {HTMLFormElement} form @returns {Record<string, any>} */
export function valuesOf(form) {
  const inputs = /** @type {HTMLInputElement[]} */ ([...form.querySelectorAll("[name]")]);
  const valueOf = (/** @type {HTMLInputElement} */ input) =>
    input.type === "checkbox"
      ? input.checked
      : input.type !== "number"
        ? input.value
        : input.value === ""
          ? null
          : Number(input.value);
  return Object.fromEntries(inputs.map((input) => [input.name, valueOf(input)]));
}

/** Lines of "name=value". @param {string} text @returns {[string, string][]} */
export const pairsOf = (text) =>
  text
    .split("\n")
    .filter((line) => line.trim())
    .map((line) => {
      const at = line.indexOf("=");
      if (at < 1) throw new ApiError(400, { error: `expects name=value on each line, not "${line}"` });
      return [line.slice(0, at).trim(), line.slice(at + 1)];
    });

/** @param {import("./page.js").Page} page @param {Action} action */
export function openDialog(page, action) {
  const dialog = document.createElement("dialog");
  dialog.setAttribute("aria-label", action.title);
  const state = { values: /** @type {any} */ (null), preview: null, result: null, error: "", isBusy: false, turn: 0 };
  const fields = (action.fields ?? []).filter((field) => field !== false);

  /** @param {() => Promise<any>} work */
  const attempt = async (work) => {
    try {
      return { value: await work(), error: "" };
    } catch (error) {
      if (!(error instanceof ApiError)) throw error;
      return { value: null, error: error.message, wasCancelled: error.status === 0 && closed.signal.aborted };
    }
  };
  const changed = async () => {
    const form = /** @type {HTMLFormElement} */ (dialog.firstChild);
    const turn = ++state.turn;
    Object.assign(state, { values: valuesOf(form), preview: null, error: "" });
    draw();
    const { preview } = action;
    if (!preview || !form.checkValidity()) return;
    await new Promise((resolve) => setTimeout(resolve, turn > 1 ? 250 : 0));
    if (turn !== state.turn) return;
    const { value, error } = await attempt(() => preview(state.values));
    if (turn === state.turn) Object.assign(state, { preview: value, error });
    draw();
  };
  const isReady = () =>
    !state.isBusy &&
    (!action.preview || state.preview) &&
    (!action.confirm || state.values?.confirm === action.confirm);
  const closed = new AbortController();
  const report = (/** @type {any} */ view) => ((state.preview = view), draw());
  const submit = async (/** @type {Event} */ event) => {
    event.preventDefault();
    if (!isReady()) return;
    Object.assign(state, { isBusy: true, error: "" });
    draw();
    const { value, error, wasCancelled } = await attempt(() =>
      action.run(state.values, { signal: closed.signal, report }),
    );
    Object.assign(state, { isBusy: false, error, result: value?.tag ? value : null });
    page.refresh();
    if (error && !dialog.open && !wasCancelled) toast(format.sentence(error));
    if (error || state.result) return draw();
    dialog.close();
    toast(value);
  };
  const commandOf = () => {
    try {
      return action.command && state.values && action.command(state.values);
    } catch (error) {
      if (!(error instanceof ApiError)) throw error;
    }
  };
  const draw = () => {
    const close = h("button", { type: "button", onclick: () => dialog.close() }, state.result ? "Close" : "Cancel");
    const command = commandOf();
    if (state.result) return render(dialog, h("div.result", h("h2", action.title), state.result, h("footer", close)));
    render(
      dialog,
      h(
        "form",
        { oninput: changed, onsubmit: submit },
        h("h2", action.title),
        action.text && h("p", action.text),
        h(
          "div.fields",
          fields.map(control),
          action.confirm && control({ name: "confirm", label: `Type ${action.confirm} to confirm` }),
        ),
        h(
          "div.preview",
          { "aria-live": "polite" },
          state.preview,
          state.error && notice("bad", prose(format.sentence(state.error))),
        ),
        command && h("div", h("small", "The same on the command line"), commandLine(command)),
        h(
          "footer",
          close,
          h("button", { class: action.confirm ? "danger filled" : "primary", disabled: !isReady() }, action.verb),
        ),
      ),
    );
  };
  dialog.onclose = () => (closed.abort(), dialog.remove());
  page.signal.addEventListener("abort", () => dialog.close());
  draw();
  document.body.append(dialog);
  dialog.showModal();
  changed();
}
