// The page lists the consumer groups, those with a problem first.

/** @import {Integer, Query} from "../lib/api.js" */
/** @import {Tone} from "../lib/parts.js" */
/** @import {Params} from "../lib/route.js" */
/** @import {Column} from "../lib/table.js" */
import { h } from "../lib/dom.js";
import { count, moment, seconds } from "../lib/format.js";
import {
  badge,
  empty,
  groupLink,
  heading,
  listed,
  loaded,
  topicLink,
  warnings,
} from "../lib/parts.js";
import { poll } from "../lib/poll.js";
import { filter, pager, paging, table } from "../lib/table.js";

/**
 * @typedef {{name: string, protocol: string, status: string, since_ms: number | null,
 *   topics: string[], lag_records: Integer | null, lag_seconds: number | null,
 *   missed_records?: Integer, advice?: boolean}} GroupSummary
 * @typedef {GroupSummary & {members: number}} Row
 * @typedef {{total: number, notices: string[], groups: Row[], outliers: Record<string, number>}}
 *   Groups
 */

const LISTED_TOPICS = 3;
/** @type {Record<string, Tone>} */
const TONES = { stuck: "bad", unstable: "warn", lagging: "warn", stopped: "warn", reading: "good" };

/**
 * A group that reads is not green while it has a problem, or after it has passed over records. A
 * status has no colour unless the coordinator sees harm.
 * @param {GroupSummary & {problems?: unknown[]}} group
 */
export function statusBadge({ status, problems, missed_records, advice }) {
  const doubtful = advice || (status === "reading" && (problems?.length || missed_records));
  return badge((!doubtful && TONES[status]) || "plain", status);
}

/** @param {Row} group */
function state(group) {
  return h(
    "div.row",
    {},
    statusBadge(group),
    group.since_ms && h("span.muted.small", {}, `since ${moment(group.since_ms)}`),
    Boolean(group.missed_records) && badge("plain", `${count(group.missed_records)} in gaps`),
  );
}

/** @type {Column<Row>[]} */
const COLUMNS = [
  ["Group", (group) => groupLink(group.name), undefined, "name"],
  ["Status", state, undefined, "status"],
  ["Topics", ({ topics }) => listed(topics.slice(0, LISTED_TOPICS).map(topicLink), topics.length)],
  ["Members", (group) => count(group.members), "number", "members"],
  ["Lag in records", (group) => count(group.lag_records), "number", "lag_records"],
  ["Lag in time", (group) => seconds(group.lag_seconds), "number", "lag_seconds"],
];

/** @param {Query} query @param {string} none The text replaces an empty table. */
export function groupList(query, none) {
  return loaded(poll("groups", { ...query, ...paging() }), (/** @type {Groups} */ list) => [
    warnings(list.notices),
    list.total
      ? table("Consumer groups", list.groups, (group) => group.name, COLUMNS, list.outliers)
      : empty(
          none,
          h("p", {}, "A group is listed when it has members or offsets, and you may describe it."),
        ),
    pager(list.total),
  ]);
}

/** @param {Params} params */
export function groupsPage({ q }) {
  return [
    heading("Consumer groups", filter("Filter groups")),
    groupList({ q }, q ? "No group matches" : "No consumer groups"),
  ];
}
