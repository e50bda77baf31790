// The metadata of one remote segment, and the key of its object. Every replica derives both from
// its local segment. storage/format.md has the layouts.
//
// Only read_segment_metadata() blocks. All functions run on any thread.
#pragma once

#include <compare>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "storage/disk/file.hpp"
#include "storage/format/log_place.hpp"
#include "storage/segments/time_summary.hpp"

namespace lance::storage::remote {

/// The size of a trailer follows from this value, so all nodes of all versions must use the same
/// one. Only tests and simulators choose another.
inline constexpr std::uint32_t default_chunk_bytes = 4 * MiB;
inline constexpr std::uint32_t chunk_bytes_min = 256;

struct segment_metadata {
  segment_facts facts{};
  term first_term{};
  term last_term{};
  std::uint32_t last_crc = 0; ///< header_crc of the last batch.
  std::uint32_t chunk_bytes = default_chunk_bytes;
  greatest_times times{};

  static constexpr void layout(auto& self, auto& io) {
    io(self.facts);
    io.halves(self.first_term, self.last_crc);
    io.halves(self.last_term, self.chunk_bytes);
    io(self.times);
  }
  friend bool operator==(const segment_metadata&, const segment_metadata&) = default;

  /// Returns whether this is a placeholder for batches that have no object.
  [[nodiscard]] bool is_gap() const noexcept { return facts.file_bytes == 0; }
  /// Adds the segment's next batch.
  void add(batch_number number, const index_entry& entry) noexcept;
};

/// Returns whether the fields describe a valid segment or gap.
[[nodiscard]] bool well_formed(const segment_metadata& metadata) noexcept;

/// Builds the metadata of a closed segment from its index in the log's `directory`. Errors:
/// io_failed; corrupt if the index is missing or does not match `facts`.
[[nodiscard]] result<segment_metadata>
read_segment_metadata(disk& files, const std::string& directory, log_id log,
                      const segment_facts& facts, std::uint32_t chunk_bytes = default_chunk_bytes);

struct segment_key {
  log_id log{};
  batch_number first{};
  batch_number end{};
  std::uint32_t last_crc = 0;

  friend auto operator<=>(const segment_key&, const segment_key&) = default;
};

/// Common prefix of all segment keys, relative to the configured prefix of the bucket.
inline constexpr std::string_view logs_folder = "logs/";

[[nodiscard]] segment_key key_of(log_id log, const segment_metadata& metadata) noexcept;
/// Returns "logs/<log id>/".
[[nodiscard]] std::string folder_of_log(log_id log);
/// Returns "logs/<log id>/<first batch>-<end batch>-<last header_crc>". The texts sort as keys do.
[[nodiscard]] std::string text_of(const segment_key& key);
/// Returns the log to which an object key or a folder name belongs, or nothing.
[[nodiscard]] std::optional<log_id> log_of_folder(std::string_view text);
/// The inverse of text_of(). Rejects any text that is not canonical.
[[nodiscard]] std::optional<segment_key> parse_segment_key(std::string_view text);

} // namespace lance::storage::remote
