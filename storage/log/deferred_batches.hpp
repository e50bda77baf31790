// The batches of one log that the shard's write-ahead log (WAL) has and the segment lacks, and all
// that the log says to the WAL. Deferred batches follow each other, and follow what is flushed in
// the active segment.
//
// A deferred batch is never dropped while its log exists. Either a commit group flushes it in the
// segment, or, once the log is fenced, the file `deferred` takes it. Until then the log holds the
// WAL, so that a replay finds the batch.
//
// The object is part of a log, on its thread.
#pragma once

#include <cstdint>
#include <optional>

#include "storage/disk/cold_job.hpp"
#include "storage/log/commit_queue.hpp"
#include "storage/log/writer_host.hpp"
#include "storage/wal/write_ahead_log.hpp"

namespace lance::storage {

/// The log's writer decides which batches enter the WAL, and makes them count.
class deferral_host {
 public:
  /// Returns true if all batches of the queue may enter the WAL now.
  [[nodiscard]] virtual bool may_defer() const noexcept = 0;
  /// Returns true if the segment's file was deleted or moved, so that no further batch may count.
  [[nodiscard]] virtual bool has_lost_file() noexcept = 0;
  /// The group has entered a write of the WAL. Returns true if it counts only after a flush.
  [[nodiscard]] virtual bool enters_wal(const commit_group& group, std::uint64_t now_ns) = 0;
  /// That write has ended. If it was `done`, the group's batches are deferred ones now.
  virtual void left_wal_write(const commit_group& group, bool done) = 0;
  /// Adds the memory that these calls touch.
  virtual void list_wal_memory(runtime::working_set& into) const noexcept = 0;

 protected:
  ~deferral_host() = default;
};

class deferred_batches final : private wal_member {
 public:
  deferred_batches(const writer_context& shared, deferral_host& host, const commit_queue& queue)
      : shared_(shared), host_(host), queue_(queue), wal_(shared.environment.wal) {}
  ~deferred_batches();
  deferred_batches(const deferred_batches&) = delete;
  deferred_batches& operator=(const deferred_batches&) = delete;

  [[nodiscard]] bool empty() const noexcept { return batches_ == 0; }
  /// The deferred batches lie at [begin(), end()) of the active segment.
  [[nodiscard]] std::uint64_t begin() const noexcept { return begin_; }
  [[nodiscard]] std::uint64_t end() const noexcept { return end_; }
  /// Returns the bytes from `position` on that the WAL has in memory. It keeps batches for a while
  /// after their segment has them.
  [[nodiscard]] byte_view find(segment_id segment, std::uint64_t position) const noexcept;

  // -- into the WAL ------------------------------------------------------------------------------
  /// Returns true if a group of this length is small enough for the WAL.
  [[nodiscard]] bool has_room(std::uint64_t bytes) const noexcept;
  /// Returns write_ahead_log::accepts(). Only after has_room().
  [[nodiscard]] bool wal_accepts(std::uint64_t now_ns);
  /// The queue's batches wait for the next write of the WAL.
  void enlist();
  /// Lists what the log's next batch will touch, while the CPU's caches have these objects.
  void list_memory() noexcept;
  [[nodiscard]] bool is_enlisted() const noexcept { return enlisted_; }
  /// The first batches of the queue are in a write of the WAL. No commit group begins meanwhile.
  [[nodiscard]] bool is_being_logged() const noexcept { return logging_.has_value(); }

  // -- into the segment --------------------------------------------------------------------------
  /// The batches are to be written, even if no other batch needs a commit group.
  void urge() noexcept { urged_ = !empty(); }
  [[nodiscard]] bool is_due() const noexcept {
    return !empty() && (urged_ || leaving_ || turn_ == turn::had);
  }
  /// Returns true if a commit group may begin. Otherwise the host hears when it may.
  [[nodiscard]] bool take_turn();
  /// Calls `each(bytes)` with all deferred bytes, in order.
  template <class Each>
  void visit(Each each) const {
    visit(written_pieces_, pieces_.size(), each);
  }
  /// A commit group with a flush begins, which has all deferred batches.
  void group_began();
  /// That group has failed. The next group has its batches again.
  void group_failed() { end_turn(); }
  /// That group is flushed. Offers its deferred batches to `images`, and returns their number.
  std::uint64_t group_flushed(image_line& images);

  // -- the end -----------------------------------------------------------------------------------
  /// The log is fenced, and no write has its batches: moves them to the file `deferred`. After a
  /// failure the host calls this again.
  void keep_in_file(std::uint64_t now_ns);
  /// The log is deleted, and no write has its batches: gives them up.
  void discard();
  /// No batch enters the WAL from now on. Returns true when the log has no deferred batches, and
  /// no replay will use its records. Only then its files may be cut, moved or deleted.
  [[nodiscard]] bool leave();
  /// A write of the WAL, or a job, is under way for this log.
  [[nodiscard]] bool busy() const noexcept { return logging_ || voiding_ || job_.busy(); }
  /// Forgets where the WAL has batches that are flushed in the segment. Only when empty().
  void release_memory();

 private:
  /// One group lies in the WAL in one piece.
  struct piece {
    std::uint32_t file_begin = 0;
    std::uint32_t length = 0;
    std::uint64_t position = 0; ///< The piece begins at this position of the WAL.
  };
  enum class turn : std::uint8_t { none, awaited, had };

  // wal_member
  [[nodiscard]] std::uint64_t record_bytes() override;
  [[nodiscard]] bool append_records(std::uint64_t now_ns) override;
  void logged(bool done) override;
  void dismissed() override;
  void urged() override;
  void got_turn() override;
  void voided() override;

  template <class Each>
  void visit(std::size_t first, std::size_t end, Each each) const;
  [[nodiscard]] std::uint64_t overhead_bytes() const noexcept;
  [[nodiscard]] std::uint64_t uncovered_bytes() const noexcept;
  void add(const commit_group& group);
  void release(std::optional<wal_hold>& hold);
  void end_turn();

  writer_context shared_;
  deferral_host& host_;
  const commit_queue& queue_;
  write_ahead_log* wal_;

  segment_id segment_;
  ring<piece> pieces_;             // The pieces ascend, and written ones may have gaps.
  std::size_t written_pieces_ = 0; // The segment has so many of the first pieces.
  std::uint64_t begin_ = 0;
  std::uint64_t end_ = 0;
  std::uint64_t batches_ = 0;

  /// The commit group that is under way, or has failed, has these first deferred batches.
  struct {
    std::size_t pieces = 0;
    std::uint64_t batches = 0;
    std::uint64_t end = 0;
    std::optional<wal_hold> hold;
  } covered_;
  // The other deferred batches have this hold, at a write that names their segment.
  std::optional<wal_hold> hold_;

  bool enlisted_ = false;
  std::optional<commit_group> logging_;
  std::uint64_t logging_position_ = 0;
  bool urged_ = false;
  turn turn_ = turn::none;
  std::optional<std::uint64_t> newest_write_; // This write of the WAL has the log's last record.
  bool leaving_ = false;
  bool voiding_ = false;

  deferred_run kept_; // A fenced log serves its deferred batches from this copy.
  std::optional<std::uint64_t> tried_ns_;
  cold_job job_;
  result<> outcome_; // The job leaves its result here.
};

template <class Each>
void deferred_batches::visit(std::size_t first, std::size_t end, Each each) const {
  for (auto i = first; i < end; ++i) {
    if (i + 1 < end) { // The pieces lie far apart, and left the CPU's caches long ago.
      const auto& next = pieces_[i + 1];
      const auto begins = wal_->buffers().bytes(next.position, next.position + next.length);
      runtime::prefetch(begins.data(), std::min<std::size_t>(begins.size(), block_bytes / 2));
    }
    const auto stop = pieces_[i].position + pieces_[i].length;
    for (auto at = pieces_[i].position; at < stop;) {
      const byte_view some = wal_->buffers().bytes(at, stop);
      each(some);
      at += some.size();
    }
  }
}

} // namespace lance::storage
