#include "client/schemas/schema.hpp"

#include <vector>

#include <catch2/catch.hpp>

using namespace lance;
using namespace std::literals;

namespace {

/// Returns the JSON, or the error of the schema or of the payload.
std::string decoded_by(std::string_view type, const std::string& text, std::string_view payload) {
  const auto parsed = client::schemas::schema::parse(type, std::vector{text});
  if (!parsed)
    return parsed.error();
  const auto json = (*parsed)->decode({as_bytes(payload)});
  return json ? *json : json.error();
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
  CHECK(decoded_by("AVRO", R"("string")", "\x02\xff") == "a string is not UTF-8");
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

TEST_CASE("JSON Schema: a payload becomes one line with the same tokens") {
  CHECK(decoded_by("JSON", "{}", "{ \"a \\\" b\":\n 1.10000000000000000001 }\n") ==
        R"({"a \" b":1.10000000000000000001})");
  CHECK(decoded_by("JSON", "{}", "1\0 2"sv) == "the payload is not JSON");
}
