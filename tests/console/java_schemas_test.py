"""Compares the decoders with Avro's and Protobuf's Java libraries: `./dev schemas`.

    java_schemas_test.py <bindir> [TestClass[.test_name] ...]"""

import base64
import json
import subprocess

from tests.console.schemas_test import SCHEMAS, WithRegistry, compile_protos, framed
from tests.kafka import tools
from tests.system.lib import harness

JARS = ("org.apache.avro:avro:1.12.2", "com.google.protobuf:protobuf-java-util:4.37.1")


class Java(WithRegistry):
    def compare(self, schema, indexes, kind, argument, count):
        try:
            place = tools.installed("java-schemas", " ".join(JARS), lambda place: tools.jars(place, *JARS))
        except tools.Missing as missing:
            self.skipTest(str(missing))
        lines = subprocess.run(["java", "-XX:TieredStopAtLevel=1", "-cp", f"{place}/*",
                                SCHEMAS / "Records.java", kind, SCHEMAS, str(argument)],
                               check=True, stdout=subprocess.PIPE).stdout.splitlines()
        records = [json.loads(each) for each in lines]
        self.assertEqual(len(records), count)
        self.write("t", [framed(schema, indexes + base64.b64decode(each["bytes"])) for each in records])
        self.assert_decoded("t", [each["read"] for each in records])

    def test_avro(self):
        self.begin()
        self.compare(self.add_avro(), b"", "avro", harness.seed() % 2**63, 200)

    def test_protobuf(self):
        self.begin()
        self.compare(self.add_proto_text(), b"\x02\x02", "protobuf", f"{compile_protos()}/set", 2)


if __name__ == "__main__":
    harness.main()
