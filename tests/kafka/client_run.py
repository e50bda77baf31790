"""One run of one client's program against one broker; clients/story.py says what it does."""

import os
import subprocess
import tempfile
import threading
import time

from tests.kafka import tools
from tests.kafka.clients import story

LONGEST_SECONDS = 300


def look(broker, topic, codecs, count, with_headers):
    """What `lnc consume` shows of the topic is what the client wrote, to the byte."""
    expected = story.Expected(codecs, count, with_headers)
    for row in broker.lnc("--json", "consume", "--topic", topic).json_lines():
        expected.take(row["key"].encode(), row["value"].encode(),
                      [(one["name"], one["value"].encode()) for one in row.get("headers", [])])
    if expected.left:
        raise AssertionError(f"lnc consume lacks {len(expected.left)} of {expected.total} records")


class ClientRun:
    """verdict: `ok`, `FAILED` or `skipped`; why: the reason of the latter two."""

    def __init__(self, name, broker, count):
        self.name, self.broker, self.count = name, broker, count
        self.version, self.codecs, self.why, self.seconds = "", [], "", 0.0
        try:
            call = tools.CLIENTS[name]()
        except tools.Missing as missing:
            self.verdict, self.why = "skipped", str(missing)
            return
        except tools.Failed as error:
            self.verdict, self.why = "FAILED", str(error)
            return
        began = time.monotonic()
        try:
            self._run(*call)
            self.verdict = "ok"
        except AssertionError as error:
            self.verdict, self.why = "FAILED", str(error)
        self.seconds = time.monotonic() - began

    def _run(self, words, environment):
        topic = f"{self.name.replace('.', '-')}-{time.monotonic_ns() % 10**9}"
        with tempfile.TemporaryFile("w+", encoding="utf-8", errors="replace") as errors:
            process = subprocess.Popen(
                [*words, self.broker.servers, topic, str(self.count)], text=True,
                env=os.environ | {"PYTHONDONTWRITEBYTECODE": "1"} | environment
                | self.broker.environment,
                stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=errors)
            limit = threading.Timer(LONGEST_SECONDS, process.kill)
            limit.start()
            last = ""
            try:
                for line in process.stdout:
                    last = line.strip()
                    if last.startswith("stored "):
                        self._stored(topic, *last.split()[1:])
                        process.stdin.write("\n")
                        process.stdin.flush()
                code = process.wait()
            finally:
                limit.cancel()
                process.kill()
                process.wait()
                process.stdout.close()
                process.stdin.close()
            if code != 0 or not last.startswith("ok "):
                errors.seek(0)
                raise AssertionError(
                    f"exit code {code}, last line {last!r}:\n{errors.read()[-3000:]}")
            self.version = last.removeprefix("ok ")

    def _stored(self, topic, headers, *codecs):
        self.codecs = codecs
        if hasattr(self.broker, "lnc"):
            look(self.broker, topic, codecs, self.count, headers == "headers")
