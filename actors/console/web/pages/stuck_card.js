// The card shows the record on which a group is stuck, beside the buttons that skip it.

/** @import {Group, Partition, Stuck} from "./group.js" */
import { changeButton } from "../lib/change_dialog.js";
import { skipRecord } from "../lib/changes.js";
import { h } from "../lib/dom.js";
import { counted } from "../lib/format.js";
import { clientLink, definitions, loaded, notice, segments } from "../lib/parts.js";
import { since } from "../lib/problem.js";
import { fetchRecord, positionOf, recordView } from "../lib/record_view.js";
import { setParams } from "../lib/route.js";

export const nameOf = (/** @type {Partition} */ each) => `${each.topic}/${each.partition}`;

/** Consumers keep failing on a suspect record, while the group commits in other partitions. */
export const isSuspect = (/** @type {Stuck} */ stuck) => Boolean(stuck.suspect);

/**
 * Says what the group's protocol allows.
 * @param {Group} group
 */
function allowance({ members, protocol }) {
  if (!members.length) return "The group has no members now, so its offset can be moved.";
  const rule =
    protocol === "classic"
      ? "Kafka's classic protocol lets offsets change only while a group has no members."
      : "Its protocol lets an offset change only while no member reads the partition.";
  return `The group is running. ${rule} Stop the consumers, or let the skip remove them first.`;
}

/** @param {Stuck} stuck */
function stuckRecord({ topic, partition, record }) {
  return loaded(
    fetchRecord(topic, partition, `record:${record}`),
    ({ records: [found], unavailable }) =>
      found
        ? [h("h3", {}, positionOf(found)), recordView(topic, found)]
        : notice(
            "plain",
            unavailable[0]?.reason ?? "No committed record is at this offset or after it.",
          ),
  );
}

/** @param {Group} group @param {string} [chosen] */
export function stuckCard(group, chosen) {
  const stuck =
    group.stuck.find((each) => nameOf(each) === chosen) ??
    group.stuck.find(isSuspect) ??
    group.stuck[0];
  const names = Object.fromEntries(group.stuck.map((each) => [nameOf(each), nameOf(each)]));
  const [tone, verb] = group.status === "stuck" ? ["bad", "Stuck on"] : ["warn", "Stopped before"];
  return h(
    `article.card.problem.${group.advice ? "info" : tone}`,
    {},
    h(
      "div.stack.loose",
      {},
      h("h2", {}, `${verb} record ${stuck.record} of ${nameOf(stuck)}`),
      group.stuck.length > 1 &&
        segments("Partition", names, nameOf(stuck), (name) => setParams({ stuck: name })),
      h(
        "dl.pairs",
        {},
        definitions({
          Waiting: since(stuck.since_ms, Date.now()),
          Client: Boolean(stuck.client_id) && [
            clientLink(stuck.client_id),
            stuck.host && ` at ${stuck.host}`,
          ],
          Member: stuck.member || false,
          Departures:
            stuck.departures > 0 &&
            `at least ${counted(stuck.departures, "member")} left or timed out since then`,
        }),
      ),
      !isSuspect(stuck) &&
        notice("plain", "Nothing shows that this record is the cause. A skip may lose a good one."),
      notice("plain", allowance(group)),
      h(
        "div.row",
        {},
        changeButton(
          "Copy to a topic and skip…",
          skipRecord(group.name, stuck, true),
          isSuspect(stuck) ? "primary" : "",
        ),
        changeButton("Skip…", skipRecord(group.name, stuck, false)),
      ),
    ),
    h("div.stack", {}, stuckRecord(stuck)),
  );
}
