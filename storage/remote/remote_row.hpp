// A row says what a log knows of one segment in the bucket, and a key is the name of its object.
// Every replica derives both from its own copy of the segment. storage/format.md has the layouts.
//
// Only row_of_segment() blocks. All functions run on any thread.
#pragma once

#include <compare>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "storage/disk/file.hpp"
#include "storage/format/log_place.hpp"
#include "storage/segments/time_summary.hpp"

namespace lance::storage {

/// The size of a trailer follows from this value, so all nodes of all versions must use the same
/// one. Only tests and simulators choose another.
inline constexpr std::uint32_t usual_piece_bytes = 4 * MiB;
inline constexpr std::uint32_t piece_bytes_min = 256;

struct remote_row {
  segment_facts facts{};
  term first_term{};
  term last_term{};
  std::uint32_t last_crc = 0; ///< The segment's last batch has this header_crc.
  std::uint32_t piece_bytes = usual_piece_bytes;
  greatest_times times{};

  static constexpr void layout(auto& self, auto& io) {
    io(self.facts);
    io.halves(self.first_term, self.last_crc);
    io.halves(self.last_term, self.piece_bytes);
    io(self.times);
  }
  friend bool operator==(const remote_row&, const remote_row&) = default;

  /// A gap stands in a list for batches that have no object.
  [[nodiscard]] bool is_gap() const noexcept { return facts.file_bytes == 0; }
  /// Adds the segment's next batch.
  void add(batch_number number, const index_entry& entry) noexcept;
};

/// Returns whether the numbers are those of a possible segment or gap.
[[nodiscard]] bool well_formed(const remote_row& row) noexcept;

/// Reads the index of a closed segment in the log's `directory`, and no payload. The errors are
/// io_failed, and corrupt if the index is missing or does not fit the facts.
[[nodiscard]] result<remote_row> row_of_segment(disk& files, const std::string& directory,
                                                log_id log, const segment_facts& facts,
                                                std::uint32_t piece_bytes = usual_piece_bytes);

struct segment_key {
  log_id log{};
  batch_number first{};
  batch_number end{};
  std::uint32_t last_crc = 0;

  friend auto operator<=>(const segment_key&, const segment_key&) = default;
};

/// The texts of keys lie below the configured prefix of the bucket, and begin with this folder.
inline constexpr std::string_view logs_folder = "logs/";

[[nodiscard]] segment_key key_of(log_id log, const remote_row& row) noexcept;
/// Returns "logs/<log id>/".
[[nodiscard]] std::string folder_of_log(log_id log);
/// Returns "logs/<log id>/<first batch>-<end batch>-<last header_crc>". The texts sort as keys do.
[[nodiscard]] std::string text_of(const segment_key& key);
/// Returns the log in whose folder the text lies, or nothing. The text may be the folder itself.
[[nodiscard]] std::optional<log_id> log_of_folder(std::string_view text);
/// Returns nothing unless text_of() can make exactly this text.
[[nodiscard]] std::optional<segment_key> parse_segment_key(std::string_view text);

} // namespace lance::storage
