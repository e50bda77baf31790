// Reads that meet retention or bit rot: a reply has right bytes and says where they lie.
#include "actors/shard/fetcher.hpp"

#include <numeric>
#include <tuple>

#include <catch2/catch.hpp>

#include "actors/messages/replies.hpp"
#include "storage/format/layout.hpp"
#include "tests/storage/bench_of_log.hpp"
#include "tests/storage/sim_disk.hpp"

using namespace lance;
using namespace lance::actors;
using lance::storage::testing::log_bench;
using lance::storage::testing::payload_of;
using lance::storage::testing::setup;
using lance::storage::testing::sim_disk;

namespace {

constexpr std::size_t batch_bytes = 50'000;
constexpr std::size_t batches = 9; // three in each of three segments

setup without_cache() {
  setup how;
  how.chosen.tail_cache_bytes = 0;
  return how;
}

setup with_lag_cache() {
  auto how = without_cache();
  how.cached_bytes = 4 * MiB;
  return how;
}

// A log of three closed segments on a slow disk, and one request to it.
struct world final : fetch_owner {
  explicit world(const setup& how = without_cache())
      : bench(door, how, [this] { return door.step(); }) {
    REQUIRE(bench.open());
    for (std::size_t i = 0; i < batches; i += 3) {
      bench.append_durably(3, batch_bytes);
      bench.end_segment();
    }
    replies = *runtime::buffer_pool::make({16, 64 * KiB, -1, false});
    reads = *runtime::buffer_pool::make({8, 64 * KiB, -1, false});
    reader.emplace(*reads, storage::options{});
    by.emplace(*this, *reader, *replies);
  }

  void ask(read_kind kind, std::uint32_t max_bytes, std::uint64_t start = 0) {
    done = false;
    by->release();
    by->reply().reset();
    read_request request;
    request.what = data_fetch{.start = byte_offset{start},
                              .max_bytes = max_bytes,
                              .batches = kind == read_kind::batches,
                              .formats = true};
    auto reply = reply_messages.take();
    REQUIRE(by->begin(request, reply, bench.log(), durable_part_of(bench.log()), 8));
  }
  void fetched(fetcher&) override { done = true; }
  /// So many steps of the disk.
  void steps(int count) {
    for (int i = 0; i < count && !done; ++i)
      bench.drive();
  }
  std::string path_of(const storage::segment_facts& facts) {
    return storage::layout::join(bench.log().directory(),
                                 storage::layout::closed_name(facts.id, facts.last_ns));
  }
  /// Of a batch in its file.
  static std::uint64_t place_of(std::uint64_t number) {
    return (number - 1) % 3 * (storage::batch_header_bytes + batch_bytes);
  }
  /// One bit of a batch's payload turns on the disk.
  void rot(std::uint64_t number) {
    const auto path = path_of(bench.log().segment_at((number - 1) / 3));
    const auto at = place_of(number) + storage::batch_header_bytes + 20'000;
    const auto byte = door.content(path)[at] ^ std::byte{2};
    door.overwrite(path, at, {&byte, 1});
  }
  void drop_to(std::uint64_t number) {
    REQUIRE(*bench.log().drop_segments_before(batch_number{number}) > 0);
  }
  std::vector<std::byte> data() {
    std::vector<std::byte> all;
    const auto& reply = *by->reply();
    REQUIRE(reply.buffers.size() == reply.sizes.size());
    for (std::size_t i = 0; i < reply.buffers.size(); ++i) {
      const auto* from = reply.buffers[i].data() + (i == 0 ? reply_headroom : 0);
      all.insert(all.end(), from, from + reply.sizes[i]);
    }
    for (const auto kind : {wire::checksum_kind::iso_hdlc, wire::checksum_kind::castagnoli})
      CHECK(sum_of(reply, kind, 0) == wire::checksum(kind, all));
    return all;
  }
  static std::vector<std::byte> stream() {
    std::vector<std::byte> all;
    for (std::uint64_t number = 1; number <= batches; ++number) {
      const auto payload = payload_of(number, batch_bytes);
      all.insert(all.end(), payload.begin(), payload.end());
    }
    return all;
  }

  sim_disk door{11};
  log_bench bench;
  std::unique_ptr<runtime::buffer_pool> replies, reads;
  runtime::message_pool<read_reply> reply_messages{1};
  std::optional<storage::reader> reader;
  std::optional<fetcher> by;
  bool done = false;
};

} // namespace

TEST_CASE("bytes that retention overtakes are right, and the reply says which they are") {
  const auto expected = world::stream();
  std::size_t cut = 0;
  for (int before = 0; before < 40; ++before) {
    INFO("dropped after " << before << " steps");
    world here;
    here.ask(read_kind::bytes, 1 * MiB);
    here.steps(before);
    if (here.done) // all was read before
      break;
    here.drop_to(10);
    here.steps(1000);
    REQUIRE(here.done);
    const auto& reply = *here.by->reply();
    REQUIRE(reply.done);
    const auto got = here.data();
    const auto begin = reply.next.value - got.size();
    REQUIRE(reply.next.value <= expected.size());
    CHECK(std::equal(got.begin(), got.end(), expected.begin() + static_cast<long>(begin)));
    cut += got.size() < expected.size() ? 1U : 0U;
  }
  CHECK(cut > 1); // or nothing was shown
}

TEST_CASE("the checksums of whole payloads are taken from their batches") {
  world here;
  const auto known_bytes = [&] {
    std::uint64_t sum = 0;
    for (const auto& each : here.by->reply()->sums)
      sum += each.bytes;
    return sum;
  };
  here.ask(read_kind::bytes, 1 * MiB);
  here.steps(1000);
  REQUIRE(here.data() == world::stream());
  CHECK(known_bytes() == batches * batch_bytes);
  here.ask(read_kind::bytes, 2 * batch_bytes + 1000, 1000); // one begins before, one ends behind
  here.steps(1000);
  REQUIRE(here.data().size() == 2 * batch_bytes + 1000);
  CHECK(known_bytes() == batch_bytes);
  here.ask(read_kind::batches, 1 * MiB);
  here.steps(1000);
  CHECK(here.data().size() == batches * (batch_bytes + wire::batch_entry_bytes));
  CHECK(known_bytes() == batches * batch_bytes);
}

TEST_CASE("whole batches that retention overtakes are answered from the new start") {
  const auto expected = world::stream();
  std::size_t moved = 0;
  for (int before = 0; before < 40; ++before) {
    INFO("dropped after " << before << " steps");
    world here;
    here.ask(read_kind::batches, 1 * MiB);
    here.steps(before);
    if (here.done)
      break;
    here.drop_to(4); // the first of three segments
    here.steps(1000);
    REQUIRE(here.done);
    const auto& reply = *here.by->reply();
    REQUIRE(reply.done);
    const auto all = here.data();
    const auto head = reply.batch_count * wire::batch_entry_bytes;
    REQUIRE(all.size() > head);
    const std::vector<std::byte> got(all.begin() + static_cast<long>(head), all.end());
    CHECK(got.size() == reply.batch_count * batch_bytes);
    const auto begin = reply.next.value - got.size();
    CHECK((begin == 0 || begin == 3 * batch_bytes));
    CHECK(reply.start_record.value == begin / batch_bytes);
    CHECK(std::equal(got.begin(), got.end(), expected.begin() + static_cast<long>(begin)));
    moved += begin > 0 ? 1U : 0U;
  }
  CHECK(moved > 0);
}

TEST_CASE("a reader of an emptied log is led to its end, and may wait there") {
  world here;
  here.drop_to(10);
  read_request follow;
  follow.max_wait_ms = 1000;
  CHECK(fetcher::should_wait(follow, here.bench.log(), durable_part_of(here.bench.log())));
  here.ask(read_kind::bytes, 1000);
  REQUIRE(here.done);
  CHECK(here.data().empty());
  CHECK(here.by->reply()->next.value == batches * batch_bytes);
  here.bench.append_durably(1, batch_bytes);
  CHECK_FALSE(fetcher::should_wait(follow, here.bench.log(), durable_part_of(here.bench.log())));
}

TEST_CASE(
    "what lies before and behind a rotten batch is served, and itself is refused with its place",
    "[rot]") {
  const auto kind = GENERATE(read_kind::bytes, read_kind::batches);
  const auto rotten = GENERATE(std::uint64_t{1}, std::uint64_t{5}, std::uint64_t{9});
  const auto expected = world::stream();
  const auto begin = (rotten - 1) * batch_bytes;
  const auto end = rotten * batch_bytes;
  world here;
  here.rot(rotten);
  const auto check_served = [&](std::uint64_t from, std::uint64_t to) {
    REQUIRE(here.done);
    const auto& reply = *here.by->reply();
    REQUIRE(reply.done);
    CHECK(reply.next.value == to);
    auto got = here.data();
    if (kind == read_kind::batches) {
      REQUIRE(reply.batch_count == (to - from) / batch_bytes);
      REQUIRE(got.size() > reply.batch_count * wire::batch_entry_bytes);
      got.erase(got.begin(),
                got.begin() + static_cast<long>(reply.batch_count * wire::batch_entry_bytes));
    }
    REQUIRE(got.size() == to - from);
    CHECK(std::equal(got.begin(), got.end(), expected.begin() + static_cast<long>(from)));
  };
  if (rotten > 1) {
    here.ask(kind, 1 * MiB);
    here.steps(1000);
    check_served(0, begin);
  }
  here.ask(kind, 1 * MiB, begin + 77);
  here.steps(1000);
  REQUIRE(here.done);
  CHECK_FALSE(here.by->reply()->done);
  CHECK(here.by->reply()->refusal == errc::corrupt);
  CHECK(here.by->reply()->damaged.value == begin);
  CHECK(here.by->reply()->damaged_end.value == end);
  CHECK(here.by->reply()->buffers.empty());
  if (rotten < batches) {
    here.ask(kind, 1 * MiB, end);
    here.steps(1000);
    check_served(end, expected.size());
  }
}

TEST_CASE("a damaged batch of which the beginning is in memory ends the reply before it", "[rot]") {
  const bool confirmed = GENERATE(false, true);
  const auto first = GENERATE(std::uint64_t{1}, std::uint64_t{2}); // the second one is damaged
  world here{with_lag_cache()};
  here.bench.forget_memory();
  const auto& facts = here.bench.log().segment_at(0);
  const auto content = here.door.content(here.path_of(facts));
  const auto begin = world::place_of(2);
  here.bench.log().images().put(facts.id, begin, byte_view{content}.subspan(begin, 48'000),
                                storage::image_source::disk);
  here.rot(2);
  if (confirmed) {
    const storage::damaged_batch known{batch_number{2}, byte_offset{batch_bytes},
                                       byte_offset{2 * batch_bytes}};
    here.bench.log().damage().note(known);
    here.bench.log().damage().settle(batch_number{1}, batch_number{4}, std::array{known});
  }
  // So that the batch lies in two reply buffers in both cases.
  here.replies = *runtime::buffer_pool::make({40, first == 1 ? 64 * KiB : 32 * KiB, -1, false});
  here.by.emplace(here, *here.reader, *here.replies);
  here.ask(read_kind::batches, 1 * MiB, (first - 1) * batch_bytes);
  here.steps(1000);
  REQUIRE(here.done);
  const auto& reply = *here.by->reply();
  if (first == 2) {
    CHECK(reply.refusal == errc::corrupt);
    CHECK(reply.damaged_end.value == 2 * batch_bytes);
    return;
  }
  REQUIRE(reply.done);
  CHECK(reply.batch_count == 1);
  CHECK(reply.next.value == batch_bytes);
  CHECK(here.data().size() == wire::batch_entry_bytes + batch_bytes);
}

TEST_CASE("reads for one reply lie behind each other, each behind the room for its head") {
  constexpr std::uint16_t head = 32;
  const auto expected = world::stream();
  world here;
  auto reply = here.reply_messages.take();
  std::vector<std::tuple<std::size_t, std::uint32_t, std::uint64_t>> places;
  const auto read = [&](std::uint64_t start, std::uint32_t max_bytes, bool whole_first) {
    read_request request;
    request.what = data_fetch{.start = byte_offset{start},
                              .max_bytes = max_bytes,
                              .front_bytes = head,
                              .whole_first = whole_first};
    request.part = 0;
    here.done = false;
    REQUIRE(here.by->begin(request, reply, here.bench.log(), durable_part_of(here.bench.log()), 8));
    here.steps(1000);
    REQUIRE(here.done);
    reply = std::move(here.by->reply());
    places.emplace_back(here.by->first_buffer(), here.by->first_byte(), start);
    here.by->release();
  };
  const auto bytes = [&] {
    return std::accumulate(reply->sizes.begin(), reply->sizes.end(), std::uint64_t{0});
  };
  read(0, 100, true); // one batch, though it is longer
  const auto first = bytes();
  CHECK(first == head + wire::batch_entry_bytes + batch_bytes);
  read(0, 100, false); // none: another one came first
  CHECK(reply->batch_count == 0);
  CHECK(reply->next.value == 0);
  CHECK(bytes() == first);
  places.pop_back();
  read(2 * batch_bytes, 2 * (batch_bytes + wire::batch_entry_bytes), false);
  CHECK(reply->batch_count == 2);
  here.rot(9);
  read(8 * batch_bytes, 1 * MiB, false); // refused: what was read before stays
  CHECK_FALSE(reply->done);
  CHECK(bytes() == first + head + 2 * (wire::batch_entry_bytes + batch_bytes));
  places.pop_back();

  // All of it, as it would leave.
  std::vector<std::byte> all;
  std::vector<std::size_t> begins;
  for (std::size_t i = 0; i < reply->buffers.size(); ++i) {
    begins.push_back(all.size());
    const auto* from = reply->buffers[i].data() + (i == 0 ? reply_headroom : 0);
    all.insert(all.end(), from, from + reply->sizes[i]);
  }
  for (const auto& [buffer, at, start] : places) {
    const auto count = start == 0 ? 1U : 2U;
    const auto data = begins[buffer] + at + head + count * wire::batch_entry_bytes;
    REQUIRE(data + count * batch_bytes <= all.size());
    CHECK(std::equal(expected.begin() + static_cast<long>(start),
                     expected.begin() + static_cast<long>(start + count * batch_bytes),
                     all.begin() + static_cast<long>(data)));
  }
}

TEST_CASE("clients of LWP v1 get no byte of a Kafka record batch, and hear how to read it") {
  constexpr auto foreign = batches * batch_bytes;
  world here;
  here.bench.record_time_ms = 1000;
  here.bench.append_durably(1, batch_bytes);
  here.bench.record_time_ms.reset();
  here.bench.append_durably(1, batch_bytes);
  for (const auto& [start, length] : {std::pair{std::size_t{0}, foreign}, {foreign - 100, 100UL}}) {
    here.ask(read_kind::bytes, 1 * MiB, start);
    here.steps(1000);
    REQUIRE(here.done);
    CHECK(here.by->reply()->done);
    CHECK(here.by->reply()->next.value == foreign);
    CHECK(here.data().size() == length);
  }
  for (const auto start : {foreign, foreign + 77}) {
    here.ask(read_kind::bytes, 1 * MiB, start);
    here.steps(1000);
    REQUIRE(here.done);
    const auto& reply = *here.by->reply();
    CHECK_FALSE(reply.done);
    CHECK(reply.buffers.empty());
    CHECK(refusal_text(reply).starts_with("UNSUPPORTED: "));
    CHECK(refusal_text(reply).ends_with("use FetchBatches"));
  }
  here.ask(read_kind::bytes, 1 * MiB, foreign + batch_bytes);
  here.steps(1000);
  CHECK(here.data() == payload_of(batches + 2, batch_bytes));
  here.ask(read_kind::batches, 1 * MiB, foreign);
  here.steps(1000);
  CHECK(here.by->reply()->batch_count == 2);
  const auto data = here.data(); // whose entries tell them apart
  CHECK(load_le<std::uint32_t>(data.data() + 28) == (batch_bytes | 1U << 31U));
  CHECK(load_le<std::uint32_t>(data.data() + 60) == batch_bytes);
}

TEST_CASE("a reader by record finds what the log has, waits at its end, and is refused the rest") {
  world here;
  auto& log = here.bench.log();
  here.bench.stamp = {77, 0, 0, 5};
  here.bench.append_durably(1, 300); // records 9 to 13
  here.bench.stamp = {};
  here.drop_to(4);
  const auto place = [&](std::uint64_t record) {
    const auto found = fetcher::offset_of(record_number{record}, log, durable_part_of(log));
    return found ? static_cast<long>(found->value) : -1L;
  };
  constexpr long last = batches * batch_bytes;
  CHECK(place(2) == -1); // retention has taken it
  CHECK(place(3) == 3 * static_cast<long>(batch_bytes));
  CHECK(place(9) == last);
  CHECK(place(13) == last); // within a batch, which comes whole
  CHECK(place(14) == last + 300);
  CHECK(place(15) == -1);

  read_request follow;
  auto& wanted = std::get<data_fetch>(follow.what);
  wanted.start_at(record_number{14});
  follow.max_wait_ms = 1000;
  REQUIRE(fetcher::find_start(wanted, log, durable_part_of(log)));
  CHECK(fetcher::should_wait(follow, log, durable_part_of(log)));
  here.bench.append_durably(1, 100);
  REQUIRE(fetcher::find_start(wanted, log, durable_part_of(log)));
  CHECK(wanted.start.value == static_cast<std::uint64_t>(last) + 300);
  CHECK_FALSE(fetcher::should_wait(follow, log, durable_part_of(log)));
  wanted.record = record_number{16};
  CHECK(fetcher::find_start(wanted, log, durable_part_of(log)).error().code ==
        errc::offset_out_of_range);
  CHECK_FALSE(fetcher::should_wait(follow, log, durable_part_of(log)));

  here.ask(read_kind::batches, 1000, static_cast<std::uint64_t>(last) + 10);
  here.steps(1000);
  const auto& told = here.by->reply()->records;
  CHECK(told.begin == record_number{3});
  CHECK(told.next == record_number{15});
  CHECK(told.end == record_number{15});
}

TEST_CASE("a read leaves spare buffers, and takes none while others wait for them") {
  world here;
  auto reply = here.reply_messages.take();
  const auto begins = [&](std::uint32_t max_bytes, buffer_claim claim) {
    read_request request;
    request.what = data_fetch{.max_bytes = max_bytes, .batches = false};
    here.done = false;
    if (!here.by->begin(request, reply, here.bench.log(), durable_part_of(here.bench.log()), 8,
                        claim))
      return false;
    here.steps(1000);
    REQUIRE(here.done);
    reply = std::move(here.by->reply());
    here.by->release();
    return true;
  };
  std::vector<runtime::buffer_ref> others(13); // of 16
  for (auto& each : others)
    each = here.replies->take();
  CHECK_FALSE(begins(1000, {.takes = false}));
  CHECK_FALSE(begins(100'000, {.spare = 2}));
  CHECK(here.replies->lent() == 13);
  CHECK(begins(1000, {.spare = 2}));
  CHECK(begins(1000, {.takes = false})); // it fits into the buffer that the reply has
  CHECK(here.replies->lent() == 14);
}
