// A state object is a snapshot of one internal log's tables in the bucket. Its format is in
// cluster/entries.md. The functions are pure, and run on any thread.
#pragma once

#include <compare>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "cluster/remote/bucket_table.hpp"

namespace lance::cluster::remote {

inline constexpr std::string_view states_folder = "state/";
/// `__meta` has this id, and the logs of `__groups` count from `internal_logs`.
inline constexpr log_id meta_state_log{0xffff'ffff};
/// Exceeds the combined size limits of all tables.
inline constexpr std::uint64_t state_bytes_max = 2 * GiB;

/// Newer snapshots of a log have greater keys. The key needs no term, because the committed entries
/// of one epoch form a single sequence.
struct state_key {
  uuid cluster{};
  log_id log{};
  std::uint64_t epoch = 0;
  byte_offset position{}; ///< The snapshot covers all entries before this offset.
  friend auto operator<=>(const state_key&, const state_key&) = default;
};

/// Returns "state/<cluster>/".
[[nodiscard]] std::string folder_of_states(const uuid& cluster);
/// Returns "state/<cluster>/__meta/" or "state/<cluster>/__groups-<number>/".
[[nodiscard]] std::string folder_of_states(const uuid& cluster, log_id log);
/// Returns the log's folder, and then "<epoch>-<position>" with 20 digits each.
[[nodiscard]] std::string text_of(const state_key& key);
/// The inverse of text_of(). Rejects any text that is not canonical.
[[nodiscard]] std::optional<state_key> parse_state_key(std::string_view text);

struct state_object {
  state_key key{};
  std::uint64_t wall_ms = 0; ///< Unix time of the snapshot.
  /// Replaying these entries rebuilds the leader's tables. The markers `06` and `07` are omitted.
  encoded_entries entries{};
  friend bool operator==(const state_object&, const state_object&) = default;
};

[[nodiscard]] std::vector<std::byte> encode(const state_object& state);
/// The decoder does not look into the entries. The errors are unsupported for a newer format, and
/// corrupt, also if the object was stored under another key.
[[nodiscard]] result<state_object> decode_state(byte_view bytes, const state_key& key);

} // namespace lance::cluster::remote
