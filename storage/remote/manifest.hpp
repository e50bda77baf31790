// The manifest (the file `remote/list`) has one entry for each remote segment of a log. Entries are
// contiguous: a gap entry covers batches that have no object. The file header gives the range of
// live entries. Earlier ones were dropped, and later ones belong to an interrupted append.
// storage/format.md has the layout.
//
// All functions block, and `directory` is always the log's. One writer and readers on other threads
// may have the file open concurrently. Errors: io_failed; corrupt; log_opening for an entry that
// the writer has dropped meanwhile.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "storage/remote/segment_metadata.hpp"

namespace lance::storage::remote {

inline constexpr std::string_view manifest_directory_name = "remote";
inline constexpr std::string_view manifest_name = "list";
inline constexpr std::string_view new_manifest_name = "list.tmp";
/// A follower receives its leader's manifest under the first name, and renames it to the second
/// when it installs its new log start.
inline constexpr std::string_view copied_manifest_name = "list.copy";
inline constexpr std::string_view next_manifest_name = "list.next";
/// An open log has its gaps in memory, and each fetch looks at all of them.
inline constexpr std::size_t gaps_max = 1024;

[[nodiscard]] std::string manifest_directory(std::string_view directory);
[[nodiscard]] std::string manifest_path(std::string_view directory,
                                        std::string_view name = manifest_name);

struct manifest_entry {
  segment_metadata metadata{};
  std::uint64_t ordinal = 0;   ///< Sequence number, which never changes.
  std::uint64_t bytes_end = 0; ///< Cumulative size of the segments, including this one.
  std::uint32_t gaps_end = 0;  ///< Cumulative number of gaps, including this entry.
  /// Maximum timestamps of the last 2^k entries, where 2^k is the lowest set bit of `ordinal + 1`.
  /// These blocks form a Fenwick tree.
  greatest_times block_times{};

  static constexpr void layout(auto& self, auto& io) {
    io.all(self.metadata, self.ordinal, self.bytes_end, self.gaps_end, self.block_times);
  }
  [[nodiscard]] std::uint64_t bytes_begin() const noexcept {
    return bytes_end - metadata.facts.file_bytes;
  }
};

/// The part of the manifest that an open log keeps in memory.
struct manifest_summary {
  std::uint64_t first = 0; ///< The live entries have the ordinals [first, end).
  std::uint64_t end = 0;
  manifest_entry front{};
  manifest_entry back{};
  std::vector<log_gap> gaps{};

  [[nodiscard]] bool empty() const noexcept { return first == end; }
};

class manifest {
 public:
  using entry_test = std::function<bool(const manifest_entry&)>;
  using entry_source = std::function<result<manifest_entry>(std::uint64_t ordinal)>;
  using times_test = std::function<bool(const greatest_times&)>;

  [[nodiscard]] static result<manifest> open(disk& files, const std::string& directory, log_id log,
                                             bool read_only = true);
  /// Returns a search-only manifest that gets its entries from `source`, and never blocks.
  [[nodiscard]] static manifest over(entry_source source) { return manifest{std::move(source)}; }
  /// Creates an empty manifest under a temporary name.
  [[nodiscard]] static result<manifest> create(disk& files, const std::string& directory,
                                               log_id log, std::string_view name);

  [[nodiscard]] std::uint64_t first() const noexcept { return head_.first; }
  [[nodiscard]] std::uint64_t end() const noexcept { return head_.end; }
  /// Overrides the range of live entries. An open log passes its own, because the header may be
  /// changing.
  void set_range(std::uint64_t first, std::uint64_t end) noexcept;

  [[nodiscard]] result<manifest_entry> entry(std::uint64_t ordinal);
  [[nodiscard]] result<std::vector<manifest_entry>> entries(std::uint64_t from, std::uint64_t to);
  /// Returns the first ordinal >= `from` whose entry fails the predicate, or end(). The predicate
  /// must hold for a prefix of the entries. Takes O(log n) reads, and fewer near `from`.
  [[nodiscard]] result<std::uint64_t> prefix_end(std::uint64_t from, const entry_test& holds);
  /// Returns the maximum timestamps of the entries >= `from`, in at most O(log^2 n) reads.
  [[nodiscard]] result<greatest_times> times_from(std::uint64_t from);
  /// Returns the first (or `last`) entry >= `from` whose timestamps satisfy the predicate. If the
  /// predicate holds for the maximum of several entries, it must hold for one of them.
  [[nodiscard]] result<std::optional<manifest_entry>>
  find_times(std::uint64_t from, const times_test& holds, bool last = false);
  /// Also fails with too_large if there are more than gaps_max gaps.
  [[nodiscard]] result<manifest_summary> summary();

  /// Appends segments, and inserts gap entries between them and up to `local_start`. They become
  /// live with commit(). Also fails with invalid_request if segments overlap.
  [[nodiscard]] result<> append(std::span<const segment_metadata> added,
                                const log_place& local_start);
  /// Drops the entries that end at or below `start`, and a gap that would then be the first entry.
  [[nodiscard]] result<> drop_before(batch_number start);
  /// Syncs the appended entries, then writes and syncs the header. Needs no disk space if nothing
  /// was appended. After an error the manifest is unchanged or in_doubt().
  [[nodiscard]] result<> commit();
  /// Durably renames a created and committed manifest, so that it becomes the log's manifest.
  [[nodiscard]] result<> publish();
  /// Returns whether the last commit() or publish() has failed, and may yet take effect.
  [[nodiscard]] bool in_doubt() const noexcept { return in_doubt_; }
  /// Rewrites a committed manifest without its dropped entries, if those are the majority. An error
  /// changes nothing. The object may only be destroyed afterwards.
  [[nodiscard]] result<> reclaim();

  struct salvaged_entries {
    std::vector<segment_metadata> entries{};
    bool complete = true; ///< The header and all live entries are intact.
  };
  /// Returns the intact entries of a manifest that may be corrupted. The only error is io_failed.
  [[nodiscard]] static result<salvaged_entries> salvage(disk& files, const std::string& directory,
                                                        log_id log);

 private:
  struct head {
    log_id log{};
    std::uint64_t base = 0; // Ordinal of the first entry in the file.
    std::uint64_t first = 0;
    std::uint64_t end = 0;

    static constexpr void layout(auto& self, auto& io) {
      io.mark({"LNCREM\0\1", 8});
      io.all(self.log, self.base, self.first, self.end);
      io.gap(24);
    }
  };
  struct block {
    manifest_entry last;
    std::uint64_t begin = 0;
  };

  manifest(disk& files, std::string directory, std::string_view name, std::unique_ptr<file> data,
           log_id log);
  explicit manifest(entry_source source) : source_(std::move(source)) {}
  result<> read_head();
  result<std::vector<block>> blocks(std::uint64_t from, std::uint64_t to);
  result<std::optional<manifest_entry>> search(std::uint64_t from, std::uint64_t to,
                                               const times_test& holds, bool last);
  result<> add(const segment_metadata& added, std::vector<manifest_entry>& unwritten);
  result<> fill_up_to(const log_place& place, std::vector<manifest_entry>& unwritten);
  result<> write(std::vector<manifest_entry>& unwritten);

  entry_source source_;
  disk* disk_ = nullptr;
  std::string directory_;
  std::string name_;
  std::unique_ptr<file> data_;
  head head_;
  std::optional<manifest_entry> back_; // Last entry, cached for append().
  bool unsynced_ = false;
  bool in_doubt_ = false;
};

/// Replaces the log's manifest by one with these entries, atomically and durably. The arguments and
/// Errors are those of manifest::append() and summary().
result<> write_manifest(disk& files, const std::string& directory, log_id log,
                        std::span<const segment_metadata> entries, const log_place& local_start);

/// Encodes the entries for the batches [from, end) for a follower: at least one, and at most about
/// `bytes`. The result is empty if the manifest has no such entry.
[[nodiscard]] result<std::vector<std::byte>> read_sent_entries(disk& files,
                                                               const std::string& directory,
                                                               log_id log, batch_number from,
                                                               batch_number end, std::size_t bytes);
/// Returns one or more contiguous entries. Errors: corrupt.
[[nodiscard]] result<std::vector<segment_metadata>> decode_sent_entries(byte_view bytes);

} // namespace lance::storage::remote
