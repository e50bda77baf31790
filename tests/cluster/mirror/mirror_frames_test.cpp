// Batches of a source go through their frames into a real appender.
#include "cluster/mirror/mirror_frames.hpp"

#include <array>
#include <limits>

#include <catch2/catch.hpp>

#include "cluster/mirror/mirror_rules.hpp"
#include "runtime/released_formats.hpp"
#include "storage/log/appender.hpp"
#include "wire/kafka/codec.hpp"
#include "wire/kafka/marker_batch.hpp"
#include "wire/kafka/record_batch.hpp"

namespace lance::cluster::mirror::frames_testing {

namespace {

namespace flag = storage::batch_flag;
using bytes = std::vector<std::byte>;
using storage::producer_verdict;
using wire::mirror_cause;
using wire::kafka::batch_head;

bytes records_at(std::int64_t offset, int count, batch_head head = {.leader_epoch = 4}) {
  bytes batch;
  head.base_offset = offset;
  wire::kafka::batch_builder builder{batch, head};
  for (int i = 0; i < count; ++i)
    builder.add(1000, std::nullopt, as_bytes(std::string_view{"value"}));
  REQUIRE(builder.finish());
  return batch;
}

batch_head of_producer(std::int64_t producer, std::int32_t sequence, bool transactional = false) {
  return {.leader_epoch = 4,
          .transactional = transactional,
          .producer = producer,
          .producer_epoch = 0,
          .first_sequence = sequence};
}

bytes marker_at(std::int64_t offset, std::int64_t producer, bool commit) {
  bytes batch;
  wire::kafka::append_marker_batch(batch, {producer, 0, commit, 0, 1000});
  wire::kafka::store_be(batch.data(), offset);
  return batch;
}

bytes joined(std::initializer_list<bytes> batches) {
  bytes all;
  for (const auto& each : batches)
    all.insert(all.end(), each.begin(), each.end());
  return all;
}

struct copied_log {
  static storage::append_start start() {
    storage::append_start at;
    at.log = log_id{7};
    at.next_number = batch_number{1};
    at.grant = {storage::log_state::open, 0, 0, 32 * MiB};
    return at;
  }
  [[nodiscard]] std::int64_t end() const {
    return static_cast<std::int64_t>(log.end_record().value);
  }
  result<storage::sealed_batch> append(const mirror_frame& frame) {
    const auto payload = frame.payload();
    const std::array pieces{payload.first(30), payload.subspan(30)};
    return append_mirrored(log,
                           {.payload = pieces,
                            .payload_crc = wire::checksum(sum, payload),
                            .payload_sum = sum,
                            .record_count = frame.count,
                            .formats = formats},
                           frame.from);
  }
  std::vector<storage::batch_header> copy(const bytes& batches) {
    const auto framed = frame_batches(batches, end());
    REQUIRE_FALSE(framed.error.is_set());
    std::vector<storage::batch_header> headers;
    for (const auto& frame : framed.frames) {
      const auto appended = append(frame);
      REQUIRE(appended);
      headers.push_back(appended->header);
    }
    REQUIRE(end() == framed.end);
    return headers;
  }
  result<storage::sealed_batch> trim(std::int64_t before, bool overtaken) {
    return trim_mirrored(log, {.payload = {}}, before, overtaken);
  }

  wire::checksum_kind sum = wire::checksum_kind::castagnoli;
  std::uint32_t formats = runtime::mirrors_level;
  std::unique_ptr<runtime::buffer_pool> pool =
      *runtime::buffer_pool::make({16, 64 * KiB, -1, false});
  storage::appender log{start(), storage::options{}, *pool, {node_id{1}, 0}};
};

} // namespace

TEST_CASE("mirror frames: batches below the end and a cut batch are ignored") {
  auto answer = joined({records_at(0, 2), records_at(2, 3), records_at(5, 1)});
  answer.pop_back();
  const auto framed = frame_batches(answer, 2);
  REQUIRE(framed.frames.size() == 1);
  CHECK(std::ranges::equal(framed.frames[0].payload(), records_at(2, 3)));
  CHECK(framed.end == 5);
  CHECK(framed.last_epoch == 4);
  CHECK_FALSE(framed.has_gap);
  CHECK_FALSE(framed.error.is_set());
}

TEST_CASE("mirror frames: a bad batch names its cause, and the batches before it count") {
  const auto cause_behind_good = [](const bytes& bad) {
    const auto answer = joined({records_at(0, 2), bad});
    const auto framed = frame_batches(answer, 0);
    CHECK(framed.end == 2);
    return framed.error.cause;
  };
  auto bad = records_at(2, 1);
  bad.back() ^= std::byte{1};
  CHECK(cause_behind_good(bad) == mirror_cause::corrupt_batch);
  bad[16] = std::byte{1};
  CHECK(cause_behind_good(bad) == mirror_cause::old_format);
  bad = records_at(2, 1);
  wire::kafka::store_be(bad.data() + 8, std::int32_t{17 << 20});
  CHECK(cause_behind_good(bad) == mirror_cause::batch_too_large);
  CHECK(cause_behind_good(records_at(1, 1)) == mirror_cause::bad_answer);
  CHECK(cause_behind_good(records_at(std::numeric_limits<std::int64_t>::max(), 2)) ==
        mirror_cause::bad_answer);
  CHECK(frame_batches(records_at(0, 5), 3).error.cause == mirror_cause::truncated);
}

TEST_CASE("mirror frames: the log refuses a repeated frame, a corrupted one, and an old level") {
  copied_log copy;
  copy.sum = GENERATE(wire::checksum_kind::castagnoli, wire::checksum_kind::iso_hdlc);
  mirror_frame frame{.from = 0, .count = 2, .made = records_at(0, 2)};
  frame.made.back() ^= std::byte{1};
  CHECK(copy.append(frame).error().code == errc::corrupt);
  frame.made.back() ^= std::byte{1};
  copy.formats = runtime::transactions_level;
  CHECK(copy.append(frame).error().code == errc::unsupported);
  copy.formats = runtime::mirrors_level;
  CHECK(copy.append(frame));
  CHECK(copy.append(frame).error().code == errc::out_of_sequence);
}

TEST_CASE("mirror frames: the producer 0 continues its sequence behind a gap") {
  copied_log copy;
  const auto headers = copy.copy(records_at(10, 2, of_producer(0, 3)));
  REQUIRE(headers.size() == 1);
  CHECK(headers[0].has(flag::sparse));
  const auto& producers = copy.log.producers();
  CHECK(producers.judge({storage::kafka_producer_zero, 0, 5, 1}).verdict ==
        producer_verdict::fresh);
  CHECK(producers.judge({storage::kafka_producer_zero, 0, 15, 1}).verdict == producer_verdict::gap);
}

TEST_CASE("mirror frames: a start beyond 32 bits takes several blank batches") {
  copied_log copy;
  CHECK(copy.copy(records_at(5'000'000'001, 1)).size() == 4);
  CHECK(copy.trim(5'000'000'003, false).error().code == errc::invalid_request);
  CHECK(copy.trim(5'000'000'001, false)->header.deletes_before() == record_number{5'000'000'001});
  CHECK(blank_frames(0, std::int64_t{1} << 60).error().cause == mirror_cause::bad_answer);
}

TEST_CASE("mirror frames: transactions get numbers, and their gaps get blank batches") {
  copied_log copy;
  const auto headers =
      copy.copy(joined({records_at(0, 2, of_producer(9, 0, true)), marker_at(3, 9, true),
                        records_at(6, 1, of_producer(9, 2, true))}));
  REQUIRE(headers.size() == 5);
  CHECK(headers[0].transaction() == 1);
  CHECK_FALSE(headers[1].has(flag::transactional));
  CHECK((headers[2].commits() && headers[2].transaction() == 1));
  CHECK(headers[4].transaction() == 2);
  CHECK(copy.log.producers().transaction_of(9)->first.record == record_number{6});
}

TEST_CASE("mirror frames: what compaction leaves of a transaction opens none") {
  copied_log copy;
  bytes empty(wire::kafka::batch_head_bytes);
  auto head = of_producer(9, 0, true);
  head.control = GENERATE(false, true);
  wire::kafka::seal_batch(empty, head);
  auto without_epoch = of_producer(8, 0, true);
  without_epoch.leader_epoch = -1;
  CHECK(copy.copy(joined({empty, records_at(1, 2, without_epoch)})).size() == 2);
  CHECK_FALSE(copy.log.producers().has_open_transactions());
}

TEST_CASE("mirror frames: a marker with a delete horizon ends its transaction") {
  // The record's length and its time follow the head. The time grows from one byte to four.
  auto marker = marker_at(1, 9, false);
  constexpr auto at = wire::kafka::batch_head_bytes;
  marker[at] = static_cast<std::byte>(std::to_integer<int>(marker[at]) + 6);
  marker[at + 2] = std::byte{0x52};
  marker.insert(marker.begin() + at + 2, 3, std::byte{0xff});
  auto head = wire::kafka::read_batch_head(marker.data());
  wire::kafka::seal_batch(marker, head);
  REQUIRE(marker.size() == 81);
  copied_log copy;
  CHECK(
      copy.copy(joined({records_at(0, 1, of_producer(9, 0, true)), marker}))[1].has(flag::marker));
  CHECK_FALSE(copy.log.producers().has_open_transactions());
}

TEST_CASE("mirror frames: an overtaken copy forgets the transactions that it deletes") {
  copied_log copy;
  (void)copy.copy(
      joined({records_at(0, 1, of_producer(7, 0, true)), records_at(1, 1, of_producer(8, 0, true)),
              records_at(9, 2, of_producer(9, 0, true))}));
  REQUIRE(copy.trim(10, false));
  CHECK(copy.log.producers().transactions().size() == 3);
  REQUIRE(copy.trim(10, true));
  REQUIRE(copy.log.producers().transactions().size() == 1);
  CHECK(copy.log.producers().transaction_of(9));
  CHECK(copy.copy(records_at(11, 1, of_producer(7, 50, true)))[0].transaction() == 2);
  CHECK(storage::decode_producers(
      storage::encode_producers(log_id{7}, copy.log.next_number(), copy.log.producers())));
}

TEST_CASE("mirror frames: a backlog's first producers are forgotten while memory is scarce") {
  struct scarcity {
    scarcity() { storage::producer_table::set_bytes_max(1); }
    ~scarcity() { storage::producer_table::set_bytes_max(~std::uint64_t{0}); }
  } const scarce;
  copied_log copy;
  (void)copy.copy(records_at(0, 1, of_producer(5000, 0, true)));
  for (std::int64_t producer = 1; producer <= 1000; ++producer)
    (void)copy.copy(records_at(producer, 1, of_producer(producer, 0)));
  const auto& producers = copy.log.producers();
  CHECK(producers.size() <= 2 * storage::producer_table::copied_rows_kept + 1);
  CHECK(producers.transaction_of(5000));
  for (std::uint64_t back = 0; back < storage::producer_table::copied_rows_kept; ++back)
    CHECK(producers.knows(1000 - back));
}

TEST_CASE("mirror rules: after a fail-over a copied producer skips sequences once") {
  copied_log copy;
  (void)copy.copy(records_at(0, 3, of_producer(9, 0)));
  wire::mirror_topic row{.state = wire::mirror_state::own, .partitions = {{.fork = 3}}};
  const auto jump_to = [&](std::uint64_t sequence) {
    return sequence_jump(&row, 0, copy.log.producers(), {9, 0, sequence, 1});
  };
  CHECK_FALSE(jump_to(10));
  row.order.failover = true;
  CHECK(jump_to(10) == 7U);
  CHECK_FALSE(jump_to(1));
  (void)copy.copy(records_at(3, 1, of_producer(9, 10)));
  CHECK_FALSE(jump_to(20));
}

} // namespace lance::cluster::mirror::frames_testing
