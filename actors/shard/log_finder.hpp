// Finds what an actor keeps for a log with one memory access. The actor's map owns these objects,
// but a search in it reads two other objects of the map first, and with a thousand logs none of
// them is in the CPU's caches.
//
// The finder lives on its actor's thread.
#pragma once

#include <bit>
#include <cstdint>
#include <unordered_map>
#include <vector>

#include "runtime/types.hpp"

namespace lance::actors {

template <class Value>
class log_finder {
 public:
  /// The map outlives the finder.
  explicit log_finder(std::unordered_map<std::uint32_t, Value>& logs) : logs_(logs) {}

  /// Returns null if the map lacks the log.
  [[nodiscard]] Value* find(log_id log) {
    const auto& known = place_of(log);
    return known.value != nullptr && known.log == log ? known.value : search(log);
  }
  /// Removes the log from the map, which nothing else may do.
  void erase(log_id log) {
    if (auto& known = place_of(log); known.log == log)
      known = {};
    logs_.erase(log.value);
  }

 private:
  struct place {
    log_id log;
    Value* value = nullptr;
  };

  // Fibonacci hashing spreads the ids of a shard evenly, whatever their distance is.
  [[nodiscard]] place& place_of(log_id log) noexcept {
    const std::uint32_t scattered = log.value * 0x9e37'79b9U;
    return places_[std::uint64_t{scattered} * places_.size() >> 32U];
  }
  [[nodiscard]] Value* search(log_id log) {
    const auto found = logs_.find(log.value);
    if (found == logs_.end())
      return nullptr;
    if (places_.size() < 2 * logs_.size())
      places_.assign(std::bit_ceil(2 * logs_.size()), place{});
    place_of(log) = {log, &found->second};
    return &found->second;
  }

  std::unordered_map<std::uint32_t, Value>& logs_;
  std::vector<place> places_ = std::vector<place>(1); // The newer of two logs keeps a place.
};

} // namespace lance::actors
