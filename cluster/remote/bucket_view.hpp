// A view has what the sweep and an adoption need of the tables of `__meta`. It shares nothing with
// them, so the metadata actor can hand it to another thread.
#pragma once

#include <cstdint>
#include <vector>

#include "cluster/metadata/log_reports.hpp"
#include "cluster/remote/bucket_table.hpp"
#include "wire/remote_settings.hpp"

namespace lance::cluster {

struct swept_log {
  log_id log{};
  batch_number start{1};
  batch_number kept_below{};
  /// The log may get a folder at any time. That of another log shows in the daily listing.
  bool is_copied = false;
  bool may_have_lists = false;  ///< The topic is compacted, or was.
  record_number first_record{}; ///< The records below this one are deleted.
};

struct bucket_view {
  ownership_kept ownership{};
  next_ids next{};
  std::vector<swept_log> logs{}; ///< The list has all logs of all topics, and ascends.
  std::vector<folders_kept> kept{};

  [[nodiscard]] const swept_log* find(log_id log) const noexcept;
  [[nodiscard]] bool keeps_folder(log_id log) const noexcept;
  /// Returns whether the id lies below the next ones, and is in no table.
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

} // namespace lance::cluster
