// The functions define the changes of topics in docs/api/changes.md: their fields and their
// requests. The node validates all input, so its messages are the same as in a terminal.

/** @import {Integer} from "./api.js" */
/** @import {Change} from "./change_dialog.js" */
/** @import {Values} from "./parts.js" */
/** @import {Topic} from "../pages/topics.js" */
import { checkbox, choice, field, loaded, textArea } from "./parts.js";
import { poll } from "./poll.js";
import { may } from "./rights.js";
import { href } from "./route.js";

/** @type {Record<string, number>} */
const AGE_UNITS = { d: 86_400, h: 3600, m: 60, s: 1 };
/** @type {Record<string, number>} */
const SIZE_UNITS = { GiB: 2 ** 30, MiB: 2 ** 20, KiB: 2 ** 10, "": 1 };

/**
 * Writes a limit in the largest unit that needs no rounding.
 * @param {Integer | null | undefined} value
 * @param {Record<string, number>} units
 */
function exactly(value, units) {
  if (typeof value !== "number" || !value) return String(value ?? "");
  const unit = Object.keys(units).find((each) => value % units[each] === 0) ?? "";
  return `${value / units[unit]}${unit}`;
}

/** @param {Topic} topic @returns {Values} */
function valuesOf(topic) {
  return {
    partitions: String(topic.partitions ?? ""),
    replicas: String(topic.replicas ?? ""),
    max_age: exactly(topic.max_age_secs, AGE_UNITS),
    max_bytes: exactly(topic.max_bytes, SIZE_UNITS),
    compact: topic.compact == null ? "" : topic.compact ? "on" : "off",
    mode: topic.mode ?? "",
    durability: topic.durability ?? "",
  };
}

/**
 * @param {Values} now The fields begin with these values.
 * @param {string} blank The word stands for a value that `now` lacks.
 */
function topicFields(now, blank, { resizes = true, configures = true } = {}) {
  const text = (/** @type {string} */ label, /** @type {string} */ name) =>
    field(label, name, { value: now[name], placeholder: now[name] || blank });
  /** @param {string} label @param {string} name @param {Record<string, string>} options */
  const select = (label, name, options) =>
    choice(label, name, Object.entries(now[name] ? options : { "": blank, ...options }), now[name]);
  return [
    resizes && [text("Partitions", "partitions"), text("Replicas", "replicas")],
    configures && [
      text("Maximum age, such as 7d, or 0", "max_age"),
      text("Maximum size, such as 1GiB, or 0", "max_bytes"),
      select("Compaction", "compact", { on: "on", off: "off" }),
      select("Acknowledged by", "mode", { L2: "a majority (L2)", L1: "the leader (L1)" }),
      select("Durability", "durability", { fsync: "fsync", written: "written", memory: "memory" }),
    ],
  ];
}

/**
 * Returns the values that are filled in and differ from those of the topic.
 * @param {Values} values
 * @param {Values} now
 */
function topicBody(values, now = {}) {
  return Object.fromEntries(
    Object.entries(values)
      .filter(([name, value]) => value.trim() && value.trim() !== now[name])
      .map(([name, value]) => [name, name === "compact" ? value === "on" : value.trim()]),
  );
}

/** @returns {Change} */
export function createTopic() {
  return {
    title: "Create a topic",
    verb: "Create",
    path: "topic/create",
    allowed: may("create_topic"),
    fields: () => [field("Name", "name"), topicFields({}, "default")],
    body: (values) => (values.name ? topicBody(values) : null),
  };
}

/** @param {string} name @returns {Change} */
export function editTopic(name) {
  const rights = { resizes: may("resize_topic", name), configures: may("configure_topic", name) };
  /** @type {Values | undefined} */
  let opened; // A later answer must not replace what the user has typed.
  return {
    title: `Edit topic ${name}`,
    verb: "Save",
    path: "topic/set",
    allowed: rights.resizes || rights.configures,
    fields: () =>
      loaded(poll("topic", { name, limit: 0 }, Infinity), ({ topic }) =>
        topicFields((opened ??= valuesOf(topic)), "hidden", rights),
      ),
    body: (values) => {
      const changed = topicBody(values, opened);
      return Object.keys(changed).length ? { ...changed, name } : null;
    },
  };
}

/**
 * @param {string} name
 * @param {{name: string, value?: string, default?: string}} setting
 * @returns {Change}
 */
export function editSetting(name, setting) {
  // The end of tiering deletes the records that are only in the bucket.
  const destructive = setting.name === "remote.storage.enable" && setting.value === "true";
  return {
    title: `Change a setting of ${name}`,
    verb: "Save",
    path: "topic/set",
    allowed: may("configure_topic", name),
    destructive,
    fields: () => [
      field(`${setting.name} (an empty field restores the default)`, "value", {
        value: setting.value,
        placeholder: setting.default,
      }),
      destructive && field("Type the topic's name to confirm", "confirmation"),
    ],
    confirmed: (values) => !destructive || values.confirmation === name,
    body: ({ value }) =>
      value === undefined ? null : { name, settings: { [setting.name]: value.trim() } },
  };
}

/** @param {string} name @param {string[]} groups @returns {Change} */
export function keepFor(name, groups) {
  return {
    title: `Keep the records of ${name} for groups`,
    verb: "Save",
    path: "topic/set",
    allowed: may("configure_topic", name),
    fields: () =>
      field("Retention waits for these groups, separated by commas", "groups", {
        value: groups.join(","),
        placeholder: "none",
      }),
    body: (values) =>
      values.groups === undefined
        ? null
        : { name, settings: { "keep.for.groups": values.groups.trim() } },
  };
}

/** @param {string} name @returns {Change} */
export function deleteTopic(name) {
  return {
    title: `Delete topic ${name}`,
    verb: "Delete",
    path: "topic/delete",
    allowed: may("delete_topic", name),
    destructive: true,
    fields: () => field("Type the topic's name to confirm", "confirmation"),
    body: () => ({ name }),
    confirmed: (values) => values.confirmation === name,
    afterwards: () => location.assign(href("topics")),
  };
}

/** @param {string} topic @returns {Change} */
export function sendRecord(topic) {
  return {
    title: `Send a record to ${topic}`,
    verb: "Send",
    path: "topic/send",
    allowed: may("produce", topic),
    fields: ({ tombstone }) => [
      field("Key", "record_key", { placeholder: "none" }),
      field("Partition", "record_partition", { placeholder: "by key", inputmode: "numeric" }),
      !tombstone && textArea("Value", "value", 5),
      textArea("Headers: one NAME=VALUE in each line", "headers", 2),
      checkbox("Send a tombstone, which has a key and no value", "tombstone"),
    ],
    body: ({ record_key, record_partition, value = "", headers, tombstone }) =>
      headers === undefined
        ? null
        : {
            topic,
            key: record_key || null,
            partition: record_partition.trim() || null,
            headers: headers.split(/\r?\n/).filter(Boolean),
            ...(tombstone ? { tombstone: true } : { value }),
          },
    result: ({ partition, record }) =>
      record == null ? null : { name: topic, partition, from: `record:${record}` },
  };
}
