// The functions define the changes of groups, nodes and problems in docs/api/changes.md: their
// fields and their requests. The node validates all input, so its messages are those of a terminal.

/** @import {Integer} from "./api.js" */
/** @import {Change} from "./change_dialog.js" */
/** @import {Values} from "./parts.js" */
import { checkbox, choice, field } from "./parts.js";
import { may } from "./rights.js";

/**
 * Describes the field that a kind of place needs.
 * @param {string | undefined} kind
 * @param {string} [value]
 */
export function placeField(kind, value) {
  if (kind === "record")
    return field("Record offset", "record", { value, inputmode: "numeric", required: true });
  return (
    kind === "time" &&
    field("Local time", "time", { value, type: "datetime-local", step: 1, required: true })
  );
}

/**
 * Returns a place in a topic as `lnc` writes it, or "" if input is missing.
 * @param {string} kind
 * @param {Values} values
 */
export function placeOf(kind, { record, time }) {
  if (kind === "record") return record ? `record:${record.trim().replace(/^record:/, "")}` : "";
  if (kind !== "time") return kind;
  return Number.isNaN(Date.parse(time))
    ? ""
    : `@${new Date(time).toISOString().replace(".000", "")}`;
}

/** @param {string} group @param {string[]} topics @param {number} [partition] @returns {Change} */
export function moveOffsets(group, topics, partition) {
  return {
    title: `Move offsets of ${group}`,
    verb: "Move",
    path: "group/reset",
    allowed: may("move_offsets", group),
    destructive: true,
    fields: ({ to }) => [
      topics.length
        ? choice(
            "Topic",
            "topic",
            topics.map((name) => [name, name]),
          )
        : field("Topic", "topic"),
      field("Partitions, such as 0, 3", "partitions", { value: partition, placeholder: "all" }),
      choice("Move", "to", [
        ["", "choose…"],
        ["earliest", "to the start"],
        ["latest", "to the end"],
        ["record", "to an offset"],
        ["time", "to a time"],
        ["shift", "by a number of records"],
      ]),
      placeField(to),
      to === "shift" && field("Records; negative goes back", "shift"),
    ],
    body: (values) => {
      const target =
        values.to === "shift"
          ? { shift: values.shift?.trim() }
          : { to: placeOf(values.to, values) };
      if (!target.shift && !target.to) return null;
      const partitions = values.partitions.match(/[^\s,]+/g)?.map(Number);
      return { group, topic: values.topic, partitions, ...target };
    },
  };
}

/**
 * @param {string} group
 * @param {{topic: string, partition: number, record: Integer}} stuck
 * @param {boolean} copies
 * @returns {Change}
 */
export function skipRecord(group, { topic, partition, record }, copies) {
  const verb = copies ? "Copy and skip" : "Skip";
  const suggested = `${topic}-skipped`;
  return {
    title: `${verb} record ${record} of ${topic}/${partition}`,
    verb,
    path: "group/skip",
    allowed: may("move_offsets", group) && may("consume", topic),
    destructive: true,
    fields: () => [
      copies && field("Copy to topic", "copy_to", { value: suggested }),
      checkbox("First remove running members that are in the way", "kick"),
    ],
    body: ({ copy_to = suggested, kick }) =>
      copy_to.trim()
        ? {
            group,
            topic,
            partition,
            record,
            kick: Boolean(kick),
            ...(copies && { copy_to: copy_to.trim() }),
          }
        : null,
  };
}

/** @param {number} node @param {boolean} undo @returns {Change} */
export function drainNode(node, undo) {
  const verb = undo ? "Stop draining" : "Drain";
  return {
    title: `${verb} node ${node}`,
    verb,
    path: "node/drain",
    allowed: may("alter_cluster"),
    body: () => ({ node, undo }),
  };
}

/** @param {string} problem @param {boolean} withdraws @returns {Change} */
export function acknowledge(problem, withdraws) {
  const hour = "3600";
  return {
    title: withdraws ? "Withdraw the acknowledgement" : "Acknowledge the problem",
    verb: withdraws ? "Withdraw" : "Acknowledge",
    path: "problems/acknowledge",
    allowed: may("alter_cluster"),
    fields: () =>
      !withdraws && [
        choice("For", "seconds", [
          [hour, "1 hour"],
          ["14400", "4 hours"],
          ["86400", "1 day"],
          ["604800", "7 days"],
          ["2592000", "30 days"],
        ]),
        field("Note for others", "note"),
      ],
    body: ({ seconds = hour, note }) =>
      withdraws
        ? { problem, seconds: 0 }
        : { problem, seconds: Number(seconds), note: note?.trim() || null },
  };
}
