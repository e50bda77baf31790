// The module sends requests to the JSON that docs/api/ describes. All URLs are relative, because a
// proxy may serve the console below a path prefix.

import { accessToken, endSignOn } from "./sign_on.js";

/**
 * The node sends an integer above 2^53 as a string.
 * @typedef {number | string} Integer
 * @typedef {Record<string, string | number | boolean | null | undefined>} Query
 */

const TIMEOUT_MS = 15_000; // The node's own deadline is 10 s.
const POST_TIMEOUT_MS = 25_000; // A change may also wait 10 s for a thread.

/** A Failure has the HTTP status of the answer, or 0 if the node did not answer. */
export class Failure extends Error {
  /** @param {number} status @param {string} reason */
  constructor(status, reason) {
    super(reason);
    this.status = status;
  }

  /** A transient failure may end without any action of the user. */
  get transient() {
    return this.status === 0 || this.status === 429 || this.status >= 500;
  }
}

/**
 * Appends the parameters that have a value.
 * @param {string} path
 * @param {Query} query
 */
export function withQuery(path, query) {
  const pairs = Object.entries(query)
    .filter(([, value]) => value != null && value !== "" && value !== false)
    .map(([name, value]) => `${name}=${encodeURIComponent(String(value))}`);
  return pairs.length ? `${path}?${pairs.join("&")}` : path;
}

/**
 * @template T
 * @typedef {{data?: T, failure?: Failure}} Answer
 */

/**
 * Fetches a URL of the node, with the issuer's token if the user has signed on. A token that the
 * node refuses is forgotten.
 * @param {string} url
 * @param {RequestInit} options
 * @param {number} timeoutMs
 */
export async function request(url, options, timeoutMs) {
  const token = await accessToken();
  const headers = new Headers(options.headers);
  if (token) headers.set("Authorization", `Bearer ${token}`);
  const response = await fetch(url, {
    ...options,
    headers,
    signal: AbortSignal.timeout(timeoutMs),
  });
  if (token && response.status === 401) {
    const copy = response.clone();
    const body = await copy.json().catch(() => null);
    endSignOn(`The node refused the issuer's token: ${body?.reason ?? "status 401"}`, token);
  }
  return response;
}

/** @param {string} path @param {RequestInit} options @returns {Promise<Answer<any>>} */
async function send(path, options) {
  const timeoutMs = options.method === "POST" ? POST_TIMEOUT_MS : TIMEOUT_MS;
  let response;
  try {
    response = await request(`api/${path}`, options, timeoutMs);
  } catch {
    return { failure: new Failure(0, "This node does not answer.") };
  }
  const body = await response.json().catch(() => null); // A proxy's error page is not JSON.
  if (response.ok && body) return { data: body };
  if (response.status === 401 && path !== "login") dispatchEvent(new Event("unauthorized"));
  const reason = body?.reason ?? `The answer has the status ${response.status} and is not JSON.`;
  return { failure: new Failure(response.status, reason) };
}

/** @param {string} path @param {Query} query */
export function get(path, query = {}) {
  return send(withQuery(path, query), {});
}

/** @param {string} path @param {object} body */
export function post(path, body) {
  const headers = { "Content-Type": "application/json" };
  return send(path, { method: "POST", headers, body: JSON.stringify(body) });
}
