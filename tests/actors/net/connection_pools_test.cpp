// Simulates more connections than assembly and send buffers, in an order that the seed decides.
#include <deque>

#include <catch2/catch.hpp>

#include "actors/net/frame_assembler.hpp"
#include "tests/actors/net/connection_bench.hpp"

namespace lance::actors {
namespace {

/// A client that sends one large frame in pieces.
struct torn_sender {
  std::optional<frame_assembler> assembler; ///< A client that has left has no assembler.
  byte_view unsent;
  std::size_t leaves_at = 0; ///< The client vanishes when fewer bytes than these are unsent.
};

TEST_CASE("pools: more torn frames than assembly buffers are all assembled") {
  wire::test::random_source random{"assembly pool"};
  const auto payload = random.bytes(3 * small_frame_bytes);
  test::bytes frame(wire::frame_header_bytes + payload.size());
  wire::encode_frame(wire::ingest_header(log_id{1}, 1, 1, 1), wire::checksum_kind::iso_hdlc,
                     payload, frame);
  int waits = 0;
  for (int run = 0; run < 20; ++run) {
    INFO("run " << run);
    const auto count = static_cast<std::uint32_t>(3 + random.up_to(5));
    const auto pool = test::pool_of(count, small_frame_bytes);
    assembly_budget budget{*pool, count};
    std::deque<torn_sender> senders(20);
    for (auto& each : senders) {
      each.assembler.emplace(std::uint32_t{16 * MiB}, budget);
      each.unsent = frame;
      each.leaves_at = random.up_to(2) == 0 ? random.up_to(frame.size()) : 0;
    }
    std::vector<runtime::buffer_ref> at_shard;
    auto left = senders.size();
    for (int steps = 0; steps < 100'000 && left > 0; ++steps) {
      if (!at_shard.empty() && random.up_to(9) == 0)
        at_shard.pop_back();
      auto& one = senders[random.up_to(senders.size() - 1)];
      if (!one.assembler)
        continue;
      const auto size = std::min(one.unsent.size(), 1 + random.up_to(small_frame_bytes - 1));
      auto piece = one.unsent.first(size);
      const auto outcome = one.assembler->next(piece);
      REQUIRE(outcome != assembly::fault);
      one.unsent = one.unsent.subspan(size - piece.size());
      waits += outcome == assembly::no_memory ? 1 : 0;
      if (outcome == assembly::frame)
        std::ranges::move(one.assembler->buffers(), std::back_inserter(at_shard));
      if (outcome == assembly::frame || one.unsent.size() < one.leaves_at) {
        one.assembler.reset();
        --left;
      }
    }
    REQUIRE(left == 0);
    at_shard.clear();
    CHECK(pool->lent() == 0);
    CHECK(budget.left() == count);
  }
  CHECK(waits > 20);
}

TEST_CASE("pools: more connections than send buffers are all answered, if they read") {
  wire::test::random_source random{"send pool"};
  test::bytes ping(wire::frame_header_bytes);
  wire::encode_frame(wire::keepalive_header(), test::connection_bench::sums, {}, ping);
  int waits = 0;
  for (int run = 0; run < 10; ++run) {
    INFO("run " << run);
    auto pool = test::pool_of(static_cast<std::uint32_t>(1 + random.up_to(1)), 4096);
    std::deque<test::connection_bench> benches(12);
    std::vector<std::size_t> pings(benches.size());
    const auto reads = [](std::size_t client) { return client % 3 != 0; };
    auto now_ns = benches.front().now;
    // Each bench borrows the common pool for its turn. In the second half every reader reads.
    for (int step = 0; step < 2000; ++step) {
      const bool calm = step >= 1000;
      const auto at = random.up_to(benches.size() - 1);
      auto& one = benches[at];
      std::swap(one.sending, pool);
      one.now = now_ns += (calm ? 100 : 1) * ms_in_ns;
      one.stuck = !reads(at) || (!calm && random.up_to(1) == 0);
      if (!calm && !reads(at) && random.up_to(99) == 0)
        one.client.receive_ended(-ECONNRESET);
      if (!calm && pings[at] < 10 && one.receive_bytes(ping))
        ++pings[at];
      one.active = true;
      one.run();
      one.client.sweep(now_ns, 3600 * s_in_ns, {.send = true});
      one.run();
      std::swap(one.sending, pool);
    }
    for (std::size_t at = 0; at < benches.size(); ++at) {
      waits += benches[at].hungry_for_send;
      if (reads(at))
        CHECK(benches[at].heard().size() == pings[at]);
    }
    CHECK(pool->lent() == 0);
  }
  CHECK(waits > 10);
}

} // namespace
} // namespace lance::actors
