#include "cluster/mirror/common_ends.hpp"

#include <deque>
#include <random>

#include <catch2/catch.hpp>

#include "tests/cluster/mirror/two_sides.hpp"

namespace lance::cluster::mirror::two_sides {

namespace {

/// The index in a history is the record's offset. The value names the side that has written it.
struct keyed_record {
  std::string key;
  std::string value;
  bool is_kept = true;
};
using keyed_history = std::vector<keyed_record>;

bool is_superseded(const keyed_history& history, std::size_t offset, const std::string& key) {
  for (auto later = offset + 1; later < history.size(); ++later)
    if (history[later].key == key)
      return true;
  return false;
}

void compact_some(keyed_history& history, std::mt19937& random) {
  const auto percent = std::array{0U, 50U, 100U}[random() % 3];
  for (std::size_t offset = 0; offset < history.size(); ++offset)
    if (is_superseded(history, offset, history[offset].key) && random() % 100 < percent)
      history[offset].is_kept = false;
}

batch_log log_of(const keyed_history& history, std::size_t batch_records) {
  using namespace wire::kafka;
  batch_log log;
  for (std::size_t base = 0; base < history.size(); base += batch_records) {
    const auto count = std::min(batch_records, history.size() - base);
    batch_head head{.base_offset = static_cast<std::int64_t>(base),
                    .last_offset_delta = static_cast<std::int32_t>(count - 1),
                    .first_timestamp = 1'000};
    bytes batch(batch_head_bytes);
    for (std::size_t at = 0; at < count; ++at)
      if (const auto& each = history[base + at]; each.is_kept) {
        append_plain_record(batch, static_cast<std::int64_t>(at), as_bytes(each.key),
                            as_bytes(each.value));
        ++head.records;
      }
    seal_batch(batch, head);
    if (head.records > 0)
      log.batches.push_back({log.end(), head.last_offset() + 1, false, true, std::move(batch)});
  }
  return log;
}

/// Each partition has the same log, and a response has one batch for each of its partitions.
struct counting_source : far_side {
  std::size_t requests = 0;
  std::deque<bytes> sent;

  void start_fetch(std::int32_t, std::span<const source_offset> from,
                   const source_fetch_limits&) override {
    ++requests;
    auto& response = fetched.emplace_back();
    for (const auto& each : from) {
      const auto batch = std::ranges::upper_bound(log.batches, each.offset, {}, &target_batch::end);
      response.partitions.push_back({.asked = each, .batches = sent.emplace_back(batch->bytes)});
    }
  }
};

struct compared_sides {
  counting_source far;
  near_side near;

  std::vector<common_end> common_ends(std::size_t fork, std::size_t partitions = 1) {
    auto row = near.row();
    row.state = wire::mirror_state::own;
    row.partitions.assign(partitions, {.fork = static_cast<std::int64_t>(fork)});
    const std::vector<log_id> logs(partitions, log_id{1});
    const source_topic there{"orders", "first", std::vector<source_leader>(partitions, {1, 4})};
    return find_common_ends(far, near, there, {&row, logs}).value();
  }
};

keyed_history continued(keyed_history history, std::size_t count, const std::string& side,
                        std::mt19937& random, unsigned keys) {
  while (count-- > 0)
    history.push_back({std::to_string(random() % keys), side + std::to_string(history.size())});
  return history;
}

} // namespace

TEST_CASE("common ends: compaction on either side moves no fork") {
  for (unsigned seed = 0; seed < 300; ++seed) {
    CAPTURE(seed);
    std::mt19937 random{seed};
    const auto keys = 1 + seed % 20;
    const auto copied = continued({}, 1 + random() % 40, "copied", random, keys);
    auto source = continued(copied, random() % 20, "uncopied", random, keys);
    auto copy = continued(copied, random() % 20, "own", random, keys);
    compact_some(source, random);
    compact_some(copy, random);
    compared_sides sides;
    sides.far.log = log_of(source, 1 + random() % 5);
    sides.near.log = log_of(copy, 1 + random() % 5);
    const auto end = sides.common_ends(copied.size()).at(0);
    REQUIRE((std::cmp_equal(end.offset, copied.size()) && !end.doubtful_from));
  }
}

TEST_CASE("common ends: each value that a restored source has lost is returned or named") {
  for (unsigned seed = 0; seed < 600; ++seed) {
    CAPTURE(seed);
    std::mt19937 random{seed};
    const auto keys = 1 + seed % 20;
    const auto saved = continued({}, random() % 40, "saved", random, keys);
    const auto copied = continued(saved, 1 + random() % 10, "lost", random, keys);
    auto source = continued(saved, 10 + random() % 20, "instead", random, keys);
    auto copy = continued(copied, random() % 10, "own", random, keys);
    compact_some(source, random);
    compact_some(copy, random);
    compared_sides sides;
    sides.far.log = log_of(source, 1 + random() % 5);
    sides.near.log = log_of(copy, 1 + random() % 5);
    const auto found = sides.common_ends(copied.size()).at(0);
    const auto end = static_cast<std::size_t>(found.doubtful_from.value_or(found.offset));
    for (auto offset = saved.size(); offset < end; ++offset) {
      CAPTURE(offset, end);
      REQUIRE((!copy[offset].is_kept || is_superseded(source, offset, copy[offset].key)));
    }
    for (auto offset = end; offset < saved.size(); ++offset)
      REQUIRE_FALSE((copy[offset].is_kept && source[offset].is_kept));
  }
}

TEST_CASE_METHOD(compared_sides, "common ends: an expired tombstone moves no fork") {
  near.log = log_of({{"a", "old"}, {"b", "old"}}, 2);
  far.log = log_of({{"a", "old"}, {"b", "old", false}, {"b", "", false}, {"c", "new"}}, 2);
  const auto end = common_ends(2).at(0);
  CHECK((end.offset == 2 && end.doubtful_from == 1));
}

TEST_CASE_METHOD(compared_sides, "common ends: the requests do not grow with the partitions") {
  std::mt19937 random{GENERATE(1U)};
  const auto saved = continued({}, 700, "saved", random, 1'000'000);
  near.log = log_of(continued(saved, 300, "lost", random, 1'000'000), 1);
  far.log = near.log;
  CHECK(std::ranges::count(common_ends(1'000, 200), 1'000, &common_end::offset) == 200);
  CHECK(std::exchange(far.requests, 0) == 1);

  far.log = log_of(continued(saved, 400, "instead", random, 1'000'000), 1);
  CHECK(std::ranges::count(common_ends(1'000, 200), 700, &common_end::offset) == 200);
  CHECK(far.requests <= 11);
}

} // namespace lance::cluster::mirror::two_sides
