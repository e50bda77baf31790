// The fixture writes transactions to a log on a simulated disk, and reads them through a fetcher.
#pragma once

#include <algorithm>
#include <array>
#include <string>

#include <catch2/catch.hpp>

#include "actors/kafka/outgoing_records.hpp"
#include "actors/messages/replies.hpp"
#include "actors/shard/fetcher.hpp"
#include "tests/storage/bench_of_log.hpp"
#include "tests/storage/sim_disk.hpp"
#include "wire/kafka/marker_batch.hpp"

namespace lance::actors {

/// Each producer has one transaction in this log, and each of its batches has two records.
struct transactional_log final : fetch_owner {
  transactional_log() : bench(disk, {}, [this] { return disk.step(); }) {
    REQUIRE(bench.open());
    by.emplace(*this, bench.reads(), *buffers);
  }

  void produce(std::uint32_t producer, std::size_t value_bytes = 10) {
    std::vector<std::byte> payload;
    wire::kafka::batch_builder batch{payload, {.transactional = true, .producer = producer}};
    const std::string value(value_bytes, 'x');
    batch.add(1, std::nullopt, as_bytes(value));
    batch.add(1, key, as_bytes("y"));
    REQUIRE(batch.finish());
    append(producer, payload, false, sequences.at(producer));
    sequences.at(producer) += 2;
  }
  void finish(std::uint32_t producer, bool commit) {
    std::vector<std::byte> payload;
    wire::kafka::append_marker_batch(payload, {.producer = producer, .epoch = 0, .commit = commit});
    append(producer, payload, true, commit ? 1 : 0);
  }
  void append(std::uint32_t producer, byte_view payload, bool marker, std::uint32_t sequence) {
    storage::append_request request;
    request.payload = {&payload, 1};
    request.payload_crc = wire::checksum(request.payload_sum, payload);
    request.record_count = marker ? 1 : 2;
    request.wall_ns = bench.clock.wall_ns();
    request.formats = runtime::newest_formats;
    request.producer_id = producer;
    request.producer_sequence = storage::sequence_in_transaction(1, sequence);
    request.flags = storage::batch_flag::record_batch | storage::batch_flag::transactional;
    request.flags |= marker ? storage::batch_flag::marker : storage::batch_flag::counts_records;
    REQUIRE(bench.front().append(request));
    bench.settle();
    visible = durable_part_of(bench.log());
    visible.unstable = bench.log().stable_end({visible.next, visible.end, visible.records});
  }

  void begin_read(const decltype(read_request::what)& what,
                  wire::isolation level = wire::isolation::committed) {
    by->release();
    by->reply().reset();
    read_request request;
    request.what = what;
    request.isolation = level;
    if (auto* data = request.fetch())
      REQUIRE(fetcher::find_start(*data, bench.log(), visible));
    auto reply = messages.take();
    done = false;
    REQUIRE(by->begin(request, reply, bench.log(), visible, 8));
  }
  read_reply& ask(const decltype(read_request::what)& what,
                  wire::isolation level = wire::isolation::committed) {
    begin_read(what, level);
    return await_reply();
  }
  read_reply& await_reply() {
    while (!done)
      REQUIRE(bench.drive());
    return *by->reply();
  }
  /// Returns a letter for each batch of the reply: data, blank or marker. All checksums must hold.
  std::string read(wire::isolation level) {
    const auto kind = storage::append_request{}.payload_sum;
    const auto frame =
        frame_of(ask(data_fetch{.max_bytes = 1 * MiB, .formats = true}, level), kind);
    const auto payload = byte_view{frame}.subspan(wire::frame_header_bytes);
    CHECK(wire::payload_ok(wire::judge_header(frame, kind, 1 * MiB).header, kind, payload));
    auto batches = wire::batches_view::decode(payload).value();
    std::string letters;
    while (const auto batch = batches.next()) {
      const auto head = wire::kafka::read_batch_head(batch->payload.data());
      const auto records = batch->payload.subspan(wire::kafka::batch_head_bytes);
      CHECK(head.checksum == wire::kafka::batch_checksum(batch->payload));
      CHECK((std::ranges::count(records, std::byte{0}) == std::ssize(records)) == head.is_blank());
      letters += head.control ? 'm' : head.is_blank() ? 'b' : 'd';
    }
    return letters;
  }
  /// Returns the first offset of each batch of the last reply as Kafka's consumers get it, with "a"
  /// or "c" behind that of a marker.
  std::string for_kafka() {
    kafka::outgoing_records records;
    const auto& read = *by->reply();
    std::vector<byte_span> all;
    all.reserve(read.buffers.size());
    for (std::size_t i = 0; i < read.buffers.size(); ++i)
      all.emplace_back(read.buffers[i].data() + (i == 0 ? reply_headroom : 0), read.sizes[i]);
    if (read.compacted)
      all.front() = all.front().subspan(wire::compaction_bounds_bytes);
    records.take(all, read.batch_count, read.records.in_term);
    std::vector<std::byte> outgoing;
    for (const auto piece : records.pieces())
      outgoing.insert(outgoing.end(), piece.begin(), piece.end());
    std::string text;
    for (byte_view left{outgoing}; !left.empty();) {
      const auto head = wire::kafka::read_batch_head(left.data());
      const auto batch = left.first(static_cast<std::size_t>(head.length) + 12);
      CHECK(head.checksum == wire::kafka::batch_checksum(batch));
      text += (text.empty() ? "" : " ") + std::to_string(head.base_offset);
      if (const auto commits = wire::kafka::marker_commits(batch))
        text += *commits ? 'c' : 'a';
      left = left.subspan(batch.size());
    }
    return text;
  }
  void fetched(fetcher&) override { done = true; }

  storage::testing::sim_disk disk{11};
  storage::testing::log_bench bench;
  std::unique_ptr<runtime::buffer_pool> buffers =
      *runtime::buffer_pool::make({8, 16 * KiB, -1, false});
  runtime::message_pool<read_reply> messages{1};
  std::optional<fetcher> by;
  std::array<std::uint32_t, 4> sequences{};
  std::optional<byte_view> key; ///< The second record of each batch has this key.
  visible_part visible;
  bool done = false;
};

} // namespace lance::actors
