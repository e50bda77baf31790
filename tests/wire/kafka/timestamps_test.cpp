#include "wire/kafka/timestamps.hpp"

#include <limits>

#include <catch2/catch.hpp>

#include "tests/wire/kafka/golden.hpp"
#include "wire/checksum.hpp"

namespace lance::wire::kafka {

TEST_CASE("timestamps: the limits lie around the broker's clock", "[kafka]") {
  constexpr std::int64_t now_ms = 1'700'000'000'000;
  constexpr auto most = std::numeric_limits<std::int64_t>::max();
  const timestamp_rules strict{.before_max_ms = 100, .after_max_ms = 10};
  CHECK(check_timestamps(strict, now_ms - 100, now_ms + 10, now_ms));
  CHECK(check_timestamps(strict, -1, -1, now_ms));
  CHECK_FALSE(check_timestamps(strict, now_ms - 101, now_ms, now_ms));
  CHECK(check_timestamps(strict, now_ms, now_ms + 11, now_ms).error().code ==
        error_code::invalid_timestamp);
  CHECK(check_timestamps({}, -most - 1, now_ms + 3'600'000, now_ms));
  CHECK_FALSE(check_timestamps({}, now_ms, now_ms + 3'600'001, now_ms));
  CHECK(check_timestamps({.after_max_ms = most}, now_ms, most, now_ms));
}

TEST_CASE("timestamps: LogAppendTime leaves an intact batch, wherever it is torn", "[kafka]") {
  constexpr std::int64_t now_ms = 1'800'000'000'123;
  for (const auto& line : test::golden_lines("batches.txt"))
    for (std::size_t torn = 0; torn <= batch_head_bytes + 1; ++torn) {
      auto batch = line.bytes;
      const byte_view whole{batch};
      const std::array pieces{whole.first(torn), whole.subspan(torn)};
      auto head = read_batch_head(batch.data());

      const auto payload_sum = set_log_append_time(pieces, head, now_ms);

      REQUIRE(payload_sum == castagnoli(whole));
      REQUIRE(head == read_batch_head(batch.data()));
      REQUIRE(head.checksum == batch_checksum(whole));
      expander with;
      const auto facts = judge_records(head, whole, with);
      REQUIRE(facts);
      REQUIRE((facts->min_timestamp == now_ms && facts->max_timestamp == now_ms));
    }
}

} // namespace lance::wire::kafka
