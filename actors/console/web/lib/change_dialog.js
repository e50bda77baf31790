// Every change goes through one dialog. The node previews the change while the user types, and the
// button sends exactly the request whose preview is shown.

/** @import {Answer, Integer, Query} from "./api.js" */
/** @import {Child} from "./dom.js" */
/** @import {Values} from "./parts.js" */
import { post } from "./api.js";
import { h, redraw } from "./dom.js";
import { button, command, link, notice, prose, warnings, withValues } from "./parts.js";
import { refresh } from "./poll.js";
import { session } from "./session.js";
import { remember } from "./state.js";
import { table } from "./table.js";

/**
 * @typedef {{done: boolean, description: string, warnings?: string[], command: string,
 *   refusal?: string, moves?: {partition: number, from_record?: Integer, to_record?: Integer}[],
 *   partition?: number, record?: Integer | null}} Preview
 * @typedef {object} Change
 * @property {string} title
 * @property {string} verb The verb labels the button that makes the change.
 * @property {string} path
 * @property {boolean} allowed The caller has the rights that the change needs.
 * @property {(values: Values) => object | null} body The body is null while input is missing.
 * @property {(values: Values) => Child} [fields]
 * @property {(values: Values) => boolean} [confirmed]
 * @property {boolean} [destructive]
 * @property {() => void} [afterwards] The function runs when the dialog closes after the change.
 * @property {(done: Preview) => Query | null} [result] The query finds a record that was written.
 * @typedef {{change: Change, values: Values, answer: Answer<Preview>, timer?: number,
 *   asking?: boolean, phase: "previewing" | "previewed" | "sending" | "sent"}} Dialog
 */

const TYPING_MS = 300;
const RECHECK_MS = 3000; // A refusal can end while the dialog is open, when consumers stop.

/** @returns {{open: Dialog | null}} */
function current() {
  return remember("dialog", (gone) => {
    const state = { open: /** @type {Dialog | null} */ (null) };
    gone.onabort = () => state.open && cancelPreview(state.open);
    return state;
  });
}

/** @param {Dialog} dialog */
function cancelPreview(dialog) {
  clearTimeout(dialog.timer);
  dialog.timer = undefined;
}

/** @param {Dialog} dialog @param {number} delayMs */
function schedulePreview(dialog, delayMs) {
  cancelPreview(dialog);
  const timer = setTimeout(async () => {
    if (document.hidden) return schedulePreview(dialog, RECHECK_MS);
    // Slow previews must not pile up at the node while the user types.
    if (dialog.asking) return schedulePreview(dialog, TYPING_MS);
    const body = dialog.change.body(dialog.values);
    dialog.asking = true;
    const answer = body ? await post(dialog.change.path, { ...body, dry_run: true }) : {};
    dialog.asking = false;
    if (dialog.timer !== timer) return;
    dialog.answer = answer;
    dialog.phase = "previewed";
    if (answer.data?.refusal || answer.failure?.transient) schedulePreview(dialog, RECHECK_MS);
    redraw();
  }, delayMs);
  dialog.timer = timer;
}

/** @param {Dialog} dialog @param {Values} values */
function edit(dialog, values) {
  dialog.values = values;
  dialog.phase = "previewing";
  schedulePreview(dialog, TYPING_MS);
  redraw();
}

/** @param {Dialog} dialog */
function isReady({ change, values, answer, phase }) {
  return (
    phase === "previewed" &&
    answer.data &&
    !answer.data.refusal &&
    (change.confirmed?.(values) ?? true)
  );
}

/** @param {Dialog} dialog */
async function submit(dialog) {
  const body = dialog.change.body(dialog.values);
  if (!body || !isReady(dialog)) return;
  cancelPreview(dialog);
  dialog.phase = "sending";
  redraw();
  dialog.answer = await post(dialog.change.path, body);
  dialog.phase = "sent";
  refresh();
  redraw();
}

/**
 * Describes a button that opens the dialog, unless the caller may not make the change.
 * @param {string} label
 * @param {Change} change
 */
export function changeButton(label, change, style = "") {
  if (session.data?.changes_refusal || !change.allowed) return null;
  return button(
    label,
    () => {
      /** @type {Dialog} */
      const dialog = { change, values: {}, answer: {}, phase: "previewing" };
      current().open = dialog;
      schedulePreview(dialog, 0);
      redraw();
    },
    { class: style, "aria-haspopup": "dialog" },
  );
}

/** @param {Dialog} dialog */
function outcome({ change, answer: { data, failure }, phase }) {
  if (failure) {
    return [
      notice("bad", failure.message),
      phase === "sent" &&
        failure.transient &&
        notice("warn", "The change may have been made. Check this before you repeat it."),
    ];
  }
  if (!data) return h("p.muted", {}, "What the change does, and its command, will appear here.");
  const written = data.done && !session.data?.records_refusal && change.result?.(data);
  return [
    data.done ? notice("good", "The change was made.") : h("h3", {}, "What will happen"),
    h("p", {}, prose(data.description)),
    written && h("p", {}, link("records", written, `Show ${written.from}`)),
    warnings(data.warnings),
    data.refusal && notice("bad", data.refusal),
    data.moves?.[0] &&
      table("Offsets", data.moves, (move) => move.partition, [
        ["Partition", (move) => move.partition],
        ["From record", (move) => move.from_record ?? "none", "number"],
        ["To record", (move) => move.to_record ?? "unknown", "number"],
      ]),
    h("p.muted.small", {}, "The same change in a terminal"),
    command(data.command),
  ];
}

/** Closes the dialog, which returns the focus to its button. */
export function closeDialog() {
  document.querySelector("dialog")?.close();
}

/** Describes the dialog, if one is open. */
export function changeDialog() {
  const state = current();
  const dialog = state.open;
  if (!dialog) return null;
  const { change, values, answer, phase } = dialog;
  const done = answer.data?.done;
  remember("dialog is modal", () =>
    queueMicrotask(() => document.querySelector("dialog")?.showModal()),
  );
  const onclose = () => {
    cancelPreview(dialog);
    state.open = null;
    if (done) change.afterwards?.();
    refresh();
    redraw();
  };
  const oncancel = () => phase !== "sending"; // Escape must not hide the outcome of a change.
  return h(
    "dialog",
    { "aria-labelledby": "dialog-title", onclose, oncancel },
    h(
      "form.stack",
      {
        oninput: withValues((typed) => edit(dialog, typed)),
        onsubmit: withValues(() => submit(dialog)),
      },
      h("h2", { id: "dialog-title" }, change.title),
      !done &&
        change.fields &&
        h("div.fields", { inert: phase === "sending" }, change.fields(values)),
      h("div.stack", { "aria-live": "polite" }, outcome(dialog)),
      h(
        "div.row.buttons",
        {},
        button(phase === "sent" ? "Close" : "Cancel", closeDialog, {
          disabled: phase === "sending",
        }),
        !done &&
          h(
            change.destructive ? "button.primary.danger" : "button.primary",
            { disabled: !isReady(dialog) },
            change.verb,
          ),
      ),
    ),
  );
}
