// The functions describe the parts that all pages share. Their styles are in parts.css.

/** @import {Answer, Query} from "./api.js" */
/** @import {Child, Children, Props} from "./dom.js" */
import { h, redraw } from "./dom.js";
import { count, sentence, UNKNOWN } from "./format.js";
import { href } from "./route.js";
import { remember } from "./state.js";

/** @typedef {"good" | "warn" | "bad" | "plain" | "info"} Tone */

const COPIED_MS = 2000;

/** @param {Child} title @param {Children} tools */
export function heading(title, ...tools) {
  return h("div.row.heading", {}, h("h1.row", {}, title), h("div.row", {}, tools));
}

/** @param {string} title @param {Child} body @param {Children} tools */
export function section(title, body, ...tools) {
  return h("section.stack", {}, h("div.row.heading", {}, h("h2", {}, title), tools), body);
}

/** @param {Tone} tone @param {Child} text */
export function badge(tone, text) {
  return h(`span.badge.${tone}`, {}, text);
}

/**
 * Shows a text of a node. The text has no markup, because clients choose the names in it, and it
 * keeps its blanks, because a command in it may be copied.
 * @param {string} text
 */
export function prose(text) {
  return h("span.prose", {}, sentence(text));
}

/** @param {Tone} tone @param {string} text */
export function notice(tone, text) {
  return h(`p.notice.${tone}`, { role: tone === "bad" ? "alert" : "status" }, prose(text));
}

/** @param {string[]} texts */
export function warnings(texts = []) {
  return texts.map((text) => notice("warn", text));
}

/** @param {string} title @param {Children} more */
export function empty(title, ...more) {
  return h("div.card.empty", {}, h("strong", {}, title), more);
}

/**
 * Shows the data of an answer, or why there is none.
 * @template T
 * @param {Answer<T>} answer
 * @param {(data: T) => Child} view
 * @returns {Child}
 */
export function loaded({ data, failure }, view) {
  try {
    if (data) return view(data);
  } catch (error) {
    // After an upgrade, a node may send JSON that the open page does not expect.
    reportError(error);
    return empty("The console cannot show this answer", `Reload the page. ${error}`);
  }
  if (!failure) return h("div.card.empty.loading", {}, "Loading…");
  const title = { 400: "Invalid request", 403: "Not permitted", 404: "Not found" }[failure.status];
  return empty(title ?? "Not available", h("p", { role: "status" }, prose(failure.message)));
}

/**
 * Shows a command for the terminal, with a button that copies it. A node sends an empty text in
 * place of a command that is not safe to paste.
 * @param {string} text
 */
export function command(text) {
  if (!text) return h("span.muted.small", {}, "No command: a name in it is not safe to paste.");
  const state = remember(`command ${text}`, () => ({ label: "Copy" }));
  const show = (/** @type {string} */ label) => {
    state.label = label;
    redraw();
  };
  const onclick = (/** @type {{currentTarget: {previousSibling: Node}}} */ event) => {
    getSelection()?.selectAllChildren(event.currentTarget.previousSibling);
    // The Clipboard API does not exist on pages that come over plain HTTP from another machine.
    const copied = document.execCommand("copy");
    if (copied) getSelection()?.removeAllRanges();
    show(copied ? "Copied" : "Press Ctrl-C");
    setTimeout(show, COPIED_MS, "Copy");
  };
  // Each word, or flag with its value, is a box, so no line breaks inside "--partition 2".
  const boxes = text
    .split(/(-\S+ [^\s-]\S*|\S+)/)
    .map((part, at) => (at % 2 ? h("span", {}, part) : part));
  return h(
    "div.command",
    { key: text },
    h("code", {}, boxes),
    h("button", { type: "button", "aria-live": "polite", onclick }, state.label),
  );
}

/**
 * Names the command that prints the data of a page.
 * @param {string} text
 */
export function terminalHint(text) {
  return h("div.row.hint", {}, h("span.muted.small", {}, "In a terminal"), command(text));
}

/** @param {string} page @param {Query} params @param {Child} text */
export function link(page, params, text) {
  return h("a", { href: href(page, params) }, text);
}

export const topicLink = (/** @type {string} */ name) => link("topic", { name }, name);
export const groupLink = (/** @type {string} */ name) => link("group", { name }, name);
export const clientLink = (/** @type {string} */ q) => link("clients", { q }, q);

/**
 * Separates items by commas, and counts those that are left out.
 * @param {Children} items
 * @returns {Child}
 */
export function listed(items, total = items.length) {
  if (!items.length) return total ? count(total) : UNKNOWN;
  return [
    items.map((item, at) => [at > 0 && ", ", item]),
    total > items.length && h("span.muted", {}, ` and ${count(total - items.length)} more`),
  ];
}

/**
 * Puts a second, fainter line below a value.
 * @param {Child} main
 * @param {Child} detail
 */
export function twoLines(main, detail) {
  return [h("div", {}, main), h("div.muted.small", {}, detail)];
}

/**
 * Shows the main figures of a page in one strip.
 * @param {Record<string, Child>} values
 */
export function figures(values) {
  return h("dl.card.figures", {}, definitions(values));
}

/**
 * Describes the items of a `dl`, without those that are false.
 * @param {Record<string, Child>} values
 */
export function definitions(values) {
  return Object.entries(values).map(
    ([name, value]) => value !== false && h("div", {}, h("dt", {}, name), h("dd", {}, value)),
  );
}

/** @param {string} label @param {() => void} onclick @param {Props} props */
export function button(label, onclick, props = {}) {
  return h("button", { type: "button", onclick, ...props }, label);
}

/**
 * Describes buttons of which one is pressed.
 * @param {string} name
 * @param {Record<string, string>} labels
 * @param {string} current
 * @param {(value: string) => void} choose
 */
export function segments(name, labels, current, choose) {
  return h(
    "div.segments",
    { role: "group", "aria-label": name },
    Object.entries(labels).map(([value, label]) =>
      button(label, () => choose(value), { "aria-pressed": String(value === current) }),
    ),
  );
}

/** @param {string} label @param {string} name @param {Props} props */
export function field(label, name, props = {}) {
  const literal = { autocomplete: "off", autocapitalize: "off", spellcheck: "false" };
  return h(
    "label",
    { key: name },
    h("span", {}, label),
    h("input", { name, ...literal, ...props }),
  );
}

/**
 * @param {string} label
 * @param {string} name
 * @param {[string, string][]} options
 * @param {string} [initial]
 */
export function choice(label, name, options, initial) {
  return h(
    "label",
    { key: name },
    h("span", {}, label),
    h(
      "select",
      { name, "aria-label": label },
      options.map(([value, text]) => h("option", { value, selected: value === initial }, text)),
    ),
  );
}

/** @param {string} label @param {string} name @param {number} rows */
export function textArea(label, name, rows) {
  return h(
    "label.wide",
    { key: name },
    h("span", {}, label),
    h("textarea", { name, rows, autocapitalize: "off", spellcheck: "false" }),
  );
}

/** @param {string} label @param {string} name */
export function checkbox(label, name) {
  return h("label.check", { key: name }, h("input", { type: "checkbox", name }), label);
}

/** @typedef {Record<string, string>} Values */

/**
 * Returns an event handler for a form, which passes on the fields' values.
 * @param {(values: Values) => void} take
 */
export function withValues(take) {
  return (/** @type {Event & {currentTarget: HTMLFormElement}} */ event) => {
    event.preventDefault();
    take(/** @type {Values} */ (Object.fromEntries(new FormData(event.currentTarget))));
  };
}
