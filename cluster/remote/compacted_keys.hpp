// With `copy_all`, the leader of a compacted log uploads its compacted files, and then a list of
// them. These functions build the object keys, and list a log's folder. See design.md.
#pragma once

#include <compare>
#include <map>
#include <optional>
#include <string>

#include "cluster/remote/bucket_listing.hpp"
#include "storage/compaction/compacted_list.hpp"
#include "storage/remote/segment_metadata.hpp"

namespace lance::cluster::remote {

/// Newer lists have greater keys. A list references only files of its own epoch and term, so a
/// leader never depends on a file that the sweep deletes as a previous leader's orphan.
struct compacted_key {
  log_id log{};
  std::uint64_t epoch = 0;
  term in_term{};
  bool is_list = false;
  std::uint64_t number = 0; ///< File id, or for a list its Unix time in ms.
  friend auto operator<=>(const compacted_key&, const compacted_key&) = default;

  /// Returns the key of a file that this list names.
  [[nodiscard]] compacted_key file(const storage::compacted_facts& facts) const noexcept {
    return {log, epoch, in_term, false, facts.id};
  }
};

/// Returns "logs/<log id>/compacted/<epoch>-<term>-<number>", and then ".cmp" or ".list".
[[nodiscard]] std::string text_of(const compacted_key& key);
/// The inverse of text_of(). Rejects any text that is not canonical.
[[nodiscard]] std::optional<compacted_key> parse_compacted_key(std::string_view text);

/// The listed objects of one log, without unrecognized keys.
struct log_folder {
  struct object {
    std::uint64_t size = 0;
    std::uint64_t modified_ms = 0;
  };
  std::map<storage::remote::segment_key, object> segments{};
  std::map<compacted_key, object> files{};
  std::map<compacted_key, object, std::greater<>> lists{}; ///< Newest first.

  /// Returns whether all files of the list that end after `start` exist with the right size.
  [[nodiscard]] bool has_files(const compacted_key& key, const storage::compacted_list& list,
                               batch_number start) const;
};

task<store_result<log_folder>> list_log_folder(bucket_client bucket, log_id log);
/// Like list_log_folder(), but omits the segments.
task<store_result<log_folder>> list_compacted_objects(bucket_client bucket, log_id log);
/// Returns nothing for a corrupted list.
task<store_result<std::optional<storage::compacted_list>>> read_stored_list(bucket_client bucket,
                                                                            compacted_key key);

} // namespace lance::cluster::remote
