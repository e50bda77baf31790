// A coordinator remembers which readers have committed for each group, because a consumer may leave
// before the next look compares its commit with what the leader has sent (wire/sent_ranges.hpp).
//
// The class is a plain value, which lives only in memory.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <vector>

#include "wire/sent_ranges.hpp"

namespace lance::actors {

class recent_readers {
 public:
  /// The tag stands for the readers that have committed at a former coordinator.
  static constexpr wire::reader_tag former = 1;

  void note(const std::string& group, wire::reader_tag reader, std::uint64_t now_ns);
  /// Forgets the readers whose last commit is old. Most calls return at once.
  void expire(std::uint64_t now_ns);
  [[nodiscard]] std::vector<wire::reader_tag> of(const std::string& group) const;

 private:
  struct commit {
    wire::reader_tag reader = wire::unnamed_reader;
    std::uint64_t at_ns = 0;
  };

  std::map<std::string, std::vector<commit>, std::less<>> groups_;
  std::uint64_t expire_at_ns_ = 0;
};

} // namespace lance::actors
