#include "actors/groups/lag_book.hpp"

#include <catch2/catch.hpp>

using namespace lance;
using namespace lance::actors;

namespace {

lag_book::groups some_groups() {
  client::group_view one;
  one.group.name = "re\"ad\\ers";
  one.group.generation = 7;
  one.group.members.resize(2);
  one.group.partitions = {{"orders", 0, log_id{1}, "a", "a", byte_offset{10}},
                          {"orders", 1, log_id{2}, "b", "b", std::nullopt},
                          {"orders", 2, log_id{3}, "b", "b", std::nullopt}};
  client::group_lag known;
  known.bytes = 90;
  known.records = 3;
  known.age_ns = 1'500'000'000;
  client::group_lag unnumbered;
  unnumbered.bytes = 5;
  one.lags = {known, unnumbered, std::nullopt};
  return {{one, 2, client::total_lag(one), 0}};
}

} // namespace

TEST_CASE("each partition of a group has its series, but for what is not known") {
  const auto text = lag_metrics(some_groups());
  const std::string group = R"(group="re\"ad\\ers")";
  const auto has = [&](const std::string& line) {
    INFO(line << "\n" << text);
    CHECK(text.find("\n" + line + "\n") != std::string::npos);
  };
  has("lance_consumer_group_members{" + group + "} 2");
  has("lance_consumer_group_generation{" + group + "} 7");
  has("lance_consumer_group_lag_bytes{" + group + R"(,topic="orders",partition="0"} 90)");
  has("lance_consumer_group_lag_bytes{" + group + R"(,topic="orders",partition="1"} 5)");
  has("lance_consumer_group_lag_records{" + group + R"(,topic="orders",partition="0"} 3)");
  has("lance_consumer_group_lag_seconds{" + group + R"(,topic="orders",partition="0"} 1.5)");
  CHECK(text.find(R"(records{group="re\"ad\\ers",topic="orders",partition="1")") ==
        std::string::npos);
  CHECK(text.find(R"(partition="2")") == std::string::npos);
}

TEST_CASE("groups as JSON are those of lnc") {
  CHECK(lag_json({}) == R"({"groups":[]})");
  const auto groups = some_groups();
  auto line = client::json_of(groups[0].view);
  line.pop_back();
  CHECK(lag_json(groups) == "{\"groups\":[" + line + "]}");
  CHECK(lag_json({groups[0], groups[0]}) == "{\"groups\":[" + line + "," + line + "]}");
}

TEST_CASE("a book keeps the last look, and readers the one they have") {
  lag_book book;
  const auto before = book.last();
  CHECK(before->empty());
  book.keep(some_groups());
  CHECK(before->empty());
  CHECK(book.last()->size() == 1);
}
