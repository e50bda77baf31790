#include "client/cli/input/record_input.hpp"

#include <cstdio>
#include <string>
#include <vector>

#include <catch2/catch.hpp>

#include "client/cli/input/text_encoding.hpp"

using namespace lance;
using namespace lance::client;
using namespace lance::client::cli;
using input_form = record_input::form;

namespace {

// The records as `value` or `key=value`, and at the end what went wrong.
std::vector<std::string> records_of(std::string_view text, input_form as,
                                    bool ignore_unknown = false) {
  auto* file = std::tmpfile();
  std::fwrite(text.data(), 1, text.size(), file);
  REQUIRE(std::fseek(file, 0, SEEK_SET) == 0);
  record_input input{::fileno(file), as, ignore_unknown, nullptr};
  std::vector<std::string> all;
  while (true) {
    const auto next = input.next();
    if (!next)
      all.push_back("! " + next.error().sentence);
    if (!next || !*next)
      break;
    const auto& one = **next;
    all.push_back((one.key ? std::string{as_text(*one.key)} + "=" : std::string{}) +
                  std::string{as_text(one.value)});
  }
  std::fclose(file);
  return all;
}

std::string utf16(std::string_view ascii, bool big_end_first, bool marked = true) {
  std::string text;
  const auto add = [&](char high, char low) {
    text += big_end_first ? high : low;
    text += big_end_first ? low : high;
  };
  if (marked)
    add('\xfe', '\xff');
  for (const char c : ascii)
    add('\0', c);
  return text;
}

bool refused_for(const std::vector<std::string>& records, std::string_view cause) {
  return !records.empty() && records.back().starts_with("! ") &&
         records.back().find(cause) != std::string::npos;
}

using strings = std::vector<std::string>;

} // namespace

TEST_CASE("lines are records as a clean file has them") {
  const strings wanted{"first", "", "last"};
  CHECK(records_of("first\n\nlast\n", input_form::text) == wanted);
  CHECK(records_of("first\n\nlast", input_form::text) == wanted);
  CHECK(records_of("\xef\xbb\xbf"
                   "first\n\nlast\n",
                   input_form::text) == wanted);
  CHECK(records_of("first\r\n\r\nlast\r\n", input_form::text) == wanted);
  CHECK(records_of("", input_form::text).empty());
  // A CR that is not how the first line ends is part of a record.
  CHECK(records_of("first\nsecond\r\n", input_form::text) == strings{"first", "second\r"});
  CHECK(records_of("first\r\nlast\r", input_form::text) == strings{"first", "last\r"});
  CHECK(records_of("only\r", input_form::text) == strings{"only\r"});
}

TEST_CASE("binary lines are taken as they are") {
  CHECK(records_of("\xef\xbb\xbfx\r\n", input_form::bytes) == strings{"\xef\xbb\xbfx\r"});
  CHECK(records_of(utf16("a\n", false), input_form::bytes).size() == 2);
}

TEST_CASE("what may be text in another form is remarked once") {
  const auto remarks_on = [](std::string_view text, input_form as) {
    auto* file = std::tmpfile();
    std::fwrite(text.data(), 1, text.size(), file);
    REQUIRE(std::fseek(file, 0, SEEK_SET) == 0);
    record_input input{::fileno(file), as, false, nullptr};
    std::string all;
    while (true) {
      const auto next = input.next();
      if (!next || !*next)
        break;
      if (const auto remark = input.take_remark(); !remark.empty())
        all += remark + "\n";
    }
    std::fclose(file);
    return all;
  };
  CHECK(remarks_on("first\r\nsecond\r\n", input_form::text).find("CR LF") != std::string::npos);
  for (const auto* old : {"first\rsecond", "first\rsecond\r"})
    CHECK(remarks_on(old, input_form::text).find("CR alone") != std::string::npos);
  const auto latin = remarks_on("plain\nZ\xfcrich\nGen\xe8ve\n", input_form::text);
  CHECK(latin.starts_with("line 2 is not UTF-8"));
  CHECK(latin.find("line 3") == std::string::npos);
  CHECK(remarks_on("Z\xfcrich\r\n", input_form::bytes).empty());
  CHECK(remarks_on("Z\xc3\xbcrich\n\n", input_form::text).empty());
}

TEST_CASE("text in units of two or four bytes is named") {
  for (const auto as : {input_form::text, input_form::json}) {
    const std::string line = R"({"value":"x"})";
    CHECK(refused_for(records_of(utf16(line + "\n", false), as), "UTF-16LE"));
    CHECK(refused_for(records_of(utf16(line + "\n", true), as), "UTF-16BE"));
    CHECK(refused_for(records_of(utf16(line, false, false), as), "UTF-16LE"));
    CHECK(refused_for(records_of(utf16(line, true, false), as), "UTF-16BE"));
  }
  const auto encoding = [](std::string_view head) {
    return std::string{wide_encoding(as_bytes(head)).value_or("none")};
  };
  CHECK(encoding({"\xff\xfe\0\0a\0\0\0", 8}) == "UTF-32LE");
  CHECK(encoding({"\0\0\xfe\xff\0\0\0a", 8}) == "UTF-32BE");
  // Bytes that only resemble it.
  for (const auto bytes :
       {std::string_view{"plain text\n"}, std::string_view{"key\0value\n", 10},
        std::string_view{"\x01\0\x02\0\x03\0\x04\0", 8}, std::string_view{"\0\0\0\0\0\0\0\0", 8},
        std::string_view{"\xff\xfe\x01\0", 4}, std::string_view{"a\0", 2}, std::string_view{}}) {
    INFO(bytes.size());
    CHECK(encoding(bytes) == "none");
  }
}

TEST_CASE("objects lose nothing on their way to a record") {
  CHECK(records_of("{\"value\":\"a\"}\n\n \r\n{\"key\":\"k\",\"value\":\"b\"}\r\n",
                   input_form::json) == strings{"a", "k=b"});
  CHECK(records_of("\xef\xbb\xbf{\"key\":null,\"value\":\"a\",\"headers\":[],\"n\":null}",
                   input_form::json) == strings{"a"});
  // Where it was read is no part of a record.
  CHECK(records_of(R"({"topic":"t","partition":3,"offset":9,"record":1,"time_ns":5,"value":"a"})",
                   input_form::json) == strings{"a"});
  const struct {
    const char* line;
    const char* cause;
  } refusals[] = {
      {R"({"value":"a","headers":{"trace":"1"}})", "\"headers\" would be lost"},
      {R"({"value":"a","timestamp":1700000000})", "\"timestamp\" would be lost"},
      {R"({"value":"a","value":"b"})", "\"value\" appears more than once"},
      {R"({"key":"a","key":"a","value":"b"})", "\"key\" appears more than once"},
      {R"({"value":"a","value_base64":"YQ=="})",
       "\"value_base64\" is given both as text and as base64"},
      {R"({"value":{"a":1}})", "\"value\" is not a string"},
      {R"({"key":"a"})", "no \"value\""},
      {R"({"value":"a","headers":[{"value":"1"}]})", "\"headers\" is not a list of objects"},
      {R"({"value":"a","headers":["x"]})", "\"headers\" is not a list of objects"},
      {R"({"value":"a","headers":[{"name":"x","value":1}]})",
       "\"headers\" is not a list of objects"},
      {R"({"value":"a","headers":[{"name":"x","value_base64":"?"}]})", "not valid base64"},
      {R"({"value":"a","headers":[{"name":"x","value":"1","value_base64":"MQ=="}]})",
       "two names or two values"},
      {R"({"value":"a","record_time_ns":"now"})", "\"record_time_ns\" would be lost"},
      {R"({"value":null,"raw":true})", "\"raw\" marks a whole payload"},
      {R"({"value_base64":"?"})", "not valid base64"},
      {R"([{"value":"a"}])", "not a JSON object"},
      {R"({"value":"a"} {"value":"b"})", "not valid JSON"},
      {"{\"value\":\"Z\xfcrich\"}", "not UTF-8"},
      {"{\"value\":\"a\"}\r{\"value\":\"b\"}", "CR alone"},
  };
  for (const auto& [line, cause] : refusals) {
    const auto told =
        records_of("{\"value\":\"first\"}\n\n" + std::string{line} + "\n", input_form::json);
    INFO(told.back());
    CHECK(told.front() == "first");
    CHECK(refused_for(told, "line 3: "));
    CHECK(refused_for(told, cause));
  }
  CHECK(records_of(R"({"value":"a","headers":{"trace":["1"]},"record_time_ns":{"s":1},"n":5})",
                   input_form::json, true) == strings{"a"});
}

TEST_CASE("objects have headers, a time and null values") {
  const auto parsed = parse_json_record(
      R"({"headers":[{"name":"a","value":"1"},{"value_base64":"/w==","name_base64":"Yg=="},)"
      R"({"name":"c","value":null}],"record_time_ns":5,"value":null,"key":"k"})");
  REQUIRE(parsed);
  CHECK(parsed->tombstone);
  CHECK(parsed->record_time_ns == 5U);
  REQUIRE(parsed->headers.size() == 3);
  CHECK(parsed->headers[0].name == "a");
  CHECK(as_text(*parsed->headers[0].value) == "1");
  CHECK(parsed->headers[1].name == "b");
  CHECK(as_text(*parsed->headers[1].value) == "\xff");
  CHECK_FALSE(parsed->headers[2].value);
  CHECK_FALSE(parse_json_record(R"({"value":""})")->tombstone);
}
