// A page calls poll() each time that it is described. The console repeats these requests while the
// page is visible, and forgets a request when the page no longer names it.

/** @import {Answer, Query} from "./api.js" */
import { get, withQuery } from "./api.js";
import { redraw } from "./dom.js";

/**
 * @typedef {Answer<any> & {everyMs: number, dueAt: number, answeredAt?: number, busy?: boolean,
 *   used?: boolean}} Poll
 */

const USUAL_MS = 5000;
// A request waits this many times as long as its answer took, so a slow node gets fewer requests.
const BACKOFF_FACTOR = 10;
const LONGEST_BACKOFF_MS = 10_000;

/** @type {Map<string, Poll>} */
const polls = new Map();
let timer = 0;

/**
 * Returns the pause before a request is repeated. An expensive answer asks for a longer one.
 * @param {number} began
 * @param {number} leastMs
 * @param {{refresh_ms?: number}} [data]
 */
export function pauseAfter(began, leastMs, data) {
  const backoff = Math.min(BACKOFF_FACTOR * (performance.now() - began), LONGEST_BACKOFF_MS);
  return Math.max(leastMs, backoff, data?.refresh_ms ?? 0);
}

/** @param {string} url @param {Poll} entry */
async function load(url, entry) {
  const began = performance.now();
  entry.busy = true;
  entry.dueAt = Infinity;
  const { data, failure } = await get(url);
  entry.busy = false;
  entry.failure = failure;
  if (!failure?.transient) entry.data = data;
  if (data) entry.answeredAt = Date.now();
  const pause = pauseAfter(began, failure?.transient ? USUAL_MS : entry.everyMs, data);
  entry.dueAt = Math.min(entry.dueAt, performance.now() + pause);
  redraw();
}

function loadDue() {
  clearTimeout(timer);
  if (document.hidden) return;
  let next = Infinity;
  for (const [url, entry] of polls) {
    if (entry.busy) continue;
    if (entry.dueAt <= performance.now()) load(url, entry);
    else next = Math.min(next, entry.dueAt);
  }
  if (next < Infinity) timer = setTimeout(loadDue, next - performance.now());
}

/**
 * Returns the latest answer. After a transient failure, it has the previous data too.
 * @param {string} path
 * @param {Query} query
 * @returns {Answer<any>}
 */
export function poll(path, query = {}, everyMs = USUAL_MS) {
  const url = withQuery(path, query);
  const entry = polls.get(url) ?? { everyMs, dueAt: 0 };
  entry.used = true;
  polls.set(url, entry);
  return entry;
}

/** Forgets the requests that no page has named since the previous call, and sends the due ones. */
export function schedulePolls() {
  for (const [url, entry] of polls) {
    if (!entry.used) polls.delete(url);
    entry.used = false;
  }
  loadDue();
}

/** Repeats all requests at once. */
export function refresh() {
  for (const entry of polls.values()) entry.dueAt = 0;
  loadDue();
}

/** Returns a request whose data is out of date, if there is one. */
export function stalePoll() {
  return [...polls.values()].find((entry) => entry.data && entry.failure);
}

document.addEventListener("visibilitychange", loadDue);
