// The functions define the changes of docs/api/changes.md: their fields and their requests. The
// node validates all input, so its messages are the same as in a terminal.

/** @import {Integer} from "./api.js" */
/** @import {Change} from "./change_dialog.js" */
/** @import {Values} from "./parts.js" */
import { h } from "./dom.js";
import { choice, field } from "./parts.js";
import { href } from "./route.js";

/** @param {string} blank The word says what an empty field means. */
function topicFields(blank) {
  return [
    field("Partitions", "partitions", { placeholder: blank, inputmode: "numeric" }),
    field("Replicas", "replicas", { placeholder: blank, inputmode: "numeric" }),
    field("Maximum age, such as 7d", "max_age", { placeholder: blank }),
    field("Maximum size, such as 10GiB", "max_bytes", { placeholder: blank }),
    choice("Compaction", "compact", [
      ["", blank],
      ["on", "on"],
      ["off", "off"],
    ]),
    choice("Acknowledged by", "mode", [
      ["", blank],
      ["L2", "a majority (L2)"],
      ["L1", "the leader (L1)"],
    ]),
    choice("Durability", "durability", [
      ["", blank],
      ["fsync", "fsync"],
      ["written", "written"],
      ["memory", "memory"],
    ]),
  ];
}

/** @param {Values} values */
function topicBody(values) {
  return Object.fromEntries(
    Object.entries(values)
      .filter(([, value]) => value.trim())
      .map(([name, value]) => [name, name === "compact" ? value === "on" : value.trim()]),
  );
}

/** @returns {Change} */
export function createTopic() {
  return {
    title: "Create a topic",
    verb: "Create",
    path: "topic/create",
    fields: () => [field("Name", "name"), topicFields("default")],
    body: (values) => (values.name ? topicBody(values) : null),
  };
}

/** @param {string} name @returns {Change} */
export function editTopic(name) {
  return {
    title: `Edit topic ${name}`,
    verb: "Save",
    path: "topic/set",
    fields: () => topicFields("unchanged"),
    body: (values) => (Object.values(values).some(Boolean) ? { ...topicBody(values), name } : null),
  };
}

/**
 * @param {string} name
 * @param {{name: string, value?: string, default?: string}} setting
 * @returns {Change}
 */
export function editSetting(name, setting) {
  return {
    title: `Change a setting of ${name}`,
    verb: "Save",
    path: "topic/set",
    fields: () =>
      field(`${setting.name} (an empty field restores the default)`, "value", {
        value: setting.value,
        placeholder: setting.default,
      }),
    body: ({ value }) =>
      value === undefined ? null : { name, settings: { [setting.name]: value.trim() } },
  };
}

/** @param {string} name @returns {Change} */
export function deleteTopic(name) {
  return {
    title: `Delete topic ${name}`,
    verb: "Delete",
    path: "topic/delete",
    destructive: true,
    fields: () => field("Type the topic's name to confirm", "confirmation"),
    body: () => ({ name }),
    confirmed: (values) => values.confirmation === name,
    afterwards: () => location.assign(href("topics")),
  };
}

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
    destructive: true,
    fields: () => [
      copies && field("Copy to topic", "copy_to", { value: suggested }),
      h(
        "label.check",
        {},
        h("input", { type: "checkbox", name: "kick" }),
        "First remove running members that are in the way",
      ),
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
  return { title: `${verb} node ${node}`, verb, path: "node/drain", body: () => ({ node, undo }) };
}
