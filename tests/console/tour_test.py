"""Chromium visits every page in every state, on one node and on three. `./dev console` runs the program.

    tour_test.py <bindir> [--manual] [TestClass[.test_name] ...]

The pictures go to build/console. With --manual, those that the manual shows also go to docs/pictures.
"""

import concurrent.futures
import json
import pathlib
import random
import subprocess
import sys
import time

from tests.console import api, browser, nights, pages_test, shop, stage
from tests.system.lib import clusters, harness
from tests.system.lib.waiting import wait_for
from tests.system.security import auth_test

RENEW_MANUAL = "--manual" in sys.argv
NOTICE_SECONDS = 60  # The first screen names an incident within this time.


class Work(pages_test.Work):
    NODES = 3

    def test_a_node_is_drained_and_taken_back(self):
        self.visit("nodes")
        self.press("Drain…", within='tr:has-text("Node 3")')
        self.confirm("Drain", "cluster drain 3")
        self.press("Stop draining…")
        self.confirm("Stop draining", "--undo")
        self.page.waitForSelector('table:not(:has-text("draining"))')

    def test_a_search_continues_beyond_one_request(self):
        self.shop.write("large", [{"value": "needle"}] + [{"value": "x" * 900_000}] * 160)
        self.visit("records", name="large", contains="needle")
        self.expect("No records found so far")
        self.press("Search further")
        self.expect("needle", "Read 161 records", "nothing left")

    def test_partitions_come_in_pages(self):
        self.shop.lnc("topic", "create", "wide", "--partitions", "60", "--replicas", "1")
        self.visit("topic", name="wide")
        self.press("Next")
        self.expect("51–60 of 60", "wide/59")


class OneNode(browser.Test):
    NODES = 1

    def start(self, config=""):
        self.nodes = self.enterContext(shop.running_nodes(self.NODES, config))
        self.url = browser.url_of(self.nodes[0])
        return self.enterContext(shop.Shop(self.nodes))

    def check_all(self, state, topic="orders", group="shipping", expected=None):
        for page in self.each_page(topic, group):
            self.expect(*(expected or {}).get(page, ()))
            self.check(f"{state}-{page or 'now'}")

    def test_empty(self):
        site = self.start()
        self.check_all("empty", expected={
            "": ["healthy"], "topics": ["No topics"], "groups": ["No consumer groups"],
            "refused": ["No refused logins"], "topic": ["Not found"], "group": ["Not found"]})
        site.lnc("topic", "create", "orders")
        self.visit("records", name="orders")
        self.expect("No records")

    def test_with_data_also_in_the_dark_and_on_a_phone(self):
        site = self.start()
        site.start_trade()
        site.start_crashing_consumer()
        expected = {
            "": ["billing is stuck"], "topics": ["page-views"], "groups": ["shipping", "stuck"],
            "clients": ["checkout", "confluent-kafka-python", "orders"], "changes": ["payments"],
            "topic": ["orders/5"], "records": ["customer-"], "topic/clients": ["checkout"],
            "topic/groups": ["shipping"], "group": ["Stuck on record 41", "12,50", "billing-1"]}
        self.check_all("data", group="billing", expected=expected)
        self.visit()
        self.press("p99 by stage")
        self.expect("flush", within=".plot:has(canvas)")
        self.check("stages")
        self.press("Last day")
        self.check("day")
        self.page.emulateMedia({"colorScheme": "dark"})
        self.check_all("dark", group="billing", expected=expected)
        self.page.setViewportSize(browser.PHONE)
        self.check_all("phone", group="billing", expected=expected)

    def test_a_stuck_record_is_copied_and_skipped_with_the_keyboard(self):
        site = self.start()
        site.start_crashing_consumer()
        self.visit("group", name="billing")
        self.expect("Stuck on record 41")
        site.close()
        self.expect("The group has no members now")
        self.tab_to("Copy to a topic and skip…")
        self.page.key("Enter")
        self.expect("--record 41 --copy-to payments-skipped", within="dialog:has(.primary:enabled)")
        self.check("skip")
        self.tab_to("Copy and skip")
        self.page.key("Enter")
        self.expect("The change was made", within="dialog")
        self.page.key("Escape")
        self.expect("record:42", within="#console:not(:has(dialog)) table")
        self.assertEqual(json.loads(site.lnc("consume", "-t", "payments-skipped").text)["total"], "12,50")

    def tab_to(self, label):
        for _ in range(30):
            self.page.key("Tab")
            if self.page.texts(":focus") == [label]:
                return
        self.fail(f"the Tab key does not reach {label}")

    def test_markup_on_a_phone(self):
        self.start().start_markup()
        self.page.setViewportSize(browser.PHONE)
        self.check_all("markup", "markup", shop.MARKUP,
                       dict.fromkeys(("groups", "clients", "records"), [shop.MARKUP]))

    def test_while_nodes_die(self):
        self.start().start_trade()
        self.visit("groups")
        self.expect("shipping")
        if self.NODES > 1:
            self.nodes[2].kill()
            self.check_all("one-down", expected={
                "": ["Node 3 is offline"], "clients": ["lacks node 3", "checkout"], "nodes": ["offline"],
                "topic": ["3 not in sync"], "records": ["customer-"]})
        self.visit()
        self.nodes[0].kill()
        self.expect("does not answer", "The page has data from", "Last known", within="body")
        self.check("stale")
        for page in self.each_page("orders", "shipping"):
            self.expect("This node does not answer", within="body")
            self.check(f"dead-{page}")
        node = self.nodes[0]
        node.addresses, node.args = False, [
            "--listen", node.ready["lwp"], "--http", node.ready["http"], "--metrics", "127.0.0.1:0"]
        node.start()
        self.expect("Lag in records")

    def start_with_logins(self, config=""):
        """Returns the tokens of an administrator, and of a user with rights to other topics."""
        access = auth_test.Access(harness.temp_dir())
        root, guest = access.token("root"), access.token("guest")
        access.allow("token:root", "all", "*")
        access.allow("token:guest", "consume", "public-*")
        site = self.start(access.config(segments="", extra=config))
        token_file = pathlib.Path(harness.temp_dir(), "token")
        token_file.write_text(root, encoding="ascii")
        as_root = {"LANCE_TOKEN_FILE": str(token_file)}
        site.lnc("produce", "-t", "salaries", "--create", stdin=b"confidential\n", env=as_root)
        site.lnc("consume", "-t", "salaries", "--group", "payroll", "--commit", env=as_root)
        return root, guest

    def test_without_rights(self):
        _, guest = self.start_with_logins()
        self.visit()
        self.log_in(guest, user="guest")
        for page in self.each_page("salaries", "payroll"):
            self.check(f"guest-{page}")
            shown = "".join(self.page.texts("main :is(table, article, ol, pre, .plot)"))
            self.assertNotRegex(shown, "salaries|confidential", page)
            if page in ("topic", "records", "topic/settings"):
                self.expect("Not permitted")

    def test_after_the_login_has_ended(self):
        root, _ = self.start_with_logins("[console]\nsession_s = 20\n")
        self.visit("records", name="salaries")
        self.log_in(root)
        self.expect("confidential")
        self.press("Delete topic…")
        self.expect("Your login has ended")
        self.check("ended")
        for page in self.each_page("salaries", "payroll"):
            self.expect("Log in", within="h1")
            self.assertNotRegex(self.page.innerText("body"), "salaries|confidential", page)
        self.log_in(root)
        self.expect("payroll", "salaries/0")


class ThreeNodes(OneNode):
    NODES = 3


class Nights(browser.Test):
    """The first screen of a small laptop names cause and command, without a click or scrolling."""

    def watch(self, name, nodes):
        with nights.NIGHTS[name](harness.bindir(), nodes) as night:
            self.url = night.url
            self.visit()
            if night.login:
                self.log_in(night.login)

            def missing():
                # A pattern may follow the problem of its symptom, such as a group without consumers.
                shown = self.page.evaluate(browser.FIRST_SCREEN if name in nights.EIGHT else
                                           "document.querySelector('main').textContent").lower()
                return [text for text in (night.cause, night.command) if text.lower() not in shown]

            left = night.began + max(NOTICE_SECONDS, night.notice_s) - time.monotonic()
            try:
                wait_for(missing, equals=[], what="the first screen has the cause and the command",
                         seconds=left, every=1, show=lambda: self.page.innerText("main"))
            finally:
                print(f"{time.monotonic() - night.began:.0f} s", end=" ", flush=True)
                self.picture(f"Nights/{name}-{nodes}", whole=False)
            self.check(f"{name}-{nodes}-whole")
            if "groups" in night.hits:
                self.visit("group", name=night.hits["groups"])
                if name == "open_transaction":
                    self.expect("pay-1", within="table")
                self.check(f"{name}-{nodes}-group")
            self.visit("clients")
            self.check(f"{name}-{nodes}-clients")
            self.assertEqual(nights.wrong_advice(night), [])
            if night.cure:
                self.cure(night)
            self.assertEqual(night.stage.failures, [])

    def cure(self, night):
        """Follows the remedy with the command of the page, until the page no longer has the problem."""
        self.visit()
        self.expect(night.command)
        commands = self.page.evaluate("[...document.querySelectorAll('main code')].map((each) => each.textContent)")
        night.cure(next(each for each in commands if night.command in each))
        wait_for(lambda: not nights.is_open(night), seconds=harness.SLOWEST * night.end_s, every=1,
                 show=lambda: night.stage.api.get("now"))
        if not night.stays:
            wait_for(lambda: self.page.innerText("main"), lambda text: night.cause not in text,
                     every=1)


for _name in nights.EIGHT:
    for _nodes in (1, 3):
        setattr(Nights, f"test_{_name}_on_{_nodes}", lambda self, night=(_name, _nodes): self.watch(*night))
for _night in nights.PATTERNS.items():
    setattr(Nights, "test_%s_on_%d" % _night, lambda self, night=_night: self.watch(*night))


class Soak(browser.Test):
    def test_each_page_while_the_soak_runs(self):
        stage.kafka()
        from tests.soak import plan
        from tests.soak import soak

        course = soak.Soak(plan.Plan(0.1, rate=500), random.Random(harness.seed()), 120)
        args = course.cluster[1].args  # The console has to keep its address when its node restarts.
        args[args.index("--http") + 1] = f"127.0.0.1:{clusters.free_ports(1)[0]}"
        application = course.plan.applications[0]
        set_up, shown = course.site.set_up, set()

        def browse(ended):
            while not ended.done():
                for page in self.each_page(next(iter(application.topics)), application.group):
                    self.check(page)
                    if self.page.texts("table"):
                        shown.add(page)
                    concurrent.futures.wait([ended], 2)  # The browser has to leave CPU time to the nodes.

        # The soak's first fault waits for the login, which needs a running node.
        def set_up_and_log_in():
            set_up()
            self.url = browser.url_of(course.cluster[1], "https")
            self.visit()
            self.log_in(course.site.tokens["root"])
            logged_in.set_result(None)

        course.site.set_up, logged_in = set_up_and_log_in, concurrent.futures.Future()
        with concurrent.futures.ThreadPoolExecutor() as threads:
            run = threads.submit(course.run, 120)
            concurrent.futures.wait([run, logged_in], return_when="FIRST_COMPLETED")
            browse(run)
            run.result()
        self.assertGreaterEqual(shown, {"", "topics", "topic", "records", "groups", "group", "clients", "changes"})


class Manual(browser.Test):
    def publish(self, name):
        self.page.waitForSelector("main:not(:has(.notice.warn))")
        self.picture(f"Manual/{name}", whole=False)
        if RENEW_MANUAL:
            subprocess.run(["pngquant", "--force", "--strip", "--nofs", "--speed", "1", "--output",
                            browser.HERE.parents[1] / "docs" / "pictures" / f"{name}.png", "128",
                            browser.PICTURES / "Manual" / f"{name}.png"], check=True)

    def test_pictures(self):
        nodes = self.enterContext(shop.running_nodes(3))
        self.url = browser.url_of(nodes[0])
        site = self.enterContext(shop.Shop(nodes))
        site.start_trade()
        site.start_crashing_consumer()
        samples = 18 if RENEW_MANUAL else 3  # Three minutes of samples fill the width of a plot.
        wait_for(lambda: api.Api(nodes[0]).get("history")["records_per_s"],
                 lambda rates: sum(map(bool, rates)) >= samples, seconds=1500, every=5)
        self.visit()
        self.expect("billing is stuck")
        self.publish("now")
        self.visit("group", name="billing")
        self.expect("12,50")
        self.publish("group")
        self.visit("clients", sort="writes")
        self.publish("clients")
        self.page.emulateMedia({"colorScheme": "dark"})
        self.visit("records", name="orders")
        self.publish("records")


if __name__ == "__main__":
    harness.main([word for word in sys.argv[1:] if word != "--manual"])
