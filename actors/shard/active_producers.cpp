#include "actors/shard/active_producers.hpp"

#include <algorithm>

namespace lance::actors {

namespace {

wire::producer_info producer_info_of(const storage::producer_row& row, const storage::moment& now) {
  const auto silent_ns = now.elapsed_ns - std::min(row.seen_ns, now.elapsed_ns);
  const auto last_ns = now.wall_ns - std::min(silent_ns, now.wall_ns);
  wire::producer_info info{.producer = storage::kafka_id_of(row.producer),
                           .epoch = static_cast<std::int32_t>(row.epoch),
                           .last_time_ms = static_cast<std::int64_t>(last_ns / ms_in_ns)};
  if (row.count > 0)
    info.last_sequence =
        static_cast<std::int32_t>(row.newest().last_sequence % storage::record_sequences);
  if (row.open)
    info.transaction_start = static_cast<std::int64_t>(row.open->first.record.value);
  return info;
}

} // namespace

wire::producer_list active_producers(const storage::producer_table& table,
                                     const storage::moment& now, std::size_t most) {
  wire::producer_list list;
  if (table.size() <= most) {
    for (const auto& row : table.rows())
      list.producers.push_back(producer_info_of(row, now));
    return list;
  }
  for (const auto& open : table.transactions()) {
    if (list.producers.size() == most)
      break;
    if (const auto row = table.find(open.producer))
      list.producers.push_back(producer_info_of(*row, now));
  }
  return list;
}

} // namespace lance::actors
