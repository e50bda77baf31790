// A pass compacts one log. The pass maps the keys from the clean end to the limit, and
// then rewrites the compacted files and the mapped segments, oldest first, one output at a time.
//
// The pass shares nothing with its log: it has a copy of what it needs, and opens the files itself.
// The pass never writes the list and deletes no input. So any thread may call step(), one at a
// time. While a pass lives, its inputs must stay in place: the log holds retention back, or its
// owner destroys the pass and ignores its last result.
#pragma once

#include <array>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "storage/compaction/compacted_list.hpp"
#include "storage/format/segment_outcomes.hpp"

namespace lance::storage {

struct pass_segment {
  segment_facts facts{};
  /// A segment that is not closed has no `.abt` file yet, so it comes with a copy of its outcomes,
  /// which may be empty. A closed one comes without. The pass compacts only closed segments.
  std::optional<segment_outcomes> unclosed{};
};

struct pass_input {
  std::string directory{};
  compacted_list list{}; ///< A log without a compacted part gives compacted_list::empty_at().
  /// The segments are all from the border on, because markers may lie behind the limit.
  std::vector<pass_segment> segments{};
  /// The pass takes the segments that end at or below the limit. They are committed, and below the
  /// stable end.
  batch_number limit{};
  record_number horizon{};
  record_number deleted_before{}; ///< A committed DeleteRecords has deleted the records below.

  std::uint64_t key_map_bytes = 64 * MiB; ///< A key takes 32 bytes, the free slots included.
  std::uint64_t file_bytes = 128 * MiB;   ///< An output takes another input only within this size.
  /// An output takes another input only within this span of append times. 0 means no limit. With
  /// retention by age, the span is a quarter of the age.
  std::uint64_t file_span_ns = 0;
  /// A batch that would grow beyond this size is compressed by zstd, whatever its codec was.
  std::uint64_t payload_bytes_max = max_payload_bytes;
  /// The seed is random, and new for each pass. Key hashes and file ids follow from it.
  std::array<std::uint64_t, 2> seed{};
};

struct pass_counts {
  std::uint64_t read_bytes = 0;
  std::uint64_t written_bytes = 0;
  std::uint64_t bytes_before = 0; ///< The inputs that the pass has finished had this size.
  std::uint64_t bytes_after = 0;
  std::uint64_t removed_records = 0;
  std::uint64_t keys = 0;
  bool key_map_full = false; ///< The pass ends before the limit, and the next one continues.
};

class compaction_pass {
 public:
  /// The constructor does not block, and takes no memory for keys. `files` outlives the pass.
  compaction_pass(disk& files, pass_input input);
  /// The destructor blocks: it deletes an output that no switch has named.
  ~compaction_pass();
  compaction_pass(const compaction_pass&) = delete;
  compaction_pass& operator=(const compaction_pass&) = delete;

  /// Blocks for one read or write of about `bytes`, or for the syncs of one output.
  ///
  /// A returned switch names a durable file. Before the next step the log applies the switch to its
  /// list and writes that, trims the segments below the border, and deletes the replaced files.
  ///
  /// An error ends the pass, and its earlier switches stay valid. The errors are io_failed (see
  /// no_space()), corrupt (see corrupted_input()), outcome_unknown for a transaction whose marker
  /// was lost, and those of the codecs.
  [[nodiscard]] result<std::optional<compaction_switch>> step(std::size_t bytes = 1 * MiB);

  /// Returns whether step() has returned the last switch. Every pass has at least one.
  [[nodiscard]] bool done() const noexcept;
  [[nodiscard]] const pass_counts& counts() const noexcept;
  /// Returns the first batch of the segment or file in which a step has failed with `corrupt`.
  [[nodiscard]] batch_number corrupted_input() const noexcept;

 private:
  class progress;
  std::unique_ptr<progress> progress_;
};

} // namespace lance::storage
