// The pages of one topic show its partitions, settings, clients and consumer groups.

/** @import {Answer, Integer} from "../lib/api.js" */
/** @import {Child} from "../lib/dom.js" */
/** @import {Samples, Steps} from "../lib/history.js" */
/** @import {Params} from "../lib/route.js" */
/** @import {Column} from "../lib/table.js" */
/** @import {Topic} from "./topics.js" */
import { changeButton } from "../lib/change_dialog.js";
import { h } from "../lib/dom.js";
import { byteRate, bytes, count, moment, rate, sentence, UNKNOWN, words } from "../lib/format.js";
import { pollHistory, rangeSwitch, timesOf } from "../lib/history.js";
import {
  badge,
  definitions,
  figures,
  groupLink,
  heading,
  link,
  listed,
  loaded,
  notice,
  section,
  terminalHint,
} from "../lib/parts.js";
import { plot } from "../lib/plot.js";
import { poll } from "../lib/poll.js";
import { may } from "../lib/rights.js";
import { href, route } from "../lib/route.js";
import { pager, paging, table } from "../lib/table.js";
import { deleteTopic, editSetting, editTopic, keepFor, sendRecord } from "../lib/topic_changes.js";
import { clientList } from "./clients.js";
import { groupList } from "./groups.js";
import { mirrorNotice } from "./mirrors.js";

/**
 * @typedef {{partition: number, state: string, leader?: number, replicas?: number[],
 *   in_sync?: number[], first_record?: Integer, end_record?: Integer, records?: Integer,
 *   bytes?: Integer, records_per_s?: number, bytes_per_s?: number, local_bytes?: Integer,
 *   remote_bytes?: Integer}} Partition
 * @typedef {{topic: Topic, retention: string, total: number, command: string,
 *   partitions: Partition[], settings: {name: string, value?: string, default?: string,
 *   set: boolean, no_effect?: string}[], outliers: Record<string, number>,
 *   keep_for?: string[]}} TopicDetails
 */

const TABS = {
  topic: "Overview",
  records: "Records",
  "topic/clients": "Clients",
  "topic/groups": "Groups",
  "topic/settings": "Settings",
};

/**
 * Puts the topic's heading and tabs above a page.
 * @param {string} name
 * @param {Child} body
 */
export function topicFrame(name, body) {
  return [
    h(
      "div.stack",
      {},
      heading(
        [h("span.muted", {}, "Topic "), h("bdi", {}, name)],
        changeButton("Send record…", sendRecord(name)),
        changeButton("Edit topic…", editTopic(name)),
        changeButton("Delete topic…", deleteTopic(name), "danger"),
      ),
      h(
        "nav.tabs",
        { "aria-label": "Topic" },
        Object.entries(TABS).map(
          ([page, label]) =>
            (page !== "records" || page === route().page || may("consume", name)) &&
            h(
              "a",
              { href: href(page, { name }), "aria-current": page === route().page && "page" },
              label,
            ),
        ),
      ),
    ),
    body,
  ];
}

/** @param {string} name */
function ratePlots(name) {
  /** @type {Answer<Steps & {records_per_s: Samples, bytes_per_s: Samples}>} */
  const answer = pollHistory("history/topic", { name });
  return loaded(answer, (past) => {
    const times = timesOf(past, past.records_per_s);
    return h(
      "div.halves",
      {},
      plot({
        title: "Records",
        times,
        format: rate,
        series: [{ label: "written", values: past.records_per_s }],
      }),
      plot({
        title: "Bytes",
        times,
        format: byteRate,
        series: [{ label: "written", values: past.bytes_per_s }],
      }),
    );
  });
}

/** @param {Partition} partition */
function replicaBadges({ replicas, in_sync }) {
  return h(
    "div.row",
    {},
    replicas?.map((node) =>
      in_sync?.includes(node) === false
        ? badge("warn", `node ${node} not in sync`)
        : badge("plain", node),
    ),
  );
}

/** @param {string} name @param {Partition[]} partitions @param {Record<string, number>} outliers */
function partitionTable(name, partitions, outliers) {
  const clustered = partitions.some((each) => each.replicas);
  const copied = partitions.some((each) => each.remote_bytes != null);
  const title = (/** @type {Partition} */ { partition }) =>
    may("consume", name)
      ? link("records", { name, partition }, `${name}/${partition}`)
      : `${name}/${partition}`;
  /** @type {(Column<Partition> | false)[]} */
  const columns = [
    ["Partition", title, undefined, "partition"],
    [
      "State",
      ({ state }) => badge(state === "open" ? "good" : "bad", words(state)),
      undefined,
      "state",
    ],
    clustered && [
      "Leader",
      ({ leader }) => (leader == null ? badge("bad", "none") : `node ${leader}`),
      undefined,
      "leader",
    ],
    clustered && ["Replicas", replicaBadges],
    ["Start offset", (each) => each.first_record ?? UNKNOWN, "number", "first_record"],
    ["End offset", (each) => each.end_record ?? UNKNOWN, "number", "end_record"],
    ["Records", (each) => count(each.records), "number", "records"],
    ["Size", (each) => bytes(each.bytes), "number", "bytes"],
    copied && ["Local", (each) => bytes(each.local_bytes), "number", "local_bytes"],
    copied && ["Remote", (each) => bytes(each.remote_bytes), "number", "remote_bytes"],
    ["Records in", (each) => rate(each.records_per_s), "number", "records_per_s"],
    ["Bytes in", (each) => byteRate(each.bytes_per_s), "number", "bytes_per_s"],
  ];
  return table("Partitions", partitions, (each) => each.partition, columns, outliers);
}

/** @param {Params} params */
export function topicPage({ name = "" }) {
  /** @type {Answer<TopicDetails>} */
  const answer = poll("topic", { name, ...paging() });
  return topicFrame(
    name,
    loaded(answer, ({ topic, partitions, total, command, outliers }) => [
      Boolean(topic.unavailable) &&
        notice("bad", `No leader answers for ${topic.unavailable} of ${total} partitions.`),
      mirrorNotice(name),
      figures({
        Records: count(topic.records),
        Size: bytes(topic.bytes),
        "Local part": topic.local_bytes != null && bytes(topic.local_bytes),
        "Remote part": topic.remote_bytes != null && bytes(topic.remote_bytes),
        Partitions: count(topic.partitions),
        Replicas: count(topic.replicas),
        Keeps: topic.keeps ?? UNKNOWN,
      }),
      section("Activity", ratePlots(name), rangeSwitch()),
      section("Partitions", [partitionTable(name, partitions, outliers), pager(total)]),
      terminalHint(command),
    ]),
  );
}

/** @param {Params} params */
export function topicSettingsPage({ name = "" }) {
  /** @type {Answer<TopicDetails>} */
  const answer = poll("topic", { name, limit: 1 });
  return topicFrame(
    name,
    loaded(answer, ({ topic, retention, settings, keep_for: kept }) => [
      h(
        "dl.card.padded.pairs",
        {},
        definitions({
          Retention: sentence(retention),
          "Kept for":
            settings.length > 0 &&
            h(
              "div.row",
              {},
              h("span", {}, kept?.length ? listed(kept.map(groupLink)) : "no consumer group"),
              changeButton("Keep for groups…", keepFor(name, kept ?? []), "slim"),
            ),
          Mode: `${topic.mode}: ${topic.mode === "L1" ? "the leader" : "a majority of the replicas"} acknowledges`,
          Durability: topic.durability,
          Created: moment(topic.created_ms),
        }),
      ),
      table(
        "Settings",
        [...settings].sort((one, other) => Number(other.set) - Number(one.set)),
        (setting) => setting.name,
        [
          ["Setting", (setting) => h("code", {}, setting.name), undefined, ({ name: by }) => by],
          [
            "Value",
            (setting) => h("div.row", {}, setting.value, setting.set && badge("info", "set")),
          ],
          ["Default", (setting) => h("span.muted", {}, setting.default)],
          [
            "Effect",
            (setting) => h("span.muted", {}, setting.no_effect && `None: ${setting.no_effect}`),
          ],
          ["Action", (setting) => changeButton("Change…", editSetting(name, setting)), "action"],
        ],
      ),
    ]),
  );
}

/** @param {Params} params */
export function topicClientsPage({ name = "" }) {
  return topicFrame(
    name,
    clientList({ topic: name, sort: route().params.sort ?? "writes" }, "No client writes or reads this topic"),
  );
}

/** @param {Params} params */
export function topicGroupsPage({ name = "" }) {
  return topicFrame(name, groupList({ topic: name }, "No consumer group reads this topic"));
}
