// Owns the log start offset of one replica. It advances in two ways, which actors/design.md
// describes under "The log start offset":
//
// - By whole segments. The leader proposes a batch, `__meta` commits it, and each replica then
//   deletes its files below that batch.
// - To an exact record, by a control batch in the log itself. Readers see it at its commit, and the
//   segments follow in the first way.
//
// The class is plain, and stores nothing.
#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>
#include <string_view>

#include "runtime/types.hpp"

namespace lance::actors {

enum class start_reason : std::uint8_t {
  retention,
  snapshot, ///< An internal log has a snapshot after these batches.
  delete_records,
  end_of_tiering,
  mirror_source, ///< The source cluster has deleted the records.
  lost_log,      ///< All replicas were lost, and the log continues after their records.
};
[[nodiscard]] std::string_view name_of(start_reason reason) noexcept;

class log_start {
 public:
  // -- whole segments
  /// `end` is the end of this replica's batches. A proposal of retention replaces the previous one,
  /// so that none outlives the settings, the offsets or the full disk that have caused it.
  void propose(batch_number start, start_reason reason, batch_number end);
  void withdraw_retention() noexcept { by_retention_ = {}; }
  [[nodiscard]] batch_number proposed() const noexcept {
    return std::max(by_retention_, irrevocable_);
  }
  /// Returns whether the start has advanced. Commits may be repeated, and arrive late.
  bool commit(batch_number start) noexcept;
  /// The files below this batch are deleted as soon as possible.
  [[nodiscard]] batch_number committed() const noexcept { return committed_; }

  // -- an exact record
  /// The leader has appended a control batch that deletes the records below `before`. Only a
  /// mirror's source may be beyond the high watermark.
  void begin_deletion(record_number before, start_reason reason, record_number high_watermark);
  /// The batch was refused, or the leadership has ended.
  void abandon_deletion() noexcept { deleting_ = {}; }
  /// A log has at most one uncommitted deletion: see storage::deleted_records::kept.
  [[nodiscard]] bool is_deleting() const noexcept { return deleting_ > deleted_; }

  // -- what readers see
  /// `deleted` is the offset of the last committed control batch that deletes.
  [[nodiscard]] bool is_at(record_number offset, record_number deleted) const noexcept {
    return offset == offset_ && deleted == deleted_;
  }
  /// Takes the changed offsets. Returns the reason of an advance that this replica has asked for.
  std::optional<start_reason> observe(record_number offset, record_number deleted) noexcept;
  /// The replica begins a log whose records were all lost.
  void begin_lost() noexcept { segments_reason_ = start_reason::lost_log; }

 private:
  batch_number by_retention_;
  batch_number irrevocable_;
  batch_number committed_;
  record_number deleting_;
  record_number deleted_;
  record_number offset_;
  start_reason deletion_reason_ = start_reason::delete_records;
  std::optional<start_reason> segments_reason_;
};

} // namespace lance::actors
