// The page lists the topics.

/** @import {Integer} from "../lib/api.js" */
/** @import {Params} from "../lib/route.js" */
/** @import {Column} from "../lib/table.js" */
import { changeButton } from "../lib/change_dialog.js";
import { h } from "../lib/dom.js";
import { byteRate, bytes, count, counted, rate, UNKNOWN } from "../lib/format.js";
import {
  badge,
  empty,
  heading,
  link,
  loaded,
  notice,
  terminalHint,
  topicLink,
  twoLines,
} from "../lib/parts.js";
import { poll } from "../lib/poll.js";
import { filter, pager, paging, table } from "../lib/table.js";
import { createTopic } from "../lib/topic_changes.js";

/**
 * @typedef {{name: string, created_ms: number, partitions?: number, replicas?: number,
 *   mode?: string, durability?: string, keeps?: string, records?: Integer, bytes?: Integer,
 *   records_per_s?: number, bytes_per_s?: number, unavailable?: number, problem?: string,
 *   max_age_secs?: Integer | null, max_bytes?: Integer | null, compact?: boolean | null,
 *   readable?: boolean, local_bytes?: Integer, remote_bytes?: Integer}} Topic
 * @typedef {{total: number, command: string, topics: Topic[], undescribed: number,
 *   outliers: Record<string, number>}} Topics
 */

const REFRESH_MS = 10_000; // Rates change only with each sample of the history.

/** @param {Topic} topic */
function title(topic) {
  return twoLines(
    h(
      "div.row",
      {},
      topicLink(topic.name),
      Boolean(topic.unavailable) && badge("bad", `${topic.unavailable} unavailable`),
    ),
    topic.problem,
  );
}

/** @type {Column<Topic>[]} */
const COLUMNS = [
  ["Topic", title, undefined, "name"],
  ["Keeps", (topic) => topic.keeps ?? UNKNOWN],
  ["Partitions", (topic) => count(topic.partitions), "number", "partitions"],
  ["Replicas", (topic) => count(topic.replicas), "number", "replicas"],
  ["Records", (topic) => count(topic.records), "number", "records"],
  ["Size", (topic) => bytes(topic.bytes), "number", "bytes"],
  ["Records in", (topic) => rate(topic.records_per_s), "number", "records_per_s"],
  ["Bytes in", (topic) => byteRate(topic.bytes_per_s), "number", "bytes_per_s"],
  ["Action", ({ name, readable }) => readable && link("records", { name }, "Read"), "action"],
];

/** @param {Params} params */
export function topicsPage({ q, sort }) {
  return [
    heading(
      "Topics",
      filter("Filter topics"),
      changeButton("Create topic…", createTopic(), "primary"),
    ),
    loaded(poll("topics", { q, ...paging() }, REFRESH_MS), (/** @type {Topics} */ list) => [
      sort &&
        list.undescribed > 0 &&
        notice("warn", `The order lacks the figures of ${counted(list.undescribed, "topic")}.`),
      list.total
        ? table("Topics", list.topics, (topic) => topic.name, COLUMNS, list.outliers)
        : empty(
            q ? "No topic matches" : "No topics",
            h("p", {}, "The list has the topics that you may describe."),
          ),
      pager(list.total),
      terminalHint(list.command),
    ]),
  ];
}
