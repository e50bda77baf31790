// A reader collects the records of one query, page by page or live.

/** @import {Failure, Integer, Query} from "./api.js" */
/** @import {LogRecord} from "./record_view.js" */
import { post } from "./api.js";
import { redraw } from "./dom.js";
import { pauseAfter } from "./poll.js";

/**
 * @typedef {{records: Integer, bytes: Integer}} Amount
 * @typedef {{records: LogRecord[], order: string, more: boolean, cursor: string,
 *   live_cursor: string, scanned: Amount, remaining: Amount, uncommitted_records: Integer,
 *   unavailable: {partition: number, reason: string}[], command: string | null,
 *   refresh_ms: number, undecoded?: {records: number, reason: string},
 *   warned?: {records: number, reason: string}}} RecordPage
 */

export const KEPT_RECORDS = 500;
const LIVE_MS = 2000;
const RETRY_MS = 5000;

/** @param {number} ms */
const sleep = (ms) => new Promise((resolve) => setTimeout(resolve, ms));

export class RecordReader {
  /** @type {LogRecord[]} */
  records = [];
  /** @type {RecordPage | undefined} */
  data;
  /** @type {Failure | undefined} */
  failure;
  scanned = { records: 0, bytes: 0 };
  /** The text says why the search could not decode a record. */
  undecoded = "";
  /** The text is the warning of a decoded record that the search has passed over. */
  warned = "";
  busy = false;
  live = false;
  /** The flag says that the list has lost records at one end, to stay within KEPT_RECORDS. */
  trimmed = false;
  /** The flag says that the topic grew faster than the live list could follow. */
  outrun = false;
  /** Each new activity increases the number, which ends the previous activity. */
  #activity = 0;
  #query;

  /** @param {Query} query @param {AbortSignal} gone */
  constructor(query, gone) {
    this.#query = query;
    gone.onabort = () => this.stop();
  }

  stop() {
    this.#activity++;
    this.busy = this.live = false;
    redraw();
  }

  /**
   * Reads a page. Without a cursor, the list starts again. Returns nothing after a failure or
   * stop().
   * @param {string} [cursor]
   * @returns {Promise<RecordPage | undefined>}
   */
  async #read(cursor) {
    const activity = this.#activity;
    const { data, failure } = await post("records", { ...this.#query, cursor });
    if (activity !== this.#activity) return undefined;
    this.failure = failure;
    redraw();
    if (!data) return undefined;
    if (!cursor) {
      this.records = data.records;
      this.data = data;
      this.scanned = { records: 0, bytes: 0 };
      this.trimmed = false;
      this.undecoded = "";
      this.warned = "";
    }
    this.undecoded = data.undecoded?.reason ?? this.undecoded;
    this.warned = data.warned?.reason ?? this.warned;
    this.scanned.records += Number(data.scanned.records);
    this.scanned.bytes += Number(data.scanned.bytes);
    return data;
  }

  /** Reads the first page, and retries after a transient failure. */
  async start() {
    this.stop();
    for (const activity = this.#activity; activity === this.#activity; await sleep(RETRY_MS)) {
      if (document.hidden) continue;
      await this.#read();
      if (!this.failure?.transient) return;
    }
  }

  /** Appends the next page to the list. */
  async #readNext() {
    const page = await this.#read(this.data?.cursor);
    if (!page) return undefined;
    const all = [...this.records, ...page.records];
    this.trimmed ||= all.length > KEPT_RECORDS;
    this.records = all.slice(-KEPT_RECORDS);
    this.data = page;
    return page;
  }

  /** Continues until it has found a record, the range ends, a page makes no progress, or stop(). */
  async readMore() {
    this.stop();
    const activity = this.#activity;
    this.busy = true;
    for (let page; (page = await this.#readNext());) {
      if (page.records.length || !page.more || !page.scanned.bytes || document.hidden) break;
    }
    if (activity === this.#activity) this.stop();
  }

  /**
   * Puts new records before the list, and returns the next cursor.
   * @param {string} [cursor]
   */
  async #readNewer(cursor) {
    const page = await this.#read(cursor);
    if (!page || !this.data) return cursor;
    if (!cursor) return page.live_cursor;
    this.outrun = Number(page.remaining.records) > 0 && page.more && page.records.length > 0;
    if (this.outrun || this.records.length + page.records.length > KEPT_RECORDS) {
      // The list starts again at the end, so it never has a gap and its cursor stays valid.
      return (await this.#read())?.live_cursor;
    }
    this.records = [...page.records.reverse(), ...this.records];
    this.data.unavailable = page.unavailable;
    this.data.uncommitted_records = page.uncommitted_records;
    return page.cursor;
  }

  /** Adds new records until stop(), while the page is visible. */
  async follow() {
    this.stop();
    this.live = true;
    let cursor;
    for (const activity = this.#activity; activity === this.#activity;) {
      const began = performance.now();
      if (!document.hidden) {
        if (this.data?.order === "oldest") await this.#readNext();
        else cursor = await this.#readNewer(cursor);
      }
      await sleep(pauseAfter(began, LIVE_MS, this.data));
    }
  }
}
