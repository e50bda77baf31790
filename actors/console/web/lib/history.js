// The functions fetch the series of docs/api/history.md for the range that the URL names.

/** @import {Query} from "./api.js" */
import { segments } from "./parts.js";
import { poll } from "./poll.js";
import { route, setParams } from "./route.js";

/**
 * @typedef {(number | null)[]} Samples
 * @typedef {{start_ms: number, step_ms: number}} Steps
 */

const REFRESH_MS = { hour: 10_000, day: 60_000 };

export const range = () => (route().params.range === "day" ? "day" : "hour");

export function rangeSwitch() {
  return segments("Time range", { hour: "Last hour", day: "Last day" }, range(), (chosen) =>
    setParams({ range: chosen, offset: null }),
  );
}

/** @param {string} path @param {Query} query */
export function pollHistory(path, query = {}) {
  return poll(path, { ...query, range: range() }, REFRESH_MS[range()]);
}

/** @param {Steps} steps @param {Samples} samples */
export function timesOf(steps, samples) {
  return samples.map((_, at) => steps.start_ms + at * steps.step_ms);
}
