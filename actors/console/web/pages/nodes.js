// The page lists the nodes, drains them, and plots each one's activity.

/** @import {Answer} from "../lib/api.js" */
/** @import {Tone} from "../lib/parts.js" */
/** @import {Params} from "../lib/route.js" */
/** @import {Now} from "./now.js" */
import { changeButton } from "../lib/change_dialog.js";
import { drainNode } from "../lib/changes.js";
import { h } from "../lib/dom.js";
import { age, bytes, count, rounded, UNKNOWN, words } from "../lib/format.js";
import { rangeSwitch } from "../lib/history.js";
import { badge, heading, link, loaded, section, twoLines, warnings } from "../lib/parts.js";
import { poll } from "../lib/poll.js";
import { isUrgent } from "../lib/problem.js";
import { route } from "../lib/route.js";
import { table } from "../lib/table.js";
import { bucketSection } from "./bucket.js";
import { clusterPlots } from "./cluster_plots.js";

/**
 * @typedef {{id: number, state: string, draining: boolean, controller: boolean, address: string,
 *   rack: string, version: string, replicas: number | null, leads: number | null,
 *   disk_total_bytes: number | null, disk_free_bytes: number | null}} ClusterNode
 * @typedef {{id: number, cpu_percent?: number, resident_bytes?: number, available_bytes?: number,
 *   uptime_ms?: number}} Usage
 */

const USAGE_REFRESH_MS = 10_000;
/** @type {Record<string, Tone>} */
const TONES = { healthy: "good", joining: "warn", unready: "warn", unknown: "plain" };

/** @param {ClusterNode} node */
function disk({ state, disk_total_bytes: total, disk_free_bytes: free }) {
  if (!total || free === null) return UNKNOWN;
  const bar = h(state === "disk_full" ? "progress.bad" : "progress.info", {
    max: total,
    value: total - free,
    "aria-label": "Disk space used",
  });
  return twoLines(bar, `${bytes(free)} free of ${bytes(total)}`);
}

/** @param {ClusterNode} node @param {Now} now */
function states(node, { nodes, problems }) {
  const warned = problems.some((each) => isUrgent(each) && each.nodes.includes(node.id));
  return h(
    "div.row",
    {},
    node.state === "healthy" && warned
      ? link("", {}, badge("warn", "has a problem"))
      : badge(TONES[node.state] ?? "bad", words(node.state)),
    node.draining && badge("warn", "draining"),
    nodes.length > 1 && node.controller && badge("plain", "controller"),
  );
}

/** @param {Usage} usage */
function memory({ resident_bytes, available_bytes }) {
  return twoLines(
    bytes(resident_bytes),
    available_bytes != null && `${bytes(available_bytes)} available`,
  );
}

/** @param {Now} now */
export function nodeTable(now) {
  const { nodes } = now;
  const several = nodes.length > 1;
  /** @type {Usage[]} */
  const usage = poll("nodes", { sort: route().params.sort }, USAGE_REFRESH_MS).data?.nodes ?? [];
  const place = (/** @type {ClusterNode} */ node) => usage.findIndex(({ id }) => id === node.id);
  const rows = nodes
    .map((node) => ({ ...usage[place(node)], ...node }))
    .sort((one, other) => place(one) - place(other));
  return table("Nodes", rows, (node) => node.id, [
    [
      "Node",
      (node) => twoLines(link("nodes", { node: node.id }, `Node ${node.id}`), node.address),
      undefined,
      "id",
    ],
    ["State", (node) => states(node, now), undefined, (node) => node.state],
    nodes.some((node) => node.rack) && ["Rack", (node) => node.rack, undefined, (node) => node.rack],
    ["Version", (node) => node.version || UNKNOWN, undefined, (node) => node.version],
    ["Disk", disk, undefined, (node) => node.disk_free_bytes],
    [
      "CPU",
      ({ cpu_percent: cpu }) => (cpu == null ? UNKNOWN : `${rounded(cpu)} %`),
      "number",
      "cpu_percent",
    ],
    ["Memory", memory, "number", "resident_bytes"],
    ["Uptime", (node) => age(node.uptime_ms), "number", "uptime_ms"],
    ["Leaders", (node) => count(node.leads), "number", (node) => node.leads],
    ["Replicas", (node) => count(node.replicas), "number", (node) => node.replicas],
    several && [
      "Action",
      (node) =>
        changeButton(
          node.draining ? "Stop draining…" : "Drain…",
          drainNode(node.id, node.draining),
        ),
      "action",
    ],
  ]);
}

/** @param {Params} params */
export function nodesPage(params) {
  /** @type {Answer<Now>} */
  const answer = poll("now");
  return [
    heading("Nodes"),
    loaded(answer, (now) => [warnings(now.notices), nodeTable(now)]),
    bucketSection(),
    section(
      params.node ? `Activity of node ${params.node}` : "Activity of all nodes",
      clusterPlots(params),
      h("div.row", {}, params.node && link("nodes", {}, "Show all nodes"), rangeSwitch()),
    ),
  ];
}
