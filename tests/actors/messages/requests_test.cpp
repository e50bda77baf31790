#include "actors/messages/requests.hpp"

#include <catch2/catch.hpp>

#include "wire/fetch_partitions.hpp"

namespace lance::actors {

TEST_CASE("a record batch brings its own producer, or counts as one of the connection's") {
  wire::kafka::batch_head head;
  head.last_offset_delta = 9;
  head.max_timestamp = 1'700'000'000'000;
  head.producer = 77;
  head.producer_epoch = 2;
  head.first_sequence = 40;
  const auto header = wire::ingest_header(log_id{5}, 3, 10, 100);
  const auto taken = [&](wire::payload_format format) {
    auto batch = batch_of(header, wire::checksum_kind::castagnoli, {8, 1}, {});
    take_record_batch(batch, format, head);
    CHECK(batch.record_batch);
    CHECK(batch.record_count == 10);
    CHECK(batch.count_promised);
    return batch;
  };
  using wire::payload_format;
  CHECK(taken(payload_format::produced_batch).producer == storage::producer_stamp{77, 2, 40, 10});
  CHECK(taken(payload_format::produced_batch).record_time_ms == 1'700'000'000'000);
  CHECK(taken(payload_format::record_batch).producer == storage::producer_stamp{8, 1, 3});
  head.producer = head.max_timestamp = -1;
  CHECK(taken(payload_format::produced_batch).producer == storage::producer_stamp{});
  CHECK(taken(payload_format::produced_batch).record_time_ms == 0);
}

TEST_CASE("a request for no data looks up the place that its start names") {
  CHECK(lookup_of(wire::partition_begin).kind == wire::lookup_kind::earliest);
  CHECK(lookup_of(wire::partition_end).kind == wire::lookup_kind::latest);
  CHECK(lookup_of(record_number{12}).kind == wire::lookup_kind::near_record);
  CHECK(lookup_of(record_number{12}).value == 12);
}

} // namespace lance::actors
