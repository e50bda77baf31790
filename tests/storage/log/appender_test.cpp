#include "storage/log/appender.hpp"

#include <algorithm>

#include <catch2/catch.hpp>

#include "runtime/released_formats.hpp"
#include "tests/storage/bench_of_log.hpp"

using namespace lance;
using namespace lance::storage;
using lance::storage::testing::payload_of;

namespace {

struct front {
  explicit front(std::uint32_t buffers, std::size_t buffer_bytes = 64 * KiB)
      : pool(*runtime::buffer_pool::make({buffers, buffer_bytes, -1, false})) {
    chosen.segment_bytes = 32 * MiB;
    start.log = log_id{7};
    start.next_number = batch_number{1};
    start.grant = {log_state::open, 0, 0, 32 * MiB};
  }
  appender make() { return appender{start, chosen, *pool, {node_id{3}, 1}}; }
  static result<sealed_batch> append(appender& to, byte_view payload, std::uint64_t wall_ns,
                                     std::uint32_t formats = runtime::newest_formats) {
    append_request request;
    const std::array pieces{payload.first(payload.size() / 2), payload.subspan(payload.size() / 2)};
    request.payload = pieces;
    request.payload_crc = wire::checksum(request.payload_sum, payload);
    request.record_count = 3;
    request.wall_ns = request.elapsed_ns = wall_ns;
    request.formats = formats;
    return to.append(request);
  }

  options chosen;
  append_start start;
  std::unique_ptr<runtime::buffer_pool> pool;
};

// Returns the bytes of a run, whose chunks must hold exactly its file range.
std::vector<std::byte> image_of(const sealed_run& run) {
  std::vector<std::byte> image;
  for (const auto& chunk : run.chunks) {
    REQUIRE(chunk.file_begin == run.begin + image.size());
    const auto bytes = chunk.bytes();
    image.insert(image.end(), bytes.begin(), bytes.end());
  }
  REQUIRE(image.size() == run.end - run.begin);
  return image;
}

} // namespace

TEST_CASE("batches get their places, and the image is headers and payloads", "[appender]") {
  front world{8, 4096}; // small buffers: batches span them
  auto to = world.make();
  std::vector<sealed_batch> sealed;
  std::vector<std::byte> expected;
  std::uint32_t previous = chain_seed(log_id{7}, batch_number{1});
  for (const std::size_t size : {100U, 5000U, 1U, 9000U}) {
    const auto payload = payload_of(sealed.size(), size);
    const auto batch = front::append(to, payload, 1000 + sealed.size());
    REQUIRE(batch);
    auto header = batch->header;
    expected.resize(expected.size() + batch_header_bytes);
    encode(header, previous, expected.data() + expected.size() - batch_header_bytes);
    CHECK(header == batch->header);
    previous = header.header_crc;
    expected.insert(expected.end(), payload.begin(), payload.end());
    sealed.push_back(*batch);
  }
  CHECK(sealed[0].header.has(batch_flag::starts_segment));
  CHECK_FALSE(sealed[1].header.has(batch_flag::starts_segment));
  CHECK(sealed[3].header.number == batch_number{4});
  CHECK(sealed[3].header.offset == byte_offset{5101});
  CHECK(sealed[3].header.first_record == record_number{9});
  CHECK(sealed[3].header.key > sealed[2].header.key);

  sealed_run run;
  REQUIRE(to.collect(run));
  CHECK(run.starts_segment);
  CHECK(run.segment == segment_id{batch_number{1}, 1000});
  CHECK(run.batches.size() == 4);
  CHECK(run.begin == 0);
  CHECK(image_of(run) == expected);
  CHECK_FALSE(to.collect(run));
  CHECK(run.empty());
}

TEST_CASE("a clock that goes back takes no key back, and no time in older formats", "[appender]") {
  front world{4};
  auto to = world.make();
  const auto payload = payload_of(1, 10);
  const auto first = front::append(to, payload, 5000);
  const auto second = front::append(to, payload, 4000, 1);
  REQUIRE(second);
  CHECK(second->header.append_time_ns == 5000);
  CHECK(second->header.key > first->header.key);
  const auto third = front::append(to, payload, 4000);
  REQUIRE(third);
  CHECK(third->header.append_time_ns == 4000);
  CHECK(third->header.key > second->header.key);
}

TEST_CASE("a dry pool refuses a batch and changes nothing", "[appender]") {
  front world{2, 4096};
  auto to = world.make();
  const auto large = payload_of(1, 8100); // with its header more than two buffers
  const auto refused = front::append(to, large, 1);
  REQUIRE_FALSE(refused);
  CHECK(refused.error().code == errc::exhausted);
  CHECK(world.pool->lent() == 0);
  CHECK(to.next_number() == batch_number{1});
  sealed_run run;
  CHECK_FALSE(to.collect(run));
  const auto taken = front::append(to, payload_of(1, 3000), 1);
  REQUIRE(taken);
  CHECK(taken->header.number == batch_number{1});
}

TEST_CASE("an idle appender lets its buffer go and goes on within the block", "[appender]") {
  front world{4, 8192};
  auto to = world.make();
  const auto payload = payload_of(1, 5000);
  REQUIRE(front::append(to, payload, 1));
  CHECK(to.release_idle());
  CHECK_FALSE(to.release_idle());
  CHECK(world.pool->lent() == 1); // The run that is not collected yet keeps the buffer.
  sealed_run first;
  REQUIRE(to.collect(first));
  const auto before = image_of(first);
  CHECK(std::ranges::equal(byte_view{before}.subspan(batch_header_bytes), payload));
  first.clear();
  CHECK(world.pool->lent() == 0);
  REQUIRE(front::append(to, payload, 2));
  sealed_run second;
  REQUIRE(to.collect(second));
  REQUIRE(second.chunks.size() == 1);
  CHECK(second.begin == 5112);
  CHECK(second.chunks[0].file_begin == 5112);
  CHECK(second.chunks[0].offset == 5112 % block_bytes);
}

TEST_CASE("appenders share a buffer unless the grant says that batches wait", "[appender]") {
  front world{4};
  append_arena arena{*world.pool};
  appender one{world.start, world.chosen, *world.pool, {node_id{3}, 1}, &arena};
  world.start.log = log_id{8};
  appender other{world.start, world.chosen, *world.pool, {node_id{3}, 1}, &arena};
  const auto payload = payload_of(1, 1000);
  REQUIRE(front::append(one, payload, 1));
  REQUIRE(front::append(other, payload, 1));
  CHECK(world.pool->lent() == 1);
  CHECK_FALSE(other.holds_buffer());

  auto grant = world.start.grant;
  grant.own_buffers = true;
  other.set_grant(grant);
  REQUIRE(front::append(other, payload, 2));
  CHECK(world.pool->lent() == 2);
  CHECK(other.holds_buffer());
  other.set_grant(world.start.grant);
  CHECK_FALSE(other.holds_buffer());
  sealed_run run;
  REQUIRE(other.collect(run));
  const auto bytes = image_of(run);
  CHECK(std::ranges::equal(byte_view{bytes}.last(payload.size()), payload));
}

TEST_CASE("the grant bounds what is taken", "[appender]") {
  front world{4};
  const auto payload = payload_of(1, 1000);
  SECTION("no segment ready yet") {
    world.start.grant = {log_state::open, 0, 0, 0};
    auto to = world.make();
    CHECK(front::append(to, payload, 1).error().code == errc::exhausted);
    to.set_grant({log_state::no_space, 0, 0, 0});
    CHECK(front::append(to, payload, 1).error().code == errc::read_only);
    to.set_grant({log_state::open, 0, 0, 32 * MiB});
    CHECK(front::append(to, payload, 1));
  }
  SECTION("allocated bytes used up") {
    auto to = world.make();
    to.set_grant({log_state::open, 0, 0, 1112 + 500});
    REQUIRE(front::append(to, payload, 1));
    CHECK(front::append(to, payload, 1).error().code == errc::exhausted);
    to.set_grant({log_state::open, 1, 2224, 0});
    CHECK(front::append(to, payload, 1));
  }
  SECTION("states that take nothing") {
    auto to = world.make();
    for (const auto state :
         {log_state::fenced, log_state::damaged, log_state::stalled, log_state::closed}) {
      to.set_grant({state, 0, 0, 32 * MiB});
      CHECK(front::append(to, payload, 1).error().code == errc::read_only);
    }
  }
}

TEST_CASE("a batch never spans segments, a roll makes two runs", "[appender]") {
  front world{800};
  auto to = world.make();
  const auto payload = payload_of(1, 15 * MiB);
  REQUIRE(front::append(to, payload, 10));
  REQUIRE(front::append(to, payload, 20));
  CHECK(front::append(to, payload, 30).error().code == errc::exhausted); // next not ready
  to.set_grant({log_state::open, 1, 32 * MiB, 32 * MiB});
  const auto third = front::append(to, payload, 30);
  REQUIRE(third);
  CHECK(third->position == 0);
  CHECK(third->segment == segment_id{batch_number{3}, 30});
  CHECK(third->header.has(batch_flag::starts_segment));
  CHECK(third->header.offset == byte_offset{30 * MiB});
  sealed_run run;
  REQUIRE(to.collect(run));
  CHECK(run.batches.size() == 2);
  REQUIRE(to.collect(run));
  CHECK(run.starts_segment);
  CHECK(run.batches.size() == 1);
  CHECK_FALSE(to.collect(run));
}

TEST_CASE("what is no batch is refused", "[appender]") {
  front world{300};
  auto to = world.make();
  CHECK(front::append(to, {}, 1).error().code == errc::invalid_request);
  CHECK(front::append(to, payload_of(1, max_payload_bytes + 1), 1).error().code == errc::too_large);
  CHECK(front::append(to, payload_of(1, max_payload_bytes), 1));
  append_request control;
  control.flags = batch_flag::control;
  const auto sealed = to.append(control);
  REQUIRE(sealed);
  CHECK(sealed->header.end_offset() == sealed->header.offset);
  control.record_count = 1;
  CHECK(to.append(control).error().code == errc::invalid_request);
}

TEST_CASE("another node's batches make the same bytes", "[appender]") {
  front leader{8, 4096};
  front follower{8, 8192};
  auto from = leader.make();
  auto to = follower.make();
  for (std::size_t i = 0; i < 5; ++i)
    REQUIRE(front::append(from, payload_of(i, 1000 + i * 100), 1000 - i));
  sealed_run run;
  REQUIRE(from.collect(run));
  const auto image = image_of(run);
  for (const auto& batch : run.batches) {
    const auto bytes = byte_view{image}.subspan(batch.position, batch.header.image_bytes());
    const std::array pieces{bytes.subspan(batch_header_bytes)};
    const auto header = bytes.first(batch_header_bytes);
    const auto copied = to.append_copy(header, pieces);
    REQUIRE(copied);
    CHECK(copied->header == batch.header);
    CHECK(to.append_copy(header, pieces).error().code == errc::bad_format); // does not follow
  }
  sealed_run copy;
  REQUIRE(to.collect(copy));
  CHECK(image_of(copy) == image);
  CHECK(copy.segment == run.segment);
  // And the follower's own batches go on behind them.
  const auto own = front::append(to, payload_of(9, 10), 1);
  REQUIRE(own);
  CHECK(own->header.key > run.batches.back().header.key);
}

TEST_CASE("batches of idempotent producers are judged by what was appended and what was there",
          "[appender][producers]") {
  front world{8};
  world.start.producers.appended({5, 0, 4}, batch_number{1}, 0);
  world.start.next_number = batch_number{2};
  auto to = world.make();
  CHECK(to.judge({5, 0, 4}, 0).verdict == producer_verdict::duplicate);
  CHECK(to.judge({5, 0, 5}, 0).verdict == producer_verdict::fresh);
  append_request request;
  const auto payload = payload_of(1, 100);
  const std::array pieces{byte_view{payload}};
  request.payload = pieces;
  request.payload_crc = wire::checksum(request.payload_sum, payload);
  request.record_count = 1;
  request.producer_id = 5;
  request.producer_sequence = 5;
  const auto sealed = to.append(request);
  REQUIRE(sealed);
  CHECK(sealed->header.producer_id == 5);
  CHECK(sealed->header.producer_sequence == 5);
  CHECK(entry_of(*sealed).stamped);
  const auto judged = to.judge({5, 0, 5}, 0);
  CHECK(judged.verdict == producer_verdict::duplicate);
  CHECK(judged.newest == batch_number{2});
  CHECK(to.judge({5, 0, 7}, 0).verdict == producer_verdict::gap);
  // A log that takes nothing says so itself, to everybody.
  to.set_grant({log_state::fenced, 0, 0, 0});
  CHECK(to.judge({5, 0, 7}, 0).verdict == producer_verdict::fresh);
  CHECK(to.append(request).error().code == errc::read_only);
}

TEST_CASE("in older formats one producer more than fit has to wait until others were silent",
          "[appender][producers]") {
  constexpr auto most = producer_table::rows_max_v1;
  constexpr auto hour = producer_table::keep_ns;
  front world{8};
  for (std::uint64_t each = 1; each <= most; ++each)
    world.start.producers.appended({each, 0, 1}, batch_number{each}, each == 1 ? 0 : 10 * s_in_ns);
  world.start.next_number = batch_number{20'000};
  auto to = world.make();
  CHECK(to.judge({20'000, 0, 1}, hour).verdict == producer_verdict::fresh);
  CHECK(to.judge({20'000, 0, 1}, hour, 1).verdict == producer_verdict::no_room);
  CHECK(to.judge({1, 0, 2}, hour, 1).verdict == producer_verdict::fresh);
  CHECK(to.judge({20'000, 0, 1}, hour + s_in_ns, 1).verdict == producer_verdict::fresh);
  CHECK(to.judge({1, 0, 2}, hour + s_in_ns, 1).verdict == producer_verdict::unknown);
}

TEST_CASE("record batches are written in the formats that have them", "[appender]") {
  front world{8};
  auto to = world.make();
  append_request request;
  const auto payload = payload_of(1, 100);
  const std::array pieces{byte_view{payload}};
  request.payload = pieces;
  request.payload_crc = wire::checksum(request.payload_sum, payload);
  request.record_count = 3;
  request.flags = batch_flag::record_batch | batch_flag::counts_records;
  request.record_time_ms = 5;
  CHECK(to.append(request).error().code == errc::invalid_request); // whose sequence?
  request.producer_id = 9;
  request.formats = runtime::kafka_level - 1;
  CHECK(to.append(request).error().code == errc::unsupported);
  request.formats = runtime::kafka_level;
  const auto sealed = to.append(request);
  REQUIRE(sealed);
  CHECK(sealed->header.record_time_ms == 5);
  CHECK(stamp_of(sealed->header) == producer_stamp{9, 0, 0, 3});
  CHECK(to.judge({9, 0, 3, 1}, 0).verdict == producer_verdict::fresh);
  request.record_time_ms = record_time_ms_max + 1;
  CHECK(to.append(request).error().code == errc::invalid_request);
  request.record_time_ms = 5;
  request.flags = 0; // a time, and no record batch
  CHECK(to.append(request).error().code == errc::invalid_request);
}
