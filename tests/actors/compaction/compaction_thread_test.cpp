#include "actors/compaction/compaction_thread.hpp"

#include <optional>
#include <string>

#include <catch2/catch.hpp>

namespace lance::actors {

TEST_CASE("compaction_thread: shards get turns in the order of their requests", "[compaction]") {
  const runtime::metrics_registry metrics;
  compaction_thread thread{metrics, 0};
  std::string woken;
  compaction_thread::client a{thread, [&] { woken += 'a'; }};
  std::optional<compaction_thread::client> b{std::in_place, thread, [&] { woken += 'b'; }};
  compaction_thread::client c{thread, [&] { woken += 'c'; }};
  CHECK(a.take_turn());
  CHECK(!b->take_turn());
  CHECK(!c.take_turn());
  CHECK(!b->take_turn());

  a.end_turn();
  CHECK(!a.take_turn());
  CHECK(b->take_turn());
  b.reset();
  CHECK(c.take_turn());
  c.end_turn();

  CHECK(a.take_turn());
  CHECK(woken == "bca");
}

TEST_CASE("compaction_thread: a pause holds up neither a cancelled pass nor the end",
          "[compaction]") {
  const runtime::metrics_registry metrics;
  std::size_t stepped_bytes = 0;
  const auto step = [&stepped_bytes](std::size_t bytes) {
    stepped_bytes += bytes;
    return bytes;
  };
  {
    compaction_thread thread{metrics, 1};
    compaction_thread::client shard{thread, [] {}};
    REQUIRE(shard.take_turn());
    for (int each = 0; each < 2; ++each) {
      shard.start(step, false);
      shard.skip_pause();
      while (shard.busy())
        std::this_thread::yield();
    }
    shard.start(step, true);
  }
  CHECK(stepped_bytes == 2 * compaction_pace::short_step_bytes);
}

} // namespace lance::actors
