// The functions describe tables, their filter and their pages. The node filters and pages, so a
// large cluster costs the browser no more than a small one.

/** @import {Child} from "./dom.js" */
import { h } from "./dom.js";
import { count } from "./format.js";
import { button } from "./parts.js";
import { route, setParams } from "./route.js";
import { remember } from "./state.js";

const PAGE_ROWS = 50;
const TYPING_MS = 250;

/**
 * A column has a title, a function that fills its cells, and optionally a class for them.
 * @template T
 * @typedef {[string, (row: T) => Child, ("number" | "action" | "narrow" | "preview")?]} Column
 */

/**
 * @template T
 * @param {string} name
 * @param {T[]} rows
 * @param {(row: T) => string | number} keyOf
 * @param {(Column<T> | false)[]} columns
 */
export function table(name, rows, keyOf, columns) {
  const shown = columns.filter((column) => column !== false);
  return h(
    "div.card.table",
    { role: "group", "aria-label": name, tabindex: 0 },
    h(
      "table",
      {},
      h(
        "thead",
        {},
        h(
          "tr",
          {},
          shown.map(([title, , kind]) =>
            h(
              "th",
              { scope: "col", class: kind },
              kind === "action" ? h("span.unseen", {}, title) : title,
            ),
          ),
        ),
      ),
      h(
        "tbody",
        {},
        rows.map((row) =>
          h(
            "tr",
            { key: keyOf(row) },
            shown.map(([title, cell, kind]) =>
              h("td", { class: kind, "data-title": title }, cell(row)),
            ),
          ),
        ),
      ),
    ),
  );
}

/** Returns the query for the page of rows that the URL names. */
export function paging() {
  return { offset: Math.max(0, parseInt(route().params.offset ?? "") || 0), limit: PAGE_ROWS };
}

/** @param {number} total */
export function pager(total) {
  const { offset, limit } = paging();
  if (total <= limit && !offset) return null;
  const end = Math.min(offset + limit, total);
  const previous = Math.max(0, Math.min(offset, total) - limit);
  return h(
    "div.row.buttons",
    {},
    offset < total && h("span.muted", {}, `${count(offset + 1)}–${count(end)} of ${count(total)}`),
    button("Previous", () => setParams({ offset: previous || null }), { disabled: !offset }),
    button("Next", () => setParams({ offset: end }), { disabled: end === total }),
  );
}

/**
 * Describes the field for the URL's parameter `q`.
 * @param {string} label
 */
export function filter(label) {
  const { page, params } = route();
  const typing = remember(`filter ${page}`, (gone) => ({ gone, timer: 0 }));
  const oninput = (/** @type {{target: HTMLInputElement}} */ { target }) => {
    clearTimeout(typing.timer);
    typing.timer = setTimeout(() => {
      if (!typing.gone.aborted) setParams({ q: target.value.trim(), offset: null });
    }, TYPING_MS);
  };
  return h("input", {
    type: "search",
    "aria-label": label,
    placeholder: label,
    value: params.q,
    oninput,
  });
}
