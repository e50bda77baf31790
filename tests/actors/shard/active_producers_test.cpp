#include "actors/shard/active_producers.hpp"

#include <catch2/catch.hpp>

namespace lance::actors {

TEST_CASE("DescribeProducers: a large table lists its open transactions only", "[transactions]") {
  storage::producer_table table;
  table.appended({5, 2, 10, 3}, batch_number{1}, 4 * s_in_ns);
  storage::batch_header header;
  header.flags = storage::batch_flag::record_batch | storage::batch_flag::counts_records |
                 storage::batch_flag::transactional;
  header.number = batch_number{2};
  header.first_record = record_number{3};
  header.record_count = 2;
  header.producer_id = 6;
  header.producer_sequence = storage::sequence_in_transaction(9, 0);
  table.appended(header);

  const storage::moment now{100 * s_in_ns, 10 * s_in_ns};
  const wire::producer_info idempotent{5, 2, 12, 94'000, -1};
  const wire::producer_info transactional{6, 0, 1, 90'000, 3};
  CHECK(active_producers(table, now).producers == std::vector{idempotent, transactional});
  CHECK(active_producers(table, now, 1).producers == std::vector{transactional});
}

} // namespace lance::actors
