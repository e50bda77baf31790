// Space for a log's batches, ahead of them. Two things are kept apart:
//
//   promised    how far the appender may go without asking. Costs nothing, so a log that has no
//               batches yet, or is quiescent, takes the next ones at once.
//   allocated   what the file system has given. It runs ahead of a log that gets batches, in steps
//               that grow with what the log got lately, so that commit groups seldom wait
//               for it. Only what was accepted is always allocated, whatever it takes.
//
// Where the promise ends at what is allocated: while space is held, and after a full disk.
//
// Part of a log, on its thread; allocates on the helper's.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "storage/disk/cold_job.hpp"
#include "storage/log/writer_host.hpp"
#include "storage/segments/segment.hpp"
#include "storage/segments/spare_shelf.hpp"

namespace lance::storage {

/// Where the appender is, as far as its runs were submitted.
struct space_needs {
  std::uint64_t end = 0;      ///< of the accepted batches in the active segment; 0 without one
  std::uint64_t next_end = 0; ///< of those in the segment behind it; 0: there are none
  bool waiting = false;       ///< some of them are not written yet
  bool appending = false;     ///< the newest batch is in the active segment
  bool spare_is_free = true;  ///< no file is on its way from the spare's name to that of a segment
  bool closing = false;       ///< nothing follows what was accepted
};

/// A file that is ready to be a segment.
struct spare_segment {
  std::unique_ptr<file> data;
  std::uint64_t allocated = 0;
  std::uint64_t written = 0; ///< leading bytes whose blocks are written
  bool recycled = false;     ///< it is marked (recycled.hpp)
};

class log_space {
 public:
  /// `placed`: the log has a directory, and its name is durable.
  log_space(const writer_context& shared, bool placed);

  // -- the active segment ------------------------------------------------------------------------
  void enter(std::shared_ptr<segment> active, std::uint64_t allocated, bool recycled);
  void leave();
  [[nodiscard]] std::uint64_t allocated() const noexcept { return allocated_; }
  [[nodiscard]] bool has_spare() const noexcept { return spare_.data != nullptr; }
  /// Only when has_spare().
  [[nodiscard]] spare_segment take_spare();

  // -- keeping space -----------------------------------------------------------------------------
  /// So many bytes were accepted: the log is awake from now on.
  void accepted(std::uint64_t bytes, std::uint64_t now_ns) noexcept;
  /// While a new replica copies its backlog, the batches do not count for zeros_ahead().
  void set_backlog(bool in_backlog) noexcept { in_backlog_ = in_backlog; }
  /// Starts the next allocation that is due, if none is under way.
  void keep(const space_needs& needs);
  /// The appender copies a batch of `bytes`, into the active segment or the one behind it, however
  /// long or short that gets.
  void want(const space_needs& needs, std::uint64_t bytes, bool in_active);

  /// File positions up to which batches may be appended: the promise.
  [[nodiscard]] std::uint64_t limit() const noexcept;
  [[nodiscard]] std::uint64_t next_limit() const noexcept;
  /// None is to be had beyond what is allocated, and that may be too little for a batch.
  [[nodiscard]] bool lacks_space(const space_needs& needs) const noexcept;
  /// The same, and accepted batches wait for it.
  [[nodiscard]] bool stalls(const space_needs& needs) const noexcept;
  /// The disk was full when space was last wanted: it is tried again with every keep().
  [[nodiscard]] bool is_short() const noexcept { return short_; }

  // -- quiescence --------------------------------------------------------------------------------
  [[nodiscard]] bool awake() const noexcept { return awake_; }
  /// Something is allocated that no accepted batch needs.
  [[nodiscard]] bool has_surplus(std::uint64_t end) const noexcept;
  /// Gives that back; then `then`. Nothing is accepted and not written yet, and no allocation is
  /// under way. The promise stays.
  void give_back(std::uint64_t end, std::function<void()> then);
  /// Counts a commit group towards the average length of the last eight or so.
  void note_group(std::uint64_t bytes) noexcept {
    group_bytes_ = group_bytes_ - group_bytes_ / 8 + bytes / 8;
  }
  /// Bytes worth zeroing ahead of a log that got as much as this one.
  [[nodiscard]] std::uint64_t zeros_ahead() const noexcept;

  [[nodiscard]] bool busy() const noexcept { return job_.busy(); }
  [[nodiscard]] spare_shelf& shelf() noexcept { return shelf_; }

 private:
  [[nodiscard]] bool held() const noexcept { return shared_.policy.space_held; }
  /// Returns the length that the segments of a copied log usually reach, and else the longest one.
  [[nodiscard]] std::uint64_t usual_length() const noexcept;
  /// Returns how much of the active segment is to be allocated for `more` bytes behind `end`.
  [[nodiscard]] std::uint64_t allocation_for(std::uint64_t end, std::uint64_t more) const noexcept;
  [[nodiscard]] std::uint64_t step() const noexcept;
  [[nodiscard]] std::uint64_t ahead() const noexcept;
  /// Accepted batches need space in the active segment, or the segment behind it.
  [[nodiscard]] bool active_lacks(const space_needs& needs) const noexcept;
  [[nodiscard]] bool next_lacks(const space_needs& needs) const noexcept;
  /// A log that gets batches had better have more soon. `more` is ahead().
  [[nodiscard]] bool wants_longer(const space_needs& needs, std::uint64_t more) const noexcept;
  [[nodiscard]] bool wants_spare(const space_needs& needs, std::uint64_t more) const noexcept;
  void promise(std::uint64_t end) noexcept;
  void extend(std::uint64_t bytes, bool generous);
  void prepare(std::uint64_t bytes, bool awaited, bool generous);
  void ended(const result<>& outcome, bool generous);
  void remove_kept();
  [[nodiscard]] std::vector<std::string> take_kept();

  writer_context shared_;
  bool placed_;
  std::shared_ptr<segment> active_;
  std::uint64_t promised_ = 0;  // of the active segment
  std::uint64_t allocated_ = 0; // likewise
  std::uint64_t longest_ = 0;   // length up to which the segment is given space
  bool recycled_ = false;
  spare_segment spare_;
  spare_shelf shelf_;
  std::uint64_t promise_bytes_; // that the appender may be ahead
  // The log got accepted_ bytes in the current window of 10 s or in the previous one, whichever is
  // more.
  std::uint64_t accepted_ = 0;
  std::uint64_t window_bytes_ = 0;
  std::uint64_t window_ns_ = 0;
  std::uint64_t since_backlog_ = 0; // The log got these bytes after the last batch of a backlog.
  std::uint64_t group_bytes_ = 0;
  bool in_backlog_ = false;
  bool awake_ = false;
  bool short_ = false;
  bool awaited_ = false;   // by accepted batches: the allocation under way
  bool told_lack_ = false; // of space, while it is held
  cold_job job_;
  result<> outcome_;       // of the job
  spare_segment prepared_; // by the job
};

} // namespace lance::storage
