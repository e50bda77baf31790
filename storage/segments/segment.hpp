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
#include "storage/segments/mapped_index.hpp"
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
  /// A piece of the remote part gets its file by set_data(). Its `index` outlives the segment.
  segment(const segment_facts& facts, const index_view& index) : facts_(facts), index_(&index) {}
  void set_data(std::unique_ptr<file> data) { data_ = std::move(data); }

  [[nodiscard]] const segment_facts& facts() const noexcept { return facts_; }
  [[nodiscard]] bool is_open() const noexcept { return data_ != nullptr && index_ != nullptr; }
  [[nodiscard]] bool is_opening() const noexcept { return opening_.has_begun(); }
  /// Precedes each lookup, and opens file and index of a closed segment. Without `loads` the call
  /// and the lookups block. Errors: loading, io_failed, bad_format.
  [[nodiscard]] result<> open(disk& door, const std::string& directory, bool direct,
                              background_loads* loads = nullptr);
  /// The next open() does not repeat the error of the previous one.
  void forget_failure() noexcept { opening_.reset(); }
  /// A closed segment's index was rewritten, and the next open() takes the new file.
  void replace_index() noexcept;
  /// Closes what open() opened. Only when no read holds the segment.
  void release() noexcept;

  [[nodiscard]] file& data() noexcept { return *data_; }
  [[nodiscard]] std::shared_ptr<const file> shared_data() const noexcept { return data_; }
  [[nodiscard]] const index_view& index() const noexcept { return *index_; }

  // -- the active segment's, called by its log -------------------------------------------------
  /// A batch became durable: it counts from now on.
  void add(const sealed_batch& batch);
  [[nodiscard]] active_index* growing() noexcept { return growing_.get(); }
  /// The index file has the first `written` entries. Frees their memory as active_index::drop()
  /// does; index() reads them from the file then. `door` outlives the segment.
  void drop_index(disk& door, const std::string& directory, std::size_t written, bool keep_recent,
                  background_loads* loads);
  /// Returns all entries for the close job, which must not share index() with readers on another
  /// thread. The segment gets no more batches.
  [[nodiscard]] paged_index index_for_closing(disk& door, const std::string& directory) const;
  /// After the close job: from now on the index is the mapped file. Returns the growing one.
  std::unique_ptr<active_index> become_closed(std::unique_ptr<mapping> index,
                                              background_loads* loads);

  batch_marks verified;    ///< the reader's: large batches whose payload has been verified
  seen_segment seen;       ///< retention's
  time_summary times;      ///< for lookups by the times of records
  bool replaced = false;   ///< The compacted file has left its log, and only readers hold it.
  bool run_failed = false; ///< No more runs are planned here, and storage::reader finds the cause.

  /// A growing segment has outcomes from its first transactional batch on. A closed one has them
  /// from when a reader needs them until it is released.
  std::unique_ptr<segment_outcomes> outcomes;
  background_result<std::unique_ptr<segment_outcomes>> stored_outcomes;
  batch_number outcomes_end; ///< The outcomes include the later segments below this batch.
  /// Returns the outcomes, which are empty if the segment had none.
  segment_outcomes& make_outcomes();
  void forget_outcomes() noexcept;

 private:
  struct opened_files {
    std::unique_ptr<file> data;
    std::unique_ptr<mapping> index;
  };

  [[nodiscard]] std::string closed_path(const std::string& directory) const;
  [[nodiscard]] result<> open_files(disk& door, const std::string& directory, bool direct,
                                    background_loads* loads);
  void use_mapping(std::unique_ptr<mapping> index);
  void use_loads(background_loads* loads) noexcept;

  segment_facts facts_;
  std::shared_ptr<file> data_; // Loads and checks on other threads may hold the file.
  std::unique_ptr<active_index> growing_;
  std::unique_ptr<paged_index> paged_; // once growing_ has dropped entries
  std::unique_ptr<mapped_index> mapped_;
  const index_view* index_ = nullptr;
  std::string compacted_path_;
  background_result<opened_files> opening_;
  std::uint64_t page_source_ = 0; // Cached pages outlive a release(), so that a lookup advances.
  bool index_replaced_ = false;
};

} // namespace lance::storage
