"""Dashboards and alert rules: they name only metrics that exist, each rule fires when it should and is quiet
on a healthy cluster, and a real Prometheus that reads a real cluster answers what each panel asks."""

import glob
import json
import os
import re
import shutil
import subprocess
import time
import unittest
import urllib.parse
import urllib.request

from tests.kafka import raw
from tests.monitoring import metrics_page
from tests.system.lib import clusters, harness

ROOT = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))

RULES = os.path.join(ROOT, "config", "alerts.yml")
FLAT = "+0x90"  # a value that stays, for an hour and a half in steps of a minute

# What makes each rule fire: series, and minutes until then.
FIRES = {
    "LanceNodeDown": ({'up{job="lance",instance="a"}': "0" + FLAT}, 2),
    "LanceNoMajority": ({"lance_cluster_quorum_available": "0" + FLAT}, 2),
    "LanceRequestsStalled": ({'lance_stall_seconds{cause="reply_buffers"}': "14" + FLAT}, 0),
    "LanceNodesMissing": ({"lance_cluster_healthy_nodes": "2" + FLAT, "lance_cluster_nodes": "3" + FLAT}, 6),
    "LanceDegraded": ({'lance_health_findings{kind="node_offline"}': "1" + FLAT}, 11),
    "LancePeersRefused": ({'lance_peer_refusals_total{reason="cluster"}': "0+1x90"}, 15),
    "LanceLeadersChange": ({"lance_cluster_current_term": "1+1x90"}, 15),
    "LanceFollowersBehind": ({"lance_replication_lag_seconds": "31" + FLAT}, 6),
    "LanceNoMajorityInTime": ({"lance_quorum_failures_total": "0+1x90"}, 5),
    "LanceWritesRefused": ({"lance_disk_watermark": "2" + FLAT}, 1),
    "LanceDiskFills": ({"lance_disk_free_bytes": "1000000-1000x90"}, 60),
    "LanceLogFenced": ({"lance_fenced_logs": "1" + FLAT}, 1),
    "LanceWalFails": ({"lance_wal_failures_total": "0+1x90"}, 5),
    "LanceDataDamaged": ({"lance_damaged_batches": "1" + FLAT}, 1),
    "LanceRecordsMissing": ({"lance_missing_records": "1" + FLAT}, 1),
    "LanceFlushesSlow": ({'lance_io_flush_latency_seconds_bucket{le="0.1"}': "0+9x90",
                          'lance_io_flush_latency_seconds_bucket{le="0.3"}': "0+10x90",
                          'lance_io_flush_latency_seconds_bucket{le="+Inf"}': "0+10x90"}, 15),
    "LanceNodeSaturated": ({"lance_connection_saturation_ratio": "1" + FLAT}, 11),
    "LanceShareFills": ({'lance_client_state_saturation_ratio{kind="groups"}': "0.8" + FLAT,
                         'lance_client_state_saturation_ratio{kind="producers"}': "0.7" + FLAT,
                         'lance_client_state_saturation_ratio{kind="requests"}': "1" + FLAT}, 6),
    "LanceCertificateEnds": ({"lance_tls_certificate_expiry_seconds": "90-60x90"}, 5),  # it has ended
    "LanceFilesNotTaken": ({"lance_auth_reload_failures_total": "0+1x90"}, 5),
    "LanceStrangersKnock": ({'lance_auth_failures_total{reason="unknown_token"}': "0+120x90"}, 15),
    "LanceVersionsDiffer": ({'lance_build_info{version="1",commit="a"}': "1" + FLAT,
                             'lance_build_info{version="1",commit="b"}': "1" + FLAT}, 61),
    "LanceTransactionOpen": ({"lance_transaction_oldest_age_seconds": "301" + FLAT}, 0),
    "LanceCompactionBlocked": ({"lance_compaction_blocked_partitions": "1" + FLAT}, 16),
    "LanceGroupLags": ({'lance_consumer_group_max_lag_seconds{group="a"}': "901" + FLAT,
                        'lance_consumer_group_members{group="a"}': "1" + FLAT,
                        'lance_consumer_group_max_lag_seconds{group="b"}': "901" + FLAT,
                        'lance_consumer_group_members{group="b"}': "0" + FLAT}, 16),
    "LanceRetentionOvertakes": ({
        'lance_consumer_group_retention_left_seconds{group="a"}': "600" + FLAT,
        'lance_consumer_group_retention_left_seconds{group="b"}': "-1" + FLAT}, 1),
    "LanceGroupMissedRecords": ({
        'lance_consumer_group_last_gap_timestamp_seconds{group="a"}': "30" + FLAT,
        'lance_consumer_group_last_gap_timestamp_seconds{group="b"}': "0" + FLAT}, 1),
    "LanceTeeStuck": ({"lance_tees_retrying": "1" + FLAT}, 16),
    "LanceMirrorBehind": ({'lance_mirror_age_seconds{link="a"}': "61" + FLAT,
                           'lance_mirror_age_seconds{link="b"}': "1" + FLAT}, 6),
    "LanceMirrorStopped": ({'lance_mirror_topics{link="a",state="stopped"}': "1" + FLAT,
                            'lance_mirror_topics{link="a",state="own"}': "1" + FLAT}, 6),
    "LanceMirrorGap": ({'lance_mirror_gap_records_total{link="a"}': "0+1x90"}, 5),
    "LanceBucketFails": ({"lance_remote_failing_seconds": "30+60x90"}, 6),
    "LanceBucketReadOnly": ({"lance_remote_writable": "0" + FLAT}, 16),
    "LanceBucketStateOld": ({"lance_remote_state_age_seconds": "901" + FLAT}, 6),
    "LanceObjectUnreadable": ({"lance_remote_unreadable_segments": "1" + FLAT}, 1),
}


def tool(name):
    found = shutil.which(name, path=os.pathsep.join(
        (os.path.join(ROOT, "build", "tools"), os.environ["PATH"])))
    if not found:
        raise unittest.SkipTest(f"{name} is missing: ./dev test fetches it")
    return found


def rules():
    """[(name, text of the rule)] in the order of the file."""
    with open(RULES, encoding="utf-8") as file:
        parts = file.read().split("- alert: ")[1:]
    return [(part.split("\n", 1)[0], part) for part in parts]


def expressions(text):
    found = re.search(r"expr: (?:>-\n)?(.*?)\n        (?:for|labels):", text, re.S)
    return " ".join(found[1].split())


def panels():
    """(dashboard, panel, query) of every target."""
    for path in sorted(glob.glob(os.path.join(ROOT, "config", "grafana", "*.json"))):
        with open(path, encoding="utf-8") as file:
            dashboard = json.load(file)
        for panel in dashboard["panels"]:
            for target in panel["targets"]:
                yield dashboard["title"], panel["title"], target["expr"]


class Names(harness.Test):
    """Against the page of metrics, which is what a node tells."""

    @classmethod
    def setUpClass(cls):
        cls.known = metrics_page.names(metrics_page.read())

    def test_the_page_says_what_a_node_says(self):
        with harness.Broker() as node:
            self.assertEqual(metrics_page.read(), metrics_page.written_anew(metrics_page.read(), node))

    def judge(self, where, expression):
        for name in re.findall(r"\blance_\w+", expression):
            self.assertIn(name, self.known, where)

    def test_dashboards_and_rules_use_metrics_that_exist(self):
        self.assertGreater(len(self.known), 80)
        self.assertEqual(len({dashboard for dashboard, _, _ in panels()}), 6)
        for dashboard, panel, query in panels():
            self.judge(f"{dashboard}: {panel}", query)
        for name, text in rules():
            self.judge(name, expressions(text))

    def test_each_rule_has_its_page_of_the_runbook(self):
        for name, text in rules():
            self.assertRegex(text, r"severity: (critical|warning)}", name)
            page = " ".join(text.split("runbook: >-")[1].split())
            self.assertGreater(len(page), 100, name)
            for command in re.findall(r"lnc (?:topic|cluster|segment|acl) \w+", page):
                self.assertEqual(harness.run(harness.program("lnc"), *command.split()[1:], "--help").code, 0,
                                 command)


class Rules(harness.Test):
    def test_each_fires_when_it_should_and_not_before(self):
        promtool = tool("promtool")
        self.assertEqual([name for name, _ in rules()], list(FIRES))
        inputs, questions = [], []
        for name, (series, minutes) in FIRES.items():
            inputs += [{"series": one, "values": values} for one, values in series.items()]
            count = f'count(ALERTS{{alertname="{name}",alertstate="firing"}})'
            questions.append({"expr": count, "eval_time": f"{minutes}m",
                              "exp_samples": [{"labels": "{}", "value": 1}]})
            if re.search(r"for: \d+m", dict(rules())[name]):
                questions.append({"expr": count, "eval_time": "0m", "exp_samples": []})
        # One test for all, since each has a database of its own; no two rules read the same series.
        tests = [{"interval": "1m", "input_series": inputs, "promql_expr_test": questions}]
        path = os.path.join(harness.temp_dir(), "test.yml")
        with open(path, "w", encoding="ascii") as file:
            json.dump({"rule_files": [RULES], "evaluation_interval": "1m", "tests": tests}, file)
        for words in (["check", "rules", RULES], ["test", "rules", path]):
            told = subprocess.run([promtool, *words], capture_output=True, text=True, check=False,
                                  timeout=240)
            self.assertEqual(told.returncode, 0, told.stdout + told.stderr)


class Prometheus(harness.Test):
    """Reads a cluster under a little load every second."""

    SECONDS = 12  # of load: rates need some samples

    def ask(self, path, **parameters):
        url = f"http://127.0.0.1:{self.port}/api/v1/{path}?{urllib.parse.urlencode(parameters)}"
        with urllib.request.urlopen(url, timeout=30) as reply:
            return json.load(reply)["data"]

    def reading(self):
        try:
            targets = self.ask("targets")["activeTargets"]
        except OSError:
            return False
        return [target["health"] for target in targets] == ["up"] * 9

    def start(self, cluster):
        place = harness.temp_dir()
        with open(os.path.join(place, "prometheus.yml"), "w", encoding="ascii") as file:
            json.dump({"global": {"scrape_interval": "1s", "evaluation_interval": "1s"},
                       "rule_files": [RULES],
                       "scrape_configs": [
                           {"job_name": job, "metrics_path": path, "static_configs": [
                               {"targets": [node.ready["metrics"] for node in cluster]}]}
                           for job, path in (("lance", "/metrics"),
                                             ("lance-partitions", "/metrics/partitions"),
                                             ("lance-groups", "/metrics/groups"))]}, file)
        self.port, = clusters.free_ports(1)
        log = open(os.path.join(place, "log"), "wb")
        self.addCleanup(log.close)
        process = subprocess.Popen(
            [tool("prometheus"), "--config.file", os.path.join(place, "prometheus.yml"),
             "--storage.tsdb.path", os.path.join(place, "data"),
             "--web.listen-address", f"127.0.0.1:{self.port}"], stdout=log, stderr=log)
        self.addCleanup(process.wait)
        self.addCleanup(process.kill)
        self.assertTrue(harness.wait_until(self.reading, 60, 0.2), "it does not read the nodes")

    def test_it_answers_every_panel_and_no_rule_fires(self):
        tool("prometheus")
        cluster = clusters.Cluster(3, harness.SMALL_SEGMENTS + "[disk]\nballast_bytes = 0\n")
        self.addCleanup(cluster.kill)
        cluster.start(seconds=90)
        self.start(cluster)

        def load():
            for words in (("produce", "--topic", "t", "--create", "--data", "x"),
                          ("consume", "--topic", "t", "--group", "g", "--commit", "-n", "1")):
                self.assertEqual(harness.lnc(*words, server=cluster.servers).code, 0)
            raw.leader(cluster[1].client_address, "t")
            raw.fetch(cluster[1].client_address, "no such topic", 0)

        until = time.monotonic() + self.SECONDS
        while time.monotonic() < until:
            load()
        for dashboard, panel, query in panels():
            with self.subTest(dashboard=dashboard, panel=panel):
                asked = (query.replace("$job", "lance").replace("$instance", ".*")
                         .replace("$__rate_interval", "10s"))
                self.assertNotIn("$", asked)

                def answered(asked=asked):  # A rate needs two recent samples, and a scrape may fail.
                    return self.ask("query", query=asked)["result"] or load()

                self.assertTrue(harness.wait_until(answered), asked)
        firing = [alert["labels"]["alertname"] for alert in self.ask("alerts")["alerts"]
                  if alert["state"] == "firing"]
        self.assertEqual(firing, [])


if __name__ == "__main__":
    harness.main()
