// The view shows one record with its key, headers and value, in a topic or beside a stuck group.

/** @import {Answer, Integer} from "./api.js" */
/** @import {Child} from "./dom.js" */
/** @import {Payload} from "./payload.js" */
/** @import {RecordPage} from "./record_reader.js" */
import { withQuery } from "./api.js";
import { h, redraw } from "./dom.js";
import { downloadLink } from "./download.js";
import { bytes, instant } from "./format.js";
import { definitions, notice, segments } from "./parts.js";
import { asHex, asJson, asLine, asText, visible } from "./payload.js";
import { poll } from "./poll.js";
import { remember } from "./state.js";

/**
 * @typedef {{partition: number, record?: Integer, offset: Integer, time_ms: Integer,
 *   key: Payload | null, value: Payload | null, headers: {name: string, value: Payload | null}[],
 *   header_count: number}} LogRecord
 */

const SHOWN_BYTES = 262_144;
/** @type {Record<string, string>} */
const SCHEMA_FORMATS = { avro: "Avro", protobuf: "Protobuf", json: "JSON Schema" };

/** @param {LogRecord} record */
export function positionOf({ record, offset }) {
  return record === undefined ? `byte:${offset}` : `record:${record}`;
}

/** @param {LogRecord} record */
export const recordKey = (record) => `${record.partition}/${positionOf(record)}`;

/**
 * Fetches one record once.
 * @param {string} topic
 * @param {number} partition
 * @param {string} from
 * @returns {Answer<RecordPage>}
 */
export function fetchRecord(topic, partition, from) {
  return poll("records", { topic, partition, from, limit: 1, value_bytes: SHOWN_BYTES }, Infinity);
}

/**
 * Shows a payload, or a word for one that is absent, empty or hidden.
 * @param {Payload | null} payload
 * @param {string} absent
 * @param {(payload: Payload) => Child} view
 */
export function payloadOr(payload, absent, view) {
  if (payload?.bytes && !payload.hidden) return view(payload);
  const word = payload?.hidden ? `hidden, ${bytes(payload.bytes)}` : "empty";
  return h("em.muted", {}, payload ? word : absent);
}

/** @param {Payload} payload @param {boolean} inHex */
const isCutIn = (payload, inHex) =>
  inHex || payload.json === undefined ? payload.truncated : payload.json_truncated;

/**
 * Names the schema of a key or value, and says why the payload is not decoded.
 * @param {Payload | null} payload
 */
function schemaText(payload) {
  if (!payload?.schema) return false;
  const { id, format = "", error } = payload.schema;
  if (payload.json !== undefined) return `${id} (${SCHEMA_FORMATS[format] ?? format})`;
  return error
    ? `${id}, not decoded: ${visible(error)}`
    : `${id}, if a registry's serializer wrote it. Set registry.url to decode it.`;
}

/**
 * Names the type of a decoded key or value, and the selected types of its unions.
 * @param {Payload | null} payload
 */
function typeText(payload) {
  const { type, branches = {} } = payload?.schema ?? {};
  const lines = Object.entries(branches).map(([pointer, name]) => `${pointer}: ${name}`);
  if (type) lines.unshift(type);
  return lines.length > 0 && lines.map((line) => h("div", {}, h("code", {}, visible(line))));
}

/** @param {string} part @param {Payload | null} payload */
function decodingWarning(part, payload) {
  const warning = payload?.schema?.warning;
  return warning && notice("warn", `The ${part} may be wrong or incomplete: ${visible(warning)}.`);
}

/**
 * Shows the start of a key or value in a list.
 * @param {Payload} payload
 */
export function preview(payload) {
  const { schema, json } = payload;
  const type = Object.values(schema?.branches ?? {})[0] ?? schema?.type;
  return [
    schema && json === undefined && h("em.muted", {}, `schema ${schema.id} `),
    schema?.warning && h("strong", { title: schema.warning }, "Warning "),
    type && h("em.muted", {}, `${visible(type.slice(type.lastIndexOf(".") + 1))} `),
    asLine(payload),
  ];
}

/** @param {Payload} value @param {string} format @param {string | null} json */
function valueText(value, format, json) {
  const text = format === "hex" ? asHex(value) : (format === "json" && json) || asText(value);
  return [
    format === "json" &&
      !json &&
      notice("plain", "The value is not complete JSON, and is shown as text."),
    h(
      `pre.payload.${format}`,
      { key: format, tabindex: 0, role: "group", "aria-label": "Value" },
      text,
    ),
    isCutIn(value, format === "hex") &&
      notice("plain", "Only the start of the value is shown. The download has all of it."),
  ];
}

/**
 * Fetches a record again if the list has cut one of its payloads.
 * @param {string} topic
 * @param {LogRecord} listed
 */
function withLongerPayloads(topic, listed) {
  const isCut = [listed.key, listed.value, ...listed.headers.map((each) => each.value)].some(
    (payload) => payload?.truncated || payload?.json_truncated,
  );
  const longer = isCut && fetchRecord(topic, listed.partition, positionOf(listed)).data?.records[0];
  return longer && recordKey(longer) === recordKey(listed) ? longer : listed;
}

/** @param {LogRecord} record @param {Parameters<typeof payloadOr>[2]} line */
function headerLines({ headers, header_count: count }, line) {
  return [
    headers.map((each) =>
      h(
        "div",
        {},
        h("code.muted", {}, `${visible(each.name)}: `),
        payloadOr(each.value, "null", line),
      ),
    ),
    count > headers.length && h("em.muted", {}, `${count - headers.length} not shown`),
  ];
}

/** @param {string} topic @param {LogRecord} listed */
export function recordView(topic, listed) {
  const { partition } = listed;
  const record = withLongerPayloads(topic, listed);
  const { key, value } = record;
  const state = remember(`format ${topic}`, () => ({ format: "" }));
  const json = value && asJson(value);
  const isBinary = value?.base64 && value.json === undefined;
  const format = state.format || (json && "json") || (isBinary ? "hex" : "text");
  const line = (/** @type {Payload} */ payload) =>
    h(
      "code",
      {},
      asLine(payload, SHOWN_BYTES, state.format === "hex"),
      isCutIn(payload, state.format === "hex") && "…",
    );
  const download = withQuery("api/records/value", { topic, partition, record: record.record });
  return h(
    "div.stack",
    { key: recordKey(record) },
    h(
      "dl.pairs",
      {},
      definitions({
        Time: instant(record.time_ms),
        Key: payloadOr(key, "none", line),
        "Key schema": schemaText(key),
        "Key type": typeText(key),
        Headers: record.header_count > 0 && headerLines(record, line),
        Value: payloadOr(value, "tombstone", (payload) => bytes(payload.bytes)),
        "Value schema": schemaText(value),
        "Value type": typeText(value),
      }),
    ),
    decodingWarning("key", key),
    decodingWarning("value", value),
    value &&
      value.bytes > 0 &&
      !value.hidden && [
        h(
          "div.row.heading",
          {},
          segments("Format", { text: "Text", json: "JSON", hex: "Hex" }, format, (chosen) => {
            state.format = chosen;
            redraw();
          }),
          record.record !== undefined && downloadLink("Download value", download),
        ),
        valueText(value, format, json),
      ],
  );
}
