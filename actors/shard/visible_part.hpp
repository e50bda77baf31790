// Says where a log begins and ends for its readers. These are plain values, which the log's replica
// keeps up to date.
#pragma once

#include <algorithm>
#include <optional>

#include "actors/messages/read_messages.hpp"
#include "runtime/plant.hpp"
#include "storage/log/log.hpp"

namespace lance::actors {

/// Readers may see the part of a log between its deleted records and their isolation level's end.
struct visible_part {
  // Where it ends: what is durable, and on a clustered node committed as well.
  batch_number next{1};
  byte_offset end;
  record_number records;
  // Where it begins at the earliest: records before that are deleted, though their segment may be
  // there. The offset is that of the batch that has the record.
  byte_offset begin{};
  record_number first{};
  /// The oldest transaction whose marker is not visible begins with this batch. The batch itself
  /// may be deleted, or not be visible yet.
  std::optional<storage::log_place> unstable{};

  /// Returns where the log ends for a reader: at the committed end, or at the stable end.
  [[nodiscard]] storage::log_place end_for(wire::isolation level) const noexcept {
    if (unstable && level == wire::isolation::committed && unstable->record < records)
      return *unstable;
    return {next, end, records};
  }
  /// Returns the part that a reader of this level sees. Retention and DeleteRecords do not wait for
  /// transactions, so the log may begin behind the first batch of an open one: the part is empty
  /// then.
  [[nodiscard]] visible_part seen_by(wire::isolation level,
                                     const storage::log& log) const noexcept {
    const auto last = end_for(level);
    if (last.record == records)
      return *this;
    return {last.number, std::min(end, std::max(last.offset, start_of(log))),
            std::min(records, std::max(last.record, first_of(log))), begin, first};
  }
  /// Returns true if the answer to the request has no data, and so tells where the log ends.
  [[nodiscard]] bool has_nothing_for(const read_request& request) const noexcept {
    const auto* fetch = request.fetch();
    return fetch == nullptr || fetch->start >= end_for(request.isolation).offset;
  }
  /// Returns true if the leader has to confirm its leadership before it answers. A replaced leader
  /// must never call a position out of range, because the consumer would give that position up.
  [[nodiscard]] bool needs_round_for(const read_request& request) const noexcept {
    const auto* lookup = std::get_if<position_lookup>(&request.what);
    if (lookup != nullptr && (lookup->kind == wire::lookup_kind::local_start ||
                              lookup->kind == wire::lookup_kind::uploaded_end))
      return false;
    if (request.confirms_end)
      return has_nothing_for(request);
    if (runtime::planted(runtime::plant::out_of_range_unconfirmed))
      return false;
    if (const auto* fetch = request.fetch())
      return fetch->start > end; // fetcher::find_start() puts a missing record behind the end.
    return lookup == nullptr || ((lookup->kind == wire::lookup_kind::record ||
                                  lookup->kind == wire::lookup_kind::near_record) &&
                                 lookup->value > records.value);
  }
  /// Returns true if the answer to the request might differ if the log were longer.
  [[nodiscard]] bool is_reached_by(const read_request& request) const noexcept {
    const auto* fetch = request.fetch();
    const auto last = end_for(request.isolation).offset;
    return fetch == nullptr || fetch->start >= last ||
           last.value - fetch->start.value < fetch->max_bytes;
  }

  [[nodiscard]] byte_offset start_of(const storage::log& log) const noexcept {
    return std::max(begin, log.first_offset());
  }
  [[nodiscard]] record_number first_of(const storage::log& log) const noexcept {
    return std::max(first, log.first_record());
  }
  /// Returns the offset at which a read begins: deleted records are passed over.
  [[nodiscard]] byte_offset readable_from(const storage::log& log, byte_offset from) const {
    return log.readable_from(std::max(from, begin));
  }
  [[nodiscard]] record_number readable_from(const storage::log& log, record_number from) const {
    return log.readable_from(std::max(from, first));
  }
};
[[nodiscard]] inline visible_part durable_part_of(const storage::log& log) {
  return {log.durable_next(), log.durable_end(), log.durable_records()};
}

} // namespace lance::actors
