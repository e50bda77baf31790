#include "actors/groups/lag_tally.hpp"

#include <catch2/catch.hpp>

#include "tests/actors/groups/group_node.hpp"

using namespace lance;
using namespace lance::actors;

namespace {

constexpr std::uint32_t wide_partitions = 500;
constexpr std::size_t idle_group_count = 100;

/// Groups without members, each with offsets in the first partitions of a wide topic.
struct idle_groups {
  explicit idle_groups(std::uint32_t offsets) {
    known_topic wide{"wide", {}};
    for (std::uint32_t i = 0; i < wide_partitions; ++i)
      wide.logs.emplace_back(100 + i);
    node.topics.put(topic_id{2}, wide);
    node.take_charge();
    for (std::size_t i = 0; i < idle_group_count; ++i) {
      wire::set_group_offsets_request request{"g" + std::to_string(i), {}};
      for (std::uint32_t partition = 0; partition < offsets; ++partition)
        request.offsets.push_back({{topic_id{2}, partition}, byte_offset{1}});
      (void)node.ask(wire::command::set_group_positions, encode_positions(request));
    }
  }

  /// A partition lags by 1 record with an offset, and by 2 without one.
  lag_book::groups look(std::size_t detail_bytes) {
    lag_tally tally{detail_bytes, [](const wire::group_partition_info& partition) {
                      return client::group_lag{.records = partition.committed ? 1 : 2};
                    }};
    std::string last;
    for (bool done = false; !done; ++slices) {
      lag_slice slice;
      done = node.core.fill(slice, last, node.now);
      CHECK(slice.bytes < lag_slice::bytes_max + 256 * KiB);
      tally.add(std::move(slice));
    }
    return tally.take();
  }

  testing::replicated_log disk;
  testing::group_node node{disk};
  std::size_t slices = 0;
};

std::size_t kept_bytes(const lag_book::groups& groups) {
  std::size_t bytes = 0;
  for (const auto& each : groups)
    bytes += memory_of(each.view.group);
  return bytes;
}

} // namespace

TEST_CASE("lag: idle groups in a wide topic have their totals, and a bounded number of rows") {
  idle_groups idle{1};
  const auto groups = idle.look(1 * MiB);
  REQUIRE(groups.size() == idle_group_count);
  for (const auto& each : groups) {
    CHECK(each.total.records == 1 + 2 * (wide_partitions - 1));
    CHECK(each.view.group.partitions.at(0).committed);
    CHECK(each.view.group.partitions.size() + each.omitted_partitions == wide_partitions);
  }
  CHECK(groups.front().omitted_partitions == 0);
  CHECK(groups.back().omitted_partitions == wide_partitions - 1);
  CHECK(kept_bytes(groups) < lag_tally::unread_bytes_max + 100 * KiB);
  CHECK_THAT(lag_metrics(groups),
             Catch::Contains("lance_consumer_group_omitted_partitions{group=\"g99\"} 499\n") &&
                 Catch::Contains("lance_consumer_group_total_lag_records{group=\"g99\"} 999\n"));
  CHECK_THAT(lag_json({groups.back()}),
             Catch::EndsWith(R"(,"omitted_partitions":499,"total_lag_records":999}]})"));
}

TEST_CASE("lag: many offsets travel in slices, and are kept within the budget") {
  idle_groups idle{200};
  const auto groups = idle.look(256 * KiB);
  CHECK(idle.slices > 1);
  REQUIRE(groups.size() == idle_group_count);
  CHECK(groups.back().omitted_partitions == wide_partitions);
  CHECK(groups.back().total.records == 200 + 2 * 300);
  CHECK(kept_bytes(groups) < 1 * MiB);
}
