// This table of `__meta` says whether the cluster owns its bucket, what the sweep has to keep, and
// what a restore must not revive. Its entries need format level 5; cluster/entries.md has them.
//
// The class is plain, and has one owner.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <span>
#include <variant>
#include <vector>

#include "cluster/metadata/metadata.hpp"
#include "cluster/metadata/topology.hpp"

namespace lance::cluster {

/// An adoption adds two ranges at most.
inline constexpr std::size_t kept_ranges_max = 10'000;

/// First partitions have the id of their topic, and the other logs have ids of their own.
struct next_ids {
  std::uint32_t topic = 0;
  std::uint32_t partition_log = first_partition_log;
  friend bool operator==(const next_ids&, const next_ids&) = default;

  [[nodiscard]] bool has_passed(log_id log) const noexcept {
    return log.value < (log.value < first_partition_log ? topic : partition_log);
  }
};
[[nodiscard]] next_ids next_ids_of(const metadata& topics, const topology& places) noexcept;

/// A cluster with a hold only reads the bucket, until the operator adopts it.
enum class bucket_hold : std::uint8_t { none, new_cluster, copied };

/// The entry replaces the previous one, unless its history is lower.
struct ownership_kept {
  uuid store{}; ///< The object `owner` has this id. It is nil until the cluster has made that.
  std::uint64_t history = 0;
  bucket_hold hold = bucket_hold::none;
  /// The hold began with these next ids. Another cluster may have given out the later ones, too.
  next_ids held_at{};
  static constexpr auto kind = entry_kind::ownership_kept;
  static void layout(auto& self, auto& io) {
    io(self.store);
    io(self.history, {.least = 1});
    io(self.hold, wire::up_to(bucket_hold::copied));
    io.all(self.held_at.topic, self.held_at.partition_log);
  }
  friend bool operator==(const ownership_kept&, const ownership_kept&) = default;
};
/// The sweep leaves the folders of the logs [first, end) alone.
struct folders_kept {
  log_id first{};
  log_id end{};
  static constexpr auto kind = entry_kind::folders_kept;
  static void layout(auto& self, auto& io) { io.all(self.first, self.end); }
  friend auto operator<=>(const folders_kept&, const folders_kept&) = default;
};
/// The sweep leaves the objects of the log alone that begin below this batch, as before a gap.
struct older_objects_kept {
  log_id log{};
  batch_number below{};
  static constexpr auto kind = entry_kind::older_objects_kept;
  static void layout(auto& self, auto& io) {
    io(self.log);
    io(self.below, {.least = 1});
  }
  friend bool operator==(const older_objects_kept&, const older_objects_kept&) = default;
};
/// The entry ends the effect of the previous two kinds.
struct kept_objects_given_up {
  static constexpr auto kind = entry_kind::kept_objects_given_up;
  static void layout(auto& /*self*/, auto& /*io*/) {}
  friend bool operator==(const kept_objects_given_up&, const kept_objects_given_up&) = default;
};
/// DeleteRecords has deleted the log's records below this one. The record 0 removes the row.
struct first_record_kept {
  log_id log{};
  record_number record{};
  static constexpr auto kind = entry_kind::first_record_kept;
  static void layout(auto& self, auto& io) { io.all(self.log, self.record); }
  friend bool operator==(const first_record_kept&, const first_record_kept&) = default;
};
/// The log has lost all its replicas, and gets its rows from the bucket.
struct remote_log_lost {
  log_id log{};
  static constexpr auto kind = entry_kind::remote_log_lost;
  static void layout(auto& self, auto& io) { io(self.log); }
  friend bool operator==(const remote_log_lost&, const remote_log_lost&) = default;
};
/// A restore has ended the log at this batch. The previous cluster may have uploaded more since.
struct log_restored {
  log_id log{};
  batch_number end{};
  std::uint64_t history = 0; ///< The restore has seen no higher history in the bucket.
  static constexpr auto kind = entry_kind::log_restored;
  static void layout(auto& self, auto& io) { io.all(self.log, self.end, self.history); }
  friend bool operator==(const log_restored&, const log_restored&) = default;

  /// Returns whether an object of this history and with this end is no part of the log.
  [[nodiscard]] bool excludes(std::uint64_t of_history, batch_number object_end) const noexcept {
    return of_history <= history && object_end > end;
  }
};

using bucket_entry =
    std::variant<ownership_kept, folders_kept, older_objects_kept, kept_objects_given_up,
                 first_record_kept, remote_log_lost, log_restored>;
using encoded_entries = std::vector<std::vector<std::byte>>;

[[nodiscard]] std::vector<std::byte> encode(const bucket_entry& entry);
/// The errors are unsupported and bad_format.
[[nodiscard]] result<bucket_entry> decode_bucket_entry(byte_view bytes);

class bucket_table {
 public:
  /// An error leaves the table unchanged: fenced for a lower history, topic_not_found for a log
  /// that the other two tables lack, and throttled beyond kept_ranges_max.
  result<> apply(const bucket_entry& entry, const metadata& topics, const topology& places);
  /// Call this before `places` applies the entry. If a log may lose committed batches by it, the
  /// number of the history rises. A log that loses its last replica is noted as lost.
  void follow(const topology_entry& entry, const topology& places);
  void log_deleted(log_id log);
  [[nodiscard]] encoded_entries snapshot() const;

  /// The cluster, or the one whose tables these were, has made the object `owner`.
  [[nodiscard]] bool has_bucket() const noexcept { return !is_nil(ownership_.store); }
  [[nodiscard]] const ownership_kept& ownership() const noexcept { return ownership_; }
  [[nodiscard]] const std::set<folders_kept>& kept_folders() const noexcept { return folders_; }
  /// The next two functions return 0 for a log without such a row.
  [[nodiscard]] batch_number kept_below(log_id log) const noexcept;
  [[nodiscard]] record_number first_record(log_id log) const noexcept;
  [[nodiscard]] bool was_lost(log_id log) const noexcept { return lost_.contains(log); }
  /// Returns the last restores of the log, the oldest first.
  [[nodiscard]] std::vector<log_restored> restores(log_id log) const;

  friend bool operator==(const bucket_table&, const bucket_table&) = default;

 private:
  ownership_kept ownership_;
  std::set<folders_kept> folders_;
  std::map<log_id, batch_number> kept_below_;
  std::map<log_id, record_number> first_records_;
  std::set<log_id> lost_;
  std::map<log_id, std::vector<log_restored>> restores_;
};

/// Returns `current` with a hold. An earlier hold stays as it is. The cluster must have a bucket.
[[nodiscard]] ownership_kept with_hold(ownership_kept current, bucket_hold why, next_ids next);

struct id_raise {
  encoded_entries entries{}; ///< A crash may lose any last part of them without harm.
  next_ids next{};
};
/// Plans entries that raise the `next` ids above all folders, and keep the folders from `from` on.
[[nodiscard]] id_raise plan_id_raise(next_ids from, next_ids next, std::span<const log_id> folders);

/// Plans the entries that follow a restored state: the next ids rise above the `folders` of the
/// bucket, and the cluster only reads. `history` is the highest one that the restore has seen.
[[nodiscard]] encoded_entries plan_restored_bucket(const bucket_table& table, next_ids next,
                                                   std::span<const log_id> folders,
                                                   std::uint64_t history);

/// Plans the entries for what the leader of a log has reported. `start` is decided already.
[[nodiscard]] encoded_entries plan_reported_start(const bucket_table& table, const topology& places,
                                                  log_id log, batch_number start,
                                                  record_number first_record);

} // namespace lance::cluster
