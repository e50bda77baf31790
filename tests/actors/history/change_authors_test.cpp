#include "actors/clients/change_authors.hpp"

#include <catch2/catch.hpp>

#include "actors/history/change_list.hpp"
#include "wire/byte_layout.hpp"

namespace lance::actors::history {
namespace {

TEST_CASE("authors: a request explains one change of its topic, and rivals are all named") {
  const caller ann{{"token:ann"}};
  const caller stranger{.identities = {}, .address = "::1"};
  change_authors authors;
  const auto take = [&](std::uint64_t now_ms) {
    return authors.take(requested_change::topic_settings, "orders", now_ms);
  };
  authors.note(wire::command::set_topic, "other", stranger, 0);
  authors.note(wire::command::delete_topic, "orders", stranger, 0);
  authors.note(wire::command::set_topic, "orders", ann, 0);
  CHECK(take(1) == "token:ann");
  CHECK(take(2).empty());
  authors.note(wire::command::set_topic, "orders", ann, 5);
  authors.note(wire::command::set_topic, "orders", stranger, 5);
  CHECK(take(6) == "token:ann or anonymous at ::1");
  CHECK(take(6 + change_authors::kept_ms).empty());
}

TEST_CASE("authors: a change takes its author from the copy of the node that got the request") {
  const change own{.text = "Topic a was deleted", .node = node_id{1}, .time_us = 1'000};
  auto copy = own;
  copy.node = node_id{2};
  copy.scope = change_scope::access;
  copy.by = "token:ann";
  const auto received = wire::from_bytes<change>(wire::to_bytes(copy)).value();
  CHECK(received.scope == change_scope::access);
  change_list list;
  list.add(own);
  CHECK(list.add(received));
  CHECK_FALSE(list.add(received));
  REQUIRE(list.all().size() == 1);
  CHECK(list.all().front().by == "token:ann");
}

} // namespace
} // namespace lance::actors::history
