// The page shows the links to other clusters, and the age of each mirrored topic.

/** @import {Answer, Integer} from "../lib/api.js" */
/** @import {Column} from "../lib/table.js" */
import { h } from "../lib/dom.js";
import { byteRate, count, counted, duration, moment, UNKNOWN, words } from "../lib/format.js";
import {
  badge,
  definitions,
  empty,
  heading,
  link,
  loaded,
  notice,
  prose,
  section,
  terminalHint,
  topicLink,
  twoLines,
} from "../lib/parts.js";
import { poll } from "../lib/poll.js";
import { pager, paging, table } from "../lib/table.js";

/**
 * @typedef {{cause: string, detail: string}} Trouble
 * @typedef {{link: {name: string, from: string[], topics: string[], groups: string[],
 *   rate: Integer}, facts: {trouble: Trouble, groups_copied: number, groups_own: number,
 *   groups_waiting: string[], notes: {subject: string, trouble: Trouble}[]},
 *   remedy?: string}} Link
 * @typedef {{row: {name: string, link: string, state: string, step: string, deleted: boolean,
 *   gap_offsets: Integer, left_out: string[]}, partition_count: number, lag?: Integer,
 *   complete_ms: number, age_ms?: number, trouble: Trouble, beyond_fork: Integer,
 *   remedy?: string}} Mirrored
 * @typedef {{links: Link[], topics: Mirrored[], total: number, command: string}} Mirrors
 */

const BEHIND_MS = 60_000; // Health warns from the same age on.

/** @param {Trouble} trouble */
function troubleText({ cause, detail }) {
  return [cause !== "none" && words(cause), detail].filter(Boolean).join(": ");
}

/** @param {Mirrored} topic */
function stateBadge({ row: { state, step, deleted } }) {
  if (deleted) return badge("plain", "deleted");
  if (step !== "none") return badge("info", `${state}: ${step}`);
  return badge(state === "stopped" ? "bad" : "good", state);
}

/** @param {Mirrored} topic */
function copyAge({ age_ms, complete_ms }) {
  if (age_ms == null) return UNKNOWN;
  return twoLines(
    age_ms > BEHIND_MS ? badge("warn", duration(age_ms)) : duration(age_ms),
    `complete up to ${moment(complete_ms)}`,
  );
}

/** @param {Mirrored} topic */
function remarks({ row, trouble, remedy, beyond_fork }) {
  const texts = [
    trouble.cause !== "none" && troubleText(trouble),
    remedy,
    Number(row.gap_offsets) > 0 &&
      `The source deleted ${counted(row.gap_offsets, "offset")} before they were copied`,
    Number(beyond_fork) > 0 && `The source has ${counted(beyond_fork, "offset")} beyond the fork`,
    ...row.left_out.map((setting) => `Left out: ${setting}`),
  ];
  return texts.some(Boolean) ? texts.map((text) => text && h("div", {}, prose(text))) : UNKNOWN;
}

/** @param {Link} status */
function linkSection({ link: { name, from, topics, groups, rate }, facts, remedy }) {
  return section(`Link ${name}`, [
    facts.trouble.cause !== "none" && notice("bad", troubleText(facts.trouble)),
    remedy && notice("plain", remedy),
    h(
      "dl.card.padded.pairs",
      {},
      definitions({
        Source: from.join(", "),
        Topics: topics.join(", "),
        Groups:
          groups.length > 0 &&
          `${groups.join(", ")}: ${count(facts.groups_copied)} copied, ` +
            `${count(facts.groups_own)} own`,
        "Waiting groups": facts.groups_waiting.length > 0 && facts.groups_waiting.join(", "),
        "Rate limit": Number(rate) > 0 && byteRate(rate),
        Notes:
          facts.notes.length > 0 &&
          h(
            "details",
            {},
            h("summary", {}, counted(facts.notes.length, "note")),
            facts.notes.map((note) =>
              h("div", {}, prose(`${note.subject}: ${troubleText(note.trouble)}`)),
            ),
          ),
      }),
    ),
  ]);
}

/** @param {Mirrored[]} topics */
function mirrorTable(topics) {
  /** @type {Column<Mirrored>[]} */
  const columns = [
    ["Topic", ({ row }) => (row.deleted ? row.name : topicLink(row.name)), undefined, "name"],
    ["Link", ({ row }) => row.link || UNKNOWN, undefined, "link"],
    ["State", stateBadge, undefined, "state"],
    ["Partitions", (topic) => count(topic.partition_count), "number"],
    ["Lag", (topic) => count(topic.lag), "number", "lag"],
    ["Age of the copy", copyAge, "number", "age_ms"],
    ["Remarks", remarks],
  ];
  return table("Mirrored topics", topics, ({ row }) => row.name, columns);
}

/**
 * Says on a topic's page that the topic is a mirror. Any other topic gets nothing.
 * @param {string} name
 */
export function mirrorNotice(name) {
  // No link copies the default topic, and the route refuses its name.
  if (name === "0") return null;
  /** @type {Answer<Mirrors>} */
  const { data } = poll("mirrors", { topic: name });
  const topic = data?.topics[0];
  if (!topic?.row.link || topic.row.deleted) return null;
  return h(
    "div.row",
    {},
    link("mirrors", {}, `Mirror of link ${topic.row.link}`),
    stateBadge(topic),
    topic.age_ms != null && h("span.muted", {}, `The copy is ${duration(topic.age_ms)} old`),
    topic.trouble.cause !== "none" && prose(troubleText(topic.trouble)),
  );
}

export function mirrorsPage() {
  return [
    heading("Mirrors"),
    loaded(poll("mirrors", paging()), (/** @type {Mirrors} */ list) => [
      list.links.map(linkSection),
      list.total
        ? section("Topics", [mirrorTable(list.topics), pager(list.total)])
        : empty(
            "No topic is mirrored",
            h("p", {}, "lnc mirror create copies topics from Kafka or another LANCE."),
          ),
      terminalHint(list.command),
    ]),
  ];
}
