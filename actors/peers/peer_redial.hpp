// When to dial which node: at once, then with growing pauses. Of two nodes the one with the lower
// number dials, once for each lane of each pair.
//
// Plain; one owner. Time and chance are arguments. Bounded by the cluster's nodes.
#pragma once

#include <array>
#include <cstdint>
#include <map>
#include <optional>
#include <vector>

#include "runtime/types.hpp"
#include "wire/peer.hpp"

namespace lance::actors {

/// A node that restarts is back within a fraction of a second...
inline constexpr std::uint64_t redial_first_ns = 50 * ms_in_ns;
/// ...and one that is away for long is asked every so often: soon enough to be missed by nobody.
inline constexpr std::uint64_t redial_most_ns = 2 * s_in_ns;

class peer_redial {
 public:
  struct line {
    node_id peer;
    wire::peer_lane lane = wire::peer_lane::control;
    std::uint8_t pair = wire::main_pair;
    friend auto operator<=>(const line&, const line&) = default;
  };

  /// Those to whom lines are wanted; new ones are due at once, others forgotten.
  void want(const std::vector<node_id>& peers);
  /// So many pairs for shards are wanted to this node, whenever its main pair is.
  void want_shard_pairs(node_id peer, std::uint8_t count);
  [[nodiscard]] bool wants(line which) const noexcept;

  /// The lines to dial now. Each is under way until broke().
  [[nodiscard]] std::vector<line> take_due(std::uint64_t now_ns);
  /// When the next one is due; nothing while all are under way.
  [[nodiscard]] std::optional<std::uint64_t> next_due_ns() const noexcept;

  /// It was dialled and greeted.
  void held(line which, std::uint64_t now_ns) noexcept;
  /// It could not be dialled, was refused, or is gone. The pause begins anew for a line that had
  /// held for longer than the longest: who greets and hangs up is not dialled in a circle.
  void broke(line which, std::uint64_t now_ns, std::uint64_t chance) noexcept;

 private:
  struct state {
    std::uint64_t due_ns = 0;
    std::uint64_t pause_ns = redial_first_ns; ///< the next one
    std::optional<std::uint64_t> held_since_ns;
    bool under_way = false;
    bool wanted = true;
  };
  void update_lines();

  std::vector<node_id> peers_;
  std::map<node_id, std::uint8_t> shard_pairs_; // only nodes that have some
  std::map<line, state> lines_;
};

} // namespace lance::actors
