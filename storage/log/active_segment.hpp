// The segment that takes a log's batches: how far it is written and flushed, the name of its file,
// its index, and the zeros ahead of its end.
//
// Part of a log, on its thread; names and opens files on the helper's.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>

#include "storage/disk/cold_job.hpp"
#include "storage/disk/path_checks.hpp"
#include "storage/log/index_writer.hpp"
#include "storage/log/writer_host.hpp"
#include "storage/log/zero_writer.hpp"
#include "storage/segments/segment.hpp"

namespace lance::storage {

class active_segment {
 public:
  /// `zeroed` is called after each write of zeros.
  active_segment(const writer_context& shared, std::function<void()> zeroed);

  // -- beginning and ending ----------------------------------------------------------------------
  /// One that opening has found; `indexed` entries are in its index file.
  void resume(std::shared_ptr<segment> which, std::size_t indexed);
  /// A new one in the file of the spare, of which `zeroed` leading bytes are written. The file gets
  /// its name meanwhile.
  void begin(std::shared_ptr<segment> which, std::uint64_t zeroed);
  /// It ends here. Only when may_end().
  struct ended {
    std::shared_ptr<segment> which;
    std::size_t indexed = 0;
  };
  [[nodiscard]] ended end();
  [[nodiscard]] bool may_end() const noexcept { return !index_.busy() && !job_.busy(); }
  /// Nothing is written for a while: only the segment's own file stays open.
  void rest();

  [[nodiscard]] const std::shared_ptr<segment>& get() const noexcept { return segment_; }
  [[nodiscard]] bool exists() const noexcept { return segment_ != nullptr; }
  [[nodiscard]] bool is(segment_id id) const noexcept {
    return segment_ != nullptr && segment_->facts().id == id;
  }

  // -- writing -----------------------------------------------------------------------------------
  /// Before a group is written: its index file is open, or is being opened.
  void prepare();
  /// A group of so many batches was written, up to `end`.
  void written(std::uint64_t end, std::uint64_t batches) noexcept;
  void flushed() noexcept { flushed_batches_ = written_batches_; }
  [[nodiscard]] std::uint64_t written_end() const noexcept { return written_end_; }
  [[nodiscard]] std::uint64_t flushed_batches() const noexcept { return flushed_batches_; }
  [[nodiscard]] bool is_flushed() const noexcept { return flushed_batches_ == written_batches_; }

  // -- its name ----------------------------------------------------------------------------------
  /// Its file still has the name of the spare, or its own is not durable yet.
  [[nodiscard]] bool is_unnamed() const noexcept { return unnamed_; }
  /// No batch may count: the power could take the file's name.
  [[nodiscard]] bool waits_for_names() const noexcept { return unnamed_ || names_pending_; }
  /// That failed for want of space or descriptors, and is tried again with retry().
  [[nodiscard]] bool has_failed() const noexcept { return failed_; }
  void retry();
  /// Precedes each group, and now and then begins a check for is_lost().
  void check_path(std::uint64_t now_ns);
  /// Returns true if a check has found that the file or its directory was deleted or moved.
  [[nodiscard]] bool is_lost() const noexcept { return checked_ != nullptr && checked_->lost; }

  // -- index and zeros ---------------------------------------------------------------------------
  /// Entries of flushed batches are not in the index file yet.
  [[nodiscard]] bool index_lags() const noexcept { return index_.lags(flushed_batches_); }
  [[nodiscard]] std::uint64_t unindexed_batches() const noexcept;
  void write_index();
  /// Zeros up to `ahead` bytes behind the end, in what is allocated. Begins when half of them are
  /// used up, or when `going_on`. 0: nothing is to be zeroed.
  [[nodiscard]] std::uint64_t zeros_wanted(std::uint64_t ahead, std::uint64_t allocated,
                                           bool going_on) const noexcept;
  void write_zeros(std::uint64_t up_to) { zero_.write(up_to); }
  /// A write that ends there would meet zeros under way.
  [[nodiscard]] bool zeros_block(std::uint64_t write_end) const noexcept {
    return zero_.blocks(write_end);
  }
  [[nodiscard]] bool writes_zeros() const noexcept { return zero_.busy(); }

  [[nodiscard]] bool busy() const noexcept { return index_.busy() || zero_.busy() || job_.busy(); }
  /// Its name is under way.
  [[nodiscard]] bool is_being_named() const noexcept { return job_.busy(); }

 private:
  void start_job();
  void job_ended();
  /// Frees the memory of entries that the index file has.
  void drop_index(bool keep_recent);

  writer_context shared_;
  std::shared_ptr<segment> segment_;
  std::uint64_t written_end_ = 0;     // file position
  std::uint64_t written_batches_ = 0; // from its first
  std::uint64_t flushed_batches_ = 0;
  bool unnamed_ = false;
  bool names_pending_ = false; // what an earlier process changed in the directory may be undone
  bool prepared_ = false;
  bool failed_ = false;
  std::uint64_t used_ns_ = 0;
  std::uint64_t checked_ns_ = 0;
  std::shared_ptr<checked_file> checked_; // It is kept while the log gets batches.
  index_writer index_;
  zero_writer zero_;
  cold_job job_;
  result<std::unique_ptr<file>> outcome_; // of the job
};

} // namespace lance::storage
