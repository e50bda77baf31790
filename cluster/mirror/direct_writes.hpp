// Finds the writes to one partition of the source that no node of this cluster has forwarded. The
// fetcher reports the source's end, and the forwarders report the offsets of their batches. A
// failed batch may be stored at unknown offsets, and excuses as many as it has records, for a short
// time.
//
// The class is pure and has one owner. Times are steady.
#pragma once

#include <cstdint>
#include <map>
#include <vector>

#include "wire/mirror_commands.hpp"

namespace lance::cluster::mirror {

class direct_write_finder {
 public:
  void add_forwarded(std::int64_t from, std::int64_t end);
  void add_unknown(std::int64_t records, std::uint64_t now_ns) noexcept;
  /// Records the source's high watermark. The first call only sets where the search begins.
  void add_source_end(std::int64_t end, std::uint64_t now_ns);
  /// Checks the high watermarks seen up to `settled_ns` for direct writes. The caller has added all
  /// batches that were forwarded before that time.
  void settle(std::uint64_t settled_ns);

  [[nodiscard]] const wire::mirror_direct_writes& found() const noexcept { return found_; }
  /// Returns when the last direct write was first seen, or 0.
  [[nodiscard]] std::uint64_t direct_ns() const noexcept { return direct_ns_; }

 private:
  struct seen_end {
    std::int64_t end = 0;
    std::uint64_t seen_ns = 0;
  };
  void pass_forwarded();

  wire::mirror_direct_writes found_;
  std::uint64_t direct_ns_ = 0;
  std::int64_t excused_ = 0;
  std::uint64_t excused_until_ns_ = 0;
  std::map<std::int64_t, std::int64_t> forwarded_; ///< Ranges beyond `found_.checked_end`.
  std::vector<seen_end> unchecked_;
};

} // namespace lance::cluster::mirror
