// The list holds the segments of a log in ascending order. It finds batches in them, opens their
// files within the bound of open segments, and replaces a range of them in one step.
//
// The list is a part of a log, on its thread.
#pragma once

#include <memory>
#include <span>
#include <string>
#include <vector>

#include "storage/segments/damage.hpp"
#include "storage/segments/log_policy.hpp"
#include "storage/segments/open_segments.hpp"
#include "storage/segments/segment.hpp"

namespace lance::storage {

class segment_list {
 public:
  using pointer = std::shared_ptr<segment>;

  /// `environment`, `damage` and `kept_open` outlive the list.
  segment_list(const log_environment& environment, const log_policy& policy, damage_list& damage,
               open_segments& kept_open, std::vector<pointer> segments);

  [[nodiscard]] bool empty() const noexcept { return segments_.empty(); }
  [[nodiscard]] std::size_t size() const noexcept { return segments_.size(); }
  [[nodiscard]] auto begin() const noexcept { return segments_.begin(); }
  [[nodiscard]] auto end() const noexcept { return segments_.end(); }
  [[nodiscard]] const pointer& operator[](std::size_t at) const noexcept { return segments_[at]; }
  [[nodiscard]] const pointer& front() const noexcept { return segments_.front(); }
  [[nodiscard]] const pointer& back() const noexcept { return segments_.back(); }
  [[nodiscard]] std::uint64_t file_bytes() const noexcept;
  /// Returns the closed segment with this name, or null.
  [[nodiscard]] segment* find_closed(segment_id id) const noexcept;

  void push_back(pointer fresh) { segments_.push_back(std::move(fresh)); }
  /// Puts `others` in the place of the segments [from, to), and returns those. A returned segment
  /// that is open stays open while a reader holds it.
  std::vector<pointer> replace(std::size_t from, std::size_t to, std::span<const pointer> others);

  /// Opens the files of a listed segment. The errors are log_opening (descriptors have run out, and
  /// the reader retries), loading, corrupt (the index is in doubt) and io_failed.
  [[nodiscard]] result<> open(const pointer& wanted);
  [[nodiscard]] open_segments& kept_open() noexcept { return kept_open_; }

  // The lookups fail as open() does, or with offset_out_of_range.
  /// Returns the open segment that has the batch.
  [[nodiscard]] result<pointer> segment_of(batch_number number);
  [[nodiscard]] result<located_batch> find_number(batch_number number);
  [[nodiscard]] result<located_batch> find_offset(byte_offset offset);
  /// Does the same for the first visible offset, and remembers the batch until forget_start().
  [[nodiscard]] result<located_batch> find_start(byte_offset offset);
  void forget_start() noexcept { first_ = {}; }
  [[nodiscard]] result<located_batch> find_record(record_number record);
  /// Returns the first batch that ends behind the place, in a list of compacted files.
  [[nodiscard]] result<located_batch> first_from(byte_offset offset);
  [[nodiscard]] result<located_batch> first_from(record_number record);
  /// Returns the first batch that was appended at or after the wall time.
  [[nodiscard]] result<located_batch> find_time(std::uint64_t time_ns, const moment& now);

  /// Adds the memory that a batch touches.
  void list_memory(runtime::working_set& into) const noexcept {
    into.add(&segments_);
    into.add(segments_.data());
  }

 private:
  template <class Place>
  result<located_batch> first_from(Place place, Place segment_facts::*file_end);

  /// Returns true if `recent_` is still an entry in the memory of the active segment.
  [[nodiscard]] bool has_recent() const noexcept;
  result<located_batch> remember(const pointer& in, result<located_batch> found);

  std::vector<pointer> segments_;
  /// A fetch looks its first batch up several times, and consumers without lag want the same one.
  located_batch recent_{};
  open_segments& kept_open_;
  const log_environment& environment_;
  damage_list& damage_;
  std::string directory_;
  bool direct_;
  located_batch first_{};
};

} // namespace lance::storage
