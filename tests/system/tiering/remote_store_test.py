"""`lance doctor` against a real S3 server, with each kind of credentials and of failure; a folder as
the store of `lance dev`."""

import os
import pathlib
import subprocess

from tests.system.lib import clusters, harness, s3_proxy, s3_server
from tests.system.lib.waiting import wait_for

CHECKS = ("bucket", "bucket_owner", "bucket_objects", "bucket_guards")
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
        ran = harness.run(harness.program("lance"), "doctor", "--json", "--listen", "127.0.0.1:0",
                          "--http", "127.0.0.1:0", "--metrics", "127.0.0.1:0", "--data-dir",
                          self.root / "data", "--config",
                          self.file("lance.toml", s3_server.section(**settings)), env=env,
                          timeout=300)
        self.assertNotIn(s3_server.SECRET, ran.text + ran.errors)
        return {each["name"]: each for each in ran.json_lines()[0]["checks"]
                if each["name"] in CHECKS}

    def assert_works(self, settings, env=None):
        found = self.doctor(settings, env)
        self.assertEqual([found[name]["status"] for name in CHECKS], ["ok"] * 4, found)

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
        self.assert_warns("bucket_guards", "If-None-Match", "conditional writes", via=proxy)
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
