// One replica on a simulated disk, given messages by hand. What happens between replicas, and when
// disks die in the middle of it, is the simulated cluster's (tests/sim).
#include "cluster/replica/replica.hpp"

#include <algorithm>
#include <array>
#include <deque>
#include <string>

#include <catch2/catch.hpp>

#include "cluster/replica/control_entry.hpp"
#include "storage/format/fence_note.hpp"
#include "storage/format/layout.hpp"
#include "storage/node/data_dir.hpp"
#include "storage/recovery/cut_log.hpp"
#include "tests/cluster/replica/replica_bench.hpp"
#include "tests/sim/random_stream.hpp"

using namespace lance;
using namespace lance::cluster;
using namespace lance::cluster::replica_testing;

namespace {

// A leader's batches, made by another log.
struct other_leader {
  other_leader() : node(alone) {
    node.start();
    node.lead();
  }
  // Batches [from, end) as a message has them.
  std::pair<append, std::vector<std::byte>> batches(std::uint64_t from, std::uint64_t end,
                                                    std::uint64_t sequence = 1) {
    replica_feed feed{*node.reader, [](void*) {}, nullptr};
    std::vector<byte_view> pieces;
    REQUIRE(
        feed.gather(*node.one->log(), node_id{1}, batch_number{from}, batch_number{end}, pieces));
    std::vector<std::byte> bytes;
    for (const auto& piece : pieces)
      bytes.insert(bytes.end(), piece.begin(), piece.end());
    const auto& terms = node.one->core().log().terms;
    append body;
    body.sequence = sequence;
    body.from = batch_number{from};
    body.end = batch_number{end};
    body.previous_term = terms.before(body.from);
    body.runs = terms.runs(body.from, body.end);
    return {body, bytes};
  }
  replica_bench node;
};

// Simulates a shard that follows more logs than it has copy buffers. Each log has its own disk.
class crowded_shard {
 public:
  static constexpr std::size_t buffer_bytes = 16 * KiB;
  static constexpr std::size_t largest_payload = 16'000; ///< Such a batch takes two buffers.

  /// As in a node, the tail cache leaves room for the largest batch.
  explicit crowded_shard(std::uint32_t buffers)
      : pool(*runtime::buffer_pool::make(
            {.count = buffers, .buffer_bytes = buffer_bytes, .huge_pages = false})),
        cache((buffers - 2) * buffer_bytes) {
    for (int log = 0; log < 16; ++log) {
      auto& added = followers.emplace_back(both);
      added.environment.cache = &cache;
      std::swap(added.pool, pool);
      added.start();
      std::swap(added.pool, pool);
    }
  }

  /// Completes the disks' work, and then does what the storage actor does with each tick.
  void tick() {
    for (auto& each : followers) {
      each.clock.advance_ns(each.environment.chosen.tick_ns);
      each.one->tick(each.now());
      for (int steps = 0; steps < 100 && each.door.step(); ++steps)
        each.one->settle(each.now());
      waits += each.one->settled() ? 0 : 1;
    }
    if (copies_are_scarce(*pool, largest_payload))
      for (auto& each : followers)
        each.one->make_room();
  }
  [[nodiscard]] bool all_durable(batch_number end) const {
    return std::ranges::all_of(followers, [end](const replica_bench& each) {
      return each.one->core().log().durable_end == end;
    });
  }

  std::unique_ptr<runtime::buffer_pool> pool;
  storage::tail_cache cache;
  std::deque<replica_bench> followers;
  int waits = 0; ///< Counts the ticks after which a follower still waited.
};

} // namespace

TEST_CASE("alone, it leads, commits what is durable, and starts again where it was") {
  replica_bench here{alone};
  here.start();
  here.lead();
  CHECK(here.persists == 1);
  here.append(1000);
  here.append(2000);
  CHECK(here.committed == batch_number{4}); // the term's own batch, and two
  CHECK(here.one->core().log().durable_end == batch_number{4});
  here.lose_power();
  here.start();
  CHECK(here.one->core().log().terms.end() == batch_number{4});
  CHECK(here.one->core().current_term() == here.promised->current);
  here.lead();
  here.append(10);
  CHECK(here.one->core().log().terms.runs(batch_number{1}, batch_number{6}).size() == 2);
  CHECK(here.committed == batch_number{6});
  CHECK(here.one->settled());
  CHECK(here.one->idle());
}

TEST_CASE("the only replica leads at once, and writes nothing into its log for that") {
  replica_bench here{alone};
  here.start();
  here.lead_alone();
  CHECK(here.one->core().settled());
  CHECK(here.one->core().log().terms.end() == batch_number{1});
  here.append(1000);
  here.append(1000);
  here.lose_power();
  here.start();
  here.lead_alone();
  CHECK(here.one->core().log().terms.end() == batch_number{3});
  CHECK(here.committed == batch_number{3}); // of an earlier term, and not in doubt
  CHECK(here.one->core().current_term() == term{2});
  CHECK(here.one->core().due_ns() == ~std::uint64_t{0}); // nobody hears a beat
}

TEST_CASE("nothing is said before the vote is written down") {
  replica_bench here{both};
  here.start();
  here.hold_votes = true;
  here.receive(vote_request{false, false, {batch_number{1}, term{}}}, 5);
  CHECK(here.persists == 1);
  CHECK(here.last<vote_reply>() == nullptr);
  CHECK_FALSE(here.one->settled());
  here.receive(vote_request{false, false, {batch_number{1}, term{}}}, 5); // waits
  CHECK(here.one->transfer(here.now(), node_id{2}).error().code == errc::throttled);
  auto earlier = here.asked; // asked for before the log was opened anew, and answered late
  earlier.vote.reset();
  here.one->persisted(earlier, {});
  here.settle();
  CHECK(here.last<vote_reply>() == nullptr);
  here.one->persisted(here.asked, {});
  here.settle();
  REQUIRE(here.last<vote_reply>() != nullptr);
  CHECK(here.last<vote_reply>()->granted);
  CHECK(here.outbox.size() == 2);
}

TEST_CASE("who cannot write a vote down does not give it, and votes again when it can") {
  replica_bench here{both};
  here.start();
  here.fail_votes = true;
  here.receive(vote_request{false, false, {batch_number{1}, term{}}}, 5);
  CHECK(here.last<vote_reply>() == nullptr);
  CHECK(here.one->counts().started_over == 1);
  here.settle();
  CHECK_FALSE(here.one->settled()); // not at once again: the disk has just refused
  here.fail_votes = false;
  here.pass(replica::retry_ns);
  REQUIRE(here.one->settled());
  here.receive(vote_request{false, false, {batch_number{1}, term{}}}, 6);
  REQUIRE(here.last<vote_reply>() != nullptr);
  CHECK(here.last<vote_reply>()->granted);
  CHECK(here.promised->current == term{6});
}

TEST_CASE("a changed durability decides about votes at once, and after the core restarted") {
  replica_bench here{both};
  here.start();
  std::uint64_t in_term = 0;
  const auto ask = [&] { // for a candidate without what is committed
    here.receive(beat{batch_number{5}, 1}, ++in_term);
    here.receive(vote_request{false, true, {batch_number{1}, term{}}}, ++in_term);
    REQUIRE(here.last<vote_reply>() != nullptr);
    return here.last<vote_reply>()->granted;
  };
  CHECK_FALSE(ask());
  here.policy.level = durability::written;
  here.one->set_policy(here.policy);
  CHECK(ask());
  here.fail_votes = true;
  here.receive(vote_request{false, true, {batch_number{1}, term{}}}, ++in_term);
  REQUIRE(here.one->counts().started_over == 1);
  here.fail_votes = false;
  here.pass(replica::retry_ns);
  REQUIRE(here.one->settled());
  CHECK(ask());
  here.policy.level = durability::fsync;
  here.one->set_policy(here.policy);
  CHECK_FALSE(ask());
}

TEST_CASE("messages that wait are bounded") {
  replica_bench here{both};
  here.start();
  here.hold_votes = true;
  here.receive(vote_request{false, false, {batch_number{1}, term{}}}, 5);
  for (std::size_t i = 0; i < replica::waiting_max + 7; ++i)
    here.receive(beat{batch_number{1}, i}, 5);
  CHECK(here.one->counts().messages_dropped == 7);
  here.one->persisted(here.asked, {});
  here.settle();
  CHECK(here.one->settled());
}

TEST_CASE("a batch as large as a frame may be is taken, when no other waits") {
  replica_bench here{both};
  here.start();
  here.hold_votes = true;
  here.receive(vote_request{false, false, {batch_number{1}, term{}}}, 5);
  const auto large = [&] {
    return std::vector<std::byte>(replica::waiting_bytes_max + storage::batch_header_bytes);
  };
  here.receive(append{}, 5, large());
  CHECK(here.one->counts().messages_dropped == 0);
  here.receive(append{}, 5, large());
  CHECK(here.one->counts().messages_dropped == 1);
}

TEST_CASE("a follower's files are the leader's") {
  other_leader leader;
  leader.node.append(3000);
  leader.node.append(50'000);
  replica_bench here{both};
  here.start();
  const auto [body, bytes] = leader.batches(1, 4);
  here.receive(body, 9, bytes);
  REQUIRE(here.last<append_reply>() != nullptr);
  CHECK(here.last<append_reply>()->durable_end == batch_number{4});
  const auto& facts = here.one->log()->segment_at(0);
  const auto& theirs = leader.node.one->log()->segment_at(0);
  REQUIRE(facts.id == theirs.id);
  REQUIRE(facts.file_bytes == theirs.file_bytes);
  const auto name = log_place + '/' + storage::layout::active_name(facts.id);
  auto ours = here.door.content(name);
  auto other = leader.node.door.content(name);
  ours.resize(facts.file_bytes);
  other.resize(facts.file_bytes);
  CHECK(ours == other);
}

TEST_CASE("a follower gives its buffer back when others need it, and goes on") {
  other_leader leader;
  for (int i = 0; i < 3; ++i)
    leader.node.append(3000);
  replica_bench here{both};
  here.start();
  const auto [body, bytes] = leader.batches(1, 3);
  here.receive(body, 9, bytes);
  here.cache.shrink_to(0);
  here.one->make_room(); // it has just written: more is likely to come
  CHECK(here.pool->lent() == 1);
  for (int i = 0; i < 4; ++i)
    here.pass(here.environment.chosen.tick_ns);
  CHECK(here.pool->lent() == 1);
  here.one->make_room();
  CHECK(here.pool->lent() == 0);
  const auto [more, more_bytes] = leader.batches(3, 5, 2);
  here.receive(more, 9, more_bytes);
  CHECK(here.last<append_reply>()->durable_end == batch_number{5});
}

TEST_CASE("followers that share an arena fill one buffer, and hold none of their own") {
  other_leader leader;
  leader.node.append(100);
  const auto [body, bytes] = leader.batches(1, 3);
  const auto pool =
      *runtime::buffer_pool::make({.count = 4, .buffer_bytes = 16 * KiB, .huge_pages = false});
  storage::append_arena arena{*pool};
  std::deque<replica_bench> followers;
  for (int log = 0; log < 8; ++log) {
    auto& added = followers.emplace_back(both);
    added.arena = &arena;
    added.start();
    added.receive(body, 9, bytes);
    CHECK(added.one->core().log().durable_end == batch_number{3});
    CHECK_FALSE(added.one->holds_buffer());
  }
  CHECK(pool->lent() == 1);
}

TEST_CASE("copy buffers are scarce when half are lent, or when the largest batch does not fit") {
  const auto pool =
      *runtime::buffer_pool::make({.count = 8, .buffer_bytes = 16 * KiB, .huge_pages = false});
  CHECK_FALSE(copies_are_scarce(*pool, 1 * MiB)); // No follower has a buffer to return.
  const std::array held{pool->take(), pool->take(), pool->take(), pool->take()};
  CHECK_FALSE(copies_are_scarce(*pool, 48 * KiB));
  CHECK(copies_are_scarce(*pool, 64 * KiB));
  const auto fifth = pool->take();
  CHECK(copies_are_scarce(*pool, 1));
}

TEST_CASE("pools: more followers than copy buffers all append their batches") {
  other_leader leader;
  constexpr auto largest = crowded_shard::largest_payload;
  for (const auto size : std::array<std::size_t, 4>{3000, largest, 200, largest})
    leader.node.append(size);
  constexpr batch_number end{6};
  std::vector<std::pair<append, std::vector<std::byte>>> appends;
  for (std::uint64_t batch = 1; batch < end.value; ++batch)
    appends.push_back(leader.batches(batch, batch + 1, batch));

  for (std::uint32_t seed = 0; seed < 3; ++seed) {
    INFO("seed " << seed);
    sim::random_stream random{seed, 0};
    crowded_shard shard{2 + seed}; // A memory plan has at least two buffers.
    std::vector<std::size_t> received(shard.followers.size());
    for (int ticks = 0; ticks < 2000 && !shard.all_durable(end); ++ticks) {
      for (int steps = 0; steps < 32; ++steps) {
        const auto at = random.below(shard.followers.size());
        auto& follower = shard.followers[at];
        if (received[at] < appends.size() && random.coin()) {
          const auto& [body, bytes] = appends[received[at]++];
          follower.one->receive(follower.now(), {log_id{7}, node_id{2}, node_id{1}, term{9}, body},
                                bytes);
        } else {
          follower.door.step();
          follower.one->settle(follower.now());
        }
      }
      shard.tick();
    }
    CHECK(shard.all_durable(end));
    CHECK(shard.waits > 0);
  }
}

TEST_CASE("batches in the write-ahead log need no tick before their deferred group") {
  replica_bench here{alone};
  here.use_wal();
  here.start();
  here.lead();
  here.append(100); // This group makes the write-ahead log create its file.
  for (int i = 0; i < 4; ++i)
    here.pass(here.environment.chosen.tick_ns);

  here.append(100);
  REQUIRE(here.one->log()->has_deferred());
  CHECK(here.committed == batch_number{4});
  CHECK(here.one->due_ns() == ~std::uint64_t{0});

  here.clock.advance_ns(here.environment.chosen.wal_age_ns);
  here.wal->tick(here.clock.steady_ns());
  here.settle();
  REQUIRE_FALSE(here.one->log()->has_deferred());
  CHECK(here.one->due_ns() <= here.now().now_ns);
}

TEST_CASE("the owner hears of progress only when the log has changed") {
  replica_bench here{alone};
  here.start();
  here.lead();
  const auto before = here.progress_reports;
  here.settle();
  CHECK(here.progress_reports == before);
  here.append(100);
  CHECK(here.progress_reports > before);
}

TEST_CASE("an idle follower has nothing to do until it misses a beat, an only replica nothing") {
  replica_bench follows{both};
  follows.start();
  follows.receive(beat{batch_number{1}, 1}, 1);
  const auto heard_ns = follows.now().now_ns;
  for (int i = 0; i < 4; ++i) // what its log has to do at first
    follows.pass(follows.environment.chosen.tick_ns);
  CHECK(follows.one->due_ns() >= heard_ns + follows.chosen.election_ns);
  replica_bench leads{alone};
  leads.start();
  leads.lead();
  for (int i = 0; i < 4; ++i)
    leads.pass(leads.environment.chosen.tick_ns);
  CHECK(leads.one->due_ns() > leads.now().now_ns + 2 * leads.chosen.heartbeat_ns);
}

TEST_CASE("an idle heartbeat that still waits when its connection breaks delays no election") {
  replica_bench here{both};
  here.start();
  here.hold_votes = true;
  here.receive(beat{batch_number{1}, 1}, 9);
  REQUIRE_FALSE(here.one->settled());
  here.receive(beat{batch_number{1}, 2, here.chosen.idle_heartbeat_ns}, 9);
  here.one->unlinked(here.now(), node_id{2});
  here.one->persisted(here.asked, {});
  here.settle();
  REQUIRE(here.one->settled());
  CHECK(here.one->core().due_ns() < here.now().now_ns + here.chosen.election_ns);
}

TEST_CASE("batches that do not verify are refused, and counted") {
  other_leader leader;
  leader.node.append(3000);
  replica_bench here{both};
  here.start();
  auto [body, bytes] = leader.batches(1, 3);
  bytes.back() ^= std::byte{1};
  here.receive(body, 9, bytes);
  CHECK(here.one->counts().messages_refused == 1);
  CHECK(here.last<append_reply>() == nullptr);
  CHECK(here.one->core().current_term() == term{0}); // it was not heard at all
  bytes.back() ^= std::byte{1};
  here.receive(body, 9, bytes);
  CHECK(here.last<append_reply>()->durable_end == batch_number{3});
}

TEST_CASE("a batch that cannot stand there ends the core, not the process") {
  other_leader leader;
  leader.node.append(3000);
  leader.node.append(3000);
  other_leader stranger; // the same numbers and terms, other bytes: no raft makes that
  stranger.node.append(500);
  stranger.node.append(500);
  replica_bench here{both};
  here.start();
  const auto [first, bytes] = leader.batches(1, 3);
  here.receive(first, 9, bytes);
  auto [second, others] = stranger.batches(3, 4, 2);
  here.receive(second, 9, others);
  CHECK(here.one->counts().messages_refused == 1); // its header's sum spans another one
  CHECK(here.one->counts().started_over == 0);
  const auto last = byte_view{bytes}.subspan(storage::decode(bytes).value().image_bytes());
  auto header = storage::decode(others).value();
  storage::encode(header, storage::decode(last).value().header_crc, others.data());
  here.receive(second, 9, others);
  CHECK(here.one->counts().started_over == 1); // its offset is another one, too
  here.settle();
  REQUIRE(here.one->settled());
  CHECK(here.one->core().log().terms.end() == batch_number{3});
  const auto [right, rest] = leader.batches(3, 4, 3);
  here.receive(right, 9, rest);
  CHECK(here.last<append_reply>()->durable_end == batch_number{4});
}

TEST_CASE("a tail that the leader has not is cut, with what was written down of it") {
  other_leader leader;
  leader.node.append(100);
  replica_bench here{both};
  here.start();
  // Terms 3 and 4 of a leader that is no more.
  replica_bench gone{alone};
  gone.promised = vote_record{log_id{7}, term{2}, std::nullopt};
  gone.start();
  gone.lead();
  for (int i = 0; i < 5; ++i)
    gone.append(700);
  other_leader past;
  past.node.stop();
  {
    replica_feed feed{*gone.reader, [](void*) {}, nullptr};
    std::vector<byte_view> pieces;
    REQUIRE(feed.gather(*gone.one->log(), node_id{1}, batch_number{1}, batch_number{7}, pieces));
    std::vector<std::byte> bytes;
    for (const auto& piece : pieces)
      bytes.insert(bytes.end(), piece.begin(), piece.end());
    append body;
    body.sequence = 1;
    body.from = batch_number{1};
    body.end = batch_number{7};
    body.runs = gone.one->core().log().terms.runs(body.from, body.end);
    here.receive(body, 3, bytes);
    REQUIRE(here.last<append_reply>()->durable_end == batch_number{7});
  }
  REQUIRE(write_replica_state(here.door, log_place,
                              state_of(log_id{7}, here.one->core().log(), batch_number{1})));
  const auto [body, bytes] = leader.batches(1, 3);
  const auto openings = here.openings;
  here.receive(body, 9, bytes);
  CHECK(here.openings > openings);
  CHECK(here.one->counts().reopened == 1);
  CHECK(here.last<append_reply>()->durable_end == batch_number{3});
  here.lose_power();
  here.start();
  CHECK(here.one->core().log().terms.runs(batch_number{1}, batch_number{3}) == body.runs);
}

TEST_CASE("a log waits for its readers before it is cut") {
  other_leader leader;
  replica_bench here{both};
  here.start();
  replica_bench gone{alone};
  gone.start();
  gone.lead();
  const auto [body, bytes] = leader.batches(1, 2);
  here.receive(body, 3, bytes);
  here.hold_log = true;
  other_leader next;
  next.node.append(10);
  auto [other, others] = next.batches(1, 3);
  // The same numbers in a later term.
  replica_bench later{alone};
  later.promised = vote_record{log_id{7}, term{6}, std::nullopt};
  later.start();
  later.lead();
  later.append(10);
  replica_feed feed{*later.reader, [](void*) {}, nullptr};
  std::vector<byte_view> pieces;
  REQUIRE(feed.gather(*later.one->log(), node_id{1}, batch_number{1}, batch_number{3}, pieces));
  others.clear();
  for (const auto& piece : pieces)
    others.insert(others.end(), piece.begin(), piece.end());
  other.runs = later.one->core().log().terms.runs(batch_number{1}, batch_number{3});
  here.outbox.clear();
  here.receive(other, 7, others);
  CHECK(here.outbox.empty());
  CHECK_FALSE(here.one->settled());
  here.hold_log = false;
  here.settle();
  REQUIRE(here.last<append_reply>() != nullptr);
  CHECK(here.last<append_reply>()->durable_end == batch_number{3});
}

TEST_CASE("an empty log that begins within a segment of the leader gets another start") {
  const auto level = GENERATE(durability::written, durability::fsync);
  other_leader leader;
  leader.node.append(100);
  leader.node.append(200);
  leader.node.append(300);
  replica_bench here{both};
  here.policy.level = level;
  here.start();
  here.one->set_policy(here.policy);
  // Of an earlier leader, whose batch 3 began a segment and is lost.
  const auto begins_at = [](std::uint64_t number, std::uint64_t offset, std::uint64_t first) {
    const auto start = storage::encode(storage::log_start{
        log_id{7}, batch_number{number}, byte_offset{offset}, record_number{first}, {}, {}, 0});
    return std::vector<std::byte>{start.begin(), start.end()};
  };
  here.receive(rebase{1, batch_number{3}, term{}, {{}, alone}}, 9, begins_at(3, 101, 1));
  REQUIRE(here.last<append_reply>()->durable_end == batch_number{3});
  here.outbox.clear();
  const auto [body, bytes] = leader.batches(3, 5, 2);
  here.receive(body, 9, bytes);
  CHECK(here.one->counts().messages_refused == 1);
  if (level == durability::fsync) { // no majority can have lost it
    CHECK(here.last<append_reply>() == nullptr);
    return;
  }
  REQUIRE(here.last<append_reply>() != nullptr);
  CHECK_FALSE(here.last<append_reply>()->accepted);
  CHECK(here.last<append_reply>()->hint == term_position{});
  here.receive(rebase{3, batch_number{1}, term{}, {{}, alone}}, 9, begins_at(1, 0, 0));
  const auto [all, whole] = leader.batches(1, 5, 4);
  here.receive(all, 9, whole);
  CHECK(here.last<append_reply>()->durable_end == batch_number{5});
}

TEST_CASE("a new start brings offsets and producers along") {
  replica_bench leader{alone};
  leader.start();
  leader.lead();
  for (int i = 0; i < 12; ++i)
    leader.append(40'000);
  leader.settle();
  leader.one->trim(leader.now(), batch_number{9});
  leader.settle();
  auto& log = *leader.one->log();
  const auto start = log.start_number();
  REQUIRE(start > batch_number{1});
  CHECK(leader.one->core().log().terms.start() == start);

  replica_bench here{both};
  here.start();
  storage::log_start facts{log_id{7}, start, log.start_offset(), log.start_record(), term{1},
                           {},        0};
  storage::producer_table known;
  known.appended({77, 1, 5}, batch_number{2}, 1000);
  const auto encoded = storage::encode(facts);
  const auto producers = storage::encode_producers(log_id{7}, start, known);
  std::vector<std::byte> beside{encoded.begin(), encoded.end()};
  beside.insert(beside.end(), producers.begin(), producers.end());
  const rebase body{1, start, term{1}, {batch_number{0}, alone}};

  SECTION("whole") {
    here.receive(body, 9, beside);
    REQUIRE(here.last<append_reply>() != nullptr);
    CHECK(here.one->log()->start_number() == start);
    CHECK(here.one->log()->durable_end() == log.start_offset());
    CHECK(here.one->log()->producers().find(77));
    CHECK(here.one->core().members() == alone);
    here.lose_power();
    here.start();
    CHECK(here.one->core().log().terms.start() == start);
    CHECK(here.one->core().log().terms.base_term() == term{1});
    CHECK(here.one->core().members() == alone);
    CHECK(here.one->log()->producers().find(77));
  }
  SECTION("without what it must bring") {
    here.receive(body, 9);
    CHECK(here.one->counts().messages_refused == 1);
    CHECK(here.last<append_reply>() == nullptr);
  }
  SECTION("of another place") {
    auto wrong = body;
    wrong.start = batch_number{start.value + 1};
    here.receive(wrong, 9, beside);
    CHECK(here.one->counts().messages_refused == 1);
  }
  SECTION("with producers that are none") {
    beside.back() ^= std::byte{1};
    here.receive(body, 9, beside);
    CHECK(here.one->counts().messages_refused == 1);
  }
}

TEST_CASE("where a segment ends is settled before it is dropped") {
  replica_bench here{both};
  here.start();
  // Leads with the other one's vote, who has everything, and then nothing more.
  const auto win = [&] {
    here.outbox.clear();
    for (int i = 0; i < 5 && here.one->core().now() != role::leader; ++i) {
      here.miss_leader();
      for (int round = 0; round < 2; ++round)
        if (const auto* asked = here.last<vote_request>(); asked != nullptr) {
          const auto pre = asked->pre;
          const auto in_term = here.outbox.back().what.in_term;
          here.receive(vote_reply{pre, true, in_term}, pre ? in_term.value - 1 : in_term.value);
        }
    }
    REQUIRE(here.one->core().now() == role::leader);
  };
  win();
  const auto confirm = [&](batch_number to) {
    for (int i = 0; i < 30; ++i) {
      const auto* asked = here.last<append>();
      REQUIRE(asked != nullptr);
      append_reply reply;
      reply.sequence = asked->sequence;
      reply.accepted = true;
      reply.durable_end = reply.received_end = std::min(asked->end, to);
      here.receive(reply, here.one->core().current_term().value);
      here.pass(here.chosen.heartbeat_ns);
      if (here.one->core().log().committed_end == to)
        return;
    }
    FAIL("it does not commit");
  };
  for (int i = 0; i < 4; ++i) // three fill a segment
    here.append(40'000);
  auto& log = *here.one->log();
  REQUIRE(log.segment_count() == 2);
  const auto edge = log.segment_at(0).end_number();
  confirm(edge);
  here.one->trim(here.now(), batch_number{1000});
  here.settle();
  CHECK(log.start_number() == batch_number{1});
  confirm(batch_number{edge.value + 1});
  here.one->trim(here.now(), batch_number{1000});
  here.settle();
  CHECK(log.start_number() == edge);
}

TEST_CASE("the only replica keeps its last segment until a batch stands behind it") {
  replica_bench here{alone};
  here.start();
  here.lead();
  here.append(40'000);
  auto& log = *here.one->log();
  log.end_segment(log.segment_at(log.segment_count() - 1).id);
  here.settle();
  here.one->trim(here.now(), batch_number{1000});
  here.settle();
  CHECK(log.segment_count() == 1);
  // Other replicas may be expected at the next start.
  here.lose_power();
  here.start();
  here.lead();
}

// The thread for slow deeds, which is slow.
struct slow_helper final : runtime::job_runner {
  void submit(runtime::blocking_job& job) override { waiting.push_back(&job); }
  void work() {
    for (auto* job : std::exchange(waiting, {})) {
      job->run();
      job->finish();
    }
  }
  std::vector<runtime::blocking_job*> waiting;
};

TEST_CASE("reopening: the log is used after the job has ended, with the newest retention") {
  replica_bench here{both};
  here.policy.retention.max_age_ns = s_in_ns;
  here.start();
  here.be_elected();
  here.append(100);
  here.one->log()->end_segment(here.ingestion->end_segment().value());
  here.settle();
  slow_helper helper;
  here.environment.helper = &helper;
  here.receive(beat{batch_number{1}, 1}, 8);
  REQUIRE(helper.waiting.size() == 1);
  auto* const job = std::exchange(helper.waiting, {}).front();
  job->run();
  const auto previous = std::exchange(here.policy.retention, {});
  here.one->set_policy(here.policy);
  here.settle();
  CHECK(here.one->log() == nullptr);

  job->finish();
  do {
    helper.work();
    here.settle();
  } while (!helper.waiting.empty());
  here.environment.helper = nullptr;
  auto* const log = here.one->log();
  REQUIRE(log != nullptr);
  const auto now = [&] {
    return storage::moment{here.clock.wall_ns(), storage::elapsed_ns(here.clock)};
  };
  (void)log->plan_retention(now());
  here.clock.advance_ns(3600 * s_in_ns);
  CHECK(log->plan_retention(now(), previous) != storage::retention_plan{});
  CHECK(log->plan_retention(now()) == storage::retention_plan{});
}

TEST_CASE("no new start is told before its producers are known") {
  replica_bench here{{{node_id{1}}, {node_id{2}}}};
  here.start();
  here.lead();
  here.append(40'000, {77, 1, 1}); // will be dropped
  for (int i = 0; i < 12; ++i)
    here.append(40'000);
  slow_helper helper;
  here.environment.helper = &helper;
  here.one->trim(here.now(), batch_number{9});
  here.settle();
  REQUIRE(here.one->log()->start_number() > batch_number{2});
  REQUIRE(helper.waiting.size() == 1);
  // The follower has nothing.
  const auto refuse = [&] {
    for (int i = 0; i < 20; ++i) {
      here.pass(here.chosen.heartbeat_ns);
      if (const auto* asked = here.last<append>(); asked != nullptr) {
        append_reply refusal;
        refusal.sequence = asked->sequence;
        refusal.durable_end = refusal.received_end = refusal.hint.end = batch_number{1};
        here.receive(refusal, here.one->core().current_term().value);
      }
    }
  };
  refuse();
  CHECK(here.last<rebase>() == nullptr);
  helper.work();
  refuse();
  REQUIRE(here.last<rebase>() != nullptr);
  const auto sent = std::ranges::find_if(
      here.outbox, [](const auto& one) { return std::holds_alternative<rebase>(one.what.body); });
  const auto known =
      storage::decode_producers(byte_view{sent->beside}.subspan(storage::log_start_bytes));
  REQUIRE(known);
  CHECK(known->table.find(77));
  here.environment.helper = nullptr;
}

TEST_CASE("who begins anew learns of producers as they were at the start") {
  replica_bench here{{{node_id{1}}, {node_id{2}}}};
  here.start();
  here.lead();
  here.append(40'000, {77, 1, 1}); // will be dropped
  for (int i = 0; i < 12; ++i)
    here.append(40'000);
  here.one->trim(here.now(), batch_number{9});
  here.settle();
  const auto [restarted, file_deleted] =
      GENERATE(std::pair{false, false}, std::pair{true, false}, std::pair{true, true});
  if (restarted) {
    here.lose_power();
    if (file_deleted)
      REQUIRE(here.door.remove(log_place + "/producers.start"));
    here.start();
    here.lead();
  }
  here.append(40'000, {77, 1, 2}); // a batch that may still be cut off
  const auto start = here.one->log()->start_number();
  REQUIRE(start > batch_number{2});
  here.outbox.clear();
  // The follower has nothing.
  for (int i = 0; i < 20 && here.last<rebase>() == nullptr; ++i) {
    here.pass(here.chosen.heartbeat_ns);
    if (const auto* asked = here.last<append>(); asked != nullptr) {
      append_reply refusal;
      refusal.sequence = asked->sequence;
      refusal.durable_end = batch_number{1};
      refusal.received_end = batch_number{1};
      refusal.hint.end = batch_number{1};
      here.receive(refusal, here.one->core().current_term().value);
    }
  }
  REQUIRE(here.last<rebase>() != nullptr);
  const auto sent = std::ranges::find_if(
      here.outbox, [](const auto& one) { return std::holds_alternative<rebase>(one.what.body); });
  const auto& beside = sent->beside;
  REQUIRE(beside.size() > storage::log_start_bytes);
  const auto known = storage::decode_producers(byte_view{beside}.subspan(storage::log_start_bytes));
  REQUIRE(known);
  CHECK(known->end == start);
  REQUIRE(known->table.find(77));
  CHECK(known->table.find(77)->newest().last_sequence == 1);
}

TEST_CASE("a new start that a crash interrupts has come about, or not") {
  // The follower's own log, of several segments, and a start behind it.
  const auto start = batch_number{100};
  const storage::log_start facts{
      log_id{7}, start, byte_offset{5'000'000}, record_number{99}, term{8}, {}, 0};
  storage::producer_table known;
  known.appended({77, 1, 5}, batch_number{2}, 1000);
  const auto encoded = storage::encode(facts);
  const auto producers = storage::encode_producers(log_id{7}, start, known);
  std::vector<std::byte> beside{encoded.begin(), encoded.end()};
  beside.insert(beside.end(), producers.begin(), producers.end());
  int came = 0;
  int stayed = 0;
  for (std::uint64_t deeds = 0; deeds < 120 && came < 5; ++deeds) {
    replica_bench here{alone};
    here.start();
    here.lead();
    for (int i = 0; i < 12; ++i)
      here.append(40'000);
    here.one->trim(here.now(), batch_number{5});
    here.settle();
    const auto end = here.one->log()->durable_next();
    here.door.die_in(deeds);
    here.receive(rebase{1, start, term{8}, {batch_number{0}, both}}, 9, beside);
    came += here.door.dead() ? 0 : 1;
    here.lose_power();
    here.start();
    const auto& core = here.one->core();
    if (core.log().terms.start() == start) {
      REQUIRE(core.log().terms.end() == start);
      REQUIRE(core.members() == both);
      REQUIRE(core.log().terms.base_term() == term{8});
      REQUIRE(here.one->log()->durable_end() == byte_offset{5'000'000});
      REQUIRE(here.one->log()->producers().find(77));
    } else {
      ++stayed;
      REQUIRE(core.log().terms.end() == end);
      REQUIRE(core.members() == alone);
    }
    REQUIRE(here.promised); // and it takes part either way
    here.receive(vote_request{false, true, {batch_number{1000}, term{20}}}, 30);
    REQUIRE(here.last<vote_reply>() != nullptr);
    REQUIRE(here.last<vote_reply>()->granted);
  }
  CHECK(came > 0);
  CHECK(stayed > 5);
}

TEST_CASE("what stood before the log's start is known after a restart") {
  replica_bench here{alone};
  here.start();
  here.lead();
  for (int i = 0; i < 12; ++i)
    here.append(40'000);
  here.one->trim(here.now(), batch_number{11});
  here.settle();
  const auto start = here.one->log()->start_number();
  REQUIRE(start > batch_number{1});
  SECTION("after power was lost") {
    here.lose_power();
  }
  SECTION("with nothing taken yet") {
    // The file says so, the segments are still there: a crash between the two.
    here.lose_power();
    REQUIRE(here.door.exists(log_place + "/replica"));
  }
  here.start();
  CHECK(here.one->core().log().terms.start() == start);
  CHECK(here.one->core().log().terms.base_term() == term{1});
  CHECK(here.one->log()->start_number() == start);
  here.lead();
}

TEST_CASE("an interrupted trim of all segments is finished after a restart") {
  replica_bench here{alone};
  here.start();
  here.lead();
  here.append(1000);
  here.one->log()->end_segment(here.ingestion->end_segment().value());
  here.settle();
  const auto end = here.one->log()->durable_next();
  const auto trimmed = replica_state::at(here.policy.log, end, term{1}, {{}, alone});
  REQUIRE(write_replica_state(here.door, log_place, trimmed));
  here.lose_power();
  here.start();
  CHECK(here.one->log()->start_number() == end);
  here.lead();
  here.append(500);
  CHECK(here.committed > end);
}

TEST_CASE("without that it takes no part") {
  replica_bench here{alone};
  here.start();
  here.lead();
  for (int i = 0; i < 12; ++i)
    here.append(40'000);
  here.one->trim(here.now(), batch_number{11});
  here.settle();
  here.lose_power();
  SECTION("the file is gone") {
    REQUIRE(here.door.remove(log_place + "/replica"));
  }
  SECTION("the file has rotted") {
    const auto byte = here.door.content(log_place + "/replica")[20] ^ std::byte{1};
    here.door.overwrite(log_place + "/replica", 20, {&byte, 1});
  }
  const auto found = open_replica(here.environment, here.policy, here.identity());
  REQUIRE(found);
  CHECK_FALSE(found->start.fit);
  CHECK_FALSE(found->past_known);                        // it is to be copied anew
  CHECK(found->log->durable_next() == batch_number{14}); // and can be read
}

TEST_CASE("where other programs delete segments, the only replica goes on with the rest") {
  const bool trimmed = GENERATE(false, true); // then the file `replica` says where it began
  CAPTURE(trimmed);
  replica_bench here{alone};
  here.start();
  here.lead();
  for (int i = 0; i < 12; ++i)
    here.append(40'000);
  if (trimmed) {
    here.one->trim(here.now(), batch_number{5});
    here.settle();
  }
  const auto first = here.one->log()->segment_at(0);
  here.lose_power();
  REQUIRE(
      here.door.remove(log_place + "/" + storage::layout::closed_name(first.id, first.last_ns)));
  SECTION("others have what is missing") {
    const auto found = open_replica(here.environment, here.policy, here.identity());
    REQUIRE(found);
    CHECK_FALSE(found->start.fit);
    CHECK_FALSE(found->past_known);
  }
  SECTION("nobody has") {
    here.policy.replicated = false;
    for (int starts = 0; starts < 2; ++starts) {
      here.start();
      CHECK(here.one->log()->start_number() == first.end_number());
      CHECK(here.one->core().log().terms.start() == first.end_number());
      here.lead();
      here.append(10);
      here.stop();
      here.door.kill();
    }
  }
}

TEST_CASE("after the only replica was lost, new batches begin where retention had come to") {
  replica_bench here{alone};
  auto who = here.identity();
  who.start = batch_number{500};
  const auto open = [&] {
    auto found = open_replica(here.environment, here.policy, who);
    REQUIRE(found);
    return std::move(*found);
  };
  for (int starts = 0; starts < 2; ++starts) {
    const auto found = open();
    CHECK(found.start.fit);
    CHECK(found.log->start_number() == batch_number{500});
    CHECK(found.log->durable_next() == batch_number{500});
  }
  REQUIRE(here.made_of(open()));
  here.lead();
  here.append(10);
  here.one->trim(here.now(), batch_number{500}); // what the tables say
  here.settle();
  CHECK(here.one->log()->start_number() == batch_number{500});
  CHECK(here.one->log()->durable_next() > batch_number{500});
  here.stop();
  CHECK(open().log->start_number() == batch_number{500});
}

TEST_CASE("a replica that others have begins with what they send, not with an empty log") {
  replica_bench here{membership{{node_id{1}, node_id{2}}, {}}};
  auto who = here.identity();
  who.start = batch_number{500};
  const auto found = open_replica(here.environment, here.policy, who);
  REQUIRE(found);
  CHECK(found->log->start_number() == batch_number{1});
}

TEST_CASE("an internal log corrects first members that lack a founder") {
  const membership founders{{node_id{1}, node_id{2}, node_id{3}}, {}};
  const membership noted{{node_id{2}}, {}};
  const bool internal = GENERATE(false, true);
  replica_bench here{founders};
  if (internal)
    here.policy.log = log_id{0xffff'ffff};
  const batch_number first{1};
  storage::log_start start;
  start.log = here.policy.log;
  start.next_number = batch_number{500};
  const auto state = replica_state::at(start.log, start.next_number, term{}, {{}, noted});
  REQUIRE(begin_replica_at(here.door, log_place, state, start, {}, first, first));
  const auto found = open_replica(here.environment, here.policy, here.identity());
  REQUIRE(found);
  CHECK(found->start.first_members.members == (internal ? founders : noted));
}

TEST_CASE("votes of a later term than the batches' must be known") {
  replica_bench here{alone};
  here.start();
  here.lead();
  here.append(10);
  here.stop();
  here.promised.reset();
  auto found = open_replica(here.environment, here.policy, here.identity());
  REQUIRE(found);
  CHECK_FALSE(found->start.fit);
  CHECK(found->past_known); // what is missing is votes.log
  found->log.reset();
  here.votes_sound = false;
  here.promised = vote_record{log_id{7}, term{9}, std::nullopt};
  found = open_replica(here.environment, here.policy, here.identity());
  REQUIRE(found);
  CHECK_FALSE(found->start.fit);
}

TEST_CASE("a segment that an orderly end closed goes on") {
  replica_bench here{alone};
  here.start();
  here.lead();
  here.append(1000);
  auto& log = *here.one->log();
  here.ingestion.reset();
  log.close();
  for (int i = 0; i < 100 && !log.closed(); ++i) {
    here.door.settle();
    here.clock.advance_ns(here.environment.chosen.tick_ns);
    log.tick(here.clock.steady_ns());
  }
  REQUIRE(log.closed());
  here.stop();
  here.start();
  CHECK(here.one->log()->has_active());
  here.lead();
  here.append(500);
  CHECK(here.one->log()->segment_count() == 1);
}

TEST_CASE("a membership is asked of whoever appends") {
  replica_bench here{alone};
  here.start();
  here.lead();
  here.append(10);
  REQUIRE(here.one->change_members(here.now(), membership_step::add_learner, node_id{2}));
  here.append_asked_control();
  CHECK(here.one->core().members().learns(node_id{2}));
  here.append(10);
  here.pass(here.chosen.heartbeat_ns);
  REQUIRE(here.last<append>() != nullptr); // the learner is asked where it stands
  here.lose_power();
  here.start();
  CHECK(here.one->core().members().learns(node_id{2}));
}

TEST_CASE("a leader asks for another control batch after one was refused") {
  replica_bench here{alone};
  here.start();
  here.lead();
  here.append(10);
  const auto now_in = here.one->core().current_term();
  REQUIRE(here.one->append_marker(here.now(), record_number{1}));
  here.one->append_refused(term{now_in.value + 1}); // it was not this leader's
  CHECK(here.one->append_marker(here.now()).error().code == errc::throttled);
  here.one->append_refused(now_in);
  REQUIRE(here.one->append_marker(here.now(), record_number{1}));
  here.append_asked_control();
  CHECK(here.one->append_marker(here.now()));
}

TEST_CASE("a deletion of records is known however the log is opened") {
  replica_bench here{alone};
  here.start();
  here.lead();
  for (int i = 0; i < 3; ++i)
    here.append(10);
  const auto deleted = [&] {
    const auto& log = *here.one->log();
    const auto found = log.producers().deleted().newest_below(log.durable_next());
    return found ? found->before.value : 0;
  };
  REQUIRE(here.one->append_marker(here.now(), record_number{2}));
  here.append_asked_control();
  CHECK(deleted() == 2);
  here.append(60'000); // its segment ends
  here.append(60'000);
  here.append(60'000);
  REQUIRE(here.one->log()->segment_count() > 1);
  here.lose_power();
  here.start();
  CHECK(deleted() == 2);
  here.lead();
  REQUIRE(here.one->append_marker(here.now(), record_number{4}));
  here.append_asked_control();
  here.stop();
  auto who = here.identity();
  who.unshared = who.unshared_past = true; // a node that runs alone
  const auto known = [&] {
    const auto found = open_replica(here.environment, here.policy, who);
    REQUIRE(found);
    return std::pair{found->log->producers().deleted().last().front().before,
                     found->log->durable_next()};
  };
  const auto [before, end] = known();
  CHECK(before == record_number{4});
  // It is read, too, while it takes no writes.
  REQUIRE(storage::write_fence_note(here.door, log_place, {"flush_failed", EIO, 1, end, {}}));
  CHECK(known().first == record_number{4});
}

TEST_CASE("a replica that left its cluster never waits for the others again") {
  replica_bench here{alone};
  here.start();
  here.lead();
  REQUIRE(here.one->change_members(here.now(), membership_step::add_learner, node_id{2}));
  here.append_asked_control();
  here.append(10);
  here.stop();
  auto who = here.identity();
  const auto members = [&] {
    const auto found = open_replica(here.environment, here.policy, who);
    REQUIRE(found);
    CHECK(found->start.fit);
    return found->start.memberships.empty() ? found->start.first_members.members
                                            : found->start.memberships.back().members;
  };
  CHECK(members().learns(node_id{2}));
  who.unshared_past = who.left_others = true; // an operator has decided so
  CHECK(members() == alone);
  CHECK(members() == alone);
  who.unshared_past = who.left_others = false; // another node was added to the new cluster
  CHECK(members() == alone);
}

TEST_CASE("a follower that is far behind is fed from segments, a large batch too") {
  replica_bench here{alone};
  here.start();
  here.lead();
  for (int i = 0; i < 4; ++i)
    here.append(1000);
  here.append(50'000); // more than an append's bytes
  here.append(1000);
  REQUIRE(here.one->change_members(here.now(), membership_step::add_learner, node_id{2}));
  const byte_view piece{here.control};
  storage::append_request request;
  request.payload = {&piece, 1};
  request.payload_crc = wire::checksum(request.payload_sum, here.control);
  request.flags = storage::batch_flag::control;
  request.wall_ns = here.clock.wall_ns();
  request.elapsed_ns = storage::elapsed_ns(here.clock);
  REQUIRE(here.ingestion->append(request));
  here.collect();
  here.settle();
  here.cache.shrink_to(0);
  // Another leadership knows no tail: all is fetched.
  here.lose_power();
  here.start();
  here.lead();
  std::uint64_t have = 1;
  const auto end = here.one->core().log().terms.end().value;
  for (int i = 0; i < 40 && have < end; ++i)
    for (const auto& [what, beside] : std::exchange(here.outbox, {})) {
      const auto* body = std::get_if<append>(&what.body);
      if (body == nullptr)
        continue;
      append_reply reply;
      reply.sequence = body->sequence;
      reply.accepted = body->from.value <= have;
      if (reply.accepted)
        have = std::max(have, body->end.value);
      reply.hint = {batch_number{have}, term{}};
      reply.durable_end = reply.received_end = batch_number{have};
      REQUIRE(take_copies(log_id{7}, *body, beside));
      here.receive(reply, here.leads_in.value);
    }
  CHECK(have == end);
}

TEST_CASE("what ingestion took in one turn goes to a follower as appends of the usual size") {
  replica_bench here{both};
  here.start();
  here.be_elected();
  std::uint64_t have = 1;
  const auto follow = [&] {
    for (int i = 0; i < 40 && have < here.one->core().log().terms.end().value; ++i)
      for (const auto& [what, beside] : std::exchange(here.outbox, {})) {
        const auto* body = std::get_if<append>(&what.body);
        if (body == nullptr)
          continue;
        CHECK(
            (beside.size() <= here.chosen.append_bytes || body->end.value == body->from.value + 1));
        have = std::max(have, body->end.value);
        const batch_number end{have};
        here.receive(append_reply{body->sequence, true, end, end, {}, 0}, here.leads_in.value);
      }
    CHECK(have == here.one->core().log().terms.end().value);
  };
  follow();
  for (const std::size_t bytes : {3000, 3000, 3000, 60'000, 10, 3000, 60'000, 60'000, 10})
    here.take(bytes);
  here.collect();
  here.settle();
  follow();
}

TEST_CASE("leadership that is lost takes back what was not submitted") {
  replica_bench here{both};
  here.promised = vote_record{log_id{7}, term{4}, std::nullopt};
  here.start();
  here.be_elected();
  here.append(100);
  const std::vector<std::byte> payload(100, std::byte{'y'});
  const byte_view piece{payload};
  storage::append_request request;
  request.payload = {&piece, 1};
  request.payload_crc = wire::checksum(request.payload_sum, payload);
  request.wall_ns = here.clock.wall_ns();
  request.elapsed_ns = storage::elapsed_ns(here.clock);
  REQUIRE(here.ingestion->append(request)); // and is not submitted
  REQUIRE(here.ingestion->collect(here.run));
  auto late = std::move(here.run);
  here.receive(beat{batch_number{1}, 1}, 8);
  CHECK(here.one->core().now() == role::follower);
  CHECK_FALSE(here.ingestion);
  here.one->submit(here.now(), term{5}, late);
  here.settle();
  CHECK(here.one->core().log().terms.end() == batch_number{3});
  CHECK(here.one->log()->durable_next() == batch_number{3});
  CHECK(here.one->counts().reopened == 0);
}

TEST_CASE("a log that fences itself gives up leadership, if another replica can lead") {
  const bool others = GENERATE(true, false);
  replica_bench here{others ? both : alone};
  here.policy.lift_fence = GENERATE(false, true); // An earlier fence was lifted at this opening.
  here.start();
  if (others)
    here.be_elected();
  else
    here.lead();
  here.append(100);
  here.door.faults.flush_in = 0;
  const std::vector<std::byte> payload(100, std::byte{'y'});
  const byte_view piece{payload};
  storage::append_request request;
  request.payload = {&piece, 1};
  request.payload_crc = wire::checksum(request.payload_sum, payload);
  request.wall_ns = here.clock.wall_ns();
  request.elapsed_ns = storage::elapsed_ns(here.clock);
  REQUIRE(here.ingestion->append(request));
  here.collect();
  here.settle();
  const auto then = others ? role::follower : role::leader; // the only replica stays readable
  CHECK(here.one->core().now() == then);
  CHECK_FALSE(here.one->core().accepting());
  CHECK((here.ingestion != nullptr) == !others);
  if (!others)
    CHECK(here.ingestion->append(request).error().code == errc::read_only);
  here.pass(5 * here.chosen.election_ns);
  CHECK(here.one->core().now() == then);
  CHECK(here.one->log()->state() == storage::log_state::fenced);
  if (!others)
    CHECK(here.committed == batch_number{3});
}

TEST_CASE("a follower that is out of disk space takes plain batches only if they are urgent") {
  other_leader leader;
  leader.node.append(100);
  const auto next = leader.node.one->log()->durable_next().value;
  leader.node.append(20'000);
  replica_bench node{both};
  node.environment.chosen.first_allocate_bytes = 4 * KiB;
  node.start();
  const auto takes = [&](std::uint64_t from, std::uint64_t end, bool urgent) {
    auto [body, bytes] = leader.batches(from, end);
    body.committed_end = batch_number{next};
    body.urgent = urgent;
    node.receive(body, 1, bytes);
    return node.one->log()->durable_next().value == end;
  };
  REQUIRE(takes(1, next, false));
  node.one->log()->hold_space(true);
  node.settle();
  CHECK_FALSE(takes(next, next + 1, true));
  node.clock.advance_ns(space_exception::patience_ns);
  CHECK_FALSE(takes(next, next + 1, false));
  CHECK(takes(next, next + 1, true));
}

TEST_CASE("a follower that is out of disk space still helps to end a transaction") {
  other_leader leader;
  const auto add = [&](std::uint16_t flag, std::size_t bytes) {
    leader.node.batch_flags =
        flag | storage::batch_flag::record_batch | storage::batch_flag::transactional;
    leader.node.append(bytes, {5, 0, 0});
  };
  add(storage::batch_flag::counts_records, 100);
  const auto next = leader.node.one->log()->durable_next().value;
  replica_bench node{both};
  node.environment.chosen.first_allocate_bytes = 4 * KiB;
  node.start();
  const auto takes = [&](std::uint64_t from, std::uint64_t end, std::uint64_t committed) {
    auto [body, bytes] = leader.batches(from, end);
    body.committed_end = batch_number{committed};
    node.receive(body, 1, bytes);
    return node.one->log()->durable_next().value == end;
  };
  REQUIRE(takes(1, next, next));
  node.one->log()->hold_space(true);
  node.settle();
  REQUIRE(node.one->log()->state() == storage::log_state::no_space);

  SECTION("it takes a marker at once") {
    add(storage::batch_flag::marker, 78);
    CHECK(takes(next, next + 1, next));
  }
  SECTION("it takes the batches before a marker only if the leader cannot commit them") {
    add(storage::batch_flag::counts_records, 20'000);
    add(storage::batch_flag::marker, 78);
    CHECK_FALSE(takes(next, next + 2, next));
    node.clock.advance_ns(space_exception::patience_ns);
    CHECK_FALSE(takes(next, next + 2, next + 1));
    CHECK(takes(next, next + 2, next));
  }
  SECTION("it becomes the leader") {
    node.be_elected();
    CHECK(node.one->log()->durable_next().value == next + 1);
  }
}
