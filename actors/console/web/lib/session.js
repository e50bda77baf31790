// The session says who is logged in, and what the node's settings allow this browser.

/** @import {Answer} from "./api.js" */
/** @import {Issuer} from "./sign_on.js" */
import { get, post } from "./api.js";
import { redraw } from "./dom.js";
import { endSignOn, isJwt, signOnWith } from "./sign_on.js";

/**
 * @typedef {{authentication: boolean, identity: string | null, expires_ms: number | null,
 *   login_refusal: string | null, records_refusal?: string | null, changes_refusal?: string | null,
 *   hide_payloads?: boolean, node?: number, version?: string, issuers?: Issuer[]}} Session
 */

const RETRY_MS = 5000;
const CHECK_MS = 30_000; // A page that polls nothing also has to notice the end of its login.

/**
 * The flag `ended` means that a login has expired or was revoked.
 * @type {Answer<Session> & {ended?: boolean}}
 */
export const session = {};
let timer = 0;
let latestRequest = 0;

export async function loadSession() {
  clearTimeout(timer);
  if (document.hidden) return;
  const request = ++latestRequest;
  const { data, failure } = await get("session");
  if (request !== latestRequest) return;
  if (data && session.data?.identity && !data.identity) session.ended = true;
  if (!failure?.transient) session.data = data;
  session.failure = failure;
  const leftMs = failure ? 0 : (data.expires_ms ?? Infinity) - Date.now();
  timer = setTimeout(loadSession, Math.min(Math.max(leftMs, RETRY_MS), CHECK_MS));
  redraw();
}

/**
 * Returns the reason if the login fails.
 * @param {string} user
 * @param {string} secret
 */
export async function logIn(user, secret) {
  endSignOn("");
  const token = secret.trim();
  const reason =
    !user && isJwt(token)
      ? await signOnWith(token)
      : (await post("login", user ? { user, password: secret } : { token })).failure?.message;
  if (reason) return reason;
  await loadSession();
  session.ended = false;
  if (session.data?.identity) return "";
  return (
    session.failure?.message ?? "The browser did not keep the cookie. Allow cookies for this site."
  );
}

/** Returns the reason if the logout fails. */
export async function logOut() {
  endSignOn("");
  const { failure } = await post("logout", {});
  if (failure) return failure.message;
  await loadSession();
  session.ended = false;
  return "";
}

addEventListener("unauthorized", loadSession);
document.addEventListener("visibilitychange", loadSession);
