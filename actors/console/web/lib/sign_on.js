// The module gets tokens from an issuer by OAuth's code flow with PKCE (RFC 7636), and refreshes
// them. The tokens stay in the tab's sessionStorage, so the node keeps no state for them.

/**
 * @typedef {{url: string, title: string, client_id: string, client_secret?: string, scopes: string,
 *   parameters: Record<string, string>, authorization_endpoint: string | null,
 *   token_endpoint: string | null}} Issuer
 * @typedef {{issuer: Issuer, state: string, verifier: string, page: string}} Attempt
 * @typedef {"access_token" | "id_token"} Kind
 * @typedef {{issuer?: Issuer, kind?: Kind, access: string, refresh?: string, refreshAtMs: number,
 *   endMs: number}} Login
 */

const TIMEOUT_MS = 10_000;
const RETRY_MS = 5000;
const KEY_WAIT_S = 15; // A node may have to fetch the issuer's keys.
const ASSUMED_LIFETIME_S = 300; // An issuer need not tell the lifetime.
// Consoles of other clusters may have other paths on the same host.
const REDIRECT_URI = location.origin + location.pathname;
const ATTEMPT_KEY = `attempt ${REDIRECT_URI}`;
const LOGIN_KEY = `login ${REDIRECT_URI}`;

/** The member `failure` says why the last sign-on has failed or ended. */
export const signOn = { failure: "" };

/** @param {string} key */
function stored(key) {
  try {
    return JSON.parse(sessionStorage.getItem(key) ?? "null");
  } catch {
    return null; // A browser that forbids storage can still use the console without sign-on.
  }
}

/** @returns {Login | null} */
const currentLogin = () => stored(LOGIN_KEY);

export const isSignedOn = () => currentLogin() !== null;

/**
 * Forgets the tokens. With `token`, a login that has a newer token stays.
 * @param {string} reason
 * @param {string} [token]
 */
export function endSignOn(reason, token) {
  const login = currentLogin();
  if (token && login?.access !== token) return;
  if (login) sessionStorage.removeItem(LOGIN_KEY);
  signOn.failure = reason;
}

/** @param {Uint8Array} bytes */
function base64Url(bytes) {
  const text = btoa(String.fromCharCode(...bytes));
  return text.replaceAll("+", "-").replaceAll("/", "_").replaceAll("=", "");
}

const randomText = () => base64Url(crypto.getRandomValues(new Uint8Array(32)));

/**
 * Leaves the console for the issuer's page, or sets `signOn.failure`.
 * @param {Issuer} issuer
 */
export async function beginSignOn(issuer) {
  if (!issuer.authorization_endpoint || !issuer.token_endpoint) {
    return endSignOn(`The node has not learned the login page of ${issuer.url}. Try again later.`);
  }
  if (!isSecureContext) return endSignOn("Single sign-on needs https://, or 127.0.0.1.");
  /** @type {Attempt} */
  const attempt = { issuer, state: randomText(), verifier: randomText(), page: location.hash };
  try {
    sessionStorage.setItem(ATTEMPT_KEY, JSON.stringify(attempt));
  } catch {
    return endSignOn("Single sign-on needs storage. Allow cookies and data for this site.");
  }
  const digest = await crypto.subtle.digest("SHA-256", new TextEncoder().encode(attempt.verifier));
  const url = new URL(issuer.authorization_endpoint);
  const parameters = {
    ...issuer.parameters,
    response_type: "code",
    client_id: issuer.client_id,
    redirect_uri: REDIRECT_URI,
    scope: issuer.scopes,
    state: attempt.state,
    code_challenge: base64Url(new Uint8Array(digest)),
    code_challenge_method: "S256",
  };
  for (const [name, value] of Object.entries(parameters)) url.searchParams.set(name, value);
  location.assign(url);
}

/** @param {unknown} text */
export const isJwt = (text) => typeof text === "string" && /^ey[\w-]+\.[\w-]+\.[\w-]+$/.test(text);

/**
 * Returns the node's HTTP status for the token, and the reason of a failure.
 * @param {string} token
 * @returns {Promise<{status?: number, reason: string}>}
 */
async function tryToken(token) {
  for (let waitedS = 0; ; waitedS++) {
    const response = await fetch("api/session", {
      headers: { Authorization: `Bearer ${token}` },
      signal: AbortSignal.timeout(TIMEOUT_MS),
    }).catch(() => null);
    const body = await response?.json().catch(() => null);
    if (response?.status !== 503 || waitedS === KEY_WAIT_S) {
      return { status: response?.status, reason: body?.reason ?? "This node does not answer." };
    }
    await new Promise((resume) => setTimeout(resume, 1000));
  }
}

/**
 * Logs in with a pasted token, which is never refreshed. Returns the reason of a failure.
 * @param {string} token
 */
export async function signOnWith(token) {
  const { status, reason } = await tryToken(token);
  if (status !== 200) return reason;
  try {
    sessionStorage.setItem(LOGIN_KEY, JSON.stringify({ access: token, refreshAtMs: 0, endMs: 0 }));
    return "";
  } catch {
    return "This login needs storage. Allow cookies and data for this site.";
  }
}

/**
 * Chooses the access token, or the ID token if the node accepts only that.
 * @param {Record<Kind, string>} tokens
 * @returns {Promise<{kind?: Kind, reason: string}>}
 */
async function chooseToken(tokens) {
  const access = isJwt(tokens.access_token)
    ? await tryToken(tokens.access_token)
    : { status: 401, reason: "it is not a JWT. Check the issuer's scopes and parameters" };
  if (access.status === 200) return { kind: "access_token", reason: "" };
  const reason = `The login with the access token failed: ${access.reason}`;
  if (access.status !== 401 || !isJwt(tokens.id_token)) return { reason };
  const id = await tryToken(tokens.id_token);
  if (id.status === 200) return { kind: "id_token", reason: "" };
  return { reason: `${reason}. With the ID token: ${id.reason}` };
}

/**
 * Returns an ID token's lifetime or NaN, because `expires_in` describes only the access token.
 * @param {string} token
 */
function lifetimeS(token) {
  try {
    const claims = JSON.parse(atob(token.split(".")[1].replaceAll("-", "+").replaceAll("_", "/")));
    return claims.exp - claims.iat;
  } catch {
    return NaN;
  }
}

/**
 * Returns a login, or the reason for its absence. A `final` failure is the issuer's refusal.
 * @param {Issuer} issuer
 * @param {Record<string, string>} grant
 * @param {Login} [previous] the login that is refreshed, whose kind of token stays
 * @returns {Promise<{login?: Login, reason: string, final?: boolean}>}
 */
async function requestTokens(issuer, grant, previous) {
  const form = new URLSearchParams({ ...grant, client_id: issuer.client_id });
  if (issuer.client_secret) form.set("client_secret", issuer.client_secret);
  if (previous?.kind === "id_token") form.set("scope", issuer.scopes);
  const askedMs = Date.now();
  const response = await fetch(issuer.token_endpoint ?? "", {
    method: "POST",
    body: form,
    credentials: "omit",
    redirect: "error",
    signal: AbortSignal.timeout(TIMEOUT_MS),
  }).catch(() => null);
  if (!response) {
    return { reason: `The issuer does not answer, or does not allow ${location.origin} (CORS).` };
  }
  const body = await response.json().catch(() => null);
  if (!response.ok || typeof body?.access_token !== "string") {
    const cause = body?.error_description ?? body?.error ?? `status ${response.status}`;
    const final = response.status < 500 && response.status !== 429;
    return { reason: `The issuer gave no token: ${cause}`, final };
  }
  const { kind, reason } = previous
    ? { kind: previous.kind ?? "access_token", reason: "" }
    : await chooseToken(body);
  if (!kind) return { reason, final: true };
  const refresh = body.refresh_token ?? grant.refresh_token;
  // OpenID Connect lets an issuer omit the ID token from a refresh.
  if (previous && !isJwt(body[kind])) {
    return askedMs < previous.endMs
      ? { login: { ...previous, refresh, refreshAtMs: previous.endMs }, reason: "" }
      : { reason: `The issuer's refresh gave no usable ${kind}.`, final: true };
  }
  const ownS = kind === "id_token" ? lifetimeS(body.id_token) : NaN;
  const lifetimeMs = 1000 * (ownS || Number(body.expires_in) || ASSUMED_LIFETIME_S);
  const login = {
    issuer,
    kind,
    access: body[kind],
    refresh,
    refreshAtMs: askedMs + lifetimeMs / 2,
    endMs: askedMs + lifetimeMs,
  };
  return { login, reason: "" };
}

/** Redeems the code if the issuer has just sent the browser back. */
async function finishSignOn() {
  const answer = new URLSearchParams(location.search);
  if (!answer.has("state")) return;
  /** @type {Attempt | null} */
  const attempt = stored(ATTEMPT_KEY);
  history.replaceState(null, "", REDIRECT_URI + (attempt?.page ?? ""));
  // A link from a third party must neither log the user in, nor end a login, nor show its text.
  if (!attempt || attempt.state !== answer.get("state")) {
    signOn.failure = "This login did not begin in this tab. Log in again.";
    return;
  }
  sessionStorage.removeItem(ATTEMPT_KEY);
  if ((answer.get("iss") ?? attempt.issuer.url) !== attempt.issuer.url) {
    return endSignOn("The answer comes from another issuer than the one that was asked.");
  }
  const code = answer.get("code");
  if (!code) {
    const cause = answer.get("error_description") ?? answer.get("error") ?? "it sent no code";
    return endSignOn(`The issuer refused the login: ${cause}`);
  }
  const { login, reason } = await requestTokens(attempt.issuer, {
    grant_type: "authorization_code",
    code,
    code_verifier: attempt.verifier,
    redirect_uri: REDIRECT_URI,
  });
  if (login) sessionStorage.setItem(LOGIN_KEY, JSON.stringify(login));
  else endSignOn(reason);
}

/** While the issuer is away, the previous token serves until its end. */
async function refreshIfDue() {
  const previous = currentLogin();
  if (!previous?.issuer || !previous.refresh || Date.now() < previous.refreshAtMs) return;
  const grant = { grant_type: "refresh_token", refresh_token: previous.refresh };
  const { login, reason, final } = await requestTokens(previous.issuer, grant, previous);
  if (currentLogin()?.access !== previous.access) return; // The user has logged out meanwhile.
  if (!login && (final || Date.now() >= previous.endMs)) return endSignOn(reason);
  const next = login ?? { ...previous, refreshAtMs: Date.now() + RETRY_MS };
  sessionStorage.setItem(LOGIN_KEY, JSON.stringify(next));
}

// The steps run one after another, because an issuer may accept each refresh token only once.
let lastStep = finishSignOn();

/** Returns the token for the next request, if the user has signed on. */
export async function accessToken() {
  lastStep = lastStep.then(refreshIfDue, refreshIfDue);
  await lastStep;
  return currentLogin()?.access;
}
