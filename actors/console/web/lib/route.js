// The URL's fragment names the page and its parameters, as in "#/topic?name=orders". A link to any
// view can therefore be shared.

/** @import {Query} from "./api.js" */
import { withQuery } from "./api.js";
import { redraw } from "./dom.js";

/** @typedef {Partial<Record<string, string>>} Params */

/** @returns {{page: string, params: Params}} */
export function route() {
  const [page, ...query] = location.hash.replace(/^#\/?/, "").split("?");
  return { page, params: Object.fromEntries(new URLSearchParams(query.join("?"))) };
}

/** @param {string} page @param {Query} params */
export function href(page, params = {}) {
  return withQuery(`#/${page}`, params);
}

/**
 * Changes parameters of the current page without a new history entry.
 * @param {Query} changes
 */
export function setParams(changes) {
  const { page, params } = route();
  history.replaceState(null, "", href(page, { ...params, ...changes }));
  redraw();
}
