// A segment's outcomes say for each of its transactional batches how its transaction has ended.
//
// Outcomes follow from one segment's headers alone, so they do not depend on where a replica's log
// begins, and a lost file is rebuilt from one segment. A transaction that is open at the segment's
// end gets its outcome from a later segment, by continue_with().
//
// The class is pure, and has one owner. storage/format.md has the layout of its file.
#pragma once

#include <cstdint>
#include <map>
#include <vector>

#include "runtime/bytes.hpp"
#include "runtime/result.hpp"
#include "storage/format/batch_header.hpp"

namespace lance::storage {

enum class batch_outcome : std::uint8_t {
  committed, ///< Markers and batches outside of transactions count as committed, too.
  aborted,
  open,
  unknown, ///< A header that may have told the outcome is corrupted or missing.
};

/// A file of outcomes is valid for these leading batches of a segment.
struct outcomes_extent {
  log_id log{};
  batch_number first{};
  std::uint64_t batches = 0;
  std::uint64_t last_elapsed_ns = 0; ///< The last of the batches has this time in its sort key.
  static constexpr void layout(auto& self, auto& io) {
    io.all(self.log, self.first, self.batches, self.last_elapsed_ns);
  }
  friend bool operator==(const outcomes_extent&, const outcomes_extent&) = default;
};

class segment_outcomes {
 public:
  /// The segment begins with the batch `first`.
  explicit segment_outcomes(batch_number first) noexcept : first_(first) {}

  /// Takes the segment's headers in their order. A transactional header without a producer stands
  /// for one that is corrupted.
  void appended(const batch_header& header);
  /// Ends the open transactions that end in `later`. The caller passes the later segments in their
  /// order, and may pass the last one again when that has grown.
  void continue_with(const segment_outcomes& later);
  /// Notes that batches are missing at this point, among which there may have been markers.
  void markers_lost() noexcept;

  [[nodiscard]] batch_outcome outcome_of(batch_number batch) const noexcept;

  /// Returns the content of the file. The caller has not used continue_with().
  [[nodiscard]] std::vector<std::byte> encode(const outcomes_extent& extent) const;
  /// Reads a file, and sets `extent`. The error is bad_format.
  [[nodiscard]] static result<segment_outcomes> decode(byte_view bytes, outcomes_extent& extent);

 private:
  struct transaction {
    std::uint32_t number = 0;
    bool doubted = false;                 // A lost marker may have been its own.
    std::vector<std::uint32_t> batches{}; // The batches count from the segment's first one.
    static void layout(auto& self, auto& io) { io.all(self.number, self.doubted, self.batches); }
  };
  struct transaction_end {
    std::uint32_t number = 0;
    bool commit = false;
    bool doubted = false; // The segment has lost a marker before this end.
    static void layout(auto& self, auto& io) { io.all(self.number, self.commit, self.doubted); }
  };

  void set(std::uint32_t batch, batch_outcome outcome);
  void close(const transaction& which, std::uint32_t number, bool commit);

  batch_number first_;
  bool lost_marker_ = false;
  std::vector<std::uint64_t> bits_;                     // Each batch has two bits.
  std::map<std::uint64_t, transaction> open_;           // The key is the producer.
  std::map<std::uint64_t, transaction_end> first_ends_; // Earlier segments need only these ends.
};

} // namespace lance::storage
