"""The module gives tests a page in Debian's Chromium, and the checks that every page must pass."""

import atexit
import functools
import hashlib
import json
import pathlib
import shutil
import subprocess
import unittest
import urllib.parse

from tests.kafka import tools
from tests.system.lib import harness

HERE = pathlib.Path(__file__).resolve().parent

PICTURES = HERE.parents[1] / "build" / "console"
LAPTOP = {"width": 1280, "height": 720}
PHONE = {"width": 375, "height": 720}
WAIT_MS = 20_000 * harness.SLOWEST

# The script returns the text that lies wholly inside the window.
FIRST_SCREEN = """(() => {
  const walker = document.createTreeWalker(document.body, NodeFilter.SHOW_TEXT);
  const range = new Range();
  let text = "";
  while (walker.nextNode()) {
    range.selectNode(walker.currentNode);
    const box = range.getBoundingClientRect();
    if (box.height && box.bottom <= innerHeight && box.right <= innerWidth) text += range;
  }
  return text;
})()"""
NEXT_FRAMES = "new Promise((done) => requestAnimationFrame(() => requestAnimationFrame(done)))"


def npm_packages():
    """Returns build/tools/console, which has the packages of package-lock.json."""
    def install(place):
        for name in ("package.json", "package-lock.json"):
            shutil.copy(HERE / name, place)
        tools.run("npm", "ci", "--ignore-scripts", "--no-audit", "--no-fund", cwd=place)

    version = "npm packages " + hashlib.sha256((HERE / "package-lock.json").read_bytes()).hexdigest()
    return pathlib.Path(tools.installed("../console", version, install)).resolve()


def url_of(node, scheme="http"):
    return f"{scheme}://{node.ready['http']}/"


class Browser:
    """Each attribute that the class does not define is a call of browser.js."""

    def __init__(self):
        if not (chromium := shutil.which("chromium")):
            raise unittest.SkipTest("chromium is not installed")
        self.process = subprocess.Popen(["node", HERE / "browser.js", npm_packages(), chromium],
                                        stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                                        encoding="utf-8")
        atexit.register(self.process.communicate)

    def __getattr__(self, name):
        def call(*values):
            print(json.dumps([name, *values]), file=self.process.stdin, flush=True)
            answer = json.loads(self.process.stdout.readline() or '{"error": "browser.js has ended"}')
            if "error" in answer:
                raise AssertionError(answer["error"])
            return answer.get("result")
        return call


shared_browser = functools.cache(Browser)


class Test(harness.Test):
    """Each test gets a page without cookies, and fails if a script or the CSP reports an error."""

    url = None

    def setUp(self):
        self.page = shared_browser()
        self.page.reset({"viewport": LAPTOP, "timezoneId": "Asia/Kolkata", "ignoreHTTPSErrors": True,
                         "permissions": ["clipboard-read"]}, WAIT_MS)

    def tearDown(self):
        self.assertEqual(self.page.errors(), [])

    def settle(self):
        self.page.evaluate(NEXT_FRAMES)
        self.page.waitForSelector("main:not(:has(.loading))")

    def visit(self, page="", /, **params):
        self.page.goto(f"{self.url}#/{page}?{urllib.parse.urlencode(params)}")
        self.settle()

    def expect(self, *texts, within="main"):
        """Waits until one element has all these texts, in either case."""
        self.page.waitForSelector(within + "".join(
            f":has-text({json.dumps(text, ensure_ascii=False)})" for text in texts))

    def press(self, label, within="main"):
        self.page.click(f'{within} :is(button, a):text-is("{label}")')
        self.settle()

    def enter(self, **fields):
        for name, value in fields.items():
            self.page.fill(f'input[name="{name}"]', value)

    def log_in(self, secret, user=""):
        self.enter(user=user, secret=secret)
        self.page.key("Enter")
        self.page.waitForSelector('nav, [role="alert"]')
        self.settle()

    def picture(self, name, whole=True):
        self.page.screenshot({"path": str(PICTURES / f"{name}.png"), "fullPage": whole})

    def check(self, name):
        """Takes a picture, and checks accessibility, width, and that no value is missing."""
        self.settle()
        self.picture(f"{type(self).__name__}/{name.replace('/', '-') or 'now'}")
        self.assertEqual(self.page.errors(), [], name)
        self.assertEqual(self.page.axe(), [], name)
        self.assertNotRegex(self.page.innerText("body"), r"\bundefined\b|\bNaN\b(?!<)|\[object ", name)
        self.assertTrue(self.page.evaluate("document.documentElement.scrollWidth <= innerWidth"), name)

    def each_page(self, topic, group):
        """Visits all pages, and yields the name of each."""
        for page in ("", "topics", "groups", "clients", "refused", "access", "mirrors", "nodes",
                     "changes"):
            self.visit(page)
            yield page
        for page in ("topic", "records", "topic/clients", "topic/groups", "topic/settings", "group"):
            self.visit(page, name=group if page == "group" else topic)
            yield page
