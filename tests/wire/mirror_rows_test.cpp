#include "wire/mirror_rows.hpp"

#include <catch2/catch.hpp>

#include "tests/wire/vectors.hpp"
#include "wire/mirror_calls.hpp"

using namespace lance;

TEST_CASE("mirror patterns: a name needs one pattern, and no exclusion") {
  const std::vector<std::string> patterns{"!*.tmp", "orders*", "a*b*c"};
  for (const auto* name : {"orders", "orders.eu", "abc", "abbcbc"})
    CHECK(wire::matches_patterns(patterns, name));
  for (const auto* name : {"", "order", "xorders", "orders.tmp", "abcb"})
    CHECK_FALSE(wire::matches_patterns(patterns, name));
  CHECK_FALSE(wire::matches_patterns({}, "orders"));
  CHECK(wire::is_broker_topic("__consumer_offsets"));
  CHECK_FALSE(wire::is_broker_topic("_schemas"));
}

TEST_CASE("mirror names: a name of credentials is no path") {
  CHECK(wire::valid_mirror_name("old-1_A"));
  for (const auto* name : {"", "..", "a/b", "a.toml", "a b"})
    CHECK_FALSE(wire::valid_mirror_name(name));
  CHECK_FALSE(wire::valid_mirror_name(std::string(65, 'a')));
}

TEST_CASE("mirror topic ids: the text is Kafka's, and only one text means an id") {
  std::array<std::byte, 16> id{};
  CHECK(wire::topic_uuid_text(id).empty());
  id[15] = std::byte{1};
  CHECK(wire::topic_uuid_text(id) == "AAAAAAAAAAAAAAAAAAAAAQ");
  id.fill(std::byte{0xfb});
  CHECK(wire::topic_uuid_text(id) == "-_v7-_v7-_v7-_v7-_v7-w");
  CHECK((wire::parse_topic_uuid("-_v7-_v7-_v7-_v7-_v7-w") == id));
  for (const auto* text :
       {"", "AAAAAAAAAAAAAAAAAAAAAA", "AAAAAAAAAAAAAAAAAAAAAR", "+AAAAAAAAAAAAAAAAAAAAQ"})
    CHECK_FALSE(wire::parse_topic_uuid(text).has_value());
}

TEST_CASE("mirror texts: control characters and broken UTF-8 of a source become marks") {
  CHECK(wire::mirror_text("a\x1b[2J\n\x7f") == "a?[2J??");
  CHECK(wire::mirror_text("\xc2\x9b\xff\xe2\x82") == "?????");
  CHECK(wire::mirror_text("a\xe2\x82\xac", 4) == "a\xe2\x82\xac");
  CHECK(wire::mirror_text("a\xe2\x82\xac", 3) == "a");
}

TEST_CASE("mirror remedies: each cause has one") {
  for (std::size_t cause = 1; cause < words_of(wire::mirror_cause{}).size(); ++cause)
    CHECK_FALSE(wire::mirror_remedy(static_cast<wire::mirror_cause>(cause), "old", "").empty());
  CHECK_THAT(wire::mirror_remedy(wire::mirror_cause::recreated, "old", "orders"),
             Catch::Contains("lnc mirror recopy old orders"));
}

TEST_CASE("mirror remedies: a link that does not exist yet gets no command that needs one") {
  using enum wire::mirror_cause;
  const auto cause = GENERATE(unreachable, bad_credentials, other_cluster, bad_answer, name_exists);
  CHECK_THAT(wire::mirror_remedy(cause, "old", ""), Catch::Contains("lnc mirror set old --"));
  CHECK_THAT(wire::mirror_remedy(cause, "", ""), !Catch::Contains("lnc mirror"));
}

TEST_CASE("mirror commands: signed numbers survive, and bad ones are refused") {
  wire::mirror_list list;
  auto& row = list.topics.emplace_back().row;
  row.name = "orders";
  row.epoch_base = 1 << 20;
  row.partitions.push_back({.fork = 5'000'000'001, .parted = -1});
  const auto read = wire::decode_mirror_list(as_bytes(wire::encode(list)));
  REQUIRE(read.has_value());
  CHECK((read->topics.at(0).row == row));

  const auto takes_from = [](const std::string& number) {
    return wire::decode_ask_mirror(
               as_bytes(R"({"question":"missing","link":{"name":"a"},"from":)" + number + "}"))
        .has_value();
  };
  CHECK(takes_from("-1"));
  for (const auto* number : {"9223372036854775808", "1.5", "\"1\""})
    CHECK_FALSE(takes_from(number));
  CHECK_FALSE(
      wire::decode_mirror_list(as_bytes(R"({"topics":[{"row":{"epoch_base":2147483648}}]})"))
          .has_value());
}

TEST_CASE("mirror commands: a page of missing batches needs both offsets") {
  const auto bytes = wire::encode(wire::missing_page{7, 9, {std::byte{1}, std::byte{2}}});
  const auto page = wire::decode_missing_page(bytes);
  REQUIRE(page.has_value());
  CHECK(page->next == 7);
  CHECK(page->end == 9);
  CHECK(page->batches.size() == 2);
  CHECK_FALSE(wire::decode_missing_page(byte_view{bytes}.first(15)).has_value());
}

TEST_CASE("mirror calls: without the additions of level 6 they have the bytes of 0.5.0") {
  const auto hex = []<class Message>(const Message& message) {
    const auto read = wire::decode_mirror_call<Message>(wire::encode_mirror_call(message)).value();
    return wire::test::to_hex(wire::encode_mirror_call(read));
  };
  wire::mirror_group_change change{"g", wire::mirror_group_verb::release, false, true, {}, true};
  CHECK(hex(change) == "01670200010000000001");
  CHECK(hex(wire::mirror_groups_state{{"g"}}) == "01000000016700000000");
  CHECK(hex(wire::mirror_report{"a", node_id{2}}) == "01610200" + std::string(32, '0'));
  CHECK_THAT(wire::encode(wire::describe_mirrors_request{}), !Catch::Contains("groups"));
  CHECK_THAT(wire::encode(wire::ask_mirror_request{}), !Catch::Contains("names"));

  change.merges = true;
  change.sources = {{7, true}};
  CHECK(hex(change) == "0167020001000000000301000000070000000000000001");
}
