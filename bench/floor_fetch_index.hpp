// The bare fetch server's index of one partition, in memory. Any thread may search it.
#pragma once

#include <cstddef>
#include <cstdint>
#include <filesystem>
#include <optional>
#include <vector>

#include "runtime/descriptor.hpp"

namespace lance::bench::fetch_floor {

inline constexpr std::size_t run_bytes_max = std::size_t{1} << 20;

struct index_entry {
  std::uint64_t position = 0;    ///< in the file
  std::uint64_t wire_offset = 0; ///< payload bytes of the segment's previous batches
  std::uint64_t record = 0;
  std::uint32_t previous_crc = 0;
};

/// Consecutive batches of one segment, which take at most run_bytes_max in its file.
struct batch_run {
  int file = -1; ///< open with O_DIRECT
  index_entry begin;
  index_entry end;

  [[nodiscard]] std::uint64_t wire_bytes() const { return end.wire_offset - begin.wire_offset; }
};

class partition_index {
 public:
  /// Reads the header of each batch in the partition's directory. Blocks.
  explicit partition_index(const std::filesystem::path& directory);

  [[nodiscard]] std::uint64_t end_record() const;
  /// Returns the batch that has the record, and further ones up to `bytes_max`.
  [[nodiscard]] std::optional<batch_run> run_from(std::uint64_t record,
                                                  std::size_t bytes_max) const;

 private:
  struct segment {
    runtime::descriptor file;
    std::vector<index_entry> entries; ///< one for each record batch, and one for the end
  };
  std::vector<segment> segments_;
};

} // namespace lance::bench::fetch_floor
