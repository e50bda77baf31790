// The four plots show records, bytes, acknowledgement times and disk space, of all nodes or of one.

/** @import {Samples, Steps} from "../lib/history.js" */
/** @import {Params} from "../lib/route.js" */
import { h } from "../lib/dom.js";
import { age, byteRate, day, duration, rate, rounded, UNKNOWN } from "../lib/format.js";
import { pollHistory, timesOf } from "../lib/history.js";
import { loaded, notice, segments, topicLink } from "../lib/parts.js";
import { plot } from "../lib/plot.js";
import { setParams } from "../lib/route.js";

/**
 * @typedef {{id: number, sampled_ms: number, disk: {total_bytes: number, used_bytes: Samples,
 *   full_ms: number | null, growth_bytes_per_s: number | null, topic: string | null,
 *   topic_bytes_per_s: number | null}}} NodeHistory
 * @typedef {Steps & {records_per_s: Samples, bytes_per_s: Samples, read_bytes_per_s: Samples,
 *   latency: {stage: string, p50_us: Samples, p99_us: Samples}[], nodes: NodeHistory[],
 *   notice: string | null}} ClusterHistory
 */

/** Health warns as early. */
const SOON_MS = 15 * 60_000;

/** @param {Samples} samples @param {number} divisor */
const divided = (samples, divisor) =>
  samples.map((value) => (value === null ? null : value / divisor));

/** @param {ClusterHistory} past @param {number[]} times */
function latencyPlot({ latency }, times, view = "total") {
  const series = latency.flatMap(({ stage, p50_us, p99_us }) => {
    const [p50, p99] = [divided(p50_us, 1000), divided(p99_us, 1000)];
    if (view !== "total")
      return stage === "total" ? [] : [{ label: stage, values: view === "p50" ? p50 : p99 }];
    return stage === "total"
      ? [
          { label: "p50", values: p50 },
          { label: "p99", values: p99 },
        ]
      : [];
  });
  const views = { total: "Total", p50: "p50 by stage", p99: "p99 by stage" };
  return plot({
    title: "Acknowledgement time",
    times,
    series,
    format: duration,
    note: segments("Acknowledgement time", views, view, (stages) => setParams({ stages })),
  });
}

/**
 * Says when the first disk is full, and which topic fills it.
 * @param {NodeHistory[]} nodes
 */
function forecast(nodes) {
  const fullAt = (/** @type {NodeHistory} */ node) => node.disk.full_ms ?? Number.MAX_VALUE;
  const [first] = [...nodes].sort((one, other) => fullAt(one) - fullAt(other));
  if (!first) return null;
  const { full_ms, topic, topic_bytes_per_s, growth_bytes_per_s } = first.disk;
  // A topic with a tenth of the growth is not what fills the disk.
  const isMinor = full_ms !== null && 10 * (topic_bytes_per_s ?? 0) < (growth_bytes_per_s ?? 0);
  const left = fullAt(first) - first.sampled_ms;
  const when = left > 0 ? `will be full on ${day(full_ms)}, in ${age(left)}` : "is full";
  return h(
    "p",
    {},
    full_ms === null
      ? "No disk is filling up."
      : h(left < SOON_MS ? "strong.toned.warn" : "strong", {}, `Node ${first.id} ${when}.`),
    isMinor
      ? " No single topic explains its growth."
      : topic && [" Topic ", topicLink(topic), ` grows most, by ${byteRate(topic_bytes_per_s)}.`],
  );
}

/** @param {Params} params */
export function clusterPlots({ node, stages }) {
  return loaded(pollHistory("history", { node }), (/** @type {ClusterHistory} */ past) => {
    const times = timesOf(past, past.records_per_s);
    const nodes = past.nodes.filter((each) => each.disk.total_bytes);
    return [
      h(
        "div.halves",
        {},
        plot({
          title: "Records",
          times,
          format: rate,
          series: [{ label: "written", values: past.records_per_s }],
        }),
        plot({
          title: "Bytes",
          times,
          format: byteRate,
          series: [
            { label: "written", values: past.bytes_per_s },
            { label: "read", values: past.read_bytes_per_s },
          ],
        }),
        latencyPlot(past, times, stages),
        plot({
          title: "Disk space used",
          times,
          highest: 100,
          note: forecast(nodes),
          format: (value) => (value == null ? UNKNOWN : `${rounded(value)} %`),
          series: nodes.map(({ id, disk }) => ({
            label: `node ${id}`,
            values: divided(disk.used_bytes, disk.total_bytes / 100),
          })),
        }),
      ),
      past.notice && notice("plain", past.notice),
    ];
  });
}
