// The functions describe tables, their filter and their pages. The node filters, sorts and pages,
// so a large cluster costs the browser no more than a small one.

/** @import {Child} from "./dom.js" */
import { h, redraw } from "./dom.js";
import { count, counted } from "./format.js";
import { button } from "./parts.js";
import { route, setParams } from "./route.js";
import { remember } from "./state.js";

const PAGE_ROWS = 50;
const TYPING_MS = 250;
const collator = new Intl.Collator("en", { numeric: true });

/**
 * A column has a title, a function that fills its cells, and optionally a class for them and an
 * order. The order of a paged list is the name by which the node sorts it and marks its outliers.
 * The order of a complete list is a function that gives the value of a row.
 * @template T
 * @typedef {[string, (row: T) => Child, ("number" | "action" | "narrow" | "preview")?,
 *   (string | ((row: T) => string | number | null | undefined))?]} Column
 */

/**
 * A `sort` is the name of a column, with "-" in front for the descending order.
 * @typedef {{sort: string}} LocalOrder
 */

/** @template T @param {Column<T>} column @param {LocalOrder} local */
function header([title, , kind, order], local) {
  if (!order) {
    const text = kind === "action" ? h("span.unseen", {}, title) : title;
    return h("th", { scope: "col", class: kind }, text);
  }
  const atNode = typeof order === "string";
  const name = atNode ? order : title;
  const sort = local.sort || (atNode ? route().params.sort : "");
  // The first click puts the largest figures first, and the third one restores the usual order.
  const figure = kind === "number" || /_(ms|per_s)$/.test(name);
  const steps = figure ? [`-${name}`, name, ""] : [name, `-${name}`, ""];
  const next = steps[sort ? steps.indexOf(sort) + 1 : 0];
  const direction = (sort === name && "ascending") || (sort === `-${name}` && "descending");
  return h(
    "th",
    { scope: "col", class: kind, "aria-sort": direction },
    button(title, () => {
      local.sort = atNode ? "" : next;
      if (atNode) setParams({ sort: next, offset: null });
      redraw();
    }),
  );
}

/** @template T @param {T[]} rows @param {Column<T>[]} columns @param {string} sort */
function sorted(rows, columns, sort) {
  const valueOf = columns.find(([title]) => title === sort.replace(/^-/, ""))?.[3];
  if (typeof valueOf !== "function") return rows;
  const sign = sort.startsWith("-") ? -1 : 1;
  return [...rows].sort((first, second) => {
    const [one, other] = [valueOf(first), valueOf(second)];
    if (one == null || other == null) return Number(one == null) - Number(other == null);
    if (typeof one === "number" && typeof other === "number") return sign * (one - other);
    return sign * collator.compare(String(one), String(other));
  });
}

/** @template T @param {T} row @param {Column<T>} column */
function isOutlier(row, [, , , order]) {
  return Boolean(/** @type {{outlier_in?: unknown[]}} */ (row).outlier_in?.includes(order));
}

/**
 * Names the columns that have outliers on other pages, with a button that brings them to the top.
 * @template T
 * @param {T[]} rows
 * @param {Column<T>[]} columns
 * @param {Record<string, number>} outliers
 */
function outliersElsewhere(rows, columns, outliers) {
  const buttons = columns.flatMap((column) => {
    const [title, , , order] = column;
    if (typeof order !== "string" || route().params.sort === `-${order}`) return [];
    const here = rows.filter((row) => isOutlier(row, column)).length;
    const more = (outliers[order] ?? 0) - here;
    const show = () => setParams({ sort: `-${order}`, offset: null });
    return more > 0 ? [button(`${title}: ${counted(more, "row")}`, show)] : [];
  });
  return buttons.length > 0 && h("div.row.notice.info", {}, "High values on other pages", buttons);
}

/**
 * @template T
 * @param {string} name
 * @param {T[]} rows
 * @param {(row: T) => string | number} keyOf
 * @param {(Column<T> | false)[]} columns
 * @param {Record<string, number>} outliers The node counts the outliers of all pages by column.
 * @returns {Child}
 */
export function table(name, rows, keyOf, columns, outliers = {}) {
  const shown = columns.filter((column) => column !== false);
  const local = remember(`order ${name}`, () => ({ sort: "" }));
  const cells = (/** @type {T} */ row) =>
    shown.map((column) => {
      const [title, cell, kind] = column;
      return h(
        "td",
        { class: kind, "data-title": title },
        isOutlier(row, column) &&
          h("span.badge.info.outlier", { title: "At least three times the others' mean" }, "high"),
        cell(row),
      );
    });
  const headers = shown.map((column) => header(column, local));
  return [
    outliersElsewhere(rows, shown, outliers),
    h(
      "div.card.table",
      { role: "group", "aria-label": name, tabindex: 0 },
      h(
        "table",
        {},
        h("thead", {}, h("tr", {}, headers)),
        h(
          "tbody",
          {},
          sorted(rows, shown, local.sort).map((row) => h("tr", { key: keyOf(row) }, cells(row))),
        ),
      ),
    ),
  ];
}

/** Returns the query for the order and the page of rows that the URL names. */
export function paging() {
  const { offset = "", sort } = route().params;
  return { offset: Math.max(0, parseInt(offset) || 0), limit: PAGE_ROWS, sort };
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
