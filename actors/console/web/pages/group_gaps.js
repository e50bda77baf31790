// The section lists the records that a consumer group has passed over without reading them.

/** @import {Integer} from "../lib/api.js" */
import { h } from "../lib/dom.js";
import { count, counted, moment } from "../lib/format.js";
import { link, prose, section, twoLines } from "../lib/parts.js";
import { table } from "../lib/table.js";
import { nameOf } from "./stuck_card.js";

/**
 * @typedef {{topic: string, partition: number, first_record: Integer, end_record: Integer,
 *   records: Integer, by?: string, time_ms: number, merged?: boolean, text: string}} Gap
 */

/** @param {Gap} gap */
function offsets({ first_record, end_record, merged }) {
  const last = BigInt(end_record) - 1n;
  const range = last > BigInt(first_record) ? `${first_record}–${last}` : first_record;
  return twoLines(range, merged && "a part of these");
}

/** @param {{gaps?: Gap[], missed_records?: Integer}} group */
export function gapSection({ gaps = [], missed_records = 0 }) {
  if (!gaps.length && !missed_records) return null;
  const keyOf = (/** @type {Gap} */ gap) => `${nameOf(gap)} ${gap.first_record}`;
  return section("Gaps", [
    h(
      "p",
      {},
      `The group has passed over ${counted(missed_records, "record")} in all. `,
      "The count includes any markers, aborted and compacted records between them.",
    ),
    gaps.length > 0 &&
      table("Gaps", gaps, keyOf, [
        ["Time", (gap) => h("time", {}, moment(gap.time_ms)), "narrow", (gap) => gap.time_ms],
        [
          "Partition",
          (gap) => link("topic", { name: gap.topic }, nameOf(gap)),
          undefined,
          (gap) => nameOf(gap),
        ],
        ["Cause", (gap) => prose(gap.text), undefined, (gap) => gap.text],
        gaps.some((gap) => gap.by) && ["By", (gap) => gap.by, undefined, (gap) => gap.by],
        ["Offsets", offsets, "number"],
        ["Records", (gap) => count(gap.records), "number", (gap) => Number(gap.records)],
      ]),
  ]);
}
