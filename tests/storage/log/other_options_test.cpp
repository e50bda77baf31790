// Logs that were written with other options than those of now: by the leader whose log is copied,
// or by earlier starts of the same node.
#include <catch2/catch.hpp>

#include "storage/format/layout.hpp"
#include "storage/format/recycled.hpp"
#include "storage/recovery/open_log.hpp"
#include "tests/storage/bench_of_log.hpp"
#include "tests/storage/sim_disk.hpp"

using namespace lance;
using namespace lance::storage;
using namespace lance::storage::testing;

namespace {

constexpr std::size_t some_payload = 10'000;

setup with_segments(std::uint64_t bytes) {
  setup how;
  how.chosen.payload_bytes_max = 16 * KiB;
  how.chosen.segment_bytes = bytes;
  how.chosen.allocate_bytes = 40 * KiB;
  return how;
}

// A node's disk, and its log with the options of now.
struct optioned_node {
  explicit optioned_node(const setup& how) { start(how); }
  void start(const setup& how) {
    bench = std::make_unique<log_bench>(door, how, [this] { return door.step(); });
    bench->environment().recycled = &budget;
    REQUIRE(bench->open());
  }
  void restart_with(const setup& how, bool power_lost = true) {
    bench.reset();
    if (power_lost)
      door.crash();
    else
      door.kill();
    start(how);
    REQUIRE(bench->log().state() == log_state::open);
    REQUIRE(bench->log().recovered().quarantined_bytes == 0);
  }
  storage::log& log() { return bench->log(); }
  [[nodiscard]] std::vector<segment_facts> segments() {
    std::vector<segment_facts> found;
    found.reserve(log().segment_count());
    for (std::size_t at = 0; at < log().segment_count(); ++at)
      found.push_back(log().segment_at(at));
    return found;
  }

  recycle_budget budget{1 * GiB};
  sim_disk door{11};
  std::unique_ptr<log_bench> bench;
};

// As cluster/replica does: what the appender has no space for it asks the log for.
void copy_batch(optioned_node& to, byte_view header, byte_view payload) {
  auto& front = to.bench->front();
  auto sealed = front.append_copy(header, {&payload, 1});
  for (int tries = 0; !sealed && tries < 100; ++tries) {
    REQUIRE(sealed.error().code == errc::exhausted);
    const auto known = decode(header);
    if (known->has(batch_flag::starts_segment))
      to.log().want_segment(known->image_bytes());
    else
      to.log().want_space(known->image_bytes());
    to.bench->settle();
    front.release_idle();
    to.bench->cache().shrink_to(0);
    sealed = front.append_copy(header, {&payload, 1});
  }
  REQUIRE(sealed);
}

void copy_all(optioned_node& from, optioned_node& to) {
  std::vector<std::byte> room(256 * KiB);
  while (to.bench->front().next_number() < from.log().durable_next()) {
    sync_read read;
    read.shape = read_shape::image;
    read.start_number = to.bench->front().next_number();
    read.into = room;
    (void)from.bench->read(read, read.done);
    REQUIRE(read.outcome);
    for (auto rest = byte_view{room}.first(read.outcome->bytes); !rest.empty();) {
      const auto header = decode(rest);
      REQUIRE(header);
      copy_batch(to, rest.first(batch_header_bytes),
                 rest.subspan(batch_header_bytes, header->payload_length));
      rest = rest.subspan(header->image_bytes());
    }
  }
  to.bench->settle();
}

void check_same_segments(optioned_node& one, optioned_node& other) {
  const auto ours = one.segments();
  const auto theirs = other.segments();
  REQUIRE(ours.size() == theirs.size());
  for (std::size_t at = 0; at < ours.size(); ++at) {
    CHECK(ours[at].id == theirs[at].id);
    CHECK(ours[at].file_bytes == theirs[at].file_bytes);
  }
}

} // namespace

TEST_CASE("a copy has the segments of its leader, shorter or longer than its own option says",
          "[other_options]") {
  const bool longer = GENERATE(true, false);
  const auto theirs = with_segments(longer ? 512 * KiB : 48 * KiB);
  const auto ours = with_segments(longer ? 48 * KiB : 512 * KiB);
  optioned_node leader{theirs};
  optioned_node copy{ours};
  leader.bench->append_durably(80, some_payload);
  copy_all(leader, copy);
  check_same_segments(leader, copy);
  copy.bench->verify_all(first_batch_number);

  copy.restart_with(ours); // in the middle of such a segment
  CHECK(copy.log().durable_next() == leader.log().durable_next());
  leader.bench->append_durably(15, some_payload);
  copy_all(leader, copy);
  check_same_segments(leader, copy);

  // It leads now. The segment that it is in ends at once when it is longer than its own.
  const auto before = copy.log().segment_count();
  copy.bench->append_durably(1, some_payload);
  CHECK(copy.log().segment_count() == before + (longer ? 1 : 0));
  copy.bench->append_durably(60, some_payload);
  copy.restart_with(ours);
  copy.bench->verify_all(first_batch_number);
  copy.bench->close();
  copy.start(ours);
  copy.bench->verify_all(first_batch_number);
}

TEST_CASE("a copy whose disk is too full begins a segment when its leader does",
          "[other_options]") {
  auto how = with_segments(4 * MiB);
  how.chosen.allocate_bytes = 512 * KiB;
  optioned_node leader{how};
  optioned_node copy{how};
  leader.bench->append_durably(4, some_payload);
  copy_all(leader, copy);
  copy.log().hold_space(true);
  copy.bench->settle();
  REQUIRE(copy.log().state() == log_state::open); // there is space in its segment
  leader.bench->end_segment();
  leader.bench->append_durably(1, some_payload);
  copy_all(leader, copy);
  check_same_segments(leader, copy);
  CHECK(copy.log().state() == log_state::no_space);
  copy.log().hold_space(false);
  copy.bench->settle();
  leader.bench->append_durably(5, some_payload);
  copy_all(leader, copy);
  copy.bench->verify_all(first_batch_number);
}

TEST_CASE("a log goes on after the length of its segments was changed", "[other_options]") {
  const auto small = with_segments(48 * KiB);
  const auto large = with_segments(512 * KiB);
  const bool shrinks = GENERATE(true, false);
  const bool closed = GENERATE(true, false);
  optioned_node node{shrinks ? large : small};
  node.bench->append_durably(70, some_payload);
  if (closed)
    node.bench->close();
  node.restart_with(shrinks ? small : large);
  CHECK(node.log().durable_next() == batch_number{71});
  node.bench->append_durably(70, some_payload);
  // Files of the old length are dropped, and may be used again.
  REQUIRE(node.log().drop_segments_before(batch_number{100}));
  node.bench->append_durably(100, some_payload);
  for (const auto& facts : node.segments())
    CHECK(facts.file_bytes <= 512 * KiB);
  node.bench->verify_all(node.log().start_number());
  node.restart_with(shrinks ? small : large);
  node.bench->verify_all(node.log().start_number());
}

TEST_CASE("old batches in a recycled file stay known for what they are when it grows",
          "[other_options]") {
  const auto ours = with_segments(64 * KiB);
  optioned_node leader{with_segments(512 * KiB)};
  optioned_node copy{ours};
  for (int i = 0; i < 3; ++i) { // full segments, which the copy drops and keeps the files of
    leader.bench->append_durably(4, 15'000);
    leader.bench->end_segment();
  }
  leader.bench->append_durably(1, some_payload);
  copy_all(leader, copy);
  REQUIRE(copy.log().drop_segments_before(batch_number{13}) == std::size_t{3});
  for (int i = 0; i < 2; ++i) { // through the spare that was ready, into one of them
    leader.bench->end_segment();
    leader.bench->append_durably(1, some_payload);
    copy_all(leader, copy);
  }
  const auto active = layout::join(directory, layout::active_name(copy.segments().back().id));
  const auto leftovers = [&] {
    const auto data = *copy.door.open(active, {});
    return *find_mark(*data, log_id{7}) && *data->size() > copy.segments().back().file_bytes;
  };
  REQUIRE(leftovers());
  while (copy.door.inode(active).size() <= 64 * KiB) {
    leader.bench->append_durably(1, some_payload);
    copy_all(leader, copy);
  }
  CHECK(leftovers());
  copy.restart_with(ours); // which must not take them for a torn batch
  leader.bench->append_durably(8, some_payload);
  copy_all(leader, copy);
  copy.restart_with(ours);
  copy.bench->verify_all(copy.log().start_number());
}
