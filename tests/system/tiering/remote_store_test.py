"""`lance doctor` against a real S3 server, with each kind of credentials and of failure; a node with
a store that refuses requests; a folder as the store of `lance dev`."""

import os
import pathlib
import re
import subprocess

from tests.system.lib import clusters, harness, s3_proxy, s3_server
from tests.system.lib.waiting import wait_for

CHECKS = ("bucket", "bucket_owner", "bucket_objects", "bucket_guards")
ENCRYPTION = "x-amz-server-side-encryption"
CLUSTER = "0f8b0000-0000-4000-8000-000000000001"
OTHER = "0f8b0000-0000-4000-8000-000000000002"


def owner_text(cluster):
    return f"lance-owner 1\ncluster {cluster}\nstore {OTHER}\n"


class Doctor(harness.Test):
    @classmethod
    def setUpClass(cls):
        cls.server = cls.enterClassContext(s3_server.Server())

    def setUp(self):
        self.root = pathlib.Path(harness.temp_dir())
        self.proxy = self.enterContext(s3_proxy.Proxy(self.server))

    def tearDown(self):
        for key in self.server.objects():
            self.server.delete(key)

    def file(self, name, text):
        (self.root / name).parent.mkdir(exist_ok=True)
        (self.root / name).write_text(text, encoding="utf-8")
        return str(self.root / name)

    def doctor(self, settings, env=None):
        """Returns the findings about the bucket by name."""
        return s3_server.doctor(settings, self.root / "data", env)

    def assert_works(self, settings, env=None):
        found = self.doctor(settings, env)
        self.assertEqual([found[name]["status"] for name in CHECKS], ["ok"] * 4, found)
        # A busy machine may be too slow for a whole segment.
        self.assertRegex(found["bucket_segment"]["what"], "33 MiB was written|one of 8 MiB was written")

    def assert_warns(self, name, what, fix, env=None, **keys):
        found = self.doctor(self.server.settings(**keys), env)[name]
        self.assertEqual(found["status"], "warn", found)
        self.assertRegex(found["what"], what)
        self.assertRegex(found["fix"], fix)

    def test_each_style_and_kind_of_credentials_works_and_leaves_nothing(self):
        settings = self.server.settings
        self.assert_works(settings())
        self.assert_works(settings(prefix="", path_style=False,
                                   endpoint=self.server.endpoint.replace("127.0.0.1", "localhost")))
        self.assert_works(settings(credentials="environment", credentials_file=None),
                          {"AWS_ACCESS_KEY_ID": s3_server.KEY, "AWS_SESSION_TOKEN": "",
                           "AWS_SECRET_ACCESS_KEY": s3_server.SECRET})
        service = self.enterContext(s3_proxy.CredentialService())
        token = self.file("token", service.token + "\r\n")
        for kind in ("web_identity", "container", "instance"):
            self.assert_works(settings(**service.settings(kind, token)),
                              {"http_proxy": self.proxy.endpoint, "no_proxy": ""})
        self.assertEqual(service.issued, 3)
        self.assertEqual(self.proxy.requests, [])
        self.assertEqual(self.server.objects(prefix=""), {})
        self.assert_warns("bucket", "no credentials: .* 403 AccessDenied", "remote.token_file",
                          **service.settings("web_identity", self.file("token", "other")))
        (self.root / "folder").mkdir()
        self.assert_works({"url": f"file://{self.root}/folder"})

    def test_a_wrong_setting_is_named_with_its_remedy(self):
        def keys(key, secret):
            return self.file("keys", f"aws_access_key_id={key}\naws_secret_access_key={secret}\n")

        self.assert_warns("bucket", "SignatureDoesNotMatch", "secret key",
                          credentials_file=keys(s3_server.KEY, "wrong"))
        self.assert_warns("bucket", "the store answers 40", "credentials",
                          credentials_file=keys("wrong", s3_server.SECRET))
        self.assert_warns("bucket", "No such file", "remote.credentials_file",
                          credentials_file=str(self.root / "none"))
        self.assert_warns("bucket", "NoSuchBucket", "create the bucket", url="s3://other")
        self.assert_warns("bucket", "the store answers 400", "remote.region", region="eu-west-1")
        self.assert_warns("bucket", "connect", "the store runs", allow_plaintext=True,
                          endpoint=f"http://127.0.0.1:{clusters.free_ports(1)[0]}")
        unencrypted = self.doctor(self.server.settings(via=self.proxy, allow_plaintext=False))
        self.assertEqual(unencrypted["bucket"]["status"], "skip")
        self.assertEqual(self.proxy.requests, [])
        with s3_server.Server(tls=True) as secure:
            self.assert_works(secure.settings())
            self.assertIn("remote.ca", self.doctor(secure.settings(ca=None))["bucket"]["fix"])

    def test_a_store_that_misbehaves_is_found(self):
        proxy = self.proxy

        def accepts(refusal):
            def fault(handler):
                answer = proxy.forward(handler)
                return (200, {"etag": "e"}, b"") if answer[0] == refusal else answer
            return fault

        proxy.refuse(403, "AccessDenied", only="PUT")
        self.assert_warns("bucket_objects", "PUT doctor/.* AccessDenied", "s3:PutObject", via=proxy)
        proxy.corrupt()
        self.assert_warns("bucket_objects", "other bytes", "consistent", via=proxy)
        proxy.disturb(accepts(412), "PUT")
        self.assert_warns("bucket_guards", "despite If-None-Match.*despite If-Match",
                          "without conditional writes", via=proxy)
        proxy.disturb(accepts(400), "PUT")
        self.assert_warns("bucket_guards", "wrong Content-MD5", "verifies", via=proxy)
        self.assertEqual(self.server.objects(), {})
        proxy.refuse(403, "AccessDenied", only="DELETE")
        self.assert_warns("bucket_objects", "doctor/.* stays", "s3:DeleteObject", via=proxy)
        redirect = f"<Error><Endpoint>a\n\u009b{'b' * 9000}</Endpoint></Error>".encode()
        proxy.disturb(lambda _: (301, {}, redirect))
        self.assert_warns("bucket", "301", r"calls a \?+b{1,500}\.\.\.$", via=proxy)
        proxy.hang()
        self.assert_warns("bucket", "no answer for 10 s", "the store runs", via=proxy)

    def refuse_if(self, applies, status, code):
        refusal = f"<Error><Code>{code}</Code></Error>".encode()
        self.proxy.disturb(
            lambda handler: (status, {}, refusal) if applies(handler) else self.proxy.forward(handler))

    def test_each_request_of_a_restore_and_an_adoption_is_tried(self):
        proxy = self.proxy
        self.refuse_if(lambda handler: "if-match" in handler.headers, 412, "PreconditionFailed")
        self.assert_warns("bucket_guards", "^the store refuses a valid If-Match", "also work", via=proxy)
        self.refuse_if(lambda handler: "if-match" in handler.headers, 400, "InvalidArgument")
        self.assert_warns("bucket_guards", "valid If-Match", "adoption .* would fail", via=proxy)
        self.refuse_if(lambda handler: len(handler.body) > harness.MIB, 413, "")
        self.assert_warns("bucket_segment", "8 MiB fails .* 413", "io.segment_bytes", via=proxy)
        for parameter in ("continuation-token=", "delimiter=", "start-after="):
            self.refuse_if(lambda handler, word=parameter: word in handler.path and "doctor" in handler.path,
                           400, "InvalidArgument")
            self.assert_warns("bucket_objects", "LIST doctor/.* 400", "remote.endpoint", via=proxy)

        def unsorted(handler):
            status, headers, body = proxy.forward(handler)
            swapped = re.sub(rb"([bc])((?:/|%2F)1</Key>)",
                             lambda found: (b"c" if found[1] == b"b" else b"b") + found[2], body)
            return status, headers, swapped

        proxy.disturb(unsorted, "LIST")
        self.assert_warns("bucket_objects", "not sorted", "S3 Express", via=proxy)
        self.assertEqual(self.server.objects(), {})
        self.server.put("logs/1/a", b"a")
        proxy.refuse(403, "InvalidObjectState", only=lambda each: each.range)
        self.assert_warns("bucket_restore", "GET logs/1/a", "archive class", via=proxy)

    def test_a_policy_that_demands_encryption_is_met(self):
        def policy(handler, confirms=True):
            asked = handler.headers[ENCRYPTION], handler.headers[f"{ENCRYPTION}-aws-kms-key-id"]
            if asked != (("aws:kms", "alias/k") if handler.command == "PUT" else (None, None)):
                return 403, {}, b"<Error><Code>AccessDenied</Code></Error>"
            if handler.command != "PUT":
                return self.proxy.forward(handler)
            self.server.put(handler.path.partition(s3_server.PREFIX)[2], handler.body)
            return 200, {"etag": "e"} | ({ENCRYPTION: "aws:kms"} if confirms else {}), b""

        kms = {"via": self.proxy, "server_side_encryption": "aws:kms", "kms_key_id": "alias/k"}
        self.proxy.disturb(policy)
        self.assert_warns("bucket_objects", "403", "set remote.server_side_encryption", via=self.proxy)
        self.assert_warns("bucket_objects", "403", "must also match", via=self.proxy,
                          server_side_encryption="AES256")
        self.assertEqual(self.doctor(self.server.settings(**kms))["bucket_objects"]["status"], "ok")
        self.proxy.disturb(lambda handler: policy(handler, confirms=False))
        self.assert_warns("bucket_objects", "may be unencrypted", "configure encryption", **kms)

    def test_a_single_node_owns_a_store_without_conditional_writes_and_logs_failures(self):
        self.refuse_if(lambda handler: "if-match" in handler.headers or "if-none-match" in handler.headers,
                       501, "NotImplemented")
        settings = self.server.settings(via=self.proxy)
        with harness.Broker(harness.SMALL_SEGMENTS + s3_server.section(**settings),
                            data_dir=str(self.root / "data")) as node:
            wait_for(lambda: self.server.objects("state/"), what="the node stores its state")
            self.assert_warns("bucket_guards", "If-None-Match .* 501 .* If-Match", "^uploads.* also work",
                              via=self.proxy)
            self.assert_works(self.server.settings())
            self.assertNotIn("remote_request_failed", node.log())
            self.proxy.refuse()
            self.assert_logged('event=remote_request_failed reason="GET owner: the store answers 503', node)

    def test_nothing_is_written_to_the_bucket_of_another_cluster(self):
        settings = self.server.settings(via=self.proxy)
        self.server.put("logs/1/a", b"a")
        self.assert_warns("bucket_owner", "objects below logs/", "prefix of its own", via=self.proxy)
        self.server.put("owner", owner_text(OTHER).encode())
        self.assertIn(OTHER, self.doctor(settings)["bucket_owner"]["what"])
        self.file("data/node.json", f'{{"format_version": 1, "node_id": 1, "incarnation": 1, '
                                    f'"cluster_uuid": "{CLUSTER}", "node_uuid": "{CLUSTER}"}}')
        self.assert_warns("bucket_owner", OTHER, "lnc remote adopt", via=self.proxy)
        self.server.put("owner", b"any text")
        self.assert_warns("bucket_owner", "not written by", "prefix of its own", via=self.proxy)
        self.assertEqual({each.verb for each in self.proxy.requests}, {"LIST", "GET"})
        self.server.put("owner", owner_text(CLUSTER).encode())
        self.assert_works(settings)
        self.file("data/bucket", "A file that does not verify counts as that of a copy.")
        self.assert_warns("bucket_owner", "is a copy", "lnc remote adopt", via=self.proxy)
        self.server.delete("owner")
        self.assert_warns("bucket_owner", "has owned a bucket", "correct remote.url", via=self.proxy)
        self.assertEqual(self.proxy.count("PUT", "owner") + self.proxy.count("DELETE", "owner"), 0)


class Dev(harness.Test):
    def test_a_cluster_shares_a_folder_that_no_other_cluster_owns(self):
        root = pathlib.Path(harness.temp_dir())
        words = [harness.program("lance"), "dev", "-n", "2", "--remote-dir", "new folder"]
        with subprocess.Popen(words, cwd=root, text=True, stdin=subprocess.DEVNULL,
                              stdout=subprocess.PIPE) as dev:
            try:
                self.assertTrue(any(line.startswith("export ") for line in dev.stdout))
                wait_for((root / "new folder" / "owner").exists)
            finally:
                dev.terminate()
        self.assertIn("owner", os.listdir(root / "new folder"))
        again = harness.run(*words, cwd=root)
        self.assertEqual(again.code, 2, again)
        self.assertIn("belongs to an earlier cluster", again.errors)


if __name__ == "__main__":
    harness.main()
