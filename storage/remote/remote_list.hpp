// The file `remote/list` has the rows of a log's remote part. The rows lie end to end, so batches
// without an object have a gap row. The file's head says which rows count: rows behind them are an
// interrupted append, and rows in front are dropped. storage/format.md has the layout.
//
// All functions block, and each `directory` is that of the log. Readers on other threads may have
// the file open beside its one writer. The errors are io_failed; corrupt; and log_opening for a row
// that a writer has dropped meanwhile.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "storage/remote/remote_row.hpp"

namespace lance::storage {

inline constexpr std::string_view remote_directory_name = "remote";
inline constexpr std::string_view remote_list_name = "list";
inline constexpr std::string_view new_remote_list_name = "list.tmp";
/// A follower copies its leader's list under the first name, and gives it the second one for its
/// new start.
inline constexpr std::string_view copied_remote_list_name = "list.copy";
inline constexpr std::string_view next_remote_list_name = "list.next";
/// An open log has its gaps in memory, and each fetch looks at all of them.
inline constexpr std::size_t remote_gaps_max = 1024;

[[nodiscard]] std::string remote_directory(std::string_view directory);
[[nodiscard]] std::string remote_list_path(std::string_view directory,
                                           std::string_view name = remote_list_name);

struct listed_row {
  remote_row row{};
  std::uint64_t ordinal = 0;   ///< Each row has the next number, and keeps it.
  std::uint64_t bytes_end = 0; ///< The segments up to and with this one have so many bytes.
  std::uint32_t gaps_end = 0;  ///< So many rows up to and with this one are gaps.
  /// The times cover the last 2^k rows, where 2^k is the lowest bit of `ordinal + 1`. These blocks
  /// form a Fenwick tree.
  greatest_times block_times{};

  static constexpr void layout(auto& self, auto& io) {
    io.all(self.row, self.ordinal, self.bytes_end, self.gaps_end, self.block_times);
  }
  [[nodiscard]] std::uint64_t bytes_begin() const noexcept {
    return bytes_end - row.facts.file_bytes;
  }
};

/// An open log keeps so much of its list in memory.
struct list_summary {
  std::uint64_t first = 0; ///< The rows with the ordinals [first, end) count.
  std::uint64_t end = 0;
  listed_row front{};
  listed_row back{};
  std::vector<log_gap> gaps{};

  [[nodiscard]] bool empty() const noexcept { return first == end; }
};

class remote_list {
 public:
  using row_test = std::function<bool(const listed_row&)>;
  using row_source = std::function<result<listed_row>(std::uint64_t ordinal)>;
  using times_test = std::function<bool(const greatest_times&)>;

  [[nodiscard]] static result<remote_list> open(disk& files, const std::string& directory,
                                                log_id log, bool read_only = true);
  /// Returns a list for searches alone, which gets each row from the function, and never blocks.
  [[nodiscard]] static remote_list over(row_source source) {
    return remote_list{std::move(source)};
  }
  /// Makes an empty list under another name than that of the log's list.
  [[nodiscard]] static result<remote_list> create(disk& files, const std::string& directory,
                                                  log_id log, std::string_view name);

  [[nodiscard]] std::uint64_t first() const noexcept { return head_.first; }
  [[nodiscard]] std::uint64_t end() const noexcept { return head_.end; }
  /// Chooses the rows that count. An open log knows them better than a head that is being written.
  void set_range(std::uint64_t first, std::uint64_t end) noexcept;

  [[nodiscard]] result<listed_row> row(std::uint64_t ordinal);
  [[nodiscard]] result<std::vector<listed_row>> rows(std::uint64_t from, std::uint64_t to);
  /// Returns the first ordinal from `from` on whose row fails the test, or end(). The test holds
  /// for a prefix of the rows. The search takes O(log n) reads, and fewer near `from`.
  [[nodiscard]] result<std::uint64_t> prefix_end(std::uint64_t from, const row_test& holds);
  /// Returns the greatest times of the rows from `from` on, with O(log^2 n) reads at worst.
  [[nodiscard]] result<greatest_times> times_from(std::uint64_t from);
  /// Returns the first row from `from` on whose times pass the test, or with `last` the last one.
  /// If the times of some rows together pass the test, those of one row do.
  [[nodiscard]] result<std::optional<listed_row>>
  find_times(std::uint64_t from, const times_test& holds, bool last = false);
  /// A further error is too_large, for more than remote_gaps_max gaps.
  [[nodiscard]] result<list_summary> summary();

  /// Appends the rows of objects, and makes the gap rows between them and up to `border` itself.
  /// The rows count after commit(). A further error is invalid_request, for rows that overlap.
  [[nodiscard]] result<> append(std::span<const remote_row> added, const log_place& border);
  /// Drops the rows that end at or below `start`, and a gap that would then be the first row.
  [[nodiscard]] result<> drop_before(batch_number start);
  /// Makes the appended rows durable, and then writes and syncs the head. Without appended rows
  /// the call needs no space. After an error the list is in_doubt() or as it was.
  [[nodiscard]] result<> commit();
  /// Gives a created and committed list the name of the log's list, durably.
  [[nodiscard]] result<> publish();
  /// Returns whether the last commit() or publish() has failed, and may yet take effect.
  [[nodiscard]] bool in_doubt() const noexcept { return in_doubt_; }
  /// Replaces a committed list by a copy without the dropped rows, if those are the greater part.
  /// An error changes nothing. The object may only be destroyed afterwards.
  [[nodiscard]] result<> reclaim();

  struct salvaged_rows {
    std::vector<remote_row> rows{};
    bool complete = true; ///< The head and all rows that count are intact.
  };
  /// Returns the intact rows of a list that may be corrupted. The only error is io_failed.
  [[nodiscard]] static result<salvaged_rows> salvage(disk& files, const std::string& directory,
                                                     log_id log);

 private:
  struct head {
    log_id log{};
    std::uint64_t base = 0; // The file begins with this row.
    std::uint64_t first = 0;
    std::uint64_t end = 0;

    static constexpr void layout(auto& self, auto& io) {
      io.mark({"LNCREM\0\1", 8});
      io.all(self.log, self.base, self.first, self.end);
      io.gap(24);
    }
  };
  struct block {
    listed_row last;
    std::uint64_t begin = 0;
  };

  remote_list(disk& files, std::string directory, std::string_view name, std::unique_ptr<file> data,
              log_id log);
  explicit remote_list(row_source source) : source_(std::move(source)) {}
  result<> read_head();
  result<std::vector<block>> blocks(std::uint64_t from, std::uint64_t to);
  result<std::optional<listed_row>> search(std::uint64_t from, std::uint64_t to,
                                           const times_test& holds, bool last);
  result<> add(const remote_row& added, std::vector<listed_row>& unwritten);
  result<> fill_up_to(const log_place& place, std::vector<listed_row>& unwritten);
  result<> write(std::vector<listed_row>& unwritten);

  row_source source_;
  disk* disk_ = nullptr;
  std::string directory_;
  std::string name_;
  std::unique_ptr<file> data_;
  head head_;
  std::optional<listed_row> back_; // append() continues this row.
  bool unsynced_ = false;
  bool in_doubt_ = false;
};

/// Replaces the log's list by one with these rows, atomically and durably. The arguments and the
/// errors are those of remote_list::append() and summary().
result<> write_remote_list(disk& files, const std::string& directory, log_id log,
                           std::span<const remote_row> rows, const log_place& border);

/// Returns what a leader sends to a follower that wants the rows for the batches [from, end): at
/// least one row, and about `bytes` at most. Returns no bytes if the list has no such row.
[[nodiscard]] result<std::vector<std::byte>> read_sent_rows(disk& files,
                                                            const std::string& directory,
                                                            log_id log, batch_number from,
                                                            batch_number end, std::size_t bytes);
/// Returns at least one row. The rows lie end to end. The error is corrupt.
[[nodiscard]] result<std::vector<remote_row>> decode_sent_rows(byte_view bytes);

} // namespace lance::storage
