// The section lists the resets, expiries and deletions that took offsets or records from a group.

/** @import {Integer} from "../lib/api.js" */
import { h } from "../lib/dom.js";
import { moment } from "../lib/format.js";
import { command, prose, section } from "../lib/parts.js";
import { table } from "../lib/table.js";

/**
 * @typedef {{kind: string, time_ms: number, by: string, unread_records: Integer, text: string,
 *   undo?: string}} GroupEvent
 */

/** @param {{events?: GroupEvent[]}} group */
export function eventSection({ events = [] }) {
  if (!events.length) return null;
  const keyOf = (/** @type {GroupEvent} */ event) => `${event.time_ms} ${event.text}`;
  return section(
    "Events",
    table("Events", events, keyOf, [
      ["Time", (event) => h("time", {}, moment(event.time_ms)), "narrow"],
      ["Event", (event) => prose(`The group ${event.text}`)],
      ["By", (event) => event.by && h("bdi", {}, event.by)],
      ["Undo", (event) => event.undo && command(event.undo)],
    ]),
  );
}
