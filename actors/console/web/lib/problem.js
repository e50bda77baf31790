// A problem's card has what is wrong on the left, and what to do on the right. Nothing is folded
// away, so a picture of the screen is a complete report.

/** @import {Child} from "./dom.js" */
/** @import {Tone} from "./parts.js" */
import { changeButton } from "./change_dialog.js";
import { acknowledge } from "./changes.js";
import { h } from "./dom.js";
import { age, moment, sentence } from "./format.js";
import {
  badge,
  button,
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
 *   topics: Names, groups: Names, clients: Names, id?: string,
 *   changes?: {time_ms: number, text: string, by: string}[],
 *   acknowledged?: {by: string, time_ms: number, until_ms: number, note: string} | null}} Problem
 */

/** @type {Record<string, Tone>} */
const TONES = { critical: "bad", warning: "warn" };

/** @param {Names} hit @param {(name: string) => Child} linkTo */
function affected({ names, total }, linkTo) {
  return total > 0 && listed(names.map(linkTo), total);
}

/** @param {Problem} problem */
function changesBefore({ changes = [] }) {
  return (
    changes.length > 0 &&
    changes.map(({ time_ms, text, by }) =>
      h("div", {}, `${moment(time_ms)}: `, prose(text), by && [", by ", h("bdi", {}, by)]),
    )
  );
}

/** @param {number} sinceMs @param {number} nowMs */
export function since(sinceMs, nowMs) {
  return `for ${age(nowMs - sinceMs)}, since ${moment(sinceMs)}`;
}

/** @param {Problem} problem */
export function isUrgent({ severity, acknowledged }) {
  return severity === "critical" || (severity !== "advice" && !acknowledged);
}

/** An acknowledged warning loses its colour, but a critical problem keeps it. */
function toneOf(/** @type {Problem} */ { severity, acknowledged }) {
  return acknowledged && severity !== "critical" ? "plain" : (TONES[severity] ?? "info");
}

/** @param {Problem} problem */
function acknowledgement({ acknowledged: seen }) {
  if (!seen) return null;
  return h(
    "p.notice.plain",
    {},
    "Acknowledged by ",
    h("bdi", {}, seen.by || "anonymous"),
    ` at ${moment(seen.time_ms)}, until ${moment(seen.until_ms)}`,
    seen.note && [": ", h("bdi", {}, seen.note)],
  );
}

/**
 * Lists the titles of the cards on the page. The list appears on a phone, where one card fills the
 * screen.
 * @param {Problem[]} problems
 */
export function problemIndex(problems) {
  const show = (/** @type {number} */ at) =>
    document.querySelectorAll("article.problem")[at]?.scrollIntoView();
  return (
    problems.length > 1 &&
    h(
      "ol.card.problem-index",
      { "aria-label": "All problems" },
      problems.map((problem, at) =>
        h(
          "li",
          {},
          badge(toneOf(problem), problem.acknowledged ? "acknowledged" : problem.severity),
          button(sentence(problem.title), () => show(at)),
        ),
      ),
    )
  );
}

/**
 * @param {Problem} problem
 * @param {number} nowMs
 * @param {boolean} acknowledgeable Only the first page knows which problems are acknowledged.
 */
export function problemCard(problem, nowMs, acknowledgeable = false) {
  const tone = toneOf(problem);
  const withdraws = Boolean(problem.acknowledged);
  return h(
    `article.card.problem.${tone}`,
    { key: problem.id ?? `${problem.kind} ${problem.groups.names[0]}` },
    h(
      "div.stack",
      {},
      h(
        "div.row",
        {},
        badge(tone, problem.severity),
        problem.since_ms && h("span.muted.small", {}, since(problem.since_ms, nowMs)),
        acknowledgeable &&
          problem.id &&
          changeButton(
            withdraws ? "Withdraw…" : "Acknowledge…",
            acknowledge(problem.id, withdraws),
            "slim",
          ),
      ),
      h("h2", {}, prose(problem.title)),
      acknowledgement(problem),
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
          "Changed before": changesBefore(problem),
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
