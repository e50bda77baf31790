// Chooses the length of a connection's streamed fetch responses. A long one saves round trips, but
// must leave well within the client's timeout. So the length doubles while the client asks again
// within a second, and slow or throttled consumers keep short responses.
#pragma once

#include <algorithm>
#include <cstdint>

#include "runtime/types.hpp"

namespace lance::actors {

class response_length {
 public:
  /// The default of Kafka's fetch.max.bytes on a broker.
  static constexpr std::uint64_t bytes_max = 55 * MiB;

  void note_response(std::uint64_t bytes, std::uint64_t now_ns) noexcept {
    bytes_ = bytes;
    began_ns_ = now_ns;
  }

  /// Returns by how much the next response may exceed `usual_bytes`.
  [[nodiscard]] std::uint32_t extra_bytes(std::uint64_t usual_bytes, std::uint64_t client_bytes,
                                          std::uint64_t now_ns) const noexcept {
    const auto earned = now_ns - began_ns_ < s_in_ns ? 2 * bytes_ : bytes_ / 2;
    const auto allowed = std::min({earned, client_bytes, bytes_max});
    return static_cast<std::uint32_t>(allowed - std::min(allowed, usual_bytes));
  }

 private:
  std::uint64_t bytes_ = 0;
  std::uint64_t began_ns_ = 0;
};

} // namespace lance::actors
