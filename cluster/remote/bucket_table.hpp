// This table of `__meta` says whether the cluster owns its bucket, what the sweep has to keep, and
// what a restore must not revive. It also tracks lost logs and undecided rewinds.
// cluster/entries.md has its entries and their format levels.
//
// No I/O; not thread-safe.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <span>
#include <variant>
#include <vector>

#include "cluster/metadata/metadata.hpp"
#include "cluster/metadata/topology.hpp"

namespace lance::cluster::remote {

/// An adoption adds two ranges at most.
inline constexpr std::size_t kept_ranges_max = 10'000;

/// An adoption adds this margin to the highest epoch that it finds. The previous owner may have
/// bumped its epoch after a data loss, and uploaded segments but no snapshot.
inline constexpr std::uint64_t adoption_epoch_step = 1000;
/// An epoch that differs by this much from a cluster's last known one stems from another adoption.
inline constexpr std::uint64_t foreign_epoch_distance = adoption_epoch_step / 2;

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

/// Why a cluster has read-only access to the bucket until the operator adopts it.
enum class bucket_hold : std::uint8_t { none, new_cluster, copied };

/// The entry replaces the previous one, unless its epoch is lower.
struct ownership_kept {
  uuid store{}; ///< Store id in the `owner` object; nil until the bucket is claimed.
  std::uint64_t epoch = 0;
  bucket_hold hold = bucket_hold::none;
  /// The next ids when the hold began. Another cluster may have assigned the later ones too.
  next_ids held_at{};
  static constexpr auto kind = entry_kind::ownership_kept;
  static void layout(auto& self, auto& io) {
    io(self.store);
    io(self.epoch, {.least = 1});
    io(self.hold, wire::up_to(bucket_hold::copied));
    io.all(self.held_at.topic, self.held_at.partition_log);
  }
  friend bool operator==(const ownership_kept&, const ownership_kept&) = default;
};
/// Protects the folders of the logs [first, end) from the sweep.
struct folders_kept {
  log_id first{};
  log_id end{};
  static constexpr auto kind = entry_kind::folders_kept;
  static void layout(auto& self, auto& io) { io.all(self.first, self.end); }
  friend auto operator<=>(const folders_kept&, const folders_kept&) = default;
};
/// Protects the log's objects that begin before this batch from the sweep, such as before a gap.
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
/// Clears all folders_kept and older_objects_kept entries.
struct kept_objects_given_up {
  static constexpr auto kind = entry_kind::kept_objects_given_up;
  static void layout(auto& /*self*/, auto& /*io*/) {}
  friend bool operator==(const kept_objects_given_up&, const kept_objects_given_up&) = default;
};
/// The log start offset set by DeleteRecords. Offset 0 removes the entry.
struct first_record_kept {
  log_id log{};
  record_number record{};
  static constexpr auto kind = entry_kind::first_record_kept;
  static void layout(auto& self, auto& io) { io.all(self.log, self.record); }
  friend bool operator==(const first_record_kept&, const first_record_kept&) = default;
};
/// Marks a log that has lost all its replicas, and must be restored from the bucket.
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
  std::uint64_t epoch = 0; ///< Highest epoch that the restore found in the bucket.
  static constexpr auto kind = entry_kind::log_restored;
  static void layout(auto& self, auto& io) { io.all(self.log, self.end, self.epoch); }
  friend bool operator==(const log_restored&, const log_restored&) = default;

  /// Returns whether an object of this epoch and with this end is no part of the log.
  [[nodiscard]] bool excludes(std::uint64_t of_epoch, batch_number object_end) const noexcept {
    return of_epoch <= epoch && object_end > end;
  }
};

/// `lance new-cluster` has made this cluster, or one of its predecessors, from that one.
struct cluster_continued {
  uuid predecessor{};
  static constexpr auto kind = entry_kind::cluster_continued;
  static void layout(auto& self, auto& io) { io(self.predecessor); }
  friend bool operator==(const cluster_continued&, const cluster_continued&) = default;
};
/// A restore or an adoption has skipped the epochs between `own` and `next`. Other clusters may
/// have written objects in them.
struct epochs_skipped {
  std::uint64_t own = 0;
  std::uint64_t next = 0;
  next_ids shared{}; ///< This cluster has uploaded logs with later ids only from `next` on.
  static constexpr auto kind = entry_kind::epochs_skipped;
  static void layout(auto& self, auto& io) {
    io.all(self.own, self.next, self.shared.topic, self.shared.partition_log);
  }
  friend bool operator==(const epochs_skipped&, const epochs_skipped&) = default;
};

struct rewind_target {
  log_id log{};
  byte_offset offset{}; ///< A lower bound if `record` is set.
  std::optional<record_number> record{};
  static void layout(auto& self, auto& io) {
    io.all(self.log, self.offset);
    io.with_flag(self.record);
  }
  friend bool operator==(const rewind_target&, const rewind_target&) = default;
};
using rewind_targets = std::map<log_id, rewind_target>;
using pending_rewinds = std::map<std::string, rewind_targets>;

/// Adds offsets to which the operator may rewind a consumer group after a restore.
struct rewind_kept {
  static constexpr std::size_t targets_max = 128; ///< Fits into entry_bytes_max.
  std::string group{};
  std::vector<rewind_target> targets{};
  static constexpr auto kind = entry_kind::rewind_kept;
  static void layout(auto& self, auto& io) {
    io(self.group);
    io(self.targets, {.count_min = 1, .count_max = targets_max});
  }
  friend bool operator==(const rewind_kept&, const rewind_kept&) = default;
};
/// The operator has rewound the group, or has chosen to keep its offsets.
struct rewind_settled {
  std::string group{};
  static constexpr auto kind = entry_kind::rewind_settled;
  static void layout(auto& self, auto& io) { io(self.group); }
  friend bool operator==(const rewind_settled&, const rewind_settled&) = default;
};
/// The latest loss of all replicas of a log. It implies remote_log_lost.
struct log_loss_kept {
  log_id log{};
  std::uint64_t wall_ms = 0;     ///< 0 until the leader of `__meta` has dated the loss.
  bool skips_unreadable = false; ///< The operator accepts gaps for objects that the store refuses.
  static constexpr auto kind = entry_kind::log_loss_kept;
  static void layout(auto& self, auto& io) {
    io.all(self.log, self.wall_ms, self.skips_unreadable);
  }
  friend bool operator==(const log_loss_kept&, const log_loss_kept&) = default;
};
/// A leader has seen the log's records before this end in the bucket, so a lost log waits for them.
/// The end never goes back, but record 0 removes the entry.
struct uploaded_end_kept {
  log_id log{};
  batch_number batch{}; ///< An upper bound.
  record_number record{};
  static constexpr auto kind = entry_kind::uploaded_end_kept;
  static void layout(auto& self, auto& io) { io.all(self.log, self.batch, self.record); }
  friend bool operator==(const uploaded_end_kept&, const uploaded_end_kept&) = default;
};

using bucket_entry =
    std::variant<ownership_kept, folders_kept, older_objects_kept, kept_objects_given_up,
                 first_record_kept, remote_log_lost, log_restored, cluster_continued,
                 epochs_skipped, rewind_kept, rewind_settled, log_loss_kept, uploaded_end_kept>;
using encoded_entries = std::vector<std::vector<std::byte>>;

[[nodiscard]] std::vector<std::byte> encode(const bucket_entry& entry);
/// The errors are unsupported and bad_format.
[[nodiscard]] result<bucket_entry> decode_bucket_entry(byte_view bytes);

class bucket_table {
 public:
  /// An error leaves the table unchanged: fenced for a lower epoch, topic_not_found for a log that
  /// the other two tables lack, and throttled beyond kept_ranges_max.
  result<> apply(const bucket_entry& entry, const metadata& topics, const topology& places);
  /// Call this before `places` applies the entry. Bumps the epoch if a log may lose committed
  /// batches, and marks a log that loses its last replica as lost.
  void follow(const topology_entry& entry, const topology& places);
  void log_deleted(log_id log);
  [[nodiscard]] encoded_entries snapshot() const;

  /// Returns whether this cluster, or the one that it was restored from, has claimed a bucket.
  [[nodiscard]] bool has_bucket() const noexcept { return !is_nil(ownership_.store); }
  [[nodiscard]] const ownership_kept& ownership() const noexcept { return ownership_; }
  [[nodiscard]] const std::set<folders_kept>& kept_folders() const noexcept { return folders_; }
  /// The next two functions return 0 for a log without such an entry.
  [[nodiscard]] batch_number kept_below(log_id log) const noexcept;
  [[nodiscard]] record_number first_record(log_id log) const noexcept;
  [[nodiscard]] bool was_lost(log_id log) const noexcept { return lost_.contains(log); }
  /// Returns the last restores of the log, the oldest first.
  [[nodiscard]] std::vector<log_restored> restores(log_id log) const;
  [[nodiscard]] const std::set<uuid>& predecessors() const noexcept { return predecessors_; }
  /// Returns one entry for each restore and adoption, the oldest first.
  [[nodiscard]] const std::vector<epochs_skipped>& skipped() const noexcept { return skipped_; }
  [[nodiscard]] const pending_rewinds& rewinds() const noexcept { return rewinds_; }
  [[nodiscard]] const std::map<log_id, log_loss_kept>& losses() const noexcept { return losses_; }
  [[nodiscard]] const std::map<log_id, uploaded_end_kept>& uploads() const noexcept {
    return uploads_;
  }
  /// Returns the end of the log's uploaded records, or 0 if none is known at or after `start` and
  /// the log start offset.
  [[nodiscard]] record_number uploaded_end(log_id log, batch_number start) const noexcept;

  friend bool operator==(const bucket_table&, const bucket_table&) = default;

 private:
  result<> apply_recovery(const bucket_entry& entry, const auto& is_known);

  ownership_kept ownership_;
  std::set<folders_kept> folders_;
  std::map<log_id, batch_number> kept_below_;
  std::map<log_id, record_number> first_records_;
  std::set<log_id> lost_;
  std::map<log_id, std::vector<log_restored>> restores_;
  std::set<uuid> predecessors_;
  std::vector<epochs_skipped> skipped_;
  pending_rewinds rewinds_;
  std::map<log_id, log_loss_kept> losses_;
  std::map<log_id, uploaded_end_kept> uploads_;
};

/// Returns the rewind_kept entries for these targets.
[[nodiscard]] encoded_entries rewind_entries(const std::string& group,
                                             const rewind_targets& targets);

/// Returns `current` with a hold. An earlier hold stays as it is. The cluster must have a bucket.
[[nodiscard]] ownership_kept with_hold(ownership_kept current, bucket_hold why, next_ids next);

struct id_raise {
  encoded_entries entries{}; ///< Safe even if only a prefix is committed.
  next_ids next{};
};
/// Plans entries that raise the `next` ids above all folders, and keep the folders from `from` on.
[[nodiscard]] id_raise plan_id_raise(next_ids from, next_ids next, std::span<const log_id> folders);

/// Plans the entries that follow a restored state: the next ids rise above the `folders` of the
/// bucket, and the cluster only reads. `epoch` is the highest one that the restore has seen.
[[nodiscard]] encoded_entries plan_restored_bucket(const bucket_table& table, next_ids next,
                                                   std::span<const log_id> folders,
                                                   std::uint64_t epoch);

/// Plans the entries for a log start that the log's leader has decided and reported.
[[nodiscard]] encoded_entries plan_reported_start(const bucket_table& table, const topology& places,
                                                  log_id log, batch_number start,
                                                  record_number first_record);

/// Plans the entry for an uploaded end that the log's leader has reported, if it has advanced.
[[nodiscard]] encoded_entries plan_reported_upload(const bucket_table& table,
                                                   const topology& places,
                                                   const uploaded_end_kept& reported);

} // namespace lance::cluster::remote
