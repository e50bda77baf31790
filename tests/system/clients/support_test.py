"""What an operator has at hand when something is wrong: `lnc support` keeps secrets out of its file
and works without a broker; contexts choose the broker; the list of topics has their rates."""

import json
import os
import shutil
import socket
import stat
import subprocess
import unittest

from tests.system.lib import harness

SECRET = "hunter2-planted"
CONFIG = f"""
[network]
bind = "127.0.0.1:0"
[http]
bind = "127.0.0.1:0"
[metrics]
bind = "127.0.0.1:0"
[auth]
enabled = true
[tee]
token_file = "tokens-{SECRET}"
targets = "{SECRET}.example"
"""
SECTIONS = ["versions", "cluster status", "topics", "configuration", "doctor", "metrics", "log"]


class Support(harness.Test):
    """A broker with secrets in its configuration, environment, command line, log and data."""

    @classmethod
    def setUpClass(cls):
        root = harness.temp_dir()
        cls.token_file = os.path.join(root, "client.token")
        made = harness.lnc("token", "create", "client", "--file",
                           os.path.join(root, "data", "tokens"))
        assert made.code == 0, made
        cls.token = made.text.strip()
        for path, text in ((cls.token_file, cls.token),
                           (os.path.join(root, f"tokens-{SECRET}"), f"a:1992 {SECRET}\n")):
            with open(path, "w", encoding="ascii") as file:
                file.write(text + "\n")
        cls.broker = harness.Broker(CONFIG, root=root, args=["--mode", "L1"],
                                    env={"PASSWORD": SECRET}).start()
        with open(cls.broker.log_path, "a", encoding="ascii") as log:
            log.write(f"password={SECRET}\n"
                      f"time=2026-01-31T12:00:00Z level=info event=login password={SECRET}\n"
                      f'{{"event":"login","password":"{SECRET}"}}\n')

    @classmethod
    def tearDownClass(cls):
        cls.broker.kill()

    def support(self, broker=None, **environment):
        """What the command says of its file, and the file."""
        broker = broker or self.broker
        path = os.path.join(harness.temp_dir(), "support.txt")
        metrics = "%s:%d" % broker.address("metrics")
        done = broker.lnc("--token-file", self.token_file, "--timeout", "5s", "--json", "support",
                          "-o", path, "--config", broker.config_path, "--log", broker.log_path,
                          "--metrics", metrics, cwd=broker.root,
                          env={"PASSWORD": SECRET, **environment})
        self.assertEqual(done.code, 0, done)
        (told,) = done.json_lines()
        self.assertEqual(stat.S_IMODE(os.stat(path).st_mode), 0o600)
        with open(path, encoding="utf-8") as file:
            text = file.read()
        self.assertEqual((told["file"], told["bytes"]), (path, len(text.encode())))
        for secret in (SECRET, self.token):
            self.assertNotIn(secret, text)
            self.assertNotIn(secret, done.text + done.errors)
        return told, text

    def test_everything_is_collected_but_secrets(self):
        self.assertEqual(self.broker.lnc("--token-file", self.token_file, "topic", "create",
                                         "orders").code, 0)
        told, text = self.support()
        self.assertEqual((told["collected"], told["missing"]), (SECTIONS, []))
        for part in ("\norders ", "mode      standalone\n", "\nenabled = true  # ",
                     "\ntoken_file = (withheld)  # ", " io_uring: ", "\nlance_",
                     " event=listening lwp=127.0.0.1:", " event=login password=(withheld)\n"):
            self.assertIn(part, text)

    def test_the_configuration_is_that_of_the_running_node(self):
        """Whatever it was started with: --config names another file here."""
        path = os.path.join(harness.temp_dir(), "other.toml")
        with open(path, "w", encoding="ascii") as file:
            file.write("[node]\nid = 77\n")
        done = self.broker.lnc("--token-file", self.token_file, "support", "-o", "-", "--config",
                               path, "--log", self.broker.log_path)
        text = done.text.partition("\n==== configuration ====\n")[2].partition("\n==== ")[0]
        self.assertIn("Of the running node", text)
        self.assertIn('\nmode = "L1"  # --mode\n', text)
        self.assertNotIn("id = 77", text)
        self.assertIn("\nlance_", done.text)  # metrics, without being told their port
        self.assertNotIn(SECRET, text)

    def test_the_client_s_certificates_are_not_the_node_s(self):
        _, text = self.support(LANCE_TLS_KEY="/nowhere/client.key")
        self.assertIn("\nenabled = true  # ", text)

    def test_a_node_that_is_down(self):
        with harness.Broker(CONFIG.replace("true", "false"), root=harness.temp_dir()) as broker:
            self.assert_logged("event=listening", broker)
            broker.kill()
            told, text = self.support(broker)
        self.assertEqual([each["name"] for each in told["missing"]],
                         ["cluster status", "topics", "metrics"])
        self.assertIn("\nnot collected: cluster status: ", text)
        self.assertIn(" event=listening ", text)


class OnCall(harness.SharedBroker):
    def test_a_context_is_used_until_something_else_is_named(self):
        env = {"XDG_CONFIG_HOME": harness.temp_dir()}
        address = "%s:%d" % self.broker.address()
        for words in (("context", "save", "here", "--server", address), ("context", "use", "here"),
                      ("topic", "create", "by-context"),
                      ("--context", "here", "topic", "describe", "by-context")):
            done = harness.lnc(*words, env=env)
            self.assertEqual(done.code, 0, done)
        path = os.path.join(env["XDG_CONFIG_HOME"], "lance", "contexts")
        self.assertEqual(stat.S_IMODE(os.stat(path).st_mode), 0o600)
        with socket.socket() as closed:  # bound, and not listening
            closed.bind(("127.0.0.1", 0))
            elsewhere = harness.lnc("--timeout", "1s", "topic", "list", env=env,
                                    server="127.0.0.1:%d" % closed.getsockname()[1])
        self.assertEqual(elsewhere.code, 5, elsewhere)
        with open(path, "a", encoding="ascii") as file:
            file.write("sever = x\n")
        broken = harness.lnc("topic", "list", env=env)
        self.assertEqual(broken.code, 1, broken)
        self.assertIn(f"{path}: line 5: 'sever' is not an option", broken.errors)

    @unittest.skipUnless(os.geteuid() == 0, "only root can be another user")
    def test_the_closed_home_of_another_user_has_no_contexts(self):
        """As with `su -m`, or a container with --user. The missing token ends the command before it
        connects to the default address."""
        home, tools = harness.temp_dir(), harness.temp_dir()
        os.chmod(tools, 0o755)
        tool = shutil.copy(harness.program("lnc"), tools)
        done = subprocess.run([tool, "topic", "list", "--token-file", "/no/such/file"], user=65534,
                              group=65534, extra_groups=[], env={"HOME": home}, cwd="/",
                              stdin=subprocess.DEVNULL, capture_output=True, text=True, check=False)
        self.assertRegex(done.stderr, r"^lnc: /no/such/file: [^\n]*\n$")

    def test_commands_that_need_no_server_ignore_contexts_and_tokens(self):
        root = harness.temp_dir()
        env = {"XDG_CONFIG_HOME": root, "LANCE_TOKEN_FILE": os.path.join(root, "moved")}
        os.mkdir(os.path.join(root, "lance"))
        with open(os.path.join(root, "lance", "contexts"), "w", encoding="ascii") as file:
            file.write("[here]\nsever = x\n")
        tokens, rules = os.path.join(root, "tokens"), os.path.join(root, "rules")
        for words in (("token", "create", "shop", "--file", tokens),
                      ("acl", "allow", "token:shop", "all", "*", "--file", rules),
                      ("segment", "verify", self.broker.data_dir), ("demo", tokens)):
            done = harness.lnc(*words, env=env)
            self.assertEqual(done.code, 0, done)
        self.assertEqual(harness.lnc("token", "list", "--cluster", env=env).code, 1)

    def test_the_rate_of_a_topic_follows_its_producers(self):
        self.broker.lnc("produce", "-t", "busy", "--data", "x" * 120_000)
        self.broker.lnc("topic", "create", "idle")
        listed = {each["name"]: each for each in
                  self.broker.lnc("--json", "topic", "list").json_lines()}
        self.assertEqual(listed["idle"]["bytes_per_s"], 0)
        self.assertEqual(listed["busy"]["bytes_per_s"], listed["busy"]["bytes"] // 60)
        self.assertRegex(self.broker.lnc("topic", "list").text, r"(?m)^busy .* 2.0 KiB/s$")

    def test_a_healthy_node_has_no_problems(self):
        status = self.broker.lnc("cluster", "status").text
        self.assertTrue(status.startswith("node "), status)
        self.assertEqual(json.loads(self.broker.lnc("--json", "cluster", "status").text)["problems"],
                         [])


if __name__ == "__main__":
    harness.main()
