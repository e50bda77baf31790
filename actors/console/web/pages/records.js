// The page reads, searches and follows the records of a topic.

/** @import {Query} from "../lib/api.js" */
/** @import {RecordPage} from "../lib/record_reader.js" */
/** @import {LogRecord} from "../lib/record_view.js" */
/** @import {Params} from "../lib/route.js" */
import { withQuery } from "../lib/api.js";
import { placeField, placeOf } from "../lib/changes.js";
import { h, redraw } from "../lib/dom.js";
import { downloadLink } from "../lib/download.js";
import { bytes, counted, instant, moment } from "../lib/format.js";
import {
  button,
  choice,
  empty,
  field,
  loaded,
  notice,
  segments,
  terminalHint,
  withValues,
} from "../lib/parts.js";
import { KEPT_RECORDS, RecordReader } from "../lib/record_reader.js";
import { payloadOr, positionOf, preview, recordKey, recordView } from "../lib/record_view.js";
import { setParams } from "../lib/route.js";
import { session } from "../lib/session.js";
import { remember } from "../lib/state.js";
import { table } from "../lib/table.js";
import { topicFrame } from "./topic.js";

/**
 * The member `open` is undefined until the user chooses a record or closes the first one.
 * @typedef {{reader: RecordReader, kind: string, open?: LogRecord | null, order: string}} View
 */

const sideBySide = matchMedia("(min-width: 64.01rem)");

/** Splits a place into its kind and the text of its field. */
function parsePlace(from = "latest") {
  if (from.startsWith("record:")) return ["record", from.slice("record:".length)];
  if (from.startsWith("@")) return ["time", instant(Date.parse(from.slice(1))).replace(" ", "T")];
  return [from];
}

/** @param {Params} params @param {View} view */
function searchForm(params, view) {
  const [kind, place] = parsePlace(params.from);
  const oninput = withValues((values) => {
    view.kind = values.kind;
    redraw();
  });
  const onsubmit = withValues((values) => {
    const { partition, key, text: contains, order } = values;
    const from = values.kind === "latest" ? "" : placeOf(values.kind, values);
    const previous = location.hash;
    setParams({ partition: partition.trim(), from, order, key, contains });
    if (location.hash === previous) view.reader.start();
  });
  const disabled = session.data?.hide_payloads;
  return h(
    "form.search",
    { role: "search", oninput, onsubmit },
    choice(
      "From",
      "kind",
      [
        ["latest", "the end"],
        ["earliest", "the start"],
        ["record", "an offset"],
        ["time", "a time"],
      ],
      kind,
    ),
    placeField(view.kind, view.kind === kind ? place : undefined),
    ["record", "time"].includes(view.kind) &&
      choice(
        "Direction",
        "order",
        [
          ["", "forward"],
          ["newest", "backward"],
        ],
        params.order,
      ),
    field("Partition", "partition", {
      value: params.partition,
      placeholder: "all",
      inputmode: "numeric",
    }),
    field("Key is", "key", { value: params.key, placeholder: "any", disabled }),
    field("Contains", "text", { value: params.contains, placeholder: "any text", disabled }),
    h("button.primary", {}, "Search"),
  );
}

/** @param {View} view @param {RecordPage} page @param {Query} query */
function progress(view, page, query) {
  const { reader } = view;
  const { records, scanned, live, busy } = reader;
  const rest = page.more
    ? `${counted(page.remaining.records, "record")} (${bytes(page.remaining.bytes)}) left`
    : "nothing left";
  const more = query.key || query.contains ? "Search further" : "Read more";
  return h(
    "div.row.heading",
    {},
    h(
      "p",
      { role: !live && "status" },
      h("strong", {}, `${counted(records.length, "record")}. `),
      h(
        "span.muted",
        {},
        `Read ${counted(scanned.records, "record")} (${bytes(scanned.bytes)}), ${rest}.`,
      ),
    ),
    h(
      "div.row",
      {},
      segments("Order", { newest: "Newest first", oldest: "Oldest first" }, view.order, (order) => {
        view.order = order;
        redraw();
      }),
      page.more && button(busy ? "Stop" : more, () => (busy ? reader.stop() : reader.readMore())),
      (!query.from || page.order === "oldest") &&
        button("Live", () => (live ? reader.stop() : reader.follow()), {
          class: "live",
          "aria-pressed": String(live),
        }),
      !session.data?.hide_payloads &&
        downloadLink("Download", withQuery("api/records/download", query), {
          class: "button",
          title: "Up to 10,000 records of this search, as lines of JSON",
        }),
    ),
  );
}

/** @param {RecordReader} reader @param {RecordPage} page */
function remarks(reader, { unavailable, uncommitted_records }) {
  const { failure, trimmed, live, outrun, undecoded, warned } = reader;
  return [
    failure && notice("bad", failure.message),
    undecoded &&
      notice(
        "warn",
        "Some records could not be decoded, so only their bytes were searched. " +
          `One has a ${undecoded}`,
      ),
    warned &&
      notice(
        "warn",
        `The search may have missed records that were decoded with a warning. One has a ${warned}`,
      ),
    unavailable.length > 0 &&
      notice(
        "warn",
        `${counted(unavailable.length, "partition")} could not be read. ` +
          `Partition ${unavailable[0].partition}: ${unavailable[0].reason}`,
      ),
    Boolean(uncommitted_records) &&
      notice("plain", `An open transaction holds back ${counted(uncommitted_records, "record")}.`),
    trimmed && notice("plain", `The list keeps the ${KEPT_RECORDS} records that were read last.`),
    live &&
      outrun &&
      notice("plain", "Records arrive faster than the list can show them. It jumps to the newest."),
  ];
}

/** @param {string} topic @param {View} view */
function recordList(topic, view) {
  const { records, data } = view.reader;
  if (view.open === undefined && sideBySide.matches) view.open = records[0];
  const { open } = view;
  // A list whose order is the reverse of the reading is scrolled to the record that was asked for.
  remember(`scrolled ${location.hash} ${view.order} ${view.reader.live}`, () =>
    queueMicrotask(() => {
      const list = document.querySelector(".records .table");
      const atEnd = view.order !== (view.reader.live ? "newest" : data?.order);
      list?.scrollTo(0, atEnd ? list.scrollHeight : 0);
    }),
  );
  const show = (/** @type {LogRecord | null} */ record) => {
    view.open = record;
    redraw();
  };
  return h(
    open ? "div.records.opened" : "div.records",
    {},
    table("Records", view.order === data?.order ? records : [...records].reverse(), recordKey, [
      [
        "Offset",
        (record) =>
          button(positionOf(record), () => show(record), {
            "aria-pressed": String(Boolean(open && recordKey(open) === recordKey(record))),
          }),
        "narrow",
      ],
      ["Partition", (record) => record.partition, "narrow"],
      ["Time", (record) => h("time", {}, moment(record.time_ms)), "narrow"],
      ["Key", (record) => payloadOr(record.key, "none", preview), "preview"],
      ["Value", (record) => payloadOr(record.value, "tombstone", preview), "preview"],
    ]),
    open &&
      h(
        "section.card.padded.stack",
        { "aria-label": "Record" },
        h(
          "div.row.heading",
          {},
          h("h2", {}, `${positionOf(open)} of partition ${open.partition}`),
          button("Close", () => show(null)),
        ),
        recordView(topic, open),
      ),
  );
}

/** @param {Params} params */
export function recordsPage(params) {
  const { name: topic = "", partition, from, order, key, contains } = params;
  const query = { topic, partition, from, order, key, contains };
  /** @type {View} */
  const view = remember(withQuery("records", query), (gone) => {
    const reader = new RecordReader(query, gone);
    reader.start();
    return { reader, kind: parsePlace(from)[0], order: "newest" };
  });
  const { reader } = view;
  return topicFrame(topic, [
    searchForm(params, view),
    loaded(reader, (page) =>
      h(
        "div.stack",
        {},
        progress(view, page, query),
        remarks(reader, page),
        reader.records.length
          ? recordList(topic, view)
          : empty(page.more ? "No records found so far" : "No records"),
        page.command && terminalHint(page.command),
      ),
    ),
  ]);
}
