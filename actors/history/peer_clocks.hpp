// Each node keeps the whole history in times of its own clock. What it copies from a node with
// another clock keeps its age. The class and the functions are pure, and one thread uses them.
#pragma once

#include <cstdint>
#include <map>
#include <vector>

#include "actors/history/samples.hpp"
#include "wire/clock_shift.hpp"

namespace lance::actors::history {

class peer_clocks {
 public:
  /// An offset is a multiple of this, and changes only if a measurement differs by more. Otherwise
  /// the delays of reports would move the cursors back and forth, and changes were copied twice.
  static constexpr std::int64_t step_ms = 5'000;

  /// Takes how far ahead the clock of each node seems to be. A node's earlier changes keep the
  /// times of its previous clock, so after a new offset its cursor passes over all that were
  /// copied.
  void measure(const std::map<node_id, std::int64_t>& measured_ms, std::vector<cursor>& copied);
  [[nodiscard]] std::int64_t ahead_ms(node_id node) const noexcept;
  /// Returns by how much this node's wall clock was set since the last call.
  [[nodiscard]] wire::clock_shift own_step(std::uint64_t wall_ms, std::uint64_t steady_ms) noexcept;

 private:
  std::map<node_id, std::int64_t> offsets_ms_;
  std::uint64_t wall_ms_ = 0;
  std::uint64_t steady_ms_ = 0;
};

[[nodiscard]] cursor shifted(cursor from, wire::clock_shift by) noexcept;
void shift(page& read, wire::clock_shift by) noexcept;

} // namespace lance::actors::history
