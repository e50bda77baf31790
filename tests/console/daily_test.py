"""An operator sorts tables, sends a record, explains a denial and acknowledges a problem in Chromium.

    daily_test.py <bindir> [TestClass[.test_name] ...]
"""

import pathlib

from tests.console import browser
from tests.system.lib import harness
from tests.system.security import auth_test

# Any disk is fuller than this, so the node always has a warning.
FULL_DISK = "[disk]\nwarn = 0.000001\n"
# The script repeats the node's first problem under four titles.
FOUR_PROBLEMS = """void ((send) => (window.fetch = async (url, options) => {
  const answer = await send(url, options);
  if (url !== "api/now" || !answer.ok) return answer;
  const now = await answer.json();
  now.problems = now.problems.slice(0, 1).flatMap((first) =>
    [1, 2, 3, 4].map((n) => ({ ...first, id: `copy:${n}`, title: `Problem number ${n}` })));
  return Response.json(now);
}))(window.fetch)"""
CHANGE_BUTTONS = 'main button[aria-haspopup="dialog"]'


class DailyWork(browser.Test):
    @classmethod
    def setUpClass(cls):
        browser.shared_browser()
        place = harness.temp_dir()
        access = auth_test.Access(place)
        cls.tokens = {name: access.token(name) for name in ("root", "reader")}
        cls.files = {name: pathlib.Path(place, f"{name}.token") for name in cls.tokens}
        for name, file in cls.files.items():
            file.touch(0o600)
            file.write_text(cls.tokens[name])
        access.allow("token:root", "all", "*")
        access.allow("token:reader", "consume", "orders")
        cls.node = cls.enterClassContext(harness.Broker(access.config(extra=FULL_DISK)))
        cls.url = browser.url_of(cls.node)
        cls.lnc("topic", "create", "orders", "--partitions", "2", "--max-age", "36h")

    @classmethod
    def lnc(cls, *words, user="root", code=0, **options):
        outcome = cls.node.lnc("--token-file", str(cls.files[user]), *words, **options)
        assert outcome.code == code, outcome
        return outcome

    def open(self, page="", /, user="root", **params):
        self.visit(page, **params)
        self.log_in(self.tokens[user])

    def confirm(self, verb, *previewed):
        self.expect(*previewed, within="dialog:has(.primary:enabled)")
        self.press(verb, within="dialog")
        self.expect("The change was made", within="dialog")

    def test_a_hot_partition_on_the_second_page_is_one_click_away(self):
        self.lnc("topic", "create", "wide", "--partitions", "52")
        self.lnc("produce", "-t", "wide", "--partition", "51", stdin=b"x\n" * 200)
        self.open("topic", name="wide")
        self.press("Records: 1 row")
        self.expect("wide/51", "high", "200", within="tbody tr:first-child")
        self.check("sorted")
        self.press("Records", within='th[aria-sort="descending"]')
        self.expect("wide/0", within='table:has([aria-sort="ascending"]) tbody tr:first-child')

    def test_a_record_is_sent_and_its_hex_view_fits(self):
        self.open("topic", name="orders")
        self.press("Send record…")
        self.enter(record_key="k", record_partition="1")
        self.page.fill('textarea[name="value"]', "a/b " * 10)
        self.page.fill('textarea[name="headers"]', "source=console")
        self.confirm("Send", "partition 1", "--header source=console")
        self.press("Show record:0", within="dialog")
        self.expect("source", "a/b a/b", within='[aria-label="Record"]')
        self.press("Hex")
        for size in (browser.LAPTOP, browser.PHONE):
            self.page.setViewportSize(size)
            self.check("hex")
            self.assertTrue(self.page.evaluate(
                "((pre) => pre.scrollWidth <= pre.clientWidth)(document.querySelector('pre.hex'))"))

    def test_settings_show_their_values_and_changes_their_author(self):
        self.open("topic/settings", name="orders")
        self.press("Edit topic…")
        self.assertEqual([self.page.inputValue(f'dialog [name="{name}"]')
                          for name in ("partitions", "max_age", "durability")], ["2", "36h", "fsync"])
        self.enter(max_bytes="1GiB")
        self.confirm("Save", "--max-bytes")
        self.assertNotRegex(self.page.innerText("dialog .command"), "--partitions|--max-age")
        self.press("Close", within="dialog")
        self.press("Keep for groups…")
        self.enter(groups="archive")
        self.confirm("Save", "archive")
        self.press("Close", within="dialog")
        self.expect(within='dd a:text-is("archive")')
        self.visit("changes")
        self.expect("archive", "token:root", within="tbody tr")

    def test_a_reader_gets_no_button_that_would_fail(self):
        self.open("topic", user="reader", name="orders")
        self.expect("Records", within=".tabs")  # The tab shows that the rights have arrived.
        self.assertEqual(self.page.texts(CHANGE_BUTTONS), [])
        self.assertNotIn("Access", self.page.innerText("header nav"))
        self.visit("access")
        self.expect("Not permitted")

    def test_a_denied_client_leads_to_the_reason(self):
        self.lnc("produce", "-t", "orders", user="reader", code=4, stdin=b"x\n")
        self.open("clients", q="token:reader")
        self.press("Why is it denied?")
        self.expect("Produce", "denied", "acl add User:reader write topic orders", within="tr")
        self.expect("Consume", "allowed", "rule token:reader consume orders", within="tr")
        self.check("access")
        self.press("Rules")
        self.expect("token:root", "all", within='[aria-label="Rules"] tr')

    def test_a_group_shows_its_gaps(self):
        self.lnc("produce", "-t", "events", "--create", stdin=b"x\n" * 7)
        self.lnc("consume", "-t", "events", "--group", "audit", "--commit", "--count", "2")
        self.lnc("group", "reset", "audit", "-t", "events", "--to", "latest")
        self.open("group", name="audit")
        self.expect("events/0", "2–6", "token:root", within='[aria-label="Gaps"] tr')

    def test_a_warning_is_amber_unless_it_is_acknowledged(self):
        card = 'article:has-text("disk")'
        self.open()
        self.expect(within=f"main:has(.verdict.warn) {card}.warn")
        self.press("Acknowledge…", within=card)
        self.enter(note="<b>ordered</b>")
        self.confirm("Acknowledge", "ordered")
        self.press("Close", within="dialog")
        self.expect("Acknowledged by token:root", "<b>ordered</b>", within="article.plain")
        self.press("Withdraw…")
        self.confirm("Withdraw", "--withdraw")
        self.expect(within=f"{card}.warn")

    def test_a_phone_shows_all_problems_and_the_figures_of_nodes(self):
        self.page.setViewportSize(browser.PHONE)
        self.visit()
        self.page.evaluate(FOUR_PROBLEMS)
        self.log_in(self.tokens["root"])
        self.expect("Problem number 4")
        for number in range(1, 5):
            self.assertIn(f"Problem number {number}", self.page.evaluate(browser.FIRST_SCREEN))
        self.expect("iB", within='td[data-title="Memory"]')
        self.check("phone")


if __name__ == "__main__":
    harness.main()
