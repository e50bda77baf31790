"""Kafka's clients, lnc and the console work with Keycloak through the ends of tokens and a change
of its key. `./dev keycloak` runs this trial.

    keycloak_test.py <bindir>"""

import base64
import json
import os
import pathlib
import re
import subprocess
import time

from tests.console import browser
from tests.kafka import tools
from tests.system.lib import clusters, harness, keycloak
from tests.system.lib.waiting import wait_for
from tests.system.security import auth_test, oauth_test

START_S = 600
JWT = re.compile(r"eyJ[\w-]+\.eyJ[\w-]+\.")


def kafka_clients():
    python = tools.python_program("oauth/python_oauth.py")
    java = ["java", "-XX:TieredStopAtLevel=1", "-cp", f"{tools.kafka_jars()}/*",
            f"-Dlog4j2.configurationFile={tools.kafka_jars()}/log4j2.properties",
            os.path.join(tools.PROGRAMS, "oauth", "OAuthClient.java")]
    return {"java": (java, {}), "librdkafka": tools.with_library(python, "librdkafka"),
            "kafka-python": tools.with_library(python, "kafka-python"),
            "franz-go": tools.go_program("oauth")}


def key_of(token):
    return json.loads(base64.urlsafe_b64decode(token.split(".")[0] + "=="))["kid"]


class Trial(oauth_test.WithIssuer, browser.Test):
    def setUp(self):
        browser.Test.setUp(self)
        self.root = harness.temp_dir()
        try:
            self.clients = kafka_clients()
            self.keycloak = keycloak.Keycloak(self.root, *clusters.free_ports(1))
        except tools.Missing as missing:
            self.skipTest(str(missing))
        access = auth_test.Access(self.root)
        access.allow("token:sso:service-account-shop", "all", "*")
        access.allow("group:sso:/Data%20Team", "all", "*")
        self.start(f'[[auth.issuer]]\nurl = "{self.keycloak.url}"\naudience = "lance"\n'
                   'prefix = "sso:"\nrequire = {}\nuser_claim = "preferred_username"\n'
                   'groups_claim = "groups"\nclient_id = "lance"\ntitle = "Keycloak"\n')
        self.url = browser.url_of(self.broker)
        self.keycloak.launch(self.url)
        self.addCleanup(self.keycloak.stop)
        wait_for(lambda: json.loads(self.broker.http("/api/session")[2])["issuers"][0],
                 lambda issuer: issuer["token_endpoint"], seconds=harness.SLOWEST * START_S,
                 every=1, show=self.keycloak.log.read_text)
        self.home = {"XDG_CONFIG_HOME": os.path.join(self.root, "home")}
        self.processes = {}

    def output(self, name, stream="out"):
        return pathlib.Path(self.root, f"{name}.{stream}").read_text()

    def launch(self, name, words, environment):
        place = os.path.join(self.root, name)
        with open(place + ".out", "wb") as out, open(place + ".err", "wb") as errors:
            process = subprocess.Popen(words, env=os.environ | environment, stdin=subprocess.PIPE,
                                       stdout=out, stderr=errors, bufsize=0)
        self.enterContext(process)
        self.addCleanup(process.kill)
        self.processes[name] = process
        return process

    def launch_lnc(self, name, *words):
        return self.launch(name, [harness.program("lnc"), "--context", "prod", *words], self.home)

    def assert_ends_well(self, name):
        self.assertEqual(self.processes[name].wait(START_S), 0, self.output(name, "err"))

    def enter_password(self):
        self.page.fill("#username", "ann")
        self.page.fill("#password", keycloak.SECRET)
        self.page.click("#kc-login")

    def log_in_with_lnc(self):
        saved = harness.lnc("context", "save", "prod", "--server", self.broker.ready["lwp"],
                            "--tls-ca", self.made.path("ca.crt"), env=self.home)
        self.assertEqual(saved.code, 0, saved)
        self.launch_lnc("login", "login")
        asked = wait_for(lambda: re.search(r"open (\S+) and", self.output("login", "err")),
                         seconds=300, show=lambda: self.output("login", "err"))
        self.page.goto(asked[1])
        self.enter_password()
        self.page.click('[name="accept"]')
        self.assert_ends_well("login")

    def log_in_to_the_console(self):
        browser.Test.setUp(self)  # The new page has no session at Keycloak.
        self.visit("topics")
        self.page.click('button:text-is("Log in with Keycloak")')
        self.enter_password()
        self.expect("token:sso:ann", within="header")
        self.expect("orders")
        self.page.errors()  # Keycloak's own pages may have logged some.

    def feed_lnc(self, lifetimes):
        until = time.monotonic() + lifetimes * keycloak.LIFETIME_S
        while time.monotonic() < until:
            for name in (*self.clients, "produce", "consume"):
                self.assertIsNone(self.processes[name].poll(), self.output(name, "err"))
            self.processes["produce"].stdin.write(b"%d\n" % len(self.fed))
            self.fed.append(str(len(self.fed)))
            time.sleep(0.1)

    def progress(self):
        return {name: len(self.output(name).split()) for name in self.clients}

    def test_five_lifetimes_and_a_new_key(self):
        self.log_in_with_lnc()
        self.log_in_to_the_console()
        for name, (words, environment) in self.clients.items():
            self.lnc("topic", "create", name)
            self.launch(name, [*words, self.broker.ready["lwp"], self.made.path("ca.crt"),
                               self.keycloak.token_url, name], environment)
        self.launch_lnc("produce", "produce", "-t", "orders")
        self.launch_lnc("consume", "consume", "-t", "orders", "--follow")
        wait_for(lambda: all(self.progress().values()), seconds=600, every=1,
                 show=lambda: {name: self.output(name, "err") for name in self.clients})

        self.fed = []
        first_key = key_of(self.keycloak.service_token())
        for change in (lambda: None, self.keycloak.add_key,
                       lambda: self.keycloak.withdraw_key(first_key)):
            change()
            self.feed_lnc(1.5)
            before = self.progress()
            self.feed_lnc(0.5)
            for name, count in self.progress().items():
                self.assertGreater(count, before[name], name)
        self.assertNotEqual(key_of(self.keycloak.service_token()), first_key)

        for name in (*self.clients, "produce"):
            self.processes[name].stdin.close()
        for name in self.clients:
            self.assert_ends_well(name)
            *read, sent = self.output(name).split()
            self.assertEqual(read, [str(number) for number in range(int(sent))], name)
            self.assertEqual(self.output(name, "err"), "", name)
            print(f"{name}: {sent} records")
        self.assert_ends_well("produce")
        wait_for(lambda: self.output("consume").split(), equals=self.fed, seconds=300)
        self.visit("topics")
        self.expect("franz-go")
        self.launch_lnc("logout", "logout")
        self.assert_ends_well("logout")
        self.assertNotIn("not revoked", self.output("logout", "err"))

        self.assertRegex(self.keycloak.service_token(), JWT)
        self.assertNotIn("login failed", self.broker.log())
        self.assertNotRegex(self.broker.log(), JWT)
        for name in self.processes:
            self.assertNotRegex(self.output(name) + self.output(name, "err"), JWT)


if __name__ == "__main__":
    harness.main()
