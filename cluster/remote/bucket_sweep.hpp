// The sweep is the bucket's garbage collection. Based on an uploaded snapshot of `__meta`, it
// deletes the objects that end at or before their log start, and those of deleted logs. It skips
// objects that `__meta` marks as kept, and unrecognized keys. See cluster/remote/design.md.
//
// The scheduler's thread calls it. Its memory is a few words for each folder, and a page for each
// log that it works on.
#pragma once

#include <cstdint>
#include <functional>
#include <limits>
#include <map>
#include <memory>
#include <optional>
#include <vector>

#include "cluster/remote/bucket_listing.hpp"
#include "cluster/remote/manager_host.hpp"
#include "cluster/remote/owner_watch.hpp"

namespace lance::cluster::remote {

/// The objects of a folder that lie within the batches [first, end) are no longer needed.
struct swept_range {
  static constexpr batch_number whole_folder{std::numeric_limits<std::uint64_t>::max()};
  batch_number first{};
  batch_number end{};
  friend bool operator==(const swept_range&, const swept_range&) = default;

  [[nodiscard]] bool is_empty() const noexcept { return end.value <= 1 || end <= first; }
};
[[nodiscard]] swept_range range_to_sweep(const bucket_view& view, log_id log) noexcept;

/// Lists the objects of a range, and requests no page beyond it.
class range_listing {
 public:
  range_listing(bucket_client bucket, log_id log, swept_range range);

  [[nodiscard]] bool has_more() const noexcept { return !passed_ && pages_.has_more(); }
  task<store_result<std::vector<listed_object>>> next();
  /// Returns whether the listing is complete and found no segment that ends beyond the range.
  [[nodiscard]] bool empties_folder() const noexcept { return !has_more() && !has_later_segment_; }

 private:
  bucket_listing pages_;
  log_id log_;
  swept_range range_;
  bool passed_ = false;
  bool has_later_segment_ = false;
};

/// An instance is valid for one term of the `__meta` leader and one store id.
class bucket_sweep {
 public:
  /// All arguments outlive the object. A folder is listed once more `late_ns` after its sweep.
  bucket_sweep(runtime::task_scheduler& scheduler, object_store& store, owner_watch& watch,
               manager_host& host, std::uint64_t late_ns)
      : scheduler_(scheduler), bucket_(scheduler, store, request_class::control), watch_(watch),
        host_(host), late_ns_(late_ns) {}

  /// Runs the listings and deletions that are due; sends no request if none is. The snapshot that
  /// belongs to `view` must be in the bucket. The next round retries failures.
  task<> round(std::shared_ptr<const bucket_view> view);

 private:
  struct folder {
    swept_range range{};
    std::uint64_t due_ns = 0;
    bool expects_late_puts = false; ///< The range has grown since the last sweep of the folder.
    record_number awaited{}; ///< Keep the last object until the view's first record reaches this.
  };

  [[nodiscard]] bool may_delete() const;
  void follow_view();
  void follow(log_id log, bool is_due);
  [[nodiscard]] std::vector<log_id> due_logs() const;
  task<> list_folders();
  task<> sweep_logs(std::vector<log_id> logs);
  task<> sweep_log(log_id log);
  task<store_result<record_number>> read_end_record(listed_object object);

  runtime::task_scheduler& scheduler_;
  bucket_client bucket_;
  owner_watch& watch_;
  manager_host& host_;
  const std::uint64_t late_ns_;
  std::shared_ptr<const bucket_view> view_;
  std::map<log_id, folder> folders_; ///< Logs that have a folder, or may get one.
  std::vector<log_id> kept_;         ///< Protected folders found by the last listing.
  std::uint64_t ids_gone_ = 0;
  std::vector<folders_kept> kept_ranges_;
  std::uint64_t listing_due_ns_ = 0;
  std::uint64_t full_due_ns_ = 0;
  log_id last_begun_{};   ///< Round-robin cursor, so that a failing log starves no other.
  unsigned failures_ = 0; ///< Failures in this round.
};

} // namespace lance::cluster::remote
