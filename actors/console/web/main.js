// The module draws the frame of the console, and in it the page that the URL names. A page is a
// function from the URL's parameters to elements, which runs again after each answer or input.

/** @import {Child} from "./lib/dom.js" */
/** @import {Params} from "./lib/route.js" */
import { changeDialog, closeDialog } from "./lib/change_dialog.js";
import { h, patch, redraw } from "./lib/dom.js";
import { clock } from "./lib/format.js";
import { button, heading, loaded, notice, prose } from "./lib/parts.js";
import { releasePlots } from "./lib/plot.js";
import { stalePoll, schedulePolls } from "./lib/poll.js";
import { may } from "./lib/rights.js";
import { href, route } from "./lib/route.js";
import { loadSession, logOut, session } from "./lib/session.js";
import { forgetUnused, remember } from "./lib/state.js";
import { accessPage } from "./pages/access.js";
import { clientsPage, refusedPage } from "./pages/clients.js";
import { groupPage } from "./pages/group.js";
import { groupsPage } from "./pages/groups.js";
import { loginPage } from "./pages/login.js";
import { mirrorsPage } from "./pages/mirrors.js";
import { nodesPage } from "./pages/nodes.js";
import { nowPage } from "./pages/now.js";
import { recordsPage } from "./pages/records.js";
import { timelinePage } from "./pages/timeline.js";
import { topicClientsPage, topicGroupsPage, topicPage, topicSettingsPage } from "./pages/topic.js";
import { topicsPage } from "./pages/topics.js";

/**
 * Each entry of the menu leads to the first of its pages.
 * @type {Record<string, Record<string, (params: Params) => Child>>}
 */
const MENU = {
  Now: { "": nowPage },
  Topics: {
    topics: topicsPage,
    topic: topicPage,
    records: recordsPage,
    "topic/clients": topicClientsPage,
    "topic/groups": topicGroupsPage,
    "topic/settings": topicSettingsPage,
  },
  Groups: { groups: groupsPage, group: groupPage },
  Clients: { clients: clientsPage, refused: refusedPage },
  Access: { access: accessPage },
  Mirrors: { mirrors: mirrorsPage },
  Nodes: { nodes: nodesPage },
  Changes: { changes: timelinePage },
};

const root = /** @type {HTMLElement} */ (document.getElementById("console"));
const timeZone = Intl.DateTimeFormat().resolvedOptions().timeZone;
const focusContent = () => root.querySelector("main")?.focus({ preventScroll: true });

function account() {
  const { identity, authentication, expires_ms, changes_refusal } = session.data ?? {};
  const state = remember("logout", () => ({ failure: "" }));
  return h(
    "div.row.account.small",
    {},
    changes_refusal && h("span", { title: changes_refusal }, "Read-only"),
    state.failure && h("span", { role: "alert" }, `You are still logged in. ${state.failure}`),
    authentication && [
      h("bdi", {}, identity),
      expires_ms &&
        button("Log out", async () => {
          state.failure = await logOut();
          redraw();
        }),
    ],
  );
}

/** @param {boolean} admitted @param {string} [current] */
function bar(admitted, current) {
  return h(
    "header.bar",
    {},
    button("Skip to the content", focusContent, { class: "unseen" }),
    h(
      "a.row.brand",
      { href: href("") },
      h("img", { src: "console/icon.svg", alt: "", width: 24, height: 24 }),
      "LANCE",
    ),
    admitted && [
      h(
        "nav",
        { "aria-label": "Main" },
        Object.entries(MENU)
          .filter(([label]) => label !== "Access" || may("describe_access"))
          .map(([label, pages]) =>
            h(
              "a",
              {
                key: label,
                href: href(Object.keys(pages)[0]),
                "aria-current": label === current && "page",
              },
              label,
            ),
          ),
      ),
      account(),
    ],
  );
}

function footer() {
  const { node, version, changes_refusal } = session.data ?? {};
  return h(
    "footer.muted.small",
    {},
    changes_refusal && h("p", {}, prose(changes_refusal)),
    version && `LANCE ${version} on node ${node} · `,
    `Times are in ${timeZone} · Plots by dygraphs, `,
    h("a", { href: "console/dygraph-license.txt" }, "MIT licence"),
  );
}

/** Warns that the page shows data that could not be refreshed. */
function staleBanner() {
  const stale = stalePoll();
  if (!stale?.failure) return null;
  const { status, message } = stale.failure;
  const advice = status
    ? "The console keeps trying."
    : "Any other node of the cluster serves the console too.";
  return h(
    "div.offline",
    {},
    notice(
      "bad",
      `${message.replace(/\.$/, "")}. The page has data from ${clock(stale.answeredAt)}. ${advice}`,
    ),
  );
}

function draw() {
  const { page, params } = route();
  const admitted = Boolean(session.data && (!session.data.authentication || session.data.identity));
  const current = Object.keys(MENU).find((label) => Object.hasOwn(MENU[label], page));
  const content = loaded(session, () => {
    if (!admitted) return loginPage();
    return current ? MENU[current][page](params) : heading("This page does not exist");
  });
  const header = bar(admitted, current);
  const dialog = admitted && changeDialog();
  schedulePolls();
  patch(root, [
    header,
    staleBanner(),
    h("main.stack", { key: `${page} ${params.name}`, tabindex: -1 }, content),
    footer(),
    dialog,
  ]);
  forgetUnused();
  releasePlots();
  document.title = [params.name, current, "LANCE"].filter(Boolean).join(" · ");
}

addEventListener("redraw", draw);
addEventListener("hashchange", () => {
  closeDialog();
  draw();
  scrollTo(0, 0);
  focusContent();
});
addEventListener("keydown", (event) => {
  const search = root.querySelector("input[type=search], input[name=text]");
  const typing = event.target instanceof Element && event.target.matches("input, textarea");
  if (event.key !== "/" || typing) return;
  if (!(search instanceof HTMLElement)) return;
  event.preventDefault();
  search.focus();
});
loadSession();
draw();
