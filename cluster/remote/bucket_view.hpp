// A copy of the parts of `__meta` that the sweep and an adoption need. It shares no memory with the
// tables, so the metadata actor can pass it to another thread.
#pragma once

#include <cstdint>
#include <vector>

#include "cluster/metadata/log_reports.hpp"
#include "cluster/remote/bucket_table.hpp"
#include "wire/remote_settings.hpp"

namespace lance::cluster::remote {

struct swept_log {
  log_id log{};
  batch_number start{1};
  batch_number kept_below{};
  /// Whether the log is uploaded. Folders of other logs are found by the daily listing.
  bool is_copied = false;
  bool may_have_lists = false;  ///< The topic is compacted, or was.
  record_number first_record{}; ///< Log start offset.
};

struct bucket_view {
  ownership_kept ownership{};
  next_ids next{};
  std::vector<swept_log> logs{}; ///< All logs of all topics, sorted by id.
  std::vector<folders_kept> kept{};
  std::set<uuid> predecessors{};
  /// Where a restore has ended the logs, until the restored cluster adopts the bucket.
  std::vector<log_restored> restored{};

  [[nodiscard]] const swept_log* find(log_id log) const noexcept;
  [[nodiscard]] bool keeps_folder(log_id log) const noexcept;
  /// Returns whether the id was assigned and its log no longer exists.
  [[nodiscard]] bool is_gone(log_id log) const noexcept {
    return next.has_passed(log) && find(log) == nullptr;
  }
  /// Returns the number of such ids, which rises with each deleted topic.
  [[nodiscard]] std::uint64_t ids_gone() const noexcept {
    return std::uint64_t{next.topic} + (next.partition_log - first_partition_log) - logs.size();
  }
};

/// The tables must have only committed entries. Only a planted bug reads the `reports`.
[[nodiscard]] bucket_view view_of(const metadata& topics, const topology& places,
                                  const bucket_table& table, const wire::remote_node& node,
                                  const log_reports* reports = nullptr);

} // namespace lance::cluster::remote
