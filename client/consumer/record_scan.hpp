// A scan reads the committed records of a topic forward or backward, in the order in which they
// were appended, and returns those that match a filter. It can stop anywhere and continue from a
// cursor.
//
// The scan learns the time of each partition's next batch from the index, and fetches a partition
// only when that batch is due. So ten records of 1,000 partitions cost about ten fetches. One reply
// and one decompressed batch are in memory at a time, besides the matches that wait for their turn.
//
// Calls block as those of admin do. One thread may use a scan at a time.
#pragma once

#include <deque>
#include <functional>
#include <limits>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "client/admin/admin.hpp"
#include "client/net/partition_trouble.hpp"
#include "client/records/decoded_record.hpp"
#include "client/records/owned_record.hpp"
#include "client/records/record_filter.hpp"
#include "client/records/record_walker.hpp"
#include "client/records/scan_cursor.hpp"
#include "client/records/start_position.hpp"

namespace lance::client {

struct scan_query {
  std::string topic{};
  std::optional<std::uint32_t> partition{};
  /// Both directions include the record that a record number names. Byte offsets are refused.
  start_position from{};
  bool backward = false;
  /// The cursor replaces `backward`, and `from` in the partitions for which it has a place.
  std::optional<scan_cursor> cursor{};
  record_filter filter{};
  std::uint64_t limit = 1;  ///< The scan returns at most so many records.
  bool places_only = false; ///< Matches come without their records.
  record_bounds kept{};     ///< A match has so much of its record.
  /// A record that would take more memory comes without its content, as `too_large`.
  std::size_t record_bytes_max = std::numeric_limits<std::size_t>::max();
  /// The function replaces `filter`. It sees each whole record, may decode it for the match, and
  /// returns whether the record matches.
  std::function<bool(const record&, decoded_record&)> inspect{};
};

/// The sizes are those of a whole record, of which a match may have only the beginnings.
struct record_sizes {
  std::size_t key = 0;
  std::size_t value = 0;
  std::size_t header_count = 0;
  std::vector<std::size_t> header_values{}; ///< Each header of the match has one entry.
};

struct scan_match {
  std::uint32_t partition = 0;
  std::uint64_t time_ns = 0;
  scan_place before{}; ///< A forward scan from this place begins with the record.
  scan_place after{};  ///< A backward scan from this place begins with the record.
  owned_record record{};
  record_sizes sizes{};
  decoded_record decoded{};
  bool too_large = false;
  std::size_t memory_bytes = sizeof(scan_match);
};

/// A scan that has read something begins no further read beyond these bounds.
struct scan_budget {
  std::uint64_t bytes = std::numeric_limits<std::uint64_t>::max();
  deadline until = deadline::never();
};

/// A distance counts record numbers and byte offsets, including markers and gaps of compaction.
struct scan_distance {
  std::uint64_t records = 0;
  std::uint64_t bytes = 0;
};

class record_scan {
 public:
  record_scan(const connection_options& options, scan_query query);

  /// Finds the range of each partition, and precedes all other calls. Errors: topic_not_found,
  /// not_authorized, invalid_request, offset_out_of_range.
  [[nodiscard]] outcome<> open();
  /// Returns the next match, or nothing at the end of the range, the limit, the budget or the
  /// memory for matches. A partition that fails is left out from then on, and added to troubles().
  [[nodiscard]] std::optional<scan_match> next(const scan_budget& budget = {});

  /// Returns what lies ahead in the partitions that can be read.
  [[nodiscard]] scan_distance remaining() const;
  [[nodiscard]] scan_distance scanned() const;
  [[nodiscard]] const std::vector<partition_trouble>& troubles() const noexcept {
    return troubles_;
  }
  /// Returns the cursor that continues behind the last match that next() has returned.
  [[nodiscard]] scan_cursor cursor() const;
  /// Returns the cursor that reads forward from the ends that open() has found.
  [[nodiscard]] scan_cursor end_cursor() const;
  /// Asks how many records open transactions hold back from committed readers.
  [[nodiscard]] outcome<std::uint64_t> uncommitted_records();

 private:
  struct lane {
    std::uint32_t partition = 0;
    log_id log{};
    scan_place first{};
    std::optional<scan_place> end{};
    std::optional<scan_place> at{}; ///< The next read begins here.
    scan_place began{};
    std::uint64_t time_ns = 0;       ///< No unread record is due before this time.
    std::uint64_t window = 16 * KiB; ///< The next read covers so many byte offsets.
    bool failed = false;
    std::deque<scan_match> matches{}; ///< The matches ascend in both directions of a scan.
  };
  /// A reply has covered these places. Without batches, `first` has no value.
  struct fetched_range {
    std::optional<wire::batch_entry> first{};
    scan_place next{};
    std::uint64_t last_time_ns = 0;
  };
  using visitor = std::function<bool(scan_match, const record&)>;

  [[nodiscard]] outcome<> find_partitions();
  [[nodiscard]] outcome<> check_right();
  [[nodiscard]] outcome<> find_starts();
  [[nodiscard]] outcome<> find_times();
  [[nodiscard]] outcome<>
  look_up(const std::vector<lane*>& lanes, wire::lookup_kind kind,
          const std::function<std::uint64_t(const lane&)>& value,
          const std::function<void(lane&, const wire::offset_lookup_reply&)>& take);
  [[nodiscard]] outcome<> read_forward(lane& from);
  [[nodiscard]] outcome<> read_backward(lane& from);
  [[nodiscard]] outcome<fetched_range> fetch(const lane& from, byte_offset start,
                                             std::uint64_t bytes, const visitor& visit);
  [[nodiscard]] outcome<wire::batches_view> fetch_batches(log_id log, byte_offset start,
                                                          std::uint64_t bytes);
  void keep(lane& in, scan_match match, const record& one);
  scan_match release(lane& from, bool newest);
  [[nodiscard]] std::uint64_t next_held_max() const noexcept;
  [[nodiscard]] bool has_unread(const lane& one) const noexcept;
  [[nodiscard]] std::optional<scan_place> resume_place(const lane& one) const;
  void schedule(const lane& one);
  void give_up(lane& one, failure why);

  const connection_options options_;
  scan_query query_;
  admin server_;
  record_walker walker_{framing::records};
  wire::topic_info topic_;
  std::size_t partitions_ = 0; ///< The topic has so many partitions, whichever the scan reads.
  std::vector<lane> lanes_;
  /// The set orders the indexes of the lanes that have more by the time of their next record.
  std::set<std::pair<std::uint64_t, std::size_t>> due_;
  std::vector<partition_trouble> troubles_;
  std::uint64_t read_bytes_ = 0; ///< Compressed batches count with the size of their records.
  std::uint64_t held_bytes_ = 0; ///< The matches of all lanes take so much memory.
};

} // namespace lance::client
