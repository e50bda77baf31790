// The page lists the clients of the whole cluster, and the logins that were refused.

/** @import {Answer, Query} from "../lib/api.js" */
/** @import {Params} from "../lib/route.js" */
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
  segments,
  terminalHint,
  topicLink,
  twoLines,
  warnings,
} from "../lib/parts.js";
import { poll } from "../lib/poll.js";
import { setParams } from "../lib/route.js";
import { filter, pager, paging, table } from "../lib/table.js";

/**
 * @typedef {{count: number, first_ms: number, last_ms: number}} Occurrences
 * @typedef {{bytes_per_s: number, records_per_s: number}} Rates
 * @typedef {Rates & {more_topics: boolean, topics: (Rates & {name: string})[]}} Traffic
 * @typedef {{client_id: string, address: string, identity: string, protocol: string, tls: boolean,
 *   library: string, version: string, nodes: number[], connections: number, last_ms: number,
 *   requests_per_s: number, writes: Traffic, reads: Traffic, throttled?: Occurrences,
 *   last_error?: Occurrences & {code: string, request: string, name: string, message: string}}}
 *   Client
 * @typedef {Occurrences & {address: string, user: string, client_id: string, reason: string,
 *   message: string}} Refusal
 * @typedef {{now_ms: number, total: number, own_only: boolean, command: string,
 *   missing: {node: number, reason: string}[]}} Listing
 * @typedef {Listing & {connected: number, truncated: boolean, clients: Client[]}} Clients
 * @typedef {Listing & {refusals: Refusal[]}} Refusals
 */

const UNFOLDED_TOPICS = 3;
const LATEST_REFUSALS = 3;
const RECENT_MS = 60_000; // Older errors lose their colour.
const ORDERS = {
  id: "By name",
  writes: "Writers",
  reads: "Readers",
  requests: "Requests",
  error: "Errors",
};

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
function trouble({ throttled, last_error: error }, nowMs) {
  if (!throttled && !error) return UNKNOWN;
  const isRecent = (/** @type {Occurrences} */ seen) => nowMs - seen.last_ms < RECENT_MS;
  const when = (/** @type {Occurrences} */ seen) =>
    `${counted(seen.count, "time")}, last ${age(nowMs - seen.last_ms)} ago`;
  return [
    error &&
      twoLines(badge(isRecent(error) ? "bad" : "plain", error.code), [
        [`${error.request} ${error.name}`.trim(), error.message].filter(Boolean).join(": "),
        h("div", {}, when(error)),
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
      notice("plain", "You see only your own identity. An administrator sees all clients."),
  ];
}

/** @param {Client} client */
function keyOf({ client_id, address, identity, protocol, tls, library, version }) {
  return JSON.stringify([client_id, address, identity, protocol, tls, library, version]);
}

/** @param {Query} query @param {string} none The text replaces an empty table. */
export function clientList(query, none) {
  return loaded(poll("clients", { ...query, ...paging() }), (/** @type {Clients} */ list) => [
    gaps(list),
    list.truncated && notice("warn", "There are more clients than a node lists. Use the filter."),
    list.total
      ? table("Clients", list.clients, keyOf, [
          [
            "Client",
            (client) =>
              twoLines(h("strong", {}, client.client_id || "(no client id)"), client.address),
          ],
          ["Identity", (client) => twoLines(client.identity, client.tls ? "TLS" : "plaintext")],
          [
            "Library",
            (client) =>
              twoLines(
                client.library || "unknown",
                [client.version, client.protocol === "kafka" ? "Kafka" : "LWP"]
                  .filter(Boolean)
                  .join(" · "),
              ),
          ],
          [
            "Connections",
            (client) =>
              client.connections
                ? twoLines(
                    `${client.connections} to node${client.nodes.length > 1 ? "s" : ""} ${client.nodes.join(", ")}`,
                    `${counted(client.requests_per_s, "request")}/s`,
                  )
                : twoLines(
                    badge("plain", "disconnected"),
                    `${age(list.now_ms - client.last_ms)} ago`,
                  ),
          ],
          ["Writes", (client) => traffic(client.writes)],
          ["Reads", (client) => traffic(client.reads)],
          ["Last error, throttling", (client) => trouble(client, list.now_ms)],
        ])
      : empty(none),
    pager(list.total),
    terminalHint(list.command),
  ]);
}

/** @param {Refusals} list */
function refusalTable({ refusals, now_ms }) {
  return table(
    "Refused logins",
    refusals,
    (each) => `${each.address} ${each.reason} ${each.user}`,
    [
      [
        "Client",
        (each) => twoLines(h("strong", {}, each.client_id || "(no client id)"), each.address),
      ],
      ["User", (each) => each.user || UNKNOWN],
      [
        "Reason",
        (each) =>
          twoLines(
            badge(now_ms - each.last_ms < RECENT_MS ? "bad" : "plain", words(each.reason)),
            prose(each.message),
          ),
      ],
      [
        "Last attempt",
        (each) =>
          twoLines(`${age(now_ms - each.last_ms)} ago`, `first at ${moment(each.first_ms)}`),
      ],
      ["Attempts", (each) => count(each.count), "number"],
    ],
  );
}

/** @param {Params} params */
export function clientsPage({ q, sort = "id" }) {
  /** @type {Answer<Refusals>} */
  const { data: refused } = poll("clients/refused", { q, limit: LATEST_REFUSALS }, 10_000);
  return [
    heading("Clients", filter("Filter by id, address, topic…")),
    refused?.refusals[0] &&
      section(
        "Last refused logins",
        refusalTable(refused),
        link("refused", { q }, `Show all (${count(refused.total)})`),
      ),
    section(
      "Connected in the last hour",
      clientList({ q, sort, topics: q && 200 }, q ? "No client matches" : "No clients yet"),
      segments("Order", ORDERS, sort, (chosen) => setParams({ sort: chosen, offset: null })),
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
      list.total ? refusalTable(list) : empty(q ? "No refused login matches" : "No refused logins"),
      pager(list.total),
      terminalHint(list.command),
    ]),
  ];
}
