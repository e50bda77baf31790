// The page of one consumer group shows what holds it up, its lag, members and rebalances.

/** @import {Answer, Integer} from "../lib/api.js" */
/** @import {Samples, Steps} from "../lib/history.js" */
/** @import {Problem} from "../lib/problem.js" */
/** @import {Params} from "../lib/route.js" */
/** @import {Column} from "../lib/table.js" */
/** @import {GroupEvent} from "./group_events.js" */
/** @import {Gap} from "./group_gaps.js" */
/** @import {GroupSummary} from "./groups.js" */
import { changeButton } from "../lib/change_dialog.js";
import { moveOffsets } from "../lib/changes.js";
import { h } from "../lib/dom.js";
import { bytes, count, duration, moment, rounded, seconds, UNKNOWN, words } from "../lib/format.js";
import { pollHistory, rangeSwitch, timesOf } from "../lib/history.js";
import {
  badge,
  clientLink,
  empty,
  figures,
  heading,
  link,
  listed,
  loaded,
  section,
  topicLink,
  twoLines,
  warnings,
} from "../lib/parts.js";
import { plot } from "../lib/plot.js";
import { poll } from "../lib/poll.js";
import { problemCard, since } from "../lib/problem.js";
import { pager, paging, table } from "../lib/table.js";
import { eventSection } from "./group_events.js";
import { gapSection } from "./group_gaps.js";
import { statusBadge } from "./groups.js";
import { isSuspect, nameOf, stuckCard } from "./stuck_card.js";

/**
 * @typedef {{topic: string, partition: number}} Partition
 * @typedef {{name: string, client_id: string, host: string, static: boolean,
 *   assignment: {topic: string, partitions: number[]}[]}} Member
 * @typedef {Partition & {member: string, committed: boolean, next_record: Integer | null,
 *   lag_records: Integer | null, lag_bytes: Integer | null, lag_seconds: number | null}} Progress
 * @typedef {Partition & {record: Integer, since_ms: number, member: string, client_id: string,
 *   host: string, departures: number, suspect?: boolean}} Stuck
 * @typedef {{id: string, state: string, since_ms: number, timeout_ms: number, partitions: string[],
 *   holds_offsets: boolean}} Transaction
 * @typedef {GroupSummary & {coordinator: number | null, generation: number, rebalancing: boolean,
 *   assignor: string, members: Member[], total_partitions: number, partitions: Progress[],
 *   stuck: Stuck[], rebalances: {time_ms: number, generation: number, text: string}[],
 *   transactions: Transaction[], problems: Problem[], notices: string[], gaps?: Gap[],
 *   events?: GroupEvent[], outliers: Record<string, number>}} Group
 */

/** @param {string} name */
function lagPlots(name) {
  /** @type {Answer<Steps & {lag_records: Samples, lag_seconds: Samples}>} */
  const answer = pollHistory("history/group", { name });
  return loaded(answer, (past) => {
    const times = timesOf(past, past.lag_records);
    return h(
      "div.halves",
      {},
      plot({
        title: "Records",
        times,
        format: rounded,
        series: [{ label: "not committed", values: past.lag_records }],
      }),
      plot({
        title: "Time",
        times,
        format: seconds,
        series: [{ label: "age of the oldest", values: past.lag_seconds }],
      }),
    );
  });
}

/** @param {Transaction[]} transactions */
function transactionTable(transactions) {
  return table("Transactions", transactions, (each) => each.id, [
    ["Transaction", (each) => twoLines(h("strong", {}, each.id), words(each.state))],
    [
      "Open",
      (each) => twoLines(since(each.since_ms, Date.now()), `timeout ${duration(each.timeout_ms)}`),
    ],
    [
      "Holds",
      (each) =>
        listed([...each.partitions, ...(each.holds_offsets ? ["the group's offsets"] : [])]),
    ],
  ]);
}

/** @param {Group} group */
function partitionTable({ name, partitions, outliers }) {
  /** @type {Column<Progress>[]} */
  const columns = [
    [
      "Partition",
      (each) => link("topic", { name: each.topic }, nameOf(each)),
      undefined,
      "partition",
    ],
    ["Member", (each) => each.member || UNKNOWN, undefined, "member"],
    [
      "Next record",
      ({ topic, partition, next_record: next, committed }) =>
        twoLines(
          next === null
            ? UNKNOWN
            : link("records", { name: topic, partition, from: `record:${next}` }, `record:${next}`),
          !committed && "no commit",
        ),
      "number",
    ],
    ["Lag in records", (each) => count(each.lag_records), "number", "lag_records"],
    ["Lag in bytes", (each) => bytes(each.lag_bytes), "number", "lag_bytes"],
    ["Lag in time", (each) => seconds(each.lag_seconds), "number", "lag_seconds"],
    [
      "Action",
      (each) => changeButton("Move…", moveOffsets(name, [each.topic], each.partition)),
      "action",
    ],
  ];
  return table("Partitions", partitions, nameOf, columns, outliers);
}

/**
 * Writes consecutive numbers as ranges, such as "0–3, 7".
 * @param {number[]} numbers
 */
function ranges(numbers) {
  const all = new Set(numbers);
  return numbers
    .filter((first) => !all.has(first - 1))
    .sort((one, other) => one - other)
    .map((first) => {
      let last = first;
      while (all.has(last + 1)) last++;
      return last > first ? `${first}–${last}` : first;
    })
    .join(", ");
}

/** @param {Member[]} members */
function memberTable(members) {
  return table("Members", members, (member) => member.name, [
    [
      "Member",
      (member) => [member.name, " ", member.static && badge("plain", "static")],
      undefined,
      (member) => member.name,
    ],
    [
      "Client",
      (member) => twoLines(member.client_id ? clientLink(member.client_id) : UNKNOWN, member.host),
      undefined,
      (member) => member.client_id,
    ],
    [
      "Assignment",
      (member) =>
        member.assignment.length
          ? member.assignment.map((each) =>
              h("div", {}, topicLink(each.topic), ` ${ranges(each.partitions)}`),
            )
          : "none",
      undefined,
      (member) => -member.assignment.reduce((sum, each) => sum + each.partitions.length, 0),
    ],
  ]);
}

/** @param {Group} group @param {Params} params */
function details(group, params) {
  const { members, rebalances, transactions } = group;
  // Records of LWP v1 clients may have no number, and can then be neither opened nor skipped.
  const stuck = group.stuck.filter((each) => each.record != null);
  const suspected = stuck.some(isSuspect);
  const card = stuck.length > 0 && stuckCard({ ...group, stuck }, params.stuck);
  return [
    warnings(group.notices),
    figures({
      "Lag in records": count(group.lag_records),
      "Lag in time": seconds(group.lag_seconds),
      Members: count(members.length),
      Protocol: Boolean(group.protocol) && [
        group.protocol,
        group.assignor && h("small", {}, group.assignor),
      ],
      Coordinator: group.coordinator != null && `node ${group.coordinator}`,
      "Last rebalance": moment(rebalances[0]?.time_ms),
    }),
    suspected && card,
    group.problems
      .filter((problem) => !suspected || problem.kind !== "group_stuck")
      .map((problem) => problemCard(problem, Date.now())),
    !suspected && card,
    transactions.length > 0 &&
      section("Transactions that hold it up", transactionTable(transactions)),
    section("Lag", lagPlots(group.name), rangeSwitch()),
    section("Partitions", [
      group.total_partitions ? partitionTable(group) : empty("No partitions"),
      pager(group.total_partitions),
    ]),
    gapSection(group),
    eventSection(group),
    section("Members", members.length ? memberTable(members) : empty("No members")),
    section(
      "Rebalances",
      rebalances.length
        ? table("Rebalances", rebalances, (each) => each.generation, [
            ["Time", (each) => h("time", {}, moment(each.time_ms)), "narrow"],
            ["Cause", (each) => each.text],
            ["Generation", (each) => each.generation, "number"],
          ])
        : empty("The coordinator has made no rebalance"),
    ),
  ];
}

/** @param {Params} params */
export function groupPage(params) {
  const { name = "" } = params;
  /** @type {Answer<Group>} */
  const answer = poll("group", { name, ...paging() });
  const group = answer.data;
  return [
    heading(
      [
        h("span.muted", {}, "Group "),
        h("bdi", {}, name),
        group && statusBadge(group),
        group?.rebalancing && badge("warn", "rebalancing"),
      ],
      group && changeButton("Move offsets…", moveOffsets(name, group.topics)),
    ),
    loaded(answer, (data) => details(data, params)),
  ];
}
