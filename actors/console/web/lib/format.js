// The functions turn numbers and times into text. An unknown value becomes a dash.

/** @import {Integer} from "./api.js" */
/** @typedef {(value: Integer | null | undefined) => string} Format */

export const UNKNOWN = "–";
const exact = new Intl.NumberFormat("en", { maximumFractionDigits: 0 });
const short = new Intl.NumberFormat("en", { maximumSignificantDigits: 3 });
const compact = new Intl.NumberFormat("en", { maximumSignificantDigits: 3, notation: "compact" });

/** @param {(value: number) => string} format @returns {Format} */
function known(format) {
  return (value) => (value == null || Number.isNaN(value) ? UNKNOWN : format(Number(value)));
}

/** @type {Format} */
export const count = (value) =>
  value == null ? UNKNOWN : exact.format(typeof value === "string" ? BigInt(value) : value);

/** @param {Integer} value @param {string} noun */
export function counted(value, noun) {
  return `${count(value)} ${noun}${value === 1 ? "" : "s"}`;
}

export const rounded = known((value) => compact.format(Math.round(value * 100) / 100));
export const rate = known((value) => `${rounded(value)}/s`);

export const bytes = known((value) => {
  const units = ["B", "KiB", "MiB", "GiB", "TiB", "PiB"];
  const power = Math.min(Math.floor(Math.log2(Math.max(Math.abs(value), 1)) / 10), 5);
  return `${short.format(Math.round((value / 1024 ** power) * 100) / 100)} ${units[power]}`;
});

export const byteRate = known((value) => `${bytes(value)}/s`);

/** The argument is in milliseconds. */
export const duration = known((ms) => {
  if (ms === 0) return "0 s";
  if (ms < 1000) return `${short.format(ms)} ms`;
  if (ms < 10_000) return `${Math.round(ms / 100) / 10} s`;
  if (ms < 120_000) return `${Math.round(ms / 1000)} s`;
  if (ms < 7_200_000) return `${Math.round(ms / 6000) / 10} min`;
  if (ms < 172_800_000) return `${Math.round(ms / 360_000) / 10} h`;
  return `${count(ms / 86_400_000)} days`;
});

export const seconds = known((value) => duration(value * 1000));

/** An age is a duration in whole seconds, or in whole minutes from two minutes on. */
export const age = known((ms) => {
  const unit = ms < 120_000 ? 1000 : 60_000;
  return duration(Math.max(1, Math.round(ms / unit)) * unit);
});

/**
 * Returns the local time in the layout of ISO 8601, or its part.
 * @param {number} from
 * @param {number} to
 */
function localTime(from, to) {
  return known((ms) => {
    const shifted = new Date(ms - new Date(ms).getTimezoneOffset() * 60_000);
    const year = shifted.getUTCFullYear();
    if (!(year >= 0 && year <= 9999)) return `${ms} ms`; // A producer can set any timestamp.
    return shifted.toISOString().replace("T", " ").slice(from, to);
  });
}

export const day = localTime(0, 10);
export const minute = localTime(11, 16);
export const clock = localTime(11, 19);
export const instant = localTime(0, 23);
export const moment = known((ms) => (day(ms) === day(Date.now()) ? clock : localTime(0, 19))(ms));

/**
 * Turns an identifier such as "no_leader" into words.
 * @param {string} name
 */
export function words(name) {
  return name.replaceAll("_", " ");
}

/**
 * Capitalises a first word, unless it is part of a name such as "orders/0".
 * @param {string} text
 */
export function sentence(text) {
  return text.replace(/^(?!lnc |lance )[a-z](?=[a-z]*(:? |$))/, (first) => first.toUpperCase());
}
