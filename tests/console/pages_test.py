"""A user works with the console of one node in Chromium. The longer tests are in tour_test.py.

    pages_test.py <bindir> [TestClass[.test_name] ...]
"""

import json

from tests.console import browser, shop
from tests.system.lib import harness
from tests.system.lib.waiting import wait_for
from tests.system.security import auth_test

THROUGH_A_PROXY = {"X-Forwarded-For": "192.0.2.7"}
SET_HIDDEN = """Object.defineProperty(document, "hidden", {value: %s, configurable: true});
                document.dispatchEvent(new Event("visibilitychange"))"""


class Work(browser.Test):
    NODES = 1

    @classmethod
    def setUpClass(cls):
        browser.shared_browser()
        cls.nodes = cls.enterClassContext(shop.running_nodes(cls.NODES))
        cls.url = browser.url_of(cls.nodes[0])
        cls.shop = cls.enterClassContext(shop.Shop(cls.nodes))
        cls.shop.start_markup()
        cls.shop.write("numbers", [{"key": f"k{n % 40}", "value": f"v{n}"} for n in range(120)])

    def assert_offsets(self, numbers):
        expected = [f"record:{number}" for number in numbers]
        wait_for(lambda: self.page.texts("tbody button"), equals=expected)

    def confirm(self, verb, *previewed):
        self.expect(*previewed, within="dialog")
        self.press(verb, within="dialog")
        self.expect("The change was made", within="dialog")
        self.press("Close", within="dialog")

    def test_markup_stays_text_on_each_page(self):
        for page in self.each_page("markup", shop.MARKUP):
            if page in ("groups", "clients", "records", "topic/clients", "topic/groups", "group"):
                self.expect(shop.MARKUP, within="table")
            self.assertEqual(self.page.texts("main :is(img, marquee, script)"), [], page)
            if page in ("", "clients", "records", "group"):
                self.check(page)
        self.assertEqual([url for url in self.page.requests() if not url.startswith(self.url)], [])

    def test_records_from_each_place(self):
        self.visit("records", name="numbers")
        self.assert_offsets(range(119, 69, -1))
        self.expect("Read 50 records", "70 records")
        self.press("Read more")
        self.assert_offsets(range(119, 19, -1))
        for place, fields, expected in (("earliest", {}, range(49, -1, -1)),
                                        ("record", {"record": "117"}, (119, 118, 117)),
                                        ("time", {"time": "2020-01-01T00:00", "text": "v99"}, [99]),
                                        ("latest", {"key": "k7", "text": ""}, (87, 47, 7))):
            self.page.selectOption('[name="kind"]', place)
            self.enter(**fields)
            self.press("Search")
            self.assert_offsets(expected)
        self.press("Oldest first")
        self.assert_offsets((7, 47, 87))
        name, text = self.page.download('a:text-is("Download")')
        self.assertEqual(name, "numbers.jsonl")
        self.assertCountEqual([json.loads(line)["value"] for line in text.splitlines()], ["v87", "v47", "v7"])

    def test_formats_and_live_records(self):
        value = '{"id":9007199254740993,"a":["x\\", {y}",{}]}'
        self.shop.write("formats", [{"value": b"\xff\x00A"}, {"key": "gone"}, {"value": value}])
        self.visit("records", name="formats")
        self.expect("tombstone")
        self.assertEqual(self.page.innerText("pre"), json.dumps(json.loads(value), indent=2))
        self.assertEqual(self.page.download('a:text-is("Download value")')[1], value)
        self.press("record:0")
        self.expect("ff 00 41", "..A", within="pre")
        self.press("Live")
        self.shop.lnc("produce", "-t", "formats", stdin=b"one\ntwo\n")
        self.assert_offsets((4, 3, 2, 1, 0))
        self.visit("records", name="formats", **{"from": "record:4"})
        self.press("Live")
        self.shop.lnc("produce", "-t", "formats", stdin=b"three\n")
        self.assert_offsets((5, 4))

    def test_a_topic_is_created_changed_and_deleted(self):
        self.visit("topics")
        self.press("Create topic…")
        self.enter(name="audit", partitions="2", max_age="soon")
        self.expect("max_age", within='dialog [role="alert"]')
        self.enter(max_age="3d")
        self.expect("topic create audit", within="dialog")
        self.check("dialog")
        self.press("Copy", within="dialog")
        self.assertEqual(self.page.evaluate("navigator.clipboard.readText()"),
                         self.page.textContent("dialog .command code"))
        self.assertNotIn("audit", self.shop.lnc("topic", "list").text)
        self.confirm("Create", "--partitions 2")
        self.press("audit")
        self.press("Edit topic…")
        self.enter(max_age="5d")
        self.confirm("Save", "topic set audit", "5d")
        self.press("Settings")
        self.press("Change…", within='tr:has-text("max.message.bytes")')
        self.enter(value="9000")
        self.confirm("Save", "max.message.bytes=9000")
        self.expect("9000", "Retention")
        self.press("Delete topic…")
        self.expect("topic delete audit", within="dialog:has(.primary:disabled)")
        self.enter(confirmation="audit")
        self.confirm("Delete")
        self.expect("Topics", within="h1")
        self.assertNotIn("audit", self.shop.lnc("topic", "list").text)

    def test_offsets_move_unless_the_group_runs(self):
        self.shop.lnc("consume", "-t", "numbers", "--group", "reports", "--commit", "--count", "10")
        self.visit("group", name="reports")
        self.press("Move…")
        self.page.selectOption('[name="to"]', "shift")
        self.enter(shift="-3")
        self.confirm("Move", "group reset reports", "3 records again")
        self.expect("record:7", within="table")
        self.visit("group", name=shop.MARKUP)
        self.press("Move…")
        self.page.selectOption('[name="to"]', "earliest")
        self.expect("running", within='dialog:has(.primary:disabled) [role="alert"]')

    def test_polling_keeps_focus_and_selection_and_stops_while_hidden(self):
        self.page.installClock()
        self.visit("topics")
        for key in "/num":
            self.page.key(key)
        self.page.waitForSelector('table:not(:has-text("markup"))')
        self.assertEqual(self.page.evaluate("document.activeElement.value"), "num")
        self.page.focus('a:text-is("numbers")')
        self.page.evaluate("getSelection().selectAllChildren(document.activeElement)")
        self.page.evaluate(SET_HIDDEN % "true")
        self.shop.lnc("topic", "create", "a-number")
        self.page.requests()
        self.page.advanceClock(120_000)
        self.assertEqual(self.page.requests(), [])
        self.page.evaluate(SET_HIDDEN % "false")
        self.expect("a-number")
        self.assertEqual(self.page.evaluate("[document.activeElement.text, `${getSelection()}`]"),
                         ["numbers", "numbers"])


class Mirrors(browser.Test):
    def test_the_pages_show_the_state_and_the_age_of_a_copy(self):
        [source] = self.enterContext(shop.running_nodes(1))
        [node] = self.enterContext(shop.running_nodes(1, '[mirror]\ntargets = "127.0.0.1"\n'))
        for server, *words in (
                (source, "produce", "-t", "orders", "--create", "--data", "first"),
                (node, "mirror", "create", "old", "--from", source.ready["lwp"],
                 "--topics", "orders"),
                (node, "mirror", "status", "old", "--wait")):
            outcome = server.lnc(*words)
            self.assertEqual(outcome.code, 0, outcome)
        self.url = browser.url_of(node)
        self.visit("mirrors")
        self.expect("Link old", source.ready["lwp"])
        self.expect("orders", "following", "complete up to", within="table")
        self.check("mirrors")
        self.press("orders")
        self.expect("Mirror of link old", "The copy is")
        self.check("topic")


class Guards(browser.Test):
    def test_login_and_logout_below_a_path_prefix(self):
        access = auth_test.Access(harness.temp_dir())
        token = access.token("ann")
        config = access.config(with_rules=False, extra='[console]\npath_prefix = "/lance"\n')
        self.url = browser.url_of(self.enterContext(harness.Broker(config))) + "lance/"
        self.visit("topics")
        self.log_in("wrong")
        self.expect(within='.login [role="alert"]')
        self.check("login")
        self.log_in(token)
        self.expect("No topics")
        self.press("Log out", within="header")
        self.expect("Log in", within="h1")
        self.page.setExtraHTTPHeaders(THROUGH_A_PROXY)
        self.page.reload()
        self.expect("TLS", within=".login:not(:has(input))")
        self.assertEqual([url for url in self.page.requests() if not url.startswith(self.url)], [])

    def test_a_refused_browser_learns_the_setting(self):
        self.url = browser.url_of(self.enterContext(harness.Broker()))
        self.page.goto(self.url.replace("127.0.0.1", "other.test"))
        self.expect("console.hosts")
        self.page.setExtraHTTPHeaders(THROUGH_A_PROXY)
        self.visit("records", name="orders")
        self.expect("Not permitted", "console.allow_remote")

    def test_read_only_with_hidden_payloads(self):
        [node] = self.enterContext(shop.running_nodes(1, "[console]\nread_only = true\nhide_payloads = true\n"))
        node.lnc("produce", "-t", "cards", "--create", stdin=b"secret\n")
        self.url = browser.url_of(node)
        self.visit("records", name="cards")
        self.expect("hidden, 6 B")
        self.assertNotRegex(self.page.innerText("main"), "secret|Download")
        self.assertEqual(self.page.texts('button[aria-haspopup="dialog"]'), [])
        self.expect("Read-only", within="header")


if __name__ == "__main__":
    harness.main()
