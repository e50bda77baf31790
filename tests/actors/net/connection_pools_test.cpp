// Simulates more connections than assembly buffers, send buffers and room for relayed answers, in
// an order that the seed decides.
#include <deque>

#include <catch2/catch.hpp>

#include "actors/net/frame_assembler.hpp"
#include "tests/actors/net/connection_bench.hpp"
#include "tests/sim/random_stream.hpp"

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

/// Simulates clients whose fetches another node answers. The test keeps the share's account.
struct relaying_lane {
  static constexpr int answers_each = 2;

  explicit relaying_lane(std::size_t answers_that_fit) : limit(answers_that_fit * answer.size()) {}

  static test::bytes frame_of(wire::command code, std::size_t payload_bytes) {
    test::bytes frame(wire::frame_header_bytes + payload_bytes);
    wire::encode_frame(wire::control_header(code), test::connection_bench::sums,
                       test::bytes(payload_bytes), frame);
    return frame;
  }
  /// The other clients read refusals only: they vanish with their first answer, or leave it unread.
  static bool reads(std::size_t client) { return client % 3 != 0; }

  [[nodiscard]] std::size_t used() const {
    std::size_t sum = 0;
    for (const auto& each : benches)
      sum += each.kept_bytes;
    return sum;
  }
  [[nodiscard]] bool all_served() const {
    for (std::size_t at = 0; at < benches.size(); ++at)
      if (reads(at) && (relayed[at] < answers_each || benches[at].kept_bytes > 0))
        return false;
    return true;
  }
  void turn(std::size_t at, bool slow) {
    auto& one = benches[at];
    if (!one.client.open())
      return;
    if (one.client.replies().empty() && relayed[at] < answers_each) {
      one.feed(fetch);
      REQUIRE(one.requests.size() == 1);
      one.room_for_answers = used() + answer.size() <= limit;
      ++(one.client.protocol().relay(one.requests.back().from.ticket, answer) ? relayed[at]
                                                                              : refusals);
      one.requests.clear();
    }
    one.stuck = one.kept_bytes > 0 && (slow || !reads(at));
    if (at == 0 && one.stuck)
      one.client.receive_ended(-ECONNRESET);
    one.run();
    REQUIRE((one.stuck || one.client.replies().empty())); // No request waits for the share.
    REQUIRE(used() <= limit);
  }

  test::bytes fetch = frame_of(wire::command::fetch, 8);
  test::bytes answer = frame_of(wire::command::fetch_response, send_buffer_bytes);
  std::size_t limit;
  std::deque<test::connection_bench> benches = std::deque<test::connection_bench>(12);
  std::vector<int> relayed = std::vector<int>(benches.size());
  int refusals = 0;
};

TEST_CASE("pools: more clients than room for relayed answers are all answered, if they read") {
  constexpr auto round_ns = 100 * ms_in_ns;
  int refusals = 0;
  int evictions = 0;
  for (std::uint64_t seed = 0; seed < 6; ++seed) {
    INFO("seed " << seed);
    sim::random_stream random{seed, 0};
    relaying_lane lane{1 + seed % 2};
    const auto clients = lane.benches.size();
    // The run ends before a client that does not read is closed without contention.
    for (std::uint64_t round = 1; round * round_ns < stalled_peer_ns && !lane.all_served();
         ++round) {
      const auto refused_before = lane.refusals;
      const auto first = random.below(clients);
      for (std::size_t step = 0; step < clients; ++step)
        lane.turn((first + step) % clients, round % 4 != 0 && random.coin());
      for (auto& each : lane.benches) {
        each.now += round_ns;
        evictions +=
            each.client.sweep(each.now, 0, {.answers = lane.refusals > refused_before}) ? 1 : 0;
        each.run();
      }
    }
    CHECK(lane.all_served());
    for (std::size_t at = 0; at < clients; ++at) {
      auto& one = lane.benches[at];
      const auto is_answer = [](const std::string& word) { return word.starts_with("reply "); };
      if (relaying_lane::reads(at))
        CHECK(std::ranges::count_if(one.heard(), is_answer) == relaying_lane::answers_each);
      one.client.close();
      one.run();
    }
    CHECK(lane.used() == 0);
    refusals += lane.refusals;
  }
  CHECK(refusals > 0);
  CHECK(evictions > 0);
}

} // namespace
} // namespace lance::actors
