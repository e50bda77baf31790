// The page lists the nodes, drains them, and plots each one's activity.

/** @import {Answer} from "../lib/api.js" */
/** @import {Tone} from "../lib/parts.js" */
/** @import {Params} from "../lib/route.js" */
/** @import {Now} from "./now.js" */
import { changeButton } from "../lib/change_dialog.js";
import { drainNode } from "../lib/changes.js";
import { h } from "../lib/dom.js";
import { bytes, count, UNKNOWN, words } from "../lib/format.js";
import { rangeSwitch } from "../lib/history.js";
import { badge, heading, link, loaded, section, twoLines, warnings } from "../lib/parts.js";
import { poll } from "../lib/poll.js";
import { table } from "../lib/table.js";
import { clusterPlots } from "./cluster_plots.js";

/**
 * @typedef {{id: number, state: string, draining: boolean, controller: boolean, address: string,
 *   rack: string, version: string, replicas: number | null, leads: number | null,
 *   disk_total_bytes: number | null, disk_free_bytes: number | null}} ClusterNode
 */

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

/** @param {ClusterNode[]} nodes */
export function nodeTable(nodes) {
  const several = nodes.length > 1;
  return table("Nodes", nodes, (node) => node.id, [
    ["Node", (node) => twoLines(link("nodes", { node: node.id }, `Node ${node.id}`), node.address)],
    [
      "State",
      (node) =>
        h(
          "div.row",
          {},
          badge(TONES[node.state] ?? "bad", words(node.state)),
          node.draining && badge("warn", "draining"),
          several && node.controller && badge("plain", "controller"),
        ),
    ],
    nodes.some((node) => node.rack) && ["Rack", (node) => node.rack],
    ["Version", (node) => node.version || UNKNOWN],
    ["Disk", disk],
    ["Leaders", (node) => count(node.leads), "number"],
    ["Replicas", (node) => count(node.replicas), "number"],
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
    loaded(answer, (now) => [warnings(now.notices), nodeTable(now.nodes)]),
    section(
      params.node ? `Activity of node ${params.node}` : "Activity of all nodes",
      clusterPlots(params),
      h("div.row", {}, params.node && link("nodes", {}, "Show all nodes"), rangeSwitch()),
    ),
  ];
}
