// Where the numbers of a log go on when none of its segments is left: a small file beside them,
// `log.start`, written before the last segment goes. While there are segments it says only where
// retention has let the log begin, and whether a compacted or a remote part precedes.
//
// Layout in storage/format.md. Blocks; any thread, one at a time per log.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "storage/disk/file.hpp"
#include "storage/format/sealed_run.hpp"

namespace lance::storage {

struct log_start {
  log_id log;
  batch_number next_number;
  byte_offset next_offset;
  record_number next_record;
  term last_term; ///< of the last batch that was here; so the next two
  wire::sort_key last_key;
  std::uint64_t last_time_ns = 0;
  bool compacted = false; ///< A compacted part precedes, so the log is damaged without its list.
  bool remote = false;    ///< A remote part precedes, so the log is damaged without its list.
  static void layout(auto& self, auto& io) {
    io.mark({"LNCSTA\0\1", 8});
    io.all(self.log, self.compacted, self.remote);
    io.gap(2, {.open = true});
    io.all(self.next_number, self.next_offset, self.next_record, self.last_term, self.last_key,
           self.last_time_ns);
    io.gap(4, {.open = true});
  }
  friend bool operator==(const log_start&, const log_start&) = default;
};

inline constexpr std::size_t log_start_bytes = 80;
[[nodiscard]] std::vector<std::byte> encode(const log_start& start);
/// Errors: bad_format (length, magic, version or checksum).
[[nodiscard]] result<log_start> decode_log_start(byte_view bytes) noexcept;

/// Durable on return; after a crash either the old or the new one is there.
result<> write_log_start(disk& door, const std::string& directory, const log_start& start);
/// Nothing when there is no such file. Errors: io_failed; bad_format when it is damaged or another
/// log's.
[[nodiscard]] result<std::optional<log_start>>
read_log_start(disk& door, const std::string& directory, log_id log);

} // namespace lance::storage
