// Under `copy_all` the leader of a compacted log stores the files of its compacted part, and then a
// list of them. The functions name these objects, and read the folder of a log. design.md has the
// reasons.
#pragma once

#include <compare>
#include <map>
#include <optional>
#include <string>

#include "cluster/remote/bucket_listing.hpp"
#include "storage/compaction/compacted_list.hpp"
#include "storage/remote/remote_row.hpp"

namespace lance::cluster {

/// A later list has a greater key. A list names only files of its own history and
/// term, so one leader never relies on a file that the sweep takes for another one's leftover.
struct compacted_key {
  log_id log{};
  std::uint64_t history = 0;
  term in_term{};
  bool is_list = false;
  std::uint64_t number = 0; ///< A file has its id here, and a list its Unix time in ms.
  friend auto operator<=>(const compacted_key&, const compacted_key&) = default;

  /// Returns the key of a file that this list names.
  [[nodiscard]] compacted_key file(const storage::compacted_facts& facts) const noexcept {
    return {log, history, in_term, false, facts.id};
  }
};

/// Returns "logs/<log id>/compacted/<history>-<term>-<number>", and then ".cmp" or ".list".
[[nodiscard]] std::string text_of(const compacted_key& key);
/// Returns nothing unless text_of() can make exactly this text.
[[nodiscard]] std::optional<compacted_key> parse_compacted_key(std::string_view text);

/// A listing has shown these objects of one log. Keys that no node writes are left out.
struct log_folder {
  struct object {
    std::uint64_t size = 0;
    std::uint64_t modified_ms = 0;
  };
  std::map<storage::segment_key, object> segments{};
  std::map<compacted_key, object> files{};
  std::map<compacted_key, object, std::greater<>> lists{}; ///< The newest list comes first.

  /// Returns whether each file of the list that ends behind `start` is there with its size.
  [[nodiscard]] bool has_files(const compacted_key& key, const storage::compacted_list& list,
                               batch_number start) const;
};

task<store_result<log_folder>> list_log_folder(bucket_client bucket, log_id log);
/// Does the same without the segments.
task<store_result<log_folder>> list_compacted_objects(bucket_client bucket, log_id log);
/// Returns nothing for a corrupted list.
task<store_result<std::optional<storage::compacted_list>>> read_stored_list(bucket_client bucket,
                                                                            compacted_key key);

} // namespace lance::cluster
