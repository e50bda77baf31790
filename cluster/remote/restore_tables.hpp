// Converts the snapshots of the internal logs into their initial entries in the restored cluster.
// No I/O; not thread-safe.
#pragma once

#include <map>
#include <optional>

#include "cluster/groups/group_table.hpp"
#include "cluster/metadata/consumer_offsets.hpp"
#include "cluster/metadata/tees.hpp"
#include "cluster/mirror/mirrors.hpp"
#include "cluster/remote/restore_report.hpp"
#include "cluster/security/security.hpp"

namespace lance::cluster::remote {

/// The restore state of one partition.
struct partition_in_restore {
  wanted_log wanted{};
  restored_partition restored{};
  bool is_copied = false; ///< Whether the restoring node's configuration uploads the log.
  bool has_ended_tiering = false;

  /// Raises `wanted.reached` to a consumer's position.
  void note_position(byte_offset offset, record_number record = {}) noexcept;
  /// Returns whether a position lies beyond the restored end, and counts it then.
  [[nodiscard]] bool moves_back(byte_offset offset, record_number record = {}) noexcept;
};
using partitions_in_restore = std::map<topic_partition, partition_in_restore>;

class restored_meta {
 public:
  /// The errors are unsupported and bad_format. All logs get their only replica on `self`.
  [[nodiscard]] static result<restored_meta> of(const encoded_entries& state, node_id self);

  [[nodiscard]] std::uint32_t group_logs() const noexcept { return group_logs_; }
  [[nodiscard]] const bucket_table& bucket() const noexcept { return bucket_; }
  [[nodiscard]] next_ids next() const noexcept { return next_ids_of(topics_, places_); }
  /// Returns all partitions, with the positions of LWP consumers and tees recorded.
  [[nodiscard]] partitions_in_restore partitions(bool copies_all) const;
  void count(restore_report& report) const;
  /// `seed` gives the tees new producer ids, and `epoch` is the highest one in the bucket.
  [[nodiscard]] encoded_entries finish(partitions_in_restore& partitions,
                                       std::span<const log_id> folders, std::uint64_t epoch,
                                       std::uint64_t seed) &&;

 private:
  result<> take(const std::vector<std::byte>& entry, node_id self);
  result<> take_place(topology_entry entry, node_id self);
  [[nodiscard]] topic_partition partition_of(log_id log) const noexcept;
  [[nodiscard]] bool has_restored_target(const tee& row) const;

  encoded_entries entries_;
  metadata topics_;
  topology places_;
  std::vector<offset_committed> offsets_;
  security rights_;
  tees tees_;
  mirror::mirrors mirrors_;
  bucket_table bucket_;
  std::uint32_t group_logs_ = 0;
};

class restored_groups {
 public:
  /// The errors are unsupported and bad_format.
  [[nodiscard]] static result<restored_groups> of(const encoded_entries& state);

  void note_positions(partitions_in_restore& partitions) const;
  void count(restore_report& report) const;
  [[nodiscard]] const group_table& table() const noexcept { return table_; }
  /// Drops group members and pending offsets, and clamps committed offsets to the restored logs.
  void fit_to(partitions_in_restore& partitions);
  void rewind(const group_rewind& planned);
  /// Transactions are kept: a coordinator aborts those of another cluster, and assigns new producer
  /// ids to their transactional ids.
  [[nodiscard]] encoded_entries finish() &&;

 private:
  group_table table_;
  encoded_entries transactions_;
  std::uint64_t open_transactions_ = 0;
};

} // namespace lance::cluster::remote
