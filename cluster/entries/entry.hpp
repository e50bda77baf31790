// What the entries of the broker's own log have in common: each begins with a format version and a
// kind. Topics (metadata.hpp) and consumer offsets (consumer_offsets.hpp) share one log, so every
// kind has its own number. Numbers never change their meaning.
//
//   byte  size  field
//      0     1  format version, 1
//      1     1  kind
//      2        fields of the kind, little-endian, to the end of the entry
//
// Pure; any thread.
#pragma once

#include <cstdint>
#include <vector>

#include "runtime/bytes.hpp"
#include "runtime/result.hpp"

namespace lance::cluster {

inline constexpr std::uint8_t entry_format_version = 1;
inline constexpr std::size_t entry_head_bytes = 2;
/// The longest entry is a tee with its target, 1,335 bytes. The rest is room for kinds to come; a
/// reader refuses what is longer.
inline constexpr std::size_t entry_bytes_max = 4096;
/// Of a topic: 16 bytes for each of 1,024 partitions whose logs do not begin at 0, and 321 for each
/// of 64 settings.
inline constexpr std::size_t topic_entry_bytes_max = 40 * 1024;
/// A topic may also have two lists of throttled replicas, each of 30,000 bytes.
inline constexpr std::size_t long_topic_entry_bytes_max = topic_entry_bytes_max + 64 * 1024;

/// Those from 0x40 on are of the logs of consumer groups (group_table.hpp).
enum class entry_kind : std::uint8_t {
  topic_created = 0x01,
  topic_deleted = 0x02,
  policy_changed = 0x03,
  next_topic_id = 0x04,
  topic_kept = 0x05,
  summary_begins = 0x06,
  summary_ends = 0x07,
  node_kept = 0x08,
  node_removed = 0x09,
  log_placed = 0x0a,
  log_start_moved = 0x0b,
  next_partition_log = 0x0c,
  formats_raised = 0x0d,
  begun_topic_created = 0x0e, ///< from format level 2 on, as the next
  begun_topic_kept = 0x0f,
  token_kept = 0x10,
  token_removed = 0x11,
  access_kept = 0x12,
  access_closed = 0x13,        ///< from format level 2 on
  removed_node_kept = 0x14,    ///< the same
  token_with_keys_kept = 0x15, ///< from format level 3 on, as the next two
  quota_kept = 0x16,
  user_kept = 0x17,
  acls_added = 0x18, ///< This kind and the next need format level 4.
  acls_removed = 0x19,
  group_logs_recovered = 0x1a, ///< The entry needs format level 4.
  missing_groups_kept = 0x1c,  ///< The entry needs format level 6.
  resized_log_placed = 0x1d,   ///< The entry needs format level 6.
  throttles_kept = 0x1e,       ///< The entry needs format level 5.
  offset_committed = 0x20,
  offsets_dropped = 0x21,
  cluster_continued = 0x28, ///< This kind and the next five need format level 6.
  epochs_skipped = 0x29,
  rewind_kept = 0x2a,
  rewind_settled = 0x2b,
  log_loss_kept = 0x2c,
  uploaded_end_kept = 0x2d,
  tee_kept = 0x30,
  tee_moved = 0x31,
  tee_removed = 0x32,
  mirror_link_kept = 0x33, ///< This kind and the next four need format level 5.
  mirror_link_removed = 0x34,
  mirror_topic_kept = 0x35,
  mirror_marks_changed = 0x36,
  mirror_offsets_saved = 0x37,
  ownership_kept = 0x38, ///< This kind and the next six need format level 5.
  folders_kept = 0x39,
  older_objects_kept = 0x3a,
  kept_objects_given_up = 0x3b,
  first_record_kept = 0x3c,
  remote_log_lost = 0x3d,
  log_restored = 0x3e,
  topic_with_settings_created = 0x50, ///< from format level 3 on, as the next two
  topic_with_settings_kept = 0x51,
  settings_changed = 0x52,
  topic_with_long_settings_created = 0x53, ///< This and the next two need format level 4.
  topic_with_long_settings_kept = 0x54,
  long_settings_changed = 0x55,
};

/// Which table an entry is for.
enum class entry_family : std::uint8_t {
  metadata,
  topology,
  security,
  consumer_offsets,
  tees,
  mirrors,
  bucket,
  summary, ///< of all of them; no fields
};

/// What the entries between these two say is all there is. Tables that lack the beginning of the
/// history are made anew from them: entries before may have been refused for what is missing, and
/// be taken without it. To tables that lack nothing they say nothing new, so that a summary may end
/// in the middle.
[[nodiscard]] std::vector<std::byte> encode_summary_begins();
[[nodiscard]] std::vector<std::byte> encode_summary_ends();

/// The kind of an encoded entry. Errors: unsupported (a format version of a newer build),
/// bad_format (too short, too long, or a kind that version 1 does not know).
[[nodiscard]] result<entry_kind> kind_of(byte_view entry) noexcept;

[[nodiscard]] constexpr entry_family family_of(entry_kind kind) noexcept {
  const auto number = static_cast<std::uint8_t>(kind);
  if (kind == entry_kind::removed_node_kept || kind == entry_kind::group_logs_recovered ||
      kind == entry_kind::resized_log_placed || kind == entry_kind::throttles_kept)
    return entry_family::topology;
  if (kind >= entry_kind::mirror_link_kept && kind <= entry_kind::mirror_offsets_saved)
    return entry_family::mirrors;
  if ((kind >= entry_kind::ownership_kept && kind <= entry_kind::log_restored) ||
      (kind >= entry_kind::cluster_continued && kind <= entry_kind::uploaded_end_kept))
    return entry_family::bucket;
  return number < 0x06 || number >= 0x50 || kind == entry_kind::begun_topic_created ||
                 kind == entry_kind::begun_topic_kept
             ? entry_family::metadata
         : number < 0x08 ? entry_family::summary
         : number < 0x10 ? entry_family::topology
         : number < 0x20 ? entry_family::security
         : number < 0x30 ? entry_family::consumer_offsets
                         : entry_family::tees;
}

} // namespace lance::cluster
