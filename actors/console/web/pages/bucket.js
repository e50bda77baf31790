// The section shows how each node stands with the bucket of tiered storage.

/** @import {Answer, Integer} from "../lib/api.js" */
/** @import {Column} from "../lib/table.js" */
import { h } from "../lib/dom.js";
import { age, bytes, counted, UNKNOWN, words } from "../lib/format.js";
import { badge, definitions, section, terminalHint, twoLines } from "../lib/parts.js";
import { poll } from "../lib/poll.js";
import { may } from "../lib/rights.js";
import { table } from "../lib/table.js";

/**
 * @typedef {{standing: string, url: string, endpoint: string, owner: string, history: Integer,
 *   answer_age_ms?: number, failure?: {answer: string, age_ms: number, lasts_ms?: number},
 *   remote_bytes: Integer, backlog_bytes: Integer, oldest_waiting?: {age_ms: number},
 *   state_age_ms?: number, cache_bytes: Integer, kept_folders: Integer, missing_objects?: number,
 *   unlisted_replicas?: number, listing_age_ms?: number}} BucketReport
 * @typedef {{node: number, report?: BucketReport, error?: string}} BucketNode
 */

/** @param {BucketNode} node */
function standing({ report }) {
  if (!report) return badge("plain", "no answer");
  return badge(report.standing === "owner" ? "good" : "warn", words(report.standing));
}

/** @param {BucketNode} node */
function lastAnswer({ report, error }) {
  if (!report) return error;
  const { failure, answer_age_ms } = report;
  if (failure?.lasts_ms != null) return twoLines(badge("warn", "fails"), failure.answer);
  return answer_age_ms == null ? UNKNOWN : `${age(answer_age_ms)} ago`;
}

/** @param {BucketNode} node */
function backlog({ report }) {
  const oldest = report?.oldest_waiting;
  return twoLines(bytes(report?.backlog_bytes), oldest && `for ${age(oldest.age_ms)}`);
}

/** @param {BucketNode} node */
function listing({ report }) {
  if (report?.missing_objects) {
    return badge("warn", `${counted(report.missing_objects, "object")} missing`);
  }
  if (report?.unlisted_replicas) return `${counted(report.unlisted_replicas, "replica")} pending`;
  return report?.listing_age_ms == null ? UNKNOWN : `${age(report.listing_age_ms)} ago`;
}

/** A cluster without a bucket gets no section. */
export function bucketSection() {
  if (!may("describe_cluster")) return null;
  /** @type {Answer<{nodes: BucketNode[], command: string}>} */
  const { data } = poll("remote");
  const reports = data?.nodes.flatMap(({ report }) => (report?.url ? [report] : [])) ?? [];
  const first = reports.find((each) => each.standing === "owner") ?? reports[0];
  if (!data || !first) return null;
  const endpoints = new Set(reports.map((each) => each.endpoint));
  const kept = Math.max(...reports.map((each) => Number(each.kept_folders)));
  /** @type {Column<BucketNode>[]} */
  const columns = [
    ["Node", ({ node }) => `Node ${node}`],
    ["Standing", standing],
    ["Last answer", lastAnswer],
    ["Listed", listing],
    ["Remote parts", ({ report }) => bytes(report?.remote_bytes), "number"],
    ["Backlog", backlog, "number"],
    ["Cache", ({ report }) => bytes(report?.cache_bytes), "number"],
    ["Age of the stored state", ({ report }) => age(report?.state_age_ms), "number"],
  ];
  return section("Bucket", [
    h(
      "dl.card.padded.pairs",
      {},
      definitions({
        Bucket: first.url,
        Store: first.endpoint !== "" && [...endpoints].join(", "),
        Owner: first.owner || UNKNOWN,
        Kept: kept > 0 && `${counted(kept, "folder")} of an earlier cluster`,
      }),
    ),
    table("Nodes and the bucket", data.nodes, ({ node }) => node, columns),
    terminalHint(data.command),
  ]);
}
