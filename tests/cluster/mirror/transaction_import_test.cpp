#include "cluster/mirror/transaction_import.hpp"

#include <algorithm>

#include <catch2/catch.hpp>

namespace lance::cluster::mirror {

TEST_CASE("transaction import: of a week of Flink's ids, the newest and the recent writers stay") {
  std::vector<source_transaction> listed{{"billing", "CompleteCommit", 100'000}};
  for (int at = 0; at < 80'000; ++at) // Eight subtasks have 10,000 checkpoints each.
    listed.push_back({"sink-" + std::to_string(at % 8) + "-" + std::to_string(at / 8 + 1),
                      "CompleteCommit", at});
  std::map<std::int64_t, std::int64_t> last_write_ms;
  for (int producer = 0; producer < 8'000; ++producer)
    last_write_ms[producer] = producer;

  keep_recent_transactions(listed, last_write_ms);
  const auto keeps = [&](const std::string& id) {
    return std::ranges::count(listed, id, &source_transaction::id) == 1;
  };
  CHECK(listed.size() == 2 * imported_ids_max);
  CHECK(keeps("billing"));
  for (int subtask = 0; subtask < 8; ++subtask) {
    const auto prefix = "sink-" + std::to_string(subtask);
    CHECK(keeps(prefix + "-10000"));
    CHECK(keeps(prefix + "-1000"));
    CHECK_FALSE(keeps(prefix + "-9"));
  }
}

} // namespace lance::cluster::mirror
