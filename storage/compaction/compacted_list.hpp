// The file `compacted/list` says what the compacted part of a log consists of. A file that the list
// does not name is no part of the log. storage/format.md has the layout.
//
// The list is a plain value. The functions that take a disk block, and run on any thread. Each
// `directory` is that of the log.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "storage/disk/file.hpp"
#include "storage/format/log_place.hpp"
#include "storage/format/segment_facts.hpp"

namespace lance::storage {

inline constexpr std::string_view compacted_directory_name = "compacted";
inline constexpr std::string_view compacted_list_name = "list";
inline constexpr record_number no_tombstone{~std::uint64_t{0}};
/// A list of this size names 300,000 files.
inline constexpr std::uint64_t compacted_list_bytes_max = 64 * MiB;

/// A compacted file never changes, and has at least one batch.
struct compacted_facts {
  /// The id is random, so the files of different replicas and passes have different names.
  std::uint64_t id = 0;
  /// The file has the format of a closed segment with these facts. Its batches are numbered one by
  /// one from `covers.id.first` on, and have the key of mark_compacted().
  segment_facts stored{};
  /// Numbers, offsets and times are those of the former segments together, as retention needs
  /// them. Only `file_bytes` is the file's own.
  segment_facts covers{};
  std::uint64_t records = 0;
  std::uint64_t keyless_records = 0;
  record_number first_kept{}; ///< The file's first record has this number.
  record_number first_tombstone = no_tombstone;
  static constexpr void layout(auto& self, auto& io) {
    io.all(self.id, self.stored, self.covers);
    io.all(self.records, self.keyless_records, self.first_kept, self.first_tombstone);
  }

  /// Returns whether a pass removes records from the file even if no key has a newer one.
  [[nodiscard]] bool has_expired(record_number horizon, record_number deleted_before,
                                 record_number border) const noexcept {
    return first_kept < deleted_before ||
           (first_tombstone < horizon && first_tombstone.value + 1 < border.value);
  }
};

/// A pass has moved the clean end to `end` at this time.
struct clean_mark {
  record_number end{};
  moment since{};
  static constexpr void layout(auto& self, auto& io) {
    io.all(self.end, self.since.wall_ns, self.since.elapsed_ns);
  }
};

/// A switch replaces the files and segments in [from, to) by one durable file, or by nothing.
struct compaction_switch {
  log_place from{};
  log_place to{}; ///< The range is empty if the switch only ends a pass.
  std::optional<compacted_facts> made{};
  record_number mapped_end{};
  record_number horizon{};
  record_number removed_tombstones_end{};
  std::optional<record_number> clean_end{}; ///< Only the last switch of a pass has a clean end.
};

struct compacted_list {
  static constexpr std::size_t marks_max = 16;

  log_id log{};
  log_place start{};  ///< Readers start here. Only retention and DeleteRecords move the start.
  log_place border{}; ///< The first segment begins here.
  /// No record is left that a record below the clean end supersedes.
  record_number clean_end{};
  /// Passes have mapped the keys below. The number is above the clean end while one is unfinished.
  record_number mapped_end{};
  record_number horizon{}; ///< Passes were allowed to remove the tombstones below the horizon.
  /// The last removed tombstone ends here, so a reader from here on has missed none.
  record_number removed_tombstones_end{};
  std::uint64_t passes = 0; ///< So many passes have ended.
  std::uint64_t last_pass_wall_ns = 0;
  std::vector<clean_mark> marks{}; ///< The marks ascend.
  /// The files ascend within [start, border). No file covers a range in which nothing has stayed.
  std::vector<compacted_facts> files{};
  static void layout(auto& self, auto& io) {
    io.mark({"LNCCMP\0\1", 8});
    io.all(self.log, self.start, self.border, self.clean_end, self.mapped_end, self.horizon,
           self.removed_tombstones_end, self.passes, self.last_pass_wall_ns);
    io(self.marks, {.count_max = marks_max});
    io(self.files);
  }

  /// Returns the list of a log that has no compacted part, and whose first segment begins here.
  [[nodiscard]] static compacted_list empty_at(log_id log, const log_place& start);

  /// Returns the size of the files without their indexes.
  [[nodiscard]] std::uint64_t bytes() const noexcept;
  [[nodiscard]] std::uint64_t keyless_records() const noexcept;
  /// Returns the greatest clean end that the replica has had for so long, or 0. The least of these
  /// among all replicas is the horizon.
  [[nodiscard]] record_number aged_clean_end(std::uint64_t delete_retention_ns,
                                             const moment& now) const noexcept;
  /// Returns the time until aged_clean_end() rises, or nothing if it is the clean end.
  [[nodiscard]] std::optional<std::uint64_t> next_aging_ns(std::uint64_t delete_retention_ns,
                                                           const moment& now) const noexcept;

  /// Applies a switch, and returns the files that it replaces. Returns nothing and changes nothing
  /// if the range no longer fits the files, as after retention: the pass must be cancelled then.
  [[nodiscard]] std::optional<std::vector<compacted_facts>>
  apply(const compaction_switch& change, std::uint64_t delete_retention_ns, const moment& now);
  /// Moves the start up to `place`, or to the beginning of the file that covers it, and returns the
  /// files in front. A place behind the border takes the border along.
  std::vector<compacted_facts> drop_before(const log_place& place);
};

[[nodiscard]] std::vector<std::byte> encode(const compacted_list& list);
/// The error is bad_format, also for ranges that overlap or lie outside of the compacted part.
[[nodiscard]] result<compacted_list> decode_compacted_list(byte_view bytes);

[[nodiscard]] std::string compacted_directory(std::string_view directory);
/// Returns <directory>/compacted/<first record>_<id>.cmp.
[[nodiscard]] std::string compacted_path(std::string_view directory, const compacted_facts& facts);
[[nodiscard]] std::string compacted_index_path(std::string_view directory,
                                               const compacted_facts& facts);

/// Writes the list atomically, and makes `compacted/` if necessary. The list is durable on return.
/// After an error the disk may have either list, so the files of both must stay.
result<> write_compacted_list(disk& files, const std::string& directory, const compacted_list& list,
                              std::string_view name = compacted_list_name);
/// Returns nothing if there is no such file. The errors are io_failed and bad_format.
[[nodiscard]] result<std::optional<compacted_list>>
read_compacted_list(disk& files, const std::string& directory, log_id log,
                    std::string_view name = compacted_list_name);

/// Deletes a compacted file and its index, as far as they exist.
result<> remove_compacted_file(disk& files, const std::string& directory,
                               const compacted_facts& facts);
/// Deletes temporary files, and the `.cmp` and `.idx` files that the list does not name. The list
/// is made durable first. No pass or copy may be under way.
result<> remove_unlisted_files(disk& files, const std::string& directory,
                               const compacted_list& list);

} // namespace lance::storage
