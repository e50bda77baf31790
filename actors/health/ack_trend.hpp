// Tells from a node's histograms whether its acknowledgements have been slow for a while.
//
// The class is pure, and has one owner.
#pragma once

#include <cstdint>

#include "runtime/metrics.hpp"
#include "wire/symptoms.hpp"

namespace lance::actors {

class ack_trend {
 public:
  /// The histograms count from the start of the node.
  struct histograms {
    runtime::histogram_snapshot acks{};
    runtime::histogram_snapshot replication{};
    runtime::histogram_snapshot writes{};
    runtime::histogram_snapshot flushes{};
  };

  /// Judges what was observed since the previous call, which should be about 5 s ago.
  void sample(const histograms& now, std::uint64_t now_ms);
  [[nodiscard]] wire::ack_symptoms symptoms(std::uint64_t now_ms) const noexcept;

 private:
  histograms before_;
  wire::ack_symptoms last_;
  std::uint32_t slow_samples_ = 0;
  std::uint64_t first_slow_ms_ = 0;
  std::uint64_t last_slow_ms_ = 0;
};

} // namespace lance::actors
