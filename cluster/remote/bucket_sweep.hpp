// The sweep deletes the objects that a stored state of `__meta` no longer needs: those that end at
// or below the start of their log, and those of deleted logs. It leaves alone what the tables keep,
// and every key that no node can have written. cluster/remote/design.md has the reasons.
//
// The loop's thread calls it. Its memory is a few words for each folder, and a page for each log
// that it works on.
#pragma once

#include <cstdint>
#include <functional>
#include <limits>
#include <map>
#include <memory>
#include <optional>
#include <vector>

#include "cluster/remote/bucket_listing.hpp"
#include "cluster/remote/keeper_host.hpp"
#include "cluster/remote/owner_watch.hpp"

namespace lance::cluster {

/// The objects of a folder that lie within the batches [first, end) are no longer needed.
struct swept_range {
  static constexpr batch_number whole_folder{std::numeric_limits<std::uint64_t>::max()};
  batch_number first{};
  batch_number end{};
  friend bool operator==(const swept_range&, const swept_range&) = default;

  [[nodiscard]] bool is_empty() const noexcept { return end.value <= 1 || end <= first; }
};
[[nodiscard]] swept_range range_to_sweep(const bucket_view& view, log_id log) noexcept;

/// The class lists the objects of a range, and reads no page behind it.
class range_listing {
 public:
  range_listing(bucket_client bucket, log_id log, swept_range range);

  [[nodiscard]] bool has_more() const noexcept { return !passed_ && pages_.has_more(); }
  task<store_result<std::vector<listed_object>>> next();
  /// Returns whether the listing has ended, and has shown no segment that ends behind the range.
  [[nodiscard]] bool empties_folder() const noexcept { return !has_more() && !has_later_segment_; }

 private:
  bucket_listing pages_;
  log_id log_;
  swept_range range_;
  bool passed_ = false;
  bool has_later_segment_ = false;
};

/// One object serves one term of the leader of `__meta`, under one id of the store.
class bucket_sweep {
 public:
  /// All arguments outlive the object. A folder is listed once more `late_ns` after its sweep.
  bucket_sweep(course_loop& loop, object_store& store, owner_watch& watch, keeper_host& host,
               std::uint64_t late_ns)
      : loop_(loop), bucket_(loop, store, request_class::control), watch_(watch), host_(host),
        late_ns_(late_ns) {}

  /// Does what is due by the view, whose state must be in the bucket. If nothing is, the round
  /// sends no request. The next round repeats what fails.
  task<> round(std::shared_ptr<const bucket_view> view);

 private:
  struct folder {
    swept_range range{};
    std::uint64_t due_ns = 0;
    bool expects_late_puts = false; ///< The range has grown since the last sweep of the folder.
    record_number awaited{};        ///< The last object stays until the view has this first record.
  };

  [[nodiscard]] bool may_delete() const;
  void follow_view();
  void follow(log_id log, bool is_due);
  [[nodiscard]] std::vector<log_id> due_logs() const;
  task<> list_folders();
  task<> sweep_logs(std::vector<log_id> logs);
  task<> sweep_log(log_id log);
  task<store_result<record_number>> read_end_record(listed_object object);

  course_loop& loop_;
  bucket_client bucket_;
  owner_watch& watch_;
  keeper_host& host_;
  const std::uint64_t late_ns_;
  std::shared_ptr<const bucket_view> view_;
  std::map<log_id, folder> folders_; ///< These logs have a folder, or may get one.
  std::vector<log_id> kept_;         ///< The last listing has shown these kept folders.
  std::uint64_t ids_gone_ = 0;
  std::vector<folders_kept> kept_ranges_;
  std::uint64_t listing_due_ns_ = 0;
  std::uint64_t full_due_ns_ = 0;
  log_id last_begun_{};   ///< The next round continues behind it, so no log blocks the others.
  unsigned failures_ = 0; ///< So many logs have failed in this round.
};

} // namespace lance::cluster
