#include "client/schemas/schema.hpp"

#include <vector>

#include <catch2/catch.hpp>

using namespace lance;
using namespace std::literals;

namespace {

client::decoded_payload decoding_by(std::string_view type, const std::string& text,
                                    const client::schemas::encoded_payload& payload) {
  const auto parsed = client::schemas::schema::parse(type, std::vector{text});
  return parsed ? (*parsed)->decode(payload) : client::decoded_payload{.error = parsed.error()};
}

/// Returns the JSON, or the error of the schema or of the payload.
std::string decoded_by(std::string_view type, const std::string& text, std::string_view payload) {
  const auto decoded = decoding_by(type, text, {as_bytes(payload)});
  return decoded.json + decoded.error;
}

std::string repeated_text(std::string_view text, std::size_t times) {
  std::string all;
  while (times-- > 0)
    all += text;
  return all;
}

} // namespace

TEST_CASE("Avro: logical types become text, and invalid ones are ignored") {
  const auto logical = [](const std::string& members, std::string_view payload) {
    return decoded_by("AVRO", R"({"name":"F",)" + members + "}", payload);
  };
  CHECK(logical(R"("type":"long","logicalType":"timestamp-nanos")", "\x01") ==
        R"("1969-12-31T23:59:59.999999999Z")");
  CHECK(logical(R"("type":"long","logicalType":"timestamp-millis")",
                "\xff\xff\xff\xff\xff\xff\xff\xff\xff\x01") ==
        R"("-292275055-05-16T16:47:04.192Z")");
  CHECK(logical(R"("type":"int","logicalType":"time-millis")", "\x01") == "-1");
  CHECK(logical(R"("type":"bytes","logicalType":"big-decimal")", "\x06\x02\x80\x08") ==
        R"("-0.0128")");
  CHECK(logical(R"("type":"fixed","size":1,"logicalType":"decimal","precision":1,"scale":2)",
                "a") == R"("YQ==")");
  CHECK(logical(R"("type":"fixed","size":16,"logicalType":"uuid")", "0123456789abcdef") ==
        R"("30313233-3435-3637-3839-616263646566")");
  CHECK(logical(R"("type":"fixed","size":12,"logicalType":"duration")",
                "\1\0\0\0\2\0\0\0\3\0\0\0"sv) == R"({"months":1,"days":2,"milliseconds":3})");
}

TEST_CASE("Avro: a payload that does not fit its schema gets the reason") {
  CHECK(decoded_by("AVRO", R"(["null","int"])", "\x04") == "a union has no such branch");
  CHECK(decoded_by("AVRO", R"("string")", "\x01") == "the bytes end inside a value");
  CHECK(decoded_by("AVRO", R"("int")", "\x02\x02") == "bytes remain behind the value");
  CHECK(decoded_by("AVRO", R"({"type":"record","name":"R","fields":[{"name":"r","type":"R"}]})",
                   "") == "the nesting is deeper than 100 levels");
}

TEST_CASE("schemas: deep and wide schemas end at their bounds") {
  CHECK(decoded_by("AVRO",
                   repeated_text(R"({"type":)", 5000) + R"("int")" + repeated_text("}", 5000),
                   "") == "the nesting is deeper than 100 levels");
  CHECK(decoded_by("AVRO", "[" + repeated_text(R"("int",)", 50'000) + R"("int"])", "") ==
        "the schema needs more than 8 MiB of memory");
  CHECK(decoded_by("AVRO", repeated_text("[", 200'001), "") ==
        "the schema has more than 200,000 opening brackets");
  CHECK(decoded_by("PROTOBUF", repeated_text("message A {", 5000) + repeated_text("}", 5000), "") ==
        "a full name has more than 32 parts");
  CHECK(decoded_by("PROTOBUF", "message A {}", '\0' + repeated_text("\x08\x01", 500'001)) ==
        "the message has more than 500,000 fields");
}

TEST_CASE("Protobuf: unknown fields are skipped, and a missing type fails only where it occurs") {
  const auto text = R"(edition = "2023"; message A { int32 n = 1; B b = 2; } package p;)"s;
  CHECK(decoded_by("PROTOBUF", text, "\0\x08\x01\x18\x05\x0a\x00\x08\x02"sv) == R"({"n":2})");
  CHECK(decoded_by("PROTOBUF", text, "\0\x12\x00"sv) ==
        "neither the schema nor its references define the type 'B'");
  CHECK(decoded_by("PROTOBUF", text, "\x02\x02") ==
        "the message indexes name no message of the schema");
}

TEST_CASE("Protobuf: an index behind a map names the right message, or is an error") {
  const auto nested = [](const std::string& in_front, char index) {
    return decoded_by("PROTOBUF",
                      "message A {" + in_front +
                          "message B { int32 b = 1; } message C { int32 c = 1; }"
                          "map<int32, int32> behind = 9; }",
                      "\x04\x00"s + static_cast<char>(2 * index) + "\x08\x07");
  };
  CHECK(nested("", 1) == R"({"c":7})");
  for (const auto* map : {"map<string, string> m = 1;",
                          "repeated MEntry m = 1; message MEntry { option map_entry = true; }"}) {
    CHECK(nested(map, 0) == R"({"b":7})"); // The serializer has skipped the map.
    CHECK(nested(map, 2) == R"({"c":7})"); // The serializer has counted the map.
    CHECK_THAT(nested(map, 1), Catch::Contains("can mean 'A.C' or 'A.B'"));
    CHECK(nested(map, 3) == "the message indexes name no message of the schema");
  }
}

TEST_CASE("Avro: bytes that are not UTF-8 are replaced, with a warning") {
  const auto decoded = decoding_by("AVRO", R"("string")", {as_bytes("\x0cZ\xfc\xc3\xbc\"\xe2"sv)});
  CHECK(decoded.json == "\"Z\ufffd\u00fc\\\"\ufffd\"");
  CHECK_THAT(decoded.warning, Catch::Contains("not UTF-8"));
  CHECK(decoding_by("AVRO", R"("string")", {as_bytes("\x04\xc3\xbc"sv)}).warning.empty());
}

TEST_CASE("Avro: a default may be NaN or Infinity") {
  const auto text = R"({"type":"record","name":"R","fields":[ /* " */
    {"name":"a\"NaN","type":"int","default":NaN}, // "
    {"name":"Infinity","type":"int","default":[-Infinity,Infinity]}]})"s;
  CHECK(decoded_by("AVRO", text, "\x02\x04") == R"({"a\"NaN":1,"Infinity":2})");
}

TEST_CASE("Avro: the selected types of unions are named beside the JSON") {
  const auto events = R"([{"type":"record","name":"b.In","fields":[]},
                          {"type":"record","name":"b.Out","fields":[]}])"s;
  CHECK(decoding_by("AVRO", events, {as_bytes("\x02"sv)}).type == "b.Out");
  const auto nested = R"({"type":"record","name":"R","fields":[
    {"name":"all","type":{"type":"map","values":{"type":"array","items":)" +
                      events + R"(}}},
    {"name":"optional","type":["null","b.In"]}]})";
  const auto decoded = decoding_by("AVRO", nested, {as_bytes("\2\4/~\2\0\2\2\0\0\2"sv)});
  CHECK(decoded.json == R"({"all":{"/~":[{},{}]},"optional":{}})");
  CHECK(decoded.type == "R");
  CHECK(decoded.branches == R"({"/all/~1~0/0":"b.In","/all/~1~0/1":"b.Out"})");

  const auto many = "\2\0\xd0\x0f"s + std::string(1000 + 3, '\0');
  const auto bounded = decoding_by("AVRO", nested, {as_bytes(many)});
  CHECK(bounded.error.empty());
  CHECK(bounded.branches.size() < 8 * KiB);
}

TEST_CASE("Protobuf: fields without presence show their default values") {
  const auto empty = [](const std::string& text) { return decoded_by("PROTOBUF", text, "\0"sv); };
  CHECK(empty(R"(syntax = "proto3"; enum E { NEW = 0; } message A { bool b = 1; E e = 2;
    int64 n = 3; string s = 4; repeated A r = 5; map<int32, A> m = 6; optional int32 o = 7;
    oneof x { int32 y = 8; } A a = 9; Missing z = 10; })") ==
        R"({"b":false,"e":"NEW","n":"0","s":"","r":[],"m":{}})");
  CHECK(empty(R"(syntax = "proto2"; message A { optional int32 n = 1 [default = 7]; })") == "{}");
  CHECK(empty(R"(edition = "2023"; message A { int32 a = 1;
    int32 b = 2 [deprecated = true, features.field_presence = IMPLICIT]; })") == R"({"b":0})");
  CHECK(empty(R"(edition = '2024'; message A { int32 a = 1 [(mine) = { field_presence: EXPLICIT }];
    int32 b = 2 [features = { field_presence: EXPLICIT }]; }
    option features.field_presence = IMPLICIT;)") == R"({"a":0})");
}

TEST_CASE("Protobuf: default values that exceed the bound are left out, with a warning") {
  const auto text = R"(syntax = "proto3"; message A { repeated A a = 1; int32 )" +
                    std::string(1000, 'n') + " = 2; }";
  const auto payload = '\0' + repeated_text("\x0a\x00"sv, 1000);
  const auto decoded = decoding_by("PROTOBUF", text, {as_bytes(payload)});
  CHECK(decoded.json == R"({"a":[{})" + repeated_text(",{}", 999) + "]}");
  CHECK_THAT(decoded.warning, Catch::Contains("default values are left out"));
}

TEST_CASE("Protobuf: the message is named, and fields that do not fit are counted") {
  const auto decoded = decoding_by("PROTOBUF", "package p; message A { A a = 1; int32 n = 2; }",
                                   {as_bytes("\0\x0a\x02\x18\x01\x12\x00"sv)});
  CHECK(decoded.json == R"({"a":{}})");
  CHECK(decoded.type == "p.A");
  CHECK(decoded.unknown_fields == 2);
  CHECK(decoded.warning == "2 fields do not fit the schema, and are left out");
}

TEST_CASE("Protobuf: text with declarations, groups in extensions, or an unknown edition") {
  const auto text =
      R"(message A { extensions 9 to 20 [declaration = { number: 9 }, declaration = {}];
      extend A { optional group Inner = 10 [deprecated = true] {} optional int32 x = 11; }
      message B {} }
    extend .A { repeated group Outer = 9 { optional int32 n = 1; }; } message C {})"s;
  const auto type = [&](std::string_view indexes) {
    return decoding_by("PROTOBUF", text, {as_bytes(indexes)}).type;
  };
  CHECK(type("\2\2") == "Outer");
  CHECK(type("\2\4") == "C");
  CHECK(type("\4\0\2"sv) == "A.B");
  CHECK_THAT(decoded_by("PROTOBUF", R"(edition = "UNSTABLE"; message A {})", "\0"sv),
             Catch::Contains("edition") && Catch::Contains("'UNSTABLE'"));
  // The descriptor has the syntax "editions" and the edition 9999.
  CHECK_THAT(decoded_by("PROTOBUF", "YghlZGl0aW9uc3CPTg==", "\0"sv), Catch::Contains("'9999'"));
}

TEST_CASE("Protobuf: Apicurio's serializers name the message in a header or in the payload") {
  using client::schemas::id_place;
  const auto text = "package p; message A { int32 a = 1; } message B { int32 b = 1; }"s;
  const auto with_header = [&](std::string_view name, std::string_view payload) {
    const auto decoded = decoding_by(
        "PROTOBUF", text, {as_bytes(payload), id_place::apicurio_header, as_bytes(name)});
    return decoded.json + decoded.error;
  };
  CHECK(with_header("B", "\x08\x07") == R"({"b":7})");
  CHECK(with_header("B", "\3\n\1B\x08\x07") == R"({"b":7})");
  CHECK(decoded_by("PROTOBUF", text, "\3\n\1B\x08\x07") == R"({"b":7})");
  CHECK_THAT(with_header("C", "\x08\x07"), Catch::Contains("lacks the message"));
  CHECK_THAT(with_header("", "\x08\x07"), Catch::Contains("lacks the message"));
}

TEST_CASE("JSON Schema: a payload becomes one line with the same tokens") {
  CHECK(decoded_by("JSON", "{}", "{ \"a \\\" b\":\n 1.10000000000000000001 }\n") ==
        R"({"a \" b":1.10000000000000000001})");
  CHECK(decoded_by("JSON", "{}", "1\0 2"sv) == "the payload is not JSON");
}
