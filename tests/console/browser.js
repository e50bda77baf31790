// The program drives Chromium for browser.py. It reads one call per line as JSON, and answers each
// with one line. A call names a function below, or a method of Playwright's Page.

import { readFileSync } from "node:fs";
import { createRequire } from "node:module";
import { createInterface } from "node:readline";

const [packages, executablePath] = process.argv.slice(2);
const require = createRequire(`${packages}/`);
const browser = await require("playwright-core").chromium.launch({
  executablePath,
  // The browser can reach the tests' nodes and nothing else.
  args: [
    "--disable-background-networking",
    "--no-proxy-server",
    "--disable-gpu",
    "--disable-lcd-text",
    "--font-render-hinting=none",
    "--host-resolver-rules=MAP *.test 127.0.0.1, MAP * ~NOTFOUND, EXCLUDE 127.0.0.1",
  ],
});
let page;
const errors = [];
const requests = [];

const calls = {
  async reset(options, timeoutMs) {
    await page?.close();
    errors.length = requests.length = 0;
    page = await browser.newPage(options);
    page.setDefaultTimeout(timeoutMs);
    page.on("pageerror", (error) => errors.push(error.stack || error.message));
    page.on("request", (request) => requests.push(request.url()));
    page.on("console", (message) => {
      // The browser logs each refused request to the API, which a page has to handle.
      const refused =
        message.text().startsWith("Failed to load") && message.location().url.includes("/api/");
      // The browser fetches the tab's icon again at each navigation, also from a node that is down.
      const icon =
        message.text().includes("net::ERR_") && message.location().url.endsWith("/icon.svg");
      if (message.type() === "error" && !refused && !icon)
        errors.push(`${message.text()} ${message.location().url}`);
    });
  },
  errors: () => errors.splice(0),
  requests: () => requests.splice(0),
  texts: (selector) => page.locator(selector).allInnerTexts(),
  key: (name) => page.keyboard.press(name),
  installClock: () => page.clock.install(),
  advanceClock: (ms) => page.clock.runFor(ms),
  async download(selector) {
    const [file] = await Promise.all([page.waitForEvent("download"), page.click(selector)]);
    return [file.suggestedFilename(), readFileSync(await file.path(), "utf8")];
  },
  async axe() {
    if (!(await page.evaluate("'axe' in window"))) {
      await page.evaluate(readFileSync(require.resolve("axe-core/axe.min.js"), "utf8"));
    }
    return page.evaluate(async () =>
      (await axe.run({ resultTypes: ["violations"], preload: false })).violations
        .filter((found) => ["serious", "critical"].includes(found.impact))
        .map((found) => `${found.id}: ${found.nodes[0].html} ${found.nodes[0].failureSummary}`),
    );
  },
};

const RETURN_HANDLES = ["goto", "reload", "screenshot", "waitForSelector", "waitForFunction"];

for await (const line of createInterface({ input: process.stdin })) {
  const [name, ...values] = JSON.parse(line);
  try {
    const result = await (calls[name] ? calls[name](...values) : page[name](...values));
    console.log(JSON.stringify(RETURN_HANDLES.includes(name) ? {} : { result }));
  } catch (error) {
    const shown = await page?.innerText("body").catch(() => "");
    console.log(
      JSON.stringify({ error: [error.message, ...errors, shown?.slice(0, 2000)].join("\n") }),
    );
  }
}
await browser.close();
