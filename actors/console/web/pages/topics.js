// The page lists the topics.

/** @import {Integer} from "../lib/api.js" */
/** @import {Params} from "../lib/route.js" */
import { changeButton } from "../lib/change_dialog.js";
import { createTopic } from "../lib/changes.js";
import { h } from "../lib/dom.js";
import { byteRate, bytes, count, rate, UNKNOWN } from "../lib/format.js";
import {
  badge,
  empty,
  heading,
  link,
  loaded,
  terminalHint,
  topicLink,
  twoLines,
} from "../lib/parts.js";
import { poll } from "../lib/poll.js";
import { filter, pager, paging, table } from "../lib/table.js";

/**
 * @typedef {{name: string, created_ms: number, partitions?: number, replicas?: number,
 *   mode?: string, durability?: string, keeps?: string, records?: Integer, bytes?: Integer,
 *   records_per_s?: number, bytes_per_s?: number, unavailable?: number, problem?: string}} Topic
 * @typedef {{total: number, command: string, topics: Topic[]}} Topics
 */

const REFRESH_MS = 10_000; // Rates change only with each sample of the history.

/** @param {Params} params */
export function topicsPage({ q }) {
  return [
    heading(
      "Topics",
      filter("Filter topics"),
      changeButton("Create topic…", createTopic(), "primary"),
    ),
    loaded(poll("topics", { q, ...paging() }, REFRESH_MS), (/** @type {Topics} */ list) => [
      list.total
        ? table("Topics", list.topics, (topic) => topic.name, [
            [
              "Topic",
              (topic) =>
                twoLines(
                  h(
                    "div.row",
                    {},
                    topicLink(topic.name),
                    Boolean(topic.unavailable) && badge("bad", `${topic.unavailable} unavailable`),
                  ),
                  topic.problem,
                ),
            ],
            ["Keeps", (topic) => topic.keeps ?? UNKNOWN],
            ["Partitions", (topic) => count(topic.partitions), "number"],
            ["Replicas", (topic) => count(topic.replicas), "number"],
            ["Records", (topic) => count(topic.records), "number"],
            ["Size", (topic) => bytes(topic.bytes), "number"],
            ["Records in", (topic) => rate(topic.records_per_s), "number"],
            ["Bytes in", (topic) => byteRate(topic.bytes_per_s), "number"],
            ["Action", ({ name }) => link("records", { name }, "Read"), "action"],
          ])
        : empty(
            q ? "No topic matches" : "No topics",
            h("p", {}, "The list has the topics that you may describe."),
          ),
      pager(list.total),
      terminalHint(list.command),
    ]),
  ];
}
