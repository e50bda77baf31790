// Checkpoints let a restore find a time up to which all uploaded partitions are complete, and the
// offsets that the consumer groups had committed at that time. They need format level 6.
// cluster/entries.md has their format, and design.md the reasons.
#pragma once

#include <map>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "cluster/remote/bucket_listing.hpp"

namespace lance::cluster::remote {

inline constexpr std::string_view checkpoints_folder = "checkpoints/";

/// At this Unix time the log had this end offset, and all of its records were uploaded.
struct upload_checkpoint {
  log_id log{};
  record_number end{};
  std::uint64_t wall_ms = 0;
  static void layout(auto& self, auto& io) { io.all(self.log, self.end, self.wall_ms); }
};

/// Returns "checkpoints/<cluster>/".
[[nodiscard]] std::string folder_of_checkpoints(const uuid& cluster);

/// Returns the key of the object with one node's upload checkpoints.
[[nodiscard]] std::string upload_checkpoints_key(const uuid& cluster, node_id node);
[[nodiscard]] std::vector<std::byte> encode_upload_checkpoints(std::vector<upload_checkpoint> logs);
/// Returns the checkpoints of all nodes. Corrupted and refused objects contribute none, which only
/// makes the complete-up-to time earlier.
task<store_result<std::vector<upload_checkpoint>>> read_upload_checkpoints(bucket_client bucket,
                                                                           uuid cluster);

/// An offset checkpoint is a state object of a `__groups` log, named by its Unix time.
struct offset_checkpoint {
  uuid cluster{};
  log_id log{};
  std::uint64_t wall_ms = 0;

  [[nodiscard]] std::string key() const;
  /// Returns the key in the head of the state object.
  [[nodiscard]] state_key head() const noexcept { return {cluster, log, 0, byte_offset{wall_ms}}; }
};

/// Returns the times of the log's offset checkpoints in ascending order.
task<store_result<std::vector<std::uint64_t>>> list_offset_checkpoints(bucket_client bucket,
                                                                       uuid cluster, log_id log);
/// Returns the newest readable checkpoint that is not later than `latest`, if there is one.
task<store_result<std::optional<state_object>>> read_offset_checkpoint(bucket_client bucket,
                                                                       offset_checkpoint latest);

/// Returns the checkpoints to delete among the ascending `times`. For any time of the last week,
/// the remaining ones include a checkpoint that is at most about twice as old.
[[nodiscard]] std::vector<std::uint64_t> expired_checkpoints(std::span<const std::uint64_t> times,
                                                             std::uint64_t now_ms);

} // namespace lance::cluster::remote
