// Closes the segments that a log has left, one after the other, beside its thread. What is known of
// idempotent producers is written first: retention may delete a closed segment, and the headers in
// it with it.
//
// Part of a log, on its thread.
#pragma once

#include <cstdint>
#include <memory>
#include <vector>

#include "storage/disk/cold_job.hpp"
#include "storage/disk/ring.hpp"
#include "storage/format/producer_table.hpp"
#include "storage/log/writer_host.hpp"
#include "storage/segments/open_segments.hpp"

namespace lance::storage {

class segment_closer {
 public:
  /// `known`: of the producers of the log so far; `owed`: content of the file `producers` for which
  /// opening had no room; `saved`: a file has all of the table.
  segment_closer(const writer_context& shared, open_segments& kept_open, producer_table known,
                 std::vector<std::byte> owed, bool saved);

  // -- segments ----------------------------------------------------------------------------------
  /// Every batch of it is flushed, and none behind it counts yet.
  void push(std::shared_ptr<segment> which, std::size_t indexed);
  /// Closes the next one, if none is being closed. After a failure only with `again`.
  void go_on(bool again = false);
  [[nodiscard]] bool empty() const noexcept { return waiting_.empty(); }
  /// Since the last call.
  [[nodiscard]] std::uint64_t take_closed() noexcept { return std::exchange(closed_, 0); }
  /// The memory of an index, from a closed segment if there is one.
  [[nodiscard]] std::unique_ptr<active_index> take_index();
  void release_memory() noexcept { index_memory_.reset(); }
  /// The log ends: what finds no room now, or waits too long, is closed by the next start.
  void end() noexcept { ending_ = true; }
  /// That has happened.
  [[nodiscard]] bool gave_up() const noexcept { return gave_up_; }

  // -- producers ---------------------------------------------------------------------------------
  /// A batch counts as durable.
  void appended(const batch_header& header);
  [[nodiscard]] const producer_table& producers() const noexcept { return producers_; }
  /// See producer_table::forget_silent().
  void forget_silent_producers(std::uint64_t steady_ns, std::size_t& rows_left,
                               std::uint64_t expiration_ns) {
    if (producers_.forget_silent(steady_ns, rows_left, expiration_ns))
      saved_ = false; // else the next start would load them again
  }
  void settle(batch_number committed_next) { producers_.settle(committed_next); }
  /// What opening could not write is not written yet: no segment may be deleted.
  [[nodiscard]] bool owes_producers() const noexcept { return !owed_.empty(); }
  void write_owed();
  /// Before the log ends at `end` without closing its last segment: the next start need not read
  /// that for them, nor for the outcomes of its transactions. False: it is being written. Best
  /// effort.
  [[nodiscard]] bool save_producers(batch_number end, const segment& active);

  [[nodiscard]] bool busy() const noexcept { return job_.busy() || producers_job_.busy(); }

 private:
  struct closing_segment {
    std::shared_ptr<segment> which;
    std::size_t indexed = 0;         // entries already in its index file
    producer_table producers;        // a copy costs nothing: the helper makes bytes of it
    std::uint64_t stamped = 0;       // batches of producers until then
    std::vector<std::byte> outcomes; // A segment without transactions gets no such file.
  };
  void ended();

  writer_context shared_;
  open_segments& kept_open_;
  ring<closing_segment> waiting_;
  cold_job job_;
  result<std::unique_ptr<mapping>> outcome_;
  bool skipped_ = false; // The job got its turn too late, and has no outcome.
  std::uint64_t closed_ = 0;
  std::unique_ptr<active_index> index_memory_; // of a closed segment, used again
  bool failed_ = false;
  bool ending_ = false;
  bool gave_up_ = false;
  producer_table producers_; // of the batches that count as durable
  std::vector<std::byte> owed_;
  bool saved_;
  std::uint64_t stamped_ = 0; // batches of producers since opening
  cold_job producers_job_;
  result<> producers_outcome_;
};

} // namespace lance::storage
