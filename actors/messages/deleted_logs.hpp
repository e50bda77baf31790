// Shards note where the logs of a deleted topic ended. The coordinators of consumer groups ask for
// these ends seconds later, to count the records that were not read. Any thread may use the board.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <mutex>
#include <string>
#include <string_view>
#include <utility>

namespace lance::actors {

class deleted_logs {
 public:
  static constexpr std::size_t logs_max = 20'000;

  /// A partition's directory ends with `TOPIC/PARTITION`. A full board forgets its oldest log.
  void note(std::string_view directory, std::uint64_t end_record);
  /// Returns the end of each partition, from the last deletion of a topic with this name.
  [[nodiscard]] std::map<std::uint32_t, std::uint64_t> ends_of(const std::string& topic) const;

 private:
  using ends = std::map<std::pair<std::string, std::uint32_t>, std::uint64_t>;

  mutable std::mutex mutex_;
  ends ends_;
  std::deque<ends::iterator> order_;
};

} // namespace lance::actors
