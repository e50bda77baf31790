// The loader reports the result of each chunk request to the log's shard. The shard remembers
// failures, to decide whether a read that misses the cache waits or fails.
//
// No I/O; not thread-safe. Times are monotonic.
#pragma once

#include <cstdint>
#include <map>
#include <optional>

#include "storage/remote/segment_metadata.hpp"

namespace lance::cluster::remote {

enum class chunk_state : std::uint8_t {
  loaded,      ///< The chunk or trailer is cached; retry the lookup.
  unavailable, ///< The store, or the disk of the cache, has failed for 30 s.
  missing,
  corrupted,
};

struct chunk_event {
  storage::remote::segment_key object{};
  chunk_state state = chunk_state::loaded;
  record_number first{}; ///< Offsets [first, end) of the chunk, or of the whole object.
  record_number end{};
  bool was_read = false; ///< True after a download, false for a cache hit.
};

class chunk_failures {
 public:
  void note(const chunk_event& event, std::uint64_t now_ns) {
    if (event.state == chunk_state::loaded)
      failed_.erase(event.object);
    else
      failed_[event.object] = {event.state, now_ns + kept_ns};
  }
  void forget_old(std::uint64_t now_ns) {
    std::erase_if(failed_, [&](const auto& each) { return each.second.until_ns <= now_ns; });
  }

  /// Returns the error for a read that misses a chunk of the object, or nothing if it should wait.
  /// Never offset_out_of_range, which would make the consumer reset its offset.
  [[nodiscard]] std::optional<errc> refusal(const storage::remote::segment_key& object) const;

 private:
  /// Expiry of a failure. The loader reports a persistent one again for each repeated request.
  static constexpr std::uint64_t kept_ns = 5 * s_in_ns;

  struct failure {
    chunk_state state = chunk_state::unavailable;
    std::uint64_t until_ns = 0;
  };
  std::map<storage::remote::segment_key, failure> failed_;
};

} // namespace lance::cluster::remote
