"""Checks how the console and lnc decode and search records that name a schema of a registry.

    schemas_test.py <bindir> [TestClass[.test_name] ...]"""

import base64
import datetime
import decimal
import importlib
import json
import os
import pathlib
import ssl
import struct
import subprocess
import sys
import time
import uuid

from tests.console import browser
from tests.console.api import Api
from tests.console.mock_registry import MockRegistry, serializers
from tests.system.lib import harness
from tests.system.lib.keyed_topic import KeyedTopic
from tests.system.lib.waiting import wait_for

SCHEMAS = pathlib.Path(__file__).resolve().parent / "schemas"
NAMED = json.dumps({"type": "record", "name": "Named", "fields": [
    {"name": "name", "type": "string"}, {"name": "age", "type": "int"}]})
EVENTS = [{"type": "record", "name": f"bank.{name}", "fields": [{"name": "cents", "type": "long"}]}
          for name in ("Deposit", "Withdrawal")]
ENVELOPE = json.dumps({"type": "record", "name": "Envelope", "fields": [{"name": "event", "type": EVENTS}]})
os.environ["no_proxy"] = "*"


def framed(schema, body):
    return struct.pack(">bI", 0, schema["id"]) + body


def named(schema, name, age):
    return framed(schema, bytes([2 * len(name)]) + name.encode() + bytes([2 * age]))


def compile_protos():
    """Returns a folder with the Python modules, and with all descriptors in the file `set`."""
    place = serializers()
    folder = harness.temp_dir()
    subprocess.run([sys.executable, "-B", "-m", "grpc_tools.protoc", f"-I{SCHEMAS}",
                    f"--python_out={folder}", f"--descriptor_set_out={folder}/set",
                    "--include_imports", "edition.proto", "address.proto", "order.proto"],
                   env=os.environ | {"PYTHONPATH": place}, check=True)
    sys.path[:0] = [place, folder]
    return folder


def as_json(message):
    from google.protobuf import json_format

    return json_format.MessageToDict(message, preserving_proto_field_name=True,
                                     always_print_fields_with_no_presence=True)


def plain(value):
    """Returns what fastavro has read in the form that the manual describes."""
    if isinstance(value, dict):
        return {name: plain(each) for name, each in value.items()}
    if isinstance(value, list):
        return [plain(each) for each in value]
    if isinstance(value, datetime.datetime | datetime.time):
        unit = ("microseconds" if value.microsecond % 1000 else
                "milliseconds" if value.microsecond else "seconds")
        return value.isoformat(timespec=unit).replace("+00:00", "Z")
    if isinstance(value, decimal.Decimal):
        return f"{value:f}"
    if isinstance(value, bytes):
        return base64.b64encode(value).decode()
    return str(value) if isinstance(value, datetime.date | uuid.UUID) else value


class WithRegistry(harness.Test):
    def begin(self, registry=None, settings=None):
        self.registry = registry or MockRegistry()
        self.addCleanup(self.registry.close)
        settings = {"url": self.registry.url} if settings is None else settings
        config = "[registry]\n" + "".join(f'{k} = "{v}"\n' for k, v in settings.items())
        self.broker = self.enterContext(harness.Broker(config))
        self.api = Api(self.broker)

    def lnc(self, *words, code=0, **options):
        outcome = self.broker.lnc(*map(str, words), **options)
        self.assertEqual(outcome.code, code, outcome)
        return outcome

    def consume(self, topic, *words, code=0):
        return self.lnc("consume", "-t", topic, "--decode", "--registry", self.registry.url, *words,
                        code=code)

    def write(self, topic, values, key=None):
        self.lnc("topic", "create", topic)
        KeyedTopic(self.broker, topic).write([(key, each) for each in values], 0)

    def write_with_headers(self, topic, records):
        """Each record is a value and a dictionary of headers."""
        def encoded(data):
            return base64.b64encode(data).decode()

        lines = [json.dumps({"value_base64": encoded(value), "headers": [
            {"name": name, "value_base64": encoded(each)} for name, each in headers.items()]}) + "\n"
            for value, headers in records]
        self.lnc("produce", "-t", topic, "--from-json", stdin="".join(lines).encode())

    def page_of(self, topic, condition, **query):
        """Returns the first whole page that meets the condition. A slow machine ends pages early."""
        def read():
            return self.api.get("records", topic=topic, limit=500, value_bytes=1 << 20,
                                **{"from": "earliest"}, **query)

        return wait_for(read, lambda page: not page["more"] and condition(page), every=0.1)

    def assert_decoded(self, topic, expected):
        self.assertEqual(self.consume(topic).json_lines(), expected)
        page = self.page_of(topic, lambda page: all("json" in each["value"] for each in page["records"]))
        self.assertEqual([json.loads(each["value"]["json"]) for each in page["records"]], expected)

    def add_avro(self):
        address = self.registry.add("shop/address", (SCHEMAS / "address.avsc").read_text())
        return self.registry.add("order", (SCHEMAS / "order.avsc").read_text(), "AVRO", [address])

    def add_proto_text(self):
        address = self.registry.add("address", (SCHEMAS / "address.proto").read_text(), "PROTOBUF")
        return self.registry.add("order", (SCHEMAS / "order.proto").read_text(), "PROTOBUF", [address])


class Serializers(WithRegistry):
    """The records are those of confluent-kafka's serializers for Python."""

    @classmethod
    def setUpClass(cls):
        compile_protos()

    def setUp(self):
        from confluent_kafka.schema_registry import SchemaRegistryClient, topic_subject_name_strategy
        from confluent_kafka.serialization import MessageField, SerializationContext

        self.begin()
        self.client = SchemaRegistryClient({"url": self.registry.url})
        self.conf = {"subject.name.strategy": topic_subject_name_strategy}
        self.context = SerializationContext("t", MessageField.VALUE, [])

    def test_avro_with_references_unions_and_logical_types(self):
        from confluent_kafka.schema_registry import Schema, SchemaReference
        from confluent_kafka.schema_registry.avro import AvroDeserializer, AvroSerializer

        order = self.add_avro()
        schema = Schema(order["schema"], "AVRO", [SchemaReference("shop.places.Address", "shop/address", 1)])
        moment = datetime.datetime(1969, 12, 31, 23, 59, 58, 250_001)
        home = {"city": 'Zürich "\n', "kind": "WORK"}
        first = {
            "id": -2**63, "count": 2**31 - 1, "paid": True, "weight": 1.5, "ratio": 1e-300,
            "blob": b"\0\xff", "hash": b"abc", "note": None, "places": [home, home],
            "tags": {"a": [1, -1], "": []}, "price": decimal.Decimal("-12345678901234567890.1200"),
            "tax": decimal.Decimal("0.05"), "uuid": uuid.UUID(int=7), "day": datetime.date(1600, 2, 29),
            "opens": datetime.time(8, 30), "closes": moment.time(), "local": moment, "previous": None,
            "created": datetime.datetime(2026, 3, 1, 0, 0, 0, 120_000, datetime.UTC),
            "changed": moment.replace(tzinfo=datetime.UTC)}
        write = AvroSerializer(self.client, schema, conf=self.conf)
        values = [write(first | more, self.context) for more in (
            {}, {"note": "text"}, {"note": 5}, {"note": home, "previous": first})]
        values.append(AvroSerializer(self.client, '"bytes"', conf=self.conf)(b"\xfe\x01", self.context))
        self.write("t", values)
        read = AvroDeserializer(self.client, conf=self.conf)
        self.assert_decoded("t", [plain(read(each, self.context)) for each in values])

    def test_protobuf_as_descriptors_and_as_text(self):
        from confluent_kafka.schema_registry.protobuf import ProtobufSerializer
        from google.protobuf import json_format

        order = importlib.import_module("order_pb2").Order
        messages = [json_format.ParseDict(each, order())
                    for each in json.loads((SCHEMAS / "orders.json").read_text())]
        messages.append(order.Line(article="nested"))
        values = [ProtobufSerializer(type(each), self.client, self.conf)(each, self.context)
                  for each in messages]
        # Protobuf merges messages that follow each other.
        more = order(card="last", previous=order(count=2), ratios=[2]).SerializeToString()
        values.append(values[1] + more)
        messages.append(order.FromString(messages[1].SerializeToString() + more))
        text = self.add_proto_text()
        self.write("t", values + [framed(text, each[5:]) for each in values])
        self.assert_decoded("t", 2 * [as_json(each) for each in messages])
        self.assertEqual([each["value_type"] for each in self.consume("t", "--json").json_lines()],
                         2 * [each.DESCRIPTOR.full_name for each in messages])

    def test_protobuf_with_the_features_of_an_edition(self):
        from confluent_kafka.schema_registry.protobuf import ProtobufSerializer

        reading = importlib.import_module("edition_pb2").Reading
        messages = [reading(), reading(count=1, level=0, previous=reading())]
        values = [ProtobufSerializer(reading, self.client, self.conf)(each, self.context) for each in messages]
        text = self.registry.add("edition", (SCHEMAS / "edition.proto").read_text(), "PROTOBUF")
        self.write("t", values + [framed(text, each[5:]) for each in values])
        self.assert_decoded("t", 2 * [as_json(each) for each in messages])

    def test_json_schema_with_its_id_in_the_payload_and_in_a_header(self):
        from confluent_kafka.schema_registry import header_schema_id_serializer
        from confluent_kafka.schema_registry.json_schema import JSONSerializer

        value, schema = {"a b": [1, None, "ü"]}, '{"title": "T", "type": "object"}'
        self.write("t", [JSONSerializer(schema, self.client, conf=self.conf)(value, self.context)])
        conf = self.conf | {"schema.id.serializer": header_schema_id_serializer}
        body = JSONSerializer(schema, self.client, conf=conf)(value, self.context)
        self.write_with_headers("t", [(body, dict(self.context.headers))])
        self.assert_decoded("t", [value, value])


class Registry(WithRegistry):
    def write_people(self):
        schema, text = self.registry.add("people", NAMED), self.registry.add("key", '"string"')
        self.write("t", [named(schema, f"n{age}", age) for age in range(20)], framed(text, b"\x04k7"))
        return schema

    def test_without_a_registry_the_console_names_the_id_and_loads_no_library(self):
        self.begin(settings={})
        self.write_people()
        first = self.page_of("t", bool)["records"][0]
        self.assertEqual((first["key"]["schema"], first["value"]["schema"]), ({"id": "2"}, {"id": "1"}))
        self.assertNotIn("json", first["value"])
        self.assertNotIn("libcurl", pathlib.Path(f"/proc/{self.broker.process.pid}/maps").read_text())
        self.assertIn("--registry", self.lnc("consume", "-t", "t", "--decode", code=2).errors)

    def test_searches_find_decoded_keys_and_values(self):
        self.begin()
        self.write_people()
        wanted = [{"name": "n7", "age": 7}]
        for words in ((), ("--last", 1)):
            self.assertEqual(self.consume("t", "--key", "k7", "--contains", '"age":7', *words).json_lines(),
                             wanted)
        self.assertEqual(self.consume("t", "--key", "k").lines(), [])
        self.assertEqual(self.consume("t", "-n", 1, "--format", "%k %s").text.strip(),
                         '"k7" {"name":"n0","age":0}')
        line = self.consume("t", "-n", 1, "--json").json_lines()[0]
        self.assertEqual((line["key_decoded"], line["value_schema_id"], line["value_decoded"]["name"]),
                         ("k7", "1", "n0"))
        page = self.page_of("t", lambda page: "undecoded" not in page, key="k7", contains='"age":7')
        self.assertEqual([json.loads(each["value"]["json"]) for each in page["records"]], wanted)
        self.assertIn(f"--decode --registry {self.registry.url}", page["command"])
        self.registry.asked.clear()

        def whole_file():
            file = self.api.download("records/download", topic="t", contains='"age":7')
            return b"" if "-partial" in file.headers["Content-Disposition"] else file.body

        file = wait_for(whole_file, every=0.1)
        self.assertEqual([json.loads(each)["record"] for each in file.splitlines()], [7])
        self.assertEqual(self.registry.asked, [])

    def test_binary_keys_that_look_like_ids_neither_fail_nor_flood_the_registry(self):
        self.begin()
        value = named(self.registry.add("people", NAMED), "n", 1)
        self.lnc("topic", "create", "t")
        KeyedTopic(self.broker, "t").write(
            [(struct.pack(">q", number << 24), value) for number in range(1, 501)], 0)
        began = time.monotonic()
        outcome = self.consume("t", "--json")
        periods = 1 + (time.monotonic() - began) // 10
        self.assertEqual([each["value_decoded"]["name"] for each in outcome.json_lines()], 500 * ["n"])
        self.assertIn("taken as they are: 500;", outcome.errors)
        self.assertLessEqual(len(self.registry.asked), 4 + 42 * periods)

    def test_binary_values_that_look_like_ids_do_not_flood_the_registry(self):
        self.begin()
        self.write("t", [framed({"id": number}, b"") for number in range(1, 501)])
        began = time.monotonic()
        self.assertEqual(len(self.consume("t", "--json", code=1).lines()), 500)
        self.assertLessEqual(len(self.registry.asked), 42 * (1 + (time.monotonic() - began) // 10))

    def test_searches_find_the_default_values_of_proto3(self):
        self.begin()
        schema = self.registry.add("t-value", """syntax = "proto3"; enum State { NEW = 0; SENT = 1; }
            message Order { bool paid = 1; State state = 2; int32 count = 3; }""", "PROTOBUF")
        self.write("t", [framed(schema, b"\0"), framed(schema, b"\0\x08\1\x10\1\x18\7")])
        for text in ('"paid":false', '"state":"NEW"', '"count":0'):
            self.assertEqual(self.consume("t", "--contains", text).json_lines(),
                             [{"paid": False, "state": "NEW", "count": 0}])
            page = self.page_of("t", lambda page: "undecoded" not in page, contains=text)
            self.assertEqual([each["record"] for each in page["records"]], [0])

    def test_types_and_warnings_stand_beside_the_value(self):
        self.begin()
        add = self.registry.add
        union, inside = add("union", json.dumps(EVENTS)), add("inside", ENVELOPE)
        self.write("t", [framed(union, b"\0\x0a"), framed(union, b"\2\x0a"), framed(inside, b"\2\x0a"),
                         framed(add("a", "message A { int32 n = 1; }", "PROTOBUF"), b"\0\x08\1\x10\1"),
                         framed(add("people", NAMED), b"\4Z\xfc\2")])
        expected = [({"cents": 5}, {"type": "bank.Deposit"}), ({"cents": 5}, {"type": "bank.Withdrawal"}),
                    ({"event": {"cents": 5}}, {"type": "Envelope", "branches": {"/event": "bank.Withdrawal"}}),
                    ({"n": 1}, {"type": "A", "unknown_fields": 1,
                                "warning": "1 field does not fit the schema, and is left out"}),
                    ({"name": "Z\ufffd", "age": 1}, {"type": "Named", "warning":
                     "a string is not UTF-8, and has U+FFFD in place of the invalid bytes"})]
        names = ("type", "branches", "unknown_fields", "warning")
        self.assert_decoded("t", [value for value, _ in expected])
        outcome = self.consume("t", "--json")
        self.assertIn("record 3: warning for the value with schema 3: 1 field", outcome.errors)
        self.assertIn("decoded with a warning: 2", outcome.errors)
        for (_, about), line, record in zip(expected, outcome.json_lines(), self.page_of("t", bool)["records"],
                                            strict=True):
            self.assertEqual({name: line[f"value_{name}"] for name in names if f"value_{name}" in line}, about)
            self.assertEqual({name: each for name, each in record["value"]["schema"].items() if name in names},
                             about)
        self.assertEqual(self.page_of("t", bool, contains="absent")["warned"]["records"], 2)
        self.lnc("produce", "-t", "copy", "--from-json", "--ignore-unknown", stdin=outcome.text.encode())

    def test_a_registry_that_hangs_delays_no_page_and_is_named(self):
        self.begin()
        self.write_people()
        self.registry.answering.clear()
        page = self.page_of("t", lambda page: "registry" in page["records"][0]["value"]["schema"]["error"])
        self.assertEqual(len(page["records"]), 20)
        self.assertEqual(self.page_of("t", bool, contains='"age":7')["undecoded"]["records"], 20)
        self.registry.answering.set()
        self.page_of("t", lambda page: len(page["records"]) == 1, contains='"age":7')

    def test_a_consumer_group_commits_nothing_that_the_registry_has_held_back(self):
        self.begin()
        self.write_people()
        self.registry.status = 401
        words = ("--group", "g", "--commit")
        self.assertEqual(self.consume("t", *words, code=4).lines(), [])
        self.registry.status = 200
        self.assertEqual([each["age"] for each in self.consume("t", *words).json_lines()], list(range(20)))

    def test_bad_schemas_and_records_get_errors_and_the_next_record_is_read(self):
        self.begin()
        add = self.registry.add
        cases = {
            "status 404": framed({"id": 999}, b""),
            "the JSON would be longer": framed(add("a", '{"type": "array", "items": "null"}'),
                                               b"\xfe" + 7 * b"\xff" + b"\x7f"),
            "deeper than 100": framed(add("b", "message A { A a = 1; }", "PROTOBUF"), b"\0" + 500 * b"\x0b"),
            "opening brackets": framed(add("f", "[" * (1 << 20)), b""),
            "answer is longer": framed(add("c", " " * (3 << 20)), b""),
            "define the type 'Loop'": framed(add("d", '"Loop"', "AVRO", [{"subject": "d", "version": 5}]), b""),
            "end inside a value": named(add("e", NAMED), "cut", 1)[:-2]}
        self.write("t", [*cases.values(), named(add("e", NAMED), "good", 1)])
        lines = self.consume("t", "--json", code=1).json_lines()
        self.assertEqual(lines[-1]["value_decoded"], {"name": "good", "age": 1})
        for words, line in zip(cases, lines[:-1], strict=True):
            self.assertIn(words, line["value_error"])
        self.page_of("t", lambda page: "json" in page["records"][-1]["value"] and all(
            words in each["value"]["schema"]["error"]
            for words, each in zip(cases, page["records"][:-1], strict=True)))

    def test_tls_and_a_password(self):
        folder = pathlib.Path(harness.temp_dir())
        cert, key, password = folder / "crt", folder / "key", folder / "password"
        subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256",
                        "-nodes", "-subj", "/CN=registry", "-addext", "subjectAltName=IP:127.0.0.1",
                        "-keyout", key, "-out", cert], check=True, capture_output=True)
        tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        tls.load_cert_chain(cert, key)
        registry = MockRegistry(tls, "reader:se:cret")
        password.write_text("wrong\n")
        self.begin(registry, {"url": registry.url, "user": "reader", "password_file": password, "ca": cert})
        self.write_people()
        login = ("-n", 1, "--registry-user", "reader", "--registry-password-file", password)
        self.assertIn("certificate", self.consume("t", *login, code=1).errors)
        self.assertIn("status 401", self.consume("t", *login, "--registry-ca", cert, code=4).errors)
        self.page_of("t", lambda page: "status 401" in page["records"][0]["value"]["schema"]["error"])
        password.write_text("se:cret \r\n", encoding="utf-16")
        self.assertEqual(self.consume("t", *login, "--registry-ca", cert).json_lines(),
                         [{"name": "n0", "age": 0}])
        self.page_of("t", lambda page: "json" in page["records"][0]["value"])


class Contexts(WithRegistry):
    """The default context and the context .eu both have the ids 1 and 2."""

    def setUp(self):
        self.begin()
        for context, field, subject in (("", "age", "people-value"), (":.eu:", "cents", "payments-value")):
            self.registry.add(f"{context}part", json.dumps(
                {"type": "record", "name": "Part", "fields": [{"name": field, "type": "int"}]}))
            self.registry.add(context + subject, f'["Part", "{"int" if context else "long"}"]', "AVRO",
                              [{"subject": "part", "version": 1}])

    def line_of(self, topic, number=2, body=b"\0\x0e"):
        self.write(topic, [framed({"id": number}, body)])
        return self.consume(topic, "--json").json_lines()[0]

    def test_the_subject_of_the_topic_selects_the_schema_and_its_references(self):
        for topic, value in (("people", {"age": 7}), ("payments", {"cents": 7})):
            self.assertNotIn("value_warning", self.line_of(topic))
            self.assert_decoded(topic, [value])

    def test_an_id_that_can_mean_two_schemas_has_a_warning_until_the_url_names_a_context(self):
        self.assertIn("a schema of context .eu", self.line_of("other")["value_warning"])
        self.registry.url += "/contexts/.eu"
        line = self.consume("other", "--json").json_lines()[0]
        self.assertEqual((line["value_decoded"], line.get("value_warning")), ({"cents": 7}, None))

    def test_one_subject_in_two_contexts_has_a_warning_only_if_its_schemas_differ(self):
        for context, second in (("", '"int"'), (":.eu:", '"long"')):
            self.registry.add(f"{context}linked-value", '"int"')
            self.registry.add(f"{context}staged-value", second)
        self.assertNotIn("value_warning", self.line_of("linked", 3, b"\2"))
        self.assertIn("a schema of context .eu", self.line_of("staged", 4, b"\2")["value_warning"])


class Apicurio(WithRegistry):
    @staticmethod
    def avro_headers(number, name="globalId", encoding=b"BINARY"):
        return {f"apicurio.value.{name}": struct.pack(">q", number), "apicurio.value.encoding": encoding}

    def test_ids_in_headers(self):
        self.begin()
        add = self.registry.add
        # The value begins with a zero byte, as Debezium's inserts do.
        add("change", json.dumps({"type": "record", "name": "Change", "fields": [
            {"name": "before", "type": ["null", "Named"]}, {"name": "after", "type": "Named"}]}),
            "AVRO", [add("row", NAMED)])
        add("proto", "message A { int32 a = 1; } message B { int32 b = 1; }", "PROTOBUF")
        add("json", '{"type": "object"}', "JSON")
        insert, change = b"\0\x08Oslo\2", {"before": None, "after": {"name": "Oslo", "age": 1}}
        proto = {"apicurio.value.globalId": struct.pack(">q", 103), "apicurio.protobuf.type": b"B"}
        self.write_with_headers("t", [
            (insert, self.avro_headers(102)), (insert, self.avro_headers(2, "contentId")),
            (b'{"name": "a", "age": 1}', self.avro_headers(101, encoding=b"JSON")),
            (b"\x08\7", proto), (b"\3\n\1B\x08\7", proto),
            (b'{"a": 1}', {"apicurio.value.globalId": struct.pack(">q", 104)})])
        self.assert_decoded("t", [change, change, {"name": "a", "age": 1}, {"b": 7}, {"b": 7}, {"a": 1}])
        self.assertEqual([each for each in self.registry.asked if "ccompat" in each], [])

    def test_a_copied_header_does_not_hide_the_id_in_the_payload(self):
        self.begin()
        self.write_with_headers("t", [(named(self.registry.add("people", NAMED), "n", 1), self.avro_headers(7))])
        self.assert_decoded("t", [{"name": "n", "age": 1}])

    def test_another_registry_is_not_asked_for_an_id_of_apicurio(self):
        self.begin()
        self.write_with_headers("t", [(b"\2", self.avro_headers(1))])
        self.registry.url = self.registry.url.removesuffix("/apis/ccompat/v7")
        self.assertIn("header of Apicurio's serializers", self.consume("t", code=1).errors)
        self.assertEqual(self.registry.asked, [])


class Sending(WithRegistry):
    def warnings(self, topic, **record):
        answer = self.api.post("topic/send", topic=topic, dry_run=True, **record)
        return " ".join(each for each in answer["warnings"] if "schema" in each)

    def test_the_preview_warns_of_text_in_a_topic_with_a_schema(self):
        self.begin(settings={})
        self.write("t", [framed({"id": 7}, b"")], framed({"id": 8}, b""))
        self.assertEqual(self.api.post("topic/send", topic="t", value="{}")["record"], 1)
        wait_for(lambda: self.warnings("t", value="{}"),
                 lambda text: "values of this topic name a schema (id 7)" in text and "keys" not in text)
        wait_for(lambda: self.warnings("t", key="k", tombstone=True),
                 lambda text: "keys of this topic name a schema (id 8)" in text and "values" not in text)
        self.write("plain", [b"text"])
        self.lnc("topic", "create", "empty")
        for topic in ("plain", "empty"):
            wait_for(lambda topic=topic: self.warnings(topic, value="{}") == "")


class Page(browser.Test, WithRegistry):
    def test_the_page_shows_json_as_text_or_says_why_it_cannot(self):
        self.begin()
        self.url = browser.url_of(self.broker)
        self.write("t", [framed({"id": 9}, b""), named(self.registry.add("people", NAMED), "<img>", 7)])
        self.page_of("t", lambda page: "json" in page["records"][1]["value"]
                     and "status 404" in page["records"][0]["value"]["schema"]["error"])
        self.visit("records", name="t")
        self.expect('{"name":"<img>","age":7}', "schema 9", "1 (Avro)")
        self.assertEqual(self.page.innerText("pre"), json.dumps({"name": "<img>", "age": 7}, indent=2))
        self.press("record:0")
        self.expect("9, not decoded", "status 404")
        self.visit("records", name="t", contains='"age":7')
        self.expect("only their bytes were searched", "record:1")

    def test_the_page_shows_types_and_warnings(self):
        self.begin()
        self.url = browser.url_of(self.broker)
        add = self.registry.add
        self.write("t", [framed(add("a", "message A {}", "PROTOBUF"), b"\0\x08\1"),
                         framed(add("inside", ENVELOPE), b"\2\x0a")])
        self.page_of("t", lambda page: all("json" in each["value"] for each in page["records"]))
        self.visit("records", name="t")
        self.expect('Withdrawal {"event"', "/event: bank.Withdrawal", "Warning A {}")
        self.press("record:0")
        self.expect("The value may be wrong or incomplete: 1 field does not fit")
        self.visit("records", name="t", contains="absent")
        self.expect("may have missed records")


if __name__ == "__main__":
    harness.main()
