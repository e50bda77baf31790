// The first page says what is wrong and what helps. Plots, recent changes and the nodes follow.

/** @import {Answer} from "../lib/api.js" */
/** @import {Problem} from "../lib/problem.js" */
/** @import {Params} from "../lib/route.js" */
/** @import {ClusterNode} from "./nodes.js" */
import { h } from "../lib/dom.js";
import { clock, counted } from "../lib/format.js";
import { range, rangeSwitch } from "../lib/history.js";
import { link, loaded, notice, prose, section, warnings } from "../lib/parts.js";
import { poll } from "../lib/poll.js";
import { isUrgent, problemCard, problemIndex } from "../lib/problem.js";
import { clusterPlots } from "./cluster_plots.js";
import { nodeTable } from "./nodes.js";
import { recentChanges } from "./timeline.js";

/**
 * @typedef {{state: string, sentence: string, cluster: string, node: number, time_ms: number,
 *   problems: Problem[], omitted_problems: number, nodes: ClusterNode[], notices: string[]}} Now
 */

/** @type {Record<string, string[]>} */
const SIGNS = { healthy: ["good", "✓"], warning: ["warn", "!"], degraded: ["bad", "!"] };

/** @param {Now} now @param {boolean} stale */
function verdict(now, stale) {
  const [tone, sign] = (!stale && SIGNS[now.state]) || ["plain", "?"];
  const urgent = now.problems.filter(isUrgent).length + now.omitted_problems;
  const acknowledged = now.problems.filter((each) => each.acknowledged).length;
  return h(
    `div.verdict.${tone}`,
    {},
    h("span.sign", { "aria-hidden": "true" }, sign),
    h(
      "div",
      {},
      h("h1", { "aria-live": "polite" }, stale && "Last known: ", prose(now.sentence)),
      h(
        "p.muted",
        {},
        [
          now.cluster && `Cluster ${now.cluster}`,
          urgent && counted(urgent, "problem"),
          acknowledged && `${acknowledged} acknowledged`,
          now.node != null && `Seen from node ${now.node} at ${clock(now.time_ms)}`,
        ]
          .filter(Boolean)
          .join(" · "),
      ),
    ),
  );
}

/**
 * Moves further problems of a kind behind the other urgent ones, so that one kind cannot fill the
 * first screen.
 * @param {Problem[]} problems
 */
function repeatsLast(problems) {
  const leads = (/** @type {Problem} */ problem) =>
    problem === problems.find((each) => each.kind === problem.kind && isUrgent(each));
  return [...problems.filter(leads), ...problems.filter((problem) => !leads(problem))];
}

/** @param {Params} params */
export function nowPage(params) {
  /** @type {Answer<Now>} */
  const answer = poll("now");
  return [
    !answer.data && h("h1", {}, "Now"),
    loaded(answer, (now) => [
      verdict(now, Boolean(answer.failure)),
      now.problems.length + now.notices.length > 0 &&
        h(
          "div.stack",
          {},
          problemIndex(repeatsLast(now.problems)),
          repeatsLast(now.problems).map((problem) => problemCard(problem, now.time_ms, true)),
          now.omitted_problems > 0 &&
            notice("warn", `The list omits ${counted(now.omitted_problems, "problem")}.`),
          warnings(now.notices),
        ),
    ]),
    h(
      "div.with-side",
      {},
      section("Activity", clusterPlots(params), rangeSwitch()),
      section("What changed", recentChanges(), link("changes", { range: range() }, "Show all")),
    ),
    answer.data && section("Nodes", nodeTable(answer.data)),
  ];
}
