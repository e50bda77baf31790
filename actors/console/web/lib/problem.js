// A problem's card has what is wrong on the left, and what to do on the right. Nothing is folded
// away, so a picture of the screen is a complete report.

/** @import {Child} from "./dom.js" */
/** @import {Tone} from "./parts.js" */
import { h } from "./dom.js";
import { age, moment } from "./format.js";
import {
  badge,
  clientLink,
  command,
  definitions,
  groupLink,
  link,
  listed,
  prose,
  topicLink,
} from "./parts.js";

/**
 * @typedef {{names: string[], total: number}} Names
 * @typedef {{kind: string, severity: string, title: string, cause: string, remedy: string,
 *   commands: {label: string, command: string}[], since_ms: number | null, nodes: number[],
 *   topics: Names, groups: Names, clients: Names}} Problem
 */

/** @type {Record<string, Tone>} */
const TONES = { critical: "bad", warning: "warn" };

/** @param {Names} hit @param {(name: string) => Child} linkTo */
function affected({ names, total }, linkTo) {
  return total > 0 && listed(names.map(linkTo), total);
}

/** @param {number} sinceMs @param {number} nowMs */
export function since(sinceMs, nowMs) {
  return `for ${age(nowMs - sinceMs)}, since ${moment(sinceMs)}`;
}

/** @param {Problem} problem @param {number} nowMs */
export function problemCard(problem, nowMs) {
  const tone = TONES[problem.severity] ?? "info";
  return h(
    `article.card.problem.${tone}`,
    { key: `${problem.kind} ${problem.groups.names[0]}` },
    h(
      "div.stack",
      {},
      h(
        "div.row",
        {},
        badge(tone, problem.severity),
        problem.since_ms && h("span.muted.small", {}, since(problem.since_ms, nowMs)),
      ),
      h("h2", {}, prose(problem.title)),
      h("p", {}, prose(problem.cause)),
      h(
        "dl.affected",
        {},
        definitions({
          [problem.nodes.length > 1 ? "Nodes" : "Node"]:
            problem.nodes.length > 0 && link("nodes", {}, problem.nodes.join(", ")),
          Topics: affected(problem.topics, topicLink),
          Groups: affected(problem.groups, groupLink),
          Clients: affected(problem.clients, clientLink),
        }),
      ),
    ),
    h(
      "div.stack",
      {},
      h("p", {}, h("strong", {}, "What to do. "), prose(problem.remedy)),
      problem.commands.map((step) =>
        h("div", {}, h("p.muted.small", {}, step.label), command(step.command)),
      ),
    ),
  );
}
