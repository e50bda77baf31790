// Plots are drawn by dygraphs. The legend is ours: it shows the latest values, or those under the
// pointer, as text that a screen reader can read.

/** @import {Child} from "./dom.js" */
/** @import {Format} from "./format.js" */
import { h, redraw } from "./dom.js";
import { byteRate, minute, moment } from "./format.js";

/**
 * @typedef {{label: string, values: (number | null)[]}} Series
 * @typedef {{title: string, times: number[], series: Series[], format: Format, highest?: number,
 *   note?: Child}} Plot
 */

/**
 * The library is a classic script, which defines a global.
 * @type {typeof import("dygraphs").default}
 */
const Dygraph = Reflect.get(window, "Dygraph");

const COLORS = 6; // The style sheet defines --series-0 to --series-5.
const SHORTEST_SPAN_MS = 120_000;
const darkScheme = matchMedia("(prefers-color-scheme: dark)");
/** @type {Map<HTMLElement, {graph: {destroy(): void}, signature: string}>} */
const graphs = new Map();
/**
 * All legends show the values at the time under the pointer.
 * @type {number | null}
 */
let pointedAt = null;

// The library's legend writes markup with inline styles, which the Content-Security-Policy forbids.
const { Axes, Grid } = Reflect.get(Dygraph, "Plugins");
Reflect.set(Dygraph, "PLUGINS", [Axes, Grid]);

/** @param {number | null} time */
function pointAt(time) {
  pointedAt = time;
  redraw();
}

/**
 * @param {Plot} shown
 * @param {number} first
 * @param {CSSStyleDeclaration} style
 * @returns {import("dygraphs").dygraphs.Options}
 */
function optionsOf({ times, series, format, highest }, first, style) {
  const last = times[times.length - 1];
  const span = Math.max(last - times[first], SHORTEST_SPAN_MS);
  const top =
    highest ?? Math.max(...series.flatMap((each) => each.values.map((value) => value ?? 0)));
  const line = style.getPropertyValue("--line");
  return {
    labels: ["time", ...series.map((_, index) => `series ${index}`)],
    colors: series.map((_, index) => style.getPropertyValue(`--series-${index % COLORS}`)),
    dateWindow: [last - span, last + span / 100],
    valueRange: [0, top * 1.15 || 1],
    labelsKMG2: format === byteRate,
    strokeWidth: 1.75,
    pointSize: 2.5,
    fillGraph: series.length <= 2,
    fillAlpha: 0.08,
    gridLineColor: line,
    gridLineWidth: 1,
    axisLineColor: "transparent",
    axisLabelFontSize: 11,
    interactionModel: {}, // A finger on the plot scrolls the page.
    highlightCallback: (/** @type {Event} */ _, /** @type {number} */ time) => pointAt(time),
    unhighlightCallback: () => pointAt(null),
    axes: {
      x: {
        drawGrid: false,
        pixelsPerLabel: 46,
        axisLabelFormatter: (/** @type {number | Date} */ time) =>
          Number(time) % 60_000 ? "" : minute(Number(time)),
      },
      y: {
        axisLabelWidth: format === byteRate ? 60 : 44,
        pixelsPerLabel: 22,
        axisLabelFormatter: (/** @type {number | Date} */ value) =>
          value ? format(Number(value)) : "0",
      },
    },
  };
}

/** @param {HTMLElement} element @param {Plot} shown @param {number} first */
function draw(element, shown, first) {
  const signature = JSON.stringify([shown.times, shown.series, darkScheme.matches]);
  const previous = graphs.get(element);
  if (previous?.signature === signature) return;
  previous?.graph.destroy();
  const rows = shown.times.map((time, at) => [
    new Date(time),
    ...shown.series.map((each) => each.values[at] ?? null),
  ]);
  const options = optionsOf(shown, first, getComputedStyle(element));
  graphs.set(element, { graph: new Dygraph(element, rows, options), signature });
}

/**
 * Describes a card with a plot, which begins at its first value.
 * @param {Plot} shown
 */
export function plot(shown) {
  const { title, times, series, format } = shown;
  const hasValue = times.map((_, at) => series.some((each) => each.values[at] != null));
  const first = hasValue.indexOf(true);
  const pointed = pointedAt === null ? -1 : times.indexOf(pointedAt);
  const at = pointed < 0 ? hasValue.lastIndexOf(true) : pointed;
  return h(
    "section.card.plot",
    { key: title },
    h("header", {}, h("h3", {}, title), at >= 0 && h("span.muted.small", {}, moment(times[at]))),
    h(
      "dl.legend",
      {},
      series.map((each, index) =>
        h(
          `div.series-${index % COLORS}`,
          {},
          h("dt", {}, each.label),
          h("dd", {}, format(each.values[at])),
        ),
      ),
    ),
    first < 0
      ? h("p.canvas.blank", {}, "No samples yet")
      : h("div.canvas", {
          role: "img",
          "aria-label": `${title}, since ${moment(times[first])}`,
          draw: (element) => draw(element, shown, first),
        }),
    shown.note && h("div.note", {}, shown.note),
  );
}

/** Frees the plots that have left the document. */
export function releasePlots() {
  for (const [element, { graph }] of graphs) {
    if (element.isConnected) continue;
    graph.destroy();
    graphs.delete(element);
    pointedAt = null;
  }
}

darkScheme.addEventListener("change", redraw);
