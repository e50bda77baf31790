// One segment as readers see it: its facts, its file and its index. The active one grows; a closed
// one is opened when it is read and let go when others are read more.
//
// Owned by its log, and held by reads under way, on the storage actor's thread.
#pragma once

#include <cstdint>
#include <memory>
#include <string>

#include "storage/disk/file.hpp"
#include "storage/format/index.hpp"
#include "storage/format/sealed_run.hpp"
#include "storage/format/segment_facts.hpp"
#include "storage/format/segment_outcomes.hpp"
#include "storage/segments/batch_marks.hpp"
#include "storage/segments/paged_index.hpp"
#include "storage/segments/time_summary.hpp"

namespace lance::storage {

/// When this process found a segment to have its first and its last batch, by elapsed time: for the
/// age of batches whose own times say nothing.
struct seen_segment {
  std::uint64_t first_ns = 0;
  std::uint64_t last_ns = 0;
  std::uint64_t batches = 0;

  void look(std::uint64_t batches_now, std::uint64_t elapsed_ns) noexcept {
    if (batches == 0)
      first_ns = elapsed_ns;
    if (batches != batches_now)
      last_ns = elapsed_ns;
    batches = batches_now;
  }
};

/// A lookup returns the number and the index entry of a batch.
struct located_batch {
  batch_number number;
  index_entry entry;
};

class segment {
 public:
  /// The active segment: file and index are there from the start.
  segment(const segment_facts& facts, std::unique_ptr<file> data,
          std::unique_ptr<active_index> index);
  /// A closed one, opened later.
  explicit segment(const segment_facts& facts) : facts_(facts) {}
  /// A compacted file has the format of a closed segment, under another name.
  segment(const segment_facts& facts, std::string compacted_path)
      : facts_(facts), compacted_path_(std::move(compacted_path)) {}
  /// A piece of the remote part is open from the start. Its `index` outlives the segment.
  segment(const segment_facts& facts, std::unique_ptr<file> data, const index_view& index)
      : facts_(facts), data_(std::move(data)), index_(&index) {}

  [[nodiscard]] const segment_facts& facts() const noexcept { return facts_; }
  [[nodiscard]] bool is_open() const noexcept { return data_ != nullptr && index_ != nullptr; }
  /// Blocks. Opens file and index of a closed segment. Errors: io_failed, bad_format.
  [[nodiscard]] result<> open(disk& door, const std::string& directory, bool direct);
  /// A closed segment's index was written anew: goes on with that, if it is open. Errors as open().
  [[nodiscard]] result<> reload_index(disk& door, const std::string& directory);
  /// Closes what open() opened. Only when no read holds the segment.
  void release() noexcept;

  [[nodiscard]] file& data() noexcept { return *data_; }
  [[nodiscard]] const index_view& index() const noexcept { return *index_; }
  /// The device could not give some of the index that was looked at: entries may be zeros.
  [[nodiscard]] bool index_failed() const noexcept {
    return paged_ ? paged_->failed() : mapped_ && mapped_->failed();
  }
  /// Before a lookup in the active segment: entries that could not be read are tried again.
  void retry_index() noexcept {
    if (paged_)
      paged_->retry();
  }

  // -- the active segment's, called by its log -------------------------------------------------
  /// A batch became durable: it counts from now on.
  void add(const sealed_batch& batch);
  [[nodiscard]] active_index* growing() noexcept { return growing_.get(); }
  /// The index file has the first `written` entries. Frees their memory as active_index::drop()
  /// does; index() reads them from the file then. `door` outlives the segment.
  void drop_index(disk& door, const std::string& directory, std::size_t written, bool keep_recent);
  /// Returns all entries for the close job, which must not share index() with readers on another
  /// thread. The segment gets no more batches.
  [[nodiscard]] paged_index index_for_closing(disk& door, const std::string& directory) const;
  /// After the close job: from now on the index is the mapped file. Returns the growing one.
  std::unique_ptr<active_index> become_closed(std::unique_ptr<mapping> index);

  batch_marks verified;  ///< the reader's: large batches whose payload has been verified
  seen_segment seen;     ///< retention's
  time_summary times;    ///< for lookups by the times of records
  bool replaced = false; ///< The compacted file has left its log, and only readers hold it.

  /// A growing segment has outcomes from its first transactional batch on. A closed one has them
  /// from when a reader needs them until it is released.
  std::unique_ptr<segment_outcomes> outcomes;
  batch_number outcomes_end; ///< The outcomes include the later segments below this batch.
  /// Returns the outcomes, which are empty if the segment had none.
  segment_outcomes& make_outcomes();
  void forget_outcomes() noexcept;

 private:
  [[nodiscard]] std::string closed_path(const std::string& directory) const;
  [[nodiscard]] result<std::unique_ptr<mapping>> map_index(disk& door,
                                                           const std::string& directory) const;
  void use_mapping(std::unique_ptr<mapping> index);

  segment_facts facts_;
  std::unique_ptr<file> data_;
  std::unique_ptr<active_index> growing_;
  std::unique_ptr<paged_index> paged_; // once growing_ has dropped entries
  std::unique_ptr<mapping> mapped_;
  encoded_index closed_;
  const index_view* index_ = nullptr;
  std::string compacted_path_;
};

} // namespace lance::storage
