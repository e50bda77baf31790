// How far consumer groups are behind, as one look at the logs tells.
//
// Calls block as those of admin do. One thread at a time.
#pragma once

#include <map>
#include <optional>
#include <tuple>

#include "client/admin/groups.hpp"
#include "client/consumer/consumer.hpp"

namespace lance::client {

/// What a group has not read yet of a partition.
struct group_lag {
  std::uint64_t bytes = 0;
  std::optional<std::uint64_t> records; ///< unknown where records are not numbered
  std::uint64_t age_ns = 0;             ///< of the first record not read; 0: all are
  byte_offset end{};                    ///< of the log
  std::uint64_t skipped = 0;            ///< bytes behind the committed offset that are gone
  /// A Kafka client has committed a record inside a batch, and the group stores the offset of the
  /// batch: this is the offset of that record. The lag of an unplaced offset always has it.
  std::optional<byte_offset> exact_offset{};
  std::optional<record_number> next_record{}; ///< The group reads this record next.
  record_number end_record{};                 ///< The next record that is written gets this number.
  /// The group's place is in the remote part of a tiered topic, which a look does not load. Bytes
  /// and age may then be those of the beginning of its segment.
  bool estimated = false;
  friend bool operator==(const group_lag&, const group_lag&) = default;
};

/// Asks each log once where it begins and ends, however many groups read it: make another one to
/// look again.
class lag_look {
 public:
  explicit lag_look(const connection_options& options);

  /// Asks about the logs of all these partitions at once: those without a leader then cost the
  /// others no time. `confirmed` means the same as in admin::extents().
  void prepare(const std::vector<wire::group_partition_info>& partitions, bool confirmed = true);
  /// A partition without a committed offset counts from the start of its log.
  [[nodiscard]] outcome<group_lag> at(const wire::group_partition_info& of);

 private:
  struct first_unread {
    std::optional<record> found{}; ///< Only its position and its time are valid.
    bool none = false;             ///< The log has no record before its end.
  };
  /// A probe keeps one partition of its reader.
  struct probe {
    probe(const connection_options& connection, std::uint32_t fetch_bytes);
    [[nodiscard]] outcome<std::span<const record>> read(const wire::group_partition_info& of,
                                                        const shared_reader::start& from,
                                                        byte_offset end, deadline until);
    shared_reader reader;
    shared_reader::lane* partition;
  };

  [[nodiscard]] outcome<admin::extent> extent_of(log_id log);
  [[nodiscard]] outcome<group_lag> measure(const wire::group_partition_info& of);
  /// Returns nothing unless the group reads next in the remote part.
  [[nodiscard]] outcome<std::optional<group_lag>> estimate(const wire::group_partition_info& of,
                                                           const admin::extent& log);
  [[nodiscard]] outcome<first_unread> find_unread(const wire::group_partition_info& of,
                                                  const start_position& from, byte_offset end,
                                                  deadline until);

  const connection_options options_;
  admin server_;
  probe narrow_; ///< The narrow probe fetches one batch at a time, which is usually enough.
  probe wide_;   ///< The wide probe passes over long runs of aborted batches.
  std::map<log_id, outcome<admin::extent>> known_;
  std::map<log_id, wire::offset_lookup_reply> local_starts_;
  std::map<log_id, outcome<group_lag>> unread_; ///< the same for all groups without an offset there
  /// Groups with the same committed offset have the same lag. The key is all that measure() reads.
  std::map<std::tuple<log_id, byte_offset, std::optional<record_number>, bool>, group_lag>
      measured_;
};

} // namespace lance::client
