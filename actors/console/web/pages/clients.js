// The page lists the clients of the whole cluster, and the logins that were refused.

/** @import {Answer, Query} from "../lib/api.js" */
/** @import {Params} from "../lib/route.js" */
/** @import {Column} from "../lib/table.js" */
import { h } from "../lib/dom.js";
import { age, byteRate, count, counted, moment, rate, UNKNOWN, words } from "../lib/format.js";
import {
  badge,
  empty,
  heading,
  link,
  listed,
  loaded,
  notice,
  prose,
  section,
  terminalHint,
  topicLink,
  twoLines,
  warnings,
} from "../lib/parts.js";
import { poll } from "../lib/poll.js";
import { may } from "../lib/rights.js";
import { filter, pager, paging, table } from "../lib/table.js";

/**
 * @typedef {{count: number, first_ms: number, last_ms: number}} Occurrences
 * @typedef {{bytes_per_s: number, records_per_s: number}} Rates
 * @typedef {Rates & {more_topics: boolean, topics: (Rates & {name: string})[]}} Traffic
 * @typedef {{client_id: string, address: string, identity: string, protocol: string, tls: boolean,
 *   library: string, version: string, nodes: number[], connections: number, last_ms: number,
 *   requests_per_s: number, writes: Traffic, reads: Traffic, throttled?: Occurrences,
 *   last_error?: Occurrences & {code: string, request: string, name: string, message: string,
 *   resource: string, operation: string, acl?: string}, groups?: string[]}} Client
 * @typedef {Occurrences & {address: string, user: string, client_id: string, reason: string,
 *   message: string}} Refusal
 * @typedef {{now_ms: number, total: number, own_only: boolean, command: string,
 *   missing: {node: number, reason: string}[], outliers: Record<string, number>}} Listing
 * @typedef {Listing & {connected: number, truncated: boolean, clients: Client[]}} Clients
 * @typedef {Listing & {refusals: Refusal[]}} Refusals
 */

const UNFOLDED_TOPICS = 3;
const LATEST_REFUSALS = 3;
const RECENT_MS = 60_000; // Older errors lose their colour.

/** @param {Rates} rates */
function speed({ bytes_per_s, records_per_s }) {
  return records_per_s
    ? `${rate(records_per_s)} · ${byteRate(bytes_per_s)}`
    : byteRate(bytes_per_s);
}

/** @param {Traffic} flow */
function traffic(flow) {
  const { topics, more_topics } = flow;
  if (!topics.length && !flow.bytes_per_s) return UNKNOWN;
  const names =
    topics.length <= UNFOLDED_TOPICS
      ? [listed(topics.map((topic) => topicLink(topic.name))), more_topics && " and more"]
      : h(
          "details",
          {},
          h("summary", {}, more_topics && "over ", counted(topics.length, "topic")),
          topics.map((topic) =>
            h("div", { key: topic.name }, twoLines(topicLink(topic.name), speed(topic))),
          ),
        );
  return twoLines(names, speed(flow));
}

/** @param {Client} client @param {number} nowMs */
function trouble(client, nowMs) {
  const { throttled, last_error: error } = client;
  if (!throttled && !error) return UNKNOWN;
  const isRecent = (/** @type {Occurrences} */ seen) => nowMs - seen.last_ms < RECENT_MS;
  const when = (/** @type {Occurrences} */ seen) =>
    `${counted(seen.count, "time")}, last ${age(nowMs - seen.last_ms)} ago`;
  return [
    error &&
      twoLines(badge(isRecent(error) ? "bad" : "plain", error.code), [
        [`${error.request} ${error.name}`.trim(), error.message].filter(Boolean).join(": "),
        error.acl && h("div", {}, h("code", {}, error.acl)),
        h("div", {}, when(error)),
        denialLink(client),
      ]),
    throttled &&
      twoLines(badge(isRecent(throttled) ? "warn" : "plain", "throttled"), when(throttled)),
  ];
}

/** @param {Listing} list */
function gaps({ missing, own_only }) {
  return [
    warnings(missing.map(({ node, reason }) => `The list lacks node ${node}: ${reason}.`)),
    own_only &&
      notice("plain", "You see only the clients of your user. An administrator sees all clients."),
  ];
}

/** @param {Client} client */
export function keyOf({ client_id, address, identity, protocol, tls, library, version }) {
  return JSON.stringify([client_id, address, identity, protocol, tls, library, version]);
}

/**
 * Leads from a denial to the rights of the client on the resource that was denied.
 * @param {Client} client
 */
export function denialLink({ identity: user, groups = [], address, last_error: error }) {
  if (!error?.operation || !may("describe_access")) return null;
  const identity = [user, ...groups].join(" ");
  const question = { identity, address, resource: error.resource, target: error.name };
  return link("access", question, "Why is it denied?");
}

/** @param {{client_id: string, address: string}} client */
function title({ client_id, address }) {
  return twoLines(h("strong", {}, client_id || "(no client id)"), address);
}

/** @param {Clients} list */
function clientTable({ clients, now_ms, outliers }) {
  /** @type {Column<Client>[]} */
  const columns = [
    ["Client", title, undefined, "client_id"],
    [
      "User",
      ({ identity, tls, groups = [] }) =>
        twoLines(identity, [tls ? "TLS" : "plaintext", ...groups].join(", ")),
      undefined,
      "identity",
    ],
    [
      "Library",
      (client) =>
        twoLines(
          client.library || "unknown",
          [client.version, client.protocol === "kafka" ? "Kafka" : "LWP"]
            .filter(Boolean)
            .join(" · "),
        ),
      undefined,
      "library",
    ],
    [
      "Connections",
      ({ connections, nodes, last_ms }) =>
        connections
          ? twoLines(connections, `to node${nodes.length > 1 ? "s" : ""} ${nodes.join(", ")}`)
          : twoLines(badge("plain", "disconnected"), `${age(now_ms - last_ms)} ago`),
      "number",
      "connections",
    ],
    ["Requests", (client) => rate(client.requests_per_s), "number", "requests_per_s"],
    ["Writes", (client) => traffic(client.writes), undefined, "write_bytes_per_s"],
    ["Reads", (client) => traffic(client.reads), undefined, "read_bytes_per_s"],
    ["Last error, throttling", (client) => trouble(client, now_ms), undefined, "last_error_ms"],
  ];
  return table("Clients", clients, keyOf, columns, outliers);
}

/** @param {Query} query @param {string} none The text replaces an empty table. */
export function clientList(query, none) {
  return loaded(poll("clients", { ...paging(), ...query }), (/** @type {Clients} */ list) => [
    gaps(list),
    list.truncated && notice("warn", "There are more clients than a node lists. Use the filter."),
    list.total ? clientTable(list) : empty(none),
    pager(list.total),
    terminalHint(list.command),
  ]);
}

/** @param {Refusals} list @param {boolean} paged Only the whole list can be sorted. */
function refusalTable({ refusals, now_ms, outliers }, paged) {
  const by = (/** @type {string} */ name) => (paged ? name : undefined);
  /** @type {Column<Refusal>[]} */
  const columns = [
    ["Client", title, undefined, by("client_id")],
    ["User", (each) => each.user || UNKNOWN, undefined, by("user")],
    [
      "Reason",
      (each) =>
        twoLines(
          badge(now_ms - each.last_ms < RECENT_MS ? "bad" : "plain", words(each.reason)),
          prose(each.message),
        ),
      undefined,
      by("reason"),
    ],
    [
      "Last attempt",
      (each) => twoLines(`${age(now_ms - each.last_ms)} ago`, `first at ${moment(each.first_ms)}`),
      undefined,
      by("last_ms"),
    ],
    ["Attempts", (each) => count(each.count), "number", by("count")],
  ];
  const key = (/** @type {Refusal} */ each) => `${each.address} ${each.reason} ${each.user}`;
  return table("Refused logins", refusals, key, columns, outliers);
}

/** @param {Params} params */
export function clientsPage({ q }) {
  /** @type {Answer<Refusals>} */
  const { data: refused } = poll("clients/refused", { q, limit: LATEST_REFUSALS }, 10_000);
  return [
    heading("Clients", filter("Filter by id, address, topic…")),
    refused?.refusals[0] &&
      section(
        "Last refused logins",
        refusalTable(refused, false),
        link("refused", { q }, `Show all (${count(refused.total)})`),
      ),
    section(
      "Connected in the last hour",
      clientList({ q, topics: q && 200 }, q ? "No client matches" : "No clients yet"),
    ),
    !refused?.total && h("div", {}, link("refused", {}, "Refused logins")),
  ];
}

/** @param {Params} params */
export function refusedPage({ q }) {
  return [
    heading("Refused logins", filter("Filter by user, address…")),
    loaded(poll("clients/refused", { q, ...paging() }), (/** @type {Refusals} */ list) => [
      gaps(list),
      list.total
        ? refusalTable(list, true)
        : empty(q ? "No refused login matches" : "No refused logins"),
      pager(list.total),
      terminalHint(list.command),
    ]),
  ];
}
