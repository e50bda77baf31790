// The page answers why a client is denied, and lists users, rules, ACLs and quotas.

/** @import {Answer, Integer} from "../lib/api.js" */
/** @import {Child} from "../lib/dom.js" */
/** @import {Params} from "../lib/route.js" */
/** @import {Column} from "../lib/table.js" */
/** @import {Clients} from "./clients.js" */
import { h } from "../lib/dom.js";
import { age, byteRate, moment, sentence, words } from "../lib/format.js";
import {
  badge,
  choice,
  command,
  empty,
  field,
  heading,
  link,
  loaded,
  notice,
  section,
  segments,
  terminalHint,
  twoLines,
  withValues,
} from "../lib/parts.js";
import { poll } from "../lib/poll.js";
import { setParams } from "../lib/route.js";
import { session } from "../lib/session.js";
import { filter, pager, paging, table } from "../lib/table.js";
import { denialLink, keyOf } from "./clients.js";

/**
 * @typedef {{identity: string, rights: string, names: string[]}} Rule
 * @typedef {{principal: string, permission: string, operation: string, resource: string,
 *   name: string, pattern: string, host: string}} Acl
 * @typedef {{action: string, operation: string, allowed: boolean, cause: string, acls: Acl[],
 *   rules: Rule[], commands: string[]}} Verdict
 * @typedef {{identity: string, login_problem: string | null, groups: string[],
 *   groups_note: string | null, actions: Verdict[]}} Check
 */

const REFRESH_MS = 30_000;
const QUOTAS_REFRESH_MS = 300_000; // Each request for the quotas is a line in the audit log.
const DENIED_WITHIN_S = 3600;
const DENIED_CLIENTS = 10;
const LISTS = { users: "Users", acls: "ACLs", rules: "Rules", quotas: "Quotas" };

/** @type {Record<string, string>} */
const CAUSES = {
  no_authentication: "Authentication is off on this node, so every client may do everything.",
  not_known_yet: "This node does not know the ACLs of the cluster yet.",
  denied_by_acl: "A DENY comes before every rule and ACL:",
  granted: "Allowed by:",
  no_rules: "No rule or ACL exists, so every authenticated client may do everything.",
  write_only: "With auth.write_only, every client may do this.",
  any_client: "Every authenticated client may do this while no ACL is stored.",
  other_host: "An ACL allows this, but only from another address:",
  not_granted: "No rule or ACL allows this.",
  no_authorizer: "This node has no authorizer, so every client may do everything.",
  super_user: "The user is in auth.super_users, so no ACL limits it.",
  no_acl: "No ACL applies to the resource, and auth.allow_if_no_acl is set.",
  groups_unknown:
    "The token does not tell its groups, so each DENY for its issuer's groups applies. " +
    "Check the issuer's scopes, groups_claim and groups_separator.",
};

/** @param {Acl} acl */
const aclName = ({ name, pattern }) => (pattern === "prefixed" ? `${name} (prefix)` : name);

/** @param {Verdict} verdict */
function reasons({ cause, acls, rules }) {
  const entry = (/** @type {string} */ text) => h("div", {}, h("code", {}, text));
  return [
    CAUSES[cause] ?? words(cause),
    rules.map((rule) => entry(`rule ${rule.identity} ${rule.rights} ${rule.names.join(",")}`)),
    acls.map((acl) =>
      entry(
        `ACL ${acl.permission} ${acl.principal} ${acl.operation} ${acl.resource} ${aclName(acl)} from ${acl.host}`,
      ),
    ),
  ];
}

/** @param {Params} params */
function verdicts({ identity, address, resource, target }) {
  /** @type {Answer<Check>} */
  const answer = poll("access/check", { identity, address, resource, name: target });
  return loaded(answer, (check) => [
    check.login_problem && notice("bad", `${check.login_problem}.`),
    check.groups_note && notice("plain", `${check.groups_note}.`),
    check.groups.length > 0 && h("p", {}, `Groups: ${check.groups.join(" ")}`),
    !address &&
      check.actions.some((each) => each.acls.some((acl) => acl.host !== "*")) &&
      notice("warn", "Without an address, each DENY of a host counts, and no ALLOW of a host."),
    table(`Rights of ${check.identity}`, check.actions, (each) => each.action, [
      ["Action", (each) => twoLines(sentence(words(each.action)), each.operation)],
      [
        "Verdict",
        ({ allowed }) =>
          allowed
            ? badge(check.login_problem ? "plain" : "good", "allowed")
            : badge("bad", "denied"),
        "narrow",
      ],
      ["Reason", reasons],
      ["To allow it", (each) => each.commands.map(command)],
    ]),
  ]);
}

/** @param {Params} params */
function checkForm({ identity, address, resource, target }) {
  return h(
    "form.search",
    { key: resource ?? "topic", onsubmit: withValues(setParams) },
    field("User", "identity", { value: identity, required: true }),
    field("From address", "address", { value: address, placeholder: "unknown" }),
    choice(
      "Resource",
      "resource",
      ["topic", "group", "transactional-id", "cluster"].map((each) => [each, each]),
      resource,
    ),
    field("Name", "target", { value: target }),
    h("button.primary", {}, "Check"),
  );
}

function deniedClients() {
  /** @type {Answer<Clients>} */
  const { data } = poll(
    "clients",
    { troubled: DENIED_WITHIN_S, sort: "error", topics: 0, limit: 1000 },
    REFRESH_MS,
  );
  const denied = data?.clients.filter((each) => each.last_error?.operation) ?? [];
  if (!data || !denied.length) return null;
  return section(
    "Last denied clients",
    table("Denied clients", denied.slice(0, DENIED_CLIENTS), keyOf, [
      ["Client", (each) => twoLines(each.client_id || "(no client id)", each.address)],
      ["User", (each) => each.identity],
      ["Denied", ({ last_error: error }) => `${error?.operation} ${error?.resource} ${error?.name}`],
      ["Last time", (each) => `${age(data.now_ms - (each.last_error?.last_ms ?? 0))} ago`],
      ["Action", denialLink, "action"],
    ]),
    link("clients", { sort: "-last_error_ms" }, "Show all errors"),
  );
}

/** @param {Integer | undefined} limit */
const quota = (limit) => (limit === undefined ? "not set" : limit ? byteRate(limit) : "unlimited");

/** @type {Record<string, Column<any>[]>} */
const COLUMNS = {
  users: [
    [
      "User",
      ({ identity }) => link("access", { identity, resource: "cluster" }, identity),
      undefined,
      "identity",
    ],
    ["Logs in with", (row) => (row.kind === "user" ? "password" : "token"), undefined, "kind"],
    ["Created", (row) => moment(row.created_ms || null), "number", "created_ms"],
    [
      "Expires",
      (row) => [
        row.expired && badge("bad", "expired"),
        row.expires_ms ? ` ${moment(row.expires_ms)}` : "never",
      ],
      "number",
      "expires_ms",
    ],
  ],
  rules: [
    ["User", (row) => row.identity, undefined, "identity"],
    ["Rights", (row) => row.rights, undefined, "rights"],
    ["Names", (row) => row.names.join(", ")],
  ],
  acls: [
    ["Principal", (row) => row.principal, undefined, "principal"],
    [
      "Permission",
      (row) => badge(row.permission === "deny" ? "bad" : "plain", row.permission),
      undefined,
      "permission",
    ],
    ["Operation", (row) => row.operation, undefined, "operation"],
    ["Resource", (row) => row.resource, undefined, "resource"],
    ["Name", aclName, undefined, "name"],
    ["Host", (row) => row.host, undefined, "host"],
  ],
  quotas: [
    ["User or client id", (row) => row.identity, undefined, "identity"],
    ["Produce", (row) => quota(row.ingest_bytes_per_s), "number", "ingest_bytes_per_s"],
    ["Consume", (row) => quota(row.fetch_bytes_per_s), "number", "fetch_bytes_per_s"],
  ],
};

/** @param {keyof typeof LISTS} list @param {string} [q] @returns {Child} */
function entries(list, q) {
  const everyMs = list === "quotas" ? QUOTAS_REFRESH_MS : REFRESH_MS;
  return loaded(poll(`access/${list}`, { q, ...paging() }, everyMs), (page) => [
    page.total
      ? table(LISTS[list], page.rows, (row) => JSON.stringify(row), COLUMNS[list])
      : empty(q ? "No entry matches" : "No entries"),
    pager(page.total),
    h(
      "p.muted.small",
      {},
      list === "quotas"
        ? "Quotas hold on each node. A node's own section [quota] is not listed."
        : "The list has what the cluster stores, and the files of this node.",
    ),
    terminalHint(page.command),
  ]);
}

/** @param {Params} params */
export function accessPage(params) {
  const list = /** @type {keyof typeof LISTS} */ (
    Object.hasOwn(LISTS, params.list ?? "") ? params.list : "users"
  );
  return [
    heading("Access"),
    !session.data?.authentication && notice("plain", CAUSES.no_authentication),
    section("Why is a client denied?", [checkForm(params), params.identity && verdicts(params)]),
    deniedClients(),
    section(
      LISTS[list],
      entries(list, params.q),
      h(
        "div.row",
        {},
        filter("Filter entries"),
        segments("List", LISTS, list, (to) => setParams({ list: to, sort: null, offset: null })),
      ),
    ),
  ];
}
