// The timeline lists what changed: settings, leaders, nodes, versions, clients and groups.

/** @import {Params} from "../lib/route.js" */
import { h } from "../lib/dom.js";
import { moment } from "../lib/format.js";
import { pollHistory, range, rangeSwitch } from "../lib/history.js";
import { badge, empty, heading, loaded, prose, segments, topicLink } from "../lib/parts.js";
import { setParams } from "../lib/route.js";
import { filter, pager, paging, table } from "../lib/table.js";

/**
 * @typedef {{time_ms: number, kind: string, topic: string | null, text: string,
 *   by?: string | null}} Entry
 * @typedef {{changes: Entry[], total: number}} Timeline
 */

const RECENT_ENTRIES = 200;
const RECENT_OF_A_KIND = 4;
const KINDS = {
  "": "Cluster",
  setting: "Settings",
  leader: "Leaders",
  node: "Nodes",
  version: "Versions",
  client: "Clients",
  group: "Groups",
};

const keyOf = (/** @type {Entry} */ entry) => `${entry.time_ms} ${entry.text}`;

/**
 * Keeps the newest entries of each kind, so moving leaders do not hide a changed setting.
 * @param {Entry[]} changes
 */
function newestOfEachKind(changes) {
  /** @type {Record<string, number>} */
  const seen = {};
  return changes.filter(({ kind }) => (seen[kind] = (seen[kind] ?? 0) + 1) <= RECENT_OF_A_KIND);
}

export function recentChanges() {
  const answer = pollHistory("history/changes", { clients: "false", limit: RECENT_ENTRIES });
  /** @type {Entry[]} */
  const ofClients =
    pollHistory("history/changes", { kind: "client", limit: RECENT_OF_A_KIND }).data?.changes ?? [];
  return loaded(answer, (/** @type {Timeline} */ list) => {
    const changes = [...list.changes, ...ofClients];
    changes.sort((one, other) => other.time_ms - one.time_ms);
    return changes.length
      ? h(
          "ol.card.timeline",
          { tabindex: 0, "aria-label": "Recent changes" },
          newestOfEachKind(changes).map((entry) =>
            h(
              "li",
              { key: keyOf(entry) },
              h(
                "div.muted.small",
                {},
                h("time", {}, moment(entry.time_ms)),
                ` · ${entry.kind}`,
                entry.by && [" · by ", h("bdi", {}, entry.by)],
              ),
              prose(entry.text),
            ),
          ),
        )
      : empty(`Nothing changed in the last ${range()}`);
  });
}

/** @param {Params} params */
export function timelinePage({ kind = "", q }) {
  return [
    heading("What changed", filter("Filter changes")),
    h(
      "div.row.heading",
      {},
      segments("Kind", KINDS, kind, (chosen) => setParams({ kind: chosen, offset: null })),
      rangeSwitch(),
    ),
    loaded(
      pollHistory("history/changes", { kind, q, clients: String(Boolean(kind || q)), ...paging() }),
      (/** @type {Timeline} */ list) => [
        list.total
          ? table("Changes", list.changes, keyOf, [
              ["Time", (entry) => h("time", {}, moment(entry.time_ms)), "narrow"],
              ["Kind", (entry) => badge("plain", entry.kind), "narrow"],
              ["Change", (entry) => prose(entry.text)],
              ["By", (entry) => entry.by && h("bdi", {}, entry.by)],
              ["Topic", (entry) => entry.topic && topicLink(entry.topic)],
            ])
          : empty(kind || q ? "No change matches" : `Nothing changed in the last ${range()}`),
        pager(list.total),
      ],
    ),
  ];
}
