// How far a reader is in one partition: takes the server's answers, gives their records, and tells
// what retention took in between. It knows no network: that is shared_reader's.
//
// One thread at a time. The bytes of an answer live until their records are used up.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "client/consumer/skipped_range.hpp"
#include "client/net/failure.hpp"
#include "client/records/record_walker.hpp"
#include "client/records/tombstone_watch.hpp"

namespace lance::client {

class partition_cursor {
 public:
  enum class progress : std::uint8_t { records, nothing };

  partition_cursor(framing form, skipped_callback skipped)
      : walker_(form), skipped_(std::move(skipped)) {}

  /// Moves to another place. `next`: the number of the record at that place, where it is known.
  /// `as_found`: it begins with whatever the log has then, so that nothing before it is missed.
  void start_at(const std::string& topic, std::uint32_t partition, byte_offset from,
                record_number from_record = {}, std::optional<record_number> next = {},
                bool as_found = false);
  /// As consumer::miss_nothing().
  void miss_nothing(std::optional<record_number> next) noexcept;
  /// Notes that the application has read the records before the position earlier.
  void resume() noexcept { resumes_ = true; }
  /// Whether the log ends here is known without an answer: servers give none where nothing is new.
  void assume_end(bool here) noexcept { at_end_ = here; }
  /// Records before `found` are gone, though the reader asked for those from `wanted` on.
  void miss(byte_offset at, record_number wanted, record_number found);

  // Answers; records() has said before that there are no more. Errors: bad_frame (it cannot be an
  // answer to what was asked), offset_out_of_range (the position is beyond an end that does not
  // move).
  [[nodiscard]] outcome<progress> take(const wire::batches_view& batches);
  [[nodiscard]] outcome<progress> take_stream(byte_view payload);
  [[nodiscard]] outcome<progress> beyond(byte_offset end);

  /// Adds the next records, until there are `most`, or those of a compressed batch end. Ends the
  /// views into earlier ones. None: the answer is used up. Errors: bad_format (a stream that is not
  /// made of records), corrupt (a damaged record batch).
  [[nodiscard]] outcome<> records(std::size_t most, std::vector<record>& to);

  /// The failure for what cannot be an answer.
  [[nodiscard]] static tl::unexpected<failure> no_answer();

  /// The offset of the next record.
  [[nodiscard]] byte_offset position() const noexcept { return walker_.position(); }
  /// Where the next answer is to begin.
  [[nodiscard]] byte_offset fed() const noexcept { return walker_.fed(); }
  /// The last answer reached the end, and its records are used up.
  [[nodiscard]] bool at_end(bool plain = false) const noexcept {
    return at_end_ && (plain || walker_.position() >= walker_.fed());
  }
  /// Returns the record number at position(), if all records of the last answer are used up.
  [[nodiscard]] std::optional<record_number> drained_at() const noexcept {
    return walker_.position() >= walker_.fed() ? next_record_ : std::nullopt;
  }
  [[nodiscard]] bool met_record_batches() const noexcept { return walker_.met_record_batches(); }
  [[nodiscard]] bool reached_end() const noexcept { return at_end_; }
  /// The server's end stands before our position: it may be behind, or we are wrong.
  [[nodiscard]] bool stuck() const noexcept { return stuck_.has_value(); }
  [[nodiscard]] std::uint64_t skipped_bytes() const noexcept { return skipped_bytes_; }

 private:
  void take_bounds(const wire::compaction_bounds& bounds, const wire::batch_entry& first);
  void pass_over(byte_offset from, byte_offset to, std::optional<record_number> first);

  record_walker walker_;
  skipped_callback skipped_;
  std::string topic_;
  std::uint32_t partition_ = 0;
  std::optional<record_number> next_record_; ///< the number of the one at fed()
  bool as_found_ = false;
  bool resumes_ = false;
  tombstone_watch tombstones_;
  std::uint64_t skipped_bytes_ = 0;
  bool at_end_ = false;
  std::optional<byte_offset> stuck_; ///< the end, told to be before our position
  unsigned stuck_times_ = 0;
};

} // namespace lance::client
